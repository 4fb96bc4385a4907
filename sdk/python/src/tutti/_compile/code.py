"""The link between a definition and the code that it runs.

The code travels as a *bundle*, an archive that is named by its digest. What goes into it is known
only when all steps are written, and the steps need its digest. So `CodeReferences` collects what
the steps use, and the JSON objects that `link` completes once the bundle is built.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from tutti._project.archive import entry_name
from tutti._values import project_directory
from tutti._values.params import escape
from tutti._values.project_directory import is_below

# `BUNDLE/DIGEST` of the code that a step uses, in workflows with checkpoints. Without it, any change of the bundle discards a checkpoint.
CODE_PARAM = "tutti_code"


@dataclass(frozen=True)
class CachedCall:
    # Its function, and the classes and functions in its plan, as `module:name`.
    names: frozenset[str]
    takes_objects: bool  # An argument may contain instances or functions of the project.

    def plan(self, workflow_module: str) -> dict[str, Any]:
        """From this, the step finds what its key covers."""
        return {
            "names": sorted(self.names),
            "takes_objects": self.takes_objects,
            "module": workflow_module,
        }


@dataclass
class CodeReferences:
    """The parts of a definition that depend on its bundle, which can be built only when all of them are known."""

    # The parameters of steps that need the bundle.
    bundled_params: list[dict[str, Any]] = field(default_factory=list)
    # The entries of each `python` parameter.
    python_settings: list[dict[str, Any]] = field(default_factory=list)
    # Parameters that name a file of the project, each with the file's path.
    file_params: list[tuple[dict[str, Any], str]] = field(default_factory=list)
    names: set[str] = field(default_factory=set)  # Functions and classes, as `module:name`.
    # The long lists of loops, by their paths in the bundle.
    files: dict[str, bytes] = field(default_factory=dict)
    kinds: set[str] = field(default_factory=set)  # The kinds of values that steps exchange.
    # The field `cache` of each Python step that has one.
    cached: list[tuple[dict[str, Any], CachedCall]] = field(default_factory=list)
    # The parameters of each step that calls a function.
    calls: list[tuple[dict[str, Any], CachedCall]] = field(default_factory=list)
    # The module that has created the workflow, if a step imports it in addition to its own.
    entry_module: str = ""
    workflow_module: str = ""  # The name under which steps can import the workflow's module.
    driver_module: str = ""  # Of a dynamic workflow: what its driver preloads in addition.

    def link(self, root: str, sha256: str, preload: list[str]) -> None:
        for params in self.bundled_params:
            params["bundle"] = {"type": "STRING", "value": f"blob:sha256:{sha256}"}
        for settings in self.python_settings:
            modules = [*preload, self.driver_module] if "dynamic" in settings else preload
            if modules and "warm" not in settings:
                settings["preload"] = {"type": "STRING_ARRAY", "value": modules}
        for param, path in self.file_params:
            param["value"] = escape(
                entry_name(
                    path, root if is_below(path, root) else project_directory.of_step() or root
                )
            )
