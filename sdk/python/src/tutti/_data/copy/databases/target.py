"""A table as a target. It changes in one transaction, which is not repeated after a crash."""

from __future__ import annotations

from tutti._data import connection, datasets, drivers, transaction
from tutti._data.copy import conversion, where
from tutti._data.copy.databases.cursor_store import CursorStore, Move
from tutti._data.copy.databases.table import Table
from tutti._data.copy.databases.tables import open_table
from tutti._data.copy.rows import Column, Rows
from tutti._data.copy.settings import Location, Settings
from tutti._data.copy.tally import Tally
from tutti._data.errors import DataError
from tutti._data.report import Report


def write(rows: Rows, location: Location, settings: Settings, tally: Tally, move: Move | None = None) -> None:
    with drivers.connect(connection.load(location.connection_variable)) as database:

        def work() -> Report:
            table = open_table(database, location.table)
            store = CursorStore(database, location.table) if move and (move.after or move.is_reset) else None
            if store:
                store.create()  # Before any row is written, because it may commit.
                if table.columns() is None:  # The cursors of a dropped table are void.
                    store.clear()
            _load(table, rows, settings, tally)
            if store and move:
                store.apply(move)
            report = tally.report(location.table, datasets.table(database, location.table))
            report.data["connection"] = database.connection.name
            return report

        database.use_read_committed()
        transaction.run_once(database, work)


def finish_earlier_attempt(location: Location) -> bool:
    with drivers.connect(connection.load(location.connection_variable)) as database:
        return transaction.finish_earlier_attempt(database)


def cancel(location: Location) -> None:
    transaction.cancel(connection.load(location.connection_variable))


def _load(table: Table, rows: Rows, settings: Settings, tally: Tally) -> None:
    condition = where.bound(settings, table.database)
    existing = table.columns()
    if existing is None and not rows.columns:
        return
    if existing is not None and (settings.mode != "append" or settings.cursor):
        table.lock()
    if rows.columns:
        rows = tally.count(_created(table, rows, settings) if existing is None else _fitted(table, rows, existing, settings))
    key = conversion.key_indexes(rows, settings.key) if rows.columns else []
    table.write(rows, replaces=settings.mode == "replace", key=key, where=condition)


def _created(table: Table, rows: Rows, settings: Settings) -> Rows:
    rows = _ready_for_definition(table, conversion.convert(rows, key=settings.key))
    table.create(rows.columns, conversion.key_indexes(rows, settings.key))
    print(f"created the table {table.name}: {', '.join(f'{column.name} {column.type}' for column in rows.columns)}")
    return _checked(table, rows, settings)


def _fitted(table: Table, rows: Rows, existing: list[Column], settings: Settings) -> Rows:
    rows, targets = conversion.fit_columns(rows, existing, f"the table {table.name}", settings.new_columns)
    _check_missing_columns(rows, [column for column in existing if column not in targets and not column.is_generated], table, settings)
    rows = conversion.convert(rows, targets, settings.key)
    added = [index for index, target in enumerate(targets) if target not in existing]
    if not added:
        return rows
    for column in _ready_for_definition(table, rows.select(added)).columns:
        table.add(column)
        print(f"added a column to the table {table.name}: {column.name} {column.type}")
    return _checked(table, rows, settings)


def _ready_for_definition(table: Table, rows: Rows) -> Rows:
    # If no rollback undoes a definition, a bad cell has to be found before it.
    for _ in () if table.database.capabilities.transactional_ddl else rows.batches():
        pass
    return table.prepare_new(rows)


def _checked(table: Table, rows: Rows, settings: Settings) -> Rows:
    """New columns have limits too."""
    return conversion.convert(rows, conversion.match_columns(rows, table.columns() or [], f"the table {table.name}"), settings.key)


def _check_missing_columns(rows: Rows, missing: list[Column], table: Table, settings: Settings) -> None:
    """A merge that only updates rows does not need the other columns."""
    for column in missing:
        if column.not_null and not column.has_default and settings.mode != "merge":
            raise DataError(f'{rows.name} has no column "{column.name}", which the table {table.name} requires; map a column to it in copy.rename')
    if missing:
        print(f"{rows.name} has no values for {', '.join(column.name for column in missing)}; new rows get the table's defaults")
