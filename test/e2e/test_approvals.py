"""Approval steps: answers, inputs, approvers, timeouts and notifications."""

import json
import signal

import pytest
from harness import Node, eventually
from login_harness import LoginNode
from role_harness import MANUAL, User
from secret_harness import serving
from yaml_format import maestro_format, with_params

INPUTS = {
    "percent": {"type": "integer", "default": 10},
    "region": {"choices": ["eu", "us"]},
    "ratio": {"type": "number", "default": 0.5},
    "dry": {"type": "boolean", "default": False},
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2, "--http-step-hosts", "127.0.0.1")
    yield started
    started.stop()


def ship(job=None, **approval):
    return {
        "job": {"id": "ship", "approval": {"prompt": "Ship ${version}?"} | approval} | (job or {})
    }


def definition(name, *jobs, **keys):
    return "workflow: " + json.dumps(
        {"id": name, "owner": "ana", "dag": "sequential", "jobs": jobs}
        | with_params({"version": "v1"})
        | keys
    )


def start(node, name, *jobs, **keys):
    node.push(definition(name, *jobs, **keys))
    node.ok("POST", f"/workflows/{name}/versions/active/actions/start", MANUAL)


def waiting(node, name, count=1):
    return eventually(
        lambda: len(found := node.get(f"/approvals?workflow={name}")["elements"]) == count and found
    )


def answer(caller, approval, action="approve", **body):
    return caller.call(
        "POST",
        "/workflows/{workflow_id}/instances/{workflow_instance_id}/steps/{step_id}/actions/".format(
            **approval
        )
        + action,
        body,
    )


def result(node, name, run=1):
    return eventually(
        lambda: (
            (
                status := node.get(f"/workflows/{name}/instances/1/runs/{run}/status?wait_ms=5000")[
                    "status"
                ]
            )
            not in ("CREATED", "IN_PROGRESS")
            and status
        )
    )


def step_reason(node, name):
    return next(
        item
        for item in node.get(f"/workflows/{name}/instances/1/runs/1/why")["reasons"]
        if item.get("step_id") == "ship"
    )


def values(node, name, step="ship"):
    params = node.get(f"/workflows/{name}/instances/1/runs/1/steps/{step}/attempts/latest")[
        "params"
    ]
    return {key: param["evaluated_result"] for key, param in params.items()}


def test_inputs_are_checked_and_become_outputs(node):
    start(
        node,
        "inputs",
        ship(inputs=INPUTS),
        {
            "job": {
                "id": "use",
                "type": "noop",
                "params": {"!next<long>": "ship__percent + 1", "by": "${ship__approver}"},
            }
        },
    )
    (approval,) = waiting(node, "inputs")
    assert (approval["prompt"], approval["can_answer"]) == ("Ship v1?", True)
    assert approval["inputs"][:2] == [
        {"name": "percent", "type": "integer", "default": 10},
        {"name": "region", "type": "string", "choices": ["eu", "us"]},
    ]
    assert (
        step_reason(node, "inputs").items()
        >= {"reason": "approval", "command": "tutti step approve inputs 1 ship"}.items()
    )
    assert [item["kind"] for item in node.get("/attention?workflow=inputs")["elements"]] == [
        "approval"
    ]
    assert "region" in node.tutti("step", "approvals", "inputs", "-o", "text").stdout
    for given, name in [
        ({}, "region"),
        ({"region": "mars"}, "region"),
        ({"region": "eu", "percent": 1.5}, "percent"),
        ({"region": "eu", "ratio": "nan"}, "ratio"),
        ({"region": "eu", "color": "red"}, "color"),
        ({"region": ["eu"]}, "region"),
    ]:
        response = answer(node, approval, values=given)
        assert (response.status, name in response.json["message"]) == (400, True), response.body
    assert answer(node, approval, values={"region": "eu"}, step_attempt_id=2).status == 409
    node.tutti(
        "step",
        "approve",
        "inputs",
        "latest",
        "ship",
        "-p",
        "region=us",
        "-p",
        "percent=50",
        "-p",
        "ratio=2",
        "-m",
        "costs ${5}",
    )
    assert result(node, "inputs") == "SUCCEEDED"
    assert (
        values(node, "inputs").items()
        >= {
            "percent": 50,
            "region": "us",
            "ratio": 2.0,
            "dry": False,
            "approved": True,
            "comment": "costs ${5}",
        }.items()
    )
    assert values(node, "inputs", "use").items() >= {"next": 51, "by": "ana"}.items()
    assert answer(node, approval, "reject").status == 409
    assert node.get("/approvals?workflow=inputs")["elements"] == []


def test_a_rejection_fails_the_run_and_neither_a_skip_nor_a_restart_bypasses_it(node):
    start(node, "rejected", ship(approvers=["bo"]))
    (approval,) = waiting(node, "rejected")
    assert (approval["can_answer"], answer(node, approval).status) == (False, 403)
    skip = "/workflows/rejected/instances/1/steps/ship/actions/skip"
    assert node.call("PUT", skip).status == 400
    node.call(
        "POST",
        "/workflows/rejected/instances/1/steps/ship/actions/reject",
        {"comment": "not today"},
        {"user": "bo"},
    ).require_success()
    assert result(node, "rejected") == "FAILED"
    reason = step_reason(node, "rejected")
    assert (reason["reason"], "not today" in reason["message"]) == ("approval_rejected", True)
    assert node.call("PUT", skip).status == 400
    eventually(lambda: node.tutti("restart", "rejected", 1, code=None).returncode == 0)
    assert waiting(node, "rejected")[0]["workflow_run_id"] == 2
    node.tutti("stop", "rejected", 1)
    assert result(node, "rejected", 2) == "STOPPED"
    assert node.get("/approvals?workflow=rejected")["elements"] == []


def test_a_loop_around_an_approval_cannot_be_skipped(node):
    inner = {"foreach": {"id": "inner", "loop_params": {"j": [1]}, "jobs": [ship()]}}
    start(
        node,
        "nested",
        {"foreach": {"id": "outer", "loop_params": {"i": [1]}, "jobs": [inner]}},
        {"job": {"id": "deploy", "type": "noop"}},
    )

    def skip_is_rejected():
        response = node.call("PUT", "/workflows/nested/instances/1/steps/outer/actions/skip")
        return response.status == 400 and b"contains an approval" in response.body

    (approval,) = waiting(node, "nested")
    eventually(skip_is_rejected)
    answer(node, approval, "reject").require_success()
    assert result(node, "nested") == "FAILED"
    assert skip_is_rejected()


def test_a_timeout_has_a_default_outcome(node):
    start(node, "expired", ship(timeout="1s"))
    start(
        node,
        "lenient",
        ship({"timeout": "1s"}, on_timeout="approve", inputs={"percent": INPUTS["percent"]}),
    )
    start(
        node,
        "branch",
        ship({"failure_mode": "IGNORE_FAILURE"}, timeout="1s"),
        {"job": {"id": "use", "type": "noop", "if": "ship__approved"}},
    )
    assert [result(node, name) for name in ("expired", "lenient", "branch")] == [
        "FAILED",
        "SUCCEEDED",
        "SUCCEEDED",
    ]
    assert step_reason(node, "expired")["reason"] == "approval_expired"
    assert (
        values(node, "lenient").items() >= {"percent": 10, "approved": True, "approver": ""}.items()
    )
    assert (
        node.get("/workflows/branch/instances/1/steps/use")["runtime_state"]["status"] == "SKIPPED"
    )


def test_approvals_do_not_count_toward_the_step_concurrency(node):
    start(node, "both", ship(), ship({"id": "pay"}), step_concurrency=1, dag="parallel")
    assert [item["step_id"] for item in waiting(node, "both", 2)] == ["pay", "ship"]


def test_each_iteration_asks_and_notifies(node):
    seen = []
    with serving(lambda _, body: (seen.append(body["text"]), (200, ""))[1]) as url:
        asks = ship(
            prompt="Ship to ${region}?",
            notify=[
                {"chat": url},
                {"webhook": "http://127.0.0.1:1", "retry": {"errors": 0, "platform": 0}},
            ],
        )
        start(
            node,
            "regions",
            {"foreach": {"id": "each", "loop_params": {"region": ["eu", "us"]}, "jobs": [asks]}},
        )
        approvals = waiting(node, "regions", 2)
        eventually(lambda: len(seen) == 2)
    assert all(text.startswith("regions/1 needs approval at step ship: Ship to ") for text in seen)
    first = node.get("/approvals?workflow=regions&first=1")
    assert (
        first["elements"]
        + node.get(f"/approvals?workflow=regions&cursor={first['page_info']['end_cursor']}")[
            "elements"
        ]
        == approvals
    )
    assert "waiting for approval" in str(node.get("/workflows/regions/instances/1/runs/1/why"))
    node.tutti("step", "approve", "regions/1/each[region=eu]/ship")
    answer(node, approvals[1]).require_success()
    assert result(node, "regions") == "SUCCEEDED"
    assert len(seen) == 2


@pytest.mark.parametrize(
    ("settings", "mistake"),
    [
        ({"inputs": {"n": "whole"}}, "approval.inputs.n"),
        ({"inputs": {"n": {"type": "integer", "default": "ten"}}}, "approval.inputs.n"),
        ({"inputs": {"approved": "boolean"}}, "approval.inputs.approved"),
        (
            {"inputs": {"n": "integer"}, "timeout": "1h", "on_timeout": "approve"},
            "approval.inputs.n",
        ),
        ({"on_timeout": "approve"}, "approval.timeout"),
        ({"timeout": "soon"}, "approval.timeout"),
        ({"approver": ["bo"]}, "approval.approver:"),
        ({"approvers": []}, "approval.approvers"),
        ({"exclude_starter": "maybe"}, "approval.exclude_starter"),
    ],
)
def test_a_push_rejects_invalid_settings(node, settings, mistake):
    response = node.call(
        "POST",
        "/workflows/yaml",
        definition("invalid", ship(**settings)),
        {"Content-Type": "application/yaml"},
    )
    assert (response.status, mistake in response.body.decode()) == (400, True), response.body


def test_an_open_approval_survives_a_crash(start_node):
    node = start_node("--shards", 1)
    start(node, "crash", ship())
    (approval,) = waiting(node, "crash")
    node.stop(signal.SIGKILL)
    node = start_node("--shards", 1, folder=node.folder)
    eventually(lambda: answer(node, approval).status == 200)
    assert result(node, "crash") == "SUCCEEDED"


@maestro_format()
def test_roles_decide_who_answers_and_the_audit_log_records_it(tmp_path):
    node = LoginNode(tmp_path, "--shards", 1)
    try:
        viewer, runner = User(node, "vi", "view namespace:r."), User(node, "ru", "run namespace:r.")
        member, stranger = (
            User(node, "me", "view namespace:r.", groups=["release"]),
            User(node, "st", groups=["release"]),
        )
        start(node, "r.open", ship())
        start(
            node,
            "r.listed",
            ship(approvers=["group:release"], inputs={"note": "string"}),
            {"job": {"id": "use", "type": "shell", "script": "echo ${ship__note}"}},
        )
        text = definition(
            "r.blind",
            ship(approvers=["group:release", "vi", "ana", "group:audit"]),
            access_control={"view": ["group:audit"]},
        )
        pushed = node.call("POST", "/workflows/yaml", text, {"Content-Type": "application/yaml"})
        assert [warning.split()[4] for warning in pushed.json["warnings"]] == ["[group:release]"], (
            pushed.body
        )
        (unlisted,), (listed,) = waiting(node, "r.open"), waiting(node, "r.listed")
        assert stranger.get("/approvals")["elements"] == []
        assert [item["can_answer"] for item in member.get("/approvals")["elements"]] == [
            True,
            False,
        ]
        assert [
            answer(caller, listed, values={"note": "x"}).status
            for caller in (runner, stranger, node)
        ] == [403] * 3
        assert [answer(caller, unlisted).status for caller in (viewer, runner)] == [403, 200]
        marker = tmp_path / "injected"
        answer(
            member, listed, values={"note": f"; touch {marker}"}, comment="fine"
        ).require_success()
        assert (result(node, "r.listed"), marker.exists()) == ("FAILED", False)
        (entry,) = eventually(
            lambda: node.tutti("admin", "audit", "--export", "--by", "me").stdout
        ).splitlines()
        assert all(part in entry for part in ("actions/approve", "fine", "touch"))
    finally:
        node.stop()


def test_the_starter_is_excluded_and_an_answer_applies_to_the_request_that_was_shown(node):
    quote = {
        "job": {
            "id": "quote",
            "type": "shell",
            "params": {"total": 0},
            "script": "echo '{\"total\": 7}' > $TUTTI_OUTPUT",
        }
    }
    start(
        node,
        "bound",
        quote,
        ship(exclude_starter=True),
        {"job": {"id": "use", "type": "noop", "params": {"seen": "${version}"}}},
    )
    (first,) = waiting(node, "bound")
    assert (first["params"]["version"], first["excluded_users"], first["can_answer"]) == (
        "v1",
        ["ana"],
        False,
    )
    assert answer(node, first).status == 403
    node.tutti("stop", "bound", 1)
    assert result(node, "bound") == "STOPPED"
    eventually(
        lambda: node.tutti("restart", "bound", 1, "-p", "version=v2", code=None).returncode == 0
    )
    assert waiting(node, "bound")[0]["prompt"] == "Ship v2?"
    shown = node.tutti("step", "approvals", "bound/1/ship", "-o", "text").stdout
    assert all(
        part in shown for part in ('version="v2"', "quote SUCCEEDED; outputs: total=7", "--run 2")
    ), shown
    assert node.tutti("step", "reject", "bound", 1, "ship", "--run", "first", code=2)

    def approve(query):
        return node.call(
            "POST",
            "/workflows/bound/instances/1/steps/ship/actions/approve" + query,
            {},
            {"user": "bo"},
        )

    for query in ("", "?expected_run_id=1", "?expected_run_id=2&expected_attempt_id=2"):
        assert approve(query).status == 409, query
    approve("?expected_run_id=2&expected_attempt_id=1").require_success()
    assert result(node, "bound", 2) == "SUCCEEDED"
    assert "asks again, because the params [version] have changed" in str(
        node.tutti("restart", "bound", 1, "-p", "version=v3", "-o", "json").stdout
    )
    waiting(node, "bound")
    approve("").require_success()
