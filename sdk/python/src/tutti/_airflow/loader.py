"""Loads DAG files with the Airflow of the current environment."""

from __future__ import annotations

import contextlib
import importlib
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any


class LoadError(Exception):
    """Nothing can be loaded."""


def load_dags(path: str | None) -> tuple[list[Any], dict[str, str]]:
    """Returns the DAGs in `path`, and the error of each file that could not be imported."""
    if path is not None and not os.path.exists(path):
        raise LoadError(f"'{path}' does not exist")
    os.environ["AIRFLOW__CORE__LOAD_EXAMPLES"] = "False"
    os.environ["AIRFLOW__LOGGING__LOGGING_LEVEL"] = "CRITICAL"
    with _stdout_to_stderr():
        bag_type = _dag_bag_type()
        configured = Path(importlib.import_module("airflow.settings").DAGS_FOLDER).resolve()
        source = Path(path).resolve() if path else configured
        # DAG files import their helpers from the DAG directory.
        sys.path += [str(source if source.is_dir() else source.parent), str(configured)]
        bag = bag_type(dag_folder=str(source))
    if not bag.dags and not bag.import_errors:
        raise LoadError(f"no DAG found in '{source}'")
    errors = {str(file): str(error).strip().splitlines()[-1] for file, error in bag.import_errors.items()}
    return [bag.dags[name] for name in sorted(bag.dags)], errors


def _dag_bag_type() -> Any:
    for module in ("airflow.dag_processing.dagbag", "airflow.models.dagbag"):  # moved in Airflow 3.2
        with contextlib.suppress(ModuleNotFoundError):
            return importlib.import_module(module).DagBag
    raise LoadError(f"Airflow is not installed in {sys.executable}; activate your Airflow environment")


@contextlib.contextmanager
def _stdout_to_stderr() -> Iterator[None]:
    """Keeps what Airflow and the DAG files print out of the report."""
    saved = os.dup(1)
    os.dup2(2, 1)
    try:
        yield
    finally:
        sys.stdout.flush()
        os.dup2(saved, 1)
        os.close(saved)
