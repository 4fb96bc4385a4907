"""Whatever changes or tests a step gets the checks of a push, on every route."""

import json

import pytest
from harness import eventually
from login_harness import LoginNode
from role_harness import MANUAL, User, grant, texts
from secret_harness import set_secret


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off")
    set_secret(started, "s/key", "hunter2")
    started.ok(
        "POST",
        "/connections",
        {"connection": {"name": "s/db", "url": "sqlite:///:memory:", "max_steps": 1}},
    )
    yield started
    started.stop()


@pytest.fixture(scope="module")
def ana(node):
    return User(node, "ana", "edit namespace:s.", "run secret:s/*", "edit connection:s/*")


@pytest.fixture(scope="module")
def nora(node):
    """An editor without a role on the secrets and connections."""
    return User(node, "nora", "edit namespace:s.")


def push(user, name, *jobs, code=0, **keys):
    text = "workflow: " + json.dumps({"id": name, "dag": "sequential", "jobs": jobs, **keys})
    return user.node.tutti("push", user.node.file(text), token=user.token, code=code)


def shell(name, **keys):
    return {"job": {"id": name, "type": "shell", "script": "true", **keys}}


WITH_SECRET = shell("pay", secrets={"KEY": {"secret": "s/key"}})
RESTART = {"restart_policy": "RESTART_FROM_BEGINNING"}
SCRIPT = RESTART | {"step_run_params": texts(script="echo changed")}


def test_step_params_need_the_secrets_of_the_steps_that_they_reach(node, ana, nora):
    loop = {"foreach": {"id": "each", "loop_params": {"i": [1]}, "jobs": [WITH_SECRET]}}
    push(ana, "s.steps", shell("before"), loop, shell("after"))
    instance = ana.start("s.steps")
    assert ana.wait(instance) == "SUCCEEDED"
    artifacts = ana.get(f"{instance}/runs/1/steps/each/attempts/1")["artifacts"]
    iteration = f"/workflows/{artifacts['maestro_foreach']['foreach_workflow_id']}/instances/1"
    for step in (f"{instance}/steps/before", f"{instance}/steps/each", f"{iteration}/steps/pay"):
        nora.lacks("run on secret:s/key", "POST", f"{step}/actions/restart", SCRIPT)
    nora.lacks(
        "run on secret:s/key",
        "POST",
        f"{iteration}/actions/restart",
        RESTART | {"run_params": texts(i="2")},
    )
    nora.ok("POST", f"{instance}/steps/after/actions/restart", SCRIPT)
    assert nora.wait(instance, 2) == "SUCCEEDED"
    entries = [entry["detail"] for entry in node.get("/audit?q=step_params")["elements"]]
    assert (
        len(entries) == 1 and 'step_params=["script"]' in entries[0] and "changed" not in entries[0]
    )


def test_an_editor_without_the_secrets_sets_workflow_params_as_the_run_role_does(node, ana, nora):
    push(ana, "s.params", WITH_SECRET, params={"region": "eu"})
    start = "/workflows/s.params/versions/active/actions/start"
    code = {"run_params": texts(BASH_ENV="$(echo $KEY)")}
    instance = nora.start("s.params", region="us")
    assert nora.wait(instance) == "SUCCEEDED"
    eventually(
        lambda: 'params=["region"]' in json.dumps(node.get("/audit?q=s.params")).replace("\\", "")
    )
    nora.lacks("run on secret:s/key", "POST", start, MANUAL | code)
    nora.lacks("run on secret:s/key", "POST", f"{instance}/actions/restart", RESTART | code)
    nora.lacks(
        "run on secret:s/key",
        "POST",
        f"{instance}/actions/restart",
        RESTART | code | {"version": "latest"},
    )
    push(
        nora,
        "s.parent",
        {"subworkflow": {"id": "call", "workflow_id": "s.params", "params": {"region": "a; b"}}},
    )
    parent = nora.start("s.parent")
    assert nora.wait(parent) == "FAILED"
    assert "run on secret:s/key" in json.dumps(nora.get(f"{parent}/runs/1/steps/call/attempts/1"))
    ana.start("s.params", region="a; b")
    User(node, "carl", "edit namespace:s.", "run secret:s/key").start("s.params", region="a; b")


def test_the_tag_of_a_connection_is_a_plain_tag_until_that_connection_exists(node):
    lena = User(node, "lena", "edit namespace:lab.")
    push(lena, "lab.w", shell("work", tags=["connection:vpn"]))
    assert lena.wait(lena.start("lab.w")) == "SUCCEEDED"
    node.push("connection: {name: vpn, url: 'sqlite:///vpn.db'}")
    assert lena.wait(lena.start("lab.w")) == "FAILED"


def test_only_those_who_may_use_a_connection_or_a_workflow_take_its_permits(node, ana):
    hilda = User(node, "hilda", "edit namespace:hr.")
    push(ana, "s.limited", shell("work", tags=["connection:s/db"]))
    assert ana.wait(ana.start("s.limited")) == "SUCCEEDED"
    for tag, right in [
        ("connection:s/db", "connection:s/db"),
        ("maestro_s.limited:work", "workflow:s.limited"),
    ]:
        loop = {
            "foreach": {
                "id": "each",
                "loop_params": {"i": [1]},
                "jobs": [shell("hold", tags=[tag])],
            }
        }
        assert f"run on {right}" in push(hilda, "hr.hold", loop, code=4).stderr
    template = {
        "job_type": "tagged",
        "step_type": "Shell",
        "tags": [{"name": "connection:s/db"}],
        "params": texts(script="true"),
    }
    node.ok(
        "POST",
        "/job-templates",
        {"owner": "ana", "status": "stable", "support": "ana", "definition": template},
    )
    push(hilda, "hr.hold", {"job": {"id": "hold", "type": "shell", "sub_type": "tagged"}})
    instance = hilda.start("hr.hold")
    assert hilda.wait(instance) == "FAILED"
    assert "run on connection:s/db" in json.dumps(
        hilda.get(f"{instance}/runs/1/steps/hold/attempts/1")
    )
    grant(node, "hilda", "run connection:s/db")
    assert hilda.wait(hilda.start("hr.hold")) == "SUCCEEDED"


def test_a_source_keeps_its_owner_and_its_test_needs_the_connection(node, ana, nora):
    files = {"signal": "s.files", "every": "1h", "files": {"path": str(node.folder / "inbox")}}
    for user, keys, owner in [
        (ana, {}, "ana"),
        (nora, {}, "ana"),
        (nora, {"owner": "ana"}, "ana"),
        (nora, {"owner": "nora"}, "nora"),
    ]:
        assert user.ok("POST", "/sources", {"source": files | keys})["owner"] == owner
    nora.lacks("admin on cluster", "POST", "/sources", {"source": files | {"owner": "ana"}})
    sql = {
        "connection": "s/db",
        "query": "select 1 as id where 1 > :cursor",
        "cursor": "id",
        "start": 0,
    }
    rows = {"source": {"signal": "s.rows", "every": "1h", "sql": sql}}
    ana.ok("POST", "/sources", rows)
    nora.lacks("run on connection:s/db", "POST", "/sources/s.rows/actions/test")
    nora.lacks("run on connection:s/db", "POST", "/sources/actions/test", rows)


def test_who_changes_what_a_source_reads_becomes_its_owner(node, ana, nora):
    def source(folder, **keys):
        return {
            "source": {
                "signal": "s.moved",
                "every": "1h",
                "files": {"path": str(node.folder / folder)},
            }
            | keys
        }

    ana.ok("POST", "/sources", source("inbox"))
    assert nora.ok("POST", "/sources", source("inbox", every="2h"))["owner"] == "ana"
    assert node.ok("POST", "/sources", source("other"))["owner"] == "ana"
    for path in ("/sources", "/sources/actions/test"):
        nora.lacks("admin on cluster", "POST", path, source("private", owner="ana"))
    pushed = node.tutti("push", node.file(json.dumps(source("private"))), token=nora.token)
    assert "now runs as [nora] instead of [ana]" in pushed.stderr
    assert node.get("/sources/s.moved")["owner"] == "nora"


def test_a_viewer_sees_only_harmless_options(node, ana):
    document = {
        "connection": {
            "name": "s/lake",
            "url": "iceberg://lake",
            "type": "rest",
            "credential": "id:PLAIN",
        }
    }
    pushed = node.tutti("push", node.file(json.dumps(document)), token=ana.token)
    assert "warning: the option credential" in pushed.stderr
    for user, shown in [(User(node, "fin", "view connection:s/*"), "***"), (ana, "id:PLAIN")]:
        assert user.get("/connections?prefix=s/lake")["elements"][0]["options"] == {
            "type": "rest",
            "credential": shown,
        }
