"""The steps of a traced workflow.

A `Node` is one step of the definition, and three stages fill it in. The tracer creates it with its
kind, target and options. `merge` adds the arguments, the condition and the upstream steps.
`tutti._compile` adds the ID and the form in which the result is stored.

The graph is a flat list: a step in the body of a loop has that loop as its `parent`. Nodes compare
by identity, and expressions by value.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Literal

from tutti._values.schema import ANY, NONE, Schema

# `evaluate` and `split` are Python steps of this package, for expressions that the engine cannot evaluate. `value` is a NoOp that holds a
# value, and `next` is the NoOp that sets the state of a while loop. tutti._trace.cleanups describes `marker`.
Kind = Literal[
    "python",
    "evaluate",
    "split",
    "worker",
    "job",
    "workflow",
    "foreach",
    "while",
    "next",
    "value",
    "wait_for",
    "announce",
    "marker",
]
# Reading the result of such a step must not need Python on the other nodes.
REMOTE_OPTIONS = frozenset({"image", "kubernetes", "labels"})
CALL_KINDS = ("python", "worker", "job", "workflow")


@dataclass(frozen=True)
class Expr:
    """A value that is known only when the workflow runs. Equal expressions have equal values. tutti._trace.expr has the subclasses."""

    @property
    def schema(self) -> Schema:
        return getattr(self, "type", ANY)

    @property
    def has_hint(self) -> bool:
        """Whether `schema` depends on an annotation that may be wrong."""
        return any(
            (node := getattr(part, "node", None)) and node.is_hint and node.schema != ANY
            for part in self.walk()
        )

    def walk(self) -> Iterator[Expr]:
        yield self

    def loops(self) -> frozenset[Node]:
        """The loops in whose iterations the expression has a value."""
        return frozenset()


@dataclass(eq=False)
class Node:
    """One step. All paths through the workflow function share the node of a call."""

    kind: Kind
    name: str
    parent: Node | None = None  # The loop around the step.
    location: str = ""
    schema: Schema = NONE  # Of the result.
    target: Any = None  # The function, job, workflow or signal name.
    options: dict[str, Any] = field(default_factory=dict)
    items: list[Schema] = field(default_factory=list)  # Of a loop's parameters.
    is_result: bool = False  # The step that holds the result of the workflow.
    is_hint: bool = False  # The result may differ from `schema`. See tutti._values.hints.
    hook_for: Node | None = None  # The step that this one is a hook of.
    # What a Python step runs: the function of `target`, or a frozen copy of it.
    function: Any = None
    is_inline: bool = False  # A loop that calls no steps. It is no step itself: whatever reads its results computes them.
    has_effects: bool = False  # A loop with a call that later calls wait for.
    is_named_last: bool = False  # A generated step that gets its ID after the others, so that theirs do not depend on it.
    # The first markers of the `try` statements whose bodies have the step.
    inside: frozenset[Node] = frozenset()
    cleans_up: frozenset[Node] = frozenset()  # The same for their `finally` parts.
    # The settings of the step that runs the function of a dynamic workflow.
    driver: dict[str, Any] | None = None
    reread: dict[str, str] = field(default_factory=dict)  # See tutti._trace.rereads.
    # In a plain call, it would continue a seeded sequence of random numbers.
    follows_seed: bool = False
    # About state of the push that a Python step misses. It adds them to its run.
    warnings: set[str] = field(default_factory=set)

    # Set when the paths are merged.
    args: dict[str, Expr] = field(default_factory=dict)
    condition: Expr | None = None  # None if the step runs whenever its parent does.
    after: set[Node] = field(default_factory=set)

    # Set by the compiler.
    item_conversion: str = ""  # How an annotation changes a constant item of a loop.
    id: str = ""
    gate_id: str = ""
    item_names: list[str] = field(default_factory=list)
    # Of a foreach: where the exact forms of its items are.
    item_tables: dict[int, Expr] = field(default_factory=dict)
    # The keys of its limits by their parameters, as they were traced.
    limit_keys: dict[str, Expr] = field(default_factory=dict)
    inline: bool = False  # The engine reads the result, so it must not become a blob.
    # The result leaves the run or goes to a worker, so its parts must not share blobs.
    whole_blobs: bool = False
    # A step that is not Python reads the result, so a string must not be quoted.
    as_text: bool = False

    @property
    def loops(self) -> list[Node]:
        """The loops around the step, outermost first."""
        return [*self.parent.loops, self.parent] if self.parent else []

    @property
    def has_rule(self) -> bool:
        """Whether the step can run although an upstream step has not succeeded."""
        return "trigger_rule" in self.options or "teardown_of" in self.options

    def __repr__(self) -> str:
        return f"<{self.kind} {self.id or self.name}>"
