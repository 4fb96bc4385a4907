"""Rewrites a graph so that the engine can evaluate every parameter. Where it cannot, a Python step
is inserted that does.

*Lowering* comes after tracing, which allows any Python expression as an argument. A Python step can
evaluate all of them in its own process, in code that is called the *runner* (see `plan`). A loop, a
subworkflow, a worker or a shell step gets its parameters from the engine, whose language has few
operations and cannot read blobs. For these, an argument stays as it is if it is a constant or if
the engine can compute or copy it. Otherwise `_insert` adds a generated step with the same
condition, and the argument becomes its output:

- `evaluate` computes an expression in Python.
- `split` turns a list into the items of a `foreach`.
- `value` is a NoOp that holds a value where a reader can reach it.

A parameter holds the *plain form* of a value, which loses some Python types. A *table* beside it
restores the exact form (see `tutti._values.exact`), so several methods return both. A value from
outside the run is not trusted to contain pickles, and must not become trusted by being copied
(`keeps_trust`).

A `Gather` is the list of the results of a loop's iterations. A type is *native* if the engine has
it too, and a value of any other type travels as JSON text. A *hint* is a return annotation that the
real result may violate. A generated step with `is_named_last` does not change the IDs of the others.
"""

from __future__ import annotations

import inspect
import json
from typing import Any

from tutti._compile.forms import (
    NO_TABLE,
    State,
    TableOf,
    is_untrusted,
    require_whole_blobs,
    table_literal,
)
from tutti._compile.limits import key_arguments
from tutti._compile.names import item_name
from tutti._compile.reads import may_be_nan
from tutti._trace.capture import capture, literal
from tutti._trace.computable import as_leaf, is_computable
from tutti._trace.expr import (
    Builtin,
    Collection,
    Compound,
    Expr,
    Gather,
    Item,
    Known,
    Literal,
    Output,
    Pickled,
    Position,
    Select,
    Splice,
)
from tutti._trace.graph import REMOTE_OPTIONS, Kind, Node
from tutti._values.codec import Codec, build_record, to_text
from tutti._values.exact import EXACT, LOOP_TABLE_CHARS_MAX, table_name
from tutti._values.hints import matches
from tutti._values.items import split
from tutti._values.params import in_both_forms, literal_forms, param_name, tree_to_param
from tutti._values.plain import has_two_forms
from tutti._values.schema import ANY, BOOL, FLOAT, NONE, STR, Schema, list_of
from tutti._values.signature import argument_schemas, workflow_schemas
from tutti.errors import DefinitionError, EncodingError


def is_constant(expr: Expr) -> bool:
    return all(isinstance(part, (Literal, Collection)) for part in expr.walk())


def constant_value(expr: Expr) -> Any:
    if isinstance(expr, Literal):
        return expr.value
    assert isinstance(expr, Collection)
    values = [constant_value(part) for part in expr.parts]
    if expr.record:
        return build_record(
            expr.record, dict(zip(expr.record.names, values, strict=True)), validate=False
        )
    return (
        dict(values) if expr.kind == "dict" else tuple(values) if expr.kind == "tuple" else values
    )


def _param_literal(raw: Any, value: Any, schema: Schema) -> Literal:
    """`raw` is the value as the engine holds it: in its native type, or as JSON text."""
    return (
        Literal(to_text(raw), schema, value)
        if schema.is_native
        else Literal(json.dumps(raw), STR, raw)
    )


def _job_literal(value: Any, schema: Schema) -> Literal:
    """Returns a constant for a step that is not Python, which gets only the plain form."""
    codec = Codec(for_steps=False)
    return _param_literal(
        tree_to_param(codec.encode_plain(value, schema), schema, codec, inline=True)["value"],
        value,
        schema,
    )


class _Lowering:
    def __init__(self, nodes: list[Node], arguments: list[str]) -> None:
        self._pending = nodes
        self._workflow_arguments = arguments
        self._nodes: list[Node] = []
        # The generated steps by what they compute and where, so that equal ones are shared.
        self._inserted: dict[Any, Node] = {}

    def run(self) -> list[Node]:
        for node in self._pending:
            try:
                # The keys of the step's concurrency limits become further parameters.
                keys = node.limit_keys = key_arguments(node, self._workflow_arguments)
                node.args = self._arguments(node) | {
                    name: self._job_param(expr, node) for name, expr in keys.items()
                }
            except EncodingError as error:
                raise DefinitionError(
                    f"cannot pass a value to {node.name or 'the loop'}: {error}", node.location
                ) from None
            self._nodes.append(node)
        require_whole_blobs(self._nodes)
        return self._nodes

    def _arguments(self, node: Node) -> dict[str, Expr]:
        """Returns the lowered arguments of the node, by the rules for its kind."""
        args = node.args
        if node.kind == "python" and node.options.get("cache"):
            return {name: self._for_cached_step(expr, node) for name, expr in args.items()}
        if node.kind in ("python", "evaluate"):
            return {name: self._for_runner(expr, node) for name, expr in args.items()}
        if node.kind == "foreach":
            return {name: self._items(expr, node, int(name)) for name, expr in args.items()}
        if node.kind in ("while", "next"):
            loop = node if node.kind == "while" else node.parent
            assert loop
            # A while loop has one parameter for its state, so `State` packs the table into it too.
            state, table = self._param(args["state"], node, loop.schema, keeps_trust=True)
            is_plain = not has_two_forms(loop.schema) or (
                isinstance(state, Literal) and table == NO_TABLE
            )
            return {
                "state": state if is_plain else State((table, state)),
                "done": self._param(args["done"], node, BOOL)[0],
            }
        if node.kind == "value":
            return self._result(node)
        if node.kind in ("workflow", "worker"):
            schemas = (workflow_schemas if node.kind == "workflow" else argument_schemas)(
                node.target.function
            )
            if unnamed := args.keys() - schemas.keys():
                raise DefinitionError(
                    f"a workflow or worker cannot take *{min(unnamed)}; declare each argument",
                    node.location,
                )
            args = self._with_defaults(node, schemas) if node.kind == "worker" else args
            return {
                key: param
                for name, expr in args.items()
                for key, param in self._argument(name, expr, node, schemas[name]).items()
            }
        return {name: self._job_param(expr, node) for name, expr in args.items()}

    def _with_defaults(self, worker: Node, schemas: dict[str, Schema]) -> dict[str, Expr]:
        """Returns a worker's arguments, with explicit defaults where it would otherwise inherit a
        parameter of its workflow or loops.
        """
        items = (
            item_name(loop, index, self._pending)
            for loop in worker.loops
            if loop.kind == "foreach"
            for index in range(len(loop.items))
        )
        args, inherited = dict(worker.args), {*self._workflow_arguments, *items}
        for name, parameter in inspect.signature(worker.target.function).parameters.items():
            if name in inherited and name not in args and parameter.default is not parameter.empty:
                args[name] = capture(parameter.default)
            if (
                parameter.default is None
                and name in args
                and args[name].schema == NONE
                and schemas[name].kind not in ("optional", "none")
            ):
                if name in inherited:
                    raise EncodingError(
                        f"the argument {name} can be None only with an annotation such as `str | None`"
                    )
                del args[name]
        return args

    def _argument(self, name: str, expr: Expr, node: Node, schema: Schema) -> dict[str, Expr]:
        """Returns the parameters for one argument of a subworkflow or worker: its value, and its
        table if it needs one.
        """
        # A worker takes an argument without an annotation in its plain form, like a job.
        if node.kind == "worker" and schema == ANY:
            return {name: self._job_param(expr, node)}
        param, table = self._param(expr, node, schema)
        # If the argument's default has a table, pass an empty one. Otherwise the default's table
        # would apply to a value that merely has the same plain form.
        default = inspect.signature(node.target.function).parameters[name].default
        hides_default = (
            node.kind == "workflow"
            and default is not inspect.Parameter.empty
            and literal_forms(default, schema, False)[1]
        )
        name = param_name(name) if node.kind == "workflow" else name
        return (
            {name: param, table_name(name): table}
            if table != NO_TABLE or hides_default
            else {name: param}
        )

    def _result(self, node: Node) -> dict[str, Expr]:
        """Lowers the step that holds the workflow's result. It stays a NoOp if the value is a
        constant of the right type, or if the engine can copy it. Otherwise it becomes a Python
        step.
        """
        value = node.args["value"]
        # A workflow whose code runs only in workers or images must not need Python on the nodes.
        has_python = any(
            other.kind == "python" and not other.options.keys() & REMOTE_OPTIONS
            for other in self._nodes
        )
        allows_nan = (
            has_python
            and node.schema == FLOAT
            and any(may_be_nan(as_leaf(part) or part) for part in value.walk())
        )
        # The real value may not have its annotated type, so the engine cannot be relied on to copy
        # it into a typed parameter. An output that is copied as a string is safe.
        may_differ = value.has_hint and not (
            isinstance(value, Output) and node.schema.param_type == "STRING"
        )
        is_copied = not (node.schema.is_array or allows_nan or may_differ) and self._is_passed_on(
            value, node.schema, keeps_trust=True
        )
        if (
            (not node.is_hint or matches(constant_value(value), node.schema))
            if is_constant(value)
            else is_copied
        ):
            param, table = self._param(value, node, node.schema, keeps_trust=True)
            return {"value": param} if table == NO_TABLE else {"value": param, EXACT: table}
        # Unlike a NoOp, a Python step can store a large result as a blob, and return NaN.
        node.kind = "evaluate"
        return {"value": self._for_runner(value, node)}

    def _insert(self, kind: Kind, name: str, expr: Expr, schema: Schema, beside: Node) -> Output:
        """Adds a step that computes `expr` whenever `beside` runs, and returns its output.

        The step has the loop, the condition and the upstream steps of `beside`.
        """
        key = (kind, expr, schema, beside.parent, beside.condition, beside.cleans_up)
        if key not in self._inserted:
            node = Node(
                kind,
                name,
                beside.parent,
                beside.location,
                schema,
                condition=beside.condition,
                after=set(beside.after),
            )
            node.is_named_last = (
                kind == "evaluate"
                and name != "collect"
                and is_computable(expr, exact=False)
                and expr.schema == schema
            )
            node.args = {"value": expr if kind == "value" else self._for_runner(expr, node)}
            node.is_hint = expr.has_hint and (kind == "value" or name == "collect")
            node.args |= (
                {EXACT: TableOf((expr,))}
                if kind == "value" and (has_two_forms(schema) or node.is_hint)
                else {}
            )
            self._inserted[key] = node
            self._nodes.append(node)
        return Output(self._inserted[key])

    def _for_runner(self, expr: Expr, node: Node, gathering: tuple[Node, ...] = ()) -> Expr:
        """Lowers an argument of a Python step.

        The runner can read outputs only from the loops beside its step, and from the loops inside
        those. Anything else goes through an inserted step. `gathering` has the loops whose Gather
        the recursion is inside.
        """

        def is_outer(part: Expr) -> bool:
            return (
                isinstance(part, Gather)
                and not part.loop.is_inline
                and part.loop.parent not in (node.parent, *gathering)
            )

        # `loop_index` is that of the innermost loop. The index of an outer loop is therefore held
        # in a step of that loop's body.
        if isinstance(expr, Position) and expr.loop is not node.parent:
            held = self._insert(
                "value", "position", expr, expr.schema, node.loops[len(expr.loop.loops) + 1]
            )
            held.node.is_named_last = True
            return held
        if isinstance(expr, Gather):
            if is_outer(expr):
                return Splice(
                    (self._from_outer_loop(Collection((expr,), "list"), node, expr.loop),)
                )
            return expr.map(lambda body: self._for_runner(body, node, (*gathering, expr.loop)))
        if isinstance(expr, Collection) and not expr.record:
            # If the whole collection consists of outer results and constants, one step can collect
            # it.
            loops = [
                part.loop for part in expr.parts if isinstance(part, Gather) and is_outer(part)
            ]
            if (
                loops
                and all(is_outer(part) or is_constant(part) for part in expr.parts)
                and len({(loop.parent, loop.condition) for loop in loops}) == 1
            ):
                return self._from_outer_loop(expr, node, loops[0])
        if isinstance(expr, Compound):
            return expr.map(lambda part: self._for_runner(part, node, gathering))
        if (
            isinstance(expr, Output)
            and expr.node.parent in gathering
            and expr.node.kind in ("workflow", "while")
        ):
            # A Gather fetches plain outputs of steps. The result of a subworkflow or a while loop
            # is not one, so a NoOp in the iteration copies it.
            return self._insert("value", f"{expr.node.name}_result", expr, expr.schema, expr.node)
        return expr

    def _for_cached_step(self, expr: Expr, node: Node) -> Expr:
        """Lowers an argument of a cached Python step.

        The server makes the key of the step's parameters, so the results of a loop must be among
        them.
        """
        lowered = self._for_runner(expr, node)
        if any(isinstance(part, Gather) and not part.loop.is_inline for part in lowered.walk()):
            return self._insert("evaluate", "collect", expr, expr.schema, node)
        return lowered

    def _from_outer_loop(self, expr: Collection, node: Node, loop: Node) -> Expr:
        """Returns the output of a step that collects the results of `loop`, for a reader inside a
        later loop. That step is at the level of `loop`, so it runs once instead of in each
        iteration.
        """
        consumer = next(step for step in [*node.loops, node] if step.parent is loop.parent)
        return self._insert(
            "evaluate", "collect", expr, expr.schema, consumer if loop.condition is None else loop
        )

    def _is_passed_on(self, expr: Expr, schema: Schema, keeps_trust: bool) -> bool:
        """Whether the engine can copy the value without understanding it."""
        if isinstance(expr, Select):
            return not schema.is_array and all(
                is_constant(part) or self._is_passed_on(part, schema, keeps_trust)
                for part in expr.parts[1:]
            )
        if expr.schema != schema:
            return False
        if schema.is_native:  # The output for a field of a record has no table.
            return is_computable(expr) and not (has_two_forms(schema) and as_leaf(expr) != expr)
        is_job_output = isinstance(expr, Output) and expr.node.kind == "job"
        return (
            as_leaf(expr) is not None
            and not is_job_output
            and not (keeps_trust and is_untrusted(expr))
        )

    def _param(
        self, expr: Expr, node: Node, schema: Schema, keeps_trust: bool = False
    ) -> tuple[Expr, Expr]:
        """Lowers a value that the engine passes on. Returns expressions for its plain form and its
        table.

        With `keeps_trust`, readers trust the result, so a step must first decode a value from
        outside.
        """
        # `Known` is a real value from a dynamic workflow.
        if isinstance(expr, Known):
            param, table = in_both_forms(
                expr.codec.encode(expr.value, schema), schema, expr.codec, inline=schema.is_native
            )
            return _param_literal(param["value"], expr.value, schema), table_literal(table)
        if is_constant(expr):
            raw, table = literal_forms(
                value := constant_value(expr), schema, keeps_trust, keeps_types=True
            )
            return _param_literal(raw, value, schema), table_literal(table)
        if not self._is_passed_on(expr, schema, keeps_trust):
            expr = self._insert("evaluate", f"{node.name}_input", expr, schema, node)
        if isinstance(expr, Select):
            params, tables = zip(
                *(self._param(part, node, schema, keeps_trust) for part in expr.parts[1:]),
                strict=True,
            )
            return Select((expr.parts[0], *params)), NO_TABLE if set(tables) == {
                NO_TABLE
            } else Select((expr.parts[0], *tables))
        is_plain = isinstance(expr, Builtin) or (
            isinstance(expr, Output) and expr.node.kind == "job"
        )
        is_plain |= not (has_two_forms(schema) or (node.is_result and expr.has_hint))
        return expr, NO_TABLE if is_plain else TableOf((expr,), keeps_trust and is_untrusted(expr))

    def _job_param(self, expr: Expr, node: Node) -> Expr:
        """Lowers a parameter of a step that does not run Python, and so gets only the plain form."""
        if isinstance(expr, Collection) and expr.kind == "dict":
            pairs = [pair.parts for pair in expr.parts if isinstance(pair, Collection)]
            if len(pairs) == len(expr.parts) and all(
                isinstance(key, Literal) and key.schema == STR for key, _ in pairs
            ):
                return Collection(
                    tuple(
                        Collection((key, self._job_param(item, node)), "tuple")
                        for key, item in pairs
                    ),
                    "dict",
                )
        schema = expr.schema
        if isinstance(expr, Pickled) and schema.kind == "pickle":
            raise EncodingError(
                "only a Python step can take an instance of this class. Pass plain data, such as a dict or a dataclass"
            )
        if schema.kind in ("tuple", "vartuple") and len(set(schema.args)) == 1:
            schema = list_of(schema.args[0])
        if is_constant(expr):
            value = constant_value(expr)
            if schema.kind in ("path", "enum"):
                return self._job_param(
                    literal(Codec(for_steps=False).encode_plain(value, schema)), node
                )
            return _job_literal(value, list_of(STR) if value == [] else schema)
        if is_computable(expr) and isinstance(expr, Select) and has_two_forms(schema):
            return Select(
                (expr.parts[0], *(self._job_param(part, node) for part in expr.parts[1:]))
            )
        if is_computable(expr):
            return expr
        inserted = self._insert("evaluate", f"{node.name}_input", expr, schema, node)
        inserted.node.inline = inserted.node.as_text = True
        return inserted

    def _reads_exact_items(self, loop: Node, index: int) -> bool:
        """Whether a step needs the exact Python form of the loop's items, and so needs
        their table.
        """
        # Other step types read a scalar item as it is, and any other through a step that converts it.
        readers = (
            node
            for node in self._pending
            if node.kind not in ("job", "wait_for", "announce") or not loop.items[index].is_scalar
        )
        parts = (part for node in readers for expr in node.args.values() for part in expr.walk())
        return has_two_forms(loop.items[index]) and any(
            isinstance(part, Item) and part == Item(loop, index) for part in parts
        )

    def _items(self, expr: Expr, loop: Node, index: int) -> Expr:
        """Lowers one list of a `foreach`, and notes in `loop.item_tables` where its exact forms
        are.
        """
        item = loop.items[index]
        if (
            isinstance(expr, Literal)
            and isinstance(expr.value, range)
            and expr.value.step > 0
            and len(expr.value) > 0
        ):
            return expr
        # The engine's arrays hold only scalars, so any other item is a JSON string.
        array = list_of(item if item.is_scalar else STR)
        needs_table = self._reads_exact_items(loop, index)
        if is_constant(expr):
            codec = Codec(allows_any_fields=True)
            values, table = split(constant_value(expr), item, codec, needs_table)
            if len(table) <= LOOP_TABLE_CHARS_MAX:
                loop.item_conversion = loop.item_conversion or codec.conversion
                loop.item_tables[index] = table_literal(table)
                return Literal(to_text(values), array, values)
        elif item.is_scalar and expr.schema == array and is_computable(expr) and not needs_table:
            return expr
        inserted = self._insert("split", "items", expr, array, loop)
        inserted.node.items = [item]
        inserted.node.is_named_last = is_constant(expr) or (
            item.is_scalar and expr.schema == array and is_computable(expr)
        )
        loop.item_tables[index] = inserted if has_two_forms(item) else NO_TABLE
        return inserted


def lower(nodes: list[Node], arguments: list[str]) -> list[Node]:
    return _Lowering(nodes, arguments).run()
