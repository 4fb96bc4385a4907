"""The defaults that a definition states itself, because a server of release 0.6.0 does not apply
them to JSON. Such a server can receive a push during a rolling upgrade.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any


def _copy_target(params: Mapping[str, Any]) -> dict[str, Any]:
    target = settings.get("to") if isinstance(settings := params.get("copy"), dict) else None
    return target if isinstance(target, dict) else {}


def _loads_table(params: Mapping[str, Any]) -> bool:
    return "table" in (target := _copy_target(params)) or (
        isinstance(target.get("format"), str) and target["format"] == "delta"
    )


def _writes_run_file(params: Mapping[str, Any]) -> bool:
    target = _copy_target(params)
    return (
        "path" in target
        and "connection" not in target
        and not (isinstance(target["path"], str) and target["path"].startswith("/"))
    )


def add_job_defaults(step: dict[str, Any], params: Mapping[str, Any]) -> None:
    """`step` is the JSON form of a job with the `params`."""
    if "sub_type" in step:
        step |= {"strict_template": True, "strict_outputs": True}
    elif step["type"] == "Copy":
        if _loads_table(params):
            step["params"]["copy"]["value"].setdefault("evolve", {"type": "BOOLEAN", "value": True})
        if _writes_run_file(params):
            step["strict_outputs"] = True


def add_output_defaults(step: dict[str, Any]) -> None:
    """For a job or a function, after its options."""
    if step.get("params", {}).keys() & {"output_files", "kubernetes"}:
        step.setdefault("strict_outputs", True)


def canonical_signal_name(name: str) -> str:
    """As in runtime/model/signals/table_names.hpp."""
    connection, _, table = name.rpartition("/")
    if not connection.startswith("table:") or "$" in name:
        return name
    table = re.sub(r'["`\[\]]', "", table).encode().lower().decode()
    return connection + "/" + re.sub(r"^(?:public|main|dbo)\.(?=[^.]*$)", "", table)


def with_canonical_signal_names(fields: dict[str, Any]) -> dict[str, Any]:
    """For the `start_on` of a workflow. Two spellings of one table stay as they are, so that neither input is dropped."""
    if not isinstance(fields.get("start_on"), list):
        return fields
    triggers = [
        max(
            {canonical_signal_name(name): params for name, params in inputs.items()},
            inputs,
            key=len,
        )
        for inputs in fields["start_on"]
    ]
    return fields | {"start_on": triggers}
