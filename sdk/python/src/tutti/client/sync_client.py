"""`tutti.Client`."""

from __future__ import annotations

import datetime as dt
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Generic, Literal, ParamSpec, TypeVar, cast, overload

from tutti._api.workflow import Workflow
from tutti._http.connection import Connection
from tutti._http.protocol import Api, Request
from tutti._http.settings import load_settings
from tutti.client import _workflows
from tutti.client._display import live_display, progress_html
from tutti.client._runs import RunOperations, find_run

if TYPE_CHECKING:
    from typing_extensions import Self

P = ParamSpec("P")
R = TypeVar("R")


class Run(Generic[R]):
    """One run of a workflow instance. In a notebook, it is displayed as a table of its steps."""

    def __init__(self, connection: Connection, operations: RunOperations) -> None:
        self._connection = connection
        self._operations = operations
        self.workflow_id = operations.workflow_id
        self.instance_id = operations.instance_id
        self.run_id = operations.run_id

    def status(self) -> str:
        return str(self._connection.run(self._operations.get("status"))["status"])

    def wait(self, timeout: float | None = None) -> str:
        """Returns the final status. Raises WaitTimeout after `timeout` seconds."""
        return self._connection.run(self._operations.wait(timeout))

    def result(self, timeout: float | None = None, *, trust: bool = False) -> R:
        """Waits, and returns what the workflow function returns. Raises RunFailed. Pickles are loaded only with `trust`."""
        raw, schema = self._connection.run(self._operations.raw_result(timeout))
        return cast(R, self._operations.decode(raw, schema, self._connection, trust))

    def watch(self) -> str:
        """Shows the progress until the run finishes, and returns its status."""
        return self._connection.run(self._operations.watch(live_display(self._connection.server)))

    def steps(self) -> dict[str, str]:
        """The status of each step."""
        return {step["step_id"]: step["status"] for step in self._connection.run(self._operations.get("progress"))["steps"]}

    def outputs(self) -> dict[str, dict[str, Any]]:
        """The outputs of each step, as plain JSON values."""
        return dict(self._connection.run(self._operations.get("outputs"))["outputs"])

    def logs(self, step_id: str, stream: Literal["stdout", "stderr"] = "stdout", attempt: int | str = "latest") -> str:
        """What a step has written so far."""
        return self._connection.run(self._operations.logs(step_id, stream, attempt))

    def why(self) -> list[dict[str, Any]]:
        """What the run is waiting for, or why it failed. Each entry has a `reason` code and a `message`."""
        return list(self._connection.run(self._operations.get("why"))["reasons"])

    def stop(self) -> None:
        self._connection.run(self._operations.end("stop"))

    def kill(self) -> None:
        self._connection.run(self._operations.end("kill"))

    def restart(self, *, from_beginning: bool = False, version: int | str | None = None, params: Mapping[str, Any] | None = None) -> Run[R]:
        """Starts the next run of the instance, which repeats the steps that did not succeed."""
        return Run(self._connection, self._connection.run(self._operations.restart(from_beginning, version, params or {})))

    def __repr__(self) -> str:
        return f"<Run {self._operations}>"

    def _repr_html_(self) -> str:
        return progress_html(self._connection.run(self._operations.get("progress")), self._connection.server)


class Client:
    """A thread-safe connection to a server, or to several nodes of a cluster. Without arguments, it finds the server as the CLI does.

    A request that fails for a transient reason is repeated for `retry_timeout` seconds, and never takes effect twice."""

    def __init__(self, server: str | Sequence[str] | None = None, *, context: str | None = None, token: str | None = None,
                 user: str | None = None, retry_timeout: float = 30) -> None:
        self._connection = Connection(load_settings(server, context=context, token=token, user=user))
        self._api = Api(retry_timeout)

    def push(self, workflow: Workflow[..., Any]) -> int:
        """Pushes a workflow with its code and its subworkflows, unless nothing has changed. Returns the version."""
        from tutti._project.export import export

        return self._connection.run(_workflows.push(self._api, export([workflow]), self._connection.settings.user))

    def push_definition(self, definition: dict[str, Any], bundle: bytes | None = None) -> int:
        """Pushes a definition in the JSON format, after the zip archive that its steps name as their `bundle`. Returns the version."""
        return self._connection.run(_workflows.push_json(self._api, definition, bundle, self._connection.settings.user))

    @overload
    def start(self, workflow: Workflow[P, R], /, *args: P.args, **kwargs: P.kwargs) -> Run[R]: ...
    @overload
    def start(self, workflow: str, /, **kwargs: Any) -> Run[Any]: ...
    def start(self, workflow: Workflow[..., Any] | str, /, *args: Any, **kwargs: Any) -> Run[Any]:
        """Pushes and starts a workflow function, or starts the active version of the workflow with this ID."""
        return self.submit(workflow, _workflows.bind_arguments(workflow, args, kwargs))

    def submit(self, workflow: Workflow[..., R] | str, params: Mapping[str, Any] | None = None, *, request_id: str | None = None,
               version: int | str | None = None, run_time: dt.datetime | None = None) -> Run[R]:
        """`start` with options. Starts with the same `request_id` give the same run. With `version`, nothing is pushed."""
        version = version or ("active" if isinstance(workflow, str) else self.push(workflow))
        _, instance_id, run_id = self._connection.run(_workflows.start(self._api, workflow, version, params or {}, request_id, run_time))
        return Run(self._connection, RunOperations(self._api, workflow, instance_id, run_id))

    def get_run(self, workflow: Workflow[..., R] | str, instance_id: int | str = "latest", run_id: int | str = "latest") -> Run[R]:
        return Run(self._connection, self._connection.run(find_run(self._api, workflow, instance_id, run_id)))

    def signal(self, name: str, /, **params: int | str | dt.date) -> bool:
        """Sends a signal event. Returns False if the same event exists already."""
        return self._connection.run(_workflows.send_signal(self._api, name, params))

    def get(self, path: str) -> Any:
        """Reads any route of the REST API, such as `/runs?status=failed`."""
        return self.request("GET", path)

    def request(self, method: str, path: str, body: Any = None) -> Any:
        """Calls any route of the REST API with a JSON body. The request is repeated after a transient failure, so it must be idempotent."""
        return self._connection.run(self._api.call(method, f"/api/v3/{path.lstrip('/')}", body))

    def download(self, url: str) -> bytes:
        """The content of a step's file, by the `url` that the API lists for it."""
        return self._connection.run(self._api.send(Request("GET", url))).body

    def close(self) -> None:
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
