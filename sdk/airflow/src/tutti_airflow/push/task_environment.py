"""Gives a push the environment variables that tasks will have, and reports the differences that
remain.

A DAG file is parsed at the push and again in each task, and must give the same DAG both times. The
user's shell has variables that nodes lack. So Airflow's own variables are removed from this
process, and those of `[env]` are set. Any other variable that a file reads and only the push has
gets a warning. In place, tasks do get the shell's variables and those of `.env`.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable
from pathlib import Path

from tutti._project.env_file import parse_env_file
from tutti._project.in_place import in_place_directory, load_env_file
from tutti._project.text_files import read_text
from tutti._project.variables import reason_to_skip
from tutti.errors import TuttiError
from tutti_airflow.push.folder import SETTINGS_FILE, Folder

# Tutti replaces these options, or the components that read them.
_WITHOUT_EFFECT = re.compile(
    r"AIRFLOW_(HOME|CONFIG|_(DATABASE|CELERY|KUBERNETES_EXECUTOR)__.*|_LOGGING__(REMOTE_LOGGING|BASE_LOG_FOLDER)"
    r"|_CORE__(DAGS_FOLDER|PLUGINS_FOLDER|EXECUTOR|PARALLELISM|DEFAULT_POOL_TASK_SLOT_COUNT))"
)
_OF_THE_PROCESS = ("LANG", "PWD", "TMPDIR", "AIRFLOW_UID", "AIRFLOW_GID", "AIRFLOW_PROJ_DIR")
# The entries of a `.env` for Docker Compose that set up Airflow's containers and servers. Airflow
# ignores an option without a section, which is the last pattern.
_OF_THE_INSTALLATION = re.compile(
    r"_AIRFLOW_\w+|_PIP_ADDITIONAL_REQUIREMENTS|AIRFLOW_IMAGE_NAME|COMPOSE_\w+"
    r"|AIRFLOW__(WEBSERVER|API|API_AUTH|FAB|DAG_PROCESSOR)__\w+|AIRFLOW__SCHEDULER__ENABLE_HEALTH_CHECK"
    r"|AIRFLOW__CORE__(LOAD_EXAMPLES|TEST_CONNECTION|AUTH_MANAGER|FERNET_KEY|EXECUTION_API_SERVER_URL)"
    r"|AIRFLOW__(?!.*__)\w+"
)
# See `base_env` in actors/executors/process/process_runner.hpp, and `steps.py`.
_OF_EVERY_STEP = {
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "LANG": "C.UTF-8",
    "TZ": "UTC",
    "PYTHONHASHSEED": "0",
}


class TaskEnvironment:
    def __init__(self, folder: Folder) -> None:
        """Changes the variables of this process."""
        own, self._secrets = folder.settings.get("env", {}), folder.settings["secrets"]
        self._declared = {*own, *self._secrets, *folder.settings.get("node_variables", ())}
        self.warnings: list[str] = []
        if folder.runs_in_place:
            load_env_file(in_place_directory())
            self._declared.update(os.environ)
        self._drop_airflow_settings(folder)
        self.warnings += [
            f"{name} in {SETTINGS_FILE} has no effect on Tutti"
            for name in own
            if _WITHOUT_EFFECT.fullmatch(name)
        ]
        local = self._read_env_file(folder.home / ".env") | dict(os.environ)
        self._local = set(local)
        os.environ.update(
            {
                name: value
                for name, value in local.items()
                if name in self._secrets and "\0" not in value
            }
            | own
        )
        self._shell = dict(os.environ)

    def of_tasks(self) -> dict[str, str]:
        """Returns the variables of a task, as far as their values are known here."""
        declared = {name: os.environ[name] for name in self._declared if name in os.environ}
        return _OF_EVERY_STEP | declared

    def only_of_shell(self) -> dict[str, str]:
        """Returns the variables of the user's shell that tasks lack, or have with another value."""
        return dict(self._shell.items() - self.of_tasks().items())

    def undeclared(self, names: Iterable[str]) -> list[str]:
        """Returns the names that `[env]` does not set, without those that tasks do not need."""
        return sorted(
            name
            for name in set(names) - self._declared
            if not (
                reason_to_skip(name)
                or _WITHOUT_EFFECT.fullmatch(name)
                or name in _OF_THE_PROCESS
                or name.startswith("AIRFLOW_CTX_")  # Airflow sets these for each task.
            )
        )

    def only_local(self, names: Iterable[str]) -> list[str]:
        """Returns the names that the user's shell or `.env` sets, but that tasks will lack."""
        return [name for name in self.undeclared(names) if name in self._local]

    def warnings_about(self, read: set[str]) -> list[str]:
        problems = {
            f"which tasks do not get from your shell or .env. Set each under [env] in {SETTINGS_FILE}": self.only_local(
                read
            ),
            "which only tasks get, from secrets. If the graph or the schedule depends on one, also set it for the push": sorted(
                read.intersection(self._secrets) - self._local
            ),
        }
        return [
            f"the file reads {', '.join(names)}, {problem}"
            for problem, names in problems.items()
            if names
        ]

    def _drop_airflow_settings(self, folder: Folder) -> None:
        unused = sorted(
            name
            for name in os.environ.keys() - self._declared
            if name.startswith(("AIRFLOW__", "AIRFLOW_VAR_", "AIRFLOW_CONN_"))
        )
        for name in unused:
            del os.environ[name]
        home = Path(os.environ.get("AIRFLOW_HOME") or "~/airflow").expanduser()
        files = {
            folder.home / "airflow.cfg",
            Path(os.environ.get("AIRFLOW_CONFIG") or home / "airflow.cfg"),
        }
        if unused := unused + sorted(str(file) for file in files if file.is_file()):
            self.warnings.append(
                f"not applied: {', '.join(unused)}. Put the settings that DAGs need under [env] in {SETTINGS_FILE}, and "
                "store Variables and connections with tutti airflow load"
            )

    def _read_env_file(self, file: Path) -> dict[str, str]:
        """Reads `.env`, and warns of its undeclared variables. Astronomer's CLI gives them to all
        tasks, but Tutti does not.
        """
        try:
            values = (
                parse_env_file(read_text(str(file)), str(file), os.environ)
                if file.is_file()
                else {}
            )
        except (TuttiError, OSError) as error:
            self.warnings.append(f"{error}. Tasks do not get the variables of this file")
            return {}
        if names := self.undeclared(
            name for name in values if not _OF_THE_INSTALLATION.fullmatch(name)
        ):
            self.warnings.append(
                f"tasks do not get {', '.join(names)} from .env. Run `tutti secret import {shlex.quote(str(file))}`, and push again"
            )
        return values
