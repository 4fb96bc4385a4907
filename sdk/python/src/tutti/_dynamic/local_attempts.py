"""Runs the function of a *local call*, which stays in the workflow function's own process, and
applies its options there. For other calls, the server does that.
"""

from __future__ import annotations

import asyncio
import contextlib
import copy
import datetime as dt
import functools
import inspect
import re
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from tutti._api.active import active_tracer, in_local_call
from tutti._api.configurable import HARMLESS_OPTIONS
from tutti._api.context import current, direct_call, direct_checkpoints, job_context
from tutti._api.endings import Reschedule
from tutti._compile.dynamic import DRIVER_DEFAULTS
from tutti._dynamic.exits import reject
from tutti._dynamic.fibers import run_in_main_thread
from tutti._launcher.failure import format_failure
from tutti._runtime.retries import exception_names, limit_retries
from tutti._trace.graph import Node
from tutti.errors import TuttiError

# These options apply to a local call, or make no difference to it.
_APPLIED = frozenset(
    {"retries", "retry_on", "backoff", "backoff_factor", "backoff_max", "timeout"}
    | {"timeout_retries", "platform_retries", "failure_mode", "description", "priority"}
    | {"warm", "reuse", "project_secrets"}
)
_UNIT_SECONDS = {"ms": 0.001, "mil": 0.001, "w": 604_800, "d": 86_400, "h": 3600, "m": 60, "s": 1}
_DURATION_PART = r"\s*(\d+\.?\d*|\.\d+)\s*(ms|mil|[wdhms]|$)[a-z]*[\s,]*"


class TimedOut(BaseException):
    """Ends an attempt. `except Exception` in the step does not catch it."""


def _seconds(duration: Any) -> float:
    if isinstance(duration, dt.timedelta):
        return duration.total_seconds()
    if not re.fullmatch(f"(?:{_DURATION_PART})+", text := str(duration).lower()):
        raise TuttiError(f'expected a duration such as "90s" or "1.5h", found {duration!r}')
    return sum(
        float(number) * _UNIT_SECONDS[unit or "s"]
        for number, unit in re.findall(_DURATION_PART, text)
    )


@functools.cache
def _log_once(text: str) -> None:
    print(text, file=sys.stderr)


def lost_options(node: Node, defaults: Mapping[str, Any]) -> list[str]:
    """The options that need a process of their own. `defaults` are the `step_defaults`, some of
    which the workflow's process has.
    """
    return [
        name
        for name, value in {**defaults, **node.options}.items()
        if value
        and name not in _APPLIED
        and not (name in DRIVER_DEFAULTS and value == defaults.get(name))
    ]


def check_local_options(node: Node, defaults: Mapping[str, Any], cause: str) -> None:
    """Rejects the `lost_options` that could change the result, and logs the others."""
    lost = lost_options(node, defaults)
    problem = f"{node.name} runs in the workflow's own process, because {cause}"
    if required := sorted(set(lost) - HARMLESS_OPTIONS):
        advice = ", or move the option to step_defaults" if required[0] in DRIVER_DEFAULTS else ""
        reject(
            f"{problem}, so it cannot have the option {required[0]}. Create the object inside the steps that use it{advice}",
            node.location,
        )
    if lost:
        _log_once(
            f"{problem}, so it runs without its options {', '.join(lost)}. To apply them, create the object inside the step"
        )


@contextlib.contextmanager
def _alarm(seconds: float) -> Iterator[None]:
    def on_alarm(*_: Any) -> None:
        raise TimedOut

    previous = signal.signal(signal.SIGALRM, on_alarm)
    signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)


class Attempts:
    """The attempts of one call. Run them in a copy of the context, whose variables they change.

    `is_thread_bound` says that an argument works only in the calling thread.
    """

    running = 0  # Of all calls.

    def __init__(
        self, node: Node, options: Mapping[str, Any], call: Callable[[], Any], is_thread_bound: bool
    ) -> None:
        self._node, self._call = node, call
        self._timeout = _seconds(options.get("timeout") or 0)
        if (
            self._timeout
            and is_thread_bound
            and threading.current_thread() is not threading.main_thread()
        ):
            self._timeout = 0
            _log_once(
                f"{node.name} runs without its timeout, because its SQLite connection belongs to an iteration of tutti.each. Use a plain `for`"
            )
        self._retry_on = options.get("retry_on") and exception_names(
            options["retry_on"], node.location
        )
        # By whether the attempt has timed out.
        self._retries = {False: options.get("retries", 0), True: options.get("timeout_retries", 0)}
        is_fixed = options.keys() & {"backoff", "backoff_factor", "backoff_max"} == {"backoff"}
        self._factor = 1 if is_fixed else options.get("backoff_factor", 2)
        self._delay = _seconds(options.get("backoff", 60))
        self._delay_max = self._delay if is_fixed else _seconds(options.get("backoff_max", "1d"))
        self._context = copy.copy(current())
        self._context.step_id, self._context.attempt = node.name, 1

    @contextlib.contextmanager
    def _as_step(self) -> Iterator[None]:
        """Makes `tutti` behave as inside a step."""
        active_tracer.set(None)
        in_local_call.set(True)
        job_context.set(self._context)
        direct_call.set((1, None))
        direct_checkpoints.set({})
        self._log("starts")
        Attempts.running += 1
        try:
            yield
        finally:
            Attempts.running -= 1

    def _log(self, text: str) -> None:
        sys.stdout.flush()
        print(f"{self._node.location}: {self._node.name} {text}", file=sys.stderr, flush=True)

    def _delay_after(self, error: BaseException) -> float:
        """Returns the seconds until the function is called again, or raises the error."""
        if isinstance(error, Reschedule):
            outcome = error.outcome
            direct_call.set((current().call + 1, outcome["state"]))
            return float(
                outcome["after"]
                if "after" in outcome
                else max(outcome["at"] / 1000 - time.time(), 0)
            )
        is_timeout = isinstance(error, TimedOut)
        if self._retry_on and not is_timeout:
            limit_retries(error, self._retry_on)
        ending = "has timed out" if is_timeout else f"has failed:\n{format_failure(error).rstrip()}"
        self._log(f"(attempt {self._context.attempt}) {ending}")
        if self._retries[is_timeout] < 1 or not getattr(error, "tutti_retryable", True):
            raise error
        self._retries[is_timeout] -= 1
        self._context.attempt += 1
        direct_call.set((1, None))
        delay = min(self._delay, self._delay_max)
        self._delay = delay * self._factor
        self._log(f"is retried in {delay:g} seconds")
        return delay

    def _attempt(self) -> Any:
        with _alarm(self._timeout) if self._timeout else contextlib.nullcontext():
            result = self._call()
            return list(result) if inspect.isgeneratorfunction(self._node.function) else result

    def run(self) -> Any:
        with self._as_step():
            while True:
                try:
                    # Only the main thread gets signals.
                    return run_in_main_thread(self._attempt) if self._timeout else self._attempt()
                except (Exception, TimedOut, Reschedule) as error:
                    time.sleep(self._delay_after(error))

    async def _attempt_async(self) -> Any:
        if not self._timeout:
            return await self._call()
        deadline = time.monotonic() + self._timeout
        try:
            return await asyncio.wait_for(self._call(), self._timeout)
        except asyncio.TimeoutError:
            if time.monotonic() < deadline:  # It is the step's own.
                raise
            raise TimedOut from None

    async def run_async(self) -> Any:
        with self._as_step():
            while True:
                try:
                    return await self._attempt_async()
                except (Exception, TimedOut, Reschedule) as error:
                    await asyncio.sleep(self._delay_after(error))
