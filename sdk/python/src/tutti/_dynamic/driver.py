"""The step that runs the function of a dynamic workflow. Each of its processes starts the function again."""

from __future__ import annotations

import asyncio
import contextlib
import dis
import functools
import inspect
import signal
import sys
import time
import traceback
from collections.abc import Callable, Coroutine, Iterator, Mapping
from typing import Any

from tutti._api.active import active_tracer, dynamic_run, running_traces
from tutti._api.endings import Reschedule, Skip
from tutti._api.futures import checking_futures
from tutti._compile.dynamic import BUILT_IN_PREFIX
from tutti._dynamic import event_loop
from tutti._dynamic.definitions import CallCompiler
from tutti._dynamic.dispatcher import Dispatcher
from tutti._dynamic.exits import mark_as_final, reject
from tutti._dynamic.identity import Origins
from tutti._dynamic.parking import Parking
from tutti._dynamic.results import ResultReader
from tutti._dynamic.scheduler import Scheduler
from tutti._dynamic.server import CallServer
from tutti._dynamic.sites import is_workflow_code
from tutti._project.editions import Edition
from tutti._runtime.call import CHANGES_OUTPUT
from tutti._runtime.seeds import process_seeds
from tutti._runtime.server import StepServer
from tutti._trace.expr import Argument
from tutti._trace.heap import objects_in
from tutti._values.codec import Codec
from tutti._values.schema import ANY
from tutti._values.secrets import Secrets
from tutti._values.signature import workflow_schemas
from tutti.errors import Fatal


def _direct_causes(error: Any) -> list[BaseException]:
    members = (*error.args, *(error.exceptions if type(error).__name__.endswith("ExceptionGroup") else ()))
    return [cause for cause in (error.__cause__, error.__context__, *members) if isinstance(cause, BaseException)]


def _is_deliberate(error: BaseException | None) -> bool:
    """Whether it comes from `raise` or `assert` in the user's code, as after `if failures:`."""
    last = error.__traceback__ if error is not None else None
    while last and last.tb_next:
        last = last.tb_next
    return isinstance(error, SystemExit) or (
        last is not None and is_workflow_code(last.tb_frame) and dis.opname[last.tb_frame.f_code.co_code[last.tb_lasti]] == "RAISE_VARARGS")


def _make_sleep_durable() -> None:
    """Libraries keep the real function: whether they sleep can differ in a replay."""
    real_sleep = time.sleep

    @functools.wraps(real_sleep)
    def sleep(seconds: float) -> None:
        run = dynamic_run()
        (run.sleep if run and seconds > 0 and is_workflow_code(sys._getframe(1)) else real_sleep)(seconds)

    vars(time)["sleep"] = sleep


class Driver:
    """Create it before the workflow's module is imported. `settings` are written by tutti._compile.dynamic."""

    def __init__(self, params: Mapping[str, Any], settings: Mapping[str, Any], secrets: Secrets) -> None:
        # After a stop, no call can start, so a `finally` block could do only a part of its work.
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        self._params = params
        self._defaults = Codec().decode(settings["step_defaults"], ANY)
        self._sources = settings["signal_sources"]
        self._edition = Edition(**settings["defaults"])
        self._secrets = secrets
        self._server = StepServer()
        self._step_concurrency = settings["step_concurrency"]
        parking = Parking(is_in_pod="kubernetes" in params)
        self._scheduler = Scheduler(CallServer(self._server), params["bundle"], parking, self._edition.restarts_like_traced)
        if self._scheduler.history.is_replaying:
            parking.report_replay(settings["has_unrecorded_reads"])
        self._tasks: set[asyncio.Task[Any]] = set()
        event_loop.install(lambda: event_loop.ReplayingLoop(self._scheduler, self._tasks))
        self._gatherings = event_loop.Gatherings()
        _make_sleep_durable()
        process_seeds()

    def wrap(self, function: Callable[..., Any]) -> Callable[..., Any]:
        def run(**inputs: Any) -> Any:
            built_ins = {name.removeprefix(BUILT_IN_PREFIX): inputs.pop(name) for name in list(inputs) if name.startswith(BUILT_IN_PREFIX)}
            arguments = {name: Argument(name, schema) for name, schema in workflow_schemas(function).items() if name not in self._sources}
            origins = Origins()
            compiler = CallCompiler(self._params, self._defaults, arguments, self._server, origins, self._secrets, self._edition)
            bound = inspect.signature(function).bind_partial()
            bound.arguments.update(inputs)
            return self._run(functools.partial(function, *bound.args, **bound.kwargs),
                             Dispatcher(function, built_ins, self._scheduler, compiler, ResultReader(self._server, origins), origins,
                                        self._step_concurrency))

        run.__name__ = function.__name__
        return run

    def _run(self, function: Callable[[], Any], dispatcher: Dispatcher) -> Any:
        token = active_tracer.set(dispatcher)
        running_traces.append(dispatcher)
        try:
            with checking_futures():
                result = function()
                result = asyncio.run(result) if isinstance(result, Coroutine) else result
            for task in self._tasks:
                if task._log_traceback:  # It has failed, and nothing has asked for its exception.
                    task.result()
            self._gatherings.check()
        except Reschedule:
            reject("a workflow function cannot raise tutti.Reschedule. Use tutti.sleep")
        except BaseException as error:
            is_success = isinstance(error, Skip) or (isinstance(error, SystemExit) and not error.code)
            self._finish(dispatcher, None if is_success else error)
            raise
        finally:
            active_tracer.reset(token)
        self._finish(dispatcher, None)
        return result

    def _finish(self, dispatcher: Dispatcher, error: BaseException | None) -> None:
        """Waits for the remaining calls. Raises the exception of one whose outcome the function has not asked for."""
        history = self._scheduler.history
        causes = set(map(id, objects_in(error, lambda found: _direct_causes(found) + dispatcher.loop_errors.get(id(found), []))))
        failed = [(call, seen_at) for call in dispatcher.calls if (seen_at := call.operation.seen_at) and isinstance(call.error, Exception)]
        fatal = [(call, seen_at) for call, seen_at in failed if id(call.error) in causes or not call.is_checked]
        if not fatal and _is_deliberate(error):
            fatal = [(call, seen_at) for call, seen_at in failed if getattr(call.error, "status", "") != "STOPPED"]
        positions = [*(seen_at for _, seen_at in fatal), *(position for handled, position in dispatcher.handled if id(handled) in causes)]
        stops = isinstance(error, TimeoutError) and not fatal
        stops |= any((self._defaults | call.node.options).get("failure_mode", "").upper() == "FAIL_IMMEDIATELY" for call, _ in fatal)
        if error is not None and history.position < len(history.events) - 1:  # It explains the divergence.
            traceback.print_exception(error)
        self._scheduler.end(min(positions, default=history.position), has_returned=error is None, waits=not stops)
        if error is not None or any(call.operation.has_failed and not call.is_checked for call in dispatcher.calls):
            self._scheduler.record_restart_plan()
        if error is None:
            _check_nothing_is_lost(dispatcher)


def _check_nothing_is_lost(dispatcher: Dispatcher) -> None:
    for call in dispatcher.calls:
        call.check_effects()
        if not call.is_checked and isinstance(error := call.error, Exception):
            print(f"{call.node.location}: this call has failed, and the workflow function has not asked for its result", file=sys.stderr)
            raise error
        if call.operation.seen_at is None and CHANGES_OUTPUT in ((call.operation.outcome or {}).get("outputs") or {}):
            reject(f"{call.node.name} has changed a variable of the workflow function, which has not waited for it. Add .result()",
                   call.node.location)
    for coroutine, location in dispatcher.coroutines:
        if inspect.getcoroutinestate(coroutine) == inspect.CORO_CREATED:
            reject("this call of an async step has not run, because nothing awaits it. Add `await`, or use .submit()", location)
    for location in (location for location, is_uncalled in dispatcher.uncalled_jobs.items() if is_uncalled):
        print(f"{location}: warning: this step is described but was not called. To run it, add `()`", file=sys.stderr)


@contextlib.contextmanager
def driving(params: Mapping[str, Any], settings: Mapping[str, Any], secrets: Secrets) -> Iterator[Driver]:
    try:
        yield Driver(params, settings, secrets)
    except SystemExit as request:
        raise Fatal(f"the workflow function has called sys.exit({request.code!r})") from request
    except BaseException as error:
        mark_as_final(error)
        raise
