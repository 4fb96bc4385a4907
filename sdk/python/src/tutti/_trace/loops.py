"""Records `tutti.each` and `tutti.repeat`."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from tutti._api.step import Step
from tutti._api.workflow import Workflow
from tutti._trace.expr import FALSE, TRUE, Expr, Item, Operation, Output
from tutti._trace.frames import error_at, error_here
from tutti._trace.graph import Node
from tutti._trace.placeholder import Placeholder
from tutti._trace.tracer import Scope, Tracer
from tutti._values.schema import ANY, BOOL, INT, SEQUENCE_KINDS, Schema, common_schema, optional
from tutti._values.signature import result_schema


def _item_schema(items: Schema) -> Schema:
    if items.kind == "optional":
        return _item_schema(items.args[0])
    if items.kind in SEQUENCE_KINDS or items.kind == "dict":
        return items.args[0]
    if items.kind == "tuple":
        return common_schema(list(items.args))
    if items.kind not in ("range", "any", "pickle", "numpy"):
        raise error_here(f"tutti.each takes lists, found {items}")
    return INT if items.kind == "range" else ANY


def _loop_param(schema: Schema) -> Schema:
    """A loop parameter cannot be an array, so a list gets a schema that makes it JSON text."""
    return optional(schema) if schema.is_array else schema


def _materialized(items: Iterable[Any]) -> Any:
    if isinstance(items, (str, bytes)):
        raise error_here(f"tutti.each takes lists, found the string {items!r}")
    if isinstance(items, (set, frozenset)):
        return sorted(items, key=repr)
    return items if isinstance(items, (Placeholder, range)) else list(items)


def _leave(tracer: Tracer, loop: Node) -> Scope:
    if tracer.scopes[-1].loop is not loop:
        tracer.abandoned_loop = tracer.scopes[-1].loop
    tracer.check_loops()
    return tracer.scopes.pop()


def _finish(tracer: Tracer, loop: Node, body: Scope) -> None:
    tracer.scopes[-1].calls += body.calls
    if body.barrier:
        tracer.scopes[-1].barrier = loop


def trace_each(tracer: Tracer, lists: tuple[Iterable[Any], ...], options: Mapping[str, Any]) -> Iterator[Any]:
    """Goes through the body several times. Iterations are independent only if all passes make the same calls."""
    args = {str(index): tracer.capture(_materialized(items)) for index, items in enumerate(lists)}
    loop = tracer.add("foreach", options.get("name", ""), args, options=options)
    schemas = [_loop_param(_item_schema(expr.schema)) for expr in args.values()]
    # On a path on which a list is empty, its items have no type.
    loop.items = [new if known == ANY else known for new, known in itertools.zip_longest(schemas, loop.items, fillvalue=ANY)]
    bodies = []
    for _ in range(tracer.passes):
        tracer.scopes.append(Scope(loop))
        items = tuple(Placeholder(Item(loop, index)) for index in range(len(lists)))
        try:
            yield items if len(items) > 1 else items[0]
        except GeneratorExit:
            tracer.abandoned_loop = loop
            raise
        bodies.append(_leave(tracer, loop))
        for first, later in itertools.zip_longest(bodies[0].calls, bodies[-1].calls):
            if first != later:
                raise error_at("this call changes from one iteration of the loop to the next, because of enumerate(), a counter or a "
                                      "result of the previous iteration. Iterations are independent: put the index into the items, or "
                                      "use tutti.repeat for a sequence", (later or first).node.location)
    _finish(tracer, loop, bodies[0])


def _truth(tracer: Tracer, value: object) -> Expr:
    if not isinstance(value, Placeholder):
        return TRUE if value else FALSE
    expr = tracer.capture(value)
    return expr if expr.schema == BOOL else Operation((expr,), "truth")


def trace_repeat(tracer: Tracer, body: Callable[[Any], Any], state: Any, until: Callable[[Any], object], name: str) -> Placeholder:
    initial = tracer.capture(state)
    args = {"state": initial, "done": _truth(tracer, until(state))}
    loop = tracer.add("while", name or f"repeat_{getattr(body, '__name__', '').replace('<lambda>', '')}", args)
    if not loop.items:
        loop.items = [_loop_param(result_schema(body.function) if isinstance(body, (Step, Workflow)) else initial.schema)]
    tracer.scopes.append(Scope(loop))
    state = body(Placeholder(Item(loop, 0)))
    if state is None:
        raise error_here("the body of tutti.repeat must return the next state")
    following = tracer.capture(state)
    loop.schema = loop.items[0] = loop.items[0] if loop.items[0] == ANY else _loop_param(following.schema)
    tracer.add("next", "next", {"state": following, "done": _truth(tracer, until(state))}, after_all=True)
    _finish(tracer, loop, _leave(tracer, loop))
    return Placeholder(Output(loop))
