"""Turns requirements.txt or pyproject.toml, and .python-version, into the lock that nodes install.

A *lock* is a pylock.toml with the exact version of each package. The requirements are resolved at
the push, so all nodes and all retries get the same versions. uv starts from the versions that are
installed here, which the author has tested. Lines that `pip freeze` writes but no node can install,
such as Windows packages and conda's build paths, are overridden.
"""

from __future__ import annotations

import functools
import importlib.metadata
import json
import os
import pathlib
import re
import sys
import tempfile
import urllib.parse
from collections.abc import Iterable

from tutti._project.archive import entry_name
from tutti._project.layout import repository_ancestors
from tutti._project.lock import LOCK_NAME, OWN_PACKAGES, Lock, run_uv
from tutti._project.project_file import has_project_file
from tutti._project.text_files import read_text
from tutti._project.workspace import find_workspace, normalized, project_table
from tutti.errors import TuttiError

REQUIREMENTS = "requirements.txt"
_MINOR_MIN = 10
# Steps run on Linux, but `pip freeze` lists the packages of a laptop without markers.
_LAPTOP_PACKAGES = (
    "pywin32",
    "pypiwin32",
    "pywinpty",
    "windows-curses",
    "twisted-iocpsupport",
    "pyobjc",
    "pyobjc-core",
)
# For a conda package, `pip freeze` lists the directory in which it was built.
_CONDA_BUILD = re.compile(r"^([\w.-]+) @ file://(\S+_\d{10,}/work)\b", re.MULTILINE)
_REQUIRES_PYTHON = re.compile(r"""^requires-python *= *["'](.*?)["'].*\n?""", re.MULTILINE)


def find_file(root: str, name: str) -> str | None:
    """Returns the path of a file of the project, such as requirements.txt, or None.

    If the root has no pyproject.toml or project file, it is only the directory of a workflow's
    file. The directories above it in the repository are then searched too.
    """
    directories = list(repository_ancestors(root))
    is_declared = os.path.exists(os.path.join(root, "pyproject.toml")) or has_project_file(root)
    searched = (
        directories
        if not is_declared and os.path.exists(os.path.join(directories[-1], ".git"))
        else [root]
    )
    return next(
        (path for directory in searched if os.path.isfile(path := os.path.join(directory, name))),
        None,
    )


def pinned_python(root: str) -> str | None:
    """The minor version in .python-version. pyenv also allows the name of an environment there, which pins nothing."""
    if not (path := find_file(root, ".python-version")):
        return None
    found = re.match(
        r"\s*(?:c?python[-@]?)?(\d)\.(\d+)", re.sub(r"#.*", "", read_text(path)), re.IGNORECASE
    )
    if found and (int(found[1]), int(found[2])) < (3, _MINOR_MIN):
        raise TuttiError(
            f"{path} selects Python {found[1]}.{found[2]}, but steps need 3.{_MINOR_MIN} or newer; change or remove that file"
        )
    return f"{found[1]}.{found[2]}" if found else None


def required_python(lock: Lock) -> str:
    found = _REQUIRES_PYTHON.search(lock.content.decode(errors="replace").partition("\n[")[0])
    return found[1] if found else ""


def _for_python(lock: Lock, version: str) -> Lock:
    """Returns the lock with `requires-python` narrowed to one minor version, such as "3.12"."""
    required = required_python(lock)
    oldest = re.search(r"[>~=]= *3\.(\d+)", required)
    if oldest and int(oldest[1]) > int(version.partition(".")[2]):
        raise TuttiError(
            f".python-version selects Python {version}, but {lock.source} requires {required}; change one of them"
        )
    bounds = [
        bound
        for bound in map(str.strip, required.split(","))
        if bound and not re.fullmatch(r">= *3\.\d+", bound)
    ]
    text = lock.content.decode("utf-8-sig")
    rest = _REQUIRES_PYTHON.sub("", text, count=1) if required else text
    return lock._replace(
        content=f'requires-python = "{", ".join(dict.fromkeys([*bounds, f"=={version}.*"]))}"\n{rest}'.encode()
    )


def _installed_versions() -> str:
    """Returns a lock with the packages that are installed here.

    uv keeps the versions of an existing lock where it can, so an open requirement gets the version
    that the author has tested.
    """
    found = {
        normalized(metadata["Name"] or ""): metadata["Version"] or ""
        for metadata in reversed(
            [package.metadata for package in importlib.metadata.distributions()]
        )
    }
    return 'lock-version = "1.0"\ncreated-by = "tutti"\n' + "".join(
        f'[[packages]]\nname = "{name}"\nversion = "{version}"\n'
        for name, version in found.items()
        if re.fullmatch(r"[a-z\d]+(-[a-z\d]+)* \d+(\.(post)?\d+)*", f"{name} {version}")
    )


def _overrides(path: str, skipped: Iterable[str]) -> str:
    """Returns uv's overrides for the requirements that no node can install.

    A package is excluded by a marker that is never true, because the option --excludes needs a
    recent uv. A conda package with a missing build directory is replaced by its bare name.
    """
    text = read_text(path) if os.path.basename(path) == REQUIREMENTS else ""
    standard = sorted(sys.stdlib_module_names.intersection(re.findall(r"(?m)^[a-z][\w.-]*", text)))
    built = [
        name
        for name, source in _CONDA_BUILD.findall(text)
        if not os.path.exists(urllib.parse.unquote(source))
    ]
    excluded = (*OWN_PACKAGES, *_LAPTOP_PACKAGES, *standard, *skipped)
    return "\n".join(
        [
            *(f"{name}; python_version < '3'" for name in excluded),
            *(name for name in built if name not in excluded),
        ]
    )


def _declaring_file(root: str) -> str | None:
    """Returns the file that lists the project's requirements, or None if there is nothing to
    resolve.
    """
    if path := find_file(root, REQUIREMENTS):
        return path
    declared = project_table(root).get("dependencies")
    names = (
        {normalized(re.split(r"[^\w.-]", str(entry))[0]) for entry in declared}
        if isinstance(declared, list)
        else set()
    )
    return (
        os.path.join(root, "pyproject.toml")
        if names.difference(OWN_PACKAGES) and not find_workspace(root)
        else None
    )


def declared_requirements(root: str) -> list[str]:
    """The lines of requirements.txt and of the files that it includes, or else the dependencies in
    pyproject.toml.
    """
    if not (path := _declaring_file(root)):
        return []
    if os.path.basename(path) != REQUIREMENTS:
        return list(map(str, project_table(root)["dependencies"]))
    lines, files = [], [path]
    for file in files:
        for line in read_text(file).splitlines():
            if found := re.match(r"\s*(?:-r|--requirement)[ =]*([^\s:]+)(?:\s|$)", line):
                included = os.path.normpath(os.path.join(os.path.dirname(file), found[1]))
                if included not in files:
                    files.append(included)
            elif not line.lower().startswith(_LAPTOP_PACKAGES):
                lines.append(line)
    return lines


def resolve_without(root: str, skipped: Iterable[str]) -> Lock | None:
    """Resolves the project's requirements for this Python, except the `skipped` packages."""
    path = _declaring_file(root)
    return _resolve(path, root, f"3.{sys.version_info.minor}", skipped) if path else None


def _resolve(path: str, root: str, version: str, skipped: Iterable[str] = ()) -> Lock:
    directory, source = os.path.split(path)
    with tempfile.TemporaryDirectory() as scratch:
        (output := pathlib.Path(scratch, LOCK_NAME)).write_text(
            _installed_versions(), encoding="utf-8"
        )
        (excluded := pathlib.Path(scratch, "excluded.txt")).write_text(
            _overrides(path, skipped), encoding="utf-8"
        )
        resolve = functools.partial(
            run_uv,
            directory,
            f"resolve {path} for Python {version}",
            "pip",
            "compile",
            source,
            "--python",
            sys.executable,
            "--python-version",
            version,
            "--overrides",
            str(excluded),
            "--output-file",
            str(output),
        )
        try:
            text = resolve("--universal").decode()
        except TuttiError:
            # A universal lock must fit all systems and later Pythons, for which frozen versions can
            # conflict. Linux alone is enough for the nodes.
            text = resolve("--python-platform", "linux").decode()

    def from_root(match: re.Match[str]) -> str:
        return f"path = {json.dumps(entry_name(os.path.normpath(os.path.join(scratch, match[1])), root), ensure_ascii=False)}"

    # Make local paths relative to the root. No package may be editable, since it would point into
    # one node's copy of the bundle. The project itself (`-e .`) is dropped below, because the
    # bundle has it.
    packages = re.split(
        r"(?m)^(?=\[\[packages)",
        re.sub(r'\bpath = "([^"]+)"', from_root, text).replace(
            "editable = true", "editable = false"
        ),
    )
    return Lock(
        "".join(
            entry for entry in packages if f'path = "{entry_name(directory, root)}"' not in entry
        ).encode(),
        source,
        {},
    )


def complete_lock(lock: Lock | None, root: str) -> Lock | None:
    """Returns the lock to ship: the project's own if it has one, or else its resolved requirements.

    Requirements are resolved for the Python of this process, unless .python-version pins another.
    """
    if lock:
        return _for_python(lock, version) if (version := pinned_python(root)) else lock
    if not (path := _declaring_file(root)):
        return None
    version = pinned_python(root) or f"3.{sys.version_info.minor}"
    return _for_python(_resolve(path, root, version), version)
