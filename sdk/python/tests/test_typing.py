"""Type checkers understand steps and workflows without a plugin."""

import json
import os
import re
import subprocess
import sys

import pytest

SOURCE = """\
from dataclasses import dataclass

import tutti

@dataclass
class Trial:
    loss: float

@tutti.step
def train(lr: float, depth: int) -> Trial:
    return Trial(lr * depth)

@tutti.step(retries=2)
async def publish(trial: Trial) -> str:
    return str(trial)

@tutti.worker("enrich", capacity=2)
def enrich(name: str) -> int:
    return len(name)

@tutti.workflow(schedule="@daily")
def sweep(goal: float = 0.1) -> int:
    trials = [train(lr, depth) for lr, depth in tutti.each([0.1], range(3))]
    train("fast", 1)  # wrong
    train.named("x").options(retries=1)(0.1, 0.5)  # wrong
    train.options(retries="many")  # wrong
    publish(trials)  # wrong
    enrich(trials[0].loss)  # wrong
    for name in tutti.each(["a"]):
        train(0.1, name)  # wrong
    return enrich(publish(trials[0]))

tutti.Client().start(sweep, goal="low")  # wrong
count: int = tutti.Client().start(sweep, goal=0.2).result()
text: str = tutti.Client().start(sweep).result()  # wrong
done: tutti.RunStatus = tutti.Client().start(sweep).wait()
done = "SUCCESS"  # wrong
count = tutti.Client().start(sweep).why()[0]["message"]  # wrong
"""
WRONG_LINES = {
    number for number, line in enumerate(SOURCE.splitlines(), 1) if line.endswith("# wrong")
}


def check(tmp_path, *command):
    (tmp_path / "flow.py").write_text(SOURCE)
    environment = os.environ | {
        "PYRIGHT_PYTHON_IGNORE_WARNINGS": "1"
    }  # No look-up of newer versions.
    done = subprocess.run(
        [sys.executable, "-m", *command, "flow.py"],
        cwd=tmp_path,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )
    return done.stdout


def test_mypy(tmp_path):
    output = check(tmp_path, "mypy", "--strict", "--cache-dir=/dev/null")
    assert {
        int(line) for line in re.findall(r"^flow\.py:(\d+): error", output, re.MULTILINE)
    } == WRONG_LINES, output


@pytest.mark.nightly
def test_pyright(tmp_path):
    found = json.loads(check(tmp_path, "pyright", "--outputjson", "--pythonpath", sys.executable))[
        "generalDiagnostics"
    ]
    assert {
        entry["range"]["start"]["line"] + 1 for entry in found if entry["severity"] == "error"
    } == WRONG_LINES, found
