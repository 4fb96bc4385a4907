"""Converts one DAG to the text of a workflow file."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from tutti._airflow.names import duration, unique_ids, valid_id
from tutti._airflow.schedule import convert_schedule
from tutti._airflow.tasks import Job, convert_task, unconverted_settings
from tutti._airflow.templates import Templates
from tutti._airflow.yaml_text import Inline, block

_CONCURRENCY_MAX = 1000


@dataclass
class Conversion:
    text: str
    todo: list[str]


def convert_dag(dag: Any, workflow_id: str, owner: str) -> Conversion:
    schedule = convert_schedule(dag)
    templates = Templates(dag, schedule.has_interval)
    ids = unique_ids(task.task_id for task in dag.tasks)
    jobs = [convert_task(task, ids, templates) for task in dag.tasks]
    if not jobs:
        jobs = [Job({"id": "empty", "type": "noop"}, notes=["the DAG has no tasks"])]
    keys = {"id": workflow_id, "description": dag.description, "owner": owner, "tags": sorted({valid_id(tag) for tag in dag.tags or ()})}
    keys |= schedule.keys | _limits(dag) | {"defaults": Inline(shell="bash"), "params": templates.params}
    todo = schedule.todo + unconverted_settings(dag)
    lines = [f"# TODO: {item}" for item in todo]
    lines += [*block({"tutti": 1, "workflow": {key: value for key, value in keys.items() if value}}), "  jobs:"]
    for job in jobs:
        lines += [f"    # TODO: {item}" for item in job.blockers + job.notes]
        lines += ["    - job:", *block(job.keys, " " * 8)]
        todo += [f"{job.keys['id']} (fails): {item}" for item in job.blockers] + [f"{job.keys['id']}: {item}" for item in job.notes]
    return Conversion("\n".join(lines) + "\n", todo)


def _limits(dag: Any) -> dict[str, Any]:
    keys: dict[str, Any] = {"step_concurrency": min(dag.max_active_tasks, _CONCURRENCY_MAX), "run_strategy": "SEQUENTIAL"}
    if dag.max_active_runs > 1:
        keys |= {"run_strategy": "PARALLEL", "workflow_concurrency": min(dag.max_active_runs, keys["step_concurrency"])}
    if dag.dagrun_timeout:
        keys["timeout"] = duration(dag.dagrun_timeout)
    return keys
