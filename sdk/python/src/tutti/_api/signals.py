"""Waiting for signals and sending them. In a plain call, both return immediately."""

from __future__ import annotations

import datetime as dt

from tutti._api.active import active_tracer
from tutti._api.options import Duration


def wait_for(signal: str, /, *, wait_timeout: Duration | None = None, **match: int | str | dt.date) -> None:
    """After all earlier calls, holds all later calls until there is an event of the signal. In a plain call, it returns immediately.

    Args:
        signal: The name of the signal, which must be known at the push.
        wait_timeout: The duration after which the run fails. Default: none.
        match: Parameters that the event must have.

    Raises:
        DefinitionError: At the push, a parameter is not an int, a str, a date or a datetime.
    """
    if tracer := active_tracer.get():
        tracer.call_signal(True, signal, match, {} if wait_timeout is None else {"wait_timeout": wait_timeout})


def announce(signal: str, /, **params: int | str | dt.date) -> None:
    """Sends an event of the signal when all earlier calls have completed. In a plain call, it does nothing.

    Args:
        signal: The name of the signal, which must be known at the push.
        params: The parameters of the event.

    Raises:
        DefinitionError: At the push, a parameter is not an int, a str, a date or a datetime.
    """
    if tracer := active_tracer.get():
        tracer.call_signal(False, signal, params, {})
