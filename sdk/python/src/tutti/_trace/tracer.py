"""Records one path through a workflow function.

At the push, the function is called with a *placeholder* for each value that only a run knows. A
`Tracer` lives for one such call, a *trace*. Placeholders and the hooks in `intercept` report three
things to it:

- Operations (`operation`, `invoke`) build expressions. Nothing evaluates an expression unless a
  step needs it, but a *plain call* (the same code without decorators) fails at `1 / n` even if the
  result is unused. So an expression that can fail stays in `Scope.unchecked` until a step reads it.
  The rest goes into a generated `check` step, before the next ordered call or at the end of the
  scope.
- Calls (`node`, `record`) become steps. A node is identified by its call stack and its number of
  occurrences there, so that all paths share the node of the same call. Calls of steps are
  *ordered*, as are signals and sleeps: they wait for all earlier calls of the scope, and all later
  calls wait for them. Other generated steps depend on each other only through their data.
- Truth tests (`decide`) are *decisions*, and get their answer from the path that is being traced. A
  condition that the engine cannot evaluate gets a generated step.

A trace starts from optimistic assumptions. When it finds one wrong, it stores the fact in `shared`
or on a node, both of which outlive it, sets `shared.has_learned`, and continues. `paths` then
discards the traces of all paths and repeats them, until one such *round* learns nothing. For
example, a plain `for` over a placeholder starts as an *inline* loop, which is only an expression. A
step call in its body clears `is_inline`, and the next round records a `foreach` step.

A step runs after the function has returned, so an `except` or a context manager that would catch
its failure is rejected (`_check_handlers`). A `try` with only a `finally` is accepted, and
`cleanups` turns it into steps. Errors are also kept in `errors`, so that the user's `except` cannot
hide them.
"""

from __future__ import annotations

import contextlib
import threading
from collections import Counter
from collections.abc import (
    Callable,
    Hashable,
    ItemsView,
    Iterable,
    Iterator,
    KeysView,
    Mapping,
    Sequence,
    ValuesView,
)
from dataclasses import dataclass, field
from types import CodeType, FrameType
from typing import Any, cast

from tutti._api.active import active_tracer
from tutti._trace.aliases import Aliases
from tutti._trace.capture import capture, group_passes
from tutti._trace.computable import can_fail, is_computable
from tutti._trace.expr import (
    COMPARISONS,
    Collection,
    Expr,
    Gather,
    Invocation,
    Item,
    Literal,
    Operation,
    Output,
    PartlyChanged,
    Splice,
    Unknown,
)
from tutti._trace.frames import (
    call_position,
    calling_frames,
    error_at,
    error_here,
    format_location,
    is_user_file,
    user_location,
)
from tutti._trace.graph import CALL_KINDS, Kind, Node
from tutti._trace.handlers import catching_library
from tutti._trace.placeholder import Placeholder, Spread
from tutti._trace.recompile import is_rewritten
from tutti._trace.recursion import Recursion
from tutti._trace.shared import Shared
from tutti._trace.source import compiled_tries, enclosing_tries, source_of
from tutti._trace.tasks import current_task, other_tasks, waiting_frames
from tutti._trace.try_blocks import TryBlocks
from tutti._values.schema import BOOL, NONE, Schema, optional
from tutti.errors import DefinitionError

CALLS_MAX = 10_000
# The modules whose functions generated expressions call in the run.
OPERATIONS = "tutti._runtime.operations"
IN_RUN = "tutti._trace.in_run"
LEAVES_LOOP = "a value from inside a loop is used after the loop. Collect the values in a list, as in `[f(x) for x in tutti.each(xs)]`"
OTHER_THREAD = (
    "a step is called from a thread or a process pool, where it would run at the push. Call it directly. For parallel calls, "
    "use tutti.each or .submit()"
)
# An expression holds the result of keys(), values() or items() as a list. These operators treat
# keys and items as a set, as in `a.keys() - b.keys()`.
_SET_OPERATORS = frozenset({*COMPARISONS, "and_", "or_", "sub", "xor"})
_VIEW_METHODS = {"keys": KeysView, "values": ValuesView, "items": ItemsView}
# The operations that would reveal that such a view has become a list. For example, `str(d.keys())`
# must start with "dict_keys", and `d.keys()[0]` must fail. They get an `in_run.DictView`.
_SEEING_VIEWS = frozenset(
    {
        "getitem",
        "slice",
        "add",
        "mul",
        "mod",
        "eq",
        "ne",
        "format",
        "json:dumps",
        *(f"builtins:{name}" for name in ("str", "repr", "ascii", "format", "isinstance")),
    }
)
CATCH_IN_STEP = (
    "Catch the exception inside a step, or use retries=, skip_failed=, on_failure= or on_exit="
)


@dataclass(frozen=True)
class Call:
    """A step as one path calls it. `after` has the steps that it waits for even without reading
    their results.
    """

    node: Node
    args: tuple[tuple[str, Expr], ...]
    after: frozenset[Node]


@dataclass
class Scope:
    """The top level, or one pass through the body of a loop."""

    loop: Node | None
    calls: list[Call] = field(default_factory=list)  # Including those in nested loops.
    barrier: Node | None = None  # The last call that all later calls wait for.
    # The position of `barrier` in `calls`.
    barrier_index: int = 0
    # The next occurrence number of each call site. See `Tracer.node`.
    occurrences: dict[Hashable, int] = field(default_factory=dict)
    # How often each truth test, identified by its call stack, has been reached.
    tests: Counter[Hashable] = field(default_factory=Counter)
    # How often the latest test has been reached before, as in a plain `for` loop.
    repetition: int = 0
    # The expressions that can fail and that no step evaluates yet. The key is the expression, or a
    # loop for the results of that loop, or None for a condition in an inline loop.
    unchecked: dict[Hashable, Placeholder] = field(default_factory=dict)
    # The objects that are older than the loop, by their IDs.
    older: dict[int, Any] = field(default_factory=dict)
    # The assignments and reads of each variable that only loops set. See `loop_variables`.
    uses: dict[tuple[FrameType, str], list[Any]] = field(default_factory=dict)
    # The other asyncio tasks that existed when the scope was opened.
    older_tasks: set[Any] = field(default_factory=other_tasks)


class Tracer:
    """The state of one trace. The other modules of the package keep their per-trace state in its
    public attributes, and each comment below names the module that maintains the attribute.
    """

    def __init__(
        self,
        shared: Shared,
        answers: Sequence[bool],
        passes: int,
        root: FrameType,
        failure: tuple[Tracer, int] | None = None,
    ) -> None:
        """`answers` selects the path: it has the answers to the first decisions. Further decisions
        get True. `passes` is how often the trace goes through the body of each loop, to verify that
        the iterations make the same calls. `root` is the frame that calls the workflow function.

        `failure` is an earlier trace and an index into its `try_blocks.failure_points`. This trace
        then repeats the decisions of that one and raises an exception at that point, to see which
        steps a `finally` calls after a failure.
        """
        self.try_blocks = TryBlocks(shared, failure[1] if failure else None)
        self._earlier_decisions = failure[0].decisions if failure else {}
        self.shared = shared
        self.passes = passes
        # The top level, followed by each loop that the function is currently in.
        self.scopes = [Scope(None)]
        self.decisions: dict[Expr, bool] = {}
        self.decision_locations: list[str] = []
        # `managers`: the open `with` statements, each with a callback for `_check_handlers`.
        self.managers: dict[object, Callable[[str, bool], None]] = {}
        self.collecting: list[list[Any]] = []  # The lists that comprehensions are filling.
        # `loops`: the input lists of each loop whose results leave out failed iterations.
        self.skipping: dict[Node, list[Expr]] = {}
        self.aliases = Aliases()
        # `iterators`: by ID, the iterators of which only the run knows how many items are left.
        self.spent: dict[int, Any] = {}
        self.step_tasks: set[Any] = set()  # The tasks of asyncio that have called steps.
        # `loop_variables`: for each variable that only a loop has set, its value and the position
        # of that loop in the code.
        self.loop_variables: dict[tuple[FrameType, str], tuple[Any, Hashable]] = {}
        # `effects`: the IDs of the library objects whose items or attributes were assigned to.
        self.assigned: set[int] = set()
        # `reads`: the user's code that has run, and where it has started a thread.
        self.own_code: set[CodeType] = set()
        self.started_thread = ""
        self.has_seed = False  # Whether it has seeded the module `random`.
        # `recorder`: whether an earlier step may have set a seed, or drawn numbers with the seed
        # that its module sets.
        self.steps_have_seed = False
        # `loops`: a loop that was left early, as by `break`. That is noticed when its generator is
        # closed, where an exception would be lost, so `check_loops` raises the error later.
        self.abandoned_loop: Node | None = None
        self.errors: list[DefinitionError] = []
        self.thread = threading.get_ident()
        self._answers = answers
        self.root = root
        # For each condition that needed a generated step, the output of that step.
        self._tested: dict[Expr, Expr] = {}
        self._test_count = 0
        self._recursion = Recursion()

    @property
    def open_loops(self) -> frozenset[Node]:
        return frozenset(scope.loop for scope in self.scopes if scope.loop)

    def frames(self) -> list[FrameType]:
        """The user's frames in this trace, from the innermost."""
        if threading.get_ident() != self.thread:
            raise error_here(OTHER_THREAD, is_final=True)
        return [
            frame
            for frame in calling_frames(self.root)
            if is_rewritten(frame.f_code)
            or is_user_file(frame.f_code.co_filename)
            or frame.f_code.co_filename == "<string>"
            or frame.f_back is self.root
        ]

    def tries(self, frame: FrameType, only_acting: bool = False) -> list[bool]:
        """Returns one entry for each `try` around the frame's current line: True if it has an
        `except`, and False if it has only a `finally`. With `only_acting`, a handler that only logs
        and raises does not count.
        """
        return (
            compiled_tries(frame)
            if frame.f_code in self.shared.program.unread_code
            else enclosing_tries(frame, only_acting)
        )

    def warn(self, message: str, location: str = "") -> None:
        self.shared.warnings[location or user_location(), message] = None

    @contextlib.contextmanager
    def filling(self, items: list[Any]) -> Iterator[None]:
        """Lets loops see a list that no variable of the user refers to."""
        self.collecting.append(items)
        try:
            yield
        finally:
            self.collecting[:] = [other for other in self.collecting if other is not items]

    def spread(
        self, loop: Node, entries: Any, key: Hashable = None, items: tuple[Expr, ...] = ()
    ) -> Spread:
        """Returns the list entry that stands for what all iterations of the loop add to a list.

        `entries` is what one iteration adds. `key` identifies the list, so that all paths agree on
        the type of its items. For an inline loop, `items` has the list that it goes over.
        """

        def wrap(body: Expr) -> Expr:
            assert isinstance(body, Collection)
            schemas = [
                part.schema.args[0] if isinstance(part, Splice) else part.schema
                for part in body.parts
            ]
            item = self.shared.common_type((loop, key or user_location()), schemas)
            return Gather(
                (body, *items), loop, optional(item) if loop.options.get("fill_failed") else item
            )

        return Spread(entries, wrap)

    def expression(self, value: Any) -> Expr:
        """Converts a value to an expression, which may be unusable. `capture` also rejects that."""
        if problem := self.aliases.problem(value):
            return Unknown(problem)
        if self.shared.program.without_source:
            return capture(value, group_passes(self.open_loops, self.passes, self.spread))
        return capture(value)

    def capture(self, value: Any, location: str = "") -> Expr:
        """An expression that a step at this point can evaluate."""
        expr = self.expression(value)
        problem = next((part.problem for part in expr.walk() if isinstance(part, Unknown)), "")
        if problem or not expr.loops() <= self.open_loops:
            raise error_at(problem or LEAVES_LOOP, location or user_location())
        return expr

    def as_view(self, value: Any) -> Any:
        """Wraps the keys, values or items of a dict for an operation that tells such a view from a
        list.
        """
        if method := view_method(value):
            return Placeholder(
                Invocation(
                    (self.expression((method, value)), Collection((), "dict")), f"{IN_RUN}:DictView"
                )
            )
        return value

    def operation(self, name: str, operands: Iterable[Any], key: str = "") -> Placeholder:
        """Records an operator. See `expr.Operation` for `name` and `key`."""

        def operand(value: Any) -> Expr:
            if view_method(value) in ("keys", "items") and name in _SET_OPERATORS:
                return Operation((self.expression(value),), "view")
            return self.expression(self.as_view(value) if name in _SEEING_VIEWS else value)

        operands = tuple(operands)
        parts = tuple(map(operand, operands))
        # After `row["a"] += [1]`, `row` as a whole is unusable, but `row["b"]` is still valid, and
        # reads the value from before the change.
        if (
            isinstance(parts[0], PartlyChanged)
            and (selected := selected_key(Operation(parts, name, key)))
            and selected != parts[0].key
        ):
            parts = (parts[0].base, *parts[1:])
        result = self._computed(Operation(parts, name, key))
        self.aliases.note(result._expr, operands)
        return result

    def invoke(
        self,
        function: str,
        args: Sequence[Any],
        kwargs: Mapping[str, Any] | None = None,
        schema: Schema | None = None,
    ) -> Placeholder:
        """Records a call of a pure function, named `module:name`, or of a method of `args[0]`."""
        operands, options = (
            tuple(map(self.as_view, args) if function in _SEEING_VIEWS else args),
            dict(kwargs or {}),
        )
        result = self._computed(
            Invocation((self.expression(operands), self.expression(options)), function, schema)
        )
        self.aliases.note_call(result._expr, function, args, options)
        return result

    def _computed(self, expr: Expr) -> Placeholder:
        """Wraps a new expression in a placeholder, and adds it to `unchecked` if it can fail."""
        if unknown := next((part for part in expr.walk() if isinstance(part, Unknown)), None):
            return Placeholder(unknown)
        if can_fail(expr) and expr.loops() <= self.open_loops:
            self._check_handlers(
                "an operation on a value that is known only when the workflow runs", is_step=False
            )
            self.scopes[-1].unchecked[expr] = Placeholder(expr)
            if len(self.scopes[-1].unchecked) > CALLS_MAX:
                raise error_here(
                    "this loop has no end that is known at the push. Loop over the value itself, or do this in a step"
                )
        return Placeholder(expr)

    def forget(self, expr: Expr) -> None:
        """Notes that something evaluates the expression, so that its failure is not lost."""
        if unchecked := self.scopes[-1].unchecked:
            for part in expr.walk():
                unchecked.pop(part.loop if isinstance(part, Gather) else part, None)

    def forget_method(self, method: Expr) -> None:
        """Drops the check of a method lookup once the method is called. The lookup may be in an
        outer scope.
        """
        for scope in self.scopes:
            scope.unchecked.pop(method, None)

    def check_expressions(self) -> None:
        """Adds a step that evaluates the expressions which can fail and which no step has read so
        far.
        """
        unchecked, self.scopes[-1].unchecked = self.scopes[-1].unchecked, {}
        if unchecked:
            value = Invocation(
                (self.capture(tuple(unchecked.values())), Collection((), "dict")),
                f"{OPERATIONS}:discard",
                NONE,
            )
            self.add("evaluate", "check", {"value": value}).is_named_last = True

    def check_loops(self) -> None:
        if self.abandoned_loop:
            raise error_at(
                "this loop is left early. Its iterations are independent, so `break`, `return` and next() cannot end it. "
                "Use `if` or `continue` in the loop, or tutti.repeat",
                self.abandoned_loop.location,
            )

    def _check_handlers(self, what: str, is_step: bool) -> None:
        """Rejects a step or a fallible expression if the code around it would catch its failure."""
        task = current_task()
        self.step_tasks |= {task} if task and is_step else set()
        for frame in [*self.frames(), *waiting_frames(self.scopes[0].older_tasks)]:
            if frame.f_globals.get("__name__", "").startswith("asyncio."):
                if is_step and frame.f_code.co_name == "wait":
                    raise error_here(
                        f"asyncio.wait cannot catch the failure of {what}. To wait for all results, use asyncio.gather. {CATCH_IN_STEP}"
                    )
            # An `except` is always rejected. Around a step, each remaining `try` is a `finally`,
            # and must be one that `cleanups` can record. `protect` counts those, which excludes a
            # `finally` in a coroutine, for example.
            elif any(tries := self.tries(frame)) or (
                is_step and len(tries) > self.try_blocks.protect(frame)
            ):
                raise error_at(
                    f"`try` cannot catch the failure of {what}. {CATCH_IN_STEP}",
                    format_location(frame.f_code.co_filename, frame.f_lineno),
                )
        if is_step and (
            name := next(filter(None, map(catching_library, calling_frames(self.root))), "")
        ):
            raise error_here(f"{name} cannot catch the failure of {what}. {CATCH_IN_STEP}")
        for check in self.managers.values():
            check(what, is_step)
        self.try_blocks.note_operation(is_step)

    def node(self, kind: Kind, name: str, identity: Hashable, **fields: Any) -> Node:
        """The node of this call, which other paths share. `identity` tells apart different calls from the same place."""
        self.check_loops()
        scope = self.scopes[-1]
        if scope.loop and current_task() in scope.older_tasks:
            raise error_at(
                "another task calls a step while this loop waits. Await the loop before you start the task",
                scope.loop.location,
            )
        self._recursion.check(frames := self.frames())
        stack = tuple(
            (frame.f_code, call_position(frame.f_code, frame.f_lasti)) for frame in frames
        )
        # With `separates_branches`, the decisions so far are part of the identity, so that two
        # branches never share a node.
        path = [
            decision
            for decision in self.decisions.items()
            if self.shared.separates_branches and decision[0].loops() <= self.open_loops
        ]
        site = (scope.loop, stack, kind, name, identity, repr(fields.get("options")), tuple(path))
        # Counting calls alone would mix up the iterations of a loop over constants. In `for x in
        # (a, b): if x: f(x)`, `f(b)` is the first call on the path that skips `f(a)`. It still gets
        # number 1, because its test is reached for the second time.
        occurrence = max(scope.occurrences.get(site, 0), scope.repetition)
        scope.occurrences[site] = occurrence + 1
        return self.shared.nodes.setdefault(
            (site, occurrence), Node(kind, name, scope.loop, user_location(), **fields)
        )

    def add(
        self,
        kind: Kind,
        name: str,
        args: Mapping[str, Expr],
        *,
        after: Iterable[Any] = (),
        identity: Hashable = None,
        ordered: bool = False,
        after_all: bool = False,
        **fields: Any,
    ) -> Node:
        node = self.node(kind, name, (identity, tuple(args)), **fields)
        self.record(node, args, after, ordered, after_all)
        return node

    def record(
        self,
        node: Node,
        args: Mapping[str, Expr],
        after: Iterable[Any] = (),
        ordered: bool = False,
        after_all: bool = False,
    ) -> None:
        """Adds a call of the node to the current scope.

        With `after_all`, the call waits for all earlier ones. With `ordered`, all later ones also
        wait for it.
        """
        if node.kind not in ("evaluate", "value", "marker"):
            self._check_handlers("a step, which runs later", is_step=True)
        self.try_blocks.note_node(node)
        ordered |= node.kind in CALL_KINDS
        is_effect = ordered and node.kind != "marker"
        # A loop that contains a step cannot be inline, and a loop with an ordered call is itself
        # ordered. The loop was opened without knowing that, so another round is needed.
        for loop in self.open_loops:
            if loop.is_inline or (is_effect and not loop.has_effects):
                loop.is_inline, self.shared.has_learned = False, True
                loop.has_effects |= is_effect
        for expr in args.values():
            self.forget(expr)
        if ordered or after_all:
            self.check_expressions()
        scope = self.scopes[-1]
        upstream = (
            {call.node for call in scope.calls[scope.barrier_index :]}
            if ordered or after_all
            else {scope.barrier}
            if scope.barrier
            else set()
        )
        # `after` has the values that the user has passed to `.after()`. Wait for their producers.
        for expr in self.expression(list(after)).walk() if after else ():
            upstream |= (
                {expr.node}
                if isinstance(expr, Output)
                else {expr.loop}
                if isinstance(expr, Gather) and not expr.loop.is_inline
                else set()
            )
        if ordered:
            scope.barrier, scope.barrier_index = node, len(scope.calls)
        scope.calls.append(Call(node, tuple(args.items()), frozenset(upstream)))
        if len(scope.calls) > CALLS_MAX:
            raise error_here(
                f"the workflow calls more than {CALLS_MAX} steps. Use tutti.each or tutti.repeat, which are one step each"
            )

    def decide(self, expr: Expr) -> bool:
        """Answers a truth test of an unknown value. `paths` traces the other answer later."""
        self.check_loops()
        self._recursion.check(frames := self.frames())
        self._test_count += 1
        if self._test_count > CALLS_MAX or any(
            frame.f_lineno in source_of(frame.f_code.co_filename).while_tests for frame in frames
        ):
            raise error_here(
                "`while` cannot test a value that is known only when the workflow runs. Use tutti.repeat(step, state, until=...)"
            )
        self.capture(Placeholder(expr))
        scope = self.scopes[-1]
        site = tuple((frame.f_code, frame.f_lasti) for frame in frames)
        scope.repetition = scope.tests[site]
        scope.tests[site] += 1
        # A bool is its own condition, unless its type rests on an annotation that the step may
        # violate (`has_hint`). It could then be 0 or None, and needs Python's truth test.
        condition = (
            expr
            if expr.schema == BOOL
            and (not expr.has_hint or getattr(expr, "name", "") in COMPARISONS)
            else Operation((expr,), "truth")
        )
        # As one decision, `a == b` and `a != b` give no path on which both are false.
        if isinstance(condition, Operation) and condition.name == "ne":
            self.forget(condition)
            return not self._answer(Operation(condition.parts, "eq"))
        return self._answer(condition)

    def _answer(self, condition: Expr) -> bool:
        """Returns the answer of this path. A condition that is tested again gets the same
        answer.
        """
        self.forget(condition)
        if not is_computable(condition) or condition.has_hint:
            condition = self._evaluated(condition)
        if condition not in self.decisions:
            depth = len(self.decisions)
            self.decisions[condition] = (
                self._answers[depth]
                if depth < len(self._answers)
                else self._earlier_decisions.get(condition, True)
            )
            self.decision_locations.append(user_location())
        return self.decisions[condition]

    def _evaluated(self, condition: Expr) -> Expr:
        """Returns a form of the condition that the run can evaluate: the result of a generated step
        in the current loop.

        An inline loop has no steps, so there the condition is only tied to the loop.
        """
        # Reuse the step of an earlier test of this condition, if its scope is still open.
        known, loop = self._tested.get(condition), self.scopes[-1].loop
        if isinstance(known, Output) and any(
            call.node is known.node and call.node.parent is scope.loop
            for scope in self.scopes
            for call in scope.calls
        ):
            return known
        if loop and loop.is_inline:
            # The key None keeps `forget` from dropping the check. `loops` drops it if the loop adds
            # to a list, because computing that list then evaluates the condition.
            self.scopes[-1].unchecked.update(
                {None: Placeholder(condition)} if any(map(can_fail, condition.walk())) else {}
            )
            return Operation((condition, Item(loop, 0)), "within")
        node = self.add("evaluate", "condition", {"value": condition}, schema=BOOL)
        # Stored runs know their steps by ID, so this rule must not change.
        node.is_named_last = is_computable(condition, exact=False)
        self._tested[condition] = Output(node)
        return Output(node)


def view_method(value: Any) -> str:
    """Returns "keys", "values" or "items" if the value is such a view of a dict, and
    otherwise "".
    """
    if isinstance(value, Placeholder):
        return (
            value._expr.function
            if isinstance(value._expr, Invocation) and value._expr.function in _VIEW_METHODS
            else ""
        )
    return next((method for method, cls in _VIEW_METHODS.items() if isinstance(value, cls)), "")


def selected_key(expr: Expr) -> str:
    """The name of the field, or the constant string key, that the expression selects."""
    if not isinstance(expr, Operation) or expr.name not in ("field", "getitem"):
        return ""
    return expr.key or (
        key.value
        if isinstance(key := expr.parts[1], Literal) and isinstance(key.value, str)
        else ""
    )


def current_tracer() -> Tracer | None:
    return cast(Tracer | None, active_tracer.get())
