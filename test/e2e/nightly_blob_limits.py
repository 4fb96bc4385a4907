"""A cluster without a blob store, whose shard is filled with the logs of steps, and a file that is too large for one request to S3."""

import json
import shutil
import subprocess

from executor_harness import Executor, executor_port, make_token
from files_harness import Run
from harness import BIN, free_address
from isolation_harness import job
from minio_harness import Minio


def workflow(name, step):
    return "workflow: " + json.dumps({"id": name, "owner": "ana", "jobs": [step]})


def test_logs_leave_space_for_files_and_a_file_that_does_not_fit_fails_its_step(
    start_node, tmp_path
):
    node = start_node("--shards", 1, "--listen", free_address(), *executor_port())
    executor = Executor(tmp_path / "executor", [node], make_token(node))
    try:
        executor.wait_until_listed(node)
        talk = {"job": {"id": "work", "type": "shell", "script": "yes $i | head -c 4000000"}}
        node.run(
            workflow(
                "talk",
                {
                    "foreach": {
                        "id": "each",
                        "concurrency": 2,
                        "loop_params": {"i": list(range(70))},
                        "jobs": [talk],
                    }
                },
            )
        )
        assert "step-log-truncated" in executor.log.read_text()
        assert (
            Run(node, job("seq 200000 > out", output_files=["out"]))
            .succeeded()
            .download("a/out")
            .body.endswith(b"\n200000\n")
        )
        filler = job(
            "for i in $(seq 70); do yes $i | head -c 4000000 > part$i; done", output_files=["part*"]
        )
        assert "blob-store" in Run(node, filler).failure()[1]
    finally:
        executor.stop()


def test_a_file_above_5_gib_passes_through_s3(start_node, tmp_path, request):
    """It needs 11 GiB of disk space."""
    minio = Minio(tmp_path)
    request.addfinalizer(lambda: shutil.rmtree(tmp_path / "data"))
    request.addfinalizer(minio.stop)
    minio.make_bucket("tutti")
    node = start_node("--shards", 1, *minio.options("tutti/large"))
    write = "for size in 1M 300M 3G 5G; do truncate -s $size made; echo $size >> made; done"
    steps = [
        {"id": "a", "script": write, "output_files": ["made"], "transition": ["b"]},
        {"id": "b", "script": write + "; cmp made got && rm got", "input_files": {"got": "a/made"}},
    ]
    jobs = [
        {"job": step | {"type": "shell", "retry": {"errors": 0, "platform": 0}}} for step in steps
    ]
    file = node.file("workflow: " + json.dumps({"id": "large", "owner": "ana", "jobs": jobs}))
    subprocess.run(
        [BIN / "tutti", "run", file, "--server", node.address],
        check=True,
        timeout=1200,
    )
