"""Translates the job form into a workflow and its bundle.

The workflow has one Notebook step, and the form's parameters and schedule. The form itself is
stored with the version under `jupyter`, from where `scheduler.py` reads it to describe a job.
"""

from __future__ import annotations

import ast
import contextlib
import json
import os
from typing import Any

from jupyter_scheduler.exceptions import SchedulerError

from tutti._project.bundle import Bundle, build_bundle
from tutti._project.file_selection import Modules, select_files
from tutti._project.layout import ProjectFiles, find_root
from tutti._project.lock import LOCK_NAME, export_lock
from tutti._project.tracking import Tracking
from tutti._values.params import as_literal
from tutti_jupyter.environments import LOCKED

TAG = "jupyter"
STEP_ID = "notebook"
Form = dict[str, Any]
# jupyter-scheduler neither retries a job nor starts one for each missed time. A notebook has no logical date, so those would be duplicates.
_RETRY = {"errors": 0, "platform": 0, "timeouts": 0}
_CATCHUP = "latest"
_CONCURRENCY = 10
# A workflow cannot have these parameters, so its step gets them from others.
STORED_NAMES = {"owner": "arg_owner"}
_TYPES = {bool: "BOOLEAN", int: "LONG", float: "DOUBLE", str: "STRING"}


def _typed(value: Any) -> dict[str, Any] | None:
    """None for a value that no parameter type can hold."""
    if type(value) in _TYPES:
        return as_literal({"type": _TYPES[type(value)], "value": value})
    if isinstance(value, dict) and all(isinstance(key, str) for key in value):
        # No entry of a MAP has such a name.
        if all(isinstance(entry, str) for entry in value.values()) and any(
            "$" in key for key in value
        ):
            return as_literal({"type": "STRING_MAP", "value": value})
        entries = {key: _typed(entry) for key, entry in value.items()}
        return {"type": "MAP", "value": entries} if all(entries.values()) else None
    if (
        isinstance(value, list)
        and len(types := set(map(type, value)) or {str}) == 1
        and (kind := _TYPES.get(types.pop()))
    ):
        return as_literal({"type": f"{kind}_ARRAY", "value": value})
    return None


def workflow_params(parameters: dict[str, str] | None) -> dict[str, Any]:
    """The form's values are Python literals. Anything else is a string."""
    params = {}
    for name, text in (parameters or {}).items():
        try:
            value = ast.literal_eval(text.strip())
        except (ValueError, SyntaxError, TypeError):
            value = text
        params[STORED_NAMES.get(name, name)] = param = _typed(value)
        if param is None:
            raise SchedulerError(
                f"The parameter {name} must be a number, a boolean, a string, a list of one of these types, or a dict. "
                "Put the value in quotes to pass it as a string."
            )
    return params


def notebook_defaults(path: str) -> dict[str, str]:
    """The defaults of the notebook that a built-in parameter would replace."""
    defaults: dict[str, str] = {}
    with (
        open(path, encoding="utf-8") as file,
        contextlib.suppress(ValueError, LookupError, SyntaxError, TypeError),
    ):
        cells = [
            cell
            for cell in json.load(file)["cells"]
            if "parameters" in cell["metadata"].get("tags", ())
        ]
        for statement in ast.parse("".join(cells[0]["source"])).body:
            match statement:
                case ast.Assign([ast.Name("owner")], ast.Constant(str(owner))) | ast.AnnAssign(
                    ast.Name("owner"), _, ast.Constant(str(owner))
                ):
                    defaults |= {"owner": repr(owner)} if owner else {}
    return defaults


def pack(path: str, form: Form) -> Bundle:
    lock = (
        export_lock(find_root(path), None) if form["runtime_environment_name"] == LOCKED else None
    )
    if form["runtime_environment_name"] == LOCKED and lock is None:
        raise SchedulerError(
            "The notebook's project has no uv.lock or pylock.toml. Add one, or choose the other environment."
        )
    root, listed = os.path.dirname(path), ProjectFiles()
    if form.get("package_input_folder"):
        listed = select_files(root, Tracking(), Modules([path], (), ()))
    # The form cannot say that a file was left out, so untracked files count as undecided.
    return build_bundle(
        root,
        [path, *listed.untracked],
        {LOCK_NAME: lock} if lock else {},
        whole_project=True,
        listed=listed,
        undecided=listed.untracked,
    )


def definition(workflow_id: str, form: Form) -> dict[str, Any]:
    """`form` also has `bundle`, the SHA-256 of the bundle."""
    notebook = {"input_path": _typed(f"./{form['input_filename']}")}
    params = workflow_params(form.get("notebook_defaults", {}) | (form.get("parameters") or {}))
    renamed = {
        name: {"type": params[stored].get("type", "STRING"), "expression": stored}
        for name, stored in STORED_NAMES.items()
        if stored in params
    }
    step = {
        "id": STEP_ID,
        "type": "Notebook",
        "retry": _RETRY,
        "params": renamed
        | {
            "notebook": {"type": "MAP", "value": notebook, "strict": True},
            "bundle": _typed(f"blob:sha256:{form['bundle']}"),
        },
    }
    workflow = {
        "tutti": 1,
        "id": workflow_id,
        "name": form["name"],
        "tags": [{"name": TAG}],
        "params": params,
        "steps": [{"step": step}],
    }
    if form.get("schedule") and form.get("active", True):
        workflow |= {
            "schedule": form["schedule"],
            "timezone": form.get("timezone") or "UTC",
            "catchup": _CATCHUP,
        }
    properties = {
        "run_strategy": {"rule": "PARALLEL", "workflow_concurrency": _CONCURRENCY},
        "step_concurrency": _CONCURRENCY,
    }
    return {"properties": properties, "workflow": workflow, "jupyter": form}
