"""Output and sleeps in a workflow function.

To find the steps, the function is *traced*: it runs at the push, several times, with placeholders.
A `print` would appear there and never in a run. `output_call` therefore turns output and sleeps
into generated steps once they depend on the run.
"""

from __future__ import annotations

import functools
import logging
import sys
from collections.abc import Callable
from typing import Any

from tutti._trace.effects import require_run
from tutti._trace.expr import Invocation
from tutti._trace.heap import has_placeholders
from tutti._trace.tracer import OPERATIONS, Tracer
from tutti._values.schema import NONE

_CONSTANT_OUTPUTS_MAX = 20  # Each is a step, of which a workflow can have only so many.
_LEVELS = {
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "warning": logging.WARNING,
    "error": logging.ERROR,
    "critical": logging.CRITICAL,
    "exception": logging.ERROR,
    "success": logging.INFO,
}


def follows_run(tracer: Tracer) -> bool:
    """Whether the trace is past a step or a decision, or in a loop, so that the timing of a run
    matters.
    """
    return bool(tracer.scopes[0].calls or tracer.decisions or tracer.open_loops)


def add_sleep(tracer: Tracer, args: tuple[Any, ...]) -> None:
    pause = Invocation((tracer.capture(args), tracer.capture({})), "time:sleep", NONE)
    tracer.add("evaluate", "sleep", {"value": pause}, ordered=True).is_named_last = True


def output_call(
    tracer: Tracer, function: Any, name: str, args: tuple[Any, ...], kwargs: dict[str, Any]
) -> Callable[[], Any] | None:
    """`print`, logging and `time.sleep` become steps if they depend on the run. Otherwise they happen now, and output only once."""
    if name == "time:sleep" and (follows_run(tracer) or has_placeholders(args)):
        add_sleep(tracer, args)
        return lambda: None
    if name == "time:sleep":
        require_run("sleeps before the first step")
    logger = logging.root if name.startswith("logging:") else getattr(function, "__self__", None)
    logger = logger.logger if type(logger) is logging.LoggerAdapter else logger
    is_log = name in ("log", "logging:log") and bool(args) and type(args[0]) is int
    level, message = (
        (args[0], args[1:]) if is_log else (_LEVELS.get(name.removeprefix("logging:")), args)
    )
    if name == "builtins:print" and any(
        kwargs.get("file") is stream for stream in (None, sys.stdout, sys.stderr)
    ):
        step, operands = "print", (kwargs.get("file") is sys.stderr, *args)
        options = {key: value for key, value in kwargs.items() if key in ("sep", "end")}
    elif level and isinstance(logger, logging.Logger):
        step, operands, options = "log", (logger.name, level, *message), {}
    elif level and message and type(logger).__module__.startswith("loguru."):
        step, operands, options = (
            "log",
            (
                "loguru",
                level,
                tracer.invoke("format", message, kwargs) if message[1:] or kwargs else message[0],
            ),
            {},
        )
    else:
        return None
    calls = [call.node for call in tracer.scopes[0].calls]
    # A constant text after a Python step also becomes a step, so that it appears in order, until
    # there are too many generated steps.
    follows_steps = (
        any(node.kind == "python" for node in calls)
        and sum(node.is_named_last for node in calls) < _CONSTANT_OUTPUTS_MAX
    )
    if not (
        follows_steps or tracer.decisions or tracer.open_loops or has_placeholders((args, options))
    ):
        return (
            functools.partial(function, *args, **kwargs)
            if tracer.shared.traces == 1
            else lambda: None
        )
    # Convert known values to strings now, so that they need not be stored. A log keeps numbers and
    # dicts, which its format may need.
    if step == "print":
        operands = (
            operands[0],
            *(tracer.as_view(arg) if has_placeholders(arg) else str(arg) for arg in args),
        )
    else:
        operands = tuple(
            tracer.as_view(arg)
            if isinstance(arg, (int, float, dict)) or has_placeholders(arg)
            else str(arg)
            for arg in operands
        )
    value = Invocation(
        (tracer.capture(operands), tracer.capture(options)),
        f"{OPERATIONS}:{'show' if step == 'print' else 'log'}",
        NONE,
    )
    tracer.add("evaluate", step, {"value": value}, after_all=True).is_named_last = True
    return lambda: None
