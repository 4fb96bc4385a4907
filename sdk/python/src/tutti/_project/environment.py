"""Describes the Python environment that the steps of a bundle get, and finds the imports that it
lacks.

A push prints the result, so that the user learns of a missing package then, and not from an
ImportError on a node. The steps get the Python of an image, the packages of the project's lock, or
whatever the node has. Only a lock can be compared with the imports.
"""

from __future__ import annotations

import importlib.metadata
import importlib.util
import os
import re
from collections.abc import Iterable, Mapping
from typing import Any

from tutti._project.lock import Lock
from tutti._project.requirements import REQUIREMENTS, required_python
from tutti._project.workspace import normalized


def _is_in_project(name: str, root: str) -> bool:
    """For a module that only a step imports, and that is therefore not loaded."""
    spec = importlib.util.find_spec(name)
    locations = [spec.origin or "", *(spec.submodule_search_locations or ())] if spec else []
    return any(
        os.path.join(path, "").startswith(os.path.join(root, "")) and "-packages" not in path
        for path in locations
    )


def _missing(locked: set[str], libraries: Mapping[str, str], root: str, source: str) -> list[str]:
    unlocked = [name for name in sorted(libraries) if normalized(name) not in locked]
    providers = importlib.metadata.packages_distributions() if unlocked else {}
    warnings = []
    for name in unlocked:
        if not locked.isdisjoint(map(normalized, providers.get(name, ()))):
            continue
        remedy = (
            f"Add {{}} to {source}"
            if source in (REQUIREMENTS, "pyproject.toml")
            else "Add it with `uv add {}`"
        )
        problem = (
            f"but the lock lacks its package. {remedy.format(providers[name][0])}"
            if name in providers
            else "which is not in the bundle, and the lock has no package of this name. Steps fail unless a locked package provides it"
        )
        warnings.append(f"{os.path.relpath(libraries[name], root)} imports {name}, {problem}")
    return warnings


def _outside_packages(lock: Lock) -> list[str]:
    return [
        f"{lock.source} has a package at {path}, which is outside the bundle, so nodes cannot install it. Make both projects members of "
        "a uv workspace"
        for path in re.findall(
            r'\bpath = "(\.\.(?:/[^"]*)?)"', lock.content.decode(errors="replace")
        )
    ]


def _python_requirement(lock: Lock) -> str:
    """Every node has at least Python 3.10."""
    required = required_python(lock)
    return (
        ""
        if re.fullmatch(r"(>= ?3\.(\d|10))?", required)
        else f". Nodes need Python {required}, and download it if it is not installed"
    )


def without_step_packages(
    required: Mapping[str, str], python_settings: Iterable[Mapping[str, Any]]
) -> dict[str, str]:
    """Leaves out the libraries that a step installs with its option `packages`."""
    packages = {
        normalized(re.split(r"[ =\[]", package)[0])
        for settings in python_settings
        for package in settings.get("packages", {}).get("value", ())
    }
    providers = importlib.metadata.packages_distributions() if packages else {}
    return {
        name: path
        for name, path in required.items()
        if packages.isdisjoint(map(normalized, (name, *providers.get(name, ()))))
    }


def describe_environment(
    lock: Lock | None,
    required: Mapping[str, str],
    roots: list[str],
    images: list[str | None],
) -> tuple[str, list[str]]:
    """A sentence, and warnings. `required` maps libraries to the files that import them. `images` has an entry for each Python step."""

    def is_library(name: str) -> bool:
        try:
            return not any(_is_in_project(name, root) for root in roots)
        except (ImportError, ValueError):
            return True

    libraries = {name: path for name, path in required.items() if is_library(name)}
    needs = f", which must have {', '.join(sorted(libraries))}" if libraries else ""
    named = ", ".join(sorted(set(filter(None, images))))
    if images and all(images):
        return f"Steps run with the Python of the image {named}{needs}", []
    others = f". Steps with an image run with the Python of {named}" if named else ""
    if lock is None:
        advice = f". To ship dependencies, list them in {REQUIREMENTS}" if libraries else ""
        return f"Steps run with the node's Python{needs}{advice}{others}", []
    locked = set(
        map(
            normalized,
            re.findall(
                r"""^name\s*=\s*["'](.+?)["']""",
                lock.content.decode(errors="replace"),
                re.MULTILINE,
            ),
        )
    )
    count = f"{len(locked)} {'package' if len(locked) == 1 else 'packages'}"
    warnings = _outside_packages(lock) + _missing(locked, libraries, roots[0], lock.source)
    return (
        f"Steps run with the {count} of {lock.source}{others}{_python_requirement(lock)}",
        warnings,
    )
