"""What `tutti.events()` returns."""

from __future__ import annotations

import dataclasses
from typing import Any


@dataclasses.dataclass(frozen=True)
class SignalEvent:
    """An event of a signal. `seq_id` is its number in the signal. `payload` is empty if the event has none."""

    signal: str
    seq_id: int
    params: dict[str, int | str]
    payload: dict[str, Any]
