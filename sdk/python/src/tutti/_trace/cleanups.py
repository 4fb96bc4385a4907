"""Records `try` with `finally` around steps.

Markers, which are NoOp steps, enclose both parts. The one before the body is a setup, and the one before the cleanup its teardown.
A run has the same cleanup after every failure, so the function is traced again with a failure at each place that can have one.
"""

from __future__ import annotations

import inspect
from collections.abc import Hashable
from dataclasses import dataclass, field, replace
from types import FrameType
from typing import TYPE_CHECKING

from tutti._trace.expr import Expr, Gather, Output
from tutti._trace.frames import error_at, format_location
from tutti._trace.graph import Node
from tutti.errors import DefinitionError

if TYPE_CHECKING:
    from tutti._trace.tracer import Call, Tracer

DEPENDS_ON_BODY = "this `finally` depends on how far its `try` has come, which is known only when the workflow runs. " \
                  "Compute what it needs before `try`, and do not leave it with `return`, `break` or `continue`"


class SimulatedFailure(Exception):
    pass


@dataclass(eq=False)
class Block:
    """One execution of a `try` statement."""

    frame: FrameType
    line: int
    depth: int  # The number of scopes around it.
    repetition: int
    markers: list[Node] = field(default_factory=list)  # Empty if the statement does not involve steps.
    can_fail: bool = False
    cleanup_index: int | None = None  # In the calls of its scope. None while the body runs.
    cleanup: list[Call] | None = None  # Set at its end.

    @property
    def site(self) -> Hashable:
        return self.frame.f_code, self.line

    @property
    def location(self) -> str:
        return format_location(self.frame.f_code.co_filename, self.line)


class Cleanups:
    """With `failure`, the place of that number raises SimulatedFailure."""

    def __init__(self, tracer: Tracer, failure: int | None) -> None:
        self.failure_points: list[list[Block]] = []  # For each place that can fail, the blocks whose bodies it is in.
        self._tracer = tracer
        self._failure = failure
        self._open: list[Block] = []

    def enter(self, frame: FrameType, line: int) -> None:
        # The statements of several tasks are not nested.
        if frame.f_code.co_flags & (inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR):
            return
        block = Block(frame, line, len(self._tracer.scopes), self._tracer.scopes[-1].repetition)
        if block.site in self._tracer.shared.cleanup_sites:
            self._mark(block, "try")
        self._open.append(block)

    def end_body(self, frame: FrameType, line: int) -> None:
        if not (block := self._find(frame, line)):
            return
        tracer = self._tracer
        if block.markers and self._has_failed_in(block):
            del tracer.scopes[block.depth:]
            tracer.abandoned_loop = None
            tracer.scopes[-1].unchecked.clear()
        if block.markers:
            self._mark(block, "end_try")
            self._mark(block, "finally", block.markers[0])
        block.cleanup_index = len(tracer.scopes[-1].calls)

    def leave(self, frame: FrameType, line: int) -> None:
        if not (block := self._find(frame, line)):
            return
        self._open.remove(block)
        if block.markers:
            # The steps after the statement also need the success of its body.
            self._mark(block, "end_finally", *block.markers[1:2])
            block.cleanup = self._tracer.scopes[-1].calls[block.cleanup_index:]

    def protect(self, frame: FrameType) -> int:
        """A step is called below the frame. Returns how many `try` statements of the frame can handle that."""
        blocks = [block for block in self._open if block.frame is frame and block.cleanup_index is None]
        for block in blocks:
            self._require_markers(block)
        return len(blocks)

    def protect_exit(self, frame: FrameType | None) -> bool:
        """A step is called while a context manager exits. Returns whether the `finally` of its generator handles that."""
        blocks = [block for block in self._open if block.frame is frame]
        for block in blocks:
            self._require_markers(block)
        return bool(blocks)

    def note_operation(self, is_step: bool) -> None:
        """For each step, and each expression that can fail in the run."""
        for block in self._open:
            if block.cleanup_index is None:
                block.can_fail = True
            elif is_step and block.can_fail and not block.frame.f_code.co_flags & inspect.CO_GENERATOR:
                self._require_markers(block)
        if bodies := self._bodies():
            self.failure_points.append(bodies)
            if len(self.failure_points) - 1 == self._failure:
                raise SimulatedFailure

    def note_node(self, node: Node) -> None:
        node.inside |= {block.markers[0] for block in self._bodies()}
        node.cleans_up |= {block.markers[0] for block in self._open if block.markers and block.cleanup_index is not None}

    def _has_failed_in(self, block: Block) -> bool:
        return self._failure is not None and any(block in bodies for bodies in self.failure_points[self._failure:self._failure + 1])

    def _bodies(self) -> list[Block]:
        return [block for block in self._open if block.markers and block.cleanup_index is None]

    def _find(self, frame: FrameType, line: int) -> Block | None:
        return next((block for block in reversed(self._open) if block.frame is frame and block.line == line), None)

    def _require_markers(self, block: Block) -> None:
        shared = self._tracer.shared
        shared.has_learned |= block.site not in shared.cleanup_sites
        shared.cleanup_sites.add(block.site)

    def _mark(self, block: Block, name: str, *also_after: Node) -> None:
        tracer, scope = self._tracer, self._tracer.scopes[-1]
        if len(tracer.scopes) != block.depth:
            tracer.check_loops()
            raise error_at("this `try` starts and ends in different loops. Put it inside the loop or around it", block.location)
        scope.repetition = block.repetition
        if block.markers:
            first = block.markers[0]
            marker = tracer.shared.nodes.setdefault((first, name), Node("marker", name, scope.loop, block.location))
            if name == "finally":
                marker.options = {"teardown_of": first}
        else:
            marker = tracer.node("marker", name, None, options={"is_setup": True})
        tracer.record(marker, {}, ordered=True)
        scope.calls[-1] = replace(scope.calls[-1], after=scope.calls[-1].after | set(also_after))
        block.markers.append(marker)


def check_failure(normal: Tracer, failed: Tracer, point: int) -> None:
    """Compares a trace that has a failure at one place with the trace that has none."""
    expected, points = normal.cleanups.failure_points[point], failed.cleanups.failure_points
    for index, block in reversed(list(enumerate(expected))):
        if point >= len(points) or block.cleanup != points[point][index].cleanup:
            raise DefinitionError(DEPENDS_ON_BODY, block.location)
    if not failed.errors or not isinstance(failed.errors[0].__cause__, SimulatedFailure):
        raise DefinitionError(DEPENDS_ON_BODY, expected[-1].location)


def _read_nodes(expr: Expr) -> set[Node]:
    return {part.node if isinstance(part, Output) else part.loop for part in expr.walk() if isinstance(part, (Output, Gather))}


def check_cleanups(nodes: list[Node], default_failure_mode: str) -> None:
    """Rejects what would keep a cleanup from running."""
    has_cleanup = any(node.kind == "marker" for node in nodes)
    for node in nodes if has_cleanup else ():
        reads = [read for expr in (*node.args.values(), node.condition) if expr is not None for read in _read_nodes(expr)]
        if any(node.cleans_up & read.inside for read in reads):
            raise DefinitionError(DEPENDS_ON_BODY, node.location)
        if node.inside and node.kind == "job" and node.target.type == "Approval":
            raise DefinitionError("no step runs after a rejected approval, so `finally` would not. Ask before `try`", node.location)
        if node.inside and node.options.get("failure_mode", default_failure_mode).upper() == "FAIL_IMMEDIATELY":
            raise DefinitionError("FAIL_IMMEDIATELY stops the run, so `finally` would not run. Use another failure mode, or on_exit=", node.location)
