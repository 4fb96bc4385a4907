"""Durations as people write them. The JSON format would read `1.5h` as five hours."""

from __future__ import annotations

import datetime as dt
import re

from tutti._api.options import Duration

_UNITS = {
    **dict.fromkeys(("w", "week", "weeks"), 604_800.0),
    **dict.fromkeys(("d", "day", "days"), 86_400.0),
    **dict.fromkeys(("h", "hour", "hours"), 3600.0),
    **dict.fromkeys(("m", "min", "minute", "minutes"), 60.0),
    **dict.fromkeys(("s", "sec", "second", "seconds"), 1.0),
    "ms": 0.001,
}
_PART = r"\s*(\d+(?:\.\d+)?)\s*([a-z]+)\s*"


def seconds(duration: Duration) -> float:
    if isinstance(duration, dt.timedelta):
        total = duration.total_seconds()
    elif not isinstance(duration, str) or duration.strip().isdigit():
        total = float(duration)
    else:
        parts = re.findall(_PART, duration.lower())
        if not re.fullmatch(f"(?:{_PART})+", duration.lower()) or any(unit not in _UNITS for _, unit in parts):
            raise ValueError(f"{duration!r} is not a duration such as '90s', '1.5h' or '2 days'")
        total = sum(float(number) * _UNITS[unit] for number, unit in parts)
    if total < 0:
        raise ValueError(f"the duration {duration!r} is negative")
    return total


def duration_text(duration: Duration) -> str:
    milliseconds = round(seconds(duration) * 1000)
    size, unit = next(pair for pair in ((86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s"), (1, "ms")) if milliseconds % pair[0] == 0)
    return f"{milliseconds // size}{unit}"
