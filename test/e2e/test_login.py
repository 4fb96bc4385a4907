"""Tokens, sessions, proxies, the header `user`, and the contexts of the command line."""

import contextlib
import http.client
import json
import time

import pytest
from harness import PATIENCE, eventually
from login_harness import NOBODY, LoginNode, bearer, tutti_at
from secret_harness import files_with, serving

PROXY = "127.0.0.9"
NOOP = "workflow: {id: one, owner: ana, jobs: [{job: {id: a, type: noop}}]}"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    # The path of its Unix socket is longer than the address of a socket may be.
    started = LoginNode(
        tmp_path_factory.mktemp("long" * 25),
        "--shards",
        4,
        "--speak-for-others",
        "portal",
        "--trusted-proxies",
        "127.0.0.8/30",
        "--proxy-groups-header",
        "X-Groups",
    )
    yield started
    started.stop()


def id_of(token):
    return token.split("_")[1]


def test_a_token_is_made_listed_used_and_revoked_and_never_stored(node):
    token = node.tutti(
        "token",
        "create",
        "--for",
        "user:bob",
        "--group",
        "group:data",
        "--purpose",
        "nightly export",
        "--valid",
        "2h",
    ).stdout.strip()
    assert (
        node.whoami(bearer(token)).json.items()
        >= {"user": "bob", "method": "token", "admin": False}.items()
    )
    [listed] = json.loads(node.tutti("token", "list", token=token).stdout)["tokens"]
    assert (listed["groups"], listed["expires_at"] - listed["created_at"]) == (["data"], 7_200_000)
    assert "nightly export" in node.tutti("token", "-o", "text").stdout
    node.tutti("token", "revoke", token)
    said = node.tutti("cluster", "status", token=token, code=4).stderr
    assert all(x in said for x in ("revoked", "[view on cluster]", "from a cluster admin"))
    assert files_with(node, "nightly export")
    assert files_with(node, token.split("_")[2]) == []
    assert token.split("_")[2] not in json.dumps(listed)


def test_a_token_expires(node):
    token = node.token("brief", valid_seconds=1)
    eventually(lambda: b"has expired" in node.whoami(bearer(token)).body)
    assert node.get("/tokens?for=brief") == {"tokens": []}


def test_tokens_are_listed_in_pages(node):
    made = sorted(id_of(node.token("paged")) for _ in range(3))
    first = node.get("/tokens?for=paged&first=2")
    rest = node.get(f"/tokens?for=paged&cursor={first['next_cursor']}")
    assert [x["id"] for x in first["tokens"] + rest["tokens"]] == made


def test_a_wrong_credential_gets_401_and_public_routes(node):
    wrong = ("", "tutti_", "a.b.c", "..", "\xff", node.admin_token[:-1], node.admin_token + "0")
    for headers in (
        *map(bearer, wrong),
        NOBODY | {"user": "ana"},
        {"Authorization": "Basic YW5hOg=="},
    ):
        answer = node.whoami(headers)
        assert (answer.status, answer.json["status"]) == (401, "UNAUTHORIZED")
        assert answer.headers.get_all("WWW-Authenticate") == ['Bearer realm="tutti"']
        assert node.call("GET", "/auth/methods", headers=headers, base="").json["methods"] == [
            "token",
            "proxy",
        ]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("purpose", ""),
        ("user", "a\nb"),
        ("groups", [1]),
        ("admin", "yes"),
        ("valid_seconds", 0),
        ("valid_seconds", 2**63),
        ("valid", 5),
    ],
)
def test_a_bad_member_of_a_token_is_named(node, name, value):
    answer = node.call("POST", "/tokens", {"purpose": "x", name: value})
    assert answer.status == 400
    assert f"[{name}]" in answer.json["message"]


def test_users_make_no_token_that_exceeds_or_outlives_their_own(node):
    own = node.token("eve", ["data"], valid_seconds=3600)
    for more, why in (
        ({"user": "ana"}, "another user"),
        ({"admin": True}, "has admin"),
        ({"speaks_for_others": True}, "impersonate"),
        ({"groups": ["ops"]}, "[ops]"),
        ({"valid_seconds": 91 * 86400}, "90 days"),
    ):
        answer = node.call("POST", "/tokens", {"purpose": "x"} | more, bearer(own))
        assert (answer.status, why in answer.json["message"]) == (403, True)
    assert (
        node.call("DELETE", f"/tokens/{id_of(node.admin_token)}", headers=bearer(own)).status == 403
    )
    child = node.call("POST", "/tokens", {"purpose": "x"}, bearer(own)).json["token"]
    assert node.whoami(bearer(child)).json | {"warning": ""} == node.whoami(bearer(own)).json | {
        "warning": ""
    }
    node.ok("DELETE", f"/tokens/{id_of(own)}")
    assert node.whoami(bearer(child)).status == 401


def test_only_services_that_may_speak_for_others_name_another_user(node):
    assert node.call("GET", "/whoami", headers={"user": "ana"}).json["admin"]
    assert node.call("GET", "/whoami", headers={"user": "carl"}).status == 403
    for name, more in (("portal", {}), ("gateway", {"speaks_for_others": True, "admin": True})):
        headers = bearer(node.token(name, ["services"], **more)) | {"user": "carl"}
        who = node.whoami(headers).json
        assert (who["user"], who["via"], who["groups"], who["admin"]) == ("carl", name, [], False)
        assert node.call("POST", "/tokens", {"purpose": "x"}, headers).status == 403
        assert node.call("POST", "/session", headers=headers).status == 400


def test_a_name_in_a_body_is_not_believed(node):
    node.push(NOOP)
    node.ok(
        "POST",
        "/workflows/one/versions/active/actions/start",
        {"initiator": {"type": "manual", "user": "boss"}},
    )
    assert "boss" not in json.dumps(node.get("/workflows/one/instances/1/runs/1?wait_ms=60000"))
    node.ok("POST", "/grants", {"subject": "user:dan", "role": "edit", "scope": "cluster"})
    denied = node.tutti(
        "push", node.file(NOOP.replace("one", "two")), "-o", "json", token=node.token("dan"), code=4
    )
    assert "permission_denied" in denied.stderr


def test_a_session_cookie_serves_its_own_site_until_it_or_its_token_ends(node):
    token = node.token("fay")
    first, second = (
        node.call("POST", "/session", headers=bearer(token)).headers["Set-Cookie"] for _ in range(2)
    )
    assert {"HttpOnly", "SameSite=Strict"} <= set(first.split("; "))
    first, second = (NOBODY | {"Cookie": "other=1; " + x.split(";")[0]} for x in (first, second))
    assert (
        node.call("DELETE", "/session", headers=first | {"Origin": "http://other.example"}).status
        == 403
    )
    assert "Max-Age=0" in node.call("DELETE", "/session", headers=first).headers["Set-Cookie"]
    assert (node.whoami(first).status, node.whoami(second).json["user"]) == (401, "fay")
    node.ok("DELETE", f"/tokens/{id_of(token)}")
    assert node.whoami(second).status == 401


def test_a_stream_ends_when_its_token_is_revoked(node):
    token = node.token("watcher", admin=True)
    with contextlib.closing(http.client.HTTPConnection(node.address, timeout=PATIENCE)) as link:
        link.request("GET", "/api/v3/events", headers=bearer(token))
        stream = link.getresponse()
        assert stream.status == 200
        node.ok("DELETE", f"/tokens/{id_of(token)}")
        time.sleep(2)  # The documented delay for open streams.
        node.run(NOOP.replace("one", "unseen"))
        for line in stream:
            assert b"unseen" not in line


def test_the_header_of_a_proxy_counts_from_its_address_only(node):
    def whoami(source, *headers, path="whoami"):
        with contextlib.closing(
            http.client.HTTPConnection(node.address, source_address=(source, 0))
        ) as link:
            link.putrequest("GET", f"/api/v3/{path}")
            for header in headers:
                link.putheader(*header)
            link.endheaders()
            return json.load(link.getresponse())

    named = ("x-forwarded-USER", "gil")
    who = whoami(PROXY, named, ("X-Groups", "a, b"))
    assert (who["user"], who["groups"], who["method"]) == ("gil", ["a", "b"], "proxy")
    for refused in (whoami("127.0.0.12", named), whoami(PROXY), whoami(PROXY, named, named)):
        assert refused["status"] == "UNAUTHORIZED"
    for source in (PROXY, "127.0.0.12"):
        whoami(
            source,
            named,
            ("X-Forwarded-For", "192.0.2.1"),
            ("X-Forwarded-For", "192.0.2.2, 192.0.2.3"),
            path="audit",
        )
    assert [x["from"] for x in node.get("/audit?first=2")["elements"]] == [
        "127.0.0.12",
        f"192.0.2.3 via {PROXY}",
    ]


def test_contexts_keep_servers_and_their_logins_apart(node, start_node, tmp_path):
    def user(*words, **variables):
        return json.loads(tutti_at(tmp_path, "whoami", *words, USER="local", **variables).stdout)[
            "user"
        ]

    other = start_node("--shards", 1)
    file = tmp_path / "tutti/contexts.json"
    tutti_at(tmp_path, "login", node.url, stdin="tutti_wrong\n", code=4)
    assert "no token" in tutti_at(tmp_path, "login", node.url, code=4).stderr
    assert not file.exists()
    for encoding in ("utf-8", "utf-16-le"):
        (tmp_path / "token").write_text(f"\ufeff{node.token('hal')}\r\n", encoding)
        tutti_at(tmp_path, "login", node.url, "--context", "prod", "--token-file", "token")
    assert (user(), user("-s", other.url), user(TUTTI_TOKEN=node.admin_token)) == (
        "hal",
        "local",
        "ana",
    )
    assert file.stat().st_mode & 0o077 == 0
    tutti_at(tmp_path, "login", other.address, "--context", "dev")
    assert (user(), user("--context", "prod"), user(TUTTI_SERVER=node.url)) == (
        "local",
        "hal",
        "hal",
    )
    tutti_at(tmp_path, "runs", "--active", "--context", "prod", "-s", other.url, code=2)
    tutti_at(tmp_path, "runs", "--active", TUTTI_CONTEXT="nope", code=2)
    tutti_at(tmp_path, "context", "use", "prod")
    tutti_at(tmp_path, "logout")
    assert "tutti login" in tutti_at(tmp_path, "runs", "--active", code=4).stderr
    tutti_at(tmp_path, "login", stdin=node.admin_token)
    assert user() == "ana"
    left = json.loads(tutti_at(tmp_path, "context", "remove", "prod").stdout)
    assert left == {"current": "", "contexts": [{"name": "dev", "server": other.url}]}


@pytest.mark.parametrize(("status", "sent"), [(404, [None]), (401, [None, "Bearer secret"])])
def test_a_token_is_sent_only_to_who_asks_for_a_login(tmp_path, status, sent):
    seen = []
    with serving(
        lambda request, _: seen.append(request.headers["Authorization"]) or (status, "")
    ) as url:
        tutti_at(tmp_path, "login", url, "--token-file", "-", stdin="secret", code=4)
    assert seen == sent


def test_a_login_in_the_environment_does_not_disturb_a_node_for_one_run(node, tmp_path):
    tutti_at(tmp_path, "run", node.file(NOOP), "--data", "data", TUTTI_TOKEN=node.admin_token)
