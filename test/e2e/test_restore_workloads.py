"""A restore of a node whose steps run on an executor, and which has a source and a sink."""

import signal

from backup_harness import back_up, final_status, restore, start
from executor_harness import Executor, executor_port, make_token
from harness import eventually
from secret_harness import set_secret
from sink_harness import LOOPBACK, SIGNING_SECRET, Receiver, push_sink

CHILD = """workflow:
  id: child
  owner: ana
  jobs: [job: {id: count, type: shell, script: 'seq 2000; echo $WORD', secrets: {WORD: {secret: signing}}}]
"""
PARENT = """workflow:
  id: parent
  owner: ana
  dag: sequential
  jobs:
    - foreach:
        id: each
        loop_params: {last: [3, 3000]}
        jobs: [job: {id: count, type: shell, script: 'seq $last'}]
    - subworkflow: {id: sub, workflow_id: child}
    - job: {id: flaky, type: shell, script: 'test -e FIXED', retry: {errors: 0}}
"""
QUEUED = "workflow: {id: queued, owner: ana, jobs: [job: {id: work, type: shell, script: 'true', node_labels: [later]}]}"
LOAD = (
    "workflow: {id: load, owner: ana, start_on: {landed: {}}, jobs: [job: {id: work, type: noop}]}"
)
SOURCE = "source: {signal: landed, owner: ana, every: 1s, from: beginning, files: {path: LANDING, settle: 0s}}"


def numbers(last):
    return "".join(f"{number}\n" for number in range(1, last + 1))


def assert_logs(node):
    def log(*words):
        return node.tutti("logs", *words, "-o", "text").stdout

    assert log("parent", 1, "each[last=3]", "count") == numbers(3)
    assert log("parent", 1, "each[last=3000]", "count") == numbers(3000)
    assert log("child", 1, "count") == numbers(2000) + "***\n"


def test_a_restored_node_keeps_executor_logs_and_does_nothing_until_it_is_resumed(
    start_node, tmp_path
):
    landing = tmp_path / "landing"
    landing.mkdir()
    old = start_node("--shards", 2, *LOOPBACK, *executor_port())
    executor = Executor(tmp_path / "executor", [old], make_token(old))
    with Receiver() as receiver:
        receiver.respond = lambda _: 503
        try:
            set_secret(old, "signing", SIGNING_SECRET)
            for document in (
                CHILD,
                PARENT.replace("FIXED", str(tmp_path / "fixed")),
                QUEUED,
                LOAD,
                SOURCE.replace("LANDING", str(landing)),
            ):
                old.push(document)
            push_sink(old, "events", "maestro", receiver.url, secret="signing")
            assert final_status(old, "parent", start(old, "parent")) == "FAILED"
            (tmp_path / "fixed").touch()
            eventually(lambda: old.tutti("restart", "parent", 1, code=None).returncode == 0)
            eventually(
                lambda: old.get("/workflows/parent/instances/1/runs/2")["status"] == "SUCCEEDED"
            )
        finally:
            executor.stop()
        assert_logs(old)
        start(old, "queued")
        eventually(lambda: old.get("/executors")["queue"]["waiting"] == 1)
        back_up(old, tmp_path / "backups")
        old.stop(signal.SIGKILL)

        # Only the restored node can cause what follows.
        (landing / "orders.csv").touch()
        folder = restore(tmp_path / "backups", tmp_path / "restored")
        (folder / "data/secret.key").hardlink_to(old.data / "secret.key")
        receiver.respond = lambda _: 200
        node = start_node(*LOOPBACK, "--labels", "later", folder=folder)
        assert_logs(node)
        # Leaves time for two checks of the source.
        assert (
            node.get("/workflows/queued/instances/1/runs/1/status?wait_ms=2000")["status"]
            == "IN_PROGRESS"
        )
        assert node.call("GET", "/workflows/load/instances/1/runs/1").status == 404
        assert receiver.events() == []
        assert "tutti cluster resume" in node.tutti("why", "queued").stdout

        node.tutti("cluster", "resume")
        assert final_status(node, "queued", 1) == "SUCCEEDED"
        assert final_status(node, "load", 1) == "SUCCEEDED"
        eventually(lambda: any(event.get("workflow_id") == "parent" for event in receiver.events()))
