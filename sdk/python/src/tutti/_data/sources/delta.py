"""A source that reports the changed partitions of a Delta table. `run` is one *check*, or poll (see
`check`). A check that finds no new commit only reads the log, without loading the table.

The cursor has the last version that was reported, and a digest of its commit. A check reads the
following commits, and reports the partitions whose data they change, so a compaction sends nothing.
If the digest differs or commits have expired, the log no longer leads on from the cursor, and all
partitions are reported as a reset instead of missing a change.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Any

from tutti._data import datasets, lakes, s3
from tutti._data.drivers import require
from tutti._data.errors import DataError
from tutti._data.sources.check import Check, Findings, digest
from tutti._data.sources.tables import Partition, Position, report_change

_COMMITS_PER_CHECK_MAX = 200


class _Log:
    """Reads the table's `_delta_log` directly, from a directory or a bucket."""

    def __init__(self, check: Check) -> None:
        self._connection = check.connection and check.connection_of_kind("s3")
        self._uri = lakes.delta_uri(self._connection, check.settings.get("path", ""))
        if self._connection:
            self._bucket, self._root = s3.locate_directory(
                self._connection, check.settings.get("path", "")
            )
            self._client = s3.client(self._connection)
        else:
            self._root = f"{self._uri}/"
        self.dataset = datasets.at_location(self._uri)[:2]

    def commit(self, version: int) -> str | None:
        """None if there is no such commit."""
        name = f"{self._root}_delta_log/{version:020}.json"
        if self._connection:
            with s3.translated_errors(self._connection, f"read s3://{self._bucket}/{name}"):
                try:
                    return str(
                        self._client.get_object(Bucket=self._bucket, Key=name)["Body"].read(),
                        "utf-8",
                    )
                except self._client.exceptions.NoSuchKey:
                    return None
        try:
            with open(name, encoding="utf-8") as file:
                return file.read()
        except FileNotFoundError:
            return None

    def mark(self, version: int) -> str:
        """Returns a digest of a commit, by which a check notices that the table was created
        again.
        """
        return digest([self.commit(version) or ""])

    def table(self, version: int | None = None) -> Any:
        try:
            options = lakes.delta_storage_options(self._connection, self._uri)
            return require("deltalake", "delta").DeltaTable(
                self._uri, version=version, storage_options=options
            )
        except require("deltalake.exceptions", "delta").TableNotFoundError:
            raise DataError(f"there is no Delta table at {self._uri}") from None


def run(check: Check) -> Findings:
    log = _Log(check)
    findings = Findings(check, *log.dataset, has_backlog=True)
    position = Position(**check.cursor) if check.cursor else _first_position(check, log)
    findings.cursor = dataclasses.asdict(position)
    # None in this list means that some changed partition is unknown, so that all are reported.
    changed: list[dict[str, Any] | None] = [None]
    target = position.target
    if position.snapshot is not None and _leads_on(log, position):
        target, changed = _read_commits(log, position.snapshot, position.target)
        if target == position.snapshot:
            return findings
    table = log.table(target)
    is_complete = None not in changed
    columns = _partition_columns(table)
    partitions = [
        _partition(values or {}, columns)
        for values in (changed if is_complete else _all_partitions(table))
    ]
    report_change(
        check,
        findings,
        position,
        target=table.version(),
        mark=log.mark(table.version()),
        partitions=partitions,
        is_reset=not is_complete and position.snapshot is not None,
    )
    findings.more = True
    if not findings.lag:
        findings.cursor["table"] = table.metadata().id
    return findings


def _leads_on(log: _Log, position: Position) -> bool:
    """Whether this is still the table of the position, and its log has all commits since."""
    assert position.snapshot is not None
    if (commit := log.commit(position.snapshot)) is not None:
        return bool(digest([commit]) == position.mark)
    # A checkpoint lets the cleanup delete a commit that is older than the retention, even if the next one is new.
    table = log.table()
    return table.metadata().id == position.table and (
        table.version() == position.snapshot or log.commit(position.snapshot + 1) is not None
    )


def _actions(commit: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in commit.split("\n") if line.strip()]


def _first_position(check: Check, log: _Log) -> Position:
    table = log.table()
    if check.position is not None and check.position.isdecimal():
        if int(check.position) > table.version():
            raise DataError(
                f"the table has no version {check.position}; its newest is {table.version()}"
            )
        return Position(table.metadata().id, int(check.position), log.mark(int(check.position)))
    start_ms = check.start_ms("a version or ")
    version = -1 if check.from_beginning else table.version()
    while version >= 0 and (commit := log.commit(version)):
        if all(
            action.get("commitInfo", {}).get("timestamp", 0) <= start_ms
            for action in _actions(commit)
        ):
            return Position(table.metadata().id, version, digest([commit]))
        version -= 1
    return Position(table.metadata().id)


def _read_commits(
    log: _Log, version: int, last: int | None
) -> tuple[int, list[dict[str, Any] | None]]:
    """Reads the commits after `version`, up to `last` if that is given.

    Returns the last version that was read, and the partition values of each changed file. Those are
    None where an old writer has omitted them for a removal.
    """
    changed = []
    last = version + _COMMITS_PER_CHECK_MAX if last is None else last
    while version < last and (commit := log.commit(version + 1)):
        version += 1
        files = (action.get("add") or action.get("remove") for action in _actions(commit))
        changed += [
            file.get("partitionValues") for file in files if file and file.get("dataChange")
        ]
    return version, changed


def _all_partitions(table: Any) -> list[dict[str, Any] | None]:
    return list(table.partitions()) or ([{}] if table.file_uris() else [])


def _partition_columns(table: Any) -> list[dict[str, Any]]:
    names = table.metadata().partition_columns
    return [
        field for field in json.loads(table.schema().to_json())["fields"] if field["name"] in names
    ]


def _partition(values: dict[str, Any], columns: list[dict[str, Any]]) -> Partition:
    partition: Partition = {}
    for column in columns:
        # With column mapping, the log has physical names.
        text = values.get(
            column["metadata"].get("delta.columnMapping.physicalName"), values.get(column["name"])
        )
        if text in (None, "", "__HIVE_DEFAULT_PARTITION__"):
            continue
        if column["type"] in ("byte", "short", "integer", "long"):
            partition[column["name"]] = int(text)
        else:
            partition[column["name"]] = text.replace("-", "") if column["type"] == "date" else text
    return partition
