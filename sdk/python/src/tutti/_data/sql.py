"""The entry point of a `Sql` step.

`main` splits the query and checks all params before it connects, so that a mistake in the last
statement does not leave the first ones done. `transaction.run_once` then runs the statements, in
one transaction unless the step says otherwise. The last statement gives the outputs, and is the one
that `expect` checks. Where a database may commit on its own, as at DDL in MySQL, `_Guard` records
that first, so that no retry repeats the statements.
"""

from __future__ import annotations

import importlib
from typing import Any

from tutti._data import (
    connection,
    database_file,
    drivers,
    expectation,
    external_id,
    own_transactions,
    results,
    scanner,
    stop,
    table_names,
    transaction,
    written_partitions,
)
from tutti._data.binding import Bindings
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError
from tutti._data.expectation import Expectation
from tutti._data.lineage import Lineage
from tutti._data.report import Report
from tutti._data.scanner import Statement
from tutti._data.sql_lineage import Recorder
from tutti._data.written_partitions import Written
from tutti._runtime.run_warnings import warn


def warm_up() -> None:
    """Prepares the process from which SQL steps are forked, so that each step starts faster."""
    for dialect in (scanner.POSTGRESQL, scanner.DUCKDB, scanner.SQLITE):
        scanner.pattern_of(dialect)
    importlib.import_module("tutti._data.drivers.sqlite")


def main(params: dict[str, Any]) -> None:
    stop.install()
    target = connection.load()
    if external_id.is_cancel_run():
        return transaction.cancel(target)
    settings = params["sql"]
    if settings["max_rows"] < 0:
        raise DataError("sql.max_rows must not be negative")
    check = expectation.from_settings(settings)
    dialect = drivers.dialect_of(target)
    statements = read_statements(settings["query"], dialect)
    if settings["transaction"]:
        own_transactions.reject_all(statements)
    bindings = Bindings(params, settings.get("params"))
    partitions = _partitions_setting(settings, dialect)
    for statement in [*statements, *([partitions] if isinstance(partitions, Statement) else [])]:
        for name in statement.names:
            bindings[name]  # A missing param fails the step before anything runs.
    if not settings["transaction"]:
        own_transactions.reject_unfinished(
            statements, bindings, commits_implicitly=dialect.procedural
        )
    read_only = all(statement.is_read_only for statement in statements)
    with drivers.connect(target, read_only=read_only) as database:
        if not read_only:
            database_file.warn_if_discarded(target, params)
        return transaction.run_once(
            database,
            lambda: _run(database, statements, bindings, params, check, partitions),
            read_only=read_only,
            atomic=settings["transaction"],
        )


def read_statements(query: Any, dialect: scanner.Dialect) -> list[Statement]:
    """Splits the setting `query`, which is a script or a list of them, into statements."""
    is_list = isinstance(query, list)
    texts = query if is_list else [query]
    if not all(isinstance(text, str) and "\0" not in text for text in texts):
        raise DataError("the query must be a string or a list of strings, without NUL characters")
    # In a list, the user can keep any procedural block whole.
    single = is_list and dialect.name in ("other", "mysql")
    statements = [
        statement for text in texts for statement in scanner.split(text, dialect, single=single)
    ]
    if not statements:
        raise DataError("the query has no statement")
    return statements


def _partitions_setting(
    settings: dict[str, Any], dialect: scanner.Dialect
) -> Written | Statement | None:
    """Returns the partitions that the step states, or the query for them."""
    if "partitions_query" not in settings:
        values = settings.get("partitions")
        return None if values is None else written_partitions.of_values(values, "sql.partitions")
    if "partitions" in settings:
        raise DataError("set either sql.partitions or sql.partitions_query")
    statements = scanner.split(settings["partitions_query"], dialect)
    if len(statements) != 1 or not statements[0].is_read_only:
        raise DataError("sql.partitions_query must be one SELECT statement")
    return statements[0]


def _query_partitions(database: Database, query: Statement, bindings: Bindings) -> Written:
    try:
        with database.translated_errors():
            result = database.run_for_outputs(query, bindings)
            names = [column.name for column in result.columns]
            return written_partitions.of_rows(names, result.rows, "its result")
    except DataError as error:
        error.args = (f"sql.partitions_query: {error}",)
        raise


def _state_partitions(lineage: Lineage, written: Written) -> None:
    """A table whose rows are only deleted is announced too, because the step has asked for it."""
    lineage.partitions = {dataset: written for dataset in lineage.writes if dataset.table}
    lineage.cleared_count = 0
    if lineage.partitions:
        print(written.summary())
    else:
        warn(
            "data_report",
            "no partition is announced, because the statements name no table that they write. "
            "For a procedure, use announce",
        )


class _Guard:
    """Ends the step's retries before the first statement that a rollback may not undo."""

    def __init__(self, database: Database, bindings: Bindings, *, atomic: bool) -> None:
        self._database = database
        self._bindings = bindings
        self._is_needed = atomic and not database.capabilities.transactional_ddl
        self._is_preamble = True

    def before(self, statement: Statement) -> None:
        # Leading CREATE ... IF NOT EXISTS statements need no guard. They commit no earlier work,
        # and can be repeated.
        self._is_preamble = self._is_preamble and _creates_if_missing(statement)
        if not self._is_needed or self._is_preamble:
            return
        if reason := self._database.why_permanent(
            statement, _written_tables(statement, self._bindings)
        ):
            transaction.before_permanent_change(self._database, reason)
            self._is_needed = False


def _creates_if_missing(statement: Statement) -> bool:
    words = statement.words
    return (
        words[:1] == ["create"]
        and words[2:5] == ["if", "not", "exists"]
        and "select" not in words
        and not statement.is_compound
    )


def _written_tables(statement: Statement, bindings: Bindings) -> list[table_names.Name]:
    """Returns the tables that the statement may write, and errs toward too many.

    Only INSERT INTO names its table in a fixed position. UPDATE and DELETE have modifiers, and can
    change each table that they join.
    """
    has_into = statement.keyword in ("insert", "replace") and "into" in statement.words[1:4]
    if statement.keyword in ("insert", "replace", "update", "delete", "with") and not has_into:
        return table_names.names_in(statement, lambda name: bindings[name])
    return table_names.tables_of([statement], lambda name: bindings[name]).writes


def _run(
    database: Database,
    statements: list[Statement],
    bindings: Bindings,
    params: dict[str, Any],
    check: Expectation | None,
    partitions: Written | Statement | None,
) -> Report:
    settings = params["sql"]
    guard = _Guard(database, bindings, atomic=settings["transaction"])
    watch = None if settings["transaction"] else own_transactions.Watch(database)
    recorder = Recorder(database, settings.get("connection", ""), bindings)
    if len(statements) > 1 and not all(statement.is_read_only for statement in statements):
        database.start_session()
    for number, statement in enumerate(statements, start=1):
        place = f"statement {number} of {len(statements)}"
        try:
            with database.translated_errors():
                recorder.before(statement)
                guard.before(statement)
                if number < len(statements):
                    result = database.run(statement, bindings)
                    count = result.row_count(results.drain(result))
                else:
                    result = database.run_for_outputs(statement, bindings)
                    mode = "none" if check and check.wants_no_rows else settings["result"]
                    report = results.collect(
                        check.watch(result) if check else result,
                        mode=mode,
                        max_rows=settings["max_rows"],
                        reserved=params,
                    )
                    count = report.data["row_count"]
                if watch:
                    watch.after(number, statement)
        except DataError as error:
            if len(statements) > 1:
                error.args = (f"{place}: {error}",)
            raise
        print(
            f"{place}: {statement.keyword.upper()}, {count:,} {'row' if count == 1 else 'rows'}",
            flush=True,
        )
    if watch:
        watch.conclude()
    report.data["connection"] = database.connection.name
    flow = recorder.flow()
    report.lineage = flow.lineage()
    if isinstance(partitions, Statement):
        partitions = _query_partitions(database, partitions, bindings)
    if partitions is not None:
        _state_partitions(report.lineage, partitions)
    if check:
        check.conclude(
            report,
            flow.checked(),
            is_whole=not settings.get("references")
            and not any(statement.names for statement in statements),
        )
    return report


# Members of release 0.6.0 call these names. Delete them with protocol 7.
main_requires_tutti_0_4 = main_requires_tutti_0_5 = main_requires_tutti_0_6 = main
