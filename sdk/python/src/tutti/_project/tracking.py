"""Asks Git which files it tracks. All viewers of a workflow can download its bundle, and keys are
often stored beside the code, untracked.

`Tracking` fails closed: if Git cannot run, it reads the index itself (see `git_index`), and if that
fails too, no file counts as tracked. A link counts only if its target is tracked as well, or it
could bring in any file of the machine. `file_selection` applies the answers.
"""

from __future__ import annotations

import os
import pathlib
import subprocess
import unicodedata
from collections.abc import Iterable, Sequence

from tutti._project import git_index
from tutti._project.layout import repository_ancestors

# These are set if the push runs in a Git hook, and would point Git to the wrong repository.
_REPOSITORY_VARIABLES = ("GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE")
_TIMEOUT_SECONDS = 120
_NAMED_MAX = 100
_NAMED_PER_DIRECTORY_MAX = 5


def _is_in_checkout(directory: str) -> bool:
    """Whether the directory is in a Git checkout, even one that Git cannot read."""
    for start in (directory, os.path.realpath(directory)):
        *_, top = repository_ancestors(start)
        try:
            if "objects" in os.listdir(os.path.join(top, ".git")):
                return True
        except FileNotFoundError:
            continue
        except OSError:  # It is unreadable, or the file of a worktree or a submodule.
            return True
    return False


def _composed(name: str) -> str:
    """On macOS, Git and the file system can encode an accent differently."""
    return unicodedata.normalize("NFC", name)


def _names_in_index(directory: str) -> list[str]:
    """What `git ls-files` would print in the directory."""
    directory = os.path.realpath(directory)
    *_, top = repository_ancestors(directory)
    names = git_index.tracked_names(top) or []
    prefix = "".join(f"{part}/" for part in pathlib.PurePath(directory).relative_to(top).parts)
    return [name.removeprefix(prefix) for name in names if name.startswith(prefix)]


def _tracked_names(directory: str) -> list[str]:
    try:
        done = subprocess.run(
            ["git", "-C", directory, "ls-files", "-z"],
            env={
                name: value
                for name, value in os.environ.items()
                if name not in _REPOSITORY_VARIABLES
            },
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_TIMEOUT_SECONDS,
            check=True,
        )
    except (OSError, subprocess.SubprocessError):
        return _names_in_index(directory)
    return os.fsdecode(done.stdout).split("\0")


class Tracking:
    """A file counts as tracked once it is staged. If neither Git nor its index can be read, no file counts."""

    def __init__(self) -> None:
        self._indexes: dict[str, frozenset[str]] = {}

    def covers(self, directory: str) -> bool:
        """Whether Git tracks any file in this directory."""
        return bool(self._index(directory))

    def tracks(self, directory: str, path: str) -> bool:
        """For a file below `directory`. Git must track both a symbolic link and the file that it leads to."""
        return self._tracks(directory, pathlib.PurePath(path).relative_to(directory).parts)

    def _tracks(self, directory: str, parts: Sequence[str]) -> bool:
        index = self._index(directory)
        # Find the longest start of the path that is in the index.
        for count in range(len(parts), 0, -1):
            if _composed("/".join(parts[:count])) in index:
                entry = os.path.join(directory, *parts[:count])
                if count < len(parts):  # A submodule, or a link to a directory.
                    return self._tracks(os.path.realpath(entry), parts[count:])
                if not os.path.islink(entry):
                    return True
                parent, name = os.path.split(os.path.realpath(entry))
                return self._tracks(parent, [name])
        return False

    def _index(self, directory: str) -> frozenset[str]:
        """The tracked names below the directory."""
        if directory not in self._indexes:
            names = _tracked_names(directory) if _is_in_checkout(directory) else []
            self._indexes[directory] = frozenset(_composed(name) for name in names if name)
        return self._indexes[directory]


def summarized(names: Iterable[str]) -> str:
    """Joins file names for a notice. Many files in one top-level directory are shown as a count."""
    groups: dict[str, list[str]] = {}
    for name in sorted(names):
        printable = name if name.isprintable() else ascii(name)[1:-1]
        groups.setdefault(printable.partition("/")[0], []).append(printable)
    shown = [
        name
        for top, group in groups.items()
        for name in (
            group if len(group) <= _NAMED_PER_DIRECTORY_MAX else [f"{len(group)} files in {top}/"]
        )
    ]
    return ", ".join(shown[:_NAMED_MAX]) + " and more" * (len(shown) > _NAMED_MAX)


def untracked_notice(names: Iterable[str]) -> str:
    return (
        f"Git does not track {summarized(names)}, so the bundle lacks them. To include one, "
        "run `git add NAME`, or add the line !NAME to .tuttiignore"
    )
