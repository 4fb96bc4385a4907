"""The objects that Metaflow's `Deployer` API returns.

`TuttiDeployedFlow` is a workflow, and `TuttiTriggeredRun` one of its instances. Statuses and
actions go to Tutti's API (`deployment.py`), and results come from Metaflow's datastore. An instance
can have several Metaflow runs, because a restart that repeats a successful task starts a new one
(`history.py`). Only `trigger` runs the flow's command line, which parses the parameters.
"""

from __future__ import annotations

import atexit
import json
import os
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from metaflow import Deployer
from metaflow.exception import MetaflowException
from metaflow.runner.deployer import DeployedFlow, TriggeredRun, generate_fake_flow_file_contents
from metaflow.runner.utils import get_lower_level_group, handle_timeout, temporary_fifo

import tutti
from tutti._http.settings import load_settings
from tutti.errors import NotFound, WaitTimeout

from .deployment import TAG, UNFINISHED, Deployment, pages
from .run_ids import first_run_id, newest_run


def _deployment_of(deployer: Any) -> Deployment:
    """The deployer's `env` can name the server, as it does for the commands."""
    settings = load_settings(environment=deployer.env_vars)
    return Deployment(
        tutti.Client(
            settings.servers, token=settings.token, user=settings.user, env=settings.env or None
        ),
        deployer.name,
    )


class TuttiTriggeredRun(TriggeredRun):  # type: ignore[misc]
    def __init__(self, deployer: Any, run_id: str, replaced_run_id: str | None = None) -> None:
        super().__init__(
            deployer,
            json.dumps(
                {
                    "name": run_id,
                    "metadata": deployer.metadata,
                    "pathspec": f"{deployer.flow_name}/{run_id}",
                }
            ),
        )
        self._deployment = _deployment_of(deployer)
        # After `resume` has repeated a step of a successful run, that Metaflow run is outdated.
        # `run` hides it until the new one exists.
        self._replaced_run_id = replaced_run_id

    @property
    def run(self) -> Any:
        """The newest Metaflow run of the instance, or None before its first task."""
        run = newest_run(self.deployer.flow_name, first_run_id(self.name), self._run_number())
        return None if run is None or run.id == self._replaced_run_id else run

    def _run_number(self) -> int:
        try:
            return self._deployment.run(self.name).run_id
        except NotFound:  # The datastore keeps the results of a deleted or expired instance.
            return 1

    @property
    def status(self) -> str:
        """PENDING, RUNNING, SUCCEEDED, FAILED, TIMED_OUT or ABORTED."""
        return self._deployment.status(self.name)

    @property
    def is_running(self) -> bool:
        return self.status in UNFINISHED

    def wait_for_completion(self, check_interval: int = 5, timeout: int | None = None) -> None:
        """The server reports the end, so `check_interval` is accepted only for compatibility."""
        try:
            self._deployment.run(self.name).wait(timeout)
        except WaitTimeout as error:
            raise TimeoutError(str(error)) from None

    def terminate(self) -> bool:
        self._deployment.run(self.name).stop()
        return True

    def resume(self, latest: bool = False) -> None:
        """Restarts a failed or stopped run from the tasks that did not succeed."""
        self._deployment.restart(self.name, latest)


class TuttiDeployedFlow(DeployedFlow):  # type: ignore[misc]
    TYPE = "tutti"

    @classmethod
    def from_deployment(cls, identifier: str, metadata: str | None = None) -> TuttiDeployedFlow:
        info = Deployment(tutti.Client(), identifier).info
        # Metaflow writes these into the source of a stand-in flow, so a definition must not be able to put code there.
        parameters = {
            name: entry | {"description": ""} for name, entry in info["parameters"].items()
        }
        words = [
            info["flow_name"],
            *(str(value) for entry in parameters.values() for value in entry.values()),
        ]
        if not all(
            character.isalnum() or character in "_-" for word in words for character in word
        ):
            raise ValueError(f"the workflow {identifier} has an invalid flow name or parameter")
        with tempfile.NamedTemporaryFile("w", suffix=".py", encoding="utf-8", delete=False) as file:
            file.write(generate_fake_flow_file_contents(info["flow_name"], parameters))
        atexit.register(os.remove, file.name)
        deployer = Deployer(file.name, pylint=False).tutti(name=identifier)
        deployer.name, deployer.flow_name, deployer.metadata = (
            identifier,
            info["flow_name"],
            metadata or info["metadata"],
        )
        return cls(deployer)

    @classmethod
    def list_deployed_flows(cls, flow_name: str | None = None) -> Iterator[TuttiDeployedFlow]:
        client = tutti.Client()
        for workflow in pages(client, f"workflows?first=100&tag={TAG}"):
            if flow_name in (None, Deployment(client, workflow["workflow_id"]).info["flow_name"]):
                yield cls.from_deployment(workflow["workflow_id"])

    @classmethod
    def get_triggered_run(
        cls, identifier: str, run_id: str, metadata: str | None = None
    ) -> TuttiTriggeredRun:
        return TuttiTriggeredRun(cls.from_deployment(identifier, metadata).deployer, run_id)

    @property
    def production_token(self) -> str:
        return str(_deployment_of(self.deployer).info["production_token"])

    def list_runs(self, limit: int = 100) -> list[TuttiTriggeredRun]:
        return [
            TuttiTriggeredRun(self.deployer, run_id)
            for run_id, _ in _deployment_of(self.deployer).runs(limit)
        ]

    def trigger(self, **parameters: Any) -> TuttiTriggeredRun:
        deployer = self.deployer
        with temporary_fifo() as (path, descriptor):
            group = get_lower_level_group(
                deployer.api, deployer.top_level_kwargs, deployer.TYPE, deployer.deployer_kwargs
            )
            command = [sys.executable, *group.trigger(deployer_attribute_file=path, **parameters)]
            process = deployer.spm.get(
                deployer.spm.run_command(
                    command,
                    env=deployer.env_vars,
                    cwd=deployer.cwd,
                    show_output=deployer.show_output,
                )
            )
            attributes = json.loads(handle_timeout(descriptor, process, deployer.file_read_timeout))
            process.sync_wait()
        return TuttiTriggeredRun(deployer, attributes["pathspec"].partition("/")[2])

    def resume(
        self, origin_run_id: str, step_to_rerun: str | None = None, **parameters: Any
    ) -> TuttiTriggeredRun:
        """Runs the tasks that did not succeed with the newest deployment, and also `step_to_rerun` and its downstream steps."""
        if parameters:
            raise MetaflowException(
                f"A resumed run keeps its parameters, because its finished tasks have used them. To change "
                f"*{min(parameters)}*, trigger a new run."
            )
        origin = TuttiTriggeredRun(self.deployer, origin_run_id).run
        _deployment_of(self.deployer).resume(origin_run_id, step_to_rerun)
        is_replaced = step_to_rerun and origin is not None and origin.successful
        return TuttiTriggeredRun(
            self.deployer, first_run_id(origin_run_id), origin.id if is_replaced else None
        )

    def delete(self) -> bool:
        _deployment_of(self.deployer).delete()
        return True
