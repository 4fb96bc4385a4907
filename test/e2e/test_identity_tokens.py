"""The OpenID Connect tokens of steps, as PyJWT verifies them."""

import base64
import json
import signal
import subprocess

import jwt
import pytest
from executor_harness import Executor, executor_port, make_token
from harness import BIN, PATIENCE, eventually
from isolation_harness import need_namespaces
from login_harness import NOBODY, LoginNode, bearer
from manifest_harness import Project
from secret_harness import Run, push_job, serving

ISSUER = "https://tutti.example.com"
OPTIONS = ("--identity-issuer", ISSUER, "--shards", 2)
JOB = {"script": 'cat "$T"', "env": {"T": {"secret": "oidc:vault", "as": "file", "mask": False}}}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), *OPTIONS, "--sandbox", "off")
    started.tutti("project", "create", "sales")
    yield started
    started.stop()


def keys_of(node):
    discovery = node.call("GET", "/.well-known/openid-configuration", headers=NOBODY, base="").json
    assert discovery["issuer"] == ISSUER
    keys = node.call(
        "GET", discovery["jwks_uri"].removeprefix(ISSUER), headers=NOBODY, base=""
    ).json["keys"]
    assert all(key.keys() == {"kty", "kid", "use", "alg", "n", "e"} for key in keys)
    return {key["kid"]: jwt.PyJWK(key) for key in keys}


def key_id(token):
    return jwt.get_unverified_header(token)["kid"]


def verified(node, token):
    return jwt.decode(
        token, keys_of(node)[key_id(token)], ["RS256"], issuer=ISSUER, audience="vault"
    )


def token_of(node, name="report", **job):
    push_job(node, name, **JOB | job)
    return Run(node, name).log().strip()


@pytest.mark.parametrize(
    ("name", "flags", "stored", "subject", "project"),
    [
        ("sales.load", [], "sales.load", "project:sales", "sales"),
        (
            "sales.load",
            ["--env", "sales@dev"],
            "env--sales--dev.sales.load",
            "project:sales@dev",
            "sales@dev",
        ),
        ("sales.load", ["--trial"], "sales.load.trial-ana", "trial:ana", None),
        ("load", [], "load", "user:ana", None),
    ],
)
def test_the_subject_names_the_project_the_environment_and_the_workflow(
    node, name, flags, stored, subject, project
):
    node.ok("PUT", "/environments/sales@dev", {})
    workflow = {"id": name, "jobs": [{"job": {"id": "only", "type": "shell"} | JOB}]}
    node.tutti("run", node.file("tutti: 2\nworkflow: " + json.dumps(workflow)), *flags)
    claims = verified(node, node.tutti("logs", stored, 1, "only", "-o", "text").stdout.strip())
    assert (claims["sub"], claims.get("project"), claims["trial"]) == (
        f"{subject}:workflow:{name}",
        project,
        "--trial" in flags,
    )


def test_a_project_can_have_one_short_subject(node):
    job = {"env": {"T": JOB["env"]["T"] | {"secret": "oidc:vault#project"}}}
    assert verified(node, token_of(node, "sales.any", **job))["sub"] == "project:sales"
    for suffix in ("", "#project"):
        step = f"job: {{id: a, type: shell, script: ls, env: {{T: {{secret: 'oidc://iam.googleapis.com/pool{suffix}'}}}}}}"
        assert (
            "127 bytes" in node.push(f"workflow: {{id: sales.{'w' * 110}, jobs: [{step}]}}").stdout
        ) == (not suffix)


@pytest.mark.parametrize(
    ("job", "hours"), [({}, 24), ({"timeout": "5h"}, 5.5), ({"timeout": "3d"}, 24)]
)
def test_a_token_lasts_for_the_timeout_of_its_step(node, job, hours):
    claims = verified(node, token_of(node, **job))
    assert claims["exp"] - claims["iat"] == hours * 3600


def test_a_push_warns_about_a_token_that_would_expire_or_be_missing(node, start_node):
    yaml = "workflow: {id: long, owner: ana, jobs: [job: {id: only, type: shell, script: ls, timeout: 3d, env: {T: {secret: 'oidc:a'}}}]}"
    assert "identity-token-max-lifetime" in node.tutti("push", node.file(yaml)).stdout
    assert "identity-token-max-lifetime" in str(
        Project(node).deploy({"a.yaml": yaml.replace("long", "PROJECT.long")})
    )
    assert (
        "its audience"
        in node.tutti("push", node.file(yaml.replace("oidc:a", "oidc:")), code=None).stderr
    )
    plain = start_node("--shards", 1)
    assert "identity-issuer" in plain.tutti("push", plain.file(yaml)).stdout
    assert "set the option identity-issuer" in Run(plain, "long").failure()
    assert plain.call("GET", "/.well-known/openid-configuration", base="").status == 404


def test_a_token_is_masked_and_is_no_login(node):
    assert token_of(node, env={"T": {"secret": "oidc:vault", "as": "file"}}) == "***"
    assert (
        node.whoami(
            bearer(token_of(node, env={"T": {"secret": "oidc:tutti", "as": "file", "mask": False}}))
        ).status
        == 401
    )


def test_a_key_is_published_before_it_signs_and_stays_after_a_rotation(start_node):
    node = start_node(*OPTIONS, "--identity-key-rotation", "1s")
    first = token_of(node)
    published = keys_of(node)
    second = eventually(lambda: key_id(token := token_of(node)) != key_id(first) and token)
    assert key_id(second) in published
    node.stop(signal.SIGKILL)
    node = start_node(*OPTIONS, folder=node.folder)
    assert key_id(token_of(node)) == key_id(second)
    assert verified(node, first)["sub"] == verified(node, second)["sub"]


def test_an_expired_or_deleted_key_is_withdrawn(start_node):
    node = start_node(
        *OPTIONS, "--identity-key-rotation", "1s", "--identity-token-max-lifetime", "1s"
    )
    first = token_of(node)
    eventually(lambda: token_of(node) and key_id(first) not in keys_of(node))
    published = keys_of(node).keys()
    node.stop()
    (node.data / "identity.key").unlink()
    node = start_node(*OPTIONS, folder=node.folder)
    eventually(lambda: published.isdisjoint(keys_of(node)))


def test_every_member_has_the_keys_of_the_others(start_cluster):
    nodes = start_cluster("--identity-issuer", ISSUER)
    nodes[1].tutti("project", "create", "sales", "--max-slots", 1, "--max-stored-bytes", "1MB")
    eventually(lambda: len(keys_of(nodes[0])) == 6)
    token = token_of(nodes[2], "sales.load", script='tee out < "$T"', output_files=["out"])
    assert [verified(member, token)["project"] for member in nodes] == ["sales"] * 3
    assert nodes[0].get("/projects/sales/usage")["stored_bytes"] == len(token)


def test_a_sandbox_on_an_executor_gets_the_file(start_node, tmp_path):
    need_namespaces()
    member = start_node(*OPTIONS, *executor_port())
    executor = Executor(
        tmp_path / "one", [member], make_token(member), "--run-as", "ana=41001", "--podman", "none"
    )
    try:
        uid, token = token_of(member, script='id -u; cat "$T"').split()
    finally:
        executor.stop()
    assert (uid, verified(member, token)["step_id"]) == ("41001", "only")


def test_a_pod_gets_the_file_from_its_secret(start_node):
    created = {}

    def kubernetes(request, body):
        if request.command != "POST":
            return 404, {}
        created[body["kind"]] = body
        return 201, body

    with serving(kubernetes) as url:
        node = start_node(*OPTIONS, "--kubernetes-api", url)
        push_job(node, "pod", type="kubernetes", kubernetes={"image": "busybox", "env": JOB["env"]})
        Run(node, "pod")
        pod = eventually(lambda: created.get("Pod"))
    assert {"name": "T", "value": "/var/run/secrets/tutti/T"} in pod["spec"]["containers"][0]["env"]
    assert verified(node, base64.b64decode(created["Secret"]["data"]["T"]))["workflow_id"] == "pod"


@pytest.mark.parametrize(
    "url", ["tutti.example.com", "http://tutti.example.com", ISSUER + "/", ISSUER + "?a=1"]
)
def test_a_node_does_not_start_with_an_unusable_issuer(tmp_path, url):
    ended = subprocess.run(
        [BIN / "tuttid", "--data", tmp_path, "--http", "127.0.0.1:0", "--identity-issuer", url],
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert ended.returncode != 0
    assert "identity-issuer" in ended.stderr
