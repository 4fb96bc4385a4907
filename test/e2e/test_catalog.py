"""The data catalog, the users of credentials, and what graphs show of steps."""

import json

import pytest
from driver_harness import Driver, shell_call
from harness import eventually
from login_harness import LoginNode
from partition_harness import push, start, wait_for_runs
from role_harness import User
from yaml_format import default_format


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("catalog"), "--shards", 4)
    yield started
    started.stop()


def table(name, namespace="db"):
    return {"namespace": namespace, "name": name}


def reports(code=0, **data):
    output = json.dumps({"params": {}, "artifacts": {"tutti_data": data}})
    return {
        "type": "shell",
        "retry": {"errors": 0},
        "script": f"cat > $TUTTI_OUTPUT <<END\n{output}\nEND\nexit {code}",
    }


def run(node, name, *jobs):
    push(node, name, *jobs)
    wait_for_runs(node, name, start(node, name)["workflow_instance_id"])


def entry(client, focus):
    return eventually(lambda: client.get(f"/catalog/entry?focus={focus}"))


def listed(client, query):
    ids, page = [], {"has_next_page": True, "end_cursor": ""}
    while page["has_next_page"]:
        response = client.get(f"/catalog?first=1&cursor={page['end_cursor']}&{query}")
        ids, page = ids + [element["id"] for element in response["elements"]], response["page_info"]
    return ids


def test_a_table_has_the_freshness_of_the_signal_after_its_step(node):
    run(
        node,
        "load",
        reports(writes=[table("t.Orders")]) | {"transition": ["s2"]},
        {"announce": {"t/orders": {"day": "20250101"}}},
        reports(writes=[table("t.orders"), table("t.orders", "other")], reads=[table("t.raw")]),
    )
    assert (
        eventually(lambda: node.get("/catalog/entry?focus=dataset:other/orders"))["name"]
        == "t.orders"
    )
    for name in ("t/orders", "t/unused"):
        node.ok(
            "POST",
            "/signal-declarations",
            {"signal": {"name": name, "partitions": {"day": "daily"}, "freshness": "1h"}},
        )
    assert entry(node, "dataset:db/t.Orders")["late"]["signal"] == "t/orders"
    assert [other["id"] for other in entry(node, "signal:t/orders")["related"]] == [
        "dataset:db/t.Orders"
    ]
    assert entry(node, "dataset:db/t.raw")["consumers"][0]["step_ids"] == ["s3"]
    assert sorted(listed(node, "kind=dataset&q=T.")) == [
        f"dataset:{name}" for name in ("db/t.Orders", "db/t.orders", "db/t.raw", "other/t.orders")
    ]
    assert listed(node, "kind=dataset&q=t.&problems=true") == ["dataset:db/t.Orders"]
    assert listed(node, "kind=signal&q=t/") == ["signal:t/orders", "signal:t/unused"]

    outsider = User(node, "outsider")
    assert listed(outsider, "kind=dataset") == listed(outsider, "kind=signal") == []
    for path in (
        "/catalog/entry?focus=dataset:db/t.Orders",
        "/catalog/entry?focus=signal:t/orders",
        "/partitions/grid?signal=t/orders",
    ):
        assert outsider.call("GET", path).status == 404
    assert "t/orders" not in json.dumps(
        entry(User(node, "loader", "view workflow:load"), "dataset:db/t.Orders")
    )
    assert "load" not in json.dumps(
        entry(User(node, "listener", "view signal:t/orders"), "signal:t/orders")
    )


def test_a_check_keeps_its_result_until_it_runs_again(node):
    def statuses_after(code, status):
        checks = [
            {"name": "unique", "status": status, "datasets": [table("a")]},
            7,
            {"status": "passed", "datasets": [table("c")]},
        ]
        run(
            node,
            "checked",
            reports(code, writes=[table("a"), table("b")], checks=checks if status else None),
        )
        return [entry(node, f"dataset:db/{name}")["status"] for name in "ab"]

    assert statuses_after(0, "warned") == ["check_warned", "ok"]
    assert (
        statuses_after(1, "failed")
        == statuses_after(1, None)
        == ["check_failed", "producer_failed"]
    )
    assert statuses_after(0, None) == ["ok", "ok"]


def test_checks_in_loops_belong_to_the_table_of_their_iteration(node):
    job = {
        "id": "load",
        **reports(writes=[table("loop.${outcome}")], checks=[{"status": "${outcome}"}]),
    }
    inner = {
        "id": "inner",
        "loop_params": {"outcome": ["failed", "passed"]},
        "jobs": [{"job": job}],
    }
    outer = {"id": "outer", "loop_params": {"n": [1, 2]}, "jobs": [{"foreach": inner}]}
    node.run(
        "workflow: " + json.dumps({"id": "loops", "owner": "ana", "jobs": [{"foreach": outer}]})
    )
    for outcome in ("failed", "passed"):
        assert [
            check["status"] for check in entry(node, f"dataset:db/loop.{outcome}")["checks"]
        ] == [outcome] * 2


def test_each_table_that_a_param_selects_keeps_its_checks(node):
    def load(name, outcome, code="0"):
        wait_for_runs(
            node,
            "generic",
            start(node, "generic", target=name, outcome=outcome, code=code)["workflow_instance_id"],
        )

    def statuses():
        return [
            [check["status"] for check in entry(node, f"dataset:db/param.{name}")["checks"]]
            for name in "abc"
        ]

    run(node, "reader", reports(reads=[table("param.a"), table("param.b")]))
    job = reports("${code}", writes=[table("param.${target}")], checks=[{"status": "${outcome}"}])
    push(node, "generic", job, params={"target": "", "outcome": "", "code": ""})
    for arguments in [("a", "failed"), ("b", "passed"), ("b", "failed", "1")] + [
        ("c", "passed")
    ] * 5:
        load(*arguments)
    assert statuses() == [["failed"], ["failed"], ["passed"]]
    push(node, "generic", job, params={"target": "", "outcome": "", "code": "0"})
    load("a", "passed")
    assert statuses() == [["passed"], ["failed"], ["passed"]]
    run(node, "generic", reports(writes=[table("param.renamed")]))
    assert node.call("GET", "/catalog/entry?focus=dataset:db/param.c").status == 404


def test_checks_in_dynamic_calls_belong_to_the_table_of_their_call(start_node):
    node, outcomes = start_node(), ("failed", "passed")
    driver = Driver(node).start("calls")
    for outcome in outcomes:
        job = reports(writes=[table(outcome)], checks=[{"status": outcome}])
        driver.run(shell_call(outcome, job["script"]))
    assert driver.finish() == "SUCCEEDED"
    assert [entry(node, f"dataset:db/{outcome}")["status"] for outcome in outcomes] == [
        "check_failed",
        "ok",
    ]


@pytest.mark.parametrize("cover", ["queue", "partial", "many"])
def test_a_failed_check_is_not_hidden(node, cover):
    others = [{"name": "other", "status": "passed"}]
    run(
        node,
        cover,
        reports(
            writes=[table(cover)],
            checks=others * (200 if cover == "many" else 1)
            + [{"name": "unique", "status": "failed"}],
        ),
    )
    if cover == "partial":
        run(node, cover, reports(1, checks=others))
    if cover == "queue":
        run(node, cover, reports(1))
        node.tutti("workflow", "pause", cover)
        for _ in range(6):
            start(node, cover)
    found = entry(node, f"dataset:db/{cover}")
    assert (found["status"], found["incomplete"]) == ("check_failed", cover == "many")
    assert found["producers"][0]["last_run"]["status"] == (
        "SUCCEEDED" if cover == "many" else "FAILED"
    )


def test_a_connection_is_used_by_the_workflows_that_inherit_it(node):
    def push_template(connection):
        ends = {"from": {"internal_mode": "REQUIRED"}, "to": {"value": connection}}
        copy = {
            end: {
                "type": "MAP",
                "value": {
                    "connection": {"type": "STRING", **own},
                    "table": {"type": "STRING", "value": "t"},
                },
            }
            for end, own in ends.items()
        }
        node.ok(
            "POST",
            "/job-templates",
            {
                "owner": "ana",
                "status": "stable",
                "support": "ana",
                "definition": {
                    "job_type": "mirror",
                    "step_type": "Copy",
                    "params": {"copy": {"type": "MAP", "value": copy}},
                },
            },
        )

    def users():
        return [
            [user["name"] for user in one["used_by"]["users"]]
            for one in node.get("/connections?prefix=dwh&used_by=true")["elements"]
        ]

    for name in ("dwh1", "dwh2", "shop"):
        node.ok("POST", "/connections", {"connection": {"name": name, "url": "sqlite:///a.db"}})
    push_template("dwh1")
    push(
        node,
        "inherits",
        {"type": "mirror", "copy": {"mode": "append", "from": {"connection": "shop"}}},
    )
    push(
        node,
        "overrides",
        {
            "type": "mirror",
            "copy": {
                "mode": "append",
                "from": {"connection": "shop"},
                "to": {"connection": "shop"},
            },
        },
    )
    assert users() == [["inherits"], []]
    push_template("dwh2")
    assert users() == [[], ["inherits"]]


def test_progress_has_row_counts_and_a_definition_keeps_generated(node):
    run(node, "counted", reports(row_count=0), reports(row_count="many"))
    assert [
        step.get("row_count")
        for step in node.get("/workflows/counted/instances/1/runs/1/progress")["steps"]
    ] == [0, None]
    for is_field in (True, False):
        with default_format(is_strict=is_field):
            node.push(
                "workflow: {id: marked, owner: ana, jobs: [job: {id: a, type: noop, generated: true}]}"
            )
        step = node.get("/workflows/marked/versions/latest")["workflow"]["steps"][0]["step"]
        assert ("generated" in step, "generated" in step.get("params", {})) == (
            is_field,
            not is_field,
        )


def test_the_users_of_credentials_follow_the_definitions(node):
    def users(path, client=node):
        found = client.get(f"{path}&used_by=true")["elements"][0]["used_by"]
        return [f"{user['kind']} {user['name']}" for user in found["users"]] + ["more"] * found[
            "incomplete"
        ]

    def uses(secret):
        return {
            "type": "shell",
            "script": "exit 0",
            "secrets": {"KEY": {"secret": secret, "as": "file"}},
        }

    node.ok("PUT", "/secrets?name=crm/key", {"value": "a long value"})
    node.ok(
        "POST",
        "/connections",
        {
            "connection": {
                "name": "crm",
                "url": "sqlite:///crm.db",
                "options": {"password": {"secret": "crm/key"}},
            }
        },
    )
    node.ok(
        "POST",
        "/sources",
        {"source": {"signal": "hook", "webhook": {"secret": "crm/key", "verify": "bearer"}}},
    )
    push(node, "direct", uses("crm/key"))
    push(node, "wildcard", uses("crm/*"))
    push(node, "unrelated", uses("crm/KEY"), uses("crm"))
    push(node, "query", {"type": "Sql", "sql": {"connection": "crm", "query": "SELECT 1"}})
    secret = "/secrets?prefix=crm/key"
    assert users(secret) == [
        "connection crm",
        "source hook",
        "workflow direct",
        "workflow wildcard",
    ]
    assert users("/connections?prefix=crm") == ["workflow query"]
    assert users(secret, User(node, "bob", "view secret:crm/key", "view workflow:direct")) == [
        "workflow direct",
        "more",
    ]
    push(node, "direct")
    node.ok("DELETE", "/workflows/wildcard")
    assert users(secret) == ["connection crm", "source hook"]
