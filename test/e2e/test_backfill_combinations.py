"""Backfills combined with strict order, changes of the schedule and subworkflows."""

import json
import os
import subprocess

import partition_harness
import pytest
from harness import BIN, PATIENCE, eventually

RANGE = ("--from", "2024-01-01", "--to", "2024-01-02")


def push(node, name, keys=""):
    job = f"{{id: a, type: worker, sub_type: {name}, retry: {{errors: 0}}}}"
    node.push(f"workflow: {{id: {name}, owner: ana, {keys} jobs: [job: {job}]}}")


def finish_next_job(node, name, status="succeeded"):
    """Returns the instance of the job."""
    [job] = node.ok(
        "POST", f"/workers/{name}/poll", {"worker": "w", "wait_ms": 60000, "lease_ms": 600000}
    )["jobs"]
    report = {"job": job["job"], "fence": job["fence"], "status": status}
    node.ok("POST", f"/workers/{name}/poll", {"worker": "w", "take": 0, "reports": [report]})
    return job["workflow_instance_id"]


def warnings(node, name):
    return json.loads(node.tutti("backfill", name, *RANGE, "--dry-run").stdout).get("warnings", [])


def test_in_strict_order_a_restarted_time_goes_before_the_runs_that_it_blocked(node):
    push(node, "strict", "run_strategy: strict_sequential,")
    node.tutti("backfill", "strict", *RANGE)
    node.tutti("run", "strict", "--detach")
    assert finish_next_job(node, "strict", "fatally_failed") == 1
    eventually(lambda: node.get("/workflows/strict/backfills/1")["blocked"])
    node.tutti("restart", "strict", 1)
    assert [finish_next_job(node, "strict") for _ in range(3)] == [1, 3, 2]


@pytest.mark.parametrize(
    "status, code, state", [("succeeded", 0, "done"), ("fatally_failed", 1, "failed")]
)
def test_the_wait_follows_its_runs_after_the_schedule_has_moved(node, status, code, state):
    name = f"moved_{state}"
    push(node, name, 'schedule: "0 6 1,2 1 *",')
    command = [BIN / "tutti", "backfill", name, *RANGE, "--wait"]
    env = os.environ | {"TUTTI_SERVER": node.url, "TUTTI_USER": "ana"}
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=env
    ) as wait:
        try:
            assert "queued" in wait.stderr.readline()
            push(node, name, 'schedule: "0 7 1,2 1 *",')
            finish_next_job(node, name)
            finish_next_job(node, name, status)
            result = json.loads(wait.communicate(timeout=PATIENCE)[0])
        finally:
            wait.kill()
    assert [(x["time"], x["state"]) for x in result["runs"]] == [
        ("2024-01-01T06:00", "done"),
        ("2024-01-02T06:00", state),
    ]
    assert wait.returncode == code


def test_a_backfill_warns_about_a_subworkflow_whose_runs_stop_one_another(node):
    push(node, "leaf")
    node.push(
        "workflow: {id: middle, owner: ana, jobs: [subworkflow: {id: leaf}, subworkflow: {id: absent}]}"
    )
    node.push(
        "workflow: {id: top, owner: ana, jobs: [foreach: {id: l, loop_params: {i: [1]}, jobs: [subworkflow: {id: middle}]}]}"
    )
    assert warnings(node, "top") == []
    push(node, "leaf", "run_strategy: last_only,")
    [warning] = warnings(node, "top")
    assert "subworkflow [leaf] has the run strategy LAST_ONLY" in warning


def test_a_dry_run_warns_that_the_run_strategy_rejects_the_backfill(node):
    push(node, "single", "run_strategy: first_only,")
    [warning] = warnings(node, "single")
    assert "FIRST_ONLY" in warning


def test_a_time_that_cannot_restart_does_not_hold_back_the_others(node):
    invalid_on_first = 'params: {"!x<long>": "1 / (RUN_TS - 1704067200000)"},'
    push(node, "partly")
    node.tutti("backfill", "partly", *RANGE)
    for _ in range(2):
        finish_next_job(node, "partly", "fatally_failed")
    eventually(lambda: node.get("/workflows/partly/backfills/1")["status"] == "FAILED")
    push(node, "partly", invalid_on_first)
    failed = node.tutti(
        "backfill",
        "partly",
        "--from",
        "2024-01-01",
        "--to",
        "2024-01-03",
        "--restart-failed",
        code=4,
    )
    assert "2024-01-01 did not restart" in failed.stderr
    assert "2 other runs have started" in failed.stderr
    assert [finish_next_job(node, "partly") for _ in range(2)] == [2, 3]


@pytest.mark.parametrize("regions", [["south", "north"], ["south"]])
def test_a_backfill_runs_a_trigger_that_has_taken_the_position_of_another(node, regions):
    name = "-".join(regions)
    for version in (["north"], regions, regions):
        partition_harness.push(
            node,
            name,
            params={"region": "none"},
            schedule=[{"cron": "0 0 6 1 1 ? 2024,2099", "params": {"region": x}} for x in version],
        )
        node.tutti("backfill", name, *RANGE, "--wait")
    assert partition_harness.values(node, name, 2, "region") == [("north",), ("south",)]


def test_a_backfill_by_days_keeps_its_intervals_in_a_resume(node):
    partition_harness.push(
        node,
        "days",
        params={"since": "$DATA_INTERVAL_START"},
        schedule={"cron": "0 0 6 * * ? 2023,2024,2099", "params": {"n": 1}},
    )
    node.tutti("workflow", "pause", "days")
    node.tutti("backfill", "days", "--from", "2024-01-01", "--to", "2024-01-01", "--daily")
    node.tutti("backfill", "days", "--stop", 1)
    eventually(lambda: node.get("/workflows/days/backfills/1")["status"] == "STOPPED")
    partition_harness.push(
        node,
        "days",
        params={"since": "$DATA_INTERVAL_START"},
        schedule={"cron": "0 0 6 1 * ? 2023,2024,2099", "params": {"n": 1}},
    )
    node.tutti("workflow", "resume", "days")
    node.tutti("backfill", "days", "--resume", 1, "--wait")
    assert (
        node.get("/workflows/days/instances/2")["params"]["since"]["evaluated_result"]
        == "2023-12-31T06:00:00+00:00"
    )
