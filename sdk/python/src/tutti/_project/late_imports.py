"""The names that steps use, including those in the project's modules that they import only when they run."""

from __future__ import annotations

import functools
import itertools
import logging
import pathlib
import re
from collections.abc import Collection, Iterator
from importlib.machinery import PathFinder
from typing import Any

from tutti._api.location import is_user_file
from tutti._runtime.log_handlers import SETUP_NAMES
from tutti._runtime.process_settings import names_in
from tutti._trace.heap import own_functions
from tutti._trace.ownership import imported_parts

_FILES_MAX = 200


def _sources_of(package: str) -> Iterator[str]:
    if not package or not (spec := PathFinder.find_spec(package)):
        return iter(())
    directories = spec.submodule_search_locations or ()
    files = (
        file
        for directory in directories
        if is_user_file(f"{directory}/")
        for file in pathlib.Path(directory).rglob("*.py")
    )
    return (
        file.read_text("latin-1")
        for file in (
            itertools.islice(files, _FILES_MAX)
            if directories
            else [pathlib.Path(spec.origin or "")]
        )
        if file.suffix == ".py" and is_user_file(str(file)) and file.is_file()
    )


def _words_in(package: str) -> set[str]:
    return {word for source in _sources_of(package) for word in re.findall(r"\w+", source)}


@functools.lru_cache(maxsize=64)
def reachable_names(*definitions: Any) -> frozenset[str]:
    """A late import counts with all words in its package, because the push must not run it."""
    functions = own_functions(definitions)
    packages = set()
    for function in functions:
        parts, directory = (
            imported_parts(function.__code__),
            pathlib.Path(function.__code__.co_filename).parent,
        )
        is_relative = any(
            (directory / part).is_dir() or (directory / f"{part}.py").is_file() for part in parts
        )
        packages |= {
            *parts,
            (function.__globals__.get("__package__") or "").partition(".")[0]
            if is_relative
            else "",
        }
    return frozenset().union(*map(names_in, functions), *map(_words_in, packages))


def names_of_call(function: Any, arguments: Collection[Any]) -> frozenset[str]:
    """Returns the names in the code of a step, and in the classes of its arguments.

    An argument that sets up logging usually has done so when it was created, in another process.
    """
    of_arguments = reachable_names(function, *map(type, arguments)) - SETUP_NAMES
    if any(issubclass(type(value), (logging.Logger, logging.LoggerAdapter)) for value in arguments):
        return of_arguments | {"logging"}
    return of_arguments | reachable_names(function)
