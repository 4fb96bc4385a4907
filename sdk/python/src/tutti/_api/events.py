"""`tutti.events()`: the signal events that started the run."""

from __future__ import annotations

from tutti._api.context import current
from tutti._api.signal_event import SignalEvent


def events(signal: str | None = None) -> list[SignalEvent]:
    """In a step or a worker's job: the signal events that started the run, oldest first for each signal. In a plain call, there are none.

    Args:
        signal: Only the events of this signal. Default: all.

    Raises:
        TuttiError: An event has expired, or the workflow function is being pushed.
    """
    return current()._read_events(signal)
