"""Calls the function of a step: evaluates its arguments, observes the call, and encodes its result."""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Callable
from typing import Any

from tutti._api.endings import Ending
from tutti._files.step import StepFiles
from tutti._runtime.observer import Observer
from tutti._runtime.operations import invoke
from tutti._runtime.outputs import (
    check_no_upload_path,
    result_outputs,
)
from tutti._runtime.plan import Evaluator, identity, is_input
from tutti._runtime.run_warnings import warn
from tutti._runtime.server import StepServer
from tutti._runtime.summaries import Summaries
from tutti._values import project_directory
from tutti._values.codec import Codec
from tutti._values.environment_arguments import with_environment_values
from tutti._values.params import Param
from tutti._values.schema import Schema
from tutti.errors import EncodingError


def run_function(
    function: Callable[..., Any],
    plan: dict[str, Any],
    inputs: dict[str, Any],
    server: StepServer,
    codec: Codec,
    summaries: Summaries,
    params: dict[str, Any],
) -> dict[str, Param]:
    # A step from a YAML or JSON definition has none, so the function's annotations decide.
    if not plan:
        from tutti._values.handler import decode_arguments, encode_result

        arguments = decode_arguments(function, inputs, codec, strict=True)
        return call_function(
            function,
            arguments,
            {},
            lambda result: encode_result(function, result, codec, exact=False, step_params=params),
            summaries,
        )

    def encode(result: Any) -> dict[str, Param]:
        try:
            outputs = result_outputs(result, plan, codec)
        except EncodingError as error:
            if function is identity:
                raise
            advice = (
                ". Correct or remove its return annotation"
                if Schema.from_json(plan["returns"]).kind == "none"
                else ". If it is a client, remove @tutti.step from this function, so that the workflow function creates it"
                if "cannot be pickled" in str(error) and "driver" not in plan
                else ""
            )
            raise EncodingError(f"the result of {function.__name__}: {error}{advice}") from None
        if function is identity and plan.get("as_text"):
            check_no_upload_path(outputs, inputs, server)
        return outputs

    if StepFiles.current:
        StepFiles.current.check_imports()
    return call_function(function, planned_arguments(plan, inputs, server), plan, encode, summaries)


def planned_arguments(
    plan: dict[str, Any], inputs: dict[str, Any], server: StepServer
) -> dict[str, Any]:
    evaluator = Evaluator(inputs, server)
    arguments = {}
    for name, argument in plan["args"].items():
        try:
            arguments[name] = evaluator.evaluate(argument)
        except EncodingError as error:
            raise EncodingError(f"the argument {name}: {error}") from None
        except (ArithmeticError, LookupError, AttributeError, TypeError) as error:
            if is_input(argument) or argument[0] == "collection":
                raise
            raise EncodingError(
                f"cannot compute the argument {name} as the workflow function describes: {error!r}"
            ) from None
    if "torch.optim" in sys.modules:
        from tutti._runtime.optimizers import guard_optimizers

        guard_optimizers(arguments)
    return arguments


def call_function(
    function: Callable[..., Any],
    arguments: dict[str, Any],
    plan: dict[str, Any],
    encode: Callable[[Any], dict[str, Param]],
    summaries: Summaries | None = None,
) -> dict[str, Param]:
    """Returns the outputs. `sys.exit(0)` counts as `return None`, so that a missing result fails this step and not a later one."""
    pid, has_exited = os.getpid(), False
    arguments = arguments if function is identity else with_environment_values(function, arguments)
    # An earlier step may have returned a future.
    if function is not identity and (futures := sys.modules.get("tutti._api.futures")):
        arguments = futures.with_results((), arguments)[1]
    if summaries and function is not identity:
        summaries.note_arguments(arguments)
    try:
        with _checking_reads(function, arguments, plan):
            result = _observe(function, arguments, plan)
    except SystemExit as request:
        if request.code not in (None, 0) or os.getpid() != pid:
            raise
        result, has_exited = None, True
        plan.pop("is_hint", None)
    try:
        outputs = encode(result)
    except EncodingError as error:
        if not has_exited:
            raise
        raise EncodingError(
            f"{error}. The function called sys.exit instead of returning a value"
        ) from None
    if summaries:
        summaries.note_result(result, outputs)
    return outputs


def _checking_reads(
    function: Callable[..., Any], arguments: dict[str, Any], plan: dict[str, Any]
) -> contextlib.AbstractContextManager[None]:
    """A step without a plan gets no check, because YAML has no `cache_files`. Nor does one under
    `tutti debug`, which has no outputs and so caches nothing.
    """
    if not plan or "TUTTI_CACHE_KEY" not in os.environ or "TUTTI_OUTPUT" not in os.environ:
        return contextlib.nullcontext()
    from tutti._cache.unkeyed_files import checking_reads

    return checking_reads(function, arguments, plan.get("watch", {}).get("exempt_files", ()))


def _observe(function: Callable[..., Any], arguments: dict[str, Any], plan: dict[str, Any]) -> Any:
    _warn_about_inputs(watch := plan.get("watch", {}), arguments)
    returns_closure = "call" in plan and "<locals>" in function.__qualname__
    if (
        not plan
        or "driver" in plan
        or function is identity
        or not (observer := _try_check(Observer, function, arguments, watch, returns_closure))
    ):
        return invoke(function, arguments, plan.get("bind", False))
    try:
        result = invoke(function, arguments, plan.get("bind", False))
    except (Exception, Ending):
        _try_check(observer.finish, has_result=True)
        raise
    _try_check(observer.finish, has_result=result is not None and result is not True)
    return result


def _try_check(action: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    try:
        return action(*args, **kwargs)
    except Exception as error:  # Reading a proxy or a class with a metaclass runs its code, which must not fail the step.
        print(
            f"warning: cannot check whether the step changes its arguments or globals: {error!r}",
            file=sys.stderr,
        )


def _warn_about_inputs(watch: dict[str, Any], arguments: dict[str, Any]) -> None:
    """For what the push has found missing from the step or from its cache key. A cache hit repeats these warnings."""
    for message in watch.get("warnings", ()):
        warn("global_changed", message)
    if watch.get("unkeyed_clock"):
        warn(
            "cache_incomplete",
            "a default reads the clock, but is not in the cache key, so a hit has an old result. Pass the time as an argument",
        )
    if project_directory.of_step() and "TUTTI_CACHE_KEY" in os.environ:
        from tutti._cache.files import paths_in
        from tutti._cache.observed_files import note_argument_paths

        note_argument_paths(paths_in(arguments))
