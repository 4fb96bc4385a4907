"""Any other database, through the SQLAlchemy dialect that the URL names."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from typing import Any

from tutti._data import database_file
from tutti._data.connection import Connection
from tutti._data.drivers import dialect_of, require
from tutti._data.drivers.base import Database, batched_rows
from tutti._data.errors import ConnectionLost, DataError
from tutti._data.results import Column, Result

sqlalchemy = require("sqlalchemy", "sqlalchemy")

# Marks a placeholder until all other colons are escaped. No statement contains this character.
_MARK = "\0"


class Driver(Database):
    def __init__(self, connection: Connection, *, read_only: bool) -> None:
        self.connection = connection
        self.dialect = dialect_of(connection)
        options = dict(connection.options)
        try:
            url = sqlalchemy.make_url(connection.url).set(**{name: str(options.pop(name)) for name in ("username", "password") if name in options})
            if url.get_backend_name() in ("sqlite", "duckdb") and url.database:
                database_file.check_persistent(url.database, f"connection {connection.name}")
            engine = sqlalchemy.create_engine(url, connect_args=options, poolclass=sqlalchemy.NullPool)
            self.native = engine.connect()
        except (ImportError, sqlalchemy.exc.NoSuchModuleError) as error:
            raise connection.error(f"{sys.executable} has no SQLAlchemy driver for {connection.kind}: {error}. Install it there, or add it "
                                   "and SQLAlchemy to the lock file of the step's bundle") from None
        except (sqlalchemy.exc.SQLAlchemyError, TypeError, ValueError) as error:
            raise connection.error(_message_of(error), retryable=isinstance(error, sqlalchemy.exc.OperationalError)) from None
        self.namespace = f"{url.get_backend_name()}://{url.host or ''}{f':{url.port}' if url.port else ''}"
        self._driver_connection = self.native.connection.dbapi_connection
        self._in_transaction = False
        self._autocommits = False

    def execute(self, text: str, values: Sequence[Any] = ()) -> Result:
        if not self._in_transaction and not self._autocommits:
            self._set_autocommit(enabled=True)
        if _MARK in text or not values:
            text = text.replace(":", r"\:").replace(_MARK, ":")
        statement = sqlalchemy.text(text)
        # Some drivers stream with a cursor on the server, which accepts only a plain query.
        streams = self._in_transaction and re.match(r"\s*select\b(?!.*\binto\b)", text, re.IGNORECASE | re.DOTALL) is not None
        result = self.native.execute(statement, {f"p{number}": value for number, value in enumerate(values, start=1)},
                                     execution_options={"stream_results": streams})
        if not result.returns_rows:
            return Result(changed=max(result.rowcount, 0))
        return Result([Column(name) for name in result.keys()], batched_rows(result.fetchmany))  # noqa: SIM118

    def _set_autocommit(self, *, enabled: bool) -> None:
        self.native.commit()
        self.native.execution_options(isolation_level="AUTOCOMMIT" if enabled else self.native.default_isolation_level)
        self._autocommits = enabled

    def begin(self, *, read_only: bool) -> None:
        if self._autocommits:
            self._set_autocommit(enabled=False)
        self._in_transaction = True
        if not self.native.in_transaction():
            self.native.begin()

    def commit(self) -> None:
        self.native.commit()
        self._in_transaction = False

    def transaction_id(self, *, read_only: bool) -> str | None:
        return ""  # A query may call a function that writes.

    def cancel(self) -> None:
        """The DB-API has no cancellation. Without one of these methods, the process is killed after the grace period."""
        for name in ("cancel", "interrupt"):
            if method := getattr(self._driver_connection, name, None):
                method()

    def translate(self, error: Exception) -> DataError | None:
        if not isinstance(error, sqlalchemy.exc.SQLAlchemyError):
            return None
        if getattr(error, "connection_invalidated", False):
            return ConnectionLost(f"connection {self.connection.name} was lost: {_message_of(error)}")
        return DataError(_message_of(error), retryable=isinstance(error, sqlalchemy.exc.OperationalError))

    def quote_identifier(self, name: str) -> str:
        # The preparer doubles `%` for some drivers, and so does `text`.
        preparer = self.native.dialect.identifier_preparer
        return f"{preparer.initial_quote}{name.replace(preparer.final_quote, preparer.final_quote * 2)}{preparer.final_quote}"

    def placeholder(self, number: int) -> str:
        return f"{_MARK}p{number}"

    def literal(self, value: Any) -> str | None:
        return None


def _message_of(error: Exception) -> str:
    """The driver's own message, without the statement and its values."""
    return str(getattr(error, "orig", None) or error).strip()
