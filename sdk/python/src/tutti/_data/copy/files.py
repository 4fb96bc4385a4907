"""A file as a source or a target. `append` and `merge` write the whole file again, so that it still changes in one step."""

from __future__ import annotations

import dataclasses
import hashlib
import json
import os
from collections.abc import Iterator

from tutti._data import external_id, stop
from tutti._data.copy import conversion, storage
from tutti._data.copy.formats import csv_file, jsonl_file, parquet_file, xlsx_file
from tutti._data.copy.key_index import Cells, KeyIndex, keyed_records
from tutti._data.copy.rows import Batch, Column, Rows, batches_of, find_name, padded, records_of, spool, with_typed_cells
from tutti._data.copy.settings import Location, Settings
from tutti._data.copy.tally import Tally
from tutti._data.datasets import Dataset
from tutti._data.errors import DataError
from tutti._data.report import Report

_READERS = {"csv": csv_file.read, "jsonl": jsonl_file.read, "parquet": parquet_file.read, "xlsx": xlsx_file.read}
_WRITERS = {"csv": csv_file.write, "jsonl": jsonl_file.write, "parquet": parquet_file.write, "xlsx": xlsx_file.write}
_PREVIEW_BYTES = 8 << 20


def read(location: Location, limit: int | None) -> tuple[Rows, Dataset]:
    file = storage.open_file(location)
    path = file.fetch(_PREVIEW_BYTES if limit and location.format == "csv" else None)
    if path is None:
        is_relative = not location.connection and not os.path.isabs(location.path)
        hint = ". A relative path must be a file of the step's input_files or bundle" if is_relative else ""
        raise DataError(f"{file.name} does not exist{hint}", retryable=not is_relative)
    return _READERS[location.format](path, file.name, location, limit), file.dataset


def write(rows: Rows, location: Location, settings: Settings, tally: Tally) -> None:
    file = storage.open_file(location)
    path = storage.scratch_path()
    if settings.mode == "replace":
        if location.sheet and (existing := file.fetch()):
            xlsx_file.check_replaceable(existing, file.name)
        _WRITERS[location.format](_rendered(tally.count(conversion.convert(rows)), location), path, location)
        file.publish(path)
        return tally.report(file.name, file.dataset).write()
    with file.locked():
        existing = file.fetch()
        if existing and not rows.columns:
            return tally.report(file.name, file.dataset).write()
        old = _read_target(existing, file.name, location) if existing and os.path.getsize(existing) else None
        if old and old.columns:
            location = _with_dialect_of(old, location)
            rows = _combined(old, rows, location, settings, tally)
        else:
            rows = _rendered(tally.count(conversion.convert(rows, key=settings.key)), location)
            if settings.key and rows.columns:
                KeyIndex(rows, conversion.key_indexes(rows, settings.key))
        _WRITERS[location.format](rows, path, location)
        if settings.mode == "append":
            _publish_once(file, path, existing, tally)
        else:
            file.publish(path)
    return tally.report(file.name, file.dataset).write()


def _publish_once(file: storage.LocalFile | storage.S3File, path: str, existing: str | None, tally: Tally) -> None:
    """Records the digests of the old and the new file, by which a retry knows whether the rows were appended."""
    progress = {"sha256": _digest(path), "row_count": tally.row_count}
    try:
        external_id.report(json.dumps(progress | {"before": _digest(existing)}))
    except stop.Stopped:
        external_id.close()
        raise
    try:
        file.publish(path)
    except DataError as error:
        # S3 has rejected the upload, so other content is no reason for doubt. A repeated request may have met its own result.
        if not error.tutti_platform:
            external_id.report(json.dumps(progress), wait=False)
        raise


def finish_earlier_attempt(location: Location) -> bool:
    earlier = json.loads(external_id.current())
    file = storage.open_file(location)
    digest = _digest(file.fetch())
    if digest != earlier.get("sha256"):
        if digest in ("", earlier.get("before", digest)):
            return False
        external_id.close()
        raise DataError(f"an earlier attempt was interrupted and may have appended the rows, and {file.name} has changed since. Check the "
                        "file. Then skip the step, or restart it to append the rows again")
    print("An earlier attempt has appended the rows, so they are not appended again.")
    Report({"row_count": earlier["row_count"], "location": file.name}).write()
    return True


def cancel(location: Location) -> None:
    """Nothing runs elsewhere. The digest stays on record, so that a restart does not append the rows again."""
    external_id.report(external_id.current(), wait=False)


def _digest(path: str | None) -> str:
    if path is None:
        return ""
    digest = hashlib.sha256()
    with open(path, "rb") as file:
        while block := file.read(1 << 20):
            digest.update(block)
    return digest.hexdigest()


def _rendered(rows: Rows, location: Location) -> Rows:
    return csv_file.rendered(rows, location) if location.format == "csv" else rows


def _read_target(path: str, name: str, location: Location) -> Rows:
    """The rows of a CSV file or a sheet keep their text."""
    old = _READERS[location.format](path, name, dataclasses.replace(location, footer_rows=0, normalize=False), None)
    if old.header_row > 1:
        raise DataError(f"{name} has rows above its header, which rewriting it would lose; write to another file")
    return old


def _with_dialect_of(old: Rows, location: Location) -> Location:
    decimal = location.decimal or (csv_file.decimal_separator(old) if location.format == "csv" else "")
    return dataclasses.replace(location, delimiter=old.location.delimiter, encoding=old.location.encoding, sheet=old.location.sheet,
                               decimal=decimal)


def _combined(old: Rows, new: Rows, location: Location, settings: Settings, tally: Tally) -> Rows:
    columns = old.columns
    if location.format == "jsonl":  # Its objects need not have the same keys.
        names = [column.name for column in columns]
        columns = columns + [Column(column.name) for column in new.columns if find_name(column.name, names) is None]
    targets = conversion.match_columns(new, columns, old.name)
    positions = [columns.index(target) for target in targets]
    new = tally.count(conversion.convert(new, targets, settings.key))
    key = conversion.key_indexes(new, settings.key)
    old_key = [positions[index] for index in key]
    old_keys = None
    if location.format == "csv":
        old_keys = _csv_keys(old, old_key, [new.columns[index] for index in key], location) if key else None
        new = csv_file.rendered(new, location)
        old = dataclasses.replace(old, columns=[Column(column.name, "text") for column in columns])
    elif location.format != "parquet":
        old, new = with_typed_cells(dataclasses.replace(old, columns=columns)), with_typed_cells(new)
    old_batches = old.batches

    def spread(cells: Cells, base: Cells) -> Cells:
        row = list(base)
        for position, cell in zip(positions, cells, strict=True):
            row[position] = cell
        return row

    def appended() -> Iterator[Batch]:
        yield from old_batches()
        for batch in new.batches():
            arrays = padded(Batch([], batch.row_numbers), len(columns)).arrays
            yield Batch(list(spread(batch.arrays, arrays)), batch.row_numbers)

    def merged() -> Iterator[tuple[int, Cells]]:
        index = KeyIndex(new, key)
        keyed = keyed_records(old_keys, list(range(len(key)))) if old_keys else keyed_records(old, old_key)
        for (number, cells), (_, text, _) in zip(records_of(old_batches()), keyed, strict=True):
            if match := index.match(text):
                cells = tuple(cells[position] if position in old_key else cell for position, cell in enumerate(spread(match[1], cells)))
            yield number, cells
        for _, number, cells in index.unmatched():
            yield number, spread(cells, [None] * len(columns))

    return dataclasses.replace(old, batches=spool(batches_of(merged())) if settings.key else appended)


def _csv_keys(old: Rows, indexes: list[int], new_columns: list[Column], location: Location) -> Rows:
    """The keys of a CSV file as the new rows would spell them, so that 15.01.2026 matches 2026-01-15. 007 does not match 7."""
    keys = dataclasses.replace(
        old, location=dataclasses.replace(old.location, normalize=True), columns=[old.columns[index] for index in indexes],
        batches=lambda: (Batch([batch.arrays[index] for index in indexes], batch.row_numbers) for batch in old.batches()))
    columns = [Column(column.name, "text" if column.type == "integer" else column.type) for column in new_columns]
    return csv_file.rendered(conversion.convert(keys, columns), location)
