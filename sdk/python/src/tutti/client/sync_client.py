"""`tutti.Client`: pushes workflows, starts runs, and calls the rest of the API from Python.

This module is the public interface and its documentation. Each method only builds an operation from
one of the private modules beside it, and has the connection execute it (`_http/protocol.py`).
`AsyncClient` has the same methods, so a new one must be added to both. The compiler is imported
only when a workflow function is pushed, which keeps the client light for all other uses.
"""

from __future__ import annotations

import datetime as dt
import os
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar, overload

from tutti._api.calendar import Calendar
from tutti._http.connection import Connection
from tutti._http.protocol import Api, Request
from tutti._http.settings import load_settings
from tutti._workflow import Workflow
from tutti.client import _bulk, _deployments, _partitions, _plans, _trials, _workflows
from tutti.client._bulk import BulkKind, BulkTarget
from tutti.client._partitions import Bound, Dimension, KeyState, PartitionParams, PartitionRanges
from tutti.client._runs import RunOperations, find_run
from tutti.client.plans import PushPlan
from tutti.client.responses import ProbeResult
from tutti.client.sync_run import Run

if TYPE_CHECKING:
    from typing_extensions import Self

    from tutti._project.export import Exported

P = ParamSpec("P")
R = TypeVar("R")


class Client:
    """A thread-safe connection to a server. Without arguments, it finds the server and the login as the CLI does.

    Use it in a `with` statement, or call `close`. Each request raises `ConnectionFailed` if no server responds, and a subclass of
    `ApiError`, such as `NotAuthenticated` or `PermissionDenied`, if the server rejects it. These are in `tutti.errors`.
    With several URLs, a client or worker leaves a frozen server after 6 to 10 seconds.

    Args:
        server: A URL, or the URLs of several nodes of a cluster. Default: TUTTI_SERVER, the CLI's current context,
            `tutti dev` for this directory, or http://127.0.0.1:8080.
        context: The name of a context that `tutti login` has saved, in place of `server`.
        token: An API token. Default: TUTTI_TOKEN, or the token that is saved for this server.
        user: The user to act as. Default without a credential: TUTTI_USER or USER.
        env: The environment of a project that all requests apply to, as NAME or PROJECT@NAME. Default: TUTTI_ENV, or production.
        retry_timeout: For how many seconds a request is repeated after transient failures. It never takes effect twice. Default: 30.

    Raises:
        TuttiError: The context does not exist, or belongs to another server.
    """

    def __init__(
        self,
        server: str | Sequence[str] | None = None,
        *,
        context: str | None = None,
        token: str | None = None,
        user: str | None = None,
        env: str | None = None,
        retry_timeout: float = 30,
    ) -> None:
        self._connection = Connection(
            load_settings(server, context=context, token=token, user=user, env=env)
        )
        self._api = Api(retry_timeout, needs_environments=bool(self._connection.settings.env))

    def push(
        self,
        workflow: Workflow[..., Any],
        *,
        plans: Sequence[PushPlan] | None = None,
        expected_version: int | None = None,
        allow_breaking: bool = False,
    ) -> int:
        """Deploys a workflow with its code and its subworkflows: it becomes the active version, and its triggers start runs.

        Returns the version, which is new only if something has changed. For a new version, standard error shows which Python environment
        the steps get, and any warnings.

        Args:
            workflow: A function with `@tutti.workflow`.
            plans: The result of `plan_push`. Default: the push is not compared with a plan.
            expected_version: The version that must still be the latest, or 0 if the workflow must not exist. Default: any.
            allow_breaking: Push although a workflow of another owner needs the signal events that change.

        Raises:
            DefinitionError: The workflow function cannot be traced.
            InvalidDefinition: The server rejects the definition.
            StateChanged: A plan is outdated, or another version is the latest.
            TuttiError: The project is too large, or its lock cannot be exported.
        """
        user = self._connection.settings.user
        operation = _deployments.push(
            self._api,
            self._export(workflow),
            user,
            False,
            plans,
            expected_version,
            allow_breaking=allow_breaking,
        )
        return self._connection.run(operation)[workflow.id]

    def plan_push(self, workflow: Workflow[..., Any]) -> list[PushPlan]:
        """Returns what `push` would do, or raises its errors: a plan for each subworkflow, and last that of the workflow. It changes nothing.

        Args:
            workflow: A function with `@tutti.workflow`.
        """
        return self._connection.run(
            _deployments.plan(self._api, self._export(workflow), self._connection.settings.user)
        )

    def _export(self, workflow: Workflow[..., Any]) -> list[Exported]:
        from tutti._project.export import export

        return export(
            [workflow], self._connection.settings.is_local, self._connection.settings.in_place
        )

    def _version_to_start(
        self, workflow: Workflow[..., Any] | str, version: int | str | None
    ) -> tuple[str, int | str]:
        if version or isinstance(workflow, str):
            return "", version or "active"
        settings = self._connection.settings
        operation = _trials.store_for_start(
            self._api, workflow, self._export(workflow), settings.user, settings.is_local
        )
        return self._connection.run(operation)

    def push_definition(
        self,
        definition: dict[str, Any],
        bundle: bytes | None = None,
        *,
        plan_id: str | None = None,
        expected_version: int | None = None,
    ) -> int:
        """Pushes a definition in the JSON format, unless it is unchanged. Returns the version.

        Args:
            definition: The body of the request, with `workflow` and optionally `properties`.
            bundle: The zip archive that its steps name as their `bundle`. Default: none is uploaded.
            plan_id: From `plan_push_definition`. Default: the push is not compared with a plan.
            expected_version: As for `push`.

        Raises:
            InvalidDefinition: The server rejects the definition.
            StateChanged: The plan is outdated, or another version is the latest.
        """
        user = self._connection.settings.user
        return self._connection.run(
            _deployments.push_json(
                self._api,
                definition,
                bundle,
                user,
                plan_id=plan_id,
                expected_version=expected_version,
            )
        )

    def plan_push_definition(self, definition: dict[str, Any]) -> PushPlan:
        """Returns what `push_definition` would do, or raises its errors. It changes nothing.

        Args:
            definition: As for `push_definition`.
        """
        return self._connection.run(
            _deployments.plan_json(self._api, definition, self._connection.settings.user)
        )

    @overload
    def start(self, workflow: Workflow[P, R], /, *args: P.args, **kwargs: P.kwargs) -> Run[R]: ...
    @overload
    def start(self, workflow: str, /, **kwargs: Any) -> Run[Any]: ...
    def start(self, workflow: Workflow[..., Any] | str, /, *args: Any, **kwargs: Any) -> Run[Any]:
        """Starts a run, and returns it without waiting.

        A workflow function is pushed first, as by `push`. If the workflow has triggers, or a project has deployed it to production, changed
        code runs as an inactive version. If another user has pushed the workflow, it runs as a `trial`. Standard error says so. On the server of
        `tutti dev`, only a change of the triggers needs a `push`.

        Args:
            workflow: A function with `@tutti.workflow`, or the ID of a workflow, whose active version is started.
            args, kwargs: The arguments of the workflow. With an ID, only keyword arguments.

        Raises:
            DefinitionError: The workflow function cannot be traced.
            InvalidDefinition: The server rejects the definition.
            InvalidParameter: An argument is missing, or does not match its annotation.
            WorkflowNotFound: No workflow has this ID, or it has no such version.
            TypeError: The function does not take these arguments.
        """
        return self.submit(workflow, _workflows.bind_arguments(workflow, args, kwargs))

    def submit(
        self,
        workflow: Workflow[..., R] | str,
        params: Mapping[str, Any] | None = None,
        *,
        request_id: str | None = None,
        version: int | str | None = None,
        run_time: dt.datetime | None = None,
        bypass_cache: bool = False,
    ) -> Run[R]:
        """`start` with options.

        Args:
            workflow: A function with `@tutti.workflow`, or the ID of a workflow.
            params: The arguments of the workflow, by name. Default: none.
            request_id: Any string. Starts with the same one return the same run. Default: each call starts a run.
            version: A version to start, without pushing. Default: the one that is pushed, or for an ID the active one.
            run_time: The logical time of the run, which `tutti.run_time` returns. Default: now.
            bypass_cache: True runs cached steps again, and replaces their results. Default: False.

        Raises:
            DefinitionError: The workflow function cannot be traced.
            InvalidDefinition: The server rejects the definition.
            InvalidParameter: An argument is missing, or does not match its annotation.
            WorkflowNotFound: No workflow has this ID, or it has no such version.
        """
        stored_id, version = self._version_to_start(workflow, version)
        operation = _workflows.start(
            self._api,
            workflow,
            version,
            params or {},
            request_id,
            run_time,
            bypass_cache,
            stored_id,
        )
        workflow_id, instance_id, run_id = self._connection.run(operation)
        return Run(
            self._connection, RunOperations(self._api, workflow, instance_id, run_id, workflow_id)
        )

    def submit_later(
        self,
        workflow: Workflow[..., Any] | str,
        at: dt.datetime | dt.timedelta,
        params: Mapping[str, Any] | None = None,
        *,
        request_id: str | None = None,
        version: int | str | None = None,
        run_time: dt.datetime | None = None,
    ) -> str:
        """Starts one run at a later time, and returns the ID of the request. The server does the waiting.

        Args:
            workflow: A function with `@tutti.workflow`, or the ID of a workflow.
            at: The time, or the delay from now. A time without a time zone is one of this machine.
            params: The arguments of the workflow, by name. Default: none.
            request_id: Any string. Requests with the same one start one run. Default: each call starts a run.
            version: A version to start, without pushing. Default: the one that is pushed, or for an ID the one that is active then.
            run_time: The logical time of the run. Default: its start.

        Raises:
            InvalidParameter: An argument is missing, or does not match its annotation.
            WorkflowNotFound: No workflow has this ID, or it has no such version.
            ApiError: The time is too far ahead, or too many starts are waiting.
        """
        stored_id, version = self._version_to_start(workflow, version)
        operation = _workflows.start_later(
            self._api, workflow, version, params or {}, request_id, run_time, at, stored_id
        )
        return self._connection.run(operation)

    def cancel_delayed_start(self, workflow_id: str, request_id: str) -> None:
        """Cancels a start of `submit_later`.

        Args:
            workflow_id: The ID of its workflow.
            request_id: What `submit_later` has returned, or was given.

        Raises:
            ApiError: No such start is waiting.
        """
        self._connection.run(_workflows.cancel_delayed_start(self._api, workflow_id, request_id))

    def trial(
        self,
        workflow: Workflow[..., R],
        params: Mapping[str, Any] | None = None,
        *,
        only: str | None = None,
        from_instance: int | str | None = None,
    ) -> Run[R]:
        """Starts a workflow function as your trial: without deploying it, and without triggers, hooks or signals.

        Args:
            workflow: A function with `@tutti.workflow`.
            params: The arguments of the workflow, by name. Default: none.
            only: The ID of the one step to run. It reads the results of a run of the deployed workflow, and
                `Run.outputs` has its value. Default: all steps run.
            from_instance: The number of that run. Requires `only`. Default: the latest.

        Raises:
            DefinitionError: The workflow function cannot be traced.
            InvalidDefinition: The server rejects the definition.
            BadRequest: The step does not exist, or that run lacks a result that it reads.
        """
        operation = _trials.start_trial(
            self._api, workflow, self._export(workflow), params or {}, only, from_instance
        )
        return Run(self._connection, self._connection.run(operation))

    def test_connection(self, name: str) -> ProbeResult:
        """Logs in to a connection from a node, as a step of yours would, and waits for the result.

        Args:
            name: The name of the connection.

        Raises:
            PermissionDenied: You lack the `run` role on the connection.
        """
        return self._connection.run(_trials.test_connection(self._api, name))

    def preview(self, workflow_id: str, source: Mapping[str, Any]) -> ProbeResult:
        """Reads the first rows and the column types of a source on a node, and waits for the result.

        Args:
            workflow_id: A workflow that you may edit. It need not exist.
            source: The `from` of a Copy step, such as {"connection": "dwh", "table": "orders"}.

        Raises:
            BadRequest: The source is invalid.
        """
        return self._connection.run(_trials.preview(self._api, workflow_id, source))

    def get_run(
        self,
        workflow: Workflow[..., R] | str,
        instance_id: int | str = "latest",
        run_id: int | str = "latest",
    ) -> Run[R]:
        """Returns an existing run.

        Args:
            workflow: The ID of a workflow, or its function, whose annotation then decides how `Run.result` decodes the result.
            instance_id: The number of the run. Default: "latest".
            run_id: The number of its attempt. Each restart adds one. Default: "latest".

        Raises:
            NotFound: The workflow, the run or the attempt does not exist.
        """
        return Run(
            self._connection,
            self._connection.run(find_run(self._api, workflow, instance_id, run_id)),
        )

    def upload_file(self, workflow_id: str, path: str | os.PathLike[str]) -> str:
        """Uploads a file, and returns the value for a file parameter or a `Path` argument. Start a run with it within a day.

        Args:
            workflow_id: A workflow that has been pushed.
            path: A file of up to 16 MiB.

        Raises:
            WorkflowNotFound: No workflow has this ID.
        """
        return self._connection.run(_workflows.upload_file(self._api, workflow_id, path))

    def signal(self, name: str, /, **params: int | str | dt.date) -> bool:
        """Sends a signal event. Returns False if the same event exists already.

        Args:
            name: The name of the signal, such as "db/sales".
            params: The values of the event. A date is sent as "2026-01-31".

        Raises:
            BadRequest: The name or a value is invalid.
        """
        return self._connection.run(_workflows.send_signal(self._api, name, params))

    def declare_signal(
        self,
        name: str,
        *,
        partitions: Mapping[str, Dimension] | None = None,
        timezone: str | None = None,
        freshness: dt.timedelta | str | None = None,
        calendar: Calendar | None = None,
    ) -> dict[str, Any]:
        """Declares the partitions of a signal and how fresh it must be, in place of an earlier declaration. Returns the declaration.

        Args:
            name: The name of the signal.
            partitions: By param, a period or a list of values, such as `{"hour": "hourly", "region": ["eu", "us"]}`. Default: none.
            timezone: Of the periods. Default: UTC.
            freshness: How long after its end a period may be incomplete, such as "2h". Default: the signal is never late.
            calendar: The business days, as for a workflow. Default: every day.

        Raises:
            BadRequest: The declaration is invalid.
        """
        return self._connection.run(
            _partitions.declare(self._api, name, partitions, timezone, freshness, calendar)
        )

    def list_partitions(
        self,
        signal: str,
        *,
        start: Bound = None,
        end: Bound = None,
        params: Mapping[str, int | str] | None = None,
        limit: int = 100,
    ) -> dict[str, Any]:
        """Returns the newest `partitions` of a signal, each with its `value` and `state`, and `has_more` if there are older ones.

        Args:
            signal: The name of the signal.
            start, end: The first and the last date or value. Default: no bound.
            params: Only partitions with these values of other params, such as `{"region": "eu"}`. Default: all.
            limit: At most so many, up to 1,000. Default: 100.

        Raises:
            NotFound: The signal has no events and no declared partitions.
        """
        return self._connection.run(
            _partitions.read_page(self._api, signal, start, end, params, limit)
        )

    def withdraw_partition(self, signal: str, params: Mapping[str, int | str]) -> None:
        """Takes back a wrong partition, so that the runs that have read it become stale. Deletes no data.

        Args:
            signal: The name of a signal, or `table:CONNECTION/TABLE`.
            params: The partition, such as `{"day": "2026-01-05"}`.
        """
        self._connection.run(_partitions.withdraw(self._api, signal, params))

    def plan_rerun(
        self,
        focus: str,
        *,
        start: Bound = None,
        end: Bound = None,
        states: Iterable[KeyState] = ("missing", "failed", "stale"),
        history: bool = False,
        partitions: PartitionRanges | None = None,
        params: PartitionParams | None = None,
    ) -> dict[str, Any]:
        """Returns what `start_rerun` would do, and changes nothing: a `summary`, `items` with the `keys` of each workflow, and a `plan_id`.

        Args:
            focus: A signal, or "workflow:ID". The workflows downstream are included.
            start, end: The first and the last date or value. Default: no bound.
            states: Which keys to run. Default: all three kinds.
            history: Keys from before the first `start_on`, and scheduled times without a run, count as missing. Default: they do not.
            partitions: A list of values and `(first, last)` tuples. Only the keys that write these partitions of the signal run, after
                their stale inputs. It replaces `start`, `end` and `history`. Default: all keys, also downstream.
            params: With `partitions`, one or more values of other declared params, such as `{"region": "eu"}`. Default: all values.

        Raises:
            NotFound: The signal or the workflow does not exist.
            PermissionDenied: You have the role `run` on none of the workflows.
        """
        body = _partitions.rerun_body(focus, start, end, states, history, partitions, params)
        return self._connection.run(_bulk.post(self._api, body, dry_run=True))

    def start_rerun(
        self,
        focus: str,
        *,
        start: Bound = None,
        end: Bound = None,
        states: Iterable[KeyState] = ("missing", "failed", "stale"),
        history: bool = False,
        partitions: PartitionRanges | None = None,
        params: PartitionParams | None = None,
        plan_id: str | None = None,
        request_id: str | None = None,
    ) -> dict[str, Any]:
        """Stores a bulk action that runs the missing, failed and stale keys in dependency order. Follow it with `wait_for_bulk_action`.

        Args:
            focus, start, end, states, history, partitions, params: As for `plan_rerun`.
            plan_id: From `plan_rerun`. Default: the action is not compared with a plan.
            request_id: Any string. Calls with the same one return the same action. Default: each call creates an action.

        Raises:
            PermissionDenied: You have the role `run` on none of the workflows.
            StateChanged: The plan is outdated.
        """
        body = _partitions.rerun_body(
            focus, start, end, states, history, partitions, params, request_id
        )
        return self._connection.run(_bulk.post(self._api, body, plan_id=plan_id))

    def plan_bulk_action(
        self,
        action: BulkKind,
        targets: Iterable[BulkTarget] | None = None,
        *,
        filter: Mapping[str, object] | None = None,
        version: int | str | None = None,
        keep: Sequence[str] = (),
    ) -> dict[str, Any]:
        """Returns what `start_bulk_action` would do, and changes nothing: a `summary`, the `items` and a `plan_id`.

        Args:
            action: "restart", "stop", "kill" or "acknowledge" for runs; "pause" or "resume" for workflows.
            targets: The runs or workflows. A run is a `Run`, or an element of a list such as `get("/runs")`.
            filter: In place of `targets`: the filters of `GET /runs` or `GET /workflows`, such as `{"tag": "sales", "since": "6h"}`.
            version: For "restart": a number, "active" or "latest". Default: each run keeps its version.
            keep: For "restart": as for `Run.restart`. Default: none.

        Raises:
            PermissionDenied: You have the role `run` on none of the workflows.
        """
        return self._connection.run(
            _bulk.post(
                self._api, _bulk.request_body(action, targets, filter, version, keep), dry_run=True
            )
        )

    def start_bulk_action(
        self,
        action: BulkKind,
        targets: Iterable[BulkTarget] | None = None,
        *,
        filter: Mapping[str, object] | None = None,
        version: int | str | None = None,
        keep: Sequence[str] = (),
        plan_id: str | None = None,
        request_id: str | None = None,
    ) -> dict[str, Any]:
        """Stores an action on many runs or workflows, and returns it with its `bulk_action_id`. The server applies each item once.

        The result has up to 1,000 items; `get_bulk_action` has all. If the filter matches nothing, nothing is stored and the ID is `None`.

        Args:
            action, targets, filter, version, keep: As for `plan_bulk_action`.
            plan_id: From `plan_bulk_action`. Default: the action is not compared with a plan.
            request_id: Any string. Calls with the same one return the same action. Default: each call creates an action.

        Raises:
            PermissionDenied: You have the role `run` on none of the workflows.
            StateChanged: The plan is outdated.
        """
        return self._connection.run(
            _bulk.create(
                self._api,
                _bulk.request_body(action, targets, filter, version, keep, request_id),
                plan_id,
            )
        )

    def get_bulk_action(self, bulk_action_id: int) -> dict[str, Any]:
        """Returns a bulk action with its `status`, its `counts` and the `state` of each of its `items`.

        Args:
            bulk_action_id: From `start_bulk_action`, or from `get("/bulk-actions")`.

        Raises:
            NotFound: The action does not exist, or has expired.
        """
        return self._connection.run(_bulk.get(self._api, bulk_action_id))

    def wait_for_bulk_action(
        self, bulk_action_id: int, timeout: float | None = None
    ) -> dict[str, Any]:
        """Waits until no item is left, and returns the action. Items may have failed, and restarted runs may still be running.

        Args:
            bulk_action_id: From `start_bulk_action`.
            timeout: Seconds to wait. Default: no limit.

        Raises:
            WaitTimeout: The action has not finished in time. It continues.
        """
        return self._connection.run(_bulk.wait(self._api, bulk_action_id, timeout))

    def cancel_bulk_action(self, bulk_action_id: int) -> dict[str, Any]:
        """Cancels the items that have not been applied, and returns the action.

        Args:
            bulk_action_id: From `start_bulk_action`.

        Raises:
            NotFound: The action does not exist, or has expired.
        """
        return self._connection.run(_bulk.cancel(self._api, bulk_action_id))

    def get(self, path: str) -> Any:
        """Reads any route of the REST API, and returns its JSON.

        Args:
            path: The part after /api/v3, such as "/runs?status=failed".

        Raises:
            ApiError: The server rejects the request.
        """
        return self.request("GET", path)

    def request(self, method: str, path: str, body: Any = None) -> Any:
        """Calls any route of the REST API, and returns its JSON. The request is repeated after a transient failure, so it must be idempotent.

        Args:
            method: An HTTP method, such as "PUT".
            path: The part after /api/v3.
            body: A value to send as JSON. Default: no body.

        Raises:
            ApiError: The server rejects the request.
        """
        return self._connection.run(
            _plans.call(self._api, method, f"/api/v3/{path.lstrip('/')}", body)
        )

    def download(self, url: str) -> bytes:
        """Returns the content of a step's file.

        Args:
            url: The field `url` that the API lists for the file.

        Raises:
            NotFound: The file does not exist, or retention has deleted it.
        """
        return self._connection.run(self._api.send(Request("GET", url))).body

    def close(self) -> None:
        """Closes the connections. Runs keep running."""
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
