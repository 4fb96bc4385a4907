"""Imports the code of a step from its bundle, and explains what that code lacks on the node."""

from __future__ import annotations

import functools
import importlib
import io
import os
import sys
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

from tutti._api.context import current
from tutti._runtime.context import StepContext
from tutti._runtime.in_place import is_in_place
from tutti._runtime.missing_variables import guarding_variables
from tutti._runtime.process import StepStopped
from tutti._runtime.seeds import process_seeds
from tutti._values import project_directory
from tutti._values.names import resolve
from tutti._values.project_directory import IN_PLACE_HINT
from tutti.errors import EncodingError, Fatal

# Written by tutti._project.bundle: the directories of the bundle that hold importable modules.
IMPORT_PATHS_FILE = ".tutti/import-paths"
NAMESPACES_FILE = ".tutti/namespace-packages"


@functools.cache  # An interpreter that is reused has the path already.
def extend_import_path() -> None:
    bundle = os.environ.get("TUTTI_BUNDLE")
    if bundle and os.access(listing := f"{bundle}/{IMPORT_PATHS_FILE}", os.F_OK):
        with io.FileIO(listing) as file:
            sys.path[:0] = [
                os.path.normpath(f"{bundle}/{directory}")
                for directory in file.readall().decode().splitlines()
            ]
    if bundle and os.access(listing := f"{bundle}/{NAMESPACES_FILE}", os.F_OK):
        from tutti._runtime.namespaces import prefer_bundled_namespaces

        with io.FileIO(listing) as file:
            prefer_bundled_namespaces(bundle, file.readall().decode().splitlines())


def load_function(name: str) -> Callable[..., Any]:
    try:
        target = resolve(name)
    except ModuleNotFoundError as error:
        # importlib.metadata raises a subclass for a module that exists.
        if (
            type(error) is ModuleNotFoundError
            and error.name
            and f"{name.partition(':')[0]}.".startswith(f"{error.name}.")
        ):
            raise EncodingError(
                f"cannot import {name}: there is no module {error.name}. Ship it with `bundle`, or install it"
            ) from None
        raise
    if isinstance(context := current(), StepContext) and hasattr(type(target), "named"):
        context.step_options = target._options
    function: Callable[..., Any] = target.function if hasattr(type(target), "named") else target
    return function


def import_modules(plan: dict[str, Any]) -> None:
    """Imports the modules that the plan lists, such as the workflow's own, whose top level can
    configure libraries and other modules.
    """
    if "call" in plan:
        process_seeds()
    for module in plan.get("imports", ()):
        try:
            importlib.import_module(module)
        except (Exception, SystemExit) as error:
            # Only a missing module is tolerated, because a step can have other packages.
            if isinstance(error, StepStopped) or (
                plan.keys() & {"call", "driver", "cached"}
                and not isinstance(error, ModuleNotFoundError)
            ):
                raise
            if "configured" in plan:
                raise Fatal(
                    f"the step reads {plan['configured']}, which an import of {module} changes, but that import failed: {error!r}. "
                    "Pass the value as an argument"
                ) from error
            if not isinstance(error, ModuleNotFoundError):
                raise Fatal(
                    f"importing {module} failed: {error!r}. Unless import_in_steps is False, its top-level code runs on "
                    "the node"
                ) from error
            print(
                f"warning: the step runs without the top-level code of {module}: {error!r}",
                file=sys.stderr,
            )


def checked_variables(plan: dict[str, Any]) -> AbstractContextManager[None]:
    return guarding_variables(
        plan.get("watch", {}).get("variables", ()),
        "which it does not get from .env, because that file is not uploaded. Run `tutti secret import .env`, or "
        f"set the variable with env=, and push again. {IN_PLACE_HINT}",
    )


def explain_missing_module(error: Exception, is_python_workflow: bool) -> None:
    if type(error) is ModuleNotFoundError and error.name and "." not in error.name:
        if is_in_place():
            error.msg += f". The step runs with {sys.executable}; install it there"
            return
        bundle = os.environ.get("TUTTI_BUNDLE")
        is_locked = bundle and any(
            os.path.exists(os.path.join(bundle, name)) for name in ("pylock.toml", "uv.lock")
        )
        installs_requirements = bundle and os.path.exists(
            os.path.join(bundle, project_directory.ACTIVE_ENVIRONMENT_FILE)
        )
        if is_locked:
            error.msg += ". The step runs with the packages of the project's lock; add it there with `uv add`, or to requirements.txt"
        elif installs_requirements:
            error.msg += f". The step runs with {sys.executable}; install it there, or list it in requirements.txt and push again"
        else:
            error.msg += f". The step runs with {sys.executable}; install it there, or lock the project's dependencies with `uv lock`"
        if "tutti_airflow" in sys.modules:
            error.msg += ". If it is your own module beside the DAG folder, run `git add` on it, and push again"
        elif not is_python_workflow:
            error.msg += ". To use another Python, set `interpreter`"
        if "tutti_airflow" not in sys.modules:
            error.msg += f". {IN_PLACE_HINT}, with your Python environment"
