"""Globals, seeds, settings and files that a dynamic workflow would share with its steps in a plain call."""

import dynamic_state
import dynamic_training as flows
import pytest
from harness import PATIENCE


@pytest.fixture(scope="module")
def start(node):
    version = node.push(flows.shared_state)
    return lambda name, directory: node.submit(
        flows.shared_state, {"name": name, "directory": directory}, version=version
    )


@pytest.mark.parametrize("name", flows.AGREEING)
def test_a_run_returns_what_the_plain_call_returns(start, name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert start(name, tmp_path).result(PATIENCE) == flows.shared_state(name, tmp_path)


@pytest.mark.parametrize("name", flows.WARNING)
def test_a_run_that_differs_has_a_warning_with_the_cause(start, name, tmp_path, capsys):
    start(name, tmp_path).result(PATIENCE)
    assert flows.WARNING[name][1] in capsys.readouterr().err


def test_a_traced_step_also_runs_the_top_level_code(node):
    assert node.start(dynamic_state.traced).result(PATIENCE) == "configured"
