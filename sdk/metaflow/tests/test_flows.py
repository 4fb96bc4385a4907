"""Flows that are deployed and run with real Metaflow."""

import json
import os

import pytest
from harness import eventually
from metaflow import Deployer, Flow, Run, namespace
from metaflow.cards import get_cards
from metaflow.runner.deployer import DeployedFlow

namespace(None)


def deploy(flows, name):
    return Deployer(str(flows / name), cwd=str(flows), pylint=False).tutti().create()


def errors(node, triggered):
    return node.tutti(
        "run",
        "errors",
        triggered.deployer.name,
        triggered.name.rpartition("-")[2],
        "-o",
        "text",
        code=None,
    ).stdout


def finished(node, triggered, status="SUCCEEDED"):
    triggered.wait_for_completion(timeout=300)
    assert triggered.status == status, errors(node, triggered)
    return triggered.run


@pytest.fixture(scope="module")
def producer(flows):
    return deploy(flows, "producer.py")


def test_switches_and_loops_inside_branches_and_loops(node, flows):
    run = finished(node, deploy(flows, "shapes.py").trigger())
    assert run.data.labels == ["small 1", "large 3", "detour"]
    assert len(list(run["count"])) == 4


def test_parameters_and_decorators(node, flows, command, tmp_path):
    node.ok("PUT", "/secrets?name=db/password", {"value": "hunter22"})
    node.ok("PUT", "/secrets?name=db/login", {"value": '{"LOGIN": "analyst"}'})
    assert "does not reserve cpu" in command("decorated.py", "create", "--tag", "nightly").stderr
    command(
        "decorated.py",
        "trigger",
        "--learning-rate",
        "0.25",
        "--note",
        "",
        "--run-id-file",
        tmp_path / "id",
    )
    run_id = (tmp_path / "id").read_text()
    run = finished(node, DeployedFlow.get_triggered_run("Decorated", run_id, impl="tutti"))
    start = run["start"].task
    assert [
        start.data.owner,
        start.data.rate,
        start.data.grid,
        start.data.missing,
        start.data.note,
    ] == ["$HOME ${x}", 0.25, {"a": 1}, None, ""]
    assert start.data.source == (flows / "decorated.py").read_text()
    assert start.data.seen == ["$prod", 8, 7, True]
    assert start.stdout == "hello from start\n"
    assert run.data.problems == ["FailureHandledByCatch", "TimeoutException"]
    assert "nightly" in run.tags
    assert "<html" in get_cards(start)[0].get()
    assert [
        file["name"] for file in node.get("/workflows/Decorated/instances/1/runs/1/files")["files"]
    ] == ["card-1-blank.html"]
    [trigger] = node.get("/workflows/Decorated/versions/active")["workflow"]["time_triggers"]
    assert (trigger["cron"], trigger["timezone"], trigger["catchup"]) == (
        "0 0 3 29 2 ? *",
        "Europe/Berlin",
        "latest",
    )
    assert command("decorated.py", "list-runs", "--succeeded").stdout == f"{run_id} SUCCEEDED\n"


def test_a_project_branch_and_a_config_reach_the_tasks(node, flows):
    config = [("cfg_default_value", {"a": {"project_name": "shop", "b": "7"}})]
    deployed = (
        Deployer(
            str(flows / "config/config_simple.py"),
            pylint=False,
            branch="trial",
            config_value=config,
        )
        .tutti()
        .create()
    )
    run = finished(node, deployed.trigger())
    assert (deployed.name, run.data.config_val_2) == ("shop.test.trial.Configured", "7")
    assert "project_branch:test.trial" in run.tags


def test_each_task_has_its_own_files(node, flows, producer, tmp_path):
    triggered = producer.trigger(directory=str(tmp_path))
    assert sorted(task.data.read_back for task in finished(node, triggered)["work"]) == [
        ["a"] * 3,
        ["b"] * 3,
    ]
    assert node.tutti("logs", "Producer", triggered.name.rpartition("-")[2], "join").stderr == ""
    packages = [
        node.folder / folder
        for folder, folders, files in os.walk(node.folder)
        if ".mf_code" in folders + files
    ]
    shared = {
        path.name: path.read_text()
        for package in packages
        for path in package.glob("lib/*")
        if path.is_file()
    }
    assert shared == {"__init__.py": (flows / "lib/__init__.py").read_text()}


def test_restarts_never_list_a_task_twice(node, producer, command, tmp_path):
    (tmp_path / "broken-b").touch()
    triggered = producer.trigger(directory=str(tmp_path))
    finished(node, triggered, "FAILED")
    assert "ValueError: cannot process b" in errors(node, triggered)
    (tmp_path / "broken-b").unlink()
    command("producer.py", "resume", triggered.name)
    eventually(lambda: triggered.status == "SUCCEEDED", 120)
    assert triggered.run.data.done == ["a", "b"]
    assert sorted((tmp_path / "calls").read_text().split()) == ["a", "b", "b"]
    assert (triggered.run.id, sorted(task.data.item for task in triggered.run["work"])) == (
        triggered.name,
        ["a", "b"],
    )
    node.tutti(
        "restart",
        "Producer",
        triggered.name.rpartition("-")[2],
        "start_foreach",
        "--where",
        "mf_index_1=0",
        "--from-beginning",
    )
    run = finished(node, triggered)
    assert (run.id, run.data.done, run["start"].task.data.items) == (
        f"{triggered.name}-r3",
        ["a", "b"],
        ["a", "b"],
    )
    assert {task.data.item: task.origin_pathspec is None for task in run["work"]} == {
        "a": True,
        "b": False,
    }
    assert len(list(run["work"])) == len(list(Run(f"Producer/{triggered.name}")["work"])) == 2
    assert sorted((tmp_path / "calls").read_text().split()) == ["a", "a", "b", "b"]
    assert (tmp_path / "hooks").read_text().splitlines() == [
        f"{triggered.name} False",
        f"{triggered.name} True",
        f"{run.id} True",
    ]
    assert command("producer.py", "status", run.id).stdout == "SUCCEEDED\n"


def test_retry_limits_all_kinds_of_failure_and_logs_outlive_a_crash(node, flows, tmp_path):
    def calls():
        return {path.name: len(path.read_text()) for path in tmp_path.iterdir()}

    def statuses():
        return {
            step["step_id"]: step["status"]
            for step in node.get("/workflows/Failures/instances/1/runs/1/progress")["steps"]
        }

    triggered = deploy(flows, "failures.py").trigger(directory=str(tmp_path))
    failed = ["once", "mixed", "errors", "crashes"]
    eventually(
        lambda: (
            [statuses().get(name) for name in (*failed, "recovers")]
            == ["FATALLY_FAILED"] * 4 + ["SUCCEEDED"]
        ),
        120,
    )
    assert calls() == {"once": 1, "mixed": 2, "errors": 2, "recovers": 2, "crashes": 1}
    assert "killed by signal 11" in errors(node, triggered)
    crashed = triggered.run["crashes"].task
    assert (crashed.stdout, crashed.stderr) == ("from a subprocess\n", "last words\n")
    eventually(
        lambda: (
            "waits" in triggered.run
            and [task.stdout for task in triggered.run["waits"]] == ["waiting\n"]
        )
    )
    for name in failed:
        node.tutti("restart", "Failures", 1, name)
    (tmp_path / "continue").touch()
    run = finished(node, triggered)
    assert [[task.current_attempt for task in run[name]] for name in failed] == [[1], [2], [2], [1]]


def test_a_published_event_starts_a_flow_whose_end_starts_another(node, flows, producer, tmp_path):
    deploy(flows, "consumer.py")
    event_id = finished(
        node, deploy(flows, "publisher.py").trigger(directory=str(tmp_path))
    ).data.event_id
    sent = node.get("/signals/orders.ready/instances/latest")["params"]
    assert (sent["rows"], sent["sizes"]) == ("5", "[0.5, true]")
    eventually(
        lambda: node.get("/workflows/Consumer/instances/1/runs/1/status")["status"] == "SUCCEEDED",
        120,
    )
    consumer = Flow("Consumer").latest_run
    assert consumer.data.upstream == ["a", "b"]
    assert Run(consumer.trigger.run.pathspec).trigger.event[:2] == ("orders.ready", event_id)
    assert (consumer.trigger.run.data.note, consumer.trigger.run.data.unsent) == ("", "kept")


def test_terminate_and_delete(node, flows, command, tmp_path):
    (tmp_path / "wait").touch()
    deployed = (
        Deployer(str(flows / "producer.py"), cwd=str(flows), pylint=False)
        .tutti(name="stoppable")
        .create()
    )
    recovered = DeployedFlow.from_deployment("stoppable", impl="tutti")
    assert recovered.production_token == deployed.production_token
    triggered = recovered.trigger(directory=str(tmp_path))
    eventually((tmp_path / "calls").exists, 120)
    assert triggered.is_running
    triggered.terminate()
    finished(node, triggered, "ABORTED")
    eventually(
        lambda: (
            "stoppable"
            in [flow.name for flow in DeployedFlow.list_deployed_flows("Producer", impl="tutti")]
        )
    )
    eventually(lambda: node.get("/runs?workflow=stoppable&status=stopped")["elements"])
    assert deployed.delete()
    assert (
        "not deployed"
        in command("producer.py", "--name", "stoppable", "status", triggered.name, code=1).stderr
    )


def test_an_unsupported_feature_is_rejected_by_name(node, command):
    assert "num_parallel, which is not supported" in command("gang.py", "create", code=1).stderr
    assert node.call("GET", "/workflows/Gang/versions/latest").status == 404


def test_only_json_prints_a_valid_definition(node, command, tmp_path):
    definition = json.loads(command("dag/nested_foreach_flow.py", "create", "--only-json").stdout)
    assert (
        definition["workflow"]["instance_step_concurrency"],
        definition["properties"]["run_strategy"]["rule"],
    ) == (100, "PARALLEL")
    definition["properties"]["owner"] = "ana"
    node.tutti("validate", node.file(json.dumps(definition), "flow.json"))
    assert node.call("GET", "/workflows/Nested/versions/latest").status == 404
