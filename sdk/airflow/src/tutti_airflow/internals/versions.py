"""The differences between the supported versions of Airflow."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import Any

import airflow
from airflow.dag_processing.bundles.local import LocalDagBundle
from airflow.models.taskinstance import TaskInstance
from airflow.sdk.execution_time import comms, task_runner
from airflow.utils import file as file_utilities

VERSION = tuple(map(int, airflow.__version__.split(".")[:2]))
DENIED = getattr(comms.ErrorType, "PERMISSION_DENIED", comms.ErrorType.GENERIC_ERROR)
# Before, a branch or short circuit inside a mapped group skipped nothing.
SKIPS_IN_MAPPED_GROUPS = VERSION >= (3, 4)
# Before, a short circuit skipped an expanded task only if that was directly downstream.
SKIPS_EXPANDED_TASKS = VERSION >= (3, 4)

if VERSION >= (3, 4):
    from airflow.sdk.importers import DagImportError, get_importer_registry, python_importer
else:
    from airflow.dag_processing.importers import get_importer_registry, python_importer

IMPORT_ERROR_REPORT = python_importer.DagImportError


def dag_files(folder: str, safe_mode: bool) -> Iterable[object]:
    """Returns the paths that Airflow would parse. A ZIP file counts as one, and can be repeated."""
    registry = get_importer_registry()
    if VERSION < (3, 4):
        return list(registry.list_dag_files(folder, safe_mode=safe_mode))
    bundle = LocalDagBundle(name="dags-folder", path=folder)
    return [
        bundle.path / found.source_reference
        if isinstance(found, DagImportError)
        else file_utilities.find_enclosing_file(Path(repr(found)))
        for _, found in registry.list_dag_definitions(bundle, safe_mode=safe_mode)
    ]


def load_dag_files_as(module_name: Callable[[str], str]) -> None:
    """Makes Airflow load a DAG file under this name, and with Python's own loader. A home directory
    and a run in place adapt that loader, to take a module's code from the run's version.
    """
    python_importer.get_unique_dag_module_name = module_name
    file_utilities.get_unique_dag_module_name = module_name
    if VERSION >= (3, 4):
        from_bytes = python_importer._DefinitionSourceLoader
        python_importer._DefinitionSourceLoader = lambda file: (
            from_bytes(file)
            if hasattr(file, "zip_path")
            else SourceFileLoader(module_name(repr(file)), repr(file))
        )


def allow_classes_of(dag: Any, log: Any) -> None:
    if VERSION >= (3, 3):
        task_runner._register_deserialization_allowed_classes(dag, log)


def fail_task(ti: Any, log: Any) -> Any:
    """The last message of the task, and its state."""
    if VERSION >= (3, 4):
        return task_runner._finalize_task_failure(ti, log)
    if VERSION >= (3, 3):
        return task_runner._finalize_task_failure(ti)
    return task_runner._handle_current_task_failed(ti)


def retry_delay_of(retry: Any) -> Any:
    return retry.retry_delay_seconds if VERSION >= (3, 3) else None


def time_of_retry(row: Any) -> Any:
    """`row` stands for the task instance of a try that has just failed."""
    if VERSION >= (3, 4):
        return TaskInstance._compute_retry_deadline(
            row, failed_try_number=row.try_number, failed_end_date=row.end_date
        )
    return TaskInstance.next_retry_datetime(row)


def run_after_of(trigger_request: Any) -> Any:
    return trigger_request.run_after if VERSION >= (3, 3) else None


def run_type(name: str) -> str:
    return "manual" if VERSION < (3, 3) and name == "operator_triggered" else name
