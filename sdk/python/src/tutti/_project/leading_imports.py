"""Finds the installed libraries that a workflow file imports before any code of the project runs.

Only those can be imported in advance: code such as `os.environ["OMP_NUM_THREADS"] = "1"` changes
what a later import does. The search follows imports into the project's own modules, and runs nothing.
"""

from __future__ import annotations

import ast
import contextlib
import importlib.util
import os
import pathlib
import sys
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from tutti._api.location import is_user_file
from tutti._project.loader import import_location
from tutti.errors import TuttiError


class Import(NamedTuple):
    """`import MODULE`, or `from MODULE import NAME`, which may load a further module."""

    module: str
    name: str = ""

    @property
    def package(self) -> str:
        return self.module.partition(".")[0]

    def run(self) -> None:
        __import__(self.module, fromlist=[self.name] if self.name else [])


class _ProjectCodeError(Exception):
    """The search has reached code whose effects are unknown."""


def leading_imports(path: str) -> list[Import]:
    """In the order in which they run. Empty on macOS, whose system libraries do not work after a fork."""
    if sys.platform != "linux":
        return []
    found: dict[Import, None] = {}
    # Loading the file reports its errors.
    errors = (ImportError, OSError, RecursionError, SyntaxError, ValueError, TuttiError)
    with contextlib.suppress(_ProjectCodeError, *errors):
        module, directories = import_location(path)
        for entry in _Search(directories).follow(module, []):
            found[entry] = None
    return list(found)


class _Search:
    def __init__(self, directories: Sequence[str]) -> None:
        self._directories = directories
        self._visited: set[str] = set()

    def follow(self, module: str, names: list[str]) -> Iterator[Import]:
        """The libraries that `from MODULE import NAMES` loads."""
        package = Import(module).package
        paths = [os.path.join(directory, package) for directory in self._directories]
        if own := next(filter(_source_of, paths), None):
            yield from self._follow_own(os.path.dirname(own), module, names)
        elif package == "tutti" or package in sys.stdlib_module_names:
            return
        elif _is_installed(package):
            yield from (Import(module, name) for name in ("", *names))
        elif own := next(filter(os.path.isdir, paths), None):  # A package without __init__.py.
            yield from self._follow_own(os.path.dirname(own), module, names)
        else:
            raise _ProjectCodeError

    def _follow_own(self, path: str, module: str, names: list[str]) -> Iterator[Import]:
        for part in filter(None, module.split(".")):
            path = os.path.join(path, part)
            if not _source_of(path) and not os.path.isdir(path):
                raise _ProjectCodeError
            yield from self._read(_source_of(path))
        for name in names:
            yield from self._read(_source_of(os.path.join(path, name)))

    def _read(self, file: str) -> Iterator[Import]:
        if not file or file in self._visited:
            return
        self._visited.add(file)
        for statement in ast.parse(pathlib.Path(file).read_bytes()).body:
            if isinstance(statement, ast.Import):
                for alias in statement.names:
                    yield from self.follow(alias.name, [])
            elif isinstance(statement, ast.ImportFrom):
                module, names = statement.module or "", [alias.name for alias in statement.names]
                if statement.level:
                    package = os.path.normpath(file + "/.." * statement.level)
                    yield from self._follow_own(package, module, names)
                else:
                    yield from self.follow(module, names)
            elif not _is_inert(statement):
                raise _ProjectCodeError


def _source_of(module_path: str) -> str:
    """The file of the package or module that has this path without a suffix; empty if there is none."""
    return next(filter(os.path.isfile, (f"{module_path}/__init__.py", f"{module_path}.py")), "")


def _is_installed(package: str) -> bool:
    spec = importlib.util.find_spec(package)
    paths = (spec.submodule_search_locations or [spec.origin or ""]) if spec else []
    return bool(paths) and not any(is_user_file(f"{path}/") for path in paths)


def _is_inert(statement: ast.stmt) -> bool:
    """True for docstrings, constants and undecorated functions."""
    if isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef)):
        return not statement.decorator_list and not _has_effects(statement.args)
    return isinstance(statement, (ast.Expr, ast.Assign, ast.AnnAssign)) and not _has_effects(
        statement
    )


def _has_effects(tree: ast.AST) -> bool:
    """Whether it calls something, or assigns to more than a name."""
    return any(
        isinstance(node, ast.Call)
        or (isinstance(node, (ast.Attribute, ast.Subscript)) and isinstance(node.ctx, ast.Store))
        for node in ast.walk(tree)
    )
