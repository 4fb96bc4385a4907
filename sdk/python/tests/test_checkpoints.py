"""Checkpoints of Python steps. The reference is the plain call, which nothing interrupts."""

import random
import subprocess
import threading

import numpy as np
import pytest
import resuming
from harness import BIN, PATIENCE, eventually
from isolation_harness import need_namespaces

import tutti
from tutti._values.checkpoint import Checkpoints
from tutti.errors import EncodingError, RunFailed
from tutti.testing import Node


def test_killed_iterations_resume_and_agree_with_the_plain_call(node, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run = node.start(resuming.walks, [2, 5])
    assert run.result(PATIENCE) == resuming.walks([2, 5])
    loop = next(iter(run.steps()))
    for iteration in node.get(
        f"/workflows/walks/instances/{run.instance_id}/runs/1/steps/{loop}/iterations"
    )["elements"]:
        inner = node.get_run(iteration["workflow_id"], iteration["iteration"])
        assert (inner.logs("walk", attempt=3), inner.logs("walk", "stderr")) == ("from 5\n", "")


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("restarted", "new"),
        ("restarted_loop", ["new1", "new2"]),
        ("restarted_child", "new"),
        ("restarted_call", "new"),
    ],
)
@pytest.mark.sample(name=["restarted", "restarted_call"])
def test_a_restart_resumes_only_with_the_same_arguments(node, name, expected):
    run = node.start(getattr(resuming, name), "old")
    for options in ({"params": {"label": "new"}}, {"from_beginning": True}, {}):
        assert run.wait(PATIENCE) == "FAILED"
        run = run.restart(**options)
    assert run.result(PATIENCE) == expected


def test_a_step_without_a_network_returns_large_values_but_cannot_save():
    need_namespaces()
    with Node("--python", "python3") as node:
        assert node.start(resuming.without_network, False).result(PATIENCE) == bytes(100_000)
        with pytest.raises(RunFailed, match="sandbox has no network"):
            node.start(resuming.without_network, True).result(PATIENCE)


VERSIONED = """
import tutti

RATE = 1


@tutti.step
def train(seed: int) -> int:
    if saved := tutti.current().load_checkpoint():
        return saved
    tutti.current().save_checkpoint({state})
    raise MemoryError


@tutti.step
def report(model) -> str:
    return f"draft {{model}}"


@tutti.workflow(dynamic={dynamic})
def versioned() -> str:
    return report({call})
"""


@pytest.mark.parametrize(
    ("dynamic", "call", "state", "expected"),
    [
        (False, "train(3)", "seed * RATE", "final 6"),
        (True, "train(3)", "seed * RATE", "final 6"),
        (False, "[train(seed) for seed in tutti.each([3])]", "seed * RATE", "final [6]"),
        (False, "train(3)", "seed * eval('RA' + 'TE')", "draft 6"),
    ],
)
@pytest.mark.sample(dynamic=[False], call=["train(3)"])
def test_a_new_version_keeps_a_checkpoint_unless_the_code_of_its_step_changes(
    node, tmp_path, dynamic, call, state, expected
):
    def push(text):
        (tmp_path / "versioned.py").write_text(text)
        subprocess.run(
            [BIN / "tutti", "--server", node.url, "push", "versioned.py"], cwd=tmp_path, check=True
        )

    push(source := VERSIONED.format(dynamic=dynamic, call=call, state=state))
    run = node.start("versioned")
    assert run.wait(PATIENCE) == "FAILED"
    push(source := source.replace("RATE = 1", "RATE = 1 + 1"))
    run = run.restart(version="latest")
    assert run.wait(PATIENCE) == "FAILED"
    push(
        source.replace(
            "@tutti.step", "# More memory.\n@tutti.step(memory_mb=64, cpus=0.5, timeout='9h')", 1
        ).replace("draft", expected[:5])
    )
    assert run.restart(version="latest").result(PATIENCE) == expected


def test_the_success_of_a_resumed_call_replaces_its_failure(node):
    run = node.start(resuming.two_calls)
    for _ in range(2):
        assert run.wait(PATIENCE) == "FAILED"
        run = run.restart()
    assert run.result(PATIENCE) == "ab"


def test_a_cached_step_and_its_debugger_get_what_a_spawned_process_has_saved(node):
    run = node.start(resuming.spawned)
    assert run.wait(PATIENCE) == "FAILED"
    debugged = subprocess.run(
        [BIN / "tutti", "--server", node.url, "debug", "spawned", "--checkpoint"],
        capture_output=True,
        text=True,
        check=False,
    )
    assert (run.restart().wait(PATIENCE), debugged.stderr.splitlines()[-1]) == (
        "SUCCEEDED",
        "tutti: the step returned '7'",
    )


def test_a_step_can_save_while_it_is_stopped(node):
    run = node.start(resuming.stopped)
    eventually(lambda: run.steps()["save_on_stop"] == "RUNNING" and run.logs("save_on_stop"))
    run.stop()
    assert run.wait(PATIENCE) == "STOPPED"
    assert run.restart().result(PATIENCE) == "stopped"


def test_a_plain_call_has_its_own_checkpoint_which_a_failed_save_keeps(tmp_path):
    @tutti.step
    def count() -> int:
        context = tutti.current()
        context.save_checkpoint(context.load_checkpoint(0) + 1)
        for value in (threading.Lock(), tmp_path / "missing"):
            with pytest.raises(EncodingError):
                context.save_checkpoint(value)
        if context.call < 3:
            raise tutti.Reschedule(after=0)
        return context.load_checkpoint()

    assert (count(), count()) == (3, 3)
    tutti.current().save_checkpoint(1)
    assert tutti.current().load_checkpoint() is None


@pytest.mark.parametrize("seed", range(12))
def test_a_checkpoint_keeps_content_and_shared_references(tmp_path, seed):
    dice, checkpoints = random.Random(seed), Checkpoints()
    weights = np.asarray(
        np.random.default_rng(seed).random((dice.choice([0, 3, 300]), 100)), order=dice.choice("CF")
    )
    file, content = (
        tmp_path / dice.choice(["value.pickle", "0", "ü ber"]),
        dice.randbytes(dice.choice([0, 5, 100_000])),
    )
    file.write_bytes(content)
    checkpoints.save({"model": weights, "optimizer": [weights], "paths": (file, [tmp_path, file])})
    file.write_bytes(b"changed")
    loaded = checkpoints.load(None)
    copy, (directory, same_copy) = loaded["paths"]
    assert (
        np.array_equal(loaded["model"], weights)
        and loaded["model"] is loaded["optimizer"][0]
        and loaded["model"].flags.writeable
    )
    assert (copy.name, copy.read_bytes(), (directory / file.name).read_bytes(), same_copy) == (
        file.name,
        content,
        content,
        copy,
    )
