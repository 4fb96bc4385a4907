"""A parsed DAG as plain data. `internals.describe` produces it, and `push` consumes it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

RETRIES_MAX = 99


@dataclass
class Findings:
    errors: list[str] = field(default_factory=list)  # Each one prevents the push.
    warnings: list[str] = field(default_factory=list)
    # The environment variables that the code of the tasks reads with a default.
    optional_variables: list[str] = field(default_factory=list)


# Looks at one of Airflow's DAG objects, in the process that has parsed its file.
Inspection = Callable[[Any, Findings], None]


@dataclass
class Expansion:
    """A mapped task, or a mapped task group."""

    id: str
    inputs: list[str]  # The tasks whose XComs it maps over.


@dataclass
class Task:
    id: str
    name: str
    operator: str
    upstream: set[str]
    downstream: set[str]
    trigger_rule: str
    lifecycle: str | None
    expansion: Expansion | None
    # Whether it needs no process (an EmptyOperator), and whether it can skip other tasks (a
    # branch).
    is_empty: bool
    can_skip: bool
    # Whether it has a callback or an email for a failure, and for a retry.
    reports_failure: bool
    reports_retry: bool
    can_wait: bool  # Without a process.
    # Its `start_date` and `end_date`, in milliseconds.
    window: list[int | None]
    retries: int
    retry_seconds: float
    depends_on_past: bool
    wait_for_downstream: bool
    pool: str | None
    pool_slots: int
    queue: str | None
    priority_weight: int
    run_as_user: str | None
    # `max_active_tis_per_dag` and `max_active_tis_per_dagrun`.
    limit_in_dag: int | None
    limit_in_run: int | None
    # The DAG that it triggers or waits for, if the ID is a constant.
    other_dag_id: str | None = None


@dataclass
class Schedule:
    timetable: dict[str, Any] | None = None
    anchor_ms: int = 0
    time_triggers: list[dict[str, Any]] = field(default_factory=list)
    asset_condition: dict[str, Any] | None = None
    # Whether one run takes all waiting asset events. Otherwise each event starts a run.
    batches_events: bool = True
    # Whether Airflow gives the asset events of a pause to no run.
    drops_events_of_pause: bool = False
    has_join_workflow: bool = (
        False  # On the server. It stays in use, because events may be waiting in it.
    )


@dataclass
class Dag:
    id: str
    name: str
    description: str
    tags: list[str]
    graph_digest: str
    tasks: dict[str, Task]
    groups: dict[str, list[str]]
    params: dict[str, Any]
    string_params: list[str]  # Their schema accepts only strings and null.
    conf_schema: dict[str, Any]
    schedule: Schedule
    assets: dict[str, dict[str, Any]]
    default_start_ms: int | None  # `start_date` in `default_args`.
    max_active_runs: int
    max_active_tasks: int
    timeout_seconds: float | None
    fail_fast: bool
    starts_paused: bool
    skips_in_mapped_groups: bool
    callbacks: list[str]  # The keys of `names.DAG_HOOKS`.


@dataclass(frozen=True)
class Use:
    """Something that the code of a task needs. `push/task_needs.py` has the kinds."""

    kind: str
    name: str
    place: str  # Such as `dags/orders.py:12` or `task "load"`.


@dataclass
class ImportFailure:
    """What the exception of a DAG file shows."""

    missing_module: str = ""
    lacks_provider: bool = (
        False  # Otherwise the missing module may be one that a provider has dropped.
    )
    may_be_airflow_2: bool = False
    import_path: list[str] = field(default_factory=list)  # `sys.path` after the exception.


@dataclass
class Parsed:
    """A DAG, or a file that could not be imported."""

    file: str
    dag_id: str | None
    findings: Findings
    dag: Dag | None = None
    failure: ImportFailure = field(default_factory=ImportFailure)
