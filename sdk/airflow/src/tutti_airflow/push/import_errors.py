"""What a failed import of a DAG file shows about its cause, and imports through the setting `home`.

Both run in the process that parses the file, which has the exception and the file's `sys.path`.
"""

from __future__ import annotations

import os
import sys
import types
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path

from tutti_airflow.model import ImportFailure

# A TypeError has no attributes that tell its cause.
_WRONG_ARGUMENTS = (
    "unexpected keyword argument",
    "Invalid arguments were passed",
    "missing a required argument",
)
# The modules directly below `airflow` in Airflow 2. A failed import of any other has another cause.
_MODULES_OF_AIRFLOW_2 = """
    api api_connexion api_internal auth callbacks cli compat config_templates configuration contrib
    dag_processing datasets decorators example_dags exceptions executors hooks io jobs kubernetes
    lineage listeners logging_config macros metrics migrations models notifications operators
    plugins_manager policies providers providers_manager secrets security sensors sentry
    serialization settings stats task template templates ti_deps timetables traces triggers
    typing_compat utils version www
"""


def failure_of(error: BaseException) -> ImportFailure:
    """Airflow and libraries wrap exceptions, so a cause counts too."""
    errors = [one for one in (error, error.__cause__ or error.__context__) if one]
    names = (one.name for one in errors if isinstance(one, ModuleNotFoundError))
    missing = next(names, None) or ""
    return ImportFailure(
        missing_module=missing,
        lacks_provider=missing.startswith("airflow.providers.") and not _has_provider(missing),
        may_be_airflow_2=any(map(_may_be_airflow_2, errors)),
        import_path=list(map(str, sys.path)),
    )


def _has_provider(module: str) -> bool:
    """Whether a package above the module is an installed provider. The failed import has loaded it."""
    parts = module.split(".")
    packages = (sys.modules.get(".".join(parts[:count])) for count in range(3, len(parts)))
    return any(
        Path(directory, "get_provider_info.py").exists()
        for package in packages
        for directory in getattr(package, "__path__", ())
    )


def _may_be_airflow_2(error: BaseException) -> bool:
    if isinstance(error, ImportError):
        module = error.name or ""
        if "." in module and module.split(".")[1] not in _MODULES_OF_AIRFLOW_2.split():
            return False
    elif isinstance(error, AttributeError):
        owner = error.obj
        is_module = isinstance(owner, types.ModuleType)
        module = getattr(owner, "__name__", "") if is_module else type(owner).__module__
    else:
        return any(words in str(error) for words in _WRONG_ARGUMENTS)
    return module.partition(".")[0] == "airflow"


def in_repository(entry: str, home: str, root: Path) -> list[str]:
    """Returns the repository's counterpart of an entry of `sys.path`, if that is in `home`."""
    path = Path(os.path.normpath(entry))
    return [str(root / path.relative_to(home))] if path.is_relative_to(home) else []


class HomeFinder:
    """Makes `sys.path.append("/opt/airflow/scripts")` find the repository's `scripts` at the push. A
    task installs them in the home, but the machine of the push has no home, or an outdated one.
    """

    def __init__(self, home: str, root: Path) -> None:
        self._home, self._root = home, root

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: types.ModuleType | None = None
    ) -> ModuleSpec | None:
        if path is not None:  # A submodule is found through its package.
            return None
        entries = [
            one
            for entry in sys.path
            if isinstance(entry, str)
            for one in (*in_repository(entry, self._home, self._root), entry)
        ]
        return PathFinder.find_spec(name, entries, target)
