"""The steps of a DAG's workflow.

A task becomes a Python step that calls `step.run` with the task's ID. The step carries only what
the engine decides: the dependencies and the trigger rule, retries, priority, pools as tags, and
other limits. The operator and its arguments come from parsing the file again in the task. An empty
task becomes a NoOp step, which needs no process.

Some things need additional steps:

- A mapped task or group becomes `ID.expand`, which counts the items, and a foreach step over their
  indexes. The items themselves stay in the XComs.
- A mapped group gets a `ID.gateN` for each task that depends on only a part of it (`graph.Gate`).
- A task with a failure callback gets the hook `ID.on_crash`, because a process that has died cannot
  call it.
- The callbacks of the DAG become hooks of the workflow.
"""

from __future__ import annotations

import math
from typing import Any

from tutti._values.params import escape
from tutti_airflow import names
from tutti_airflow.errors import Rejected
from tutti_airflow.model import RETRIES_MAX, Dag, Findings, Task
from tutti_airflow.push import graph
from tutti_airflow.push.folder import STEP_SETTINGS
from tutti_airflow.run.outputs import COUNT
from tutti_airflow.spec import BUNDLE_MARKER, ENTRY_PACKAGE

Json = dict[str, Any]

SCALAR_TYPES = {str: "STRING", int: "LONG", float: "DOUBLE", bool: "BOOLEAN"}
_RETRY_SECONDS_MAX = 86_400
PLATFORM_RETRIES = 10
_PLATFORM_RETRY_SECONDS = 10
_CONCURRENCY_MAX = 500
# The param that identifies the DAG run, by which a limit for each run is counted.
_RUN_KEY = "airflow_limit_key"
# An expression for "WORKFLOW/INSTANCE". Inside a loop, it names the iteration.
_OWN_INSTANCE = (
    "params.getFromInstance('workflow_id') + '/' + params.getFromInstance('workflow_instance_id')"
)


def literal(value: Any) -> Json:
    """Returns a value as a typed param. A list of anything but strings becomes a map with the keys
    `_0`, `_1` and so on.
    """
    if isinstance(value, list):
        if all(isinstance(item, str) for item in value):
            return {"type": "STRING_ARRAY", "value": escape(value)}
        value = {f"_{index}": item for index, item in enumerate(value)}
    if isinstance(value, dict):
        if all(isinstance(item, str) for item in value.values()):
            return {
                "type": "STRING_MAP",
                "value": {name: escape(item) for name, item in value.items()},
            }
        return {"type": "MAP", "value": {name: literal(item) for name, item in value.items()}}
    if type(value) not in SCALAR_TYPES:
        raise Rejected(f"the setting {value} must be in quotes")
    return {"type": SCALAR_TYPES[type(value)], "value": escape(value)}


def expression(kind: str, text: str) -> Json:
    return {"type": kind, "expression": text}


def _transition(step_ids: set[str]) -> Json:
    return {"transition": {"successors": dict.fromkeys(sorted(step_ids), "true")}}


class StepWriter:
    """Writes the steps of one DAG. It works on the *nodes* of `graph`: a node is a plain task, or a
    mapped task or group that becomes one loop.
    """

    def __init__(self, dag: Dag, prefix: str, settings: Json, findings: Findings) -> None:
        """`settings` are those of the folder, with `bundle`, `parent_needs_bundle` and `default_interpreter`."""
        self._dag, self._prefix, self._settings, self._findings = dag, prefix, settings, findings
        self._nodes = graph.nodes_by_task(dag)

    def steps(self) -> list[Json]:
        if not self._dag.tasks:  # A workflow needs a step. Airflow's run succeeds immediately.
            return [{"step": {"id": "nothing", "type": "NoOp", "generated": True}}]
        steps: list[Json] = []
        hooks = []
        for node in {node.id: node for node in self._nodes.values()}.values():
            first, step_id = node.roots[0], names.step_id(node.id)
            # `entry` has the fields that decide whether the node starts, and `own` those of its
            # result. A plain task gets both. For a loop, `entry` goes on the `expand` step, and
            # `own` on the foreach.
            entry = {"trigger_rule": first.trigger_rule.upper()} if node.upstream else {}
            gates = self._gates(node)
            gated = {gate.successor.id for gate in gates.values() if gate.successor}
            own = _transition(
                {*gates, *(self._nodes[task_id].first_step for task_id in node.downstream - gated)}
            )
            own |= {
                name: value
                for name in ("lifecycle", "depends_on_past")
                if (value := getattr(first, name))
            }
            if first.depends_on_past:
                awaited = {
                    names.step_id(self._nodes[task_id].id)
                    for task_id in node.downstream
                    if first.wait_for_downstream
                }
                own |= {"waits_for_past": True, "past_steps": sorted(awaited)}
            if self._dag.fail_fast:
                own["failure_mode"] = "FAIL_IMMEDIATELY"
            steps += (
                self._loop(node, entry, own)
                if node.expansion
                else [{"step": self._task(first, step_id) | entry | own}]
            )
            steps += [{"step": self._gate(gate_id, gate)} for gate_id, gate in gates.items()]
            if any(task.reports_failure and not task.is_empty for task in node.tasks.values()):
                hooks.append(
                    self._python(step_id + names.CRASH_HOOK, "on_crash", first)
                    | {"runs_on": "FAILURE", "hook_for": step_id, "generated": True}
                )
        # The hooks for the DAG's callbacks name a leaf as their task. It gives the callbacks their
        # context if no other task fits.
        last = [task for task in self._dag.tasks.values() if not task.downstream][-1]
        hooks += [
            self._python(names.DAG_HOOKS[result], "on_result", last) | {"runs_on": result}
            for result in self._dag.callbacks
        ]
        steps += [{"step": hook | {"retry_policy": self._retry_policy(0, 1)}} for hook in hooks]
        self._reject_reserved_ids()
        return steps

    def _reject_reserved_ids(self) -> None:
        """No task may have the ID of a generated step."""
        nodes = {node.id: node for node in self._nodes.values()}.values()
        added = {
            *names.DAG_HOOKS.values(),
            *(gate_id for node in nodes for gate_id in self._gates(node)),
            *(node.id + names.CRASH_HOOK for node in nodes),
            *(node.first_step for node in nodes if node.expansion),
            *(node.id + names.ITERATION for node in nodes if node.expansion and not node.is_group),
        }
        self._findings.errors += [
            f'task "{task_id}": Tutti uses this ID for another step. Rename the task'
            for task_id in sorted(added & self._dag.tasks.keys())
        ]

    def _gates(self, node: graph.Node) -> dict[str, graph.Gate]:
        return {
            names.gate_step_id(node.id, number): gate
            for number, gate in enumerate(graph.gates(self._dag, node), 1)
        }

    def _gate(self, step_id: str, gate: graph.Gate) -> Json:
        after = gate.successor
        return (
            self._python(
                step_id,
                "gate",
                self._dag.tasks[gate.task_ids[0]],
                task_ids=gate.task_ids,
                rule=after.trigger_rule if after else "none_failed",
            )
            | _transition({self._nodes[after.id].first_step} if after else set())
            | {"trigger_rule": "ALL_DONE", "generated": True}
            | {"retry_policy": self._retry_policy(0, 1)}
        )

    def asset_join(self, condition: str, signal: str) -> Json:
        """Returns the step that evaluates a DAG's condition on assets (see `run/asset_join.py`)."""
        call = {
            "function": literal(f"{ENTRY_PACKAGE}.asset_join:evaluate"),
            "args": {
                "type": "MAP",
                "value": {"condition": literal(condition), "signal": literal(signal)},
            },
        }
        return {"id": "evaluate", "type": "Python", "params": self._process_params(call, None)}

    def _loop(self, node: graph.Node, entry: Json, own: Json) -> list[Json]:
        """Returns the two steps of a mapped node: `expand`, which counts the items, and the
        foreach.
        """
        assert node.expansion
        first, step_id = node.roots[0], names.step_id(node.id)
        subject = f'{"mapped task group" if node.is_group else "task"} "{node.id}": '
        self._findings.errors += [
            subject + error for error in graph.loop_errors(self._dag, node, node.expansion)
        ]
        self._findings.warnings += [
            subject + warning for warning in graph.loop_warnings(self._dag, node)
        ]
        head = (
            self._python(node.first_step, "expand", first)
            | entry
            | _transition({step_id})
            | {"generated": True}
        )
        head["retry_policy"] = self._retry_policy(first.retries, first.retry_seconds)
        inputs = [self._nodes[task_id] for task_id in node.expansion.inputs]
        # Airflow requires the success of the inputs that it has not expanded.
        if required := sorted(
            {one.first_step for one in inputs if not one.expansion or one.expansion.inputs}
        ):
            head["requires_success"] = required
        if first.lifecycle not in (None, "SETUP"):
            head["lifecycle"] = first.lifecycle
        count = f"params.getFromStep('{node.first_step}', '{COUNT}')"
        params = {
            COUNT: expression("LONG", count),
            "loop_params": {
                "type": "MAP",
                "value": {
                    "airflow_index": expression("LONG_ARRAY", f"Util.intsBetween(0, {count}, 1)")
                },
            },
        }
        if any(task.limit_in_run for task in node.tasks.values()):
            params[_RUN_KEY] = expression("STRING", _OWN_INSTANCE)
        # The loop's concurrency repeats the task's own limits, which keeps its instances in the
        # order of their indexes. A task that can wait is exempt, because a waiting iteration would
        # hold its slot.
        limits = (
            []
            if node.is_group or first.can_wait
            else [limit for limit in (first.limit_in_dag, first.limit_in_run) if limit]
        )
        if any(task.can_wait for task in node.tasks.values()):
            params["tutti_own_concurrency"] = literal(True)
        else:
            limits.append(self._dag.max_active_tasks)
        loop = {
            "id": step_id,
            "trigger_rule": "ALL_SUCCESS",
            "params": params,
            "steps": [self._in_loop(node, task) for task in node.tasks.values()],
            "concurrency": min([_CONCURRENCY_MAX, *limits]),
        } | ({"name": node.id[:128]} if step_id != node.id else {})
        return [
            {"step": head},
            {"foreach": loop | own | ({} if self._dag.fail_fast else {"max_failures": "all"})},
        ]

    def _in_loop(self, node: graph.Node, task: Task) -> Json:
        """Returns a task as a step in the body of its loop, with only its dependencies inside the
        loop.
        """
        step = self._task(task, names.step_id(task.id) + ("" if node.is_group else names.ITERATION))
        if not task.is_empty:
            step["params"]["airflow_iteration"] = expression("STRING", _OWN_INSTANCE)
        if not task.upstream.isdisjoint(node.tasks):
            step["trigger_rule"] = task.trigger_rule.upper()
        return {
            "step": step | _transition(set(map(names.step_id, task.downstream & node.tasks.keys())))
        }

    def _task(self, task: Task, step_id: str) -> Json:
        labels: Json = {"description": task.operator} | (
            {"name": task.name[:128]} if task.name != names.step_id(task.id) else {}
        )
        if task.is_empty:
            return {"id": step_id, "type": "NoOp"} | labels
        step: Json = (
            self._python(step_id, "run", task)
            | labels
            | {"retry_policy": self._retry_policy(task.retries, task.retry_seconds)}
        )
        if task.retries > RETRIES_MAX or (task.retries and task.retry_seconds > _RETRY_SECONDS_MAX):
            self._findings.warnings.append(
                f'task "{task.id}": it gets at most {RETRIES_MAX} retries, and a retry_delay of at most one day'
            )
        if task.retries:
            step["params"]["airflow_retries"] = expression(
                "LONG", "params.getFromStep('MAESTRO_STEP_ERROR_RETRIES')"
            )
        if task.reports_retry:
            step["params"][names.OWN_RUN_PARAM] = expression(
                "STRING", f"{_OWN_INSTANCE} + '/' + params.getFromInstance('workflow_run_id')"
            )
        # Airflow's default weight is 1, and Tutti's default priority 0.
        if task.priority_weight != 1:
            step["priority"] = max(-100, min(100, task.priority_weight - 1))
            if step["priority"] != task.priority_weight - 1:
                self._findings.warnings.append(
                    f'task "{task.id}": priority_weight counts as {step["priority"] + 1}'
                )
        return step | {
            name: value
            for name, value in (("tags", self._tags(task)), ("limits", self._limits(task)))
            if value
        }

    def _tags(self, task: Task) -> list[Json]:
        """Returns the tags whose permits the task needs, which is how pools are enforced."""
        weight = {"permit_weight": task.pool_slots} if task.pool_slots != 1 else {}
        tags: list[Json] = (
            [{"name": tag, **weight} for tag in names.pool_tags(self._prefix, task.pool)]
            if task.pool
            else []
        )
        # With this tag, `tutti limit set DAG/TASK` lowers the limit without a push.
        if task.limit_in_dag and self._dag.max_active_runs > (
            1 if task.expansion else task.limit_in_dag
        ):
            tags.append(
                {
                    "name": f"{names.workflow_id(self._prefix, self._dag.id)}/{names.step_id(task.id)}"
                }
            )
        return tags

    def _limits(self, task: Task) -> list[Json]:
        workflow_id = names.workflow_id(self._prefix, self._dag.id)
        limits: list[Json] = []
        if task.limit_in_dag:
            limits.append(
                {
                    "name": names.limit_name(workflow_id, task.id, "dag"),
                    "concurrency": task.limit_in_dag,
                }
            )
        if task.limit_in_run and task.expansion:
            limits.append(
                {
                    "name": names.limit_name(workflow_id, task.id, "dagrun"),
                    "concurrency": task.limit_in_run,
                    "key": _RUN_KEY,
                }
            )
        return limits

    def _retry_policy(self, retries: int, seconds: float) -> Json:
        """Returns the retry policy of a step. A task that fails reports its own delay, so the delay
        here applies only after a crash.
        """
        return {
            "error_retry_limit": min(retries, RETRIES_MAX),
            "platform_retry_limit": self._settings.get("platform_retries", PLATFORM_RETRIES),
            "backoff": {
                "type": "FIXED_BACKOFF",
                "error_retry_backoff_in_secs": max(1, min(math.ceil(seconds), _RETRY_SECONDS_MAX)),
                "platform_retry_backoff_in_secs": _PLATFORM_RETRY_SECONDS,
            },
        }

    def _python(self, step_id: str, function: str, task: Task, **arguments: Any) -> Json:
        """Returns a Python step that calls `function` of `step.py` for the task. Only `run`
        executes the task itself, so only it gets the settings of the task's queue.
        """
        preload = [
            f"{ENTRY_PACKAGE}.step",
            *([BUNDLE_MARKER] if self._settings["parent_needs_bundle"] else []),
        ]
        call = {
            "function": literal(f"{ENTRY_PACKAGE}.step:{function}"),
            "preload": literal(preload),
            "args": {
                "type": "MAP",
                "value": {
                    name: literal(value) for name, value in ({"task": task.id} | arguments).items()
                },
            },
        }
        secrets = {
            variable: {"secret": f"{self._prefix}{kind}*", "as": "file", "mask": False}
            for variable, kind in (
                (names.VARIABLES_FILE, names.VARIABLES),
                (names.CONNECTIONS_FILE, names.CONNECTIONS),
            )
        }
        queue = self._settings.get("queues", {}).get(task.queue, {}) if function == "run" else {}
        secrets |= {
            name: entry
            for name, entry in self._settings["secrets"].items()
            if name not in queue.get("env", ())
        } | queue.get("secrets", {})
        return {
            "id": step_id,
            "type": "Python",
            "secrets": secrets,
            "params": self._process_params(call, task if function == "run" else None),
        }

    def _process_params(self, call: Json, task: Task | None) -> Json:
        """Returns the params of a Python step: the folder's settings, overridden by those of the
        task's queue, and the function to call.
        """
        settings = {name: value for name, value in self._settings.items() if name in STEP_SETTINGS}
        if task and task.queue:
            if (queue := self._settings.get("queues", {}).get(task.queue)) is None:
                queue = {"node_labels": {"queue": task.queue}}
                self._findings.warnings.append(
                    f'tasks of the queue "{task.queue}" run only on nodes with the label queue={task.queue}. '
                    f"To change that, add [queues.{task.queue}] to tutti-airflow.toml"
                )
            settings |= {
                name: settings.get(name, {}) | value if isinstance(value, dict) else value
                for name, value in queue.items()
            }
            secrets = settings.pop("secrets", ())
            settings["env"] = {
                name: value
                for name, value in settings.get("env", {}).items()
                if name not in secrets
            }
        if task and task.run_as_user:
            settings["run_as"] = task.run_as_user
        if (default := self._settings["default_interpreter"]) and not settings.keys() & {
            "interpreter",
            "kubernetes",
            "container",
        }:
            settings["interpreter"] = default
        # Each task parses the file again, and must find the items of a set in the same order as the other tasks.
        settings["env"] = {"PYTHONHASHSEED": "0"} | settings.get("env", {})
        settings["bundle"] = self._settings["bundle"]
        # A task gets its files from its home, or from `provide_repository`.
        return {name: literal(value) for name, value in settings.items()} | {
            "python": {"type": "MAP", "value": call | {"copy_bundle": literal(False)}}
        }
