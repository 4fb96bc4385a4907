"""Backfills as objects of the server: listed, stopped, resumed, and kept through restarts and retention."""

import json
import signal

import pytest
from harness import eventually

WORKER = "type: worker, sub_type: {name}, retry: {{errors: 0}}, params: {{day: $RUN_DATE}}"
FAILS_ON_SECOND = 'type: shell, retry: {errors: 0}, script: "test $RUN_DATE != 20240102"'


def push(node, name, keys="", job="type: noop"):
    node.push(f"workflow: {{id: {name}, owner: ana, {keys} jobs: [job: {{id: a, {job}}}]}}")


def tutti(node, name, *words, code=0):
    return json.loads(node.tutti("backfill", name, *words, code=code).stdout)


def january(node, name, days, *words, code=0):
    return tutti(
        node, name, "--from", "2024-01-01", "--to", f"2024-01-{days:02}", *words, code=code
    )


def states(answer):
    return " ".join(x["state"] for x in answer["runs"])


def stored(node, name, number=1):
    return node.get(f"/workflows/{name}/backfills/{number}")


def finish_next_job(node, name):
    """Returns the instance of the job."""
    [job] = node.ok(
        "POST", f"/workers/{name}/poll", {"worker": "w", "wait_ms": 60000, "lease_ms": 600000}
    )["jobs"]
    report = {"job": job["job"], "fence": job["fence"], "status": "succeeded"}
    node.ok("POST", f"/workers/{name}/poll", {"worker": "w", "take": 0, "reports": [report]})
    return job["workflow_instance_id"]


def test_a_backfill_is_listed_and_marks_its_runs(node):
    push(node, "listed", "params: {region: eu},")
    january(node, "listed", 2, "--wait")
    assert (
        january(node, "listed", 3, "--wait", "--name", "fix", "-p", "region=us")["backfill_id"] == 2
    )
    listed = tutti(node, "listed", "--list")["elements"]
    assert [(x["backfill_id"], x.get("name"), x["status"], x["total"]) for x in listed] == [
        (2, "fix", "SUCCEEDED", 3),
        (1, None, "SUCCEEDED", 2),
    ]
    page = node.get("/workflows/listed/backfills?first=1")["page_info"]
    assert page["has_next_page"]
    assert (
        node.get(f"/workflows/listed/backfills?cursor={page['end_cursor']}")["elements"]
        == listed[1:]
    )
    assert tutti(node, "listed", "--show", 2)["run_params"]["region"]["value"] == "us"
    assert node.get("/workflows/listed/instances/3")["backfill_id"] == 2
    assert node.tutti("runs", "listed", "-o", "text").stdout.count("backfill 2") == 3


def test_a_backfill_is_stopped_and_resumed_without_touching_other_runs(node):
    push(node, "halt", job=WORKER.format(name="halt"))
    january(node, "halt", 3)
    node.tutti("run", "halt", "--detach")
    stopped = tutti(node, "halt", "--stop", 1)
    assert (stopped["status"], states(stopped)) == ("STOPPED", "stopped stopped stopped")
    assert january(node, "halt", 3)["started"] == 0
    assert tutti(node, "halt", "--resume", 1)["started"] == 3
    assert [finish_next_job(node, "halt") for _ in range(4)] == [4, 1, 5, 6]
    assert tutti(node, "halt", "--show", 1, "--wait")["status"] == "SUCCEEDED"


def test_the_concurrency_of_a_backfill_can_change(node):
    push(node, "wide", "run_strategy: parallel,", WORKER.format(name="wide"))
    january(node, "wide", 4, "--concurrency", 1)
    eventually(lambda: states(stored(node, "wide")) == "running queued queued queued")
    tutti(node, "wide", "--resume", 1, "--concurrency", 3)
    eventually(lambda: states(stored(node, "wide")) == "running running running queued")


def test_results_outlast_retention(node):
    push(node, "short", "retention: {max_runs: 1},", FAILS_ON_SECOND)
    assert "retention" in january(node, "short", 4, "--wait", code=1)["warnings"][0]
    eventually(lambda: stored(node, "short")["runs"][1].get("removed"))
    again = january(node, "short", 4, "--wait", code=1)
    assert (again["started"], states(again)) == (0, "done failed done done")
    push(node, "short", "retention: {max_runs: 1},")
    assert january(node, "short", 4, "--wait", "--restart-failed")["started"] == 1


def test_the_wait_ends_when_a_failure_blocks_the_queue(node):
    push(node, "strict", "run_strategy: strict_sequential,", FAILS_ON_SECOND)
    blocked = january(node, "strict", 4, "--wait", code=1)
    assert states(blocked) == "done failed queued queued"
    assert "STRICT_SEQUENTIAL" in blocked["message"]
    push(node, "strict", "run_strategy: strict_sequential,")
    assert (
        tutti(node, "strict", "--resume", 1, "--restart-failed", "--wait")["status"] == "SUCCEEDED"
    )


@pytest.mark.parametrize("strategy", ["first_only", "last_only", "serial_latest_only"])
def test_neither_one_time_nor_a_restart_displaces_a_run(node, strategy):
    push(node, strategy, job=FAILS_ON_SECOND)
    january(node, strategy, 2, "--wait", code=1)
    push(node, strategy, f"run_strategy: {strategy},", WORKER.format(name="nobody"))
    node.tutti("run", strategy, "--detach")
    for words in (("--to", "2024-01-03"), ("--to", "2024-01-02", "--restart-failed")):
        assert (
            strategy.upper()
            in node.tutti("backfill", strategy, "--from", "2024-01-01", *words, code=4).stderr
        )
    assert node.get(f"/workflows/{strategy}/instances/3")["status"] in ("CREATED", "IN_PROGRESS")


def test_future_days_do_not_run(node):
    push(node, "early")
    answer = tutti(node, "early", "--from", "2099-01-01", "--to", "2099-01-02", "--wait")
    assert (answer["started"], states(answer)) == (0, "future future")


def test_a_changed_schedule_keeps_served_times_and_warns_about_served_days(node):
    push(node, "moved", 'schedule: "0 6 * * *",')
    january(node, "moved", 2, "--wait")
    push(node, "moved", 'schedule: "0 6 1-31 * *",')
    assert states(january(node, "moved", 3, "--dry-run")) == "done done missing"
    push(node, "moved", 'schedule: "0 7 * * *",')
    assert states(january(node, "moved", 3, "--dry-run")) == "done done missing"
    push(node, "moved", 'schedule: "0 7,19 * * *",')
    assert "2024-01-01T07:00 (and 3 more)" in january(node, "moved", 3, "--dry-run")["warnings"][0]


@pytest.mark.parametrize(
    "words, code, named",
    [
        (("--stop", 9), 4, "no backfill [9]"),
        (("--stop", "x"), 2, "--stop x"),
        (("--list", "--wait"), 2, "--wait"),
        (("--show", 1, "--stop", 1), 2, "--stop"),
        (("--resume", 1, "--concurrency", 0), 2, "--concurrency 0"),
    ],
)
def test_a_mistaken_command_names_its_cause(node, words, code, named):
    push(node, "mistaken")
    assert named in node.tutti("backfill", "mistaken", *words, code=code).stderr


def check_each_day_ran_once(node, name, count):
    eventually(lambda: stored(node, name)["status"] == "SUCCEEDED")
    assert [x["workflow_instance_id"] for x in stored(node, name)["runs"]] == list(
        range(1, count + 1)
    )
    assert node.call("GET", f"/workflows/{name}/instances/{count + 1}").status == 404


def test_a_backfill_continues_after_a_crash(start_node):
    node = start_node()
    push(node, "crash")
    node.tutti("workflow", "pause", "crash")
    january(node, "crash", 31)
    node.tutti("workflow", "resume", "crash")
    node.stop(signal.SIGKILL)
    check_each_day_ran_once(start_node(folder=node.folder), "crash", 31)


@pytest.mark.nightly
def test_a_backfill_continues_under_other_leaders(start_cluster):
    cluster = start_cluster()
    push(cluster[0], "moving", job=WORKER.format(name="moving"))
    cluster[0].ok(
        "POST", "/workflows/moving/actions/backfill", {"from": "2024-01-01", "to": "2024-01-03"}
    )
    for index in range(3):
        cluster.restart(index)
        cluster.wait_until_whole()
        assert finish_next_job(cluster[index], "moving") == index + 1
    check_each_day_ran_once(cluster[1], "moving", 3)
