"""A restart with new code keeps a result only for the same call, with the same code."""

import importlib
import json
import os
import subprocess
import sys
import textwrap

import pytest
from harness import PATIENCE

SOURCE = """import tutti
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
"""
FIXED = SOURCE.replace('raise ValueError("bug")', "pass")


def restart(node, tmp_path, monkeypatch, name, source, first=SOURCE, keep=()):
    """Fails in the first version, and restarts in the second. Returns the new run."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    (tmp_path / f"{name}.py").write_text(first.replace("NAME", name))
    module = importlib.import_module(name)
    run = node.start(module.flow)
    assert run.wait(PATIENCE) == "FAILED"
    (tmp_path / f"{name}.py").write_text(source.replace("NAME", name))
    again = run.restart(version=node.push(importlib.reload(module).flow), keep=keep)
    again.wait(PATIENCE)
    return again


def test_a_call_does_not_get_the_kept_result_of_another(node, tmp_path, monkeypatch):
    source = FIXED.replace("# more", 'results.append(publish("users", child(load("users"))))')
    run = restart(node, tmp_path, monkeypatch, "inserted_call", source)
    assert run.result() == [
        "users: rows of users!",
        "orders: ['rows of orders!', 'rows of ordersa!', 'rows of ordersb!']",
    ]


def test_a_new_default_repeats_the_calls_that_depend_on_it(node, tmp_path, monkeypatch):
    def with_default(source, table):
        return source.replace("flow()", f'flow(table: str = "{table}")').replace(
            '("orders"', "(table"
        )

    run = restart(
        node,
        tmp_path,
        monkeypatch,
        "new_default",
        with_default(FIXED, "users"),
        with_default(SOURCE, "orders"),
    )
    assert run.result() == ["users: ['rows of users!', 'rows of usersa!', 'rows of usersb!']"]


def test_a_loop_runs_again_if_the_steps_in_it_get_other_ids(node, tmp_path, monkeypatch):
    run = restart(
        node, tmp_path, monkeypatch, "renumbered_loop", FIXED.replace("# more", 'clean("first")')
    )
    assert run.result() == ["orders: ['rows of orders!', 'rows of ordersa!', 'rows of ordersb!']"]


def test_a_fix_of_the_failed_step_keeps_the_others(node, tmp_path, monkeypatch, capsys):
    run = restart(node, tmp_path, monkeypatch, "fixed_step", "# A comment moves lines.\n" + FIXED)
    assert run.status() == "SUCCEEDED"
    assert "again" not in capsys.readouterr().err


def test_an_edited_helper_repeats_the_steps_that_run_it(node, tmp_path, monkeypatch, capsys):
    run = restart(node, tmp_path, monkeypatch, "edited_helper", FIXED.replace('"!"', '"?"'))
    assert run.result() == ["orders: ['rows of orders?', 'rows of ordersa?', 'rows of ordersb?']"]
    assert "tutti: note: The finished steps [child, each_item" in capsys.readouterr().err


def test_the_user_can_keep_a_step_with_edited_code(node, tmp_path, monkeypatch):
    source = FIXED.replace('"!"', '"?"')
    run = restart(node, tmp_path, monkeypatch, "kept_helper", source, keep=["child"])
    assert run.result() == ["orders: ['rows of orders!', 'rows of ordersa?', 'rows of ordersb?']"]


EFFECTS = """import tutti
@tutti.step
def put(value: int) -> None:
    assert value != 0
    with open("LOG", "a") as log:
        print(value, file=log)
@tutti.workflow(id="NAME_child")
def child() -> None:
    put(1)
    put(2 if IS_NEW else 0)
@tutti.workflow(id="NAME")
def flow(n: int = DEFAULT) -> None:
"""
# The body of the workflow, and the values that the first run and the restart put.
EDITS = {
    "opened_branch": (
        "if n > (0 if IS_NEW else 5): put(1)\nput(2)\nput(3 if IS_NEW else 0)",
        "2",
        "1 2 3",
    ),
    "default_in_loop": ("for x in tutti.each([0, 1], concurrency=1): put(n - x)", "1", "5 4"),
    "inner_items": (
        "for x in tutti.each([1]):\n for y in tutti.each([2 if IS_NEW else 1]): put(y)\nput(3 if IS_NEW else 0)",
        "1",
        "2 3",
    ),
    "fixed_child": ("child()", "1", "2"),
    "fixed_try": ("try:\n  put(1); put(2 if IS_NEW else 0)\nfinally:\n  put(3)", "1 3", "1 2 3"),
    "removed_try": (
        "if IS_NEW: put(1); put(2)\nelse:\n try:\n  put(1); put(0)\n finally:\n  put(3)",
        "1 3",
        "1 2",
    ),
}


@pytest.mark.parametrize("name", EDITS)
def test_a_restart_repeats_exactly_the_work_that_an_edit_has_outdated(
    node, tmp_path, monkeypatch, name
):
    body, first_values, restart_values = EDITS[name]
    log = tmp_path.with_suffix(".log")  # In the project, it would be a changed file.
    source = EFFECTS.replace("LOG", str(log)) + textwrap.indent(body, "    ")
    old = source.replace("IS_NEW", "False").replace("DEFAULT", "1")
    new = source.replace("IS_NEW", "True").replace(
        "DEFAULT", "5" if name == "default_in_loop" else "1"
    )
    run = restart(node, tmp_path, monkeypatch, name, new, old)
    assert run.status() == "SUCCEEDED"
    assert log.read_text().split() == first_values.split() + restart_values.split()


@pytest.mark.parametrize("name", ["control_flow.loops", "ordinary.ordered"])
@pytest.mark.sample(name=["control_flow.loops"])
def test_every_process_computes_the_same_definition(name):
    code = f"import json, {name.partition('.')[0]}; print(json.dumps({name}.definition()))"
    project = os.path.join(os.path.dirname(__file__), "project")
    first, second = (
        subprocess.check_output(
            [sys.executable, "-B", "-c", code],
            cwd=project,
            env=os.environ | {"PYTHONHASHSEED": seed},
        )
        for seed in "12"
    )
    assert json.loads(first) == json.loads(second)
