"""The audit log: what it records, what it leaves out, and how long it keeps it."""

import json
import signal

import pytest
from login_harness import NOBODY, LoginNode, bearer
from role_harness import User
from secret_harness import Run, push_job, set_secret


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2)
    yield started
    started.stop()


def export(node, *flags):
    return [json.loads(x) for x in node.tutti("audit", "--export", *flags).stdout.splitlines()]


def test_an_entry_says_who_changed_what_from_where_with_which_right(node):
    bob = User(node, "bob", "edit namespace:bob.")
    bob.push("bob.etl")
    bob.wait(bob.start("bob.etl"))
    bob.lacks("admin on cluster", "GET", "/audit")
    push, start, refusal = export(node, "--by", "bob")
    assert (push["right"], push["detail"]) == ("edit on workflow:bob.etl", "version=1")
    assert start.items() >= {"login": "token", "from": "127.0.0.1", "right": "run on workflow:bob.etl", "outcome": "done",
                             "detail": "version=1 instance=1 run=1"}.items()
    assert (refusal["outcome"], refusal["right"]) == ("refused", "admin on cluster")
    assert f"id={start['credential']}" in export(node, "--match", "user=bob")[0]["detail"]
    assert "role=edit scope=namespace:bob." in node.tutti("audit", "--match", "/grants", "-o", "text").stdout


def test_shell_acts_and_strangers_are_recorded_but_not_polls_or_values(node):
    token = node.token("cleo")
    last = export(node)[-1]["id"]
    node.ok("POST", "/workers/enrich/poll", {"worker": "w"})
    node.tutti("shell", "--data", node.data, "-e", "log-level info --yes")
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


def test_a_flood_of_refusals_is_counted_and_pages_miss_nothing(node):
    last = export(node)[-1]["id"]
    for _ in range(400):
        node.call("GET", "/workflows", headers=NOBODY)
    entries = export(node, "--after", last, "--outcome", "refused")
    assert len(entries) < 400 == sum(int(x["detail"].split()[0]) if x["method"] == "GAP" else 1 for x in entries)
    ids, info = [], {"has_next_page": True, "end_cursor": ""}
    while info["has_next_page"]:
        page = node.get(f"/audit?first=17&cursor={info['end_cursor']}")
        ids, info = ids + [x["id"] for x in page["elements"]], page["page_info"]
    assert ids == list(range(entries[-1]["id"], 0, -1))
    middle = entries[50]["time"]
    assert export(node, "--since", middle) == [x for x in export(node) if x["time"] >= middle]
    assert "outcome" in node.tutti("audit", "--outcome", "good", code=4).stderr


def test_an_open_node_records_only_administration_and_gives_no_token(start_node):
    node = start_node("--shards", 2)
    push_job(node, "plain", script='echo "[$TUTTI_TOKEN]"')
    assert Run(node, "plain").log() == "[]\n"
    set_secret(node, "a", "value")
    set_secret(node, "b", "value")
    for how in (signal.SIGTERM, signal.SIGKILL):
        node.stop(how)
        node = start_node(folder=node.folder)
        assert [(x["id"], x["user"], x["detail"][:6]) for x in export(node)] == [(1, "ana", "name=a"), (2, "ana", "name=b")]


def test_the_oldest_entries_go_when_the_log_is_full(start_node):
    node = start_node("--shards", 2, "--audit", "all", "--audit-max-bytes", "64KB")
    for _ in range(10):
        for _ in range(10):
            node.call("DELETE", "/workflows/" + "x" * 2000)
        ids = [x["id"] for x in node.get("/audit?first=200")["elements"]]
    assert ids[0] == 100
    assert 40 < len(ids) < 66
