"""Translates one Metaflow step with its decorators."""

from __future__ import annotations

import dataclasses
from typing import Any

from metaflow.exception import MetaflowException
from metaflow.metaflow_config import DEFAULT_SECRETS_BACKEND_TYPE
from metaflow.plugins.timeout_decorator import get_run_time_limit_for_task

from .secrets import secret_variable

BOOTSTRAP_MODULE = "tutti_metaflow_bootstrap"
_UNSUPPORTED = ("batch", "kubernetes", "slurm", "parallel", "pytorch_parallel", "airflow_internal", "unbounded_test_foreach_internal")
# Metaflow's own timeout must come first, so that `@catch` sees it.
_TIMEOUT_MARGIN_SECONDS = 60

Json = dict[str, Any]


def expression(code: str, kind: str = "STRING") -> Json:
    return {"type": kind, "expression": code}


def mapping(entries: Json) -> Json:
    return {"type": "MAP", "value": entries}


def _decorator(node: Any, name: str) -> Any:
    return next((decorator for decorator in node.decorators if decorator.name == name), None)


def check_supported(node: Any) -> None:
    for name in _UNSUPPORTED:
        if _decorator(node, name):
            raise MetaflowException(f"The step *{node.name}* has *@{name}*, which is not supported on Tutti.")
    if node.parallel_foreach:
        raise MetaflowException(f"The step *{node.name}* uses *num_parallel*, which is not supported on Tutti.")


def unenforced_resources(node: Any) -> list[str]:
    resources = _decorator(node, "resources")
    return [name for name in ("cpu", "disk", "shared_memory") if resources and name in resources._user_defined_attributes]


def retry_counts(node: Any) -> tuple[int, int]:
    """The retries that run the user's code, and all retries. The others let `@catch` record a task that crashed."""
    counts = [(0, 0), *(decorator.step_task_retry_count() for decorator in node.decorators)]
    user = max(count[0] for count in counts)
    return user, user + max(count[1] for count in counts)


def _retry_policy(node: Any) -> Json:
    retry, retries = _decorator(node, "retry"), retry_counts(node)[1]
    seconds = max(1, round(float(retry.attributes["minutes_between_retries"]) * 60)) if retry else 1
    delays = {f"{kind}_retry_backoff_in_secs": seconds for kind in ("error", "platform", "timeout")}
    return {"error_retry_limit": retries, "timeout_retry_limit": retries, "backoff": {"type": "FIXED_BACKOFF", **delays}}


def _secret_ids(node: Any) -> list[str]:
    default_type = DEFAULT_SECRETS_BACKEND_TYPE or "tutti"
    ids = []
    for source in [source for decorator in node.decorators if decorator.name == "secrets" for source in decorator.attributes["sources"]]:
        if isinstance(source, str):
            kind, secret_id = source.split(".", 1) if "." in source else (default_type, source)
        else:
            kind, secret_id = source.get("type", default_type), source["id"]
        ids += [secret_id] if kind == "tutti" else []
    return ids


def _process_params(node: Any) -> Json:
    params: Json = {}
    variables = {name: str(value).replace("$", "$$") for decorator in node.decorators if decorator.name == "environment"
                 for name, value in decorator.attributes["vars"].items()}
    if variables:
        params["env"] = {"type": "STRING_MAP", "value": variables}
    if resources := _decorator(node, "resources"):
        if "memory" in resources._user_defined_attributes:
            params["job_memory_mb"] = {"type": "LONG", "value": int(resources.attributes["memory"])}
        if int(resources.attributes["gpu"] or 0):
            params["node_labels"] = {"type": "STRING_ARRAY", "value": ["gpu"]}
    return params


@dataclasses.dataclass
class StepFactory:
    bundle_sha256: str
    interpreter: str | None
    step_interpreters: dict[str, str]
    secrets: dict[str, str]  # For all steps: the name of a secret by the name of its variable.

    def call(self, step_id: str, function: str, arguments: Json) -> Json:
        """A step that calls a function of the bootstrap module."""
        python = {"function": {"type": "STRING", "value": f"{BOOTSTRAP_MODULE}:{function}"}, "args": mapping(arguments),
                  "preload": {"type": "STRING_ARRAY", "value": [BOOTSTRAP_MODULE]}}
        # A warm parent has no secrets, and Metaflow reads its settings on import.
        if any(name.startswith("METAFLOW_") for name in self.secrets):
            python["warm"] = {"type": "BOOLEAN", "value": False}
        params = {"python": mapping(python), "bundle": {"type": "STRING", "value": f"blob:sha256:{self.bundle_sha256}"}}
        if interpreter := self.step_interpreters.get(step_id, self.interpreter):
            params["interpreter"] = {"type": "STRING", "value": interpreter.replace("$", "$$")}
        step = {"id": step_id, "type": "Python", "params": params, "retry_policy": {"error_retry_limit": 0}}
        return step | ({"secrets": {name: {"secret": secret} for name, secret in self.secrets.items()}} if self.secrets else {})

    def task(self, node: Any, arguments: Json) -> Json:
        step = self.call(node.name, "run_task", {"step": {"type": "STRING", "value": node.name}, **arguments})
        step["params"] |= _process_params(node)
        for secret_id in _secret_ids(node):
            step.setdefault("secrets", {})[secret_variable(secret_id)] = {"secret": secret_id}
        return step | {"retry_policy": _retry_policy(node), "timeout": get_run_time_limit_for_task(node.decorators) + _TIMEOUT_MARGIN_SECONDS}
