"""A table as a target. It changes in one transaction, which is not repeated after a crash."""

from __future__ import annotations

from tutti._data import connection, datasets, drivers, transaction
from tutti._data.copy import conversion
from tutti._data.copy.databases.embedded import DuckTable, SqliteTable
from tutti._data.copy.databases.generic import GenericTable
from tutti._data.copy.databases.postgresql import PostgresTable
from tutti._data.copy.databases.table import Table
from tutti._data.copy.rows import Column, Rows
from tutti._data.copy.settings import Location, Settings
from tutti._data.copy.tally import Tally
from tutti._data.errors import DataError
from tutti._data.report import Report

_TABLES: dict[str, type[Table]] = {"postgresql": PostgresTable, "duckdb": DuckTable, "sqlite": SqliteTable}


def write(rows: Rows, location: Location, settings: Settings, tally: Tally) -> None:
    with drivers.connect(connection.load(location.connection_variable)) as database:
        table = _TABLES.get(database.dialect.name, GenericTable)(database, location.table)

        def work() -> Report:
            _load(table, rows, settings, tally)
            report = tally.report(location.table, datasets.table(database, location.table))
            report.data["connection"] = database.connection.name
            return report

        transaction.run_once(database, work)


def finish_earlier_attempt(location: Location) -> bool:
    with drivers.connect(connection.load(location.connection_variable)) as database:
        return transaction.finish_earlier_attempt(database)


def cancel(location: Location) -> None:
    transaction.cancel(connection.load(location.connection_variable))


def _load(table: Table, rows: Rows, settings: Settings, tally: Tally) -> None:
    existing = table.columns()
    if existing is not None and settings.mode != "append":
        table.lock()
    if rows.columns and existing is None:
        rows = table.prepare_new(tally.count(conversion.convert(rows, key=settings.key)))
        key = conversion.key_indexes(rows, settings.key)
        table.create(rows.columns, key)
        print(f"created the table {table.name}: {', '.join(f'{column.name} {column.type}' for column in rows.columns)}")
        return table.merge(rows, key) if key else table.load(rows, table.quoted_name)
    if existing is None:
        return None
    if rows.columns:
        targets = conversion.match_columns(rows, existing, f"the table {table.name}")
        _check_missing_columns(rows, [column for column in existing if column not in targets], table, settings)
        rows = tally.count(conversion.convert(rows, targets, settings.key))
    if settings.mode == "replace":
        table.clear()
    if not rows.columns:
        return None
    return table.merge(rows, conversion.key_indexes(rows, settings.key)) if settings.key else table.load(rows, table.quoted_name)


def _check_missing_columns(rows: Rows, missing: list[Column], table: Table, settings: Settings) -> None:
    """A merge that only updates rows does not need the other columns."""
    for column in missing:
        if column.not_null and not column.has_default and settings.mode != "merge":
            raise DataError(f'{rows.name} has no column "{column.name}", which the table {table.name} requires; map a column to it in copy.rename')
    if missing:
        print(f"{rows.name} has no values for {', '.join(column.name for column in missing)}; new rows get the table's defaults")
