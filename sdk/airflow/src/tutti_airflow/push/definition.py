"""The workflow definition of a DAG.

`workflows_of` writes everything except the steps, which are in `steps.py`: the parameters, limits
and triggers. What tasks need to know about the DAG, and cannot see in their own step, is stored as
a `DagSpec` in a constant parameter. Other DAGs read it from there too.

An asset condition becomes `start_on`, which is a list of alternatives, each a set of signals. So a
nested condition is multiplied out. If that gives too many alternatives, a second workflow evaluates
the condition (`run/asset_join.py`), and starts the DAG with a signal of its own.
"""

from __future__ import annotations

import collections
import itertools
import json
import math
import re
import unicodedata
from typing import Any

from tutti_airflow import names
from tutti_airflow.model import Dag, Findings
from tutti_airflow.push.steps import SCALAR_TYPES, Json, StepWriter, expression, literal
from tutti_airflow.run.asset_join import holds, signals_in
from tutti_airflow.spec import DagSpec

_TAG_SIGNS = "_.,:@&='(){}+[]/-"
_TAG = re.compile(rf"[A-Za-z0-9 {re.escape(_TAG_SIGNS)}]{{1,256}}")
_ALTERNATIVES_MAX = 256
_JOINED_SIGNALS_MAX = 1000
# Airflow's scheduler looks for events about once a second, so those of one task start one run. It queues none for a paused DAG.
_ASSET_SETTINGS = {"quiet_period": {"duration": "1s", "max_wait": "1s"}, "start_on_resume": False}


def _signal_condition(
    condition: Json, prefix: str, assets: dict[str, Json], findings: Findings
) -> Any:
    """Translates Airflow's asset expression to a *condition*: the name of a signal, or a list such
    as `["all", "a", ["any", "b", "c"]]`.
    """
    if "objects" in condition:
        parts = [_signal_condition(part, prefix, assets, findings) for part in condition["objects"]]
        return ["all" if condition["__type"] == "asset_all" else "any", *parts]
    if condition["__type"] == "asset_alias":
        findings.warnings.append(
            f'the asset alias "{condition["name"]}" starts a run only for events that are sent through the alias'
        )
        return prefix + names.ALIASES + names.signal_part(condition["name"])
    name = condition.get("name") or next(
        (name for name, asset in assets.items() if asset["uri"] == condition["uri"]), ""
    )
    if not name:
        findings.errors.append(
            f'no pushed file defines an asset with the URI "{condition["uri"]}". Refer to the asset by its name'
        )
    return prefix + names.ASSETS + names.signal_part(name)


def _count_alternatives(condition: Any) -> int:
    if isinstance(condition, str):
        return 1
    counts = map(_count_alternatives, condition[1:])
    return math.prod(counts) if condition[0] == "all" else sum(counts)


def _alternatives(condition: Any) -> set[frozenset[str]]:
    """Multiplies a condition out into the sets of signals that meet it: `a & (b | c)` gives {a, b}
    and {a, c}.
    """
    if isinstance(condition, str):
        return {frozenset([condition])}
    parts = map(_alternatives, condition[1:])
    if condition[0] == "any":
        return {signals for part in parts for signals in part}
    return {frozenset(itertools.chain(*choice)) for choice in itertools.product(*parts)}


def _start_on(
    dag: Dag, prefix: str, writer: StepWriter, condition: Any
) -> tuple[list[Json], list[Json]]:
    """Returns the DAG's `start_on`, and a list with the join workflow if the condition
    needs one.
    """
    triggers: list[Json] = [{signal: {}} for signal in signals_in(condition)]
    # If each signal alone meets the condition, no events have to be joined.
    if all(holds(condition, trigger) for trigger in triggers):
        return triggers, []
    if (
        not dag.schedule.has_join_workflow
        and _count_alternatives(condition) <= _ALTERNATIVES_MAX
        and len(triggers) <= _JOINED_SIGNALS_MAX
    ):
        return [
            {signal: {} for signal in signals}
            for signals in sorted(map(sorted, _alternatives(condition)))
            if signals
        ], []
    signal = prefix + names.JOINS + dag.id
    join = {
        "id": names.workflow_id(prefix, dag.id) + names.JOIN_WORKFLOW,
        "description": f"Starts {dag.id} when its asset condition is met.",
        "start_on": triggers,
        "steps": [{"step": writer.asset_join(json.dumps(condition), signal)}],
    }
    return [{signal: {}}], [{"properties": {"run_strategy": "SEQUENTIAL"}, "workflow": join}]


def _declared_value(value: Any) -> Any:
    """Returns a param's default if a workflow can declare it, and otherwise None."""
    is_finite = not isinstance(value, (int, float)) or abs(value) < 2**63
    return value if type(value) in SCALAR_TYPES and is_finite else None


def _spec(dag: Dag, file: str, prefix: str, findings: Findings) -> DagSpec:
    tasks = dag.tasks.values()
    # A window is a task's start and end date. The most common one is stored once, as the default.
    counts = collections.Counter(tuple(task.window) for task in tasks)
    usual = list(max(counts, key=counts.__getitem__, default=(None, None)))
    windows = {task.id: task.window for task in tasks if task.window != usual}
    findings.warnings += [
        f'task "{task_id}": outside its own start_date and end_date, it is skipped, or fails if other tasks wait for it'
        for task_id in windows
    ]
    params = {
        name: _declared_value(value)
        for name, value in dag.params.items()
        if names.is_dag_param(name)
    }
    reserved = [name for name in dag.params if name not in params]
    findings.warnings += [
        f'set the param "{name}" through conf, because its name is reserved in Tutti'
        for name in reserved
        if names.is_built_in_param(name) or not name.isupper()
    ]
    return DagSpec(
        dag_id=dag.id,
        file=file,
        prefix=prefix,
        graph_digest=dag.graph_digest,
        timetable=dag.schedule.timetable,
        anchor_ms=dag.schedule.anchor_ms,
        windows=windows | {"": usual},
        params=params,
        reserved_params=reserved,
        default_start_ms=dag.default_start_ms,
        string_params=[name for name in dag.string_params if params.get(name) is None],
        conf_schema=dag.conf_schema,
        loops={task.id: task.expansion.id for task in tasks if task.expansion},
        groups={
            name: None
            if members == sorted(one for one in dag.tasks if one.startswith(f"{name}."))
            else members
            for name, members in dag.groups.items()
        },
        renamed={
            names.step_id(task_id): task_id
            for task_id in dag.tasks
            if names.step_id(task_id) != task_id
        },
    )


def _check(dag: Dag, workflow_id: str, findings: Findings) -> None:
    if not re.fullmatch(r"[\w.-]{1,128}", workflow_id, re.ASCII) or dag.id == names.STATE_WORKFLOW:
        findings.errors.append(
            f"dag_id must have at most 128 ASCII characters, and must not be {names.STATE_WORKFLOW}"
        )
    if dag.fail_fast and any(task.lifecycle not in (None, "SETUP") for task in dag.tasks.values()):
        findings.errors.append("fail_fast is not supported with teardown tasks")
    if min(dag.max_active_runs, dag.max_active_tasks) < 1:
        findings.errors.append(
            "max_active_runs and max_active_tasks must be at least 1. To hold runs, use tutti workflow pause"
        )
    findings.warnings += [
        f'the tag "{tag}" is left out, because tags can have only Latin letters, digits, spaces and {_TAG_SIGNS}'
        for tag in dag.tags
        if not _tag_name(tag)
    ]


def _tag_name(tag: str) -> str:
    """Returns the tag without accents, because the server accepts only ASCII, or else ""."""
    decomposed = unicodedata.normalize("NFKD", tag)
    name = "".join(part for part in decomposed if not unicodedata.combining(part))
    return name if _TAG.fullmatch(name) else ""


def workflows_of(
    dag: Dag, file: str, prefix: str, settings: Json, assets: dict[str, Json], findings: Findings
) -> list[Json]:
    """Returns the request bodies that push a DAG: its join workflow, if it has one, and then its
    own. They are usable only if `findings` has no errors afterwards.
    """
    workflow_id = names.workflow_id(prefix, dag.id)
    _check(dag, workflow_id, findings)
    spec = _spec(dag, file, prefix, findings)
    spec.airflow2 = settings.get("airflow2", False)
    params = {name: literal(value) for name, value in spec.params.items() if value is not None} | {
        names.CONF_PARAM: literal("{}"),
        names.RUN_PARAM: literal("{}"),
        # The server looks for this name. Without it, a start that sets only RUN_DATE would count as the run of that day.
        "airflow_dates_from": literal("RUN_TS") | {"mode": "CONSTANT"},
        names.SPEC_PARAM: literal(spec.to_json()) | {"mode": "CONSTANT"},
        names.INITIATOR_PARAM: expression("STRING", "params.getFromInstance('INITIATOR_TYPE')")
        | {"mode": "CONSTANT"},
    }
    writer, condition = StepWriter(dag, prefix, settings, findings), dag.schedule.asset_condition
    start_on, joins = (
        _start_on(dag, prefix, writer, _signal_condition(condition, prefix, assets, findings))
        if condition
        else ([], [])
    )
    can_exceed_limit = (
        bool(spec.loops)
        or sum(not task.is_empty for task in dag.tasks.values()) > dag.max_active_tasks
    )
    holds_events = bool(start_on) and dag.schedule.batches_events
    optional = {
        "name": dag.name != dag.id and dag.name[:128],
        "description": dag.description,
        "tags": [{"name": tag} for tag in dict.fromkeys(map(_tag_name, dag.tags)) if tag],
        "timeout": dag.timeout_seconds and math.ceil(dag.timeout_seconds),
        "instance_step_concurrency": can_exceed_limit and dag.max_active_tasks,
        "time_triggers": dag.schedule.time_triggers,
        "start_on": start_on,
        "hold_triggers": holds_events or bool(dag.schedule.time_triggers),
    }
    workflow = {
        "id": workflow_id,
        **{name: value for name, value in optional.items() if value},
        "relaxed_step_ids": True,
        "result_from": "LEAVES",
        "params": params,
        "steps": writer.steps(),
        **(_ASSET_SETTINGS if holds_events else {}),
    }
    if dag.schedule.drops_events_of_pause:
        workflow["drop_events_while_paused"] = True
    if start_on and dag.schedule.time_triggers and not holds_events:
        workflow["batch_events"] = False
    return [
        *joins,
        {
            "properties": {
                "run_strategy": {"rule": "PARALLEL", "workflow_concurrency": dag.max_active_runs}
            },
            "workflow": workflow,
        },
    ]


def state_workflow(prefix: str) -> Json:
    return {
        "properties": {},
        "workflow": {
            "id": prefix + names.STATE_WORKFLOW,
            "steps": [{"step": {"id": "nothing", "type": "NoOp"}}],
            "description": "Its state store has the asset state and the unencrypted Variables of Airflow DAGs.",
        },
    }
