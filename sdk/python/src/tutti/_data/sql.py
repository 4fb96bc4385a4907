"""The entry point of a `Sql` step."""

from __future__ import annotations

import importlib
from typing import Any

from tutti._data import connection, datasets, drivers, external_id, results, scanner, stop, table_names, transaction
from tutti._data.binding import Bindings
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError
from tutti._data.report import Report
from tutti._data.scanner import Statement


def warm_up() -> None:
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
    statements = read_statements(settings["query"], drivers.dialect_of(target))
    if settings["transaction"]:
        _reject_transaction_control(statements)
    bindings = Bindings(params, settings.get("params"))
    for statement in statements:
        for name in statement.names:
            bindings[name]  # A missing param fails the step before anything runs.
    read_only = all(statement.is_read_only for statement in statements)
    with drivers.connect(target, read_only=read_only) as database:
        return transaction.run_once(database, lambda: _run(database, statements, bindings, params), read_only=read_only,
                                    atomic=settings["transaction"])


def read_statements(query: Any, dialect: scanner.Dialect) -> list[Statement]:
    is_list = isinstance(query, list)
    texts = query if is_list else [query]
    if not all(isinstance(text, str) and "\0" not in text for text in texts):
        raise DataError("the query must be a string or a list of strings, without NUL characters")
    # The scanner does not know the procedural blocks of other databases, so a list is the way to keep one whole.
    single = is_list and dialect.name in ("other", "mysql")
    statements = [statement for text in texts for statement in scanner.split(text, dialect, single=single)]
    if not statements:
        raise DataError("the query has no statement")
    return statements


def _reject_transaction_control(statements: list[Statement]) -> None:
    for statement in statements:
        keyword, *rest = statement.words or [""]
        starts = keyword == "begin" and "end" not in rest
        if starts or keyword in ("commit", "end", "abort") or (keyword == "rollback" and "to" not in rest) or (
                keyword in ("start", "prepare") and rest[:1] == ["transaction"]):
            raise DataError(f"the query has a {keyword.upper()} statement, but the step runs in a transaction of its own. Remove the "
                            "statement, or set transaction: false")


def _written_tables(statement: Statement, bindings: Bindings) -> list[table_names.Name]:
    """UPDATE and DELETE can change each table that they join."""
    reads, writes = table_names.tables_of([statement], lambda name: bindings[name])
    return writes if statement.keyword in ("insert", "replace") else reads + writes


def _run(database: Database, statements: list[Statement], bindings: Bindings, params: dict[str, Any]) -> Report:
    settings = params["sql"]
    for number, statement in enumerate(statements, start=1):
        place = f"statement {number} of {len(statements)}"
        try:
            with database.translated_errors():
                if settings["transaction"] and (reason := database.why_permanent(statement, _written_tables(statement, bindings))):
                    transaction.before_permanent_change(database, reason)
                result = database.run(statement, bindings)
                if number < len(statements):
                    count = results.drain(result) or result.changed
                else:
                    report = results.collect(result, mode=settings["result"], max_rows=settings["max_rows"], reserved=params)
                    count = report.data["row_count"]
        except DataError as error:
            if len(statements) > 1:
                error.args = (f"{place}: {error}",)
            raise
        print(f"{place}: {statement.keyword.upper()}, {count:,} {'row' if count == 1 else 'rows'}", flush=True)
    reads, writes = datasets.of_statements(database, statements, bindings)
    report.data |= {"connection": database.connection.name, "reads": datasets.to_json(reads), "writes": datasets.to_json(writes)}
    return report
