"""Traces every path through a workflow function.

`trace_paths` is the entry point of the package. A *trace* is one call of the function, with
placeholders for the values that only a run knows. A truth test of such a value is a *decision*. The
first trace answers True to each test of an unknown value. Each decision that it made yields another
trace, which repeats the earlier answers and then answers False, up to PATHS_MAX paths. One trace of
all paths is a *round*. Rounds repeat until one learns nothing new (see `shared`). An error counts
only in such a round, because it may be the result of what was not known yet.

The graph is valid only if the function does the same each time, so the result is then verified:

- Each path is traced again, with one more pass through every loop, and must make the same calls.
  That reveals the clock, random numbers and state that is hidden in libraries.
- A `finally` must make the same calls wherever its `try` fails (`_check_failures`).

A loop must not read what it changes, which also rejects a harmless memo dictionary. So if the
rounds fail and a loop changes something, a second attempt uses *presets*: it traces the function
with each combination of the constants that earlier iterations may have stored (see `presets`).
"""

from __future__ import annotations

import inspect
import itertools
import sys
import threading
import traceback
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from tutti._api.active import active_tracer, running_traces
from tutti._project.late_imports import reachable_names
from tutti._project.settings import project_root
from tutti._trace import intercept
from tutti._trace.cleanups import check_failure
from tutti._trace.clock import CLOCK, clock_default
from tutti._trace.effects import changed_message, watch_effects
from tutti._trace.expr import Expr
from tutti._trace.frames import (
    FinalError,
    format_location,
    function_location,
    is_user_file,
    warn_at,
)
from tutti._trace.graph import Node
from tutti._trace.placeholder import Placeholder, Spread
from tutti._trace.presets import COMBINATIONS_MAX, Presets
from tutti._trace.program import Program
from tutti._trace.reads import observing
from tutti._trace.recorder import Recorder
from tutti._trace.shared import Outside, Shared
from tutti._trace.sourceless import watching
from tutti._trace.tracer import Call, Tracer
from tutti._values.schema import NONE
from tutti._values.signature import result_schema
from tutti.errors import DefinitionError, TuttiError

PATHS_MAX = 256
_ROUNDS_MAX = 50
_FAILURES_MAX = 2000
_WITHOUT_SOURCE = (
    "the source of this function is not available or has changed since its import, so the values that it passes to "
    "libraries are not checked. Define it in a file or a notebook, and import it again"
)
_lock = threading.RLock()  # A trace replaces the code of the user's functions.


@dataclass
class Path:
    """The result of one trace: its conditions with their answers, in order, and its step calls."""

    decisions: list[tuple[Expr, bool]]
    calls: dict[Node, Call]


def _user_error(
    error: BaseException, tracer: Tracer, function: Callable[..., Any]
) -> DefinitionError:
    """Converts an exception of the workflow function. It becomes a FinalError if a dynamic workflow
    would fail too.
    """
    frames = [
        frame for frame in traceback.extract_tb(error.__traceback__) if is_user_file(frame.filename)
    ]
    location = (
        format_location(frames[-1].filename, frames[-1].lineno)
        if frames
        else function_location(function)
    )
    if isinstance(error, TuttiError):
        return (DefinitionError if type(error) is TuttiError else FinalError)(str(error), location)
    message = f"{type(error).__name__}: {error}"
    if tracer.decisions:
        message += ". A workflow function goes through all its branches when it is pushed; to fail a run, raise the exception in a step"
    elif "Placeholder" in message:
        message += ". Arguments and results are known only when the workflow runs, so work with them in a step"
    # The error may be an artifact of tracing if it is about a placeholder, or is in a branch that a
    # run may never take. A wrong name or type is a bug in whichever branch it is.
    depends_on_run = "Placeholder" in message or (
        tracer.decisions and type(error) not in (NameError, AttributeError, TypeError)
    )
    # Except for a wrong name, it is final only if nothing that a run would supply can have caused it.
    if type(error) is not NameError:
        depends_on_run = depends_on_run or bool(
            tracer.scopes[0].calls
            or tracer.shared.outside.variables
            or inspect.signature(function).parameters
        )
    return (DefinitionError if depends_on_run else FinalError)(message, location)


def _add_result(tracer: Tracer, function: Callable[..., Any], value: Any) -> None:
    """Adds the step that holds the return value, unless the function is annotated to
    return None.
    """
    location = function_location(function)
    schema = result_schema(function, is_hint=True)
    if schema != NONE:
        node = tracer.add(
            "value",
            "result",
            {"value": tracer.capture(value, location)},
            schema=schema,
            after_all=True,
            identity="result",
        )
        node.location, node.is_result, node.is_hint = location, True, True
    elif value is not None:
        raise FinalError(
            f"{function.__name__} is annotated to return None, but returns a value", location
        )


def _try_path(
    function: Callable[..., Any],
    arguments: Mapping[str, Expr],
    shared: Shared,
    answers: list[bool],
    passes: int,
    failure: tuple[Tracer, int] | None = None,
) -> Tracer:
    """Runs one trace, and then restores the globals. Errors are left in
    `tracer.errors`. `Tracer.__init__` describes the last three arguments.
    """
    tracer = Recorder(shared, answers, passes, sys._getframe(), failure)
    bound = inspect.signature(function).bind_partial()
    bound.arguments.update({name: Placeholder(expr) for name, expr in arguments.items()})
    shared.traces += 1
    Spread.exist = False
    token = active_tracer.set(tracer)
    running_traces.append(tracer)
    try:
        with watching(tracer), observing(tracer, function_location(function)):
            value = function(*bound.args, **bound.kwargs)
        # A loop that is still open was left early, as by `return`.
        tracer.abandoned_loop = tracer.abandoned_loop or tracer.scopes[-1].loop
        tracer.check_loops()
        # The repetition is part of a node's identity, and all paths must share the result's node.
        tracer.scopes[0].repetition = 0
        _add_result(tracer, function, value)
        tracer.check_expressions()
    except DefinitionError as error:
        tracer.errors.append(error)
    except (Exception, SystemExit) as error:
        tracer.errors.append(_user_error(error, tracer, function))
        tracer.errors[-1].__cause__ = error
    finally:
        running_traces.remove(tracer)
        active_tracer.reset(token)
        for name in shared.program.restore_variables(always=bool(tracer.errors or shared.presets)):
            if not (shared.presets and shared.presets.current):
                tracer.warn(changed_message(name), function_location(function))
    return tracer


def _trace_path(
    function: Callable[..., Any],
    arguments: Mapping[str, Expr],
    shared: Shared,
    answers: list[bool],
    passes: int,
) -> Tracer:
    """Like `_try_path`, but raises the first error."""
    if (tracer := _try_path(function, arguments, shared, answers, passes)).errors:
        raise tracer.errors[0]
    return tracer


def _check_agreement(first: Tracer, second: Tracer) -> None:
    """Rejects two traces of one path that differ. A different printed text only gets a warning."""
    pairs = itertools.zip_longest(first.scopes[0].calls, second.scopes[0].calls)
    locations = []
    for one, other in (pair for pair in pairs if pair[0] != pair[1]):
        if (
            one
            and other
            and one.node is other.node
            and one.node.kind == "evaluate"
            and one.node.name in ("print", "log")
        ):
            first.warn(
                "this text differs between two traces, but every run prints the one of the push",
                one.node.location,
            )
        else:
            locations.append((one or other).node.location)
    if locations or first.decisions != second.decisions:
        raise DefinitionError(
            "this differs between two traces of the workflow. It depends on the clock, on random numbers, or on something else that changes "
            "while the workflow is pushed. Compute the value in a step",
            [*locations, *first.decision_locations, *second.decision_locations][0],
        )


def _trace_round(
    function: Callable[..., Any], arguments: Mapping[str, Expr], shared: Shared
) -> list[Tracer]:
    """Traces each path once. `pending` has the first answers of the paths that are still
    to trace.
    """
    tracers: list[Tracer] = []
    pending: list[list[bool]] = [[]]
    # Without source, only the repetition of its entries tells which list a loop has filled.
    passes = 2 if shared.program.without_source else 1
    while pending:
        answers = pending.pop()
        tracers.append(tracer := _try_path(function, arguments, shared, answers, passes))
        # Stop at an error, unless the path has a decision inside a loop. The other answer may then
        # show that the loop fills a list, and with that fact the next round may have no error.
        if tracer.errors and not any(condition.loops() for condition in tracer.decisions):
            break
        # Flip each decision that got the default. If [False] led to [False, True, True], the new
        # paths are [False, False] and [False, True, False].
        taken = list(tracer.decisions.values())
        pending += [[*taken[:depth], False] for depth in range(len(answers), len(taken))]
        if len(tracers) + len(pending) > PATHS_MAX:
            if any(tracer.errors for tracer in tracers):
                break
            raise DefinitionError(
                f"the workflow has more than {PATHS_MAX} combinations of branches. Move some of its conditions into steps "
                "or subworkflows, or replace a plain `for` with tutti.each",
                tracer.decision_locations[-1],
            )
    if error := next((tracer.errors[0] for tracer in tracers if tracer.errors), None):
        raise error
    return tracers


def _trace_until_stable(
    function: Callable[..., Any], arguments: Mapping[str, Expr], shared: Shared
) -> list[Tracer]:
    """Repeats rounds until one learns nothing, and returns its traces or raises its error."""
    for _ in range(_ROUNDS_MAX):
        try:
            tracers = _trace_round(function, arguments, shared)
        except DefinitionError:
            if not shared.finish_round():
                raise
        else:
            if not shared.finish_round():
                return tracers
    raise DefinitionError(
        "the loops of this workflow behave differently in each trace. Compute their items in a step",
        function_location(function),
    )


def _is_same_with_presets(
    function: Callable[..., Any], arguments: Mapping[str, Expr], tracer: Tracer
) -> bool:
    """Whether the path makes the same calls with the current presets.

    A message that a helper prints only when it fills its cache is a warning, and not a difference.
    """
    other = _trace_path(
        function, arguments, tracer.shared, list(tracer.decisions.values()), tracer.passes
    )
    nodes = [{call.node for call in trace.scopes[0].calls} for trace in (tracer, other)]
    outputs = {
        node
        for node in nodes[0] - nodes[1]
        if node.kind == "evaluate" and node.name in ("print", "log") and node.parent
    }
    for node in outputs:
        tracer.warn(
            "a plain call prints this text only once, but a run prints it in each iteration",
            node.location,
        )
    calls = [
        replace(call, after=call.after - outputs)
        for call in tracer.scopes[0].calls
        if call.node not in outputs
    ]
    return calls == other.scopes[0].calls and tracer.decisions == other.decisions


def _trace_with_presets(
    function: Callable[..., Any], arguments: Mapping[str, Expr], shared: Shared
) -> list[Tracer] | None:
    """Traces with each combination of presets. Returns None if the combinations make different
    calls.
    """
    shared.changes.clear()
    for _ in range(_ROUNDS_MAX):
        presets = shared.presets = Presets()
        try:
            tracers = _trace_until_stable(function, arguments, shared)
            # The list grows while its items are tried.
            others = itertools.islice(presets.combinations, 1, COMBINATIONS_MAX)
            # The `for` below assigns to `presets.current`, which the next trace reads. The first
            # combination is the empty one, which was traced above.
            is_same = all(
                _is_same_with_presets(function, arguments, tracer) and not shared.has_learned
                for presets.current in others
                for tracer in tracers
            )
        except DefinitionError:
            is_same = False
        presets.current = frozenset()
        if not shared.finish_round():
            return tracers if is_same and len(presets.combinations) <= COMBINATIONS_MAX else None
    return None


def _trace_all(
    function: Callable[..., Any], arguments: Mapping[str, Expr], shared: Shared
) -> list[Tracer]:
    try:
        return _trace_until_stable(function, arguments, shared)
    except DefinitionError:
        shared.warnings.clear()
        if any(shared.changes.values()) and (
            tracers := _trace_with_presets(function, arguments, shared)
        ):
            return tracers
        raise


def _check_failures(
    function: Callable[..., Any], arguments: Mapping[str, Expr], tracers: list[Tracer]
) -> None:
    """Repeats each path with a simulated failure at each point inside a `try` with `finally`.

    The graph has one set of cleanup steps, so the `finally` must make the same calls each time.
    """
    failures = [
        (tracer, point)
        for tracer in tracers
        for point in range(len(tracer.try_blocks.failure_points))
    ]
    if len(failures) > _FAILURES_MAX:
        raise DefinitionError(
            f"the branches of this workflow have more than {_FAILURES_MAX} steps and expressions inside `try`. Move them into "
            "a subworkflow",
            failures[0][0].try_blocks.failure_points[0][0].location,
        )
    for tracer, point in failures:
        warned = dict(tracer.shared.warnings)
        check_failure(
            tracer,
            _try_path(function, arguments, tracer.shared, [], tracer.passes, (tracer, point)),
            point,
        )
        tracer.shared.warnings = warned


def trace_paths(
    function: Callable[..., Any],
    arguments: Mapping[str, Expr],
    outside: Outside,
    separates_branches: bool,
) -> list[Path]:
    """Returns the decisions and calls of each path, or raises DefinitionError.

    With `separates_branches`, a call that several paths reach becomes a separate step on each.
    """
    watch_effects()
    reachable_names.cache_clear()
    with _lock:
        shared = Shared(Program(intercept), project_root(function), outside, separates_branches)
        try:
            if location := clock_default(function):
                raise FinalError(CLOCK, location)
            shared.program.adopt(function)
            modules = len(sys.modules)
            tracers = _trace_all(function, arguments, shared)
            # Only the next trace shows the native code of a module that a library has just imported.
            shared.is_observed = len(sys.modules) == modules
            for tracer in tracers:
                _check_agreement(
                    tracer,
                    _trace_path(
                        function,
                        arguments,
                        shared,
                        list(tracer.decisions.values()),
                        tracer.passes + 1,
                    ),
                )
            _check_failures(function, arguments, tracers)
        finally:
            shared.program.close()
    if unused := shared.created_jobs - shared.called_jobs:
        raise FinalError(
            "this describes a step but does not run it. Call it, as in `tutti.shell(script)()`",
            min(unused),
        )
    unchecked = [
        (function_location(found), _WITHOUT_SOURCE) for found in shared.program.without_source
    ]
    changed = [
        (function_location(function), changed_message(name))
        for name in shared.program.changed_objects()
    ]
    for location, _ in shared.warnings:  # One message for a line is enough.
        outside.frozen.pop(location, None)
    for location, message in [*unchecked, *changed, *shared.warnings]:
        warn_at(message, location)
    return [
        Path(list(tracer.decisions.items()), {call.node: call for call in tracer.scopes[0].calls})
        for tracer in tracers
    ]
