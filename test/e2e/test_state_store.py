"""The routes of a workflow's state store."""

import urllib.parse

import pytest
from harness import eventually
from secret_harness import push_job


def at(workflow, **query):
    return f"/workflows/{workflow}/state?{urllib.parse.urlencode(query)}"


def test_entries_come_back_unchanged_and_go_with_their_workflow(node):
    entries = {"a": None, "a/ b ": [2 ** 70, 0.1, "${x}"], "a/ä&=": {"": "\0"}, "b": ""}
    push_job(node, "store", type="noop")
    for key, value in entries.items():
        node.ok("PUT", at("store", key=key), {"value": value})

    def read(**query):
        return {entry["key"]: entry["value"] for entry in node.get(at("store", **query))["elements"]}

    assert read() == entries
    assert list(read(key="a")) == ["a"]
    assert list(read(prefix="a/", cursor="a/ b ")) == list(read(descending="true", cursor="b", first=1)) == ["a/ä&="]
    assert read(prefix="a", cursor="z") == {}
    assert [node.call("PUT", at("store", key="a"), {"value": 1, "expected_version": 1}).status for _ in range(2)] == [200, 409]
    node.ok("DELETE", "/workflows/store")
    assert node.call("PUT", at("store", key="a"), {"value": 1}).status == 404
    eventually(lambda: node.tutti("push", "workflow.yaml", code=None).returncode == 0)
    assert read() == {}


@pytest.mark.parametrize(("key", "body", "headers", "status"), [
    ("", {"value": 1}, {}, 400),
    (b"\xff", {"value": 1}, {}, 400),
    ("k", {"value": 1, "ttl": 5}, {}, 400),
    ("k", {"value": "x" * 65_535}, {}, 413),
    ("k", {"value": 1}, {"Tutti-Trial": "ana"}, 403),
])
def test_an_invalid_change_is_rejected(node, key, body, headers, status):
    push_job(node, "guarded", type="noop")
    assert node.call("PUT", at("guarded", key=key), body, headers).status == status
    assert node.get(at("guarded"))["elements"] == []
