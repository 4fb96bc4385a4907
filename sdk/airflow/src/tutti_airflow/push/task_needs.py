"""Turns what the code of a DAG's tasks uses into warnings about what those tasks will not find.

`inspect` runs in the check's second parse (`rehearsal`), where the modules, the environment variables
and the files are those of a task. `inspect_variables` runs in the first parse, which a push has too,
and which sees the user's shell. The code may never reach a use, so nothing here rejects a DAG.
"""

from __future__ import annotations

import contextlib
import functools
import importlib.util
import os
from typing import Any

from tutti_airflow.model import Findings, Use
from tutti_airflow.push.folder import SETTINGS_FILE, Folder
from tutti_airflow.push.parse_values import CONNECTION, VARIABLE, ParseValues
from tutti_airflow.push.task_environment import TaskEnvironment

_SET_AIRFLOW_2 = f"Set airflow2 = true in {SETTINGS_FILE}"
# What follows the place of a use, by its kind.
_MESSAGES = {
    "removed_key": "uses {name}, which Airflow 3 has removed. " + _SET_AIRFLOW_2,
    "date_key": "uses {name}, which a run that assets start does not have in Airflow 3. "
    + _SET_AIRFLOW_2,
    "pull_from_any": "calls xcom_pull without {name}, which in Airflow 3 does not search all XComs. "
    + _SET_AIRFLOW_2,
    "database": "uses {name}, but tasks cannot query Airflow's database. Use the task's context",
    "module": "imports {name}, which is not installed or packed",
    "environment": "reads the environment variable {name}, which tasks do not get. "
    f"Set it under [env] in {SETTINGS_FILE}",
    "home": 'names a path in {name}. Create that directory on the nodes, and set home = "{name}" in '
    + SETTINGS_FILE,
    VARIABLE: 'reads the Variable "{name}", which is not stored. Use tutti airflow load --variables',
    CONNECTION: 'uses the connection "{name}", which is not stored. Use tutti airflow load --connections',
}
# Their hooks work without a connection.
_OPTIONAL_CONNECTIONS = ("aws_default", "kubernetes_default")


class TaskNeeds:
    def __init__(self, folder: Folder, values: ParseValues) -> None:
        self._folder, self._settings = folder, folder.settings
        self._is_stored = functools.cache(values.has)
        # The values of these are not known here.
        self._declared = {
            *self._settings["secrets"],
            *self._settings.get("node_variables", ()),
            *(
                name
                for queue in self._settings.get("queues", {}).values()
                for name in (*queue.get("env", ()), *queue["secrets"])
            ),
        }

    def inspect(self, dag: Any, findings: Findings) -> None:
        from tutti_airflow.internals.code_uses import uses_of

        try:
            uses = list(dict.fromkeys(uses_of(dag, self._folder.is_own)))
        except Exception as error:  # The objects are the user's, and the DAG may run all the same.
            findings.warnings.append(f"cannot check what the code of the tasks uses: {error!r}")
            return
        written = {use.name for use in uses if use.kind == "variable_write"}
        named = set()
        for use in uses:
            # Each use of Airflow 2's interface needs an edit, but one remedy serves all others.
            subject = use if "airflow2" in _MESSAGES.get(use.kind, "") else (use.kind, use.name)
            if subject not in named and self._is_missing(use, written):
                named.add(subject)
                findings.warnings.append(f"{use.place} {_MESSAGES[use.kind].format(name=use.name)}")

    def inspect_variables(self, variables: TaskEnvironment, dag: Any, findings: Findings) -> None:
        """Warns of the variables that the tasks read, and that only the user's shell or `.env` sets.
        With a default, such a task would succeed with another value than the user expects.
        """
        from tutti_airflow.internals.code_uses import uses_of

        uses: dict[str, Use] = {}
        with contextlib.suppress(Exception):  # `inspect` reports it.
            for use in uses_of(dag, self._folder.is_own):
                if use.kind.endswith("environment") and use.name not in self._declared:
                    uses.setdefault(use.name, use)
        for name in variables.only_local(uses):
            place = uses[name].place.removeprefix(f"{self._folder.home}/")
            findings.warnings.append(f"{place} {_MESSAGES['environment'].format(name=name)}")
        findings.optional_variables += [
            name for name, use in uses.items() if use.kind == "optional_environment"
        ]

    def _is_missing(self, use: Use, written_variables: set[str]) -> bool:
        if use.kind in ("removed_key", "date_key", "pull_from_any"):
            return not self._settings.get("airflow2")
        if use.kind == "module":
            return not _is_importable(use.name)
        if use.kind == "environment":
            return use.name not in os.environ and use.name not in self._declared
        if use.kind == "home":
            return (
                not self._folder.has_image
                and self._settings.get("home", "").rstrip("/") != use.name
            )
        if use.kind == VARIABLE:
            return use.name not in written_variables and not self._is_provided(use, "AIRFLOW_VAR_")
        if use.kind == CONNECTION:
            return use.name not in _OPTIONAL_CONNECTIONS and not self._is_provided(
                use, "AIRFLOW_CONN_"
            )
        return use.kind == "database"

    def _is_provided(self, use: Use, prefix: str) -> bool:
        variables = {*os.environ, *self._declared}
        return (
            prefix + use.name.upper() in variables
            or any(name.endswith(("SECRETS__BACKEND", "SECRETS_BACKEND")) for name in variables)
            or self._is_stored(use.kind, use.name)
        )


def _is_importable(module: str) -> bool:
    """Looking for a submodule imports its package, which is done only for Airflow's."""
    try:
        return bool(
            importlib.util.find_spec(
                module if module.startswith("airflow.") else module.partition(".")[0]
            )
        )
    except ImportError:
        return False
    except ValueError:  # It is loaded, but has no spec.
        return True
