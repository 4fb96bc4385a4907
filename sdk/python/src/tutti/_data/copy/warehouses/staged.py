"""Loads a warehouse's table through a staging table, so that the target changes once, after all
checks.

The staging table has the values as canonical text, which all warehouses cast alike. Their mappings
of Parquet types differ.

`StagedTable.write` proceeds in this order:

1. It checks all values, and uploads them to a new table beside the target.
2. `_check_staged` verifies the number of rows, `copy.where` and the uniqueness of keys.
   `_check_nested` verifies that nested values survive their cast.
3. `publish` changes the target with one INSERT or MERGE. Even `replace` is a MERGE, because a
   DELETE and an INSERT could be interrupted in between. Without transactions, this waits until the
   step commits.

The name of a staging table has its time of creation, so that a later load can drop those that a
crash has left. If the login may not create tables, some warehouses fall back to single rows, with a
warning.
"""

from __future__ import annotations

import abc
import contextlib
import dataclasses
import decimal
import json
import os
import re
import time
from collections.abc import Sequence
from typing import Any, ClassVar

import pyarrow as pa
import pyarrow.compute as pc

from tutti._data import stop
from tutti._data.copy.arrays import data_bytes, to_text
from tutti._data.copy.conversion import with_decimal_digits
from tutti._data.copy.databases.generic import GenericTable
from tutti._data.copy.databases.table import Table, outside_error
from tutti._data.copy.plan import UNTYPED_COMMENT
from tutti._data.copy.rows import (
    Array,
    Batch,
    Column,
    Rows,
    arrow_type_of,
    cast,
    quoted,
    spool,
    text,
)
from tutti._data.copy.warehouses import native_types
from tutti._data.copy.where import Condition
from tutti._data.drivers.warehouses.base import Warehouse
from tutti._data.errors import DataError
from tutti._runtime.run_warnings import warn

_ABANDONED_SECONDS = 7 * 86_400


def staged_name(index: int) -> str:
    """Returns the name of a column in the staging table. It cannot collide with a name in
    `copy.where`.
    """
    return f"tutti_{index}"


@dataclasses.dataclass(frozen=True)
class Change:
    """One change of the target, ready to become a statement. `key` is empty unless it is a merge,
    and `where` limits the rows that a replace deletes.
    """

    rows: Rows
    columns: list[Column]  # Empty if there are no rows.
    source: str  # A query of the typed rows, with staged names.
    replaces: bool
    key: list[int]
    where: Condition | None
    missing: str = ""  # A query of the distinct keys that a merge deletes, with staged names.
    only_deletes: bool = False  # Then `columns` are those of the key, and `source` has no rows.

    @property
    def condition(self) -> str:
        return self.where.text if self.where else "TRUE"

    @property
    def values(self) -> Sequence[Any]:
        return self.where.values if self.where else ()


class StagedTable(Table):
    """The base of the warehouses' tables. In its statements, `tutti_old` is the target, and
    `tutti_new` the staged rows.
    """

    database: Warehouse

    SYNONYMS: ClassVar[dict[str, str]] = {}  # For `native_types.column_of`.
    PARSERS: ClassVar[dict[str, str]] = {}  # For the types that no cast reads from text.
    FROM_JSON = TO_JSON = ""  # Expressions for arrays, maps and structs.
    TABLE_OPTIONS = ""
    HAS_GENERIC_LOADER = False  # Whether that can stand in if no staging table can be created.
    IS_STAGED = COMPARES_NEWEST = True

    @abc.abstractmethod
    def has_schema(self) -> bool: ...

    def staging_tables(self) -> list[str]:
        """Returns the names of the staging tables in the target's schema, so that abandoned ones
        can be dropped. It is empty for a warehouse that drops them itself.
        """
        return []

    # -- definitions ----

    @classmethod
    def column_of(cls, name: str, native: str, comment: str | None = None, **fields: Any) -> Column:
        column = native_types.column_of(name, native, cls.SYNONYMS)
        return dataclasses.replace(
            column, is_untyped=column.type == "text" and comment == UNTYPED_COMMENT, **fields
        )

    @property
    def schema(self) -> str:
        return self.name.rpartition(".")[0]

    def sibling(self, name: str) -> str:
        """Returns the quoted name of another table in the target's schema."""
        return self.database.quote_name(f"{self.schema}.{name}".removeprefix("."))

    def missing_schema(self) -> str:
        return self.schema if self.schema and not self.has_schema() else ""

    def prepare_new(self, rows: Rows) -> Rows:
        return with_decimal_digits(rows, 38, 37)

    def type_name(self, column: Column) -> str:
        return native_types.name_of(column, self.database, self.TYPES)

    def definition(self, column: Column, *, is_key: bool = False) -> str:
        comment = f" COMMENT '{UNTYPED_COMMENT}'" if column.is_untyped else ""
        return f"{self.database.quote_identifier(column.name)} {self.type_name(column)}{comment}"

    def table_options(self, key: list[Column]) -> str:
        return self.TABLE_OPTIONS

    def create(self, columns: list[Column], key: list[int]) -> None:
        definitions = ", ".join(
            self.definition(column, is_key=index in key) for index, column in enumerate(columns)
        )
        self._define(
            f"CREATE TABLE {self.quoted_name} ({definitions}) {self.table_options([columns[index] for index in key])}",
            columns[0],
        )

    def add(self, column: Column) -> None:
        self._define(f"ALTER TABLE {self.quoted_name} ADD COLUMN {self.definition(column)}", column)

    def _define(self, statement: str, column: Column) -> None:
        """Runs the DDL that creates `column`.

        Nothing locks the table, so the loser of two parallel loads has to plan again.
        """
        try:
            with self.database.translated_errors():
                self.database.all_rows(statement)
        except DataError as error:
            if column.name.lower() in (other.name.lower() for other in self.columns() or ()):
                raise DataError(
                    f"another load has defined the table {self.name} meanwhile: {error}",
                    platform=True,
                ) from None
            raise

    # -- staging ----

    def write(self, rows: Rows, *, replaces: bool, key: list[int], where: Condition | None) -> None:
        texts = self._as_texts(rows)
        change = Change(rows, [], "", replaces, key, where)
        if count := sum(map(len, texts.batches())):
            try:
                staging = self._create_staging_for(texts)
            except DataError as error:
                with self.watch_merge(f"{self.quoted_name} AS t"):
                    self._write_without_staging(change, error)
                return
            self.load(texts, staging)
            self._check_staged(rows, change, staging, count)
            self._check_nested(rows, staging)
            values = ", ".join(
                f"{self.parsed(column, f'r.{staged_name(index)}')} AS {staged_name(index)}"
                for index, column in enumerate(rows.columns)
            )
            change = dataclasses.replace(
                change, columns=rows.columns, source=f"SELECT {values} FROM {staging} AS r"
            )
        if self.kept_keys:
            change = self._with_missing_keys(change, self.kept_keys)
        if not count and not replaces and not change.missing:
            return
        same_key = " AND ".join(
            f"t.{self.database.quote_identifier(rows.columns[index].name)} = s.{staged_name(index)}"
            for index in key
        )
        with self.watch_merge(f"{self.quoted_name} AS t JOIN ({change.source}) AS s ON {same_key}"):
            if self.database.capabilities.transactions:
                self.publish(change)
            else:
                self.database.at_commit.append(lambda: self.publish(change))

    def _create_staging_for(self, texts: Rows) -> str:
        staging = self.sibling(f"TUTTI_STAGING_{int(time.time())}_{os.urandom(6).hex().upper()}")
        definitions = ", ".join(f"{one.name} {self.type_name(one)}" for one in texts.columns)
        with self.database.translated_errors():
            self.create_staging_table(staging, definitions)
        return staging

    def _with_missing_keys(self, change: Change, kept: Rows) -> Change:
        """Stages the keys that remain. Returns a change that also deletes the rows with other keys,
        if there are any.
        """
        texts = self._as_texts(kept)
        staging = self._create_staging_for(texts)
        if count := sum(map(len, texts.batches())):
            self.load(texts, staging)
            self._check_staged(kept, Change(kept, [], "", False, [], None), staging, count)
        key = change.key if change.columns else list(range(len(kept.columns)))
        names = list(map(staged_name, key))
        values = [
            self.parsed(column, f"r.{staged_name(index)}")
            for index, column in enumerate(kept.columns)
        ]
        present = f"SELECT {_aliased(values, names)} FROM {staging} AS r"
        if change.columns:  # The source may have deleted a new row before its keys were read.
            present += f" UNION ALL SELECT {', '.join(names)} FROM ({change.source}) AS n"
        stored = [self.key_value(column, "tutti_old.") for column in kept.columns]
        rows = f"{self.quoted_name} AS tutti_old WHERE {self.is_absent(stored, names, present)}"
        self.deleted_count = int(self.database.one_row(f"SELECT count(*) FROM {rows}")[0])
        self.check_deletion(self.deleted_count)
        if not self.deleted_count:
            return change
        missing = f"SELECT DISTINCT {_aliased(stored, names)} FROM {rows}"
        if change.columns:
            return dataclasses.replace(change, missing=missing)
        source = f"SELECT * FROM ({missing}) AS m WHERE 1 = 0"
        return Change(kept, kept.columns, source, False, key, None, missing, only_deletes=True)

    def is_absent(self, values: list[str], names: list[str], query: str) -> str:
        """Returns a condition: the values are not NULL, and no row of the query has them in the
        columns `names`.
        """
        same = " AND ".join(
            f"tutti_kept.{name} = {value}" for name, value in zip(names, values, strict=True)
        )
        return " AND ".join(
            [
                *(f"{value} IS NOT NULL" for value in values),
                f"NOT EXISTS (SELECT 1 FROM ({query}) AS tutti_kept WHERE {same})",
            ]
        )

    def _write_without_staging(self, change: Change, error: DataError) -> None:
        """Falls back to single rows after `error` has prevented the staging table. That serves a
        login that may write to the table, but not create one.
        """
        if error.tutti_retryable:
            raise error
        if change.where or self.newest or self.kept_keys or not self.HAS_GENERIC_LOADER:
            raise DataError(f"cannot create a staging table beside {self.name}: {error}")
        self.database.at_commit.append(
            lambda: self.write_one_by_one(
                change, f"no staging table can be created beside {self.name}: {error}"
            )
        )

    def write_one_by_one(self, change: Change, reason: str) -> None:
        warn("load_not_atomic", f"the rows are written one by one, because {reason}")
        with self.database.publishing(atomic=False):
            GenericTable(self.database, self.name).write(
                change.rows, replaces=change.replaces, key=change.key, where=None
            )

    def _as_texts(self, rows: Rows) -> Rows:
        """Returns the content of the staging table: each column as text, and then the row numbers.
        It reads all rows, so a bad cell fails before anything is uploaded.
        """
        count = len(rows.columns)
        batches = spool(
            Batch(
                [
                    *(self.staged_text(rows, batch, index) for index in range(count)),
                    to_text(pa.array(batch.row_numbers, pa.int64())),
                ],
                batch.row_numbers,
            )
            for batch in (rows.batches() if count else ())
        )
        return dataclasses.replace(
            rows,
            columns=[Column(staged_name(index), "text") for index in range(count + 1)],
            batches=batches,
        )

    def staged_text(self, rows: Rows, batch: Batch, index: int) -> Array:
        """Returns a column of a batch in a spelling that the warehouse can cast to the column's
        type.
        """
        column, cells = rows.columns[index], text(rows, batch, index)
        if native_types.is_nested(column) and not self.FROM_JSON:
            rows.reject(
                batch,
                index,
                pc.is_valid(cells),
                f"cannot be loaded into the type {column.native_type}; load it into a text column, and "
                "convert that in a sql step",
            )
        if column.type in ("text", "json"):
            return cells
        if column.type == "binary":
            return pc.utf8_slice_codeunits(cells, len("\\x"))
        kind = arrow_type_of(column)
        if (column.fraction_digits or 0) > 6 and pc.match_substring_regex(
            cells, r"\.\d{7}"
        ).true_count:
            kind = pa.time64("ns") if column.type == "time" else pa.timestamp("ns", kind.tz)
        cells = to_text(cast(rows, batch, index, kind))
        if column.type == "float" and b"n" in data_bytes(cells):
            return pc.replace_substring(
                pc.replace_substring(cells, "inf", "Infinity"), "nan", "NaN"
            )
        if column.type in ("date", "timestamp", "timestamptz"):
            rows.reject(
                batch,
                index,
                pc.match_substring_regex(cells, r"^\d{5}|BC|inf"),
                "is outside the years 1 to 9999",
            )
        return cells

    def parsed(self, column: Column, value: str) -> str:
        """An expression for the typed value of staged text."""
        if native_types.is_nested(column):
            return (
                self.FROM_JSON.format(
                    value,
                    type=column.native_type,
                    escaped_type=column.native_type.replace("'", "''"),
                )
                or "NULL"
            )
        if native_types.is_string(column):
            return value
        return (
            self.PARSERS[column.type].format(value)
            if column.type in self.PARSERS
            else f"CAST({value} AS {column.native_type})"
        )

    def create_staging_table(self, staging: str, definitions: str) -> None:
        self.database.all_rows(f"CREATE TABLE {staging} ({definitions}) {self.table_options([])}")
        self.database.at_close.append(lambda: self.drop(staging))
        # Drop the staging tables that crashes have left. Errors are ignored, because those tables
        # may belong to another user.
        with contextlib.suppress(DataError), self.database.translated_errors():
            for name in self.staging_tables():
                match = re.fullmatch(r"tutti_staging_(\d{10})_[0-9a-f]{12}", name.lower())
                if match and int(match[1]) < time.time() - _ABANDONED_SECONDS:
                    self.drop(self.sibling(name))

    def drop(self, quoted_name: str) -> None:
        self.database.all_rows(f"DROP TABLE IF EXISTS {quoted_name}")

    def _check_staged(self, rows: Rows, change: Change, staging: str, count: int) -> None:
        """Fails unless the staging table has `count` rows, all match `copy.where`, and no key
        repeats.
        """
        database = self.database
        # `typed` shows the staged rows under the names of the target and its columns, so that the
        # user's condition applies to it unchanged.
        values = [
            f"{self.parsed(column, staged_name(index))} AS {database.quote_identifier(column.name)}"
            for index, column in enumerate(rows.columns)
        ]
        typed = (
            f"(SELECT {', '.join(values)}, CAST({staged_name(len(values))} AS BIGINT) AS tutti_row FROM {staging}) "
            f"AS {database.quote_identifier(self.name.rpartition('.')[2])}"
        )
        query = f"SELECT count(*), min(CASE WHEN {change.condition} THEN NULL ELSE tutti_row END) FROM {typed}"
        staged, outside = database.one_row(query, change.values)
        if staged != count:  # A client may have repeated a request.
            raise DataError(
                f"the staging table has {staged:,} rows instead of {count:,}, so {self.name} is unchanged",
                retryable=True,
            )
        if change.where and outside is not None:
            raise outside_error(rows, outside, change.where)
        if change.key:
            keys = self.column_list([rows.columns[index] for index in change.key])
            for first, second in database.all_rows(
                f"SELECT min(tutti_row), max(tutti_row) FROM {typed} GROUP BY {keys} HAVING count(*) > 1 "
                "ORDER BY 1 LIMIT 1"
            ):
                raise self.same_key_error(rows.select(change.key), first, second)

    def _check_nested(self, rows: Rows, staging: str) -> None:
        """Fails unless each nested value is the same after its cast to the column's type.

        A warehouse rounds, drops or replaces the parts that do not fit, so each value has to come
        back unchanged.
        """
        for index, column in enumerate(rows.columns):
            if not self.TO_JSON or not native_types.is_nested(column):
                continue
            name = staged_name(index)
            result = self.TO_JSON.format(self.parsed(column, name))
            query = f"SELECT {staged_name(len(rows.columns))}, {name}, {result} FROM {staging} WHERE {name} <> {result}"
            for number, sent, stored in self.database.stream(query, ()):
                stop.check()
                if not _is_same_json(sent, stored):
                    raise rows.cell_error(
                        int(number),
                        column.name,
                        f"{quoted(sent)} would become {quoted(stored)} in the type {column.native_type}; "
                        "load it into a text column, and convert that in a sql step",
                    )

    # -- the change of the target ----

    def publish(self, change: Change) -> None:
        with self.database.publishing():
            if not change.columns:
                self.delete(change.where)
            elif change.replaces:
                self.replace(change)
            else:
                self.database.all_rows(
                    self.merge_statement(change) if change.key else self.insert_statement(change)
                )

    def delete(self, where: Condition | None) -> None:
        self.database.all_rows(
            f"DELETE FROM {self.quoted_name} WHERE {where.text if where else 'TRUE'}",
            where.values if where else (),
        )

    def replace(self, change: Change) -> None:
        """Deletes and inserts in one atomic MERGE. With ON FALSE no rows match, so all new rows are
        inserted, and the old rows that meet the condition are deleted.
        """
        self.database.all_rows(
            f"MERGE INTO {self.quoted_name} USING ({change.source}) AS tutti_new ON FALSE WHEN NOT MATCHED THEN "
            f"{self.insert_clause(change)} WHEN NOT MATCHED BY SOURCE AND {change.condition} THEN DELETE",
            change.values,
        )

    def insert_statement(self, change: Change) -> str:
        return (
            f"INSERT INTO {self.quoted_name} ({self.column_list(change.columns)}) {change.source}"
        )

    def insert_clause(self, change: Change) -> str:
        values = ", ".join(
            f"tutti_new.{staged_name(index)}" for index in range(len(change.columns))
        )
        return f"INSERT ({self.column_list(change.columns)}) VALUES ({values})"

    def same_key(self, change: Change) -> str:
        return " AND ".join(
            f"{self.key_value(change.columns[index], 'tutti_old.')} = tutti_new.{staged_name(index)}"
            for index in change.key
        )

    def is_newer(self, change: Change) -> str:
        """Returns the condition under which `copy.newest` lets a new row update an old one."""
        if self.newest is None:
            return "TRUE"
        old = self.ordered_value(self.newest, "tutti_old.")
        return f"({old} IS NULL OR tutti_new.{staged_name(change.columns.index(self.newest))} >= {old})"

    def merge_statement(self, change: Change) -> str:
        assignments = ", ".join(
            f"{self.database.quote_identifier(column.name)} = tutti_new.{staged_name(index)}"
            for index, column in enumerate(change.columns)
            if index not in change.key
        )
        update = (
            f"WHEN MATCHED AND {self.is_newer(change)} THEN UPDATE SET {assignments} "
            if assignments
            else ""
        )
        source, clauses = (
            change.source,
            f"{update}WHEN NOT MATCHED THEN {self.insert_clause(change)}",
        )
        if change.only_deletes:
            source, clauses = change.missing, "WHEN MATCHED THEN DELETE"
        elif change.missing:
            # Snowflake and Trino have no NOT MATCHED BY SOURCE, so the keys to delete are further rows.
            cells = ", ".join(
                staged_name(index) if index in change.key else "NULL"
                for index in range(len(change.columns))
            )
            source = (
                f"SELECT n.*, FALSE AS tutti_missing FROM ({source}) AS n "
                f"UNION ALL SELECT {cells}, TRUE FROM ({change.missing}) AS m"
            )
            clauses = f"WHEN MATCHED AND tutti_new.tutti_missing THEN DELETE {clauses}"
        return f"MERGE INTO {self.quoted_name} AS tutti_old USING ({source}) AS tutti_new ON {self.same_key(change)} {clauses}"


def _aliased(values: list[str], names: list[str]) -> str:
    return ", ".join(f"{value} AS {name}" for value, name in zip(values, names, strict=True))


def _is_same_json(first: str, second: str) -> bool:
    try:
        return bool(
            json.loads(first, parse_float=decimal.Decimal)
            == json.loads(second, parse_float=decimal.Decimal)
        )
    except ValueError:
        return False
