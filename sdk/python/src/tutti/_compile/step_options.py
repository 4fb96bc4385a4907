"""Translates `StepOptions` into the JSON of a step.

Most options become a field of the step (_FIELDS), or a parameter that the executor reads
(_PROCESS_PARAMS). `applies` says which step types take an option. An option that does not apply, or
that would overwrite one of the step's parameters, is an error instead of being ignored. `extra` is
merged after the other options, and can set any field. The caller has already added the workflow's
`step_defaults`, without those that do not apply to the step.
"""

from __future__ import annotations

import datetime as dt
import math
from collections.abc import Callable, Mapping
from pathlib import PurePath
from typing import Any

from tutti._api.options import Duration
from tutti._compile.pod_settings import pod_param
from tutti._compile.resources import NODE_OPTIONS, RESOURCE_OPTIONS, package_list, resource_settings
from tutti._values.annotations import schema_of_value
from tutti._values.params import Param, escaped, literal_param
from tutti._values.schema import STR, list_of

_RETRY_OPTIONS = frozenset(
    {"retries", "platform_retries", "timeout_retries", "backoff", "backoff_factor", "backoff_max"}
)
# The fields of a step's `retry`, each with the option that sets it.
_FAILURE_KINDS = {
    "errors": "retries",
    "platform": "platform_retries",
    "timeouts": "timeout_retries",
}
_RETRY_FIELDS = (
    *_FAILURE_KINDS.items(),
    ("backoff", "backoff"),
    ("backoff", "backoff_factor"),
    ("backoff", "backoff_max"),
)
_DEFAULT_BACKOFF_SECONDS = 60


def tag_list(tags: Any) -> list[dict[str, str]]:
    return [{"name": tag} for tag in ([tags] if isinstance(tags, str) else tags)]


def without_none(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def _seconds(duration: float | dt.timedelta) -> float:
    return duration.total_seconds() if isinstance(duration, dt.timedelta) else float(duration)


def duration_json(duration: Duration) -> str | int:
    """Returns whole seconds as a number, and any other duration as a string, which the server
    parses.
    """
    if isinstance(duration, str):
        return " ".join(duration.split())
    milliseconds = round(_seconds(duration) * 1000)
    return f"{milliseconds}ms" if milliseconds % 1000 else milliseconds // 1000


def _delay_json(delay: Duration) -> str | int:
    """Like `duration_json`, for a retry delay, which is rounded up to whole seconds. The server
    rounds a string, with a warning.
    """
    return duration_json(delay if isinstance(delay, str) else math.ceil(_seconds(delay)))


def _limit_json(limit: Any) -> Any:
    """Rounds a retry count or a backoff factor down. So 2.5 allows two retries,
    or doubles the delay.
    """
    return int(limit) if isinstance(limit, float) and math.isfinite(limit) else limit


def setting_param(value: Any, form: Callable[[Param], Param] = escaped) -> dict[str, Any]:
    """Returns the parameter for a setting, with a nested MAP for each dict. `form` protects dollar
    signs.
    """
    if isinstance(value, Mapping):
        return {
            "type": "MAP",
            "value": {name: setting_param(item, form) for name, item in value.items()},
        }
    value = list(value) if isinstance(value, tuple) else value
    return literal_param(value, list_of(STR) if value == [] else schema_of_value(value), form=form)


# Options that become a field of the step.
_FIELDS: dict[str, Callable[[Any], Any]] = {
    "timeout": duration_json,
    "wait_timeout": duration_json,
    "depends_on_past": bool,
    "failure_mode": str.upper,
    "trigger_rule": str.upper,
    "tags": tag_list,
    "description": str,
    "priority": lambda priority: priority,
    "secrets": lambda secrets: {
        name: {"secret": entry} if isinstance(entry, str) else dict(entry)
        for name, entry in secrets.items()
    },
}
# Options of steps that run a process, and the parameters that they become.
_PROCESS_PARAMS: dict[str, Callable[[Any], dict[str, Any]]] = {
    "env": lambda env: {"env": {name: str(value) for name, value in env.items()}},
    "labels": lambda labels: {"node_labels": labels},
    "image": lambda image: {"container": {"image": image}},
    "run_as": lambda account: {"run_as": account},
    "working_dir": lambda path: {"working_dir": str(path)},
    "output_files": lambda paths: {
        "output_files": [paths]
        if isinstance(paths, str)
        else [PurePath(path).as_posix() for path in paths]
    },
    "sandbox": lambda limits: {"sandbox": limits},
}
# These types run other steps, which have their own retries and defaults.
CALLER_TYPES = ("subworkflow", "template")
_WITHOUT_PROCESS = frozenset(
    {"Http", "Worker", "Sleep", "NoOp", "Kubernetes", "Approval", *CALLER_TYPES}
)


def _retry(options: Mapping[str, Any]) -> dict[str, Any]:
    retry: dict[str, Any] = {"errors": 0} | {
        kind: _limit_json(options[name]) for kind, name in _FAILURE_KINDS.items() if name in options
    }
    if options.keys() & {"backoff_factor", "backoff_max"}:
        retry["backoff"] = without_none(
            first=_delay_json(options.get("backoff", _DEFAULT_BACKOFF_SECONDS)),
            factor=_limit_json(options.get("backoff_factor")),
            most=_delay_json(options["backoff_max"]) if "backoff_max" in options else None,
        )
    elif "backoff" in options:
        retry["backoff"] = _delay_json(options["backoff"])
    return without_none(**retry)


def _cache(options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns `{"cache": ...}` for the step, or {} if caching is off, as with `cache=None` for one
    call.
    """
    if (
        details := options.keys() & {"cache_version", "cache_files", "cache_ignore"}
    ) and "cache" not in options:
        raise ValueError(f"the option {min(details)} has no effect without cache")
    if (ttl := options.get("cache")) is None or ttl is False:
        return {}
    if not isinstance(ttl := "7d" if ttl is True else ttl, (str, int, float, dt.timedelta)):
        raise ValueError(f'the option cache must be True or a duration such as "7d", not {ttl!r}')
    return {
        "cache": {"ttl": duration_json(ttl)}
        | ({"version": str(options["cache_version"])} if "cache_version" in options else {})
    }


def applies(option: str, step_type: str) -> bool:
    if option in ("cache", "project_secrets"):
        return step_type not in _WITHOUT_PROCESS
    if option in ("warm", "reuse", "packages", "retry_on", "cache_files", "cache_ignore"):
        return step_type == "Python"
    if step_type == "Approval" and option in (*_RETRY_OPTIONS, "secrets"):
        return False
    if option in _PROCESS_PARAMS or option in RESOURCE_OPTIONS or option == "kubernetes":
        return step_type not in _WITHOUT_PROCESS or (option, step_type) == ("labels", "Worker")
    return step_type not in CALLER_TYPES or option not in (*_RETRY_OPTIONS, "secrets")


def reuses_interpreter(options: Mapping[str, Any], is_default: bool) -> bool:
    """Whether the step runs in a reused interpreter. If the step needs a new one, its own `reuse`
    is an error, whereas one from `step_defaults` (`is_default`) is ignored.
    """
    reuse = options.get("reuse", False)
    if not isinstance(reuse, bool):
        raise ValueError(f"the option reuse must be True or False, not {reuse!r}")
    obstacle = (
        "warm=False"
        if options.get("warm") is False
        else min(options.keys() & {"image", "kubernetes"}, default="")
    )
    obstacle = "gpus" if options.get("gpus") else obstacle
    if reuse and obstacle and not is_default:
        raise ValueError(
            f"the option reuse does not apply to a step with {obstacle}, which starts a new interpreter; remove one"
        )
    return reuse and not obstacle


def _add_settings(params: dict[str, Any], option: str, settings: Mapping[str, Any]) -> None:
    if taken := settings.keys() & params.keys():
        raise ValueError(
            f"the option {option} sets the parameter {min(taken)}, which the step already has"
        )
    params |= {key: setting_param(setting) for key, setting in settings.items()}


def apply_step_options(step: dict[str, Any], step_type: str, options: Mapping[str, Any]) -> None:
    """Adds the options to the step. Raises ValueError for an option that is invalid, or has no
    meaning for the type.
    """
    if step_type not in CALLER_TYPES and "retry_policy" not in options.get("extra", {}):
        step["retry"] = _retry(options)
    params = step.setdefault("params", {})
    resources = resource_settings(options)
    for name, value in options.items():
        if not applies(name, step_type):
            raise ValueError(f"the option {name} does not apply to a {step_type} step")
        if name in ("priority", "kubernetes") and name in params:
            raise ValueError(
                f"the option {name} sets the parameter {name}, which the step already has"
            )
        if name in _FIELDS:
            step[name] = _FIELDS[name](value)
        elif name == "kubernetes":
            if others := sorted(options.keys() & NODE_OPTIONS):
                raise ValueError(
                    f"the option {others[0]} does not apply to a step in a pod; use the entries of kubernetes instead"
                )
            params[name] = pod_param(value, step_type)
        elif name in _PROCESS_PARAMS or name == "params":
            settings = (
                value
                if name == "params"
                else {"worker_labels": value}
                if step_type == "Worker"
                else _PROCESS_PARAMS[name](value)
            )
            _add_settings(params, name, settings)
        elif name in RESOURCE_OPTIONS:
            _add_settings(params, name, resources)
            if "job_resources" in resources:  # Without the mark, it is an ordinary parameter.
                params["job_resources"]["strict"] = True
            # `resources` covers all resource options at once, so only the first of them adds it.
            resources = {}
    if packages := package_list(options):
        if params.get("python", {}).get("type") != "MAP":
            raise ValueError(
                "the option packages applies only to a function; add the entry packages to the parameter python instead"
            )
        params["python"]["value"]["packages"] = setting_param(packages)
    step |= _cache(options)
    extra = options.get("extra", {})
    if isinstance(extra.get("retry"), Mapping) and "retry" in step:
        if twice := [
            name for kind, name in _RETRY_FIELDS if kind in extra["retry"] and name in options
        ]:
            raise ValueError(
                f"the option {twice[0]} and extra['retry'] set the same field; remove one"
            )
        extra = {**extra, "retry": {**step["retry"], **extra["retry"]}}
    step |= extra
    # Add the secrets that were imported from the project's .env file. The step's own variables and
    # arguments take precedence.
    if shared := options.get("project_secrets"):
        own = {*params, *params.get("env", {}).get("value", ())}
        step["secrets"] = {
            name: entry for name, entry in shared.items() if name not in own
        } | step.get("secrets", {})
