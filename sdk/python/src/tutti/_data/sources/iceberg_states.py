"""Finds the partitions that differ between two snapshots of an Iceberg table that no history
connects, as after a rollback or an expiry.

A source runs a *check* periodically (see `check`), which reports the partitions that have changed
since the snapshot that the last check has read. The *state* of a partition is the sum of the hashes
of its file paths. Sums can be added and subtracted, so the difference between two snapshots needs
only the manifests that they do not share.

The last snapshot may expire, so its states are stored in *pages*: named strings that the server
keeps with the source's cursor. The page `snapshot` has the ID of that snapshot, and up to 64 others
have the states. A table that is too large gets only the page `snapshot`.
"""

from __future__ import annotations

import collections
import hashlib
import json
import zlib
from collections.abc import Callable, Iterable
from typing import Any

from tutti._data.sources.check import Check, Findings, pages_with_prefix
from tutti._data.sources.tables import Partition

_PREFIX = "partitions/"
_PAGES = 64
_BYTES_MAX = 4 << 20
# A larger table is not scanned just to have its states.
_SCANNED_FILES_MAX = 50_000

States = dict[str, int]  # by the JSON of the partition


class PartitionStates:
    def __init__(
        self,
        check: Check,
        table: Any,
        snapshot_id: int | None,
        entries: Callable[[Any, Iterable[Any]], Iterable[tuple[Partition, str]]],
    ) -> None:
        """`snapshot_id` is the last snapshot that was read from this table. `entries` yields the
        partition and the path of each file in some manifests of a table.
        """
        self._is_enabled = not check.is_test  # A test of the source stores nothing.
        self._table = table
        self._entries = entries
        # The last snapshot that was read, or None if it has expired.
        self._earlier: Any = table.snapshot_by_id(snapshot_id) if snapshot_id is not None else None
        self._pages = pages_with_prefix(check, _PREFIX)
        # The snapshot that the pages describe. They are usable only if it is the last one that was
        # read.
        self._stored_at = self._pages.pop("snapshot", None)
        self._has_states = self._stored_at == str(snapshot_id) and bool(self._pages)
        # The states from a full scan by snapshot ID, so that `store` need not repeat the scan.
        self._scanned: dict[int, States] = {}  # by snapshot

    def different_partitions(self, target: Any) -> list[Partition] | None:
        """Returns the partitions whose files differ between the last snapshot and `target`.

        Returns None if it cannot tell: the last snapshot has expired and its states were not
        stored, or the check is a test.
        """
        if self._is_enabled and self._earlier:
            difference = self._difference(target)
        elif self._is_enabled and self._has_states:
            if target.snapshot_id not in self._scanned:
                self._scanned[target.snapshot_id] = self._states_of(
                    target.manifests(self._table.io)
                )
            difference = _combined(self._scanned[target.snapshot_id], self._stored(), -1)
        else:
            return None
        return [json.loads(text) for text in difference]

    def store(self, findings: Findings, target: Any) -> None:
        """Stores the states of the snapshot `target` in the pages of the check's result.

        They come from the cheapest source: a scan that has already happened, the stored states plus
        the difference, or a new scan if the table is small enough.
        """
        if not self._is_enabled or self._stored_at == str(target.snapshot_id):
            return
        states = self._scanned.get(target.snapshot_id)
        if states is None and self._has_states and self._earlier:
            states = _combined(self._stored(), self._difference(target), 1)
        elif states is None:
            manifests = target.manifests(self._table.io)
            if (
                sum(
                    (one.added_files_count or 0) + (one.existing_files_count or 0)
                    for one in manifests
                )
                <= _SCANNED_FILES_MAX
            ):
                states = self._states_of(manifests)
        findings.set_pages(
            _PREFIX,
            {"snapshot": str(target.snapshot_id)} | ({} if states is None else _to_pages(states)),
        )

    def _stored(self) -> States:
        return {
            text: state for page in self._pages.values() for text, state in json.loads(page).items()
        }

    def _difference(self, target: Any) -> States:
        """Reads only the manifests that the two snapshots do not share."""
        old, new = (
            {one.manifest_path: one for one in snapshot.manifests(self._table.io)}
            for snapshot in (self._earlier, target)
        )
        return _combined(
            self._states_of(one for path, one in new.items() if path not in old),
            self._states_of(one for path, one in old.items() if path not in new),
            -1,
        )

    def _states_of(self, manifests: Iterable[Any]) -> States:
        sums: States = collections.defaultdict(int)
        for partition, path in self._entries(self._table, manifests):
            sums[json.dumps(partition)] += int.from_bytes(
                hashlib.blake2b(path.encode(), digest_size=7).digest(), "big"
            )
        return sums


def _combined(left: States, right: States, sign: int) -> States:
    """Returns `left + sign * right` for each partition, modulo the 56 bits of a hash. Partitions
    whose result is zero are left out, so a difference has only those that have changed.
    """
    return {
        text: state
        for text in left.keys() | right.keys()
        if (state := (left.get(text, 0) + sign * right.get(text, 0)) % 2**56)
    }


def _to_pages(states: States) -> dict[str, str]:
    """Spreads the states over pages by a hash of the partition. Returns no pages if they are too
    large. The page 00 always exists, so that a table without files is known to have states.
    """
    pages: dict[str, States] = {"00": {}}
    for text, state in sorted(_combined(states, {}, 1).items()):
        pages.setdefault(f"{zlib.crc32(text.encode()) % _PAGES:02}", {})[text] = state
    texts = {name: json.dumps(page) for name, page in pages.items()}
    return texts if sum(map(len, texts.values())) <= _BYTES_MAX else {}
