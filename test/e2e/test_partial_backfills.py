"""`tutti backfill` for some steps, and for the dates in some states."""

import json
import signal

import pytest
from harness import Node

QUARTER = ("--from", "2026-01-01", "--to", "2026-03-31")
TWO_DAYS = ("--from", "2026-01-01", "--to", "2026-01-02")
RUN_ID = "params.getFromInstance('workflow_run_id')"


def pipeline(name, factor, more=""):
    """`load` computes its value from the output of `extract`, which no later run could repeat."""
    return f"""tutti: 2
workflow:
  id: {name}
  owner: me
  {more}
  dag: sequential
  jobs:
    - job: {{id: extract, type: noop, params: {{"!run<long>": "{RUN_ID}"}}}}
    - job: {{id: enrich, type: noop, params: {{"!value<long>": "extract__run * {factor}"}}}}
    - job: {{id: load, type: noop, params: {{"!total<long>": "enrich__value + 1"}}}}
"""


def latest_total(node, name, instance):
    run = node.get(f"/workflows/{name}/instances/{instance}/runs/latest")["workflow_run_id"]
    step = node.get(f"/workflows/{name}/instances/{instance}/runs/{run}/steps/load/attempts/1")
    return run, step["params"]["total"]["evaluated_result"]


def test_one_step_is_recomputed_once_for_90_dates_although_the_server_is_killed(tmp_path):
    node = Node(tmp_path)
    try:
        node.push(pipeline("orders", 10, "run_strategy: parallel"))
        node.tutti("backfill", "orders", *QUARTER, "--wait")
        node.push(pipeline("orders", 100, "run_strategy: parallel"))
        node.tutti("workflow", "pause", "orders")
        started = json.loads(node.tutti("backfill", "orders", *QUARTER, "--step", "enrich").stdout)
        assert started["status"] == "IN_PROGRESS"
        node.stop(signal.SIGKILL)
        node = Node(tmp_path)
        node.tutti("workflow", "resume", "orders")
        node.tutti("bulk", "show", started["bulk_action_id"], "--wait")
        again = json.loads(
            node.tutti("backfill", "orders", *QUARTER, "--step", "enrich", "--wait").stdout
        )
        assert again["counts"]["skipped"] == 90
        assert {latest_total(node, "orders", n) for n in range(1, 91)} == {(2, 101)}
    finally:
        node.stop()


def test_a_failure_of_the_step_fails_the_command_until_a_fix_is_pushed(node):
    node.push(pipeline("fragile_step", 10))
    node.tutti("backfill", "fragile_step", *TWO_DAYS, "--wait")
    node.push(pipeline("fragile_step", f"(1 / ({RUN_ID} - 2))"))
    command = ("backfill", "fragile_step", *TWO_DAYS, "--step", "enrich", "--wait")
    assert "fragile_step/2 is FAILED" in node.tutti(*command, code=1).stderr
    node.push(pipeline("fragile_step", 20))
    node.tutti(*command, "--restart-failed")
    assert latest_total(node, "fragile_step", 2) == (3, 21)


def test_dates_without_a_run_fail_the_command_unless_the_user_leaves_them_out(node):
    schedule = "schedule: {cron: 0 0 * * *, end: 2026-01-09}"
    node.push(pipeline("sparse_step", 10, schedule))
    node.tutti("backfill", "sparse_step", *TWO_DAYS, "--wait")
    node.push(pipeline("sparse_step", 20, schedule))
    command = ("backfill", "sparse_step", *TWO_DAYS[:3], "2026-01-04", "--step", "enrich", "--wait")
    assert "leaves out 2 dates" in node.tutti(*command, code=1).stderr
    assert latest_total(node, "sparse_step", 2) == (2, 21)
    node.tutti(*command, "--only", "succeeded")


def test_the_range_of_an_hourly_workflow_has_hours(node):
    node.push(pipeline("hourly_step", 10, "schedule: {cron: 0 * * * *, end: 2026-01-02}"))
    hours = ("--from", "2026-01-01T05:00", "--to", "2026-01-01T08:00")
    node.tutti("backfill", "hourly_step", *hours, "--wait")
    inner = ("--from", "2026-01-01T06:00", "--to", "2026-01-01T07:00")
    plan = json.loads(
        node.tutti("backfill", "hourly_step", *inner, "--step", "load", "--dry-run").stdout
    )
    assert [item["workflow_instance_id"] for item in plan["items"]] == [2, 3]
    assert [item["label"] for item in plan["items"]] == [
        "2026-01-01 06:00 UTC",
        "2026-01-01 07:00 UTC",
    ]


def test_only_failed_dates_get_a_new_run(node):
    node.push(pipeline("some_failed", "(1 / (Long.parseLong(RUN_DATE) - 20260102))"))
    node.tutti("backfill", "some_failed", *TWO_DAYS, "--wait", code=1)
    node.push(pipeline("some_failed", 10))
    done = node.tutti("backfill", "some_failed", *QUARTER, "--only", "failed,stale", "--wait")
    assert json.loads(done.stdout)["items"][0]["instance_ids"] == [3]


@pytest.mark.parametrize(
    ("options", "code", "message"),
    [
        (("--step", "enrch"), 4, "Its steps are: extract, enrich, load"),
        (("--step", ""), 4, "has no step []"),
        (("--step", "load", "--only", "missing"), 4, "no results to keep"),
        (("--step", "load", "-p", "a=1"), 2, "--step cannot be combined with --param"),
        (("--only", "broken"), 4, "missing, failed and stale"),
    ],
)
def test_invalid_options_change_nothing(node, options, code, message):
    node.push(pipeline("untouched", 10))
    assert message in node.tutti("backfill", "untouched", *TWO_DAYS, *options, code=code).stderr
