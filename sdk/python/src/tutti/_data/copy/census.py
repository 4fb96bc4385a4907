"""What a merge knows of its whole source, so that it can notice deleted and skipped rows.

A cursor shows only new and changed rows. With `copy.delete_missing`, the load therefore also reads
all keys, and the target deletes its other rows. By default it only counts the source's rows, and
warns if the target has more. In both cases it warns if the target has fewer, as after a row was
restored with its old timestamp. A source that lacks most rows of the target is more likely a file of
changes or a truncated export than a complete one, so that load fails unless it allows this.

The census follows the reading of the new rows. A row that is inserted in between is then in the
census but not in the target, which causes neither a deletion nor a warning.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import sqlite3
import tempfile
from collections.abc import Callable, Sequence

from tutti._data.copy import conversion, selection
from tutti._data.copy.key_index import keyed_records
from tutti._data.copy.rows import Column, Rows, find_name, listing
from tutti._data.copy.settings import Settings
from tutti._data.errors import DataError
from tutti._runtime.run_warnings import warn

_RELOAD_ADVICE = (
    "A row that is added or restored with a value below the cursor is not copied. To load all rows again, set "
    "copy.cursor.reset for one run. To copy late rows in later loads, set a longer copy.cursor.lookback"
)
_DELETION_ADVICE = (
    "If the source has only new and changed rows, remove copy.delete_missing. If these rows should be deleted, set "
    "copy.allow_empty"
)
_UNCHECKED_DELETIONS_MAX = 2  # In a tiny table, an ordinary deletion is already most of its rows.


@dataclasses.dataclass(frozen=True)
class Census:
    """It has either `rows`, for `copy.delete_missing`, or `row_count`, or neither."""

    rows: Rows | None = None  # All rows, with at least the key, under the target's names.
    column_names: Sequence[str] = ()  # With `rows`: all columns that the load copies.
    row_count: int | None = None  # From the start of the cursor on.
    # How many rows of the source the loads up to this one should have copied.
    expected_count: int = 0
    # With `rows`: the keys from the start of the cursor on, to find those that are repeated.
    expected_keys: Rows | None = None
    # With `rows`: the source is a file without any row that earlier loads have copied.
    has_only_changes: bool = False

    @property
    def needs_target_count(self) -> bool:
        return self.row_count is not None or self.expected_count > 0

    def keys(self, columns: list[Column], target_name: str, settings: Settings) -> Rows | None:
        """Returns the keys to keep, as the target stores them. `columns` are those of the target.
        None if the load deletes nothing.
        """
        if (rows := self.rows) is None:
            return None
        names = [column.name for column in columns]
        key = [find_name(name, names) for name in settings.key]
        if None in key:
            raise DataError(
                f"{target_name} does not have all columns of copy.key, so copy.delete_missing would delete all its rows"
            )
        stored = [columns[index] for index in dict.fromkeys(key) if index is not None]
        if not rows.columns:  # An empty file.
            return dataclasses.replace(rows, columns=stored, declared_types=())
        indexes = conversion.key_indexes(rows, settings.key)
        targets = [Column(column.name) for column in rows.columns]
        for index, column in zip(indexes, stored, strict=True):
            targets[index] = dataclasses.replace(column, not_null=True)
        return conversion.convert(rows, targets, only=indexes)

    def compare_columns(self, columns: list[Column], target_name: str, settings: Settings) -> None:
        """Warns if the target, which has `columns`, keeps a column that the source lacks. A column
        that the database fills, or that the settings skip, is the target's own.
        """
        if not self.column_names:
            return
        skipped = [
            selection.target_name(name, settings)
            for name, declared in settings.columns.items()
            if declared == "skip"
        ]
        names = [column.name for column in columns]
        known = {find_name(name, names) for name in (*self.column_names, *skipped)}
        if kept := [
            column.name
            for index, column in enumerate(columns)
            if index not in known and not column.has_default and not column.is_generated
        ]:
            warn(
                "column_kept",
                f"the source lacks the {'column' if len(kept) == 1 else 'columns'} {listing(kept)} of the target, "
                f"{target_name}, where the old values stay. Drop from the target what the source no longer has, or map a "
                "renamed column in copy.rename",
            )

    def compare(self, count_target: Callable[[], int], target_name: str) -> None:
        """Warns if the target has more or fewer rows than the source, after the load."""
        if not self.needs_target_count:
            return
        count = count_target()
        if self.expected_keys is not None:
            self._compare_mirror(self.expected_keys, count, target_name)
        elif self.row_count is not None and count > self.row_count:
            warn(
                "rows_kept",
                f"{target_name} has {_rows(count)}, but its source has {self.row_count:,}. To delete the rows that the "
                "source no longer has, set copy.delete_missing to true. To keep them without this warning, set it to false",
            )
        elif count < self.expected_count:
            warn(
                "rows_missing",
                f"{target_name} has only {_rows(count)}, but its source has {self.expected_count:,}. {_RELOAD_ADVICE}. "
                "If the difference is intended, set copy.delete_missing to false",
            )

    def _compare_mirror(self, keys: Rows, count: int, target_name: str) -> None:
        # Finding repeated keys is slow, so it is done only if they could explain a difference.
        if count < self.expected_count and count < (
            expected := self.expected_count - _count_repeated(keys)
        ):
            warn(
                "rows_skipped",
                f"{target_name} lacks {_rows(expected - count)} of its source. {_RELOAD_ADVICE}",
            )


NO_CENSUS = Census()


def of_all_rows(rows: Rows, columns: list[Column], settings: Settings) -> Census:
    """Returns the census for `copy.delete_missing`. `rows` are all rows of the source, with at least
    the key. `columns` are all those that are copied.
    """
    key = conversion.key_indexes(rows, settings.key) if rows.columns else []
    if added := [rows.columns[index].name for index in key if rows.columns[index].is_added]:
        raise DataError(
            f"copy.key has the added column {listing(added)}, and copy.delete_missing would delete the rows with other "
            "values in it. To replace a part of the table, use mode replace with copy.where"
        )
    if not settings.allow_empty and not any(map(len, rows.batches())):
        raise DataError(
            f"{rows.name} has no rows, so copy.delete_missing would empty the target. {_DELETION_ADVICE}"
        )
    return Census(rows=rows, column_names=[column.name for column in columns])


def check_deletion(
    deleted_count: int,
    count_target: Callable[[], int],
    target_name: str,
    settings: Settings,
    census: Census,
) -> None:
    """Fails if `copy.delete_missing` would delete more than half of the target's rows, or the rows
    that a file of changes omits, unless the step may empty it. Each target calls this before it changes any row.
    """
    if settings.allow_empty or deleted_count <= _UNCHECKED_DELETIONS_MAX:
        return
    if deleted_count * 2 > (count := count_target()):
        raise DataError(
            f"copy.delete_missing would delete {deleted_count:,} of the {_rows(count)} of {target_name}, because the source "
            f"lacks their keys. No row was changed. {_DELETION_ADVICE}"
        )
    if census.has_only_changes:
        raise DataError(
            f"copy.delete_missing would delete {_rows(deleted_count)} of {target_name}, but all rows of the file are newer "
            f"than the cursor, as in a file of changes. No row was changed. {_DELETION_ADVICE}. If each export renews "
            "the cursor's column in all rows, remove copy.cursor"
        )


def _count_repeated(keys: Rows) -> int:
    """Counts the rows that have the key of an earlier row. The index is a temporary file, so memory
    does not grow with the rows.
    """
    records = keyed_records(conversion.convert(keys), list(range(len(keys.columns))))
    with contextlib.closing(sqlite3.connect(os.path.join(tempfile.mkdtemp(), "keys"))) as index:
        index.executescript(
            "PRAGMA journal_mode = off; PRAGMA synchronous = off; CREATE TABLE source (key TEXT)"
        )
        index.executemany("INSERT INTO source VALUES (?)", ((key,) for _, key, _ in records))
        (count,) = index.execute("SELECT count(*) - count(DISTINCT key) FROM source").fetchone()
    return int(count)


def _rows(count: int) -> str:
    return f"{count:,} {'row' if count == 1 else 'rows'}"
