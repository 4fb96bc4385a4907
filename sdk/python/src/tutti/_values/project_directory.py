"""Says whether steps run in a directory that outlives their run, instead of a copy of the project.

That is the user's own directory on a server that runs *in place*, or one that a single server keeps
for the project. The server decides, and names the directory in $TUTTI_PROJECT_DIR. A push for a
server in place packs only code, and marks its bundle with `LAYOUT_FILE`.
"""

from __future__ import annotations

import os
from typing import NamedTuple

# The start directory, the root and JSON for tutti._runtime.in_place, separated by NUL. The node
# reads the first two; see actors/executors/files/project_directory.hpp.
LAYOUT_FILE = ".tutti/in-place"
IN_PLACE_HINT = "On your machine, `tutti dev` runs steps in your own directory by default"
KEEP_STATE_HINT = (
    "To keep state, use a database server, object storage or a shared directory; see "
    "docs/guide/python.md#keep-state-between-runs"
)
# With this file in a bundle without a lock, a node activates the virtual environment that it was
# started in.
ACTIVE_ENVIRONMENT_FILE = ".tutti/active-environment"


class Push(NamedTuple):
    directory: str  # That of the server.
    start: str  # Where the steps start.


push: Push | None = None  # Set while workflows are exported for a server in place.


def of_step() -> str:
    """The directory of the running step, or "" if it has a copy."""
    return os.environ.get("TUTTI_PROJECT_DIR", "")


def is_below(path: str, directory: str) -> bool:
    return os.path.join(path, "").startswith(os.path.join(directory, ""))


def outlives_step(path: str | os.PathLike[str]) -> bool:
    """Whether later steps find this file under the same name."""
    if not of_step():
        return False
    real, work = os.path.realpath(path), os.path.realpath(os.environ["TUTTI_WORK_DIR"])
    is_sandboxed = work.startswith("/step/")  # It has a /tmp of its own.
    return is_below(real, of_step()) if is_sandboxed else not is_below(real, work)
