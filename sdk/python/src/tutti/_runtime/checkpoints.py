"""The checkpoint of a step on its server."""

from __future__ import annotations

import contextlib
import os
import sys
from typing import Any

from tutti._http.protocol import api_path
from tutti._runtime.server import StepServer
from tutti._values.checkpoint import Checkpoints
from tutti._values.store import BlobStore
from tutti.errors import TuttiError

_FORMAT = "python"


def download_checkpoint(record: dict[str, Any], store: BlobStore) -> str | None:
    """`record` is the response of the step's checkpoint route."""
    if "warning" in record:
        print(f"warning: {record['warning']}", file=sys.stderr)
    if (saved := record.get("checkpoint")) is None:
        return None
    if saved["format"] != _FORMAT:
        raise TuttiError(
            f"the checkpoint has the format {saved['format']}; load it with the program that saved it"
        )
    path = store.get(record | saved)
    os.truncate(path, saved["content_size"])
    return path


class ServerCheckpoints(Checkpoints):
    """Each transfer has its own connection, because a stop can interrupt one, and the step may then save again."""

    def __init__(self, step_uuid: str) -> None:
        super().__init__(os.environ.get("TUTTI_WORK_DIR"))
        if "TUTTI_JOB" not in os.environ:
            raise TuttiError("checkpoints are not available: the step has no access to its server")
        if "TUTTI_NO_NETWORK" in os.environ:
            raise TuttiError(
                "checkpoints need the server, but the step's sandbox has no network; "
                "check sandbox.network and the node's option sandbox-network"
            )
        workflow_id, instance_id, run_id, step_id = os.environ["TUTTI_JOB"].split("/", 3)
        self._route = api_path(
            "workflows",
            workflow_id,
            "instances",
            instance_id,
            "runs",
            run_id,
            "steps",
            step_id,
            "checkpoint",
        )
        self._step_uuid = step_uuid

    def store(self, path: str) -> None:
        with contextlib.closing(StepServer()) as server:
            record = server.call("GET", f"{self._route}?step_uuid={self._step_uuid}")
            with open(path, "ab") as file:
                file.write(record["next_suffix"].encode())
            digest = server.put(path)["sha256"]
            server.call(
                "PUT",
                self._route,
                {
                    "step_uuid": self._step_uuid,
                    "sequence": record["next_sequence"],
                    "sha256": digest,
                    "format": _FORMAT,
                },
            )

    def fetch(self) -> str | None:
        with contextlib.closing(StepServer()) as server:
            path = download_checkpoint(
                server.call("GET", f"{self._route}?step_uuid={self._step_uuid}"), server
            )
            if path is None:
                return None
            os.replace(path, kept := self._files.new_path())
            return kept
