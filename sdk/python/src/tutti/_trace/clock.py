"""The direct uses of the clock and of unseeded random numbers, which are never traced.

`reads` observes all other reads.
"""

from __future__ import annotations

import ast
import datetime as dt
import inspect
import sys
from collections.abc import Callable, Container, Mapping
from types import ModuleType
from typing import Any

from tutti._trace.accesses import definition_of
from tutti._trace.frames import error_here, format_location
from tutti._trace.tracer import Tracer

CLOCK = "a workflow function runs when it is pushed, so this would keep the time of the push. Use tutti.run_date(), tutti.run_time() or a step"
CLOCK_METHODS = frozenset({"today", "now", "utcnow"})
# With this many arguments, these functions take the current time.
CLOCK_FUNCTIONS = {
    "time:strftime": 1,
    "time:localtime": 0,
    "time:gmtime": 0,
    "time:ctime": 0,
    "time:asctime": 0,
}


def clock_default(function: Callable[..., Any], passed: Container[str] = ()) -> str:
    """The location of a default that reads the clock, or empty. Those of the `passed` arguments do not count."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    if code and isinstance(node := definition_of(code), (ast.FunctionDef, ast.AsyncFunctionDef)):
        defaults = zip(
            reversed(node.args.posonlyargs + node.args.args + node.args.kwonlyargs),
            reversed([*node.args.defaults, *node.args.kw_defaults]),
            strict=False,
        )
        for part in (
            part
            for name, default in defaults
            if default and name.arg not in passed
            for part in ast.walk(default)
        ):
            if (
                isinstance(part, ast.Call)
                and isinstance(part.func, ast.Attribute)
                and part.func.attr in CLOCK_METHODS
            ):
                return format_location(code.co_filename, part.lineno)
    return ""


def is_clock_call(node: ast.Call, namespace: Mapping[str, Any]) -> bool:
    """Whether this is a call such as `date.today()` or `time.time()`, with these globals."""
    root, *attributes = ast.unparse(node.func).split(".")
    function = namespace.get(root)
    for attribute in attributes:
        is_static = isinstance(function, (type, ModuleType))
        function = getattr(function, attribute, None) if is_static else None
    if not inspect.isroutine(function):
        return False
    module, name = getattr(function, "__module__", None) or "", function.__name__
    if name in CLOCK_METHODS:
        return module.partition(".")[0] != "tutti"  # `tutti.now` has the time of a run.
    return f"{module}:{name}" == "time:time" or CLOCK_FUNCTIONS.get(f"{module}:{name}") == len(
        node.args
    )


def check_clock(tracer: Tracer, function: Any, name: str, args: tuple[Any, ...]) -> None:
    owner = getattr(function, "__self__", None)
    if (
        isinstance(owner, type)
        and issubclass(owner, dt.date)
        and function.__name__ in CLOCK_METHODS
    ) or CLOCK_FUNCTIONS.get(name) == len(args):
        raise error_here("this reads the clock. Use tutti.run_date(), tutti.run_time() or a step")
    # The functions of the module `random` are methods of its hidden instance `_inst`.
    if owner is not None and owner is getattr(sys.modules.get("random"), "_inst", None):
        tracer.has_seed |= name == "seed" and bool(args)
        if not tracer.has_seed:
            raise error_here("this draws random numbers. Do that in a step")
