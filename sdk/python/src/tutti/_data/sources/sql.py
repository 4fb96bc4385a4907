"""New rows in the result of a query.

The cursor has digests of the rows that the last check has returned and that were reported. With a cursor column, it also has the value up to
which all rows were reported.
"""

from __future__ import annotations

import contextlib
import datetime as dt
import decimal
import heapq
import threading
from collections.abc import Iterator
from typing import Any, NamedTuple

from tutti._data import binding, drivers, scanner
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError
from tutti._data.results import to_text
from tutti._data.sources.check import Check, Findings, Param, digest, to_param

_REMEMBERED_ROWS_MAX = 20_000


class Row(NamedTuple):
    position: Any  # the value of the cursor column, or 0
    digest: str
    params: dict[str, Param]


def run(check: Check) -> Findings:
    assert check.connection is not None, "a push requires the connection"
    with drivers.connect(check.connection, read_only=True) as database, _cancelled_after(check.timeout, database):
        findings = Findings(check, database.namespace, check.settings.get("dataset", ""))
        database.begin(read_only=True)
        cursor = check.cursor
        if cursor is None or cursor["column"] != check.settings.get("cursor"):
            cursor = _first_cursor(check, database)
        findings.cursor = _report_new_rows(check, database, cursor, findings)
    return findings


@contextlib.contextmanager
def _cancelled_after(seconds: float, database: Database) -> Iterator[None]:
    """The process ends at the timeout, and the query would keep running in the database."""
    timer = threading.Timer(seconds * 0.9, database.cancel)
    timer.start()
    try:
        yield
    finally:
        timer.cancel()


def _first_cursor(check: Check, database: Database) -> dict[str, Any]:
    value, known = check.settings.get("start"), set[str]()
    if not check.from_beginning:
        newest = max((row.position for row in _query(check, database, value)), default=None)
        if newest is not None:
            value = _to_json(newest)
            for row in _query(check, database, value):
                if row.position <= newest:
                    _remember(known, row)
    return {"column": check.settings.get("cursor"), "value": value, "known": " ".join(known)}


def _report_new_rows(check: Check, database: Database, cursor: dict[str, Any], findings: Findings) -> dict[str, Any]:
    before, known = set(cursor["known"].split()), set[str]()
    positions = []

    def new_rows() -> Iterator[Row]:
        for row in _query(check, database, cursor["value"]):
            if row.digest not in before:
                findings.lag += 1
                yield row
            elif row.digest not in known:
                _remember(known, row)
                positions.append(row.position)

    first_left = None
    for row in heapq.nsmallest(check.limit + 1, new_rows(), key=lambda row: row.position):
        if findings.is_full():
            first_left = row
            break
        findings.add_event(row.digest, row.params)
        findings.lag -= 1
        _remember(known, row)
        positions.append(row.position)
    # A query with `>` would not return the other rows of the same value again.
    complete = [position for position in positions if first_left is None or position < first_left.position]
    value = _to_json(max(complete)) if complete and len(findings) else cursor["value"]
    return {"column": cursor["column"], "value": value, "known": " ".join(sorted(known))}


def _remember(known: set[str], row: Row) -> None:
    known.add(row.digest)
    if len(known) > _REMEMBERED_ROWS_MAX:
        raise DataError(f"the query returns more than {_REMEMBERED_ROWS_MAX:,} rows again and again; set cursor to a column that grows, "
                        "filter by :cursor, or shorten lookback")


def _query(check: Check, database: Database, value: Any) -> Iterator[Row]:
    column = check.settings.get("cursor")
    statements = scanner.split(check.settings["query"], database.dialect)
    if len(statements) != 1 or not statements[0].is_read_only:
        raise DataError("query must be one statement that only reads")
    if column and "cursor" not in statements[0].names:
        raise DataError(f"the query does not use :cursor; add a condition such as WHERE {column} > :cursor")
    result = database.run(statements[0], binding.Bindings({"cursor": _look_back(value, check.settings)} if column else {}))
    names = [each.name for each in result.columns]
    if len(set(names)) < len(names):
        raise DataError(f"the columns of the query need different names, but they are {', '.join(names)}")
    if column and column not in names:
        raise DataError(f"the query does not return the cursor column {column}; its columns are {', '.join(names)}")
    for values in result.rows:
        position = values[names.index(column)] if column else 0
        if position is None:
            raise DataError(f"the cursor column {column} is NULL in a row")
        params = {name: to_param(item) for name, item in zip(names, values, strict=True) if item is not None}
        yield Row(position, digest(map(repr, params.items())), params)


def _to_json(position: Any) -> Any:
    # Some databases return all integers as NUMERIC.
    if isinstance(position, decimal.Decimal) and position.is_finite() and position == int(position) and abs(position) < 2**63:
        return int(position)
    return position if isinstance(position, int | float) else to_text(position)


def _look_back(value: Any, settings: dict[str, Any]) -> Any:
    if "lookback" in settings:
        if not isinstance(value, int | float):
            raise DataError(f"lookback is a number, but the cursor is {value!r}; write a duration such as 10min")
        return value - settings["lookback"]
    if "lookback_ms" not in settings:
        return value
    try:
        moment = dt.datetime.fromisoformat(value.replace("Z", "+00:00")) - dt.timedelta(milliseconds=settings["lookback_ms"])
    except (AttributeError, ValueError):
        raise DataError(f"lookback is a duration, but the cursor {value!r} is not an ISO date or time") from None
    # SQLite compares times as strings, so the form is kept.
    return moment.isoformat(value[10]) if len(value) > 10 else moment.date().isoformat()
