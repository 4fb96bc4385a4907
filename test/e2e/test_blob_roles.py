"""What the token of a step may do with blobs."""

import json
import uuid

import pytest
from blob_harness import MANUAL, Blobs, new_instance
from login_harness import LoginNode, bearer
from role_harness import grant


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off")
    yield started
    started.stop()


def push(node, name, owner, *jobs):
    node.push(
        "workflow: "
        + json.dumps({"id": name, "owner": owner, "run_strategy": "PARALLEL", "jobs": jobs})
    )


def held(kind):
    return {"job": {"id": "work", "type": "worker", "sub_type": kind}}


def in_loop(job):
    return {"foreach": {"id": "each", "ranges": {"i": {"from": 0, "to": 1}}, "jobs": [job]}}


def token_of(node, kind):
    poll = {"worker": uuid.uuid4().hex, "wait_ms": 60000, "lease_ms": 600000}
    job = node.ok("POST", f"/workers/{kind}/poll", poll)["jobs"][0]
    return bearer(job["secrets"]["TUTTI_TOKEN"])


@pytest.fixture(scope="module")
def tokens(node):
    """Steps of a parent, of its child in a loop, and of the same child workflow started on its own."""
    push(node, "child", "carl", in_loop(held("below")))
    grant(node, "pia", "run workflow:child")
    push(
        node,
        "parent",
        "pia",
        in_loop({"subworkflow": {"id": "call", "workflow_id": "child", "version": "active"}}),
        held("above"),
    )
    node.ok("POST", "/workflows/parent/versions/active/actions/start", MANUAL)
    found = {"parent": token_of(node, "above"), "child": token_of(node, "below")}
    node.ok("POST", "/workflows/child/versions/active/actions/start", MANUAL)
    return found | {"alone": token_of(node, "below")}


PARENT, CHILD, ALONE = (
    "/workflows/parent/instances/1",
    "/workflows/child/instances/1",
    "/workflows/child/instances/2",
)


def test_a_step_writes_only_to_the_instance_around_its_loops(node, tokens):
    for who, own in (("parent", PARENT), ("child", CHILD), ("alone", ALONE)):
        for scope in (PARENT, CHILD, ALONE, "/workflows/parent", "/workflows/child"):
            assert Blobs(node, scope, tokens[who]).upload(who.encode()).status == (
                200 if scope == own else 403
            )


def test_values_pass_between_a_parent_and_its_child_only(node, tokens):
    argument = Blobs(node, PARENT, tokens["parent"]).store(b"argument")
    result = Blobs(node, CHILD, tokens["child"]).store(b"result")
    assert Blobs(node, PARENT, tokens["child"]).read(argument) == b"argument"
    assert Blobs(node, CHILD, tokens["parent"]).read(result) == b"result"
    assert Blobs(node, PARENT, tokens["alone"]).get(argument).status == 403


def test_a_step_reads_what_its_owner_may_view(node, tokens):
    admin = bearer(node.admin_token)
    foreign = new_instance(node, "foreign")
    (name,) = {
        Blobs(node, scope, admin).store(b"data")
        for scope in (foreign, "/workflows/child", "/workflows/parent")
    }
    assert Blobs(node, "/workflows/child", tokens["child"]).read(name) == b"data"
    assert [
        Blobs(node, scope, tokens["child"]).get(name).status
        for scope in ("/workflows/parent", foreign)
    ] == [403, 403]
    grant(node, "carl", "view workflow:foreign")
    assert Blobs(node, foreign, tokens["child"]).read(name) == b"data"
