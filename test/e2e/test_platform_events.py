"""Outages of the blob store, drains, restores, lost members and full disks do not count against a step."""

import json
import pathlib
import signal
import time
from collections.abc import Callable
from typing import Any

import pytest
from backup_harness import back_up, final_status, restore, start
from blob_harness import MANUAL, MIB, Blobs, content, digest, metric, new_instance
from executor_harness import connected, executor_port
from files_harness import Run, archive, reference
from harness import PATIENCE, ROOT, Cluster, Node, eventually
from isolation_harness import job
from minio_harness import Minio
from platform_harness import (
    Balancer,
    Bucket,
    SmallDisk,
    attempt_statuses,
    attention,
    lines_of,
    running_executor,
)

StartNode = Callable[..., Node]

FILES_WORKFLOW = """
import hashlib, os, pathlib, time
import tutti

@tutti.step
def make(gate: str) -> tuple[pathlib.Path, str]:
    if gate:
        pathlib.Path(gate + ".reached").touch()
    while gate and not os.path.exists(gate):
        time.sleep(0.05)
    data = os.urandom(3_000_000)
    pathlib.Path("table.bin").write_bytes(data)
    return pathlib.Path("table.bin"), hashlib.sha256(data).hexdigest()

@tutti.step
def compare(made: tuple[pathlib.Path, str]) -> None:
    assert hashlib.sha256(made[0].read_bytes()).hexdigest() == made[1]

@tutti.workflow
def files(gate: str = "") -> None:
    compare(make(gate))
"""


@pytest.fixture
def bucket(minio: Minio, tmp_path: pathlib.Path) -> Bucket:
    return Bucket(minio, tmp_path)


@pytest.fixture
def workflow_file(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> pathlib.Path:
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    (tmp_path / "code").mkdir()
    path = tmp_path / "code/flow.py"
    path.write_text(FILES_WORKFLOW)
    return path


def member_with_executor_port(directory: pathlib.Path, *options: object) -> Node:
    return Node(directory, *options, *executor_port())


def wait_for_the_store(run: Run) -> None:
    eventually(
        lambda: any(
            item["workflow_id"] == run.name for item in attention(run.node, "results_waiting")
        )
    )
    assert run.why()["reason"] == "blob_store"


# -- the blob store ---------------------------------------------------------------------------------------------------


def test_a_finished_step_keeps_its_files_and_frees_its_slot_while_the_store_fails(
    start_node: StartNode, bucket: Bucket, tmp_path: pathlib.Path
) -> None:
    node = start_node("--shards", 1, "--process-slots", 1, *bucket.options)
    with bucket.expired_keys():
        run = Run(
            node, job(f"echo trained >> {tmp_path}/marks; seq 3000 > model", output_files=["model"])
        )
        stopped = Run(node, job("seq 4000 > model", output_files=["model"]))
        wait_for_the_store(run)
        wait_for_the_store(stopped)
        Run(node, job("true")).succeeded()
        node.ok("PUT", f"/workflows/{stopped.name}/instances/1/actions/stop")
        assert stopped.wait() == "STOPPED"
        node.stop(signal.SIGKILL)
        node = run.node = start_node(*node.options, folder=node.folder)
        wait_for_the_store(run)
    assert run.succeeded().download("a/model").body.split() == [
        b"%d" % number for number in range(1, 3001)
    ]
    assert (attempt_statuses(node, run.name), lines_of(tmp_path / "marks")) == (
        ["SUCCEEDED"],
        ["trained"],
    )
    assert attention(node, "results_waiting") == []


def test_an_executor_keeps_logs_and_python_values_while_the_store_fails(
    start_node: StartNode, bucket: Bucket, tmp_path: pathlib.Path
) -> None:
    node = start_node("--shards", 1, *executor_port(), *bucket.options)
    value = content(100_000)
    code = archive(
        {"steps.py": "import random\ndef main():\n    return random.Random(0).randbytes(100_000)\n"}
    )
    with running_executor(tmp_path / "executor", [node], "--process-slots", 1):
        with bucket.expired_keys():
            talker = Run(node, job("seq 2000"))
            returner = Run(
                node,
                {
                    "job": {
                        "id": "a",
                        "python": {"function": "steps:main"},
                        "bundle": reference(code),
                    }
                },
                bundles=[code],
            )
            wait_for_the_store(talker)
            wait_for_the_store(returner)
            Run(node, job("true")).succeeded()
        assert talker.succeeded().log().split() == [str(number) for number in range(1, 2001)]
        returner.succeeded()
    assert Blobs(node, f"/workflows/{returner.name}/instances/1").read(digest(value)) == value
    assert (
        attempt_statuses(node, talker.name)
        == attempt_statuses(node, returner.name)
        == ["SUCCEEDED"]
    )


def test_the_wait_for_the_store_ends_as_a_platform_failure(
    start_node: StartNode, bucket: Bucket
) -> None:
    node = start_node("--shards", 1, "--result-storage-timeout", "0s", *bucket.options)
    with bucket.expired_keys():
        run = Run(
            node,
            job(
                "seq 3000 > model",
                output_files=["model"],
                retry={"errors": 0, "platform": 1, "backoff": "1h"},
            ),
        )
        eventually(lambda: attempt_statuses(node, run.name) == ["PLATFORM_FAILED"])


# -- executors --------------------------------------------------------------------------------------------------------


def test_a_drain_that_times_out_stops_its_step_which_is_retried_without_waiting_for_the_lease(
    start_node: StartNode, tmp_path: pathlib.Path
) -> None:
    node = start_node("--shards", 1, *executor_port(), "--executor-lease", "1h")
    marks, gate = tmp_path / "marks", tmp_path / "gate"
    script = f"trap 'exit 0' TERM; echo begin >> {marks}; until [ -e {gate} ]; do sleep 0.05; done; echo paid >> {marks}"
    with running_executor(
        tmp_path / "old", [node], "--drain-timeout", "0s", "--drain-stops-steps"
    ) as old:
        run = Run(node, job(script, retry={"errors": 0, "platform": 1, "backoff": "1s"}))
        eventually(lambda: lines_of(marks))
        assert old.stop(signal.SIGTERM) == 0
    gate.touch()
    with running_executor(tmp_path / "new", [node]):
        run.succeeded()
    assert (attempt_statuses(node, run.name), lines_of(marks)) == (
        ["PLATFORM_FAILED", "SUCCEEDED"],
        ["begin", "begin", "paid"],
    )


def test_an_executor_with_a_full_disk_gets_no_steps_until_it_has_space(
    start_node: StartNode, tmp_path: pathlib.Path
) -> None:
    node = start_node("--shards", 1, *executor_port())
    with (
        SmallDisk(tmp_path / "full/data", "8m") as disk,
        running_executor(
            tmp_path / "full", [node], "--labels", "small", prefix=disk.prefix
        ) as full,
        running_executor(tmp_path / "good", [node]),
    ):
        disk.fill()
        assert [item["subject"] for item in eventually(lambda: attention(node, "executor"))] == [
            "full"
        ]
        assert "disk full" in connected(node)["full"]["problem"]
        assert "UNHEALTHY" in node.tutti("executor", "list", "-o", "text").stdout
        assert metric(node, 'tutti_executors{state="unhealthy"}') == 1
        assert "executor-unhealthy" in full.log.read_text()
        waiting = Run(node, job("true", node_labels=["small"]))
        for run in [Run(node, job("true")) for _ in range(6)]:
            run.succeeded()
        disk.free()
        waiting.succeeded()
        assert attention(node, "executor") == []


# -- restores ---------------------------------------------------------------------------------------------------------


def test_a_dry_run_lists_what_a_resume_repeats_and_the_resume_extends_timeouts(
    start_node: StartNode, tmp_path: pathlib.Path
) -> None:
    def approval(node: Node) -> Any:
        return next(iter(node.get("/approvals")["elements"]), None)

    old = start_node("--shards", 2)
    gate = Run(
        old,
        {
            "job": {
                "id": "a",
                "approval": {"prompt": "Pay", "timeout": "1h", "on_timeout": "approve"},
            }
        },
    )
    load = Run(
        old,
        job(
            f"until [ -e {tmp_path}/restored ]; do sleep 0.1; done",
            timeout="1h",
            retry={"platform": 1, "backoff": "1s"},
        ),
    )
    expire_time = eventually(lambda: approval(old))["expire_time"]
    eventually(lambda: attempt_statuses(old, load.name) == ["RUNNING"])
    before_backup = time.time()
    back_up(old, tmp_path / "backups")
    after_backup = time.time()
    (tmp_path / "restored").touch()
    old.stop(signal.SIGKILL)

    node = load.node = start_node(folder=restore(tmp_path / "backups", tmp_path / "new"))
    plan = json.loads(node.tutti("cluster", "resume", "--dry-run", "-o", "json").stdout)
    assert [(item["kind"], item["workflow_id"]) for item in plan["elements"]] == [
        ("approval", gate.name),
        ("interrupted", load.name),
    ]
    assert (
        "Without an answer it is APPROVED"
        in node.tutti("cluster", "resume", "--dry-run", "-o", "text").stdout
    )
    assert metric(node, "tutti_paused") == 1

    before_resume = time.time()
    node.tutti("cluster", "resume")
    extension_s = (approval(node)["expire_time"] - expire_time) / 1000
    assert before_resume - after_backup - 0.01 <= extension_s <= time.time() - before_backup + 0.01
    load.succeeded()
    assert "not paused" in node.tutti("cluster", "resume", "--dry-run", "-o", "text").stdout


# -- members ----------------------------------------------------------------------------------------------------------


def test_uploads_pass_a_balancer_that_sends_each_request_to_another_member(
    start_cluster: Callable[..., Cluster], workflow_file: pathlib.Path, tmp_path: pathlib.Path
) -> None:
    cluster = start_cluster("--blob-store", tmp_path / "blobs", make_node=member_with_executor_port)
    scope, data = new_instance(cluster[0], "pieces"), content(3 * MIB + 1)
    responses = [Blobs(cluster[number % 3], scope).piece(data, number * MIB) for number in range(4)]
    assert [response.status for response in responses] == [202, 202, 202, 200]
    assert Blobs(cluster[1], scope).read(digest(data)) == data
    assert Blobs(cluster[1], scope).piece(content(2 * MIB, seed=1), MIB).json["offset"] == 0

    workflow_file.with_name("ballast.bin").write_bytes(content(3 * MIB, seed=2))
    workflow_file.with_name(".tuttiignore").write_text("!ballast.bin\n")
    with (
        Balancer(cluster) as balancer,
        running_executor(tmp_path / "executor", cluster, "--step-server", balancer.url),
    ):
        cluster[0].tutti("--server", balancer.url, "push", workflow_file)
        assert len(balancer.uploaders) == 3
        balancer.uploaders.clear()
        assert final_status(cluster[0], "files", start(cluster[0], "files")) == "SUCCEEDED"
        assert len(balancer.uploaders) == 3
    assert attempt_statuses(cluster[0], "files", "make") == ["SUCCEEDED"]


def test_a_python_step_survives_the_member_of_its_executor_and_both_losses_need_attention(
    start_cluster: Callable[..., Cluster], workflow_file: pathlib.Path, tmp_path: pathlib.Path
) -> None:
    cluster = start_cluster("--blob-store", tmp_path / "blobs", make_node=member_with_executor_port)
    assert cluster[0].get("/attention")["elements"] == []
    with running_executor(tmp_path / "executor", cluster) as executor:
        cluster[0].tutti("push", workflow_file)
        params = {"gate": {"type": "STRING", "value": str(tmp_path / "gate")}}
        cluster[0].ok(
            "POST",
            "/workflows/files/versions/active/actions/start",
            MANUAL | {"run_params": params},
        )
        eventually((tmp_path / "gate.reached").exists, PATIENCE)
        number = connected(cluster[0])[executor.name]["node"]
        survivor = cluster[number % 3]
        cluster[number - 1].stop(signal.SIGKILL)
        (tmp_path / "gate").touch()
        assert final_status(survivor, "files", 1) == "SUCCEEDED"
    assert [attempt_statuses(survivor, "files", step) for step in ("make", "compare")] == [
        ["SUCCEEDED"]
    ] * 2

    assert [item["subject"] for item in eventually(lambda: attention(survivor, "executor"))] == [
        executor.name
    ]
    assert [item["subject"] for item in attention(survivor, "member")] == [f"node {number}"]
    assert "was lost without a drain" in survivor.tutti("status", "-o", "text", code=None).stdout
    assert metric(survivor, "tutti_executors_lost") == 1


def test_a_failing_backup_needs_attention(start_node: StartNode, bucket: Bucket) -> None:
    location = f"{bucket.options[1]}/backups"
    node = start_node(
        "--shards", 1, "--backup-to", location, "--backup-interval", "1s", *bucket.options[2:]
    )
    with bucket.expired_keys():
        new_instance(node, "change")
        assert (
            "the continuous backup fails"
            in eventually(lambda: attention(node, "backup"))[0]["message"]
        )
    eventually(lambda: not attention(node, "backup"))
