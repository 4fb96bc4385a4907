"""`@tutti.source`."""

from __future__ import annotations

import dataclasses
import datetime as dt
import functools
from collections.abc import Callable, Iterable, Mapping
from typing import Any, overload


@dataclasses.dataclass
class SourceCheck:
    """What a source function receives. Set `cursor` to any JSON value: it is committed with the events that were yielded.

    `since` is when the source was created or moved to `now`, or None if it reads from the beginning. You can set `lag` to the number of
    facts that are still waiting."""

    settings: dict[str, Any] = dataclasses.field(default_factory=dict)
    cursor: Any = None
    signal: str = ""
    owner: str = ""
    since: dt.datetime | None = None
    is_test: bool = False
    lag: int = 0


@dataclasses.dataclass(frozen=True)
class SourceEvent:
    """An event with an ID or a payload. Without an ID, equal params are the same event."""

    params: Mapping[str, int | str | dt.date]
    id: str | None = None
    payload: Mapping[str, Any] | None = None


SourceFunction = Callable[[SourceCheck], Iterable[SourceEvent | Mapping[str, Any]] | None]


class Source:
    """A function that `tutti.serve` calls for each check of the sources of its type."""

    def __init__(
        self, function: SourceFunction, source_type: str | None = None, capacity: int = 1
    ) -> None:
        if capacity < 1:
            raise ValueError("the capacity of a source must be at least 1")
        self.function = function
        self.source_type = source_type or function.__name__
        self.capacity = capacity

    def __call__(self, check: SourceCheck) -> Iterable[SourceEvent | Mapping[str, Any]]:
        return self.function(check) or ()


@overload
def source(function: SourceFunction, /) -> Source: ...
@overload
def source(
    source_type: str | None = None, /, *, capacity: int = 1
) -> Callable[[SourceFunction], Source]: ...
def source(target: SourceFunction | str | None = None, /, *, capacity: int = 1) -> Any:
    """Makes a function a source type, for `tutti.serve`. The function takes a `SourceCheck`, and yields params or `SourceEvent`s.

    Args:
        source_type: The first argument, which names the type. Default: the function's name.
        capacity: How many of its checks one process runs at a time. Default: 1.

    Raises:
        ValueError: The capacity is less than 1.
    """
    if callable(target):
        return Source(target)
    return functools.partial(Source, source_type=target, capacity=capacity)
