"""`tutti mcp`, as the official client library sees it."""

import json
import subprocess

import pytest
from harness import BIN, PATIENCE, ROOT, eventually
from login_harness import LoginNode, clean_environment
from role_harness import User, definition, texts

FAILING = {
    "step": {
        "id": "load",
        "type": "Shell",
        "retry_policy": {"error_retry_limit": 0},
        "params": texts(
            script="yes $$(printf %03000d 0) | head -n 100; echo 'Error: disk full' >&2; exit 3"
        ),
    }
}
LOOP = {
    "foreach": {
        "id": "each",
        "steps": [FAILING],
        "params": {
            "loop_params": {"type": "MAP", "value": {"n": {"type": "LONG_ARRAY", "value": [1]}}}
        },
    }
}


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


def session(user, *calls, flags=(), directory=None):
    """Returns the names of the tools, and for each call whether it failed and its text."""
    variables = clean_environment(
        user.node.folder,
        TUTTI_SERVER=user.node.url,
        TUTTI_TOKEN=user.token,
        TUTTI_PYTHON=str(ROOT / "build/python/bin/python"),
        PYTHONPATH=str(ROOT / "sdk/python/src"),
    )
    done = subprocess.run(
        [
            ROOT / "build/sinks/bin/python",
            ROOT / "test/e2e/mcp_peer.py",
            BIN / "tutti",
            "mcp",
            *flags,
        ],
        input=json.dumps(calls),
        env=variables,
        cwd=directory,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout).values()


def test_an_agent_diagnoses_a_failure_with_the_permissions_of_its_user(bob):
    daily = {"workflow": "sales.daily"}
    expected = [
        ("list_workflows", {}, False, "sales.daily"),
        ("get_definition", daily, False, "north"),
        ("list_runs", {"status": "failed"}, False, "disk full"),
        ("get_run", daily, False, "FATALLY_FAILED"),
        ("why", daily | {"instance": 1}, False, "exit_code"),
        ("why", daily, False, "sales.daily"),
        ("list_failures", {}, False, "disk full"),
        ("list_loop_failures", {"workflow": "sales.loop", "step": "each"}, False, "disk full"),
        ("read_logs", daily | {"errors": True}, False, "disk full"),
        ("read_logs", daily, False, "truncated"),
        ("read_step_log", daily | {"step": "load", "offset": 3001}, False, '"next_offset":23001'),
        ("read_step_log", daily | {"step": "load", "stream": "stderr"}, False, "disk full"),
        ("read_logs", {"workflow": "sales.loop", "find": "disk full"}, False, '"each[n=1]/load"'),
        (
            "read_step_log",
            {"workflow": "sales.loop", "step": "each[n=1]/load", "stream": "stderr"},
            False,
            "disk full",
        ),
        ("get_definition", daily | {"version": 1}, False, "north"),
        ("get_definition", daily | {"source": True}, False, '"main_path":"stored-definition.yaml"'),
        ("get_definition", daily | {"file": "stored-definition.yaml"}, False, "jobs:"),
        ("search_manual", {"query": "Retry backoff?"}, False, "guide/retries.md"),
        ("search_manual", {"query": " "}, True, "1 to 20 words"),
        ("start_trial", {"path": "a.yaml"}, True, "--allow-trial"),
        ("validate_definition", {"path": "a.py"}, True, "--allow-python"),
        ("validate_definition", {}, True, "either path or definition"),
        (
            "validate_definition",
            {
                "definition": "tutti: 2\nworkflow:\n  id: sales.new\n  jobs: [job: {id: a, type: shel}]"
            },
            False,
            '"line":4',
        ),
        ("get_definition", {"workflow": "payroll"}, True, "permission_denied"),
        ("get_run", {}, True, "workflow"),
        ("get_run", daily | {"instance": "1/../2"}, True, "integer"),
        ("start_run", daily, True, "--allow-write"),
    ]
    tools, results = session(bob, *(call[:2] for call in expected))
    assert "start_run" not in tools
    for (name, _, fails, part), (failed, text) in zip(expected, results, strict=True):
        assert (failed, part in text, len(text) <= 40_000) == (fails, True, True), (
            f"{name}: {text[:500]}"
        )
    assert "payroll" not in results[0][1]


def test_an_agent_changes_runs_only_when_it_is_allowed_to(bob):
    bob.push(
        "sales.wait",
        {
            "step": {
                "id": "wait",
                "type": "Sleep",
                "params": {"sleep_seconds": {"type": "LONG", "value": 600}},
            }
        },
        params={"limit": {"type": "LONG", "value": 1}},
    )
    run = {"workflow": "sales.wait", "instance": 1}
    daily = {"workflow": "sales.daily", "instance": 1}
    _, [(_, plan), (failed, conflict)] = session(
        bob,
        ("restart_run", daily | {"dry_run": True}),
        ("restart_run", daily | {"expected_run_id": 2}),
        flags=["--allow-write"],
    )
    assert (failed, "state_changed" in conflict) == (True, True)
    tools, results = session(
        bob,
        ("start_run", {"workflow": "sales.wait", "params": {"limit": 7}}),
        ("stop_run", run),
        ("restart_run", daily | {"plan_id": json.loads(plan)["plan_id"]}),
        flags=["--allow-write"],
    )
    assert "start_run" in tools
    assert [failed for failed, _ in results] == [False] * 3, results
    eventually(lambda: bob.get("/workflows/sales.wait/instances/1/runs/1")["status"] == "STOPPED")
    assert bob.get("/workflows/sales.wait/instances/1/runs/1")["run_params"]["limit"]["value"] == 7
    eventually(lambda: bob.get("/workflows/sales.daily/instances/1/runs/2")["status"] == "FAILED")


def test_an_agent_restarts_the_runs_of_a_list_as_planned(bob):
    bob.push("sales.many", FAILING)
    for instance in (bob.start("sales.many"), bob.start("sales.many")):
        assert eventually(lambda: bob.wait(instance) == "FAILED")  # noqa: B023
    eventually(lambda: len(bob.get("/runs?status=failed&workflow=sales.many")["elements"]) == 2)
    bob.push("sales.many", {"step": FAILING["step"] | {"params": texts(script="true")}})
    runs = bob.get("/runs?workflow=sales.many")["elements"]
    request = {"runs": runs, "version": "active"}
    _, [(_, plan), (_, stop), *rejected] = session(
        bob,
        ("restart_runs", request | {"dry_run": True}),
        ("stop_runs", {"runs": runs, "dry_run": True}),
        ("restart_runs", {"runs": ["sales.many/1"]}),
        ("stop_runs", {"runs": runs[0]}),
        ("stop_runs", {"runs": [{"workflow_id": "sales.many"}]}),
        flags=["--allow-write"],
    )
    assert (json.loads(stop)["counts"]["skipped"], [failed for failed, _ in rejected]) == (
        2,
        [True] * 3,
    )
    by_filter = {"filter": {"workflow": "sales.many"}, "dry_run": True}
    _, [(_, filtered), *rejected] = session(
        bob,
        ("restart_runs", by_filter | {"version": "active"}),
        ("stop_runs", by_filter | {"runs": runs}),
        ("stop_runs", {}),
        ("stop_runs", {"filter": {}}),
        flags=["--allow-write"],
    )
    assert (json.loads(filtered)["items"], [failed for failed, _ in rejected]) == (
        json.loads(plan)["items"],
        [True] * 3,
    )
    planned = {"plan_id": json.loads(plan)["plan_id"]}
    _, [(_, conflict), (_, stored)] = session(
        bob,
        ("restart_runs", planned | {"runs": runs}),
        ("restart_runs", planned | request),
        flags=["--allow-write"],
    )
    assert "state_changed" in conflict
    action = {"bulk_action_id": json.loads(stored)["bulk_action_id"]}
    eventually(
        lambda: bob.get("/bulk-actions/{bulk_action_id}".format(**action))["status"] == "COMPLETED"
    )
    _, [(_, finished), (_, denial)] = session(
        bob, ("get_bulk_action", action), ("cancel_bulk_action", action)
    )
    assert (json.loads(finished)["counts"]["done"], "--allow-write" in denial) == (2, True)
    assert eventually(lambda: bob.wait(instance, run=2) == "SUCCEEDED")
    missing = {"workflow_id": "sales.nothing", "workflow_instance_id": 1, "workflow_run_id": 1}
    _, [(_, mixed)] = session(
        bob, ("stop_runs", {"runs": [*runs, missing], "dry_run": True}), flags=["--allow-write"]
    )
    assert [item["state"] for item in json.loads(mixed)["items"]] == [
        "failed",
        "skipped",
        "skipped",
    ]


def test_an_agent_gets_the_failed_items_of_all_pages_first(bob):
    bob.push("sales.paged", FAILING)
    instance = bob.start("sales.paged")
    assert eventually(lambda: bob.wait(instance) == "FAILED")
    runs = [
        {"workflow_id": "sales.paged", "workflow_instance_id": number + 1, "workflow_run_id": 1}
        for number in range(1001)
    ]
    _, [(_, stored)] = session(bob, ("stop_runs", {"runs": runs}), flags=["--allow-write"])
    number = json.loads(stored).get("result", json.loads(stored))["bulk_action_id"]
    eventually(lambda: bob.get(f"/bulk-actions/{number}")["status"] == "COMPLETED")
    _, [(_, text)] = session(bob, ("get_bulk_action", {"bulk_action_id": number}))
    action = json.loads(text)["result"]
    assert (action["item_count"], action["items"][0]["state"], "next_cursor" in action) == (
        1001,
        "failed",
        False,
    )


def test_an_agent_validates_the_files_of_its_project_and_no_others(bob, tmp_path):
    project = tmp_path / "project"
    project.mkdir()
    with_script = "tutti: 2\nworkflow:\n  id: sales.new\n  jobs: [job: {id: a, type: shell, script: {file: %s}}]\n"
    good = (
        "import sys, tutti\nsys.stdin.read()\nprint('noise')\n@tutti.step\ndef one() -> int:\n    return 1\n"
        "@tutti.workflow(id='sales.flow')\ndef flow():\n    one()\n"
    )
    files = {
        "-my flow.yaml": with_script % "load.sh",
        "load.sh": "true",
        "lost.yaml": with_script % "lost.sh",
        "good.py": good,
        "bad.py": "import tutti\nundefined_name\n",
        "../outside.yaml": with_script % "project/load.sh",
        "up.yaml": with_script % "../outside.yaml",
        "linked.yaml": with_script % "link.yaml",
        "packed.yaml": with_script % "load.sh" + "  bundle: ..\n",
    }
    for name, text in files.items():
        (project / name).write_text(text)
    (project / "link.yaml").symlink_to("../outside.yaml")
    expected = [
        ("-my flow.yaml", False, '"valid":true'),
        ("lost.yaml", False, '"line":4'),
        (f"{project}/good.py:flow", False, '"valid":true'),
        ("bad.py", False, "undefined_name"),
        ("load.sh", True, "must name a"),
        ("absent.yaml", True, "is not a file in"),
        ("../outside.yaml", True, "is not a file in"),
        ("link.yaml", True, "is not a file in"),
        *((path, True, "which is not in") for path in ("up.yaml", "linked.yaml", "packed.yaml")),
    ]
    _, results = session(
        bob,
        *(("validate_definition", {"path": path}) for path, *_ in expected),
        flags=["--allow-python"],
        directory=project,
    )
    for (path, fails, part), (failed, text) in zip(expected, results, strict=True):
        assert (failed, part in text) == (fails, True), f"{path}: {text}"


def test_an_agent_tries_its_fix_and_restarts_with_the_pushed_version(bob, tmp_path):
    bob.push("sales.fix", FAILING)
    instance = bob.start("sales.fix")
    assert eventually(lambda: bob.wait(instance) == "FAILED")
    (tmp_path / "fix.yaml").write_text(
        "tutti: 2\nworkflow:\n  id: sales.fix\n  params: {n: 1}\n  jobs:\n    - job: {id: load, type: shell, script: {file: load.sh}}\n"
    )
    (tmp_path / "load.sh").write_text('echo "{\\"rows\\": $n}" > "$TUTTI_OUTPUT"')
    tools, [(failed, text), rejected] = session(
        bob,
        ("start_trial", {"path": "fix.yaml", "params": {"n": 4711}}),
        ("start_trial", {"path": "fix.yaml", "params": {"n": "many"}}),
        flags=["--allow-trial"],
        directory=tmp_path,
    )
    assert (failed, rejected[0], "restart_run" in tools) == (False, True, False), text
    trial = {name: json.loads(text)[name] for name in ("workflow", "instance")}
    assert eventually(
        lambda: (
            bob.get("/workflows/{workflow}/instances/{instance}".format(**trial))["status"]
            == "SUCCEEDED"
        )
    )
    assert bob.get("/workflows/sales.fix/versions/latest")["metadata"]["workflow_version_id"] == 1

    bob.push("sales.fix", {"step": FAILING["step"] | {"params": texts(script="true")}})
    _, results = session(
        bob,
        ("get_outputs", trial),
        ("get_outputs", trial | {"step": "load"}),
        ("restart_run", {"workflow": "sales.fix", "instance": 1, "version": "latest"}),
        flags=["--allow-write"],
    )
    assert ["4711" in text for _, text in results[:2]] == [True, True], results
    assert eventually(lambda: bob.wait(instance, run=2) == "SUCCEEDED")


def test_a_malformed_message_gets_an_error_and_the_session_continues(node):
    lines = 'not json\n[]\n{"jsonrpc":"2.0","method":"notifications/initialized"}\r\n{"id":1,"method":"nothing"}\n{"id":"b","method":"ping"}'
    done = subprocess.run(
        [BIN / "tutti", "mcp", "--server", node.url],
        input=lines,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=True,
    )
    responses = [json.loads(line) for line in done.stdout.splitlines()]
    assert [(each["id"], each.get("error", {}).get("code")) for each in responses] == [
        (None, -32700),
        (None, -32600),
        (1, -32601),
        ("b", None),
    ]
