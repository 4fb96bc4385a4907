"""Restarts and trials that meet a second push, or the runs of the first one."""

import pytest
from airflow_harness import (
    errors,
    finished,
    make_folder,
    milliseconds,
    results,
    start,
    states,
    tutti,
)
from harness import eventually

SOURCE = """
from airflow.providers.standard.operators.trigger_dagrun import TriggerDagRunOperator

@task
def show(item=None, dag_run=None):
    return [item, dag_run.run_id, str(dag_run.logical_date), str(dag_run.data_interval_start), dag_run.conf]

with DAG("moved", schedule=CronDataIntervalTimetable(f"0 {VERSION} * * *", "UTC"), is_paused_upon_creation=True): show()
with DAG("growing"):
    @task_group
    def pair(left, right):
        show(left)

    show.expand(item=list(range(VERSION)))
    pair.expand(left=list(range(VERSION)), right=task(task_id="letters")(lambda: ["a", "b"])())
with DAG("overridden", params={"REGION": "eu"}): show()
with DAG("rolling", start_date=datetime.datetime(2026, VERSION, 1)):
    show()
    if VERSION > 1:
        show.override(task_id="added")()
with DAG("reloaded"): show()
with DAG("reloading"):
    TriggerDagRunOperator(task_id="a", trigger_dag_id="reloaded", logical_date="2026-01-05", skip_when_already_exists=True)
with DAG("cleared", max_active_runs=1):
    BashOperator(task_id="a", bash_command="test -e {{ dag_run.conf.flag }}") >> show()
with DAG("clearing"):
    reset = dict(trigger_dag_id="cleared", reset_dag_run=True, wait_for_completion=True, poke_interval=1, deferrable=True,
                 conf={"flag": "{{ params.flag }}", "try": "${{ ti.try_number }}"})
    (TriggerDagRunOperator(task_id="dated", logical_date="2026-01-05", **reset)
     >> TriggerDagRunOperator(task_id="named", trigger_run_id="fixed", logical_date=None, trigger_rule="all_done", **reset))
with DAG("live"):
    @task(max_active_tis_per_dag=1)
    def load(ti=None):
        return [VERSION, ti.try_number]

    wait = task.sensor(task_id="wait", mode="reschedule", poke_interval=600)(lambda: False)
    [show(load()), wait()] >> BashOperator(task_id="last", bash_command="false")
with DAG("held"): show()
with DAG("impatient"): TriggerDagRunOperator(task_id="a", trigger_dag_id="held", trigger_run_id="fixed", reset_dag_run=True)
"""


def push(node, directory, version):
    tutti(
        node, "push", folder := make_folder(directory, main=SOURCE.replace("VERSION", str(version)))
    )
    return folder


@pytest.fixture(autouse=True)
def folder(node, tmp_path):
    return push(node, tmp_path, 1)


def test_a_restart_with_another_schedule_keeps_the_dates(node, tmp_path):
    before = results(node, "moved", start(node, "moved", RUN_TS=milliseconds("2026-01-06T01:00")))
    assert before["show"][2] == "2026-01-05 01:00:00+00:00"
    push(node, tmp_path, 2)
    tutti(node, "restart", "moved", 1, "--from-beginning", "--version", "latest")
    assert results(node, "moved") == before


def test_tasks_are_cleared_and_marked_while_another_branch_waits(node, tmp_path):
    start(node, "live")
    eventually(
        lambda: (
            node.ok("GET", "/workflows/live/instances/1/runs/1/steps/show/outputs")["status"]
            == "SUCCEEDED"
        ),
        120,
    )
    push(node, tmp_path, 2)
    tutti(node, "step", "skip", "live", 1, "last")
    tutti(node, "restart", "live", 1, "load", "--version", "active")
    tutti(node, "step", "skip", "live", 1, "wait")
    assert results(node, "live")["show"][0] == [2, 2]


def test_a_restart_with_a_later_start_date_keeps_the_tasks(node, tmp_path):
    results(node, "rolling", start(node, "rolling", RUN_TS=milliseconds("2026-01-06")))
    push(node, tmp_path, 2)
    tutti(node, "restart", "rolling", 1, "--from-beginning", "--version", "latest")
    assert states(node, "rolling") == {"show": "success", "added": "skipped"}


def test_a_restart_does_not_leave_out_the_new_items_of_a_list(node, tmp_path):
    results(node, "growing", start(node, "growing"))
    push(node, tmp_path, 2)
    for loop, before in (("show", 1), ("pair", 2)):
        tutti(node, "restart", "growing", 1, loop, "--version", "latest")
        assert finished(node, "growing")["state"] == "failed"
        assert f"tutti restart growing 1 {loop}.expand" in errors(node, "growing")
        tutti(node, "restart", "growing", 1, f"{loop}.expand")
        assert [
            task["state"]
            for task in finished(node, "growing")["tasks"]
            if task["task_id"].startswith(loop)
        ] == ["success"] * 2 * before


def test_the_restart_of_a_task_can_set_any_param(node):
    results(node, "overridden", start(node, "overridden"))
    tutti(node, "restart", "overridden", 1, "show", "-p", "REGION=us", "-p", "undeclared=1")
    assert results(node, "overridden")["show"][-1] == {"REGION": "us", "undeclared": 1}


def test_reset_dag_run_repeats_the_run_and_waits_for_its_new_result(node, tmp_path):
    flag = tmp_path / "flag"
    assert states(node, "clearing", start(node, "clearing", flag=str(flag))) == {
        "dated": "failed",
        "named": "failed",
    }
    for change, state in (
        (flag.touch, "success"),
        (flag.unlink, "failed"),
        (flag.touch, "success"),
    ):
        change()
        tutti(node, "restart", "clearing", 1, "--from-beginning")
        assert states(node, "clearing") == {"dated": state, "named": state}
    conf = {"flag": str(flag), "try": "$1"}
    assert results(node, "cleared", 7) == results(node, "cleared", 3)
    assert results(node, "cleared", 7)["show"][1:3] == [
        "manual__2026-01-05T00:00:00+00:00",
        "2026-01-05 00:00:00+00:00",
    ]
    assert results(node, "cleared", 8)["show"] == [None, "fixed", "None", "None", conf]


def test_reset_dag_run_rejects_an_unfinished_run(node):
    results(node, "impatient", start(node, "impatient"))
    results(node, "held")
    tutti(node, "workflow", "pause", "held")
    assert [states(node, "impatient", start(node, "impatient"))["a"] for _ in range(2)] == [
        "success",
        "failed",
    ]
    assert "held/2, which has not finished" in errors(node, "impatient", 3)


def test_a_trial_triggers_a_date_that_the_deployed_dag_has_run(node, folder):
    tutti(node, "run", "reloading")
    tutti(node, "run", f"{folder}/main.py:reloading", "--trial")
    assert states(node, "reloading.trial-ana") == {"a": "success"}
    assert results(node, "reloaded.trial-ana")["show"][2] == "2026-01-05 00:00:00+00:00"


LOST = """
@task(retries=1, retry_delay=datetime.timedelta(0), on_retry_callback=print)
def work(item=None, ti=None):
    import json, os, pathlib
    marker = pathlib.Path(DIRECTORY, f"{ti.task_id}{ti.map_index}")
    if not marker.exists():
        marker.touch()
        pathlib.Path(os.environ["TUTTI_OUTPUT"]).write_text(json.dumps({"failure": {"platform": True}}))
        os._exit(1)
    assert item != 2 or ti.try_number > 1
    return ti.try_number

with DAG("lost"):
    work()
    work.override(task_id="mapped").expand(item=[1, 2])
    task_group(group_id="group")(lambda item: work(item)).expand(item=[1])
"""


def test_a_lost_process_does_not_end_a_try(node, tmp_path):
    tutti(
        node,
        "push",
        make_folder(tmp_path / "lost", main=LOST.replace("DIRECTORY", repr(str(tmp_path)))),
    )
    start(node, "lost")
    assert results(node, "lost")
    tries = sorted(
        (task["task_id"], task["xcom"]["return_value"]) for task in finished(node, "lost")["tasks"]
    )
    assert tries == [("group.work", 1), ("mapped", 1), ("mapped", 2), ("work", 1)]
