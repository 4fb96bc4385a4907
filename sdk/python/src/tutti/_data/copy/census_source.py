"""Takes the `Census` of the source of an incremental merge."""

from __future__ import annotations

import dataclasses

from tutti._data import stop
from tutti._data.copy import census, conversion, selection
from tutti._data.copy.census import NO_CENSUS, Census
from tutti._data.copy.databases import source as database_source
from tutti._data.copy.databases.query import Floor
from tutti._data.copy.incremental import Increment
from tutti._data.copy.lakes import source as lake_source
from tutti._data.copy.lakes.tables import is_lake_table
from tutti._data.copy.rows import Rows, listing
from tutti._data.copy.settings import Settings
from tutti._data.errors import DataError
from tutti._runtime.run_warnings import warn


def take(source: Rows, increment: Increment, settings: Settings, floor: Floor | None) -> Census:
    """`source` has the rows that were read. With a `floor`, it may lack those below that bound."""
    if not settings.delete_missing:
        return _count(source, increment, settings)
    if increment.other_cursors:
        raise DataError(
            f"the target also has the cursor {listing(increment.other_cursors)}, and copy.delete_missing would delete the rows "
            "of that source. Load each source into its own table. If that source is no longer loaded, drop the table"
        )
    rows = selection.select(source, settings)
    if not rows.columns:  # An empty file.
        return census.of_all_rows(rows, [], settings)
    read = selection.resolve(source, settings)  # It also has a cursor column that is skipped.
    key = [
        read.columns.index(rows.columns[index])
        for index in conversion.key_indexes(rows, settings.key)
    ]
    if floor is None or any(read.columns[index].is_added for index in key):
        counted = census.of_all_rows(rows, rows.columns, settings)
        keys = increment.from_start(read).select(key)
        return dataclasses.replace(
            counted,
            expected_count=_length(keys),
            expected_keys=keys,
            has_only_changes=bool(settings.source.path) and increment.is_all_newer(read),
        )
    needed = list(dict.fromkeys([*key, increment.column_index(read)]))
    all_rows, key = _all_rows_of(read.select(needed), settings), list(range(len(key)))
    counted = census.of_all_rows(all_rows.select(key), rows.columns, settings)
    keys = increment.from_start(all_rows).select(key)
    inserted_count = _inserted_count(
        _length(increment.from_start(read, floor)), _length(increment.from_start(all_rows, floor))
    )
    return dataclasses.replace(
        counted, expected_count=_length(keys) - inserted_count, expected_keys=keys
    )


def _inserted_count(read_count: int, recent_count: int) -> int:
    """Returns how many rows the source has gained since the new rows were read. The arguments are
    the numbers of its rows from the floor on, at that time and now.
    """
    return max(0, recent_count - read_count)


def _length(rows: Rows) -> int:
    return sum(map(len, rows.batches()))


def _all_rows_of(selected: Rows, settings: Settings) -> Rows:
    """Reads some columns again, without the cursor's bound."""
    location, names = settings.source, [column.origin for column in selected.columns]
    if is_lake_table(location):
        rows, _ = lake_source.read(location, None, None, names)
    else:
        rows, _ = database_source.read(location, settings.params, None, None, names)
    rows = rows.select(conversion.key_indexes(rows, names))
    columns = [
        dataclasses.replace(column, name=own.name, origin=own.origin, null_values=own.null_values)
        for column, own in zip(rows.columns, selected.columns, strict=True)
    ]
    return dataclasses.replace(rows, columns=columns, declared_types=selected.declared_types)


def _count(source: Rows, increment: Increment, settings: Settings) -> Census:
    """Counts the rows of a source that the target is expected to equal. A file, or a query whose
    cursor has a name, may be only one of many deliveries.
    """
    location, floor = settings.source, increment.floor()
    is_whole = location.is_table or (
        location.query and settings.cursor and not settings.cursor.name
    )
    if (
        floor is None
        or not is_whole
        or increment.other_cursors
        or settings.mode != "merge"
        or settings.delete_missing is False
    ):
        return NO_CENSUS
    columns = [column for column in source.columns if not column.is_added]
    start = increment.start_floor(floor)
    try:
        counts = (
            lake_source.count(location, start, floor)
            if is_lake_table(location)
            else database_source.count(location, settings.params, start, floor, columns)
        )
    except DataError as error:  # A time limit may allow only the query of the new rows.
        stop.check()
        warn(
            "rows_kept",
            f"{source.name} could not be counted, so deleted rows are not noticed: {error}. Set copy.delete_missing",
        )
        return NO_CENSUS
    if counts is None:
        return NO_CENSUS
    if settings.newest:  # The source may have several rows for a key.
        return Census(row_count=counts.total)
    read_count = _length(increment.from_start(selection.resolve(source, settings)))
    expected_count = counts.total - _inserted_count(read_count, counts.recent)
    return Census(row_count=counts.total, expected_count=expected_count)
