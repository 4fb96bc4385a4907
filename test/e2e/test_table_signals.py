"""Tables as signals: permissions, warnings, withdrawals, reruns, and the edges of a large project."""

import json

import pytest
from harness import eventually
from login_harness import LoginNode
from partition_harness import DAY, push, send, start, wait_for_runs
from role_harness import User


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("tables"), "--shards", 4)
    User(started, "bo", "run connection:dwh")
    yield started
    started.stop()


def reporting_job(**data):
    output = json.dumps(
        {"params": {}, "artifacts": {"tutti_data": {"namespace": "db", **data}}},
        separators=(",", ":"),
    )
    return {"type": "shell", "retry": {"errors": 0}, "script": f"echo '{output}' > $TUTTI_OUTPUT"}


def written(name, **fields):
    return {"name": name, "table": f"dwh/{name}", **fields}


def test_a_withdrawal_makes_readers_stale_and_a_rerun_follows_the_table(node):
    def state(name):
        return (
            node.tutti(
                "signal",
                "partitions",
                name,
                "--from",
                "2026-01-05",
                "--to",
                "2026-01-05",
                "-o",
                "text",
            )
            .stdout.splitlines()[1]
            .split()[1]
        )

    push(
        node,
        "load",
        reporting_job(writes=[written("orders")], checks=[{"status": "failed"}]),
        params={"day": "20260105"},
    )
    push(
        node,
        "mart",
        reporting_job(writes=[written("mart")]) | {"wait_for": {"table:dwh/orders": DAY}},
        params={"day": "20260105"},
    )
    for name in ("mart", "load"):
        start(node, name, day="2026-01-05")
    wait_for_runs(node, "mart", 1)
    eventually(
        lambda: (state("table:dwh/orders"), state("table:dwh/mart")) == ("check_failed", "present")
    )
    send(node, "table:dwh/orders", day=20260104)
    request = {"signal": "table:dwh/orders", "params": {"day": 20260105}}
    viewer = User(node, "viewer", "view connection:dwh")
    assert viewer.get("/partitions?signal=table:dwh/orders")["partitions"]
    assert viewer.call("POST", "/partitions/actions/withdraw", request).status == 403
    for params, status in [
        ({}, 400),
        ({"day": 1.5}, 400),
        ({"day": None}, 400),
        ({"dya": 20260105}, 404),
    ]:
        assert (
            node.call("POST", "/partitions/actions/withdraw", request | {"params": params}).status
            == status
        )
    node.tutti("signal", "partitions", "table:dwh/Orders", "--withdraw", "-p", "day=20260105")
    assert (state("table:dwh/orders"), state("table:dwh/mart")) == ("withdrawn", "stale")
    start(node, "load")
    wait_for_runs(node, "load", 2)
    node.tutti("signal", "partitions", "workflow:load", "--run", "stale", "--yes")
    assert state("table:dwh/mart") == "present"


def test_a_table_of_another_connection_is_not_announced_and_its_reader_is_warned(node):
    push(
        node,
        "foreign",
        reporting_job(writes=[{"name": "pay", "table": "hr/pay"}, written("own")]),
        owner="bo",
    )
    start(node, "foreign")
    assert wait_for_runs(node, "foreign", 1) == ["SUCCEEDED"]
    assert "[table:hr/pay] is not announced" in json.dumps(
        node.get("/workflows/foreign/instances/1/runs/1/steps/s1/attempts/1")
    )
    assert node.get("/signals?name=table:dwh/own&first=1")["elements"]
    reader = push(node, "payroll", start_on={"table:hr/pay": DAY})
    assert "no run has written [table:hr/pay]" in reader.stderr


def test_a_write_in_an_environment_starts_only_the_readers_of_that_environment(node):
    node.ok("POST", "/projects", {"name": "sales"})
    node.tutti("env", "set", "sales@pr-1")
    node.tutti(
        "--env", "pr-1", "push", node.file("connection: {name: sales/db, url: 'sqlite:///./a.db'}")
    )
    node.tutti(
        "--env",
        "pr-1",
        "run",
        node.file("""workflow: {id: sales.load, jobs: [
        job: {id: a, sql: {connection: sales/db, query: create table t as select 1 as n}},
        job: {id: b, type: noop, wait_for: {'table:sales/db/t': {}}}]}"""),
    )
    assert not node.get("/signals?name=table:sales/db/t&first=1")["elements"]


def test_each_model_of_a_large_project_has_its_own_parents(node):
    count = 1200
    parents = {number: {number // 2, number - 1} if number else set() for number in range(count)}
    models = [
        written(f"m{number}", inputs=sorted(own), description=f"Model {number}")
        for number, own in parents.items()
    ]
    push(node, "models", reporting_job(writes=models))
    start(node, "models")
    wait_for_runs(node, "models", 1)
    entry = eventually(lambda: node.get(f"/catalog/entry?focus=dataset:db/m{count - 1}"))
    assert (entry["description"], {one["name"] for one in entry["inputs"]}) == (
        f"Model {count - 1}",
        {f"m{n}" for n in parents[count - 1]},
    )
    near = node.get("/lineage?focus=table:dwh/m10&hops=1")
    assert {one["name"] for one in near["nodes"]} == {
        "models",
        "m5",
        "m9",
        "m10",
        "m11",
        "m20",
        "m21",
    }
    expected = {
        (f"dataset:db/m{parent}", f"dataset:db/m{number}")
        for number, own in parents.items()
        for parent in own
    }
    edges = json.loads(
        node.tutti("signal", "lineage", "table:dwh/m0", "--all", "-o", "json").stdout
    )["edges"]
    assert {(edge["from"], edge["to"]) for edge in edges if edge["kind"] == "feeds"} == expected
    upstream = node.get(f"/lineage?focus=m0&cursor=D::dataset:db/m{count - 1}")["edges"]
    assert {(edge["from"], edge["to"]) for edge in upstream if edge["kind"] == "feeds"} == expected
