"""Variables, connections, and the state stores of tasks and assets."""

from __future__ import annotations

import functools
import hashlib
import json
import os
from typing import Any

from tutti.errors import WorkflowNotFound
from tutti_airflow import names
from tutti_airflow.errors import Rejected
from tutti_airflow.server import Server


class Store:
    """The keys with one prefix in the state store of a workflow."""

    def __init__(self, server: Server, workflow_id: str, *scope: object) -> None:
        self._server, self._path = server, ("workflows", workflow_id, "state")
        self._prefix = "".join(f"{str(part).replace('%', '%25').replace('/', '%2F')}/" for part in scope)

    def get(self, key: str) -> list[Any]:
        """One value, or none."""
        page = self._server.find(*self._path, key=self._prefix + key)
        return [json.loads(entry["value"]) for entry in page["elements"]] if page else []

    def all(self) -> dict[str, Any]:
        entries = self._server.elements(*self._path, prefix=self._prefix)
        return {entry["key"].removeprefix(self._prefix): json.loads(entry["value"]) for entry in entries}

    def set(self, key: str, value: Any, ttl_ms: int | None = None) -> None:
        # As a string, large integers and floats come back unchanged.
        body = {"value": json.dumps(value)} | ({} if ttl_ms is None else {"ttl_ms": max(1, ttl_ms)})
        try:
            self._server.call("PUT", *self._path, key=self._prefix + key, body=body)
        except WorkflowNotFound:
            raise Rejected(f'cannot store "{key}": the workflow {self._path[1]} does not exist. '
                           "Set shared_state = true in tutti-airflow.toml, and push again") from None

    def delete(self, key: str) -> None:
        if self.get(key):
            self._server.call("DELETE", *self._path, key=self._prefix + key)

    def clear(self) -> None:
        for key in self.all():
            self.delete(key)


@functools.cache
def _secrets(variable: str) -> dict[str, str]:
    with open(os.environ[variable], "rb") as file:
        return {names.key_of_secret_part(name): value for name, value in json.load(file).items()}


def connection(conn_id: str) -> str | None:
    """JSON or a URI, as in an `AIRFLOW_CONN_` variable."""
    return _secrets(names.CONNECTIONS_FILE).get(conn_id)


class Variables:
    """A step cannot write secrets, so a change is kept in a store. It applies until the secret gets another value."""

    def __init__(self, changes: Store) -> None:
        self._changes = changes

    def get(self, key: str) -> str | None:
        return self._value(key, next(iter(self._changes.get(key)), None))

    def names(self) -> list[str]:
        changes = self._changes.all()
        return sorted(key for key in {*changes, *_secrets(names.VARIABLES_FILE)} if self._value(key, changes.get(key)) is not None)

    def set(self, key: str, value: str | None) -> None:
        """None deletes it."""
        if value is None and key not in _secrets(names.VARIABLES_FILE):
            self._changes.delete(key)
        else:
            self._changes.set(key, {"value": value, "replaces": self._digest(key)})

    def _value(self, key: str, change: dict[str, str | None] | None) -> str | None:
        if change and change["replaces"] == self._digest(key):
            return change["value"]
        stored = _secrets(names.VARIABLES_FILE).get(key)
        return stored and stored.removeprefix(names.VALUE_MARK)

    def _digest(self, key: str) -> str:
        return hashlib.sha256(_secrets(names.VARIABLES_FILE).get(key, "").encode()).hexdigest()[:16]
