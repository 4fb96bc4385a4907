"""Starts calls and timers, and shows their outcomes to the workflow function one at a time, in an
order that a replay repeats.

The function of a dynamic workflow runs in one step, the *driver*, and logs what it starts and sees
(`history`). A *position* is an index into that log. If the driver's process ends, the next one
*replays*: it runs the function again, and follows the log. A *restart* by the user starts a new
*generation* with an empty log, and *keeps* some outcomes of the earlier one (`restart`).

Calls finish in any order, and in a replay they have all finished already. So an outcome has two
states. It has *arrived* when the server reports it, which must not affect the function. It is
*seen* when `_see_one` hands it to a wait and records that in the history. A replay sees the
outcomes in the recorded order.

`start_call` gives each call a key, under which the server runs it at most once. In a replay, the
key comes from the log. In a restart, it comes from the earlier generation if `restart` keeps the
call. New calls are queued, and sent in batches after the log entries that name them.

`_wait_until` polls the server. If the wait is long, or the calls need the driver's slot, the
process exits (see `parking`), and a later one replays. A restart also exits when a cleanup may have
undone the calls that it has kept: it records a `rewind`, and the next process repeats them.
"""

from __future__ import annotations

import contextlib
import heapq
import itertools
import math
import os
import re
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import NoReturn

from tutti._dynamic.exits import reject, uncatchable
from tutti._dynamic.fibers import current_fiber, current_lane
from tutti._dynamic.history import Event, History, diverge
from tutti._dynamic.parking import Parking, exit_cause
from tutti._dynamic.pending_cleanups import PendingCleanups
from tutti._dynamic.restart import EarlierRun, kept_by_restart, latest_effective_log
from tutti._dynamic.server import CallServer, Json
from tutti._dynamic.sites import Site, call_site
from tutti._dynamic.teardowns import pass_site
from tutti._dynamic.uuids import UuidGuard
from tutti._files.state import FILES
from tutti._runtime.call import CHANGES_OUTPUT, EFFECTS_OUTPUT
from tutti._runtime.exceptions import EXCEPTION_OUTPUT
from tutti._trace.digest import text_digest
from tutti.errors import TuttiError

_POLL_SECONDS_MIN, _POLL_SECONDS_MAX = 0.25, 5
_SUSPENSION_SECONDS_MAX = 86_400
_SEND_INTERVAL_SECONDS = 0.05
BUSY_POLL_SECONDS = 0.1  # Between polls while local calls keep the event loop busy.
_MESSAGE_CHARS_MAX = 1000
_OTHER_THREAD = "a thread or a process pool cannot call or wait for steps, because a replay could not repeat its order. Use .submit() or asyncio"


@dataclass(eq=False)
class Operation:
    """A call or a timer, with the `event` that has started it at `position` in the log.

    `outcome` is set when it arrives, and `seen_at` is the position at which the function saw it.
    Only `seen_at` may influence the function, because outcomes arrive at other times in a replay.
    """

    position: int
    event: Event
    outcome: Json | None = None
    seen_at: int | None = None
    waiters: list[Waiter] = field(default_factory=list)
    # Completes the outcome when it is seen. It can turn a success into a skip, which is then
    # recorded like a failure.
    finalize: Callable[[Json], Json] | None = None
    waits_for_signal: bool = False
    # It runs in this process (`local_calls`). If it is a running coroutine, `stop` cancels it.
    is_local: bool = False
    stop: Callable[[], object] | None = None

    @property
    def has_failed(self) -> bool:
        return self.outcome is not None and self.outcome["status"] != "SUCCEEDED"


class Waiter:
    """The operations that one wait of the function is for.

    An operation is in `pending`, by its position, until the scheduler moves it to `seen`.
    """

    def __init__(self, operations: Iterable[Operation] = ()) -> None:
        self.pending: dict[int, Operation] = {}
        self.seen: deque[Operation] = deque()
        # A heap of the pending operations whose outcomes have arrived. See `note_outcome`.
        self._finished: list[tuple[float, float, int]] = []
        for operation in operations:
            self.add(operation)

    def add(self, operation: Operation) -> None:
        if operation.seen_at is not None:
            self.seen.append(operation)
        elif operation.position not in self.pending:
            self.pending[operation.position] = operation
            operation.waiters.append(self)
            self.note_outcome(operation)

    def remove(self, operation: Operation) -> None:
        if self.pending.pop(operation.position, None):
            operation.waiters.remove(self)

    def close(self) -> None:
        for operation in list(self.pending.values()):
            self.remove(operation)

    def note_outcome(self, operation: Operation) -> None:
        """Queues the operation if its outcome has arrived.

        Outcomes that a restart has kept come first, in the order in which the earlier generation
        saw them. The others follow by their end time.
        """
        if operation.outcome:
            kept = operation.event.kept
            heapq.heappush(
                self._finished,
                (
                    math.inf if kept is None else kept,
                    operation.outcome.get("end_time") or 0,
                    operation.position,
                ),
            )

    def first_finished(self) -> Operation | None:
        # `remove` leaves its entries in the heap, so drop them now.
        while self._finished and self._finished[0][-1] not in self.pending:
            heapq.heappop(self._finished)
        return self.pending[self._finished[0][-1]] if self._finished else None


def _failure_record(outcome: Json) -> Json:
    """Reduces a failed outcome to the part that is stored in the log.

    The function gets this record instead of the full outcome, so that a replay sees the same.
    """
    failure, outputs = outcome.get("failure") or {}, outcome.get("outputs") or {}
    texts = {name: failure.get(name, "")[:_MESSAGE_CHARS_MAX] for name in ("message", "cause")}
    texts["traceback"] = failure.get("traceback", "")[-2 * _MESSAGE_CHARS_MAX :]
    kept = {
        name: outputs[name]
        for name in (EXCEPTION_OUTPUT, EFFECTS_OUTPUT, CHANGES_OUTPUT, FILES)
        if name in outputs
    }
    child = (
        {"child": {name: value for name, value in outcome["child"].items() if name != "result"}}
        if "child" in outcome
        else {}
    )
    return (
        {name: outcome[name] for name in ("status", "name", "withdrawn") if name in outcome}
        | {"failure": texts, "outputs": kept}
        | child
    )


def _recorded_failures(histories: list[History]) -> dict[str, Json]:
    """Returns the failures in the logs by key, without the calls that have started again since."""
    failures: dict[str, Json] = {}
    for history in histories:
        for event in history.events:
            if event.failure:
                # A "seen" event has the position of its call, and the call's event has the key.
                failures[history.events[event.value].value] = event.failure
            elif event.kind == "call" and event.kept is None:
                failures.pop(event.value, None)
    return failures


class Scheduler:
    def __init__(self, server: CallServer, bundle: str, parking: Parking) -> None:
        histories = [
            History(generation, server.values) for generation in range(server.generation + 1)
        ]
        self.history = histories[-1]
        self._logs = [history.events for history in histories]
        self._server = server
        self._bundle = bundle
        self._parking = parking
        self._pid, self._thread = os.getpid(), threading.get_ident()
        self._failures = _recorded_failures(histories)
        succeeded = {
            key
            for key, outcome in server.finished.items()
            if outcome["status"] == "SUCCEEDED" and outcome["generation"] < server.generation
        }
        self._earlier = EarlierRun(
            latest_effective_log([] if self.history.is_rewound else self._logs[:-1]),
            succeeded,
            server.repeats_caught_failures,
            os.environ.get("TUTTI_KEPT_CALLS", "").split(","),
        )
        self._uuids = UuidGuard(histories, succeeded, bundle)
        # Whether the function has made a call that is not kept from an earlier generation.
        self._has_new_call = False
        # The calls whose outcomes have not arrived, by key.
        self._unfinished: dict[str, Operation] = {}
        # A heap of (deadline in seconds, position, timer).
        self._timers: list[tuple[float, int, Operation]] = []
        self._sent_at = 0.0
        self._has_unsent_read = False
        self.cleanups = PendingCleanups(server.generation, server.values)
        # `_active_at` is when a call was last queued or has last finished.
        self._started_at = self._active_at = time.monotonic()
        self._waited_seconds = 0.0
        self.history.record(Event("begin", bundle))
        # The position after the last `tutti.savepoint()`. No rewind goes back further. It starts as
        # 1, after the "begin" event.
        self._savepoint = self.history.position

    def check_thread(self) -> None:
        """Rejects a call from any thread but the main one, or that of the current loop
        iteration.
        """
        if os.getpid() != self._pid:  # A pool would wait forever for a process that exits.
            raise TuttiError(_OTHER_THREAD)
        if threading.get_ident() != (
            fiber.thread.ident if (fiber := current_fiber.get()) else self._thread
        ):
            reject(
                _OTHER_THREAD,
                call_site().location or call_site(sys._current_frames()[self._thread]).location,
            )

    def start_call(
        self, event: Event, site: Site, define: Callable[[], Json] | None, reads_uuid: bool
    ) -> Operation:
        """Records a call, and queues it unless the server has it already.

        `define` compiles the call, and is used only if the call is queued. It is None for a local
        call, which the caller runs and passes to `finish`. `reads_uuid` marks a
        subworkflow that calls `tutti.uuid()`, which a restart must not silently repeat.
        """
        position = self.history.position
        event = event._replace(
            location=site.location,
            is_cleanup=site.is_cleanup,
            lane=current_lane(),
            undoes=pass_site(site, position + 1),
        )
        if (earlier := self._earlier.match(event, position)) and earlier.kept is not None:
            event = event._replace(value=earlier.value, kept=earlier.kept)
        else:
            self._check_restart(event, is_known=earlier is not None)
            # Under its earlier key, a call that has failed gets its checkpoint back.
            event = event._replace(
                value=(earlier and earlier.value)
                or f"{event.name[:40]}/{self._server.generation}/{position}/{event.identity}"
            )
            if not self.history.is_replaying:
                self._failures.pop(event.value, None)
        if reads_uuid:
            self._uuids.check_subworkflow(event)
        self._uuids.check_call(event, self.history.is_replaying)
        # In a replay, this returns the recorded event, so the call gets its recorded key.
        event = self.history.record(event)
        operation = Operation(
            position,
            event,
            self._failures.get(key := event.value) or self._server.finished.get(key),
            is_local=define is None,
        )
        if define and not operation.outcome:
            self._unfinished[key] = operation
            if key not in self._server.running:
                self._server.queued[key] = {"key": key, "location": event.location, **define()}
                self._active_at = time.monotonic()
        return operation

    def _check_restart(self, event: Event, is_known: bool) -> None:
        """Runs before a call that a restart does not keep. Rewinds if an earlier cleanup may have
        undone the kept calls.

        `is_known` says that the earlier generation made the same call. A rewind is possible only
        before the first new call. After that, the restart fails.
        """
        is_first, self._has_new_call = not self._has_new_call, True
        if is_first and not is_known:
            self._check_same_calls(event)
        if not (found := self._earlier.later_cleanup(event.lane)):
            return
        cleanup, start = found[0], max(found[1], self._savepoint)
        problem = f"the call of {cleanup.name} at {cleanup.location} may have undone earlier calls"
        if not is_first:
            reject(
                f"{problem}, which the restart has kept. Restart the run from the beginning",
                event.location,
            )
        self._uuids.check_rewind(self.history.events, start, cleanup)
        since = "its statement" if start == found[1] else "the last savepoint"
        print(f"note: {problem}, so the restart repeats all calls since {since}", file=sys.stderr)
        self.history.record(Event("rewind", start))
        self.send()
        # The function cannot go back within this process. Exit, and ask for a new one in 0 seconds.
        self._parking.leave(
            "restart",
            0,
            self._server.cursor + 1,
            "repeats the calls that a cleanup may have undone",
        )

    def _check_same_calls(self, event: Event) -> None:
        """Detects a function that is not deterministic: the code is the same, and has seen only
        kept outcomes, but it reaches `event` instead of the call that the earlier generation made.
        """
        if self._earlier.bundle == self._bundle and (
            expected := self._earlier.expected_call(event.lane)
        ):
            print(
                f"note: {expected.location}: the restart does not make the same call of {expected.name} as the earlier run, so the "
                "calls from there on run again. To keep them, use tutti.now(), and read what can change in a step",
                file=sys.stderr,
            )

    def _record_at_site(self, event: Event) -> Event:
        """Records a timer or a read. These have no arguments, so a restart recognizes them by the
        text of their source line.
        """
        self.check_thread()
        site = call_site()
        # Renaming a call must not replace the UUID in its arguments.
        text = re.sub(r"\.named\((?:[^()]|\([^()]*\))*\)", "", site.text)
        event = event._replace(
            identity=text_digest([event.kind, event.name, text]),
            location=site.location,
            is_cleanup=site.is_cleanup,
            lane=current_lane(),
        )
        if (
            earlier := self._earlier.match(event, self.history.position)
        ) and earlier.kept is not None:
            event = event._replace(value=earlier.value, kept=earlier.kept)
        elif (
            earlier
            and event.code
            and event.code == earlier.code
            and not self._has_new_call
            and not self._earlier.has_calls_to_repeat()
        ):
            # An unfinished sleep of the same duration (`code`) keeps its deadline. That applies
            # only if no call runs again, because the sleep may be the timeout of that call.
            event = event._replace(value=earlier.value)
        return self.history.record(event)

    def read(self, name: str, value: int) -> int:
        """Records a value such as the time, and returns it. A replay, or a restart that keeps the
        read, gets the earlier value instead.
        """
        self._uuids.note_read(event := self._record_at_site(Event("read", str(value), name=name)))
        self._has_unsent_read = True
        return int(event.value)

    def start_timer(self, seconds: float, is_sleep: bool = False) -> Operation:
        """Starts a recorded timer. After a restart, a sleep keeps its deadline, and a timeout
        starts again.
        """
        event = Event(
            "timer",
            math.ceil((time.time() + min(seconds, 1e9)) * 1000),
            code=f"{float(seconds):.3f}" if is_sleep else "",
        )
        timer = Operation(self.history.position, self._record_at_site(event))
        if timer.event.kept is None:
            heapq.heappush(self._timers, (timer.event.value / 1000, timer.position, timer))
        else:
            timer.outcome = {"status": "SUCCEEDED"}
        return timer

    def savepoint(self) -> None:
        self.history.record(Event("savepoint"))
        self._savepoint = self.history.position
        pass_site(Site(), self._savepoint)

    @contextlib.contextmanager
    def forking(self) -> Iterator[None]:
        """Wraps the iterations of a parallel loop, and records a "join" after them.

        Each iteration has its own *lane* in the log. The join tells a restart that the code after
        the loop depends on all of them.
        """
        self.check_thread()
        pass_site(site := call_site(), self.history.position)
        yield
        self.history.record(Event("join", location=site.location, lane=current_lane()))
        self._earlier.join(current_lane())
        pass_site(site, self.history.position)

    def cancel(self, call: Operation) -> None:
        if self._server.queued.pop(key := call.event.value, None):
            self.finish(self._unfinished.pop(key), {"status": "STOPPED", "withdrawn": True})
        elif call.stop:
            call.stop()
        elif not call.outcome:
            self._server.cancel(key)

    def next_outcome(self, waiter: Waiter) -> Operation:
        """Blocks until one of the operations has finished, and removes it from the waiter."""
        if not waiter.seen:
            self._see_one(waiter)
        self._earlier.note_seen(waiter.seen[0].event, current_lane())
        return waiter.seen.popleft()

    def has_outcome(self, waiter: Waiter) -> bool:
        """Whether `next_outcome` would return without waiting. It never blocks for long."""
        if waiter.seen:
            return True
        if self.history.is_replaying:
            event = self.history.events[self.history.position]
            operation = waiter.pending.get(event.value) if event.kind == "seen" else None
            return not (operation and operation.is_local and not operation.outcome)
        if not waiter.first_finished() and time.time() - self._server.polled_at > BUSY_POLL_SECONDS:
            self.send()
            if self._unfinished:
                self._parking.state()
            if self._unfinished or not self._seconds_to_timer():
                self._poll(0)
        return bool(waiter.first_finished())

    def see_immediately(self, operation: Operation) -> None:
        """For a local call that has finished. No other iteration of a loop gets a turn."""
        self._see_next(Waiter([operation]))

    def wait_for_any(self, waiters: Iterable[Waiter]) -> None:
        """Blocks until one of them has an outcome for `next_outcome`."""
        with contextlib.closing(
            Waiter(operation for waiter in waiters for operation in waiter.pending.values())
        ) as combined:
            self._see_one(combined)

    def _see_one(self, waiter: Waiter) -> None:
        """Blocks until one pending operation is seen, and moves it to `seen` in all its waiters."""
        # An iteration of a parallel loop hands control to the loop, which waits for all its
        # iterations at once, and resumes this one when its waiter has an outcome.
        if fiber := current_fiber.get():
            fiber.pause(waiter)
        else:
            self._see_next(waiter)

    def _see_next(self, waiter: Waiter) -> None:
        if waiter.pending and all(one.stop and not one.outcome for one in waiter.pending.values()):
            reject("this blocks the event loop, in which the async step runs. Use `await`")
        if self.history.is_replaying:
            if (position := self.history.record(Event("seen")).value) not in waiter.pending:
                diverge(Event("seen"), self.history.events[position])
            operation = waiter.pending[position]
        else:
            self._wait_until(waiter.first_finished)
            finished = waiter.first_finished()
            assert finished and finished.outcome
            finished.outcome = (
                finished.finalize(finished.outcome) if finished.finalize else finished.outcome
            )
            operation, failure = (
                finished,
                _failure_record(finished.outcome) if finished.has_failed else None,
            )
            operation.outcome = failure or operation.outcome
            self.history.record(Event("seen", operation.position, failure=failure))
            if operation.is_local:
                if not failure:
                    self._server.add_local_success(operation.event.value, finished.outcome)
                self.send()
        operation.seen_at = self.history.position - 1
        for other in list(operation.waiters):
            other.remove(operation)
            other.seen.append(operation)

    def end(self, failing_from: int, has_returned: bool, waits: bool) -> None:
        """Records the end of the function, and waits until no call is running.

        `failing_from` is the position from which the function was failing, or the current position.
        Without `waits`, the running calls are canceled first.
        """
        event = Event("end", failing_from)
        if has_returned and not self._has_new_call:
            self._check_same_calls(event)
        self.history.record(event)
        for call in () if waits else list(self._unfinished.values()):
            self.cancel(call)
        self.send()
        self._wait_until(lambda: not self._unfinished)

    def record_restart_plan(self) -> None:
        """Tells the server what a restart would do, for `--dry-run`. Call it after `end`, on
        failure.

        The server assumes that successes are kept and failures run again, so only the exceptions
        are sent: successes that are `repeated`, failures that were `handled` and are kept, and
        successes that are `superseded`, which a restart is not expected to reach at all.
        """
        succeeded = {
            key
            for key, outcome in self._server.finished.items()
            if outcome["status"] == "SUCCEEDED"
        }
        kept = kept_by_restart(log := latest_effective_log(self._logs), succeeded)
        # A call in an `except` block is a cleanup without `undoes`. The restart may not fail again,
        # so such a call is superseded, like one that is not in the log.
        superseded = (
            succeeded
            - kept
            - {
                event.value
                for event in log
                if event.kind == "call" and (event.undoes or not event.is_cleanup)
            }
        )
        with uncatchable("record the plan of a restart"):
            self._server.send_restart_plan(
                repeated=succeeded - kept - superseded,
                handled=kept - succeeded,
                superseded=superseded,
            )

    def send(self) -> None:
        with uncatchable("start a call"):
            self._server.send(
                itertools.chain(self.history.unstored_chunks(), self.cleanups.unstored_values())
            )
        self._sent_at, self._has_unsent_read = time.monotonic(), False

    def send_before_local_call(self, site: Site) -> None:
        """Queued calls must not wait for it, and a UUID that it uses must outlast this process."""
        if not self.history.is_replaying and (
            self._server.queued
            or self._has_unsent_read
            or not self.cleanups.has_recorded(site.cleanups)
        ):
            self.send()

    def send_soon(self) -> None:
        """Sends the queued calls unless a request was just sent, so that quick submissions share
        one.
        """
        if (
            self._server.queued
            and not self.history.is_replaying
            and time.monotonic() - self._sent_at > _SEND_INTERVAL_SECONDS
        ):
            self.send()

    def finish(self, operation: Operation, outcome: Json) -> None:
        operation.outcome = outcome
        for waiter in operation.waiters:
            waiter.note_outcome(operation)

    def _seconds_to_timer(self) -> float:
        """Returns the time until the next timer that something still waits for, or infinity."""
        while self._timers and not self._timers[0][2].waiters:
            heapq.heappop(self._timers)
        return max(self._timers[0][0] - time.time(), 0) if self._timers else math.inf

    def _wait_until(self, is_ready: Callable[[], object]) -> None:
        """Sends the queued calls and polls for outcomes until `is_ready()`. May exit the
        process.
        """
        start = unblocked_at = time.monotonic()
        # The time that this process has spent outside waits estimates the cost of a replay.
        replay_seconds, poll_seconds = (
            min(start - self._started_at - self._waited_seconds, 15),
            _POLL_SECONDS_MIN,
        )
        self._fire_timers()  # Those that have expired while no process ran can precede the outcomes of calls.
        while not is_ready():
            # Send the log and the queued calls before each poll. With no queued calls, a loop of
            # very short sleeps does so only once a second.
            delay, state = self._seconds_to_timer(), self._parking.state()
            if (
                delay > _SEND_INTERVAL_SECONDS
                or self._server.queued
                or time.monotonic() - self._sent_at > 1
            ):
                self.send()
            keys = self._poll(min(delay, poll_seconds))
            now = time.monotonic()
            unblocked_at = unblocked_at if self._server.is_blocked else now
            # Each poll lasts a tenth of the wait so far, so that a long wait needs few requests.
            poll_seconds = min(max((now - start) / 10, _POLL_SECONDS_MIN), _POLL_SECONDS_MAX)
            # The time since something last happened. If only a timer is left, the rest of the wait
            # is known and counts too, so a long sleep exits at its start.
            idle_seconds = (
                now
                - max(self._active_at, start if state == "parked" else 0)
                + (0 if self._unfinished else self._seconds_to_timer())
            )
            has_work = not all(call.waits_for_signal for call in self._unfinished.values())
            if (
                not is_ready()
                and not keys
                and (
                    cause := exit_cause(
                        state, idle_seconds, now - unblocked_at, has_work, replay_seconds
                    )
                )
            ):
                self._suspend(cause)
        self._waited_seconds += time.monotonic() - start

    def _poll(self, seconds: float) -> list[str]:
        """Returns the keys of the calls that have finished."""
        with uncatchable("wait for a call"):
            keys = self._server.poll(seconds)
        for key in keys:
            self.finish(self._unfinished.pop(key), self._server.finished[key])
            self._active_at = time.monotonic()
        self._fire_timers()
        return keys

    def _fire_timers(self) -> None:
        """Finishes the timers that expired before the last poll, which has shown whether a call
        finished in time.
        """
        while self._timers and self._timers[0][0] <= self._server.polled_at:
            timer = heapq.heappop(self._timers)[2]
            self.finish(timer, {"status": "SUCCEEDED", "end_time": timer.event.value})

    def _suspend(self, cause: str) -> NoReturn:
        """Exits the process. The server starts a new one at the next timer or the next
        completion.
        """
        self.send()
        names = sorted({call.event.name for call in self._unfinished.values()})
        reason = (
            f"waits for {', '.join(names[:3])}"
            if names
            else f"sleeps at {self._timers[0][2].event.location}"
        )
        self._parking.leave(
            cause,
            min(self._seconds_to_timer(), _SUSPENSION_SECONDS_MAX),
            self._server.cursor + 1,
            reason,
        )
