"""The platform events whose tests have to wait: long outages, leases, real timeouts and a member's full disk."""

import collections
import itertools
import pathlib
import signal
import time
from collections.abc import Callable

from backup_harness import back_up, restore
from connection_balancer import ConnectionBalancer
from executor_harness import connected, executor_port, port_of
from files_harness import Run
from harness import PATIENCE, Cluster, Node, eventually
from isolation_harness import job
from minio_harness import Minio
from platform_harness import (
    Bucket,
    SmallDisk,
    attempt_statuses,
    attention,
    lines_of,
    running_executor,
)

StartNode = Callable[..., Node]
RETRY_ONCE = {"errors": 0, "platform": 1, "backoff": "1s"}


def test_a_step_neither_times_out_nor_runs_again_while_s3_is_down_for_70_seconds(
    start_node: StartNode, minio: Minio, tmp_path: pathlib.Path
) -> None:
    node = start_node("--shards", 1, *Bucket(minio, tmp_path).options)
    minio.stop()
    try:
        run = Run(
            node,
            job(
                f"echo trained >> {tmp_path}/marks; echo model > model",
                output_files=["model"],
                timeout="30s",
                retry=RETRY_ONCE,
            ),
        )
        time.sleep(70)
        assert run.why()["reason"] == "blob_store"
    finally:
        minio.start()
    assert run.succeeded().download("a/model").body == b"model\n"
    assert (attempt_statuses(node, run.name), lines_of(tmp_path / "marks")) == (
        ["SUCCEEDED"],
        ["trained"],
    )


def test_with_a_short_lease_a_step_that_ignores_sigterm_does_not_overlap_with_its_retry(
    start_node: StartNode, tmp_path: pathlib.Path
) -> None:
    node = start_node("--shards", 1, *executor_port(), "--executor-lease", "10s")
    marks = tmp_path / "marks"
    script = (
        f"trap '' TERM; for i in $(seq 250); do echo $TUTTI_STEP_UUID >> {marks}; sleep 0.1; done"
    )
    with running_executor(tmp_path / "first", [node]) as first:
        run = Run(node, job(script, retry=RETRY_ONCE))
        eventually(lambda: lines_of(marks))
        with running_executor(tmp_path / "second", [node]):
            first.stop()
            run.succeeded()
    counts = collections.Counter(lines_of(marks))
    assert len(counts) == 2
    assert lines_of(marks) == list(counts.elements())


def test_a_restore_that_outlasts_the_timeouts_fires_none_of_them(
    start_node: StartNode, tmp_path: pathlib.Path
) -> None:
    old = start_node("--shards", 2)
    load = Run(
        old,
        job(
            f"until [ -e {tmp_path}/restored ]; do sleep 0.1; done", timeout="30s", retry=RETRY_ONCE
        ),
    )
    gate = Run(
        old,
        {
            "job": {
                "id": "a",
                "approval": {"prompt": "Pay", "timeout": "30s", "on_timeout": "approve"},
            }
        },
        job(f"echo paid >> {tmp_path}/marks", "pay"),
    )
    eventually(
        lambda: attempt_statuses(old, load.name) == attempt_statuses(old, gate.name) == ["RUNNING"]
    )
    back_up(old, tmp_path / "backups")
    old.tutti("step", "reject", gate.name, 1, "a")
    (tmp_path / "restored").touch()
    old.stop(signal.SIGKILL)
    time.sleep(35)
    node = load.node = gate.node = start_node(
        folder=restore(tmp_path / "backups", tmp_path / "new")
    )
    assert "times out" in node.tutti("cluster", "resume", "--dry-run", "-o", "text").stdout
    node.tutti("cluster", "resume")
    load.succeeded()
    assert attempt_statuses(node, load.name) == ["PLATFORM_FAILED", "SUCCEEDED"]
    node.tutti("step", "reject", gate.name, 1, "a")
    assert (gate.wait(), lines_of(tmp_path / "marks")) == ("FAILED", [])


def test_a_member_with_a_full_disk_fails_no_step_and_its_executors_leave_it(
    minio: Minio, tmp_path: pathlib.Path
) -> None:
    (tmp_path / "cluster").mkdir()
    with SmallDisk(tmp_path / "disk", "160m") as disk:

        def make_node(directory: pathlib.Path, *options: object) -> Node:
            if directory.name != "node2":
                return Node(directory, *options, *executor_port())
            (directory / "data").symlink_to(tmp_path / "disk")
            return Node(directory, *options, *executor_port(), prefix=disk.prefix)

        cluster = Cluster(
            tmp_path / "cluster",
            "--reserve-disk-bytes",
            "32MB",
            "--write-buffer-bytes",
            "4MB",
            *Bucket(minio, tmp_path).options,
            make_node=make_node,
        )
        try:
            cluster[1].was_frozen = True  # The cluster is not intact.
            check_full_member(cluster, disk, tmp_path)
        finally:
            cluster.stop()


def check_full_member(cluster: Cluster, disk: SmallDisk, directory: pathlib.Path) -> None:
    healthy, full = cluster[:2]
    with (
        ConnectionBalancer(itertools.repeat(port_of(full))) as balancer,
        running_executor(directory / "tied", [full], "--labels", "tied") as tied,
        running_executor(directory / "free", cluster, "--labels", "free", join=balancer.address),
    ):
        balancer.members = itertools.chain([port_of(full)] * 2, itertools.repeat(port_of(healthy)))
        disk.fill()
        eventually(
            lambda: [item["subject"] for item in attention(healthy, "member")] == ["node 2"],
            PATIENCE,
        )
        runs = [
            Run(healthy, job("seq 900000 > out", output_files=["out"], node_labels=[label]))
            for label in ("tied", "free") * 2
        ]
        for run in runs:
            assert run.succeeded().download("a/out").body.endswith(b"\n900000\n")
        eventually(lambda: connected(healthy).get("free", {}).get("node") == 1)
        eventually(lambda: "member-unhealthy" in tied.log.read_text())
        disk.free()
        eventually(lambda: "member-healthy" in tied.log.read_text(), PATIENCE)
        assert tied.log.read_text().count("member-connected") == 1
