"""Summaries show the first rows of a value, stay small, hide secrets, and cost nothing for plain values."""

import collections
import dataclasses
import json
import os
import subprocess

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
import typed_values
from harness import BIN, PATIENCE

from tutti._runtime.summaries import Summaries
from tutti._values.secrets import Secrets

SECRET = "hunter2'" + "s3cr3t" * 30


@pytest.fixture
def report(tmp_path, monkeypatch):
    """What a step reports about a computed argument."""
    monkeypatch.setenv("TUTTI_OUTPUT", str(output := tmp_path / "output.json"))

    def describe(value, has_failed=False):
        output.unlink(missing_ok=True)
        summaries = Summaries({"args": {"x": ["call"]}}, {}, secrets := Secrets())
        summaries.note_arguments({"x": value})
        secrets.add(SECRET.encode())
        summaries.report(has_failed)
        return (
            json.loads(json.loads(output.read_text())["params"]["tutti_summary"]["value"])[
                "arguments"
            ]["x"]
            if output.exists()
            else None
        )

    return describe


@pytest.mark.parametrize("make", [pd.DataFrame, pl.DataFrame, pa.table])
def test_a_frame_has_its_shape_and_first_rows(report, make):
    summary = report(
        make(
            {
                "id": [2**60 + n for n in range(50)],
                "share": [n / 4 for n in range(50)],
                "note": [f"key {SECRET}"] * 50,
            }
        )
    )
    assert (summary["shape"], [column["name"] for column in summary["columns"]]) == (
        [50, 3],
        ["id", "share", "note"],
    )
    assert summary["rows"] == [[str(2**60 + n), str(n / 4), "***"] for n in range(20)]


@pytest.mark.parametrize(
    "value",
    [
        collections.Counter(range(50)),
        dataclasses.make_dataclass("Wide", [f"f{n}" for n in range(50)])(*range(50)),
    ],
)
def test_a_summary_counts_the_items_that_it_omits(report, value):
    summary = report(value, has_failed=True)
    assert (len(summary["items"]), summary["shape"]) == (20, [50])


def test_arrays_series_and_labels(report):
    assert report(np.arange(4).reshape(2, 2))["rows"] == [["0", "1"], ["2", "3"]]
    assert report(pd.Series([1, None], index=["a", "b"], dtype="Int64"))["rows"] == [
        ["a", "1"],
        ["b", None],
    ]
    assert report(np.zeros((2, 3, 4))) == {
        "type": "numpy.ndarray",
        "shape": [2, 3, 4],
        "text": "dtype float64",
    }


def test_large_values_stay_small_and_hide_secrets(report):
    wide, cycle = pd.DataFrame([["é" * 5000] * 200] * 30), []
    cycle.append(cycle)
    for value in (
        wide,
        [wide] * 100,
        cycle,
        "x" * 1590 + SECRET * 9,
        {SECRET: [SECRET] * 999},
        [10**9999, "\ud800" * 3000],
        SECRET.encode(),
    ):
        text = json.dumps(report(value), ensure_ascii=False, separators=(",", ":"))
        assert "shape" in text and "hunter2" not in text and len(text.encode()) <= 12 * 1024


def test_a_secret_that_repr_escapes_is_hidden(report):
    assert report(pd.Series([[f'"{SECRET}"']]))["rows"] == [["***"]]


def test_a_cache_hit_has_the_summary_of_its_source(node):
    for _ in range(2):
        (run := node.start(typed_values.cached_numbers)).result(PATIENCE)
        step = f"/workflows/cached_numbers/instances/{run.instance_id}/runs/1/steps/many_numbers"
        assert node.get(f"{step}/values")["result"]["shape"] == [5000]
    assert "Cache hit" in json.dumps(node.get(f"{step}/attempts/1"))


def test_no_code_of_the_value_runs(report):
    calls = []

    class Lazy:
        __repr__ = __str__ = __len__ = __iter__ = __getattr__ = lambda *_: calls.append(1)

    record = dataclasses.make_dataclass(
        "Login", ["model", "rows", ("password", str, dataclasses.field(repr=False))]
    )
    assert report(record(Lazy(), rows := iter([1]), "x"))["items"] == [
        {"name": "model", "type": "Lazy"},
        {"name": "rows", "type": "list_iterator"},
    ]
    assert (calls, list(rows)) == ([], [1])


@pytest.mark.parametrize("value", [1, "a", [1, 2], {"a": (None, 1.5)}])
def test_a_small_value_is_reported_only_with_a_failure(report, value):
    assert report(value) is None
    assert report(value, has_failed=True)["text"] == repr(value)


def test_the_api_and_the_cli_show_values_and_their_sources(node):
    run = node.start(typed_values.summarized)
    run.wait(PATIENCE)
    steps = f"/workflows/summarized/instances/{run.instance_id}/runs/1/steps"
    result = node.get(f"{steps}/tables/values")["result"]
    assert result["items"][0]["rows"][:2] == [["0", "x"], ["1", None]]
    assert [file["name"] for file in result["downloads"]] == ["result.0.arrow"]
    assert "tutti_summary" not in json.dumps(node.get(f"{steps}/tables/attempts/1"))

    def lines(step):
        command = [
            BIN / "tutti",
            "step",
            "values",
            f"summarized/{run.instance_id}/{step}",
            "-o",
            "text",
        ]
        done = subprocess.run(
            command,
            env=os.environ | {"TUTTI_SERVER": node.url},
            stdout=subprocess.PIPE,
            text=True,
            check=True,
        )
        return [line.strip() for line in done.stdout.splitlines()]

    loop = node.get(f"{steps}/fail/values")["arguments"][0]["sources"][0]["step_id"]
    assert lines("fail")[1:] == [
        f"sizes: list = [101, 102]  (from step {loop})",
        "label: str = 'de-7'  (from param country, step tables)",
        'country: str = "de"  (from param country)',
    ]
    assert {
        "table: pyarrow.Table [100 x 2]  (from step tables)",
        f"offset: int = 2  (from step {loop})",
        "result: int = 102",
    } <= set(lines(f"{loop}[2]/count"))
