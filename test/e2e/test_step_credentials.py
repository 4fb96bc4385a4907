"""Behind a login: the right to secrets and the token of a step, on one node and in a cluster."""

import json
import signal
import subprocess
import time

import jwt
import pytest
from harness import BIN, eventually
from login_harness import NOBODY, LoginNode, bearer, first_token, tutti_at
from role_harness import User, grant
from secret_harness import (
    MANUAL,
    Run,
    files_with,
    push_job,
    set_secret,
    token_of_a_step,
)

TUTTI = BIN / "tutti"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(
        tmp_path_factory.mktemp("node"),
        "--shards",
        2,
        "--sandbox",
        "off",
        "--step-token-lifetime",
        "1s",
    )
    grant(started, "bob", "run namespace:bob.")
    yield started
    started.stop()


def claims_of(node, token, audience="tutti", leeway=600):
    keys = jwt.PyJWKSet.from_dict(
        node.call("GET", "/.well-known/jwks.json", headers=NOBODY, base="").json
    )
    key = keys[jwt.get_unverified_header(token)["kid"]]
    return jwt.decode(token, key, ["ES256"], issuer="tutti", audience=audience, leeway=leeway)


def announce(node, token, name="bob.ready"):
    return node.call("POST", "/signals", {"name": name, "params": {"n": 1}}, bearer(token)).status


def report(node, job, status):
    poll = {
        "worker": "w",
        "lease_ms": 600000,
        "reports": [{"job": job["job"], "fence": job["fence"], "status": status}],
    }
    eventually(
        lambda: node.ok("POST", "/workers/hold/poll", poll)["receipts"][0]["verdict"] == "accepted"
    )


def test_the_owner_needs_the_right_at_each_launch_whoever_starts(node):
    set_secret(node, "db/password", "hunter2")
    push_job(
        node, "reader", "bob", env={"PW": {"secret": "db/password"}}, script='echo "${#PW} $PW"'
    )
    assert "[bob] lacks the permission [run on secret:db/password]" in Run(node, "reader").failure()
    refusal = node.get("/audit?outcome=refused")["elements"][0]
    assert (refusal["user"], refusal["via"], refusal["right"]) == (
        "bob",
        "reader/1/only",
        "run on secret:db/password",
    )
    grant(node, "bob", "run secret:db/*")
    assert Run(node, "reader").log() == "7 ***\n"
    node.tutti("role", "revoke", "run", "user:bob", "--on", "secret:db/*")
    assert "lacks the permission" in Run(node, "reader").failure()


def test_a_step_with_a_token_finds_the_command_line(node):
    push_job(node, "asking", "bob", script="tutti whoami")
    assert json.loads(Run(node, "asking").log())["user"] == "bob"


def test_a_child_does_not_borrow_the_right_of_its_parents_owner(node):
    set_secret(node, "parents", "hunter2")
    grant(node, "pia", "admin cluster")
    push_job(node, "child", "bob", env={"PW": {"secret": "parents"}}, script="ls")
    node.run(
        "workflow: {id: parent, owner: pia, jobs: [subworkflow: {id: child, version: default}]}",
        code=1,
    )
    assert "[bob] lacks" in json.dumps(
        node.get("/workflows/child/instances/1/runs/1/steps/only/attempts/1")
    )


def test_users_see_and_set_only_their_secrets(node):
    set_secret(node, "other", "hunter2")
    cleo = User(node, "cleo", "edit secret:cleo/*")
    set_secret(cleo, "cleo/key", "hunter2")
    cleo.lacks(
        "edit on secret:other", "PUT", "/secrets?name=other&name=cleo/key", {"value": "mine"}
    )
    assert [x["name"] for x in cleo.get("/secrets")["elements"]] == ["cleo/key"]


def test_the_command_line_works_in_a_step_and_in_a_loop(node):
    push_job(node, "bob.next", "bob", type="noop")
    push_job(
        node, "caller", "bob", script=f'{TUTTI} run bob.next >/dev/null && echo "$TUTTI_TOKEN"'
    )
    assert Run(node, "caller").log() == "***\n"
    start = node.get("/audit?q=bob.next/versions")["elements"][0]
    assert (start["user"], start["via"]) == ("bob", "caller/1/only")
    job = {
        "id": "a",
        "type": "shell",
        "retry": {"errors": 0},
        "script": f"TUTTI_TOKEN=$({TUTTI} step token) {TUTTI} signal send bob.loop -p i=$i",
    }
    loop = {"foreach": {"id": "each", "ranges": {"i": {"to": 2}}, "jobs": [{"job": job}]}}
    node.run("workflow: " + json.dumps({"id": "looped", "owner": "bob", "jobs": [loop]}))
    assert node.get("/signals?name=bob.loop&first=5")["total_count"] == 2


def test_a_token_expires_for_others_and_lasts_here_until_its_step_ends(node):
    token, job = token_of_a_step(node, "bob")
    claims = claims_of(node, token)
    assert (
        claims["sub"],
        claims["workflow_id"],
        claims["step_id"],
        claims["exp"] - claims["iat"],
    ) == ("bob", "held", "only", 1)
    eventually(lambda: time.time() > claims["exp"])
    with pytest.raises(jwt.ExpiredSignatureError):
        claims_of(node, token, leeway=0)
    assert (announce(node, token), announce(node, token, "foreign")) == (200, 403)
    fresh = node.tutti("step", "token", "--audience", "warehouse", token=token).stdout.strip()
    assert claims_of(node, fresh, "warehouse")["exp"] > claims["exp"]
    head, _, signature = token.split(".")
    changed = jwt.utils.base64url_encode(json.dumps(claims | {"sub": "ana"}).encode()).decode()
    for wrong in (fresh, f"{head}.{changed}.{signature}", jwt.encode(claims, None, "none")):
        assert announce(node, wrong) == 401
    report(node, job, "succeeded")
    assert announce(node, token) == 401
    assert files_with(node, signature) == []


def test_the_token_of_an_admins_step_does_not_administer(node):
    grant(node, "pia", "admin cluster")
    token, job = token_of_a_step(node, "pia")
    for request in (
        "POST /tokens",
        "POST /grants",
        "POST /workflows",
        "PUT /secrets?name=x",
        "GET /secrets",
        "GET /audit",
        "POST /cluster/tokens",
        "DELETE /workflows/held",
    ):
        assert node.call(*request.split(), MANUAL, bearer(token)).status == 403, request
    report(node, job, "succeeded")


def test_a_step_reaches_an_api_with_tls(start_node, tmp_path):
    pem = tmp_path / "both.pem"
    pem.write_bytes(
        subprocess.check_output(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:P-256",
                "-nodes",
                "-keyout",
                "-",
                "-subj",
                "/CN=test",
                "-addext",
                "subjectAltName=DNS:localhost",
            ]
        )
    )
    node = start_node(
        "--shards",
        2,
        "--login",
        "required",
        "--sandbox",
        "off",
        "--tls-cert",
        pem,
        "--tls-key",
        pem,
    )
    job = {
        "id": "a",
        "type": "shell",
        "retry": {"errors": 0},
        "script": f"{TUTTI} step token && ! env | grep 'PRIVATE.KEY-'",
    }
    tutti_at(
        tmp_path,
        "run",
        node.file("workflow: " + json.dumps({"id": "w", "jobs": [{"job": job}]})),
        TUTTI_CA_FILE=pem,
        TUTTI_SERVER=f"https://localhost:{node.address.split(':')[-1]}",
        TUTTI_TOKEN=first_token(node),
    )


def test_secrets_tokens_and_audit_hold_in_a_cluster_that_loses_a_node(node, start_cluster):
    key = node.tutti("secret", "keygen").stdout

    def member(folder, *options):
        (folder / "key").write_text(key)
        return LoginNode(
            folder, *options, "--secret-key-file", folder / "key", "--labels", folder.name
        )

    first, second, third = nodes = start_cluster("--sandbox", "off", make_node=member)
    grant(first, "bob", "run secret:shared")
    for n, at in enumerate(nodes):
        name = at.folder.name
        push_job(
            first,
            name,
            "bob",
            node_labels=[name],
            env={"PW": {"secret": "shared"}},
            script=f'{TUTTI} -s {second.url} step token >/dev/null && echo "${{#PW}} $PW"',
        )
        set_secret(nodes[n - 1], "shared", "Zq8vK2" + "!" * n)
        assert Run(first, name).log() == f"{6 + n} ***\n"
    (third.folder / "key").write_text(node.tutti("secret", "keygen").stdout)
    assert "which node 3 does not have" in Run(first, "node3").failure()
    token, job = token_of_a_step(first, "bob")
    report(first, job, "running")  # Else the hand-out might be lost with the node.
    changes = "/audit?q=name=shared&outcome=done"
    eventually(lambda: len(first.get(changes)["elements"]) == 3)
    first.stop(signal.SIGKILL)
    nodes.wait_until_balanced()
    eventually(lambda: third.call("POST", "/step-token", headers=bearer(token)).status == 200)
    eventually(lambda: second.call("GET", "/workflows?first=9").status == 200)
    assert claims_of(second, token)["sub"] == "bob"
    entries = eventually(lambda: third.call("GET", changes).json.get("elements"))
    assert sorted(x["node"] for x in entries) == [1, 2, 3]
    assert Run(second, "node2").log() == "8 ***\n"
    assert not any(files_with(x, "Zq8vK2") for x in nodes)
