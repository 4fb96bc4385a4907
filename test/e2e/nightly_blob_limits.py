"""A cluster without a blob store, whose shard is filled with the logs of steps."""

import json

from executor_harness import Executor, executor_port, make_token
from files_harness import Run
from harness import free_address
from isolation_harness import job


def workflow(name, step):
    return "workflow: " + json.dumps({"id": name, "owner": "ana", "jobs": [step]})


def test_logs_leave_space_for_files_and_a_file_that_does_not_fit_fails_its_step(start_node, tmp_path):
    node = start_node("--shards", 1, "--listen", free_address(), *executor_port())
    executor = Executor(tmp_path / "executor", [node], make_token(node))
    try:
        executor.wait_until_listed(node)
        talk = {"job": {"id": "work", "type": "shell", "script": "yes $i | head -c 4000000"}}
        node.run(workflow("talk", {"foreach": {"id": "each", "concurrency": 2, "loop_params": {"i": list(range(70))}, "jobs": [talk]}}))
        assert "step-log-truncated" in executor.log.read_text()
        assert Run(node, job("seq 200000 > out", output_files=["out"])).succeeded().download("a/out").body.endswith(b"\n200000\n")
        filler = job("for i in $(seq 70); do yes $i | head -c 4000000 > part$i; done", output_files=["part*"])
        assert "blob-store" in Run(node, filler).failure()[1]
    finally:
        executor.stop()
