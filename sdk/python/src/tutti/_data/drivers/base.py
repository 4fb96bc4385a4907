"""What all databases have in common."""

from __future__ import annotations

import abc
import contextlib
import enum
import math
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from tutti._data import binding, stop
from tutti._data.connection import Connection
from tutti._data.errors import DataError
from tutti._data.results import Result, Row, drain
from tutti._data.scanner import Dialect, Statement

FETCH_ROWS = 1000


class Outcome(enum.Enum):
    """Of a transaction that an earlier attempt has started."""

    COMMITTED = enum.auto()
    ROLLED_BACK = enum.auto()
    UNKNOWN = enum.auto()


class Database(abc.ABC):
    """A session in autocommit mode."""

    connection: Connection
    dialect: Dialect
    native: Any
    namespace: str  # as OpenLineage names it

    @abc.abstractmethod
    def execute(self, text: str, values: Sequence[Any] = ()) -> Result:
        """Runs one statement. Its rows are streamed, and are valid until the next statement."""

    @abc.abstractmethod
    def cancel(self) -> None:
        """Called from another thread."""

    @abc.abstractmethod
    def translate(self, error: Exception) -> DataError | None:
        """None for an exception that is not the driver's."""

    def run(self, statement: Statement, bindings: binding.Bindings) -> Result:
        stop.check()
        return self.execute(*binding.bind(statement, bindings, self))

    def one_row(self, text: str, values: Sequence[Any] = ()) -> Row:
        (row,) = self.execute(text, values).rows
        return row

    @contextlib.contextmanager
    def translated_errors(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            if translated := self.translate(error):
                raise translated from None
            raise

    def close(self) -> None:
        """Discards an open transaction."""
        with contextlib.suppress(Exception):
            self.native.close()

    def describe(self) -> str:
        """The result of `tutti connection test`."""
        return f"logged in to {self.namespace}"

    def begin(self, *, read_only: bool) -> None:
        drain(self.execute("BEGIN"))

    def commit(self) -> None:
        drain(self.execute("COMMIT"))

    def tag_session(self, tag: str, *, atomic: bool) -> bool:
        """Lets `end_session` find this session. False if it ends with the process, or cannot be found."""
        return False

    def end_session(self, tag: str) -> None:  # noqa: B027
        """Returns when the session of an earlier attempt has ended."""

    def transaction_id(self, *, read_only: bool) -> str | None:
        """Lets `outcome_of` find this transaction. None if it has written nothing."""
        return None if read_only else ""

    def outcome_of(self, transaction_id: str) -> Outcome:
        return Outcome.UNKNOWN

    def quote_identifier(self, name: str) -> str:
        return '"' + name.replace('"', '""') + '"'

    def quote_name(self, name: str) -> str:
        return ".".join(map(self.quote_identifier, name.split(".")))

    def placeholder(self, number: int) -> str:
        return f"${number}"

    def literal(self, value: Any) -> str | None:
        if isinstance(value, list):
            return f"[{', '.join(self.literal(item) or '' for item in value)}]"
        if isinstance(value, (bool, int)) or (isinstance(value, float) and math.isfinite(value)):
            return repr(value)
        return "'" + str(value).replace("'", "''") + "'"

    def list_membership(self, placeholder: str, *, negated: bool) -> str | None:
        return None


def batched_rows(fetch: Callable[[int], Sequence[Row]]) -> Iterator[Row]:
    while batch := fetch(FETCH_ROWS):
        stop.check()
        yield from batch
