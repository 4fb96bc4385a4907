"""Fills Airflow's caches in a warm parent, the process from which tasks are forked. No DAG file or
plugin of the user is imported: its top level must run for each task.
"""

from __future__ import annotations

import atexit
import contextlib
import functools
import importlib
import os
import weakref
from collections.abc import Mapping

from airflow import settings
from airflow.sdk import DAG, plugins_manager, task
from airflow.sdk.definitions._internal.contextmanager import DagContext
from airflow.sdk.execution_time import task_runner
from airflow.sdk.listener import get_listener_manager
from airflow.utils.file import get_unique_dag_module_name

from tutti._values.codec import Codec
from tutti._values.handler import decode_arguments
from tutti_airflow import names
from tutti_airflow.internals import parsing

# Airflow imports these while a task runs.
_MODULES = (
    "airflow.sdk.definitions.asset.metadata",
    "airflow.sdk.execution_time.lazy_sequence",
    "airflow.sdk.execution_time.macros",
    "airflow.sdk.execution_time.secrets.execution_api",
    "airflow.sdk.execution_time.task_mapping",
    "airflow.sdk.execution_time.timeout",
    "airflow.version",
)
# Python rewrites a function during its first calls, which would make each fork copy its page.
_REHEARSALS = 10


def _identity(value: str) -> str:
    return value


def _rehearse_once() -> None:
    """`isinstance` caches its results by type, so this uses the types that DAGs commonly have."""
    os.environ.update()
    for return_annotation in (bool, int, float, list, tuple, dict, type(None)):
        issubclass(return_annotation, Mapping)  # As `@task` does, to infer `multiple_outputs`.
    with DAG("rehearsal") as dag:
        first = task(_identity)("{{ 1 }}")
        mapped = task(_identity).expand(value=task(_identity)(first))
        values = task(_identity)([mapped, 1, 1.0, True, None, {"key": ()}])
        first >> [values] >> task(_identity)("")
    dag.validate()
    parsing.new_bag()
    parsing.graph_digest(dag)
    operator = first.operator.prepare_for_execution()
    operator.render_template_fields({}, dag.get_template_env())
    operator.render_template([1, 1.0, True, None], {})
    task_runner._serialize_rendered_fields(operator)
    decode_arguments(_identity, {"value": ""}, Codec(), strict=True)
    # These compile regular expressions.
    get_unique_dag_module_name(__file__)
    names.step_id("task")
    names.output_part("key")


def rehearse() -> None:
    """Runs a dummy DAG through the code that each task needs.

    Call it after all imports. A library that registers a class with an abstract base class, as pandas
    does, empties the caches of `isinstance`, and each task would search all subclasses again.
    """
    for _ in range(_REHEARSALS):
        _rehearse_once()
    DagContext.autoregistered_dags.clear()


def _drop_line_cache_finalizers() -> None:
    """SQLAlchemy has one for each function that it generates. They only free memory, but Python visits
    all finalizers at exit, which makes each task copy their pages.
    """
    for finalizer in list(getattr(weakref.finalize, "_registry", ())):
        call = finalizer.peek()
        if call and getattr(call[1], "__name__", "") == "_remove_linecache_entry":
            finalizer.detach()


def warm_up(has_plugins: bool) -> None:
    for name in _MODULES:
        with contextlib.suppress(ImportError):
            importlib.import_module(name)
    # The runner builds the same schema for each template field.
    task_runner.TypeAdapter = functools.cache(task_runner.TypeAdapter)
    atexit.unregister(settings.dispose_orm)
    _drop_line_cache_finalizers()
    if not has_plugins:
        get_listener_manager()
        plugins_manager.integrate_macros_plugins()
