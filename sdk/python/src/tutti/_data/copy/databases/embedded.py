"""Loads DuckDB and SQLite tables."""

from __future__ import annotations

import datetime
import decimal
import math
import re
import sqlite3
from collections.abc import Iterator
from typing import Any, ClassVar

import pyarrow as pa

from tutti._data.copy.conversion import with_decimal_digits
from tutti._data.copy.databases.table import STAGING, Table, integer_range
from tutti._data.copy.rows import Column, Rows, arrow_type_of, canonical_text, cast, python_records, python_values
from tutti._data.errors import DataError

_DUCKDB_BITS = {"TINYINT": 8, "SMALLINT": 16, "INTEGER": 32, "BIGINT": 64}
_DUCKDB_TYPES = {"FLOAT": "float", "DOUBLE": "float", "BOOLEAN": "boolean", "DATE": "date", "TIME": "time", "TIMESTAMP": "timestamp",
                 "TIMESTAMP_NS": "timestamp", "TIMESTAMP WITH TIME ZONE": "timestamptz", "JSON": "json", "BLOB": "binary"}
_DUCKDB_INSERT_BYTES = 16 << 20
# By the first part of its declared type that matches. SQLite's own rules come first.
_SQLITE_TYPES = {"INT": "integer", "CHAR": "text", "CLOB": "text", "TEXT": "text", "REAL": "float", "FLOA": "float", "DOUB": "float",
                 "BOOL": "boolean", "TIMESTAMPTZ": "timestamptz", "TIMESTAMP": "timestamp", "DATETIME": "timestamp", "DATE": "date",
                 "DECIMAL": "decimal", "NUMERIC": "decimal"}


class DuckTable(Table):
    TYPES: ClassVar = {"text": "VARCHAR", "integer": "BIGINT", "float": "DOUBLE", "boolean": "BOOLEAN", "date": "DATE", "timestamp": "TIMESTAMP",
                       "timestamptz": "TIMESTAMPTZ", "time": "TIME", "json": "JSON", "binary": "BLOB"}

    def columns(self) -> list[Column] | None:
        # A failed DESCRIBE would abort the transaction.
        query = """SELECT count(*) FROM information_schema.tables WHERE lower($1) IN (
                       lower(concat_ws('.', table_catalog, table_schema, table_name)),
                       CASE WHEN table_schema = 'main' THEN lower(concat_ws('.', table_catalog, table_name)) END,
                       CASE WHEN table_catalog = current_database() THEN lower(concat_ws('.', table_schema, table_name)) END,
                       CASE WHEN table_catalog = current_database() AND table_schema = current_schema() THEN lower(table_name) END)"""
        if not self.database.one_row(query, [self.name])[0]:
            return None
        described = list(self.database.execute(f"DESCRIBE {self.quoted_name}").rows)
        columns = []
        for name, native, nullable, _, default, _ in described:
            limits: dict[str, Any] = {"type": _DUCKDB_TYPES.get(native, "text")}
            if bits := _DUCKDB_BITS.get(native.removeprefix("U")):
                limits = {"type": "integer", "integer_range": integer_range(bits, signed=not native.startswith("U"))}
            elif match := re.fullmatch(r"DECIMAL\((\d+),(\d+)\)|U?HUGEINT", native):
                limits = {"type": "decimal", "precision": int(match[1] or 38), "scale": int(match[2] or 0)}
            columns.append(Column(name, not_null=nullable == "NO", has_default=default is not None, **limits))
        return columns

    def prepare_new(self, rows: Rows) -> Rows:
        return with_decimal_digits(rows)

    def type_of(self, column: Column) -> str:
        return f"DECIMAL({column.precision}, {column.scale})" if column.type == "decimal" else super().type_of(column)

    def load(self, rows: Rows, quoted_name: str) -> None:
        names = [f"c{index}" for index in range(len(rows.columns))]
        pending: list[Any] = []

        def insert() -> None:
            self.database.native.register("tutti_copy_batch", pa.Table.from_batches(pending))
            self.database.execute(f"INSERT INTO {quoted_name} ({self.column_list(rows.columns)}) SELECT * FROM tutti_copy_batch")
            self.database.native.unregister("tutti_copy_batch")
            pending.clear()

        for batch in rows.batches():
            arrays = [pa.array(python_values(rows, batch, index), pa.binary()) if column.type == "binary"
                      else cast(rows, batch, index, arrow_type_of(column)) for index, column in enumerate(rows.columns)]
            pending.append(pa.record_batch(arrays, names))
            if sum(part.nbytes for part in pending) >= _DUCKDB_INSERT_BYTES:
                insert()
        if pending:
            insert()


class SqliteTable(Table):
    # A numeric column would round a decimal to a float.
    TYPES: ClassVar = {"text": "TEXT", "integer": "INTEGER", "float": "REAL", "decimal": "TEXT", "boolean": "BOOLEAN", "date": "DATE",
                       "timestamp": "TIMESTAMP", "timestamptz": "TIMESTAMPTZ", "time": "TEXT", "json": "TEXT", "binary": "BLOB"}

    def columns(self) -> list[Column] | None:
        schema, _, name = self.name.rpartition(".")
        query = "SELECT name, upper(type), `notnull`, dflt_value, pk FROM pragma_table_info(?1, ?2)"
        described = self.database.execute(query, [name, schema or "main"])
        columns = []
        for name, declared, not_null, default, is_key in described.rows:
            type_name = next((found for part, found in _SQLITE_TYPES.items() if part in declared), "")
            is_row_id = is_key and declared == "INTEGER"
            columns.append(Column(name, type_name, bool(not_null) and not is_row_id, default is not None))
        return columns or None

    def prepare_staging(self, keys: str) -> None:
        self.database.execute(f"CREATE INDEX temp.{STAGING}_key ON {STAGING} ({keys})")

    def load(self, rows: Rows, quoted_name: str) -> None:
        current = 0

        def records() -> Iterator[list[Any]]:
            nonlocal current
            for current, values in python_records(rows):  # noqa: B007 - An error reports it.
                yield list(map(_sqlite_value, values))

        statement = f"INSERT INTO {quoted_name} ({self.column_list(rows.columns)}) VALUES ({', '.join('?' * len(rows.columns))})"
        try:
            self.database.native.executemany(statement, records())
        except sqlite3.IntegrityError as error:
            raise DataError(f"{rows.name}, {rows.row_word} {current}: {error}") from None


def _sqlite_value(value: object) -> object:
    """SQLite would store NaN as NULL."""
    if isinstance(value, float) and math.isnan(value):
        return "NaN"
    return canonical_text(value) if isinstance(value, decimal.Decimal | datetime.date | datetime.time) else value
