"""The input and the result of a check. A *source* watches something outside, such as a directory or
a topic. A *check* is one poll of it, and what the check finds becomes events of a signal.

`Check` has the source's settings and cursor. A cursor is small JSON, and larger state goes into
named *pages*, of which only the changed ones are sent back. The source adds events to `Findings`
until `is_full`, and must set the cursor so that it covers exactly what was added. `lag` and `more`
make the server check again soon.

An event that is too large or not UTF-8 is reported as *unreadable* instead of failing the check.
Otherwise one bad item would block the source permanently.
"""

from __future__ import annotations

import base64
import dataclasses
import datetime as dt
import hashlib
import shlex
from collections.abc import Iterable, Mapping
from typing import Any

from tutti._data.connection import Connection
from tutti._data.errors import DataError
from tutti._data.results import to_text
from tutti._data.sources.backlog import Backlog

# A check commits this much directly, and asks to be run again.
FINDINGS_BYTES_MAX = 1 << 20
_MESSAGE_BYTES_MAX = 1 << 20
_UNREADABLE_BYTES_KEPT = 4096

Param = int | str


@dataclasses.dataclass(frozen=True)
class Check:
    """What the server passes to one check. `cursor` is what the previous check has returned.

    It is None for a new source, or after a *seek*, by which a user moves the source to its
    beginning, to now, or to a `position`. `limit` is the number of events that one commit takes.
    """

    settings: dict[str, Any]
    cursor: Any = None
    from_beginning: bool = False
    create_time: int = 0  # of the source or its last seek, in milliseconds
    timeout: float = 60
    limit: int = 1000
    is_test: bool = False
    connection: Connection | None = None
    pages: Mapping[str, str] = dataclasses.field(default_factory=dict)  # large parts of the cursor
    position: str | None = None  # of the last seek, unless that was to the beginning or to now
    signal: str = "SIGNAL"
    timezone: str = "UTC"  # of the partitions that the signal declares

    def connection_of_kind(self, kind: str) -> Connection:
        assert self.connection is not None, "a push requires the connection"
        if self.connection.kind != kind:
            raise self.connection.error(
                f"the source needs a connection of the kind {kind}, but this one is {self.connection.kind}"
            )
        return self.connection

    def start_ms(self, other_forms: str = "") -> int:
        """The time from which a source without a cursor reads. `other_forms` of a position are for the error."""
        if self.position is None:
            return 0 if self.from_beginning else self.create_time
        if (time := parse_time(self.position)) is None:
            raise DataError(
                f"expected {other_forms}a time such as 2026-01-05T06:00:00Z, found {self.position!r:.100}"
            )
        return max(0, round(time.replace(tzinfo=time.tzinfo or dt.timezone.utc).timestamp() * 1000))

    def seek_command(self, position: object) -> str:
        return f"tutti source seek {shlex.quote(self.signal)} --to {shlex.quote(str(position))}"


class Findings:
    """The result of a check. The server commits all of it, or nothing.

    `namespace` and `name` identify what the source watches. With `has_backlog`, it accepts far more
    events than one commit sends. The rest are stored in pages, which saves repeating an expensive
    listing or query for them.
    """

    def __init__(
        self, check: Check, namespace: str, name: str, *, has_backlog: bool = False
    ) -> None:
        self.cursor: Any = check.cursor
        self.lag = 0  # the facts that were not added
        self.more = False
        self.is_recurrence = False  # The events are new even if their IDs are known.
        self.warning = ""  # It continues "source [name] ...".
        # An event has its params already. A message is a raw body that the server decodes.
        self.events: list[dict[str, Any]] = []
        self.messages: list[dict[str, Any]] = []
        self.unreadable: list[dict[str, Any]] = []
        self.dataset = {"namespace": namespace, "name": name}
        self._check = check
        self._bytes = 0
        self._pages: dict[str, str | None] = {}
        self._backlog = Backlog(check.limit) if has_backlog and not check.is_test else None

    def __len__(self) -> int:
        return len(self.events) + len(self.messages) + len(self.unreadable)

    def is_full(self) -> bool:
        return self._is_commit_full() and (self._backlog is None or self._backlog.is_full())

    def _is_commit_full(self) -> bool:
        return len(self) >= self._check.limit or self._bytes >= FINDINGS_BYTES_MAX

    def add_event(
        self, identity: str, params: Mapping[str, Param], payload: Mapping[str, Any] | None = None
    ) -> None:
        event = {"id": identity, "params": dict(params), "payload": payload}
        text = to_text(event)
        if _as_utf8(text) != text:
            self._add_unreadable(identity, "the event is not valid UTF-8", text)
        elif len(text.encode()) > _MESSAGE_BYTES_MAX:
            self._add_unreadable(
                identity, f"the event has more than {_MESSAGE_BYTES_MAX} bytes", text
            )
        else:
            self._add("events", event, text)

    def add_message(
        self, identity: str, body: bytes, headers: Mapping[str, str], receipt: str = ""
    ) -> None:
        """Adds a raw message, which the server decodes as it does the body of a webhook. If that
        succeeds, the server adds `receipt` to `handles` in the cursor, so that the source can
        acknowledge it.
        """
        size = len(body) + sum(len(name) + len(value) for name, value in headers.items())
        if size > _MESSAGE_BYTES_MAX:
            self._add_unreadable(
                identity,
                f"the message has more than {_MESSAGE_BYTES_MAX} bytes",
                body.decode(errors="replace"),
            )
        else:
            self.messages.append(
                {
                    "id": identity,
                    "body": base64.b64encode(body).decode(),
                    "headers": dict(headers),
                    "receipt": receipt,
                }
            )
            self._bytes += size

    def _add_unreadable(self, identity: str, error: str, body: str) -> None:
        entry = {
            "id": _as_utf8(identity[:_UNREADABLE_BYTES_KEPT]),
            "error": error,
            "body": _as_utf8(body[:_UNREADABLE_BYTES_KEPT]),
        }
        self._add("unreadable", entry, to_text(entry))

    def _add(self, kind: str, entry: dict[str, Any], text: str) -> None:
        if self._backlog is not None and self._is_commit_full():
            self._backlog.add(kind, text)
        else:
            (self.events if kind == "events" else self.unreadable).append(entry)
            self._bytes += len(text.encode())

    def set_pages(self, prefix: str, texts: Mapping[str, str]) -> None:
        """Replaces the pages whose names start with `prefix`. Only those that differ are reported."""
        before = pages_with_prefix(self._check, prefix)
        self._pages |= {
            prefix + name: texts.get(name)
            for name in before.keys() | texts.keys()
            if before.get(name) != texts.get(name)
        }

    def report(self) -> dict[str, Any]:
        lag = self.lag + (self._backlog.count if self._backlog else 0)
        backlog = (
            self._backlog.pages(self.lag, is_recurrence=self.is_recurrence) if self._backlog else {}
        )
        return {
            "events": self.events,
            "messages": self.messages,
            "unreadable": self.unreadable,
            "cursor": self.cursor,
            "lag": lag,
            "more": self.more or lag > 0,
            "dataset": self.dataset,
            "pages": self._pages | backlog,
            "recurrence": self.is_recurrence,
            "warning": self.warning,
        }


def pages_with_prefix(check: Check, prefix: str) -> dict[str, str]:
    """Returns the pages whose names start with `prefix`, sorted, by the rest of their names."""
    return {
        name.removeprefix(prefix): text
        for name, text in sorted(check.pages.items())
        if name.startswith(prefix)
    }


def parse_time(text: str) -> dt.datetime | None:
    """An ISO date or time with dashes."""
    try:
        return (
            dt.datetime.fromisoformat(text.replace("Z", "+00:00"))
            if text[4:5] == text[7:8] == "-"
            else None
        )
    except ValueError:
        return None


def _as_utf8(text: str) -> str:
    return text.encode(errors="replace").decode()


def to_param(value: Any) -> Param:
    """Converts a value to a param of an event: an integer, or else text. A date has the form of
    RUN_DATE, such as 20260115.
    """
    if type(value) is int and -(2**63) <= value < 2**63:
        return value
    return value.isoformat().replace("-", "") if type(value) is dt.date else to_text(value)


def digest(parts: Iterable[str]) -> str:
    """Returns a 64-bit hash of the parts, as eleven characters."""
    hashed = hashlib.blake2b("\0".join(parts).encode(errors="surrogatepass"), digest_size=8)
    return base64.urlsafe_b64encode(hashed.digest()).decode().rstrip("=")
