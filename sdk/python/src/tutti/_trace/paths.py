"""Traces every path through a workflow function."""

from __future__ import annotations

import inspect
import itertools
import sys
import traceback
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from tutti._api.active import active_tracer
from tutti._trace.expr import Expr
from tutti._trace.frames import format_location, function_location, is_user_file
from tutti._trace.graph import Node
from tutti._trace.placeholder import Placeholder
from tutti._trace.source import watching_lines
from tutti._trace.tracer import Call, Shared, Tracer
from tutti._values.schema import NONE
from tutti._values.signature import result_schema
from tutti.errors import DefinitionError, TuttiError

PATHS_MAX = 256


@dataclass
class Path:
    decisions: list[tuple[Expr, bool]]
    calls: dict[Node, Call]


def _user_error(error: Exception, tracer: Tracer, function: Callable[..., Any]) -> DefinitionError:
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if is_user_file(frame.filename)]
    location = format_location(frames[-1].filename, frames[-1].lineno) if frames else function_location(function)
    if isinstance(error, TuttiError):
        return DefinitionError(str(error), location)
    message = f"{type(error).__name__}: {error}"
    if tracer.decisions:
        message += ". A workflow function goes through all its branches when it is pushed; to fail a run, raise the exception in a step"
    elif "Placeholder" in message:
        message += ". Arguments and results are known only when the workflow runs, so work with them in a step"
    return DefinitionError(message, location)


def _add_result(tracer: Tracer, function: Callable[..., Any], value: Any) -> None:
    location = function_location(function)
    schema = result_schema(function)
    if schema != NONE:
        node = tracer.add("value", "result", {"value": tracer.capture(value, location)}, schema=schema, after_all=True, identity="result")
        node.location, node.is_result = location, True
    elif value is not None:
        raise DefinitionError(f"{function.__name__} is annotated to return None, but returns a value", location)


def _trace_path(function: Callable[..., Any], arguments: Mapping[str, Expr], shared: Shared, answers: list[bool], passes: int) -> Tracer:
    tracer = Tracer(shared, answers, passes, sys._getframe())
    bound = inspect.signature(function).bind_partial()
    bound.arguments.update({name: Placeholder(expr) for name, expr in arguments.items()})
    token = active_tracer.set(tracer)
    try:
        with watching_lines(lambda placeholder: not placeholder._expr.loops() <= tracer.open_loops):
            value = function(*bound.args, **bound.kwargs)
        tracer.abandoned_loop = tracer.abandoned_loop or tracer.scopes[-1].loop
        tracer.check_loops()
        tracer.scopes[0].repetition = 0
        _add_result(tracer, function, value)
    except DefinitionError:
        raise
    except Exception as error:
        raise _user_error(error, tracer, function) from error
    finally:
        active_tracer.reset(token)
        if tracer.errors:
            raise tracer.errors[0]
    return tracer


def _check_agreement(first: Tracer, second: Tracer) -> None:
    pairs = itertools.zip_longest(first.scopes[0].calls, second.scopes[0].calls)
    locations = [(one or other).node.location for one, other in pairs if one != other]
    if locations or first.decisions != second.decisions:
        raise DefinitionError("this differs between two traces of the workflow. It depends on the clock, on random numbers, or on the "
                              "number of iterations of a tutti.each, as with len() or a constant appended in the loop. Compute the value "
                              "in a step", [*locations, *first.decision_locations, *second.decision_locations][0])


def trace_paths(function: Callable[..., Any], arguments: Mapping[str, Expr]) -> list[Path]:
    """Each path is traced twice, with two and with three passes through every loop. Anything that counts iterations differs."""
    shared = Shared()
    paths: list[Path] = []
    pending: list[list[bool]] = [[]]
    while pending:
        answers = pending.pop()
        tracer = _trace_path(function, arguments, shared, answers, passes=2)
        _check_agreement(tracer, _trace_path(function, arguments, shared, answers, passes=3))
        paths.append(Path(list(tracer.decisions.items()), {call.node: call for call in tracer.scopes[0].calls}))
        taken = list(tracer.decisions.values())
        pending += [[*taken[:depth], False] for depth in range(len(answers), len(taken))]
        if len(paths) + len(pending) > PATHS_MAX:
            raise DefinitionError(f"the workflow has more than {PATHS_MAX} combinations of branches. Move some of its conditions into steps "
                                  "or subworkflows, or replace a plain `for` with tutti.each", tracer.decision_locations[-1])
    if unused := shared.created_jobs - shared.called_jobs:
        raise DefinitionError("this describes a step but does not run it. Call it, as in `tutti.shell(script)()`", min(unused))
    return paths
