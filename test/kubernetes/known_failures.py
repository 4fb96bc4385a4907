"""The tests whose right result Tutti does not give yet, with the cause. A listed test that passes fails the suite: delete its entry.

Only a failed `expect` counts as the known failure, so that a broken cluster cannot hide behind this list."""

import time
from collections.abc import Callable

import pytest

NO_ATTENTION = "survey/attention.cpp does not list steps that wait for a pod"
EARLY_REPORT = "job_agent.cpp reports the SIGTERM before the kubelet gives the cause of the eviction"
TWO_GRACE_PERIODS = "an executor stops its steps after half of executor-lease, and a member's steps have orphan-grace"
DROPPED_FILE = "file_collection.cpp leaves out a file that is too large for the store, and the run has no warning"
KNOWN_FAILURES = {
    "test_ending[restart-executor]": TWO_GRACE_PERIODS,
    "test_ending[restart-executor_pod]": TWO_GRACE_PERIODS,
    "test_ending[disk-executor_pod]": EARLY_REPORT,
    "test_ending[error-plain_pod]": "the failure of a plain pod has its exit code, but no excerpt of its log",
    "test_ending[lost_output-plain_pod]": "kube_api.cpp reads only the last 10,000 lines, and the output keeps its default",
    "test_ending[lost_file-member]": DROPPED_FILE,
    "test_ending[lost_file-executor]": DROPPED_FILE,
    "test_ending[lost_file-executor_pod]": DROPPED_FILE,
    "test_a_pod_that_does_not_fit_needs_attention[size]": NO_ATTENTION,
    "test_a_pod_that_does_not_fit_needs_attention[quota]": NO_ATTENTION,
    "test_a_missing_config_map_is_named": "kube_api.cpp reads no pod events, and the role has no rule for them",
    "test_a_push_rejects_memory_in_millibytes": "a push does not check the unit of kubernetes.memory",
    "test_a_disk_limit_below_the_size_of_the_executor_works_or_is_named": EARLY_REPORT,
    "test_a_step_gets_the_grace_period_of_its_pod": "executor_process.cpp kills a step 10 seconds after SIGTERM",
}


class WrongResultError(AssertionError):
    pass


def expect(is_right: object, seen: object) -> None:
    if not is_right:
        raise WrongResultError(seen)


def expect_text(text: str, read: Callable[[], object], seconds: int = 10) -> None:
    deadline = time.monotonic() + seconds
    while text not in (seen := str(read())):
        expect(time.monotonic() < deadline, f"{text!r} is not in {seen}")
        time.sleep(1)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if cause := KNOWN_FAILURES.get(item.name):
            item.add_marker(pytest.mark.xfail(reason=cause, raises=WrongResultError, strict=True))
