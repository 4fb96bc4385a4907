"""Observes what the top-level code of the user's modules reads from outside the project.

That code runs at the push, before the trace. `tutti._compile.frozen_values` names the reads whose
results reach a definition.
"""

from __future__ import annotations

import contextlib
import functools
import inspect
import sys
from collections.abc import Iterator, Sequence
from types import FrameType
from typing import Any, NamedTuple

from tutti._api.location import calling_frames, format_location, is_user_file
from tutti._runtime.file_events import Use, listening
from tutti._runtime.outside_files import is_chosen_by_user, is_outside_data

_ACTIONS = {
    "socket.connect": "uses the network",
    "http.client.send": "uses the network",  # The connection may be open already.
    "subprocess.Popen": "starts a process",
}


class Read(NamedTuple):
    location: str
    action: str  # Completes "this code ...".
    path: str = ""  # If it reads a file.


# The first read of each line, by file and line.
top_level_reads: dict[str, dict[int, Read]] = {}


@contextlib.contextmanager
def watching_top_level(own_directories: Sequence[str]) -> Iterator[None]:
    """Surrounds the import of a workflow file. The files in these directories do not count."""

    def note_file(use: Use, path: str) -> None:
        if (
            use in ("read", "list", "connect")
            and is_outside_data(path, own_directories)
            and is_chosen_by_user(path)
        ):
            _note(f"reads {path}", path)

    _watchers().append(True)
    try:
        with listening(note_file):
            yield
    finally:
        _watchers().pop()


@functools.cache  # An audit hook cannot be removed.
def _watchers() -> list[bool]:
    active: list[bool] = []

    def audit(event: str, _: tuple[Any, ...]) -> None:
        if active and event in _ACTIONS:
            _note(_ACTIONS[event])

    sys.addaudithook(audit)
    return active


def _note(action: str, path: str = "") -> None:
    """Notes the read for the user's lines that lead to it, up to the top level of a module."""
    for frame in calling_frames():
        file, line = frame.f_code.co_filename, frame.f_lineno
        if is_user_file(file) and not _has_parameters(frame):
            read = Read(format_location(file, line), action, path)
            top_level_reads.setdefault(file, {}).setdefault(line, read)
        if frame.f_code.co_name == "<module>":
            return


def _has_parameters(frame: FrameType) -> bool:
    """Such a helper reads something else for each caller, so only the line of the caller counts."""
    return any(inspect.getargs(frame.f_code))
