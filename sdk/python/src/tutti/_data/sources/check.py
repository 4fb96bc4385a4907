"""The input and the result of a check."""

from __future__ import annotations

import base64
import dataclasses
import datetime as dt
import hashlib
from collections.abc import Iterable, Mapping
from typing import Any

from tutti._data.connection import Connection
from tutti._data.results import to_text

# A check stops collecting when it has this much, and asks to be run again.
FINDINGS_BYTES_MAX = 1 << 20
_MESSAGE_BYTES_MAX = 256 << 10
_UNREADABLE_BYTES_KEPT = 4096

Param = int | str


@dataclasses.dataclass(frozen=True)
class Check:
    settings: dict[str, Any]
    cursor: Any = None
    from_beginning: bool = False
    create_time: int = 0  # of the source, in milliseconds
    timeout: float = 60
    limit: int = 1000
    is_test: bool = False
    connection: Connection | None = None

    def connection_of_kind(self, kind: str) -> Connection:
        assert self.connection is not None, "a push requires the connection"
        if self.connection.kind != kind:
            raise self.connection.error(f"the source needs a connection of the kind {kind}, but this one is {self.connection.kind}")
        return self.connection


class Findings:
    """The server commits all of it, or nothing."""

    def __init__(self, check: Check, namespace: str, name: str) -> None:
        self.cursor: Any = check.cursor
        self.lag = 0
        self.more = False
        self.events: list[dict[str, Any]] = []
        self.messages: list[dict[str, Any]] = []
        self.unreadable: list[dict[str, Any]] = []
        self._dataset = {"namespace": namespace, "name": name}
        self._limit = check.limit
        self._bytes = 0

    def __len__(self) -> int:
        return len(self.events) + len(self.messages) + len(self.unreadable)

    def is_full(self) -> bool:
        return len(self) >= self._limit or self._bytes >= FINDINGS_BYTES_MAX

    def add_event(self, identity: str, params: Mapping[str, Param], payload: Mapping[str, Any] | None = None) -> None:
        event = {"id": identity, "params": dict(params), "payload": payload}
        text = to_text(event)
        if len(text) > _MESSAGE_BYTES_MAX:
            self._add_unreadable(identity, f"the event has more than {_MESSAGE_BYTES_MAX} bytes", text)
        elif _as_utf8(text) != text:
            self._add_unreadable(identity, "the event is not valid UTF-8", text)
        else:
            self.events.append(event)
            self._bytes += len(text.encode())

    def add_message(self, identity: str, body: bytes, headers: Mapping[str, str]) -> None:
        """The server decodes it, as it does the body of a webhook."""
        size = len(body) + sum(len(name) + len(value) for name, value in headers.items())
        if size > _MESSAGE_BYTES_MAX:
            self._add_unreadable(identity, f"the message has more than {_MESSAGE_BYTES_MAX} bytes", body.decode(errors="replace"))
        else:
            self.messages.append({"id": identity, "body": base64.b64encode(body).decode(), "headers": dict(headers)})
            self._bytes += size

    def _add_unreadable(self, identity: str, error: str, body: str) -> None:
        self.unreadable.append({"id": _as_utf8(identity), "error": error, "body": _as_utf8(body[:_UNREADABLE_BYTES_KEPT])})
        self._bytes += _UNREADABLE_BYTES_KEPT

    def report(self) -> dict[str, Any]:
        return {"events": self.events, "messages": self.messages, "unreadable": self.unreadable, "cursor": self.cursor,
                "lag": self.lag, "more": self.more or self.lag > 0, "dataset": self._dataset}


def _as_utf8(text: str) -> str:
    return text.encode(errors="replace").decode()


def to_param(value: Any) -> Param:
    """Dates have the form of RUN_DATE."""
    if type(value) is int and -(2**63) <= value < 2**63:
        return value
    return value.isoformat().replace("-", "") if type(value) is dt.date else to_text(value)


def digest(parts: Iterable[str]) -> str:
    """Eleven characters."""
    hashed = hashlib.blake2b("\0".join(parts).encode(errors="surrogatepass"), digest_size=8)
    return base64.urlsafe_b64encode(hashed.digest()).decode().rstrip("=")
