"""How the engine passes the exact form of a value beside its plain form. tutti._values.exact describes the tables."""

from __future__ import annotations

import json
from dataclasses import dataclass

from tutti._trace.expr import Argument, Compound, Expr, Item, Literal, Output, Select
from tutti._trace.graph import Node
from tutti._values.schema import STR


@dataclass(frozen=True)
class TableOf(Compound):
    """The table for a parameter or an output, which is the only part. With `is_untrusted`, it is marked as coming from outside."""

    is_untrusted: bool = False
    type = STR


@dataclass(frozen=True)
class State(Compound):
    """The state of a while loop, from its table and its plain form. A table that is not empty is the first line of the parameter.

    Stored runs have this form, and a restart reads the loops that they have finished."""

    type = STR


def table_literal(table: str) -> Literal:
    return Literal(json.dumps(table), STR, table)


NO_TABLE = table_literal("")


def is_untrusted(expr: Expr) -> bool:
    """Only what a Python step has encoded may contain pickles."""
    return isinstance(expr, Argument) or (
        isinstance(expr, Output) and expr.node.kind in ("job", "worker")
    )


def require_whole_blobs(nodes: list[Node]) -> None:
    """Marks the steps whose results the engine copies to a worker, a subworkflow or a client. Only this package reads shared blobs."""

    def mark(expr: Expr) -> None:
        if isinstance(expr, (Select, State)):
            for part in expr.parts[1:]:
                mark(part)
        elif isinstance(expr, Item) and expr.loop.kind == "foreach":
            mark(expr.loop.args[str(expr.index)])
        elif (
            isinstance(expr, (Item, Output))
            and not (source := expr.loop if isinstance(expr, Item) else expr.node).whole_blobs
        ):
            source.whole_blobs = True
            for step in nodes if source.kind == "while" else ():
                if step is source or (step.kind == "next" and step.parent is source):
                    mark(step.args["state"])

    for node in nodes:
        if node.is_result and node.kind == "evaluate":
            node.whole_blobs = True
        elif node.is_result or node.kind in ("worker", "workflow"):
            for expr in node.args.values():
                mark(expr)
