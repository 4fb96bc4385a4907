"""The ways in which an attempt can end. Each gives one verdict and one cause, wherever the attempt runs."""

import contextlib
import dataclasses
import re
import time
from collections.abc import Callable

from harness import PATIENCE, Node, eventually
from isolation_harness import job
from pod_harness import attempt_of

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
    has_result: Callable | None = None


def has_rows(run):
    return attempt_of(run)["params"]["rows"]["evaluated_result"] == 17


ENDINGS = {
    "restart": Ending(WAIT, "SUCCEEDED", interrupt=restart_after(40)),
    "timeout": Ending(WAIT, "TIMED_OUT", "(?i)timeout|timed out", keys={"timeout": "30s"}),
    "short_restart": Ending(WAIT, "SUCCEEDED", interrupt=restart_after(8)),
    "disk": Ending(
        f"fallocate -l {DISK_MB + 50}M large || head -c {DISK_MB + 50}M /dev/zero > large; {WAIT}",
        "PLATFORM_FAILED",
        "(?i)disk|ephemeral|no space",
        limit="disk",
    ),
    "success": Ending("true", "SUCCEEDED"),
    "error": Ending(
        "echo no such table >&2; exit 3", "USER_FAILED", "(?s)exit code 3.*no such table"
    ),
    "stop": Ending(WAIT, "STOPPED", "ana", interrupt=stop),
    "memory": Ending(ALLOCATE, "USER_FAILED", "killed for memory|OOMKilled", limit="memory"),
    "memory_in_pipe": Ending(
        f"{ALLOCATE} | cat", "USER_FAILED", "killed for memory|OOMKilled", limit="memory"
    ),
    "lost_output": Ending(
        f"{PRINT_OUTPUT}; seq 50000", "SUCCEEDED", keys={"params": {"rows": 0}}, has_result=has_rows
    ),
    "lost_file": Ending(
        f"head -c {FILE_BYTES} /dev/zero > model.bin",
        "FATALLY_FAILED",
        r"Cannot store the output file \[model.bin\]",
        limit="store",
        keys={"output_files": ["model.bin"]},
    ),
    "missing_file": Ending(
        "true",
        "USER_FAILED",
        r"did not write the output file \[model.bin\]",
        keys={"output_files": ["*.png", "model.bin"]},
    ),
}


def process_job(ending, script, keys):
    return job(
        script,
        **keys,
        **({"sandbox": {"memory_mb": MEMORY_MB}} if ending.limit == "memory" else {}),
    )


def check_ending(ending, shared, start):
    """`start(script, keys, stack)` returns the run. The script uses the new directory `shared`."""
    shared.mkdir()
    script = "set -e; echo begun; " + ending.script.replace("SHARED", str(shared))
    with contextlib.ExitStack() as stack:
        stack.callback((shared / "continue").touch)
        # With a retry pending, the attempt keeps the status that tells who has failed.
        run = start(
            script, ending.keys | {"retry": {"errors": 1, "platform": 1, "backoff": "10min"}}, stack
        )
        if ending.interrupt:
            eventually((shared / "started").exists, PATIENCE)
            ending.interrupt(run, stack)
        status = eventually(
            lambda: (state := attempt_of(run)["runtime_state"]).get("end_time") and state["status"],
            2 * PATIENCE,
        )
        message = run.why()["message"]
        assert (status, bool(re.search(ending.cause, message))) == (ending.status, True), message
        assert not ending.has_result or ending.has_result(run)
