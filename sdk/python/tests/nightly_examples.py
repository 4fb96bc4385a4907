"""The examples that train models."""

import importlib
import re

import pytest
from harness import PATIENCE, ROOT

from tutti.testing import Node


@pytest.fixture(scope="module")
def node():
    """Each slot would import scikit-learn."""
    with Node("--process-slots", "1") as started:
        yield started


@pytest.fixture
def example(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "examples/python")
    return importlib.import_module


def test_the_sweep(node, example):
    sweep = example("sweep")
    run = node.start(sweep.sweep)
    top, expected = run.result(5 * PATIENCE, trust=True), sweep.sweep()
    assert (top.lr, top.depth, top.error) == (
        expected.lr,
        expected.depth,
        pytest.approx(expected.error),
    )
    assert top.model.load().learning_rate == top.lr
    assert (run.steps()["publish"], run.steps()["alert"]) == ("SUCCEEDED", "UNSATISFIED")
    assert re.fullmatch(r"most important feature: (bmi|s5)\n", run.logs("publish"))


def test_a_killed_training_has_the_weights_of_an_uninterrupted_one(node, example):
    training = example("training").training
    whole, killed = node.start(training), node.start(training, kill_at_epoch=13)
    assert whole.result(5 * PATIENCE) == killed.result(PATIENCE) == training() > 0.9
    assert killed.logs("train", attempt=2).startswith("epoch 11:")
    expected, resumed = (
        [layer.tolist() for layer in run.step_result("train", trust=True).coefs_]
        for run in (whole, killed)
    )
    assert resumed == expected
    assert (
        sum(
            "process" in node.get(f"/workflows/training/instances/{run.instance_id}/steps/load")
            for run in (whole, killed)
        )
        == 1
    )
    assert [run.step_result("load")["images"].shape for run in (whole, killed)] == [(1797, 64)] * 2
