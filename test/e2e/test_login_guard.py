"""No node, folder or cluster is open by accident."""

import shutil
import subprocess

import pytest
import skips
from executor_harness import Executor, make_token
from harness import BIN, PATIENCE, Node, eventually, free_address
from isolation_harness import Step, need_namespaces
from login_harness import bearer, first_token

OWN_NETWORK = ["unshare", "--map-root-user", "--net"]


@pytest.fixture
def start(tmp_path):
    """Starts and stops a node in a network of its own; gives the word for how it went."""
    if (
        not shutil.which("unshare")
        or subprocess.run([*OWN_NETWORK, "true"], check=False).returncode
    ):
        skips.unsupported("the kernel allows no network namespace")

    def once(*options, host="0.0.0.0"):
        line = [
            *OWN_NETWORK,
            "sh",
            "-c",
            'ip link set lo up && exec "$@"',
            "-",
            BIN / "tuttid",
            "--data",
            tmp_path / "data",
            "--shards",
            "1",
            "--sandbox",
            "off",
            "--http",
            f"{host}:0",
            *options,
        ]
        with subprocess.Popen(
            line, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        ) as process:
            ready = process.stdout.readline()
            process.terminate()
            log = process.communicate(timeout=PATIENCE)[1]
        if not ready:
            return "refused" if "but authentication is not configured" in log else "failed"
        return next((x for x in ("api-open", "login-required") if x in log), "quiet")

    return once


def test_a_new_folder_is_not_served_beyond_loopback_unless_told_how(start, tmp_path):
    assert start() == start(host="[::]") == "refused"
    assert not (tmp_path / "data").exists()
    assert start("--login", "none", host="192.0.2.1") == "failed"
    assert start(host="127.0.0.1") == "quiet"
    assert start() == "refused"
    assert start("--login", "none") == "api-open"
    assert start() == "refused"


def test_a_member_that_serves_other_machines_requires_login_and_has_safe_settings(start, tmp_path):
    node = Node(tmp_path, "--shards", 1, "--listen", free_address())
    try:
        checks = {found["check"] for found in node.get("/cluster/doctor")["findings"]}
        assert checks & {"login", "environment", "smtp-hosts"} == {"login"}
    finally:
        node.stop()
    # A member that was open must not lock the users of its cluster out.
    assert start("--login", "none") == "api-open"
    assert start() == "refused"
    shutil.rmtree(tmp_path / "data")
    assert start("--listen", "127.0.0.1:7070") == "login-required"


def test_without_login_only_the_own_account_and_its_steps_are_served(start_node, tmp_path):
    def status_for(uid, url):
        line = ["curl", "--silent", "--noproxy", "*", "--write-out", "\n%{http_code}", url]
        output = subprocess.check_output(line, user=uid, text=True, timeout=PATIENCE)
        return int(output.rpartition("\n")[2])

    need_namespaces()
    options = ("--shards", 1, "--executor-listen", free_address(), "--labels", "member")
    node = start_node(*options, "--run-as", "ana=41001", "--podman", "none")
    executor = Executor(
        tmp_path, [node], make_token(node), "--run-as", "ana=41002", "--labels", "executor"
    )
    try:
        executor.wait_until_listed(node)
        script = 'curl --fail --silent "$TUTTI_SERVER/api/v3/node" >/dev/null && echo $TUTTI_SERVER'
        on_member, on_executor = (
            Step(node, script, node_labels=[label]).output().strip()
            for label in ("member", "executor")
        )
    finally:
        executor.stop()
    for path in ("/", "/metrics", "/api/v3/workflows", "/api/v3/shell/status"):
        assert status_for(41001, node.url + path) == 403
    assert status_for(41001, node.url + "/readyz") == 200
    assert status_for(41001, on_executor + "/api/v3/node") == 403

    node.stop()
    node = start_node(*options, "--http", node.address, folder=node.folder)
    assert status_for(41001, on_member + "/api/v3/node") == 200
    node.stop()
    node = start_node("--login", "none", folder=node.folder)
    assert status_for(41001, node.url + "/api/v3/node") == 200


def test_a_folder_of_an_earlier_release_is_not_open_and_remembers_a_login(start, tmp_path):
    start(host="127.0.0.1")
    (tmp_path / "data/login").unlink()
    assert start(host="127.0.0.1") == "quiet"
    assert start() == "refused"
    assert start("--trusted-proxies", "192.0.2.7") == start() == "login-required"
    assert start("--login", "none") == "api-open"
    assert start(host="127.0.0.1") == "login-required"
    (tmp_path / "data/login").write_text("")
    assert start() == "login-required"


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ("--tls-cert a.pem", "tls-key"),
        ("--tls-cert a.pem --tls-key b.pem", "tls-cert a.pem: No such file"),
        ("--tls-client-ca a.pem", "requires TLS"),
        ("--trusted-proxies 0.0.0.0/0", "'0.0.0.0/0'"),
        ("--trusted-proxies beef", "'beef'"),
        ("--trusted-proxies cert:edge", "tls-client-ca"),
        ("--login none --trusted-proxies ::1", "remove one"),
        ("--oidc-issuer http://id.invalid --oidc-client-id x", "https://"),
    ],
)
def test_options_that_cannot_work_are_refused_before_anything_is_written(tmp_path, options, said):
    done = subprocess.run(
        [BIN / "tuttid", "--data", "data", "--http", "127.0.0.1:0", *options.split()],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode != 0
    assert said in done.stderr
    assert not list(tmp_path.iterdir())


def test_a_login_at_one_node_closes_all_nodes_and_tokens_hold_at_each(start_cluster):
    def statuses(headers=None):
        return {x.call("GET", "/whoami", headers=headers).status for x in cluster}

    cluster = start_cluster(size=2)
    joining = cluster[0].ok("POST", "/cluster/tokens")["token"]
    cluster[1].options += ("--login", "required")
    cluster.restart(1)
    eventually(lambda: statuses() == {401})
    (folder := cluster.folder / "late").mkdir()
    cluster.append(
        Node(folder, "--listen", free_address(), "--join", cluster.first_link, "--token", joining)
    )
    assert statuses() == {401}
    token = first_token(cluster[2])
    cluster.restart(0)
    assert statuses() == {401}
    eventually(lambda: statuses(bearer(token)) == {200})
    eventually(
        lambda: (
            cluster[1]
            .call("DELETE", "/tokens/" + token.split("_")[1], headers=bearer(token))
            .status
            < 500
        )
    )
    assert statuses(bearer(token)) == {401}
