"""Imports a workflow file the way its steps will import it."""

from __future__ import annotations

import importlib
import importlib.util
import os
import sys
from typing import Any

from tutti._api.workflow import Workflow
from tutti._project.layout import find_root, import_directories
from tutti._project.workspace import find_workspace, source_directory
from tutti._values.names import module_of_file
from tutti.errors import TuttiError


def load_workflows(source: str) -> dict[str, Workflow[..., Any]]:
    """The workflows that `FILE[:NAME]` defines, by their names in the file."""
    path, name = source.rsplit(":", 1) if not source.endswith(".py") and ":" in source else (source, "")
    if not os.path.isfile(path):
        raise TuttiError("there is no such file")
    module_name = module_of_file(path)[1]
    top_level = module_name.partition(".")[0]
    if top_level in sys.stdlib_module_names or top_level in sys.modules or "." in os.path.basename(path).removesuffix(".py"):
        raise TuttiError(f"steps could not import this file as the module {module_name}, whose name is taken or has a dot; rename the file")
    workspace = find_workspace(root := find_root(path))
    directories = import_directories(root, path) + list(map(source_directory, workspace.siblings if workspace else ()))
    # `python -m` adds the working directory, which a step would not have.
    sys.path[:] = directories + [entry for entry in sys.path[:1] if entry != os.getcwd()] + sys.path[1:]
    sys.dont_write_bytecode = True
    module = importlib.import_module(module_name)
    workflows = {key: value for key, value in vars(module).items() if isinstance(value, Workflow)}
    if name:
        if name not in workflows:
            raise TuttiError(f"there is no workflow {name}; the file has {', '.join(workflows) or 'none'}")
        return {name: workflows[name]}
    own = {key: value for key, value in workflows.items() if value.function.__module__ == module_name} or workflows
    if not own:
        raise TuttiError("the file defines no workflow; decorate a function with @tutti.workflow")
    return own
