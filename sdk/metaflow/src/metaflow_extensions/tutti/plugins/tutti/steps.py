"""Translates one Metaflow step with its decorators.

`StepFactory` writes a Python step that calls the bootstrap module. Metaflow applies the decorators
inside the task. Only what must be known before the process starts, or after it has died, is copied
into the step: retries, the timeout, resources, environment variables and secrets.
"""

from __future__ import annotations

import dataclasses
from typing import Any

from metaflow.exception import MetaflowException
from metaflow.metaflow_config import DEFAULT_SECRETS_BACKEND_TYPE
from metaflow.plugins.timeout_decorator import get_run_time_limit_for_task

from tutti._values.params import as_literal

from .compute import resource_params
from .parameters import literal
from .secrets import secret_variable

BOOTSTRAP_MODULE = "tutti_metaflow_bootstrap"
_UNSUPPORTED = (
    "slurm",
    "parallel",
    "pytorch_parallel",
    "airflow_internal",
    "unbounded_test_foreach_internal",
)
# Metaflow's own timeout must come first, so that `@catch` sees it.
_TIMEOUT_MARGIN_SECONDS = 60
_BACKOFF_SECONDS_MIN = 1
NO_RETRY = {"errors": 0, "platform": 0, "timeouts": 0}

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
            raise MetaflowException(
                f"The step *{node.name}* has *@{name}*, which is not supported on Tutti."
            )
    if node.parallel_foreach:
        raise MetaflowException(
            f"The step *{node.name}* uses *num_parallel*, which is not supported on Tutti."
        )


def retry_counts(node: Any) -> tuple[int, int]:
    """Returns the number of retries that run the user's code, and the number of all retries. The
    extra ones let `@catch` record a task that has crashed.
    """
    counts = [(0, 0), *(decorator.step_task_retry_count() for decorator in node.decorators)]
    user = max(count[0] for count in counts)
    return user, user + max(count[1] for count in counts)


def _retry(node: Any) -> Json:
    """Returns the step's retry policy. `@retry` counts all kinds of failure together, so each kind
    gets the full limit here, and `task.py` enforces the limit on their sum.
    """
    decorator, retries = _decorator(node, "retry"), retry_counts(node)[1]
    if not retries:
        return NO_RETRY
    seconds = round(float(decorator.attributes["minutes_between_retries"]) * 60) if decorator else 0
    return {
        "errors": retries,
        "platform": retries,
        "timeouts": retries,
        "backoff": max(seconds, _BACKOFF_SECONDS_MIN),
    }


def _secret_ids(node: Any) -> list[str]:
    """Returns the names of the Tutti secrets that the step's `@secrets` asks for."""
    default_type = DEFAULT_SECRETS_BACKEND_TYPE or "tutti"
    ids = []
    for source in [
        source
        for decorator in node.decorators
        if decorator.name == "secrets"
        for source in decorator.attributes["sources"]
    ]:
        if isinstance(source, str):
            kind, secret_id = source.split(".", 1) if "." in source else (default_type, source)
        else:
            kind, secret_id = source.get("type", default_type), source["id"]
        ids += [secret_id] if kind == "tutti" else []
    return ids


def _environment_params(node: Any) -> Json:
    variables = {
        name: str(value)
        for decorator in node.decorators
        if decorator.name == "environment"
        for name, value in decorator.attributes["vars"].items()
    }
    return {"env": as_literal({"type": "STRING_MAP", "value": variables})} if variables else {}


@dataclasses.dataclass
class StepFactory:
    bundle_sha256: str
    interpreter: str | None
    step_interpreters: dict[str, str]
    secrets: dict[str, str]  # For all steps: the name of a secret by the name of its variable.
    pods: dict[str, Json]  # The parameters of the steps that run in pods, by their names.

    def call(self, step_id: str, function: str, arguments: Json, retry: Json) -> Json:
        """A step that calls a function of the bootstrap module."""
        python = {
            "function": {"type": "STRING", "value": f"{BOOTSTRAP_MODULE}:{function}"},
            "args": mapping(arguments),
            "preload": {"type": "STRING_ARRAY", "value": [BOOTSTRAP_MODULE]},
            "copy_bundle": {"type": "BOOLEAN", "value": False},
        }
        # Metaflow reads its settings on import. A warm parent, the process that tasks are forked
        # from, imports it without secrets, so it cannot be used if a setting is one.
        if any(name.startswith("METAFLOW_") for name in self.secrets):
            python["warm"] = {"type": "BOOLEAN", "value": False}
        params = {
            "python": mapping(python),
            "bundle": {"type": "STRING", "value": f"blob:sha256:{self.bundle_sha256}"},
        }
        if interpreter := self.step_interpreters.get(step_id, self.interpreter):
            params["interpreter"] = literal(interpreter)
        step = {"id": step_id, "type": "Python", "params": params, "retry": retry}
        return step | (
            {"secrets": {name: {"secret": secret} for name, secret in self.secrets.items()}}
            if self.secrets
            else {}
        )

    def task(self, node: Any, arguments: Json) -> Json:
        arguments = {"step": {"type": "STRING", "value": node.name}, **arguments}
        if retry_counts(node)[1]:
            arguments["error_retries"] = expression(
                "params.getFromStep('MAESTRO_STEP_ERROR_RETRIES')", "LONG"
            )
        step = self.call(node.name, "run_task", arguments, _retry(node))
        if node.name in self.pods:
            step["params"].pop("interpreter", None)
        step["params"] |= (self.pods.get(node.name) or resource_params(node)) | _environment_params(
            node
        )
        for secret_id in _secret_ids(node):
            step.setdefault("secrets", {})[secret_variable(secret_id)] = {"secret": secret_id}
        return step | {
            "timeout": get_run_time_limit_for_task(node.decorators) + _TIMEOUT_MARGIN_SECONDS
        }
