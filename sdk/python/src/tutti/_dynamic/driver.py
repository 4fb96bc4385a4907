"""The step that runs the function of a dynamic workflow. Each of its processes starts the function
again.

That step is the *driver*. It logs its calls and their outcomes in a *history*, so that a later
process can *replay* the function up to the same point. A *position* is an index into that log.

`driving` prepares the process before the user's module is imported: it loads the history, and
replaces `time.sleep` and asyncio's event loop with versions that can be replayed. It then wraps the
function, so that it runs with a `Dispatcher`. An exception is marked as final, because a retry
would only replay it. The step's retries are for lost processes.

`_finish` runs when the function ends. It waits for the calls that still run, and records from which
position the function was failing, so that a restart can tell a handled failure from the cause. No
failure may be lost: a failed call whose result nobody has asked for, or an async call that nobody
has awaited, fails the run.
"""

from __future__ import annotations

import contextlib
import dis
import functools
import inspect
import signal
import sys
import time
import traceback
from collections.abc import Callable, Iterator, Mapping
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
from tutti._dynamic.scheduler import Scheduler
from tutti._dynamic.server import CallServer
from tutti._dynamic.sites import is_workflow_code
from tutti._dynamic.values import ResultCodec
from tutti._runtime.call import CHANGES_OUTPUT
from tutti._runtime.operations import invoke
from tutti._runtime.seeds import process_seeds
from tutti._runtime.server import StepServer
from tutti._trace.expr import Argument
from tutti._trace.heap import objects_in
from tutti._values.codec import Codec
from tutti._values.schema import ANY
from tutti._values.secrets import Secrets
from tutti._values.signature import workflow_schemas
from tutti.errors import Fatal

_Function = Callable[..., Any]


def _direct_causes(error: Any) -> list[BaseException]:
    members = (
        *error.args,
        *(error.exceptions if type(error).__name__.endswith("ExceptionGroup") else ()),
    )
    return [
        cause
        for cause in (error.__cause__, error.__context__, *members)
        if isinstance(cause, BaseException)
    ]


def _is_deliberate(error: BaseException | None) -> bool:
    """Whether it comes from `raise` or `assert` in the user's code, as after `if failures:`."""
    last = error.__traceback__ if error is not None else None
    while last and last.tb_next:
        last = last.tb_next
    return isinstance(error, SystemExit) or (
        last is not None
        and is_workflow_code(last.tb_frame)
        and dis.opname[last.tb_frame.f_code.co_code[last.tb_lasti]] == "RAISE_VARARGS"
    )


def _make_sleep_durable() -> None:
    """Replaces `time.sleep` with a recorded timer. Libraries keep the real function, because
    whether they sleep can differ in a replay.
    """
    real_sleep = time.sleep

    @functools.wraps(real_sleep)
    def sleep(seconds: float) -> None:
        run = dynamic_run()
        (run.sleep if run and seconds > 0 and is_workflow_code(sys._getframe(1)) else real_sleep)(
            seconds
        )

    vars(time)["sleep"] = sleep


def _run(
    function: Callable[[], Any],
    dispatcher: Dispatcher,
    unawaited: event_loop.Unawaited,
    defaults: dict[str, Any],
) -> Any:
    """Calls the workflow function with the dispatcher active, and then `_finish`."""
    token = active_tracer.set(dispatcher)
    running_traces.append(dispatcher)
    try:
        with checking_futures():
            result = function()
        event_loop.check_awaited(unawaited)
    except Reschedule:
        reject("a workflow function cannot raise tutti.Reschedule. Use tutti.sleep")
    except BaseException as error:
        is_success = isinstance(error, Skip) or (isinstance(error, SystemExit) and not error.code)
        _finish(dispatcher, defaults, None if is_success else error)
        raise
    finally:
        active_tracer.reset(token)
    _finish(dispatcher, defaults, None)
    return result


def _finish(dispatcher: Dispatcher, defaults: dict[str, Any], error: BaseException | None) -> None:
    """Ends the history, waits for the remaining calls, and raises any failure that would be lost.

    `error` is the function's exception, and `defaults` are the workflow's `step_defaults`.
    """
    history = dispatcher.scheduler.history
    # The IDs of the error and of all exceptions that have led to it.
    causes = set(
        map(
            id,
            objects_in(
                error,
                lambda found: _direct_causes(found) + dispatcher.loop_errors.get(id(found), []),
            ),
        )
    )
    # A restart repeats the `fatal` failures, and keeps the others as handled. A failed call is
    # fatal if its exception is among the causes, or if the function has never asked for it.
    failed = [
        (call, seen_at)
        for call in dispatcher.calls
        if (seen_at := call.operation.seen_at) and isinstance(call.error, Exception)
    ]
    fatal = [
        (call, seen_at)
        for call, seen_at in failed
        if id(call.error) in causes or not call.is_checked
    ]
    # The function may have collected its failures and then raised its own error, so blame them all.
    if not fatal and _is_deliberate(error):
        fatal = [
            (call, seen_at)
            for call, seen_at in failed
            if getattr(call.error, "status", "") != "STOPPED"
        ]
    positions = [
        *(seen_at for _, seen_at in fatal),
        *(position for handled, position in dispatcher.handled if id(handled) in causes),
    ]
    # Running calls normally finish. They are stopped after a timeout of the function, or after a
    # failure with FAIL_IMMEDIATELY.
    stops = isinstance(error, TimeoutError) and not fatal
    stops |= any(
        (defaults | call.node.options).get("failure_mode", "").upper() == "FAIL_IMMEDIATELY"
        for call, _ in fatal
    )
    # A replay has failed before the end of the log, so `end` is about to report a divergence. Print
    # the exception that explains it.
    if error is not None and history.position < len(history.events) - 1:
        traceback.print_exception(error)
    dispatcher.scheduler.end(
        min(positions, default=history.position), has_returned=error is None, waits=not stops
    )
    if error is not None or any(
        call.operation.has_failed and not call.is_checked for call in dispatcher.calls
    ):
        dispatcher.scheduler.record_restart_plan()
    if error is None:
        _check_nothing_is_lost(dispatcher)


def _check_nothing_is_lost(dispatcher: Dispatcher) -> None:
    """After a successful function, fails the run for an unnoticed failure, a change to a variable
    that never arrived, or a call that was never awaited.
    """
    for call in dispatcher.calls:
        call.take_effects()
        if not call.is_checked and isinstance(error := call.error, Exception):
            print(
                f"{call.node.location}: this call has failed, and the workflow function has not asked for its result",
                file=sys.stderr,
            )
            raise error
        if call.operation.seen_at is None and CHANGES_OUTPUT in (
            (call.operation.outcome or {}).get("outputs") or {}
        ):
            reject(
                f"{call.node.name} has changed a variable of the workflow function, which has not waited for it. Add .result()",
                call.node.location,
            )
    for coroutine, location in dispatcher.coroutines:
        if inspect.getcoroutinestate(coroutine) == inspect.CORO_CREATED:
            reject(
                "this call of an async step has not run, because nothing awaits it. Add `await`, or use .submit()",
                location,
            )
    for location in (
        location for location, is_uncalled in dispatcher.uncalled_jobs.items() if is_uncalled
    ):
        print(
            f"{location}: warning: this step is described but was not called. To run it, add `()`",
            file=sys.stderr,
        )


def _prepare(
    params: Mapping[str, Any], settings: Mapping[str, Any], secrets: Secrets
) -> Callable[[_Function], _Function]:
    # After a stop, no call can start, so a `finally` block could do only a part of its work.
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    defaults = Codec().decode(settings["step_defaults"], ANY)
    server, origins = StepServer(), Origins()
    parking = Parking(is_in_pod="kubernetes" in params)
    scheduler = Scheduler(CallServer(server), params["bundle"], parking)
    if scheduler.history.is_replaying:
        parking.report_replay(settings["has_unrecorded_reads"])
    unawaited = scheduler.cleanups.tasks = event_loop.install(scheduler)
    _make_sleep_durable()
    process_seeds()

    def wrap(function: _Function) -> _Function:
        def run(**inputs: Any) -> Any:
            built_ins = {
                name.removeprefix(BUILT_IN_PREFIX): inputs.pop(name)
                for name in list(inputs)
                if name.startswith(BUILT_IN_PREFIX)
            }
            arguments = {
                name: Argument(name, schema)
                for name, schema in workflow_schemas(function).items()
                if name not in settings["signal_sources"]
            }
            compiler = CallCompiler(params, defaults, arguments, server, origins, secrets)
            dispatcher = Dispatcher(
                function,
                built_ins,
                scheduler,
                compiler,
                ResultCodec(server, origins, secrets),
                settings["step_concurrency"],
            )
            return _run(
                functools.partial(invoke, function, inputs, bind=True),
                dispatcher,
                unawaited,
                defaults,
            )

        run.__name__ = function.__name__
        return run

    return wrap


@contextlib.contextmanager
def driving(
    params: Mapping[str, Any], settings: Mapping[str, Any], secrets: Secrets
) -> Iterator[Callable[[_Function], _Function]]:
    """Yields a decorator for the workflow function. Enter it before that is imported. `settings` are written by tutti._compile.dynamic."""
    try:
        yield _prepare(params, settings, secrets)
    except SystemExit as request:
        raise Fatal(f"the workflow function has called sys.exit({request.code!r})") from request
    except BaseException as error:
        mark_as_final(error)
        raise
