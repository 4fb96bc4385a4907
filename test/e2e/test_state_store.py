"""The routes of a workflow's state store."""

import json
import urllib.parse

import pytest
from harness import eventually
from login_harness import LoginNode, bearer
from role_harness import grant
from secret_harness import Run, push_job, token_of_a_step


def at(workflow, **query):
    return f"/workflows/{workflow}/state?{urllib.parse.urlencode(query)}"


def test_entries_come_back_unchanged_and_go_with_their_workflow(node):
    entries = {"a": None, "a/ b ": [2**70, 0.1, "${x}"], "a/ä&=": {"": "\0"}, "b": ""}
    push_job(node, "store", type="noop")
    for key, value in entries.items():
        node.ok("PUT", at("store", key=key), {"value": value})

    def read(**query):
        return {
            entry["key"]: entry["value"] for entry in node.get(at("store", **query))["elements"]
        }

    assert read() == entries
    assert list(read(key="a")) == ["a"]
    assert (
        list(read(prefix="a/", cursor="a/ b "))
        == list(read(descending="true", cursor="b", first=1))
        == ["a/ä&="]
    )
    assert read(prefix="a", cursor="z") == {}
    assert [
        node.call("PUT", at("store", key="a"), {"value": 1, "expected_version": 1}).status
        for _ in range(2)
    ] == [200, 409]
    node.ok("DELETE", "/workflows/store")
    assert node.call("PUT", at("store", key="a"), {"value": 1}).status == 404
    eventually(lambda: node.tutti("push", "workflow.yaml", code=None).returncode == 0)
    assert read() == {}


@pytest.mark.parametrize(
    ("key", "body", "headers", "status"),
    [
        ("", {"value": 1}, {}, 400),
        (b"\xff", {"value": 1}, {}, 400),
        ("k", {"value": 1, "ttl": 5}, {}, 400),
        ("k", {"value": "x" * 65_535}, {}, 413),
        ("k", {"value": 1}, {"Tutti-Trial": "ana"}, 403),
    ],
)
def test_an_invalid_change_is_rejected(node, key, body, headers, status):
    push_job(node, "guarded", type="noop")
    assert node.call("PUT", at("guarded", key=key), body, headers).status == status
    assert node.get(at("guarded"))["elements"] == []


def test_a_step_token_reads_only_within_the_roles_of_its_owner_and_its_environment(
    tmp_path, request
):
    node = LoginNode(tmp_path, "--shards", 1, "--sandbox", "off")
    request.addfinalizer(node.stop)
    push_job(node, "pay", "hilda", type="noop")
    run = Run(node, "pay")
    run.attempt()
    paths = [
        run.path,
        f"{run.path}/summary",
        f"{run.path}/steps/only/outputs",
        "/workflows/pay/overview",
        "/workflows/pay/runs-by-time",
        at("pay"),
    ]

    def statuses(token):
        reads = {node.call("GET", path, headers=bearer(token)).status for path in paths}
        return reads, node.call("PUT", at("pay", key="k"), {"value": 1}, bearer(token)).status

    token, _ = token_of_a_step(node, "bob")
    assert statuses(token) == ({403}, 403)
    grant(node, "bob", "view workflow:pay")
    assert statuses(token) == ({200}, 403)

    grant(node, "everyone", "edit workflow:pay")
    node.ok("POST", "/projects", {"name": "sales"})
    node.tutti("env", "set", "sales@pr-1")
    saved = tmp_path / "token"
    script = json.dumps(f'printf %s "$TUTTI_TOKEN" > {saved}; exec sleep 600')
    node.tutti(
        "--env",
        "pr-1",
        "push",
        node.file(
            f"tutti: 2\nworkflow: {{id: sales.a, jobs: [job: {{id: a, type: shell, script: {script}}}]}}"
        ),
    )
    Run(node, "env--sales--pr-1.sales.a")
    request.addfinalizer(lambda: node.tutti("env", "delete", "pr-1", "--wait"))
    token = eventually(lambda: saved.exists() and saved.read_text())
    assert statuses(token) == ({404}, 403)
    assert node.call("PUT", at("sales.a", key="k"), {"value": 1}, bearer(token)).status == 200
