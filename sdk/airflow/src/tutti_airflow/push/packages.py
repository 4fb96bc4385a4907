"""Gives a push and a check the Python packages that the tasks will have.

Tasks use the repository's lock, or the setting `interpreter`, or an image, or else the interpreter
that has run the push. In the first two cases, the command starts again with those packages, so that
it parses the files with the same Airflow and providers, and with no library that tasks lack.

Nodes can add packages that this machine cannot see, through `PYTHONPATH` or a queue's image. So files
that parse only with the user's own packages are accepted, with a warning.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import TextIO

import tutti
import tutti_airflow
from tutti._project.lock import LOCK_NAME, Lock, find_lock, uv_programs
from tutti._project.workspace import parse_toml
from tutti.errors import TuttiError
from tutti_airflow import environment
from tutti_airflow.errors import Rejected
from tutti_airflow.push.folder import Folder

# Set in the command that has started again.
_RESTARTED = "TUTTI_AIRFLOW_RESTARTED"
# Set if it has started again with the user's own packages. The value is the warning about that.
_FALLBACK = "TUTTI_AIRFLOW_FALLBACK"
_LACK_OF_PACKAGES = re.compile(
    r"No module named '[\w.]+'|cannot import name '\w+'|Airflow \S+ with Task SDK \S+ is not tested"
)


def lock_of(folder: Folder) -> Lock | None:
    """Returns the lock whose packages nodes install, if there is one."""
    if "interpreter" in folder.settings or folder.runs_in_place:
        return None
    lock = find_lock(str(folder.home), None, None)
    return lock if lock and b'"apache-airflow-core"' in lock.content else None


def warnings_about_outer_lock(folder: Folder) -> list[str]:
    """For a folder without a lock: names a lock with Airflow in the directory above the repository."""
    outer = folder.home.parent / "uv.lock"
    if "interpreter" in folder.settings or folder.runs_in_place or folder.has_image:
        return []
    with contextlib.suppress(OSError):
        if outer.is_file() and b'"apache-airflow-core"' in outer.read_bytes():
            target = shlex.quote(f"{folder.home.name}/{LOCK_NAME}")
            return [
                f"tasks do not get the packages of {outer}, because it is outside {folder.home}. "
                f"To use them, run in {outer.parent}: uv export --no-emit-project --no-dev -o {target}"
            ]
    return []


def restart_with_task_packages(folder: Folder, output: TextIO) -> int | None:
    """Runs this command again with the packages of the tasks, and returns its exit code. Returns None
    if this process must continue: it has those packages, or they are not available on this machine.
    """
    if _RESTARTED in os.environ or folder.has_image:
        return None
    lock, own_version = lock_of(folder), _own_version()
    has_same_airflow = own_version is not None and (
        not lock or own_version in map(environment.minor, _airflow_versions(lock))
    )
    if lock and own_version and not has_same_airflow and folder.has_queue_packages:
        os.environ[_FALLBACK] = (
            f"{lock.source} has another Airflow than {sys.executable}, so tasks run only in queues whose image or "
            f"interpreter has Airflow {own_version}. For the others, push with the locked version"
        )
        return None
    python = _locked_python(folder, lock) if lock else folder.settings.get("interpreter")
    if python in (None, sys.executable) or not _has_airflow(python):
        return None
    done = _restart(python, {})
    lack = ", ".join(sorted(set(_LACK_OF_PACKAGES.findall(done.stdout + done.stderr))))
    if done.returncode and lack and has_same_airflow:
        warning = (
            f"the files fail with the packages of {lock.source if lock else python}: {lack}. Add what is missing there. "
            f"Otherwise tasks fail, unless their node or queue provides it. The files are parsed with {sys.executable}"
        )
        if (fallback := _restart(sys.executable, {_FALLBACK: warning})).returncode == 0:
            done = fallback
    output.write(done.stdout)
    sys.stderr.write(done.stderr)
    return done.returncode


def _restart(python: str, variables: dict[str, str]) -> subprocess.CompletedProcess[str]:
    with tutti_packages() as own:
        path = os.pathsep.join(filter(None, [own, os.environ.get("PYTHONPATH")]))
        return subprocess.run(
            [python, "-m", "tutti_airflow", *sys.argv[1:]],
            env=os.environ | variables | {"PYTHONPATH": path, _RESTARTED: "1"},
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
        )


def warnings_about_fallback() -> list[str]:
    return [os.environ[_FALLBACK]] if _FALLBACK in os.environ else []


def has_task_packages(folder: Folder) -> bool:
    """Whether this process has the packages of the tasks."""
    if _RESTARTED in os.environ:
        return _FALLBACK not in os.environ
    python = folder.settings.get("interpreter", sys.executable)
    return python == sys.executable and not folder.has_image and not lock_of(folder)


@contextlib.contextmanager
def tutti_packages() -> Iterator[str]:
    """Yields a directory with only Tutti's own packages, which tasks get from their bundle."""
    with tempfile.TemporaryDirectory() as directory:
        for package in (tutti, tutti_airflow):
            os.symlink(os.path.abspath(package.__path__[0]), Path(directory, package.__name__))
        yield directory


def _has_airflow(python: str) -> bool:
    probe = "import importlib.metadata as m; m.version('apache-airflow-core')"
    return bool(shutil.which(python)) and not (
        subprocess.run([python, "-I", "-c", probe], capture_output=True, check=False).returncode
    )


def _own_version() -> str | None:
    """Returns the minor version of this interpreter's Airflow, if it has a supported one."""
    try:
        return environment.tested_version()
    except Rejected:
        return None


def _airflow_versions(lock: Lock) -> list[str]:
    return [
        str(package.get("version"))
        for package in parse_toml(lock.content, lock.source).get("packages", ())
        if package.get("name") == "apache-airflow-core"
    ]


def _locked_python(folder: Folder, lock: Lock) -> str | None:
    """Returns an interpreter with the locked packages. If they cannot be installed here, the
    installed Airflow can stand in for a locked one of the same minor version.
    """
    content = parse_toml(lock.content, lock.source)
    text = lock.content.decode("utf-8-sig")
    versions = _airflow_versions(lock)
    subject = f"tasks get Airflow {' or '.join(versions)} from {lock.source}"
    minors = set(map(environment.minor, versions))
    if minors.isdisjoint(environment.TESTED_VERSIONS):
        raise Rejected(
            f"{subject}, but Tutti supports Airflow {', '.join(environment.TESTED_VERSIONS)}. Lock one of "
            f"those, as with: uv add 'apache-airflow=={max(environment.TESTED_VERSIONS)}.*'"
        )
    try:
        return _install(folder.home, text, content.get("requires-python", ""))
    except (TuttiError, OSError) as error:
        problem = f"{subject}, which cannot be installed on this machine: {error}"
    if _own_version() not in minors:
        raise Rejected(problem)
    print(f"warning: {problem}\nThe files are parsed with {sys.executable}", file=sys.stderr)
    return None


def _python_requests(required: str) -> list[str]:
    """The versions of Python to try, in a node's order: its own, and then the oldest that the lock
    allows. The locked packages may have no wheels for a newer one.
    """
    if not required:
        return [sys.executable]
    minors = [f"3.{sys.version_info.minor}", *re.findall(r"[>~]= *(3\.\d+)", required)]
    return [*(f"{required},=={minor}.*" for minor in minors), required]


def _install(root: Path, lock: str, required_python: str) -> str:
    """Updates the Python environment that the user's cache has for this repository."""
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    key = hashlib.sha256(os.fsencode(f"{root} {required_python}")).hexdigest()[:16]
    python = cache / "tutti/airflow" / key / "bin/python"
    if not python.exists():
        print(f"Installing the locked packages into {python.parents[1]}", file=sys.stderr)
        *preferred, last = _python_requests(required_python)
        create = ("venv", "--no-project", "--allow-existing", "--python")
        for request in preferred:
            with contextlib.suppress(TuttiError):
                _uv(*create, request, python.parents[1])
                break
        else:
            _uv(*create, last, python.parents[1])
    with tempfile.TemporaryDirectory() as directory:
        # The paths of local packages are relative to the lock.
        (file := Path(directory, LOCK_NAME)).write_text(
            re.sub(r'\bpath = "(?!/)', lambda _: f'path = "{root}/', lock), encoding="utf-8"
        )
        _uv("pip", "sync", "--python", python, file)
    if not _has_airflow(str(python)):
        raise TuttiError("the lock has no Airflow for this system")
    return str(python)


def _uv(*arguments: str | Path) -> None:
    if not (programs := uv_programs()):
        raise TuttiError("uv is not installed; see https://docs.astral.sh/uv/")
    for uv in programs:  # The user's own may be too old.
        done = subprocess.run(
            [uv, "--quiet", *arguments], stdin=subprocess.DEVNULL, capture_output=True, check=False
        )
        if done.returncode == 0:
            return
    raise TuttiError(done.stderr.decode(errors="replace").strip())
