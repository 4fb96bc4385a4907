"""The arguments and the result of a stored attempt, as Python objects.

The server has them only encoded, so this decodes them as a step would, with the caller's
credentials. That could run code which the workflow's author has chosen: a pickle, a class to
import, or a computed argument. Without `trust`, only operations that select data are evaluated, and
records become dicts.
"""

from __future__ import annotations

import json
from typing import Any

from tutti._api.context import Context, job_context
from tutti._http.blobs import ServerStore
from tutti._runtime.loading import load_function
from tutti._runtime.plan import Evaluator, _Encoded
from tutti._runtime.server import StepServer
from tutti._values.codec import Codec
from tutti._values.exact import EXACT
from tutti._values.handler import decode_arguments
from tutti._values.params import from_param
from tutti._values.schema import Schema
from tutti._values.signature import result_schema
from tutti.client._attempts import Attempt, RunReader, find_attempt
from tutti.client._runs import _without_classes
from tutti.errors import EncodingError, TuttiError, UntrustedValue

_SAFE_OPERATIONS = ("exact", "input", "item", "output", "variable", "field", "select", "collection")


class RunServer(StepServer):
    """Reads what a step would, with the credentials of a client."""

    def __init__(self, run: RunReader) -> None:
        super().__init__()
        self._link = run.connection, run.api
        self._blobs = ServerStore(run.connection, run.api, run.workflow_id, run.instance_id)


class _UntrustedEvaluator(Evaluator):
    """A plan is code of the workflow: it can name any function or class."""

    def _lazy(self, plan: list[Any]) -> Any:
        if plan[0] not in _SAFE_OPERATIONS and plan[:2] != ["operator", "getitem"]:
            raise UntrustedValue(
                "the workflow function computes an argument, which can run arbitrary code. "
                "Pass trust=True if you trust the workflow"
            )
        return super()._lazy(plan)

    def _field(self, plan: list[Any], name: str) -> Any:
        if not isinstance(record := self.evaluate(plan), dict) or name not in record:
            raise UntrustedValue(
                f"an argument is the attribute {name} of an object. Pass trust=True if you trust the workflow"
            )
        return record[name]

    def _read(
        self, table: list[Any] | None, source: str, key: Any, schema_json: Any, *flags: str
    ) -> _Encoded:
        schema = _without_classes(Schema.from_json(schema_json))
        return super()._read(
            table, source, key, schema.to_json(), *(flag for flag in flags if flag != "trusted")
        )


def _python_settings(step: Attempt) -> tuple[dict[str, Any], dict[str, Any]]:
    """The parameter `python` and its plan. Both may be empty."""
    settings = (step.params.get("python") or {}) if step.type == "python" else {}
    return settings, json.loads(settings.get("runner") or "{}")


def load_arguments(run: RunReader, path: str, attempt: int | str, trust: bool) -> dict[str, Any]:
    step = find_attempt(run, path, attempt).with_params()
    if "wait_permit_time" not in step.view["runtime_state"]:
        raise TuttiError(f"step {path} is {step.status}, and its arguments have not been evaluated")
    settings, plan = _python_settings(step)
    if not settings:
        return {
            name: value
            for name, value in step.params.items()
            if step.view["params"][name].get("source") != "OUTPUT_PARAMETER"
        }
    inputs, server = settings.get("args") or {}, RunServer(step.run)
    if not plan:
        return (
            decode_arguments(
                load_function(settings["function"]), inputs, Codec(server), strict=True
            )
            if trust
            else inputs
        )
    context = Context()
    context.params = step.params
    token = job_context.set(context)
    try:
        evaluator = (Evaluator if trust else _UntrustedEvaluator)(inputs, server)
        return {name: evaluator.evaluate(argument) for name, argument in plan["args"].items()}
    finally:
        job_context.reset(token)


def load_result(run: RunReader, path: str, trust: bool) -> Any:
    step = find_attempt(run, path)
    if step.status != "SUCCEEDED":
        raise TuttiError(f"step {path} is {step.status}, so it has no result")
    if step.type in ("foreach", "while") or step.child():
        raise TuttiError(
            f"step {path} has no result of its own; name a step inside it: {path}{'' if step.child() else '[1]'}/STEP"
        )
    response = step.get("outputs")
    if response.get("masked"):
        raise EncodingError(
            f"the result of step {path} contains a secret, which was replaced by ***"
        )
    settings, plan = _python_settings(step)
    if plan:
        schema = Schema.from_json(plan.get("split", plan["returns"]))
    elif step.step_id == "result" and "value_type" in step.params:
        schema = Schema.from_json(json.loads(step.params["value_type"]))
    elif settings and trust:
        schema = result_schema(load_function(settings["function"]))
    else:
        return response["outputs"]
    schema = schema if trust else _without_classes(schema)
    codec, value, table = (
        Codec(RunServer(step.run), trust, keeps_fields=True),
        step.params.get("value"),
        step.params.get(EXACT),
    )
    if "split" in plan:
        return [from_param(item, schema, codec, table) for item in value or ()]
    return from_param(value, schema, codec, table)
