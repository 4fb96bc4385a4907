"""Keeps the libraries of a directory imported between the pushes of `tutti dev`.

The warm parents (see `warm_parent`) form a tree. The root has imported only the SDK, and each branch
adds the imports of one package. A file that starts with `import mlflow, pandas` is loaded in a fork
of root → mlflow → pandas. It thus finds only the modules that it would import itself, and after an
edit of its imports, the parents for the unchanged start remain.

The push is always a new interpreter. The name of a parent's socket is a digest of its imports and of
how that interpreter has started, so after a change of Python, the SDK or a variable, the push finds
no parent. Each push ends the parents that it does not use.
"""

from __future__ import annotations

import collections
import contextlib
import hashlib
import itertools
import os
import pathlib
import sys
from collections.abc import Callable, Mapping, Sequence

from tutti._project.bundle import package_archive
from tutti._project.leading_imports import Import
from tutti._project.loader import import_location
from tutti._project.selection_reads import has_selection
from tutti._project.warm_parent import Parent, request, start_root
from tutti._values import project_directory

_BRANCHES_MAX = 32
_MEMORY_KB_MIN = 512 << 10

# The imports of a parent, with one entry for each branch on the way from the root.
_Chain = tuple[tuple[Import, ...], ...]


def open_warm_tree() -> WarmTree | None:
    """None unless `tutti dev` pushes. Call it before this process reads the project, because it may
    fork the root, which later pushes use.
    """
    directory = os.environ.pop("TUTTI_EXPORT_PARENTS", "")
    if not directory or not _branches_max():
        return None
    try:
        return WarmTree(directory)
    except OSError:
        return None


class WarmTree:
    def __init__(self, directory: str) -> None:
        # The directory's own path may be too long for the address of a socket.
        self._directory = f"/proc/self/fd/{os.open(directory, os.O_PATH)}"
        # A push may load the files a second time without TUTTI_ENV, which then has its own tree.
        self._prefix = "selected-" if has_selection() else "production-"
        self._start = _start_of_process()
        self._parents: dict[str, str] = {}  # The address for each workflow file.
        if self._check(root := self._address(())) is None:
            start_root(root)

    def prepare(self, imports: Mapping[str, Sequence[Import]]) -> list[str]:
        """Starts the parents for these files and their leading imports. Returns the files that have one."""
        chains = {path: _chains(entries) for path, entries in imports.items()}
        uses = collections.Counter(chain for found in chains.values() for chain in found)
        # A parent has at least the uses of its branches, so it precedes them.
        planned = sorted(uses, key=lambda chain: (-uses[chain], len(chain)))[: _branches_max()]
        self._end_all_except(planned)
        running = self._start_branches(planned)
        self._end_all_except(running)
        self._parents = {
            path: self._address(chain)
            for path, found in chains.items()
            for chain in found  # The longest wins.
            if chain in running
        }
        return list(self._parents)

    def run(self, path: str, work: Callable[[bool], None]) -> None:
        """Waits for `Parent.run` in a fork of the file's parent, which may decline the work."""
        request(self._parents[path], Parent.run, import_location(path)[1], work)

    def _start_branches(self, planned: list[_Chain]) -> list[_Chain]:
        """Returns those that run. If an import fails, the file repeats it and reports the error."""
        running: list[_Chain] = [()]
        free_kb = max(_MEMORY_KB_MIN, os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE") >> 13)
        for chain in planned:
            if chain[:-1] not in running or free_kb <= 0:
                continue
            address = self._address(chain)
            if (added_kb := self._check(address)) is None:
                name = os.path.basename(address)
                added_kb = request(self._address(chain[:-1]), Parent.branch, name, chain[-1])
            if added_kb is not None:
                running.append(chain)
                free_kb -= added_kb
        return running

    def _check(self, address: str) -> int | None:
        """The memory of the parent. None if there is none, or if it was stale and has been ended."""
        if (added_kb := request(address, Parent.check)) is None:
            _end(address)
        return added_kb

    def _end_all_except(self, chains: list[_Chain]) -> None:
        kept = set(map(self._address, [(), *chains]))
        for name in os.listdir(self._directory):
            if name.startswith(self._prefix) and f"{self._directory}/{name}" not in kept:
                _end(f"{self._directory}/{name}")

    def _address(self, chain: _Chain) -> str:
        digest = hashlib.sha256(ascii((self._start, chain)).encode()).hexdigest()
        return f"{self._directory}/{self._prefix}{digest[:32]}"


def _branches_max() -> int:
    """The server's option `warm-processes` can lower it."""
    option = os.environ.get("TUTTI_WARM_PROCESSES", "")
    return min(int(option), _BRANCHES_MAX) if option.isdecimal() else _BRANCHES_MAX


def _start_of_process() -> tuple[object, ...]:
    """What a fork of the root would otherwise inherit from an earlier push."""
    env_file = b""
    if project_directory.push:
        with contextlib.suppress(OSError):
            env_file = pathlib.Path(project_directory.push.directory, ".env").read_bytes()
    return (
        sys.executable,
        sys.version,
        sys.flags,
        tuple(sys.path),
        os.getcwd(),
        os.stat(".").st_ino,
        sorted(os.environb.items()),
        env_file,
        project_directory.push,
        package_archive(False).completed([])[1],
        package_archive(True).completed([])[1],
    )


def _chains(imports: Sequence[Import]) -> list[_Chain]:
    """The parents that a file with these imports could use, from the smallest to the largest."""
    groups = [tuple(group) for _, group in itertools.groupby(imports, lambda one: one.package)]
    return [tuple(groups[: count + 1]) for count in range(len(groups))]


def _end(address: str) -> None:
    request(address, Parent.end)
    pathlib.Path(address).unlink(missing_ok=True)
