"""`tutti.current()` in the process of a step."""

from __future__ import annotations

import os
import time
from typing import Any

from tutti._api.context import Context


class StepContext(Context):
    def __init__(self, params: dict[str, Any]) -> None:
        super().__init__()
        # Inside a loop, the parameter workflow_instance_id is the number of the iteration.
        workflow_id, _, instance_id = os.environ.get("TUTTI_BLOB_SCOPE", "").partition("/")
        self.workflow_id = workflow_id or params.get("workflow_id", "")
        self.instance_id = int(instance_id or params.get("workflow_instance_id", 0))
        self.step_id = params.get("step_id", "")
        self.attempt = params.get("step_attempt_id", 1)
        self.uuid = params.get("step_instance_uuid", "")
        self.params = params
        self._external_id = os.environ.get("TUTTI_EXTERNAL_ID", "")

    def _attach(self, name: str, content: bytes) -> None:
        with open(os.path.join(os.environ["TUTTI_ATTACHMENTS"], name), "wb") as file:
            file.write(content)

    def _store_external_id(self, value: str) -> None:
        path = os.environ["TUTTI_EXTERNAL_ID_FILE"]
        with open(path, "w", encoding="utf-8") as file:
            file.write(value + "\n")
        while os.path.exists(path):  # The node removes the file when the ID is committed.
            time.sleep(0.02)
