"""The push for a server that runs steps in the user's directory. It imports a file as `python FILE`
would, and describes the import path for the steps (see tutti._runtime.in_place).
"""

from __future__ import annotations

import ast
import contextlib
import json
import os
import pathlib
import re
import sys
from collections.abc import Iterable, Iterator, Mapping

from tutti._api.location import add_library_directory, calling_frames, is_user_file
from tutti._project.declared_packages import declared_packages
from tutti._project.env_file import parse_env_file
from tutti._project.layout import find_root, import_directories
from tutti._project.text_files import read_text
from tutti._runtime.file_events import Use, listening, reporting_tests
from tutti._runtime.in_place import yield_to_env_files
from tutti._values import project_directory
from tutti._values.names import module_of_file
from tutti._values.project_directory import Push, is_below
from tutti.errors import TuttiError

_WATCHED_MAX = 1000
_first: list[str] = []  # The user's directories that precede the installed packages.
_packages: list[
    str
] = []  # The result of `declared_packages` for the imported file, unless it is "".
_loaded_early: set[str] = set()  # The directories whose .env precedes the shared imports.


def is_local_push() -> bool:
    """Whether the `tutti` program pushes to the server of `tutti dev`, or to a node of its own."""
    return any(map(os.environ.get, ("TUTTI_DEV_PUSH", "TUTTI_EXPORT_LOCAL")))


def in_place_directory() -> str:
    """The directory of the server that the `tutti` program pushes to, or "" unless that runs in place."""
    return os.environ.get("TUTTI_EXPORT_IN_PLACE", "") if is_local_push() else ""


@contextlib.contextmanager
def pushing_in_place(directory: str) -> Iterator[None]:
    """`directory` is that of the server. If it is empty, the push is an ordinary one."""
    earlier = project_directory.push
    if directory:
        start = os.getcwd() if is_below(os.getcwd(), directory) else directory
        project_directory.push = Push(directory, start)
    try:
        yield
    finally:
        project_directory.push = earlier


def bundle_root(path: str | None) -> str:
    """The directory whose code is packed with a workflow file."""
    push = project_directory.push
    if push and (not path or is_below(path, push.directory)):
        return push.directory
    return find_root(path) if path else os.getcwd()


def load_env_file(directory: str) -> None:
    """Sets the variables that the node gives to steps."""
    path = os.path.join(directory, ".env")
    try:
        values = parse_env_file(read_text(path), path, os.environ) if os.path.isfile(path) else {}
    except TuttiError as error:
        print(f"warning: {error}", file=sys.stderr)
        return
    added = [name for name in values if name not in os.environ and not name.startswith("TUTTI_")]
    os.environ.update({name: values[name] for name in added})
    yield_to_env_files(added)


def load_env_file_early() -> None:
    """For a process that imports libraries before it forks for workflow files."""
    if (push := project_directory.push) and push.directory not in _loaded_early:
        load_env_file(push.directory)
        _loaded_early.add(push.directory)


def _module_name(path: str, start: str) -> tuple[str, bool]:
    """The name of the file's module, and whether it is written for `python -m`."""
    name, is_relative, is_module = module_of_file(path)[1], False, False
    with contextlib.suppress(SyntaxError, ValueError):  # The import reports it.
        for node in ast.walk(ast.parse(pathlib.Path(path).read_bytes())):
            if isinstance(node, ast.ImportFrom):
                is_relative |= node.level > 0
                is_module |= str(node.module).partition(".")[0] == name.partition(".")[0] != name
    if is_relative and "." not in name and is_below(path, start):  # There is no __init__.py.
        name = os.path.relpath(path, start).removesuffix(".py").replace(os.sep, ".")
    return name, is_relative or is_module


def location_in_place(path: str) -> tuple[str, list[str]]:
    """The name of a workflow file's module, and the directories that precede `sys.path`."""
    push = project_directory.push
    assert push
    name, is_module = _module_name(path := os.path.abspath(path), push.start)
    own, top = os.path.dirname(path), module_of_file(path)[0]
    others = [
        top,
        push.start,
        *import_directories(find_root(path), path),
        *import_directories(push.directory, path),
    ]
    # Under `python -m`, the other modules of a package do not hide libraries of the same names.
    first = [entry for entry in others if entry != own] if is_module else [own, *others]
    return name, list(dict.fromkeys(first))


def prepare_import(path: str) -> str:
    """Sets the variables, `sys.path` and `sys.argv` for a workflow file. Returns its module's name."""
    push = project_directory.push
    assert push
    if push.directory not in _loaded_early:
        load_env_file(push.directory)
    name, _first[:] = location_in_place(path := os.path.abspath(path))
    others = [entry for entry in sys.path if entry not in _packages]
    sys.path[:] = others
    _packages[:] = filter(None, [declared_packages(path)])
    for directory in _packages:
        add_library_directory(directory)
    sys.path[:] = dict.fromkeys([*_first, *_packages, *others, os.path.dirname(path)])
    sys.argv = [os.path.relpath(path, push.start)]
    return name


@contextlib.contextmanager
def reporting_reads() -> Iterator[None]:
    """Tells `tutti dev` which files top-level code has used. The definition may depend on them, so
    their changes need a new push, unlike those of other data.
    """
    if not project_directory.push or not os.environ.get("TUTTI_EXPORT_READS"):
        yield
        return
    paths: dict[str, None] = {}

    def note(use: Use, path: str) -> None:
        if use in ("append", "replace") or path in paths or not is_user_file(f"{path}/"):
            return
        # A library such as MLflow tests and changes its own files all the time, so only the user's
        # own tests and connections count. So do all reads, except during a library's import.
        callers = (
            code
            for code in (frame.f_code for frame in calling_frames())
            if (code.co_name == "<module>" or use in ("connect", "test"))
            and not re.search("genericpath|pathlib", code.co_filename)
        )
        is_directory_test = use == "test" and os.access(f"{path}/", os.F_OK)
        if (
            (code := next(callers, None))
            and is_user_file(code.co_filename)
            and not is_directory_test
        ):
            paths[path] = None

    with reporting_tests(), listening(note):
        yield
    report_reads(paths)


def report_reads(paths: Iterable[str]) -> None:
    """Makes `tutti dev` push again when one of these files changes."""
    if not (report := os.environ.get("TUTTI_EXPORT_READS")):
        return
    with open(report, "a+b") as file:
        file.seek(0)
        known = file.read().split(b"\0")
        added = [path for path in map(os.fsencode, paths) if path not in known]
        file.write(b"".join(path + b"\0" for path in added[: max(0, _WATCHED_MAX - len(known))]))


def added_packages(path: str | None) -> list[str]:
    """The directories with the packages that the steps of a file get besides the installed ones."""
    # A script that pushes its own workflow was not imported by this module.
    return _packages if _first or not path else list(filter(None, [declared_packages(path)]))


def layout_file(root: str, path: str | None, outside: Mapping[str, str]) -> bytes:
    """The content of `LAYOUT_FILE`. `outside` has the bundled names of modules from elsewhere."""
    push = project_directory.push
    assert push
    entries = [
        entry
        for entry in map(os.path.abspath, sys.path)
        if os.path.isdir(entry)
        and is_user_file(f"{entry}/")
        and not os.path.isdir(f"{entry}/tutti/_api")
    ]
    # A script that pushes its own workflow has its import path already.
    first = _first or [*entries, push.start]
    layout = {
        "first": first,
        "last": [entry for entry in entries if entry not in first],
        "argv": [os.path.relpath(path, push.start) if path else ""],
        "outside": outside,
        "packages": added_packages(path),
    }
    return os.fsencode("\0".join([push.start, root, json.dumps(layout, sort_keys=True)]))
