"""Unusual but valid code, which tracing and the checks of a step must not break."""

import json
import os
import subprocess
import sys

import pytest
from harness import BIN

import tutti
from tutti._runtime import invocation, run_warnings
from tutti.errors import DefinitionWarning

ONE = "@tutti.step\ndef one(x=0) -> float: return 1\n"


def steps_of(workflow):
    return {
        step["id"]: step
        for entry in workflow.definition()["workflow"]["steps"]
        for step in entry.values()
    }


@pytest.mark.parametrize(
    "decorator", ["worker('Score')", "step(image='model')", "step(labels={'pool': 'gpu'})"]
)
def test_a_float_result_needs_no_python_on_the_nodes(project, decorator):
    flow = project(
        f"@tutti.{decorator}\ndef score() -> float: return 1\ndef main() -> float: return score()"
    )
    assert steps_of(flow)["result"]["type"] == "NoOp"


def test_a_dynamic_function_can_use_a_dict_with_attribute_access(project):
    source = (
        ONE
        + "class Settings(dict): __getattr__ = dict.__getitem__\nS = Settings(a=1)\ndef main(): return one(S.get('a'))"
    )
    assert list(steps_of(project(source, dynamic=True))) == ["result"]


def test_the_key_of_a_dict_can_be_read_as_an_attribute(node, project):
    flow = project(
        "@tutti.step\ndef typed() -> dict[str, int]: return {'a': 2}\n@tutti.step\ndef plain(): return {'b': 3, 'items': 4}\n"
        "def main():\n    row = plain()\n    return [typed().a, row.b, len(row.items())]",
        dynamic=False,
    )
    with pytest.warns(DefinitionWarning, match=r"write \['a'\]"):
        assert node.start(flow).result() == [2, 3, 2]


def test_a_fractional_backoff_factor_is_rounded_down(project):
    with pytest.warns(DefinitionWarning, match="rounded down"):
        steps = steps_of(project(ONE + "def main(): one.options(backoff_factor=1.5)()"))
    assert steps["one"]["retry"]["backoff"]["factor"] == 1


@pytest.mark.parametrize("name", ["production", "PROD"])
def test_a_variable_that_names_production_selects_no_environment(node, project, name):
    file = project(
        ONE + "def main(): one()", {"tutti.yaml": "project: {name: shop}"}
    ).function.__code__.co_filename
    done = subprocess.run(
        [sys.executable, "-m", "tutti", "run", "--detach", "--server", node.url, file],
        env=os.environ | {"TUTTI_ENV": name},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, "runs as a trial" in done.stderr) == (0, True), done.stderr


@pytest.mark.parametrize(("factor", "code"), [(1.5, 4), (2, 0)])
def test_warnings_fail_a_strict_validation(tmp_path, factor, code):
    (tmp_path / "tutti.yaml").write_text("project: {name: shop}")
    (tmp_path / "flow.py").write_text(
        f"import tutti\n{ONE}@tutti.workflow(id='shop.flow')\ndef main(): one.options(backoff_factor={factor})()"
    )
    for target in (tmp_path, tmp_path / "flow.py"):
        done = subprocess.run(
            [BIN / "tutti", "validate", "--strict", target],
            capture_output=True,
            text=True,
            check=False,
        )
        assert (done.returncode, "rounded down" in done.stderr) == (code, factor == 1.5), (
            done.stderr
        )


def test_a_push_accepts_a_replaced_environ(project, monkeypatch):
    monkeypatch.setattr(os, "environ", dict(os.environ))
    assert "one" in steps_of(project(ONE + "def main(): one()"))


def test_misaligned_results_do_not_fall_back(project):
    flow = project(
        ONE
        + "def main(xs: list[int]): return dict(zip(xs, [one(x) for x in tutti.each(xs, skip_failed=True)]))"
    )
    with pytest.raises(tutti.DefinitionError, match="fill_failed"):
        flow.definition()


def test_a_class_that_cannot_be_observed_does_not_fail_the_step(capsys):
    class Table(type):
        def __len__(cls):
            raise ConnectionError

    orders = Table("Orders", (), {})
    assert invocation._observe(lambda: orders.__name__, {}, {"args": {}}) == "Orders"
    assert "ConnectionError" in capsys.readouterr().err


def test_observed_warnings_keep_those_in_the_output_file(tmp_path, monkeypatch):
    (output := tmp_path / "output.json").write_text('{"tutti_warnings": "[own] x"}')
    monkeypatch.setenv("TUTTI_OUTPUT", str(output))
    monkeypatch.setattr(run_warnings, "_pending", {})
    run_warnings.warn("files_discarded", "observed")
    run_warnings.report_warnings()
    assert json.loads(output.read_text()) == {
        "tutti_warnings": ["[files_discarded] observed", "[own] x"]
    }
