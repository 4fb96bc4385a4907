"""New and changed files in a directory or a bucket.

A file may appear with a time in the past, so the newest time is not a safe cursor. The cursor divides the `lookback` into slots, and has for
each the number and a digest of the files that were reported. If a slot's digest differs, all its files are reported again, and the server
drops the repeats by their IDs.
"""

from __future__ import annotations

import collections
import os
import stat
import time
from collections.abc import Iterator
from typing import NamedTuple

from tutti._data import database_file, s3
from tutti._data.errors import DataError
from tutti._data.sources.check import Check, Findings, Param, digest
from tutti._data.sources.pattern import Pattern

_DEFAULT_LOOKBACK_MS = 24 * 3600 * 1000
_DEFAULT_SETTLE_MS = 5000
_SLOTS = 256
_FILES_MAX = 1_000_000
# The kernel dates files by a clock that is up to one tick behind.
_TICK_MS = 10


class File(NamedTuple):
    time_ms: int
    identity: str
    params: dict[str, Param]


def run(check: Check) -> Findings:
    pattern = Pattern(check.settings.get("pattern", "**"))
    now_ms = time.time_ns() // 1_000_000
    if check.connection is None:
        root = os.path.normpath(check.settings["path"])
        now_ms -= check.settings.get("settle_ms", _DEFAULT_SETTLE_MS)
        files: Iterator[File] = (file for file in _list_directory(root, pattern) if file.time_ms <= now_ms)
        findings, start_ms = Findings(check, "file", root), check.create_time - _TICK_MS
    else:
        bucket, prefix = s3.locate_directory(check.connection_of_kind("s3"), check.settings.get("path", ""))
        files = _list_bucket(check, bucket, prefix, pattern)
        # S3 dates objects to the second.
        findings, start_ms = Findings(check, f"s3://{bucket}", prefix.rstrip("/") or "/"), check.create_time // 1000 * 1000
    findings.cursor = check.cursor or {"floor": 0 if check.from_beginning else start_ms, "slots": {}}
    report_new_files(files, findings, now_ms, check.settings.get("lookback_ms", _DEFAULT_LOOKBACK_MS))
    return findings


def report_new_files(files: Iterator[File], findings: Findings, now_ms: int, lookback_ms: int) -> None:
    """`now_ms` is from before the listing."""
    width = max(lookback_ms // _SLOTS, 1000)
    floor, before = findings.cursor["floor"], findings.cursor["slots"]
    slots = collections.defaultdict(list)
    for count, file in enumerate(file for file in files if file.time_ms >= floor):
        if count == _FILES_MAX:
            raise DataError(f"more than {_FILES_MAX:,} files are new or within the lookback; narrow the path or the pattern")
        slots[file.time_ms // width * width].append(file)
    new_floor = (now_ms - lookback_ms) // width * width
    after = {}
    for start, members in sorted(slots.items()):
        members.sort(key=lambda file: file[:2])
        count, expected = before.get(str(start), (0, ""))
        if digest(file.identity for file in members[:count]) != expected:
            count = 0
        while count < len(members) and not findings.is_full():
            findings.add_event(members[count].identity, members[count].params)
            count += 1
        if count < len(members):
            findings.lag += len(members) - count
            new_floor = min(new_floor, start)
        if count:
            after[start] = [count, digest(file.identity for file in members[:count])]
    findings.cursor = {"floor": max(floor, new_floor), "slots": {str(start): entry for start, entry in after.items() if start >= new_floor}}


def _list_directory(root: str, pattern: Pattern) -> Iterator[File]:
    database_file.check_persistent(os.path.join(root, "*"), "path")
    if not os.path.isdir(root):
        raise DataError(f"the directory {root} does not exist on this node")
    directories = [pattern.prefix[:pattern.prefix.rfind("/") + 1]]
    while directories:
        directory = directories.pop()
        for entry in _entries(os.path.join(root, directory)):
            key = directory + entry.name
            if entry.name.startswith(".") and not pattern.names_hidden_files:
                continue
            # A symbolic link to a directory could lead in a circle unless the depth is limited.
            if entry.is_dir(follow_symlinks=pattern.depth is not None):
                if pattern.depth is None or key.count("/") < pattern.depth:
                    directories.append(f"{key}/")
            elif (captures := pattern.match(key)) is not None and (status := _regular_file_status(entry)):
                etag = f"{status.st_size}-{status.st_mtime_ns}"
                # A rename keeps the modification time, but not the change time.
                yield File(status.st_ctime_ns // 1_000_000, f"{entry.path} {etag}",
                           {"key": key, "path": entry.path, "size": status.st_size, "etag": etag, **captures})


def _entries(directory: str) -> list[os.DirEntry[str]]:
    try:
        return list(os.scandir(directory))
    except (FileNotFoundError, NotADirectoryError):
        return []
    except OSError as error:
        raise DataError(f"cannot list {directory} as user {os.getuid()}: {error.strerror}") from None


def _regular_file_status(entry: os.DirEntry[str]) -> os.stat_result | None:
    try:
        status = entry.stat()
    except FileNotFoundError:
        return None
    return status if stat.S_ISREG(status.st_mode) else None


def _list_bucket(check: Check, bucket: str, prefix: str, pattern: Pattern) -> Iterator[File]:
    connection = check.connection_of_kind("s3")
    with s3.translated_errors(connection, f"list s3://{bucket}/{prefix}"):
        for page in s3.client(connection).get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=prefix + pattern.prefix):
            for item in page.get("Contents", ()):
                key = item["Key"]
                if not key.endswith("/") and (captures := pattern.match(key.removeprefix(prefix))) is not None:
                    path, etag, time_ms = f"s3://{bucket}/{key}", item["ETag"].strip('"'), int(item["LastModified"].timestamp() * 1000)
                    # A marker such as _SUCCESS has the same ETag each time it is written.
                    yield File(time_ms, f"{path} {etag} {time_ms}",
                               {"bucket": bucket, "key": key, "path": path, "size": item["Size"], "etag": etag, **captures})
