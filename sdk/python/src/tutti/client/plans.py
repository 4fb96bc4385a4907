"""The types of plans. At run time, they are plain dicts.

A plan is the server's response to a dry run of a push, restart, stop or kill. It describes what the
action would do. Passing its `plan_id` to the action makes that fail if it would now do something
else. Each `_Required...` base has the keys that are always present, because Python 3.10 has no
`NotRequired`.
"""

from typing import Any, Literal, TypedDict

from tutti.client.responses import StepStatus


class RunReference(TypedDict):
    workflow_id: str
    workflow_instance_id: int
    workflow_run_id: int


class _RequiredPlannedParam(TypedDict):
    name: str
    known: bool
    changed: bool
    overridden: bool


class PlannedParam(_RequiredPlannedParam, total=False):
    value: Any
    omitted_bytes: int
    previous: Any
    expression: str
    is_generated: bool


class _RequiredPlannedIterations(TypedDict):
    exact: bool
    run_count: int
    kept_count: int
    run_ranges: list[list[int]]
    kept_ranges: list[list[int]]


class PlannedIterations(_RequiredPlannedIterations, total=False):
    total: int
    continues_from: int


class PlannedCall(TypedDict):
    name: str
    status: StepStatus
    effect: Literal["RUN", "KEEP"]
    reason: str
    message: str


class PlannedCalls(TypedDict):
    latest: list[PlannedCall]
    truncated: bool


class _RequiredPlannedStep(TypedDict):
    step_id: str
    step_type: str
    status: StepStatus
    effect: Literal["RUN", "KEEP", "SKIP", "STOP", "CONTINUE", "NONE"]
    reason: str
    message: str
    conditional: bool
    params: list[PlannedParam]


class PlannedStep(_RequiredPlannedStep, total=False):
    iterations: PlannedIterations
    calls: PlannedCalls
    child_run: "RunPlan"
    is_hidden: bool


class _RequiredRunPlan(RunReference):
    is_new: bool
    workflow_version_id: int
    params: list[PlannedParam]
    steps: list[PlannedStep]


class RunPlan(_RequiredRunPlan, total=False):
    previous_version_id: int


class _RequiredActionPlan(TypedDict):
    plan_id: str
    action: Literal["RESTART", "RETRY", "SKIP", "STOP", "KILL"]
    summary: str
    stopped_runs: list[RunReference]
    stopped_run_count: int
    warnings: list[str]


class ActionPlan(_RequiredActionPlan, total=False):
    """What a restart, stop or kill will do. `Run.plan_restart`, `plan_stop` and `plan_kill` return it.

    Keys that are always present:
        plan_id: Pass it to the action, which then does exactly this or raises `StateChanged`.
        action, summary, warnings: The kind of action, and sentences for people.
        stopped_runs, stopped_run_count: The first 100 runs that get stopped, and their number.

    Optional keys:
        run: The run that is created or changed, with its version, its final `params`, and the `effect` on each of its `steps`.
        admission: How the run strategy treats a new run.
        active_version_id: The workflow's active version.
        version_offer: The `version_id` and `label` of a version with which a restart that names none would run other code.
    """

    run: RunPlan
    admission: Literal["STARTS", "QUEUED", "STOPPED"]
    active_version_id: int
    version_offer: dict[str, Any]


class PlannedChange(TypedDict):
    part: Literal["STEP", "PARAM", "TRIGGER", "SETTING", "PROPERTY"]
    name: str
    kind: Literal["ADDED", "REMOVED", "CHANGED"]
    differences: list[dict[str, str]]


class _RequiredPushPlan(TypedDict):
    plan_id: str
    action: Literal["PUSH"]
    summary: str
    workflow_id: str
    unchanged: bool
    workflow_version_id: int
    activates: bool
    changes: list[PlannedChange]
    running_run_count: int
    released_run_count: int
    blocked_run_count: int
    warnings: list[str]
    hints: list[dict[str, Any]]


class PushPlan(_RequiredPushPlan, total=False):
    """What a push will do to one workflow. `Client.plan_push` and `plan_push_definition` return it.

    Keys that are always present:
        plan_id: Pass it to the push, which then does exactly this or raises `StateChanged`.
        action, summary, warnings, hints: "PUSH", and remarks for people.
        workflow_id, workflow_version_id: The version that is created or, if `unchanged`, repeated.
        activates: Whether that version becomes the active one.
        changes: The steps, params, triggers, settings and properties that differ.
        running_run_count, released_run_count, blocked_run_count: Runs in progress, and queued runs that start or stay queued.

    Optional keys:
        renamed_to: The current ID of a renamed workflow. `workflow_id` remains its first one.
        base_version_id, active_version_id: The version that `changes` compares with, and the active one after the push.
        next_start_time, previous_next_start_time: The next scheduled start with and without the push, in milliseconds since 1970.
        retention_change: How many runs a shorter retention removes, and when.
    """

    renamed_to: str
    base_version_id: int
    active_version_id: int
    next_start_time: int
    previous_next_start_time: int
    retention_change: dict[str, Any]
