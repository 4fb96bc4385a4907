"""Parses a DAG folder for a push, and describes its DAGs as plain data.

The rest of the push works on the result (`model.Dag`), and so does not depend on Airflow's classes.
`parse` runs in a child process for each file (`push/isolation.py`). The top level of a file may
read Variables and connections, which `_ParseSupervisor` provides.

A DAG must not silently behave differently on Tutti. Each DAG, group and task is therefore
serialized as Airflow would store it, and each field of the result is checked against the tables in
`fields.py`. Problems are collected as `Findings` instead of being raised, so that one push reports
all of them: an error prevents the push, and a warning names a setting that has no effect.
"""

from __future__ import annotations

import contextlib
import datetime
import os
import re
import types
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from airflow import settings
from airflow.sdk import DAG, Asset, BaseOperator, BaseSensorOperator, plugins_manager, timezone
from airflow.sdk.configuration import conf
from airflow.sdk.definitions import decorators
from airflow.sdk.execution_time import comms, task_runner
from airflow.sdk.listener import get_listener_manager
from airflow.serialization.encoders import encode_asset_like
from airflow.serialization.serialized_objects import DagSerialization

from tutti_airflow import names
from tutti_airflow.errors import Rejected
from tutti_airflow.internals import fields, param_schemas, parsing, versions
from tutti_airflow.internals.timetables import describe_schedule, to_ms
from tutti_airflow.model import Dag, Expansion, Findings, ImportFailure, Inspection, Parsed, Task
from tutti_airflow.push.import_errors import failure_of
from tutti_airflow.push.parse_values import ParseValues

_TIMEOUT_MAX = datetime.timedelta(days=120)
_UI_PARTS = (
    "flask_blueprints",
    "fastapi_apps",
    "fastapi_root_middlewares",
    "external_views",
    "react_apps",
    "appbuilder_views",
    "appbuilder_menu_items",
    "admin_views",
    "menu_links",
)


class _ParseSupervisor:
    """Stands in for Airflow's supervisor process while a file is parsed. Code at the top level of
    the file sends its requests for Variables and connections here.
    """

    def __init__(self, values: ParseValues, findings: Findings) -> None:
        self._values, self._findings = values, findings

    def send(self, msg: Any) -> Any:
        if msg.type == "GetVariable":
            return parsing.variable_response(
                msg.key, self._values.variable(msg.key, self._findings)
            )
        if msg.type == "GetConnection":
            return parsing.connection_response(
                msg.conn_id, self._values.connection(msg.conn_id, self._findings)
            )
        if msg.type == "GetVariableKeys":
            return parsing.keys_response(msg, self._values.variable_names())
        if msg.type in ("PutVariable", "DeleteVariable"):
            self._values.set_variable(msg.key, getattr(msg, "value", None))
            return comms.OKResponse(ok=True)
        if msg.type != "MaskSecret":
            self._findings.errors.append(
                f"the request {msg.type} is not supported while a file is parsed. Move it into a task"
            )
            raise Rejected(self._findings.errors[-1])
        return None


def dag_files(path: str) -> list[str]:
    """Returns the files below `path` that Airflow would parse, which applies `.airflowignore`."""
    safe_mode = conf.getboolean("core", "dag_discovery_safe_mode")
    return sorted(set(map(str, versions.dag_files(path, safe_mode))))


def check_plugins(values: ParseValues, findings: Findings) -> None:
    """Loads the plugins, and warns of each part that has no effect on Tutti."""
    task_runner.SUPERVISOR_COMMS = _ParseSupervisor(values, findings)
    plugins, errors = plugins_manager._get_plugins()
    findings.warnings += [
        f"the plugin {name} is skipped, because it cannot be imported: {error}"
        for name, error in errors.items()
    ]
    findings.warnings += [
        f"{part} of the plugin {plugin.name} has no effect, because Airflow's UI does not run"
        for plugin in plugins
        for part in _UI_PARTS
        if getattr(plugin, part, None) and plugin.name != "cosmos"
    ]
    findings.warnings += [
        f"the listener {name} is never called; only those for task instances are"
        for name, hook in vars(get_listener_manager().hook).items()
        if _is_implemented(hook)
        and not name.startswith(("on_task_instance", "on_starting", "before_stopping"))
    ]
    if _is_implemented(settings.get_policy_plugin_manager().hook.task_instance_mutation_hook):
        findings.warnings.append("task_instance_mutation_hook has no effect. Use task_policy")


def _is_implemented(hook: Any) -> bool:
    """Whether the user has registered an implementation of this hook. Those of Cosmos (dbt for
    Airflow) do not count, because merely installing it registers some.
    """
    return any(
        not str(one.function.__module__).startswith("cosmos.") for one in hook.get_hookimpls()
    )


def fill_caches() -> None:
    """Serializes a dummy DAG before the fork, so that the process of each file need not repeat
    Airflow's lazy imports and setup.
    """
    parsing.new_bag()
    with contextlib.suppress(Exception):  # Each DAG reports the error.
        with DAG("rehearsal", auto_register=False) as dag:
            decorators.task(to_ms)(None)
        dag.validate()
        DagSerialization.serialize_dag(dag)


def parse(file: str, values: ParseValues, inspect: Inspection) -> Iterator[Parsed]:
    """Imports a DAG file, and yields one result for each DAG. Each also has the findings of the
    file as a whole. A file with findings but no DAG yields one result without a DAG.
    """
    bag, errors = parsing.new_bag(), parsing.record_import_errors()
    task_runner.SUPERVISOR_COMMS = _ParseSupervisor(values, of_file := Findings())
    dags = sorted(
        {id(dag): dag for dag in bag.process_file(file, safe_mode=False)}.values(),
        key=lambda dag: dag.dag_id,
    )
    of_file.errors += [
        f'the file defines the DAG "{dag.dag_id}" twice'
        for dag in dags
        if bag.dags[dag.dag_id] is not dag
    ]
    of_file.errors += [
        f"Airflow cannot import the file: {error.strip()}" for error in bag.import_errors.values()
    ]
    if not os.path.isfile(file):
        of_file.errors.append("the file cannot be read")
    elif re.search(
        rb"^\s*from airflow\S*\.hitl import [\s\w(,]*request_input",
        Path(file).read_bytes(),
        re.MULTILINE,
    ):
        of_file.errors.append(
            "request_input is not supported, like all human-in-the-loop operators"
        )
    if not dags and (of_file.errors or of_file.warnings):
        yield Parsed(
            file, None, of_file, failure=failure_of(errors[0]) if errors else ImportFailure()
        )
    for dag in dags:
        findings = Findings(list(of_file.errors), list(of_file.warnings))
        inspect(dag, findings)
        yield Parsed(file, dag.dag_id, findings, _describe_dag(dag, findings))


def _describe_dag(dag: Any, findings: Findings) -> Dag | None:
    try:
        serialized = DagSerialization.serialize_dag(dag)
    except Exception as error:
        findings.errors.append(f"Airflow cannot serialize the DAG: {error}")
        return None
    fields.DAG.check(dag, serialized, "", findings)
    if dag.dagrun_timeout and dag.dagrun_timeout > _TIMEOUT_MAX:
        findings.warnings.append(f"dagrun_timeout counts as {_TIMEOUT_MAX.days} days")
    _check_group(serialized["task_group"], findings)
    for entry in serialized["tasks"]:
        _check_task(dag.task_dict[entry["__var"]["task_id"]], entry["__var"], findings)
    schedule = describe_schedule(dag, serialized["timetable"], findings)
    used = [
        encode_asset_like(one)
        for task in dag.tasks
        for one in (*task.inlets, *task.outlets)
        if isinstance(one, Asset)
    ]
    paused, start = dag.is_paused_upon_creation, dag.default_args.get("start_date")
    return Dag(
        id=dag.dag_id,
        name=dag.dag_display_name,
        description=dag.description or "",
        tags=sorted(dag.tags),
        graph_digest=parsing.graph_digest(dag),
        tasks={task.task_id: _describe_task(task) for task in dag.tasks},
        groups={
            name: sorted(task.task_id for task in group.iter_tasks())
            for name, group in dag.task_group_dict.items()
        },
        params={
            name: value
            if type(value := dag.params.get_param(name).value) in (str, int, float, bool)
            else None
            for name in dag.params
        },
        string_params=[
            name
            for name in dag.params
            if _takes_only_strings(dag.params.get_param(name).schema.get("type"))
        ],
        conf_schema=param_schemas.describe(dag.params),
        schedule=schedule,
        default_start_ms=to_ms(timezone.coerce_datetime(start))
        if isinstance(start, datetime.datetime)
        else None,
        assets={
            asset["name"]: asset
            for asset in _assets([*used, *filter(None, [schedule.asset_condition])], findings)
        },
        max_active_runs=dag.max_active_runs,
        max_active_tasks=dag.max_active_tasks,
        fail_fast=dag.fail_fast,
        timeout_seconds=min(dag.dagrun_timeout, _TIMEOUT_MAX).total_seconds()
        if dag.dagrun_timeout
        else None,
        starts_paused=conf.getboolean("core", "dags_are_paused_at_creation")
        if paused is None
        else paused,
        skips_in_mapped_groups=versions.SKIPS_IN_MAPPED_GROUPS,
        callbacks=[
            result for result in names.DAG_HOOKS if getattr(dag, f"on_{result.lower()}_callback")
        ],
    )


def _takes_only_strings(kinds: Any) -> bool:
    return set(kinds if isinstance(kinds, (list, tuple)) else [kinds]) - {"null"} == {"string"}


def _assets(encoded: list[dict[str, Any]], findings: Findings) -> Iterator[dict[str, Any]]:
    """Yields the assets in serialized asset expressions, including those nested in `&` and `|`."""
    for one in encoded:
        yield from _assets(one.get("objects", []), findings)
        if one["__type"] == "asset":
            asset = {name: one[name] for name in ("name", "uri", "group", "extra")}
            others = sorted(one.keys() - {"__type", "access_control", *asset})
            findings.errors += [
                f'asset "{one["name"]}": {name} is not supported' for name in others
            ]
            if "access_control" in one:
                findings.warnings.append(
                    f'asset "{one["name"]}": access_control has no effect. Use tutti role grant'
                )
            yield asset


def _check_group(group: dict[str, Any], findings: Findings) -> None:
    fields.GROUP.check(
        types.SimpleNamespace(**group), group, f'task group "{group["_group_id"]}": ', findings
    )
    for _, child in group["children"].values():
        if isinstance(child, dict):
            _check_group(child, findings)


def _check_task(task: Any, serialized: dict[str, Any], findings: Findings) -> None:
    subject, operator = (
        f'task "{task.task_id}": ',
        task.operator_class if task.is_mapped else type(task),
    )
    bases = {base.__name__ for base in operator.__mro__}
    # An operator can serialize fields for its own use.
    own = {
        *task.template_fields,
        *(set(operator.get_serialized_fields()) - set(BaseOperator.get_serialized_fields())),
    }
    fields.TASK.check(task, serialized.keys() - own, subject, findings)

    def setting(name: str) -> Any:
        return (task.partial_kwargs.get(name) if task.is_mapped else None) or getattr(
            task, name, None
        )

    # Each message maps to whether it applies to this task.
    errors = {
        f"{operator.__name__} is not supported, like all human-in-the-loop operators. Start a Tutti workflow with an approval step": any(
            ".hitl" in base.__module__ for base in operator.__mro__
        ),
        # The standard sensors defer to the same trigger in `execute`.
        "start_from_trigger is not supported. Defer in execute()": setting("start_from_trigger")
        and not operator.__module__.startswith("airflow.providers.standard."),
        "nested mapped task groups are not supported": len(list(task.iter_mapped_task_groups()))
        + task.is_mapped
        > 1,
    }
    warnings = {
        "ExternalTaskMarker has no effect: a restart does not reach other DAGs": "ExternalTaskMarker"
        in bases,
        "weight_rule has no effect. A task's priority is its own priority_weight": not any(
            rule in str(task.weight_rule).lower() for rule in ("downstream", "absolute")
        ),
    }
    findings.errors += [subject + message for message, applies in errors.items() if applies]
    findings.warnings += [subject + message for message, applies in warnings.items() if applies]


def _is_empty(task: Any) -> bool:
    """Whether the task can be a NoOp step, which starts no process.

    It must be an EmptyOperator without callbacks or assets. Its dates must also cover those of all
    other tasks, because only a process can skip a task outside its dates.
    """
    if (
        not task.inherits_from_empty_operator
        or task.on_execute_callback
        or task.on_success_callback
        or task.outlets
        or task.inlets
    ):
        return False
    return all(
        (not task.start_date or (other.start_date and task.start_date <= other.start_date))
        and (not task.end_date or (other.end_date and other.end_date <= task.end_date))
        for other in task.dag.tasks
    )


def _describe_task(task: Any) -> Task:
    mapped = parsing.expansion_of(task)
    teardown = "REQUIRED_TEARDOWN" if task.on_failure_fail_dagrun else "TEARDOWN"
    arguments = task.partial_kwargs if task.is_mapped else vars(task)
    other = arguments.get("trigger_dag_id") or arguments.get("external_dag_id")
    return Task(
        id=task.task_id,
        name=task.task_display_name,
        operator=task.operator_name,
        upstream=set(task.upstream_task_ids),
        downstream=set(task.downstream_task_ids),
        trigger_rule=parsing.rule_of(task),
        lifecycle="SETUP" if task.is_setup else teardown if task.is_teardown else None,
        expansion=None
        if mapped is None
        else Expansion(
            mapped.node_id, sorted({one.task_id for one in mapped.iter_mapped_dependencies()})
        ),
        is_empty=_is_empty(task),
        can_skip=task.inherits_from_skipmixin,
        reports_failure=bool(task.on_failure_callback or (task.email and task.email_on_failure)),
        reports_retry=bool(
            task.retries and (task.on_retry_callback or (task.email and task.email_on_retry))
        ),
        can_wait=issubclass(task.operator_class, BaseSensorOperator)
        or arguments.get("deferrable") is True,
        window=[date and to_ms(date) for date in (task.start_date, task.end_date)],
        retries=task.retries or 0,
        retry_seconds=task.retry_delay.total_seconds(),
        depends_on_past=task.depends_on_past,
        wait_for_downstream=task.wait_for_downstream,
        pool=None if task.pool == "default_pool" else task.pool,
        pool_slots=task.pool_slots,
        queue=None if task.queue == conf.get("operators", "default_queue") else task.queue,
        priority_weight=task.priority_weight,
        run_as_user=task.run_as_user
        or conf.get("core", "default_impersonation", fallback=None)
        or None,
        limit_in_dag=task.max_active_tis_per_dag,
        limit_in_run=task.max_active_tis_per_dagrun,
        other_dag_id=other if isinstance(other, str) and "{" not in other else None,
    )
