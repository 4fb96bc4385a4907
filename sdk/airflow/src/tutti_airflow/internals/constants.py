"""Finds the strings that names in a function stand for, as in `PostgresHook(WAREHOUSE)`.

The values come from the imported file, so it does not matter how its top level has computed them.
"""

from __future__ import annotations

import ast
import collections
import contextlib
import copy
import types
from typing import Any, TypeVar

_Node = TypeVar("_Node", bound=ast.AST)


def constants_of(function: Any, definition: ast.AST) -> dict[str, str]:
    """Returns the value of each name or dotted name in the function that always is the same string."""
    nodes = list(ast.walk(definition))
    assignments = collections.Counter(
        node.arg if isinstance(node, ast.arg) else node.id
        for node in nodes
        if isinstance(node, ast.arg)
        or (isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load))
    )
    outer = function.__globals__ | closure_of(function)
    found = {
        ast.unparse(node): value
        for node in nodes
        if type(value := _value_of(node, outer, assignments)) is str
    }
    for node in nodes:
        match node:
            case ast.Assign(targets=[ast.Name(id=name)], value=ast.Constant(value=str(text))):
                if assignments[name] == 1:
                    found[name] = text
    return found


def with_literals(definition: _Node, constants: dict[str, str]) -> _Node:
    """Returns a copy in which the calls and subscripts have literals in place of those names."""

    def literal(node: ast.expr) -> ast.expr:
        is_name = isinstance(node, (ast.Name, ast.Attribute))
        if is_name and (text := constants.get(ast.unparse(node))) is not None:
            return ast.copy_location(ast.Constant(text), node)
        return node

    definition = copy.deepcopy(definition)
    for node in ast.walk(definition):
        if isinstance(node, ast.Call):
            node.args = list(map(literal, node.args))
        elif isinstance(node, ast.keyword):
            node.value = literal(node.value)
        elif isinstance(node, ast.Subscript):
            node.slice = literal(node.slice)
    return definition


def closure_of(function: Any) -> dict[str, Any]:
    """Returns the variables that the function takes from the functions around it."""
    values = {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with contextlib.suppress(ValueError):  # The variable has no value yet.
            values[name] = cell.cell_contents
    return values


def _value_of(node: ast.AST, outer: dict[str, Any], assigned: collections.Counter[str]) -> Any:
    """Reads only the attributes of modules and classes, which runs no code. None if it is unknown."""
    if isinstance(node, ast.Name):
        return None if node.id in assigned else outer.get(node.id)
    if isinstance(node, ast.Attribute):
        owner = _value_of(node.value, outer, assigned)
        if issubclass(type(owner), (types.ModuleType, type)):
            return vars(owner).get(node.attr)
    return None
