"""Shortening the retention takes admin, is recorded, and can be undone."""

import json

from harness import eventually
from login_harness import LoginNode
from role_harness import User, definition


def document(name, keys="", root=""):
    return (
        f"{root}\nworkflow: {{id: {name}, owner: ana, {keys} jobs: [job: {{id: a, type: noop}}]}}"
    )


def count(node, name):
    return node.get(f"/workflows/{name}/instances?first=1")["total_count"]


def make_history(node, name, instances):
    node.push(document(name))
    for _ in range(instances):
        node.tutti("run", name)
    eventually(
        lambda: len(node.get(f"/runs?workflow={name}&status=succeeded")["elements"]) == instances
    )


def test_a_push_says_how_many_instances_it_will_remove_and_when(node):
    make_history(node, "thirty", 3)
    short = document("thirty", "retention: {max_age: 30s},", "is_active: false")
    assert (
        "3 instances will be removed" in node.tutti("validate", "--remote", node.file(short)).stderr
    )
    said = node.push(short).stderr
    assert "3 instances will be removed permanently in 24h" in said
    assert "set retention: {}" in said
    assert 'Changed retention from {} to {max_age: "30s"}' in str(
        node.get("/workflows/thirty/timeline")
    )
    assert [x["kind"] for x in node.get("/attention?workflow=thirty")["elements"]] == ["retention"]
    node.push(document("thirty", "retention: {},"))
    assert "is cancelled" in json.dumps(node.get("/workflows/thirty/timeline"))
    assert node.get("/attention?workflow=thirty")["elements"] == []
    assert count(node, "thirty") == 3


def test_the_grace_period_outlives_a_restart_and_can_be_skipped(start_node):
    node = start_node("--shards", 1)
    make_history(node, "full", 3)
    change = node.ok("POST", "/workflows/full/properties", {"retention": {"max_runs": 1}})[
        "retention_change"
    ]
    assert (change["instances_to_remove"], change["estimated"]) == (2, False)
    node.stop()
    node = start_node("--shards", 1, folder=node.folder)
    assert node.get("/attention")["elements"][0]["due_time"] == change["effective_time"]
    assert count(node, "full") == 3
    node.ok(
        "POST",
        "/workflows/full/properties?skip_retention_grace=true",
        {"retention": {"max_runs": 1}},
    )
    eventually(lambda: count(node, "full") == 1)


def test_an_editor_may_lengthen_the_retention_but_not_shorten_it(tmp_path):
    node = LoginNode(tmp_path, "--shards", 1)
    try:
        owner = User(node, "olga", "edit namespace:o.")
        editor = User(node, "emil", "edit namespace:o.")
        owner.push("o.a", properties={"retention": {"max_age": "200d", "min_runs": 5}})
        path = "/workflows/o.a/properties"
        for policy in (
            {"max_age": "1s", "min_runs": 5},
            {"max_age": "200d"},
            {"max_age": "forever", "max_runs": 9},
        ):
            for target, body in (
                (path, {"retention": policy}),
                ("/workflows", definition("o.a", properties={"retention": policy})),
            ):
                response = editor.call("POST", target, body)
                assert (response.status, b"shorten the retention" in response.body) == (
                    403,
                    True,
                ), policy
        assert (
            editor.call("POST", path + "?skip_retention_grace=true", {"description": "x"}).status
            == 403
        )
        editor.push("o.a", properties={"retention": {"max_age": "200d", "min_runs": 5}})
        editor.ok("POST", path, {"retention": {"max_age": "forever"}})
        owner.ok("POST", path, {"retention": {"max_age": "1d"}})
    finally:
        node.stop()
