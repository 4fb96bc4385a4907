"""What Iceberg and Delta tables have in common: a change from one snapshot to another, which may need several checks."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterable
from typing import Any

from tutti._data.errors import DataError
from tutti._data.sources.check import Check, Findings, Param, digest

_PAYLOAD_PARTITIONS_MAX = 1000

Partition = dict[str, Param]


@dataclasses.dataclass
class Position:
    """The cursor. While `target` is set, the first `offset` partitions of the change to it have been reported."""

    table: str
    snapshot: int | None = None
    mark: Any = None  # tells whether `snapshot` is still part of the table's history
    resets: int = 0
    target: int | None = None
    offset: int = 0
    listing: str | None = None  # a digest of the list that `offset` counts in


def report_change(
    check: Check,
    findings: Findings,
    position: Position,
    *,
    target: int,
    mark: Any,
    partitions: Iterable[Partition],
    is_reset: bool,
) -> None:
    """Adds the events for the change from `position` to the snapshot `target`, and sets the cursor.

    There is one event for each partition, or one for all with `per: commit`. If they do not all
    fit, the cursor records how many were sent. A *reset* is a change without a history between the
    two snapshots, as after a rollback.
    """
    texts = sorted({json.dumps(partition) for partition in partitions})
    distinct = [json.loads(text) for text in texts]
    if (
        is_reset
        and position.target is None
        and len(distinct) > check.settings.get("max_reset", len(distinct))
    ):
        raise DataError(
            f"the history of the table no longer leads back to {position.snapshot}, and a reset would send {len(distinct):,} "
            f"partitions, more than max_reset. To send them, raise max_reset; to skip them, run '{check.seek_command('now')}'"
        )
    # An expiry between two checks can change how the partitions are found.
    listing = digest(texts)
    previous = "" if position.snapshot is None else str(position.snapshot)
    common: Partition = {"snapshot": str(target), "previous": previous, "reset": int(is_reset)}
    # After a rollback, the same two snapshots can be a change again.
    change = f"{position.table}/{position.resets}/{previous}..{target}"
    offset = position.offset if (position.target, position.listing) == (target, listing) else 0
    if check.settings.get("per") == "commit":
        if distinct:
            findings.add_event(
                change,
                common,
                {
                    "partitions": distinct[:_PAYLOAD_PARTITIONS_MAX],
                    "partition_count": len(distinct),
                },
            )
        offset = len(distinct)
    while offset < len(distinct) and not findings.is_full():
        partition = distinct[offset]
        findings.add_event(
            "/".join([change, *(f"{name}={value!r}" for name, value in partition.items())]),
            common | partition,
        )
        offset += 1
    findings.lag = max(0, len(distinct) - offset)
    after = (
        dataclasses.replace(position, target=target, offset=offset, listing=listing)
        if findings.lag
        else Position(position.table, target, mark, position.resets + is_reset)
    )
    # The table may have changed again while this change took several checks.
    findings.more = position.target is not None
    findings.cursor = dataclasses.asdict(after)
