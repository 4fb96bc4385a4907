"""Chooses the class that writes to a kind of database."""

from __future__ import annotations

from tutti._data.copy.databases.duckdb import DuckTable
from tutti._data.copy.databases.generic import GenericTable
from tutti._data.copy.databases.mysql import MysqlTable
from tutti._data.copy.databases.postgresql import PostgresTable
from tutti._data.copy.databases.sqlite import SqliteTable
from tutti._data.copy.databases.table import Table
from tutti._data.drivers.base import Database

_TABLES: dict[str, type[Table]] = {"postgresql": PostgresTable, "duckdb": DuckTable, "sqlite": SqliteTable, "mysql": MysqlTable}


def open_table(database: Database, name: str) -> Table:
    return _TABLES.get(database.dialect.name, GenericTable)(database, name)
