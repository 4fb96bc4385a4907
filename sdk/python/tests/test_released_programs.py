"""Ordering, observation and the fallback must not break what a release ran, or hide a mistake that it reported."""

import json
import os
import subprocess
import sys

import pytest
from harness import BIN

import tutti
from tutti._api import location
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
    ("first", "is_ordered"),
    [
        ("@tutti.step\ndef first() -> int: raise KeyError", True),
        ("class NoData(tutti.Skip): pass\n@tutti.step\ndef first() -> int: raise NoData", False),
        ("from tutti import Skip as NoData\n@tutti.step\ndef first() -> int: raise NoData", False),
        ("@tutti.worker('Load')\ndef first() -> int: ...", False),
        ("@tutti.step\ndef first() -> int:\n    import late\n    return late.check()", False),
        (
            "import typing\nclass Out(typing.TypedDict): n: int\nfirst = tutti.shell('./export.sh', outputs=Out).named('first')",
            False,
        ),
    ],
)
def test_a_skip_does_not_reach_an_unrelated_call(project, first, is_ordered):
    steps = steps_of(
        project(
            f"{ONE}{first}\ndef main() -> None:\n    first()\n    one()",
            {"late.py": "import tutti\ndef check(): raise tutti.Skip"},
        )
    )
    assert ("one" in steps["first"].get("transition", {}).get("successors", ())) == is_ordered


@pytest.mark.parametrize(
    ("top", "late"),
    [
        ("import sensors_lib", "sensors_lib.check()"),
        ("from sensors_lib import check", "check()"),
        ("", "import sensors_lib.checks as checks; checks.check()"),
    ],
)
def test_the_skip_of_a_library_does_not_reach_an_unrelated_call(
    project, tmp_path, monkeypatch, top, late
):
    (library := tmp_path / "site/sensors_lib").mkdir(parents=True)
    (library / "__init__.py").write_text("from .checks import check")
    (library / "checks.py").write_text("from tutti import Skip\ndef check(): raise Skip")
    monkeypatch.syspath_prepend(library.parent)
    monkeypatch.setattr(location, "_LIBRARIES", (*location._LIBRARIES, f"{library.parent}/"))
    steps = steps_of(
        project(
            f"{top}\n{ONE}@tutti.step\ndef first() -> int: {late}\ndef main() -> None:\n    first()\n    one()"
        )
    )
    for name in ("sensors_lib", "sensors_lib.checks"):
        sys.modules.pop(name, None)
    assert "transition" not in steps["first"]


def test_an_unforeseen_skip_has_a_warning(node, project):
    run = node.start(
        project(
            ONE
            + "@tutti.step\ndef first() -> int: raise eval('tutti.Sk' + 'ip')\ndef main() -> None:\n    first()\n    one()"
        )
    )
    run.wait()
    assert [warning["reason"] for warning in run.warnings()] == ["call_order"]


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


@pytest.mark.parametrize(("edition", "factor", "code"), [(1, 1.5, 0), (2, 1.5, 4), (2, 2, 0)])
def test_warnings_fail_a_strict_validation_only_in_edition_2(tmp_path, edition, factor, code):
    (tmp_path / "tutti.yaml").write_text(f"project: {{name: shop, edition: {edition}}}")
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
