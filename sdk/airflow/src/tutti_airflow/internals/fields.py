"""What happens to each field of a serialized DAG. A field that is not listed here is rejected by
its name.

There is one table each for DAGs, tasks and task groups. The tables list what is known, and not what
is forbidden, so that a field that a new Airflow release adds cannot be ignored silently. To support
such a field, decide which column of `Table` it belongs in.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from tutti_airflow.model import Findings


class Table(NamedTuple):
    translated: set[str]  # Become a part of the definition.
    in_task: set[str]  # Airflow's own code applies them when it parses the file or runs the task.
    descriptive: set[str]  # Have no effect on a run.
    warned: dict[str, str]  # Apply if the field has a true value, as do the rejections.
    rejected: dict[str, str]  # Only what decides which tasks run, or in which order.

    def known(self) -> set[str]:
        return {name for column in self for name in column}

    def check(
        self, owner: Any, serialized: Iterable[str], subject: str, findings: Findings
    ) -> None:
        """Reports the fields in `serialized` that are unknown, and the warned or rejected ones that
        are set on `owner`, which is Airflow's object. `subject` starts each message.
        """
        findings.errors += [
            f"{subject}the field {name} is unknown to Tutti"
            for name in sorted(set(serialized) - self.known())
        ]
        findings.errors += [
            f"{subject}{name} is not supported. {remedy}"
            for name, remedy in self.rejected.items()
            if getattr(owner, name, None)
        ]
        findings.warnings += [
            f"{subject}{name} has no effect. {remedy}"
            for name, remedy in self.warned.items()
            if getattr(owner, name, None)
        ]


DAG = Table(
    translated={
        "catchup",
        "dag_display_name",
        "dag_id",
        "dagrun_timeout",
        "description",
        "end_date",
        "fail_fast",
        "has_on_failure_callback",
        "has_on_success_callback",
        "is_paused_upon_creation",
        "max_active_runs",
        "max_active_tasks",
        "params",
        "relative_fileloc",
        "start_date",
        "tags",
        "task_group",
        "tasks",
        "timetable",
        "timezone",
    },
    in_task={"default_args", "render_template_as_native_obj"},
    descriptive={
        "_processor_dags_folder",
        "bundle_name",
        "dag_dependencies",
        "doc_md",
        "edge_info",
        "fileloc",
        "owner_links",
    },
    warned={
        **dict.fromkeys(
            ("disable_bundle_versioning", "rerun_with_latest_version"),
            "Use tutti restart --version latest",
        ),
        "access_control": "Use tutti role grant",
        "allowed_run_types": "Limit who has the run role",
        "deadline": "Use dagrun_timeout with on_failure_callback",
        "max_consecutive_failed_dag_runs": "The schedule continues after failures, which tutti status lists",
    },
    rejected={"_concurrency": "Use max_active_tasks"},
)

TASK = Table(
    translated={
        "_can_skip_downstream",
        "_is_empty",
        "_is_mapped",
        "_needs_expansion",
        "_operator_name",
        "_task_display_name",
        "depends_on_past",
        "downstream_task_ids",
        "end_date",
        "has_on_failure_callback",
        "is_setup",
        "is_teardown",
        "max_active_tis_per_dag",
        "max_active_tis_per_dagrun",
        "on_failure_fail_dagrun",
        "pool",
        "pool_slots",
        "priority_weight",
        "queue",
        "retries",
        "retry_delay",
        "run_as_user",
        "start_date",
        "start_from_trigger",
        "start_trigger_args",
        "task_id",
        "trigger_rule",
        "weight_rule",
        "ignore_first_depends_on_past",
        "wait_for_downstream",
    },
    in_task={
        "_arg_bindings",
        "_disallow_kwargs_override",
        "_expand_input_attr",
        "_is_sensor",
        "_logger_name",
        "_operator_extra_links",
        "_task_module",
        "allow_nested_operators",
        "do_xcom_push",
        "email",
        "email_on_failure",
        "email_on_retry",
        "execution_timeout",
        "expand_input",
        "has_on_execute_callback",
        "has_on_retry_callback",
        "has_on_skipped_callback",
        "has_on_success_callback",
        "has_retry_policy",
        "inlets",
        "map_index_template",
        "max_retry_delay",
        "multiple_outputs",
        "op_kwargs_expand_input",
        "outlets",
        "params",
        "partial_kwargs",
        "python_callable_name",
        "render_template_as_native_obj",
        "reschedule",
        "retry_exponential_backoff",
        "returns_dag_result",
        "task_type",
        "template_ext",
        "template_fields",
        "_pre_execute_hook",
        "_post_execute_hook",
    },
    descriptive={
        "doc",
        "doc_json",
        "doc_md",
        "doc_rst",
        "doc_yaml",
        "owner",
        "template_fields_renderers",
        "ui_color",
        "ui_fgcolor",
    },
    warned=dict.fromkeys(
        ("executor", "executor_config", "resources"),
        "Give the task a queue, and configure that queue in tutti-airflow.toml",
    ),
    rejected={
        "wait_for_past_depends_before_skipping": "Remove it",
    },
)

GROUP = Table(
    translated={"_group_id", "children", "is_mapped"},
    in_task={
        "downstream_group_ids",
        "downstream_task_ids",
        "expand_input",
        "prefix_group_id",
        "upstream_group_ids",
        "upstream_task_ids",
    },
    descriptive={"doc_md", "group_display_name", "tooltip", "ui_color", "ui_fgcolor"},
    warned={},
    rejected={"loop": "Repeat the work inside one task, or use a Tutti workflow with a while step"},
)
