"""Makes the process of a step look like `python flow.py` in the user's directory.

The node has set the working directory and the variables. This module sets `sys.path` and
`sys.argv`. Modules are found in the user's directory, so `__file__` and tracebacks have their real
paths. Their source comes from the bundle, so that an edit does not give one run two versions.
"""

from __future__ import annotations

import contextlib
import functools
import io
import json
import os
import sys
from collections.abc import Collection, Iterator
from importlib.machinery import SourceFileLoader
from types import CodeType

from tutti._api.location import add_library_directory
from tutti._files.accesses import log_paths
from tutti._files.changes import listed
from tutti._runtime.file_events import Use, content_digest, listeners, listening
from tutti._runtime.run_warnings import warn
from tutti._values import project_directory, project_paths
from tutti._values.project_directory import LAYOUT_FILE, is_below
from tutti._values.store import file_states
from tutti.errors import Fatal

# For each directory or module of the user, its path in the bundle.
_sources: dict[str, str] = {}


def is_in_place() -> bool:
    """False in a directory that a server keeps."""
    return "TUTTI_ENV_FILE_NAMES" in os.environ


def read_layout(bundle: str) -> list[str]:
    """The fields of `LAYOUT_FILE`, or [] for an ordinary bundle."""
    if not bundle or not os.access(path := f"{bundle}/{LAYOUT_FILE}", os.F_OK):
        return []
    with io.FileIO(path) as file:
        return os.fsdecode(file.readall()).split("\0")


def enter_project_directory() -> None:
    """Call it after `ProjectCopy.enter`. It does nothing in a step that has a copy."""
    root, bundle = project_directory.of_step(), os.environ.get("TUTTI_BUNDLE", "")
    if is_in_place():
        use_user_modules(root, bundle)
        _pass_on_packages(bundle)
        yield_to_env_files(os.environ["TUTTI_ENV_FILE_NAMES"].split())
    elif read_layout(bundle):
        raise Fatal(
            "this version was pushed to a server that ran steps in place, so it has no data files. Push it again"
        )
    elif root:
        project_paths.roots[:] = [root]
        _locate_modules_once()


def _pass_on_packages(bundle: str) -> None:
    """Gives the programs that a step starts the packages that the push has installed."""
    for directory in json.loads((read_layout(bundle) or [""])[-1] or "{}").get("packages", ()):
        for name, entry in (("PYTHONPATH", directory), ("PATH", f"{directory}/bin")):
            entries = [entry, *os.environ.get(name, "").split(os.pathsep)]
            os.environ[name] = os.pathsep.join(dict.fromkeys(filter(None, entries)))


_locate_modules_once = functools.cache(project_paths.locate_modules_in_copy)


@functools.cache  # An interpreter can be reused.
def use_user_modules(root: str, bundle: str, *, has_pushed_code: bool = True) -> None:
    layout = json.loads((read_layout(bundle) or [""])[-1] or "{}")
    others = [
        path
        for path in sys.path
        if not bundle or not is_below(path, bundle) or path.endswith("/.tutti/lib")
    ]
    first = layout.get("first", [root, os.path.join(root, "src")])
    packages = layout.get("packages", ())
    sys.path[:] = dict.fromkeys([*first, *packages, *others, *layout.get("last", ())])
    for directory in packages:
        add_library_directory(directory)
    sys.argv[:] = layout.get("argv", sys.argv)
    if bundle and has_pushed_code:
        names = {**layout.get("outside", {}), root: ""}
        _sources.update({path: os.path.join(bundle, name) for path, name in names.items()})
        SourceFileLoader.get_code = get_code  # type: ignore[method-assign,assignment]


def pushed_module(path: str) -> str:
    """The bundle's copy of a Python file of the user, or "" if it has none."""
    for spelling in (os.path.abspath, os.path.realpath) if path.endswith(".py") else ():
        absolute = spelling(path)
        for source, copy in _sources.items():
            if is_below(absolute, source) and os.access(
                found := copy + absolute.removeprefix(source), os.F_OK
            ):
                return found
    return ""


def _content(path: str) -> bytes:
    with io.FileIO(path) as file:
        return file.readall()


_get_saved_code = SourceFileLoader.get_code


def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
    """Replaces the loader's method. tutti._cache.guard recognizes an import by this name."""
    if "-packages/" in loader.path or not (copy := pushed_module(loader.path)):
        return _get_saved_code(loader, name)
    import importlib.util
    import linecache

    if (source := _content(copy)) != _content(loader.path):
        warn(
            "code_changed",
            f"{os.path.relpath(loader.path)} has changed since this version was pushed, and the run keeps using the old code. "
            "For the saved code, start a new run, or restart with the latest version",
        )
    # An entry without a time is never read again from the file.
    lines = io.StringIO(importlib.util.decode_source(source)).readlines()
    linecache.cache[loader.path] = (len(source), None, lines, loader.path)
    return loader.source_to_code(source, loader.path)


def yield_to_env_files(names: Collection[str]) -> None:
    """Removes these variables of .env once the code opens such a file itself.

    `load_dotenv(".env.test")` replaces no variable that is set, so it would otherwise lose against
    a file that the program never reads.
    """
    values = {name: os.environ[name] for name in list(os.environ) if name in names}

    def withdraw(use: Use, path: str) -> None:
        file = os.path.basename(path)
        is_env_file = file.startswith(".env") or file.endswith(".env")
        if values and use == "read" and is_env_file and os.path.isfile(path):
            for name in (name for name in values if os.environ.get(name) == values[name]):
                del os.environ[name]
            values.clear()

    if values:
        listeners().append(withdraw)


@contextlib.contextmanager
def checked_imports() -> Iterator[None]:
    """Warns if top-level code changes a file that exists. `python flow.py` runs that code once, but
    each step runs it again, and could undo the work of earlier steps.
    """
    if not (root := project_directory.of_step()):
        yield
        return
    before: dict[str, str] = {}

    def note(use: Use, path: str) -> None:
        if use in ("append", "replace") and is_below(path, root) and "__pycache__" not in path:
            for file, (size, _) in file_states(path).items():
                if size and file not in before and not file.endswith(".log"):
                    before[file] = content_digest(file)

    with listening(note):
        yield
    if names := [
        os.path.relpath(file, root)
        for file in before.keys() - log_paths()
        if content_digest(file) != before[file]
    ]:
        warn(
            "files_discarded",
            f"top-level code, which runs in each step, has changed {listed(names)}. Move it into a step",
        )
