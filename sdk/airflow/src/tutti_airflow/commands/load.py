"""`tutti airflow load`: stores exported Variables and connections as secrets, and pools as tag
limits.

All files are checked against the limits of secrets and tags before the first write, so that a bad
entry does not leave half of an export loaded. Loading again replaces the values.
"""

from __future__ import annotations

import argparse
import json
import re
import sys
from typing import Any, TextIO

from tutti.errors import BadRequest, NotFound, PermissionDenied
from tutti_airflow import exports, names
from tutti_airflow.errors import Rejected
from tutti_airflow.run.stores import Variables
from tutti_airflow.server import Server

_NAME_CHARS_MAX = 200
_VALUE_BYTES_MAX = 32 << 10
_KIND_BYTES_MAX = 512 << 10
_VARIABLE_BYTES_MAX = 1 << 20


def _secrets(prefix: str, values: dict[str, str]) -> dict[str, str]:
    secrets = {prefix + names.secret_part(key): value for key, value in values.items()}
    for name, value in secrets.items():
        if len(name) > _NAME_CHARS_MAX or len(value.encode()) > _VALUE_BYTES_MAX:
            raise Rejected(
                f"cannot store {name[:_NAME_CHARS_MAX]}: a secret has a name of at most {_NAME_CHARS_MAX} characters, "
                f"and a value of at most {_VALUE_BYTES_MAX >> 10} KiB"
            )
    if len(json.dumps(values)) > _KIND_BYTES_MAX:
        raise Rejected(
            f"a task can receive at most {_KIND_BYTES_MAX >> 10} KiB of secrets under {prefix}. Use a secrets backend for the rest"
        )
    return secrets


def _limits(pools: dict[str, dict[str, Any]]) -> dict[str, int | None]:
    if pools.pop("default_pool", None):
        print(
            "warning: default_pool is not loaded. The server option process-slots limits all tasks",
            file=sys.stderr,
        )
    for name, pool in pools.items():
        if not re.fullmatch(r"(?!maestro_)[\w .:/-]{1,256}", name, re.ASCII):
            raise Rejected(
                f'the pool "{name}" cannot be a tag: use ASCII letters, digits, spaces and _ . : / -'
            )
        for field in sorted(
            field
            for field, value in pool.items()
            if value and field not in ("slots", "description")
        ):
            print(f'warning: {field} of the pool "{name}" has no effect', file=sys.stderr)
    return {name: None if pool["slots"] < 0 else pool["slots"] for name, pool in pools.items()}


def _load_variable(server: Server, prefix: str, key: str, value: str) -> None:
    try:
        Variables(server, prefix).set(key, value)
    except (BadRequest, NotFound):
        # A pattern of environments has only this route.
        server.call(
            "PUT",
            "secrets",
            name=prefix + names.VARIABLES + names.secret_part(key),
            body={"value": names.VALUE_MARK + value},
        )


def _set_limit(server: Server, tags: list[str], limit: int | None) -> str:
    """Returns the first tag that the caller may limit."""
    try:
        if limit is None:
            server.call("DELETE", "tag-permits", tag=tags[0])
        else:
            server.call("POST", "tag-permits", body={"tag": tags[0], "max_allowed": limit})
    except PermissionDenied as error:
        if tags[1:]:
            return _set_limit(server, tags[1:], limit)
        raise Rejected(
            f"cannot limit the pool {tags[0]}: {error}. Any Variables and connections are stored"
        ) from None
    return tags[0]


def run(args: argparse.Namespace, output: TextIO) -> int:
    """Checks all files before the first write."""
    if not (args.variables or args.connections or args.pools):
        raise Rejected("nothing to load; pass --variables, --connections or --pools")
    prefix = f"{args.project}." if args.project else ""
    variables = exports.read_variables(args.variables) if args.variables else {}
    if large := [
        key for key, value in variables.items() if len(value.encode()) > _VARIABLE_BYTES_MAX
    ]:
        raise Rejected(
            f'the Variable "{large[0]}" has more than {_VARIABLE_BYTES_MAX >> 20} MiB. Keep it in a file or a secrets backend'
        )
    connections = _secrets(
        prefix + names.CONNECTIONS,
        exports.read_connections(args.connections) if args.connections else {},
    )
    secrets = [
        *(prefix + names.VARIABLES + names.secret_part(key) for key in variables),
        *connections,
    ]
    limits = _limits(exports.read_pools(args.pools) if args.pools else {})
    if not args.dry_run:
        server = Server()
        for name, value in connections.items():
            server.call("PUT", "secrets", name=name, body={"value": value})
        for key, value in variables.items():
            _load_variable(server, prefix, key, value)
        limits = {
            _set_limit(server, names.pool_tags(prefix, pool), limit): limit
            for pool, limit in limits.items()
        }
    if args.json:
        print(
            json.dumps({"dry_run": args.dry_run, "secrets": secrets, "limits": limits}, indent=2),
            file=output,
        )
        return 0
    verb = "Would set" if args.dry_run else "Set"
    output.writelines(f"{verb} the secret {name}\n" for name in secrets)
    output.writelines(
        f"{verb} the limit of the tag {tag} to {'none' if limit is None else limit}\n"
        for tag, limit in limits.items()
    )
    return 0
