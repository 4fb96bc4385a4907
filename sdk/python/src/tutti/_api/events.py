"""`tutti.events()`: the signal events that started the run."""

from __future__ import annotations

import dataclasses
from typing import Any

from tutti._api.context import current


@dataclasses.dataclass(frozen=True)
class SignalEvent:
    """An event of a signal. `seq_id` is its number in the signal. `payload` is empty if the event has none."""

    signal: str
    seq_id: int
    params: dict[str, int | str]
    payload: dict[str, Any]


def events(signal: str | None = None) -> list[SignalEvent]:
    """In a step or a worker's job: the signal events that started the run, oldest first for each signal. In a plain call, there are none.

    Args:
        signal: Only the events of this signal. Default: all.

    Raises:
        TuttiError: An event has expired, or the workflow function is being pushed.
    """
    return current()._read_events(signal)
