"""Writes the arguments of a Python step as a plan, which tutti._runtime.plan evaluates.

The engine cannot evaluate Python expressions, so the step does that itself before it calls its
function. A plan is the expression as nested JSON lists, each of which starts with its kind. For
`load(len(rows))` it is about:

    ["call", "builtins:len", ["collection", "tuple", [["input", "n", SCHEMA, "trusted"]]], KWARGS]

Each leaf is an *input*: a parameter of the step, which the engine fills from a constant, an
argument or an upstream output. The results of a loop are not inputs, because they can be too many
for a parameter. A `gather` names the loop, and the step fetches them from the server.

A parameter holds the plain form of a value, which loses some Python types. `exact` combines it with
a *table* that restores them. An *inline* loop calls no steps, so the plan itself runs it, with
`map`. Only a *trusted* input may contain pickles.

Plans are stored in definitions, and a later release must still evaluate them.
runtime/views/values/step_values.cpp reads them too, to show the arguments of a step.
"""

from __future__ import annotations

import contextlib
import json
from typing import Any

from tutti._compile.forms import is_untrusted
from tutti._compile.limits import KEY_PREFIX
from tutti._compile.lower import constant_value, is_constant
from tutti._compile.names import Names
from tutti._compile.reads import Reads, needs_json, table_source
from tutti._trace.computable import Leaf
from tutti._trace.expr import (
    Argument,
    Builtin,
    BundledList,
    Collection,
    Expr,
    Gather,
    Invocation,
    Item,
    Known,
    Operation,
    Output,
    Pickled,
    Select,
    Splice,
)
from tutti._trace.graph import Node
from tutti._trace.heap import objects_in
from tutti._values.codec import Codec, to_text
from tutti._values.exact import EXACT
from tutti._values.params import escaped, native_problem, tree_to_param
from tutti._values.plain import has_records
from tutti._values.schema import ANY, FLOAT, INT, Schema, optional
from tutti._values.trees import REAL, TAG
from tutti.errors import EncodingError


def gathered_steps(nodes: list[Node]) -> dict[Node, set[Node]]:
    """For each loop, the steps whose results go into any of its lists."""
    steps: dict[Node, set[Node]] = {}
    for gather in (
        part
        for node in nodes
        for expr in node.args.values()
        for part in expr.walk()
        if isinstance(part, Gather)
    ):
        outputs = {
            part.node
            for part in gather.walk()
            if isinstance(part, Output) and part.node.parent is gather.loop
        }
        steps.setdefault(gather.loop, set()).update(outputs)
    return steps


def _inputs(value: Expr | Node) -> list[Any]:
    """The arguments of a step, or the steps and loops that an expression reads."""
    if isinstance(value, Node):
        return list(value.args.values())
    return [
        part.node if isinstance(part, Output) else part.loop
        for part in value.walk()
        if isinstance(part, (Gather, Item, Output))
    ]


def _mark_zipped_results(args: Expr, plan: list[Any]) -> None:
    """Marks the results of a loop that `zip` pairs with another list, so that the run can detect a
    gap in them.

    An operator's skip leaves an iteration out of the results of its loop, but not out of the lists
    that they are paired with.
    """
    if not isinstance(args, Collection) or plan[0] != "collection":
        return
    for items, items_plan in zip(args.parts, plan[2], strict=True):
        if isinstance(items, Collection) and items_plan[0] == "collection":
            for part, part_plan in zip(items.parts, items_plan[2], strict=True):
                # With `fill_failed`, a missing result becomes None. A gap is also harmless if all
                # arguments of `zip` derive from this same loop.
                can_have_gap = part_plan[0] == "gather" and "fill" not in part_plan[1]
                if (
                    can_have_gap
                    and isinstance(part, Gather)
                    and not all(part.loop in objects_in(other, _inputs) for other in args.parts)
                ):
                    part_plan[1]["zipped"] = True


def _is_loop_state(leaf: Leaf) -> bool:
    if isinstance(leaf, Item):
        return leaf.loop.kind == "while"
    return isinstance(leaf, Output) and leaf.node.kind == "while"


def _with_any_numbers(schema: Schema) -> Schema:
    if schema in (INT, FLOAT):
        return ANY
    return schema._replace(args=tuple(map(_with_any_numbers, schema.args)))


class PlanWriter:
    """Writes the plan of one step, and collects the parameters that it reads in `inputs`.

    The argument `name` of the methods is the preferred name for a new input.
    """

    def __init__(self, node: Node, reads: Reads, gathered: dict[Node, set[Node]]) -> None:
        self.inputs: dict[str, Any] = {}
        self.ignored_inputs: list[str] = []
        self.gathers = False
        self.names: set[str] = set()  # The classes and functions that it needs.
        self.files: dict[str, bytes] = {}  # For the bundle.
        self._gathered = gathered
        self._codec = Codec(keeps_types=True, allows_any_fields=True)
        # The number of each inline loop, by which a "variable" refers to the item of its "map".
        self._variables: dict[Node, int] = {}
        self._node = node
        self._reads = reads
        self._names = Names()
        # The input that already holds a value, or the table of a value.
        self._named: dict[Expr, str] = {}
        self._tables: dict[Expr, str] = {}
        # For each loop that is being gathered, the steps and outputs to fetch.
        self._columns: dict[Node, tuple[set[str], set[str]]] = {}

    def write_arguments(self, ignored: list[str]) -> dict[str, Any]:
        """Returns the plan of each argument. `ignored` are those outside the cache key.

        The arguments outside the cache key come last, so that an input which another argument
        shares stays in the key.
        """
        args = {
            name: expr for name, expr in self._node.args.items() if not name.startswith(KEY_PREFIX)
        }
        keyed = {name: self.write(expr, name) for name, expr in args.items() if name not in ignored}
        count = len(self.inputs)
        plans = {name: keyed.get(name) or self.write(expr, name) for name, expr in args.items()}
        self.ignored_inputs = list(self.inputs)[count:]
        return plans

    def write(self, expr: Expr, name: str) -> list[Any]:
        if isinstance(expr, Known):
            return self._known(expr, name)
        if is_constant(expr):
            return self._constant(expr, name)
        if isinstance(expr, Item) and expr.loop.is_inline:
            return ["variable", self._variables[expr.loop]]
        if isinstance(expr, (Argument, Builtin, Item, Output)):
            value = self._leaf(expr, name)
            return ["exact", value, self._table(expr, name)] if table_source(expr) else value
        if isinstance(expr, Gather) and expr.loop.is_inline:
            return [
                "map",
                self._variables.setdefault(expr.loop, len(self._variables)),
                *(self.write(part, name) for part in expr.parts),
            ]
        if isinstance(expr, Gather):
            return self._gather(expr, name)
        if isinstance(expr, Operation) and expr.name == "within":
            return self.write(expr.parts[0], name)
        if isinstance(expr, BundledList):
            self.names |= expr.names
            self.files[path := f".tutti/items/{expr.digest}"] = expr.data
            return ["bundled", path]
        assert isinstance(expr, (Collection, Invocation, Operation, Pickled, Select, Splice))
        parts = [self.write(part, name) for part in expr.parts]
        if isinstance(expr, Splice):
            return ["splice", *parts]
        if isinstance(expr, Invocation):
            if expr.function in ("builtins:zip", "itertools:zip_longest"):
                _mark_zipped_results(expr.parts[0], parts[0])
            return ["call", expr.function, *parts]
        if isinstance(expr, Pickled):
            self.names.update(expr.names)
            return ["pickle", expr.data, parts]
        if isinstance(expr, Operation):
            return (
                ["field", parts[0], expr.key]
                if expr.name == "field"
                else ["operator", expr.name, parts]
            )
        if isinstance(expr, Select):
            return ["select", *parts]
        return (
            ["record", expr.record.to_json(), parts]
            if expr.record
            else ["collection", expr.kind, parts]
        )

    def _constant(self, expr: Expr, name: str) -> list[Any]:
        """Returns the plan of a constant, which becomes an input."""
        value, schema = constant_value(expr), expr.schema
        # Only this step reads the constant, so a number needs no annotated form beside its real
        # one. Both would make a long list of records too large for the definition.
        if REAL in to_text(self._codec.encode(value, schema)):
            # A tag would stand for a value that the annotation must convert, such as a Decimal.
            with contextlib.suppress(EncodingError):
                if TAG not in to_text(
                    self._codec.encode(value, loose := _with_any_numbers(schema))
                ):
                    schema = loose
        # If the engine's own type cannot hold the value, the optional type makes it a JSON string.
        if native_problem(tree := self._codec.encode(value, schema), schema):
            schema = optional(schema)
        name = self._names.claim(name)
        self.inputs[name] = escaped(tree_to_param(tree, schema, self._codec, inline=True))
        return ["input", name, schema.to_json(), "trusted"]

    def _known(self, expr: Known, name: str) -> list[Any]:
        """Like `_constant`, for an argument of a dynamic call, which can be large enough for a
        blob.
        """
        try:
            tree = expr.codec.encode(expr.value, schema := expr.schema)
        except (EncodingError, RecursionError):
            # For example, a field of a record does not match its annotation.
            tree = expr.codec.encode(expr.value, schema := Schema("pickle"))
        schema = optional(schema) if native_problem(tree, schema) else schema
        name, param = self._names.claim(name), tree_to_param(tree, schema, expr.codec, inline=False)
        self.inputs[name] = escaped(param)
        return ["input", name, schema.to_json(), "trusted"]

    def _leaf(self, leaf: Leaf, name: str) -> list[Any]:
        """Returns the plan of an argument of the workflow, an item or an output.

        Inside a `gather`, the items and outputs of its loop come from the fetched iteration.
        Anything else becomes an input.
        """
        schema, flags = leaf.schema.to_json(), ["trusted"] if not is_untrusted(leaf) else []
        # The engine copies the state of a loop from the result of a step, so its reader converts it.
        if _is_loop_state(leaf) and has_records(leaf.schema):
            flags.append("converted")
        if isinstance(leaf, Item) and leaf.loop in self._columns:
            return ["item", [leaf.loop.id, leaf.loop.item_names[leaf.index]], schema, *flags]
        if isinstance(leaf, Output) and leaf.node.parent and leaf.node.parent in self._columns:
            steps, outputs = self._columns[leaf.node.parent]
            steps.add(leaf.node.id)
            outputs.add(leaf.name)
            return ["output", [leaf.node.parent.id, leaf.node.id, leaf.name], schema, *flags]
        as_json = needs_json(leaf)
        if leaf not in self._named:
            self._named[leaf] = self._names.claim(name)
            self.inputs[self._named[leaf]] = {
                "type": "STRING" if as_json else leaf.schema.param_type,
                "expression": self._reads.code(leaf, self._node, as_json, guarded=True),
            }
        return ["input", self._named[leaf], schema, *flags, *(["json"] if as_json else [])]

    def _table(self, leaf: Leaf, name: str) -> list[Any]:
        """Returns where the step finds the table of a leaf: in a fetched iteration, or in
        an input.
        """
        source = table_source(leaf)
        if (
            isinstance(source, Output)
            and source.node.parent
            and source.node.parent in self._columns
        ):
            steps, outputs = self._columns[source.node.parent]
            steps.add(source.node.id)
            outputs.add(EXACT)
            return ["output", source.node.parent.id, source.node.id]
        if leaf not in self._tables:
            self._tables[leaf] = self._names.claim(f"{EXACT}_{name}")
            self.inputs[self._tables[leaf]] = {
                "type": "STRING",
                "expression": self._reads.table_code(leaf, self._node, guarded=True),
            }
        return ["input", self._tables[leaf]]

    def _gather(self, expr: Gather, name: str) -> list[Any]:
        """Returns the plan that fetches the iterations of a loop, and evaluates a body for each."""
        loop = expr.loop
        self.gathers = True
        self._reads.order(loop, self._node)
        # Writing the body fills `steps` and `outputs`. The body can gather the same loop again, so
        # save the sets of an enclosing gather.
        enclosing = self._columns.get(loop)
        steps, outputs = self._columns[loop] = (set[str](), set[str]())
        body = self.write(expr.parts[0], name)
        del self._columns[loop]
        self._columns |= {loop: enclosing} if enclosing else {}
        parent = loop.parent.id if loop.parent and loop.parent in self._columns else None
        # Require the steps of all the loop's lists, so that all of them omit the same iterations.
        required = sorted(step.id for step in self._gathered[loop])
        source = {
            "loop": loop.id,
            "inside": parent,
            "steps": sorted({*steps, *required}),
            "outputs": sorted(outputs),
        }
        return [
            "gather",
            source
            | ({"fill": True} if loop.options.get("fill_failed") else {"required": required}),
            body,
        ]


def plan_text(plan: dict[str, Any]) -> str:
    return json.dumps(plan, separators=(",", ":"))
