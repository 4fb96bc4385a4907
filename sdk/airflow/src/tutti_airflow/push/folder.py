"""The layout of a DAG folder, and its settings in `tutti-airflow.toml`.

A user may push one file, a subdirectory or the whole repository. All of these must lead to the same
DAG folder and repository, because those decide what imports and relative paths mean in a task.
`Folder.around` finds both by the directory name `dags` and by the settings file, whose setting
`dags` takes precedence.

`read_settings` rejects unknown names and wrong types, so that a typo is not ignored.
"""

from __future__ import annotations

import os
import re
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tutti._project.in_place import in_place_directory
from tutti._project.variables import checked_references, project_references
from tutti.errors import TuttiError
from tutti_airflow.environment import plugins_folder
from tutti_airflow.errors import Rejected

if sys.version_info >= (3, 11):  # noqa: UP036, RUF100
    import tomllib
else:
    import tomli as tomllib

SETTINGS_FILE = "tutti-airflow.toml"
STEP_SETTINGS = {
    "interpreter": str,
    "env": dict,
    "node_labels": dict,
    "job_memory_mb": int,
    "run_as": str,
    "sandbox": dict,
    "container": dict,
    "kubernetes": dict,
}
_SETTINGS = STEP_SETTINGS | {
    "dags": str,
    "home": str,
    "queues": dict,
    "preload": list,
    "platform_retries": int,
    "shared_state": bool,
    "airflow2": bool,
    "node_variables": list,
}
# The options for DAGs whose defaults have changed since Airflow 2.11.
AIRFLOW_2_DEFAULTS = {
    "AIRFLOW__CORE__DAG_IGNORE_FILE_SYNTAX": "regexp",
    "AIRFLOW__SCHEDULER__BATCH_ASSET_EVENTS": "true",
    "AIRFLOW__SCHEDULER__CATCHUP_BY_DEFAULT": "true",
    "AIRFLOW__SCHEDULER__CREATE_CRON_DATA_INTERVALS": "true",
    "AIRFLOW__SCHEDULER__CREATE_DELTA_DATA_INTERVALS": "true",
}
_TYPE_NAMES = {
    str: "a string",
    dict: "a table",
    int: "an integer",
    list: "an array",
    bool: "true or false",
}
_INSTALLED = re.compile(r"/(site|dist)-packages/")


@dataclass
class Folder:
    home: Path  # The repository: the root of the bundle, and `AIRFLOW_HOME` of the push.
    dags: Path
    # The entries of `env` that name a secret are in `secrets`, also for a queue.
    settings: dict[str, Any]

    @classmethod
    def around(cls, path: Path, files: list[str] | None = None) -> Folder:
        """Finds the folder that `path` belongs to. `path` is a DAG file, a DAG folder, a directory
        in one, or the directory above `dags`.

        The DAG folder is `path/dags`, or else the one directory named `dags` that the nested
        `files` are in, or else the nearest directory at or above `path` that has that name or a
        settings file.
        """
        if not path.exists():
            raise Rejected(f"{path} does not exist")
        start = path if path.is_dir() else path.parent
        if path.name != "dags" and (path / "dags").is_dir():
            dags = path / "dags"
        elif (
            files
            and path.name != "dags"
            and len(nested := {_dags_above(Path(file), path) for file in files} - {path}) == 1
        ):
            dags = nested.pop()
        else:
            dags = next(
                (
                    one
                    for one in (start, *start.parents)
                    if one.name == "dags" or (one / SETTINGS_FILE).exists()
                ),
                start,
            )
        home = dags.parent if dags.name == "dags" else dags
        found = next((one for one in (dags, *dags.parents) if (one / SETTINGS_FILE).exists()), None)
        settings = read_settings(found / SETTINGS_FILE) if found else {}
        if found and "dags" in settings:
            home, dags = found, Path(os.path.normpath(found / settings["dags"]))
            if home not in dags.parents or not dags.is_dir():
                raise Rejected(
                    f'{home / SETTINGS_FILE}: dags must name a directory below this file, such as "pipelines/dags"'
                )
            if not path.is_relative_to(dags) and not dags.is_relative_to(path):
                raise Rejected(
                    f"{path} is outside {dags}, the DAG folder that {home / SETTINGS_FILE} names"
                )
        # There is no settings file here. One further up counts only if it belongs to an outer DAG
        # folder.
        elif found not in (dags, home):
            if outer := next(
                (one for one in dags.parents if one.name == "dags" and found in (one, one.parent)),
                None,
            ):
                home, dags = outer.parent, outer  # A package in the DAG folder has the same name.
            else:
                settings = {}
        shared = {
            name: entry
            for name, entry in project_references(str(dags)).items()
            if name not in settings.get("env", ())
        }
        return cls(home, dags, settings | {"secrets": shared | settings.get("secrets", {})})

    def directories(self) -> list[Path]:
        """Returns the directories that have a meaning in Airflow: the DAG folder, and `plugins`,
        `include` and `config` if they exist beside it.
        """
        others = (
            []
            if self.home == self.dags
            else [self.plugins, self.home / "include", self.home / "config"]
        )
        return [self.dags, *filter(Path.is_dir, others)]

    @property
    def runs_in_place(self) -> bool:
        """Whether tasks run in `home` itself, with the user's packages and variables."""
        return bool(in_place_directory())

    @property
    def has_image(self) -> bool:
        """Whether tasks get their packages, and further files and variables, from an image."""
        return bool(self.settings.keys() & {"kubernetes", "container"})

    @property
    def has_queue_packages(self) -> bool:
        """Whether the tasks of some queue have an image or interpreter of their own."""
        return any(
            queue.keys() & {"kubernetes", "container", "interpreter"}
            for queue in self.settings.get("queues", {}).values()
        )

    @property
    def plugins(self) -> Path:
        return Path(plugins_folder(str(self.home), str(self.dags)))

    def is_own(self, path: str) -> bool:
        """Whether a file is the user's own code: inside the repository, but not in a Python
        environment there.
        """
        path, home, python = (
            os.path.normcase(one).replace(os.sep, "/") for one in (path, self.home, sys.base_prefix)
        )
        return (
            path.startswith(f"{home}/")
            and not _INSTALLED.search(path)
            and not path.startswith(f"{python}/lib")
        )

    def options_with_own_code(self) -> list[str]:
        """Returns the Airflow options in `env` that name code of this folder, such as an XCom
        backend. Airflow imports such a class while it is itself imported, so it cannot be preloaded
        without the folder.
        """
        modules = {
            entry.stem
            for directory in (self.home, *self.directories())
            for entry in directory.iterdir()
        }
        return [
            name
            for name, value in self.settings.get("env", {}).items()
            if name.startswith("AIRFLOW__")
            and "." in value
            and value.partition(".")[0] in modules - {"airflow"}
        ]


def _dags_above(file: Path, root: Path) -> Path:
    """Returns the outermost directory named `dags` between `root` and the file, or else `root`."""
    return next(
        (one for one in reversed(file.parents) if one.name == "dags" and one.is_relative_to(root)),
        root,
    )


def _check(table: Any, types: dict[str, type], where: str) -> None:
    if not isinstance(table, dict):
        raise Rejected(f"{where.removesuffix('.')} must be a table")
    for name, value in table.items():
        if name not in types:
            raise Rejected(
                f"{where}{name} is not a setting; expected one of {', '.join(sorted(types))}"
            )
        if type(table[name]) is not types[name]:
            raise Rejected(f"{where}{name} must be {_TYPE_NAMES[types[name]]}")
        if name in ("env", "node_labels", "preload", "node_variables"):
            items = (
                value
                if isinstance(value, list)
                else [
                    *value,
                    *(one for one in value.values() if name != "env" or type(one) is not dict),
                ]
            )
            if not all(isinstance(item, str) and "\0" not in item for item in items) or any(
                not key or "=" in key for key in value
            ):
                raise Rejected(f"{where}{name} must have valid names, and strings as its values")


def _separate_secrets(table: dict[str, Any], path: Path) -> None:
    """Moves the entries of `env` that are tables, and so refer to secrets, to `secrets`."""
    variables = table.get("env", {})
    try:
        table["secrets"] = checked_references(
            {
                name: variables.pop(name)
                for name in list(variables)
                if type(variables[name]) is dict
            },
            str(path),
        )
    except TuttiError as error:
        raise Rejected(str(error)) from None
    for name, entry in table["secrets"].items():
        if not all(isinstance(value, (str, bool)) for value in entry.values()):
            raise Rejected(f"{path}: the values in env.{name} must be strings, true or false")


def read_settings(path: Path) -> dict[str, Any]:
    try:
        settings = tomllib.loads(path.read_text(encoding="utf-8-sig"))
    except (OSError, ValueError, RecursionError) as error:
        raise Rejected(f"cannot read {path}: {error}") from None
    _check(settings, _SETTINGS, f"{path}: ")
    for name, queue in settings.get("queues", {}).items():
        _check(queue, STEP_SETTINGS, f"{path}: queues.{name}.")
        _separate_secrets(queue, path)
    _separate_secrets(settings, path)
    if settings.get("airflow2"):
        settings["env"] = AIRFLOW_2_DEFAULTS | settings.get("env", {})
    if "home" in settings and not (
        settings["home"].startswith("/")
        and settings["home"].strip("/")
        and settings["home"].isprintable()
    ):
        raise Rejected(
            f'{path}: home must be the absolute path of a directory on the nodes, such as "/srv/airflow"'
        )
    return dict(settings)
