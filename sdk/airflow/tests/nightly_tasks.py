"""How tasks end, crash, resume and restart. `dag.test()` runs tasks in its own process, so it cannot show this."""

import contextlib
import json
import os
import signal
import subprocess

import psutil
import pytest
from airflow_harness import (
    PYTHON,
    current_states,
    errors,
    finished,
    make_folder,
    results,
    start,
    states,
    tutti,
)
from harness import Node, eventually
from tutti_airflow import environment


def push(node, directory):
    tutti(
        node,
        "push",
        make_folder(directory, "dags/lifecycle.py", settings=f'[env]\nSHARED = "{directory}"\n'),
    )
    return directory


def records(path):
    return [json.loads(line) for line in path.read_text().splitlines()]


@pytest.fixture(scope="module", autouse=True)
def shared(node, tmp_path_factory):
    return push(node, tmp_path_factory.mktemp("lifecycle"))


def test_a_callback_or_a_child_process_cannot_hide_a_result(node):
    assert states(node, "exits", start(node, "exits")) == {
        "fails": "failed",
        "succeeds": "success",
        "stops": "success",
        "invert": "skipped",
        "push_in_child": "failed",
    }
    assert "in a child process" in errors(node, "exits")


def test_a_task_does_not_wait_for_its_threads(node):
    assert states(node, "thread", start(node, "thread")) == {"leave": "success"}


def test_cleanups_and_callbacks_get_the_xcoms_of_a_killed_task(node, shared):
    tasks = {
        task["task_id"]: task["xcom"]
        for task in finished(node, "crash", start(node, "crash"))["tasks"]
    }
    assert tasks["delete"] == {"return_value": "eu-2"}
    assert sorted(records(shared / "failures")) == [
        ["region.create", 2, "eu-2", True, is_of_dag] for is_of_dag in (False, True)
    ]


def test_each_retry_callback_runs_once_also_after_a_crash_and_links_to_its_step(node, shared):
    run = finished(node, "retried", start(node, "retried"))
    assert [(task["state"], task["xcom"]) for task in run["tasks"]] == [("success", {"try": 3})] * 2
    pages = {-1: "flaky", 0: "flaky__1/airflow_index=0/flaky__1.task"}
    assert sorted(records(shared / "retries")) == [
        [index, number, "up_for_retry", number, f"{node.url}/w/retried/1.1/{page}"]
        for index, page in pages.items()
        for number in (1, 2)
    ]


def test_a_retry_callback_that_crashes_is_not_repeated_and_uses_no_try(node, shared):
    final = states(node, "crashing_callback", start(node, "crashing_callback"))
    assert (final, records(shared / "crashed_callbacks")) == ({"recover": "success"}, [[1], [2]])


def test_waiting_mapped_sensors_do_not_count_toward_max_active_tasks(node):
    start(node, "sensors")
    eventually(lambda: current_states(node, "sensors") == ["up_for_reschedule"] * 3, 120)
    tutti(node, "stop", "sensors", 1)


def test_try_number_continues_after_a_restart(node):
    assert finished(node, "tries", start(node, "tries"))["state"] == "failed"
    tutti(node, "restart", "tries", 1)
    assert results(node, "tries") == {"submit": [4, 3], "submit__1": [3, 3], "submit__2": [1, 1]}
    tutti(node, "restart", "tries", 1, "--from-beginning")
    assert sorted(task["xcom"]["return_value"][0] for task in finished(node, "tries")["tasks"]) == [
        2,
        2,
        4,
        5,
    ]


def test_the_order_of_a_set_does_not_depend_on_the_process(node):
    expected = subprocess.check_output(
        [PYTHON, "-c", "print(*set('abcdefghijklmnop'))"],
        env=os.environ | {"PYTHONHASHSEED": "0"},
        text=True,
    )
    assert results(node, "order", start(node, "order"))["tables"] == expected.split()


def test_check_warns_about_branches_in_mapped_groups(node, tmp_path):
    shown = tutti(node, "airflow", "check", make_folder(tmp_path, "dags/edge_cases.py")).stdout
    assert shown.count("cannot skip other tasks") == (
        2 if environment.tested_version() < "3.4" else 0
    )


def test_a_task_can_defer_with_large_or_secret_arguments(node):
    assert results(node, "paging", start(node, "paging")) == {"paging": 70_011}


def test_a_deferred_task_does_not_submit_its_job_again_after_a_crash_of_the_node(tmp_path):
    node = Node(tmp_path, "--process-slots", 1, "--shards", 2)
    try:
        push(node, tmp_path)
        start(node, "job")
        eventually((tmp_path / "polls").exists)
        processes = psutil.Process(node.process.pid).children(recursive=True)
        node.stop(signal.SIGKILL)
        for process in processes:  # The restarted node would adopt them.
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
        node = Node(tmp_path, *node.options)
        eventually(lambda: len(records(tmp_path / "polls")) == 2, 120)
        (tmp_path / "job_done").touch()
        assert finished(node, "job")["tasks"][0]["xcom"] == {"submitted": True, "return_value": 5}
        assert records(tmp_path / "jobs") == [["first"]]
        for encoded_secret in ("s3cret%20word", "YW5hOnMzY3JldCB3b3Jk"):
            assert results(node, "job", start(node, "job", job=encoded_secret)) == {
                "job": len(encoded_secret)
            }
    finally:
        node.stop()


def test_a_task_that_is_marked_as_successful_keeps_its_xcoms(node):
    start(node, "marked")
    eventually(
        lambda: (
            node.get("/workflows/marked/instances/1/runs/1/steps/retrying/attempts/1")[
                "runtime_state"
            ]["status"]
            == "USER_FAILED"
        ),
        120,
    )
    for step in ("retrying", "launch", "invert"):
        tutti(node, "step", "skip", "marked", 1, step)
        run = finished(node, "marked")
    assert results(node, "marked")["jobs"] == ["a", "b"]
    assert {task["state"] for task in run["tasks"]} == {"success"}


def test_a_mapped_group_sees_the_xcoms_of_its_other_running_instances(node, shared):
    start(node, "siblings")
    eventually(lambda: current_states(node, "siblings").count("success") == 2, 120)
    (shared / "inverted").touch()
    assert [
        task["xcom"]
        for task in finished(node, "siblings")["tasks"]
        if task["task_id"] == "each.gather"
    ] == [{"return_value": [1, -1]}] * 2


def test_a_dag_callback_gets_the_last_task_with_the_result_of_the_run(node, shared):
    for dag in ("branched", "tolerant"):
        finished(node, dag, start(node, dag))
    tutti(node, "restart", "tolerant", 1, "load")
    finished(node, "tolerant")
    assert records(shared / "results") == [
        ["success", "load", "success"],
        *[["task_failure", "load", "failed"]] * 2,
    ]
