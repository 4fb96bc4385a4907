"""Dry runs and preconditions on each route. test/scenario/actions/plan_test.cpp compares plans with runs."""

import pytest
from harness import Node, eventually
from operations_harness import push, shell, start, summary

PROBLEM = {"Accept": "application/json, application/problem+json"}
INCOMPLETE = {"restart_policy": "RESTART_FROM_INCOMPLETE"}
WAIT = {"job": {"id": "wait", "type": "sleep", "sleep_seconds": 3600}}
LOOP = {
    "foreach": {
        "id": "each",
        "ranges": {"i": {"from": 1, "to": 4}},
        "jobs": [shell("work", "test $i != 2")],
    }
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


def statuses(node, instance):
    steps = node.call("GET", f"{instance}/runs/1/steps")
    return (
        {x["step_id"]: (x["step_attempt_id"], x["runtime_state"]["status"]) for x in steps.json}
        if steps.status == 200
        else {}
    )


def start_mixed_run(node, name):
    push(
        node,
        name,
        WAIT,
        LOOP,
        shell("pay", "exit 1"),
        shell("flaky", "exit 1", retry={"errors": 1, "backoff": "1h"}),
    )
    instance = start(node, name)
    expected = {
        "wait": (1, "RUNNING"),
        "each": (1, "FATALLY_FAILED"),
        "pay": (1, "FATALLY_FAILED"),
        "flaky": (1, "USER_FAILED"),
    }
    eventually(lambda: statuses(node, instance) == expected)
    return instance, expected


def test_each_action_has_a_dry_run_and_a_precondition_that_change_nothing(node):
    instance, before = start_mixed_run(node, "mixed")
    for method, path, body, step, effect in [
        ("POST", "steps/pay/actions/restart", INCOMPLETE, "pay", "RUN"),
        ("POST", "runs/1/steps/each/actions/restart", {}, "each", "RUN"),
        ("PUT", "steps/flaky/actions/retry", None, "flaky", "RUN"),
        ("PUT", "steps/pay/actions/skip", None, "pay", "SKIP"),
        ("PUT", "steps/wait/actions/skip", None, "wait", "SKIP"),
        ("PUT", "steps/wait/actions/stop", None, "wait", "STOP"),
        ("PUT", "steps/wait/actions/kill", None, "wait", "STOP"),
        ("PUT", "actions/stop", None, "wait", "STOP"),
        ("PUT", "runs/1/actions/kill", None, "wait", "STOP"),
    ]:
        plan = node.ok(method, f"{instance}/{path}?dry_run=true", body)
        planned = {x["step_id"]: x for x in plan["run"]["steps"]}[step]
        assert planned["effect"] == effect, path
        if step == "each":
            assert (planned["iterations"]["run_ranges"], planned["iterations"]["kept_count"]) == (
                [[2, 2]],
                2,
            )
        for query in (
            "expected_run_id=2",
            "expected_version=2",
            f"plan_id={plan['plan_id'][:-16]}{'1' * 16}",
        ):
            answer = node.call(method, f"{instance}/{path}?{query}", body, PROBLEM)
            assert (answer.status, answer.json["reason"]) == (409, "state_changed"), (path, query)
        for query in ("dry_run=", "dry_run=maybe", "plan_id=x", "expected_run_id=x"):
            assert node.call(method, f"{instance}/{path}?{query}", body).status == 400, (
                path,
                query,
            )
    everything = node.ok("PUT", "/workflows/mixed/actions/stop?dry_run=true")
    assert everything["stopped_run_count"] == 1
    assert statuses(node, instance) == before
    assert (
        node.call("PUT", f"/workflows/mixed/actions/stop?plan_id={everything['plan_id']}").status
        == 202
    )
    summary(node, instance, status="FAILED")


def test_a_second_user_with_the_same_plan_is_told_who_was_faster(node):
    push(node, "pay", shell("pay", "test $amount = 2"), params={"amount": 1})
    instance = start(node, "pay")
    summary(node, instance, status="FAILED")
    body = INCOMPLETE | {"run_params": {"amount": {"type": "LONG", "value": 2}}}
    plan = node.ok("POST", f"{instance}/actions/restart?dry_run=true", body)
    amount = {x["name"]: x for x in plan["run"]["params"]}["amount"]
    assert (amount["value"], amount["previous"], amount["overridden"]) == (2, 1, True)
    guarded = f"{instance}/actions/restart?plan_id={plan['plan_id']}"
    assert node.call("POST", guarded, body, {"user": "bob"}).json["workflow_run_id"] == 2
    summary(node, instance, run=2, status="SUCCEEDED")
    for path in (
        guarded,
        f"{instance}/steps/pay/actions/restart?expected_run_id=1&expected_attempt_id=1",
    ):
        answer = node.call("POST", path, body if path == guarded else INCOMPLETE, PROBLEM)
        assert (answer.status, answer.json["fields"]) == (409, {"changed_by": "bob"})
    assert node.call("GET", f"{instance}/runs/3").status == 404


def test_a_skip_from_an_outdated_page_does_not_repeat_later_steps(node):
    push(node, "late-skip", shell("check", "true"), shell("pay", "true"), dag="sequential")
    instance = start(node, "late-skip")
    summary(node, instance, status="SUCCEEDED")
    skip = f"{instance}/steps/check/actions/skip"
    answer = node.call("PUT", f"{skip}?expected_run_id=1&expected_attempt_id=1", None, PROBLEM)
    assert (answer.status, answer.json["reason"]) == (409, "state_changed")
    assert node.call("GET", f"{instance}/runs/2").status == 404
    plan = node.ok("PUT", f"{skip}?dry_run=true")
    assert (
        node.ok("PUT", f"{skip}?expected_attempt_id=1&plan_id={plan['plan_id']}")["workflow_run_id"]
        == 2
    )


@pytest.mark.parametrize("planned", [False, True])
def test_a_repeated_request_restarts_a_step_of_an_unfinished_run_once(node, planned):
    instance, before = start_mixed_run(node, f"repeated-{planned}")
    path = f"{instance}/steps/pay/actions/restart"
    body = INCOMPLETE | {"request_id": "0b0e7c5e-51a3-4a0e-8d0c-2f6d1c9a7b42"}
    if planned:
        path += "?plan_id=" + node.ok("POST", f"{path}?dry_run=true", body)["plan_id"]
    for _ in range(2):
        assert node.ok("POST", path, body)["step_attempt_id"] == 2
        eventually(lambda: statuses(node, instance) == before | {"pay": (2, "FATALLY_FAILED")})


@pytest.mark.parametrize("target", ["instance", "step", "child"])
def test_a_repeated_restart_is_a_duplicate_while_its_run_is_in_progress(node, target):
    name = f"lost-response-{target}"
    child = f"/workflows/{name}-child/instances/1"
    push(node, f"{name}-child", WAIT)
    push(
        node,
        name,
        {"subworkflow": {"id": "call", "workflow_id": f"{name}-child", "version": "latest"}},
    )
    instance = start(node, name)
    eventually(lambda: statuses(node, child) == {"wait": (1, "RUNNING")})
    node.ok("PUT", f"{instance}/actions/stop")
    summary(node, instance, status="STOPPED")
    path = {"instance": instance, "step": f"{instance}/steps/call", "child": child}[
        target
    ] + "/actions/restart"
    body = INCOMPLETE | {"request_id": "7C1D2E3F-51A3-4A0E-8D0C-2F6D1C9A7B42"}
    assert node.ok("POST", path, body)["workflow_run_id"] == 2
    assert node.ok("POST", path, body)["status"] == "DUPLICATED"
    summary(node, child, run=2, status="IN_PROGRESS")
    assert node.ok("POST", path, body)["status"] == "DUPLICATED"
    assert node.call(
        "POST", path, INCOMPLETE | {"request_id": "8c1d2e3f-51a3-4a0e-8d0c-2f6d1c9a7b42"}
    ).status in (400, 409)


def test_an_outdated_bypass_bulk_plan_or_loop_plan_names_the_other_user(node):
    def changed_by(method, path, body=None):
        answer = node.call(method, path, body, PROBLEM)
        return answer.status, answer.json.get("fields", {}).get("changed_by")

    push(node, "bypassed", shell("load", "true", wait_for={"never": {"day": "x"}}))
    instance = start(node, "bypassed")
    eventually(lambda: statuses(node, instance) == {"load": (1, "WAITING_FOR_SIGNALS")})
    node.ok("PUT", f"{instance}/actions/stop")
    summary(node, instance, status="STOPPED")
    bulk = {
        "action": "RESTART",
        "runs": [{"workflow_id": "bypassed", "workflow_instance_id": 1, "workflow_run_id": 1}],
    }
    plan = node.ok("POST", "/bulk-actions?dry_run=true", bulk)
    assert (
        node.call("POST", f"{instance}/actions/restart", INCOMPLETE, {"user": "bob"}).status == 200
    )
    assert changed_by("POST", f"/bulk-actions?plan_id={plan['plan_id']}", bulk) == (409, "bob")
    bypass = f"{instance}/steps/load/actions/bypass?expected_run_id="
    assert changed_by("PUT", bypass + "1") == (409, "bob")
    eventually(lambda: node.call("PUT", bypass + "2").status == 200)
    summary(node, instance, run=2, status="SUCCEEDED")

    work = shell("work", "test $i != 1 && sleep 3600")
    push(
        node,
        "live-loop",
        {"foreach": {"id": "each", "ranges": {"i": {"from": 1, "to": 3}}, "jobs": [work]}},
    )
    instance = start(node, "live-loop")
    retry = f"{instance}/runs/1/steps/each/actions/restart"

    def plan_with_failure():
        answer = node.call("POST", f"{retry}?dry_run=true", {})
        return answer.status == 200 and "run" in answer.json and answer.json["plan_id"]

    guarded = f"{retry}?plan_id={eventually(plan_with_failure)}"
    assert node.call("POST", guarded, {}, {"user": "bob"}).status == 200
    eventually(plan_with_failure)
    assert changed_by("POST", guarded, {}) == (409, "bob")
    node.ok("PUT", f"{instance}/actions/stop")


def test_the_plan_of_a_skip_warns_that_a_declared_output_will_be_missing(node):
    push(
        node,
        "declared",
        shell("count", "exit 1", params={"rows": 0}),
        shell("report", "echo $count__rows"),
        dag="sequential",
    )
    instance = start(node, "declared")
    summary(node, instance, status="FAILED")
    plan = node.ok("PUT", f"{instance}/steps/count/actions/skip?dry_run=true")
    node.ok("PUT", f"{instance}/steps/count/actions/skip?plan_id={plan['plan_id']}")
    summary(node, instance, run=2, status="FAILED")
    assert plan["warnings"] == [
        "Step [report] will fail: it reads [rows] of step [count], which is skipped."
    ]
