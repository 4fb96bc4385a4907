"""Plain calls: steps and workflows that are called as ordinary functions, as in tests.

No server is involved, but a test that passes should predict the run. So a plain call imitates what
a run does to values: a step gets copies of its arguments, and its result is encoded and decoded
again. It also repeats a step that raises `Reschedule`, and keeps its checkpoints for that time.
Options such as retries and timeouts do not apply.

A push and every step import the workflow's module. A call at its top level would then run each
time, so it is an error there, except for the bare call with which Airflow's files end.
"""

from __future__ import annotations

import contextlib
import copy
import inspect
import pickle
import sys
import time
from collections.abc import Callable, Coroutine, Iterator, Mapping, MappingView
from contextvars import ContextVar
from types import FrameType, FunctionType, ModuleType, SimpleNamespace
from typing import Any

from tutti._api.active import in_local_call, in_plain_dynamic_call, running_traces
from tutti._api.clients import returns_client
from tutti._api.configurable import Configurable
from tutti._api.context import current, direct_call, direct_checkpoints
from tutti._api.endings import Reschedule
from tutti._api.futures import checking_futures, with_results
from tutti._api.location import calling_frames, format_location, is_package_file
from tutti._api.workflow import DeclaredWorkflow
from tutti._values.codec import Codec
from tutti._values.hints import hinted_outputs
from tutti._values.params import from_outputs
from tutti._values.signature import result_schema
from tutti._values.store import BlobStore
from tutti.errors import DefinitionError, DefinitionWarning, EncodingError

_MOVE_THE_CALL = 'Remove the call, or put it under `if __name__ == "__main__":`'
_store = BlobStore()
# The settings of the workflow whose plain call is in progress.
_workflow_settings: ContextVar[Mapping[str, Any] | None] = ContextVar(
    "tutti_plain_workflow", default=None
)
_caller_is_workflow = ContextVar("tutti_caller_is_workflow", default=False)


def _import_in_progress() -> tuple[FrameType, FrameType] | None:
    """Detects a call from the top level of a module that this package is importing, as a push and
    each step do. Returns the frames of that module and of the importer, or None.
    """
    frame, module, is_importing = sys._getframe(), None, False
    while frame.f_back:
        frame = frame.f_back
        path = frame.f_code.co_filename
        if frame.f_code.co_name == "<module>":
            module, is_importing = module or frame, True
        elif is_importing and module and is_package_file(path):
            return module, frame
        elif "importlib" not in path:
            is_importing = False
    return None


def _skip_at_import(name: str, is_workflow: bool, module: FrameType, importer: FrameType) -> None:
    """Raises an error for a call during such an import, unless it is a bare call of a workflow.

    Airflow's files end with such a call, which only declares the workflow. POP_TOP after the call
    shows that its result is discarded.
    """
    import dis
    import warnings

    following = next(
        instruction
        for instruction in dis.get_instructions(module.f_code)
        if instruction.offset > module.f_lasti
    )
    caller = calling_frames()[0]
    if not is_workflow or caller is not module or following.opname != "POP_TOP":
        raise DefinitionError(
            f"{name} is called while its module is imported, so it would run at the push and again in every step. "
            f"{_MOVE_THE_CALL}",
            format_location(module.f_code.co_filename, module.f_lineno),
        )
    # Warn at the push, but not again in each step.
    if not importer.f_globals["__name__"].startswith(("tutti._runtime", "tutti._values")):
        warnings.warn_explicit(
            f"a push and its steps skip this call of {name}. {_MOVE_THE_CALL}",
            DefinitionWarning,
            module.f_code.co_filename,
            module.f_lineno,
        )


def _is_mock(value: Any) -> bool:
    return any(cls.__module__ == "unittest.mock" for cls in type(value).__mro__)


class _Probe(pickle.Pickler):
    """Fails for a client. `deepcopy` would leave half-built objects, whose finalizers then run."""

    def reducer_override(self, value: Any) -> Any:
        """A run can send local functions, classes and dict views too, so an empty string stands for them."""
        is_code = (
            isinstance(value, (type, FunctionType, ModuleType, Configurable, MappingView))
            and value is not str
        )
        return (str, ()) if is_code or _is_mock(value) else NotImplemented


def _copied(value: Any) -> Any:
    _Probe(SimpleNamespace(write=id), protocol=5).dump(value)
    try:
        return value if _is_mock(value) else copy.deepcopy(value)
    except Exception:
        return value


def _copies(
    args: tuple[Any, ...], kwargs: Mapping[str, Any]
) -> tuple[tuple[Any, ...], dict[str, Any]] | None:
    """None if one of them cannot be copied. A run then makes a local call, which copies nothing."""
    args, kwargs = with_results(args, kwargs)
    try:
        return tuple(map(_copied, args)), {name: _copied(value) for name, value in kwargs.items()}
    except Exception:
        return None


def copied_arguments(
    args: tuple[Any, ...], kwargs: Mapping[str, Any]
) -> tuple[tuple[Any, ...], dict[str, Any]]:
    return _copies(args, kwargs) or with_results(args, kwargs)


@contextlib.contextmanager
def _inside(is_workflow: bool, is_dynamic: bool) -> Iterator[None]:
    tokens = _caller_is_workflow.set(is_workflow), in_plain_dynamic_call.set(is_dynamic)
    try:
        with checking_futures():
            yield
    finally:
        for token in tokens:
            token.var.reset(token)


def _call(
    function: Callable[..., Any],
    args: tuple[Any, ...],
    kwargs: dict[str, Any],
    is_workflow: bool,
    is_dynamic: bool = False,
) -> Any:
    """Calls a step or a workflow function. If the caller is a workflow function, the arguments are
    copied, as in a run.
    """
    if frames := _import_in_progress():
        _skip_at_import(function.__name__, is_workflow, *frames)
        return None
    for trace in list(running_traces):
        trace.check_other_thread()
    if _caller_is_workflow.get():
        args, kwargs = copied_arguments(args, kwargs)
    with _inside(is_workflow, is_dynamic):
        result = function(*args, **kwargs)
        return (
            run_coroutine(result) if isinstance(result, Coroutine) and not is_workflow else result
        )


def run_coroutine(coroutine: Coroutine[Any, Any, Any]) -> Any:
    """Uses a thread, since the caller may already be inside an event loop, as in a notebook."""
    import asyncio
    import contextvars
    from concurrent.futures import ThreadPoolExecutor

    with ThreadPoolExecutor(1) as pool:
        return pool.submit(contextvars.copy_context().run, asyncio.run, coroutine).result()


@contextlib.contextmanager
def _without_options(called: Any, options: dict[str, Any]) -> Iterator[None]:
    """Wraps a call whose `options` do not apply. Inside a running step, it fails if one of them
    could change its result.
    """
    current()._note_nested_call(called, options, has_failed=False)
    try:
        yield
    except Exception:
        current()._note_nested_call(called, options, has_failed=True)
        raise


def call_workflow(workflow: DeclaredWorkflow, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
    function, settings = workflow.function, workflow.settings

    @contextlib.contextmanager
    def with_settings() -> Iterator[None]:
        token = _workflow_settings.set(settings)
        try:
            with _without_options(
                workflow, {} if _import_in_progress() else workflow._call_options()
            ):
                yield
        finally:
            _workflow_settings.reset(token)

    async def finish() -> Any:
        with with_settings(), _inside(is_workflow=True, is_dynamic=True):
            return await result

    is_dynamic = settings.get("dynamic", inspect.iscoroutinefunction(function))
    with with_settings():
        result = _call(function, args, kwargs, is_workflow=True, is_dynamic=is_dynamic)
        return finish() if is_dynamic and isinstance(result, Coroutine) else result


def _call_until_done(
    function: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any]
) -> Any:
    """Calls the function again after each `Reschedule`, with the state that it has asked for."""
    number, state = 1, None
    while True:
        token = direct_call.set((number, state))
        try:
            return _call(function, args, kwargs, is_workflow=False)
        except Reschedule as request:
            outcome = request.outcome
        finally:
            direct_call.reset(token)
        number, state = number + 1, outcome["state"]
        time.sleep(
            outcome["after"] if "after" in outcome else max(outcome["at"] / 1000 - time.time(), 0)
        )


def call_directly(
    function: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any]
) -> Any:
    """Calls a step's function. The result is encoded and decoded, so that a test sees what the next
    step would.
    """
    token = direct_checkpoints.set({})
    try:
        result = _call_until_done(function, args, kwargs)
        schema = result_schema(function, is_hint=True)
        codec = Codec(
            _store, trust=True, keeps_types=True, allows_any_fields=True, names_paths=True
        )
        try:
            outputs = hinted_outputs(result, schema, codec, inline=False)
        except EncodingError as error:
            if in_local_call.get() or returns_client(function) or not _copies(args, kwargs):
                return result
            raise EncodingError(f"the result of {function.__name__}: {error}") from None
    finally:
        for checkpoints in (direct_checkpoints.get() or {}).values():
            checkpoints.clear()
        direct_checkpoints.reset(token)
    return from_outputs(outputs, schema, codec)


def call_step(step: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
    defaults = (_workflow_settings.get() or {}).get("step_defaults")
    with _without_options(step, {**(defaults or {}), **step._options}):
        return call_directly(step.function, args, kwargs)


async def call_when_awaited(step: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
    """Runs an awaited step in a thread, so that other tasks continue meanwhile, as in a run."""
    import asyncio

    if (
        not in_local_call.get()
        and not returns_client(step.function)
        and (copies := _copies(args, kwargs))
    ):
        return await asyncio.to_thread(call_step, step, *copies)
    # A session works only in the event loop that has created it.
    args, kwargs = with_results(args, kwargs)
    token = in_local_call.set(True)
    try:
        with (
            _without_options(step, dict(step._options)),
            _inside(is_workflow=False, is_dynamic=False),
        ):
            return await step.function(*args, **kwargs)
    finally:
        in_local_call.reset(token)
