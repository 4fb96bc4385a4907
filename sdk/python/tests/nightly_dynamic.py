"""Dynamic workflows with large libraries, many calls, the debugger and approvals."""

import os
import subprocess

import dynamic_flows as flows
import dynamic_frames
import pytest
from dynamic_runs import calls
from harness import BIN, PATIENCE, eventually

import tutti


def test_frames_and_models_are_the_same_arguments_in_a_replay(node, tmp_path):
    run = node.start(dynamic_frames.training, tmp_path)
    assert run.result(3 * PATIENCE) == dynamic_frames.training(tmp_path)
    values = {
        call["step_id"]: node.get(
            f"/workflows/{call['workflow_id']}/instances/1/runs/1/steps/{call['step_id']}/values"
        )
        for call in calls(node, run)
        if call["step_id"] in ("table", "fit")
    }
    assert "[5000, 2]" in str(values["table"]["result"]) and "[5000, 3]" in str(
        values["fit"]["arguments"]
    ), values


def test_steps_use_global_models_and_continue_the_seed(node, tmp_path):
    run = node.start(dynamic_frames.selection, tmp_path)
    assert run.result(3 * PATIENCE) == dynamic_frames.selection(tmp_path)
    assert "cloudpickle in its bundle" not in run.logs("result", "stderr")


@pytest.mark.parametrize("library", ["NumPy", "pandas", "scikit-learn"])
def test_a_changed_setting_of_a_library_raises_a_warning(node, library, capsys):
    node.start(dynamic_frames.configured, library).result(3 * PATIENCE)
    assert f"of {library}, which its steps do not inherit" in capsys.readouterr().err


def test_a_pickled_workflow_submits_more_calls_than_can_be_open(node, tmp_path):
    crash, echo = flows.crash, flows.echo

    @tutti.workflow(dynamic=True)
    def many_calls(count: int) -> tuple[bool, int]:
        futures = [tutti.job("NoOp").submit(number=number) for number in range(count)]
        futures[0].result()
        is_canceled = tutti.job("Sleep").submit(sleep_seconds=3600).cancel()
        crash(tmp_path)
        return is_canceled, echo(len(tutti.wait(futures)[0]))

    assert node.start(many_calls, 1200).result(3 * PATIENCE) == (True, 1200)


def command(node, *arguments):
    return subprocess.run(
        [BIN / "tutti", *map(str, arguments)],
        env=os.environ | {"TUTTI_SERVER": node.url},
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )


def test_a_debugged_call_gets_the_variables_of_its_caller(node, tmp_path):
    run = node.start(flows.cases, "local_code", tmp_path)
    run.result(PATIENCE)
    rate, scale = (
        command(node, "debug", "cases", run.instance_id, call["name"]).stderr
        for call in calls(node, run)[:2]
    )
    assert "returned 3" in rate and "Row(value=3)" in scale, rate + scale


def test_only_a_restart_with_the_same_version_keeps_an_approval(node, tmp_path):
    def approve(instance):
        eventually(
            lambda: (
                command(node, "step", "approve", "guarded", instance, "approval").returncode == 0
            )
        )

    (tmp_path / "break-load").touch()
    run = node.start(flows.approving, tmp_path)
    approve(1)
    assert run.wait(PATIENCE) == "FAILED"
    run = run.restart()
    assert run.wait(PATIENCE) == "FAILED"
    (tmp_path / "break-load").unlink()
    run = run.restart(
        version=node.push(
            tutti.workflow(flows.approving.function, dynamic=True, description="edited")
        )
    )
    approve(2)
    run.result(PATIENCE)
    assert (tmp_path / "journal").read_text().split() == ["ship", "load", "load", "ship", "load"]
