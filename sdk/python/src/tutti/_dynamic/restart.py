"""Decides what a restart keeps of an earlier generation. docs/reference/restarts.md states the
rules.

A dynamic workflow logs its calls, timers and reads (*operations*), and the order in which it *sees*
their outcomes. Each restart is a *generation* with a new log. It runs the function again, possibly
with changed code, so it cannot follow the old log by position. `EarlierRun.match` looks each
operation up by its *lane*, which is the path of its parallel iterations, such as "3/0/" or "" at
the top level, and by its identity, which is a digest of its target and arguments. The outcome is
kept if all of these apply:

- It succeeded, or it failed and the function continued afterwards. A restart of the failed calls
  keeps no such failure, except of a call that was canceled.
- Its code is the same, or the user keeps it.
- It started after the *horizon*, which is the last kept outcome that the function has seen again.
  Once the function sees a new outcome, nothing later in that lane is kept, because it may depend on
  the new one.
- No *cleanup* has undone it, which is a call in `finally` or in the exit of a `with`. If `finally`
  has dropped a table, keeping the call that created it would break the calls that run again. Such a
  statement runs again as a whole.

`kept_by_restart` applies the same rules to the log itself, so that the server can show the plan of
a restart.
"""

from __future__ import annotations

import bisect
import math
from collections import defaultdict, deque
from collections.abc import Container, Iterable

from tutti._dynamic.history import Event


def latest_effective_log(logs: Iterable[list[Event]]) -> list[Event]:
    """Returns the log that a restart builds on. A generation that failed early, and ran no call,
    leaves the one before it valid.
    """
    latest: list[Event] = []
    for log in logs:
        calls = [event for event in log if event.kind == "call"]
        # A log replaces the one before if it has run a new call, or has come at least as far.
        if any(call.kept is None for call in calls) or len(calls) >= sum(
            event.kind == "call" for event in latest
        ):
            latest = log
        elif (failure := _kept_failure(log)) is not None:
            latest = _failing_from(latest, failure)
    return latest


def _kept_failure(log: list[Event]) -> int | None:
    """Returns a position in the earlier log if a kept failure has ended this generation, or else
    None.

    The earlier generation had handled that failure, but the new code has not. The result is where
    the earlier one saw it. From there on, its log counts as failing, so the next restart repeats
    that call.
    """
    # The "end" event points to the "seen" event of the fatal failure, and that one to its call.
    cause = (
        log[log[-1].value] if log and log[-1].kind == "end" and log[-1].value < len(log) else None
    )
    return log[cause.value].kept if cause and cause.failure else None


def _failing_from(log: list[Event], position: int) -> list[Event]:
    """Returns a copy of the log whose "end" event says that it was failing from `position` or
    earlier.
    """
    return (
        [*log[:-1], Event("end", min(log[-1].value, position))]
        if log[-1].kind == "end"
        else [*log, Event("end", position)]
    )


def _with_outer(lane: str) -> list[str]:
    """Returns the lane and all lanes around it: "3/0/" gives "", "3/" and "3/0/"."""
    return ["", *(lane[: index + 1] for index, character in enumerate(lane) if character == "/")]


class _LaneMaximum:
    """Keeps the highest position that was added for each lane.

    `around(lane)` is the maximum of the lane and the lanes around it, and `inside[lane]` that of
    the lane and the lanes within it. Parallel iterations never count for each other.
    """

    def __init__(self) -> None:
        self._own: dict[str, float] = defaultdict(int)
        self.inside: dict[str, float] = defaultdict(int)

    def add(self, lane: str, value: float) -> None:
        self._own[lane] = max(self._own[lane], value)
        for outer in _with_outer(lane):
            self.inside[outer] = max(self.inside[outer], value)

    def around(self, lane: str) -> float:
        return max(self._own[outer] for outer in _with_outer(lane))


class EarlierRun:
    """The log of the earlier generation, against which the restart matches its operations.

    `succeeded` has the keys of the calls that have succeeded, without those whose approval the
    server does not keep. `kept_names` has the calls that stay although their code has changed, or
    "*" for all.

    Positions refer to the earlier log, unless they are called new.
    """

    def __init__(
        self,
        events: list[Event],
        succeeded: Container[str],
        repeats_caught_failures: bool = False,
        kept_names: Container[str] = (),
    ) -> None:
        self._kept_names = kept_names
        self.bundle = events[0].value if events else None
        self._events = events
        self._succeeded = succeeded
        self._repeats_caught_failures = repeats_caught_failures
        # For the position of each operation, the position at which its outcome was seen.
        self._seen = {
            event.value: position for position, event in enumerate(events) if event.kind == "seen"
        }
        self._failing_from = (
            events[-1].value if events and events[-1].kind == "end" else len(events)
        )
        self._unmatched_calls = {
            position: event for position, event in enumerate(events) if event.kind == "call"
        }
        # The last call or join in each lane before the function started to fail. A failure or a
        # timeout that was seen before it has been handled, because the function continued.
        self._continued = _LaneMaximum()
        # The position of the last outcome that the restart has seen again, or infinity after a new
        # outcome. The next operation may depend on that outcome, so it must not match one that
        # started earlier.
        self._horizon = _LaneMaximum()
        # The positions that are still to be matched, by lane and identity.
        self._candidates: dict[tuple[str, str], deque[int]] = defaultdict(deque)
        for position, event in enumerate(events):
            if event.identity:
                self._candidates[event.lane, event.identity].append(position)
            if event.kind in ("call", "join") and position < self._failing_from:
                self._continued.add(event.lane, position)
        # The calls of statements that must run again as a whole, including their last cleanup.
        self._undone: set[int] = set()
        # For each call inside a `try` or `with` that has a cleanup: the lane of each such
        # statement, and the position of its last cleanup call.
        self._teardowns: dict[int, list[tuple[str, int]]] = defaultdict(list)
        # The statements of which the restart has kept a call, but not yet reached the last cleanup.
        # By the position of that cleanup: the lane, and the new position of the first kept call.
        self._entered: dict[int, tuple[str, int]] = {}
        self._find_statements()

    def _find_statements(self) -> None:
        """Finds the calls that each cleanup can undo. A statement whose teardown has started runs
        again as a whole, or not at all.
        """
        # `calls` has the positions in each lane, including its inner lanes. `ends` maps the lane
        # and the start of each statement to the position of its last cleanup call.
        calls, ends = defaultdict(list), {}
        for position, event in self._unmatched_calls.items():
            for lane in _with_outer(event.lane):
                calls[lane].append(position)
            if event.is_cleanup and event.undoes and not self._was_withdrawn(position):
                ends[event.undoes[0], event.undoes[1]] = position
        for (lane, start), end in ends.items():
            inside = calls[lane][
                bisect.bisect_left(calls[lane], start) : bisect.bisect_left(calls[lane], end)
            ]
            if not all(map(self._is_complete, inside)):
                self._undone.update(inside, [end])
            for position in inside:
                self._teardowns[position].append((lane, end))

    def _is_complete(self, position: int) -> bool:
        """Whether the operation need not run again: it is a read, a success, or a failure or timer
        after which the function continued.
        """
        event, seen = self._events[position], self._seen.get(position, len(self._events))
        has_continued = seen < max(
            self._continued.around(event.lane), self._continued.inside[event.lane]
        )
        is_handled = has_continued and (event.kind == "timer" or self._keeps_failure(seen))
        return event.kind == "read" or is_handled or event.value in self._succeeded

    def _keeps_failure(self, seen: int) -> bool:
        """Whether the outcome seen at this position is a failure that stays if it was caught."""
        failure = self._events[seen].failure
        if not failure:
            return False
        return not self._repeats_caught_failures or failure.get("status") == "STOPPED"

    def _is_edited(self, old: Event, new: Event) -> bool:
        is_kept = "*" in self._kept_names or new.name in self._kept_names
        return new.kind == "call" and new.code != old.code and not is_kept

    def match(self, new: Event, new_position: int) -> Event | None:
        """Finds and consumes the same operation in the earlier log, or returns None.

        If the outcome is kept, `kept` in the result is the position at which it was seen. Otherwise
        `kept` is None, and the operation runs again. An undone or edited call also loses its key
        (`value`), since the server would return the old outcome for it.
        """
        candidates = self._candidates.get((new.lane, new.identity))
        while candidates:
            if (position := candidates.popleft()) > self._horizon.around(new.lane):
                event = self._events[position]
                self._unmatched_calls.pop(position, None)
                self._entered.pop(position, None)
                is_complete = self._is_complete(position)
                if position in self._undone or (is_complete and self._is_edited(event, new)):
                    return event._replace(kept=None, value="")
                if not is_complete:
                    return event._replace(kept=None)
                for lane, end in self._teardowns.get(position, ()):
                    self._entered.setdefault(end, (lane, new_position))
                return event._replace(kept=self._seen.get(position, len(self._events)))
        return None

    def note_seen(self, started: Event, lane: str) -> None:
        """Moves the horizon, because the function has seen the outcome of the operation
        `started`.
        """
        self._horizon.add(lane, math.inf if started.kept is None else started.kept)

    def join(self, lane: str) -> None:
        """Ends a parallel loop. What follows depends on all that its iterations have seen."""
        self._horizon.add(lane, self._horizon.inside[lane])

    def expected_call(self, lane: str) -> Event | None:
        """A call that the same code must still make, as long as it has seen only kept outcomes."""
        horizon = self._horizon.around(lane)
        return next(
            (
                event
                for position, event in self._unmatched_calls.items()
                if horizon < position < self._failing_from and event.lane == lane
            ),
            None,
        )

    def has_calls_to_repeat(self) -> bool:
        """Whether an unsuccessful call from before the function started to fail is still
        unmatched.
        """
        return any(
            event.value not in self._succeeded
            for position, event in self._unmatched_calls.items()
            if position < self._failing_from
        )

    def later_cleanup(self, lane: str) -> tuple[Event, int] | None:
        """Before a new call, finds a cleanup of the earlier run that may have undone kept calls.

        Returns the cleanup and the new position from which calls must be repeated. That is the
        first kept call of the cleanup's statement.
        """
        return next(
            (
                (self._events[end], start)
                for end, (outer, start) in self._entered.items()
                if lane.startswith(outer)
            ),
            None,
        )

    def _was_withdrawn(self, position: int) -> bool:
        """Whether the call was canceled before it was sent to the server, and so had no effect."""
        return position in self._seen and "withdrawn" in (
            self._events[self._seen[position]].failure or ()
        )


def kept_by_restart(log: list[Event], succeeded: Container[str]) -> set[str]:
    """The keys of the calls whose outcomes a restart with the same code keeps."""
    earlier, matched, savepoint, has_new_call = (
        EarlierRun(log, succeeded),
        dict[int, Event](),
        0,
        False,
    )
    for position, event in enumerate(log):
        if event.kind == "seen":
            earlier.note_seen(matched[event.value], matched[event.value].lane)
        elif event.kind == "join":
            earlier.join(event.lane)
        elif event.kind == "savepoint":
            savepoint = position
        matched[position] = earlier.match(event, position) or event._replace(kept=None)
        if event.kind == "call" and matched[position].kept is None and not has_new_call:
            has_new_call = True
            if cleanup := earlier.later_cleanup(event.lane):
                matched = {
                    at: found for at, found in matched.items() if at < max(savepoint, cleanup[1])
                }
                break
    return {
        event.value for event in matched.values() if event.kind == "call" and event.kept is not None
    }
