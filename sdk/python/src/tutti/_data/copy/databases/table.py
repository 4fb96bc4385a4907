"""The base class of database targets: how `replace`, `append` and `merge` work in SQL.

A subclass describes its table (`columns`) and inserts rows in bulk (`load`). Most other methods are
hooks for differences in dialect. `write` is the algorithm:

1. For a merge, a `copy.where`, or a table without transactions, the rows first go to a temporary
   *staging table* with the target's types and collations.
2. The database checks them there. Each row must match `copy.where`, or a repeated load would
   duplicate it. No two rows may have the same key, as the target compares keys.
3. `replace` deletes the old rows. It is rejected if a foreign key would then change another table.
4. The staged rows are inserted. A merge is an UPDATE and an INSERT, and needs no unique index.
   With `copy.delete_missing`, it also stages all keys of the source, and deletes the other rows.

Without step 1, the rows are loaded directly into the target.
"""

from __future__ import annotations

import abc
import contextlib
import dataclasses
import decimal
from collections.abc import Callable, Iterator
from typing import ClassVar

import pyarrow as pa

from tutti._data import transaction
from tutti._data.copy.plan import UNTYPED_COMMENT, Target
from tutti._data.copy.rows import Batch, Column, Rows, quoted, records_of
from tutti._data.copy.where import Condition
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError
from tutti._data.results import drain

STAGING = "tutti_copy_staging"
# An extra column of the staging table, with each row's number in the source, for error messages.
ROW_NUMBER = "tutti_copy_row"


def integer_range(bits: int, *, signed: bool = True) -> tuple[int, int]:
    """The smallest and the largest value of an integer type, within the range of an Arrow int64."""
    return (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) if signed else (0, min(2**bits, 2**63) - 1)


def outside_error(rows: Rows, row_number: int, where: Condition) -> DataError:
    return DataError(
        f"{rows.place(row_number)}: the row does not match copy.where ({where.source}), so a repeated load would not replace it"
    )


class Table(abc.ABC):
    """A table that a Copy step writes to. All methods run in the step's transaction.

    A column is *untyped* if it was created before it had any value. It is stored as text with a
    mark, so that a later load can give it its real type (`retype`).
    """

    # The SQL type for each type of `Column`.
    TYPES: ClassVar[dict[str, str]] = {}
    INSERT_OPTIONS = ""
    RETYPES = False  # Whether `retype` works.
    MARKS_UNTYPED = True  # Whether `columns` then reports `is_untyped`.
    COMPARES_NEWEST = False  # Whether `write` applies `newest`.
    IS_STAGED = False  # Whether a load changes the table at once, also without a transaction.
    WATCHES_MERGE = True  # Whether `write` calls `watch_merge`.
    DROP_STAGING = f"DROP TABLE {STAGING}"

    def __init__(self, database: Database, name: str) -> None:
        self.database = database
        self.name = name
        self.quoted_name = database.quote_name(name)
        # If set, a merge deletes the rows with other keys, and counts them.
        self.kept_keys: Rows | None = None
        self.deleted_count = 0
        # Gets the number of those rows before any row changes, and may fail the load.
        self.check_deletion: Callable[[int], None] = lambda count: None
        # A merge keeps a row that has a greater value in this column.
        self.newest: Column | None = None
        # Surrounds the statements of a merge. It gets the text after FROM that selects the rows
        # with a staged key, as `t`.
        self.watch_merge: Callable[[str], contextlib.AbstractContextManager[object]] = (
            contextlib.nullcontext
        )

    @abc.abstractmethod
    def columns(self) -> list[Column] | None:
        """None if the table does not exist."""

    @abc.abstractmethod
    def load(self, rows: Rows, quoted_name: str) -> None:
        """Inserts the rows into this table or into the staging table."""

    def describe(self, columns: list[Column] | None) -> Target:
        """Returns what the planner needs to know about this table. `columns` is None for a
        new one.
        """
        return Target(
            f"the table {self.name}",
            columns,
            new_schema=self.missing_schema() if columns is None else "",
            prepare_new=self.prepare_new,
            marks_untyped=self.RETYPES and self.MARKS_UNTYPED,
            can_retype=self.can_retype,
            compares_newest=self.COMPARES_NEWEST,
        )

    def missing_schema(self) -> str:
        """The schema in the table's name, if it does not exist and can be created."""
        return ""

    def create_schema(self) -> None:
        if schema := self.missing_schema():
            drain(
                self.database.execute(
                    f"CREATE SCHEMA IF NOT EXISTS {self.database.quote_name(schema)}"
                )
            )
            print(f"created the schema {schema}")

    def can_retype(self, old: Column, new: Column) -> bool:
        """Whether all stored values survive the change."""
        if not self.RETYPES:
            return False
        name = self.database.quote_identifier(old.name)
        if old.is_untyped:  # Another program may have written to it.
            return new.type == "text" or not list(
                self.database.execute(
                    f"SELECT 1 FROM {self.quoted_name} WHERE {name} IS NOT NULL LIMIT 1"
                ).rows
            )
        if new.type != "float" and new.precision is None:
            return True
        # A float holds integers exactly up to 2**53, and a decimal has a fixed number of whole
        # digits.
        limit = 2**53 if new.precision is None else 10 ** (new.precision - (new.scale or 0))
        extremes = self.database.one_row(f"SELECT min({name}), max({name}) FROM {self.quoted_name}")
        return all(
            value is None
            or (isinstance(value, int | float | decimal.Decimal) and -limit < value < limit)
            for value in extremes
        )

    def retype(self, old: Column, new: Column) -> None:
        name, type_name = self.database.quote_identifier(old.name), self.type_name(new)
        if not old.type == new.type == "text":
            self.database.execute(
                f"ALTER TABLE {self.quoted_name} ALTER COLUMN {name} TYPE {type_name} USING CAST({name} AS {type_name})"
            )
        if old.is_untyped:
            self.mark(new)

    def mark(self, column: Column) -> None:
        """Records whether the column is untyped, unless its definition does."""
        comment = f"'{UNTYPED_COMMENT}'" if column.is_untyped else "NULL"
        self.database.execute(
            f"COMMENT ON COLUMN {self.quoted_name}.{self.database.quote_identifier(column.name)} IS {comment}"
        )

    def type_name(self, column: Column) -> str:
        return self.definition(column).removeprefix(
            f"{self.database.quote_identifier(column.name)} "
        )

    def accepts_load(self) -> bool:
        """False if rows can reach this table only through the staging table."""
        return True

    def lock(self) -> None:  # noqa: B027
        """Keeps other writers out until the commit."""

    def dependent(self, *, including_itself: bool) -> str | None:
        """Returns a table whose rows a foreign key would change if rows of this one were deleted.

        `including_itself` also counts a foreign key to the table itself. That matters only if some
        rows remain, as with `copy.where`.
        """
        return None

    def prepare_new(self, rows: Rows) -> Rows:
        """Adapts the columns to what the database can declare."""
        return rows

    def finish(self, columns: list[Column]) -> None:  # noqa: B027
        """Called after the rows are written."""

    def column_list(self, columns: list[Column]) -> str:
        return ", ".join(self.database.quote_identifier(column.name) for column in columns)

    def definition(self, column: Column, *, is_key: bool = False) -> str:
        """Returns the column's name and type as CREATE TABLE and ALTER TABLE need them."""
        has_digits = column.type == "decimal" and column.precision is not None
        type_name = (
            f"DECIMAL({column.precision}, {column.scale})"
            if has_digits
            else self.TYPES[column.type]
        )
        return f"{self.database.quote_identifier(column.name)} {type_name}"

    def create(self, columns: list[Column], key: list[int]) -> None:
        parts = [
            self.definition(column, is_key=index in key) for index, column in enumerate(columns)
        ]
        if key:
            parts.append(f"PRIMARY KEY ({self.column_list([columns[index] for index in key])})")
        self.database.execute(f"CREATE TABLE {self.quoted_name} ({', '.join(parts)})")
        for column in columns:
            if column.is_untyped:
                self.mark(column)

    def add(self, column: Column) -> None:
        self.database.execute(f"ALTER TABLE {self.quoted_name} ADD {self.definition(column)}")
        if column.is_untyped:
            self.mark(column)

    def write(self, rows: Rows, *, replaces: bool, key: list[int], where: Condition | None) -> None:
        """Writes the rows, through a staging table if the database has to check them before the
        target changes.
        """
        if replaces:
            self.check_dependents(where)
        is_transactional = self.database.is_transactional(self.name)
        is_staged = bool(rows.columns) and (
            bool(key) or where is not None or not is_transactional or not self.accepts_load()
        )
        if self.kept_keys:
            with self._missing_rows(self.kept_keys) as missing:
                count = int(self.database.one_row(f"SELECT count(*) FROM {missing}")[0])
                self.check_deletion(count)
                # A new row may have a unique value of a deleted one, so deleting comes first if it
                # can be rolled back.
                if count and is_transactional:
                    self._delete_missing(missing)
        if is_staged:
            self._stage(rows, key, where)
        if not is_transactional:
            self.warn_of_permanent_change()
        if replaces:
            self.delete(where)
        if is_staged:
            same_key = self._same_key(rows.columns, key)
            with self.watch_merge(f"{self.quoted_name} AS t JOIN {STAGING} AS s ON {same_key}"):
                self._write_staged(rows.columns, key)
            # Behind a connection pooler, the session outlives the step.
            self.database.execute(self.DROP_STAGING)
        elif rows.columns:
            self.load(rows, self.quoted_name)
        if self.kept_keys and not is_transactional:
            with self._missing_rows(self.kept_keys) as missing:
                self._delete_missing(missing)
        self.finish(rows.columns)

    def count(self) -> int:
        return int(self.database.one_row(f"SELECT count(*) FROM {self.quoted_name}")[0])

    @contextlib.contextmanager
    def _missing_rows(self, keys: Rows) -> Iterator[str]:
        """Stages the keys. Yields the text after FROM that selects the rows with none of them, as
        the table compares keys.
        """
        self._fill_staging(keys, list(range(len(keys.columns))))
        self.prepare_staging(self.column_list(keys.columns))
        self.match_keys(keys.columns)
        # MariaDB and Redshift allow no alias in a DELETE.
        same_key = " AND ".join(
            f"{self.quoted_name}.{name} {self.equality_operator(column)} tutti_kept.{name}"
            for column in keys.columns
            for name in [self.database.quote_identifier(column.name)]
        )
        yield f"{self.quoted_name} WHERE NOT EXISTS (SELECT 1 FROM {STAGING} AS tutti_kept WHERE {same_key})"
        self.database.execute(self.DROP_STAGING)

    def _delete_missing(self, missing: str) -> None:
        result = self.database.execute(f"DELETE FROM {missing}")
        self.deleted_count = result.row_count(drain(result))

    def check_dependents(self, where: Condition | None) -> None:
        if dependent := self.dependent(including_itself=where is not None):
            raise DataError(
                f"replacing the rows of {self.name} would also change {dependent}, whose foreign key has an ON DELETE action; "
                "use mode merge"
            )

    def warn_of_permanent_change(self) -> None:
        reason = f"a rollback may not undo changes to {self.name}"
        print(
            f"warning: {reason}, so an interruption from here on can leave only a part of its rows"
        )
        transaction.before_permanent_change(self.database, reason)

    def delete(self, where: Condition | None) -> None:
        # Unlike TRUNCATE, this lets readers see the old rows until the commit.
        self.database.execute(
            f"DELETE FROM {self.quoted_name}" + (f" WHERE {where.text}" if where else ""),
            where.values if where else (),
        )

    def create_staging(self, columns: list[Column], key: list[int]) -> None:
        """Creates the staging table, with the types and collations of the target and the column
        `ROW_NUMBER`.
        """
        self.database.execute(f"CREATE TEMPORARY TABLE {STAGING} AS {self.staging_query(columns)}")

    def staging_query(self, columns: list[Column]) -> str:
        """Selects no rows, and only defines the columns. The large literal makes `ROW_NUMBER` a
        BIGINT.
        """
        return f"SELECT {self.column_list(columns)}, {2**63 - 1} AS {ROW_NUMBER} FROM {self.quoted_name} WHERE 1 = 0"

    def prepare_staging(self, keys: str) -> None:  # noqa: B027
        """Called when the staging table of a merge is full."""

    def match_keys(self, keys: list[Column]) -> None:  # noqa: B027
        """Adapts the keys in the staging table, where `=` would miss a row that has the same value."""

    def key_value(self, column: Column, prefix: str = "") -> str:
        """An expression that is equal for equal keys. `prefix` qualifies the name."""
        return prefix + self.database.quote_identifier(column.name)

    def ordered_value(self, column: Column, prefix: str) -> str:
        """An expression that orders the values, and text by its code points."""
        return prefix + self.database.quote_identifier(column.name)

    def newest_condition(self) -> str:
        """Returns the SQL by which `copy.newest` updates a stored row `t` only from a staged row
        `s` that is at least as new. It starts with AND, and is empty without that setting.
        """
        if not (column := self.newest):
            return ""
        return (
            f" AND (t.{self.database.quote_identifier(column.name)} IS NULL"
            f" OR {self.ordered_value(column, 's.')} >= {self.ordered_value(column, 't.')})"
        )

    def equality_operator(self, column: Column) -> str:
        return "="

    def update_statement(self, names: list[str], same_key: str) -> str:
        return f"UPDATE {self.quoted_name} AS t SET {', '.join(f'{name} = s.{name}' for name in names)} FROM {STAGING} AS s WHERE {same_key}"

    def needs_insert(self, new_rows: str) -> bool:
        """Whether a merge has to run its INSERT. `new_rows` is the text after FROM that selects the
        new rows.
        """
        return True

    def _fill_staging(self, rows: Rows, key: list[int]) -> None:
        def numbered() -> Iterator[Batch]:
            return (
                Batch([*batch.arrays, pa.array(batch.row_numbers, pa.int64())], batch.row_numbers)
                for batch in rows.batches()
            )

        self.create_staging(rows.columns, key)
        self.load(
            dataclasses.replace(
                rows, columns=[*rows.columns, Column(ROW_NUMBER, "integer")], batches=numbered
            ),
            STAGING,
        )

    def _stage(self, rows: Rows, key: list[int], where: Condition | None) -> None:
        """Fills the staging table, and checks the rows against `copy.where` and for
        duplicate keys.
        """
        self._fill_staging(rows, key)
        if where:
            # The condition may qualify its columns with the name of the target.
            alias = self.quoted_name.rpartition(".")[2]
            (outside,) = self.database.one_row(
                f"SELECT min({ROW_NUMBER}) FROM {STAGING} AS {alias} WHERE {where.text} IS NOT TRUE",
                where.values,
            )
            if outside is not None:
                raise outside_error(rows, outside, where)
        if key:
            self.prepare_staging(self.column_list([rows.columns[index] for index in key]))
            keys = ", ".join(self.key_value(rows.columns[index]) for index in key)
            query = f"SELECT min({ROW_NUMBER}), max({ROW_NUMBER}) FROM {STAGING} GROUP BY {keys} HAVING count(*) > 1 ORDER BY 1 LIMIT 1"
            for first, second in list(self.database.execute(query).rows):
                raise self.same_key_error(rows.select(key), first, second)
            self.match_keys([rows.columns[index] for index in key])

    def same_key_error(self, keys: Rows, first: int, second: int) -> DataError:
        cells = next(cells for number, cells in records_of(keys.batches()) if number == first)
        shown = ", ".join(
            f"{column.name} = {quoted(cell or '')}"
            for column, cell in zip(keys.columns, cells, strict=True)
        )
        return keys.same_key_error(
            first, second, f"{shown}, as the table {self.name} compares keys"
        )

    def _same_key(self, columns: list[Column], key: list[int]) -> str:
        names = [self.database.quote_identifier(column.name) for column in columns]
        return " AND ".join(
            f"t.{names[index]} {self.equality_operator(columns[index])} s.{names[index]}"
            for index in key
        )

    def _write_staged(self, columns: list[Column], key: list[int]) -> None:
        """Moves the staged rows to the target. With a key, it updates the rows that exist and
        inserts the others, which unlike an upsert needs no unique index.
        """
        names = [self.database.quote_identifier(column.name) for column in columns]
        source = f"{STAGING} AS s"
        if key:
            same_key = self._same_key(columns, key)
            if others := [name for index, name in enumerate(names) if index not in key]:
                self.database.execute(
                    self.update_statement(others, same_key + self.newest_condition())
                )
            source += (
                f" LEFT JOIN {self.quoted_name} AS t ON {same_key} WHERE t.{names[key[0]]} IS NULL"
            )
            if not self.needs_insert(source):
                return
        selected = ", ".join(f"s.{name}" for name in names)
        self.database.execute(
            f"INSERT INTO {self.quoted_name} ({', '.join(names)}) {self.INSERT_OPTIONS} SELECT {selected} FROM {source}"
        )
