"""A step's access to its server. Most steps need none, so the HTTP modules are loaded on first use.

`StepServer` is the blob store of a step, and also reads signal events and the results of loops. It
retries through an outage, and then marks the error as the platform's, so that the step's own
retries are not used up. A finished result must not be lost to an outage either: with `for_results`,
its blobs are left in a directory for the node to upload.
"""

from __future__ import annotations

import contextlib
import functools
import io
import os
import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from tutti._values.store import BlobRef, BlobStore
from tutti.errors import ApiError, ConnectionFailed, TuttiError

if TYPE_CHECKING:
    from tutti._api.signal_event import SignalEvent
    from tutti._http.connection import Connection
    from tutti._http.protocol import Api

# Long enough for a node to restart, or a cluster to elect new leaders.
_RETRY_SECONDS = 300
_PAGE_SIZE = 1000
_KEPT_BYTES_MAX = 8 << 20
_KEPT_BLOBS_MAX = 16

# The latest downloads of a reused interpreter, oldest first, by workflow, instance and SHA-256. The
# iterations of a loop often share an input.
_kept_blobs: dict[tuple[Any, ...], bytes] = {}


def _keep_blob(key: tuple[Any, ...], content: bytes) -> None:
    _kept_blobs[key] = content
    while (
        sum(map(len, _kept_blobs.values())) > _KEPT_BYTES_MAX or len(_kept_blobs) > _KEPT_BLOBS_MAX
    ):
        del _kept_blobs[next(iter(_kept_blobs))]


def _is_outage(error: TuttiError) -> bool:
    return isinstance(error, ConnectionFailed) or (
        isinstance(error, ApiError) and error.status in (408, 429, 502, 503, 504)
    )


@contextlib.contextmanager
def _blaming_the_platform() -> Iterator[None]:
    """Marks an error that is an outage, so that it counts as a platform failure, and not as the
    step's.
    """
    try:
        yield
    except TuttiError as error:
        error.tutti_platform = _is_outage(error)  # type: ignore[attr-defined]
        raise


class StepServer(BlobStore):
    """With `for_results`, a blob that the server does not take is left to the node, which stores it before the step succeeds."""

    def __init__(self, *, for_results: bool = False) -> None:
        super().__init__(os.environ.get("TUTTI_WORK_DIR"))
        parts = os.environ.get("TUTTI_ATTACHMENTS"), os.environ.get("TUTTI_PENDING_BLOBS")
        self._pending_directory = (
            os.path.join(*map(str, parts)) if for_results and all(parts) else ""
        )
        # The files that are left for the node to upload, by their SHA-256.
        self._pending: dict[str, str] = {}

    @functools.cached_property
    def _link(self) -> tuple[Connection, Api]:
        from tutti._http.connection import Connection
        from tutti._http.protocol import Api
        from tutti._http.settings import load_settings

        if not os.environ.get("TUTTI_SERVER"):
            raise TuttiError(
                "the step needs its server for large values, signal events and the results of loops, but has no network access to it"
            )
        if "TUTTI_NO_NETWORK" in os.environ:
            with _blaming_the_platform():  # Another node may allow it.
                raise ConnectionFailed(
                    "the step needs its server for large values, signal events and the results of loops, but its "
                    "sandbox has no network; check sandbox.network and the node's option sandbox-network"
                )
        environment = {
            name: value
            for name, value in os.environ.items()
            if name.startswith("TUTTI_") and name != "TUTTI_CONTEXT" and value
        }
        return Connection(
            load_settings(environment.get("TUTTI_RELAY_URL"), environment=environment)
        ), Api(_RETRY_SECONDS)

    @functools.cached_property
    def _scope(self) -> BlobRef:
        workflow_id, _, instance_id = os.environ["TUTTI_BLOB_SCOPE"].partition("/")
        return {"workflow_id": workflow_id, "instance_id": int(instance_id)}

    def _open_store(self, retry_seconds: float) -> BlobStore:
        from tutti._http.blobs import ServerStore
        from tutti._http.protocol import Api

        return ServerStore(
            self._link[0],
            Api(retry_seconds),
            self._scope["workflow_id"],
            self._scope["instance_id"],
            self._parent,
        )

    @functools.cached_property
    def _blobs(self) -> BlobStore:
        return self._open_store(_RETRY_SECONDS)

    def close(self) -> None:
        """Frees what the end of the process would free."""
        self.clear()
        if "_blobs" in vars(self):
            self._blobs.clear()
        if "_link" in vars(self):
            self._link[0].close()

    def put(self, path: str) -> BlobRef:
        if not self._pending_directory:
            with _blaming_the_platform():
                return self._blobs.put(path)
        if not self._pending:
            try:
                # Try only once, because retries would count toward the step's timeout. After one
                # outage, all further blobs go directly to the node.
                return self._open_store(retry_seconds=0).put(path)
            except TuttiError as error:
                if not _is_outage(error):
                    raise
        return self._leave_to_node(path)

    def _leave_to_node(self, path: str) -> BlobRef:
        import hashlib
        import shutil

        digest = hashlib.sha256()
        with open(path, "rb") as file:
            while piece := file.read(1 << 20):
                digest.update(piece)
            ref: BlobRef = self._scope | {"sha256": digest.hexdigest(), "size": file.tell()}
        os.makedirs(self._pending_directory, exist_ok=True)
        target = self._pending[ref["sha256"]] = os.path.join(self._pending_directory, ref["sha256"])
        # A copy, because the path can be a link to a file that the step may still change.
        shutil.copyfile(path, target)
        os.remove(path)
        return ref

    def get(self, ref: BlobRef, name: str = "blob") -> str:
        if path := self._pending.get(ref["sha256"]):
            return super().get({"path": path}, name)
        if hasattr(sys, "_tutti_session") and ref.get("size", sys.maxsize) <= _KEPT_BYTES_MAX:
            content = self.read(ref)
            with open(path := self.new_path(name), "wb") as file:
                file.write(content)
            return path
        with _blaming_the_platform():
            return self._blobs.get(ref, name)

    def read(self, ref: BlobRef) -> bytes:
        if ref["sha256"] in self._pending:
            return super().read(ref)
        key = ref.get("workflow_id"), ref.get("instance_id"), ref["sha256"]
        content = _kept_blobs.pop(key, None) or self._download(ref)
        if hasattr(sys, "_tutti_session") and len(content) <= _KEPT_BYTES_MAX:
            _keep_blob(key, content)
        return content

    def _download(self, ref: BlobRef) -> bytes:
        from tutti._http.blobs import download

        (connection, api), content = self._link, io.BytesIO()
        with _blaming_the_platform():
            connection.run(download(api, ref, content))
        return content.getvalue()

    def read_range(self, ref: BlobRef, offset: int, size: int) -> bytes:
        if ref["sha256"] in self._pending:
            return super().read_range(ref, offset, size)
        with _blaming_the_platform():
            return self._blobs.read_range(ref, offset, size)

    def call(self, method: str, path: str, body: Any = None) -> Any:
        connection, api = self._link
        with _blaming_the_platform():
            return connection.run(api.call(method, path, body))

    def events(self, workflow_id: str, instance_id: int, signal: str | None) -> list[SignalEvent]:
        from tutti._http.events import read_events

        connection, api = self._link
        with _blaming_the_platform():
            return connection.run(read_events(api, workflow_id, instance_id, signal))

    def iterations(
        self, run: list[Any], loop: str, steps: list[str], outputs: list[str]
    ) -> Iterator[dict[str, Any]]:
        """The iterations of a loop in order, with some outputs of some steps. `run` is the workflow ID, the instance and the run."""
        from tutti._http.protocol import api_path

        cursor = None
        while True:
            path = api_path(
                "workflows",
                run[0],
                "instances",
                run[1],
                "runs",
                run[2],
                "steps",
                loop,
                "iterations",
                "outputs",
                step=",".join(steps) or None,
                names=",".join(outputs) or "value",
                first=_PAGE_SIZE,
                cursor=cursor,
            )
            page = self.call("GET", path)
            yield from page["elements"]
            if not page["page_info"]["has_next_page"]:
                return
            cursor = page["page_info"]["end_cursor"]
