"""The built-in functions and methods that need more than being called now or in a step."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterator
from types import FunctionType
from typing import Any

from tutti._trace.expr import Collection, Expr, Gather, Output
from tutti._trace.frames import error_here
from tutti._trace.graph import Node
from tutti._trace.heap import has_placeholders, placeholders_in
from tutti._trace.loops import Each, as_list, collect, loop_over
from tutti._trace.ownership import is_own_function
from tutti._trace.placeholder import Placeholder, Spread, is_open, is_tuple, is_unknown
from tutti._trace.tracer import OPERATIONS, Tracer

Call = Callable[[], Any]
Prepare = Callable[[Tracer, Any, tuple[Any, ...], dict[str, Any]], Call]

EXACT_TYPES = {"int": int, "float": float, "bool": bool, "str": str, "list": list}


def lift(tracer: Tracer, value: Any) -> Any:
    """A placeholder in place of a container whose length is not known."""
    return Placeholder(tracer.expression(value)) if is_open(value) else value


def is_own_iterable(value: Any) -> bool:
    """Whether iterating runs the user's code, behind which there may be a loop."""
    method = getattr(type(value), "__iter__", None)
    return isinstance(method, FunctionType) and is_own_function(method) and not hasattr(type(value), "keys")


def entries(tracer: Tracer, value: Any) -> Any:
    """What `*value` adds to a list."""
    if isinstance(value, Placeholder) and not is_tuple(value):
        return [Spread(Placeholder(value._expr))]
    if is_open(value) and not isinstance(value, (list, tuple)):
        return [Spread(lift(tracer, value))]
    return collect(tracer, value) if isinstance(value, Iterator) or is_own_iterable(value) else value


def mapping(pairs: list[Any]) -> dict[Any, Any]:
    has_known_keys = not any(is_unknown(pair) or has_placeholders(next(iter(pair))) for pair in pairs)
    return dict(pairs) if has_known_keys else {Spread(list(pairs)): None}


def has_open_parts(value: Any) -> bool:
    return Spread.exist and any(isinstance(part, Spread) for part in placeholders_in(value))


def _rows(tracer: Tracer, value: Any) -> Any:
    if not isinstance(value, Each):
        return value
    lists = [as_list(tracer, items) for items in value.lists]
    if len(lists) == 1:
        return lists[0]
    return tracer.invoke("builtins:zip", lists, {"strict": True}) if value.options.get("rows") else tracer.invoke("itertools:product", lists)


def _in_order_of(expr: Expr) -> set[Node]:
    """The loops whose iterations give the list its entries."""
    gathers = [part for part in expr.parts if isinstance(part, Gather)] if isinstance(expr, Collection) else []
    return {loop for part in gathers for loop in (_in_order_of(part.parts[1]) if part.loop.is_inline else {part.loop})}


def _sources(expr: Expr) -> set[Node]:
    return {part.loop if isinstance(part, Gather) else part.node for part in expr.walk() if isinstance(part, (Gather, Output))}


def _check_alignment(tracer: Tracer, lists: list[Expr]) -> None:
    """A list that is computed from the results lacks the same iterations. Any other does not."""
    for loop, items in tracer.skipping.items():
        derived = {loop}
        for call in (call for scope in tracer.scopes for call in scope.calls):
            derived |= {call.node} if any(_sources(expr) & derived for _, expr in call.args) else set()
        others = [expr for expr in lists if not _sources(expr) & derived]
        if any(loop in _in_order_of(result) or (loop in _sources(result) and expr in items) for result in lists for expr in others):
            raise error_here("skip_failed and IGNORE_FAILURE leave out the results of failed iterations, so they would be paired with the "
                             "wrong items. Use fill_failed=True, which puts None in their place")


def _combined(tracer: Tracer, name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
    """enumerate() or zip() of a `tutti.each` is a `tutti.each` over the pairs."""
    loops = [arg for arg in args if isinstance(arg, Each)]
    if any(loop.has_started for loop in loops):
        raise error_here("this loop has started already. Call enumerate() or zip() directly on tutti.each(...)")
    lists = [_rows(tracer, arg) for arg in args]
    lists = [collect(tracer, items) if isinstance(items, Iterator) and not hasattr(items, "__length_hint__") and _is_finite(items) else items
             for items in lists]
    _check_alignment(tracer, [tracer.expression(items) for items in lists if not isinstance(items, Iterator)])
    pairs: Any
    if any(map(is_unknown, lists)):
        pairs = tracer.invoke(name, [list(items) if hasattr(items, "__length_hint__") else items for items in lists], kwargs)
    else:
        pairs = (zip if name == "builtins:zip" else enumerate)(*lists, **kwargs)
    options = {key: value for loop in loops for key, value in loop.options.items() if key != "rows"}
    return Each(tracer, (pairs,), options) if loops else pairs


def _is_finite(items: Iterator[Any]) -> bool:
    return type(items).__module__ == "builtins"


def _any_or_all(tracer: Tracer, is_any: bool, items: Any) -> Any:
    """Stops at the first item that decides, unless the items come from a loop in the run."""
    depth, rest = len(tracer.scopes), list[Any]()
    tracer.collecting.append(rest)
    try:
        for item in loop_over(tracer, items):
            if any(scope.loop and not scope.loop.is_inline for scope in tracer.scopes[depth:]):
                raise error_here("any() and all() stop at the first item that decides, but the iterations of this loop are independent. "
                                 "Collect the results in a list first")
            if len(tracer.scopes) > depth or rest:
                rest.append(item)
            elif bool(lift(tracer, item)) == is_any:
                return is_any
    finally:
        tracer.collecting.pop()
    return tracer.invoke("builtins:any" if is_any else "builtins:all", (rest,)) if rest else not is_any


def special(tracer: Tracer, name: str, args: tuple[Any, ...], kwargs: dict[str, Any], prepare: Prepare) -> Call | None:
    """Functions that take iterators, behind which there may be a loop."""

    def apply(function: Any, *values: Any) -> Any:
        return prepare(tracer, function, values, {})()

    if name in ("builtins:zip", "builtins:enumerate") and any(isinstance(arg, Each) or (is_unknown(arg) and not is_tuple(arg)) for arg in args):
        return functools.partial(_combined, tracer, name, args, kwargs)
    is_progress_bar = name.startswith("tqdm.") and name.endswith((":tqdm", ":tqdm_asyncio", ":tqdm_notebook"))
    if args and ((is_progress_bar and (isinstance(args[0], Each) or is_unknown(args[0]))) or (name == "builtins:iter" and isinstance(args[0], Each))):
        return lambda: args[0]
    if kwargs or not args:
        return None
    if name in ("builtins:any", "builtins:all") and len(args) == 1:
        return functools.partial(_any_or_all, tracer, name == "builtins:any", args[0])
    if name == "builtins:bool":
        return functools.partial(bool, lift(tracer, args[0]))
    if name == "builtins:map" and len(args) == 2:
        return lambda: (apply(args[0], item) for item in loop_over(tracer, args[1]))
    if name == "builtins:map" and len(args) > 2:
        return lambda: (apply(args[0], *row) for row in loop_over(tracer, apply(zip, *args[1:])))
    if name == "builtins:filter" and len(args) == 2:
        return lambda: (item for item in loop_over(tracer, args[1]) if lift(tracer, item if args[0] is None else apply(args[0], item)))
    if name == "itertools:chain" or (name == "itertools:chain.from_iterable" and len(args) == 1):
        return lambda: (item for items in loop_over(tracer, args if name.endswith("chain") else args[0]) for item in loop_over(tracer, items))
    return None


def on_unknown(tracer: Tracer, name: str, args: tuple[Any, ...], kwargs: dict[str, Any], prepare: Prepare) -> Call | None:
    """Calls with a placeholder among their arguments."""
    first = args[0] if args else None
    if name == "builtins:isinstance" and isinstance(first, Placeholder) and first._expr.schema.kind in EXACT_TYPES and not is_unknown(args[1]):
        return functools.partial(isinstance, EXACT_TYPES[first._expr.schema.kind](), args[1])
    if name == "builtins:getattr" and len(args) == 2 and isinstance(args[1], str) and not args[1].startswith("_"):
        return functools.partial(getattr, *args)
    if name == "builtins:dict" and isinstance(first, list) and not kwargs:
        return functools.partial(mapping, first)
    if name in ("builtins:min", "builtins:max", "builtins:sorted") and len(args) == 1 and is_unknown(first) and kwargs.get("key") is not None:
        items = as_list(tracer, first)
        keys = collect(tracer, (prepare(tracer, kwargs["key"], (item,), {})() for item in loop_over(tracer, items)))
        options = {key: value for key, value in kwargs.items() if key != "key"}
        schema = tracer.invoke(name, (items,), options)._expr
        tracer.forget(schema)
        return functools.partial(tracer.invoke, f"{OPERATIONS}:by_keys", (name.partition(":")[2], items, keys), options, schema.schema)
    return None


def container_method(tracer: Tracer, call: functools.partial[Any], receiver: Any, name: str) -> Call | None:
    """The call, if it is right for an ordinary list, tuple or dict whatever its placeholders stand for."""
    args, kwargs = call.args, call.keywords
    if name in ("copy", "clear", "_replace", "_asdict") or (name == "insert" and args and type(args[0]) is int and args[0] == 0):
        return call
    if name == "extend" and len(args) == 1:
        return functools.partial(call.func, entries(tracer, args[0]))
    if name in ("sort", "reverse") and is_open(receiver) and kwargs.get("key") is None:
        ordered = tracer.invoke("builtins:sorted" if name == "sort" else "builtins:reversed", (receiver,), kwargs)
        return functools.partial(receiver.__setitem__, slice(None), [Spread(ordered)])
    if is_open(receiver) or (name == "sort" and kwargs.get("key") is None and has_open_parts(receiver)):
        return None
    if name in ("items", "keys", "values", "reverse", "sort", "popitem", "popleft"):
        return call
    if name in ("index", "count", "remove"):
        return None if has_open_parts((receiver, args)) else call
    if name in ("get", "pop", "setdefault", "insert"):
        return None if has_placeholders(args[:1]) else call
    return call if name == "update" and not any(map(is_unknown, args)) else None
