"""A source that reports new and changed files in a bucket, or in a directory of the node or of an
SFTP server. `run` is one *check*, or poll (see `check`).

In a directory, times say little: `chmod` changes them, and moving a directory does not. So the
source remembers the ID of each file that it has seen, and only its first listing goes by time. A
bucket, a source with `lookback` and a very large directory use a time window instead (see
`time_window`). A file in a directory is reported only once it has *settled*: it has not changed for
some seconds, so its upload is probably complete.

The cursor has these fields:
- `selection`: the place, the pattern and the exclusions that it belongs to.
- `start`: the time from which the source reads.
- `seen`: true if the IDs are in the pages, and false if the directory has too many files for that.
- `floor` and `slots`: the time window, if the IDs are not used.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import time
from collections.abc import Callable, Iterator
from typing import Any

from tutti._data import datasets, s3
from tutti._data.errors import DataError
from tutti._data.sources import time_window
from tutti._data.sources.check import Check, Findings, digest
from tutti._data.sources.listing import File, Selection, list_bucket, list_directory, list_sftp
from tutti._data.sources.seen import SEEN_MAX, load_seen, store_seen

_DEFAULT_LOOKBACK_MS = 24 * 3600 * 1000
_DEFAULT_SETTLE_MS = 5000
_DEFAULT_SFTP_SETTLE_MS = 60_000  # An upload can stall, and the server has its own clock.
_FILES_MAX = 1_000_000
# The IDs of this many deleted files stay in the pages, in case the files come back.
_VANISHED_KEPT = 50_000
# The kernel dates files by a clock that is up to one tick behind.
_TICK_MS = 10


def run(check: Check) -> Findings:
    selection = Selection(check.settings.get("pattern", "**"), check.settings.get("exclude", []))
    now_ms = time.time_ns() // 1_000_000
    if check.connection is None:
        root = os.path.normpath(check.settings["path"])
        findings = Findings(check, "file", root, has_backlog=True)
        report_new_files(
            check,
            list_directory(root, selection),
            findings,
            max(0, check.start_ms() - _TICK_MS),
            now_ms - check.settings.get("settle_ms", _DEFAULT_SETTLE_MS),
        )
        findings.dataset["name"] = datasets.at_location(
            root
        ).name  # The cursor has the path as it is written, with its links.
    elif check.connection.kind == "sftp":
        from tutti._data.copy.sftp import SftpStore

        root = check.settings.get("path", "")
        with contextlib.closing(SftpStore(check.connection)) as store:
            dataset = store.describe(root)[1]
            findings = Findings(check, dataset.namespace, dataset.name, has_backlog=True)
            report_new_files(
                check,
                list_sftp(store, root, selection),
                findings,
                check.start_ms() // 1000 * 1000,
                now_ms - check.settings.get("settle_ms", _DEFAULT_SFTP_SETTLE_MS),
            )
    elif "settle_ms" in check.settings:
        raise DataError(
            "settle has no effect in a bucket, where a file appears only when it is complete; remove it"
        )
    else:
        bucket, prefix = s3.locate_directory(
            check.connection_of_kind("s3"), check.settings.get("path", "")
        )
        findings = Findings(check, f"s3://{bucket}", prefix.rstrip("/") or "/", has_backlog=True)
        # S3 dates objects to the second.
        report_new_files(
            check,
            list_bucket(check, bucket, prefix, selection),
            findings,
            check.start_ms() // 1000 * 1000,
            now_ms,
        )
    return findings


def report_new_files(
    check: Check, listing: Iterator[File], findings: Findings, start_ms: int, now_ms: int
) -> None:
    """Adds the new files of a listing to the findings, and sets the cursor.

    `now_ms` must be taken before the listing. For a directory, the settling time has been
    subtracted from it, so later files are left for a later check.
    """
    selection = [
        *findings.dataset.values(),
        check.settings.get("pattern", "**"),
        check.settings.get("exclude", []),
    ]
    cursor: dict[str, Any] = {
        "selection": selection,
        "start": start_ms,
        "floor": start_ms,
        "slots": {},
    } | (check.cursor or {})
    if cursor["selection"] != selection:
        cursor |= {"floor": cursor["start"], "slots": {}}
        if cursor.get("seen") is False:
            del cursor["seen"]
    lookback_ms = check.settings.get("lookback_ms", _DEFAULT_LOOKBACK_MS)
    seen = load_seen(check)
    # The previous check decides how new files are recognized now: by `is_unseen` if it has stored
    # IDs, and otherwise by time. `remembers` decides what this check stores for the next one.
    is_unseen = _unseen_test(cursor, selection, seen) if cursor.get("seen") else None

    is_directory = check.connection is None or check.connection.kind == "sftp"
    may_remember = is_directory and "lookback_ms" not in check.settings
    files = (
        list(itertools.islice(listing, SEEN_MAX + 1))
        if may_remember and cursor.get("seen", True)
        else []
    )
    remembers = may_remember and cursor.get("seen", True) and len(files) <= SEEN_MAX
    if not remembers:
        floor = max(cursor["floor"], now_ms - 2 * lookback_ms) if is_unseen else cursor["floor"]
        files = _limited(
            file
            for file in itertools.chain(files, listing)
            if file.time_ms >= floor or (is_unseen and is_unseen(file))
        )

    new = (
        sorted(filter(is_unseen, files), key=lambda file: file[:2])
        if is_unseen
        else time_window.unreported(files, cursor, lookback_ms)
    )
    left = _report(new, findings, now_ms if is_directory else None)

    findings.cursor = {"selection": selection, "start": cursor["start"]}
    if remembers:
        findings.cursor["seen"] = True
    else:
        findings.cursor |= time_window.advance(
            files, left, cursor["floor"], now_ms, lookback_ms
        ) | ({"seen": False} if may_remember else {})
    store_seen(findings, _seen_after(seen, files, left) if remembers else ())


def _unseen_test(
    cursor: dict[str, Any], selection: list[Any], seen: dict[str, None]
) -> Callable[[File], bool]:
    """Returns a test for whether a file is new, by the stored IDs. A file that only a changed
    selection has brought in goes by its time, as in the first listing.
    """
    if cursor["selection"] == selection:
        return lambda file: digest([file.identity]) not in seen
    earlier = (
        Selection(*cursor["selection"][2:]) if cursor["selection"][:2] == selection[:2] else None
    )
    return lambda file: (
        digest([file.identity]) not in seen
        and (
            file.time_ms >= cursor["start"]
            or (earlier is not None and earlier.match(str(file.params["key"])) is not None)
        )
    )


def _limited(files: Iterator[File]) -> list[File]:
    taken = list(itertools.islice(files, _FILES_MAX + 1))
    if len(taken) > _FILES_MAX:
        raise DataError(
            f"more than {_FILES_MAX:,} files are new or within the lookback; narrow the path or the pattern"
        )
    return taken


def _report(new: list[File], findings: Findings, settled_ms: int | None) -> list[File]:
    """Adds an event for each file that has settled and fits, and returns the files that are
    left.
    """
    left = []
    for file in new:
        if settled_ms is not None and file.time_ms > settled_ms:
            left.append(file)
        elif findings.is_full():
            left.append(file)
            findings.lag += 1
        else:
            findings.add_event(file.identity, file.params)
    return left


def _seen_after(seen: dict[str, None], files: list[File], left: list[File]) -> dict[str, None]:
    """Returns the IDs to store: those of the present files that are not waiting, and the earlier
    ones unless too many of them are gone.
    """
    waiting = {file.identity for file in left}
    present = dict.fromkeys(
        digest([file.identity]) for file in files if file.identity not in waiting
    )
    both = seen | present
    # An empty directory may be a file system that is not mounted.
    is_wasteful = files and len(both) - len(present) > max(len(present), _VANISHED_KEPT)
    return present if is_wasteful or len(both) > SEEN_MAX else both
