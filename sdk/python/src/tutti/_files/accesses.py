"""Observes how Python code opens the files of a directory. A comparison of the files cannot show that."""

from __future__ import annotations

import contextlib
import functools
import gc
import io
import os
import sys
from typing import Any

_EVENTS = frozenset({"open", "os.mkdir"})


class Accesses:
    """Only the latest instance observes."""

    def __init__(self, root: str, start_name: str) -> None:
        self.opened: dict[str, bool] = {}  # Whether the first access to each name has used its earlier content.
        self.relative: set[str] = set()  # The entries that the code has reached by a relative path.
        self._prefix = os.path.join(root, "")
        self._start = f"{start_name}/"
        self._has_writes = False
        _observers()[:] = [self]

    def entry_of(self, name: str) -> str:
        """The entry of the start directory, or else of the root, that has this name."""
        start = self._start if name.startswith(self._start) else ""
        return start + name.removeprefix(start).partition("/")[0]

    def note(self, path: str, flags: int | None) -> None:
        if (absolute := os.path.abspath(path)).startswith(self._prefix):
            name = absolute.removeprefix(self._prefix)
            if not os.path.isabs(path):
                self.relative.add(self.entry_of(name))
            if flags is not None:
                self.opened.setdefault(name, not flags & (os.O_TRUNC | os.O_EXCL))
                self._has_writes |= bool(flags & (os.O_WRONLY | os.O_RDWR))

    def flush(self) -> None:
        """Python flushes the files that are still open only when it exits."""
        if not self._has_writes:
            return
        paths = open_paths() - log_paths()
        for file in gc.get_objects() if any(path.startswith(self._prefix) for path in paths) else ():
            if type(file) in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom):
                with contextlib.suppress(OSError, ValueError):
                    if os.readlink(f"/proc/self/fd/{file.fileno()}").startswith(self._prefix):
                        file.flush()


@functools.cache  # An audit hook cannot be removed.
def _observers() -> list[Accesses]:
    observers: list[Accesses] = []

    def audit(event: str, args: tuple[Any, ...]) -> None:
        if event in _EVENTS and observers:
            with contextlib.suppress(TypeError, OSError):  # It is a descriptor, or the current directory is gone.
                observers[0].note(os.fsdecode(args[0]), args[2] if event == "open" else None)

    sys.addaudithook(audit)
    return observers


def open_paths() -> set[str]:
    numbers = os.listdir("/proc/self/fd") if os.path.isdir("/proc/self/fd") else ()
    return {os.path.realpath(f"/proc/self/fd/{number}") for number in numbers}


def log_paths() -> set[str]:
    return {getattr(reference(), "baseFilename", "") for reference in getattr(sys.modules.get("logging"), "_handlerList", ())}
