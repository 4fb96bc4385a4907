"""Imports a library for several workflow files of one push, so that their processes can be forks of this one."""

from __future__ import annotations

import importlib.machinery
import itertools
import sys
from collections.abc import Sequence

from tutti._project.in_place import load_env_file_early
from tutti._project.leading_imports import Import
from tutti._project.loader import import_location

# These are slow to import, and work after a fork. Another library may open a connection, which the forks would share.
_LIBRARIES = frozenset(
    {
        "boto3",
        "httpx",
        "jinja2",
        "jsonschema",
        "matplotlib",
        "numpy",
        "pandas",
        "pyarrow",
        "pydantic",
        "requests",
        "scipy",
        "sklearn",
        "sqlalchemy",
        "yaml",
    }
)


def shareable(imports: Sequence[Import]) -> list[str]:
    """The modules of the first imports that can be shared."""
    known = itertools.takewhile(lambda entry: entry.package in _LIBRARIES, imports)
    return list(dict.fromkeys(entry.module for entry in known))


class _ProjectGuard:
    """A finder that notices when a library looks for a module that the project has."""

    def __init__(self, directories: list[str]) -> None:
        self._directories = directories
        self.has_found = False

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        self.has_found |= (
            path is None
            and importlib.machinery.PathFinder.find_spec(name, self._directories) is not None
        )


def import_for(paths: Sequence[str], library: str) -> bool:
    """False if one of the files could get another result from that import. This process must then not load them."""
    guard = _ProjectGuard(sorted({one for path in paths for one in import_location(path)[1]}))
    load_env_file_early()
    sys.meta_path.insert(0, guard)
    try:
        importlib.import_module(library)
    except Exception:
        return False
    finally:
        sys.meta_path.remove(guard)
    return not guard.has_found
