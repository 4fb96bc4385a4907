"""A traced function computes `Path(__file__).parent / "rates.csv"` on the machine that pushes.
Steps must get the file of their bundle.

`relocate_paths` searches the finished definition for strings that start with the project's root and
name a bundled file. It replaces the root with a marker, for which each step puts its own copy of the
project. Only inputs of Python steps can be changed. A path that remains gets a warning.
"""

from __future__ import annotations

import base64
import json
import os
import pathlib
import pickletools
import posixpath
import re
from collections.abc import Collection, Iterator
from typing import Any

from tutti._compile.definition import Compiled
from tutti._project.archive import entry_name
from tutti._values.exact import EXACT
from tutti._values.project_paths import PROJECT_DIRECTORY

# Code without any of these cannot compute the project's absolute path.
_LOCATES_PROJECT = re.compile(r"__file__|cwd\(|(abs|real)path\(|\.(resolve|absolute)\(")
_PATH_CHARS_MAX = 1024


class ProjectPaths:
    """Finds paths below the `roots`, also in a URL, a query or JSON. `names` are those of the bundled files."""

    def __init__(self, roots: Collection[str], names: Collection[str]) -> None:
        spellings = (
            r"(?:/|\\+)".join(map(re.escape, re.split(r"[/\\]", root)))
            for root in sorted(roots, reverse=True)
        )
        self.root = re.compile(rf"(?<![\w.])(?:{'|'.join(spellings)})(?![\w.-])")
        self._names = {
            *names,
            *(str(parent) for name in names for parent in pathlib.PurePosixPath(name).parents),
        }

    def _bundled_start(self, rest: str) -> tuple[str, int] | None:
        """Returns the longest prefix of `rest` that names something in the bundle, and its length.

        `rest` follows the root in a string, and may continue with other text. The path can end at a
        quote, a wildcard, punctuation, a command-line option or the end of the string.
        """
        for end in reversed(
            list(re.finditer(r"""\\*["']|[*?[,;:)\n]|$| (?=-)""", rest[:_PATH_CHARS_MAX]))
        ):
            name = re.sub(r"\\+", "/", rest[: end.start()])
            if (
                name[:1] in ("", "/")
                and posixpath.normpath("." + (posixpath.dirname(name) if end[0] == "*" else name))
                in self._names
            ):
                return name, end.start()
        return None

    def relocated(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {self.relocated(name): self.relocated(item) for name, item in value.items()}
        if isinstance(value, list):
            return list(map(self.relocated, value))
        for match in reversed(list(self.root.finditer(value))) if isinstance(value, str) else ():
            if found := self._bundled_start(value[match.end() :]):
                value = (
                    value[: match.start()]
                    + PROJECT_DIRECTORY
                    + found[0]
                    + value[match.end() + found[1] :]
                )
        return value


def _steps(parent: dict[str, Any]) -> Iterator[dict[str, Any]]:
    for step in (step for entry in parent.get("steps", ()) for step in entry.values()):
        yield step
        yield from _steps(step)


def _python_inputs(compiled: Compiled) -> list[dict[str, Any]]:
    """Returns the maps of parameters in which a path may be replaced, because only Python steps
    read them.

    Those are the inputs of Python steps. If all other steps are loops and plain NoOps, their
    parameters and the workflow's count too. A map with a table of exact values (EXACT) is left
    alone, since that table applies only to the unchanged value.
    """
    workflow = compiled.definition["workflow"]
    others = [step for step in _steps(workflow) if step.get("type") != "Python"]
    shared = [owner.get("params", {}) for owner in (workflow, *others)]
    is_private = all(
        "steps" in step or (step.get("type") == "NoOp" and "signal_outputs" not in step)
        for step in others
    )
    arguments = [
        settings["args"]["value"]
        for settings in compiled.code.python_settings
        if "args" in settings
    ]
    return arguments + [
        params for params in shared if is_private and f'"{EXACT}' not in json.dumps(params)
    ]


def _pickled_strings(data: str) -> str:
    """Returns the strings in a pickle, joined by slashes, because Python before 3.13 pickles a Path
    as its parts.
    """
    return "/".join(
        argument if isinstance(argument, str) else "\n"
        for code, argument, _ in pickletools.genops(base64.b64decode(data))
        if code.name != "MEMOIZE"
    )


def relocate_paths(
    compiled: Compiled, root: str, sources: Collection[str], bundled: Collection[str]
) -> list[str]:
    """Replaces the paths in the definition, and returns a warning if one remains.

    A path that the code has as a literal is taken to mean a path on the node, and is left alone.
    """
    code = "\n".join(pathlib.Path(source).read_text("utf-8", "replace") for source in sources)
    if not _LOCATES_PROJECT.search(code) or root == os.path.dirname(root):
        return []
    paths = ProjectPaths(
        {root, os.path.realpath(root)},
        [entry_name(file, root) for file in bundled if file.startswith(os.path.join(root, ""))],
    )
    for params in () if paths.root.search(code) else _python_inputs(compiled):
        params.update(paths.relocated(params))
    workflow = compiled.definition["workflow"]
    text = json.dumps([workflow.get("params"), workflow["steps"]], ensure_ascii=False)
    # Search the pickles in plans too. "gA" is how a pickle starts in Base64.
    text += "".join(
        map(_pickled_strings, re.findall(r'\[\\"pickle\\",\\"(gA[A-Za-z\d+/=]+)', text))
    )
    left = {
        path
        for path in re.findall(rf"{paths.root.pattern}(?:(?:/|\\+)[\w.-]+)*", text)
        if path not in code
    }
    remedy = "Pass a path that is relative to the project"
    return (
        [f"steps get the path {min(left)} of this machine, which a node may not have. {remedy}"]
        if left
        else []
    )
