"""How a step reads a parameter or an output, and the order between steps that follows from it.

`Reads.code` returns the engine's expression for a *leaf*, which is an argument of the workflow, the
item of a loop or the output of a step, such as `params.getFromStep('extract', 'value')`. Each read
of an output also records an edge, so a step cannot read a result without waiting for it.
`direct_upstream` finally drops the edges that others imply.

A step can read only the outputs of its own level. For a reader inside a loop, the value is passed
in as a parameter of the loop step (`loop_inputs`), and the edge goes to that loop. A read of a
conditional step can be *guarded*: it gives a dummy value if the step did not run, because the
engine evaluates all inputs of a plan, also those of the branch that is not taken.

A parameter holds the *plain form* of a value, which loses some Python types. A *table* is a second
string that restores them (see `tutti._values.exact`), and `table_code` reads it.
"""

from __future__ import annotations

import graphlib
from collections import defaultdict
from typing import Any

from tutti._compile.forms import NO_TABLE
from tutti._compile.names import Names
from tutti._compile.sel import quote, zero
from tutti._trace.computable import Leaf
from tutti._trace.expr import Argument, Builtin, Expr, Item, Literal, Output, Position
from tutti._trace.graph import Node
from tutti._values.exact import EXACT, table_name
from tutti._values.params import param_name
from tutti._values.plain import has_two_forms
from tutti._values.schema import FLOAT, STR
from tutti.errors import DefinitionError

GATE_PARAM = "condition"
SIGNALED_PARAM = "started_by_signal"


class OrderConflict(DefinitionError):
    """Two branches make the same calls in different orders."""


def state_code(table: str, plain: str) -> str:
    """Returns the code that packs the state of a while loop: its table, a line break, and its plain
    form.

    Line breaks in the plain form are replaced, so that a value from outside cannot forge a table.
    """
    return f"({table} == '' ? '' : {table} + '\\n') + {plain}.replace('\\n', ' ')"


def _state_part(state: str, loop: Node, is_table: bool) -> str:
    """Returns the code that takes the table or the plain form out of what `state_code` has
    packed.
    """
    if not has_two_forms(loop.schema):
        return state
    start = f"{state}.lastIndexOf('\\n') + 1"
    return f"{state}.substring(0, {start}).trim()" if is_table else f"{state}.substring({start})"


def _own_level_code(output: Output) -> str:
    """Returns the code that reads an output of a step in the same loop body, or at the same top
    level.

    A table is read with a default, because it exists only where it is needed.
    """
    node, is_table = output.node, output.name == EXACT
    if node.kind == "while":
        return _state_part(
            f"params.getFromWhile({quote(node.id)}, {quote(node.item_names[0])})", node, is_table
        )
    function, step = (
        ("getFromSubworkflow", f"{quote(node.id)}, 'result'")
        if node.kind == "workflow"
        else ("getFromStep", quote(node.id))
    )
    return (
        f"params.{function}OrDefault({step}, '{EXACT}', '')"
        if is_table
        else f"params.{function}({step}, {quote(output.name)})"
    )


def table_source(leaf: Leaf) -> Literal | Leaf | None:
    """What holds the table for a value: a constant, an output, or else the value's own argument or loop. None if its plain form is exact."""
    if isinstance(leaf, (Builtin, Position)) or not (
        has_two_forms(leaf.schema) or (isinstance(leaf, Output) and leaf.has_hint)
    ):
        return None
    source = (
        leaf.loop.item_tables.get(leaf.index, NO_TABLE)
        if isinstance(leaf, Item) and leaf.loop.kind == "foreach"
        else leaf
    )
    if isinstance(source, Output):
        return None if source.node.kind == "job" else Output(source.node, EXACT, STR)
    assert isinstance(source, (Literal, Argument, Item))
    return None if source == NO_TABLE else source


def _argument_code(argument: Argument) -> str:
    code = f"params[{quote(param_name(argument.name))}]"
    if not argument.signal:
        return code
    # Only steps can read a signal event. A date may arrive as the integer 20260131.
    prefix = "" if argument.schema.kind == "int" else "'' + "
    return f"({SIGNALED_PARAM} ? {prefix}params.getFromSignal({quote(argument.signal)}, {quote(argument.name)}) : {code})"


def may_be_nan(expr: Expr) -> bool:
    """Python reports a float that is not finite as a string."""
    return (
        isinstance(expr, Output)
        and expr.schema == FLOAT
        and expr.node.kind in ("python", "evaluate", "workflow", "worker")
    )


def needs_json(leaf: Leaf) -> bool:
    """Whether the leaf must be read as JSON text, because its type in the engine is uncertain.

    For example, a list becomes a string if it is stored as a blob, and a job can report any type.
    """
    return isinstance(leaf, Output) and (
        leaf.schema.is_array
        or may_be_nan(leaf)
        or (leaf.node.kind == "job" and not leaf.schema.is_scalar)
        or (leaf.has_hint and leaf.schema.param_type != "STRING")
    )


class Reads:
    def __init__(self, params: Names) -> None:
        # Values that a loop step passes to its iterations.
        self.loop_inputs: dict[Node, dict[str, Any]] = defaultdict(dict)
        self._params = params
        self._passed: dict[tuple[Node, Output, bool], str] = {}
        self._upstream: dict[Node, set[Node]] = defaultdict(set)

    def code(self, leaf: Leaf, reader: Node, as_json: bool = False, guarded: bool = False) -> str:
        """With `guarded`, the code is also valid if the step that produces the value did not run."""
        if isinstance(leaf, Builtin):
            return leaf.code
        if isinstance(leaf, Argument):
            return _argument_code(leaf)
        if isinstance(leaf, Position):
            return "loop_index"
        if isinstance(leaf, Item):
            code = f"params[{quote(leaf.loop.item_names[leaf.index])}]"
            return (
                _state_part(code, leaf.loop, is_table=False) if leaf.loop.kind == "while" else code
            )
        node = leaf.node
        self.order(node, reader)
        if node.parent is not reader.parent:
            # The reader is in a deeper loop. The outermost loop around it that is not also around
            # the source reads the output, and passes it in.
            return f"params[{quote(self._pass_into(reader.loops[len(node.loops)], leaf, as_json))}]"
        code = f"Util.toJson({_own_level_code(leaf)})" if as_json else _own_level_code(leaf)
        if not guarded or node.condition is None or node.condition == reader.condition:
            return code
        ran, otherwise = (
            f"params.getFromStep({quote(node.gate_id)}, '{GATE_PARAM}')",
            zero("STRING" if as_json else leaf.schema.param_type),
        )
        return (
            f"if ({ran}) {{ return {code}; }} return {otherwise};"
            if otherwise.startswith("new")
            else f"({ran} ? {code} : {otherwise})"
        )

    def table_code(self, leaf: Leaf, reader: Node, guarded: bool = False) -> str:
        source = table_source(leaf)
        if source is None or isinstance(source, Literal):
            return quote(source.value if source else "")
        if isinstance(source, Argument):
            name = quote(table_name(param_name(source.name)))
            return f"(params.containsKey({name}) ? params[{name}] : '')"
        if isinstance(source, Item):
            return _state_part(
                f"params[{quote(source.loop.item_names[0])}]", source.loop, is_table=True
            )
        return self.code(source, reader, guarded=guarded)

    def _pass_into(self, loop: Node, output: Output, as_json: bool) -> str:
        """Adds the output to the parameters of the loop step, once, and returns its name there."""
        key = (loop, output, as_json)
        if key not in self._passed:
            name = self._passed[key] = self._params.claim(
                f"{output.node.id}_{output.name}".replace("-", "_")
            )
            self.loop_inputs[loop][name] = {
                "type": "STRING" if as_json else output.schema.param_type,
                "expression": self.code(output, loop, as_json, guarded=True),
            }
        return self._passed[key]

    def order(self, first: Node, then: Node) -> None:
        """Makes `then` wait for `first`. Edges exist only within one level, so a step inside a loop
        is represented by the loop at the level where the two differ.
        """
        for one, other in zip([*first.loops, first], [*then.loops, then], strict=False):
            if one is not other:
                self._upstream[other].add(one)
                return

    def direct_upstream(self, nodes: list[Node]) -> dict[Node, list[Node]]:
        """Returns the steps that each step waits for, without the edges that others imply.

        With a -> b -> c, the edge a -> c is dropped. It stays if b or c has a trigger rule: b may
        then run although a has failed, and the rule of c counts its direct edges.
        """
        try:
            ordered = list(
                graphlib.TopologicalSorter(
                    {node: self._upstream[node] for node in nodes}
                ).static_order()
            )
        except graphlib.CycleError as error:
            raise OrderConflict(
                "the order of these calls differs between branches. Give each call its own ID with .named()",
                error.args[1][0].location,
            ) from None
        indirect: dict[Node, set[Node]] = {}
        for node in ordered:
            indirect[node] = {
                step
                for direct in self._upstream[node]
                if not (node.has_rule or direct.has_rule)
                for step in self._upstream[direct] | indirect[direct]
            }
        return {
            node: sorted(self._upstream[node] - indirect[node], key=lambda step: step.id)
            for node in nodes
        }
