"""A source that reports the new rows in the result of a query as signal events. The node runs a
*check* (`run`) periodically, and stores the *cursor* that the check returns for the next one. Large
state goes into *pages*, named strings beside the cursor (see `check`).

The source remembers digests of the rows that the last check has returned and that were reported.
With a cursor column, the cursor also has the value up to which all rows were reported, and what it
needs to notice that the query now reads other data.

The value alone is not enough: rows can share it, or arrive late within the lookback. So a row is
new if its digest is unknown, and the value only limits the query. New rows are reported in the
order of the cursor column, and the value advances only to a point up to which all rows were
reported. It never advances to a time in the future, which would hide all rows until then.

If the query now reads another column, table or database, the old value may mean nothing. The check
then fails with a `seek` command, instead of silently skipping or repeating rows.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime as dt
import heapq
import itertools
import re
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from tutti._data import drivers
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError
from tutti._data.sources.check import Check, Findings, digest, parse_time
from tutti._data.sources.query import Query, Row, is_after, is_in_future, to_json
from tutti._data.sources.seen import SEEN_MAX, load_seen, store_seen

# One query may report this many times `check.limit` rows.
_COMMITS_PER_QUERY = 10


@dataclasses.dataclass
class Cursor:
    """What one check leaves for the next. It is stored, so an old one may have only the first
    three fields.
    """

    column: str | None
    # All rows up to this value of `column` were reported. A row's value is its `position`.
    value: Any
    # In an old cursor, the digests of the reported rows, separated by spaces. Checks write pages.
    known: str = ""
    # What the query read and returned last time, to notice changes.
    columns: list[str] | None = None
    query: str | None = None  # a digest
    database: str | None = None
    tables: list[str] | None = None
    # Evidence that another database or table has the same data: a query from the anchor's value
    # must return the row with the anchor's digest.
    anchor: list[Any] | None = None  # an earlier value, and the digest of a row at `value`
    is_caught_up: bool = False  # All rows of this query were known at some time, so any other row has appeared since.


def run(check: Check) -> Findings:
    assert check.connection is not None, "a push requires the connection"
    with (
        drivers.connect(check.connection, read_only=True) as database,
        _cancelled_after(check.timeout, database),
    ):
        database.begin(read_only=True)
        query = Query(check.settings, database)
        dataset = query.dataset()
        findings = Findings(check, dataset.namespace, dataset.name, has_backlog=True)
        if check.cursor is None:
            cursor, before = _first_cursor(check, query)
        else:
            cursor = Cursor(**check.cursor)
            before = load_seen(check) | dict.fromkeys(cursor.known.split())
            _check_cursor(check, query, cursor)
        text = digest([check.settings["query"]])
        cursor.is_caught_up &= cursor.query == text
        # A row that disappears and returns has the same digest, and so would repeat its event's ID.
        # With `returning_rows: send` it counts as new, once the source has caught up with this
        # query.
        findings.is_recurrence = (
            cursor.is_caught_up and check.settings.get("returning_rows") == "send"
        )
        previous = cursor.value
        known = _report_new_rows(check, query, cursor, before, findings)
        if (
            cursor.value != previous
            and check.settings.get("limited_rows") != "skip"
            and _has_skipped_rows(query, previous, cursor.value, known)
        ):
            findings.warning = (
                f"has skipped rows that the limit of its query cut off. To send them, use ORDER BY {query.column} ASC and run "
                f"'{check.seek_command(previous)}'. To keep skipping them, set limited_rows to skip"
            )
    store_seen(
        findings,
        [name for name in before if name in known] + [name for name in known if name not in before],
    )
    findings.cursor = dataclasses.asdict(
        dataclasses.replace(
            cursor,
            known="",
            columns=query.columns,
            query=text,
            database=query.database,
            tables=query.tables,
            is_caught_up=cursor.is_caught_up or not findings.lag,
        )
    )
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


def _first_cursor(check: Check, query: Query) -> tuple[Cursor, dict[str, None]]:
    """Returns the cursor of a new source, and the digests of the rows that it skips although the
    query returns them.
    """
    cursor = Cursor(query.column, check.settings.get("start"))
    known: dict[str, None] = {}
    if check.from_beginning:
        return cursor, known
    if check.position is not None:
        cursor.value = _parse_position(check)
        _check_time_format(query, cursor.value)
    # Start at "now": move to the highest value that is not in the future. A query with a LIMIT of
    # its own returns only a part each time, so repeat until the value stops advancing.
    while check.position is None and query.column:
        past = (
            row
            for row in query.rows(cursor.value, looks_back=False)
            if not is_in_future(row.position)
        )
        if (
            not _advance(cursor, max(past, key=lambda row: row.position, default=None))
            or not query.has_inner_limit
        ):
            break
    for row in query.rows(cursor.value):
        if (
            not query.column
            or not is_after(row.position, cursor.value)
            or (check.position is None and is_in_future(row.position))
        ):
            _remember(known, row)
    return cursor, known


def _parse_position(check: Check) -> Any:
    """Parses the value of a `seek` command as the same type as the setting `start`."""
    text, start = str(check.position), check.settings.get("start")
    if start is None:
        raise DataError("a query without a cursor column can seek only to beginning or now")
    if isinstance(start, int):
        if not re.fullmatch(r"-?\d+(\.\d+)?", text):
            raise DataError(f"expected a number, as in start, found {text!r:.100}")
        return float(text) if "." in text else int(text)
    if parse_time(start) and not parse_time(text):
        raise DataError(f"expected a date or time, as in start, found {text!r:.100}")
    return text


def _check_time_format(query: Query, value: Any) -> None:
    """Fails if a time is spelled with another separator than the strings in the cursor column.

    A database compares strings by their characters, so `2026-01-05T06:00` is after `2026-01-05
    23:00`.
    """
    if not isinstance(value, str) or len(value) <= 10 or not parse_time(value):
        return
    first = min((row.position for row in query.rows(value[:10], looks_back=False)), default=None)
    if isinstance(first, str) and first[10:11] not in ("", value[10]):
        raise DataError(
            f"the column {query.column} has strings, so expected a time in their format, as {first!r:.100}; found {value!r:.100}"
        )


def _advance(cursor: Cursor, row: Row | None) -> bool:
    """Moves the cursor to the row's value if that is higher, and returns whether it has moved."""
    if (
        row is None
        or to_json(row.position) == cursor.value
        or not is_after(row.position, cursor.value)
    ):
        return False
    cursor.anchor, cursor.value = [cursor.value, row.digest], to_json(row.position)
    return True


def _check_cursor(check: Check, query: Query, cursor: Cursor) -> None:
    """Fails unless the value of the cursor means the same for this query and database."""
    if cursor.column != query.column:
        raise DataError(
            f"the cursor column has changed from {cursor.column or 'none'} to {query.column or 'none'}, so the source cannot tell "
            f"which rows it has sent. Run '{check.seek_command('now')}', or seek to beginning or to a value"
        )
    if not query.column or cursor.value == check.settings.get("start"):
        return
    if is_in_future(cursor.value, dt.timedelta(days=366)):
        raise DataError(
            f"the cursor is at {cursor.value}, in the future, so new rows are missed. Run '{check.seek_command('VALUE')}' with the "
            f"{cursor.column} of the last row that was sent"
        )
    has_other_tables = (
        cursor.tables and query.tables and not set(cursor.tables) <= set(query.tables)
    )
    if cursor.database in (None, query.database) and not has_other_tables:
        return
    if not cursor.anchor or not sum(
        row.digest_of(cursor.columns or ()) == cursor.anchor[1]
        for row in query.rows(cursor.anchor[0])
    ):
        raise DataError(
            f"the query reads another database or table, and the last row that was sent is not found there. To continue after "
            f"it, run '{check.seek_command(cursor.value)}'; or seek to beginning or now"
        )


def _known_test(
    check: Check, query: Query, cursor: Cursor, before: dict[str, None]
) -> Callable[[Row], bool]:
    """Returns a test for whether a row was reported before. `before` has the digests of those rows.

    If the query has gained columns, rows are compared by the old ones. If it has lost one, the
    digests are useless, which is an error unless the row is beyond the cursor's value.
    """

    def is_known(row: Row) -> bool:
        if cursor.columns is None or cursor.columns == query.columns:
            return row.digest in before
        if set(cursor.columns) <= set(query.columns):
            return row.digest_of(cursor.columns) in before
        if before and not (query.column and is_after(row.position, cursor.value)):
            missing = min(set(cursor.columns) - set(query.columns))
            raise DataError(
                f"the query no longer returns the column {missing}, so the source cannot tell which rows it has sent. Restore the "
                f"column, or run '{check.seek_command(cursor.value if query.column else 'now')}'"
            )
        return False

    return is_known


def _complete_rows(
    query: Query, value: Any, is_known: Callable[[Row], bool]
) -> tuple[Iterable[Row], Row | None]:
    """Returns the rows to examine, and the first row that a LIMIT has left for a later check.

    The LIMIT may cut through rows that share a value, so the rows with the last value are held back
    unless they are known. It may also be used up by rows that were already sent. It is doubled
    until a new row remains. If the rows are not sorted, or there are too many, the query runs
    without it.
    """
    size = query.page_size
    while size is not None and size <= SEEN_MAX:
        rows = list(query.rows(value, size))
        if len(rows) < size:
            return rows, None
        if any(first.position > second.position for first, second in itertools.pairwise(rows)):
            break
        if any(
            row.position < rows[-1].position and is_after(row.position, value) and not is_known(row)
            for row in rows
        ):
            return [row for row in rows if row.position < rows[-1].position or is_known(row)], rows[
                -1
            ]
        size *= 2
    if query.column and query.has_inner_limit:
        return (
            row for looks_back in (True, False) for row in query.rows(value, looks_back=looks_back)
        ), None
    return query.rows(value), None


def _report_new_rows(
    check: Check, query: Query, cursor: Cursor, before: dict[str, None], findings: Findings
) -> dict[str, None]:
    """Adds an event for each new row, lowest value first, as far as the findings have room.
    Advances `cursor`, and returns the digests to remember. `findings.lag` counts the new rows that
    remain.
    """
    is_known = _known_test(check, query, cursor, before)
    rows, first_left = _complete_rows(query, cursor.value, is_known)
    known: dict[str, None] = {}
    reported: list[Row] = []

    def new_rows() -> Iterator[Row]:
        for row in rows:
            if not is_known(row):
                findings.lag += 1
                yield row
            elif row.digest not in known:
                _remember(known, row)
                reported.append(row._replace(params={}))

    count = check.limit * _COMMITS_PER_QUERY
    for index, row in enumerate(
        heapq.nsmallest(count + 1, new_rows(), key=lambda row: row.position)
    ):
        if index == count or findings.is_full():
            first_left = row
            break
        if row.digest not in known:
            findings.add_event(row.digest, row.params)
            _remember(known, row)
            reported.append(row)
        findings.lag -= 1
    if cursor.columns not in (None, query.columns):
        cursor.anchor = None
    # The cursor may advance only to a value whose rows were all reported, because a query with `>`
    # would not return the others again. After a value in the future, it would return no rows at
    # all.
    complete = (
        row
        for row in reported
        if (first_left is None or row.position < first_left.position)
        and not is_in_future(row.position)
    )
    has_advanced = query.column and _advance(
        cursor, max(complete, key=lambda row: row.position, default=None)
    )
    findings.more = first_left is not None or bool(has_advanced and query.has_inner_limit)
    return known


def _has_skipped_rows(query: Query, previous: Any, value: Any, known: dict[str, None]) -> bool:
    """Whether the cursor has just passed rows that the query returns with higher limits."""
    try:
        were_sent = {
            row.digest in known
            for row in query.rows_beyond_limits(previous)
            if is_after(row.position, previous) and not is_after(row.position, value)
        }
    except Exception:  # It is not the user's query that has failed. For example, a subquery may have to return one row.
        return False
    # If no row is the same, the query aggregates the limited rows.
    return were_sent == {True, False}


def _remember(known: dict[str, None], row: Row) -> None:
    known[row.digest] = None
    if len(known) > SEEN_MAX:
        raise DataError(
            f"the query returns more than {SEEN_MAX:,} rows again and again; set cursor to a column that grows, "
            "filter by :cursor, or shorten lookback"
        )
