"""Decides which expressions the engine can evaluate, and writes them in its expression language."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from tutti._trace.expr import FALSE, TRUE, Argument, Builtin, Collection, Expr, Item, Literal, Operation, Output, Select
from tutti._values.params import native_problem, output_fields
from tutti._values.schema import BOOL, FLOAT, INT, STR, Schema

_SYMBOLS = {"eq": "==", "ne": "!=", "lt": "<", "le": "<=", "gt": ">", "ge": ">=", "add": "+", "sub": "-", "mul": "*"}
_ZEROS = {"LONG": "0", "DOUBLE": "0.0", "BOOLEAN": "false", "STRING": "''"}
_ARRAY_TYPES = {"LONG_ARRAY": "long", "DOUBLE_ARRAY": "double", "BOOLEAN_ARRAY": "boolean", "STRING_ARRAY": "String"}

Leaf = Argument | Builtin | Item | Output


def quote(text: str) -> str:
    """A string literal. References are found by the words of an expression, so `_` is escaped where it could look like one."""
    escaped = json.dumps(text)[1:-1].replace('\\"', '"').replace("'", "\\'").replace("__", "_\\u005f")
    return f"'{escaped}'"


def constant(value: Any) -> str:
    if isinstance(value, str):
        return quote(value)
    text = json.dumps(value)
    return f"({text})" if text.startswith("-") else text


def zero(param_type: str) -> str:
    return _ZEROS.get(param_type) or f"new {_ARRAY_TYPES[param_type]}[0]"


def as_leaf(expr: Expr) -> Leaf | None:
    """The parameter or output that holds the value, if there is one."""
    if isinstance(expr, (Argument, Builtin, Item, Output)):
        return expr
    if isinstance(expr, Operation) and expr.name == "field" and isinstance(base := expr.parts[0], Output) and base.node.kind == "python":
        field = output_fields(base.schema).get(expr.key)
        return Output(base.node, expr.key, field) if field else None
    return None


def may_be_blob(leaf: Leaf) -> bool:
    """Whether the value may be a reference to a blob even if the engine needs to read it."""
    is_result = isinstance(leaf, Output) and leaf.node.kind in ("workflow", "worker")
    return not leaf.schema.is_native or (is_result and (leaf.schema == STR or leaf.schema.is_array))


def _is_computable_operation(expr: Operation) -> bool:
    if expr.name == "is_none":
        leaf = as_leaf(expr.parts[0])
        return leaf is not None and not (isinstance(leaf, Output) and leaf.node.kind == "job")
    schemas = {part.schema for part in expr.parts}
    if not all(map(is_computable, expr.parts)):
        return False
    if expr.name == "truth":
        return schemas <= {INT, FLOAT, STR}
    if expr.name in ("eq", "ne") and len(schemas) == 1 and next(iter(schemas)).kind in ("str", "bool", "date"):
        return True
    return (expr.name in _SYMBOLS and schemas <= {INT, FLOAT}) or (expr.name == "add" and schemas == {STR})


def is_computable(expr: Expr) -> bool:
    """Whether the engine can compute the value as a parameter of its native type."""
    if leaf := as_leaf(expr):
        return not may_be_blob(leaf)
    if isinstance(expr, Literal):
        return expr.schema.is_scalar and not native_problem(json.loads(expr.text), expr.schema)
    if isinstance(expr, Select):
        return expr.schema.is_native and not any(isinstance(part, Collection) for part in expr.parts) and all(map(is_computable, expr.parts))
    return isinstance(expr, Operation) and _is_computable_operation(expr)


def _render_select(expr: Select, render_part: Callable[[Expr], str]) -> str:
    condition, yes, no = expr.parts
    test = render_part(condition)
    if yes in (TRUE, FALSE) and no in (TRUE, FALSE):
        return test if yes == TRUE else f"(!{test})"
    # `&&` and `||` would evaluate both operands, and the second may read a step that did not run.
    return f"({test} ? {render_part(yes)} : {render_part(no)})"


def render(expr: Expr, read: Callable[[Leaf], str]) -> str:
    """`expr` must be computable, or choose between parameters and literals. `read` gives the code for a parameter or output."""
    if leaf := as_leaf(expr):
        return read(leaf)
    if isinstance(expr, Literal):
        return constant(json.loads(expr.text))
    if isinstance(expr, Select):
        return _render_select(expr, lambda part: render(part, read))
    assert isinstance(expr, Operation)
    schema: Schema = expr.parts[0].schema
    if expr.name == "is_none":
        return "false" if schema.is_native else f"({render(expr.parts[0], read)} == 'null')"
    parts = [render(part, read) for part in expr.parts]
    if expr.name == "truth":
        return parts[0] if schema == BOOL else f"({parts[0]} != {zero(schema.param_type)})"
    if {part.schema for part in expr.parts} == {INT, FLOAT}:
        parts = [f"(1.0 * {code})" if part.schema == INT else code for code, part in zip(parts, expr.parts, strict=True)]
    return f"({parts[0]} {_SYMBOLS[expr.name]} {parts[1]})"
