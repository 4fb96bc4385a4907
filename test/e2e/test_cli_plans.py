"""`--dry-run` and the preconditions of the CLI."""

import json
import re

import pytest
from harness import Node
from operations_harness import summary
from test_plans import start_mixed_run, statuses

ORDERS = """workflow:
  id: orders
  owner: ana
  params: {target: prod}
  jobs:
    - job: {id: extract, type: noop, transition: [load]}
    - job: {id: load, type: shell, script: "test $target = staging", retry: {errors: 0}}
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


def shown(node, *words):
    return node.tutti(*words, "--dry-run", "-o", "text").stdout


def plan_of(text):
    return re.search(r"--plan \S+", text)[0].split()


def test_each_action_prints_its_plan_and_changes_nothing(node):
    instance, before = start_mixed_run(node, "mixed")
    for words, line in [
        ("restart mixed 1 pay", r"pay +FATALLY_FAILED +RUN"),
        ("step retry mixed 1 flaky", r"flaky +USER_FAILED +RUN"),
        ("restart mixed 1 each --failed", r"runs 1 iteration \(2\), keeps 2 iterations \(1, 3\)"),
        ("restart mixed 1 each[i=2] -p i=3", r"In step each|work +FATALLY_FAILED +RUN"),
        ("step skip mixed 1 pay", r"pay +FATALLY_FAILED +SKIP"),
        ("stop mixed 1 wait", r"wait +RUNNING +STOP"),
        ("stop --kill mixed 1", r"wait +RUNNING +STOP"),
        ("stop mixed --all", "Stops mixed/1"),
    ]:
        assert re.search(line, shown(node, *words.split())), words
    assert statuses(node, instance) == before
    for option in ("--expected-run", "--expected-attempt", "--expected-version"):
        error = json.loads(
            node.tutti("step", "skip", "mixed", 1, "pay", option, 2, "-o", "json", code=4).stderr
        )["error"]
        assert error["reason"] == "state_changed"
    plan = json.loads(node.tutti("stop", "--kill", "mixed", 1, "--dry-run").stdout)
    node.tutti("stop", "--kill", "mixed", 1, "--plan", plan["plan_id"])
    summary(node, instance, status="FAILED")


def test_a_push_and_a_restart_apply_their_plans_once(node):
    file = node.file(ORDERS)
    creation = shown(node, "push", file)
    assert "Creates workflow [orders] with version 1 and activates it." in creation
    assert node.call("GET", "/workflows/orders/overview").status == 404
    node.tutti("push", file, *plan_of(creation))
    for words in (plan_of(creation), ["--expected-version", 0]):
        assert "pushed by user [ana]" in node.tutti("push", file, *words, code=4).stderr
    node.tutti("run", "orders", code=1)
    words = ("restart", "orders", 1, "-p", "target=staging")
    restart = shown(node, *words)
    assert 'target = "staging" (was "prod"), overridden' in restart
    node.tutti(*words, *plan_of(restart))
    summary(node, "/workflows/orders/instances/1", run=2, status="SUCCEEDED")
    assert "restarted by user [ana]" in node.tutti(*words, *plan_of(restart), code=4).stderr
    assert re.search(
        r"changed +param +target +value: prod -> test",
        shown(node, "push", node.file(ORDERS.replace("prod", "test"))),
    )


def test_the_dry_run_of_a_directory_stores_no_workflow_bundle_or_connection(node, tmp_path):
    (tmp_path / "code").mkdir()
    (tmp_path / "code/run.sh").write_text("true")
    (tmp_path / "a.yaml").write_text(
        "tutti: 2\nworkflow: {id: packed, owner: ana, jobs: [job: {id: a, type: shell, script: sh run.sh, bundle: {dir: code}}]}"
    )
    (tmp_path / "b.yaml").write_text("connection: {name: shop, url: 'sqlite:////tmp/shop.db'}")
    text = shown(node, "push", tmp_path)
    assert all(
        part in text
        for part in ("Creates workflow [packed]", "must be uploaded", "Stores a connection")
    )
    node.tutti("push", tmp_path / "b.yaml", "--dry-run", code=2)
    assert node.get("/connections")["elements"] == []
    single = shown(node, "push", tmp_path / "a.yaml")
    assert "must be uploaded" in single
    node.tutti("push", tmp_path / "a.yaml", *plan_of(single))
