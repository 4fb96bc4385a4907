"""Records one path through a workflow function."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from types import FrameType
from typing import Any

from tutti._compile.sel import is_computable
from tutti._trace.capture import capture
from tutti._trace.expr import Expr, Gather, Operation, Output
from tutti._trace.frames import call_position, calling_frames, error_at, error_here, format_location, user_location
from tutti._trace.graph import Kind, Node
from tutti._trace.source import is_inside_try, is_while_test
from tutti._values.schema import BOOL, NONE, Schema
from tutti.errors import DefinitionError

CALLS_MAX = 10_000
LEAVES_LOOP = "a value from inside a loop is used after the loop. Collect the values in a list, as in `[f(x) for x in tutti.each(xs)]`, " \
              "and pass the whole list to a step or to another tutti.each"


@dataclass(frozen=True)
class Call:
    node: Node
    args: tuple[tuple[str, Expr], ...]
    after: frozenset[Node]


@dataclass
class Scope:
    """The top level, or one pass through the body of a loop."""

    loop: Node | None
    calls: list[Call] = field(default_factory=list)  # Including those in nested loops.
    barrier: Node | None = None  # The last call that all later calls wait for.
    occurrences: dict[Hashable, int] = field(default_factory=dict)
    tests: Counter[Hashable] = field(default_factory=Counter)
    repetition: int = 0  # How often the latest test has been reached before, as in a plain `for` loop.


@dataclass
class Shared:
    """What the traces of all paths have in common."""

    nodes: dict[Hashable, Node] = field(default_factory=dict)
    created_jobs: set[str] = field(default_factory=set)
    called_jobs: set[str] = field(default_factory=set)


class Tracer:
    """Answers the first tests of unknown values with `answers`, and all further ones with True."""

    def __init__(self, shared: Shared, answers: Sequence[bool], passes: int, root: FrameType) -> None:
        self.shared = shared
        self.passes = passes
        self.scopes = [Scope(None)]
        self.decisions: dict[Expr, bool] = {}
        self.decision_locations: list[str] = []
        self.abandoned_loop: Node | None = None
        self.errors: list[DefinitionError] = []
        self._answers = answers
        self._root = root
        self._tested: dict[Expr, Expr] = {}
        self._test_count = 0

    @property
    def open_loops(self) -> frozenset[Node]:
        return frozenset(scope.loop for scope in self.scopes if scope.loop)

    def note_created_job(self) -> str:
        self.shared.created_jobs.add(location := user_location())
        return location

    def capture(self, value: Any, location: str = "") -> Expr:
        expr = capture(value, self.open_loops, self.passes)
        if not expr.loops() <= self.open_loops:
            raise error_at(LEAVES_LOOP, location or user_location())
        return expr

    def check_loops(self) -> None:
        if self.abandoned_loop:
            raise error_at("this loop is left early. Its iterations run in parallel, so `break`, `return`, zip() and next() cannot "
                                  "end it. Use `if` or `continue` in the loop, or tutti.repeat", self.abandoned_loop.location)

    def add(self, kind: Kind, name: str, args: Mapping[str, Expr], *, schema: Schema = NONE, target: Any = None,
            options: Mapping[str, Any] | None = None, after: Iterable[Any] = (), identity: Hashable = None, ordered: bool = False,
            after_all: bool = False) -> Node:
        """Records a call. `identity` tells apart different targets with the same name that are called from the same place."""
        self.check_loops()
        frames = calling_frames(self._root)
        if frame := next(filter(is_inside_try, frames), None):
            raise error_at("`try` cannot catch the failure of a step, which runs later. Catch the exception inside the step, or use "
                                  "retries=, skip_failed= or on_failure=", format_location(frame.f_code.co_filename, frame.f_lineno))
        scope = self.scopes[-1]
        site = (scope.loop, tuple((frame.f_code, call_position(frame.f_code, frame.f_lasti)) for frame in frames), kind, name, identity,
                tuple(args), repr(options))
        occurrence = max(scope.occurrences.get(site, 0), scope.repetition)
        scope.occurrences[site] = occurrence + 1
        node = self.shared.nodes.setdefault((site, occurrence), Node(kind, name, scope.loop, user_location(), schema, target, dict(options or {})))
        upstream = {call.node for call in scope.calls} if after_all else {scope.barrier} if scope.barrier else set()
        for expr in capture(list(after), self.open_loops, self.passes).walk():
            upstream |= {expr.node} if isinstance(expr, Output) else {expr.loop} if isinstance(expr, Gather) else set()
        scope.calls.append(Call(node, tuple(args.items()), frozenset(upstream)))
        if len(scope.calls) > CALLS_MAX:
            raise error_here(f"the workflow calls more than {CALLS_MAX} steps. Use tutti.each or tutti.repeat, which are one step each")
        if ordered:
            scope.barrier = node
        return node

    def decide(self, expr: Expr) -> bool:
        """Forks the trace."""
        self.check_loops()
        frames = calling_frames(self._root)
        self._test_count += 1
        if self._test_count > CALLS_MAX or any(map(is_while_test, frames)):
            raise error_here("`while` cannot test a value that is known only when the workflow runs. Use tutti.repeat(step, state, until=...)")
        if not expr.loops() <= self.open_loops:
            raise error_here(LEAVES_LOOP)
        scope = self.scopes[-1]
        site = tuple((frame.f_code, frame.f_lasti) for frame in frames)
        scope.repetition = scope.tests[site]
        scope.tests[site] += 1
        condition = expr if expr.schema == BOOL else Operation((expr,), "truth")
        # As one decision, `a == b` and `a != b` give no path on which both are false.
        if isinstance(condition, Operation) and condition.name == "ne":
            return not self._answer(Operation(condition.parts, "eq"))
        return self._answer(condition)

    def _answer(self, condition: Expr) -> bool:
        if not is_computable(condition):
            condition = self._evaluated(condition)
        if condition not in self.decisions:
            depth = len(self.decisions)
            self.decisions[condition] = self._answers[depth] if depth < len(self._answers) else True
            self.decision_locations.append(user_location())
        return self.decisions[condition]

    def _evaluated(self, condition: Expr) -> Expr:
        """A step evaluates the condition, once for each iteration of the loops that it is tested in."""
        known = self._tested.get(condition)
        if not isinstance(known, Output) or not any(call.node is known.node and call.node.parent is scope.loop
                                                    for scope in self.scopes for call in scope.calls):
            self._tested[condition] = Output(self.add("evaluate", "condition", {"value": condition}, schema=BOOL))
        return self._tested[condition]
