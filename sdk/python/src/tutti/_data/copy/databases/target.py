"""A table as a target. It changes in one transaction, which is not repeated after a crash.

`write` locks the table, computes the plan (see `planning`), creates or alters the table, writes the
rows and moves the cursor. `transaction.run_once` commits all of that, and lets a retry find out
whether the commit happened.

The plan must be based on the columns as they are under the lock, because another load may have
changed them. A plain append takes no lock, so that appends can run in parallel. Where DDL cannot be
rolled back, all cells are checked before the table is defined.
"""

from __future__ import annotations

import dataclasses
import os
import tempfile

from tutti._data import connection, database_file, datasets, drivers, transaction
from tutti._data.copy import conversion, planning, retyping, where
from tutti._data.copy.census import NO_CENSUS, Census, check_deletion
from tutti._data.copy.changes import Changes
from tutti._data.copy.databases import stored_rows
from tutti._data.copy.databases.cursor_store import Move, open_store
from tutti._data.copy.databases.table import Table
from tutti._data.copy.databases.tables import open_target
from tutti._data.copy.plan import Plan, TargetState, type_text
from tutti._data.copy.rows import CellError, Column, Rows
from tutti._data.copy.settings import Location, Settings
from tutti._data.copy.tally import Tally
from tutti._data.errors import DataError
from tutti._data.report import Report


def write(
    rows: Rows,
    location: Location,
    settings: Settings,
    tally: Tally,
    move: Move | None = None,
    census: Census = NO_CENSUS,
) -> None:
    """Loads the rows in one transaction. `move` is the change of the cursor of an
    incremental load.
    """
    link = connection.load(location.connection_variable)
    # A new DuckDB file gets the storage format 1.0, which more versions can read and which holds
    # all types of Copy.
    if link.kind == "duckdb" and not os.path.exists(database_file.path_of(link)):
        link = dataclasses.replace(
            link, options={"storage_compatibility_version": "v1.0.0"} | link.options
        )
    with drivers.connect(link) as database:
        database_file.warn_if_discarded(link, settings.params)

        def work() -> Report:
            table = open_target(database, location.table, settings)
            if settings.expect is not None:
                tally.target = datasets.table(database, location.table, location.connection)
            table.kept_keys = _kept_keys(table, census, settings)
            table.check_deletion = lambda count: check_deletion(
                count, table.count, f"the table {table.name}", settings, census
            )
            store = (
                open_store(database, location.table)
                if move and (move.after or move.is_reset)
                else None
            )
            if store:
                table.create_schema()
                store.create()  # Before any row is written, because it may commit.
                if table.columns() is None:  # The cursors of a dropped table are void.
                    store.clear()
            changes = Changes(settings)
            _load(table, rows, settings, tally, changes)
            if store and move:
                store.apply(
                    move,
                    is_repeatable=settings.mode == "merge"
                    or bool(settings.cursor and settings.cursor.reset),
                )
            tally.count_deleted(table.deleted_count)
            _compare_counts(table, census)
            report = tally.report(
                location.table, datasets.table(database, location.table, location.connection)
            )
            report.data["connection"] = database.connection.name
            return changes.add_to(report)

        database.use_read_committed()
        transaction.run_once(database, work)


def preview(rows: Rows, location: Location, settings: Settings) -> Plan:
    link = connection.load(location.connection_variable)
    is_new_file = link.kind in ("duckdb", "sqlite") and not os.path.exists(
        database_file.path_of(link)
    )
    if is_new_file:  # An empty database stands in for it.
        link = dataclasses.replace(
            link,
            url=f"{link.kind}:///{tempfile.mkdtemp()}/{os.path.basename(database_file.path_of(link))}",
        )
    with drivers.connect(link, read_only=not is_new_file) as database:
        database.begin(read_only=True)
        condition = where.bound(settings, database)
        table = open_target(database, location.table, settings)
        plan = planning.make(rows, table.describe(table.columns()), settings)
        Changes(settings).follow(plan.rows)  # Checks the partition columns.
        state = TargetState(
            plan.target.columns is not None,
            None if is_new_file else datasets.table(database, location.table, location.connection),
        )
        return dataclasses.replace(
            plan,
            state=_counted(state, table, condition)
            if state.exists and settings.mode == "replace"
            else state,
        )


def _counted(state: TargetState, table: Table, condition: where.Condition | None) -> TargetState:
    """Adds the number of rows, and of those that the load would delete, to a preview.

    An account that may write to a table need not be allowed to read it, so a failure leaves the
    plan valid.
    """
    deleted = f"CASE WHEN {condition.text} THEN 1 END" if condition else "*"
    query = (
        f"SELECT count(*) AS all_rows, count({deleted}) AS deleted_rows FROM {table.quoted_name}"
    )
    try:
        with table.database.translated_errors():
            counts = table.database.one_row(query, condition.values if condition else ())
    except DataError as error:
        print(f"warning: the rows of {table.name} could not be counted: {error}")
        return state._replace(count_error=str(error))
    return state._replace(row_count=int(counts[0]), deleted_row_count=int(counts[1]))


def finish_earlier_attempt(location: Location) -> bool:
    with drivers.connect(connection.load(location.connection_variable)) as database:
        return transaction.finish_earlier_attempt(database)


def cancel(location: Location) -> None:
    transaction.cancel(connection.load(location.connection_variable))


def _load(table: Table, rows: Rows, settings: Settings, tally: Tally, changes: Changes) -> None:
    condition = where.bound(settings, table.database)
    stored_rows.check_target(table, settings)
    existing = table.columns()
    if existing is None and not rows.columns:
        return
    plan = _locked_plan(table, existing, rows, settings)
    rows = changes.follow(tally.follow(plan))
    if plan.creates or plan.added or plan.retyped:
        _define(table, plan)
        # The new definitions have limits too.
        rows = conversion.convert(
            rows,
            conversion.match_columns(rows, table.columns() or [], plan.target.name),
            settings.key,
        )
    table.newest = None if plan.newest is None else rows.columns[plan.newest]
    try:
        with stored_rows.watch_write(table, changes, settings, condition):
            table.write(rows, replaces=settings.mode == "replace", key=plan.key, where=condition)
    except CellError as error:
        if table.RETYPES and not settings.evolve and retyping.would_widen(plan, error):
            raise DataError(f"{error}. Set copy.evolve to widen the column") from None
        raise


def _compare_counts(table: Table, census: Census) -> None:
    """A warehouse without transactions changes only at the commit, so it is counted after that. A
    failure must then not put the finished load in doubt.
    """

    def compare() -> None:
        census.compare(table.count, f"the table {table.name}")

    def compare_if_possible() -> None:
        try:
            with table.database.translated_errors():
                compare()
        except DataError as error:
            print(f"warning: the rows of {table.name} could not be counted: {error}")

    if deferred := getattr(table.database, "at_commit", None):
        deferred.append(compare_if_possible)
    else:
        compare()


def _kept_keys(table: Table, census: Census, settings: Settings) -> Rows | None:
    if census.rows is None or not (columns := table.columns()):
        return None
    census.compare_columns(columns, f"the table {table.name}", settings)
    return census.keys(columns, f"the table {table.name}", settings)


def _locked_plan(
    table: Table, existing: list[Column] | None, rows: Rows, settings: Settings
) -> Plan:
    """Returns the plan, and locks the table unless the load only appends rows.

    Another load may have changed the columns while this one waited, so they are read again.
    """
    plan = None
    if existing is None or (settings.mode == "append" and not settings.cursor):
        # Plan without the lock first. `can_retype` would read the table, which could deadlock with
        # a load that alters it, so it is assumed here and checked by a second plan under the lock.
        plan = planning.make(
            rows,
            dataclasses.replace(table.describe(existing), can_retype=lambda old, new: True),
            settings,
        )
        if not plan.added and not plan.retyped:
            return plan
    table.lock()
    current = table.columns()
    return (
        plan
        if plan and not plan.retyped and current == existing
        else planning.make(rows, table.describe(current), settings)
    )


def _define(table: Table, plan: Plan) -> None:
    """Creates the table, or adds and retypes its columns, as the plan says."""
    # If no rollback undoes a definition, a bad cell has to be found before it.
    for _ in () if table.database.capabilities.transactional_ddl else plan.rows.batches():
        pass
    if plan.creates:
        table.create_schema()
        table.create(plan.rows.columns, plan.key)
        columns = ", ".join(
            f"{column.name} {'untyped' if column.is_untyped else column.type}"
            for column in plan.rows.columns
        )
        print(f"created the table {table.name}: {columns}")
    for column in plan.added:
        table.add(column)
        print(
            f"added a column to the table {table.name}: {column.name} {'untyped' if column.is_untyped else column.type}"
        )
    for old, new in plan.retyped:
        try:
            with table.database.translated_errors():
                table.retype(old, new)
        except DataError as error:
            if error.tutti_retryable:
                raise
            raise DataError(
                f'the column "{old.name}" of the table {table.name} cannot change from {type_text(old)} to {type_text(new)}: {error}. '
                "Alter it yourself"
                + (", or set the type text in copy.columns" if old.is_untyped else "")
            ) from None
        print(
            f"changed a column of the table {table.name}: {old.name} from {type_text(old)} to {type_text(new)}"
        )
