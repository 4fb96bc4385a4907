"""The step that this process runs: its place in the run, and what it reports."""

from __future__ import annotations

import json
import os
from typing import Any

from tutti._runtime.server import StepServer
from tutti_airflow import names
from tutti_airflow.run import outputs
from tutti_airflow.run.history import DagRun
from tutti_airflow.run.instance import FINISHED, Instance, TaskInstance
from tutti_airflow.server import Server


class Attempt:
    def __init__(self, params: dict[str, Any], task_id: str) -> None:
        workflow_id, _, number = os.environ["TUTTI_BLOB_SCOPE"].partition("/")
        self.server = Server(in_step=True)
        self.instance = Instance(self.server, workflow_id, int(number), params)
        self.spec, self.run = self.instance.spec, DagRun.of(self.instance)
        self.task_id = task_id
        self.map_index: int = params.get("airflow_index", -1)
        self.try_number: int = params.get("airflow_retries", 0) + 1
        self.earlier_call: dict[str, Any] = json.loads(os.environ.get("TUTTI_CALL_STATE") or "{}")
        self.xcoms = outputs.Outputs(self.earlier_call.get("xcoms", {}), self.server.read_blob).xcoms()
        self.outputs: dict[str, Any] = {}
        self.secrets: set[str] = set()
        self.skipped_tasks: set[str] = set()
        self.signals: list[dict[str, Any]] = []
        self._finished: dict[tuple[object, ...], list[TaskInstance]] = {}
        # Airflow passes no parameters as variables, and a task may clear or change its environment.
        self._environment = {name: os.environ[name] for name in ("TUTTI_OUTPUT", "TUTTI_MASK_FILE", "TUTTI_STEP_UUID")}
        self.uuid = self._environment["TUTTI_STEP_UUID"]
        for name in {names.SPEC_PARAM, names.CONF_PARAM, names.RUN_PARAM, *self.spec.params} - params.get("env", {}).keys():
            os.environ.pop(name, None)

    def is_in_window(self) -> bool:
        start, end = self.spec.windows.get(self.task_id) or self.spec.windows.get("") or (None, None)
        date = self.run.logical_date
        return date is None or self.run.run_type == "backfill" or ((start is None or start <= date) and (end is None or date <= end))

    def shares_iteration_with(self, task_id: str) -> bool:
        return "airflow_index" in self.instance.params and self.spec.loops.get(task_id) == self.spec.loops[self.task_id]

    def xcom_values(self, run: DagRun, task_id: str, key: str, map_index: int | None) -> list[Any]:
        """Of one map index, or of all in order."""
        found: dict[int, list[Any]] = {}
        if run is self.run and task_id == self.task_id:
            found[self.map_index] = [self.xcoms[key]] if key in self.xcoms else []
        elif run is self.run and self.shares_iteration_with(task_id):
            workflow_id, number = self.instance.params["airflow_iteration"].split("/")
            sibling = self.instance.step_at(("workflows", workflow_id, "instances", number, "runs", "latest"), task_id, self.map_index)
            found[self.map_index] = sibling.outputs.xcom(key)
        if map_index not in found and -1 not in found:
            others = self._task_instances(run.instance, task_id, key)
            found = {one.map_index: one.outputs.xcom(key) for one in others if map_index in (None, one.map_index)} | found
        return [value for index in sorted(found) if map_index in (None, index) for value in found[index]]

    def _task_instances(self, instance: Instance, task_id: str, key: str) -> list[TaskInstance]:
        """Airflow requests the items of a mapped task one by one."""
        if found := self._finished.get(cache_key := (instance.path, task_id, key)):
            return found
        found = instance.task_instances(task_id, outputs.names_of_xcom(key))
        if instance is self.instance and all(one.state in FINISHED for one in found):
            self._finished[cache_key] = found
        return found

    def mask(self, secret: str) -> None:
        if secret not in self.secrets:
            self.secrets.add(secret)
            with open(self._environment["TUTTI_MASK_FILE"], "a", encoding="utf-8") as file:
                file.write(json.dumps(secret) + "\n")

    def report(self, outcome: dict[str, Any] | None = None) -> None:
        values = outputs.encode_xcoms(self.xcoms, self.secrets, StepServer(for_results=not outcome).put_bytes) | self.outputs
        report: dict[str, Any] = {"params": outputs.typed(values)}
        if self.signals:
            report["artifacts"] = {"maestro_dynamic_output": {"type": "DYNAMIC_OUTPUT", "signal_outputs": self.signals}}
        self._write(report | ({"tutti_outcome": outcome} if outcome else {}))

    def reschedule(self, at_ms: int, reason: str, state: dict[str, Any], *, keep_xcoms: bool) -> None:
        xcoms = outputs.encode_xcoms(self.xcoms, self.secrets, StepServer().put_bytes) if keep_xcoms else {}
        self._write({"tutti_outcome": {"status": "rescheduled", "at": at_ms, "reason": reason, "state": state | {"xcoms": xcoms}}})

    def report_outage(self, error: BaseException) -> None:
        self._write({"failure": {"message": str(error), "platform": True}})

    def _write(self, report: dict[str, Any]) -> None:
        with open(self._environment["TUTTI_OUTPUT"], "wb") as file:
            file.write(json.dumps(report).encode())
