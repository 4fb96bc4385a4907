"""Puts the files of a lasting project directory into a cache key.

In place, the bundle has no data. The directory as a whole cannot count either, because each run
writes to it. So a cached step *records* the files that it has read and written. Before its next
call, an added step compares the record with the directory, and returns the record's name as a
further input. If anything differs, it starts a new record, whose name changes the key.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import pathlib
import struct
from collections.abc import Iterable, Iterator
from typing import Any

from tutti._files.changes import listed
from tutti._runtime.file_events import Use, content_digest, file_state, listening, reporting_tests
from tutti._runtime.in_place import pushed_module
from tutti._runtime.run_warnings import warn
from tutti._values import project_directory
from tutti._values.project_directory import is_below

_FILES_MAX = 100_000
_WATCHES_MAX = 4000  # Further files count as read.
_RECORD_BYTES_MAX = 32 << 20
_IN_OPEN_ONCE = 0x80000020
_GENERATED = (".git", "__pycache__", "node_modules")


def _listing(directory: str, suffix: str) -> str:
    with contextlib.suppress(OSError):
        names = sorted(set(os.listdir(directory)).difference(_GENERATED))
        return hashlib.sha256(ascii([n for n in names if n.endswith(suffix)]).encode()).hexdigest()
    return "missing"


def _states(roots: Iterable[str]) -> dict[str, str]:
    """Of the files below the roots, without Python environments. Stops after `_FILES_MAX`."""
    states, pending, seen = {}, list(roots), set()
    for path in pending:
        if not os.path.isdir(path):
            states[path] = file_state(path)
        elif len(pending) <= _FILES_MAX and (real := os.path.realpath(path)) not in seen:
            seen.add(real)
            with contextlib.suppress(OSError):
                if not {"pyvenv.cfg", "conda-meta"} & set(names := os.listdir(path)):
                    pending += [f"{path}/{name}" for name in names if name not in _GENERATED]
    return states | ({"": ""} if len(pending) > _FILES_MAX else {})


def _records() -> pathlib.Path:
    base = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    return pathlib.Path(base, "tutti/cached-files")


def _is_current(record: pathlib.Path) -> bool:
    with contextlib.suppress(ValueError):  # A line is incomplete, or says that files are unknown.
        return record.stat().st_size <= _RECORD_BYTES_MAX and all(
            _listing(path, detail) == digest
            if kind == "names"
            else file_state(path) == detail or content_digest(path) == digest
            for kind, path, detail, digest in map(json.loads, set(record.read_text().splitlines()))
        )
    return False


def current_record(function: str) -> str:
    """The name of a record that agrees with the directory, which may be a new and empty one."""
    import fcntl

    key = hashlib.sha256(os.fsencode(f"{project_directory.of_step()} {function}")).hexdigest()[:32]
    (directory := _records() / key).mkdir(parents=True, exist_ok=True)
    with open(directory / "lock", "wb") as lock:  # Parallel iterations must get the same record.
        fcntl.flock(lock, fcntl.LOCK_EX)
        for record in directory.glob("*.jsonl"):
            if _is_current(record):
                return f"{key}/{record.name}"
            record.unlink()
        (record := directory / f"{os.urandom(16).hex()}.jsonl").touch()
        return f"{key}/{record.name}"


@contextlib.contextmanager
def opened_files(paths: Iterable[str]) -> Iterator[set[str]]:
    """Fills the set with the files that any process opens, so it also sees native code."""
    import ctypes

    libc, opened = ctypes.CDLL(None), set[str]()
    queue, watched = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC), dict[int, list[str]]()
    for count, path in enumerate(paths):
        is_allowed = count < _WATCHES_MAX
        watch = (
            libc.inotify_add_watch(queue, os.fsencode(path), _IN_OPEN_ONCE) if is_allowed else -1
        )
        watched.setdefault(watch, []).append(path)
    try:
        yield opened
        opened.update(watched.get(-1, ()))
        with contextlib.suppress(OSError):  # There is no event.
            for watch, *_ in struct.iter_unpack("iIII", os.read(queue, 64 * _WATCHES_MAX)):
                opened.update(watched.get(watch, ()) if watch >= 0 else paths)
    finally:
        with contextlib.suppress(OSError):
            os.close(queue)


class Recording:
    """Observes a cached step. `entries` has the lines for its record afterwards."""

    current: Recording | None = None

    def __init__(self) -> None:
        self._root = project_directory.of_step()
        self._uses: dict[str, set[Use]] = {}
        self.arguments: list[str] = []  # Paths, which count also outside the directory.
        self.entries: list[tuple[str, str, str, str]] = []

    def _note(self, use: Use, path: str) -> None:
        if is_below(path, self._root) and "-packages/" not in path and "__pycache__" not in path:
            self._uses.setdefault(path, set()).add(use)

    @contextlib.contextmanager
    def observing(self) -> Iterator[None]:
        before, Recording.current = _states([self._root]), self
        with opened_files(before) as opened, reporting_tests(), listening(self._note):
            yield
        Recording.current, after = None, _states([self._root])
        changed = {path for path in before | after if before.get(path) != after.get(path)}
        outside = _states(
            path
            for path in map(os.path.abspath, self.arguments)
            if not is_below(path, self._root) and project_directory.outlives_step(path)
        )
        # A file that is only appended to is a log, which differs after each call.
        paths = [
            path
            for path in {*opened, *changed, *self._uses, *outside}
            if self._uses.get(path, set()) - {"test"} != {"append"} and not pushed_module(path)
        ]
        listings = {(path, "") for path, uses in self._uses.items() if "list" in uses}
        # Native code may have found its files with a pattern, as in "data/*/*.parquet".
        for path in map(pathlib.Path, opened.intersection(paths)):
            if self._uses.get(str(path), set()) - {"test"}:
                continue
            listings.add((str(path.parent), path.suffix))
            listings.update(
                (str(above), "")
                for above in path.parents[1:]
                if str(above).startswith(f"{self._root}/")
            )
        self.entries = [("file", path, file_state(path), content_digest(path)) for path in paths]
        self.entries += [("names", *entry, _listing(*entry)) for entry in listings]

    def save(self, name: str) -> None:
        """Does nothing if the record has been replaced, because no later key has its name."""
        is_complete = all(path for _, path, _, _ in self.entries)
        text = "".join(f"{json.dumps(entry)}\n" for entry in self.entries) if is_complete else "?\n"
        with contextlib.suppress(FileNotFoundError):
            record = os.open(_records() / name, os.O_WRONLY | os.O_APPEND)
            with open(record, "ab") as file:
                file.write(text.encode())


@contextlib.contextmanager
def recording(description: Any) -> Iterator[None]:
    """For a cached step. `description` is the result of its added step, or None if it has none."""
    with (observed := Recording()).observing():
        yield
    if name := str(description or "").partition(" ")[2]:
        observed.save(name)
    elif not description and (
        names := [
            os.path.relpath(path)
            for kind, path, _, _ in observed.entries
            if kind == "file" and os.path.isfile(path) and not _is_as_pushed(path)
        ]
    ):
        warn(
            "cache_incomplete",
            f"the cached result stays valid when {listed(names)} changes in the project's directory. Set dynamic=True on the workflow",
        )


def note_argument_paths(paths: Iterable[str]) -> None:
    if Recording.current:
        Recording.current.arguments += paths


def _is_as_pushed(path: str) -> bool:
    name = os.path.relpath(path, project_directory.of_step())
    return content_digest(path) == content_digest(f"{os.environ.get('TUTTI_BUNDLE')}/{name}")
