"""Backfills and bulk actions beyond one page, and after a kill."""

import signal

from harness import eventually
from partition_harness import push, start, wait_for_runs
from sweep_harness import check_sweeps, hours, newest, push_hourly, tutti


def test_sweeps_continue_after_a_kill(start_node):
    check_sweeps(start_node, size=96, failures=40)


def test_a_large_backfill_follows_its_queue_through_a_kill_a_stop_and_a_resume(start_node):
    options = ("--queued-starts-max", 10)
    node = start_node(*options)
    push_hourly(node)
    node.tutti("workflow", "pause", "hourly")
    started = tutti(node, "backfill", "hourly", *hours(10_001))
    assert (started["counts"]["queued"], len(started["runs"]), started["has_more"]) == (
        10_001,
        10_000,
        True,
    )
    eventually(lambda: node.get("/workflows/hourly/instances/10"))
    assert node.get("/bulk-actions")["elements"] == []
    overlapping = {"from": "2021-02-20", "to": "2021-02-21", "concurrency": 2}
    assert (
        node.call_once(
            "POST", "/api/v3/workflows/hourly/actions/backfill", overlapping, None
        ).status
        == 429
    )
    assert tutti(node, "backfill", "hourly", "--stop", 1)["counts"]["stopped"] == 10_001
    assert tutti(node, "backfill", "hourly", "--resume", 1)["started"] == 10_001
    node.stop(signal.SIGKILL)
    node = start_node(*options, folder=node.folder)
    node.tutti("workflow", "resume", "hourly")
    eventually(lambda: newest(node)["counts"]["done"] >= 20)
    runs = tutti(node, "backfill", "hourly", "--stop", 1)["runs"]
    assert [run["workflow_instance_id"] for run in runs[:20]] == list(range(11, 31))


def test_the_wait_for_a_large_range_ignores_a_failure_outside_it(node):
    push(
        node,
        "late",
        {"params": {"!x<long>": '1 / (RUN_DATE == "20251230" ? 0 : 1)'}},
        schedule=["0 0 0 * * ? 2025", "0 0 * * * ? 2098,2099"],
    )
    node.tutti("backfill", "late", "--from", "2025-12-30", "--to", "2025-12-31", "--wait", code=1)
    waited = tutti(node, "backfill", "late", "--from", "2025-12-31", "--to", "2099-12-31", "--wait")
    assert (waited["has_more"], waited["counts"]["done"], waited["counts"]["failed"]) == (
        True,
        1,
        0,
    )


def test_a_filter_takes_the_conditions_of_a_search_and_no_others(node):
    push(
        node,
        "searched",
        {"params": {"!x<long>": "1 / (RUN_TS - RUN_TS)"}},
        params={"region": "none"},
    )
    for region in ("eu", "us", "eu"):
        start(node, "searched", region=region)
    wait_for_runs(node, "searched", 3)
    plan = node.ok(
        "POST",
        "/bulk-actions?dry_run=true",
        {"action": "restart", "filter": {"param": ["region=eu"]}},
    )
    assert [item["workflow_instance_id"] for item in plan["items"]] == [1, 3]
    for name, value in {
        "tags": "a",
        "first": 1,
        "all": False,
        "since": "soon",
        "status": "bad",
    }.items():
        assert (
            name
            in node.call(
                "POST", "/bulk-actions", {"action": "restart", "filter": {name: value}}
            ).json["message"]
        )
    assert tutti(node, "bulk", "restart", "--tag", "absent", "--yes") == {
        "item_count": 0,
        "items": [],
    }
