"""The functions of the steps. A *warm parent* is a process on the node from which tasks are forked.
It imports this module, and so does all the work that tasks have in common.

Importing it checks that the node has the Airflow version of the push, imports Airflow and the
libraries that the DAG files use, and fills Airflow's caches. That is the slow part of a task, and a
fork of the warm parent gets it for free. The user's DAG files are imported only in the task.

A step calls one of these functions: `run` for a task, `expand` to count the items of a mapped task,
`gate` for the result of a part of a mapped group, `on_crash` for the failure callbacks of a task
whose process has died, and `on_result` for the callbacks of the DAG. `_call` gives each the
repository as its working directory.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import json
import logging
import os
import sys
from collections.abc import Callable
from types import TracebackType

import tutti
from tutti._runtime.leftovers import Leftovers
from tutti._runtime.missing_variables import guarding_variables
from tutti.errors import TuttiError
from tutti_airflow import environment
from tutti_airflow.errors import Rejected
from tutti_airflow.server import is_outage
from tutti_airflow.spec import PARENT_FILE, ParentSpec, bundled_folder

# The node records which variables a warm parent looks up, and uses it only for attempts with the
# same values. These differ between attempts, so they are searched in a list instead.
_IS_WARM_PARENT = "TUTTI_OUTPUT" not in list(os.environ)
_HAD_BUNDLE = "TUTTI_BUNDLE" in list(os.environ)


def _preload(modules: list[str]) -> None:
    for name in modules:
        with contextlib.suppress(Exception):  # The task that needs the module reports the error.
            importlib.import_module(name)


def _code_root() -> str:
    """The directory in which the repository's modules are found. In place, their code still comes
    from the bundle; see `tutti._runtime.in_place`.
    """
    return bundled_folder().in_place or os.environ["TUTTI_BUNDLE"]


def _locate_folder(lasting_home: str = "") -> None:
    root = _code_root()
    environment.locate(
        root, os.path.normpath(os.path.join(root, bundled_folder().dags)), lasting_home
    )


def _load_airflow() -> None:
    with open(os.path.join(os.path.dirname(__file__), PARENT_FILE), "rb") as file:
        spec = ParentSpec(**json.load(file))
    if (version := environment.tested_version()) != spec.airflow:
        raise Rejected(
            f"the DAG was pushed with Airflow {spec.airflow}, but {sys.executable} has Airflow {version}. Push it again"
        )
    environment.prepare()
    if _HAD_BUNDLE:
        _locate_folder()
    else:
        environment.locate(os.devnull, os.devnull)
    logging.root.setLevel(logging.WARNING)  # Until Airflow has configured its logging.
    # A warm parent traces its imports, and is replaced every five minutes if one reads the date. Airflow keeps no date that tasks use.
    tracer = sys.gettrace()
    sys.settrace(None)
    gc.disable()
    try:
        importlib.import_module("tutti_airflow.internals.runner")
        if _IS_WARM_PARENT:
            _preload([name for name in spec.preload if name.startswith("airflow.")])
            caches = importlib.import_module("tutti_airflow.internals.warm_up")
            caches.warm_up(spec.has_plugins)
            sys.settrace(tracer)
            _preload(spec.preload)
            sys.settrace(None)
            caches.rehearse()
    finally:
        gc.freeze()
        gc.enable()
        sys.settrace(tracer)


_load_airflow()
Leftovers.is_enabled = False

from tutti_airflow.internals import parsing, runner  # noqa: E402
from tutti_airflow.run import home, work_directory  # noqa: E402
from tutti_airflow.run.attempt import Attempt  # noqa: E402


def _from_own_code(frames: TracebackType | None, root: str) -> TracebackType | None:
    """Returns the traceback from its first frame in the user's code, or None if it has none.
    Airflow has already logged the whole traceback.
    """
    while frames and (
        not (file := frames.tb_frame.f_code.co_filename).startswith(f"{root}/")
        or file.startswith((f"{root}/.tutti/", f"{sys.prefix}/lib/"))
    ):
        frames = frames.tb_next
    return frames


def _enter_repository(attempt: Attempt, bundle: str) -> None:
    folder = bundled_folder()
    if not folder.home and not folder.in_place:
        work_directory.provide_repository(bundle)
    _locate_folder(
        folder.home and home.enter(folder.home, bundle, folder.dag_files, attempt.instance)
    )
    parsing.adopt_folder()


def _call(function: Callable[[Attempt], None], task: str) -> None:
    bundle, output = os.environ["TUTTI_BUNDLE"], os.environ["TUTTI_OUTPUT"]
    try:
        _enter_repository(attempt := Attempt(dict(tutti.current().params), task), bundle)
        has_own_tmp = work_directory.is_isolated(attempt.instance.params)
        with (
            work_directory.reporting_lost_writes(
                bundle, bool(bundled_folder().home or bundled_folder().in_place), has_own_tmp
            ) as attempt.working_files,
            guarding_variables(
                bundled_folder().variables.get(attempt.spec.file, ()),
                "which only the push had. Set each under [env] in tutti-airflow.toml, or list it in node_variables",
            ),
        ):
            function(attempt)
    except TuttiError as error:
        vars(error).setdefault("tutti_platform", is_outage(error))
        raise
    except Exception as error:
        error.with_traceback(
            _from_own_code(error.__traceback__, _code_root()) or error.__traceback__
        )
        raise
    finally:
        # For the warnings, also if the task has cleared its environment.
        os.environ["TUTTI_OUTPUT"] = output


def run(task: str) -> None:
    _call(runner.run_task, task)


def expand(task: str) -> None:
    _call(runner.expand, task)


def gate(task: str, task_ids: list[str], rule: str) -> None:
    _call(lambda attempt: runner.report_gate(attempt, task_ids, rule), task)


def on_crash(task: str) -> None:
    _call(runner.report_crashes, task)


def on_result(task: str) -> None:
    _call(runner.call_dag_callbacks, task)
