"""Translates the job form into a workflow and its bundle."""

from __future__ import annotations

import ast
import os
from typing import Any

from jupyter_scheduler.exceptions import SchedulerError

from tutti._project.bundle import Bundle, build_bundle
from tutti._project.layout import find_root
from tutti._project.lock import LOCK_NAME, export_lock
from tutti_jupyter.environments import LOCKED

TAG = "jupyter"
STEP_ID = "notebook"
Form = dict[str, Any]
# jupyter-scheduler neither retries a job nor starts one for each missed time. A notebook has no logical date, so those would be duplicates.
_RETRY = {"errors": 0, "platform": 0, "timeouts": 0}
_CATCHUP = "latest"
_CONCURRENCY = 10
_TYPES = {bool: "BOOLEAN", int: "LONG", float: "DOUBLE", str: "STRING"}


def _typed(value: Any) -> dict[str, Any] | None:
    """None for a value that no parameter type can hold."""
    if type(value) in _TYPES:
        return {"type": _TYPES[type(value)], "value": value.replace("$", "$$") if isinstance(value, str) else value}
    if isinstance(value, dict) and all(isinstance(key, str) for key in value):
        entries = {key: _typed(entry) for key, entry in value.items()}
        return {"type": "MAP", "value": entries} if all(entries.values()) else None
    if isinstance(value, list) and len(types := set(map(type, value)) or {str}) == 1 and (kind := _TYPES.get(types.pop())):
        return {"type": f"{kind}_ARRAY", "value": [item.replace("$", "$$") if kind == "STRING" else item for item in value]}
    return None


def workflow_params(parameters: dict[str, str] | None) -> dict[str, Any]:
    """The form's values are Python literals. Anything else is a string."""
    params = {}
    for name, text in (parameters or {}).items():
        try:
            value = ast.literal_eval(text.strip())
        except (ValueError, SyntaxError, TypeError):
            value = text
        params[name] = _typed(value)
        if params[name] is None:
            raise SchedulerError(f"The parameter {name} must be a number, a boolean, a string, a list of one of these types, or a dict. "
                                 "Put the value in quotes to pass it as a string.")
    return params


def pack(path: str, form: Form) -> Bundle:
    lock = export_lock(find_root(path), None) if form["runtime_environment_name"] == LOCKED else None
    if form["runtime_environment_name"] == LOCKED and lock is None:
        raise SchedulerError("The notebook's project has no uv.lock or pylock.toml. Add one, or choose the other environment.")
    return build_bundle(os.path.dirname(path), [path], {LOCK_NAME: lock} if lock else {}, whole_project=bool(form.get("package_input_folder")))


def definition(workflow_id: str, form: Form) -> dict[str, Any]:
    """`form` also has `bundle`, the SHA-256 of the bundle."""
    notebook = {"input_path": _typed(f"./{form['input_filename']}")}
    step = {"id": STEP_ID, "type": "Notebook", "retry": _RETRY,
            "params": {"notebook": {"type": "MAP", "value": notebook}, "bundle": _typed(f"blob:sha256:{form['bundle']}")}}
    workflow = {"tutti": 1, "id": workflow_id, "name": form["name"], "tags": [{"name": TAG}], "params": workflow_params(form.get("parameters")),
                "steps": [{"step": step}]}
    if form.get("schedule") and form.get("active", True):
        workflow |= {"schedule": form["schedule"], "timezone": form.get("timezone") or "UTC", "catchup": _CATCHUP}
    properties = {"run_strategy": {"rule": "PARALLEL", "workflow_concurrency": _CONCURRENCY}, "step_concurrency": _CONCURRENCY}
    return {"properties": properties, "workflow": workflow, "jupyter": form}
