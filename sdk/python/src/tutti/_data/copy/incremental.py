"""Selects the rows that are new since the last load, by `copy.cursor`.

The cursor is the highest value that a load has copied, apart from times in the future. It is stored
in the target, and `select` returns a `Move` that the target commits together with the rows. A
failed load therefore never advances it.

A row can arrive late with the very value at which the cursor stands. Selecting with `>` would lose
it, and `>=` would repeat the others. So the rows from that value on are read again, and `frontier`
tells which of them were copied. With `lookback`, all rows in that distance are copied again, which
needs mode `merge`.

A new column can have values in rows that were copied before, such as its default. The source is
then read in full once. A merge copies those rows again, and any other load warns of them.

`floor` lets a database filter at the source. That is only an optimization: `select` compares all
rows itself. A cursor is named after its source, and a load from a different source is rejected
instead of silently starting again.
"""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import functools
import hashlib
import json
import os
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data import connection, database_file, drivers
from tutti._data.binding import Bindings
from tutti._data.copy import conversion, frontier, selection
from tutti._data.copy.arrays import strings, to_type
from tutti._data.copy.databases.cursor_store import Move, Position, open_store
from tutti._data.copy.databases.query import Floor
from tutti._data.copy.databases.tables import open_table
from tutti._data.copy.frontier import Frontier, Remembered, text_of
from tutti._data.copy.lakes.tables import is_lake_table
from tutti._data.copy.lakes.target import look_up_cursors
from tutti._data.copy.rows import (
    ORDERED_TYPES,
    Batch,
    Column,
    Rows,
    cast,
    find_name,
    fold,
    listing,
    quoted,
    spool,
)
from tutti._data.copy.settings import Cursor, Location, Settings
from tutti._data.errors import DataError
from tutti._data.sql import read_statements
from tutti._runtime.run_warnings import warn

_DIGESTS_MAX = 100_000
# The digests are stored in the target, at 20 bytes each. A string in Redshift holds 64 KB, and a
# statement in Trino or Databricks a megabyte.
_DIGESTS_MAX_BY_KIND = {"redshift": 3_000, "trino": 40_000, "databricks": 40_000}
_UNIT_SECONDS = {"s": 1, "min": 60, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}


def _now() -> datetime.datetime:
    return datetime.datetime.now(datetime.timezone.utc)


class _Memory(NamedTuple):
    """What a position remembers of the copied rows. It is stored as JSON in `copied_rows`."""

    columns: list[str]  # The source columns from which the digests were made.
    digests: list[str]  # Of the rows with the position's `cursor_value`.
    other_digests: dict[str, list[str]] | None = None  # By value, if some rows are in the future.
    # The cursor, if it differs from `cursor_value`. That of an append is its highest value, even in
    # the future.
    resume_at: str | None = None
    ignored: list[str] | None = None  # Those of `columns` that the target did not have.

    @classmethod
    def of(cls, position: Position) -> _Memory:
        fields = json.loads(position.copied_rows)
        return cls(**{name: fields[name] for name in cls._fields if name in fields})

    def to_json(self) -> str:
        return json.dumps({name: own for name, own in self._asdict().items() if own is not None})


class Increment:
    """The cursor of one load. The constructor reads the stored position from the target.

    `value` is the cursor's value as text. `select` advances it. `other_cursors` names those of other
    sources in the same target.
    """

    def __init__(self, settings: Settings, cursor: Cursor, target: Location) -> None:
        self._settings = settings
        self._cursor = cursor
        self._started_at = _now()  # Rows up to this time may be missing from what is read next.
        kind = connection.load(target.connection_variable).kind if target.table else ""
        self._digests_max = _DIGESTS_MAX_BY_KIND.get(kind.partition("+")[0], _DIGESTS_MAX)
        self._name = cursor.name or _default_name(settings)
        positions, self._target_columns = _look_up(
            target, self._name, checks_renaming=settings.mode == "append" and not cursor.reset
        )
        table_exists = self._target_columns is not None
        self.other_cursors = [
            other.cursor_name
            for other in positions
            if table_exists and other.cursor_name != self._name
        ]
        # `_stored` is the position as the target has it, which the commit replaces. `_before` is
        # the position that this load continues from: None after a reset, or if the table was
        # dropped.
        self._stored = next(
            (position for position in positions if position.cursor_name == self._name), None
        )
        self._before = self._stored if table_exists and not cursor.reset else None
        if self._stored and not table_exists:
            print(f"the table {target.table} does not exist, so its cursor starts again")
        if self._before and find_name(cursor.column, [self._before.column_name]) is None:
            raise DataError(
                f'the cursor {self._name} is on the column "{self._before.column_name}"; set copy.cursor.reset for one run to change it'
            )
        # If the target has only other cursors, this source may be an old one under a new name, and
        # starting again would repeat its rows. A merge of another table is harmless, but a path or
        # a query may differ from the last one only in a date.
        may_start = (
            self._stored
            or cursor.name
            or cursor.reset
            or (settings.source.is_table and settings.mode == "merge")
        )
        if positions and table_exists and not may_start:
            names = " and ".join(f'"{position.cursor_name}"' for position in positions[:10])
            raise DataError(
                f"the table {target.table or target.path} has the cursor {names}, but the source of this step is another one. Set "
                "copy.cursor.name to that name to continue from it, or to a new name to start again"
            )
        self.value = cursor.start
        if self._before:
            self._resume(self._before)

    def _resume(self, position: Position) -> None:
        """Continues from a stored position. It can be in the future, if a release up to 0.5.0 has
        stored it, or an append with too many future rows.
        """
        settings, resume_at = self._settings, _Memory.of(position).resume_at
        self.value = (position.cursor_value if resume_at is None else resume_at) or self.value
        kind = ORDERED_TYPES[position.value_type]
        clock = frontier.present(self._started_at, kind, settings.source.timezone)
        if clock is None or not self.value:
            return
        value = to_type(strings([re.sub(r"(?<=\.\d{6})\d+", "", self.value)]), kind)[0]
        if value.as_py() <= clock.as_py() or value == self._start(position.value_type, kind):
            return
        if self._can_repair:
            print(f"the cursor was at {self.value}, in the future, so it starts again")
            self._before, self.value = None, self._cursor.start
        else:
            warn(
                "rows_skipped",
                f"the cursor is at {self.value}, in the future, so new rows with an earlier {position.column_name} are "
                f"skipped. {self._reload_advice}",
            )

    @property
    def _is_file(self) -> bool:
        """A file may hold only one delivery, and that may be older than the target's rows."""
        return not (self._settings.source.is_table or self._settings.source.query)

    @property
    def _can_repair(self) -> bool:
        """Whether it is safe to copy earlier rows again."""
        return self._settings.mode == "merge" and not self._is_file

    @property
    def _reload_advice(self) -> str:
        first = "delete the copied rows, and " if self._settings.mode == "append" else ""
        return f"To load all rows again, {first}set copy.cursor.reset for one run"

    def floor(self) -> Floor | None:
        """Returns the lower bound that the source can apply, or None if there is none or the
        database may order the column differently.
        """
        settings, before = self._settings, self._before
        # With null markers or more than six digits of a fraction, the database could compare the
        # values differently from `select`.
        if (
            before is None
            or not self.value
            or settings.source.any_null_values
            or re.search(r"\.\d{7}", self.value)
        ):
            return None
        if find_name(self._cursor.column, list(settings.add_columns)) is not None:
            return None

        def index_in(columns: list[Column]) -> int:
            return self.column_index(
                selection.resolve(
                    Rows("the source", settings.source, columns, lambda: iter(())), settings
                )
            )

        if not self._cursor.lookback:
            return Floor(index_in, before.value_type, self.value)
        stored = to_type(strings([self.value]), ORDERED_TYPES[before.value_type])[0]
        return Floor(index_in, before.value_type, text_of(_earlier(stored, self._cursor.lookback)))

    def start_floor(self, floor: Floor) -> Floor | None:
        """Returns the bound below which no load has copied rows, given the result of `floor`."""
        start = self._start(floor.type, ORDERED_TYPES[floor.type])
        return None if start is None else floor._replace(value=text_of(start))

    def from_start(self, resolved: Rows, floor: Floor | None = None) -> Rows:
        """Returns the rows that are below neither `start` nor `floor`. It takes rows from
        `selection.resolve`.
        """
        if not (self._cursor.start or floor) or not any(map(len, resolved.batches())):
            return resolved
        column = self._column(resolved)
        type_name, kind = column.columns[0].type, _arrow_type(column.columns[0])
        bounds = [
            self._scalar(text, name, type_name, kind)
            for name, text in (
                ("start", self._cursor.start),
                ("stored value", floor and floor.value),
            )
            if text
        ]

        def batches() -> Iterator[Batch]:
            for batch, own in zip(resolved.batches(), column.batches(), strict=True):
                values = cast(column, own, 0, kind)
                is_kept = functools.reduce(
                    pc.and_, (pc.greater_equal(values, bound) for bound in bounds)
                )
                if is_kept.true_count:
                    yield batch if is_kept.true_count == len(batch) else batch.filter(is_kept)

        return dataclasses.replace(resolved, batches=batches)

    def is_all_newer(self, resolved: Rows) -> bool:
        """Whether an earlier load has stored a cursor, and each row is above it. It takes rows from
        `selection.resolve`.
        """
        if self._before is None or not self.value or not any(map(len, resolved.batches())):
            return False
        column = self._column(resolved)
        kind = _arrow_type(column.columns[0])
        stored = self._scalar(self.value, "stored value", column.columns[0].type, kind)
        return all(
            pc.greater(cast(column, batch, 0, kind), stored).true_count == len(batch)
            for batch in column.batches()
        )

    def new_columns(self, source: Rows) -> list[int]:
        """Returns the positions of the source's columns that this load writes, and earlier ones did
        not.
        """
        if self._before is None or not source.columns:
            return []
        memory, resolved = _Memory.of(self._before), selection.resolve(source, self._settings)
        written = set(memory.columns) - set(memory.ignored or ())
        policy = self._settings.new_columns or ("add" if self._settings.evolve else "fail")
        return [
            index
            for index, column in _copied_columns(resolved).items()
            if (column.origin not in written if self._is_in_target(column) else policy == "add")
        ]

    def _is_in_target(self, column: Column) -> bool:
        return find_name(column.name, self._target_columns or []) is not None

    def column_index(self, resolved: Rows) -> int:
        """Returns the position of the cursor's column in rows from `selection.resolve`."""
        index = selection.find(resolved, self._cursor.column, self._settings)
        return (
            conversion.key_indexes(resolved, [self._cursor.column], "cursor.column")[0]
            if index is None
            else index
        )

    def select(self, source: Rows) -> tuple[Rows, Move]:
        """Returns the new rows, and the move of the cursor. It takes the rows before `columns` and
        `rename` apply.
        """
        # A new column of a table is added even without rows, or each load would read all rows.
        new_types = [source.columns[index].type for index in self.new_columns(source)]
        adds_columns = bool(new_types) and all(new_types) and not self._is_file
        if not any(map(len, source.batches())):
            rows, move = self._without_rows(source)
            return source if adds_columns else rows, move
        resolved = selection.resolve(source, self._settings)
        column = self._column(resolved)
        type_name, kind = column.columns[0].type, _arrow_type(column.columns[0])
        stored, lowest = self._bounds(type_name, kind)
        # A row's digest covers the source columns that are copied. The stored digests are compared
        # over the columns that they were made from.
        copied = [own.origin for own in _copied_columns(resolved).values()]
        earlier = _Memory.of(self._before) if self._before else _Memory(copied, [])
        remembered = Remembered(self._remembered_digests(earlier), earlier.columns, kind)
        clock = frontier.present(self._started_at, kind, self._settings.source.timezone)
        reached = Frontier(stored, clock, copied, self._digests_max)
        new_rows = self._new_rows(source, column, kind, lowest, remembered, reached)
        rows = dataclasses.replace(
            source, batches=spool(new_rows), unfiltered=source.batches if self._is_file else None
        )
        if not any(map(len, rows.batches())) and not adds_columns:
            return self._without_rows(rows)
        if self._settings.mode == "append":
            self._reject_changed_rows(source, remembered, reached)
            for value, digests in remembered.unmatched() if earlier.columns == copied else ():
                reached.keep(value, digests)
        self._warn_of_future_newest(reached.highest)
        return rows, Move(self._stored, self._position(reached, resolved, type_name))

    def _remembered_digests(self, memory: _Memory) -> dict[str, list[str]]:
        if self._before is None or self._cursor.lookback:
            return {}
        return (memory.other_digests or {}) | {self._before.cursor_value: memory.digests}

    def _new_rows(
        self,
        source: Rows,
        column: Rows,
        kind: Any,
        lowest: Any,
        remembered: Remembered,
        reached: Frontier,
    ) -> Iterator[Batch]:
        """Yields the rows to copy. `column` has the cursor's values, of the Arrow type `kind`."""
        names, new_columns = [own.name for own in source.columns], self.new_columns(source)
        start = self._start(column.columns[0].type, kind) if new_columns else None
        outdated_count = 0
        for batch, own in zip(source.batches(), column.batches(), strict=True):
            values = cast(column, own, 0, kind)
            column.reject(
                own,
                0,
                pc.is_null(values, nan_is_null=True),
                "the cursor column has no value, so no load could tell whether the row is new",
            )
            if not len(batch):
                continue
            reached.add(batch, values, names)
            is_new = remembered.is_new(batch, values, names)
            if lowest is not None:
                is_new = pc.and_(is_new, pc.greater_equal(values, lowest))
            if new_columns:
                has_value = (pc.is_valid(batch.arrays[index]) for index in new_columns)
                is_outdated = pc.and_not(functools.reduce(pc.or_, has_value), is_new)
                if start is not None:
                    is_outdated = pc.and_(is_outdated, pc.greater_equal(values, start))
                outdated_count += is_outdated.true_count
                is_new = pc.or_(is_new, is_outdated) if self._can_repair else is_new
            if is_new.true_count:
                yield batch if is_new.true_count == len(batch) else batch.filter(is_new)
        if outdated_count:
            self._report_outdated(outdated_count, [names[index] for index in new_columns])

    def _report_outdated(self, count: int, names: list[str]) -> None:
        found = (
            f"{count:,} earlier {'row has' if count == 1 else 'rows have'} a value in the new "
            f"{'column' if len(names) == 1 else 'columns'} {listing(names)}"
        )
        if self._can_repair:
            print(f"{found}; such rows are copied again")
        else:
            warn("rows_skipped", f"{found}, which the target does not get. {self._reload_advice}")

    def _reject_changed_rows(self, source: Rows, remembered: Remembered, reached: Frontier) -> None:
        for value, row_number in remembered.changed_rows():
            # A file without older rows may hold only the latest delivery.
            if not self._is_file or reached.has_older_rows or remembered.has_found_below(value):
                raise DataError(
                    f"{source.place(row_number)}: a copied row with the same cursor value, {quoted(text_of(value))}, has changed or is gone, so "
                    "appending this row could duplicate it. Use mode merge for rows that change, also through a column such as now()"
                )

    def _warn_of_future_newest(self, highest: Any) -> None:
        """A row that is only slightly ahead, as from another clock, blocks no correction for long."""
        settings = self._settings
        if not settings.newest or fold(settings.newest) != fold(
            selection.target_name(self._cursor.column, settings)
        ):
            return
        tomorrow = self._started_at + datetime.timedelta(days=1)
        limit = frontier.present(tomorrow, highest.type, settings.source.timezone)
        if limit is not None and pc.greater(highest, limit).as_py():
            warn(
                "rows_kept",
                f"a row has the {settings.newest} {text_of(highest)}, in the future, so copy.newest will ignore its "
                "corrections until then. Correct the time in the source and in the target, or remove copy.newest",
            )

    def _position(self, reached: Frontier, resolved: Rows, type_name: str) -> Position:
        """Advances `value`, and returns the position to store."""
        appends = self._settings.mode == "append"
        if appends and not reached.has_all_future_rows:
            reached.skip_to_highest()
        self.value = "" if reached.cursor is None else text_of(reached.cursor)
        highest = text_of(reached.highest)
        if highest != self.value:
            print(
                f"the source has times up to {highest}, but the cursor does not move into the future"
            )
        digests = reached.digests()
        if appends and len(digests.get(self.value, ())) > self._digests_max:
            raise DataError(
                f"more than {self._digests_max:,} rows have the cursor value {quoted(self.value)}, so the next load could not tell "
                "which are new. Use a finer column, or mode merge"
            )
        stored_value = highest if appends or not self.value else self.value
        copied = _copied_columns(resolved).values()
        ignores = self._settings.new_columns == "ignore" and self._target_columns is not None
        memory = _Memory(
            [column.origin for column in copied],
            digests.pop(stored_value, [])[: self._digests_max],
            digests or None,
            None if stored_value == self.value else self.value,
            [column.origin for column in copied if ignores and not self._is_in_target(column)]
            or None,
        )
        return Position(self._name, self._cursor.column, type_name, stored_value, memory.to_json())

    def _without_rows(self, rows: Rows) -> tuple[Rows, Move]:
        """Returns an empty result. It has no columns either, because there is nothing to infer the
        types of new ones from.

        A load that deletes rows stores its position again. It then fails if another load has
        moved the cursor, because the rows of that load would look deleted.
        """
        after = self._before if self._settings.delete_missing else None
        return dataclasses.replace(rows, columns=[]), Move(
            self._stored, after, is_reset=self._stored is not None and self._before is None
        )

    def _column(self, resolved: Rows) -> Rows:
        """Returns the cursor's column alone, converted to its type. It may be a column that is
        skipped.
        """
        column = resolved.select([self.column_index(resolved)])
        column = conversion.convert(
            dataclasses.replace(
                column, declared_types=[column.declared_types[0].removeprefix("skip")]
            )
        )
        if column.columns[0].type not in ORDERED_TYPES:
            raise DataError(
                f'the cursor column "{self._cursor.column}" has the type {column.columns[0].type}, but must have numbers, dates or '
                "timestamps; set its type in copy.columns"
            )
        return column

    def _bounds(self, type_name: str, kind: Any) -> tuple[Any, Any]:
        """Returns the cursor's value, and the lowest value that this load copies. Both are None for
        a first load without `start`. `lookback` lowers the second, but not below `start`.
        """
        cursor = self._cursor
        value = self._scalar(
            self.value, "stored value" if self._before else "start", type_name, kind
        )
        if cursor.lookback:
            _distance(cursor.lookback, kind)  # The first load rejects an invalid one too.
        if not cursor.lookback or not self._before or value is None:
            return value, value
        lowest, start = _earlier(value, cursor.lookback), self._start(type_name, kind)
        if start is None or pc.less(start, lowest).as_py():
            return value, lowest
        return value, start if pc.less(start, value).as_py() else value

    def _start(self, type_name: str, kind: Any) -> Any:
        return self._scalar(self._cursor.start, "start", type_name, kind)

    def _scalar(self, text: str, name: str, type_name: str, kind: Any) -> Any:
        """Parses a value of the cursor, as canonical text or else like a cell that a person wrote.
        `name` is for error messages.
        """
        if not text:
            return None
        cells = Rows(
            "copy.cursor",
            Location("from", timezone=self._settings.source.timezone),
            [Column(name)],
            lambda: iter([Batch([strings([text])], [1])]),
            declared_types=[type_name],
        )
        try:
            return to_type(strings([text]), kind)[0]
        except ValueError:
            return to_type(next(conversion.convert(cells).batches()).arrays[0], kind)[0]


def _arrow_type(column: Column) -> Any:
    """Returns the type in which the values of the cursor's column are compared."""
    kind = ORDERED_TYPES[column.type]
    return pa.timestamp("ns", kind.tz) if getattr(column.arrow_type, "unit", "") == "ns" else kind


def _distance(lookback: str, kind: Any) -> Any:
    """Parses `lookback` as a number or a timedelta. For a date column, it rounds up to
    whole days.
    """
    if not pa.types.is_temporal(kind):
        if not re.fullmatch(r"\d{1,18}", lookback):
            raise DataError(
                f"copy.cursor.lookback is {quoted(lookback)}, but the cursor column has numbers; write a whole number, or set the "
                "type date in copy.columns"
            )
        return int(lookback)
    part = rf"(\d{{1,7}}) *({'|'.join(_UNIT_SECONDS)}) *"
    if not re.fullmatch(f"(?:{part}){{1,5}}", lookback):
        raise DataError(
            f"copy.cursor.lookback is {quoted(lookback)}, but the cursor column has times; write a duration such as 7d, 2h or 30min"
        )
    seconds = sum(int(count) * _UNIT_SECONDS[unit] for count, unit in re.findall(part, lookback))
    return (
        datetime.timedelta(days=-(-seconds // 86_400))
        if pa.types.is_date(kind)
        else datetime.timedelta(seconds=seconds)
    )


def _earlier(value: Any, lookback: str) -> Any:
    """Returns the Arrow scalar `value` minus the lookback."""
    kind = value.type
    own = (
        value.cast(pa.timestamp("us", kind.tz), safe=False)
        if pa.types.is_timestamp(kind)
        else value
    )
    try:
        with decimal.localcontext(decimal.Context(prec=80)):
            return pa.scalar(own.as_py() - _distance(lookback, kind), kind)
    except (OverflowError, ValueError):
        raise DataError(
            f"copy.cursor.lookback, {lookback}, reaches below the lowest value of the cursor's type; shorten it"
        ) from None


def _copied_columns(resolved: Rows) -> dict[int, Column]:
    """Returns the source's own columns that are not skipped, by their position."""
    return {
        index: column
        for index, column in enumerate(resolved.columns)
        if resolved.declared_types[index] != "skip" and not column.is_added
    }


def _default_name(settings: Settings) -> str:
    """Returns the name of the cursor, which is the same for as long as the step reads the same
    source.
    """
    source = settings.source
    place = source.table or source.path or f"{source.spreadsheet}/{source.sheet}"
    if source.query:
        bindings = Bindings(settings.params, source.params)
        statements = read_statements(
            source.query, drivers.dialect_of(connection.load(source.connection_variable))
        )
        query = [
            bindings[token.text[1:]] if token.kind == "param" else token.text
            for statement in statements
            for token in statement.tokens
        ]
        place = f"query-{hashlib.sha256(json.dumps(query).encode()).hexdigest()[:12]}"
    name = f"{source.connection}:{place}".removeprefix(":")
    return (
        name
        if len(name) <= 200
        else f"{name[:187]}-{hashlib.sha256(name.encode()).hexdigest()[:12]}"
    )


def _look_up(
    target: Location, name: str, *, checks_renaming: bool
) -> tuple[list[Position], list[str] | None]:
    """The cursors of the target, and the names of its columns if it exists."""
    if is_lake_table(target):
        return look_up_cursors(target)
    link = connection.load(target.connection_variable)
    if link.kind in ("duckdb", "sqlite") and not os.path.exists(database_file.path_of(link)):
        return [], None
    with drivers.connect(link, read_only=True) as database:
        database.begin(read_only=True)
        table = open_table(database, target.table)
        store = open_store(database, target.table)
        positions, columns = store.positions(), table.columns()
        if checks_renaming and columns and not positions and (former := store.former_name(name)):
            raise DataError(
                f"the table {target.table} has rows but no cursor, and {former} may be its former name. To continue, change "
                "target_table in tutti_cursors. To start again, set copy.cursor.reset for one run"
            )
        return positions, None if columns is None else [column.name for column in columns]
