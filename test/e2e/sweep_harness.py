"""One command for many runs, whose node is killed on the way."""

import datetime
import json
import signal

from harness import eventually
from partition_harness import push
from yaml_format import with_params

FIRST_HOUR = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)
HOUR_MS = 3_600_000


def hours(count):
    return (
        "--from",
        "2020-01-01",
        "--to",
        f"{FIRST_HOUR + datetime.timedelta(hours=count - 1):%Y-%m-%dT%H:%M}",
    )


def push_hourly(node, failures=0):
    """The runs of the first `failures` hours fail. The schedule starts no run during a test."""
    first_success = int(FIRST_HOUR.timestamp()) * 1000 + failures * HOUR_MS
    push(
        node,
        "hourly",
        with_params({"!x<long>": f"1 / (RUN_TS < {first_success} ? 0 : 1)"}),
        schedule="0 0 * * * ? 2020-2025,2099",
        run_strategy="parallel",
    )


def tutti(node, *words):
    return json.loads(node.tutti(*words).stdout)


def newest(node, path="/workflows/hourly/backfills"):
    return node.get(path)["elements"][0]


def check_sweeps(start_node, size, failures):
    """Backfills `size` hours, and restarts those that have failed."""
    seconds = 60 + size // 10
    node = start_node()
    push_hourly(node, failures)
    node.tutti("workflow", "pause", "hourly")
    assert tutti(node, "backfill", "hourly", *hours(size))["started"] == size
    node.tutti("workflow", "resume", "hourly")
    eventually(lambda: newest(node)["counts"]["failed"] >= failures // 2, seconds)
    print("backfill before the kill:", newest(node)["counts"])
    node.stop(signal.SIGKILL)
    node = start_node(folder=node.folder)
    eventually(lambda: newest(node)["status"] == "FAILED", seconds)
    counts = tutti(node, "backfill", "hourly", *hours(size), "--dry-run")["counts"]
    assert (counts["failed"], counts["done"]) == (failures, size - failures)

    push_hourly(node)
    action = tutti(node, "bulk", "restart", "--workflow", "hourly", "--version", "active", "--yes")
    eventually(lambda: newest(node, "/bulk-actions")["counts"]["done"] >= failures // 3, seconds)
    print("restarts before the kill:", newest(node, "/bulk-actions")["counts"])
    node.stop(signal.SIGKILL)
    node = start_node(folder=node.folder)
    eventually(lambda: newest(node)["status"] == "SUCCEEDED", seconds)
    items = tutti(node, "bulk", "show", action["bulk_action_id"], "--wait")["items"]
    assert sorted((item["workflow_instance_id"], item["state"]) for item in items) == [
        (n + 1, "done") for n in range(failures)
    ]

    runs, page = [], {"end_cursor": "", "has_next_page": True}
    while page["has_next_page"]:
        listed = node.get(f"/runs?workflow=hourly&first=200&cursor={page['end_cursor']}")
        runs += [
            (run["workflow_run_id"], run["workflow_instance_id"]) for run in listed["elements"]
        ]
        page = listed["page_info"]
    assert sorted(runs) == [(1, n + 1) for n in range(size)] + [(2, n + 1) for n in range(failures)]
