"""Finds the calls in a dynamic workflow function whose results a replay would change."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType

from tutti._compile.loop_analysis import bound_names
from tutti._trace.accesses import definition_of
from tutti._trace.clock import CLOCK_FUNCTIONS
from tutti._trace.frames import format_location
from tutti._trace.source import is_output

_REMEDIES = {
    r"(.*\.)?(now|utcnow|today)|time\.(time|monotonic|perf_counter)(_ns)?": "tutti.now()",
    r"(.*\.)?uuid[14]": "tutti.uuid()",
    r"(numpy\.)?random\.(?!seed|default_rng)[a-z_]+": "tutti.random()",
}


def _name(call: ast.Call, function: FunctionType) -> str:
    """With the alias of an import resolved."""
    first, dot, rest = ast.unparse(call.func).partition(".")
    if not issubclass(
        type(found := function.__globals__.get(first)),
        (ModuleType, type, FunctionType, BuiltinFunctionType, MethodType),
    ):
        return first + dot + rest  # Its `__getattr__` can raise any exception.
    return (
        (
            ".".join(
                part
                for name in ("__module__", "__name__")
                if isinstance(part := getattr(found, name, None), str)
            )
            or first
        )
        + dot
        + rest
    )


def _used_nodes(node: ast.AST, needed: set[str], function: FunctionType) -> Iterator[ast.AST]:
    """Without steps, log messages, and plain arithmetic for variables that are not `needed`."""
    for child in ast.iter_child_nodes(node):
        is_step = any(
            "step" in ast.unparse(decorator) for decorator in getattr(child, "decorator_list", ())
        )
        is_unused = (
            isinstance(child, ast.Assign)
            and isinstance(child.targets[0], ast.Name)
            and needed.isdisjoint(bound_names(child))
            and not any(
                isinstance(part, ast.Call)
                and (part.args or part.keywords)
                and _name(part, function) not in ("round", "int")
                for part in ast.walk(child)
            )
        )
        if not (is_step or is_unused or (isinstance(child, ast.stmt) and is_output(child))):
            yield child
            yield from _used_nodes(child, needed, function)


def unrecorded_reads(function: FunctionType) -> Iterator[str]:
    """A line for each. A time that is only logged does not count."""
    definition, needed = definition_of(function.__code__) or ast.Pass(), set[str]()
    while (
        names := {
            node.id
            for node in _used_nodes(definition, needed, function)
            if isinstance(node, ast.Name)
        }
    ) != needed:
        needed = names
    calls = [
        (_name(node, function), node)
        for node in _used_nodes(definition, needed, function)
        if isinstance(node, ast.Call)
    ]
    has_seed = any(name.endswith("random.seed") for name, _ in calls)
    for name, call in calls:
        name = (
            "time.time" if CLOCK_FUNCTIONS.get(name.replace(".", ":")) == len(call.args) else name
        )
        for pattern, remedy in _REMEDIES.items():
            if (
                re.fullmatch(pattern, name)
                and not name.startswith("tutti.")
                and not (has_seed and "random" in remedy)
            ):
                yield (
                    f"{format_location(function.__code__.co_filename, call.lineno)}: {ast.unparse(call.func)}() gives another value if the "
                    f"function is replayed after a crash. Use {remedy}. Store the value only in a step, because a replay or a "
                    "restart repeats the writes of the workflow function"
                )
