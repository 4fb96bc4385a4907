"""Turns the values that a workflow function passes around into expressions."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from tutti._trace.expr import Collection, Expr, Gather, Literal
from tutti._trace.frames import error_here
from tutti._trace.graph import Node
from tutti._trace.placeholder import Placeholder
from tutti._values.annotations import schema_of_type, schema_of_value
from tutti._values.codec import Codec, to_text
from tutti._values.schema import STR, Schema
from tutti.errors import EncodingError


def literal(value: Any) -> Literal:
    try:
        schema = STR if isinstance(value, str) and not hasattr(value, "_value_") else schema_of_value(value)
        return Literal(to_text(Codec().encode(value, schema)), schema, value)
    except EncodingError as error:
        raise error_here(f"cannot pass this {type(value).__name__} to a step: {error}") from None


def _record_schema(value: Any) -> Schema | None:
    is_record = hasattr(type(value), "__dataclass_fields__") or (isinstance(value, tuple) and hasattr(value, "_fields"))
    return schema_of_type(type(value)) if is_record else None


def _children(value: Any) -> list[Any] | None:
    if type(value) in (list, tuple):
        return list(value)
    if type(value) is dict:
        return list(value.items())
    record = _record_schema(value)
    return [getattr(value, name) for name in record.names] if record else None


def placeholders_in(value: Any) -> Iterator[Placeholder]:
    if isinstance(value, Placeholder):
        yield value
    else:
        for child in _children(value) or ():
            yield from placeholders_in(child)


def _capture(value: Any, capture_items: Callable[[list[Any]], list[Expr]], capture_field: Callable[[Any], Expr]) -> Expr:
    if isinstance(value, Placeholder):
        return value._expr
    if isinstance(value, Iterator) or type(value).__name__ in ("dict_keys", "dict_values", "dict_items"):
        raise error_here("cannot pass a generator or another iterator to a step. Pass a list, such as `[f(x) for x in ...]`")
    children = _children(value)
    if children is None:
        return literal(value)
    if record := _record_schema(value):
        return Collection(tuple(map(capture_field, children)), "record", record)
    return Collection(tuple(capture_items(children)), type(value).__name__)


def capture_ungrouped(value: Any) -> Expr:
    """Leaves lists as they are, with one entry for each pass through a loop."""
    return _capture(value, lambda items: list(map(capture_ungrouped, items)), capture_ungrouped)


def capture(value: Any, open_loops: frozenset[Node], passes: int) -> Expr:
    """Entries of a list that were added by the `passes` passes through a finished loop become that loop's gathered results."""

    def finished_loop(item: Any) -> Node | None:
        return min(capture_ungrouped(item).loops() - open_loops, key=lambda loop: len(loop.loops), default=None)

    def capture_items(items: list[Any]) -> list[Expr]:
        parts: list[Expr] = []
        for loop, group in itertools.groupby(items, finished_loop):
            run = list(group)
            if loop and loop.kind == "foreach" and _is_repeated(run, passes):
                parts.append(Gather((capture(run[:len(run) // passes], open_loops | {loop}, passes),), loop))
            else:
                parts += [capture(item, open_loops, passes) for item in run]
        return parts

    return _capture(value, capture_items, lambda field: capture(field, open_loops, passes))


def _is_repeated(items: Sequence[Any], passes: int) -> bool:
    size = len(items) // passes
    exprs = list(map(capture_ungrouped, items))
    if exprs != exprs[:size] * passes:
        return False
    serials = [sum(placeholder._serial for placeholder in placeholders_in(item)) for item in items[::size]]
    return all(earlier < later for earlier, later in itertools.pairwise(serials))
