"""Exports a project's dependencies as the pylock.toml from which nodes build its environment.

`find_lock` takes the first of: a script's inline metadata, uv.lock, an existing pylock.toml, and
the lock of the workspace. uv exports with `--locked`, so an outdated uv.lock is reported instead of
being resolved again. Tutti's own packages are left out, because the bundle has its own copy.
`requirements` covers projects without a lock.
"""

from __future__ import annotations

import importlib.util
import os
import re
import shutil
import subprocess
import sys
import tempfile
from typing import NamedTuple

from tutti._project.workspace import Workspace, project_table
from tutti.errors import TuttiError

LOCK_NAME = "pylock.toml"
OWN_PACKAGES = ("tutti-workflows", "tutti-server", "tutti-airflow")
_METADATA = re.compile(r"^# /// script[ \t]*\n(?:#(?: .*)?\n)*?# ///[ \t]*$", re.MULTILINE)
# These two match Tutti's own packages in a script's metadata: as a dependency, and as a source.
_OWN_REQUIREMENT = re.compile(
    r"""(["'])tutti[-_.](?:workflows|server)(?![\w.-])(?:(?!\1).)*\1(?![ \t]*=)[ \t]*,?""",
    re.IGNORECASE,
)
_OWN_SOURCE = re.compile(r"""^# ["']?tutti[-_](?:workflows|server)["']?[ \t]*=.*\n""", re.MULTILINE)


class Lock(NamedTuple):
    """`source` is for messages. `local_packages` are files and directories outside the project, by their names in the bundle."""

    content: bytes
    source: str
    local_packages: dict[str, str]


def script_metadata(path: str) -> str | None:
    """The inline metadata block of a script (PEP 723)."""
    with open(path, encoding="utf-8-sig", errors="replace") as file:
        found = _METADATA.search(file.read())
    return found.group() + "\n" if found else None


def uv_programs() -> list[str]:
    """Returns the uv programs to try. The user's own comes first, because it has written
    the lock.
    """
    candidates = [
        "uv",
        os.path.join(os.path.dirname(sys.executable), "uv"),
        os.environ.get("TUTTI_BUNDLED_UV", ""),
        "tutti-uv",
    ]
    if (server := importlib.util.find_spec("tutti_server")) and server.origin:
        candidates.append(os.path.join(os.path.dirname(server.origin), "bin", "tutti-uv"))
    return list(dict.fromkeys(filter(None, map(shutil.which, candidates))))


def run_uv(directory: str, purpose: str, *arguments: str) -> bytes:
    """Runs a uv command that prints a lock, and returns that. `purpose` completes "uv
    cannot ...".
    """
    if not (programs := uv_programs()):
        raise TuttiError(
            "the project's dependencies are exported with uv, which is not installed; see https://docs.astral.sh/uv/"
        )
    excluded = [word for package in OWN_PACKAGES for word in ("--no-emit-package", package)]
    for uv in programs:
        done = subprocess.run(
            [uv, *arguments, "--format", LOCK_NAME, "--no-header", *excluded],
            cwd=directory,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            check=False,
        )
        if done.returncode == 0:
            return done.stdout
        # A complaint about --format means that this uv is too old, so the next one is tried. Other
        # packages can install such an old uv as a dependency.
        if b"'--format" not in done.stderr:
            raise TuttiError(
                f"uv cannot {purpose}:\n{done.stderr.decode(errors='replace').strip()}"
            )
    raise TuttiError(f"{programs[0]} is too old to {purpose}; run `pip install --upgrade uv`")


def _uv_export(root: str, *arguments: str) -> bytes:
    return run_uv(root, "export the dependencies", "export", *arguments)


def _export_script(root: str, path: str, metadata: str) -> bytes:
    if os.path.isfile(f"{path}.lock"):
        return _uv_export(root, "--script", path, "--locked")
    # The bundle has its own copy of this package, which need not be on any index.
    without_own = _OWN_REQUIREMENT.sub("", _OWN_SOURCE.sub("", metadata))
    if without_own == metadata:
        return _uv_export(root, "--script", path)
    with tempfile.NamedTemporaryFile(
        "w", encoding="utf-8", dir=os.path.dirname(path), prefix=".tutti-", suffix=".py"
    ) as copy:
        copy.write(without_own)
        copy.flush()
        return _uv_export(root, "--script", copy.name)


def _export_member(root: str, workspace: Workspace) -> Lock:
    """Exports the lock for a project that is a member of a uv workspace. The other members are left
    out, because they are shipped as source files, so that nodes need not build them.
    """
    try:
        text = _uv_export(
            workspace.root,
            "--locked",
            "--no-emit-workspace",
            "--no-dev",
            "--package",
            project_table(root)["name"],
        ).decode()
    except TuttiError as error:
        raise TuttiError(
            f"cannot use {os.path.join(workspace.root, 'uv.lock')}. "
            f"Run `uv lock`, and push again. Cause: {' '.join(str(error).split())}"
        ) from None
    files = {}

    def relocate(match: re.Match[str]) -> str:
        path = os.path.normpath(os.path.join(workspace.root, match[1]))
        if not path.startswith(os.path.join(workspace.root, "")):
            return match[0]
        files[workspace.bundled_name(path)] = path
        return f'path = "{workspace.bundled_name(path)}"'

    return Lock(
        re.sub(r'\bpath = "([^"]+)"', relocate, text).encode(), "the workspace's uv.lock", files
    )


def find_lock(root: str, path: str | None, workspace: Workspace | None) -> Lock | None:
    """None if the project locks nothing, so that steps use the node's Python."""
    if path and (metadata := script_metadata(path)) is not None:
        return Lock(
            _export_script(root, path, metadata),
            f"the inline metadata of {os.path.basename(path)}",
            {},
        )
    if workspace is None and os.path.isfile(os.path.join(root, "uv.lock")):
        return Lock(_uv_export(root, "--locked", "--no-emit-project", "--no-dev"), "uv.lock", {})
    if os.path.isfile(lock := os.path.join(root, LOCK_NAME)):
        with open(lock, "rb") as file:
            return Lock(file.read(), LOCK_NAME, {})
    return (
        _export_member(root, workspace)
        if workspace and os.path.isfile(os.path.join(workspace.root, "uv.lock"))
        else None
    )


def export_lock(root: str, path: str | None) -> bytes | None:
    """For a bundle that has only the files of `root`, without those of its workspace."""
    lock = find_lock(root, path, None)
    return lock.content if lock else None
