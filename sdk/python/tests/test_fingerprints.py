"""A restart with new code keeps a result only for the same call, and warns only about steps that have changed."""

import importlib
import json
import os
import subprocess
import sys

import pytest
from harness import PATIENCE

SOURCE = '''import tutti
SUFFIX = "!"
def shout(text):
    return text + SUFFIX
@tutti.step
def load(table: str) -> str:
    return "rows of " + table
@tutti.step
def clean(rows: str) -> str:
    return shout(rows)
@tutti.workflow(id="NAME_child")
def child(rows: str) -> str:
    return clean(rows)
@tutti.step
def publish(name: str, rows: object) -> str:
    raise ValueError("bug")
    return f"{name}: {rows}"
@tutti.workflow(id="NAME")
def flow() -> list[str]:
    results = []
    # more
    orders = load("orders")
    results.append(publish("orders", [child(orders), *[clean(orders + mark) for mark in tutti.each(["a", "b"])]]))
    return results
'''
FIXED = SOURCE.replace('raise ValueError("bug")', "pass")


def restart(node, tmp_path, monkeypatch, name, source, first=SOURCE):
    """Fails in the first version, and restarts in the second. Returns the new run, and its warnings."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    (tmp_path / f"{name}.py").write_text(first.replace("NAME", name))
    module = importlib.import_module(name)
    run = node.start(module.flow)
    assert run.wait(PATIENCE) == "FAILED"
    (tmp_path / f"{name}.py").write_text(source.replace("NAME", name))
    again = run.restart(version=node.push(importlib.reload(module).flow))
    again.wait(PATIENCE)
    timeline = node.get(f"/workflows/{name}/instances/{run.instance_id}/runs/2")["timeline"]
    return again, [event["message"] for event in timeline if event.get("level") == "WARN"]


def test_a_call_does_not_get_the_kept_result_of_another(node, tmp_path, monkeypatch):
    source = FIXED.replace("# more", 'results.append(publish("users", child(load("users"))))')
    run, warnings = restart(node, tmp_path, monkeypatch, "inserted_call", source)
    assert run.result() == ["users: rows of users!", "orders: ['rows of orders!', 'rows of ordersa!', 'rows of ordersb!']"]
    assert len(warnings) == 1
    assert "the steps [child, load] call another function or have other arguments" in warnings[0]


def test_a_new_default_repeats_the_calls_that_depend_on_it(node, tmp_path, monkeypatch):
    def with_default(source, table):
        return source.replace("flow()", f'flow(table: str = "{table}")').replace('("orders"', "(table")

    run, (warning,) = restart(node, tmp_path, monkeypatch, "new_default", with_default(FIXED, "users"), with_default(SOURCE, "orders"))
    assert run.result() == ["users: ['rows of users!', 'rows of usersa!', 'rows of usersb!']"]
    assert "the steps [child, each_item, load] call another function or have other arguments" in warning


def test_a_loop_runs_again_if_the_steps_in_it_get_other_ids(node, tmp_path, monkeypatch):
    run, _ = restart(node, tmp_path, monkeypatch, "renumbered_loop", FIXED.replace("# more", 'clean("first")'))
    assert run.result() == ["orders: ['rows of orders!', 'rows of ordersa!', 'rows of ordersb!']"]


def test_a_fix_of_the_failed_step_keeps_the_others_without_a_warning(node, tmp_path, monkeypatch):
    run, warnings = restart(node, tmp_path, monkeypatch, "fixed_step", "# A comment moves all lines.\n" + FIXED)
    assert (run.status(), warnings) == ("SUCCEEDED", [])


def test_the_warning_names_the_steps_that_run_edited_code(node, tmp_path, monkeypatch):
    run, (warning,) = restart(node, tmp_path, monkeypatch, "edited_helper", FIXED.replace('"!"', '"?"'))
    assert "changes the completed steps [child, each_item], but they keep their results" in warning
    assert "rows of orders!" in run.result()[0]


def test_the_client_prints_the_warnings_of_a_restart(node, tmp_path, monkeypatch, capsys):
    _, (warning,) = restart(node, tmp_path, monkeypatch, "printed_warning", FIXED.replace('"!"', '"?"'))
    assert f"tutti: warning: {warning}" in capsys.readouterr().err


@pytest.mark.parametrize("name", ["control_flow.loops", "ordinary.ordered"])
def test_every_process_computes_the_same_definition(name):
    code = f"import json, {name.partition('.')[0]}; print(json.dumps({name}.definition()))"
    project = os.path.join(os.path.dirname(__file__), "project")
    first, second = (subprocess.check_output([sys.executable, "-B", "-c", code], cwd=project, env=os.environ | {"PYTHONHASHSEED": seed})
                     for seed in "12")
    assert json.loads(first) == json.loads(second)
