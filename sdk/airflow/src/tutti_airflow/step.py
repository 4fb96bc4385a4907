"""The functions of the steps. A warm parent imports this module, and so does all the work that tasks have in common."""

from __future__ import annotations

import contextlib
import gc
import importlib
import logging
import os
import sys
from collections.abc import Callable

import tutti
from tutti.errors import TuttiError
from tutti_airflow import environment
from tutti_airflow.errors import Rejected
from tutti_airflow.server import is_outage
from tutti_airflow.spec import bundled_folder


def _preload(modules: list[str]) -> None:
    for name in modules:
        with contextlib.suppress(Exception):  # The task that needs the module reports the error.
            importlib.import_module(name)


def _load_airflow() -> None:
    folder, bundle = bundled_folder(), os.environ["TUTTI_BUNDLE"]
    if (version := environment.tested_version()) != folder.airflow:
        raise Rejected(f"the DAG was pushed with Airflow {folder.airflow}, but {sys.executable} has Airflow {version}. Push it again")
    environment.prepare(bundle, os.path.normpath(os.path.join(bundle, folder.dags)))
    logging.root.setLevel(logging.WARNING)  # Until Airflow has configured its logging.
    # A warm parent traces its imports, and is replaced every five minutes if one reads the date. Airflow keeps no date that tasks use.
    tracer = sys.gettrace()
    is_warm_parent = "TUTTI_OUTPUT" not in list(os.environ)  # A lookup would make the variable an input of the parent.
    sys.settrace(None)
    gc.disable()
    try:
        importlib.import_module("tutti_airflow.internals.runner")
        if is_warm_parent:
            _preload([name for name in folder.preload if name.startswith("airflow.")])
            importlib.import_module("tutti_airflow.internals.warm_up").warm_up()
            sys.settrace(tracer)
            _preload(folder.preload)
    finally:
        gc.freeze()
        gc.enable()
        sys.settrace(tracer)


_load_airflow()

from tutti_airflow.internals import runner  # noqa: E402
from tutti_airflow.run.attempt import Attempt  # noqa: E402


def _call(function: Callable[[Attempt], None], task: str) -> None:
    try:
        function(Attempt(dict(tutti.current().params), task))
    except TuttiError as error:
        vars(error).setdefault("tutti_platform", is_outage(error))
        raise


def run(task: str) -> None:
    _call(runner.run_task, task)


def expand(task: str) -> None:
    _call(runner.expand, task)


def on_crash(task: str) -> None:
    _call(runner.report_crashes, task)


def on_result(task: str) -> None:
    _call(runner.call_dag_callbacks, task)
