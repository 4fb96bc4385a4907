"""The audit log: what it records, what it leaves out, and how long it keeps it."""

import json
import signal

import pytest
from login_harness import NOBODY, LoginNode, bearer
from role_harness import User, definition
from secret_harness import Run, push_job, set_secret


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


def export(node, *flags):
    return [
        json.loads(x) for x in node.tutti("admin", "audit", "--export", *flags).stdout.splitlines()
    ]


def test_an_entry_says_who_changed_what_from_where_with_which_right(node):
    bob = User(node, "bob", "edit namespace:bob.")
    bob.push("bob.etl")
    bob.wait(bob.start("bob.etl"))
    bob.lacks("admin on cluster", "GET", "/audit")
    push, start, refusal = export(node, "--by", "bob")
    assert (push["right"], push["detail"]) == ("edit on workflow:bob.etl", "version=1")
    assert (
        start.items()
        >= {
            "login": "token",
            "from": "127.0.0.1",
            "right": "run on workflow:bob.etl",
            "outcome": "done",
            "detail": "version=1 instance=1 run=1",
        }.items()
    )
    assert (refusal["outcome"], refusal["right"]) == ("refused", "admin on cluster")
    assert f"id={start['credential']}" in export(node, "--match", "user=bob")[0]["detail"]
    assert (
        "role=edit scope=namespace:bob."
        in node.tutti("admin", "audit", "--match", "/grants", "-o", "text").stdout
    )


def test_shell_acts_and_strangers_are_recorded_but_not_polls_or_values(node):
    token = node.token("cleo")
    last = export(node)[-1]["id"]
    node.ok("POST", "/workers/enrich/poll", {"worker": "w"})
    node.tutti("admin", "shell", "--data", node.data, "-e", "log-level info --yes")
    set_secret(node, "db/password", "hunter2")
    node.call("PUT", "/secrets?name=x&value=hunter2", {"name": "hunter2"})
    node.call("GET", "/workflows", headers=bearer("hunter2") | {"user": "ana"})
    act, secret, mistake, stranger = export(node, "--after", last)
    assert (act["from"], act["path"]) == ("local", "/api/v3/shell/log-level")
    assert "word=info" in act["detail"]
    assert (secret["right"], mistake["outcome"]) == ("edit on secret:db/password", "failed")
    assert (stranger["user"], stranger["status"]) == ("", 401)
    everything = json.dumps(export(node))
    assert "hunter2" not in everything
    assert token not in everything


def test_an_entry_names_no_right_that_was_not_held_or_not_missed(node):
    dora = User(node, "dora", "view namespace:d.", "run workflow:d.own")
    for name in ("d.own", "d.seen"):
        node.ok("POST", "/workflows", definition(name))
    dora.ok("PUT", "/workflows/actions/pause?q=d.")
    portal = bearer(node.token("portal", speaks_for_others=True)) | {"user": "dora"}
    assert node.call("POST", "/tokens", {"purpose": "x"}, portal).status == 403
    pause, refusal = export(node, "--by", "dora")
    assert (pause["right"], pause["detail"]) == (
        "run on workflow:d.own",
        'q=d. changed=["d.own"] dry_run=false',
    )
    assert (refusal["right"], refusal["via"]) == ("", "portal")
    assert export(node, "--by", "portal") == [refusal]


def test_what_a_caller_writes_neither_hides_nor_forges_a_detail(node):
    padding = "&".join(f"q={n:0290}" for n in range(10))
    made = node.ok(
        "POST", f"/tokens?{padding}", {"user": "emil", "purpose": "x admin=true y", "admin": True}
    )
    node.call("DELETE", f"/tokens/{made['token']}")
    making, ending = export(node, "--match", made["id"])
    assert 'user=emil purpose="x admin=true y" admin=true' in making["detail"]
    assert ending["path"] == f"/api/v3/tokens/tutti_{made['id']}"


def test_a_flood_of_refusals_is_counted_and_pages_miss_nothing(node):
    last = export(node)[-1]["id"]
    for _ in range(400):
        node.call("GET", "/workflows", headers=NOBODY)
    entries = export(node, "--after", last, "--outcome", "refused")
    assert (
        len(entries)
        < 400
        == sum(int(x["detail"].split()[0]) if x["method"] == "GAP" else 1 for x in entries)
    )
    ids, info = [], {"has_next_page": True, "end_cursor": ""}
    while info["has_next_page"]:
        page = node.get(f"/audit?first=17&cursor={info['end_cursor']}")
        ids, info = ids + [x["id"] for x in page["elements"]], page["page_info"]
    assert ids == list(range(entries[-1]["id"], 0, -1))
    middle = entries[50]["time"]
    assert export(node, "--since", middle) == [x for x in export(node) if x["time"] >= middle]
    assert "outcome" in node.tutti("admin", "audit", "--outcome", "good", code=4).stderr


def test_an_open_node_records_only_administration_and_gives_no_token(start_node):
    node = start_node("--shards", 2)
    push_job(node, "plain", script='echo "[$TUTTI_TOKEN]"')
    assert Run(node, "plain").log() == "[]\n"
    names = []
    for how in (signal.SIGKILL, signal.SIGTERM):
        for _ in range(3):
            names.append(f"s{len(names)}")
            set_secret(node, names[-1], "value")
        node.stop(how)
        node = start_node(folder=node.folder)
        assert [(x["user"], x["detail"].split()[0]) for x in export(node)] == [
            ("ana", f"name={x}") for x in names
        ]


def test_the_oldest_entries_go_when_the_log_is_full(start_node):
    node = start_node("--shards", 2, "--audit", "all", "--audit-max-bytes", "64KB")
    node.ok("POST", "/workflows", definition("etl", properties={"owner": "ana"}))
    node.ok("POST", "/signals", {"name": "db/x", "payload": {"workflow_run_id": 7}})
    assert [x["detail"] for x in export(node)] == ["workflow=etl version=1", "name=db/x"]
    for _ in range(10):
        for _ in range(10):
            node.call("DELETE", "/workflows/" + "x" * 2000)
        ids = [x["id"] for x in node.get("/audit?first=200")["elements"]]
    assert ids[0] == 102
    assert 40 < len(ids) < 66
