"""Finds the rows of a lake table that `copy.delete_missing` deletes. All keys are held in memory."""

from __future__ import annotations

from typing import Any

import pyarrow as pa

from tutti._data.copy import arrow_batches, conversion
from tutti._data.copy.arrays import positions, without_extension
from tutti._data.copy.census import Census, check_deletion
from tutti._data.copy.lakes.table import LakeTable
from tutti._data.copy.plan import Plan
from tutti._data.copy.settings import Settings
from tutti._data.errors import DataError


def find(table: LakeTable, census: Census, plan: Plan, settings: Settings) -> tuple[Any, int]:
    """Returns the distinct stored keys that the source lacks, and the number of their rows. Without
    such rows, the keys are None.
    """
    if table.schema is None or census.rows is None:
        return None, 0
    census.compare_columns(table.columns(), f"the table {table.name}", settings)
    kept = census.keys(table.columns(), f"the table {table.name}", settings)
    assert kept
    schema = pa.schema([table.schema.field(column.name) for column in kept.columns])
    stored = pa.Table.from_batches(
        (batch.cast(schema) for batch in table.scan(schema.names)), schema
    )
    for name in schema.names:
        if stored[name].null_count:
            raise DataError(
                f'the table {table.name} has rows without a value in the key column "{name}", which copy.delete_missing '
                "cannot delete; delete them, or load the table once with mode replace"
            )
    batches = list(arrow_batches.record_batches(kept, schema))
    # The census may lack a new row, which the source has deleted in the meantime.
    if plan.key:
        new = plan.rows.select(conversion.key_indexes(plan.rows, schema.names))
        batches += arrow_batches.record_batches(new, schema)
    names = [str(index) for index in range(len(schema))]
    missing = (
        _comparable(stored, names)
        .append_column("position", positions(len(stored)))
        .join(
            _comparable(pa.Table.from_batches(batches, schema), names), names, join_type="left anti"
        )
    )
    if not len(missing):
        return None, 0
    check_deletion(len(missing), lambda: len(stored), f"the table {table.name}", settings, census)
    first_positions = missing.group_by(names).aggregate([("position", "min")])["position_min"]
    return stored.take(first_positions).combine_chunks(), len(missing)


def _comparable(keys: Any, names: list[str]) -> Any:
    return pa.table([without_extension(column) for column in keys.columns], names)
