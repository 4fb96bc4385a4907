"""The futures of a run."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator
from typing import Any

from tutti._api.futures import Future
from tutti._dynamic.closure import Closure
from tutti._dynamic.event_loop import ReplayingLoop
from tutti._dynamic.exits import Uncatchable, reject
from tutti._dynamic.fibers import current_fiber
from tutti._dynamic.results import ResultReader
from tutti._dynamic.scheduler import Operation, Scheduler, Waiter
from tutti._dynamic.server import Json
from tutti._files.calls import take_changes
from tutti._runtime.call import CacheKeyError
from tutti._trace.graph import Node


class Call:
    """What the driver keeps of a call. Only its future has the result, so that the memory is freed with the future."""

    def __init__(self, node: Node, operation: Operation, reader: ResultReader, check_effects: Callable[[Json], None] | None) -> None:
        self._check_effects = check_effects
        self._has_effects = True
        self._reader = reader
        self.node = node
        self.operation = operation
        self.is_checked = False  # The workflow function has asked for the outcome, or canceled the call.
        self._error: BaseException | None = None

    def check_effects(self) -> None:
        assert self.operation.outcome
        if self._has_effects:
            check, self._check_effects, self._has_effects = self._check_effects, None, False
            with Uncatchable(f"finish the call of {self.node.name}"):
                take_changes(self.node.kind, self.operation.outcome, current_fiber.get())
                if check:
                    check(self.operation.outcome.get("outputs") or {})

    @property
    def error(self) -> BaseException | None:
        assert self.operation.outcome
        if self._error is None and self.operation.has_failed:
            self._error = self._reader.exception(self.node, self.operation.outcome)
            if isinstance(self._error, CacheKeyError):
                reject(f"{self.node.name}: {self._error}", self.node.location)
        return self._error


class CallFuture(Future[Any]):
    def __init__(self, call: Call, closure: Closure | None, scheduler: Scheduler, reader: ResultReader) -> None:
        super().__init__()
        self._call = call
        self._closure = closure
        self._scheduler = scheduler
        self._reader = reader
        self._is_loaded = False

    def _wait(self, timeout: float | None) -> bool:
        return any(True for _ in in_order_of_completion([self], timeout, self._scheduler))

    def _note_seen(self) -> None:
        assert self._call.operation.outcome
        self._error = self._call.error
        self._call.check_effects()
        if self._closure:
            with Uncatchable(f"finish the call of {self._call.node.name}"):
                self._reader.apply_changes(self._closure, self._call.operation.outcome)
            self._closure = None

    def _check(self) -> None:
        self._call.is_checked = True

    def _load(self) -> Any:
        assert self._call.operation.outcome
        if not self._is_loaded:
            with Uncatchable(f"read the result of {self._call.node.name}"):
                self._value, self._is_loaded = self._reader.read(self._call.node, self._call.operation.outcome), True
        return self._value

    def _stop(self) -> None:
        self._scheduler.cancel(self._call.operation)

    def __await__(self) -> Generator[Any, None, Any]:
        if not isinstance(loop := asyncio.get_running_loop(), ReplayingLoop):
            self._scheduler.check_thread()
            reject("this event loop cannot wait for calls, because a replay could not repeat its order. Use asyncio.run", self._call.node.location)
        try:
            yield from loop.when_seen(self._call.operation)
        except asyncio.CancelledError:
            self._check()
            self._stop()
            yield from loop.when_seen(self._call.operation)  # A cleanup must not start while the step still runs.
            raise
        return self.result()


def in_order_of_completion(futures: list[Future[Any]], timeout: float | None, scheduler: Scheduler) -> Generator[Future[Any], None, None]:
    """Ends early if the timeout expires."""
    scheduler.check_thread()
    yield from (future for future in futures if not isinstance(future, CallFuture))
    remaining = {future._call.operation: future for future in futures if isinstance(future, CallFuture)}
    waiter = Waiter(remaining)
    if timeout is not None and waiter.pending:
        waiter.add(scheduler.start_timer(timeout))
    try:
        while remaining and (future := remaining.pop(scheduler.next_outcome(waiter), None)) is not None:
            future._note_seen()
            yield future
    finally:
        waiter.close()
