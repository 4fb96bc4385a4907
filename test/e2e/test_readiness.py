"""What a service manager hears of a node's start."""

import socket
import uuid

import pytest
from harness import PATIENCE, eventually


@pytest.mark.parametrize("abstract", [False, True])
def test_a_node_tells_systemd_that_it_serves(start_node, monkeypatch, tmp_path, abstract):
    name = f"@{uuid.uuid4()}" if abstract else str(tmp_path / "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0" + name[1:] if abstract else name)
        manager.settimeout(PATIENCE)
        monkeypatch.setenv("NOTIFY_SOCKET", name)
        node = start_node()
        assert manager.recv(100) == b"READY=1"
    assert node.call("GET", "/readyz", base="").status == 200


def test_a_node_serves_although_nobody_hears_it(start_node, monkeypatch, tmp_path):
    monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "gone"))
    node = start_node()
    eventually(lambda: "warning readiness-not-told" in node.log.read_text())
    assert node.call("GET", "/readyz", base="").status == 200
