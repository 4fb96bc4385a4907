"""`tutti logs` prints the two streams of a step in the order of their times."""

import os
import subprocess

import pytest
from harness import BIN, PATIENCE, eventually

# Each line is written once the previous one is in the log, so that their times differ.
SCRIPT = "for i in 1 2 3; do until [ -e $dir/$i ]; do sleep 0.05; done; sleep 0.05; echo line $i >&$((2 - i % 2)); done"


@pytest.fixture(scope="module")
def logged(node, tmp_path_factory):
    folder = tmp_path_factory.mktemp("turns")
    node.run(
        f"workflow: {{id: streams, owner: ana, params: {{dir: {folder}}}, jobs: [job: {{id: a, type: shell, script: '{SCRIPT}'}}]}}",
        "-d",
    )
    for number in "123":
        (folder / number).touch()
        eventually(lambda number=number: f"line {number}" in logs(node))
    node.tutti("run", "watch", "streams", 1)
    return node


def logs(node, *flags):
    return subprocess.run(
        [BIN / "tutti", "logs", "streams", "1", "a", *flags],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=PATIENCE,
        check=False,
        env=os.environ | {"TUTTI_SERVER": node.url},
    ).stdout


@pytest.mark.parametrize(
    "flags", [[], ["--times"], ["--follow"], ["--find", "line"], ["--stdout", "--stderr"]]
)
def test_lines_of_both_streams_come_in_the_order_of_their_times(logged, flags):
    assert [line[-1] for line in logs(logged, *flags).splitlines()] == ["1", "2", "3"]


def test_each_line_stays_on_its_own_stream(logged):
    done = logged.tutti("logs", "streams", 1, "a")
    assert (done.stdout, done.stderr) == ("line 1\nline 3\n", "line 2\n")
