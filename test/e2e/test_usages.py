"""The index of uses, as two teams see it."""

import json
import types

import pytest
from driver_harness import Driver, call_of
from harness import eventually
from login_harness import LoginNode
from manifest_harness import Project, flow
from role_harness import User, grant

PURGE = "{status: stable, support: us, definition: {job_type: sales.purge, step_type: Shell, params: {script: {type: STRING, value: x}}}}"
SHARED = {
    "template": "sales.purge",
    "workflow": "sales.load",
    "signal": "sales/orders",
    "connection": "sales/db",
    "secret": "sales/key",
}
PRIVATE_STEPS = """job: {id: private_a, type: noop, wait_for: {sales/orders: {day: 1}}},
    job: {id: private_b, type: sales.purge, secrets: {KEY: {secret: sales/key}}, wait_for: {sales/orders: {day: 2}}},
    job: {id: private_c, type: Sql, sql: {connection: sales/db, query: x}}"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 4)
    yield started
    started.stop()


@pytest.fixture(scope="module")
def teams(node):
    """`fin.report` uses one object of each kind from the project `sales`."""
    Project(node, "sales").deploy(
        {
            "purge.yaml": PURGE,
            "db.yaml": "connection: {name: sales/db, url: 'sqlite:///a.db'}",
            "load.yaml": flow(
                "load", job="job: {id: a, type: noop, announce: {sales/orders: {day: 1}}}"
            ),
        }
    )
    node.ok("PUT", "/secrets?name=sales/key", {"value": "a long value"})
    node.tutti("project", "create", "fin")
    for kind in ("workflow", "signal", "connection", "secret"):
        grant(node, "project:fin", f"run {kind}:{SHARED[kind]}")
    keys = "tags: [private]\n  on_failure: [job: {id: private_hook, type: fin.reload}]"
    reload = "tutti: 2\ntemplate: {id: fin.reload, jobs: [subworkflow: {id: again, workflow_id: sales.load}]}"
    Project(node, "fin").deploy(
        {"reload.yaml": reload, "report.yaml": flow("report", keys, PRIVATE_STEPS)}
    )
    return types.SimpleNamespace(
        sales=User(node, "sam", "edit project:sales"),
        fin=User(node, "fay", "edit project:fin"),
        viewer=User(node, "vic", "view project:sales"),
        stranger=User(node, "sue"),
    )


def strict(name, jobs, keys=""):
    return f"tutti: 2\nworkflow: {{id: {name}, {keys} jobs: [{jobs}]}}"


def text(user, *words):
    return user.node.tutti(*words, "-o", "text", token=user.token).stdout


def links(lineage):
    return {(edge["from"], edge["kind"], edge["to"]) for edge in lineage["edges"]}


@pytest.mark.parametrize("kind", SHARED)
def test_an_owner_learns_whose_workflows_depend_on_an_object_and_no_more(teams, kind):
    path = f"/usages?kind={kind}&name={SHARED[kind]}"
    assert teams.sales.get(path)["elements"][0] == {
        "workflow_id": "fin.report",
        "owner": "project:fin",
        "restricted": True,
        "uses": [],
    }
    assert not teams.sales.get(f"{path}&tag=private")["elements"]
    assert "project:fin" in text(teams.sales, kind, "usages", SHARED[kind])
    assert "private_" in text(teams.fin, kind, "usages", SHARED[kind])
    for user, count in ((teams.viewer, 1), (teams.stranger, int(kind == "template"))):
        page = user.get(path)
        assert (page.get("restricted_count", 0), "fin" in json.dumps(page)) == (count, False)
        assert page.get("visible_only", False) == (count == 0)


def test_lineage_crosses_teams_and_names_the_unblocked_steps(node, teams):
    teams.fin.start("fin.report")
    teams.sales.wait(teams.sales.start("sales.load"))
    unblocked = eventually(
        lambda: node.get("/lineage?focus=sales/orders")["events"][0]["unblocked"]
    )
    assert unblocked == [
        {"workflow_id": "fin.report", "workflow_instance_id": 1, "step_id": "private_a"}
    ]
    assert (
        "fin.report/1 private_a"
        in node.tutti("signal", "lineage", "sales/orders", "-o", "text").stdout
    )
    assert "in run 1" in text(teams.fin, "signal", "usages", "sales/orders", "--event", 1)
    owned = teams.sales.get("/lineage?focus=sales/orders&affected=true&datasets=true")
    assert owned["affected"] == [
        {
            "id": "workflow:fin.report",
            "kind": "workflow",
            "name": "fin.report",
            "owner": "project:fin",
            "restricted": True,
            "depth": 1,
        }
    ]
    assert "private" not in json.dumps(owned)
    assert "project:fin" in text(teams.sales, "template", "usages", "sales.purge")
    assert "cannot view" in text(teams.viewer, "signal", "lineage", "sales/orders")
    used = teams.fin.get("/lineage?focus=fin.report")
    assert links(used) == {("signal:sales/orders", "awaited", "workflow:fin.report")}
    assert "last_event" not in json.dumps(used)
    assert (
        teams.fin.call("GET", "/lineage?focus=fin.report&cursor=d::signal:sales/orders").status
        == 404
    )


def test_lineage_has_the_names_that_runs_compute(node):
    node.push(
        strict(
            "load_eu",
            "job: {id: a, type: noop, announce: {'${db}/orders': {day: 1}}}",
            "params: {db: eu},",
        )
    )
    node.run(
        strict(
            "waiter",
            "subworkflow: {id: a, workflow_id: 'load_${db}'}, job: {id: b, type: noop, wait_for: {'${db}/orders': {day: 1}}}",
            "params: {db: eu},",
        )
    )
    expected = {
        ("workflow:waiter", "calls", "workflow:load_eu"),
        ("workflow:load_eu", "announces", "signal:eu/orders"),
        ("signal:eu/orders", "awaited", "workflow:waiter"),
    }
    for focus in ("waiter", "load_eu"):
        eventually(
            lambda focus=focus: links(node.get(f"/lineage?focus={focus}&datasets=true")) == expected
        )


def steps_using(node, kind, name):
    return [
        (one["workflow_id"], use["step_id"])
        for one in node.get(f"/usages?kind={kind}&name={name}")["elements"]
        for use in one["uses"]
    ]


def test_a_workflow_uses_what_its_template_has_gained_since_the_push(node):
    def push_template(name, jobs):
        node.tutti(
            "template",
            "push",
            "--allow-breaking",
            node.file(f"tutti: 2\ntemplate: {{id: {name}, jobs: [{jobs}]}}"),
        )

    push_template("publish", "job: {id: send, type: noop}")
    node.push(strict("publisher", "job: {id: a, type: publish}"))
    push_template("inner", "subworkflow: {id: audit}")
    push_template("publish", "job: {id: check, type: inner}")
    assert steps_using(node, "template", "inner") == [("publisher", "a/check")]
    assert steps_using(node, "workflow", "audit") == [("publisher", "a/check/audit")]


def test_the_calls_of_a_dynamic_workflow_count_for_its_step(start_node):
    node = start_node("--shards", 2)
    driver = Driver(node).start("dynamic")
    driver.run(call_of("send", signal_outputs=[{"name": "sent"}]))
    driver.finish()
    assert eventually(lambda: steps_using(node, "signal", "sent")) == [("dynamic", "main")]


def test_remote_validation_warns_about_dangling_names(node):
    jobs = "subworkflow: {id: a, workflow_id: child}, job: {id: b, type: Sql, secrets: {KEY: {secret: key}}, sql: {connection: db, query: x}}"
    check = ("validate", "--strict", "--remote")
    parent = node.file(strict("parent", jobs))
    warnings = node.tutti("validate", "--remote", parent).stderr
    assert all(name in warnings for name in ("workflow [child]", "secret [key]", "connection [db]"))
    node.tutti(*check, parent, code=4)
    node.ok("PUT", "/secrets?name=key", {"value": "a long value"})
    others = (
        node.file(strict("child", "job: {id: a, type: noop}"), "child.yaml"),
        node.file("connection: {name: db, url: 'sqlite:///a'}", "db.yaml"),
    )
    node.tutti(*check, parent, *others)
    for file in (*others, parent):
        node.tutti("push", file)
    node.tutti(*check, parent)
    for kind, name in (("secret", "key"), ("connection", "db")):
        assert "workflow parent still uses" in node.tutti(kind, "delete", name).stderr


def test_an_environment_does_not_see_a_connection_of_production_and_is_told_the_remedy(node):
    node.tutti("push", node.file("connection: {name: db, url: 'sqlite:///a'}", "db.yaml"))
    project = Project(node, "shop")
    files = {"a.yaml": flow("a", job="job: {id: a, type: Sql, sql: {connection: db, query: x}}")}
    assert "does not exist" not in json.dumps(project.deploy(files))
    assert (
        "does not exist in the environment [shop@pr-1]; correct the name, or push it with --env shop@pr-1, or map it"
        in json.dumps(project.deploy(files, environment="pr-1"))
    )


def test_a_prune_marks_a_dependent_and_an_environment_has_its_own(node):
    project = Project(node, "shop", settings="environments: {pr-*: {ttl: 1d}}")
    files = {
        "a.yaml": flow(
            "a", job="job: {id: a, type: shell, script: x, secrets: {KEY: {secret: shop/key}}}"
        )
    }
    project.deploy(files)
    project.deploy(files, environment="pr-1")
    project.deploy({}, prune=True)

    def users(*words):
        return [
            (one["workflow_id"], "inactive" in one)
            for one in json.loads(node.tutti("secret", "usages", "shop/key", *words).stdout)[
                "elements"
            ]
        ]

    assert users() == [("shop.a", True)]
    assert users("--env", "pr-1") == [("env--shop--pr-1.shop.a", False)]
    of_class = "shop.env--pr-.shop/key"
    node.ok("PUT", f"/secrets?name={of_class}", {"value": "a long value"})
    assert node.get(f"/usages?kind=secret&name={of_class}")["others"] == [
        {"kind": "environment", "name": "shop@pr-1", "owner": "project:shop"}
    ]


def test_a_move_warns_about_callers_that_lose_their_permission(node):
    node.tutti("project", "create", "home")
    for number in (1, 2):
        node.push(strict(f"callee{number}", "job: {id: a, type: noop}", "owner: max,"))
        node.push(strict(f"caller{number}", f"subworkflow: {{id: callee{number}}}", "owner: max,"))
    assert not node.tutti("project", "move", "home", "caller1", "callee1").stderr
    remedy = node.tutti("project", "move", "home", "callee2").stderr.split("with: tutti ")[1]
    node.tutti(*remedy.split())
    assert not node.tutti("project", "move", "home", "callee2").stderr


@pytest.mark.parametrize(
    ("path", "named"),
    [
        ("/usages?kind=table&name=a", "kind"),
        ("/usages?kind=secret", "name"),
        ("/usages?kind=secret&name=a&version=1", "version"),
        ("/usages?kind=secret&name=a&event=1", "event"),
        ("/lineage?focus=a&cursor=x", "cursor"),
    ],
)
def test_a_wrong_query_is_rejected_by_name(node, path, named):
    response = node.call("GET", path)
    assert (response.status, named in response.json["message"]) == (400, True)
