"""The options of steps and workflows. The docstrings of `tutti.step` and `tutti.workflow` describe
them, and tutti._compile translates them.

The options are `TypedDict`s, so that one declaration serves type checkers and `check_options`. That
rejects an unknown name where the user has written it. Values are checked only at the push.
"""

from __future__ import annotations

import datetime as dt
import os
from collections.abc import Mapping, Sequence
from typing import Any, Literal, Protocol, TypedDict

from tutti._api.calendar import Calendar
from tutti._api.location import user_location
from tutti.errors import DefinitionError


class Hook(Protocol):
    """A step, a worker or a job."""

    def named(self, step_id: str) -> Hook: ...


Hooks = Hook | Sequence[Hook]
Duration = str | float | dt.timedelta
SignalKeys = Mapping[str, Mapping[str, Any] | Sequence[str]]
HOOK_OPTIONS = ("on_failure", "on_success", "on_stop", "on_exit")


class Trigger(TypedDict, total=False):
    """An entry of `schedule` with settings of its own. It has either `cron` or `every`."""

    cron: str
    every: Duration
    timezone: str
    catchup: str | dt.timedelta
    on_holiday: Literal["skip", "next", "previous", "run"]
    business_day: int
    start: str | dt.date
    end: str | dt.date
    params: Mapping[str, Any]


class Limit(TypedDict, total=False):
    """An entry of `limits`. It has a `name`, and `concurrency`, `per_minute` or both."""

    name: str
    key: str | Sequence[str]
    concurrency: int
    per_minute: int


class RunLimit(TypedDict, total=False):
    """The option `run_limit`. It has a `key`, and by default the `concurrency` 1."""

    key: str | Sequence[str]
    concurrency: int


class StepOptions(TypedDict, total=False):
    """The options of all kinds of steps. `tutti.step` describes them."""

    retries: int
    retry_on: type[Exception] | Sequence[type[Exception]]
    platform_retries: int
    timeout_retries: int
    backoff: Duration
    backoff_factor: int
    backoff_max: Duration
    timeout: Duration
    failure_mode: Literal["FAIL_AFTER_RUNNING", "FAIL_IMMEDIATELY", "IGNORE_FAILURE"]
    tags: Sequence[str]
    limits: Limit | Sequence[Limit]
    priority: int
    description: str
    secrets: Mapping[str, str | Mapping[str, Any]]
    env: Mapping[str, str]
    cpus: float
    memory_mb: int
    gpus: int
    packages: Sequence[str]
    labels: Mapping[str, str] | Sequence[str]
    image: str
    kubernetes: Mapping[str, Any]
    run_as: str
    sandbox: Mapping[str, Any]
    warm: bool
    reuse: bool
    cache: Duration | bool | None
    cache_version: str
    cache_ignore: Sequence[str]
    cache_files: Sequence[str | os.PathLike[str]]
    working_dir: str
    output_files: Sequence[str | os.PathLike[str]]
    trigger_rule: Literal[
        "all_success",
        "all_failed",
        "all_done",
        "all_done_min_one_success",
        "all_skipped",
        "one_success",
        "one_failed",
        "one_done",
        "none_failed",
        "none_failed_min_one_success",
        "none_skipped",
        "always",
    ]
    depends_on_past: bool
    wait_timeout: Duration
    on_failure: Hooks
    on_success: Hooks
    on_stop: Hooks
    on_exit: Hooks
    params: Mapping[str, Any]
    extra: Mapping[str, Any]


class WorkflowOptions(TypedDict, total=False):
    id: str
    edition: Literal[2]
    dynamic: bool
    uses: Sequence[str]
    name: str
    description: str
    owner: str
    tags: Sequence[str]
    schedule: str | dt.timedelta | Trigger | Sequence[str | dt.timedelta | Trigger]
    catchup: str | dt.timedelta
    timezone: str
    calendar: Calendar
    start_on: SignalKeys | Sequence[SignalKeys]
    quiet_period: Duration | Mapping[str, Duration]
    hold_triggers: bool
    run_limit: RunLimit
    on_signal: str | Sequence[str] | Mapping[str, Sequence[str]]
    on_failure: Hooks
    on_success: Hooks
    on_stop: Hooks
    on_exit: Hooks
    timeout: Duration
    fail_on_warning: bool
    renamed_from: str | Sequence[str]
    result_from: Literal["all_steps", "leaves"]
    validate_parameters: bool
    import_in_steps: bool
    due: str
    on_late: Hooks
    priority: int
    run_strategy: Literal[
        "SEQUENTIAL",
        "STRICT_SEQUENTIAL",
        "FIRST_ONLY",
        "LAST_ONLY",
        "SERIAL_LATEST_ONLY",
        "PARALLEL",
    ]
    concurrency: int
    step_concurrency: int
    retention: Mapping[str, Any]
    access_control: Mapping[str, Any]
    step_defaults: StepOptions
    shell: str
    properties: Mapping[str, Any]
    extra: Mapping[str, Any]


class OptionError(DefinitionError):
    """It applies to traced and dynamic workflows alike."""


def check_options(options: Mapping[str, Any], declared: Any) -> None:
    for name in options.keys() - declared.__annotations__.keys():
        import difflib

        similar = difflib.get_close_matches(name, declared.__annotations__, 1)
        advice = (
            f"did you mean {similar[0]}?"
            if similar
            else f"the options are {', '.join(declared.__annotations__)}"
        )
        raise OptionError(f"unknown option {name}; {advice}", user_location())
