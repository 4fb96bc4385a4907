"""Rewrites a graph so that the engine can evaluate every parameter. Where it cannot, a Python step is inserted that does."""

from __future__ import annotations

import json
from typing import Any

from tutti._trace.capture import literal
from tutti._trace.computable import as_leaf, is_computable
from tutti._trace.expr import Argument, Builtin, Collection, Compound, Expr, Gather, Literal, Output, Pickled, Select, Splice
from tutti._trace.graph import Kind, Node
from tutti._values.codec import Codec, build_record, to_text
from tutti._values.params import native_problem
from tutti._values.plain import EXACT, has_two_forms
from tutti._values.schema import ANY, BOOL, DATETIME, STR, Schema, list_of
from tutti._values.signature import argument_schemas
from tutti.errors import DefinitionError, EncodingError


def is_constant(expr: Expr) -> bool:
    return all(isinstance(part, (Literal, Collection)) for part in expr.walk())


def constant_value(expr: Expr) -> Any:
    if isinstance(expr, Literal):
        return expr.value
    assert isinstance(expr, Collection)
    values = [constant_value(part) for part in expr.parts]
    if expr.record:
        return build_record(expr.record, dict(zip(expr.record.names, values, strict=True)), validate=False)
    return dict(values) if expr.kind == "dict" else tuple(values) if expr.kind == "tuple" else values


def _param_literal(value: Any, schema: Schema, exact: bool = True) -> Literal:
    """The value as the engine holds it: in its native type, or as JSON text."""
    tree = Codec(exact=exact).encode(value, schema)
    if problem := native_problem(tree, schema):
        raise EncodingError(problem)
    return Literal(to_text(tree), schema, value) if schema.is_native else Literal(json.dumps(to_text(tree)), STR, to_text(tree))


def _is_untrusted(expr: Expr) -> bool:
    return isinstance(expr, Argument) or (isinstance(expr, Output) and expr.node.kind in ("job", "worker"))


class _Lowering:
    def __init__(self, nodes: list[Node]) -> None:
        self._pending = nodes
        self._nodes: list[Node] = []
        self._inserted: dict[Any, Node] = {}

    def run(self) -> list[Node]:
        for node in self._pending:
            try:
                node.args = self._arguments(node)
            except EncodingError as error:
                raise DefinitionError(f"cannot pass a value to {node.name or 'the loop'}: {error}", node.location) from None
            self._nodes.append(node)
        return self._nodes

    def _arguments(self, node: Node) -> dict[str, Expr]:
        args = node.args
        if node.kind in ("python", "evaluate"):
            return {name: self._for_runner(expr, node) for name, expr in args.items()}
        if node.kind == "foreach":
            return {name: self._items(expr, node, node.items[int(name)]) for name, expr in args.items()}
        if node.kind in ("while", "next"):
            loop = node if node.kind == "while" else node.parent
            assert loop
            return {"state": self._param(args["state"], node, loop.schema, keeps_trust=True), "done": self._param(args["done"], node, BOOL)}
        if node.kind == "value":
            return self._result(node)
        if node.kind in ("workflow", "worker"):
            schemas = argument_schemas(node.target.function)
            if unnamed := args.keys() - schemas.keys():
                raise DefinitionError(f"a workflow or worker cannot take *{min(unnamed)}; declare each argument", node.location)
            if node.kind == "worker":
                return {key: param for name, expr in args.items() for key, param in self._worker_params(name, expr, node, schemas[name]).items()}
            return {name: self._param(expr, node, schemas[name]) for name, expr in args.items()}
        return {name: self._job_param(expr, node) for name, expr in args.items()}

    def _worker_params(self, name: str, expr: Expr, node: Node, schema: Schema) -> dict[str, Expr]:
        """A worker may have an earlier version of this package, which understands only the plain form."""
        if schema == ANY:  # It takes an argument without an annotation as it is, like any other step type.
            return {name: self._job_param(expr, node)}
        if has_two_forms(schema) and is_constant(expr):
            plain, exact = (_param_literal(constant_value(expr), schema, exact) for exact in (False, True))
            return {name: plain} if plain.text == exact.text else {name: plain, f"{EXACT}_{name}": exact}
        is_plain = isinstance(expr, Builtin) or (isinstance(expr, Output) and _is_untrusted(expr))
        # Without Python steps, the nodes need not have Python.
        if is_plain or not has_two_forms(schema) or all(other.kind != "python" for other in self._pending):
            return {name: self._param(expr, node, schema)}
        converted = self._insert("evaluate", f"{node.name}_plain", expr, schema, node, both_forms=True)
        return {name: converted, f"{EXACT}_{name}": Output(converted.node, EXACT)}

    def _result(self, node: Node) -> dict[str, Expr]:
        value = node.args["value"]
        node.both_forms = has_two_forms(node.schema)
        if is_constant(value):
            forms = {"value": False, EXACT: True} if node.both_forms else {"value": True}
            return {name: _param_literal(constant_value(value), node.schema, exact) for name, exact in forms.items()}
        if not node.both_forms and not node.schema.is_array and self._is_passed_on(value, node.schema, keeps_trust=True):
            return {"value": self._param(value, node, node.schema, keeps_trust=True)}
        # Unlike a NoOp, a Python step can store a large result as a blob, and convert it to its plain form.
        node.kind = "evaluate"
        return {"value": self._for_runner(value, node)}

    def _insert(self, kind: Kind, name: str, expr: Expr, schema: Schema, beside: Node, both_forms: bool = False) -> Output:
        """Adds a step that runs whenever `beside` does."""
        key = (kind, expr, schema, beside.parent, beside.condition, both_forms)
        if key not in self._inserted:
            node = Node(kind, name, beside.parent, beside.location, schema, condition=beside.condition, after=set(beside.after))
            node.both_forms = both_forms
            node.is_named_last = kind == "evaluate" and name != "collect" and is_computable(expr, exact=False) and expr.schema == schema
            node.args = {"value": expr if kind == "value" else self._for_runner(expr, node)}
            self._inserted[key] = node
            self._nodes.append(node)
        return Output(self._inserted[key])

    def _for_runner(self, expr: Expr, node: Node, gathering: tuple[Node, ...] = ()) -> Expr:
        """The runner reads outputs from the loops beside its step, and from the loops inside those."""

        def is_outer(part: Expr) -> bool:
            return isinstance(part, Gather) and not part.loop.is_inline and part.loop.parent not in (node.parent, *gathering)

        if isinstance(expr, Gather):
            if is_outer(expr):
                return Splice((self._from_outer_loop(Collection((expr,), "list"), node, expr.loop),))
            return expr.map(lambda body: self._for_runner(body, node, (*gathering, expr.loop)))
        if isinstance(expr, Collection) and not expr.record:
            loops = [part.loop for part in expr.parts if isinstance(part, Gather) and is_outer(part)]
            if loops and all(is_outer(part) or is_constant(part) for part in expr.parts) \
                    and len({(loop.parent, loop.condition) for loop in loops}) == 1:
                return self._from_outer_loop(expr, node, loops[0])
        if isinstance(expr, Compound):
            return expr.map(lambda part: self._for_runner(part, node, gathering))
        if isinstance(expr, Output) and expr.node.parent in gathering and expr.node.kind in ("workflow", "while"):
            return self._insert("value", f"{expr.node.name}_result", expr, expr.schema, expr.node)
        return expr

    def _from_outer_loop(self, expr: Collection, node: Node, loop: Node) -> Expr:
        """Results of a loop that are used inside a later loop are collected once, instead of in each iteration."""
        consumer = next(step for step in [*node.loops, node] if step.parent is loop.parent)
        return self._insert("evaluate", "collect", expr, expr.schema, consumer if loop.condition is None else loop)

    def _is_passed_on(self, expr: Expr, schema: Schema, keeps_trust: bool) -> bool:
        """Whether the engine can copy the value without understanding it."""
        if isinstance(expr, Select):
            return not schema.is_array and all(is_constant(part) or self._is_passed_on(part, schema, keeps_trust) for part in expr.parts[1:])
        if expr.schema != schema:
            return False
        if schema.is_native:
            return is_computable(expr)
        is_job_output = isinstance(expr, Output) and expr.node.kind == "job"
        return as_leaf(expr) is not None and not is_job_output and not (keeps_trust and _is_untrusted(expr))

    def _param(self, expr: Expr, node: Node, schema: Schema, keeps_trust: bool = False) -> Expr:
        """With `keeps_trust`, readers trust the parameter, so a step must first decode and encode what came from outside."""
        if is_constant(expr):
            return _param_literal(constant_value(expr), schema)
        if not self._is_passed_on(expr, schema, keeps_trust):
            return self._insert("evaluate", f"{node.name}_input", expr, schema, node)
        if isinstance(expr, Select):
            return Select((expr.parts[0], *(self._param(part, node, schema, keeps_trust) for part in expr.parts[1:])))
        return expr

    def _job_param(self, expr: Expr, node: Node) -> Expr:
        if isinstance(expr, Collection) and expr.kind == "dict":
            pairs = [pair.parts for pair in expr.parts if isinstance(pair, Collection)]
            if len(pairs) == len(expr.parts) and all(isinstance(key, Literal) and key.schema == STR for key, _ in pairs):
                return Collection(tuple(Collection((key, self._job_param(item, node)), "tuple") for key, item in pairs), "dict")
        schema = expr.schema
        if isinstance(expr, Pickled) and schema.kind == "pickle":
            raise EncodingError("only a Python step can take an instance of this class. Pass plain data, such as a dict or a dataclass")
        if schema.kind in ("tuple", "vartuple") and len(set(schema.args)) == 1:
            schema = list_of(schema.args[0])
        if is_constant(expr):
            value = constant_value(expr)
            if schema.kind in ("path", "enum"):
                return self._job_param(literal(Codec().encode(value, schema)), node)
            return _param_literal(value, list_of(STR) if value == [] else schema, exact=False)
        if is_computable(expr) and schema != list_of(DATETIME):  # Only Python can remove the names of time zones from a list.
            return expr
        inserted = self._insert("evaluate", f"{node.name}_input", expr, schema, node)
        inserted.node.inline = inserted.node.as_text = True
        return inserted

    def _items(self, expr: Expr, loop: Node, item: Schema) -> Expr:
        if isinstance(expr, Literal) and isinstance(expr.value, range) and expr.value.step > 0 and len(expr.value) > 0:
            return expr
        array = list_of(item if item.is_scalar else STR)
        if is_constant(expr):
            values = [json.loads(_param_literal(value, item).text) for value in constant_value(expr)]
            return Literal(to_text(values), array, values)
        if item.is_scalar and expr.schema == array and is_computable(expr):
            return expr
        inserted = self._insert("split", "items", expr, array, loop)
        inserted.node.items = [item]
        return inserted


def lower(nodes: list[Node]) -> list[Node]:
    return _Lowering(nodes).run()
