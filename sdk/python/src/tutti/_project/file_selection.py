"""Which files a push uploads: those that Git tracks, that the code imports, or that the definition or
.tuttiignore names. `select_tracked` is that rule for all packers in Python.

Any other file is *untracked*, and is left out. But where Git tracks nothing, that would leave out
the whole project. There such files are packed as *undecided*, and `shared_server` keeps them from
other users. test/fixtures/packing.json has the cases for all packers.
"""

from __future__ import annotations

import ast
import dataclasses
import filecmp
import functools
import os
import pathlib
from collections.abc import Collection, Iterator, Sequence

from tutti._project.imports import imported_names
from tutti._project.layout import SETTINGS_FILES, ProjectFiles, list_files
from tutti._project.tracking import Tracking
from tutti._values import project_directory
from tutti._values.project_copy import ProjectCopy


def _possible_imports(path: str, directories: Sequence[str]) -> Iterator[str]:
    """The files that the import statements of a module would load, if they exist."""
    try:
        tree = ast.parse(pathlib.Path(path).read_bytes())
    except (OSError, SyntaxError, ValueError):
        return
    for node in ast.walk(tree):
        if not isinstance(node, (ast.Import, ast.ImportFrom)):
            continue
        level = getattr(node, "level", 0)
        bases = [os.path.normpath(path + "/.." * level)] if level else directories
        for parts in (name.strip(".").split(".") for name in imported_names(node, "")):
            for base in bases:
                for count in range(1, len(parts) + 1):
                    module = os.path.join(base, *parts[:count])
                    yield from (f"{module}.py", os.path.join(module, "__init__.py"))


class Modules:
    """The `sources` and the modules below `roots` that they import, also inside functions. `directories` is the import path."""

    def __init__(
        self, sources: Collection[str], directories: Sequence[str], roots: Sequence[str]
    ) -> None:
        self._sources, self._directories = sources, directories
        self._roots = tuple(os.path.join(root, "") for root in roots)

    def __contains__(self, path: str) -> bool:
        return path in self._sources or (path.endswith(".py") and path in self._imported)

    @functools.cached_property
    def _imported(self) -> set[str]:
        directories = [
            directory
            for directory in dict.fromkeys(map(os.path.abspath, self._directories))
            if not directory.endswith("-packages")
        ]
        found, pending = set(), [path for path in self._sources if path.endswith(".py")]
        while pending:
            for path in _possible_imports(pending.pop(), directories):
                is_own = f"{path}{os.sep}".startswith(self._roots)  # A root can be one module.
                if is_own and path not in found and os.path.isfile(path):
                    found.add(path)
                    pending.append(path)
        return found


def _is_uploaded(path: str) -> bool:
    """Whether a step that pushes has this file unchanged from its own bundle."""
    bundle = os.environ.get("TUTTI_BUNDLE", "")
    # In place, the variable can name the user's own directory.
    if not bundle or not os.path.isdir(os.path.join(bundle, ".tutti")):
        return False
    if not (copy := ProjectCopy.current) or not project_directory.is_below(path, copy.root):
        return project_directory.is_below(path, bundle)
    original = os.path.join(bundle, os.path.relpath(path, copy.root))
    return os.path.isfile(original) and filecmp.cmp(path, original, shallow=False)


def select_tracked(
    root: str, listed: ProjectFiles, tracking: Tracking | None, named: Modules
) -> ProjectFiles:
    """Applies the rule to the listing of `root`. A local server has no `tracking`, and gets all files."""
    if not tracking:
        return listed
    chosen = set(listed.chosen)
    others = {
        path
        for path in listed.included
        if path not in chosen
        and os.path.basename(path) not in SETTINGS_FILES
        and not tracking.tracks(root, path)
        and path not in named
        and not _is_uploaded(path)
    }
    if not tracking.covers(root):
        return dataclasses.replace(listed, undecided=sorted(others))
    return dataclasses.replace(
        listed,
        included=[path for path in listed.included if path not in others],
        untracked=sorted(others),
    )


def select_files(
    root: str,
    tracking: Tracking | None,
    modules: Modules,
    *,
    needs_data: bool = False,
    project: str = "",
) -> ProjectFiles:
    """For a server in place, only Python files are included, except with `needs_data`."""
    only_code = bool(project_directory.push) and not needs_data
    listed = list_files(root, only_code=only_code, project=project)
    return select_tracked(root, listed, tracking, modules)
