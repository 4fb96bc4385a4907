"""Keeps the undecided files of a bundle (see `file_selection`) from the other users of a server.

A server is *shared* unless it says that it is private to this account on this machine. Its address
does not tell, because a tunnel to another machine also ends on loopback.
"""

from __future__ import annotations

import os
import pathlib
import sys
from collections.abc import Mapping
from typing import Any

from tutti._project.bundle import Bundle
from tutti._project.tracking import summarized
from tutti.errors import TuttiError


def _is_shared(node: Mapping[str, Any]) -> bool:
    if sys.platform != "linux":
        return True
    try:
        boot_id = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii")
    except OSError:
        return True
    return node.get("private_to") != f"{os.geteuid()}@{boot_id.strip()}"


def check_undecided(bundle: Bundle, node: Mapping[str, Any]) -> None:
    """`node` is the response to `GET /node`, or empty if the caller may not read that."""
    if bundle.undecided and _is_shared(node):
        raise TuttiError(
            f"the server is shared, so others could download these files of {bundle.root}, which "
            f"Git does not track: {summarized(bundle.undecided)}. Run `git add` in a checkout for "
            "those that steps need. Or list each in a .tuttiignore file beside it: !NAME uploads a "
            "file or directory, and NAME leaves it out"
        )
