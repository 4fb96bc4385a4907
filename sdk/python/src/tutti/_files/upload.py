"""Stores the content of changed files, except what must not or cannot travel."""

from __future__ import annotations

import mmap
import os
import re
import shutil
from collections.abc import Callable

from tutti._files.changes import Change, Changes, LimitExceeded, enforce_limits
from tutti._project.layout import may_hold_credentials
from tutti._values.secrets import Secrets
from tutti._values.store import BlobStore
from tutti.errors import ApiError

_TEXT_BYTES_MAX = 16 << 20
_TOO_LARGE = "the size exceeds the limit of the server's blob store"


def upload(
    changes: Changes,
    earlier: Changes,
    root: str,
    store: BlobStore,
    secrets: Secrets,
    is_unneeded: Callable[[str], bool],
) -> dict[str, str]:
    """Completes the changes. Returns why each lost file is lost.

    A file over a limit fails the step, unless `is_unneeded` says that it travels another way.
    """
    enforce_limits(earlier, changes, is_unneeded)
    losses: dict[str, str] = {}
    for name, change in list(changes.items()):
        if (text := name + change.target).encode(
            errors="replace"
        ).decode() != text or secrets.occur_in(text.encode()):
            del changes[name]
            losses[name.encode(errors="replace").decode()] = (
                "the name is not UTF-8, or contains a secret"
            )
        elif change.kind == "file":
            if isinstance(stored := _stored(name, change, root, store, secrets), str):
                if stored == _TOO_LARGE and not (change.is_log or is_unneeded(name)):
                    raise LimitExceeded([name], stored)
                losses |= {} if change.is_log or stored == _TOO_LARGE else {name: stored}
                stored = Change(
                    "lost",
                    replaces=change.replaces,
                    is_pushed=change.is_pushed,
                    is_log=change.is_log,
                )
            changes[name] = stored
    return losses


def _is_text(data: bytes) -> bool:
    return (
        not re.search(rb"[\x00-\x08\x0e-\x1f]", data)
        and data.decode(errors="replace").encode() == data
    )


def _stored(
    name: str, change: Change, root: str, store: BlobStore, secrets: Secrets
) -> Change | str:
    if may_hold_credentials(name):
        return "the name suggests credentials"
    try:
        copy = shutil.copyfile(
            f"{root}/{name}", store.new_path()
        )  # A thread or a child process may still be writing.
    except (FileNotFoundError, PermissionError):
        return "the content cannot be read"
    if os.path.getsize(copy):
        with open(copy, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            if secrets.occur_in(data):
                return "the content has a secret of the step"
            change = change._replace(
                is_database=data[:16] == b"SQLite format 3\0"
                or data[8:12] == b"DUCK"
                or name.endswith((".wal", "-wal")),
                names_directory=data.find(os.fsencode(f"{root}/")) >= 0,
            )
            if (
                change.names_directory
                and not change.is_log
                and len(data) <= _TEXT_BYTES_MAX
                and _is_text(data[:])
            ):
                change = change._replace(text_root=root)
    try:
        return change._replace(blob=store.put(copy))
    except ApiError as error:
        if error.status != 413:
            raise
        return _TOO_LARGE
