"""`tutti.AsyncClient`: the methods of `tutti.Client` as coroutines.

Both clients execute the same operations, so this module only chooses and awaits them, and takes its
docstrings from `Client` and `Run`. A new method must be added to both. Work that blocks, such as
tracing a workflow or downloading and decoding a result, runs in a thread.
"""

from __future__ import annotations

import asyncio
import contextlib
import datetime as dt
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Generic, Literal, ParamSpec, TypeVar, cast, overload

from tutti._api.calendar import Calendar
from tutti._http.connection import Connection
from tutti._http.protocol import Api, Request
from tutti._http.settings import load_settings
from tutti._workflow import Workflow
from tutti.client import _bulk, _deployments, _partitions, _plans, _trials, _workflows
from tutti.client._bulk import BulkKind, BulkTarget
from tutti.client._display import live_display
from tutti.client._partitions import Bound, Dimension, KeyState, PartitionParams, PartitionRanges
from tutti.client._runs import RunOperations, find_run
from tutti.client._step_values import load_arguments, load_result
from tutti.client.plans import ActionPlan, PushPlan
from tutti.client.responses import ProbeResult, Reason, RunStatus, RunWarning, StepStatus, Summary
from tutti.client.sync_client import Client
from tutti.client.sync_run import Run

if TYPE_CHECKING:
    from typing_extensions import Self

    from tutti._http.async_connection import AsyncConnection
    from tutti._project.export import Exported

P = ParamSpec("P")
R = TypeVar("R")
C = TypeVar("C", bound=type)


def _documented_like(model: type) -> Callable[[C], C]:
    """Gives the coroutines the documentation of the methods that they mirror."""

    def decorate(cls: C) -> C:
        for name, method in vars(cls).items():
            if not name.startswith("_"):
                method.__doc__ = getattr(model, name).__doc__
        return cls

    return decorate


@_documented_like(Run)
class AsyncRun(Generic[R]):
    """Like `tutti.Run`, with coroutines. `AsyncClient.start`, `submit` and `get_run` return it."""

    def __init__(self, connection: AsyncConnection, operations: RunOperations) -> None:
        self._connection = connection
        self._operations = operations
        self.workflow_id = operations.workflow_id
        self.instance_id = operations.instance_id
        self.run_id = operations.run_id

    async def status(self) -> RunStatus:
        return cast(
            RunStatus, (await self._connection.run(self._operations.get("status")))["status"]
        )

    async def wait(self, timeout: float | None = None) -> RunStatus:
        return await self._connection.run(self._operations.wait(timeout))

    async def result(self, timeout: float | None = None, *, trust: bool = False) -> R:
        raw, schema = await self._connection.run(self._operations.raw_result(timeout))
        blocking = Connection(self._connection.settings)
        try:
            return cast(
                R, await asyncio.to_thread(self._operations.decode, raw, schema, blocking, trust)
            )
        finally:
            blocking.close()

    async def watch(self) -> RunStatus:
        return await self._connection.run(
            self._operations.watch(live_display(self._connection.server))
        )

    async def steps(self) -> dict[str, StepStatus]:
        return {
            step["step_id"]: step["status"]
            for step in (await self._connection.run(self._operations.get("progress")))["steps"]
        }

    async def summary(self, step: str = "", *, generated: bool = False) -> Summary:
        return await self._connection.run(self._operations.summary(step, generated))

    async def warnings(self) -> list[RunWarning]:
        return await self._connection.run(self._operations.warnings())

    async def outputs(self) -> dict[str, dict[str, Any]]:
        return dict((await self._connection.run(self._operations.get("outputs")))["outputs"])

    async def step_arguments(
        self, step: str, *, attempt: int | str = "latest", trust: bool = False
    ) -> dict[str, Any]:
        with contextlib.closing(Connection(self._connection.settings)) as blocking:
            return await asyncio.to_thread(
                load_arguments, self._operations.reader(blocking), step, attempt, trust
            )

    async def step_result(self, step: str, *, trust: bool = False) -> Any:
        with contextlib.closing(Connection(self._connection.settings)) as blocking:
            return await asyncio.to_thread(
                load_result, self._operations.reader(blocking), step, trust
            )

    async def logs(
        self,
        step_id: str,
        stream: Literal["stdout", "stderr"] = "stdout",
        attempt: int | str = "latest",
    ) -> str:
        return await self._connection.run(self._operations.logs(step_id, stream, attempt))

    async def why(self) -> list[Reason]:
        return list((await self._connection.run(self._operations.get("why")))["reasons"])

    async def stop(self, *, plan_id: str | None = None) -> None:
        await self._connection.run(self._operations.end("stop", plan_id=plan_id))

    async def kill(self, *, plan_id: str | None = None) -> None:
        await self._connection.run(self._operations.end("kill", plan_id=plan_id))

    async def restart(
        self,
        *,
        from_beginning: bool = False,
        version: int | str | None = None,
        params: Mapping[str, Any] | None = None,
        keep: Sequence[str] = (),
        plan_id: str | None = None,
        expected_run_id: int | None = None,
    ) -> AsyncRun[R]:
        operation = self._operations.restart(
            from_beginning,
            version,
            params or {},
            keep,
            plan_id=plan_id,
            expected_run_id=expected_run_id,
        )
        return AsyncRun(self._connection, await self._connection.run(operation))

    async def restart_step(
        self, step_id: str, *, version: int | str | None = None, keep: Sequence[str] = ()
    ) -> AsyncRun[R]:
        return AsyncRun(
            self._connection,
            await self._connection.run(
                self._operations.act_on_step("restart", step_id, version, keep)
            ),
        )

    async def skip_step(self, step_id: str) -> AsyncRun[R]:
        return AsyncRun(
            self._connection,
            await self._connection.run(self._operations.act_on_step("skip", step_id)),
        )

    async def plan_restart(
        self,
        *,
        from_beginning: bool = False,
        version: int | str | None = None,
        params: Mapping[str, Any] | None = None,
        keep: Sequence[str] = (),
    ) -> ActionPlan:
        return cast(
            ActionPlan,
            await self._connection.run(
                self._operations.post_restart(
                    from_beginning, version, params or {}, keep, dry_run=True
                )
            ),
        )

    async def plan_stop(self) -> ActionPlan:
        return cast(
            ActionPlan, await self._connection.run(self._operations.end("stop", dry_run=True))
        )

    async def plan_kill(self) -> ActionPlan:
        return cast(
            ActionPlan, await self._connection.run(self._operations.end("kill", dry_run=True))
        )

    def __repr__(self) -> str:
        return f"<AsyncRun {self._operations}>"


@_documented_like(Client)
class AsyncClient:
    """Like `tutti.Client`, with coroutines. Use it in an `async with` statement, or await `close`.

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
        ImportError: The package httpx is not installed.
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
        from tutti._http.async_connection import AsyncConnection

        self._connection = AsyncConnection(
            load_settings(server, context=context, token=token, user=user, env=env)
        )
        self._api = Api(retry_timeout, needs_environments=bool(self._connection.settings.env))

    async def push(
        self,
        workflow: Workflow[..., Any],
        *,
        plans: Sequence[PushPlan] | None = None,
        expected_version: int | None = None,
        allow_breaking: bool = False,
    ) -> int:
        user = self._connection.settings.user
        operation = _deployments.push(
            self._api,
            await self._export(workflow),
            user,
            False,
            plans,
            expected_version,
            allow_breaking=allow_breaking,
        )
        return (await self._connection.run(operation))[workflow.id]

    async def plan_push(self, workflow: Workflow[..., Any]) -> list[PushPlan]:
        exported = await self._export(workflow)
        return await self._connection.run(
            _deployments.plan(self._api, exported, self._connection.settings.user)
        )

    async def _export(self, workflow: Workflow[..., Any]) -> list[Exported]:
        from tutti._project.export import export

        settings = self._connection.settings
        return await asyncio.to_thread(export, [workflow], settings.is_local, settings.in_place)

    async def _version_to_start(
        self, workflow: Workflow[..., Any] | str, version: int | str | None
    ) -> tuple[str, int | str]:
        if version or isinstance(workflow, str):
            return "", version or "active"
        settings = self._connection.settings
        operation = _trials.store_for_start(
            self._api, workflow, await self._export(workflow), settings.user, settings.is_local
        )
        return await self._connection.run(operation)

    async def push_definition(
        self,
        definition: dict[str, Any],
        bundle: bytes | None = None,
        *,
        plan_id: str | None = None,
        expected_version: int | None = None,
    ) -> int:
        user = self._connection.settings.user
        operation = _deployments.push_json(
            self._api, definition, bundle, user, plan_id=plan_id, expected_version=expected_version
        )
        return await self._connection.run(operation)

    async def plan_push_definition(self, definition: dict[str, Any]) -> PushPlan:
        return await self._connection.run(
            _deployments.plan_json(self._api, definition, self._connection.settings.user)
        )

    @overload
    async def start(
        self, workflow: Workflow[P, R], /, *args: P.args, **kwargs: P.kwargs
    ) -> AsyncRun[R]: ...
    @overload
    async def start(self, workflow: str, /, **kwargs: Any) -> AsyncRun[Any]: ...
    async def start(
        self, workflow: Workflow[..., Any] | str, /, *args: Any, **kwargs: Any
    ) -> AsyncRun[Any]:
        return await self.submit(workflow, _workflows.bind_arguments(workflow, args, kwargs))

    async def submit(
        self,
        workflow: Workflow[..., R] | str,
        params: Mapping[str, Any] | None = None,
        *,
        request_id: str | None = None,
        version: int | str | None = None,
        run_time: dt.datetime | None = None,
        bypass_cache: bool = False,
    ) -> AsyncRun[R]:
        stored_id, version = await self._version_to_start(workflow, version)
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
        workflow_id, instance_id, run_id = await self._connection.run(operation)
        return AsyncRun(
            self._connection, RunOperations(self._api, workflow, instance_id, run_id, workflow_id)
        )

    async def submit_later(
        self,
        workflow: Workflow[..., Any] | str,
        at: dt.datetime | dt.timedelta,
        params: Mapping[str, Any] | None = None,
        *,
        request_id: str | None = None,
        version: int | str | None = None,
        run_time: dt.datetime | None = None,
    ) -> str:
        stored_id, version = await self._version_to_start(workflow, version)
        operation = _workflows.start_later(
            self._api, workflow, version, params or {}, request_id, run_time, at, stored_id
        )
        return await self._connection.run(operation)

    async def cancel_delayed_start(self, workflow_id: str, request_id: str) -> None:
        await self._connection.run(
            _workflows.cancel_delayed_start(self._api, workflow_id, request_id)
        )

    async def trial(
        self,
        workflow: Workflow[..., R],
        params: Mapping[str, Any] | None = None,
        *,
        only: str | None = None,
        from_instance: int | str | None = None,
    ) -> AsyncRun[R]:
        exported = await self._export(workflow)
        operation = _trials.start_trial(
            self._api, workflow, exported, params or {}, only, from_instance
        )
        return AsyncRun(self._connection, await self._connection.run(operation))

    async def test_connection(self, name: str) -> ProbeResult:
        return await self._connection.run(_trials.test_connection(self._api, name))

    async def preview(self, workflow_id: str, source: Mapping[str, Any]) -> ProbeResult:
        return await self._connection.run(_trials.preview(self._api, workflow_id, source))

    async def get_run(
        self,
        workflow: Workflow[..., R] | str,
        instance_id: int | str = "latest",
        run_id: int | str = "latest",
    ) -> AsyncRun[R]:
        return AsyncRun(
            self._connection,
            await self._connection.run(find_run(self._api, workflow, instance_id, run_id)),
        )

    async def upload_file(self, workflow_id: str, path: str | os.PathLike[str]) -> str:
        return await self._connection.run(_workflows.upload_file(self._api, workflow_id, path))

    async def signal(self, name: str, /, **params: int | str | dt.date) -> bool:
        return await self._connection.run(_workflows.send_signal(self._api, name, params))

    async def declare_signal(
        self,
        name: str,
        *,
        partitions: Mapping[str, Dimension] | None = None,
        timezone: str | None = None,
        freshness: dt.timedelta | str | None = None,
        calendar: Calendar | None = None,
    ) -> dict[str, Any]:
        return await self._connection.run(
            _partitions.declare(self._api, name, partitions, timezone, freshness, calendar)
        )

    async def list_partitions(
        self,
        signal: str,
        *,
        start: Bound = None,
        end: Bound = None,
        params: Mapping[str, int | str] | None = None,
        limit: int = 100,
    ) -> dict[str, Any]:
        return await self._connection.run(
            _partitions.read_page(self._api, signal, start, end, params, limit)
        )

    async def withdraw_partition(self, signal: str, params: Mapping[str, int | str]) -> None:
        await self._connection.run(_partitions.withdraw(self._api, signal, params))

    async def plan_rerun(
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
        body = _partitions.rerun_body(focus, start, end, states, history, partitions, params)
        return await self._connection.run(_bulk.post(self._api, body, dry_run=True))

    async def start_rerun(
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
        body = _partitions.rerun_body(
            focus, start, end, states, history, partitions, params, request_id
        )
        return await self._connection.run(_bulk.post(self._api, body, plan_id=plan_id))

    async def plan_bulk_action(
        self,
        action: BulkKind,
        targets: Iterable[BulkTarget] | None = None,
        *,
        filter: Mapping[str, object] | None = None,
        version: int | str | None = None,
        keep: Sequence[str] = (),
    ) -> dict[str, Any]:
        return await self._connection.run(
            _bulk.post(
                self._api, _bulk.request_body(action, targets, filter, version, keep), dry_run=True
            )
        )

    async def start_bulk_action(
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
        return await self._connection.run(
            _bulk.create(
                self._api,
                _bulk.request_body(action, targets, filter, version, keep, request_id),
                plan_id,
            )
        )

    async def get_bulk_action(self, bulk_action_id: int) -> dict[str, Any]:
        return await self._connection.run(_bulk.get(self._api, bulk_action_id))

    async def wait_for_bulk_action(
        self, bulk_action_id: int, timeout: float | None = None
    ) -> dict[str, Any]:
        return await self._connection.run(_bulk.wait(self._api, bulk_action_id, timeout))

    async def cancel_bulk_action(self, bulk_action_id: int) -> dict[str, Any]:
        return await self._connection.run(_bulk.cancel(self._api, bulk_action_id))

    async def get(self, path: str) -> Any:
        return await self.request("GET", path)

    async def request(self, method: str, path: str, body: Any = None) -> Any:
        return await self._connection.run(
            _plans.call(self._api, method, f"/api/v3/{path.lstrip('/')}", body)
        )

    async def download(self, url: str) -> bytes:
        return (await self._connection.run(self._api.send(Request("GET", url)))).body

    async def close(self) -> None:
        await self._connection.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
