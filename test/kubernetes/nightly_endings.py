"""Each way in which an attempt can end gives one verdict and one cause, wherever the attempt runs."""

import concurrent.futures
import contextlib
import dataclasses
import json
import re
import subprocess
import time
from collections.abc import Callable

import pytest
from executor_harness import executor_port
from files_harness import Run
from harness import PATIENCE, Node, eventually, free_address
from isolation_harness import job
from known_failures import expect
from platform_harness import running_executor
from pod_harness import SHELL_IMAGE, PodNamespace, attempt_of, mounting

PATHS = ("member", "executor", "executor_pod", "plain_pod")
MEMORY_MB, DISK_MB, FILE_BYTES = 128, 300, 5_000_000
# It exits with 0 on SIGTERM, which must not count as a success.
WAIT = "trap 'exit 0' TERM; touch SHARED/started; until [ -e SHARED/continue ]; do sleep 1; done"
ALLOCATE = "dd if=/dev/zero of=/dev/null bs=512M count=1"
PRINT_OUTPUT = """echo 'MAESTRO_OUTPUT_START_TOKEN{"rows": 17}MAESTRO_OUTPUT_END_TOKEN'"""


def stop(run, _stack):
    run.node.ok("PUT", f"/workflows/{run.name}/instances/1/actions/stop")


def restart_after(seconds):
    def restart(run, stack):
        run.node.stop()
        time.sleep(seconds)
        run.node = Node(run.node.folder, *run.node.options)
        stack.callback(run.node.stop)
        (run.node.folder / "shared/continue").touch()

    return restart


@dataclasses.dataclass
class Ending:
    script: str
    status: str
    cause: str = ""  # A pattern for the message of `why`.
    limit: str = ""
    keys: dict = dataclasses.field(default_factory=dict)
    interrupt: Callable | None = None
    is_output_kept: Callable | None = None  # If not, any result but a success without a warning is right.


def has_rows(run):
    return attempt_of(run)["params"]["rows"]["evaluated_result"] == 17


def has_file(run):
    return run.files().get("a/model.bin", {}).get("url") and len(run.download("a/model.bin").body) == FILE_BYTES


ENDINGS = {
    "restart": Ending(WAIT, "SUCCEEDED", interrupt=restart_after(40)),
    "timeout": Ending(WAIT, "TIMED_OUT", "(?i)timeout|timed out", keys={"timeout": "30s"}),
    "short_restart": Ending(WAIT, "SUCCEEDED", interrupt=restart_after(8)),
    "disk": Ending(f"fallocate -l {DISK_MB + 50}M large || head -c {DISK_MB + 50}M /dev/zero > large; {WAIT}",
                   "PLATFORM_FAILED", "(?i)disk|ephemeral|no space", limit="disk"),
    "success": Ending("true", "SUCCEEDED"),
    "error": Ending("echo no such table >&2; exit 3", "USER_FAILED", "(?s)exit code 3.*no such table"),
    "stop": Ending(WAIT, "STOPPED", "ana", interrupt=stop),
    "memory": Ending(ALLOCATE, "USER_FAILED", "killed for memory|OOMKilled", limit="memory"),
    "memory_in_pipe": Ending(f"{ALLOCATE} | cat", "USER_FAILED", "killed for memory|OOMKilled", limit="memory"),
    "lost_output": Ending(f"{PRINT_OUTPUT}; seq 50000", "SUCCEEDED", keys={"rows": 0}, is_output_kept=has_rows),
    "lost_file": Ending(f"head -c {FILE_BYTES} /dev/zero > model.bin", "SUCCEEDED", limit="store", keys={"output_files": ["model.bin"]},
                        is_output_kept=has_file),
}
# A plain pod has no output files.
CASES = [(ending, path) for ending in ENDINGS for path in PATHS if (ending, path) != ("lost_file", "plain_pod")]


def start_node(ending, directory, stack, *options):
    # Without a blob store, a cluster keeps only small files.
    cluster = ("--listen", free_address()) if ending.limit == "store" else ()
    stack.callback((node := Node(directory, "--shards", 1, *cluster, *options)).stop)
    return node


def start_in_pod(ending, path, script, directory, stack):
    node = start_node(ending, directory, stack, *stack.enter_context(PodNamespace()).node_options())
    limits = {"memory": {"memory": f"{MEMORY_MB}Mi"}, "disk": {"disk": f"{DISK_MB}Mi"}}.get(ending.limit, {})
    pod = {"image": SHELL_IMAGE, "pod": mounting(directory / "shared")} | limits
    step = job(script, kubernetes=pod, **ending.keys)["job"]
    if path == "plain_pod":
        step |= {"type": "kubernetes", "kubernetes": pod | {"entrypoint": step.pop("script")}}
    return Run(node, {"job": step})


def start_as_process(ending, path, script, directory, stack):
    node = host = start_node(ending, directory, stack, *(executor_port() if path == "executor" else ()))
    if path == "executor":
        host = stack.enter_context(running_executor(directory / "executor", [node], "--reserve-disk-bytes", "1MB"))
    if ending.limit == "disk":
        # A process has no disk limit, so it gets a small disk.
        subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "-o", "size=32M", "tmpfs", host.data / "runs"], check=True)
        stack.callback(subprocess.run, ["umount", "--lazy", host.data / "runs"], check=True)
    return Run(node, job(script, **ending.keys, **({"sandbox": {"memory_mb": MEMORY_MB}} if ending.limit == "memory" else {})))


def check(ending, path, directory):
    (shared := directory / "shared").mkdir()
    script = "set -e; echo begun; " + ending.script.replace("SHARED", str(shared))
    # With a retry pending, the attempt keeps the status that tells who has failed.
    ending = dataclasses.replace(ending, keys=ending.keys | {"retry": {"errors": 1, "platform": 1, "backoff": "10min"}})
    with contextlib.ExitStack() as stack:
        stack.callback((shared / "continue").touch)
        run = (start_in_pod if path.endswith("pod") else start_as_process)(ending, path, script, directory, stack)
        if ending.interrupt:
            eventually((shared / "started").exists, PATIENCE)
            ending.interrupt(run, stack)
        status = eventually(lambda: (state := attempt_of(run)["runtime_state"]).get("end_time") and state["status"], 2 * PATIENCE)
        message = run.why()["message"]
        if ending.is_output_kept and not ending.is_output_kept(run):
            assert run.log(), message
            warnings = run.node.get(f"{run.path}/progress").get("warnings", {}).get("elements")
            expect(re.search("output|model.bin", json.dumps(warnings) if status == "SUCCEEDED" else message), f"the output is lost: {message}")
        else:
            expect(status == ending.status and re.search(ending.cause, message), f"{status}: {message}")


@pytest.fixture(scope="module")
def checks(request, tmp_path_factory):
    """The selected cases run concurrently, because they mostly wait."""
    selected = [(item.callspec.params["ending"], item.callspec.params["path"]) for item in request.session.items if item.module is request.module]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        yield {(ending, path): pool.submit(check, ENDINGS[ending], path, tmp_path_factory.mktemp("case")) for ending, path in selected}
        pool.shutdown(cancel_futures=True)


@pytest.mark.parametrize(("ending", "path"), CASES)
def test_ending(checks, ending, path):
    checks[ending, path].result()
