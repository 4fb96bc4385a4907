"""A run has a warning exactly where it differs from the same code without decorators."""

import copy
import json
import multiprocessing
import os
import pathlib
import runpy
import subprocess
import sys

import metrics
import numpy as np
import observed
import pandas as pd
import pydantic
import pytest
import undecorated
from cache_model import in_child
from harness import BIN, PATIENCE

import tutti
from tutti._runtime.snapshot import COST_MAX, Snapshot
from tutti._trace.rereads import reread_arguments


def _reference(directory):
    os.chdir(directory)
    return undecorated.load(pathlib.Path(observed.__file__).read_text()).cases()


@pytest.mark.parametrize(
    "flow", [observed.observed_traced, observed.observed_dynamic], ids=["traced", "dynamic"]
)
def test_the_steps_with_a_lost_effect_have_warnings(node, flow, tmp_path):
    run, expected = node.start(flow), in_child(_reference, tmp_path)
    wrong = {case for case, value in run.result(3 * PATIENCE).items() if value != expected[case]}
    assert wrong - {"drawn", "nested"} == {
        "same_part",
        "fitted",
        "counter",
        "lost_file",
    }  # A dynamic workflow passes those two on.
    assert {
        warning["step_id"].removesuffix("_2")
        for warning in run.warnings()
        if warning["reason"] not in {"files_kept_with_run", "files_overwritten"}
    } == wrong


def test_each_client_shows_warnings(node, capsys):
    def output(*command):
        done = subprocess.run(
            command,
            env=os.environ | {"TUTTI_SERVER": node.url},
            capture_output=True,
            text=True,
            check=True,
        )
        return done.stdout

    line = "host: example.com is slow (2 times)"
    assert (
        node.start(metrics.fetch, pydantic.HttpUrl("https://example.com/a")).result(PATIENCE)
        == ["example.com"] * 2
    )
    assert line in capsys.readouterr().err
    for command in (["get"], ["why"], ["run", "watch"]):
        assert line in output(BIN / "tutti", *command, "fetch", "-o", "text")
    for program in ([BIN / "tutti"], [sys.executable, "-m", "tutti"]):
        summary = json.loads(
            output(*program, "run", "fetch", "-p", "url=https://example.com", "-o", "json")
        )
        assert summary["warnings"]["elements"][0]["count"] == 2


def test_an_option_makes_warnings_errors(node):
    with pytest.raises(tutti.RunFailed, match="is slow"):
        node.start(metrics.strict_fetch, pydantic.HttpUrl("https://example.com")).result(PATIENCE)


@pytest.mark.parametrize(
    ("text", "expected"), [("nan", "nan"), ("inf", "1.0"), ("-inf", "2.0"), ("0.5", "2.0")]
)
def test_a_float_need_not_be_finite(node, text, expected):
    assert (
        repr(node.start(metrics.compared, text).result(PATIENCE))
        == repr(metrics.compared(text))
        == expected
    )


@pytest.mark.parametrize(
    ("body", "use"),
    [
        ("step(a); print(a)", "value"),
        ("a = step(a); print(a)", None),
        ("b = step(a); print(b)", None),
        ("step(a); print(len(a))", "length"),
        ("b = a\n step(a)\n return b", "value"),
        ("step(a['x'])\n return a['y']", None),
        ("step(a['x'])\n return a", "value"),
        ("step(a)\n return a['y']", "value"),
        ("a['x'] = step(a['x'])\n return a['x']", None),
        ("a['x'] = step(a['x'])\n return a", None),
        ("for _ in 'ab':\n  step(a)", "value"),
        ("for _ in 'ab':\n  a = step(a)", None),
        ("for key in a:\n  step(a[key])", None),
        ("for key in a:\n  a[key] = step(a[key])\n return a", None),
        ("for b in a.values():\n  step(b)\n return a", "value"),
        ("return [step(a) for _ in 'ab']", "value"),
        ("return [step(b) for b in a.values()]", None),
        ("if a:\n  step(a)\n else:\n  print(a)", None),
        ("if a:\n  return step(a)\n print(a)", None),
        ("step(a)\n if not step:\n  a = 1\n return a", "value"),
        ("def late(): return a\n step(a)\n late()", "value"),
        ("try:\n  step(a)\n finally:\n  print(a)", "value"),
    ],
)
@pytest.mark.parametrize("start", ["", "a = dict(a); "])
def test_only_an_argument_that_is_used_again_is_watched(start, body, use, tmp_path):
    def step(value):
        frames = [
            frame
            for frame in (sys._getframe(1), sys._getframe(2))
            if frame.f_code.co_filename == str(path)
        ]
        found.add(reread_arguments({"value": value}, frames).get("value"))
        return copy.deepcopy(value)

    found, path = set(), tmp_path / "flow.py"
    is_one_line = (
        start and "\n" not in body and sys.version_info >= (3, 11)
    )  # Older versions do not know the column of a call.
    path.write_text(
        "def flow(step, a):\n "
        + (start + body if is_one_line else (start + body).replace("; ", "\n "))
    )
    runpy.run_path(str(path))["flow"](step, {"x": [1], "y": [2]})
    assert found == {use}


@pytest.mark.parametrize(
    "code",
    [
        "x.describe(); x.values; x.groupby('b').size(); x.loc[1]; x.merge(x); x.c.dt.year; x.d.cat.codes; x['b']; x.columns.is_unique",
        "x['a'] = x['a'].astype(float)",
        "x['b'] = x['b'].str.strip()",
        "x['e'] = 1",
        "x['a'] = x['a'].to_numpy().view('int64')",
        "x.loc[1, 'a'] = 5",
        "x.loc[1, 'b'] = 'z'",
        "x.dropna(inplace=True)",
        "x.columns = list('ABCD')",
        "x.index += 1",
        "x['c'] = x['c'].dt.tz_localize('UTC')",
        "x.loc[1, 'd'] = 'u'",
        "x.drop_duplicates(inplace=True)",
    ],
)
def test_a_frame_has_changed_if_pandas_says_so(code):
    frame = pd.DataFrame(
        {
            "a": [1.0, None],
            "b": ["x", "y"],
            "c": pd.date_range("2024-01-01", periods=2),
            "d": pd.Categorical(["u", "v"]),
        }
    )
    original, snapshot = frame.copy(), Snapshot(frame, is_argument=True)
    exec(code, {"x": frame})
    assert snapshot.differs_from(frame) != original.equals(frame)


def test_the_method_of_a_library_object_is_no_data():
    context = multiprocessing.context.DefaultContext(multiprocessing.get_context("fork"))
    snapshot = Snapshot(context.Pool)
    context.get_context()
    assert not snapshot.differs_from(context.Pool)


def test_a_large_value_is_sampled_and_hides_no_other():
    value = {"array": np.zeros(20_000_000), "rows": [{"n": 1}] * 2_000_000, "last": []}
    for change in (
        value["rows"].pop,
        lambda: value["array"][-50_000:].fill(1),
        lambda: value["last"].append(1),
    ):
        snapshot = Snapshot(value)
        assert snapshot.cost < COST_MAX / 4
        assert not snapshot.differs_from(value)
        change()
        assert snapshot.differs_from(value)


def test_a_tracking_run_that_later_steps_would_continue(node, project):
    source = """
import sys, types, wave as mlflow
mlflow.run = None
sys.modules["mlflow.tracking.fluent"] = types.SimpleNamespace(active_run=lambda: mlflow.run)
@tutti.step
def train():
    mlflow.run = "open"
    return 1
@tutti.step
def evaluate(model):
    return mlflow.run
def main():
    evaluate(train())
"""
    (run := node.start(project(source))).result(PATIENCE)
    assert [
        warning["step_id"] for warning in run.warnings() if "MLflow run open" in warning["message"]
    ] == ["train"]
