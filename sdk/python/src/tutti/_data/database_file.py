"""Locates the file of a DuckDB or SQLite connection, and checks that it outlives the step.

In a sandbox or a pod, a path can lead to a temporary file system. The driver would create an empty
database there, and the step would succeed although its writes are lost. So the path's mount is
checked first. A URL that could be read as either a relative or an absolute path is rejected.
"""

from __future__ import annotations

import os
import re
import urllib.parse
from collections.abc import Mapping
from typing import Any

from tutti._data.connection import Connection
from tutti._data.errors import DataError
from tutti._runtime.run_warnings import warn
from tutti._values import project_directory
from tutti._values.project_copy import is_among, output_paths

MEMORY = ":memory:"
_SANDBOX_DIRECTORY = "/step/"
_POD_DIRECTORY = "/tutti-executor/"


def path_of(connection: Connection) -> str:
    """An absolute path, or `MEMORY`."""
    kind = connection.kind
    location = connection.url.partition("://")[2]
    if location in ("", "/", MEMORY, f"/{MEMORY}"):
        return MEMORY
    if "?" in location:
        raise connection.error(
            "the URL of a database file takes no query; write options as keys of the connection"
        )
    path = urllib.parse.unquote(location)
    if path.startswith("/./"):
        return os.path.abspath(path[1:])
    # SQLAlchemy reads `sqlite:///shop.db` as a relative path, and the URL standard as an absolute one.
    if not path.startswith("/") or path.count("/") == 1:
        name = os.path.basename(path)
        raise connection.error(
            f"{connection.url} is ambiguous; write {kind}:////DIRECTORY/{name} for an absolute path, or "
            f"{kind}:///./{name} for a file in the step's working directory"
        )
    path = os.path.normpath("/" + path.lstrip("/"))
    check_persistent(path, f"connection {connection.name}")
    return path


def warn_if_discarded(connection: Connection, params: Mapping[str, Any]) -> None:
    """Call this for a database that the step has opened for writing. `params` are the step's."""
    directory = os.environ.get("TUTTI_WORK_DIR")
    if not directory or not connection.url.startswith(("duckdb:///./", "sqlite:///./")):
        return
    path, directory = os.path.realpath(path_of(connection)), os.path.realpath(directory)
    listed = params.get("output_files") or []
    kept = set(output_paths([listed] if isinstance(listed, str) else listed, directory))
    if not project_directory.is_below(path, directory) or is_among(path, kept):
        return
    hint = "" if project_directory.of_step() else f". {project_directory.IN_PLACE_HINT}"
    # A throwaway database may be intended. This reason never fails a step.
    warn(
        "files_overwritten",
        f"connection {connection.name} writes to {os.path.relpath(path, directory)} in the step's working directory, "
        f"which is deleted. To keep the database, use an absolute path, or list the file in output_files{hint}",
    )


def is_sandboxed() -> bool:
    return os.environ.get("TUTTI_OUTPUT", "").startswith(_SANDBOX_DIRECTORY)


def sandbox_remedy(path: str) -> str:
    return f"add {os.path.dirname(path)} to the server option sandbox-write, or to sandbox-read if steps only read it"


def check_persistent(path: str, what: str) -> None:
    """Fails if the step runs in a sandbox in which `path` is not the node's file. The step's own directories are accepted."""
    if not is_sandboxed():
        return
    path = os.path.realpath(path)
    if path.startswith(_SANDBOX_DIRECTORY):
        return
    mount_point, source = _mount_of(path)
    # These mounts are the sandbox's own. So is /tmp, unless the node's /tmp is mounted there.
    if mount_point in ("/", "/dev", "/dev/shm") or (
        mount_point == "/tmp" and source not in ("/tmp", "/")
    ):
        raise DataError(
            f"{what}: the step runs in a sandbox, which does not have the node's file {path}; {sandbox_remedy(path)}"
        )


def check_outlives_pod(path: str, what: str) -> None:
    """Fails if the step runs in a pod, and what it writes to `path` would be deleted with it. The step's own directories are accepted."""
    if not os.environ.get("TUTTI_OUTPUT", "").startswith(_POD_DIRECTORY) or path == MEMORY:
        return
    path = os.path.realpath(path)
    mount_point, source = _mount_of(path)
    if not path.startswith(_POD_DIRECTORY) and (
        mount_point in ("/", "/dev", "/dev/shm") or "/kubernetes.io~empty-dir/" in source
    ):
        raise DataError(
            f"{what}: {path} would be deleted with the step's pod; mount a persistent volume at {os.path.dirname(path)}, "
            "or use a file in the step's working directory"
        )


def _mount_of(path: str) -> tuple[str, str]:
    """The mount point that contains `path`, and the directory of the file system that is mounted there."""
    found = ("/", "/")
    with open("/proc/self/mountinfo", encoding="utf-8", errors="surrogateescape") as mounts:
        for line in mounts:
            source, point = (
                re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), field)
                for field in line.split(" ")[3:5]
            )
            if f"{path}/".startswith(f"{point}/") and len(point) >= len(found[0]):
                found = (point, source)
    return found


def check_access(connection: Connection, path: str, *, read_only: bool) -> None:
    """Explains what the drivers would only report as "unable to open". A step that only reads does not create the file."""
    if path == MEMORY:
        return
    if not read_only:
        check_outlives_pod(path, f"connection {connection.name}")
    directory = os.path.dirname(path)
    if not os.path.isdir(directory):
        raise connection.error(
            f"cannot open {path}: the directory {directory} does not exist on this node"
        )
    if read_only and not os.path.exists(path):
        raise connection.error(
            f"cannot open {path}: the file does not exist on this node. The first step that writes creates it"
        )
    if not read_only and not os.access(directory, os.W_OK):
        remedy = f"; add {directory} to the server option sandbox-write" if is_sandboxed() else ""
        raise connection.error(
            f"cannot open {path}: the step's user {os.getuid()} cannot write to its directory{remedy}"
        )
