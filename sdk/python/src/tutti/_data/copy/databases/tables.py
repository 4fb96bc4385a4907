"""Chooses the class that writes to a kind of database."""

from __future__ import annotations

import dataclasses
import importlib

from tutti._data.copy.databases.duckdb import DuckTable
from tutti._data.copy.databases.generic import GenericTable
from tutti._data.copy.databases.mysql import MysqlTable
from tutti._data.copy.databases.postgresql import PostgresTable
from tutti._data.copy.databases.sqlite import SqliteTable
from tutti._data.copy.databases.table import Table
from tutti._data.copy.rows import Column
from tutti._data.copy.settings import Settings
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError

_TABLES: dict[str, type[Table]] = {
    "postgresql": PostgresTable,
    "duckdb": DuckTable,
    "sqlite": SqliteTable,
    "mysql": MysqlTable,
}
# By SQLAlchemy's name of the backend. Their modules need SQLAlchemy, so they are imported on use.
WAREHOUSES = {
    "clickhousedb": "clickhouse",
    **{
        name: name for name in ("trino", "snowflake", "bigquery", "databricks", "redshift", "mssql")
    },
}


class _GenericTrinoTable(GenericTable):
    def columns(self) -> list[Column] | None:
        """The dialect reports TINYINT as SMALLINT."""
        if (columns := super().columns()) is None:
            return None
        ranges = {
            column.name: column.integer_range
            for column in open_table(self.database, self.name).columns() or ()
        }
        return [
            dataclasses.replace(column, integer_range=ranges.get(column.name)) for column in columns
        ]


def table_class(database: Database) -> type[Table]:
    name = WAREHOUSES.get(database.backend)
    if name is None or (name == "snowflake" and not database.capabilities.transactions):
        return _TABLES.get(database.dialect.name, GenericTable)
    found: type[Table] = getattr(
        importlib.import_module(f"tutti._data.copy.warehouses.{name}"), f"{name.title()}Table"
    )
    return found


def open_target(database: Database, name: str, settings: Settings) -> Table:
    """Returns the loader for a target. Some warehouses have two: their own bulk loader, and the
    generic one, which needs fewer permissions and creates other types. `copy.bulk` chooses.
    """
    if settings.bulk:
        return open_table(database, name)
    backend = database.backend
    has_choice = backend in ("trino", "snowflake", "bigquery", "databricks", "redshift")
    needs_bulk = (
        settings.newest
        or settings.delete_missing
        or ((settings.where or settings.cursor) and not database.capabilities.transactions)
        or (backend == "bigquery" and settings.mode != "append")
        or (backend == "trino" and (settings.new_columns == "add" or name.count(".") > 1))
    )
    if needs_bulk or not has_choice:
        raise DataError(
            f"this load of {database.capabilities.product} has only one loader; remove copy.bulk"
        )
    return (_GenericTrinoTable if backend == "trino" else GenericTable)(database, name)


def open_table(database: Database, name: str) -> Table:
    return table_class(database)(database, name)
