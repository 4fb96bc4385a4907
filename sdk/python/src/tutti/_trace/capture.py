"""Turns the values that a workflow function passes around into expressions, which later changes to
the values do not affect.

A step runs long after its call was recorded, and the function may change a list between two calls.
`capture` therefore takes a snapshot. Lists, tuples, dicts and records become a `Collection` of
their captured parts, so placeholders can be at any depth. Other plain data becomes a `Literal`, and
any other object is pickled (`frozen`). Iterators and cyclic values are rejected.
"""

from __future__ import annotations

import copy
import itertools
from collections import deque
from collections.abc import Callable, Generator, Iterator, MappingView
from typing import Any

from tutti._trace.expr import Collection, Expr, Invocation, Literal, Unknown
from tutti._trace.frames import error_here
from tutti._trace.frozen import pickled
from tutti._trace.heap import has_placeholders, placeholders_in
from tutti._trace.placeholder import Placeholder, Spread, is_open
from tutti._values.annotations import schema_of_type, schema_of_value
from tutti._values.codec import Codec, to_text
from tutti._values.schema import STR, Schema
from tutti.errors import EncodingError

_PICKLE = Schema("pickle")
_DEPTH_MAX = 200  # Beyond this, the interpreter's stack overflows.
Grouping = Callable[[list[Any]], list[Any]]


def literal(value: Any) -> Literal:
    """Raises EncodingError for a value that a parameter cannot hold."""
    schema = (
        STR if isinstance(value, str) and not hasattr(value, "_value_") else schema_of_value(value)
    )
    if any(part.kind == "pickle" for part in schema.walk()):
        raise EncodingError(f"a parameter cannot hold a {type(value).__name__}")
    return Literal(to_text(Codec().encode(value, schema)), schema, copy.deepcopy(value))


def _is_plain_record(value: Any) -> bool:
    fields = getattr(type(value), "__dataclass_fields__", None)
    if fields is None:
        return isinstance(value, tuple) and hasattr(value, "_fields")
    return set(getattr(value, "__dict__", ())) <= set(fields)


def capture(value: Any, group: Grouping = list, enclosing: tuple[int, ...] = ()) -> Expr:
    """`group` may replace entries of a list by a `Spread`. `enclosing` has the IDs of the containers around the value."""

    def part(item: Any) -> Expr:
        return capture(item, group, (*enclosing, id(value)))

    def entry(item: Any) -> Expr:
        return item._wrap(part(item._entries)) if isinstance(item, Spread) else part(item)

    cls = type(value)
    if isinstance(value, Placeholder):
        return value._expr
    if id(value) in enclosing:
        raise error_here(
            f"cannot pass a {cls.__name__} that contains itself to a step. Remove the cycle, or create the value in the step",
        )
    if len(enclosing) > _DEPTH_MAX:
        raise error_here(
            f"cannot pass a value with more than {_DEPTH_MAX} levels to a step. Flatten it, or create it in the step",
        )
    # A file or a cursor is an iterator too, but fails below like any other client.
    if isinstance(value, Iterator) and (
        isinstance(value, Generator) or not hasattr(value, "close")
    ):
        raise error_here(
            "cannot pass a generator or another iterator to a step. Pass a list, such as `list(zip(...))` or `[f(x) for x in ...]`",
        )
    if isinstance(value, MappingView):
        return part(list(value))  # type: ignore[call-overload]
    if cls in (list, tuple):
        return Collection(tuple(map(entry, group(list(value)))), cls.__name__)
    if isinstance(value, dict) and (cls is dict or is_open(value)):
        return Collection(
            tuple(
                entry(pair[0] if isinstance(pair[0], Spread) else pair) for pair in value.items()
            ),
            "dict",
        )
    if cls is deque and is_open(value) and value.maxlen is None:
        return Invocation((part((list(value),)), part({})), "collections:deque")
    if is_open(value):
        return next(
            item._expr for item in placeholders_in(value) if isinstance(item._expr, Unknown)
        )
    if _is_plain_record(value):
        record = schema_of_type(cls)
        return Collection(
            tuple(part(getattr(value, name)) for name in record.names), "record", record
        )
    if not has_placeholders(value) and not hasattr(cls, "__dataclass_fields__"):
        try:
            return literal(value)
        except EncodingError:
            pass
    schema = schema_of_type(cls)
    return pickled(value, schema if schema.fields else _PICKLE, part)


def _is_repeated(items: list[Any], passes: int) -> bool:
    exprs = list(map(capture, items))
    return exprs == exprs[: len(exprs) // passes] * passes


def group_passes(
    open_loops: frozenset[Any], passes: int, spread: Callable[[Any, list[Any]], Spread]
) -> Grouping:
    """Returns the `group` function of `capture` for code without source, whose lists are filled
    unobserved.

    Such code goes through each loop `passes` times. A sequence of entries that belong to a finished
    loop, and that repeats once for each pass, is taken for the results of that loop.
    """

    def finished_loop(item: Any) -> Any:
        loops = {loop for part in placeholders_in(item) for loop in part._expr.loops()} - open_loops
        return min(loops, key=lambda loop: len(loop.loops), default=None)

    def group(items: list[Any]) -> list[Any]:
        grouped: list[Any] = []
        for loop, entries in itertools.groupby(items, finished_loop):
            run = list(entries)
            if loop and loop.kind == "foreach" and not loop.is_inline and _is_repeated(run, passes):
                body = capture(
                    run[: len(run) // passes], group_passes(open_loops | {loop}, passes, spread)
                )
                grouped.append(spread(loop, Placeholder(body)))  # type: ignore[arg-type]
            else:
                grouped += run
        return grouped

    return group
