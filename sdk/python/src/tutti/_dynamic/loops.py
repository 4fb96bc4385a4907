"""`tutti.each` in a dynamic workflow. The code from tutti._compile.loop_rewrite calls this module.

`Loop.run` gets the body as a function, and runs up to `concurrency` iterations as *fibers*, which
are threads that take turns (see `fibers`). While one waits for its call, the next starts, so the
steps run in parallel although only one iteration executes at a time.

The result must be that of a sequential loop, whichever call finishes first. Each `Iteration`
therefore only records its writes to outer containers. `run` yields them afterwards in the order of
the items, up to the first failed iteration, and then raises that iteration's exception. Changes
that the rewrite could not see, as in a helper, get a warning. A loop that uses something bound to
its thread, such as an SQLite connection, runs sequentially.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import itertools
import math
import operator
import sys
import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from numbers import Number
from typing import Any

from tutti._api.active import active_tracer, dynamic_run
from tutti._api.control import LoopOptions, each, loop_items
from tutti._api.endings import Skip
from tutti._api.options import check_options
from tutti._dynamic.exits import reject, uncatchable
from tutti._dynamic.fibers import Fiber, ThreadState, is_bound, read_thread_state
from tutti._dynamic.scheduler import Scheduler
from tutti._dynamic.sites import call_site
from tutti._runtime.run_warnings import warn
from tutti._trace.heap import Place, Route, Variable, walk
from tutti.errors import CallFailed

# With this many fibers in the process, each loop runs only one iteration at a time.
_FIBERS_MAX = 1000
_WATCHED_OBJECTS_MAX = 2000
_DATA = (list, dict, set, deque, tuple, str, bytes, Number)
_Body = Callable[["Iteration", Any], None]
# What the user has put around `tutti.each(...)`, such as `enumerate`, as a function of the items.
_Wrapper = Callable[[Iterator[Any]], Iterable[Any]]


class Iteration:
    """What one iteration leaves behind. The rewritten body calls these methods.

    Each of the `writes` has the number of a statement such as `out.append(y)`, and its operands.
    `variables` are the body's locals at its end. `fills` is the option `fill_failed`.
    """

    def __init__(self, fills: bool) -> None:
        self.fills = fills
        self.writes: list[tuple[Any, Any]] = []
        self.variables: dict[str, Any] = {}

    def defer_write(self, number: int, method: str, *values: Any) -> None:
        # Consume an iterator now: it may call steps, or read variables of this iteration.
        if method in ("extend", "update", "+=") and values and isinstance(values[-1], Iterator):
            values = (*values[:-1], list(values[-1]))
        self.writes.append((number, values))

    def fill(self, number: int, values: list[Any]) -> None:
        """Adds a write that a failed iteration has not reached. `...` marks an operand that is
        unknown.
        """
        if not any(value is ... for value in values):
            self.writes.append((number, values))

    def attempt(self, compute: Callable[[], Any], default: Any) -> Any:
        """Evaluates a value for `fill_failed`. Returns the default if it needs a step, or a
        variable that the failure has left unbound.
        """
        token = active_tracer.set(self)  # type: ignore[arg-type]  # It lacks the methods that start a call.
        try:
            return compute()
        except Exception:
            return default
        finally:
            active_tracer.reset(token)


def _failure_limit(setting: object, count: int) -> float:
    """Returns how many of `count` iterations must fail to stop the loop. It must agree with
    runtime/model/failure_limit.cpp.
    """
    text = str(setting).strip().lower()
    with contextlib.suppress(ValueError):
        if text.endswith("%") and 0 < (percent := float(text[:-1])) <= 100:
            return max(math.ceil(percent * count / 100 - 1e-9), 1)
        if (limit := math.inf if text == "all" else int(text)) > 0:
            return limit
    reject(
        f'max_failures must be a positive number, a share such as "10%", or "all", found {setting!r}'
    )


def _depends_on_order(place: Place) -> bool:
    """Whether the iterations have changed the place in a way that depends on their order.

    New keys do not count: such a dict is usually a cache, or has a key for each item.
    """
    # For a dict, compare the values of the old keys. A set has no order, so it never counts.
    return (
        not all(map(operator.is_, place.values, place.read()[1]))
        if place.keys
        else place.has_changed()
        and (isinstance(place, Variable) or isinstance(place.target, (list, deque)))
    )


def _warn_about_changes(shared: list[tuple[Route, Any]]) -> None:
    """Warns about changes that depend on the order of the iterations, and that the source of the
    loop does not show, as in a helper.
    """
    for route in (
        route for route, place in shared if isinstance(place, Place) and _depends_on_order(place)
    ):
        name = next(
            (
                key
                for key in reversed(route)
                if isinstance(key, str) and key not in ("items", "attributes")
            ),
            "items",
        )
        warn(
            "loop_order",
            f"{call_site().location}: the iterations of tutti.each have changed {name} in the order in which their calls "
            "finished. Change it in the body of the loop, or use a plain `for`",
        )


class Loop:
    def __init__(self, first: Iterable[Any], /, *more: Iterable[Any], **options: Any) -> None:
        self._lists, self._options = (first, *more), options
        self._fills = bool(options.get("fill_failed"))
        self._tolerates = self._fills or bool(options.get("skip_failed"))
        self._errors: dict[int, BaseException] = {}
        self._iterations: list[Iteration] = []
        # For each variable of the body: the highest iteration that has set it, and its value there.
        self._variables: dict[str, tuple[int, Any]] = {}
        self._has_skips = False

    def can_defer(self, containers: Callable[[], list[Any]] = list) -> bool:
        """Whether the loop can run in parallel, with deferred writes to the containers.

        Those must be plain data: a method such as `add` of any other object can have effects that
        the rest of the iteration needs.
        """
        if dynamic_run() and not asyncio._get_running_loop():
            with contextlib.suppress(NameError, AttributeError):
                return all(
                    isinstance(value, _DATA)
                    or type(value).__module__.startswith(("numpy", "pandas", "datetime"))
                    for value in containers()
                )
        return False

    def sequential(self) -> Iterator[Any]:
        return each(*self._lists, **self._options)

    def _check_options(self, options: dict[str, Any]) -> None:
        with uncatchable("start tutti.each"):
            check_options(options, LoopOptions)
        if self._tolerates and "max_failures" in options:
            reject(
                "skip_failed and fill_failed run all iterations, so they cannot be combined with max_failures"
            )
        if type(concurrency := options.get("concurrency", 1)) is not int or concurrency < 1:
            reject(
                f"the concurrency of tutti.each must be a positive integer, found {concurrency!r}"
            )

    def run(
        self, body: _Body, wrap: _Wrapper, watched: Callable[..., Any] | None = None
    ) -> Iterator[tuple[Any, Any]]:
        """Runs the iterations, yields what a sequential loop would leave, and then raises its
        exception.

        It yields (number of the statement, operands) for each write, and (name, value) for each
        variable. The rewritten code applies them. A comprehension passes the user's function as
        `watched`, since its `body` is only a wrapper.
        """
        run: Any = dynamic_run()
        self._check_options(self._options)
        items = list(wrap(loop_items(self._lists, self._options)))
        concurrency = min(self._options.get("concurrency", run.step_concurrency), len(items))
        # Snapshot what the body can reach, for `_warn_about_changes`.
        shared = list(itertools.islice(walk([watched or body]), _WATCHED_OBJECTS_MAX))
        limit = _failure_limit(self._options.get("max_failures", 1), len(items))
        state = read_thread_state()
        reached = [
            *(value for _, value in shared),
            *(value for _, values in state for value in values.values()),
        ]
        # These objects belong to this thread, and would not work in the thread of a fiber.
        if any(
            type(value).__module__ == "sqlite3"
            or isinstance(value, threading.local)
            or (is_bound(value) and value.in_atomic_block)
            for value in reached
        ):
            self._run_in_this_thread(body, items, limit)
        else:
            with run.scheduler.forking():
                self._run_in_fibers(run.scheduler, body, items, limit, concurrency, state)
            _warn_about_changes(shared if concurrency > 1 else [])
        if (
            self._has_skips
            and not self._tolerates
            and (watched or any(iteration.writes for iteration in self._iterations))
        ):
            reject(
                "a step was skipped in an iteration, so it has no result there. Return None instead of skipping it, or loop with "
                "tutti.each(..., fill_failed=True)"
            )
        last = min(self._errors, default=len(items))
        yield from (
            write for iteration in self._iterations[: last + 1] for write in iteration.writes
        )
        yield from (
            (name, value) for name, (index, value) in self._variables.items() if index <= last
        )
        if self._errors:
            yield from self._iterations[last].variables.items()
            run.loop_errors.setdefault(id(self._errors[last]), []).extend(self._errors.values())
            raise self._errors[last]

    def collect(
        self,
        entries: Callable[[Any], list[Any]],
        keys: Callable[[Any], list[Any] | None],
        wrap: _Wrapper,
    ) -> Iterator[Any]:
        """Runs a comprehension. `entries(item)` returns the entries that one item adds.

        For `fill_failed`, a failed item adds None instead. In a dict, it adds None under each of
        `keys(item)`. For other comprehensions, `keys` returns None.
        """

        def body(iteration: Iteration, item: Any) -> None:
            try:
                iteration.writes = [(0, entries(item))]
            except BaseException:
                missing = iteration.attempt(lambda: keys(item), []) if iteration.fills else []
                iteration.writes = [
                    (0, [None] if missing is None else [(key, None) for key in missing])
                ]
                raise

        if not self.can_defer():
            return (entry for item in wrap(self.sequential()) for entry in entries(item))
        return self._entries(self.run(body, wrap, entries), call_site().location)

    def _entries(self, writes: Iterator[tuple[Any, Any]], location: str) -> Iterator[Any]:
        """Yields the entries of a comprehension, and warns if its reader stops before the last
        item.
        """
        for _, found in writes:
            try:
                yield from found
            except GeneratorExit:
                if not any(found is last for _, last in self._iterations[-1].writes):
                    warn(
                        "loop_order",
                        f"{location}: tutti.each has also run the items that this generator did not reach. Use a plain `for` to "
                        "stop early, or a list to run all items",
                    )
                raise

    def _run_in_this_thread(self, body: _Body, items: list[Any], limit: float) -> None:
        warn(
            "loop_sequential",
            f"{call_site().location}: this tutti.each is sequential, because it uses an SQLite connection, a transaction "
            "or thread-local data. Use that after the loop, or in a step",
        )
        for index, item in enumerate(
            itertools.takewhile(lambda _: len(self._errors) < limit, items)
        ):
            self._iterations.append(iteration := Iteration(self._fills))
            try:
                body(iteration, item)
            except BaseException as error:
                self._finish(index, error)
            else:
                self._finish(index, None)

    def _run_in_fibers(
        self,
        scheduler: Scheduler,
        body: _Body,
        items: list[Any],
        limit: float,
        concurrency: int,
        state: ThreadState,
    ) -> None:
        """Runs one fiber at a time, in an order that depends only on the order of the outcomes.

        Each turn resumes the first fiber whose wait is over. If there is none, it starts the next
        item if the limits allow, and otherwise waits for an outcome.
        """
        running: dict[int, Fiber] = {}
        while True:
            index = next(
                (index for index, fiber in running.items() if fiber.waiter.seen),
                len(self._iterations),
            )
            if index not in running:
                if (
                    index == len(items)
                    or len(self._errors) >= limit
                    or len(running) >= (concurrency if Fiber.count < _FIBERS_MAX else 1)
                ):
                    if not running:
                        return
                    scheduler.wait_for_any(fiber.waiter for fiber in running.values())
                    continue
                self._iterations.append(iteration := Iteration(self._fills))
                with uncatchable("start an iteration"):
                    running[index] = Fiber(
                        index, functools.partial(body, iteration, items[index]), state
                    )
            running[index].resume()
            if not running[index].waiter:
                self._finish(index, running.pop(index).error)

    def _finish(self, index: int, error: BaseException | None) -> None:
        iteration = self._iterations[index]
        if isinstance(error, Skip):
            self._has_skips = True
        elif error is not None:
            print(
                f"{call_site().location}: iteration {index + 1} of {self._options.get('name', 'tutti.each')} has failed: {error!r}",
                file=sys.stderr,
            )
            if not (self._tolerates and isinstance(error, Exception)):
                self._errors[index] = error
                return
            # The error is in the body itself, so no failed step would show it to the user.
            if not isinstance(error, CallFailed) and not isinstance(error.__cause__, CallFailed):
                warn(
                    "iteration_failed",
                    f"{call_site().location}: tutti.each has continued after a {type(error).__name__} outside its steps. "
                    "The log of the workflow function lists the iterations",
                )
        if error is not None and self._tolerates and not self._fills:
            iteration.writes.clear()
        self._variables |= {
            name: (index, value)
            for name, value in iteration.variables.items()
            if self._variables.get(name, (0,))[0] <= index
        }
        iteration.variables = {}
