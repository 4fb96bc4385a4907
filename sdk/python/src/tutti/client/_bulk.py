"""Operations on stored bulk actions.

A bulk action restarts, stops or pauses many runs or workflows. The server stores it and works
through its items, so these operations only create it, wait for it, and join the pages of its items.
Its request ID makes a repeated request harmless.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Literal, Protocol

from tutti._http.protocol import Api, Operation, api_path
from tutti._workflow import Workflow
from tutti.client import _plans
from tutti.client._workflows import kept_steps, request_uuid
from tutti.errors import WaitTimeout

BulkKind = Literal["restart", "stop", "kill", "acknowledge", "pause", "resume"]
_RUN_FIELDS = ("workflow_id", "workflow_instance_id", "workflow_run_id")
_WAIT_SECONDS_MAX = 30.0
_POLL_SECONDS_MAX = 1.0


class _NamedRun(Protocol):
    workflow_id: str
    instance_id: int
    run_id: int


BulkTarget = _NamedRun | Mapping[str, Any] | Workflow[..., Any] | str


def _entry(target: BulkTarget) -> Any:
    if isinstance(target, str):
        return target
    if isinstance(target, Workflow):
        return target.id
    if isinstance(target, Mapping):
        return {name: target.get(name) for name in _RUN_FIELDS}
    return dict(
        zip(_RUN_FIELDS, (target.workflow_id, target.instance_id, target.run_id), strict=True)
    )


def request_body(
    action: BulkKind,
    targets: Iterable[BulkTarget] | None,
    conditions: Mapping[str, object] | None,
    version: int | str | None,
    keep: Sequence[str] = (),
    request_id: str | None = None,
) -> dict[str, Any]:
    body = {"action": action, "version": version, "request_id": request_uuid(request_id)}
    body |= kept_steps(keep)
    if targets is None and conditions is not None:
        return {**body, "filter": dict(conditions)}
    if targets is None or conditions is not None:
        raise TypeError("pass exactly one of targets and filter")
    if isinstance(targets, str | Mapping):
        raise TypeError("targets must be a list of runs or workflow IDs, not a single one")
    field = "workflows" if action.lower() in ("pause", "resume") else "runs"
    return {**body, field: [_entry(target) for target in targets]}


def post(api: Api, body: Mapping[str, Any], **query: object) -> Operation[dict[str, Any]]:
    return _plans.call(api, "POST", api_path("bulk-actions", **query), body)


def create(api: Api, body: Mapping[str, Any], plan_id: str | None) -> Operation[dict[str, Any]]:
    action = yield from post(api, body, plan_id=plan_id)
    # If nothing matches, the server stores no action and returns the empty plan.
    return {"bulk_action_id": None, "status": "COMPLETED", **action}


def _with_all_items(api: Api, action: dict[str, Any]) -> Operation[dict[str, Any]]:
    page = action
    while cursor := page.pop("next_cursor", None):
        page = yield from api.call(
            "GET", api_path("bulk-actions", action["bulk_action_id"], cursor=cursor)
        )
        action["items"] += page["items"]
    return action


def get(api: Api, bulk_action_id: int) -> Operation[dict[str, Any]]:
    action = yield from api.call("GET", api_path("bulk-actions", bulk_action_id))
    return (yield from _with_all_items(api, action))


def cancel(api: Api, bulk_action_id: int) -> Operation[dict[str, Any]]:
    action = yield from api.call(
        "POST", api_path("bulk-actions", bulk_action_id, "actions", "cancel")
    )
    return (yield from _with_all_items(api, action))


def wait(api: Api, bulk_action_id: int, timeout: float | None) -> Operation[dict[str, Any]]:
    start, delay = time.monotonic(), 0.02
    while True:
        sent = time.monotonic()
        seconds = (
            _WAIT_SECONDS_MAX
            if timeout is None
            else max(0, min(_WAIT_SECONDS_MAX, start + timeout - sent))
        )
        action: dict[str, Any] = yield from api.call(
            "GET", api_path("bulk-actions", bulk_action_id, wait_ms=round(seconds * 1000))
        )
        if action["status"] != "IN_PROGRESS":
            return (yield from _with_all_items(api, action))
        if timeout is not None and time.monotonic() - start >= timeout:
            raise WaitTimeout(
                f"bulk action {bulk_action_id} is still IN_PROGRESS after {timeout} seconds"
            )
        # A server that has too many waiting requests responds immediately.
        yield max(0.0, sent + delay - time.monotonic())
        delay = min(2 * delay, _POLL_SECONDS_MAX)
