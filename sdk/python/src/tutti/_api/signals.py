"""Waiting for signals and sending them. In a plain call, both return immediately."""

from __future__ import annotations

import datetime as dt

from tutti._api.active import active_tracer
from tutti._api.options import Duration


def wait_for(signal: str, /, *, wait_timeout: Duration | None = None, **match: int | str | dt.date) -> None:
    """Holds all later calls until there is an event of the signal with these parameters. The run fails after `wait_timeout`."""
    if tracer := active_tracer.get():
        from tutti._trace.calls import call_signal

        call_signal(tracer, "wait_for", signal, match, **({} if wait_timeout is None else {"wait_timeout": wait_timeout}))


def announce(signal: str, /, **params: int | str | dt.date) -> None:
    """Sends an event of the signal when all earlier calls have completed."""
    if tracer := active_tracer.get():
        from tutti._trace.calls import call_signal

        call_signal(tracer, "announce", signal, params)
