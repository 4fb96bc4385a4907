"""docs/operate/upgrade.md. test/faults/rolling_upgrade.py rolls back with the real previous release."""

import re
import subprocess

import pytest
from harness import BIN, Node, eventually

HOLD = "--hold-upgrade=true"


def layout(data):
    return int(re.search(r"version (\d+)", (data / "format").read_text())[1])


def make_older(folder, releases=1):
    """Creates an empty data directory with the format of an earlier release, and returns that."""
    node = Node(folder, "--shards", 4)
    node.stop()
    version = layout(node.data) - releases
    (node.data / "format").write_text(f"version {version}\nshards 4\nnode 1\n")
    return version


def is_held(node):
    return "the upgrade is held" in node.tutti("status", "-o", "text", code=None).stdout


def test_a_single_node_keeps_its_format_until_it_is_finalized(start_node, tmp_path):
    old = make_older(tmp_path)
    node = start_node(HOLD, folder=tmp_path)
    assert layout(node.data) == old
    assert is_held(node)
    for _ in range(2):
        assert node.ok("POST", "/cluster/actions/finalize") == {"finalized": True}
    assert layout(node.data) == old + 1
    assert not is_held(node)
    node.stop()
    assert not is_held(start_node(HOLD, folder=tmp_path))


@pytest.mark.parametrize("options", [(), (HOLD,)])
def test_nothing_is_held_without_the_option_or_without_old_data(start_node, tmp_path, options):
    if not options:
        make_older(tmp_path)
    assert not is_held(start_node(*options, folder=tmp_path))


def test_a_hold_that_would_skip_a_release_is_rejected(tmp_path):
    old = make_older(tmp_path, releases=2)
    done = subprocess.run(
        [BIN / "tuttid", "--data", tmp_path / "data", "--http", "127.0.0.1:0", HOLD],
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert "cannot hold the upgrade" in done.stderr
    assert layout(tmp_path / "data") == old


def test_one_member_holds_a_cluster_until_another_finalizes_it(start_cluster):
    def make_node(folder, *options):
        if folder.name != "node1":
            return Node(folder, *options)
        make_older(folder)
        return Node(folder, *options, HOLD)

    cluster = start_cluster(make_node=make_node)
    held = cluster[2].get("/cluster")
    assert held["upgrade_held"]
    page = cluster[2].tutti("cluster", "status", "-o", "text").stdout
    assert "the upgrade is held by node 1 (not by nodes 2, 3)" in page
    assert "is finalized" in cluster[2].tutti("cluster", "finalize", "-o", "text").stdout
    eventually(lambda: all(x.get("/cluster")["protocol"] == held["protocol"] + 1 for x in cluster))
    assert not cluster[0].get("/cluster")["upgrade_held"]


def test_a_finalization_that_waits_for_a_member_promises_no_rollback(start_cluster):
    def make_node(folder, *options):
        if folder.name == "node1" and HOLD not in options:
            make_older(folder)
            options += (HOLD,)
        return Node(folder, *options)

    cluster = start_cluster(make_node=make_node)
    cluster[0].stop()
    eventually(lambda: cluster[1].get("/cluster")["shards"]["serving"] == 4)
    assert cluster[1].ok("POST", "/cluster/actions/finalize") == {"finalized": False}
    for words in (("cluster", "status"), ("status",), ("admin", "doctor")):
        page = " ".join(cluster[1].tutti(*words, "-o", "text", code=None).stdout.split())
        assert "will be finalized when node 1 returns" in page
        assert not re.search("can roll back|roll it back", page)
    cluster.restart(0)
    eventually(lambda: not cluster[2].get("/cluster")["upgrade_held"])
