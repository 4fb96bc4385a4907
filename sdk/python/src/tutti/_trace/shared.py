"""What the traces of all paths through a workflow function have in common.

A trace is one call of the function with placeholders, and a *round* traces each path once. One path
can reveal something that matters on all paths, or earlier on the same path, such as a variable that
a loop changes. The trace stores that fact here, usually with `learn`, and `paths` starts another
round. The traces of the first round that learns nothing are the result.
"""

from __future__ import annotations

import functools
import threading
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable
from dataclasses import dataclass, field
from types import CodeType
from typing import Any

from tutti._trace.graph import Node
from tutti._trace.presets import Presets
from tutti._trace.program import Program
from tutti._values.schema import ANY, Schema, common_schema


@dataclass
class Outside:
    """What the function may read at the push, and what `reads` has seen it read."""

    list_pushed: Callable[[], Collection[str]]
    may_freeze: bool  # Whether a read from outside gets a notice, instead of stopping the trace.
    frozen: dict[str, str] = field(default_factory=dict)  # Such reads, by source location.
    # The names of the environment variables that were read, by source location.
    variables: dict[str, set[str]] = field(default_factory=dict)
    # The user's code that has run, with its globals.
    code: dict[CodeType, dict[str, Any]] = field(default_factory=dict)

    @functools.cached_property
    def pushed(self) -> frozenset[str]:
        """The absolute paths of the files that the push packs. Few functions need the listing."""
        return frozenset(self.list_pushed())


@dataclass
class Shared:
    """One path can reveal something that matters on all paths, such as a variable that a loop changes. All paths are then traced again."""

    program: Program
    project_root: str
    outside: Outside
    # Whether a call that several paths reach is a step of its own on each.
    separates_branches: bool = False
    # The node of each call, by the identity that `Tracer.node` gives it.
    nodes: dict[Hashable, Node] = field(default_factory=dict)
    # What each loop changes. `loop_state` describes the tuples.
    changes: dict[Node, set[tuple[Hashable, ...]]] = field(default_factory=lambda: defaultdict(set))
    # The loops whose results are expressions that can fail.
    fallible_loops: set[Node] = field(default_factory=set)
    # The next four fields belong to `loop_variables`. A variable is its function's code and its
    # name. These are the variables that only loops set, and that are read afterwards.
    checked_variables: set[tuple[CodeType, str]] = field(default_factory=set)
    # The checked variables whose value at a read may come from an earlier iteration.
    carried_variables: set[tuple[CodeType, str]] = field(default_factory=set)
    # The loops around the reads of carried variables, each with the variable.
    reading_loops: set[tuple[Node, CodeType, str]] = field(default_factory=set)
    # What the paths through each loop do with these variables: the digest of the value if they only assign it, or else None.
    variable_uses: dict[Node, dict[tuple[CodeType, str], set[str | None]]] = field(
        default_factory=lambda: defaultdict(dict)
    )
    # The `try` statements whose `finally` must become steps. See `cleanups`.
    cleanup_sites: set[Hashable] = field(default_factory=set)
    presets: Presets | None = None
    # Whether the current round has found a new fact.
    has_learned: bool = False
    traces: int = 0
    # Whether `reads` has seen all calls, so that further traces can do without its profile function.
    is_observed: bool = False
    # The source locations that have created a job, as `tutti.shell(...)` does, and those whose job
    # was also called. A job that is never called is an error.
    created_jobs: set[str] = field(default_factory=set)
    called_jobs: set[str] = field(default_factory=set)
    # An ordered set of locations and messages.
    warnings: dict[tuple[str, str], None] = field(default_factory=dict)
    # The threads that existed before tracing, and so were not started by the workflow function.
    threads: set[threading.Thread] = field(default_factory=lambda: set(threading.enumerate()))
    # The types that this round uses, and those that its paths have reported for the next one.
    _types: dict[Hashable, Schema] = field(default_factory=dict)
    _seen_types: dict[Hashable, set[Schema]] = field(default_factory=dict)

    def learn(self, known: set[Any], *facts: Hashable) -> None:
        """Adds the facts to the set `known`, and requests another round if one of them is new."""
        self.has_learned |= not known.issuperset(facts)
        known.update(facts)

    def common_type(self, key: Hashable, schemas: list[Schema]) -> Schema:
        """A type that fits what all paths report for the key."""
        self._seen_types.setdefault(key, set()).update(schemas)
        return self._types.setdefault(key, common_schema(schemas) if schemas else ANY)

    def finish_round(self) -> bool:
        """Returns whether the paths must be traced again."""
        types = self._types | {
            key: common_schema(list(schemas)) for key, schemas in self._seen_types.items()
        }
        has_learned = self.has_learned or types != self._types
        self._types, self._seen_types, self.has_learned = types, {}, False
        return has_learned
