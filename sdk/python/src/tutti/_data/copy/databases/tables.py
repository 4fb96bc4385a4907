"""Chooses the class that writes to a kind of database."""

from __future__ import annotations

import importlib

from tutti._data.copy.databases.duckdb import DuckTable
from tutti._data.copy.databases.generic import GenericTable
from tutti._data.copy.databases.mysql import MysqlTable
from tutti._data.copy.databases.postgresql import PostgresTable
from tutti._data.copy.databases.sqlite import SqliteTable
from tutti._data.copy.databases.table import Table
from tutti._data.drivers.base import Database

_TABLES: dict[str, type[Table]] = {"postgresql": PostgresTable, "duckdb": DuckTable, "sqlite": SqliteTable, "mysql": MysqlTable}
# By SQLAlchemy's name of the backend. Their modules need SQLAlchemy, so they are imported on use.
WAREHOUSES = {"clickhousedb": "clickhouse", **{name: name for name in ("trino", "snowflake", "bigquery", "databricks", "redshift", "mssql")}}


def table_class(database: Database) -> type[Table]:
    name = WAREHOUSES.get(database.backend)
    if name is None or (name == "snowflake" and not database.capabilities.transactions):
        return _TABLES.get(database.dialect.name, GenericTable)
    found: type[Table] = getattr(importlib.import_module(f"tutti._data.copy.warehouses.{name}"), f"{name.title()}Table")
    return found


def open_table(database: Database, name: str) -> Table:
    return table_class(database)(database, name)
