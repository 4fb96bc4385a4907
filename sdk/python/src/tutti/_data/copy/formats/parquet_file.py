"""Parquet. Lists, structs and maps have the type `json`, and become its text only for a target that
needs it.

The file has its own schema, so nothing is inferred. Most of the code concerns files from Spark,
which Arrow would silently misread: INT96 timestamps that overflow as nanoseconds, early dates in
the Julian calendar, and intervals that are stored as integers (see `spark_schema`).
"""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Iterator
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet

from tutti._data.copy.arrow_batches import column_of, record_batches, schema_of, tables
from tutti._data.copy.conversion import with_decimal_digits
from tutti._data.copy.formats import spark_schema
from tutti._data.copy.rows import BATCH_BYTES, Batch, Column, Rows, limited, numbered, sized
from tutti._data.copy.settings import Location
from tutti._data.errors import DataError

# Stored in the users' files, on a column that has had no value yet. Never change it.
_UNTYPED_KEY = b"tutti.untyped"
_BATCH_ROWS_MAX = 4096
_ROW_GROUP_BYTES = 16 << 20
_SAMPLE_ROWS = 65_536
_PROBE_ROWS = 1024
# From these days on, Spark's legacy calendar and time zones agree with Parquet's. They count from 1970.
_FIRST_GREGORIAN_DATE = -141_427  # 1582-10-15
_FIRST_GREGORIAN_TIMESTAMP = -25_567  # 1900-01-01


def _restored_column(field: Any, restoration: spark_schema.Restoration | None) -> Column:
    """Describes a column as Spark meant it. A *restoration* converts the type that the file stores
    back to the one in Spark's own schema.
    """
    stored = column_of(field.name, field.type)
    return (
        _marked(column_of(field.name, restoration.apply(pa.array([], field.type)).type), stored)
        if restoration
        else stored
    )


def _marked(column: Column, stored: Column) -> Column:
    """Flags the parts of a restored column that differ from the stored one, so that `conversion`
    can undo the restoration for a target with the stored type.
    """
    return dataclasses.replace(
        column,
        has_implied_utc=column.type == "timestamptz" != stored.type,
        is_counted_interval=column.type == "text" != stored.type,
        parts=tuple(map(_marked, column.parts, stored.parts)),
    )


@contextlib.contextmanager
def _open(path: str, name: str, legacy_unit: str = "ns") -> Iterator[Any]:
    """Opens a file. `legacy_unit` is the unit in which INT96 timestamps are read."""
    try:
        with pyarrow.parquet.ParquetFile(
            path, buffer_size=BATCH_BYTES, pre_buffer=False, coerce_int96_timestamp_unit=legacy_unit
        ) as file:
            yield file
    except (pa.ArrowException, OSError) as error:
        raise DataError(f"{name} is not a readable Parquet file: {error}") from None


def _legacy_unit(path: str, name: str) -> str:
    """Returns the unit in which to read INT96 timestamps, which Spark writes. As nanoseconds, a
    year such as 9999 would silently overflow.
    """
    with _open(path, name) as fine, _open(path, name, "us") as coarse:
        leaves = [fine.schema.column(index) for index in range(fine.metadata.num_columns)]
        legacy = [leaf.path for leaf in leaves if leaf.physical_type == "INT96"]
        if (
            not legacy
            or b"org.apache.spark.version" in (fine.metadata.metadata or {})
            or not set(legacy) <= set(fine.schema_arrow.names)
        ):
            return "us"
        # Another program may have written real nanoseconds. Reading the columns in both units shows
        # whether they need that precision, or the range of microseconds.
        has_nanoseconds = overflows = False
        for exact, rounded in zip(
            *(file.iter_batches(columns=legacy, use_threads=False) for file in (fine, coarse)),
            strict=True,
        ):
            for nanoseconds, microseconds in zip(exact.columns, rounded.columns, strict=True):
                ticks = microseconds.cast(pa.int64())
                overflows |= bool(pc.any(pc.greater(pc.abs(ticks), 2**63 // 1000 - 1)).as_py())
                has_nanoseconds |= bool(
                    pc.any(
                        pc.not_equal(nanoseconds.cast(pa.int64()), pc.multiply(ticks, 1000))
                    ).as_py()
                )
    if overflows and has_nanoseconds:
        raise DataError(
            f"{name} has timestamps with nanoseconds and others outside the years 1678 to 2261, which no type holds together"
        )
    return "us" if overflows else "ns"


def _has_legacy_calendar(file: Any) -> bool:
    """Spark 2 writes early dates in the Julian calendar, and so do later versions with the rebase mode LEGACY."""
    metadata = file.metadata.metadata or {}
    return metadata.get(b"org.apache.spark.version", b"").startswith(
        b"2."
    ) or not metadata.keys().isdisjoint(
        {b"org.apache.spark.legacyDateTime", b"org.apache.spark.legacyINT96"}
    )


def _reject_early_dates(rows: Rows, batch: Batch) -> None:
    for index, array in enumerate(batch.arrays):
        if pa.types.is_date32(array.type) or pa.types.is_timestamp(array.type):
            first = pa.scalar(
                _FIRST_GREGORIAN_DATE
                if pa.types.is_date32(array.type)
                else _FIRST_GREGORIAN_TIMESTAMP,
                pa.date32(),
            )
            rows.reject(
                batch,
                index,
                pc.less(array, first.cast(array.type)),
                "is not what Spark wrote, because the file has its legacy calendar; write it again with the rebase mode CORRECTED",
            )


def _record_batches(file: Any) -> Iterator[Any]:
    """Yields batches of about BATCH_BYTES, starting with one row and adjusting the number.

    The size of a row is known only after it is read, because the file may store a long value once
    for many rows.
    """
    rows = 1
    for batch in file.iter_batches(rows, use_threads=False):
        rows = max(
            1, min(2 * rows, _BATCH_ROWS_MAX, len(batch) * BATCH_BYTES // max(batch.nbytes, 1))
        )
        file.reader.set_batch_size(rows)
        arrays = [
            array.dictionary_decode() if pa.types.is_dictionary(array.type) else array
            for array in batch.columns
        ]
        yield pa.record_batch(arrays, batch.schema.names)


def read(path: str, name: str, location: Location, limit: int | None) -> Rows:
    unit = _legacy_unit(path, name)
    with _open(path, name, unit) as file:
        fields, restorations = list(file.schema_arrow), spark_schema.restorations(file)
    if location.side == "to":
        for field, restoration in zip(fields, restorations, strict=True):
            if restoration and restoration.has_interval:
                raise DataError(
                    f'{name}: the column "{field.name}" has the intervals of Spark, which Copy cannot write; write to another path'
                )
        restorations = [None] * len(fields)
    columns = list(map(_restored_column, fields, restorations))
    if location.side == "to":  # A column that has had no values yet accepts any.
        columns = [
            Column(column.name, "text")
            if column.arrow_type == pa.null()
            else dataclasses.replace(column, is_untyped=_is_untyped(field))
            for column, field in zip(columns, fields, strict=True)
        ]

    def all_batches() -> Iterator[Batch]:
        with _open(path, name, unit) as file:
            has_legacy_calendar = _has_legacy_calendar(file)
            for batch in numbered(sized(_record_batches(file))):
                if has_legacy_calendar:
                    _reject_early_dates(rows, batch)
                arrays = (
                    restoration.apply(array) if restoration else array
                    for array, restoration in zip(batch.arrays, restorations, strict=True)
                )
                yield Batch(
                    [
                        array.cast(pa.string()) if array.type == pa.null() else array
                        for array in arrays
                    ],
                    batch.row_numbers,
                )

    rows = Rows(name, location, columns, lambda: limited(all_batches(), limit))
    return rows


def _is_untyped(field: Any) -> bool:
    return field.type == pa.string() and _UNTYPED_KEY in (field.metadata or {})


def has_values(path: str, name: str, column: str) -> bool:
    """Whether the file has the column, and a value in it."""
    with _open(path, name) as file:
        return column in file.schema_arrow.names and any(
            batch[0].null_count < len(batch) for batch in file.iter_batches(columns=[column])
        )


def with_digits(rows: Rows) -> Rows:
    """Gives each decimal column the precision and the scale that Parquet requires."""
    return with_decimal_digits(rows, 76, 76)


def write(rows: Rows, path: str, location: Location) -> None:
    rows = with_digits(rows)
    schema = pa.schema(
        field.with_metadata({_UNTYPED_KEY: "yes"}) if column.is_untyped else field
        for field, column in zip(schema_of(rows.columns), rows.columns, strict=True)
    )
    groups = tables(record_batches(rows, schema), _ROW_GROUP_BYTES)
    group = next(groups, None)
    with pyarrow.parquet.ParquetWriter(
        path, schema, use_dictionary=_dictionary_columns(group)
    ) as writer:
        while group is not None:
            writer.write_table(group)
            group = next(groups, None)


def _dictionary_columns(first_group: Any) -> list[str] | bool:
    """Returns the columns that get dictionary encoding, or True for all.

    A dictionary does not shrink a column of unique values, such as IDs, and building it would take
    most of the time of the write. A list of names cannot select the parts of a nested column.
    """
    if (
        first_group is None
        or len(first_group) < _SAMPLE_ROWS
        or any(map(pa.types.is_nested, first_group.schema.types))
    ):
        return True
    sample = first_group.slice(0, _SAMPLE_ROWS)
    return [
        name
        for name, column in zip(sample.column_names, sample.columns, strict=True)
        if not _is_mostly_unique(column)
    ]


def _is_mostly_unique(column: Any) -> bool:
    """Whether few of the first values occur again. That is much faster than counting all values."""
    try:
        first = column[:_PROBE_ROWS].unique()
        repeat_count = int(pc.sum(pc.is_in(column, first)).as_py()) - len(first)
    except pa.ArrowNotImplementedError:  # Arrow cannot hash some types, such as UUID.
        return False
    return repeat_count < _PROBE_ROWS // 5
