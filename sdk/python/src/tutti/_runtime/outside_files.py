"""Tells the user's data outside the project from the files that libraries read for their own work.

A library opens its certificates, fonts and settings, and no list of those could be complete. So a
file counts only if the user's code has chosen it: that code opens the file itself, or passes its
path to the library function that does.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import os
import pathlib
import re
import sys
from collections.abc import Iterable, Iterator
from types import FrameType
from typing import Any

from tutti._api.location import is_user_file
from tutti._runtime import file_events
from tutti._values.project_directory import is_below

_ITEMS_MAX = 100
_SYSTEM_DIRECTORIES = ("/dev", "/proc", "/sys")


def is_outside_data(path: str, own_directories: Iterable[str]) -> bool:
    """False for what is in one of these directories, and for the parts of the system."""
    if not is_user_file(os.path.join(path, "")):
        return False
    time_zones = getattr(sys.modules.get("zoneinfo"), "TZPATH", ())
    prefixes = _prefixes(*own_directories, *_SYSTEM_DIRECTORIES, *time_zones)
    return not (
        f"{path}{os.sep}".startswith(prefixes)
        or os.path.dirname(path) in os.get_exec_path()
        or f"{os.path.realpath(path)}{os.sep}".startswith(prefixes)
    )


@functools.lru_cache(maxsize=4)
def _prefixes(*directories: str) -> tuple[str, ...]:
    return tuple(
        os.path.join(spelling(directory), "")
        for directory in directories
        for spelling in (os.path.abspath, os.path.realpath)
    )


def strings_in(value: Any, depth: int = 4) -> Iterator[str]:
    """The strings and paths in a value. Of a large collection, only the first items count."""
    if isinstance(value, (str, pathlib.PurePath)):
        yield str(value)
    elif depth and isinstance(value, (list, tuple, set, frozenset, dict)):
        items = value.values() if isinstance(value, dict) else value
        for item in itertools.islice(items, _ITEMS_MAX):
            yield from strings_in(item, depth - 1)
    elif dataclasses.is_dataclass(type(value)) or hasattr(type(value), "model_fields"):
        yield from strings_in(getattr(value, "__dict__", None), depth)


def is_chosen_by_user(path: str) -> bool:
    """For a listener of `file_events`, about the use that it is called for."""
    called: FrameType = sys._getframe()
    while called.f_back and not is_user_file(called.f_back.f_code.co_filename):
        called = called.f_back
    if called.f_globals is vars(file_events):  # The user's code has raised the audit event itself.
        return True
    import inspect

    names, rest, keywords, values = inspect.getargvalues(called)
    arguments = [values.get(name) for name in (*names, rest, keywords) if name]
    return any(is_named_by(path, name) for name in strings_in(arguments))


def is_named_by(path: str, name: str) -> bool:
    """Whether the name is the path, a directory above it, or a pattern in such a directory."""
    start = re.sub(r"[^/]*[*?[].*", "", name) if name != path else name
    start = os.path.expanduser(start) if start.startswith("~/") else start
    return start != "/" and is_below(path, os.path.abspath(start))
