"""Imports a workflow file the way its steps will import it.

A definition names functions by their modules. If the push imported the file under another name or
path than a step does, it would succeed and every step would fail. So the file is imported as a
module and not run as a script, and a name that a step could not import is rejected.
"""

from __future__ import annotations

import importlib
import importlib.util
import os
import sys
from importlib.machinery import PathFinder
from types import ModuleType

from tutti._api.workflow import DeclaredWorkflow
from tutti._project.in_place import bundle_root, location_in_place, prepare_import, reporting_reads
from tutti._project.layout import find_root, import_directories
from tutti._project.workspace import find_workspace, source_directory
from tutti._trace.top_level_reads import watching_top_level
from tutti._trace.variables import note_import_read, watching_variables
from tutti._values import project_directory
from tutti._values.names import module_of_file
from tutti._values.project_directory import IN_PLACE_HINT
from tutti.errors import TuttiError


def search_path(path: str) -> list[str]:
    """The directories that precede `sys.path` when the file is imported."""
    workspace = find_workspace(root := find_root(path))
    return import_directories(root, path) + list(
        map(source_directory, workspace.siblings if workspace else ())
    )


def import_location(path: str) -> tuple[str, list[str]]:
    """The name under which the file will be imported, and the directories that will precede `sys.path`."""
    if project_directory.push:
        return location_in_place(path)
    return module_of_file(path)[1], search_path(path)


def _import_file(path: str) -> ModuleType:
    if not os.path.isfile(path):
        raise TuttiError("there is no such file")
    directories = [] if project_directory.push else search_path(path)
    module_name = prepare_import(path) if project_directory.push else module_of_file(path)[1]
    top_level = module_name.partition(".")[0]
    if (
        top_level in sys.stdlib_module_names
        or top_level in sys.modules
        or "." in os.path.basename(path).removesuffix(".py")
    ):
        raise TuttiError(
            f"steps could not import this file as the module {module_name}, whose name is taken or has a dot; rename the file"
        )
    sys.path[:0] = directories
    sys.dont_write_bytecode = True
    try:
        with (
            reporting_reads(),
            watching_variables(note_import_read),
            watching_top_level([bundle_root(path), *directories]),
        ):
            return importlib.import_module(module_name)
    except ModuleNotFoundError as error:
        if project_directory.push:
            raise
        if (error.name or "").isidentifier() and PathFinder.find_spec(str(error.name), ["."]):
            error.msg += (
                f". It is in the current directory, but the project's root is {find_root(path)}. To make this directory the "
                f"root, add a pyproject.toml. {IN_PLACE_HINT}"
            )
        directory = os.path.dirname(os.path.abspath(path))
        if (
            directory in directories
            or not (error.name or "").isidentifier()
            or not PathFinder.find_spec(str(error.name), [directory])
        ):
            raise
        raise TuttiError(
            f"cannot import {error.name}, because {os.path.join(directory, '__init__.py')} makes it part of a package. "
            f"Remove that file, or use a relative import. {IN_PLACE_HINT}"
        ) from None


def _global_workflows(module: ModuleType | None) -> list[DeclaredWorkflow]:
    """Also those in a list, tuple or dict."""
    return [
        item
        for value in getattr(module, "__dict__", {}).values()
        for item in (
            value.values()
            if type(value) is dict
            else value
            if type(value) in (list, tuple)
            else [value]
        )
        if isinstance(item, DeclaredWorkflow)
    ]


def created_workflows(path: str) -> list[DeclaredWorkflow]:
    """The workflows that a file defines or gets from a factory, or else those that it imports."""
    module = _import_file(path)

    def is_imported(workflow: DeclaredWorkflow) -> bool:
        origin = sys.modules.get(workflow.function.__module__)
        return origin is not module and any(
            workflow is other for other in _global_workflows(origin)
        )

    workflows = _global_workflows(module)
    return [workflow for workflow in workflows if not is_imported(workflow)] or workflows


def split_source(source: str) -> tuple[str, str]:
    """The parts of `FILE[:NAME]`. The colon of a drive belongs to the file."""
    path, _, name = source.rpartition(":")
    return (path, name) if path.endswith(".py") and not source.endswith(".py") else (source, "")


def load_workflows(source: str) -> dict[str, DeclaredWorkflow]:
    """The workflows that `FILE[:NAME]` defines, by their names in the file."""
    path, name = split_source(source)
    module = _import_file(path)
    workflows = {
        key: value for key, value in vars(module).items() if isinstance(value, DeclaredWorkflow)
    }
    if name:
        if name not in workflows:
            raise TuttiError(
                f"there is no workflow {name}; the file has {', '.join(workflows) or 'none'}"
            )
        return {name: workflows[name]}
    own = {
        key: value
        for key, value in workflows.items()
        if value.function.__module__ == module.__name__
    } or workflows
    if not own:
        raise TuttiError("the file defines no workflow; decorate a function with @tutti.workflow")
    return own
