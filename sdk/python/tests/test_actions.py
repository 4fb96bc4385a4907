"""Restarts, skips and one-step trials of traced workflows."""

import os
import re
import subprocess

import pytest
from harness import BIN, PATIENCE, eventually

FLOWS = """
import pathlib, typing, tutti

@tutti.step
def record(name: str, value: object = 0):
    if pathlib.Path("DIRECTORY", "broken").read_text() == name:
        raise RuntimeError("broken")
    with open("DIRECTORY/calls", "a") as calls:
        print(f"{name}={value}", file=calls)
    return value

@tutti.step
def times(x: int, factor: int) -> int:
    return x * factor

@tutti.workflow
def child(table: str) -> None:
    record("child", table)

@tutti.workflow
def computed(n: int = 1) -> None:
    child(f"t{n}")

@tutti.workflow
def in_loop(n: int = 1) -> None:
    for i in tutti.each([7]):
        child(f"t{n}{i}")

@tutti.workflow
def branch(n: int = 1, factor: int = 1) -> None:
    value = times(10, 1) if n == 1 else times.named("other")(20, 1)
    first = record.named("first")("first", value)
    record.named("last")("last", first + value)

@tutti.workflow
def nested(a: bool = False, b: bool = False) -> None:
    if a:
        value = times(3, 1)
        if b:
            record("inner", value)

class Answer(typing.NamedTuple):
    factor: int

@tutti.workflow
def approved() -> None:
    answer = tutti.approval("Pay?", inputs=Answer)()
    record("sum", sum([times(x, answer.factor) for x in tutti.each([1, 2])]))

@tutti.workflow
def listed() -> None:
    record.named("last")("count", len([record.named("item")(name) for name in tutti.each(["a", "b"], name="names")]))

@tutti.workflow
def zipped() -> None:
    results = [record.named("item")(name, name) for name in tutti.each(["a", "b"], name="names")]
    record("pairs", dict(zip(["a", "b"], results)))

@tutti.workflow
def paired(xs: list[int] = [1]) -> None:
    record("pairs", sum(x + y for x, y in zip(xs, [times(x, 10) for x in tutti.each(xs)])))

@tutti.workflow
def paired_in_loop(xs: list[int] = [1]) -> None:
    results = [times(x, 10) for x in tutti.each(sorted(xs))]
    for x, y in tutti.each(list(zip(sorted(xs), results))):
        record("pairs", x + y)

@tutti.workflow
def two_passes(xs: list[int] = [1]) -> None:
    for x in tutti.each(xs, name="first"):
        child(f"t{x}")
    record("sum", sum([record("item", x) for x in tutti.each(xs)]))

@tutti.workflow
def branch_in_loop(n: int = 1) -> None:
    record("sum", sum([times(x, 2) if x > n else x for x in tutti.each([1, 2])]))
"""


class Flows:
    def __init__(self, node, directory):
        self.node, self.directory = node, directory
        (directory / "project").mkdir()
        (directory / "project/flows.py").write_text(FLOWS.replace("DIRECTORY", str(directory)))
        self.tutti("push", "flows.py")

    def tutti(self, *args, code=0):
        done = subprocess.run(
            [BIN / "tutti", *args],
            cwd=self.directory / "project",
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
            env=os.environ | {"TUTTI_SERVER": self.node.url, "TUTTI_USER": "ana"},
        )
        assert code in (None, done.returncode), done.stdout + done.stderr
        return done.stdout + done.stderr

    def calls(self, command, broken="", fails=False):
        """The calls of `record` until the latest instance of the command's workflow has finished."""
        (self.directory / "broken").write_text(broken)
        (self.directory / "calls").write_text("")
        args = command.split()
        self.tutti(*args)
        if "--only" not in args:
            workflow = args[2 if args[0] == "step" else 1].partition("/")[0]
            self.tutti("run", "watch", workflow, code=1 if broken or fails else 0)
        return (self.directory / "calls").read_text().split()


@pytest.fixture(scope="module")
def flows(node, tmp_path_factory):
    return Flows(node, tmp_path_factory.mktemp("actions"))


@pytest.mark.parametrize(("name", "table"), [("computed", "t2"), ("in_loop", "t27")])
def test_a_restart_computes_arguments_from_the_new_params(flows, name, table):
    flows.calls(f"run {name} -d", broken="child")
    assert flows.calls(f"restart {name} latest -p n=2") == [f"child={table}"]


def test_a_restart_takes_the_branch_of_the_new_params(flows):
    flows.calls("run branch -d", broken="first")
    assert flows.calls("restart branch latest -p n=2") == ["first=20", "last=40"]


def test_a_branch_before_completed_work_is_chosen_again(flows):
    assert flows.calls("run branch -d", broken="last") == ["first=10"]
    assert flows.calls("restart branch latest -p n=2") == ["first=20", "last=40"]


def test_a_step_of_a_branch_that_was_not_taken_gets_no_zero(flows):
    flows.calls("run nested -d")
    assert "branch was not taken" in flows.tutti("restart", "nested", "latest", "record", code=4)


def test_an_override_of_an_argument_is_not_ignored(flows):
    flows.calls("run branch -d", broken="first")
    assert "cannot change the argument [factor]" in flows.tutti(
        "restart", "branch", "latest", "times", "-p", "factor=2", code=4
    )


def test_a_trial_reads_a_branch_and_an_untyped_result_but_not_for_other_params(flows):
    flows.calls("run branch -d")
    assert flows.calls("run flows.py:branch --only last --from latest") == ["last=20"]
    assert "whole trial" in flows.tutti(
        "run", "flows.py:branch", "--only", "last", "--from", "latest", "-p", "n=2", code=4
    )


def test_the_results_of_a_loop_are_not_kept_for_another_answer(node, flows):
    flows.tutti("run", "approved", "-d")
    eventually(lambda: node.get("/approvals")["elements"])
    assert flows.calls("step approve approved 1 approval -p factor=2") == ["sum=6"]
    assert "earlier answer" in flows.tutti("restart", "approved", "1", "record", code=4)


def test_a_skipped_iteration_is_reported_to_its_reader(flows):
    flows.calls("run listed -d", broken="b")
    explained = " ".join(flows.tutti("why", "listed", "-o", "text").split())
    assert flows.calls("step skip listed/1/names[2]/item") == ["count=1"]
    assert "omit 1 of its iterations" in flows.tutti("logs", "listed", "1", "last")
    assert re.search(
        r"item \[b\]: RuntimeError: broken .*; 1 of 2 iterations failed \(2\)", explained
    )


def test_zip_pairs_no_wrong_items_after_a_skipped_iteration(flows):
    flows.calls("run zipped -d", broken="a")
    assert flows.calls("step skip zipped/1/names[1]/item", fails=True) == []
    assert "wrong items" in flows.tutti("run", "errors", "zipped", "1", code=None)


@pytest.mark.parametrize("name", ["paired", "paired_in_loop"])
def test_new_items_are_paired_with_their_own_results(flows, name):
    flows.calls(f"run {name} -d", broken="pairs")
    assert flows.calls(f"restart {name} latest -p xs=[2]") == ["pairs=22"]


def test_a_new_list_reaches_a_finished_loop(flows):
    flows.calls("run two_passes -d", broken="item")
    assert flows.calls("restart two_passes latest -p xs=[2]") == ["child=t2", "item=2", "sum=2"]


def test_an_iteration_that_took_another_branch_is_not_left_out(flows):
    flows.calls("run branch_in_loop -d", broken="sum")
    assert flows.calls("restart branch_in_loop latest -p n=0 --keep each_x", fails=True) == []
    assert "took another branch" in flows.tutti("run", "errors", "branch_in_loop", "1", code=None)
    assert flows.calls("restart branch_in_loop latest -p n=-1") == ["sum=6"]
