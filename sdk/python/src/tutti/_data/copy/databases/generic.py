"""Loads a table of any database through SQLAlchemy."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import Any

from tutti._data import drivers
from tutti._data.copy.conversion import with_decimal_digits
from tutti._data.copy.databases.table import Table
from tutti._data.copy.key_index import KeyIndex
from tutti._data.copy.rows import Column, Rows, python_records
from tutti._data.drivers.base import Database

_INSERT_ROWS = 1000


class GenericTable(Table):
    def __init__(self, database: Database, name: str) -> None:
        super().__init__(database, name)
        self._sql = drivers.require("sqlalchemy", "sqlalchemy")
        schema, _, self._table_name = name.rpartition(".")
        self._schema = schema or None

    def columns(self) -> list[Column] | None:
        sql = self._sql
        try:
            described = sql.inspect(self.database.native).get_columns(self._table_name, self._schema)
        except sql.exc.NoSuchTableError:
            return None
        kinds = ((sql.Boolean, "boolean"), (sql.Integer, "integer"), (sql.Float, "float"), (sql.Numeric, "decimal"), (sql.DateTime, "timestamp"),
                 (sql.Date, "date"), (sql.Time, "time"), (sql.LargeBinary, "binary"))
        columns = []
        for entry in described:
            native = entry["type"]
            type_name = next((name for kind, name in kinds if isinstance(native, kind)), "text")
            limits = {"text": {"max_length": getattr(native, "length", None)},
                      "decimal": {name: getattr(native, name, None) for name in ("precision", "scale")}}.get(type_name, {})
            has_default = entry["default"] is not None or bool(entry.get("autoincrement") or entry.get("identity"))
            has_zone = type_name == "timestamp" and native.timezone
            columns.append(Column(entry["name"], "timestamptz" if has_zone else type_name, not entry["nullable"], has_default, **limits))
        return columns

    def prepare_new(self, rows: Rows) -> Rows:
        # Some databases commit CREATE TABLE at once, so a bad cell has to be found before it.
        for _ in rows.batches():
            pass
        return with_decimal_digits(rows)

    def _table(self, columns: list[Column], key: list[int]) -> Any:
        sql = self._sql
        types = {"integer": sql.BigInteger(), "float": sql.Double(), "boolean": sql.Boolean(), "date": sql.Date(), "timestamp": sql.DateTime(),
                 "timestamptz": sql.DateTime(timezone=True), "time": sql.Time(), "binary": sql.LargeBinary()}
        described = [sql.Column(column.name, sql.Numeric(column.precision, column.scale) if column.type == "decimal"
                                else types.get(column.type, sql.Unicode(255) if index in key else sql.UnicodeText()),
                                primary_key=index in key, autoincrement=False, key=f"c{index}") for index, column in enumerate(columns)]
        return sql.Table(self._table_name, sql.MetaData(), *described, schema=self._schema)

    def create(self, columns: list[Column], key: list[int]) -> None:
        self._table(columns, key).create(self.database.native)

    @staticmethod
    def _records(rows: Rows) -> Iterator[dict[str, Any]]:
        return ({f"c{index}": value for index, value in enumerate(values)} for _, values in python_records(rows))

    def load(self, rows: Rows, quoted_name: str) -> None:
        insert, records = self._table(rows.columns, []).insert(), self._records(rows)
        while part := list(itertools.islice(records, _INSERT_ROWS)):
            self.database.native.execute(insert, part)

    def merge(self, rows: Rows, key: list[int]) -> None:
        """Row by row, because the syntax for temporary tables and joined updates differs between databases."""
        KeyIndex(rows, key)
        table = self._table(rows.columns, [])
        update = table.update().where(*(table.c[f"c{index}"] == self._sql.bindparam(f"k{index}") for index in key))
        for record in self._records(rows):
            if not self.database.native.execute(update, record | {f"k{index}": record[f"c{index}"] for index in key}).rowcount:
                self.database.native.execute(table.insert(), record)
