"""The setting `home`: a lasting directory with the files of the newest push, and with those that
tasks have written.

DAGs that come from one machine often keep files in their repository between tasks and runs. A
bundle cannot provide that, so each task first installs its bundle in the home, under a lock. A file
that a task has changed is never replaced or deleted, and a run of an older version never undoes a
newer push. Modules are still loaded from the run's own bundle. Each environment and trial has a
separate home inside this one. Repositories that share a home get a warning (`home_owner`).
"""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import json
import os
import shutil
import stat
from collections.abc import Callable
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import Any

from tutti._files.changes import listed
from tutti._runtime.run_warnings import warn
from tutti.errors import TuttiError
from tutti_airflow.run.home_owner import Owner
from tutti_airflow.run.instance import Instance
from tutti_airflow.run.work_directory import files_in, is_isolated

# The record of what is installed. The tasks of other bundles read it, so only add fields. `version`
# and `time_ms` identify the newest installed bundle, `files` has the digest with which each file
# was installed, and `kept` the files that were not replaced because a task has changed them.
# `owner` is the repository of that bundle, which release 0.5.0 does not record.
_RECORD_FILE = ".tutti/installed.json"


def enter(setting: str, bundle: str, dag_files: dict[str, str], instance: Instance) -> str:
    """Installs the bundle in the home, changes to that directory, and returns its path."""
    home = Path(setting)
    try:
        if is_isolated(instance.params):  # A directory that is created there would not last.
            home.stat()
        for variable, directory in (("TUTTI_ENV", "environments"), ("TUTTI_TRIAL", "trials")):
            if name := os.environ.get(variable):
                home = home / ".tutti" / directory / name.replace("/", "%2F")
        push = Owner(instance.spec.prefix.removesuffix("."), dag_files)
        kept = install(
            home, Path(bundle), instance.params["bundle"], push, lambda: _deployed_ms(instance)
        )
        os.chdir(home)
    except (OSError, ValueError) as error:
        raise TuttiError(
            f"cannot use the home {setting}: {error}. Create the directory, and let the task's account write to it. "
            "A sandbox needs it in the server option sandbox-write, and a pod needs a volume"
        ) from None
    if kept:
        warn(
            "files_conflict",
            f"{home} keeps its own version of {listed(kept)}. To get the pushed version, delete the file there",
        )
    os.environ["PWD"] = str(home)
    _locate_modules(bundle, str(home))
    return str(home)


def install(
    home: Path, bundle: Path, version: str, push: Owner, deployed_ms: Callable[[], int]
) -> list[str]:
    """Brings the home up to this version, unless a newer one is installed. It replaces and deletes
    only files that are still as they were installed, and returns the pushed files that it kept for
    that reason. It warns if the home has the files of another repository.
    """
    if (record := _read_record(home))["version"] == version and not record["kept"]:
        return []
    time_ms = deployed_ms()
    (home / ".tutti").mkdir(parents=True, exist_ok=True)
    with open(home / ".tutti/lock", "ab") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        record = _read_record(home)
        owner = record["owner"] and Owner(record["owner"]["project"], record["owner"]["dags"])
        if owner and not owner.recognizes(
            push, record["files"], lambda name: _digest(bundle / name)
        ):
            warn("files_conflict", owner.warning_about_sharing(home))
            owner = None
        if record["version"] != version and time_ms < record["time_ms"]:
            return []
        if record["version"] == version:
            names = record["kept"]
        else:
            names = sorted(name for name, _ in files_in(str(bundle)))
            for name in record["files"].keys() - set(names):
                _remove(home / name, record["files"].pop(name))
        kept = [name for name in names if not _update(home, bundle, name, record["files"])]
        record.update(version=version, time_ms=max(time_ms, record["time_ms"]), kept=kept)
        record["owner"] = vars(owner.extended(push) if owner else push)
        _write_json(home / _RECORD_FILE, record)
    return kept


def _write_json(target: Path, value: object) -> None:
    with open(f"{target}.new", "w", encoding="utf-8") as file:
        json.dump(value, file)
        file.flush()
        os.fsync(file)
    os.replace(file.name, target)


def _read_record(home: Path) -> Any:
    """Without a usable record, all files count as those of tasks."""
    empty = {"version": "", "time_ms": 0, "files": {}, "kept": [], "owner": None}
    with contextlib.suppress(FileNotFoundError, ValueError, TypeError):
        # `rm -r *` leaves the record.
        if any(not name.startswith(".") for name in os.listdir(home)):
            return empty | json.loads((home / _RECORD_FILE).read_bytes())
    return empty


def _digest(file: Path) -> str:
    if not file.is_file():
        return ""
    digest = hashlib.sha256()
    with open(file, "rb") as content:
        while piece := content.read(1 << 20):
            digest.update(piece)
    return digest.hexdigest()


def _remove(file: Path, installed: str) -> None:
    if _digest(file) == installed:
        file.unlink()
        with contextlib.suppress(OSError):
            os.removedirs(file.parent)


def _update(home: Path, bundle: Path, name: str, installed: dict[str, str]) -> bool:
    """Installs one file. Returns False if both the push and a task have changed it."""
    source, target = bundle / name, home / name
    pushed, mode = _digest(source), source.stat().st_mode
    if not os.path.lexists(target) or (
        pushed != installed.get(name) and _digest(target) == installed.get(name)
    ):
        target.parent.mkdir(parents=True, exist_ok=True)
        # Other tasks are reading the file, and its directory may be another volume.
        os.replace(shutil.copyfile(source, target.with_name(".tutti-new")), target)
    elif pushed != installed.get(name) and pushed != _digest(target):
        return False
    if mode & ~target.stat().st_mode & stat.S_IXUSR:
        target.chmod(target.stat().st_mode | 0o111)
    installed[name] = pushed
    return True


def _deployed_ms(instance: Instance) -> int:
    """Returns when the run's version was deployed. For the active version that is its activation,
    so that a rollback counts as newer.
    """
    version = instance.server.call(
        "GET",
        "workflows",
        instance.workflow_id,
        "versions",
        instance.summary["workflow_version_id"],
    )
    return int(
        (version.get("is_active") and version.get("activate_time"))
        or version["metadata"]["create_time"]
    )


def _locate_modules(bundle: str, home: str) -> None:
    """Makes `__file__` of the bundle's modules lead into the home, while their code still comes
    from the run's own version. It patches the loader, because Airflow loads DAG files and plugins
    without a finder.
    """
    execute = SourceFileLoader.exec_module

    def execute_in_home(loader: SourceFileLoader, module: ModuleType) -> None:
        if (path := str(loader.path)).startswith(f"{bundle}/") and os.path.isfile(
            copy := home + path.removeprefix(bundle)
        ):
            module.__file__ = copy
        execute(loader, module)

    SourceFileLoader.exec_module = execute_in_home  # type: ignore[assignment, method-assign]
