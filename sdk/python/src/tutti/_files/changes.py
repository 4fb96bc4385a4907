"""Changes to the files of a project, and the rules for combining them.

Each step has its own copy of the project, and what it changes there is passed to later steps. A
step's changes map relative names to `Change`. Each records the content that it has replaced, so
`merge` can tell a sequence of edits from two parallel steps that have changed the same file. In
such a conflict, the later change wins and the run gets a warning. A file that cannot be passed on
stays on record as `lost`, so that later steps do not get an older version instead.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Literal, NamedTuple

from tutti._values.store import BlobRef
from tutti.errors import TuttiError

FILES_MAX = 10_000
BYTES_MAX = 1 << 30
_NAMED_MAX = 4


class LimitExceeded(TuttiError):
    tutti_retryable = False

    def __init__(self, names: Iterable[str], cause: str) -> None:
        super().__init__(
            f"later steps cannot get {listed(names)}, because {cause}. Return the Path of a large file or "
            "directory, or use object storage. For scratch files, use tempfile"
        )


class Change(NamedTuple):
    """What has happened to one name. It is stored as a JSON object without its defaults.

    The kind `lost` is a file that cannot be passed on. The kind `read` is no change: it records
    that a step has looked for files that the run had not written, and its name is a slash and a
    glob pattern.
    """

    kind: Literal["file", "directory", "link", "deleted", "lost", "read"]
    blob: BlobRef | None = None
    size: int = 0
    target: str = ""  # Of a link.
    is_executable: bool = False
    mtime_ns: int = 0
    replaces: str = ""  # The `content` that its step has started with.
    is_pushed: bool = False  # The project has this name.
    # The run has looked for the file before it first wrote it.
    was_sought: bool = False
    is_update: bool = False  # Its step has read the earlier content, or appended to it.
    is_database: bool = False
    is_declared: bool = False  # In `output_files`.
    is_log: bool = False  # A logging handler writes it.
    names_directory: bool = False  # It contains the absolute path of its step's working directory.
    # That path, if the file is text. Each later step gets its own directory in its place.
    text_root: str = ""
    start_directory: str = ""  # Of its step, in the project.

    @property
    def content(self) -> str:
        """A string that identifies the new content, and is the same in each run. It is empty if the
        name is as in the pushed project.
        """
        if self.kind == "read" or (self.kind == "deleted" and not self.is_pushed):
            return ""
        return (
            str(self.blob["sha256"][:32]) + "x" * self.is_executable
            if self.blob
            else self.kind + self.target
        )


Changes = dict[str, Change]  # By relative name.


def merge(changes: Changes, later: Changes) -> list[str]:
    """Adds `later` to `changes`. Returns the conflicts: the names for which `later` overwrites a
    change that its steps have not seen.
    """
    conflicts = []
    for name, new in later.items():
        if (old := changes.get(name)) is None or old.kind == "read":
            changes[name] = new
        else:
            # The later step has started from other content. That is harmless for a log, and if both
            # steps have written the same content from scratch.
            if (
                new.replaces != old.content
                and (new.content != old.content or new.is_update)
                and not new.is_log
            ):
                conflicts.append(name)
            changes[name] = new._replace(
                replaces=old.replaces,
                is_update=old.is_update,
                was_sought=old.was_sought,
                is_declared=old.is_declared or new.is_declared,
            )
    return conflicts


def merged(parts: Iterable[Changes]) -> Changes:
    changes: Changes = {}
    for part in parts:
        merge(changes, part)
    return changes


def _excess(earlier: Changes, changes: Changes) -> str:
    """Names the limit that the changes exceed together, if any."""
    if len(both := earlier | changes) > FILES_MAX:
        return f"{FILES_MAX:,} files"
    size = sum(change.size for change in both.values())
    return f"{BYTES_MAX >> 30} GiB" if size > BYTES_MAX else ""


def enforce_limits(
    earlier: Changes, changes: Changes, is_unneeded: Callable[[str], bool] = lambda _: False
) -> None:
    """Raises `LimitExceeded` unless all changes fit. To make them fit, it removes those that change
    nothing, and marks as lost those that `is_unneeded` selects.
    """
    if not _excess(earlier, changes):
        return
    for name, change in list(changes.items()):
        if not change.content and not change.replaces:
            del changes[name]
    for name, change in list(changes.items()) if _excess(earlier, changes) else ():
        if not (change.is_log or is_unneeded(name)):
            continue
        if name in earlier or change.is_pushed:
            changes[name] = Change("lost", replaces=change.replaces, is_pushed=change.is_pushed)
        else:
            # One entry for all new files of a directory, as in "out/*".
            del changes[name]
            changes[name[: name.find("/") + 1] + "*"] = Change("lost")
    if limit := _excess(earlier, changes):
        raise LimitExceeded(changes, f"the changes of a run are limited to {limit}")


def state_names(changes: Changes) -> list[str]:
    """Returns the changes that look like state, which a program would use again the next time it
    runs.

    Those are files that the run has looked for before writing them, and deleted files of the
    project. A database always counts, because its reads cannot be observed.
    """

    def is_state(change: Change) -> bool:
        return (
            change.was_sought or change.is_database
            if change.kind == "file"
            else change.kind == "deleted" and change.is_pushed
        )

    return [
        name
        for name, change in changes.items()
        if is_state(change) and not _is_output(name, change)
    ]


def overwritten_names(changes: Changes, pushed_digest: Callable[[str], str]) -> list[str]:
    """Returns the pushed files that have new content. Later runs still get the pushed content."""
    return [
        name
        for name, change in changes.items()
        if change.is_pushed
        and change.blob
        and not _is_output(name, change)
        and change.blob["sha256"] != pushed_digest(name)
    ]


def _is_output(name: str, change: Change) -> bool:
    """Whether the file is known to be a result of the run, which no later run reads."""
    return change.is_declared or change.is_log or name.endswith(".log")


def listed(names: Iterable[str]) -> str:
    """Joins names for a warning. Many names are shortened to their top directories, to leave space
    for the remedy.
    """
    if len(shown := sorted(names)) > _NAMED_MAX:
        shown = list(dict.fromkeys("".join(name.partition("/")[:2]) for name in shown))
    return ", ".join(
        name if len(name) <= 60 else f"...{name[-57:]}" for name in shown[:_NAMED_MAX]
    ) + " and more" * (len(shown) > _NAMED_MAX)
