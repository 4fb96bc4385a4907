"""How a step reads a parameter or an output, and the order between steps that follows from it."""

from __future__ import annotations

import graphlib
from collections import defaultdict
from typing import Any

from tutti._compile.names import Names
from tutti._compile.sel import quote, zero
from tutti._trace.computable import Leaf
from tutti._trace.expr import Argument, Builtin, Item, Output
from tutti._trace.graph import Node
from tutti._values.plain import EXACT, has_two_forms
from tutti.errors import DefinitionError

GATE_PARAM = "condition"
SIGNALED_PARAM = "started_by_signal"


class OrderConflict(DefinitionError):
    """Two branches make the same calls in different orders."""


def _own_level_code(output: Output) -> str:
    node = output.node
    if node.kind == "workflow":
        return f"params.getFromSubworkflow({quote(node.id)}, 'result', '{EXACT if has_two_forms(node.schema) else 'value'}')"
    if node.kind == "while":
        return f"params.getFromWhile({quote(node.id)}, {quote(node.item_names[0])})"
    return f"params.getFromStep({quote(node.id)}, {quote(output.name)})"


def _argument_code(argument: Argument) -> str:
    code = f"params[{quote(argument.name)}]"
    if not argument.signal:
        return code
    # Only steps can read a signal event. A date may arrive as the integer 20260131.
    prefix = "" if argument.schema.kind == "int" else "'' + "
    return f"({SIGNALED_PARAM} ? {prefix}params.getFromSignal({quote(argument.signal)}, {quote(argument.name)}) : {code})"


def needs_json(leaf: Leaf) -> bool:
    """Whether the type of the parameter is unknown: a list becomes a string if it is stored as a blob, and jobs report what they like."""
    return isinstance(leaf, Output) and (leaf.schema.is_array or (leaf.node.kind == "job" and not leaf.schema.is_scalar))


class Reads:
    def __init__(self, params: Names) -> None:
        self.loop_inputs: dict[Node, dict[str, Any]] = defaultdict(dict)  # Values that a loop step passes to its iterations.
        self._params = params
        self._passed: dict[tuple[Node, Output, bool], str] = {}
        self._upstream: dict[Node, set[Node]] = defaultdict(set)

    def code(self, leaf: Leaf, reader: Node, as_json: bool = False, guarded: bool = False) -> str:
        """With `guarded`, the code is also valid if the step that produces the value did not run."""
        if isinstance(leaf, Builtin):
            return leaf.code
        if isinstance(leaf, Argument):
            return _argument_code(leaf)
        if isinstance(leaf, Item):
            return f"params[{quote(leaf.loop.item_names[leaf.index])}]"
        node = leaf.node
        self.order(node, reader)
        if node.parent is not reader.parent:
            return f"params[{quote(self._pass_into(reader.loops[len(node.loops)], leaf, as_json))}]"
        code = f"Util.toJson({_own_level_code(leaf)})" if as_json else _own_level_code(leaf)
        if not guarded or node.condition is None or node.condition == reader.condition:
            return code
        ran, otherwise = f"params.getFromStep({quote(node.gate_id)}, '{GATE_PARAM}')", zero("STRING" if as_json else leaf.schema.param_type)
        return f"if ({ran}) {{ return {code}; }} return {otherwise};" if otherwise.startswith("new") else f"({ran} ? {code} : {otherwise})"

    def _pass_into(self, loop: Node, output: Output, as_json: bool) -> str:
        key = (loop, output, as_json)
        if key not in self._passed:
            name = self._passed[key] = self._params.claim(f"{output.node.id}_{output.name}".replace("-", "_"))
            self.loop_inputs[loop][name] = {"type": "STRING" if as_json else output.schema.param_type,
                                            "expression": self.code(output, loop, as_json, guarded=True)}
        return self._passed[key]

    def order(self, first: Node, then: Node) -> None:
        """If the steps are in different loops, the loops are ordered instead."""
        for one, other in zip([*first.loops, first], [*then.loops, then], strict=False):
            if one is not other:
                self._upstream[other].add(one)
                return

    def direct_upstream(self, nodes: list[Node]) -> dict[Node, list[Node]]:
        """For each step, the steps that it waits for, without those that another of them already waits for."""
        try:
            ordered = list(graphlib.TopologicalSorter({node: self._upstream[node] for node in nodes}).static_order())
        except graphlib.CycleError as error:
            raise OrderConflict("the order of these calls differs between branches. Give each call its own ID with .named()",
                                error.args[1][0].location) from None
        indirect: dict[Node, set[Node]] = {}
        for node in ordered:
            indirect[node] = {step for direct in self._upstream[node] for step in self._upstream[direct] | indirect[direct]}
        return {node: sorted(self._upstream[node] - indirect[node], key=lambda step: step.id) for node in nodes}
