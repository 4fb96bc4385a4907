"""What a workflow function holds instead of a value that is known only when the workflow runs."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator
from typing import Any, NoReturn

from tutti._api.active import active_tracer
from tutti._trace.expr import Collection, Expr, Operation
from tutti._trace.frames import error_here
from tutti._values.names import resolve
from tutti._values.schema import RECORD_KINDS

_serials = itertools.count()
_UNKNOWN = "this value is known only when the workflow runs"


def _operator(name: str, reflected: bool = False) -> Callable[..., Any]:
    def apply(self: Placeholder, *others: object) -> Placeholder:
        from tutti._trace.capture import capture_ungrouped

        operands = (*others, self) if reflected else (self, *others)
        serial = sum(operand._serial for operand in operands if isinstance(operand, Placeholder))
        return Placeholder(Operation(tuple(map(capture_ungrouped, operands)), name), serial)

    return apply


def _unsupported(action: str, remedy: str) -> Callable[..., NoReturn]:
    def reject(*_: object) -> NoReturn:
        raise error_here(f"cannot {action}: {_UNKNOWN}. {remedy}")

    return reject


class Placeholder:
    """Records operations as an expression. `_serial` grows with each step call and loop item, which tells the passes of a loop apart."""

    __slots__ = ("_expr", "_serial")
    _expr: Expr
    _serial: int
    __array_ufunc__ = None  # Makes NumPy's scalars use the reflected operators.

    def __init__(self, expr: Expr, serial: int | None = None) -> None:
        object.__setattr__(self, "_expr", expr)
        object.__setattr__(self, "_serial", next(_serials) if serial is None else serial)

    def __repr__(self) -> str:
        return f"<{self._expr.schema} that is known when the workflow runs>"

    def __bool__(self) -> bool:
        tracer = active_tracer.get()
        if tracer is None:
            raise error_here(f"cannot test a value outside its workflow function: {_UNKNOWN}")
        return tracer.decide(self._expr)

    def __getattr__(self, name: str) -> Placeholder:
        if name.startswith("_"):
            raise AttributeError(name)
        schema = self._expr.schema
        if schema.kind in RECORD_KINDS and (name not in schema.fields or schema.kind == "typeddict") and not hasattr(resolve(schema.cls), name):
            advice = f"write [{name!r}]" if name in schema.fields else f"its fields are {', '.join(schema.names)}"
            raise error_here(f"{schema} has no attribute {name}; {advice}")
        return self._field(name)

    def __getitem__(self, key: object) -> Any:
        schema = self._expr.schema
        if isinstance(key, slice):
            raise error_here(f"cannot slice a value: {_UNKNOWN}. Slice it in a step")
        if schema.kind == "typeddict" and isinstance(key, str):
            if key not in schema.fields:
                raise error_here(f"{schema} has no key {key!r}; its keys are {', '.join(schema.names)}")
            return self._field(key)
        if schema.kind == "namedtuple" and isinstance(key, int):
            return self._field(schema.names[key])
        return _operator("getitem")(self, key)

    def __iter__(self) -> Iterator[Any]:
        if self._expr.schema.kind not in ("tuple", "namedtuple"):
            raise error_here(f"cannot iterate over a value: {_UNKNOWN}. Write `for item in tutti.each(items)`, or pass the whole value to "
                             "a step. To unpack a result, annotate it as a tuple, such as `tuple[int, str]`")
        return iter([self[index] for index in range(len(self._expr.schema.args))])

    def _field(self, name: str) -> Placeholder:
        expr = self._expr
        if isinstance(expr, Collection) and name in expr.schema.fields:
            return Placeholder(expr.parts[expr.schema.names.index(name)], self._serial)
        return Placeholder(Operation((expr,), "field", name), self._serial)

    __eq__, __ne__, __lt__, __le__, __gt__, __ge__ = (_operator(name) for name in ("eq", "ne", "lt", "le", "gt", "ge"))
    __add__, __sub__, __mul__, __truediv__, __floordiv__, __mod__, __pow__, __neg__, __abs__ = (
        _operator(name) for name in ("add", "sub", "mul", "truediv", "floordiv", "mod", "pow", "neg", "abs"))
    __radd__, __rsub__, __rmul__, __rtruediv__, __rfloordiv__, __rmod__, __rpow__ = (
        _operator(name, reflected=True) for name in ("add", "sub", "mul", "truediv", "floordiv", "mod", "pow"))

    def __contains__(self, item: object) -> bool:
        return bool(_operator("contains")(self, item))

    __and__ = __or__ = __rand__ = __ror__ = __invert__ = _unsupported("use &, | or ~ on a value", "Write `and`, `or` and `not`")
    __len__ = _unsupported("take the length of a value", "Count in a step and return the number, or write `if items:`")
    __str__ = __format__ = __fspath__ = _unsupported("format or print a value", "Pass the value to a step and build the string there")
    __int__ = __float__ = __index__ = __round__ = _unsupported(
        "use a value as a Python number", "Convert it in a step. For `range(n)`, return the list from a step and use tutti.each")
    __hash__ = _unsupported("use a value as a dict key or in a set", "Use a list of pairs, `in [...]` with a list, or a step")
    __call__ = _unsupported("call a method of a value", "Pass the value to a step and call the method there")
    __setattr__ = __setitem__ = _unsupported("modify a value", "Return the modified value from a step")


def trace_is_none(value: object) -> Placeholder | bool:
    if not isinstance(value, Placeholder):
        return value is None
    return Placeholder(Operation((value._expr,), "is_none"), value._serial)
