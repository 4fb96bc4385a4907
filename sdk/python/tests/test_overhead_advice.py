"""The summary of a run says when `reuse` would pay."""

import os
import subprocess

import pytest
from harness import BIN, PATIENCE

# Top-level code runs in each new process, so it is overhead. All times are CPU times.
FLOW = """
import subprocess
import time
import tutti

def compute(seconds):
    end = time.process_time() + seconds
    while time.process_time() < end:
        pass

compute(0.09)

class SlowToStore:
    def __reduce__(self):
        compute(0.6)
        return int, ()

@tutti.step(reuse=REUSE)
def trial(n: int):
    BODY

@tutti.workflow
def search() -> None:
    for n in tutti.each(range(24)):
        trial(n)
"""


def check_advice(node, tmp_path, reuse: bool, body: str, pays: bool) -> None:
    def tutti(*words):
        variables = os.environ | {"TUTTI_SERVER": node.url}
        command = [BIN / "tutti", *map(str, words), "-o", "text"]
        return subprocess.check_output(command, env=variables, text=True, timeout=PATIENCE)

    file = tmp_path / "search.py"
    file.write_text(FLOW.replace("REUSE", str(reuse)).replace("BODY", body))
    tutti("push", file)
    assert ("reuse=True" in tutti("run", "search")) == pays
    assert ("reuse=True" in tutti("get", "search", "latest")) == pays
    run = f"/workflows/search/instances/{node.get('/runs')['elements'][0]['workflow_instance_id']}"
    overhead = node.get(f"{run}/runs/1/tree/summary").get("overhead")
    if not pays:
        assert overhead is None
    else:
        assert overhead["cpu_ms"] >= 24 * 90
        function_ms = overhead["cpu_ms"] * (100 / overhead["percent"] - 1) / 24
        assert 25 <= function_ms <= 45


@pytest.mark.nightly
def test_a_run_that_was_mostly_overhead_says_so(node, tmp_path) -> None:
    check_advice(node, tmp_path, False, "compute(0.03)", pays=True)
