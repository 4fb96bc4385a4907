"""Bulk actions through the CLI and the API: plans, permissions and a failover."""

import json
import re

import pytest
from harness import Cluster, eventually
from login_harness import LoginNode
from operations_harness import push, shell, start, summary
from role_harness import User

PROBLEM = {"Accept": "application/json, application/problem+json"}
TEXT = ("-o", "text")


@pytest.fixture(scope="module")
def login_node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


def run(workflow, instance=1):
    return {"workflow_id": workflow, "workflow_instance_id": instance, "workflow_run_id": 1}


def states(action):
    return [" ".join(filter(None, (item["state"], item.get("reason")))) for item in action["items"]]


def finished(client, action):
    def probe():
        found = client.get(f"/bulk-actions/{action['bulk_action_id']}")
        return found if found["status"] != "IN_PROGRESS" else None

    return eventually(probe)


def test_the_cli_applies_the_plan_that_it_showed_and_loads_each_date_once(node, tmp_path):
    push(
        node,
        "bulk-dates",
        shell("load", f"test -e {tmp_path}/disk && echo $RUN_DATE >> {tmp_path}/loaded"),
        schedule="0 5 * * *",
    )
    first, second = 1767243600000, 1767330000000
    for time in (first, first, second):
        summary(node, start(node, "bulk-dates", RUN_TS=time), status="FAILED")
    command = ("bulk", "restart", "--workflow", "bulk-dates")
    outdated = re.search(r"--plan (\w+)", node.tutti(*command, *TEXT).stdout)[1]
    (tmp_path / "disk").touch()
    summary(node, start(node, "bulk-dates", RUN_TS=first), status="SUCCEEDED")
    node.tutti(*command, "--plan", outdated, code=4)
    shown = node.tutti(*command, *TEXT).stdout
    assert "Restarts 1 run. Skips 2." in shown
    action = json.loads(
        node.tutti(
            *command, "--plan", re.search(r"--plan (\w+)", shown)[1], "--wait", "-o", "json"
        ).stdout
    )
    assert states(action) == ["skipped date_completed", "skipped date_completed", "done"]
    summary(node, "/workflows/bulk-dates/instances/3", 2, status="SUCCEEDED")
    assert (tmp_path / "loaded").read_text().split() == ["20260101", "20260102"]
    assert "1 done, 2 skipped" in node.tutti("bulk", "list", *TEXT).stdout
    assert "already restarted" in node.tutti("bulk", "restart", "bulk-dates/3/1").stdout
    assert "does not exist" in node.tutti("bulk", "stop", "bulk-dates/9/1", code=1).stdout
    for words in (
        ["restart"],
        ["stop", "bulk-dates"],
        ["stop", "--all", "--tag", ""],
        ["kill", "bulk-dates/1", "--all"],
    ):
        node.tutti("bulk", *words, code=2)


def test_the_plan_of_a_stop_by_filter_holds_when_a_run_finishes(node):
    push(node, "bulk-queue", {"job": {"id": "wait", "type": "sleep", "sleep_seconds": 3600}})
    first, second = start(node, "bulk-queue"), start(node, "bulk-queue")
    words = (
        node.tutti("bulk", "stop", "--workflow", "bulk-queue", *TEXT)
        .stdout.split("replace the filters with")[1]
        .split()
    )
    node.ok("PUT", f"{first}/actions/stop")
    summary(node, first, status="STOPPED")
    later = start(node, "bulk-queue")
    node.tutti("bulk", "stop", *words, "--wait")
    summary(node, second, status="STOPPED")
    summary(node, later, status="IN_PROGRESS")
    node.ok("PUT", f"{later}/actions/stop")


def test_a_misspelled_or_repeated_request_changes_nothing(node):
    push(node, "bulk-paused", {"job": {"id": "a", "type": "noop"}})
    body = {"action": "pause", "workflows": ["bulk-paused"], "request_id": "once"}
    for query in ("dryrun=true", "dry_run=", "dry_run=maybe"):
        assert node.call("POST", f"/bulk-actions?{query}", body).status == 400
    assert (
        node.call("POST", "/bulk-actions?plan_id=1", body, PROBLEM).json["reason"]
        == "state_changed"
    )
    action = finished(node, node.ok("POST", "/bulk-actions", body))
    assert states(action) == ["done"]
    node.ok("PUT", "/workflows/bulk-paused/actions/resume")
    assert node.ok("POST", "/bulk-actions", body) == action
    assert node.get("/workflows?status=paused&q=bulk-paused")["elements"] == []


def test_each_item_needs_its_role_also_when_its_turn_comes(login_node):
    for name in ("shop.a", "other.b"):
        push(
            login_node,
            name,
            {"job": {"id": "a", "type": "sleep", "sleep_seconds": 3600}},
            run_strategy="last_only",
        )
        start(login_node, name)
        start(login_node, name)
        summary(login_node, f"/workflows/{name}/instances/1", status="STOPPED")
    bob, carl = (
        User(login_node, "bob", "run namespace:shop."),
        User(login_node, "carl", "run namespace:shop."),
    )
    viewer = User(login_node, "fin", "view cluster")
    action = bob.ok(
        "POST", "/bulk-actions", {"action": "restart", "runs": [run("shop.a"), run("other.b")]}
    )
    assert states(action) == ["failed permission_denied", "waiting workflow_busy"]
    path = f"/bulk-actions/{action['bulk_action_id']}"
    denial = carl.call("GET", path)
    assert denial.status == 403
    assert b"other.b" not in denial.body
    assert [len(user.get("/bulk-actions")["elements"]) for user in (bob, carl, viewer)] == [1, 0, 1]
    assert viewer.call("POST", f"{path}/actions/cancel").status == 403
    shared = bob.ok("POST", "/bulk-actions", {"action": "restart", "runs": [run("shop.a")]})
    assert (
        carl.ok("POST", f"/bulk-actions/{shared['bulk_action_id']}/actions/cancel")["cancelled_by"]
        == "carl"
    )
    login_node.ok("DELETE", "/grants?subject=bob&scope=namespace:shop.")
    login_node.ok("PUT", "/workflows/shop.a/actions/stop")
    assert states(finished(viewer, action)) == ["failed permission_denied"] * 2
    details = [entry.get("detail", "") for entry in login_node.get("/audit?by=bob")["elements"]]
    assert any("bulk_action_id=1" in detail and "action=restart" in detail for detail in details)


def test_the_items_after_the_first_page_have_the_permissions_of_the_author(login_node):
    for name in ("late.own", "private"):
        push(login_node, name, shell("a", "false"))
        summary(login_node, start(login_node, name), status="FAILED")
    dana, eli = (
        User(login_node, "dana", "run namespace:late."),
        User(login_node, "eli", "run namespace:late."),
    )
    plan = dana.ok(
        "POST", "/bulk-actions?dry_run=true", {"action": "restart", "filter": {"all": True}}
    )
    assert [item["workflow_id"] for item in plan["items"]] == ["late.own"]
    runs = [*(run("late.absent", n + 1) for n in range(1000)), run("late.own"), run("private")]
    assert (
        dana.ok("POST", "/bulk-actions?dry_run=true", {"action": "restart", "runs": runs})[
            "unplanned_count"
        ]
        == 902
    )
    action = finished(dana, dana.ok("POST", "/bulk-actions", {"action": "restart", "runs": runs}))
    path = f"/bulk-actions/{action['bulk_action_id']}?cursor={action['next_cursor']}"
    assert states(dana.get(path)) == ["done", "failed permission_denied"]
    assert eli.call("GET", path).status == 403


@pytest.mark.nightly
def test_restarts_keep_their_turns_while_each_node_is_killed(tmp_path):
    cluster = Cluster(tmp_path, "--shards", 2)
    try:
        node = cluster[0]
        push(
            node,
            "turns",
            {
                "job": {
                    "id": "a",
                    "type": "noop",
                    "wait_for": {"go": {"n": "$workflow_instance_id"}},
                }
            },
            run_strategy="last_only",
        )
        for _ in range(4):
            start(node, "turns")
        summary(node, "/workflows/turns/instances/3", status="STOPPED")
        action = node.ok(
            "POST",
            "/bulk-actions",
            {"action": "restart", "runs": [run("turns", n) for n in (1, 2, 3)]},
        )
        for index, instance in enumerate((4, 1, 2, 3)):
            path, number = f"/workflows/turns/instances/{instance}", 1 if instance == 4 else 2
            summary(cluster[0], path, number, status="IN_PROGRESS")
            if index < 3:
                cluster.restart(index)
            cluster[0].ok("POST", "/signals", {"name": "go", "params": {"n": instance}})
            summary(cluster[0], path, number, status="SUCCEEDED")
        assert states(finished(cluster[1], action)) == ["done"] * 3
        assert len(cluster[1].get("/runs?workflow=turns")["elements"]) == 7
    finally:
        cluster.stop()
