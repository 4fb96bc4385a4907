"""Connections: pushes, what steps get, limits, roles and the command line."""

import json
import sqlite3

import pytest
from harness import eventually
from login_harness import LoginNode
from role_harness import User, definition, grant
from secret_harness import MANUAL, files_with, set_secret

PROBE = """
import json, os, pathlib, time

def show():
    print(pathlib.Path(os.environ["TUTTI_CONNECTION"]).read_text())

def password_length() -> int:
    return len(json.loads(pathlib.Path(os.environ["TUTTI_CONNECTION"]).read_text())["options"]["password"])

def wait(path):
    while not os.path.exists(path):
        time.sleep(0.05)
"""


@pytest.fixture(scope="module")
def code(tmp_path_factory):
    directory = tmp_path_factory.mktemp("code")
    (directory / "probe.py").write_text(PROBE)
    return directory


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("secured"), "--shards", 2, "--sandbox", "off")
    yield started
    started.stop()


def connection(name, url="postgresql://etl@127.0.0.1/shop", **keys):
    return {"connection": {"name": name, "url": url, **keys}}


def job(code, step_id, function, name, **args):
    settings = {
        "function": f"probe:{function}",
        "connection": name,
        **({"args": args} if args else {}),
    }
    return {"job": {"id": step_id, "python": settings, "env": {"PYTHONPATH": str(code)}}}


def workflow(name, *jobs, owner="ana", **keys):
    return "workflow: " + json.dumps({"id": name, "owner": owner, "jobs": list(jobs), **keys})


def step_of(node, name, step="a", instance=1):
    return node.get(f"/workflows/{name}/instances/{instance}/steps/{step}")


def test_a_step_gets_the_connection_with_its_secrets_masked(node, code):
    set_secret(node, "db/password", 'hun"ter-2')
    set_secret(node, "db/user", "analytics")
    document = (
        "\ufeffconnection:\r\n  name: dwh\r\n  url: Postgres://etl@127.0.0.1:5432/shop\r\n  password: {secret: db/password}\r\n"
        "  conf: {users: [{secret: db/user, mask: false}], retries: 3}\r\n"
    )
    node.tutti("validate", node.file(document))
    node.push(document)
    node.run(
        workflow("shown", job(code, "a", "show", "dwh"), job(code, "b", "password_length", "dwh"))
    )
    log = node.get("/workflows/shown/instances/1/runs/1/steps/a/attempts/1/logs")["text"]
    assert json.loads(log) == {
        "name": "dwh",
        "kind": "postgresql",
        "url": "Postgres://etl@127.0.0.1:5432/shop",
        "options": {"password": "***", "conf": {"users": ["analytics"], "retries": 3}},
    }
    assert list(
        node.get("/workflows/shown/instances/1/runs/1/steps/b/outputs")["outputs"].values()
    ) == [9]
    listed = json.loads(node.tutti("connection", "list", "dw").stdout)["elements"]
    assert [(one["name"], one["options"]["password"]) for one in listed] == [
        ("dwh", {"secret": "db/password"})
    ]
    assert not files_with(node, "ter-2")


@pytest.mark.parametrize(
    "keys",
    [
        {"url": "postgresql://etl:hunter2@db/shop"},
        {"url": "postgresql://etl:a/hunter2@db/shop"},
        {"url": "postgresql://db/shop?sslmode=require&password=hunter2"},
        {"url": "hunter2"},
        {"password": "hunter2"},
        {"conf": {"fs.s3a.secret.key": "hunter2"}},
        {"name": "a b"},
        {"max_steps": 0},
        {"max_steps": "many"},
        {"max_step": 2},
        {"password": {"secret": "a b"}},
        {"password": {"secret": "a", "as": "file"}},
    ],
)
def test_a_bad_connection_is_rejected_with_its_position_and_without_the_password(node, keys):
    file = node.file(json.dumps(connection(**{"name": "bad"} | keys), indent=1), "bad.json")
    for command in ("validate", "push"):
        done = node.tutti(command, file, code=4)
        assert "bad.json:" in done.stderr
        assert "hunter2" not in done.stdout + done.stderr
    assert node.get("/connections?prefix=bad")["elements"] == []


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://etl@[::1]:5432/shop",
        "s3://bucket/a@b",
        "https://host:8443/a@b",
        "sqlite:////a:b@c.db",
    ],
)
def test_a_url_without_a_password_is_accepted(node, url):
    assert node.ok("POST", "/connections", connection("fine", url))["url"] == url


def test_the_name_must_be_a_literal(node, code):
    node.tutti(
        "push",
        node.file(workflow("chosen", job(code, "a", "show", "${which}"), params={"which": "dwh"})),
        code=4,
    )


def test_a_restart_cannot_select_another_connection(node, code):
    node.ok("POST", "/connections", connection("other"))
    node.run(workflow("missing", job(code, "a", "show", "absent")), code=1)
    assert step_of(node, "missing")["step_attempt_id"] == 1
    assert "connection [absent]" in json.dumps(step_of(node, "missing")["timeline"])
    override = {
        "python": {"type": "MAP", "value": {"connection": {"type": "STRING", "value": "other"}}}
    }
    node.ok(
        "POST",
        "/workflows/missing/instances/1/steps/a/actions/restart",
        {"restart_policy": "RESTART_FROM_INCOMPLETE", "step_run_params": override},
    )
    node.tutti("run", "watch", "missing", 1, code=1)
    assert "cannot select the connection [other]" in json.dumps(
        step_of(node, "missing")["timeline"]
    )


def test_max_steps_limits_concurrent_steps_until_it_is_removed(node, code):
    assert (
        node.ok("POST", "/connections", connection("file", "duckdb:///shop.duckdb"))["max_steps"]
        == 1
    )
    release = node.folder / "release"
    node.push(
        workflow("limited", *(job(code, step, "wait", "file", path=str(release)) for step in "ab"))
    )
    node.ok("POST", "/workflows/limited/versions/active/actions/start", MANUAL)

    def statuses():
        return sorted(
            step["runtime_state"]["status"]
            for step in node.get("/workflows/limited/instances/1/runs/1/steps")
        )

    eventually(lambda: statuses() == ["RUNNING", "WAITING_FOR_PERMITS"])
    assert node.ok("POST", "/connections", connection("file", "sqlite:///shop.db"))["version"] == 2
    eventually(lambda: statuses() == ["RUNNING", "RUNNING"])
    release.touch()
    node.tutti("run", "watch", "limited", 1)
    node.tutti("connection", "delete", "file")
    node.tutti("connection", "delete", "file", code=4)


def test_the_test_command_reports_the_result_and_leaves_only_a_hidden_trial_that_expires(node):
    trial = "/workflows/connection-test.trial-ana/versions/latest"
    assert node.call("GET", trial).status == 404
    database = node.folder / "shop.db"
    node.ok("POST", "/connections", connection("local", f"sqlite:///{database}"))
    failed = json.loads(node.tutti("connection", "test", "local", code=1).stdout)
    assert not failed["ok"]
    assert "cannot open" in failed["message"]
    sqlite3.connect(database).close()
    passed = json.loads(node.tutti("connection", "test", "local").stdout)
    assert passed["ok"]
    assert "shop.db" in passed["message"]
    stored = node.get(trial)
    assert stored["workflow"]["trial"]
    assert stored["properties_snapshot"]["retention"] == {"max_age": 3600}
    assert "connection-test" not in json.dumps(node.get("/workflows"))


def test_roles_on_connections(secured, code):
    set_secret(secured, "db/password", "hunter2")
    document = connection("dwh", password={"secret": "db/password"})
    eve = User(secured, "eve", "edit connection:dwh", "edit cluster")
    eve.lacks("run on secret:db/password", "POST", "/connections", document)
    grant(secured, "eve", "run secret:db/password")
    eve.ok("POST", "/connections", document)
    assert "connection:dwh" in json.dumps(secured.get("/audit?q=connections"))

    secured.run(workflow("owned", job(code, "a", "password_length", "dwh"), owner="bob"), code=1)
    assert "run on connection:dwh" in json.dumps(step_of(secured, "owned")["timeline"])
    grant(secured, "bob", "run connection:dwh")
    secured.tutti("run", "owned")

    editor = User(secured, "cleo", "edit cluster")
    assert editor.get("/connections")["elements"] == []
    step = secured.get("/workflows/owned/versions/latest")["workflow"]["steps"][0]
    editor.lacks("run on connection:dwh", "POST", "/workflows", definition("owned", step))


def test_a_connection_is_used_on_every_node(cluster, code):
    cluster[1].ok("POST", "/connections", connection("shared", max_steps=2, region="north"))
    assert [node.get("/connections")["elements"][0]["options"] for node in cluster] == [
        {"region": "north"}
    ] * 3
    cluster[2].run(workflow("spread", *(job(code, step, "show", "shared") for step in "abc")))
