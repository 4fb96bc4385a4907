"""Warns if a cached step reads a file outside the project that its key does not cover.

The key is computed before the step runs, so it cannot have such a file, and a hit would return the
old result after a change. A hit repeats the warning.

An audit hook sees what Python code opens and lists. Native code and other processes raise no audit
event, so the kernel watches the files that the step's arguments and constants name.
"""

from __future__ import annotations

import contextlib
import fnmatch
import glob
import inspect
import itertools
import os
import pathlib
import re
import time
from collections.abc import Callable, Iterator, Sequence
from types import CodeType
from typing import Any

from tutti._cache.files import matching_files, paths_in
from tutti._runtime.file_events import Use, listening
from tutti._runtime.outside_files import is_chosen_by_user, is_named_by, is_outside_data, strings_in
from tutti._runtime.run_warnings import warn
from tutti._values import project_directory

_WATCHED_MAX = 100  # For each name, which can be a directory or a pattern.
_NAMES_MAX = 100
_STRING_CHARS_MAX = 10_000
# A whole string, or a quoted part of it, as in SQL.
_ABSOLUTE_PATH = re.compile(r"""(?:^|['"])(/[\w.][^'"\0\n]*)""")
_CLOCK_OF_FILE_TIMES = 5  # CLOCK_REALTIME_COARSE, which the module `time` does not name.


@contextlib.contextmanager
def checking_reads(
    function: Callable[..., Any], arguments: dict[str, Any], exempt: Sequence[str]
) -> Iterator[None]:
    """Surrounds the call. `exempt` has further paths and names of arguments that get no warning."""
    own = [
        os.path.dirname(os.environ["TUTTI_OUTPUT"]),
        *filter(None, map(os.environ.get, ("TUTTI_WORK_DIR", "TUTTI_BUNDLE"))),
        *filter(None, [project_directory.of_step()]),
    ]
    values = _defaults(function) | arguments
    started_ns, seen, reads = time.clock_gettime_ns(_CLOCK_OF_FILE_TIMES), set[str](), set[str]()

    def note(use: Use, path: str) -> None:
        if use in ("read", "list", "connect") and path not in seen:
            seen.add(path)
            if is_outside_data(path, own) and is_chosen_by_user(path):
                reads.add(path)

    named: list[str] = []
    with contextlib.suppress(ValueError):  # A string has characters that no file name can have.
        named = _named_files(function, values, own)
    with _opened_by_any_process(named) as opened, listening(note):
        yield
    # What the step has written itself is no input.
    if inputs := [path for path in reads | opened if _is_unchanged_since(path, started_ns)]:
        listed = [values.get(entry, entry) for entry in exempt]
        names = {*paths_in(values), *paths_in(listed, with_strings=True)}
        if missing := next(_uncovered(inputs, names), None):
            warn(
                "file_not_in_key",
                f"the cached result of {function.__name__} stays valid when {missing} changes. Add that path, or the name of the "
                "argument that has it, to cache_files. If that is intended, set cache_files=[]",
            )


def _defaults(function: Callable[..., Any]) -> dict[str, Any]:
    parameters = inspect.signature(function).parameters.values()
    return {one.name: one.default for one in parameters if one.default is not one.empty}


def _constants(code: CodeType, namespace: dict[str, Any]) -> Iterator[Any]:
    """The literals of the code, and the globals that it names."""
    yield from map(namespace.get, code.co_names)
    for constant in code.co_consts:
        yield from _constants(constant, namespace) if isinstance(constant, CodeType) else [constant]


def _named_files(function: Callable[..., Any], values: dict[str, Any], own: list[str]) -> list[str]:
    """The files outside the project that the step's arguments and constants name."""
    inner = inspect.unwrap(function)
    constants = _constants(inner.__code__, inner.__globals__) if inspect.isfunction(inner) else ()
    names = dict.fromkeys(
        os.path.normpath(name)
        for value in (*values.values(), *constants)
        for string in strings_in(value)
        for name in _ABSOLUTE_PATH.findall(string[:_STRING_CHARS_MAX])
    )
    return [
        path
        for name in itertools.islice(names, _NAMES_MAX)
        if is_outside_data(name, own)
        for path in itertools.islice(matching_files(name), _WATCHED_MAX)
        if os.path.isfile(path) and is_outside_data(path, own)
    ]


def _opened_by_any_process(paths: list[str]) -> contextlib.AbstractContextManager[set[str]]:
    if not paths:
        return contextlib.nullcontext(set())
    from tutti._cache.observed_files import opened_files

    return opened_files(paths)


def _is_unchanged_since(path: str, time_ns: int) -> bool:
    try:
        return os.stat(path).st_ctime_ns < time_ns
    except (OSError, ValueError):
        return False


def _uncovered(paths: list[str], names: set[str]) -> Iterator[str]:
    """The paths that are not at or below one of the names, which can be patterns."""
    roots = set(map(os.path.realpath, names))
    patterns = [os.path.abspath(name) for name in names if glob.has_magic(name)]
    for path in sorted(paths):
        real = pathlib.Path(os.path.realpath(path))
        if roots.isdisjoint(map(str, (real, *real.parents))) and not any(
            _matches(path, pattern) for pattern in patterns
        ):
            yield path


def _matches(path: str, pattern: str) -> bool:
    """A directory that is listed to find the files of the pattern matches too."""
    if os.path.isdir(path):
        return is_named_by(path, pattern)
    return fnmatch.fnmatch(f"{path}/", f"{pattern.replace('**/', '*')}/*")
