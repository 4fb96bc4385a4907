"""Starts runs and sends signal events.

Most of this module encodes the arguments of a start as parameters. A caller who has the workflow
function gets its annotations applied. A caller who has only the ID, or text from a command line,
gets the types that the stored definition declares.

Some values, such as a time with a named zone, have a plain form and an exact one. The exact form
goes into a second parameter, which is sent only to versions that read it, and is dropped with a
warning if the caller's role does not allow it.
"""

from __future__ import annotations

import datetime as dt
import inspect
import os
import re
import sys
import uuid
from collections.abc import Mapping, Sequence
from typing import Any

from tutti._compile.fingerprint import FINGERPRINT_PARAM
from tutti._compile.step_options import setting_param
from tutti._http import blobs
from tutti._http.protocol import Api, Operation, api_path
from tutti._values.annotations import schema_of_value
from tutti._values.codec import Codec
from tutti._values.exact import table_name
from tutti._values.params import argument_params, as_literal, literal_param, param_name
from tutti._values.plain import has_two_forms
from tutti._values.schema import FLOAT, STR, list_of
from tutti._values.signature import workflow_schemas
from tutti._workflow import Workflow
from tutti.client._param_text import ParamFile, ParamText, text_param
from tutti.errors import Conflict, EncodingError, InvalidParameter, PermissionDenied

_REQUEST_NAMESPACE = uuid.UUID("5d1c7d0e-6a0b-4f5e-9d55-7475747469aa")


def request_uuid(request_id: str | None) -> str:
    """Any string can be an idempotency key, but the server takes only UUIDs."""
    if request_id is None:
        return str(uuid.uuid4())
    try:
        return str(uuid.UUID(request_id))
    except ValueError:
        return str(uuid.uuid5(_REQUEST_NAMESPACE, request_id))


def kept_steps(keep: Sequence[str]) -> dict[str, Any]:
    """The field `keep` of a restart."""
    if isinstance(keep, str):
        raise TypeError("keep must be a list of step IDs, not a single one")
    return {"keep": list(keep)} if keep else {}


def bind_arguments(
    workflow: Workflow[..., Any] | str, args: tuple[Any, ...], kwargs: dict[str, Any]
) -> dict[str, Any]:
    if isinstance(workflow, str):
        if args:
            raise TypeError("a workflow that is started by its ID takes only keyword arguments")
        return kwargs
    return dict(inspect.signature(workflow.function).bind(*args, **kwargs).arguments)


def _param_for(value: Any, declared_type: str | None) -> dict[str, Any]:
    if declared_type in ("DOUBLE", "DOUBLE_ARRAY"):
        return literal_param(value, FLOAT if declared_type == "DOUBLE" else list_of(FLOAT))
    if declared_type and declared_type.endswith("_ARRAY") and value == []:
        return {"type": declared_type, "value": []}
    if declared_type == "STRING_MAP" and isinstance(value, Mapping):
        return as_literal(
            {
                "type": declared_type,
                "value": {name: setting_param(item, dict)["value"] for name, item in value.items()},
            }
        )
    return setting_param(value, as_literal)


def _is_literal(value: Any, declared_type: str | None) -> bool:
    return declared_type == "STRING" or (
        declared_type == "STRING_ARRAY" and isinstance(value, list) and value != []
    )


def _reads_exact_forms(workflow: Mapping[str, Any]) -> bool:
    """Each version runs with the package that pushed it. Those that write fingerprints also read zones and the state of records."""
    return any(
        FINGERPRINT_PARAM in (step.get("params") or {})
        for entry in workflow["steps"]
        for step in entry.values()
    )


def run_params(
    api: Api,
    workflow: Workflow[..., Any] | str,
    workflow_id: str,
    version: int | str,
    params: Mapping[str, Any],
) -> Operation[dict[str, Any]]:
    """Values are encoded by the function's annotations or, without a function, for the types that the definition declares."""
    schemas = (
        {}
        if isinstance(workflow, str)
        else {
            param_name(name): schema for name, schema in workflow_schemas(workflow.function).items()
        }
    )

    stored: Mapping[str, Any] = {"steps": []}
    if any(
        isinstance(workflow, str)
        or isinstance(value, ParamText)
        or has_two_forms(schemas.get(param_name(name), STR))
        for name, value in params.items()
    ):
        stored = (
            yield from api.call("GET", api_path("workflows", workflow_id, "versions", version))
        )["workflow"]
    declared = stored.get("params") or {}
    encoded: dict[str, Any] = {}
    for argument, value in params.items():
        name = param_name(argument) if param_name(argument) in {*schemas, *declared} else argument
        declared_type = declared.get(name, {}).get("type")
        if isinstance(value, (ParamText, ParamFile)):
            text = (
                (yield from upload_file(api, workflow_id, value))
                if isinstance(value, ParamFile)
                else value
            )
            encoded[name] = text_param(text, declared_type or "")
            continue
        try:
            schema = schemas.get(name) or (
                schema_of_value(value) if _is_literal(value, declared_type) else None
            )
            if schema and _reads_exact_forms(stored):
                # The table of the default must not apply to a value that has the same plain form.
                encoded |= (
                    {table_name(name): {"type": "STRING", "value": ""}}
                    if table_name(name) in declared
                    else {}
                )
                encoded |= argument_params(name, value, schema, as_literal)
            else:
                encoded[name] = (
                    literal_param(value, schema, form=as_literal)
                    if schema
                    else _param_for(value, declared_type)
                )
        except EncodingError as error:
            raise InvalidParameter(
                f"the argument {name}: {error}", reason="invalid_parameter"
            ) from None
    return encoded


def post_with_params(api: Api, path: str, body: dict[str, Any]) -> Operation[Any]:
    """A caller with only the `run` role cannot set the tables of exact forms, but can still send the arguments themselves."""
    try:
        return (yield from api.call("POST", path, body))
    except PermissionDenied:
        params = body["run_params"]
        tables = {table_name(name): name for name in params if table_name(name) in params}
        if not tables:
            raise
    response = yield from api.call(
        "POST",
        path,
        body
        | {"run_params": {name: param for name, param in params.items() if name not in tables}},
    )
    for table, name in tables.items():
        if params[table].get("value") != "":
            print(
                f"tutti: warning: the argument {name} is sent without the names of time zones and the state of models. To keep them, "
                f"the workflow must list {table} in access_control.open_params",
                file=sys.stderr,
            )
    return response


def _start_request(
    api: Api,
    workflow: Workflow[..., Any] | str,
    version: int | str,
    params: Mapping[str, Any],
    request_id: str | None,
    run_time: dt.datetime | None,
    bypass_cache: bool,
    stored_id: str,
) -> Operation[tuple[str, dict[str, Any]]]:
    """Returns the workflow's ID and the body of a start. `stored_id` is that of a trial, or may be empty."""
    workflow_id = stored_id or (workflow if isinstance(workflow, str) else workflow.id)
    encoded = yield from run_params(api, workflow, workflow_id, version, params)
    if run_time is not None:
        encoded["RUN_TS"] = {"type": "LONG", "value": round(run_time.timestamp() * 1000)}
    body = {
        "initiator": {"type": "manual"},
        "request_id": request_uuid(request_id),
        "run_params": encoded,
    }
    return workflow_id, body | ({"bypass_cache": True} if bypass_cache else {})


def start(
    api: Api,
    workflow: Workflow[..., Any] | str,
    version: int | str,
    params: Mapping[str, Any],
    request_id: str | None,
    run_time: dt.datetime | None,
    bypass_cache: bool = False,
    stored_id: str = "",
) -> Operation[tuple[str, int, int]]:
    workflow_id, body = yield from _start_request(
        api, workflow, version, params, request_id, run_time, bypass_cache, stored_id
    )
    path = api_path(
        "workflows",
        workflow_id,
        "versions",
        version,
        "actions",
        "start",
        existing_ids=True,
        validate=True,
    )
    started = yield from post_with_params(api, path, body)
    # What a step of a trial starts runs in another workflow.
    return started["workflow_id"], started["workflow_instance_id"], started["workflow_run_id"]


def start_later(
    api: Api,
    workflow: Workflow[..., Any] | str,
    version: int | str,
    params: Mapping[str, Any],
    request_id: str | None,
    run_time: dt.datetime | None,
    at: dt.datetime | dt.timedelta,
    stored_id: str = "",
) -> Operation[str]:
    workflow_id, body = yield from _start_request(
        api,
        workflow,
        version,
        params,
        request_id,
        run_time,
        bypass_cache=False,
        stored_id=stored_id,
    )
    # The server adds a delay to its own clock.
    start_time = (
        f"{round(at.total_seconds() * 1000)}ms"
        if isinstance(at, dt.timedelta)
        else round(at.timestamp() * 1000)
    )
    segments = ("workflows", workflow_id, "versions", version, "actions", "start-later")
    path = api_path(*segments, validate=True, start_time=start_time)
    return str((yield from post_with_params(api, path, body))["request_id"])


def cancel_delayed_start(api: Api, workflow_id: str, request_id: str) -> Operation[None]:
    path = api_path("workflows", workflow_id, "delayed-starts", request_uuid(request_id))
    yield from api.call("DELETE", path)


def upload_file(api: Api, workflow_id: str, path: str | os.PathLike[str]) -> Operation[str]:
    with open(path, "rb") as file:
        ref = yield from blobs.upload(api, {"workflow_id": workflow_id}, file, "uploads")
    # A caller with only the role `run` may send nothing but plain words.
    name = re.sub(r"[^\w.,:@+\x80-\U0010ffff-]|\.(?=\.)", "_", os.path.basename(path))
    return f"upload:{ref['workflow_id']}/{ref['sha256']}/{name}"


def send_signal(api: Api, name: str, params: Mapping[str, Any]) -> Operation[bool]:
    body = {
        "name": name,
        "params": {
            key: Codec(for_steps=False).encode_plain(value, schema_of_value(value))
            for key, value in params.items()
        },
    }
    try:
        yield from api.call("POST", api_path("signals", strict=True), body)
    except Conflict:
        return False
    return True
