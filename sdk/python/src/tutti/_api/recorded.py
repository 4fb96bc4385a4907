"""The clock and random numbers of a dynamic workflow, whose replay gets the same values. In a step and in a plain call, nothing is recorded."""

from __future__ import annotations

import datetime as dt
import os
import time
from random import Random
from uuid import UUID

from tutti._api.active import dynamic_run, require_untraced


def _recorded(name: str, value: int) -> int:
    if run := dynamic_run():
        return run.recorded(name, value)
    require_untraced(name, "Call it in a step, or use tutti.run_time()")
    return value


def now() -> dt.datetime:
    """The current time in UTC. A replay of a dynamic workflow gets the time of the first execution."""
    return dt.datetime.fromtimestamp(0, dt.timezone.utc) + dt.timedelta(
        microseconds=_recorded("tutti.now()", time.time_ns() // 1000)
    )


def random() -> Random:
    """A new generator of random numbers, which has the same seed in a replay of a dynamic workflow. The seed is stored, so it is not secret."""
    return Random(_recorded("tutti.random()", int.from_bytes(os.urandom(16), "big")))


def uuid() -> UUID:
    """A random UUID, which is the same in a replay of a dynamic workflow."""
    return UUID(int=_recorded("tutti.uuid()", int.from_bytes(os.urandom(16), "big")), version=4)


def sleep(duration: float | dt.timedelta) -> None:
    """Waits for a `duration`, which is a `timedelta` or seconds. A dynamic workflow holds no slot meanwhile, and its replay does not wait."""
    seconds = max(duration.total_seconds() if isinstance(duration, dt.timedelta) else duration, 0)
    if run := dynamic_run():
        run.sleep(seconds)
    else:
        require_untraced("tutti.sleep()", "Use time.sleep")
        time.sleep(seconds)


def savepoint() -> None:
    """Limits what a restart of a dynamic workflow repeats inside a `try` with `finally`, or a `with`.

    If all its calls have succeeded and the restart adds one, the cleanup may have undone the others,
    so the restart repeats them. It does not repeat those before a savepoint.
    """
    if run := dynamic_run():
        run.savepoint()
    else:
        require_untraced(
            "tutti.savepoint()", "Remove it: a restart keeps the steps before a `try` statement"
        )
