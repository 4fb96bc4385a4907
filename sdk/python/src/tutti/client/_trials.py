"""Trials, connection tests and previews. The server isolates them, and removes them later.

A trial is a user's own copy of a workflow, which runs without being deployed. `start_trial` stores
a trial for each subworkflow too, and points the parent at those, so that no deployed version is
used in their place. A connection test or a preview is a short run that the server defines itself.
"""

from __future__ import annotations

import io
import linecache
import os
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, cast

from tutti._http.blobs import upload
from tutti._http.protocol import Api, Operation, api_path
from tutti._workflow import Workflow
from tutti.client._deployments import (
    check_undecided_files,
    foreign_workflow,
    notify,
    notify_pushed,
    push,
    set_pointer,
    version_of,
)
from tutti.client._runs import RunOperations
from tutti.client._workflows import request_uuid, run_params
from tutti.client.responses import ProbeResult
from tutti.errors import BadRequest

if TYPE_CHECKING:
    from tutti._project.export import Exported


def _store(api: Api, entry: Exported) -> Operation[tuple[str, int]]:
    """Returns the ID and version of the trial. Only the server knows that ID, and names it when it lacks the bundle."""
    path = api_path("trials", if_changed=True)
    try:
        response = yield from api.call("POST", path, entry.compiled.definition)
    except BadRequest as error:
        if error.reason != "bundle_not_found" or not entry.bundle:
            raise
        yield from upload(
            api, {"workflow_id": error.fields["workflow_id"]}, io.BytesIO(entry.bundle.data)
        )
        response = yield from api.call("POST", path, entry.compiled.definition)
    notify_pushed(entry.notices, response)
    stored = response["workflow_definition"]
    return stored["metadata"]["workflow_id"], version_of(stored)


def _warn_if_not_personal(workflow: Workflow[..., Any], trial_id: str) -> None:
    """The server knows a project only from its deployment."""
    from tutti._project.layout import find_project
    from tutti._project.settings import source_file

    source = source_file(workflow.function)
    if (
        source
        and not trial_id.startswith("env--")
        and (project := find_project(os.path.dirname(source)))
    ):
        notify(
            f"warning: this trial has production's values, because the server has no personal environment for {project.name}; use `tutti run FILE`"
        )
    if (
        source
        and trial_id.startswith("env--")
        and not os.environ.get("TUTTI_ENV")
        and "TUTTI_ENV" in "".join(linecache.getlines(source))
    ):
        notify(
            f"warning: {source} was imported without TUTTI_ENV, so the trial may have production's values; use `tutti run FILE`"
        )


def _store_trials(
    api: Api, workflow: Workflow[..., Any], exported: list[Exported]
) -> Operation[tuple[str, int]]:
    yield from check_undecided_files(api, exported)
    trials: dict[str, tuple[str, int]] = {}
    for entry in exported:
        compiled = entry.compiled
        for pointer, child in list(compiled.version_pointers()):
            set_pointer(
                compiled.definition,
                pointer.replace("/subworkflow_version/", "/subworkflow_id/"),
                trials[child][0],
            )
            set_pointer(compiled.definition, pointer, str(trials[child][1]))
        trials[compiled.workflow.id] = yield from _store(api, entry)
    trial_id, version = trials[workflow.id]
    _warn_if_not_personal(workflow, trial_id)
    return trial_id, version


def store_for_start(
    api: Api, workflow: Workflow[..., Any], exported: list[Exported], user: str, is_local: bool
) -> Operation[tuple[str, int]]:
    """Returns the ID and version to start. Those are of a trial if another user has pushed the workflow."""
    if not is_local and (cause := (yield from foreign_workflow(api, exported, user))):
        notify(f"{workflow.id} runs as a trial, without hooks and signals, because {cause}")
        return (yield from _store_trials(api, workflow, exported))
    versions = yield from push(api, exported, user, for_start=True, is_local=is_local)
    return workflow.id, versions[workflow.id]


def start_trial(
    api: Api,
    workflow: Workflow[..., Any],
    exported: list[Exported],
    params: Mapping[str, Any],
    only: str | None,
    from_instance: int | str | None,
    bypass_cache: bool = False,
) -> Operation[RunOperations]:
    if only is None and from_instance is not None:
        raise ValueError(
            "from_instance requires only; without it, all steps run and read nothing from that instance"
        )
    trial_id, version = yield from _store_trials(api, workflow, exported)
    body: dict[str, Any] = {
        "initiator": {"type": "manual"},
        "request_id": request_uuid(None),
        "run_params": (yield from run_params(api, workflow, trial_id, version, params)),
    }
    actions = ("workflows", trial_id, "versions", version, "actions")
    if only is None:
        path = api_path(*actions, "start", existing_ids=True, validate=True)
        body |= {"bypass_cache": True} if bypass_cache else {}
    else:
        instance_id = "latest" if from_instance is None else from_instance
        path = api_path(
            *actions,
            "start-step",
            step_id=only,
            workflow_id=workflow.id,
            instance_id=instance_id,
            validate=True,
        )
    started = yield from api.call("POST", path, body)
    notify(*(f"warning: {warning}" for warning in started.get("warnings", ())))
    return RunOperations(
        api, workflow, started["workflow_instance_id"], started["workflow_run_id"], trial_id, only
    )


def _probe(api: Api, path: str, body: Any) -> Operation[ProbeResult]:
    started = yield from api.call("POST", path, body)
    workflow_id, instance_id = started["workflow_id"], started["workflow_instance_id"]
    yield from RunOperations(api, workflow_id, instance_id, started["workflow_run_id"]).wait(None)
    return cast(
        ProbeResult,
        (
            yield from api.call(
                "GET", api_path("workflows", workflow_id, "instances", instance_id, "test-result")
            )
        ),
    )


def test_connection(api: Api, name: str) -> Operation[ProbeResult]:
    return _probe(api, api_path("connections", "actions", "test", name=name), None)


def preview(api: Api, workflow_id: str, source: Mapping[str, Any]) -> Operation[ProbeResult]:
    return _probe(
        api, api_path("workflows", workflow_id, "actions", "preview"), {"from": dict(source)}
    )
