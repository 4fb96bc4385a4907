"""`tutti cluster rotate-ca` with real members, executors and services."""

import contextlib
import re
import signal
import socket
import ssl

import pytest
from executor_harness import Executor, connected, executor_port, make_token
from harness import PATIENCE, Cluster, Node, eventually, free_address
from service_harness import Refused, Service, admit, with_port


def link_of(member):
    return member.options[member.options.index("--listen") + 1]


def copy_identity(member, file):
    """The certificate and key on a member's disk."""
    blocks = re.findall(
        rb"-----BEGIN .*?-----END [A-Z ]+-----\n", (member.data / "cluster").read_bytes(), re.DOTALL
    )
    file.write_bytes(b"".join(blocks[:2]))
    return file


def accepts(member, identity):
    """Whether the TLS handshake succeeds. The member then responds to an invalid frame."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(identity)
    try:
        with context.wrap_socket(
            socket.create_connection(link_of(member).split(":"), PATIENCE)
        ) as link:
            link.sendall(b"\xff" * 16)
            return bool(link.recv(1))
    except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
        return False


def ca_findings(member):
    return [
        finding["subject"]
        for finding in member.get("/cluster/doctor")["findings"]
        if finding["check"] == "ca"
    ]


def test_members_and_join_tokens_outlast_rotations_and_old_certificates_do_not(tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(tmp_path)
        stack.callback(cluster.stop)
        token = cluster[0].ok("POST", "/cluster/tokens")["token"]
        running, absent = (copy_identity(cluster[i], tmp_path / f"{i}.pem") for i in (1, 2))
        assert accepts(cluster[0], running)
        cluster[2].stop()
        for generation in (1, 1, 2):
            assert (
                cluster[1].ok("POST", f"/cluster/ca/rotate?generation={generation}")["generation"]
                == generation
            )
        eventually(
            lambda: ca_findings(cluster[0]) == ["node 3"] and not accepts(cluster[0], running)
        )

        # The only quorum is now a member with the first CA and a restarted one with the third.
        cluster[1].stop(signal.SIGKILL)
        cluster[0].stop(signal.SIGKILL)
        cluster.restart(0)
        cluster.restart(2)
        eventually(lambda: not accepts(cluster[0], absent))
        cluster.restart(1)

        (tmp_path / "late").mkdir()
        late = Node(
            tmp_path / "late",
            *cluster.options,
            "--listen",
            free_address(),
            "--join",
            link_of(cluster[2]),
            "--token",
            token,
        )
        stack.callback(late.stop)
        retired = copy_identity(late, tmp_path / "retired.pem")
        cluster[0].ok("POST", "/cluster/nodes/4/actions/remove")
        eventually(lambda: ca_findings(cluster[0]) == ["cluster"])
        assert accepts(cluster[0], retired)
        assert "generation 3" in cluster[0].tutti("cluster", "rotate-ca", "-o", "text").stdout
        assert not any(accepts(member, retired) for member in cluster)
        assert not ca_findings(cluster[0])


def test_known_clients_outlast_a_rotation_and_unseen_certificates_do_not(tmp_path):
    with contextlib.ExitStack() as stack:
        node = with_port(tmp_path, "--shards", 2, *executor_port())
        stack.callback(lambda: node.stop())  # noqa: PLW0108 - `node` changes
        port, token, unused_token = node.port, make_token(node), admit(node, "late")

        def restart():
            node.stop(signal.SIGKILL)
            return Node(tmp_path, *node.options)

        def start_executor(name):
            executor = Executor(tmp_path / name, [node], token)
            stack.callback(executor.stop)
            executor.wait_until_listed(node)
            return executor

        def call_as_service(file, token=""):
            service = Service([port], tmp_path / file, token)
            try:
                with pytest.raises(Refused, match="not_found"):
                    service.ask("start", workflow_id="absent")
            finally:
                service.kill()

        call_as_service("offline.pem", admit(node, "offline"))
        unseen = start_executor("unseen")
        unseen.process.send_signal(signal.SIGSTOP)
        node = restart()
        start_executor("connected")
        node.tutti("cluster", "rotate-ca", "--overlap", "0s")
        eventually(lambda: node.log.read_text().count("executors-welcome") == 3)
        node = restart()
        unseen.process.send_signal(signal.SIGCONT)
        assert unseen.process.wait(PATIENCE) == 1
        assert "has been replaced; restart it" in unseen.log.read_text()
        node.run("workflow: {id: w, owner: ana, jobs: [job: {id: a, type: shell, script: 'true'}]}")
        start_executor("unseen")
        assert set(connected(node)) == {"connected", "unseen"}
        call_as_service("offline.pem")
        call_as_service("late.pem", unused_token)
        make_token(node)
        assert len(ca_findings(node)) == 1
