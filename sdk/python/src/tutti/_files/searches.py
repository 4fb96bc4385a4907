"""Notices that a glob, a listing, a test or a read misses files that Git ignores.

A push leaves such files out of the bundle. Opening one would fail, but a glob simply finds nothing,
and the step succeeds with the wrong result. `Searches` watches the step's searches through an audit
hook, and matches their patterns against the names that the push has left out, so that the step
fails instead.
"""

from __future__ import annotations

import contextlib
import fnmatch
import functools
import glob
import os
import sys
from collections.abc import Sequence
from types import FrameType
from typing import Any

_LISTINGS = frozenset({"os.listdir", "os.scandir"})
SEARCH_EVENTS = _LISTINGS | {"glob.glob/2", "pathlib.Path.glob", "pathlib.Path.rglob"}
_PATTERNS_MAX = 1000


def reaches(pattern: Sequence[str], name: Sequence[str]) -> bool:
    """Whether a glob pattern matches the name, or something in it if it is a directory.

    Both are split at slashes. The name of a directory ends with an empty part, which stands for any
    content.
    """
    if not pattern or not name or not name[0]:
        return not name[0] if name else not pattern
    if pattern[0] == "**":
        return reaches(pattern[1:], name) or reaches(pattern, name[1:])
    return fnmatch.fnmatchcase(name[0], pattern[0]) and reaches(pattern[1:], name[1:])


def searching_file(event: str, frame: FrameType | None) -> str:
    """Returns the source file of the code that has started a search.

    Returns "" if the search does not count: those of this package, an import or `shutil`, and the
    listings that a glob makes internally.
    """
    module = ""
    while frame and (module := str(frame.f_globals.get("__name__")).partition(".")[0]) in (
        "os",
        "glob",
        "pathlib",
    ):
        if event in _LISTINGS and (module == "glob" or frame.f_code.co_name in ("glob", "rglob")):
            return ""
        frame = frame.f_back
    return (
        frame.f_code.co_filename
        if frame and module not in ("tutti", "importlib", "_frozen_importlib_external", "shutil")
        else ""
    )


def _directory_and_pattern(event: str, args: tuple[Any, ...]) -> tuple[Any, str]:
    if event in _LISTINGS:
        return args[0], "*"
    if event == "glob.glob/2":
        return args[2], os.fsdecode(args[0]).replace("**", "**" if args[1] else "*")
    return args[0], "**/" * event.endswith("rglob") + os.fsdecode(args[1])


def searched_pattern(root: str, event: str, args: tuple[Any, ...]) -> str:
    """Returns the search of an audit event as a glob pattern relative to `root`, or "" if it is
    elsewhere.
    """
    directory, pattern = _directory_and_pattern(event, args)
    pattern = os.path.normpath(
        os.path.join(glob.escape(os.path.abspath(os.fsdecode(directory or "."))), pattern)
    )
    return (
        pattern.removeprefix(prefix)
        if pattern.startswith(prefix := f"{glob.escape(root)}/")
        else ""
    )


class Searches:
    """Only the latest instance observes. `ignored` are the names that the push has left out, with a slash after a directory."""

    def __init__(self, root: str, ignored: Sequence[str]) -> None:
        self._root, self._ignored = root, ignored
        self._patterns: set[str] = set()
        self._missed: set[str] = set()
        _observers()[:] = [self]

    def note(self, event: str, args: tuple[Any, ...]) -> None:
        self.note_pattern(searched_pattern(self._root, event, args))

    def note_pattern(self, pattern: str) -> None:
        if pattern and pattern not in self._patterns and len(self._patterns) < _PATTERNS_MAX:
            self._patterns.add(pattern)
            parts = pattern.split("/")
            self._missed.update(
                name
                for name in self._ignored
                if reaches(parts, name.split("/")) and self._is_absent(name)
            )

    def _is_absent(self, name: str) -> bool:
        path = os.path.join(self._root, name)
        return (
            not any(files for _, _, files in os.walk(path))
            if name.endswith("/")
            else not os.path.lexists(path)
        )

    def finish(self) -> list[str]:
        """The names that searches have missed. One that the step has created since is an output of a plain call."""
        _observers().clear()
        return list(filter(self._is_absent, self._missed))


def note_missing_file(name: str) -> None:
    for searches in _observers():
        searches.note_pattern(glob.escape(name))


@functools.cache  # An audit hook cannot be removed.
def _observers() -> list[Searches]:
    observers: list[Searches] = []

    def audit(event: str, args: tuple[Any, ...]) -> None:
        if event in SEARCH_EVENTS and observers and searching_file(event, sys._getframe().f_back):
            # It is a descriptor, or the directory or the observer is gone.
            with contextlib.suppress(TypeError, OSError, IndexError):
                observers[0].note(event, args)

    sys.addaudithook(audit)
    return observers
