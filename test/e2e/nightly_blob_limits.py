"""A cluster without a blob store, whose shard is filled with the logs of steps."""

import json

from executor_harness import Executor, executor_port, make_token
from harness import free_address


def workflow(name, job):
    return "workflow: " + json.dumps({"id": name, "owner": "ana", "jobs": [job]})


def test_a_step_whose_file_does_not_fit_beside_the_logs_fails_and_names_the_option(start_node, tmp_path):
    node = start_node("--shards", 1, "--listen", free_address(), *executor_port())
    executor = Executor(tmp_path / "executor", [node], make_token(node))
    try:
        executor.wait_until_listed(node)
        talk = {"job": {"id": "work", "type": "shell", "script": "yes $i | head -c 4000000"}}
        node.run(workflow("talk", {"foreach": {"id": "each", "concurrency": 2, "loop_params": {"i": list(range(70))}, "jobs": [talk]}}))
        node.run(workflow("other", {"job": {"id": "work", "type": "shell", "script": "seq 200000 > out", "output_files": ["out"]}}), code=1)
        attempt = node.get("/workflows/other/instances/1/runs/1/steps/work/attempts/latest")
        assert "blob-store" in json.dumps(attempt["timeline"])
    finally:
        executor.stop()
