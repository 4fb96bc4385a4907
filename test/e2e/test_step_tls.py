"""How `tutti` in a step verifies the certificate of the API."""

import json
import subprocess

import pytest
from harness import eventually
from login_harness import tutti_at


def make_certificate(folder, name, *flags):
    subprocess.run(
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
            f"{name}.key",
            "-out",
            f"{name}.pem",
            "-subj",
            f"/CN={name}",
            *flags,
        ],
        cwd=folder,
        check=True,
        capture_output=True,
    )


def issue(folder, names, with_chain=False):
    make_certificate(
        folder,
        "server",
        "-CA",
        "ca.pem",
        "-CAkey",
        "ca.key",
        "-addext",
        f"subjectAltName={names}",
        "-addext",
        "basicConstraints=CA:false",
    )
    if with_chain:
        (folder / "server.pem").write_text(
            (folder / "server.pem").read_text() + (folder / "ca.pem").read_text()
        )


@pytest.fixture
def start(start_node, tmp_path):
    make_certificate(tmp_path, "ca")
    return lambda *options: start_node(
        "--shards",
        1,
        "--login",
        "required",
        "--sandbox",
        "off",
        "--tls-cert",
        tmp_path / "server.pem",
        "--tls-key",
        tmp_path / "server.key",
        *options,
    )


def admin(node, *words, code=0):
    return tutti_at(node.folder, *words, "-s", f"unix:{node.data}/admin.sock", code=code)


def push(node, script):
    job = {"id": "a", "type": "shell", "retry": {"errors": 0}, "script": script}
    admin(
        node,
        "push",
        node.file("workflow: " + json.dumps({"id": "w", "owner": "ana", "jobs": [{"job": job}]})),
    )


@pytest.mark.parametrize("with_chain", [True, False])
def test_a_running_step_calls_the_api_after_a_renewal(start, tmp_path, with_chain):
    issue(tmp_path, "IP:127.0.0.1", with_chain)
    node = start(*(() if with_chain else ("--tls-ca", tmp_path / "ca.pem")))
    push(
        node,
        f"set -e; cd {tmp_path}; tutti whoami; touch waiting; until test -e renewed; do sleep 0.05; done; "
        "tutti whoami > second || true; touch finished",
    )
    admin(node, "run", "w", "--detach")
    eventually((tmp_path / "waiting").exists)
    issue(tmp_path, "IP:127.0.0.1", with_chain)
    (tmp_path / "renewed").touch()
    eventually((tmp_path / "finished").exists)
    assert "ana" in (tmp_path / "second").read_text()
    assert "tls-reloaded" in node.log.read_text()
    assert "warning step-" not in node.log.read_text()


def test_a_wildcard_certificate_works_and_the_node_warns_of_its_limits(start, tmp_path):
    issue(tmp_path, "DNS:*.example.test")
    node = start()
    assert "step-server-not-certified" in node.log.read_text()
    assert "step-ca-unknown" in node.log.read_text()
    push(
        node,
        "tutti whoami; { TUTTI_TLS_SERVER_NAME= tutti whoami 2>&1 || true; } | grep step-server",
    )
    admin(node, "run", "w")
