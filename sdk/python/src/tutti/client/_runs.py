"""The operations behind `Run` and `AsyncRun`: waiting, results, logs, restarts and stops.

Each method that calls the server is a generator that a connection executes (`_http/protocol.py`).
Its requests may be repeated, so an action names its run, a request ID or a plan, and then cannot
take effect twice.

A workflow's return value is in the parameters of its step `result`. It is decoded by the function's
annotation if the caller has the function, and otherwise as plain data.
"""

from __future__ import annotations

import contextlib
import json
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, cast

from tutti._http.blobs import ServerStore
from tutti._http.connection import Connection
from tutti._http.protocol import Api, Operation, Request, api_path
from tutti._values.codec import Codec
from tutti._values.exact import EXACT
from tutti._values.params import from_param
from tutti._values.schema import ANY, NONE, STR, Schema
from tutti._values.signature import result_schema
from tutti._workflow import Workflow
from tutti.client import _plans
from tutti.client._attempts import FAILED_STEPS, RunReader
from tutti.client._display import warning_lines
from tutti.client._workflows import kept_steps, post_with_params, request_uuid, run_params
from tutti.client.responses import FailedLeaf, RunStatus, RunWarning, Summary
from tutti.errors import (
    NotFound,
    PermissionDenied,
    RunFailed,
    StepNotFound,
    TuttiError,
    WaitTimeout,
)

UNFINISHED = ("CREATED", "IN_PROGRESS", "PAUSED")
_WAIT_MS_MAX = 30_000


def _without_classes(schema: Schema) -> Schema:
    if schema.kind == "enum":
        return ANY
    args = tuple(map(_without_classes, schema.args))
    return Schema("typeddict", args, schema.names) if schema.fields else Schema(schema.kind, args)


def _plain_schema(params: Mapping[str, Any]) -> Schema:
    """The schema that the step `result` names. A caller who has only the workflow's ID lacks its classes, so records become dicts."""
    if isinstance(params.get("value_type"), str):
        return _without_classes(Schema.from_json(json.loads(params["value_type"])))
    return STR if isinstance(params.get("value"), str) else ANY


class RunOperations:
    def __init__(
        self,
        api: Api,
        workflow: Workflow[..., Any] | str,
        instance_id: int,
        run_id: int,
        workflow_id: str = "",
        only_step: str | None = None,
    ) -> None:
        """`workflow_id` is that of the run, which for a trial is not that of the function. A trial may run `only_step`."""
        self.api = api
        self.workflow = workflow
        self.workflow_id = workflow_id or (workflow if isinstance(workflow, str) else workflow.id)
        self.instance_id = instance_id
        self.run_id = run_id
        self.only_step = only_step
        self._has_shown_warnings = False

    def __str__(self) -> str:
        return f"{self.workflow_id}/{self.instance_id}.{self.run_id}"

    def _instance_path(self, *segments: object, **query: object) -> str:
        return api_path(
            "workflows", self.workflow_id, "instances", self.instance_id, *segments, **query
        )

    def _path(self, *segments: object, **query: object) -> str:
        return self._instance_path("runs", self.run_id, *segments, **query)

    def get(self, *segments: object, **query: object) -> Operation[Any]:
        return self.api.call("GET", self._path(*segments, **query))

    def wait(self, timeout: float | None) -> Operation[RunStatus]:
        deadline = None if timeout is None else time.monotonic() + timeout
        while True:
            wait_ms = (
                _WAIT_MS_MAX
                if deadline is None
                else max(0, min(_WAIT_MS_MAX, round((deadline - time.monotonic()) * 1000)))
            )
            status: RunStatus = (yield from self.get("status", wait_ms=wait_ms))["status"]
            if status not in UNFINISHED:
                return status
            if deadline is not None and time.monotonic() >= deadline:
                raise WaitTimeout(f"{self} is still {status} after {timeout} seconds")

    def warnings(self) -> Operation[list[RunWarning]]:
        return list((yield from self.get("progress")).get("warnings", {}).get("elements", ()))

    def show_warnings(self, progress: dict[str, Any]) -> None:
        """Only once, when the run has finished."""
        for line in () if self._has_shown_warnings else warning_lines(progress):
            print(f"tutti: {line}", file=sys.stderr)
        self._has_shown_warnings = True

    def raw_result(self, timeout: float | None) -> Operation[tuple[Any, Schema]]:
        """The parameters of the step `result`, and how to decode it."""
        status = yield from self.wait(timeout)
        self.show_warnings((yield from self.get("progress")))
        if status != "SUCCEEDED":
            raise (yield from self.failure(status))
        schema = (
            None
            if isinstance(self.workflow, str)
            else result_schema(self.workflow.function, is_hint=True)
        )
        if schema == NONE:
            return {}, NONE
        try:
            step = yield from self.result_step()
        except StepNotFound:
            if self.only_step is not None and schema is not None:
                raise TuttiError(
                    f"{self} ran only the step {self.only_step}, so the workflow has no result; use outputs()"
                ) from None
            return {}, NONE
        if schema is not None and step["runtime_state"]["status"] == "UNSATISFIED":
            raise TuttiError(f"{self} has no result, because a step that it depends on was skipped")
        params = {
            name: param.get("evaluated_result") for name, param in step.get("params", {}).items()
        }
        return params, schema or _plain_schema(params)

    def result_step(self) -> Operation[Any]:
        """A later run of the instance may have another result, and this run may have kept that of an earlier one."""
        step = yield from self.api.call("GET", self._instance_path("steps", "result"))
        if step["workflow_run_id"] <= self.run_id:
            return step
        for run_id in range(self.run_id, 1, -1):
            with contextlib.suppress(NotFound):
                return (
                    yield from self.api.call(
                        "GET",
                        self._instance_path(
                            "runs", run_id, "steps", "result", "attempts", "latest"
                        ),
                    )
                )
        return (
            yield from self.api.call(
                "GET", self._instance_path("runs", 1, "steps", "result", "attempts", "latest")
            )
        )

    def summary(self, step: str = "", generated: bool = False) -> Operation[Summary]:
        return self.get("tree", "summary", path=step, generated=generated)

    def failure(self, status: str) -> Operation[RunFailed]:
        steps = (yield from self.get("progress"))["steps"]
        failures = {
            step["step_id"]: step.get("message", step["status"])
            for step in steps
            if step["status"] in FAILED_STEPS
        }
        try:
            summary = yield from self.summary()
        except PermissionDenied:  # The token of a step may not read summaries.
            reasons = (yield from self.get("why"))["reasons"]
            causes = [
                ": ".join(filter(None, (reason.get("step_id"), reason["message"])))
                for reason in reasons
            ]
            return RunFailed("\n".join([f"{self} is {status}", *causes]), status, failures)
        # The first leaf below a step is its cause. A dynamic step also has its other failed calls.
        leaves: dict[str, FailedLeaf] = {}
        for leaf in summary.get("failures", ()):
            leaves.setdefault(leaf["top_step_id"], leaf)
        causes = [
            leaves[step]["text"] if step in leaves else f"{step}: {message}"
            for step, message in failures.items()
        ]
        failures |= {step: leaves[step]["text"] for step in failures if step in leaves}
        state = "" if failures or "message" not in summary else f": {summary['message']}"
        lines = [f"{self} is {status}{state}", *causes]
        if "failure" in summary and "traceback" in summary["failure"]:
            lines += ["", summary["failure"]["traceback"].rstrip()]
        return RunFailed("\n".join(lines), status, failures)

    def logs(self, step_id: str, stream: str, attempt: int | str) -> Operation[str]:
        pieces, offset = [], 0
        while True:
            page = yield from self.get(
                "steps",
                step_id,
                "attempts",
                attempt,
                "logs",
                stream=stream,
                offset=offset,
                limit=1 << 20,
            )
            pieces.append(page["text"])
            if (
                page["complete"]
                or page["next_offset"] == offset
                or page["next_offset"] >= page["size"]
            ):
                return "".join(pieces)
            offset = page["next_offset"]

    def end(self, action: str, **options: object) -> Operation[Any]:
        """`stop` or `kill`. Naming the run keeps a repeated request from ending a later one."""
        return _plans.call(self.api, "PUT", self._path("actions", action, **options))

    def post_restart(
        self,
        from_beginning: bool,
        version: int | str | None,
        params: Mapping[str, Any],
        keep: Sequence[str],
        request_id: str | None = None,
        **options: object,
    ) -> Operation[Any]:
        path = self._instance_path("actions", "restart", validate=True, **options)
        yield from _plans.require_support(self.api, "POST", path)
        policy = "RESTART_FROM_BEGINNING" if from_beginning else "RESTART_FROM_INCOMPLETE"
        used_version = version or (
            (yield from self.get())["workflow_version_id"] if params else "default"
        )
        body: dict[str, Any] = {
            "request_id": request_uuid(request_id),
            "restart_policy": policy,
            "run_params": (
                yield from run_params(
                    self.api, self.workflow, self.workflow_id, used_version, params
                )
            ),
        }
        if version is not None:
            body["version"] = version
        return (yield from post_with_params(self.api, path, body | kept_steps(keep)))

    def restart(
        self,
        from_beginning: bool,
        version: int | str | None,
        params: Mapping[str, Any],
        keep: Sequence[str],
        **options: object,
    ) -> Operation[RunOperations]:
        request_id = request_uuid(None)
        response = yield from self.post_restart(
            from_beginning, version, params, keep, request_id, **options
        )
        for note in response.get("warnings", ()):
            print(f"tutti: note: {note}", file=sys.stderr)
        restarted = yield from self.api.call(
            "GET", api_path("workflows", self.workflow_id, "requests", request_id)
        )
        return RunOperations(
            self.api,
            self.workflow,
            self.instance_id,
            restarted["workflow_run_id"],
            self.workflow_id,
            self.only_step,
        )

    def act_on_step(
        self, action: str, step_id: str, version: int | str | None = None, keep: Sequence[str] = ()
    ) -> Operation[RunOperations]:
        """`restart` or `skip`. Returns the latest run afterwards, which is a new one if the instance had finished."""
        path = self._instance_path("steps", step_id, "actions", action, any_state=True)
        if action == "restart":
            body = {"request_id": request_uuid(None), "restart_policy": "RESTART_FROM_INCOMPLETE"}
            body |= kept_steps(keep)
            response = yield from self.api.call(
                "POST", path, body if version is None else {**body, "version": version}
            )
        else:
            # A skip has no request ID, so its plan keeps a repeated request from being applied.
            response = yield from _plans.call(self.api, "PUT", f"{path}&dry_run=true")
            yield from self.api.call("PUT", f"{path}&blocking=false&plan_id={response['plan_id']}")
        for note in response.get("warnings", ()):
            print(f"tutti: note: {note}", file=sys.stderr)
        latest = yield from self.api.call("GET", self._instance_path("runs", "latest", "summary"))
        return RunOperations(
            self.api,
            self.workflow,
            self.instance_id,
            latest["workflow_run_id"],
            self.workflow_id,
            self.only_step,
        )

    def watch(self, show: Callable[[dict[str, Any]], None]) -> Operation[RunStatus]:
        """Calls `show` with each change of the progress. A stream that breaks is opened again."""
        pending = bytearray()

        def read_events(piece: bytes) -> bool:
            *events, rest = (pending + piece).split(b"\n\n")
            pending[:] = rest
            for event in events:
                fields = dict(line.partition(b": ")[::2] for line in bytes(event).splitlines())
                if fields.get(b"event") == b"progress":
                    show(json.loads(fields[b"data"]))
            return True

        while True:
            pending.clear()
            yield Request("GET", self._path("progress", "stream"), sink=read_events)
            progress = yield from self.get("progress")
            show(progress)
            if progress["status"] not in UNFINISHED:
                self.show_warnings(progress)
                return cast(RunStatus, progress["status"])
            yield 0.5

    def reader(self, connection: Connection) -> RunReader:
        return RunReader(connection, self.api, self.workflow_id, self.instance_id, self.run_id)

    def decode(self, raw: Any, schema: Schema, connection: Connection, trust: bool) -> Any:
        """Blocks while it downloads blobs."""
        codec = Codec(
            ServerStore(connection, self.api, self.workflow_id, self.instance_id),
            trust,
            keeps_fields=True,
        )
        return from_param(raw.get("value"), schema, codec, raw.get(EXACT))


def find_run(
    api: Api, workflow: Workflow[..., Any] | str, instance_id: int | str, run_id: int | str
) -> Operation[RunOperations]:
    workflow_id = workflow if isinstance(workflow, str) else workflow.id
    found = yield from api.call(
        "GET",
        api_path("workflows", workflow_id, "instances", instance_id, "runs", run_id, "status"),
    )
    return RunOperations(api, workflow, found["workflow_instance_id"], found["workflow_run_id"])
