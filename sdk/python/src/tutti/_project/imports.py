"""The modules that a project has loaded: its own, which a bundle needs, and the libraries that a warm parent should import."""

from __future__ import annotations

import ast
import os
import sys
from collections.abc import Collection, Iterator
from types import ModuleType

from tutti._trace.frames import is_user_file

_PRELOAD_MAX = 200
_KIND_LIBRARIES = {"pandas": ("pandas", "pyarrow", "pyarrow.pandas_compat"), "arrow": ("pyarrow",), "polars": ("polars",), "numpy": ("numpy",)}


def _is_in_project(path: str, root: str) -> bool:
    """A virtual environment inside the project is not part of it."""
    path = os.path.abspath(path)
    return path.startswith(os.path.join(root, "")) and is_user_file(path)


def _project_file(module: ModuleType | None, root: str) -> str | None:
    path = getattr(module, "__dict__", {}).get("__file__")
    return os.path.abspath(path) if isinstance(path, str) and _is_in_project(path, root) and os.path.isfile(path) else None


def _imported_names(path: str, package: str) -> Iterator[str]:
    with open(path, "rb") as file:
        tree = ast.parse(file.read())
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            above = package.split(".")[:len(package.split(".")) - node.level + 1] if node.level else []
            base = ".".join(filter(None, [*above, node.module]))
            yield base
            yield from (f"{base}.{alias.name}" for alias in node.names)


def scan_imports(modules: Collection[ModuleType], root: str, kinds: Collection[str]) -> tuple[set[str], list[str]]:
    """The files of the project that `modules` import, directly or not, and the libraries to preload."""
    files: set[str] = set()
    libraries = {library for kind in kinds for library in _KIND_LIBRARIES.get(kind, ())}
    pending = list(modules)
    while pending:
        module = pending.pop()
        path = _project_file(module, root)
        if path is None or path in files:
            continue
        files.add(path)
        package = module.__package__ or ""
        for name in [package, *(_imported_names(path, package) if path.endswith(".py") else ())]:
            top_level = sys.modules.get(name.partition(".")[0])
            if name not in sys.modules or top_level is None or top_level.__name__ in ("tutti", "__future__", "__main__"):
                continue
            if _project_file(sys.modules[name], root):
                pending.append(sys.modules[name])
            elif not any(_is_in_project(directory, root) for directory in getattr(top_level, "__path__", ())):
                libraries.add(name)
    return files, sorted(libraries)[:_PRELOAD_MAX]
