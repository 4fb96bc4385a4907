"""What a caller can add to the audit log, and what a change of permissions or retention leaves in it."""

import json
import re

import pytest
from login_harness import LoginNode
from role_harness import User, definition

PADDING = dict.fromkeys(
    ("all", "changed", "for", "id", "name", "node", "owner", "purpose", "q", "role", "tag"),
    "x" * 290,
)


@pytest.fixture
def node(tmp_path):
    started = LoginNode(tmp_path, "--shards", 2, "--audit-max-bytes", "64KB", "--sandbox", "off")
    yield started
    started.stop()


def export(node, *flags):
    return [
        json.loads(line)
        for line in node.tutti("admin", "audit", "--export", *flags).stdout.splitlines()
    ]


def counter(node, name):
    return float(
        re.search(
            rf"^{name} (\S+)", node.call("GET", "/metrics", base="").body.decode(), re.MULTILINE
        )[1]
    )


@pytest.mark.parametrize(
    ("roles", "method", "path", "body", "status"),
    [
        ((), "POST", "/tokens", PADDING, 400),
        ((), "DELETE", "/tokens/" + "x" * 900, None, 404),
        ((), "DELETE", "/session?" + "&".join(f"q={n:0290}" for n in range(4)), None, 200),
        ((), "DELETE", "/workflows/" + "x" * 900, None, 403),
        (("edit workflow:etl",), "POST", "/workflows/etl/properties", PADDING, 400),
    ],
    ids=["invalid", "not found", "needs no role", "denied", "invalid with a role"],
)
def test_a_flood_does_not_erase_the_history(node, roles, method, path, body, status):
    node.ok("POST", "/workflows", definition("etl"))
    flooder, other = User(node, "flooder", *roles), User(node, "other")
    history = export(node)
    for _ in range(150):
        assert flooder.call(method, path, body).status == status
    other.call(method, path, body)
    entries = export(node)
    assert entries[: len(history)] == history
    gaps = [entry for entry in entries if entry["method"] == "GAP"]
    counted = sum(int(gap["detail"].split()[0]) for gap in gaps)
    assert len(entries) - len(history) - len(gaps) + counted == 151
    assert counter(node, "tutti_audit_omitted_entries_total") == counted > 0
    assert len(export(node, "--by", "other")) == 1


def test_permitted_changes_are_recorded_after_the_budget_is_used_up(node):
    bob = User(node, "bob", "edit namespace:bob.")
    for _ in range(20):
        bob.call("POST", "/tokens", PADDING)
    bob.push("bob.etl")
    bob.ok("POST", "/tokens", {"purpose": "laptop"})
    assert [entry["path"] for entry in export(node, "--by", "bob", "--outcome", "done")] == [
        "/api/v3/workflows",
        "/api/v3/tokens",
    ]
    first = export(node, "--by", "bob")[0]["detail"]
    assert len(first) <= 500
    assert 'all="xxx' in first


def test_eviction_by_size_is_logged_and_counted(node):
    assert counter(node, "tutti_audit_evicted_entries_total") == 0
    for _ in range(10):
        for _ in range(10):
            node.call("DELETE", "/workflows/" + "x" * 900)
        oldest = export(node)[0]["id"]
    assert counter(node, "tutti_audit_evicted_entries_total") == oldest - 1 > 0
    assert node.log.read_text().count("audit-log-full") == 1


@pytest.mark.parametrize("route", ["json", "yaml", "properties"])
def test_changes_of_owner_access_and_retention_are_recorded_on_every_route(node, route):
    before = {
        "owner": "bob",
        "access_control": {"view": ["user:eve"]},
        "retention": {"max_age": "forever"},
    }
    after = {
        "owner": "zoe",
        "access_control": {"edit": ["everyone"]},
        "retention": {"max_age": "1d"},
    }
    node.ok("POST", "/workflows", definition("etl", properties=before))
    assert "owner=bob" in export(node)[-1]["detail"].split()

    def change():
        if route == "json":
            node.ok("POST", "/workflows", definition("etl", properties=after))
        elif route == "yaml":
            node.push(
                "workflow: "
                + json.dumps({"id": "etl", "jobs": [{"job": {"id": "a", "type": "noop"}}]} | after)
            )
        else:
            node.ok("POST", "/workflows/etl/properties", {"properties": after})
        return export(node)[-1]["detail"]

    assert set(change().split()) >= {
        "owner=zoe",
        "previous_owner=bob",
        'access_control={"edit":["everyone"]}',
        'granted=["edit:everyone"]',
        'revoked=["view:user:eve"]',
        'retention={"max_age":"1d"}',
        'previous_retention={"max_age":"forever"}',
    }
    assert "previous" not in change()


def test_a_long_access_list_hides_neither_the_widest_grant_nor_the_retention(node):
    users = [f"user:{n:060}" for n in range(90)]
    properties = {"access_control": {"view": [*users, "everyone"]}, "retention": {"max_runs": 1}}
    node.ok("POST", "/workflows", definition("etl", properties=properties))
    detail = export(node)[-1]["detail"]
    assert "view:everyone" in detail
    assert 'retention={"max_runs":1}' in detail
    assert len(detail) < 2100
