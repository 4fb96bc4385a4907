"""The hooks that rewritten code calls in place of Python's operations.

At the push, a workflow function is *traced*: it is called with a *placeholder* for each value that
only a run knows. The result must behave like a *plain call* of the code without decorators.

`rewrite` turns `a + b` into `binary("add", a, b)`, `a[i]` into `Items(a)[i]`, `f(x)` into
`prepare(f, x)()`, and so on. Operator overloading alone is not enough: Python does not ask a
placeholder about `x is None`, and `[1, 2][x]` or an f-string needs a real value. Each hook sees the
real operands, and does one of three things:

1. If there is no trace or all operands are known, it does exactly what Python does. Another thread
   can call a rewritten function while a trace runs.
2. If an operand is unknown, it records an expression, and returns a placeholder for it.
3. If no expression would behave like the plain call, it raises an error at the user's line.

A hook must never compute a result from a placeholder as if it were the value. The same applies to
an *open* container: a real list or dict with a `Spread` entry, which stands for any number of
entries, such as the results of a loop. Both count as *unknown* (`is_unknown`). `rewrite` refers to
the hooks by name, so search there before you rename one.
"""

from __future__ import annotations

import contextlib
import enum
import functools
import operator
import sys
from collections import defaultdict, deque
from collections.abc import AsyncIterator, Callable, Iterator
from types import FunctionType
from typing import Any

from tutti._trace import builtin_calls, cleanups, effects, library, loop_variables
from tutti._trace.aliases import is_part_of_operand
from tutti._trace.builtin_calls import entries, lift
from tutti._trace.effects import assigned
from tutti._trace.expr import Invocation, Item, PartlyChanged, Pickled, Unknown
from tutti._trace.frames import error_here
from tutti._trace.heap import contents, has_placeholders
from tutti._trace.loops import chained_iterators, collect, loop_over
from tutti._trace.managers import Managed
from tutti._trace.ownership import is_own_class
from tutti._trace.placeholder import (
    UNKNOWN,
    Placeholder,
    Spread,
    is_open,
    is_tuple,
    is_unknown,
    ungrouped,
)
from tutti._trace.result_types import item_schema
from tutti._trace.tracer import CATCH_IN_STEP, OPERATIONS, Tracer, current_tracer, selected_key
from tutti._values.schema import STR, TUPLE_KINDS, Schema, list_of

# The conversions !s, !r and !a of an f-string, by their codes in the syntax tree.
_CONVERSIONS: dict[int, Callable[[Any], str]] = {ord("s"): str, ord("r"): repr, ord("a"): ascii}
_ASSIGN_INSTEAD = "Write `a = a + b` instead of `a += b`"
# These two sets hold values of `Schema.kind`, the type that a placeholder is known to have.
_MAY_BE_NONE = frozenset({"any", "optional", "none", "pickle"})
_MUTABLE_KINDS = frozenset(
    {"list", "set", "dict", "typeddict", "pandas", "numpy", "pickle", "any", "optional"}
)


def prepare(function: Any, /, *args: Any, **kwargs: Any) -> Callable[[], Any]:
    """Hook for a call. Returns a function without arguments, which the user's frame then calls."""
    tracer = current_tracer()
    return (
        library.prepare(tracer, function, args, kwargs)
        if tracer
        else functools.partial(function, *args, **kwargs)
    )


def prepare_statement(function: Any, /, *args: Any, **kwargs: Any) -> Callable[[], Any]:
    """Like `prepare`, for a call whose result is discarded."""
    call = prepare(function, *args, **kwargs)
    return effects.watched_statement(call) if current_tracer() else call


def after_loop(value: Any, name: str) -> Any:
    """Hook for reading a variable that a loop has set. The run must fail if that loop has no
    iterations.
    """
    tracer = current_tracer()
    if tracer and tracer.loop_variables:
        loop_variables.note_read(tracer, name, value)
    return value


def after_assignment(*names: str) -> None:
    """Hook that follows an assignment to the variables that `after_loop` reads."""
    tracer = current_tracer()
    if tracer and tracer.shared.checked_variables:
        for name in names:
            loop_variables.note_assignment(tracer, name)


def managed(manager: Any, method: str) -> Any:
    """Hook for the manager of a `with`. `method` is "__exit__" or "__aexit__"."""
    return Managed(tracer, manager, method) if (tracer := current_tracer()) else manager


def at_try(event: str, line: int) -> None:
    """Hook in a `try` that has only a `finally`. `event` names a function of `cleanups`."""
    if tracer := current_tracer():
        getattr(cleanups, event)(tracer, sys._getframe(1), line)


def at_handler() -> None:
    """Hook at the start of `except`. Raises an error of the tracer again, because a plain call
    would not have it.
    """
    if (
        (tracer := current_tracer())
        and (error := sys.exc_info()[1]) is not None
        and error in tracer.errors
    ):
        raise error


def awaited(value: Any) -> Any:
    """Hook for `await`. Rejects a `try` around a task that has already called its steps."""
    if (tracer := current_tracer()) and tracer.step_tasks:
        # The future of asyncio.gather keeps its tasks in `_children`.
        tasks = [value, *getattr(value, "_children", ())]
        if any(task is known for task in tasks for known in tracer.step_tasks) and any(
            map(tracer.tries, tracer.frames())
        ):
            raise error_here(
                f"`try` cannot catch the failure of a step, which runs later. {CATCH_IN_STEP}"
            )
    return value


def iterate(value: Any, shape: Any) -> Any:
    """Hook for what a `for` goes over. `shape` describes its target, as in `unpack`."""
    items = loop_over(tracer, value) if (tracer := current_tracer()) else value
    return items if shape is None else map(functools.partial(unpack, shape=shape), items)


def comprehension(kind: str, items: Iterator[Any]) -> Any:
    """Hook for a comprehension, which arrives as a generator. `kind` is "list", "set" or "dict"."""
    tracer = current_tracer()
    return _collection(kind, collect(tracer, items) if tracer else list(items))


async def async_comprehension(kind: str, items: AsyncIterator[Any] | Iterator[Any]) -> Any:
    if isinstance(items, Iterator):  # Only the expression for its items has an `await`.
        return comprehension(kind, items)
    tracer, values = current_tracer(), list[Any]()
    with tracer.filling(values) if tracer else contextlib.nullcontext():
        async for item in items:
            values.append(item)
    return _collection(kind, values)


def _collection(kind: str, values: list[Any]) -> Any:
    return (
        values
        if kind == "list"
        else builtin_calls.mapping(values)
        if kind == "dict"
        else prepare(set, values)()
    )


def merged(*parts: Any) -> dict[Any, Any]:
    """Hook for `{**a, **b}`."""
    tracer = current_tracer()
    if tracer is None or not any(
        isinstance(part, Placeholder) or (is_open(part) and Spread in map(type, part))
        for part in parts
    ):
        return functools.reduce(lambda left, right: {**left, **right}, parts, {})
    pairs = [
        [Spread(tracer.invoke("items", (part,)))] if is_unknown(part) else list({**part}.items())
        for part in parts
    ]
    # In a dict, a Spread is a key that stands for pairs of key and value. Its own value is unused.
    return {Spread([pair for group in pairs for pair in group]): None}


def unpack(value: Any, shape: tuple[Any, ...]) -> Any:
    """Hook for an assignment to several targets. Returns a value that Python itself can unpack.

    `shape` mirrors the targets: `a, (b, c), *d` is `(None, (None, None), "*")`.
    """
    tracer = current_tracer()
    if tracer is None:
        return value
    star = shape.index("*") if "*" in shape else None
    value = collect(tracer, value) if isinstance(value, Iterator) else value
    if (
        isinstance(value, Placeholder)
        and value._expr.schema.kind in TUPLE_KINDS
        and star is None
        and len(value._expr.schema.args) == len(shape)
    ):
        value = [value[index] for index in range(len(shape))]
    elif is_unknown(value) and not is_tuple(value):
        item = item_schema(tracer.expression(value).schema)
        schema = Schema(
            "tuple", tuple(list_of(item) if target == "*" else item for target in shape)
        )
        # Only the run knows the length, so it does the unpacking, and fails if the length is wrong.
        parts = tracer.invoke(f"{OPERATIONS}:unpack", (value, len(shape), star), None, schema)
        value = [
            Spread(parts[index]) if target == "*" else parts[index]
            for index, target in enumerate(shape)
        ]
    # What remains is to unpack nested targets. With too few values, Python raises its usual error.
    if not any(isinstance(target, tuple) for target in shape) or len(values := list(value)) < len(
        shape
    ) - (star is not None):
        return value
    for index, target in enumerate(shape):
        if isinstance(target, tuple):
            # Targets after the star count from the end.
            position = index if star is None or index < star else index - len(shape)
            values[position] = unpack(values[position], target)
    return values


def _defines(value: Any, name: str) -> bool:
    """Whether the operator is the user's code, which is traced."""
    members = [
        vars(cls).get(f"__{name.rstrip('_')}__") for cls in type(value).__mro__ if is_own_class(cls)
    ]
    # The comparisons that `dataclass` generates have no source.
    return any(
        member
        and not (isinstance(member, FunctionType) and member.__code__.co_filename == "<string>")
        for member in members
    )


def binary(name: str, left: Any, right: Any) -> Any:
    """Hook for a binary operator. `name` is its function in the module `operator`."""
    tracer = current_tracer()
    # Python can join two real lists even if they are open: their Spread entries just move along.
    is_concatenation = (
        name == "add" and isinstance(left, (list, tuple)) and isinstance(right, (list, tuple))
    )
    # The last case is formatting, as in `"%s-%s" % (a, b)`, with placeholders inside the tuple.
    is_deferred = (
        is_unknown(left)
        or is_unknown(right)
        or (isinstance(left, (str, bytes)) and has_placeholders(right))
    )
    if tracer and is_deferred and not is_concatenation and not _defines(left, name):
        return tracer.operation(name, (left, right))
    return getattr(operator, name)(left, right)


def _check_change(target: Any) -> None:
    """Rejects a change to a library's object that is older than an enclosing loop.

    A loop can track changes only to built-in containers and to the user's objects.
    """
    tracer = current_tracer()
    assigned(target)
    if (
        tracer
        and not isinstance(target, (list, dict, set, deque, Placeholder))
        and not is_own_class(type(target))
        and any(id(target) in scope.older for scope in tracer.scopes)
    ):
        raise error_here(
            f"this {type(target).__name__} is older than the loop, whose iterations are independent and cannot change it. "
            "Collect the values in a list"
        )


def in_place(name: str, left: Any, right: Any) -> Any:
    """Hook for `left += right` and the other augmented assignments. Returns the new value of the
    target.
    """
    tracer, method = current_tracer(), f"i{name.rstrip('_')}"
    if tracer and isinstance(left, list) and name == "add":
        right = entries(right)
    elif tracer and isinstance(left, Placeholder):
        return _change(
            tracer, name, left, collect(tracer, right) if isinstance(right, Iterator) else right
        )
    elif tracer and not _defines(left, method):
        if not hasattr(left, f"__{method}__"):
            return binary(name, left, right)
        _check_change(left)
        if is_unknown(left) or is_unknown(right):
            raise error_here(
                f"cannot change this {type(left).__name__} in place: {UNKNOWN}. Assign the result instead, as in `a = a | b`"
            )
    return getattr(operator, method)(left, right)


def _change(tracer: Tracer, name: str, left: Placeholder, right: Any) -> Placeholder:
    """Records `left += right`, or another augmented assignment, where `left` is a placeholder.

    Returns the new value of the target. The difficulty is aliasing. For a number, `+=` only rebinds
    the target. For a list, it changes the object, and every variable that refers to it:

        b = a
        a += [1]              # `b` has the new item too.
        row["tags"] += [1]    # `row` has changed too.

    Variables that refer to one value share one Placeholder object, so replacing its `_expr` updates
    all of them. That is why this function mutates `left`. No expression describes a container after
    a change to one of its parts, so the containers around `left` become unusable instead, apart
    from their other keys. A change that would reach an object which the trace cannot update is an
    error.
    """
    kind, other = left._expr.schema.kind, tracer.expression(right).schema
    # An immutable value is only rebound. So is one of unknown type, if the operand is a scalar.
    if kind not in _MUTABLE_KINDS or (kind in ("any", "optional") and other.is_scalar):
        return tracer.operation(name, (left, right))
    # As in `[xs, ys][i] += [1]`, `left` may be one of the function's real lists. Only the run
    # knows which one.
    if (
        is_part_of_operand(left._expr)
        and tracer.aliases.holds_objects(left._expr)
        and (kind != "any" or other.kind == "list")
    ):
        raise error_here(
            f"this would also change the list or dict that the value comes from. {_ASSIGN_INSTEAD}"
        )
    # `result` is the new value of the target, and `changed` is what other variables see. They
    # differ if the value turns out to be immutable in the run.
    if (name, kind, other.kind) == ("add", "list", "list"):
        result = changed = tracer.operation(name, (left, right))
    else:
        result = tracer.invoke(f"{OPERATIONS}:in_place", (name, left, right))
        changed = tracer.invoke(f"{OPERATIONS}:after_in_place", (name, left, result))
        # Only `result` can fail, so `changed` needs no step that checks it.
        tracer.scopes[-1].unchecked.pop(changed._expr, None)
    # Go from `left` through the values that it is a field or an item of, and give each its new
    # expression. The condition is constant: without evidence that `left` is mutable, only `left`
    # itself is updated.
    part, value = left, changed._expr
    while kind != "any" or other.kind == "list":
        if (
            part._owner is None
            and isinstance(part._expr, Item)
            and part._expr.loop.kind == "foreach"
        ):
            raise error_here(
                f"this would also change the list that the loop goes over. {_ASSIGN_INSTEAD}"
            )
        if part._owner is None:
            break
        problem, key, owner = (
            f"a part of this value was changed in place. {_ASSIGN_INSTEAD}",
            selected_key(part._expr),
            part._owner,
        )
        # Other placeholders for the same field still have the old expression, and become unusable.
        tracer.aliases.changed_parts.add(part._expr)
        object.__setattr__(part, "_expr", value)
        part, value = owner, PartlyChanged(problem, owner._expr, key) if key else Unknown(problem)
    # Placeholder rejects ordinary assignments to its attributes.
    object.__setattr__(part, "_expr", value)
    return left if result is changed else result


def _is_identical(tracer: Tracer, left: Any, right: Any) -> Any:
    """Evaluates `left is right`, where at least one side is a placeholder. Only singletons keep
    their identity in a run.
    """
    value, other = (left, right) if isinstance(left, Placeholder) else (right, left)
    if other is None:
        # The type alone can rule out None, unless it is only a hint that the step may violate.
        return (
            tracer.operation("is_none", (value,))
            if value._expr.schema.kind in _MAY_BE_NONE or value._expr.has_hint
            else False
        )
    if isinstance(other, (bool, enum.Enum, type)):
        return tracer.operation("is_", (value, other))
    # A sentinel that is part of the expression, as in `row.get(key, MISSING)`, is another object in the run.
    is_sentinel = type(other) is object or other is Ellipsis
    if other is value or (
        is_sentinel and not any(isinstance(part, Pickled) for part in value._expr.walk())
    ):
        return other is value
    if is_sentinel:
        raise error_here(
            f"`is` cannot find a sentinel object here: {UNKNOWN}. Test with `in` or hasattr(), or use None as the default"
        )
    raise error_here(
        f"`is` can compare a value only with None, True, False, an enum member or a class: {UNKNOWN}. Write `==`"
    )


def _contains(tracer: Tracer, container: Any, item: Any) -> bool:
    """Evaluates `item in container`. With an unknown operand, the result is a decision of
    the path.
    """
    if isinstance(container, Iterator):
        if not has_placeholders(item):
            return bool(
                prepare(
                    any,
                    (Side(entry, "") < Side(item, "eq") for entry in loop_over(tracer, container)),
                )()
            )
        # `in` consumes an iterator up to the match, so only the run knows what is left of it.
        iterators, container = chained_iterators(container), collect(tracer, container)
        tracer.spent |= iterators
    # Python can search a list of known length: each `==` with a placeholder is a decision.
    is_searchable = isinstance(container, (list, tuple)) and not builtin_calls.has_open_parts(
        (container, item)
    )
    if (
        is_searchable
        or _defines(container, "contains")
        or not (is_unknown(container) or has_placeholders(item))
    ):
        return item in container
    return bool(
        tracer.operation(
            "contains",
            (
                list(container)
                if isinstance(container, dict) and not is_open(container)
                else container,
                item,
            ),
        )
    )


class Side:
    """Hook for comparisons: `a < b in c` becomes `Side(a, "") < Side(b, "lt") < Side(c, "in")`.

    An operand of a comparison, with the operator before it.
    """

    def __init__(self, value: Any, name: str) -> None:
        self.value, self.name = value, name

    def __lt__(self, other: Side) -> Any:
        left, right, name, tracer = self.value, other.value, other.name, current_tracer()
        has_placeholder = isinstance(left, Placeholder) or isinstance(right, Placeholder)
        if name in ("is", "is not"):
            result = (
                _is_identical(tracer, left, right) if tracer and has_placeholder else left is right
            )
            return result if name == "is" else not result
        if name in ("in", "not in"):
            return (_contains(tracer, right, left) if tracer else left in right) == (name == "in")
        if (
            tracer
            and (has_placeholder or builtin_calls.has_open_parts((left, right)))
            and not _defines(left, name)
        ):
            return tracer.operation(name, (left, right))
        return getattr(operator, name)(left, right)


class Items:
    """Hook for subscripts: `a[i]` becomes `Items(a)[i]`."""

    def __init__(self, target: Any) -> None:
        self._target = target

    def _is_known(self, key: Any, method: str) -> bool:
        """Whether the subscript can be left to Python, because it does not need the value of an
        unknown key or entry.
        """
        target = self._target
        if current_tracer() is None or isinstance(target, Placeholder) or _defines(target, method):
            return True
        if has_placeholders(key):
            return False
        if isinstance(target, dict):
            return not Spread.exist or Spread not in map(type, target)
        if not is_open(target):
            return True
        # In an open list, an index is known if no Spread lies between it and the end that it counts
        # from. In `[a, Spread, b]`, that holds for 0 and -1.
        return (
            type(key) is int
            and not isinstance(target, deque)
            and not is_open(target[: key + 1] if key >= 0 else target[key:])
        )

    def __getitem__(self, key: Any) -> Any:
        tracer, target = current_tracer(), self._target
        if tracer is None or self._is_known(key, "getitem"):
            # If only a loop adds a key, its value is a Spread, since the key may be missing. A
            # defaultdict(list) has a list either way, and `ungrouped` returns it.
            return (
                ungrouped(target[key])
                if type(target) is defaultdict and target.default_factory is list
                else target[key]
            )
        if type(target) not in (list, tuple, dict, str, bytes, range):
            raise error_here(
                f"cannot index a {type(target).__name__} here: {UNKNOWN}. Pass both to a step"
            )
        tracer.aliases.note(expr := tracer.expression(target), [target])
        return Placeholder(expr)[key]

    def __setitem__(self, key: Any, value: Any) -> None:
        _check_change(self._target)
        if self._is_known(key, "setitem"):
            self._target[key] = (
                entries(value)
                if isinstance(key, slice) and isinstance(self._target, list)
                else value
            )
        elif type(self._target) is dict:
            self._target[Spread([(key, value)])] = None
        else:
            raise error_here(
                f"cannot assign to this item: its position {UNKNOWN.removeprefix('this value ')}. Append to a list, or use a step"
            )

    def __delitem__(self, key: Any) -> None:
        _check_change(self._target)
        if not self._is_known(key, "delitem"):
            raise error_here(
                f"cannot delete this item: its position {UNKNOWN.removeprefix('this value ')}. Filter with a comprehension"
            )
        del self._target[key]


def internals(value: Any, name: str) -> Any:
    """Hook before reading an attribute that starts with an underscore.

    It keeps the user's code from seeing the placeholder's own attributes. For `x.__class__` and
    `type(x).__name__`, it returns an object whose attribute of that name is a new placeholder.
    """
    tracer = current_tracer()
    if tracer is None or not isinstance(value, Placeholder):
        return value
    if name == "__class__" or (name == "__name__" and isinstance(value._expr, Invocation)):
        result = tracer.invoke("builtins:getattr", (value, name))
        return type("Attribute", (), {name: property(lambda _: result)})()
    raise error_here(f"cannot read the attribute {name}: {UNKNOWN}. Read it in a step")


def subject(value: Any, depth: int) -> Any:
    """The subject of `match`, whose patterns examine `depth` levels of it with more than `==`."""
    level = [value]
    for _ in range(depth):
        if any(map(is_unknown, level)):
            raise error_here(
                f"`match` can compare a value only with constants: {UNKNOWN}. Write `if` with `is None` or isinstance()"
            )
        level = [part for item in level for part in contents(item)]
    return lift(value)


def formatted(value: Any, conversion: int, spec: Any) -> Any:
    """Hook for one `{value!conversion:spec}` of an f-string."""
    if conversion in _CONVERSIONS:
        value = prepare(_CONVERSIONS[conversion], value)()
    if (
        isinstance(value, Placeholder)
        and isinstance(spec, str)
        and not spec
        and value._expr.schema.is_native
    ):
        return (
            value
            if value._expr.schema == STR and not value._expr.has_hint
            else prepare(str, value)()
        )
    return prepare(format, value, spec)()


def text(*parts: Any) -> Any:
    """Hook for a whole f-string. Joins its constant parts and the results of `formatted`."""
    tracer = current_tracer()
    if tracer is None or not any(map(is_unknown, parts)):
        return "".join(parts)
    return functools.reduce(lambda left, right: binary("add", left, right), parts)
