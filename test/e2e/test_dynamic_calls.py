"""The routes for the calls of dynamic workflows, without the SDK."""

import os
import signal
import subprocess

import pytest
from checkpoint_harness import SECOND_TRY
from driver_harness import Driver, call_of, shell_call, typed
from harness import BIN, eventually
from login_harness import LoginNode
from role_harness import User, definition
from secret_harness import set_secret


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off")
    yield started
    started.stop()


def subworkflow_call(key, workflow):
    params = typed({"subworkflow_id": workflow, "subworkflow_version": "default"})["value"]
    return {"key": key, "definition": {"subworkflow": {"id": key, "params": params}}}


def test_commands_show_calls_as_steps_of_the_run(node):
    driver = Driver(node).start("shown")
    hook = shell_call("tidy", "true", hook_for="fit", runs_on="FAILURE")["definition"]
    load, fit, clock = driver.run(
        shell_call("load", """echo loaded; echo '{"rows": 5}' > "$TUTTI_OUTPUT" """),
        shell_call("fit", "echo diverged >&2; exit 3") | {"hooks": [hook]},
        {"key": "clock", "value": [1.5, None]},
    )
    assert (load["outputs"], fit["failure"]["reason"], clock["value"]) == (
        {"rows": 5},
        "exit_code",
        [1.5, None],
    )
    assert (
        node.get(f"/workflows/{fit['workflow_id']}/instances/1/steps/tidy")["runtime_state"][
            "status"
        ]
        == "SUCCEEDED"
    )
    driver.submit(call_of("wait", signal_dependencies=[{"name": "never"}])).require_success()

    def text(*words):
        return node.tutti(*words, "-o", "text").stdout

    eventually(lambda: "step wait#4" in text("why", "shown"))
    assert "step fit#2" in text("why", "shown/1/main")
    assert "Calls of main: 1 failed, 1 running, 1 succeeded" in text("get", "shown")
    assert "FATALLY_FAILED" in text("get", "shown/1/fit#2")
    assert text("logs", "shown", 1, "load#1") == "loaded\n"
    assert sorted(text("logs", "shown").splitlines()) == ["[fit#2] diverged", "[load#1] loaded"]
    text("stop", "shown/1/wait#4")
    assert driver.run(call_of("wait"))[0]["status"] == "STOPPED"
    assert driver.finish() == "SUCCEEDED"
    assert "calls      2 failed, 1 succeeded" in text("run", "watch", "shown", 1)
    driver.rejection(call_of("late"), status=409)


def test_watch_reports_a_call_that_waits_for_its_retry(node):
    driver = Driver(node).start("watched")
    driver.run(shell_call("handled", "exit 1"))
    driver.submit(
        shell_call("flaky", "exit 3", retry_policy={"error_retry_limit": 1})
    ).require_success()
    with (output := node.folder / "watched").open("w") as file:
        watch = subprocess.Popen(
            [BIN / "tutti", "run", "watch", "watched", "1"],
            stdout=file,
            stderr=file,
            env=os.environ | {"TUTTI_SERVER": node.url},
        )
    try:
        eventually(lambda: "exit code 3; 1 retry left" in output.read_text())
    finally:
        driver.finish()
        watch.wait()
    assert "call flaky#2: " in output.read_text()
    while_running, _, summary = output.read_text().partition("watched/1 after ")
    assert "exit code 1" not in while_running
    assert "exit code 1 (not fatal)" in summary


def test_an_invalid_call_is_rejected_with_its_whole_batch(node):
    driver = Driver(node).start("checked")
    loop = {
        "foreach": {
            "id": "each",
            "steps": [driver.step],
            "params": {"loop_params": typed({"x": ["a"]})},
        }
    }
    for call, cause in [
        (call_of("a b"), "id"),
        (call_of("a", timeout=-1), "timeout"),
        (call_of("a", "Python", {"python": {"function": "f"}}), "MODULE"),
        (call_of("a", "Approval"), "cannot be an approval"),
        (call_of("a", depends_on_past=True), "depends_on_past"),
        (call_of("a", runs_on="EXIT"), "only hooks"),
        (call_of("a") | {"value": 1}, "excludes"),
        (call_of("a") | {"retry": 1}, "unknown field"),
        (
            call_of("a", "Shell", {"script": "true", "bundle": "blob:sha256:" + "0" * 64}),
            "not part of",
        ),
        ({"key": "a", "definition": driver.step}, "dynamic step"),
        ({"key": "a", "definition": loop}, "loop"),
        ({"key": "a", "definition": None}, "call [a]"),
        ({"key": "", "value": 1}, "key"),
        ({"key": "a", "value": "x" * 70000}, "64 KiB"),
        (7, "object"),
    ]:
        assert cause in driver.rejection(call_of("valid"), call)
    assert node.get(f"{driver.path}/calls")["calls"] == []
    assert driver.finish() == "SUCCEEDED"
    for step in (loop, Driver(node, uses=["db"]).step, Driver(node, dynamic="${x}").step):
        response = node.call("POST", "/workflows", definition("checked", step))
        assert (response.status, b"python." in response.body) == (400, True)


def test_calls_survive_a_crash_and_expire_with_their_instance(start_node):
    node = start_node("--shards", 3)
    driver = Driver(node).start("brief", retention={"max_runs": 1, "min_runs": 1})
    calls = [call_of(f"k{number}") for number in range(150)]
    driver.submit(*calls).require_success()
    node.stop(signal.SIGKILL)
    node = driver.node = start_node(*node.options, folder=node.folder)
    done = driver.run(*calls)
    assert (
        sorted(entry["seq"] for entry in done)
        == [entry["number"] for entry in done]
        == list(range(1, 151))
    )
    assert driver.finish() == "SUCCEEDED"
    assert driver.start("brief").finish() == "SUCCEEDED"
    eventually(
        lambda: (
            node.call(
                "GET", f"/workflows/{done[0]['workflow_id']}/instances/1/runs/1/steps/k0/outputs"
            ).status
            == 404
        )
    )


def test_a_call_that_a_restart_repeats_gets_its_checkpoint(node):
    driver = Driver(node).start("resumed")
    call = shell_call("train", SECOND_TRY)
    assert driver.run(call)[0]["status"] == "FATALLY_FAILED"
    node.tutti("stop", "resumed", 1)
    assert driver.finish() == "STOPPED"
    node.tutti("restart", "resumed", 1)
    assert [entry["status"] for entry in driver.attach().run(call, call | {"key": "other"})] == [
        "SUCCEEDED",
        "FATALLY_FAILED",
    ]
    driver.finish()


def test_the_plan_of_a_restart_lists_the_calls(node):
    driver = Driver(node).start("listed", {"day": {"type": "LONG", "value": 1}})
    driver.run(
        call_of("extract"),
        call_of("stage"),
        shell_call("probe", "false"),
        shell_call("load", "false"),
        call_of("old"),
    )
    driver.submit(
        {
            "key": "restart/1",
            "value": {
                "repeated": [[2, 2], [9, 1], "x"],
                "handled": [[3, 3]],
                "superseded": [[5, 5]],
            },
        }
    ).require_success()
    node.tutti("stop", "listed", 1)
    assert driver.finish() == "STOPPED"

    def effects(*options):
        lines = node.tutti(
            "restart", "listed", 1, "--dry-run", "-o", "text", *options
        ).stdout.splitlines()
        assert any("repeats calls that have succeeded" in line for line in lines)
        return {words[0]: words[2] for words in map(str.split, lines) if words and "#" in words[0]}

    assert effects() == {"extract#1": "KEEP", "stage#2": "RUN", "probe#3": "KEEP", "load#4": "RUN"}
    assert set(effects("-p", "day=2").values()) == {"RUN"}
    assert "All calls run again" in node.tutti("restart", "listed", 1, "-p", "day=2").stderr
    driver.attach().finish()


def test_a_driver_learns_that_its_calls_need_its_slot(start_node):
    node = start_node("--shards", 1, "--process-slots", 1)
    driver = Driver(node).start("tight")
    driver.submit(shell_call("load", "sleep 60")).require_success()
    assert node.get(f"{driver.path}/completions?wait_ms=50")["blocked"]
    assert driver.finish() == "FAILED"


def test_an_approval_in_a_subworkflow_decides_its_call(node):
    node.push("workflow: {id: gated, owner: ana, jobs: [job: {id: ask, approval: {prompt: Ship}}]}")
    driver = Driver(node).start("asking")
    for number, words, status in (
        (1, ("step", "approve", "gated", 1, "ask"), "SUCCEEDED"),
        (2, ("step", "skip", "asking/1/ship2#2"), "FATALLY_FAILED"),
    ):
        call = subworkflow_call(f"ship{number}", "gated")
        driver.submit(call).require_success()
        eventually(lambda: node.get("/approvals")["elements"])
        node.tutti(*words)
        (done,) = driver.run(call)
        assert (done["status"], done["child"]["instance_id"]) == (status, number)
    driver.finish()


def test_calls_stay_in_their_trial_or_environment(node):
    announce = call_of("send", signal_outputs=[{"name": "shop.ready"}])
    driver = Driver(node)
    trial = node.ok("POST", "/trials", definition("tried", driver.step))["workflow_definition"][
        "workflow"
    ]["id"]
    assert driver.start_pushed(trial).run(announce)[0]["status"] == driver.finish() == "SUCCEEDED"
    node.ok("POST", "/projects", {"name": "shop"})
    node.ok("PUT", "/environments/shop@pr-1", {})
    node.ok("POST", "/workflows", definition("env--shop--pr-1.shop.flow", driver.step))
    assert (
        driver.start_pushed("env--shop--pr-1.shop.flow").run(announce)[0]["status"]
        == driver.finish()
        == "SUCCEEDED"
    )
    assert [
        len(node.get(f"/signals?name={prefix}shop.ready&first=5")["elements"])
        for prefix in ("", "env--shop--pr-1.")
    ] == [0, 1]


def test_calls_have_only_the_declared_permissions(secured):
    for name in ("declared", "other"):
        set_secret(secured, name, "value-of-" + name)
    owner = User(secured, "olga", "edit namespace:ml.", "run secret:declared", "run secret:other")
    driver = Driver(secured, uses=["secret:declared"])
    owner.push("ml.train", driver.step)
    User(secured, "ed", "edit namespace:ml.").lacks(
        "run on secret:declared", "POST", "/workflows", definition("ml.train", driver.step)
    )
    owner.start("ml.train")
    driver.attach()
    assert (
        driver.run(
            shell_call(
                "read", 'test "$KEY" = value-of-declared', secrets={"KEY": {"secret": "declared"}}
            )
        )[0]["status"]
        == "SUCCEEDED"
    )
    assert "does not declare [secret:other]" in driver.rejection(
        shell_call("a", "true", secrets={"KEY": {"secret": "other"}}), status=403
    )
    assert "run on signal:sales" in driver.rejection(
        call_of("a", signal_outputs=[{"name": "sales"}]), status=403
    )
    driver.headers = owner.headers
    assert "only step [main]" in driver.rejection(call_of("a"), status=403)
    assert driver.finish() == "SUCCEEDED"


def test_a_value_from_the_role_run_stays_data(secured):
    driver = Driver(secured)
    secured.ok(
        "POST", "/workflows", definition("regional", driver.step, params={"region": typed("eu")})
    )
    User(secured, "rita", "run workflow:regional").start("regional", region="date")
    params = {"script": 'test -n "$$place"', "place": "date", "cost": "date costs $$5"}
    as_data = call_of("data", "Shell", params)
    derived = call_of("derived", "Shell", {"script": "$x", "dir": "/bin", "x": "${dir}/date"})
    data, *code = driver.attach().run(
        as_data, shell_call("word", "date"), shell_call("path", "/bin/date -u"), derived
    )
    assert data["status"] == "SUCCEEDED", data
    stored = secured.get(f"/workflows/{data['workflow_id']}/instances/1/steps/data")["params"]
    assert stored["cost"]["evaluated_result"] == "date costs $5"
    for call in code:
        assert "only the role run" in call["failure"]["message"], call
    driver.finish()
