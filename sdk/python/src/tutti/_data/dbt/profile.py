"""Generates `profiles.yml` from a connection."""

from __future__ import annotations

import json
import os
import re
import urllib.parse
from typing import Any

from tutti._data import database_file
from tutti._data.connection import Connection

PROFILE_NAME = "tutti"
DEFAULT_TARGET = "default"
_POSTGRESQL_OPTIONS = ("host", "port", "user", "dbname", "password", "sslmode", "sslcert", "sslkey", "sslrootcert", "connect_timeout",
                       "application_name", "keepalives_idle")
_INTEGER_OPTIONS = ("port", "connect_timeout", "keepalives_idle")


def write_profile(connection: Connection, schema: str | None, target: str, directory: str) -> dict[str, str]:
    """Returns the environment variables that the profile reads."""
    if connection.kind == "postgresql":
        output = _postgresql(connection) | {"schema": schema or "public"}
    elif connection.kind == "duckdb":
        output = _duckdb(connection) | {"schema": schema or "main"}
    else:
        raise connection.error("a Dbt step generates profiles only for PostgreSQL and DuckDB; use dbt.profiles_dir for other databases")
    variables: dict[str, str] = {}
    profile = {PROFILE_NAME: {"outputs": {target: _with_variables("", output, variables)}, "target": target}}
    with open(os.path.join(directory, "profiles.yml"), "w", encoding="utf-8") as file:
        json.dump(profile, file)
    return variables


def namespace_of(connection: Connection) -> str:
    """The namespace of its datasets, as the drivers name it."""
    if connection.kind == "duckdb":
        return f"duckdb://{database_file.path_of(connection)}"
    output = _postgresql(connection)
    return f"postgres://{output['host']}:{output['port']}"


def database_of(connection: Connection) -> list[str]:
    """Equal for connections to the same database."""
    return [namespace_of(connection), "" if connection.kind == "duckdb" else _postgresql(connection)["dbname"]]


def _with_variables(name: str, value: Any, variables: dict[str, str]) -> Any:
    """Strings go through variables: dbt would render them as Jinja, and they may be secrets."""
    if isinstance(value, dict):
        return {key: _with_variables(key, item, variables) for key, item in value.items()}
    if not isinstance(value, str) or not value or name == "type":
        return value
    # dbt hides the values of DBT_ENV_SECRET_* in its log.
    variable = f"DBT_ENV_{'SECRET_' if re.search('password|secret|token', name) else ''}TUTTI_{len(variables)}"
    variables[variable] = value
    return f"{{{{ env_var('{variable}') }}}}"


def _postgresql(connection: Connection) -> dict[str, Any]:
    connection.check_options(*_POSTGRESQL_OPTIONS)
    try:
        url = urllib.parse.urlsplit(connection.url)
        user = urllib.parse.unquote(url.username or "")
        output: dict[str, Any] = {"type": "postgres", "host": urllib.parse.unquote(url.hostname or ""), "port": url.port or 5432, "user": user,
                                  "dbname": urllib.parse.unquote(url.path.lstrip("/")) or user, "password": ""}
        for name, value in [*urllib.parse.parse_qsl(url.query), *connection.options.items()]:
            if name not in _POSTGRESQL_OPTIONS:
                raise connection.error(f"dbt does not support the URL parameter {name}")
            output[name] = int(value) if name in _INTEGER_OPTIONS else str(value)
    except ValueError as error:
        raise connection.error(f"the URL or an option is invalid: {error}") from None
    return output


def _duckdb(connection: Connection) -> dict[str, Any]:
    options = {"autoinstall_known_extensions": False, **connection.options}
    path = database_file.path_of(connection)
    database_file.check_outlives_pod(path, f"connection {connection.name}")
    return {"type": "duckdb", "path": path, "config_options": options}
