"""A step's access to its server. Most steps need none, so the HTTP modules are loaded on first use."""

from __future__ import annotations

import functools
import os
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from tutti._values.store import BlobRef, BlobStore
from tutti.errors import TuttiError

if TYPE_CHECKING:
    from tutti._http.connection import Connection
    from tutti._http.protocol import Api

# Long enough for a node to restart, or a cluster to elect new leaders.
_RETRY_SECONDS = 300
_PAGE_SIZE = 1000


class StepServer(BlobStore):
    def __init__(self) -> None:
        super().__init__(os.environ.get("TUTTI_WORK_DIR"))

    @functools.cached_property
    def _link(self) -> tuple[Connection, Api]:
        from tutti._http.connection import Connection
        from tutti._http.protocol import Api
        from tutti._http.settings import load_settings

        if not os.environ.get("TUTTI_SERVER"):
            raise TuttiError("the step needs its server for large values and the results of loops, but has no network access to it")
        environment = {name: value for name, value in os.environ.items() if name.startswith("TUTTI_") and name != "TUTTI_CONTEXT"}
        return Connection(load_settings(environment=environment)), Api(_RETRY_SECONDS)

    @functools.cached_property
    def _blobs(self) -> BlobStore:
        from tutti._http.blobs import ServerStore

        connection, api = self._link
        workflow_id, _, instance_id = os.environ["TUTTI_BLOB_SCOPE"].partition("/")
        return ServerStore(connection, api, workflow_id, int(instance_id), self._parent)

    def put(self, path: str) -> BlobRef:
        return self._blobs.put(path)

    def get(self, ref: BlobRef, name: str = "blob") -> str:
        return self._blobs.get(ref, name)

    def read_range(self, ref: BlobRef, offset: int, size: int) -> bytes:
        return self._blobs.read_range(ref, offset, size)

    def iterations(self, run: list[Any], loop: str, steps: list[str], outputs: list[str]) -> Iterator[dict[str, Any]]:
        """The iterations of a loop in order, with some outputs of some steps. `run` is the workflow ID, the instance and the run."""
        from tutti._http.protocol import api_path

        connection, api = self._link
        cursor = None
        while True:
            path = api_path("workflows", run[0], "instances", run[1], "runs", run[2], "steps", loop, "iterations", "outputs",
                            step=",".join(steps) or None, names=",".join(outputs) or "value", first=_PAGE_SIZE, cursor=cursor)
            page = connection.run(api.call("GET", path))
            yield from page["elements"]
            if not page["page_info"]["has_next_page"]:
                return
            cursor = page["page_info"]["end_cursor"]
