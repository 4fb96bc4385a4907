"""Translates `StepOptions` into the JSON of a step."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Any

from tutti._compile.durations import duration_text, seconds
from tutti._values.annotations import schema_of_value
from tutti._values.params import literal_param
from tutti._values.schema import STR, list_of

_RETRY_OPTIONS = frozenset({"retries", "platform_retries", "timeout_retries", "backoff", "backoff_factor", "backoff_max"})
_FAILURE_KINDS = {"error": "retries", "platform": "platform_retries", "timeout": "timeout_retries"}
_BACKOFF_MAX_SECONDS = 86_400
_PRIORITY_MAX = 100


def tag_list(tags: Any) -> list[dict[str, str]]:
    return [{"name": tag} for tag in ([tags] if isinstance(tags, str) else tags)]


def priority_param(priority: Any) -> dict[str, Any]:
    if type(priority) is not int or abs(priority) > _PRIORITY_MAX:
        raise ValueError(f"the option priority must be an integer from -{_PRIORITY_MAX} to {_PRIORITY_MAX}")
    return {"type": "LONG", "value": priority}


def setting_param(value: Any) -> dict[str, Any]:
    if isinstance(value, Mapping):
        return {"type": "MAP", "value": {name: setting_param(item) for name, item in value.items()}}
    value = list(value) if isinstance(value, tuple) else value
    return literal_param(value, list_of(STR) if value == [] else schema_of_value(value))


# Options that become a field of the step.
_FIELDS: dict[str, Callable[[Any], Any]] = {
    "timeout": duration_text,
    "wait_timeout": duration_text,
    "depends_on_past": bool,
    "failure_mode": str.upper,
    "tags": tag_list,
    "description": str,
    "secrets": lambda secrets: {name: {"secret": entry} if isinstance(entry, str) else dict(entry) for name, entry in secrets.items()},
}
# Options of steps that run a process, and the parameters that they become.
_PROCESS_PARAMS: dict[str, Callable[[Any], dict[str, Any]]] = {
    "env": lambda env: {"env": {name: str(value) for name, value in env.items()}},
    "memory_mb": lambda megabytes: {"job_memory_mb": megabytes},
    "labels": lambda labels: {"node_labels": labels},
    "image": lambda image: {"container": {"image": image}},
    "run_as": lambda account: {"run_as": account},
    "working_dir": lambda path: {"working_dir": str(path)},
    "sandbox": lambda limits: {"sandbox": limits},
}
_WITHOUT_PROCESS = frozenset({"Http", "Worker", "Sleep", "NoOp", "Kubernetes", "Approval", "subworkflow"})


def _retry_policy(options: Mapping[str, Any]) -> dict[str, Any]:
    policy: dict[str, Any] = {"error_retry_limit": 0}
    policy |= {f"{kind}_retry_limit": options[name] for kind, name in _FAILURE_KINDS.items() if name in options}
    if not options.keys() & {"backoff", "backoff_factor", "backoff_max"}:
        return policy
    settings = {"backoff_in_secs": math.ceil(seconds(options.get("backoff", 60)))}
    if is_exponential := bool(options.keys() & {"backoff_factor", "backoff_max"}):
        settings["exponent"] = options.get("backoff_factor", 2)
        settings["limit_in_secs"] = math.ceil(seconds(options.get("backoff_max", _BACKOFF_MAX_SECONDS)))
    backoff = {f"{kind}_retry_{name}": value for kind in _FAILURE_KINDS for name, value in settings.items()}
    return policy | {"backoff": backoff | {"type": "EXPONENTIAL_BACKOFF" if is_exponential else "FIXED_BACKOFF"}}


def applies(option: str, step_type: str) -> bool:
    if option == "warm":
        return step_type == "Python"
    if step_type == "Approval" and option in (*_RETRY_OPTIONS, "secrets"):
        return False
    if option in _PROCESS_PARAMS:
        return step_type not in _WITHOUT_PROCESS or (option, step_type) == ("labels", "Worker")
    return step_type != "subworkflow" or option not in (*_RETRY_OPTIONS, "secrets")


def apply_step_options(step: dict[str, Any], step_type: str, options: Mapping[str, Any]) -> None:
    """Raises ValueError for an option that is invalid, or has no meaning for the type."""
    if step_type != "subworkflow":
        step["retry_policy"] = _retry_policy(options)
    params = step.setdefault("params", {})
    for name, value in options.items():
        if not applies(name, step_type):
            raise ValueError(f"the option {name} does not apply to a {step_type} step")
        if name in _FIELDS:
            step[name] = _FIELDS[name](value)
        elif name == "priority":
            if name in params:
                raise ValueError("the option priority sets the parameter priority, which the step already has")
            params[name] = priority_param(value)
        elif name in _PROCESS_PARAMS or name == "params":
            settings = value if name == "params" else {"worker_labels": value} if step_type == "Worker" else _PROCESS_PARAMS[name](value)
            if taken := settings.keys() & params.keys():
                raise ValueError(f"the option {name} sets the parameter {min(taken)}, which the step already has")
            params |= {key: setting_param(setting) for key, setting in settings.items()}
    step |= options.get("extra", {})
