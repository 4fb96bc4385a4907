"""Backup of a cluster under load, and recovery from a lost majority."""

import contextlib
import http.client
import json
import os
import signal
import threading
import time
import uuid

import pytest
from backup_harness import backup_after, final_status, offline, restore, start
from blob_harness import MANUAL, definition
from harness import Node, eventually
from platform_harness import attention

PARALLEL = {"run_strategy": {"rule": "PARALLEL", "workflow_concurrency": 100}}
WAITING = """workflow:
  id: NAME
  owner: ana
  run_strategy: parallel
  jobs: [job: {id: wait, type: sleep, sleep_seconds: 3600}]
"""


@contextlib.contextmanager
def starts_in_background(node):
    """Yields the growing list of acknowledged instances."""
    acknowledged, stopping = [], threading.Event()

    def send():
        while not stopping.wait(0.05):
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = node.call_once(
                    "POST",
                    "/api/v3/workflows/orders/versions/active/actions/start",
                    MANUAL | {"request_id": str(uuid.uuid4())},
                    None,
                )
                if response.status == 200 and response.json["workflow_instance_id"]:
                    acknowledged.append(response.json["workflow_instance_id"])

    thread = threading.Thread(target=send)
    thread.start()
    try:
        eventually(lambda: len(acknowledged) >= 10)
        yield acknowledged
    finally:
        stopping.set()
        thread.join()


def verified_replicas(node):
    """A replica that is being moved cannot be read, so the check is repeated."""
    return json.loads(eventually(lambda: node.tutti("admin", "verify", code=None).stdout))[
        "replicas"
    ]


def test_a_backup_under_load_restores_into_a_new_cluster(start_cluster, tmp_path):
    # With four members, the node that takes the backups has to read some shards from others.
    old = start_cluster("--backup-to", tmp_path, "--backup-interval", "1s", size=4)
    old[0].ok("POST", "/workflows", definition("orders", **PARALLEL))
    with starts_in_background(old[1]) as acknowledged:
        assert verified_replicas(old[3]) >= 12
        eventually(lambda: backup_after(old[3], time.time() * 1000)["node"] == 1)
        old[0].stop(signal.SIGKILL)
        instances = list(acknowledged)
        eventually(lambda: backup_after(old[3], time.time() * 1000)["node"] == 2)
    old.stop()

    def make_node(folder, *options):
        return Node(restore(tmp_path, folder) if folder.name == "node1" else folder, *options)

    new = start_cluster(make_node=make_node)
    assert new[2].get("/backups/status")["paused"]
    assert new[2].get("/attention")["elements"][0]["kind"] == "cluster_paused"
    new[2].tutti("cluster", "resume")
    assert {final_status(new[1], "orders", instance) for instance in instances} == {"SUCCEEDED"}
    assert verified_replicas(new[0]) == 12


def test_backups_have_stopped_while_their_only_member_is_lost(start_cluster, tmp_path):
    cluster = start_cluster("--shards", 1, size=2)
    observer, writer = cluster[0], cluster.add("--backup-to", tmp_path)
    cluster.wait_until_whole()
    backup_after(observer, 0)
    assert attention(observer, "backup") == []
    writer.stop(signal.SIGKILL)
    assert (
        "backups have stopped: node 3"
        in eventually(lambda: attention(observer, "backup"))[0]["message"]
    )
    assert (
        "Continuous backup has stopped" in observer.tutti("backup", "status", "-o", "text").stdout
    )
    assert b"\ntutti_backup_stopped 1\n" in observer.call("GET", "/metrics", base="").body

    # A restart without the option turns backups off.
    cluster[2] = Node(writer.folder, *writer.options[:-2])
    cluster.wait_until_whole()
    assert cluster[2].get("/backups/status") == {"paused": False}
    cluster[2].stop(signal.SIGKILL)
    eventually(lambda: not observer.get("/cluster")["nodes"][2]["up"])
    assert observer.get("/backups/status") == {"paused": False}


def test_one_survivor_serves_again_and_lists_the_runs_in_progress(
    start_cluster, start_node, tmp_path
):
    cluster = start_cluster()
    cluster[0].ok("POST", "/workflows", definition("orders", **PARALLEL))
    cluster[0].push(WAITING.replace("NAME", "waiting"))
    start(cluster[0], "waiting")
    survivor = cluster[2]
    known = [start(cluster[0], "orders") for _ in range(10)]
    # A consistent read on the survivor proves that it has the rows. Under load, it could lack a message that a run waits for.
    assert {final_status(survivor, "orders", instance) for instance in known} == {"SUCCEEDED"}
    eventually(lambda: survivor.get("/instances?workflow=orders")["elements"] == [])
    eventually(
        lambda: survivor.get("/workflows/waiting/instances/1/runs/1")["status"] == "IN_PROGRESS"
    )
    assert "stop the node" in offline(
        tmp_path, "admin", "recover", "--from", survivor.data, "--data", "data", code=4
    )
    cluster.stop()
    stop_time = time.time()
    # As if the directory had been copied later.
    for file in (survivor.data / "store").iterdir():
        os.utime(file, (stop_time + 3600,) * 2)
    runs = offline(tmp_path, "admin", "recover", "--from", survivor.data, "--data", "data")["runs"]
    assert {
        "workflow_id": "waiting",
        "instance_id": 1,
        "run_id": 1,
        "finding": "in_progress",
    } in runs
    assert offline(tmp_path, "admin", "verify", "data")["rows"] > 0
    node = start_node(folder=tmp_path)
    assert time.time() - stop_time <= node.get("/cluster/resume-plan")["downtime_ms"] / 1000 < 3600
    node.tutti("cluster", "resume")
    assert {
        final_status(node, "orders", instance) for instance in [*known, start(node, "orders")]
    } == {"SUCCEEDED"}
    eventually(lambda: node.get("/instances?workflow=orders")["elements"] == [])


@pytest.mark.nightly
def test_recovery_reconciles_workflows_and_runs_from_shards_of_different_ages(
    start_cluster, start_node, tmp_path
):
    cluster = start_cluster("--replicas", 1)
    names = [f"flow{number}" for number in range(20)]
    for name in names:
        cluster[0].push(WAITING.replace("NAME", name))
    cluster[0].tutti("admin", "shell", "--data", cluster[0].data, "-e", "snapshot earlier --yes")
    earlier = cluster[0].data / "snapshots/earlier"
    eventually(earlier.exists)
    runs = [f"/workflows/{name}/instances/{start(cluster[0], name)}/runs/1" for name in names * 2]
    eventually(lambda: all(cluster[0].get(run)["status"] == "IN_PROGRESS" for run in runs))
    cluster.stop()
    assert "no survivor has a replica" in offline(
        tmp_path, "admin", "recover", "--from", cluster[2].data, "--data", "data", code=4
    )
    report = offline(
        tmp_path,
        "admin",
        "recover",
        "--from",
        earlier,
        "--from",
        cluster[1].data,
        "--from",
        cluster[2].data,
        "--data",
        "data",
    )
    assert {run["finding"] for run in report["runs"]} == {"in_progress", "lost", "unlisted"}
    assert report["repaired_channels"] > 0
    node = start_node(folder=tmp_path)
    node.tutti("cluster", "resume")
    for run in report["runs"]:
        if run["finding"] == "in_progress":
            node.ok(
                "PUT",
                f"/workflows/{run['workflow_id']}/instances/{run['instance_id']}/actions/stop",
            )
        if run["finding"] != "lost":
            assert final_status(node, run["workflow_id"], run["instance_id"]) == "STOPPED"
    eventually(lambda: node.get("/instances")["elements"] == [])
    for name in names:
        instance = start(node, name)
        assert all(
            run["instance_id"] < instance for run in report["runs"] if run["workflow_id"] == name
        )
        eventually(
            lambda path=f"/workflows/{name}/instances/{instance}/runs/1": (
                node.get(path)["status"] == "IN_PROGRESS"
            )
        )
