"""The records of dates and keys, as the CLI and the API show them. The rules have scenario tests in test/scenario/keys."""

import json

from harness import Node, eventually
from partition_harness import DAY, push, send, start, wait_for_runs


def kinds(node: Node, name: str) -> list[str]:
    return [item["kind"] for item in node.get(f"/attention?workflow={name}")["elements"]]


def test_the_events_of_a_key_are_merged_into_one_run(node: Node) -> None:
    push(node, "merged", start_on={"merged/raw": DAY}, run_strategy="PARALLEL")
    node.tutti("workflow", "pause", "merged")
    for hour in range(24):
        send(node, "merged/raw", day=20260101, hour=hour)
    eventually(lambda: node.get("/workflows/merged/signal-triggers")[0]["matches"] == 24)
    node.tutti("workflow", "resume", "merged")
    eventually(lambda: node.get("/workflows/merged/instances/1")["status"] == "SUCCEEDED")
    assert node.call("GET", "/workflows/merged/instances/3").status == 404


def test_a_push_warns_of_a_run_strategy_under_which_keys_stop_one_another(node: Node) -> None:
    assert (
        "different keys"
        in push(
            node, "latest", start_on={"latest/raw": DAY}, run_strategy="SERIAL_LATEST_ONLY"
        ).stderr
    )


def test_a_missed_day_needs_attention_and_a_backfill_runs_only_that_day(node: Node) -> None:
    push(node, "missed", start_on={"missed/raw": DAY})
    send(node, "missed/raw", day="20260101")
    wait_for_runs(node, "missed", 1)
    node.ok("PUT", "/workflows/missed/actions/deactivate", {})
    eventually(lambda: not node.get("/workflows/missed/signal-triggers"))
    send(node, "missed/raw", day="20260102")
    push(node, "missed", start_on={"missed/raw": DAY})
    eventually(lambda: kinds(node, "missed") == ["missed_key"])
    assert (
        "2026-01-02 has events that started no run"
        in node.tutti("why", "missed", "-o", "text").stdout
    )
    plan = json.loads(
        node.tutti(
            "backfill", "missed", "--from", "2026-01-01", "--to", "2026-01-02", "--wait"
        ).stdout
    )
    assert (plan["started"], kinds(node, "missed")) == (1, [])


def test_wait_for_takes_any_format_of_a_date(node: Node) -> None:
    send(node, "landed", day="2026-01-05")
    push(node, "waits", {"wait_for": {"landed": {"day": "$RUN_DATE"}}})
    start(node, "waits", RUN_DATE="20260105")
    assert wait_for_runs(node, "waits", 1) == ["SUCCEEDED"]
