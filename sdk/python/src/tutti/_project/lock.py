"""Exports a project's dependencies as the pylock.toml from which nodes build its environment."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile

from tutti.errors import TuttiError

LOCK_NAME = "pylock.toml"
_OWN_PACKAGES = ("tutti-workflows", "tutti-server")
_METADATA = re.compile(r"^# /// script[ \t]*\n(?:#(?: .*)?\n)*?# ///[ \t]*$", re.MULTILINE)
_OWN_REQUIREMENT = re.compile(r"""(["'])tutti[-_.](?:workflows|server)(?![\w.-])(?:(?!\1).)*\1(?![ \t]*=)[ \t]*,?""", re.IGNORECASE)
_OWN_SOURCE = re.compile(r"""^# ["']?tutti[-_](?:workflows|server)["']?[ \t]*=.*\n""", re.MULTILINE)


def script_metadata(path: str) -> str | None:
    """The inline metadata block of a script (PEP 723)."""
    with open(path, encoding="utf-8-sig", errors="replace") as file:
        found = _METADATA.search(file.read())
    return found.group() + "\n" if found else None


def _uv_export(root: str, *arguments: str) -> bytes:
    uv = shutil.which("uv") or shutil.which("uv", path=os.path.dirname(sys.executable))
    if uv is None:
        raise TuttiError("the project's dependencies are exported with uv, which is not installed; see https://docs.astral.sh/uv/")
    excluded = [word for package in _OWN_PACKAGES for word in ("--no-emit-package", package)]
    done = subprocess.run([uv, "export", "--format", LOCK_NAME, "--no-header", *excluded, *arguments], cwd=root,
                          stdin=subprocess.DEVNULL, capture_output=True, check=False)
    if done.returncode != 0:
        raise TuttiError(f"uv cannot export the dependencies:\n{done.stderr.decode(errors='replace').strip()}")
    return done.stdout


def _export_script(root: str, path: str, metadata: str) -> bytes:
    if os.path.isfile(f"{path}.lock"):
        return _uv_export(root, "--script", path, "--locked")
    # The bundle has its own copy of this package, which need not be on any index.
    without_own = _OWN_REQUIREMENT.sub("", _OWN_SOURCE.sub("", metadata))
    if without_own == metadata:
        return _uv_export(root, "--script", path)
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", dir=os.path.dirname(path), prefix=".tutti-", suffix=".py") as copy:
        copy.write(without_own)
        copy.flush()
        return _uv_export(root, "--script", copy.name)


def export_lock(root: str, path: str | None) -> bytes | None:
    """None if the project locks nothing, so that steps use the node's Python."""
    if path and (metadata := script_metadata(path)) is not None:
        return _export_script(root, path, metadata)
    if os.path.isfile(os.path.join(root, "uv.lock")):
        return _uv_export(root, "--locked", "--no-emit-project", "--no-dev")
    if os.path.isfile(lock := os.path.join(root, LOCK_NAME)):
        with open(lock, "rb") as file:
            return file.read()
    return None
