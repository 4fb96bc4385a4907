"""Decides whether a step imports the workflow's module before it runs.

A plain call runs after the top-level code of that module, which can configure other modules, as in
`settings.BUCKET = "prod"`. A step that imports only its own module would silently use the default.
So each step imports the workflow's module too, unless the option `import_in_steps` is False, as for
top-level code with effects that must not repeat. `missed_state` warns about the state that no
import can reproduce.
"""

from __future__ import annotations

import ast
import functools
import logging
import pathlib
import re
import sys
from typing import Any

from tutti._api.workflow import DeclaredWorkflow
from tutti._cache.statements import Statement, split_module
from tutti._project.imports import imported_names
from tutti._project.layout import find_root
from tutti._trace.accesses import Access, accesses_of, reads_of_changes
from tutti._trace.ownership import is_importable
from tutti._trace.script import can_import_again, import_changes, script_changes, user_file_of
from tutti._trace.source import source_of
from tutti._values.names import module_of_file

_VARYING_CALL = re.compile(r"(.*\.)?(now|utcnow|uuid[14]|mkdtemp|TemporaryDirectory)$")


def _import_effects(module: str) -> dict[str, list[Statement]]:
    """For each of the user's modules that the import runs, the statements that may do more than define a name."""
    effects: dict[str, list[Statement]] = {}
    names = [module]
    for name in names:
        names += [name.rpartition(".")[0]] if "." in name else []
        if name in effects or not (path := user_file_of(name)):
            continue
        try:
            statements = split_module(pathlib.Path(path).read_bytes())
        except (SyntaxError, ValueError, RecursionError):
            # The file has been edited since its import.
            continue
        effects[name] = [
            statement
            for statement in statements
            if not statement.name and not isinstance(statement.node, ast.ImportFrom)
        ]
        names += [
            imported
            for statement in statements
            if isinstance(statement.node, (ast.Import, ast.ImportFrom))
            for imported in imported_names(statement.node, sys.modules[name].__package__ or "")
        ]
    return effects


def _varying_globals(module: str) -> set[str]:
    """Returns the globals that get another value in each import, such as a timestamp or a UUID."""
    found: set[str] = set()
    for statement in source_of(user_file_of(module)).statements:
        parts = (
            list(ast.walk(statement)) if isinstance(statement, (ast.Assign, ast.AnnAssign)) else []
        )
        if not any(isinstance(part, ast.Lambda) for part in parts) and any(
            _VARYING_CALL.match(ast.unparse(part.func))
            if isinstance(part, ast.Call)
            else getattr(part, "id", "") in found
            for part in parts
        ):
            found |= {
                part.id
                for part in parts
                if isinstance(part, ast.Name) and isinstance(part.ctx, ast.Store)
            }
    return found


class EntryModule:
    """The module that creates the workflow, and the decision whether a step imports it.

    `module` is its name in this process, and `name` is its name in a step. Both are empty if steps
    cannot import it. `is_imported` is False if the workflow has turned the import off.
    """

    def __init__(self, module: str, is_imported: bool) -> None:
        self.module = module
        self.is_imported = is_imported
        self.name = module_of_file(user_file_of(module))[1] if module == "__main__" else module
        self.plan = functools.lru_cache(self._plan)
        self._effects = functools.cache(_import_effects)
        self._changes = functools.cache(import_changes)
        self._varying = functools.cache(_varying_globals)
        self.missed_state = functools.lru_cache(self._missed_state)

    @classmethod
    def of(cls, workflow: DeclaredWorkflow) -> EntryModule:
        own, creator = workflow.function.__module__, workflow._created_in
        is_imported = workflow.settings.get("import_in_steps", True)
        # Unlike a test runner, the caller of a factory imports the factory, and is in its project.
        if (
            creator != own
            and can_import_again(creator)
            and own in _import_effects(creator)
            and find_root(user_file_of(creator)) == find_root(user_file_of(own))
        ):
            return cls(creator, is_imported)
        return cls(own if can_import_again(own) else "", is_imported)

    def _plan(self, function: Any, own_module: str) -> dict[str, Any]:
        """Returns the entries for a step's plan that make it import the module, or {} if it does
        not.

        The step imports `own_module` in any case. "configured" names a global that the step reads
        and that the import changes.
        """
        if not self.is_imported or not (missed := self.missed_modules(self.module, own_module)):
            return {}
        reads = self.changed_reads(function, missed) if function else []
        return {
            "imports": [self.name],
            **({"configured": min(read.name for read, _ in reads)} if reads else {}),
        }

    def _missed_state(self, function: Any, is_driver: bool) -> set[str]:
        """Warnings about the globals that the function reads, and that its own import of their modules does not reproduce.

        The driver of a dynamic workflow may read a value such as a timestamp and pass it on. Each
        step that it calls is checked separately.
        """
        varying = {
            (id(vars(sys.modules[module])), name)
            for module in self._effects(self.module)
            for name in self._varying(module)
        }
        read = {
            slot[1]
            for access in (accesses_of(function) if varying and not is_driver else ())
            for slot in varying.intersection(access.slots)
            if not isinstance(access.value, logging.Logger)
        }
        changes = (
            script_changes("__main__" if self.module == "__main__" else function.__module__)
            if is_importable(function)
            else []
        )
        return {
            f"each step imports its module again, and gets another value of {name}. Compute it in one step, and pass it as an argument"
            for name in read
        } | {
            f"the script that has pushed the workflow changes {read.name}, which steps do not see. Pass the value "
            "as an argument of the workflow"
            for read, _ in reads_of_changes(function, changes)
        }

    def missed_modules(self, module: str, imported: str) -> list[str]:
        """Returns the modules with top-level effects that importing `module` runs, but `imported`
        does not.
        """
        if module == imported:
            return []
        return [
            name
            for name, effects in self._effects(module).items()
            if effects and name not in self._effects(imported)
        ]

    def changed_reads(self, function: Any, modules: list[str]) -> list[tuple[Access, str]]:
        """Returns the function's reads of what those modules change, each with the location of the
        change.
        """
        changes = [change for module in modules for change in self._changes(module)]
        return [(read, change.location) for read, change in reads_of_changes(function, changes)]
