"""Assembles everything that `tutti create` pushes."""

from __future__ import annotations

import dataclasses
import hashlib
import sys
import urllib.parse
import uuid
from typing import Any

from metaflow import current
from metaflow.exception import MetaflowException
from metaflow.plugins.aws.step_functions.production_token import new_token

from tutti._http.settings import load_settings

from . import bundle, parameters, triggers
from .definition import GraphTranslator, hook_steps
from .deployment import TAG
from .steps import Json, StepFactory, check_supported, unenforced_resources

_CONCURRENT_RUNS = 100


@dataclasses.dataclass
class Options:
    tags: tuple[str, ...]
    user_namespace: str | None
    generate_new_token: bool
    given_token: str | None
    max_workers: int
    workflow_timeout: int | None
    python: str | None
    secrets: tuple[str, ...]
    finish_signal: bool


def _production_token(workflow_id: str, previous: str | None, options: Options) -> str:
    """Only names the namespace. Tutti's roles decide who may deploy."""
    if options.given_token:
        return options.given_token.removeprefix("production:")
    if previous and not options.generate_new_token:
        return previous
    prefix = workflow_id.lower()
    if project := current.get("project_name"):
        # The flows of a project's branch share their namespace.
        prefix = "mfprj-" + hashlib.sha256(f"{project}.{current.branch_name}".encode()).hexdigest()[:16]
    return str(new_token(prefix, previous) or f"{prefix}-{uuid.uuid4().hex[:8]}")


def _interpreter(state: Any, options: Options, has_lock: bool) -> str | None:
    settings = load_settings()
    is_own_server = not settings.token and urllib.parse.urlsplit(settings.servers[0]).hostname in ("127.0.0.1", "::1", "localhost")
    interpreter = options.python or (sys.executable if is_own_server and not has_lock else None)
    source = interpreter or ("the locked environment of the project" if has_lock else "the Python of each node")
    state.echo(f"Steps run with {source}.", indent=True)
    return interpreter


def _conda_interpreters(state: Any) -> dict[str, str]:
    """Metaflow builds these environments on the machine that deploys the flow."""
    if state.environment.TYPE == "local":
        return {}
    if state.environment.TYPE not in ("conda", "pypi") or state.flow_datastore.TYPE != "local":
        raise MetaflowException(f"*--environment={state.environment.TYPE}* with *--datastore={state.flow_datastore.TYPE}* is not supported on "
                                "Tutti. Lock the dependencies with uv instead.")
    return {step.name: state.environment.interpreter(step.name) for step in state.flow if state.environment.get_environment(step)}


def _shared_secrets(options: Options) -> dict[str, str]:
    if invalid := [entry for entry in options.secrets if "=" not in entry]:
        raise MetaflowException(f"--secret takes VARIABLE=NAME, but got *{invalid[0]}*.")
    return dict(entry.split("=", 1) for entry in options.secrets)


def build_push(state: Any, previous: Json, options: Options) -> tuple[Json, bytes]:
    """The definition and its bundle. `previous` is what the last deployment stored, or empty."""
    for node in state.graph:
        check_supported(node)
        if names := unenforced_resources(node):
            state.echo(f"Tutti does not reserve *{', '.join(names)}* for the step *{node.name}*.", indent=True)
    time_triggers, events = triggers.time_triggers(state.flow), triggers.events(state.flow)
    defaults = parameters.default_values(state.flow, is_scheduled=bool(time_triggers))
    token = _production_token(state.workflow_id, previous.get("production_token"), options)
    # The random part keeps apart the runs of different branches and servers that share a datastore.
    run_prefix = previous.get("run_prefix") or f"tutti-{uuid.uuid4().hex[:8]}-"
    settings = {"workflow_id": state.workflow_id, "run_prefix": run_prefix, "triggers": events,
                "parameters_with_default": [name for name, value in defaults.items() if value is not None],
                "tag_options": [f"--tag={tag}" for tag in options.tags],
                "namespace": f"production:{token}" if options.user_namespace is None else options.user_namespace}
    lock = bundle.project_lock()
    code = bundle.build(state, settings, token, lock)
    factory = StepFactory(code.sha256, _interpreter(state, options, lock is not None), _conda_interpreters(state), _shared_secrets(options))
    steps = GraphTranslator(state.graph, factory, options.max_workers, options.finish_signal).steps(list(defaults), events)
    workflow = {"id": state.workflow_id, "description": state.graph.doc[:1000] or None, "tags": [{"name": TAG}],
                "timeout": options.workflow_timeout, "time_triggers": time_triggers,
                "signal_triggers": [{"definitions": {event["name"]: {} for event in events}}] if events else None,
                "params": {parameters.workflow_param_name(name): parameters.literal(value or "") for name, value in defaults.items()},
                "steps": steps + hook_steps(state.flow, factory)}
    info = {"flow_name": state.flow.name, "project_name": current.get("project_name"), "branch_name": current.get("branch_name"),
            "production_token": token, "run_prefix": run_prefix, "metadata": state.metadata.metadata_str(),
            "parameters": parameters.describe(state.flow)}
    properties = {} if previous else {"run_strategy": {"rule": "PARALLEL", "workflow_concurrency": _CONCURRENT_RUNS}}
    return {"properties": properties, "workflow": {key: value for key, value in workflow.items() if value}, "metaflow": info}, code.data
