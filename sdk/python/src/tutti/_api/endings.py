"""How a step ends other than with a result or an error. See docs/reference/control-flow.md."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from tutti.errors import EncodingError

if TYPE_CHECKING:
    import datetime as dt


class Ending(BaseException):
    """No error, so `except Exception` does not catch it. `outcome` is what the server gets as `tutti_outcome`."""

    outcome: dict[str, Any]
    tutti_ending = True


class Skip(Ending):
    """Raise this in a step or a worker to skip it, and with it the steps that depend on it. `reason` goes into the step's timeline."""

    def __init__(self, reason: str = "") -> None:
        super().__init__(reason)
        self.outcome = {"status": "skipped", "reason": str(reason)}


class Reschedule(Ending):
    """Raise this in a step or a worker to have it called again later. Until then it holds no process, and it uses no retry.

    Args:
        after: The delay, as a `timedelta` or in seconds.
        at: The time of the next call, with a time zone. Pass either `after` or `at`.
        state: Plain JSON data of up to 64 KiB, which the next call finds in `tutti.current().state`.
        reason: What `tutti why` shows in the meantime.

    Raises:
        EncodingError: The time is invalid, or `state` would not come back from JSON unchanged.
    """

    def __init__(
        self,
        after: float | dt.timedelta | None = None,
        *,
        at: dt.datetime | None = None,
        state: Any = None,
        reason: str = "",
    ) -> None:
        super().__init__(reason)
        self.outcome = {
            "status": "rescheduled",
            "state": _copy_as_json(state),
            "reason": str(reason),
            **_time_field(after, at),
        }


def outcome_output(outcome: dict[str, Any]) -> dict[str, Any]:
    return {"tutti_outcome": outcome}


def _time_field(after: object, at: object) -> dict[str, float]:
    import datetime
    import math

    seconds = after.total_seconds() if isinstance(after, datetime.timedelta) else after
    if at is None and isinstance(seconds, (int, float)) and math.isfinite(seconds):
        return {"after": max(float(seconds), 0)}
    if after is None and isinstance(at, datetime.datetime) and at.utcoffset() is not None:
        return {"at": math.ceil(at.timestamp() * 1000)}
    raise EncodingError(
        "Reschedule needs either after, a timedelta or seconds, or at, a datetime with a time zone"
    )


def _copy_as_json(state: Any) -> Any:
    try:
        copy = json.loads(json.dumps(state, allow_nan=False, ensure_ascii=False).encode())
    except (TypeError, ValueError) as error:
        raise EncodingError(f"the state of Reschedule must be plain JSON data: {error}") from None
    if copy != state:
        raise EncodingError(
            "the state of Reschedule must be plain JSON data: use lists instead of tuples, and only strings as keys"
        )
    return copy
