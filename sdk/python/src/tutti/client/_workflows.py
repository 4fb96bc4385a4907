"""Starts runs and sends signal events."""

from __future__ import annotations

import datetime as dt
import inspect
import uuid
from collections.abc import Mapping
from typing import Any

from tutti._api.workflow import Workflow
from tutti._compile.fingerprint import FINGERPRINT_PARAM
from tutti._compile.step_options import setting_param
from tutti._http.protocol import Api, Operation, api_path
from tutti._values.annotations import schema_of_value
from tutti._values.codec import Codec
from tutti._values.params import literal_param
from tutti._values.schema import FLOAT, list_of
from tutti._values.signature import argument_schemas
from tutti.errors import Conflict, EncodingError, InvalidParameter

_REQUEST_NAMESPACE = uuid.UUID("5d1c7d0e-6a0b-4f5e-9d55-7475747469aa")


def request_uuid(request_id: str | None) -> str:
    """Any string can be an idempotency key, but the server takes only UUIDs."""
    if request_id is None:
        return str(uuid.uuid4())
    try:
        return str(uuid.UUID(request_id))
    except ValueError:
        return str(uuid.uuid5(_REQUEST_NAMESPACE, request_id))


def bind_arguments(workflow: Workflow[..., Any] | str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> dict[str, Any]:
    if isinstance(workflow, str):
        if args:
            raise TypeError("a workflow that is started by its ID takes only keyword arguments")
        return kwargs
    return dict(inspect.signature(workflow.function).bind(*args, **kwargs).arguments)


def _param_for(value: Any, declared_type: str | None, exact: bool) -> dict[str, Any]:
    if declared_type in ("DOUBLE", "DOUBLE_ARRAY"):
        return literal_param(value, FLOAT if declared_type == "DOUBLE" else list_of(FLOAT))
    if declared_type and declared_type.endswith("_ARRAY") and value == []:
        return {"type": declared_type, "value": []}
    if declared_type == "STRING_MAP" and isinstance(value, Mapping):
        return {"type": declared_type, "value": {name: param["value"] for name, param in setting_param(value)["value"].items()}}
    is_literal = declared_type == "STRING" or (declared_type == "STRING_ARRAY" and isinstance(value, list))
    return literal_param(value, schema_of_value(value), exact) if is_literal else setting_param(value)


def _reads_exact_forms(workflow: Mapping[str, Any]) -> bool:
    """Each version runs with the package that pushed it. Those that write fingerprints also read zones and the state of records."""
    return any(FINGERPRINT_PARAM in (step.get("params") or {}) for entry in workflow["steps"] for step in entry.values())


def run_params(api: Api, workflow: Workflow[..., Any] | str, version: int | str, params: Mapping[str, Any]) -> Operation[dict[str, Any]]:
    """Values are encoded by the function's annotations or, without a function, for the types that the definition declares."""
    schemas = {} if isinstance(workflow, str) else argument_schemas(workflow.function)

    def encode(declared: Mapping[str, Any], exact: bool) -> dict[str, Any]:
        encoded = {}
        for name, value in params.items():
            try:
                encoded[name] = (literal_param(value, schemas[name], exact) if name in schemas else
                                 _param_for(value, declared.get(name, {}).get("type"), exact))
            except EncodingError as error:
                raise InvalidParameter(f"the argument {name}: {error}", reason="invalid_parameter") from None
        return encoded

    if not (isinstance(workflow, str) and params) and (plain := encode({}, exact=False)) == encode({}, exact=True):
        return plain
    workflow_id = workflow if isinstance(workflow, str) else workflow.id
    stored = (yield from api.call("GET", api_path("workflows", workflow_id, "versions", version)))["workflow"]
    return encode(stored.get("params") or {}, _reads_exact_forms(stored))


def start(api: Api, workflow: Workflow[..., Any] | str, version: int | str, params: Mapping[str, Any], request_id: str | None,
          run_time: dt.datetime | None) -> Operation[tuple[str, int, int]]:
    workflow_id = workflow if isinstance(workflow, str) else workflow.id
    encoded = yield from run_params(api, workflow, version, params)
    if run_time is not None:
        encoded["RUN_TS"] = {"type": "LONG", "value": round(run_time.timestamp() * 1000)}
    body = {"initiator": {"type": "manual"}, "request_id": request_uuid(request_id), "run_params": encoded}
    path = api_path("workflows", workflow_id, "versions", version, "actions", "start", existing_ids=True, validate=True)
    started = yield from api.call("POST", path, body)
    return workflow_id, started["workflow_instance_id"], started["workflow_run_id"]


def send_signal(api: Api, name: str, params: Mapping[str, Any]) -> Operation[bool]:
    body = {"name": name, "params": {key: Codec(exact=False).encode(value, schema_of_value(value)) for key, value in params.items()}}
    try:
        yield from api.call("POST", api_path("signals", strict=True), body)
    except Conflict:
        return False
    return True
