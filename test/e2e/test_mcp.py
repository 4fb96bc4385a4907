"""`tutti mcp`, as the official client library sees it."""

import json
import subprocess

import pytest
from harness import BIN, PATIENCE, ROOT, eventually
from login_harness import LoginNode, clean_environment
from role_harness import User, definition, texts

FAILING = {"step": {"id": "load", "type": "Shell", "retry_policy": {"error_retry_limit": 0},
                    "params": texts(script="yes $$(printf %03000d 0) | head -n 100; echo 'Error: disk full' >&2; exit 3")}}
LOOP = {"foreach": {"id": "each", "steps": [FAILING],
                    "params": {"loop_params": {"type": "MAP", "value": {"n": {"type": "LONG_ARRAY", "value": [1]}}}}}}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--sandbox", "off")
    yield started
    started.stop()


@pytest.fixture(scope="module")
def bob(node):
    user = User(node, "bob", "edit namespace:sales.")
    node.ok("POST", "/workflows", definition("payroll"))
    user.push("sales.daily", FAILING, params=texts(region="north"))
    user.push("sales.loop", LOOP)
    for name in ("sales.daily", "sales.loop"):
        instance = user.start(name)
        assert eventually(lambda: user.wait(instance) == "FAILED")  # noqa: B023
    eventually(lambda: len(user.get("/runs?status=failed")["elements"]) == 2)
    return user


def session(user, *calls, flags=()):
    """Returns the names of the tools, and for each call whether it failed and its text."""
    variables = clean_environment(user.node.folder, TUTTI_SERVER=user.node.url, TUTTI_TOKEN=user.token)
    done = subprocess.run([ROOT / "build/sinks/bin/python", ROOT / "test/e2e/mcp_peer.py", BIN / "tutti", "mcp", *flags], input=json.dumps(calls),
                          env=variables, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout).values()


def test_an_agent_diagnoses_a_failure_with_the_permissions_of_its_user(bob):
    daily = {"workflow": "sales.daily"}
    expected = [
        ("list_workflows", {}, False, "sales.daily"), ("get_definition", daily, False, "north"),
        ("list_runs", {"status": "failed"}, False, "disk full"), ("get_run", daily, False, "FATALLY_FAILED"),
        ("why", daily | {"instance": 1}, False, "exit_code"), ("why", daily, False, "sales.daily"), ("list_failures", {}, False, "disk full"),
        ("list_loop_failures", {"workflow": "sales.loop", "step": "each"}, False, "disk full"),
        ("read_logs", daily | {"errors": True}, False, "disk full"), ("read_logs", daily, False, "truncated"),
        ("validate_definition", {"definition": "workflow:\n  id: sales.new\n  jobs:\n    - job: {id: a, type: shel}"}, False, '"line":4'),
        ("get_definition", {"workflow": "payroll"}, True, "permission_denied"), ("get_run", {}, True, "workflow"),
        ("get_run", daily | {"instance": "1/../2"}, True, "integer"), ("start_run", daily, True, "--allow-write"),
    ]
    tools, results = session(bob, *(call[:2] for call in expected))
    assert "start_run" not in tools
    for (name, _, fails, part), (failed, text) in zip(expected, results, strict=True):
        assert (failed, part in text, len(text) <= 40_000) == (fails, True, True), f"{name}: {text[:500]}"
    assert "payroll" not in results[0][1]


def test_an_agent_changes_runs_only_when_it_is_allowed_to(bob):
    bob.push("sales.wait", {"step": {"id": "wait", "type": "Sleep", "params": {"sleep_seconds": {"type": "LONG", "value": 600}}}},
             params={"limit": {"type": "LONG", "value": 1}})
    run = {"workflow": "sales.wait", "instance": 1}
    tools, results = session(bob, ("start_run", {"workflow": "sales.wait", "params": {"limit": 7}}), ("stop_run", run),
                             ("restart_run", {"workflow": "sales.daily", "instance": 1}), flags=["--allow-write"])
    assert "start_run" in tools
    assert [failed for failed, _ in results] == [False] * 3, results
    eventually(lambda: bob.get("/workflows/sales.wait/instances/1/runs/1")["status"] == "STOPPED")
    assert bob.get("/workflows/sales.wait/instances/1/runs/1")["run_params"]["limit"]["value"] == 7
    eventually(lambda: bob.get("/workflows/sales.daily/instances/1/runs/2")["status"] == "FAILED")


def test_a_malformed_message_gets_an_error_and_the_session_continues(node):
    lines = 'not json\n[]\n{"jsonrpc":"2.0","method":"notifications/initialized"}\r\n{"id":1,"method":"nothing"}\n{"id":"b","method":"ping"}'
    done = subprocess.run([BIN / "tutti", "mcp", "--server", node.url], input=lines, capture_output=True, text=True, timeout=PATIENCE, check=True)
    responses = [json.loads(line) for line in done.stdout.splitlines()]
    assert [(each["id"], each.get("error", {}).get("code")) for each in responses] == [(None, -32700), (None, -32600), (1, -32601), ("b", None)]
