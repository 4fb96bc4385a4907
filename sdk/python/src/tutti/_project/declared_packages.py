"""Installs the packages that a workflow declares and the user's Python lacks, for steps in place.

They go into a directory of the user's cache, which precedes the installed packages on the import
path, so the user's Python environment does not change. A script's inline metadata also decides the
versions, as with `uv run`. A project's files replace no package that the user has installed.
"""

from __future__ import annotations

import functools
import hashlib
import importlib.metadata
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable

from tutti._project.layout import find_root
from tutti._project.lock import (
    LOCK_NAME,
    OWN_PACKAGES,
    Lock,
    find_lock,
    script_metadata,
    uv_programs,
)
from tutti._project.requirements import declared_requirements, resolve_without
from tutti._project.text_files import read_text
from tutti._project.workspace import normalized, parse_toml
from tutti.errors import TuttiError

_NAME = re.compile(r"\s*([A-Za-z\d][\w.-]*)\s*(?=$|[][(<>=!~;@#\\ ])")
_NAME_IN_LOCATION = re.compile(r"#egg=([\w.-]+)|(?:^|/)([\w.]+)-[^/]+\.whl\b")
_LOCKED = re.compile(r'(?m)^name = "([^"]+)"\n(?:version = "([^"]+)"\n)?(marker = )?')


def _installed_version(name: str) -> str | None:
    try:
        return importlib.metadata.version(name)
    except importlib.metadata.PackageNotFoundError:
        return None


def _by_name(requirements: Iterable[str]) -> dict[str, str]:
    return {
        name: requirement
        for requirement in requirements
        if not requirement.lstrip().startswith("#")
        and (found := _NAME_IN_LOCATION.search(requirement) or _NAME.match(requirement))
        and (name := normalized(found[1] or found[2]))
        not in (*OWN_PACKAGES, *sys.stdlib_module_names)
    }


def _uv_install(directory: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    if not (programs := uv_programs()):
        raise TuttiError("uv is not installed; see https://docs.astral.sh/uv/")
    for uv in programs:  # The user's own may be too old.
        done = subprocess.run(
            [uv, "pip", "install", "--no-deps", "--python", sys.executable, *arguments],
            cwd=directory,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
        )
        if done.returncode == 0:
            break
    return done


def _install(lock: Lock, root: str, target: str, replaces: bool) -> None:
    """Installs the lock's packages that are missing, or with `replaces` also have another version."""
    header, *entries = re.split(r"(?m)^(?=\[\[packages\]\])", lock.content.decode("utf-8-sig"))
    needed = [
        entry
        for entry in entries
        if (found := _LOCKED.search(entry))
        and ((own := _installed_version(found[1])) is None or (replaces and own != found[2]))
    ]
    text = re.sub(
        r'\bpath = "([^"]+)"',
        lambda path: f"path = {json.dumps(os.path.join(root, path[1]), ensure_ascii=False)}",
        "".join([re.sub(r"(?m)^requires-python.*\n", "", header), *needed]),
    )
    os.makedirs(packages := os.path.join(target, "site-packages"))
    pathlib.Path(target, LOCK_NAME).write_text(text, encoding="utf-8")
    if needed:
        done = _uv_install(root, "--target", packages, "-r", os.path.join(target, LOCK_NAME))
        if done.returncode != 0:
            raise TuttiError(f"uv cannot install {lock.source}:\n{done.stderr.strip()}")


def _cached(declaration: str, root: str, lock: Callable[[], Lock | None], replaces: bool) -> str:
    """The directory with the packages. It depends on what is declared, and on what is installed."""
    installed = [
        sorted(name for name in os.listdir(entry) if name.endswith("-info"))
        for entry in map(str, sys.path)
        if entry.endswith("-packages") and os.path.isdir(entry)
    ]
    key = json.dumps([declaration, root, sys.executable, sys.version, installed]).encode()
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    directory = pathlib.Path(cache, "tutti", "packages", hashlib.sha256(key).hexdigest()[:32])
    if not directory.is_dir():
        if not (resolved := lock()):
            return ""
        print(f"Installing what your Python lacks of {resolved.source}", file=sys.stderr)
        directory.parent.mkdir(parents=True, exist_ok=True)
        partial = tempfile.mkdtemp(dir=directory.parent)
        try:
            _install(resolved, root, partial, replaces)
            os.rename(partial, directory)
        except OSError:
            if not directory.is_dir():  # Otherwise another push was faster.
                raise
        finally:
            shutil.rmtree(partial, ignore_errors=True)
    return str(directory / "site-packages")


def _is_satisfied(requirements: dict[str, str], root: str) -> bool:
    if all(
        _installed_version(name) and normalized(requirement) == name
        for name, requirement in requirements.items()
    ):
        return True
    # uv compares versions and evaluates markers. Its dry run lists what it would add.
    done = _uv_install(
        root, "--dry-run", "--offline", "--break-system-packages", "--", *requirements.values()
    )
    return done.returncode == 0 and "\n + " not in done.stderr


def _for_script(root: str, path: str, metadata: str) -> str:
    table = parse_toml("\n".join(line[2:] for line in metadata.splitlines()[1:-1]), path)
    if _is_satisfied(_by_name(map(str, table.get("dependencies", ()))), root):
        return ""
    locked = read_text(f"{path}.lock") if os.path.isfile(f"{path}.lock") else ""
    return _cached(metadata + locked, root, lambda: find_lock(root, path, None), replaces=True)


def _for_project(root: str) -> str:
    if os.path.isfile(path := os.path.join(root, LOCK_NAME)):
        text = pathlib.Path(path).read_text("utf-8-sig", "replace")
        names = _by_name(name for name, _, marker in _LOCKED.findall(text) if not marker)
    else:
        text = "\n".join(declared_requirements(root))
        names = _by_name(text.splitlines())
    installed = [name for name in names if _installed_version(name)]
    if len(installed) == len(names):
        return ""
    if os.path.isfile(path := os.path.join(root, "uv.lock")):
        text += pathlib.Path(path).read_text("utf-8", "replace")
    return _cached(
        text,
        root,
        lambda: find_lock(root, None, None) or resolve_without(root, installed),
        replaces=False,
    )


@functools.cache
def declared_packages(path: str) -> str:
    """The directory with the missing packages of a workflow file, or "" if it needs none."""
    root = find_root(path)
    if (metadata := script_metadata(path)) is not None:
        return _for_script(root, path, metadata)
    try:
        return _for_project(root)
    except (OSError, TuttiError) as error:
        # A project also lists what this workflow does not need. If it does, its import fails.
        print(f"Steps have only the packages of your Python, because {error}", file=sys.stderr)
        return ""
