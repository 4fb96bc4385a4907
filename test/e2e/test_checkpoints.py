"""Checkpoints of shell steps. nightly_checkpoints.py has clusters, S3 and pods."""

import contextlib
import signal

from blob_harness import PROBLEMS, Blobs, problem
from checkpoint_harness import RETRY, SECOND_TRY, check_resumed, resuming_script
from executor_harness import Executor, executor_port, make_token
from files_harness import Run
from harness import Node, eventually
from isolation_harness import job, need_namespaces
from login_harness import LoginNode


def objects_of(run):
    return list(run.node.data.glob(f"blobs/{run.name}/1/*"))


def test_an_iteration_on_an_executor_resumes_with_its_own_token(tmp_path):
    with contextlib.ExitStack() as stack:
        stack.callback((node := LoginNode(tmp_path, "--shards", 2, *executor_port())).stop)
        stack.callback(Executor(tmp_path / "executor", [node], make_token(node)).stop)
        loop = {
            "foreach": {
                "id": "each",
                "loop_params": {"n": [1, 2]},
                "jobs": [job(SECOND_TRY, "inner", retry=RETRY)],
            }
        }
        check_resumed(Run(node, loop, job(resuming_script("kill -9 $$"), retry=RETRY)))


def test_a_checkpoint_survives_a_crash_of_the_node_and_is_deleted_after_the_success(tmp_path):
    node = Node(tmp_path, "--shards", 2)
    try:
        run = Run(node, job(resuming_script("exit 1")))
        assert run.wait() == "FAILED" and objects_of(run)
        node.stop(signal.SIGKILL)
        run.node = node = Node(tmp_path, "--shards", 2)
        node.tutti("restart", run.name, 1)
        check_resumed(run)
        eventually(lambda: not objects_of(run))
    finally:
        node.stop()


def test_a_step_whose_checkpoint_is_lost_starts_again_with_a_warning(node):
    run = Run(node, job(SECOND_TRY))
    assert run.wait() == "FAILED"
    objects_of(run)[0].unlink()
    node.tutti("restart", run.name, 1)
    assert run.wait() == "FAILED"
    assert "no longer in the blob store" in node.tutti("logs", run.name, 1, "a", "--stderr").stdout
    node.tutti("restart", run.name, 1)
    assert run.succeeded().log() == "kept\n"


def test_invalid_and_outdated_saves_change_nothing(node):
    run = Run(
        node,
        job(
            "set +e; mkdir d; touch d/x; tutti checkpoint save .; tutti checkpoint load d 2>&1; tutti checkpoint save missing 2>&1; sleep 600"
        ),
    )
    eventually(lambda: "cannot save 'missing'" in run.log())
    assert "not empty" in run.log()
    instance = f"/workflows/{run.name}/instances/1"
    route, blobs = f"{instance}/runs/1/steps/a/checkpoint", Blobs(node, instance)
    before = node.get(route)
    save = {
        "step_uuid": node.get(f"{instance}/steps/a")["step_uuid"],
        "sequence": 2,
        "format": "file",
        "sha256": blobs.store(before["next_suffix"].encode()),
    }
    for body in (
        [],
        save | {"sha256": blobs.store(b"a result")},
        save | {"sequence": 3},
        save | {"sha256": ""},
        save | {"name": "x"},
    ):
        assert node.call("PUT", route, body).status == 400, body
    node.tutti("stop", run.name, 1)
    assert run.wait() == "STOPPED"
    assert problem(node.call("PUT", route, save, PROBLEMS)) == (409, "checkpoint_outdated")
    assert node.get(route) == before
    assert "only in the process of a step" in node.tutti("checkpoint", "save", "x", code=2).stderr


def test_a_step_without_a_network_does_not_wait_for_the_server(node):
    need_namespaces()
    run = Run(node, job("tutti checkpoint load state 2>&1", sandbox={"network": False}))
    assert run.wait() == "FAILED"
    assert "sandbox has no network" in eventually(run.log)
