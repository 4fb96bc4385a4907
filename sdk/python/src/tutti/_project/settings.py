"""The project of a workflow function, and its settings in `[tool.tutti]` and tutti.yaml."""

from __future__ import annotations

import os
import sys
import warnings
from collections.abc import Callable, Mapping
from typing import Any

from tutti._api.location import function_location, is_user_file
from tutti._api.options import OptionError
from tutti._project.layout import find_project, find_root
from tutti._project.lock import script_metadata
from tutti._project.workspace import parse_toml, read_pyproject
from tutti.errors import DefinitionWarning


def source_file(function: Callable[..., Any]) -> str | None:
    """None in a notebook, and for a function from an installed package."""
    path = getattr(sys.modules.get(function.__module__), "__file__", None)
    return (
        os.path.abspath(path)
        if path and os.path.isfile(path) and is_user_file(os.path.abspath(path))
        else None
    )


def project_root(function: Callable[..., Any]) -> str:
    return find_root(path) if (path := source_file(function)) else os.getcwd()


def _tool_table(root: str, source: str | None) -> tuple[Mapping[str, Any], str]:
    """The table `[tool.tutti]` of a script or else of its project, and its file."""
    if source and (metadata := script_metadata(source)):
        document, path = (
            parse_toml("\n".join(line[2:] for line in metadata.splitlines()[1:-1]), source),
            source,
        )
    else:
        document, path = read_pyproject(root), os.path.join(root, "pyproject.toml")
    if not isinstance(table := document.get("tool", {}).get("tutti", {}), dict):
        raise OptionError("tool.tutti must be a table; write its settings below [tool.tutti]", path)
    return table, path


def _check_edition(edition: object, location: str) -> None:
    """The setting `edition` selects nothing, so only 2, which is what all workflows get, is valid."""
    if type(edition) is int and edition == 2:
        return
    raise OptionError(
        f"edition {edition!r} is not supported. Remove the setting edition; UPGRADING.md lists what changes for a "
        "workflow of edition 1",
        location,
    )


def check_settings(function: Callable[..., Any], options: Mapping[str, Any]) -> None:
    """Checks the settings of the function's project. `options` are those of its decorator."""
    source = source_file(function)
    table, path = _tool_table(project_root(function), source)
    for name in sorted(table.keys() - {"edition", "in_place"}):
        warnings.warn_explicit(
            f"{name} in [tool.tutti] has no effect; the only setting is in_place",
            DefinitionWarning,
            path,
            0,
        )
    if "edition" in options:
        _check_edition(options["edition"], function_location(function))
    if "edition" in table:
        _check_edition(table["edition"], path)
    project = find_project(os.path.dirname(source or path))
    if project and project.edition is not None:
        _check_edition(project.edition, project.path)
