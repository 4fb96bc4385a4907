"""Opens a connection to a database with the driver for its kind."""

from __future__ import annotations

import contextlib
import importlib
import sys
from collections.abc import Iterator
from typing import Any

from tutti._data import scanner, stop
from tutti._data.connection import Connection
from tutti._data.drivers.base import Database
from tutti._data.errors import DataError

_DIRECT_KINDS = {"postgresql": scanner.POSTGRESQL, "duckdb": scanner.DUCKDB, "sqlite": scanner.SQLITE}
NOT_DATABASES = frozenset({"s3", "spark", "sc", "gsheets", "http", "https", "kafka", "sqs", "iceberg"})


def require(module: str, group: str) -> Any:
    """Imports a library of the group of that name in drivers.json."""
    try:
        return importlib.import_module(module)
    except ImportError as error:
        raise DataError(f"{sys.executable} cannot import {module}: {error}. Install the packages that 'tutti drivers {group}' prints, or "
                        "add them to the lock file of the step's bundle") from None


def dialect_of(connection: Connection) -> scanner.Dialect:
    return _DIRECT_KINDS.get(connection.kind, scanner.MYSQL if connection.kind.startswith(("mysql", "mariadb")) else scanner.OTHER)


@contextlib.contextmanager
def connect(connection: Connection, *, read_only: bool = False) -> Iterator[Database]:
    """In the block, a stop cancels the running statement. A file is opened only for reading if `read_only` is set."""
    if connection.kind in NOT_DATABASES:
        raise connection.error(f"the step needs a SQL database, but the kind of this connection is {connection.kind}")
    module = importlib.import_module(f"{__name__}.{connection.kind if connection.kind in _DIRECT_KINDS else 'sqlalchemy'}")
    database: Database = module.Driver(connection, read_only=read_only)
    with contextlib.closing(database), stop.cancelling(database.cancel), database.translated_errors():
        yield database
