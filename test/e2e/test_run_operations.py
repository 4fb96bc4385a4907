"""Notes, acknowledgements, causes, immediate retries and blocked runs."""

import pytest
from harness import Node
from operations_harness import push, restart, shell, start, summary

PROBLEM = {"Accept": "application/json, application/problem+json"}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


def test_a_note_is_replaced_and_removed_and_bad_ones_change_nothing(node):
    push(node, "noted", {"job": {"id": "a", "type": "noop"}})
    instance = start(node, "noted")
    summary(node, instance, status="SUCCEEDED")
    path = f"{instance}/runs/latest/note"
    for text in ("first", "<b>zweite Prüfung</b>"):
        node.ok("PUT", path, {"text": text})
    for body in ({"text": "x" * 2001}, {"note": "x"}, {"text": 1}):
        assert node.call("PUT", path, body).status == 400
    note = node.get("/runs?workflow=noted")["elements"][0]["note"]
    assert (note["text"], note["author"]) == ("<b>zweite Prüfung</b>", "ana")
    node.ok("PUT", path, {"text": ""})
    assert "note" not in summary(node, instance, status="SUCCEEDED")
    assert node.call("PUT", f"{instance}/runs/2/note", {"text": "x"}).status == 404
    assert (
        node.call("PUT", f"{instance}/runs/1/actions/acknowledge", headers=PROBLEM).json["reason"]
        == "invalid_state"
    )


def test_an_acknowledged_failure_leaves_attention_until_it_fails_again(node):
    def kinds():
        return [x["kind"] for x in node.get("/attention?workflow=known")["elements"]]

    push(node, "known", shell("a", "exit 1"))
    instance = start(node, "known")
    summary(node, instance, status="FAILED")
    for action, expected in [
        ("acknowledge", []),
        ("unacknowledge", ["failed"]),
        ("acknowledge", []),
    ]:
        node.ok("PUT", f"{instance}/runs/1/actions/{action}")
        assert kinds() == expected
    assert node.get("/failures?workflow=known")["causes"] == []
    restart(node, instance)
    summary(node, instance, 2, status="FAILED")
    assert kinds() == ["failed"]


def test_failures_are_grouped_across_workflows_and_a_cause_can_be_restarted(node, tmp_path):
    fixed = tmp_path / "fixed"
    errors = {
        "outage-a": "no route to port 5432",
        "outage-b": "no route to port 6432",
        "outage-c": "disk is full",
    }
    for name, error in errors.items():
        push(node, name, shell(name[-1], f"test -e {fixed} || {{ echo {error} >&2; exit 1; }}"))
        summary(node, start(node, name), status="FAILED")
    network, disk = node.get("/failures?q=outage-")["causes"]
    assert (network["count"], network["workflow_count"], disk["count"]) == (2, 2, 1)
    assert {x["failed_step"]["step_id"] for x in network["runs"]} == {"a", "b"}
    first = node.get("/failures?q=outage-&all=true&first=1")
    rest = f"/failures?q=outage-&cursor={first['page_info']['end_cursor']}"
    assert first["causes"] + node.get(f"{rest}&all=true")["causes"] == [disk, network]
    assert node.call("GET", rest).status == 400
    fixed.touch()
    for run in network["runs"]:
        instance = f"/workflows/{run['workflow_id']}/instances/{run['workflow_instance_id']}"
        restart(node, instance)
        summary(node, instance, 2, status="SUCCEEDED")
    assert [x["id"] for x in node.get("/failures?q=outage-")["causes"]] == [disk["id"]]


def test_retry_now_skips_the_backoff_and_uses_up_the_retry(node):
    push(node, "backoff", shell("a", "exit 1", retry={"errors": 1, "backoff": "1h"}))
    instance = start(node, "backoff")
    assert (
        summary(node, instance, waiting=True, waits_for="retry")["command"]
        == "tutti step retry backoff 1 a"
    )
    node.tutti("step", "retry", "backoff", 1, "a")
    summary(node, instance, status="FAILED")
    assert node.get(f"{instance}/steps/a")["step_attempt_id"] == 2


def test_a_run_at_a_breakpoint_is_waiting_and_cannot_be_retried(node):
    push(node, "held", {"job": {"id": "a", "type": "noop"}})
    node.ok("POST", "/workflows/steps/breakpoints", {"workflow_id": "held", "step_id": "a"})
    instance = start(node, "held")
    summary(node, instance, waiting=True, waits_for="breakpoint")
    assert node.get("/workflows?q=held")["elements"][0]["runs"][0]["waiting"]
    assert [(x["workflow_id"], x["step_id"]) for x in node.get("/breakpoints")["elements"]] == [
        ("held", "a")
    ]
    assert (
        node.call("PUT", f"{instance}/steps/a/actions/retry", headers=PROBLEM).json["reason"]
        == "invalid_state"
    )


def test_a_resume_can_discard_the_queue(node):
    push(node, "piled", {"job": {"id": "a", "type": "noop"}})
    node.ok("PUT", "/workflows/piled/actions/pause")
    queued = [start(node, "piled") for _ in range(3)]
    node.tutti("workflow", "resume", "piled", "--discard-queued")
    for instance in queued:
        summary(node, instance, status="STOPPED")
    summary(node, start(node, "piled"), status="SUCCEEDED")


def test_a_restarted_loop_is_left_out_of_the_median(node, tmp_path):
    fixed = tmp_path / "fixed"
    push(
        node,
        "trend",
        {
            "foreach": {
                "id": "each",
                "ranges": {"i": {"from": 1, "to": 3}},
                "jobs": [shell("a", f"test $i = 1 -o -e {fixed}")],
            }
        },
    )
    instance = start(node, "trend")
    summary(node, instance, status="FAILED")
    fixed.touch()
    restart(node, instance)
    summary(node, instance, 2, status="SUCCEEDED")
    grid = node.get("/workflows/trend/grid")
    assert grid["runs"][0]["partial"]
    assert grid["runs"][0]["cells"][0]["partial"]
    assert "median_ms" not in grid["steps"][0]
