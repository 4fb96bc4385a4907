"""The types of what a client returns. At run time, statuses are plain strings and responses are
plain dicts.

These only describe the server's JSON for type checkers and readers. Nothing is converted or
checked, so a field that a newer server adds passes through. Each `_Required...` base has the keys
that are always present.
"""

from typing import Any, Literal, TypedDict

RunStatus = Literal[
    "CREATED", "IN_PROGRESS", "PAUSED", "TIMED_OUT", "STOPPED", "FAILED", "SUCCEEDED"
]
StepStatus = Literal[
    "NOT_CREATED",
    "CREATED",
    "INITIALIZED",
    "PAUSED",
    "WAITING_FOR_SIGNALS",
    "EVALUATING_PARAMS",
    "WAITING_FOR_PERMITS",
    "STARTING",
    "RUNNING",
    "FINISHING",
    "DISABLED",
    "UNSATISFIED",
    "SKIPPED",
    "SUCCEEDED",
    "COMPLETED_WITH_ERROR",
    "USER_FAILED",
    "PLATFORM_FAILED",
    "FATALLY_FAILED",
    "INTERNALLY_FAILED",
    "STOPPED",
    "TIMEOUT_FAILED",
    "TIMED_OUT",
]


class _RequiredReason(TypedDict):
    subject: str
    waits_for: str
    message: str


class Reason(_RequiredReason, total=False):
    """An entry of `Run.why`: one thing that a run is waiting for, or one cause of its failure.

    Keys that are always present:
        subject: What is waiting or has failed.
        waits_for: The kind of thing that it waits for.
        message: An explanation for people. Its wording can change.

    Optional keys:
        reason: A stable reason code.
        fields: The values that belong to the reason code.
        step_id: The step, unless the entry is about the whole run.
        summary: A shorter message.
        since, until: When the wait started and will end, in milliseconds since 1970.
        command, action: A remedy, as a CLI command and as a request.
        failure: Where a failure began, as in `Summary`.
        newer_version_id: A newer version of the workflow, which `command` restarts with.
        is_hidden: It is about a generated step that has not started.
        signal: The signal that is missing.
        position, ahead: The position in a queue, and the runs that come first.
    """

    reason: str
    fields: dict[str, Any]
    step_id: str
    summary: str
    failure: dict[str, Any]
    newer_version_id: int
    is_hidden: bool
    since: int
    until: int
    command: str
    action: dict[str, Any]
    signal: dict[str, Any]
    position: int
    ahead: list[dict[str, Any]]


class _RequiredRunWarning(TypedDict):
    workflow_id: str
    reason: str
    message: str
    count: int


class RunWarning(_RequiredRunWarning, total=False):
    """An entry of `Run.warnings`.

    Keys that are always present:
        workflow_id: The run's workflow, or a subworkflow.
        reason: A stable code, such as "files_discarded".
        message: An explanation for people. Its wording can change.
        count: The number of steps, iterations or calls that have raised it.

    Optional keys:
        step_id: The step, unless the warning is about a start or restart.
    """

    step_id: str


class _RequiredFailedLeaf(TypedDict):
    text: str
    label: str
    error: str
    path: str
    top_step_id: str
    workflow_id: str
    workflow_instance_id: int
    workflow_run_id: int
    step_id: str
    status: StepStatus
    attempt: int
    reason: str
    fields: dict[str, Any]
    is_fatal: bool


class FailedLeaf(_RequiredFailedLeaf, total=False):
    """The step or call in which a failure began. `Summary` describes its main keys."""

    traceback: str


class _RequiredSummary(TypedDict):
    kind: Literal["run", "step", "iteration", "call"]
    status: str
    workflow_id: str
    workflow_instance_id: int
    workflow_run_id: int
    workflow_version_id: int
    inputs: list[dict[str, Any]]


class Summary(_RequiredSummary, total=False):
    """The result of `Run.summary`, for a run, a step, an iteration or a call.

    Keys that are always present:
        kind, status: What it describes, and its status.
        workflow_id, workflow_instance_id, workflow_run_id: The run that it is, or that has its attempts.
        workflow_version_id: The version of the definition that it uses.
        inputs: Its parameters or arguments, each with a `name` and a `text` for display.

    Optional keys:
        label, path: Its name for people, such as "describe [2012-08]", and its name for `step` arguments.
        step_id, attempt: Of a step or a call.
        logical_time: The time that the run is for, with `text`, `date`, and `time_of_day` if its schedule fires more than daily.
        timing: `worked_ms`, `waited_ms`, and the parts of the latter in `waits`.
        overhead: Of a run for which `reuse` would pay: the `percent` and `cpu_ms` for starting and ending processes, and a `text`.
        outputs: Those of a step, like `inputs`.
        failure: Why it has failed: a line in `text`, and the `label`, `error`, `path` and `traceback` of the step in which that began.
        failures, has_more_failures: Up to 20 failed steps and calls, also if they were caught or ignored, and whether there are more.
        message: The state of an unsuccessful run that has no `failure`.
        newer_version_id: The version that new runs use, if it is newer and a restart could use it instead.
        newer_subworkflow: The `text` and `top_level_run` of a failed subworkflow that has a newer version.
        restart_version: "latest" or "active": the `version` with which a restart uses what is newer.
        followed_runs: Up to 10 runs whose ends have started this run.
        note: The `text`, `author` and `time` of a note on the run.
        has_log, is_generated: Whether the step writes a log, and whether Tutti has added it.
    """

    label: str
    path: str
    newer_version_id: int
    newer_subworkflow: dict[str, Any]
    restart_version: str
    followed_runs: list[dict[str, Any]]
    note: dict[str, Any]
    step_id: str
    attempt: int
    logical_time: dict[str, str]
    timing: dict[str, Any]
    overhead: dict[str, Any]
    outputs: list[dict[str, Any]]
    failure: FailedLeaf
    failures: list[FailedLeaf]
    has_more_failures: bool
    message: str
    has_log: bool
    is_generated: bool


class _RequiredProbeResult(TypedDict):
    ok: bool
    finished: bool
    status: RunStatus
    message: str


class ProbeResult(_RequiredProbeResult, total=False):
    """The result of `Client.test_connection` and `Client.preview`.

    Keys that are always present:
        ok: Whether it succeeded.
        finished: Always True here.
        status: The status of its run.
        message: What a test has verified, or why a test or a preview failed.

    Optional keys:
        data: Of a preview: `preview` with `columns` and `rows`, and `settings` that fix its guesses.
    """

    data: dict[str, Any]
