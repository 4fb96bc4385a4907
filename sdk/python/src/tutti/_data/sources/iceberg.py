"""A source that reports the changed partitions of an Iceberg table, from its manifests. `run` is
one *check*, or poll (see `check`).

The cursor has the last snapshot that was reported. A check follows the parents of the current
snapshot back to it, and reports the partitions that those snapshots have changed, without
compactions. After a rollback or an expiry, no such chain exists. The check then reports the
partitions whose files differ (see `iceberg_states`), or else all of them, as a reset.
"""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterable, Iterator
from typing import Any

from tutti._data import datasets, lakes
from tutti._data.drivers import require
from tutti._data.errors import DataError
from tutti._data.sources.check import Check, Findings
from tutti._data.sources.iceberg_states import PartitionStates
from tutti._data.sources.tables import Partition, Position, report_change

_errors = require("pyiceberg.exceptions", "iceberg")
_snapshots = require("pyiceberg.table.snapshots", "iceberg")

_ADDED, _DELETED = 1, 2  # statuses of manifest entries


def run(check: Check) -> Findings:
    table = _load_table(check)
    findings = Findings(check, *datasets.at_location(table.location())[:2], has_backlog=True)
    position = Position(**check.cursor) if check.cursor else _first_position(check, table)
    findings.cursor = dataclasses.asdict(position)
    # If the last check could not report all partitions of a snapshot, continue with that snapshot.
    target = table.snapshot_by_id(position.target) or table.current_snapshot()
    if target is None:
        return findings
    uuid = str(table.metadata.table_uuid)
    states = PartitionStates(
        check, table, position.snapshot if uuid == position.table else None, _entries
    )
    if target.snapshot_id != position.snapshot:
        changes = (
            _snapshots_since(table, target, position, states) if uuid == position.table else None
        )
        partitions = _with_offsets(
            check, table, _changed_partitions(table, target, changes, states)
        )
        report_change(
            check,
            findings,
            position,
            target=target.snapshot_id,
            mark=target.sequence_number,
            partitions=partitions,
            is_reset=changes is None and position.snapshot is not None,
        )
    if not findings.lag:
        findings.cursor["table"] = uuid
        states.store(findings, target)
    return findings


def _changed_partitions(
    table: Any, target: Any, changes: list[Any] | None, states: PartitionStates
) -> Iterable[Partition]:
    """Returns the partitions that `changes` have touched. Without such a history, it returns those
    that differ, or else all.
    """
    if changes is not None:
        # A `replace` compacts files and changes no data.
        return (
            partition
            for snapshot in changes
            if not snapshot.summary or snapshot.summary.operation.value != "replace"
            for partition, _ in _entries(table, snapshot.manifests(table.io), snapshot.snapshot_id)
        )
    if (different := states.different_partitions(target)) is not None:
        return different
    return (partition for partition, _ in _entries(table, target.manifests(table.io)))


def _with_offsets(check: Check, table: Any, partitions: Iterable[Partition]) -> Iterable[Partition]:
    """Respells the hour `2026-01-15-06` as `2026-01-15T06:00:00Z`. Iceberg counts hours in UTC, but
    a signal reads an hour without an offset in its own time zone.
    """
    if check.timezone == "UTC":
        return partitions
    types = _source_types(table)
    hours = {
        field.name
        for spec in table.specs().values()
        for field in spec.fields
        if str(field.transform) == "hour"
        and str(types.get(field.source_id)).startswith("timestamptz")
    }
    return (
        {
            name: "T".join(str(value).rsplit("-", 1)) + ":00:00Z" if name in hours else value
            for name, value in partition.items()
        }
        for partition in partitions
    )


def _load_table(check: Check) -> Any:
    connection = check.connection_of_kind("iceberg")
    catalog = lakes.iceberg_catalog(connection)
    try:
        return catalog.load_table(check.settings["table"])
    except (_errors.NoSuchTableError, _errors.NoSuchNamespaceError):
        raise DataError(
            f"the catalog of connection {connection.name} has no table {check.settings['table']}"
        ) from None
    finally:
        catalog.close()


def _first_position(check: Check, table: Any) -> Position:
    """Returns where a source without a cursor starts: after the snapshot that a seek names, or
    after the last one before its start time.
    """
    uuid = str(table.metadata.table_uuid)
    if check.position is not None and check.position.lstrip("-").isdecimal():
        if (snapshot := table.snapshot_by_id(int(check.position))) is None:
            raise DataError(f"the table has no snapshot {check.position}")
        return Position(uuid, snapshot.snapshot_id, snapshot.sequence_number)
    start_ms = check.start_ms("a snapshot ID or ")
    history = (
        ()
        if check.from_beginning
        else _snapshots.ancestors_of(table.current_snapshot(), table.metadata)
    )
    for snapshot in history:
        if snapshot.timestamp_ms <= start_ms:
            return Position(uuid, snapshot.snapshot_id, snapshot.sequence_number)
    return Position(uuid)


def _snapshots_since(
    table: Any, target: Any, position: Position, states: PartitionStates
) -> list[Any] | None:
    """Returns the snapshots after the position up to `target`, newest first. Returns None if the
    history does not lead back to the position.
    """
    if position.snapshot is None:
        return None
    snapshots = []
    for snapshot in _snapshots.ancestors_of(target, table.metadata):
        snapshots.append(snapshot)
        if snapshot.parent_snapshot_id == position.snapshot or _follows_expired(
            table, snapshot, position, states
        ):
            return snapshots
    return None


def _follows_expired(
    table: Any, snapshot: Any, position: Position, states: PartitionStates
) -> bool:
    """Whether the snapshot directly follows the position's snapshot, although that has expired.

    An expiry clears the parent ID, but the sequence number (`mark`) still shows that no commit is
    missing.
    """
    is_next = position.mark and snapshot.sequence_number == position.mark + 1
    if (
        snapshot.parent_snapshot_id is not None
        or not is_next
        or table.snapshot_by_id(position.snapshot)
    ):
        return False
    # The parent may still have been another one, after a rollback or REPLACE TABLE.
    own = {
        json.dumps(partition)
        for partition, _ in _entries(table, snapshot.manifests(table.io), snapshot.snapshot_id)
    }
    return all(
        json.dumps(partition) in own for partition in states.different_partitions(snapshot) or ()
    )


def _source_types(table: Any) -> dict[int, Any]:
    """Returns the type of each field that the table has ever had, by its ID."""
    return {
        field_id: schema.find_type(field_id)
        for schema in table.schemas().values()
        for field_id in schema.field_ids
    }


def _entries(
    table: Any, manifests: Iterable[Any], changed_by: int | None = None
) -> Iterator[tuple[Partition, str]]:
    """The partition and path of the files that are live, or else of those that the snapshot `changed_by` has added or deleted."""
    source_types = _source_types(table)
    for manifest in manifests:
        if changed_by not in (None, manifest.added_snapshot_id):
            continue
        fields = table.specs()[manifest.partition_spec_id].fields
        for entry in manifest.fetch_manifest_entry(table.io, discard_deleted=changed_by is None):
            # Before 0.10, PyIceberg gives a deleted entry the ID of the snapshot that added it.
            if (
                changed_by is None
                or entry.status == _DELETED
                or (entry.status == _ADDED and entry.snapshot_id == changed_by)
            ):
                values = entry.data_file.partition
                yield (
                    {
                        field.name: _param(field, source_types[field.source_id], values[index])
                        for index, field in enumerate(fields)
                        if values[index] is not None
                    },
                    entry.data_file.file_path,
                )


def _param(field: Any, source_type: Any, value: Any) -> int | str:
    """Returns a partition value as a param. A date has the form 20260115."""
    transform = str(field.transform)
    text: str = field.transform.to_human_string(source_type, value)
    if transform == "day" or (transform == "identity" and str(source_type) == "date"):
        return text.replace("-", "")
    is_integer = transform.startswith("bucket") or str(source_type) in ("int", "long")
    return int(value) if is_integer else text
