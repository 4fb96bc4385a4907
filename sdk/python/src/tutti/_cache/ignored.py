"""What a cached step gets, but its key leaves out: the arguments in `cache_ignore`, `retry_on`, and what it warns about."""

from __future__ import annotations

import hashlib
import inspect
import json
import pathlib
from collections.abc import Mapping
from typing import Any

CACHE_OPTIONS = ("cache", "cache_version", "cache_files", "cache_ignore")


def _ignored_entries(options: Mapping[str, Any]) -> list[Any]:
    option = options.get("cache_ignore", ())
    return (
        sorted(option, key=str) if isinstance(option, (list, tuple, set, frozenset)) else [option]
    )


def ignored_signals(options: Mapping[str, Any]) -> list[str]:
    """The entries of `cache_ignore` such as `signal:db/orders`."""
    return [entry for entry in _ignored_entries(options) if str(entry).startswith("signal:")]


def ignored_arguments(options: Mapping[str, Any]) -> list[Any]:
    return [entry for entry in _ignored_entries(options) if entry not in ignored_signals(options)]


def exempt_files(options: Mapping[str, Any]) -> list[str]:
    """The paths and the names of arguments whose files the user has put into the key, or has left
    out on purpose. An empty `cache_files` leaves out all files.
    """
    option = options.get("cache_files")
    listed = option if isinstance(option, (list, tuple)) else [option]
    entries = [*(listed or ["/"]), *ignored_arguments(options)]
    return [
        entry.as_posix() if isinstance(entry, pathlib.PurePath) else str(entry)
        for entry in entries
        if entry is not None
    ]


def check_ignored_arguments(options: Mapping[str, Any], function: Any) -> None:
    for name in ignored_arguments(options):
        if name not in (parameters := list(inspect.signature(function).parameters)):
            raise ValueError(
                f"cache_ignore has {name!r}, which is not an argument of the function; it takes {', '.join(parameters) or 'none'}"
            )


def with_cache_key(plan: dict[str, Any], options: Mapping[str, Any]) -> dict[str, Any]:
    """If `cache_key` is the first field of a plan, the server uses it in place of the plan. The code digests cover the field `cached`."""
    if not options.get("cache"):
        return plan
    ignored = ignored_arguments(options)
    keyed = {
        name: entry for name, entry in plan.items() if name not in ("retry_on", "watch", "cached")
    }
    keyed |= {
        "args": {name: entry for name, entry in plan["args"].items() if name not in ignored},
        "ignored": ignored,
    }
    return {"cache_key": hashlib.sha256(json.dumps(keyed).encode()).hexdigest()[:32], **plan}
