"""Evaluates the plan of a step's arguments, which tutti._compile.plan writes. A plan is a list that starts with its operation."""

from __future__ import annotations

import json
import operator
from typing import Any, NamedTuple

from tutti._api.context import current
from tutti._runtime.context import RUN_PARAM
from tutti._runtime.server import StepServer
from tutti._values.codec import TAG, Codec, build_record
from tutti._values.params import param_to_tree
from tutti._values.schema import Schema
from tutti.errors import EncodingError

_USABLE_ITERATIONS = ("SUCCEEDED", "COMPLETED_WITH_ERROR")


def identity(value: Any) -> Any:
    """The function of the steps that only evaluate their argument."""
    return value


class _Encoded(NamedTuple):
    """A value that is not decoded yet, so that selecting one field downloads no blobs of the others."""

    tree: Any
    schema: Schema
    codec: Codec


class _NoOutput(Exception):
    """The step failed or was skipped in this iteration."""


class Evaluator:
    def __init__(self, inputs: dict[str, Any], server: StepServer) -> None:
        self._inputs = inputs
        self._server = server
        self._iterations: dict[str, dict[str, Any]] = {}  # The current iteration of each loop that is being gathered.

    def evaluate(self, plan: list[Any]) -> Any:
        value = self._lazy(plan)
        return value.codec.decode(value.tree, value.schema) if isinstance(value, _Encoded) else value

    def _lazy(self, plan: list[Any]) -> Any:
        operation, *operands = plan
        if operation in ("input", "item", "output"):
            return self._read(operation, *operands)
        if operation == "field":
            return self._field(*operands)
        if operation == "select":
            return self._lazy(operands[1] if self.evaluate(operands[0]) else operands[2])
        values = [item for part in operands[1] for item in (self._gather(*part[1:]) if part[0] == "gather" else [self.evaluate(part)])]
        if operation == "operator":
            return values[0] is None if operands[0] == "is_none" else getattr(operator, operands[0])(*values)
        if operation == "record":
            schema = Schema.from_json(operands[0])
            return build_record(schema, dict(zip(schema.names, values, strict=True)), validate=False)
        return dict(values) if operands[0] == "dict" else tuple(values) if operands[0] == "tuple" else values

    def _read(self, source: str, key: Any, schema_json: Any, *flags: str) -> _Encoded:
        if source == "input":
            raw = json.loads(self._inputs[key]) if "json" in flags else self._inputs[key]
        elif source == "item":
            raw = self._iterations[key[0]]["loop_params"][key[1]]
        else:
            raw = self._output(*key)
        schema, codec = Schema.from_json(schema_json), Codec(self._server, trust="trusted" in flags)
        return _Encoded(param_to_tree(raw, schema, codec), schema, codec)

    def _output(self, loop: str, step_id: str, name: str) -> Any:
        step = self._iterations[loop]["steps"].get(step_id, {})
        if step.get("status") != "SUCCEEDED":
            raise _NoOutput
        if name in step.get("masked", ()):
            raise EncodingError(f"the output {name} of step {step_id} contains a secret, which was replaced by ***")
        if name not in step["outputs"]:
            raise EncodingError(f"step {step_id} did not report the output {name}")
        return step["outputs"][name]

    def _field(self, plan: list[Any], name: str) -> Any:
        base = self._lazy(plan)
        if isinstance(base, _Encoded):
            if base.codec.trust and name in base.schema.fields and TAG not in base.tree and name in base.tree:
                return _Encoded(base.tree[name], base.schema.fields[name], base.codec)
            base = base.codec.decode(base.tree, base.schema)
        return base[name] if isinstance(base, dict) else getattr(base, name)

    def _gather(self, source: dict[str, Any], body: list[Any]) -> list[Any]:
        if source["inside"]:
            run = [self._iterations[source["inside"]][name] for name in ("workflow_id", "workflow_instance_id", "workflow_run_id")]
        else:
            run = current().params[RUN_PARAM].split("/")
        items: list[Any] = []
        loop = source["loop"]
        enclosing = self._iterations.get(loop, {})
        for iteration in self._server.iterations(run, loop, source["steps"], source["outputs"]):
            if iteration["status"] in _USABLE_ITERATIONS:
                self._iterations[loop] = iteration
                try:
                    items += self.evaluate(body)
                except _NoOutput:
                    continue
        self._iterations[loop] = enclosing
        return items
