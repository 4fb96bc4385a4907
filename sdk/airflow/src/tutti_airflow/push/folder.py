"""The layout of a DAG folder, and its settings in `tutti-airflow.toml`."""

from __future__ import annotations

import os
import re
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tutti_airflow.errors import Rejected

if sys.version_info >= (3, 11):  # noqa: UP036, RUF100
    import tomllib
else:
    import tomli as tomllib

SETTINGS_FILE = "tutti-airflow.toml"
STEP_SETTINGS = {"interpreter": str, "env": dict, "node_labels": dict, "job_memory_mb": int, "run_as": str, "sandbox": dict, "container": dict,
                 "kubernetes": dict}
_SETTINGS = STEP_SETTINGS | {"queues": dict, "preload": list, "platform_retries": int, "shared_state": bool}
_TYPE_NAMES = {str: "a string", dict: "a table", int: "an integer", list: "an array", bool: "true or false"}
# Tutti replaces these options, or the components that read them.
_WITHOUT_EFFECT = re.compile(r"AIRFLOW_(HOME|CONFIG|_(DATABASE|CELERY|KUBERNETES_EXECUTOR)__.*|_LOGGING__(REMOTE_LOGGING|BASE_LOG_FOLDER)"
                             r"|_CORE__(DAGS_FOLDER|PLUGINS_FOLDER|EXECUTOR|PARALLELISM|DEFAULT_POOL_TASK_SLOT_COUNT))")
_BESIDE_DAGS = ("plugins", "include", "config")


@dataclass
class Folder:
    home: Path  # Becomes the root of the bundle, and `AIRFLOW_HOME`.
    dags: Path
    settings: dict[str, Any]

    @classmethod
    def around(cls, path: Path, files: list[str] | None = None) -> Folder:
        """`path` is a DAG file, a DAG folder, a directory in one, or the directory above `dags`."""
        if not path.exists():
            raise Rejected(f"{path} does not exist")
        start = path if path.is_dir() else path.parent
        if path.name != "dags" and (path / "dags").is_dir():
            dags = path / "dags"
        elif files and path.name != "dags" and len(nested := {_dags_above(Path(file), path) for file in files} - {path}) == 1:
            dags = nested.pop()
        else:
            dags = next((one for one in (start, *start.parents) if one.name == "dags" or (one / SETTINGS_FILE).exists()), start)
        home = dags.parent if dags.name == "dags" else dags
        found = next((one / SETTINGS_FILE for one in (dags, home) if (one / SETTINGS_FILE).exists()), None)
        return cls(home, dags, read_settings(found) if found else {})

    def directories(self) -> list[Path]:
        """Those that tasks get."""
        return [self.dags, *(self.home / name for name in _BESIDE_DAGS if self.home != self.dags and (self.home / name).is_dir())]

    def options_with_own_code(self) -> list[str]:
        """Airflow imports a class such as its XCom backend while it is itself imported."""
        modules = {entry.stem for directory in (self.home, *self.directories()) for entry in directory.iterdir()}
        return [name for name, value in self.settings.get("env", {}).items()
                if name.startswith("AIRFLOW__") and "." in value and value.partition(".")[0] in modules - {"airflow"}]

    def apply_environment(self) -> list[str]:
        """Gives this process the Airflow settings that tasks will have, and returns warnings about the others."""
        own = self.settings.get("env", {})
        unused = sorted(name for name in os.environ if name.startswith(("AIRFLOW__", "AIRFLOW_VAR_", "AIRFLOW_CONN_")) and name not in own)
        for name in unused:
            del os.environ[name]
        home = Path(os.environ.get("AIRFLOW_HOME") or "~/airflow").expanduser()
        files = {self.home / "airflow.cfg", Path(os.environ.get("AIRFLOW_CONFIG") or home / "airflow.cfg")}
        unused += sorted(str(file) for file in files if file.is_file())
        os.environ.update(own)
        warnings = [f"{name} in {SETTINGS_FILE} has no effect on Tutti" for name in own if _WITHOUT_EFFECT.fullmatch(name)]
        remedy = f"Put the settings that DAGs need under [env] in {SETTINGS_FILE}, and store Variables and connections with tutti airflow load"
        return [f"not applied: {', '.join(unused)}. {remedy}", *warnings] if unused else warnings


def _dags_above(file: Path, root: Path) -> Path:
    return next((one for one in reversed(file.parents) if one.name == "dags" and one.is_relative_to(root)), root)


def _check(table: Any, types: dict[str, type], where: str) -> None:
    if not isinstance(table, dict):
        raise Rejected(f"{where.removesuffix('.')} must be a table")
    for name, value in table.items():
        if name not in types:
            raise Rejected(f"{where}{name} is not a setting; expected one of {', '.join(sorted(types))}")
        if type(table[name]) is not types[name]:
            raise Rejected(f"{where}{name} must be {_TYPE_NAMES[types[name]]}")
        if name in ("env", "node_labels", "preload"):
            items = value if isinstance(value, list) else [*value, *value.values()]
            if not all(isinstance(item, str) and "\0" not in item for item in items) or any(not key or "=" in key for key in value):
                raise Rejected(f"{where}{name} must have valid names, and strings as its values")


def read_settings(path: Path) -> dict[str, Any]:
    try:
        settings = tomllib.loads(path.read_text(encoding="utf-8-sig"))
    except (OSError, ValueError, RecursionError) as error:
        raise Rejected(f"cannot read {path}: {error}") from None
    _check(settings, _SETTINGS, f"{path}: ")
    for name, queue in settings.get("queues", {}).items():
        _check(queue, STEP_SETTINGS, f"{path}: queues.{name}.")
    return dict(settings)
