"""The summary of a run says when `reuse` would pay, and no longer once the steps use it."""

import os
import subprocess

import pytest
from harness import BIN, PATIENCE

# Top-level code runs in each new process, so it is overhead. All times are CPU times.
FLOW = """
import time
import tutti

def compute(seconds):
    end = time.process_time() + seconds
    while time.process_time() < end:
        pass

compute(0.09)

@tutti.step(reuse=REUSE)
def trial(n: int) -> None:
    compute(0.03)

@tutti.workflow(edition=2)
def search() -> None:
    for n in tutti.each(range(24)):
        trial(n)
"""


@pytest.mark.parametrize("reuse", [False, True])
def test_a_run_that_was_mostly_overhead_says_so(node, tmp_path, reuse):
    def tutti(*words):
        variables = os.environ | {"TUTTI_SERVER": node.url}
        command = [BIN / "tutti", *map(str, words), "-o", "text"]
        return subprocess.check_output(command, env=variables, text=True, timeout=PATIENCE)

    (file := tmp_path / "search.py").write_text(FLOW.replace("REUSE", str(reuse)))
    tutti("push", file)
    assert ("reuse=True" in tutti("run", "search")) != reuse
    assert ("reuse=True" in tutti("get", "search", "latest")) != reuse
    run = f"/workflows/search/instances/{node.get('/runs')['elements'][0]['workflow_instance_id']}"
    overhead = node.get(f"{run}/runs/1/tree/summary").get("overhead")
    if reuse:
        assert overhead is None
    else:
        assert overhead["cpu_ms"] >= 24 * 90
        function_ms = overhead["cpu_ms"] * (100 / overhead["percent"] - 1) / 24
        assert 25 <= function_ms <= 45
