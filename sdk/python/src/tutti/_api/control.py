"""Loops, and values that only the engine knows."""

from __future__ import annotations

import datetime as dt
import itertools
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any, TypedDict, TypeVar, cast, overload

from tutti._api.active import active_tracer
from tutti._api.context import current
from tutti._api.options import check_options
from tutti.errors import Fatal

if TYPE_CHECKING:
    from typing_extensions import TypeIs, Unpack

A = TypeVar("A")
B = TypeVar("B")
C = TypeVar("C")
D = TypeVar("D")


class LoopOptions(TypedDict, total=False):
    concurrency: int
    rows: bool
    skip_failed: bool
    max_failures: int | str
    name: str


@overload
def each(a: Iterable[A], /, **options: Unpack[LoopOptions]) -> Iterator[A]: ...
@overload
def each(a: Iterable[A], b: Iterable[B], /, **options: Unpack[LoopOptions]) -> Iterator[tuple[A, B]]: ...
@overload
def each(a: Iterable[A], b: Iterable[B], c: Iterable[C], /, **options: Unpack[LoopOptions]) -> Iterator[tuple[A, B, C]]: ...
@overload
def each(a: Iterable[A], b: Iterable[B], c: Iterable[C], d: Iterable[D], /, *more: Iterable[Any],
         **options: Unpack[LoopOptions]) -> Iterator[tuple[Any, ...]]: ...
def each(first: Iterable[Any], /, *more: Iterable[Any], **options: Unpack[LoopOptions]) -> Iterator[Any]:
    """Runs the body of a `for` in parallel, once for each item, or for each combination of items from several lists.

    With `rows`, the lists are the columns of a table: they have the same length, and each iteration gets one item of each."""
    check_options(options, LoopOptions)
    if tracer := active_tracer.get():
        from tutti._trace.loops import trace_each

        return trace_each(tracer, (first, *more), options)
    if more and options.get("rows"):
        return zip(first, *more, strict=True)
    return itertools.product(first, *more) if more else iter(first)


def repeat(body: Callable[[A], A], state: A, *, until: Callable[[A], object], name: str = "") -> A:
    """Runs `state = body(state)` as long as `until(state)` is false, and returns the last state."""
    if tracer := active_tracer.get():
        from tutti._trace.loops import trace_repeat

        return cast(A, trace_repeat(tracer, body, state, until, name))
    while not until(state):
        state = body(state)
    return state


def is_none(value: object) -> TypeIs[None]:
    """`value is None`, in a form that also works on the result of a step."""
    if active_tracer.get():
        from tutti._trace.placeholder import trace_is_none

        return cast(bool, trace_is_none(value))
    return value is None


def _built_in(name: str) -> str:
    """Empty in a plain call."""
    context = current()
    if context.uuid and name not in context.params:
        raise Fatal(f"this step did not get the parameter {name}. Pass the date or time as an argument")
    return str(context.params.get(name, ""))


def run_date() -> dt.date:
    """The logical date of the run, in the time zone of its schedule. In a plain call, today."""
    if active_tracer.get():
        from tutti._trace.expr import RUN_DATE
        from tutti._trace.placeholder import Placeholder

        return cast(dt.date, Placeholder(RUN_DATE))
    day = _built_in("TARGET_RUN_DATE")
    return dt.date(int(day[:4]), int(day[4:6]), int(day[6:])) if day else dt.date.today()


def run_time() -> dt.datetime:
    """The logical time of the run, in UTC. In a plain call, now."""
    if active_tracer.get():
        from tutti._trace.expr import RUN_TIME
        from tutti._trace.placeholder import Placeholder

        return cast(dt.datetime, Placeholder(RUN_TIME))
    milliseconds = _built_in("RUN_TS")
    return dt.datetime.fromtimestamp(int(milliseconds) / 1000, dt.timezone.utc) if milliseconds else dt.datetime.now(dt.timezone.utc)


def data_interval() -> tuple[dt.datetime, dt.datetime]:
    """The start and end of the period that the run covers, in the time zone of its schedule. In a plain call, yesterday."""
    if active_tracer.get():
        from tutti._trace.expr import DATA_INTERVAL
        from tutti._trace.placeholder import Placeholder

        return cast(tuple[dt.datetime, dt.datetime], tuple(map(Placeholder, DATA_INTERVAL)))
    if current().uuid:
        raise Fatal("call data_interval() in the workflow function, and pass its values to the step")
    today = dt.datetime.combine(dt.date.today(), dt.time()).astimezone()
    return today - dt.timedelta(days=1), today
