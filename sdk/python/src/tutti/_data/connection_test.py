"""The step behind `tutti connection test`."""

import contextlib
import json
import os
import pathlib
import socket
import sqlite3
import urllib.parse

DEFAULT_PORTS = {"postgresql": 5432, "spark": 7077, "sc": 15002, "http": 80, "https": 443}
TIMEOUT_SECONDS = 10


class ConnectionTestError(Exception):
    tutti_plain = True
    tutti_retryable = False


def check() -> str:
    """Returns what was verified."""
    connection = json.loads(pathlib.Path(os.environ["TUTTI_CONNECTION"]).read_text(encoding="utf-8"))
    kind = connection["kind"]
    url = urllib.parse.urlsplit(connection["url"])
    if kind == "sqlite":
        return _check_sqlite(pathlib.Path(urllib.parse.unquote(url.path)))
    port = url.port or DEFAULT_PORTS.get(kind)
    if not url.hostname or not port:
        raise ConnectionTestError(f"cannot test a {kind} connection whose URL has no host and port")
    try:
        socket.create_connection((url.hostname, port), TIMEOUT_SECONDS).close()
    except OSError as error:
        raise ConnectionTestError(f"cannot reach {url.hostname}:{port}: {error}") from None
    return f"{url.hostname}:{port} is reachable; the login was not tested"


def _check_sqlite(path: pathlib.Path) -> str:
    try:
        with contextlib.closing(sqlite3.connect(f"file:{urllib.parse.quote('/' + str(path).lstrip('/'))}?mode=ro", uri=True)) as database:
            database.execute("select count(*) from sqlite_master")
    except sqlite3.Error as error:
        raise ConnectionTestError(f"cannot open {path}: {error}") from None
    return f"opened {path}"
