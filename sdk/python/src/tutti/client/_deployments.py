"""Pushes workflows with their bundles, and plans such pushes.

`push` stores subworkflows first, and writes the versions that they got into the definitions that
call them. With a plan or an expected version, it first checks all of them in dry runs, so that a
conflict is found before anything is stored.

`Client.start` also pushes, but trying out a change must not replace a production schedule. So
`_push_for_start` stores an inactive version of a workflow that has triggers, or that a project has
deployed to production. On a development server, only a change of the triggers counts. A workflow
that another user has pushed gets no version at all: see `foreign_workflow`.
"""

from __future__ import annotations

import contextlib
import functools
import io
import re
import sys
import uuid
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from tutti._http.blobs import upload
from tutti._http.protocol import Api, Operation, api_path
from tutti.client import _plans
from tutti.errors import BadRequest, InvalidDefinition, NotFound, PermissionDenied

if TYPE_CHECKING:
    from tutti._project.export import Exported
    from tutti.client.plans import PushPlan

Json = dict[str, Any]

_TRIGGER_FIELDS = ("time_triggers", "signal_triggers", "start_on")
_TRIGGER_SWITCHES = ("time_trigger_disabled", "signal_trigger_disabled")
_PAUSED_VERSIONS_MAX = 100
_HOW_TO_DEPLOY = "To deploy that code, call Client.push or the command push"
_ENVIRONMENT_PREFIX = re.compile(r"^env--[^.]+--[^.]+\.")


def set_pointer(document: Any, pointer: str, value: Any) -> None:
    *parents, last = pointer.split("/")[1:]
    for key in parents:
        document = document[int(key) if isinstance(document, list) else key]
    document[last] = value


def version_of(stored: Json) -> int:
    return int(stored["metadata"]["workflow_version_id"])


def _triggers(workflow: Json) -> Json:
    triggers = {name: workflow[name] for name in _TRIGGER_FIELDS if workflow.get(name)}
    return triggers and triggers | {"calendar": workflow.get("calendar")}


def notify(*lines: str) -> None:
    for line in lines:
        print(f"tutti: {line}", file=sys.stderr)


def notify_pushed(notices: list[str], response: Json) -> None:
    """Prints `notices`, and the server's warnings and notes, if the push has created a version."""
    if not response.get("unchanged"):
        notify(
            *notices,
            *(f"warning: {warning}" for warning in response.get("warnings", ())),
            *(f"note: {note}" for note in response.get("notes", ())),
        )


def _post_definition(api: Api, definition: Json, **options: object) -> Operation[Any]:
    # After a lost response, the repeated request must not conflict with the first one.
    request_id = uuid.uuid4() if any(value is not None for value in options.values()) else None
    path = api_path("workflows", if_changed=True, request_id=request_id, **options)
    return _plans.call(api, "POST", path, definition)


def _post_with_owner(api: Api, definition: Json, user: str, **options: object) -> Operation[Any]:
    try:
        return (yield from _post_definition(api, definition, **options))
    except InvalidDefinition as error:
        # Only a new workflow on a server without authentication needs an owner. Any other push must not change it.
        if error.reason != "owner_required":
            raise
    return (
        yield from _post_definition(
            api, definition | {"properties": {**definition["properties"], "owner": user}}, **options
        )
    )


def _push_definition(
    api: Api, definition: Json, user: str, notices: list[str], **options: object
) -> Operation[int]:
    response = yield from _post_with_owner(api, definition, user, **options)
    notify_pushed(notices, response)
    return version_of(response["workflow_definition"])


def _paused_triggers(api: Api, latest: Json) -> Operation[Json]:
    """Of a workflow without an active version. Earlier starts may have added inactive versions after the one that was deployed."""
    newest = version_of(latest)
    for version in range(newest, max(newest - _PAUSED_VERSIONS_MAX, 0), -1):
        with contextlib.suppress(NotFound):
            stored = yield from api.call(
                "GET", api_path("workflows", latest["workflow"]["id"], "versions", version)
            )
            if triggers := _triggers(stored["workflow"]):
                return triggers
    return {}


def _deployed_version(api: Api, workflow: Json) -> Operation[Json | None]:
    for workflow_id in (workflow["id"], *workflow.get("renamed_from", ())):
        # Whoever cannot read an existing workflow cannot push it either.
        with contextlib.suppress(NotFound, PermissionDenied):
            return dict(
                (
                    yield from api.call(
                        "GET", api_path("workflows", workflow_id, "versions", "default")
                    )
                )
            )
    return None


def foreign_workflow(api: Api, exported: list[Exported], user: str) -> Operation[str]:
    """Says whose workflow a push would change, as a clause. Empty if it changes only the caller's."""
    authors = {}
    for at, entry in enumerate(exported):
        deployed = yield from _deployed_version(api, entry.compiled.definition["workflow"])
        if deployed and "deployment" not in deployed:
            author = deployed["metadata"].get("version_author") or user
            authors[at] = author if isinstance(author, str) else author["name"]
    if not authors or set(authors.values()) == {user}:
        return ""
    caller = (yield from api.call("GET", api_path("whoami")))["user"]
    plans: list[PushPlan] = []
    if set(authors.values()) != {caller}:
        with contextlib.suppress(PermissionDenied):
            plans = yield from plan(api, exported, user)
    for at, author in authors.items():
        if author != caller and not (plans and plans[at]["unchanged"]):
            return f"{author} has pushed another version of {exported[at].compiled.workflow.id}"
    return ""


def _push_for_start(
    api: Api, definition: Json, user: str, notices: list[str], is_local: bool
) -> Operation[int]:
    """A definition that must not be activated becomes an inactive version."""
    workflow = definition["workflow"]
    deployed = yield from _deployed_version(api, workflow)
    has_triggers = bool(_triggers(workflow)) or "schedule" in workflow
    if deployed is None and has_triggers and not is_local:
        notify(f"the triggers of {workflow['id']} stay off. {_HOW_TO_DEPLOY}")
        return (yield from _push_definition(api, definition | {"is_active": False}, user, notices))
    if deployed is None:
        return (yield from _push_definition(api, definition, user, notices))
    triggers = (
        _triggers(deployed["workflow"])
        if deployed.get("is_active")
        else (yield from _paused_triggers(api, deployed))
    )
    is_production = "deployment" in deployed and not _ENVIRONMENT_PREFIX.match(
        deployed["workflow"]["id"]
    )
    if is_production or triggers or has_triggers:
        # Only the server's form of a definition can be compared with a stored one.
        checked = yield from api.call(
            "PUT", api_path("workflows", "actions", "validate", details=True), definition
        )
        if not checked["definition"]:  # The push raises the error.
            return (
                yield from _push_definition(api, definition | {"is_active": False}, user, notices)
            )
        workflow = checked["definition"]["workflow"]
    properties, stored = definition["properties"], deployed["properties_snapshot"]
    is_switched = not deployed.get("is_active") or any(
        bool(properties[name]) != bool(stored.get(name))
        for name in _TRIGGER_SWITCHES
        if name in properties
    )
    if not is_production and _triggers(workflow) == triggers and not (triggers and is_switched):
        if is_local or not triggers:
            return (yield from _push_definition(api, definition, user, notices))
        planned = yield from _post_with_owner(api, definition, user, dry_run=True)
        if planned["unchanged"]:
            return int(planned["workflow_version_id"])
    latest = yield from api.call("GET", api_path("workflows", workflow["id"], "versions", "latest"))
    version = version_of(latest)
    if latest["workflow"] != workflow:
        # Properties, such as the run strategy, belong to all versions.
        version = yield from _push_definition(
            api, {"workflow": definition["workflow"], "is_active": False}, user, notices
        )
    cause = "comes from its project's repository" if is_production else "has or gets triggers"
    notify(
        f"warning: the deployed workflow {workflow['id']} {cause}, so it stays as it is, and this run uses version {version}. "
        f"{_HOW_TO_DEPLOY}. To keep the two apart, give one another ID with id="
    )
    return version


def _with_bundle(
    api: Api, definition: Json, bundle: bytes | None, send: Callable[[], Operation[int]]
) -> Operation[int]:
    """Only the server knows the stored ID of a workflow that is being renamed, and names it when it lacks the bundle."""
    if bundle is not None:
        yield from upload(api, {"workflow_id": definition["workflow"]["id"]}, io.BytesIO(bundle))
        try:
            return (yield from send())
        except BadRequest as error:
            if error.reason != "bundle_not_found" or "renamed_from" not in definition["workflow"]:
                raise
            yield from upload(api, {"workflow_id": error.fields["workflow_id"]}, io.BytesIO(bundle))
    return (yield from send())


def push_json(
    api: Api, definition: Json, bundle: bytes | None, user: str, **options: object
) -> Operation[int]:
    return _with_bundle(
        api,
        definition,
        bundle,
        lambda: _push_definition(api, {"properties": {}, **definition}, user, [], **options),
    )


def plan_json(api: Api, definition: Json, user: str) -> Operation[PushPlan]:
    return _post_with_owner(api, {"properties": {}, **definition}, user, dry_run=True)


def _planned_id(plan: PushPlan) -> str:
    """The ID as the code has it. That in a plan has the prefix of its environment."""
    return _ENVIRONMENT_PREFIX.sub("", plan.get("renamed_to", plan["workflow_id"]))


def _pinned_definition(entry: Exported, versions: dict[str, int]) -> Json:
    for pointer, child in entry.compiled.version_pointers():
        set_pointer(entry.compiled.definition, pointer, str(versions[child]))
    return entry.compiled.definition


def _preconditions(
    exported: list[Exported], plans: Sequence[PushPlan] | None, expected_version: int | None
) -> list[Json]:
    """For each workflow. The last one is the main workflow."""
    ids = [entry.compiled.workflow.id for entry in exported]
    if plans is not None and [_planned_id(one) for one in plans] != ids:
        raise ValueError(
            f"plans must be the result of plan_push for this workflow, with one plan for each of: {', '.join(ids)}"
        )
    options: list[Json] = (
        [{} for _ in ids] if plans is None else [{"plan_id": one["plan_id"]} for one in plans]
    )
    return [*options[:-1], options[-1] | {"expected_version": expected_version}]


def check_undecided_files(api: Api, exported: list[Exported]) -> Operation[None]:
    """Raises if the server is shared, and a bundle has files that nobody has tracked or named."""
    if not (bundles := [one.bundle for one in exported if one.bundle and one.bundle.undecided]):
        return
    from tutti._project.shared_server import check_undecided

    node = {}
    with contextlib.suppress(PermissionDenied):
        node = yield from api.call("GET", api_path("node"))
    check_undecided(bundles[0], node)


def plan(
    api: Api, exported: list[Exported], user: str, preconditions: list[Json] | None = None
) -> Operation[list[PushPlan]]:
    yield from check_undecided_files(api, exported)
    plans: list[PushPlan] = []
    for entry, options in zip(
        exported, preconditions or _preconditions(exported, None, None), strict=True
    ):
        definition = _pinned_definition(
            entry, {_planned_id(earlier): earlier["workflow_version_id"] for earlier in plans}
        )
        plans.append((yield from _post_with_owner(api, definition, user, dry_run=True, **options)))
    return plans


def push(
    api: Api,
    exported: list[Exported],
    user: str,
    for_start: bool,
    plans: Sequence[PushPlan] | None = None,
    expected_version: int | None = None,
    is_local: bool = False,
    allow_breaking: bool = False,
) -> Operation[dict[str, int]]:
    """Returns the version of each workflow."""
    preconditions = _preconditions(exported, plans, expected_version)
    if allow_breaking:
        preconditions = [options | {"allow_breaking": True} for options in preconditions]
    if plans is not None or expected_version is not None:
        # A conflict must be found before the first bundle or subworkflow is stored.
        yield from plan(api, exported, user, preconditions)
    else:
        yield from check_undecided_files(api, exported)
    versions: dict[str, int] = {}
    for entry, options in zip(exported, preconditions, strict=True):
        definition = _pinned_definition(entry, versions)
        send = (
            functools.partial(_push_for_start, api, definition, user, entry.notices, is_local)
            if for_start
            else functools.partial(
                _push_definition, api, definition, user, entry.notices, **options
            )
        )
        versions[entry.compiled.workflow.id] = yield from _with_bundle(
            api, definition, entry.bundle.data if entry.bundle else None, send
        )
    return versions
