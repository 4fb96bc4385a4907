"""A flow that is deployed as a workflow, as the REST API shows it.

`Deployment` translates for the commands and the `Deployer` API: a Metaflow run ID is the workflow's
run prefix and an instance number, and resuming a run restarts its instance. A workflow that
`create` has not pushed is rejected, so that a flow of the same name cannot replace or delete it.
"""

from __future__ import annotations

import itertools
import uuid
from collections.abc import Iterator
from typing import Any

from metaflow.exception import MetaflowException

import tutti
from tutti.errors import NotFound

from .run_ids import first_run_id

# The names that Metaflow's other deployers use.
_STATUSES = {
    "CREATED": "PENDING",
    "IN_PROGRESS": "RUNNING",
    "PAUSED": "RUNNING",
    "STOPPED": "ABORTED",
}
UNFINISHED = ("PENDING", "RUNNING")
TAG = "metaflow"


def pages(client: tutti.Client, path: str) -> Iterator[dict[str, Any]]:
    page = client.get(path)
    yield from page["elements"]
    while page["page_info"]["has_next_page"]:
        page = client.get(f"{path}&cursor={page['page_info']['end_cursor']}")
        yield from page["elements"]


def read_info(client: tutti.Client, workflow_id: str) -> dict[str, Any] | None:
    """What `create` stored with the workflow. None if the workflow does not exist."""
    try:
        metadata = client.get(f"workflows/{workflow_id}/versions/default")["metadata"]
    except NotFound:
        return None
    if "metaflow" not in metadata:
        raise MetaflowException(
            f"The workflow *{workflow_id}* exists on Tutti, but is not a Metaflow flow. Choose another name with --name."
        )
    return dict(metadata["metaflow"])


def _step_ids(step: dict[str, Any]) -> list[str]:
    """Returns the IDs of all steps inside a loop, or else the step's own ID."""
    return [
        name
        for entry in step.get("steps", ())
        for inner in entry.values()
        for name in _step_ids(inner)
    ] or [step["id"]]


class Deployment:
    def __init__(self, client: tutti.Client, workflow_id: str) -> None:
        info = read_info(client, workflow_id)
        if info is None:
            raise MetaflowException(
                f"*{workflow_id}* is not deployed on Tutti. Deploy it with: tutti create"
            )
        self._client = client
        self.workflow_id = workflow_id
        self.info = info

    def run(self, run_id: str) -> tutti.Run[Any]:
        """Accepts Metaflow's run ID or Tutti's instance number."""
        instance = first_run_id(run_id).removeprefix(self.info["run_prefix"])
        if not instance.isdecimal():
            raise MetaflowException(
                f"*{run_id}* is not a run of *{self.workflow_id}*, whose run IDs start with {self.info['run_prefix']}"
            )
        return self._client.get_run(self.workflow_id, int(instance))

    def status(self, run_id: str) -> str:
        status = self.run(run_id).status()
        return _STATUSES.get(status, status)

    def trigger(self, params: dict[str, str]) -> str:
        return (
            f"{self.info['run_prefix']}{self._client.submit(self.workflow_id, params).instance_id}"
        )

    def resume(self, run_id: str, step: str | None) -> None:
        """Restarts a finished run with the newest deployment. `step` and its downstream steps run again even if they succeeded."""
        run = self.run(run_id)
        if (status := self.status(run_id)) in UNFINISHED:
            raise MetaflowException(
                f"The run *{run_id}* is still in progress. Terminate it before you resume it."
            )
        if step:
            repeated = self._top_level_step(step)
            path = f"workflows/{self.workflow_id}/instances/{run.instance_id}/steps/{repeated}/actions/restart"
            self._client.request(
                "POST",
                path,
                {
                    "request_id": str(uuid.uuid4()),
                    "restart_policy": "RESTART_FROM_BEGINNING",
                    "version": "latest",
                    "keep": self._kept_steps([repeated]),
                },
            )
        elif status != "SUCCEEDED":
            self.restart(run_id, latest=True)

    def restart(self, run_id: str, latest: bool) -> None:
        """Repeats the tasks that did not succeed."""
        if latest:
            self.run(run_id).restart(version="latest", keep=self._kept_steps([]))
        else:
            self.run(run_id).restart()

    def _latest_steps(self) -> list[dict[str, Any]]:
        definition = self._client.get(f"workflows/{self.workflow_id}/versions/latest")["workflow"]
        return [step for entry in definition["steps"] for step in entry.values()]

    def _kept_steps(self, repeated: list[str]) -> list[str]:
        """All steps except hooks, `repeated` and its downstream steps. As in Metaflow, new code
        repeats no successful task.
        """
        steps = {step["id"]: step for step in self._latest_steps() if "runs_on" not in step}
        pending = list(repeated)
        while pending:
            pending += steps.pop(pending.pop(), {}).get("transition", {}).get("successors", ())
        return list(steps)

    def _top_level_step(self, name: str) -> str:
        """The ID of the step, or of the loop that starts with it."""
        for step in self._latest_steps():
            if name == step["id"] or name == (inner := _step_ids(step))[0]:
                return str(step["id"])
            if name in inner:
                raise MetaflowException(
                    f"The step *{name}* is inside a foreach, which can only run again from its first step, *{inner[0]}*."
                )
        raise MetaflowException(f"*{self.workflow_id}* has no step *{name}*.")

    def runs(self, limit: int) -> list[tuple[str, str]]:
        """The ID and status of the newest runs."""
        instances = itertools.islice(
            pages(self._client, f"workflows/{self.workflow_id}/instances?first=100"), limit
        )
        found = sorted(
            ((instance["workflow_instance_id"], instance["status"]) for instance in instances),
            reverse=True,
        )
        return [
            (f"{self.info['run_prefix']}{number}", _STATUSES.get(status, status))
            for number, status in found
        ]

    def delete(self) -> None:
        self._client.request("DELETE", f"workflows/{self.workflow_id}")
