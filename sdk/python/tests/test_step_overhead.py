"""The shortcuts that make a step with a data frame cheaper. None may change what the step gets or reports."""

import os
import pathlib
import subprocess
import sys

import numpy as np
import pandas as pd
import polars as pl
import pytest

from tutti._runtime import server
from tutti._runtime.snapshot import Snapshot
from tutti._values import formats, frames
from tutti._values.store import BlobStore
from tutti._values.summary import summarize

COUNT_THREADS = """
import os, sys
import pandas, pyarrow.pandas_compat, sklearn.metrics, sklearn.model_selection
from tutti._runtime import runner
from tutti._values import formats, store
before = len(os.listdir("/proc/self/task"))
runner.rehearse_libraries()
ref = {"path": sys.argv[1], "size": os.path.getsize(sys.argv[1])}
formats.read_blob(ref, "pandas", store.BlobStore(), trust=False)
print(len(os.listdir("/proc/self/task")) - before)
"""
FIT_AFTER_REHEARSAL = """
import random, sys, warnings
import numpy, pandas, sklearn
from sklearn.linear_model import LogisticRegression
from tutti._runtime import runner

def state():
    generators = random.getstate(), numpy.random.get_state()[1].tolist(), numpy.random.get_state()[2]
    return generators, sklearn.get_config(), numpy.geterr(), list(warnings.filters)

before = state()
runner.rehearse_libraries()
assert state() == before
modules = set(sys.modules)
LogisticRegression().fit(pandas.DataFrame({"x": [1.0, 2.0]}), [0, 1])
print(sorted(sys.modules.keys() - modules))
"""


def mixed_frame():
    return pd.DataFrame(
        {
            "float": [0.1, float("nan"), 1e20],
            "single": np.array([0.1, float("inf"), -0.0], "float32"),
            "unsigned": np.array([0, 1, 2**64 - 1], "uint64"),
            "flag": [True, False, True],
            "nullable": pd.array([1, None, 3], "Int64"),
            "text": ["a", None, "c"],
            "object": pd.Series([1, None, "c"], dtype=object),
            "time": pd.to_datetime(["2024-01-01", None, "2024-01-03"]),
            "zoned": pd.date_range("2024-01-01", periods=3, tz="Europe/Berlin"),
            "duration": pd.to_timedelta([1, None, 3], unit="s"),
            "category": pd.Categorical(["u", "v", "u"]),
        }
    )


@pytest.mark.parametrize("has_shortcut", [True, False])
def test_a_summary_shows_the_cells_that_pandas_returns(has_shortcut, monkeypatch):
    frame = mixed_frame()
    missing = (None, pd.NA, pd.NaT)
    rows = [
        [None if any(cell is value for value in missing) else str(cell) for cell in cells]
        for cells in ([frame[name].iloc[row] for name in frame] for row in range(3))
    ]
    columns = [{"name": name, "type": str(kind)} for name, kind in frame.dtypes.items()]
    if not has_shortcut:
        monkeypatch.setattr(pd.DataFrame, "_iter_column_arrays", None)
    summary = summarize(frame)
    assert (summary["columns"], summary["rows"]) == (columns, rows)


@pytest.mark.parametrize("order", ["C", "F"])
def test_a_snapshot_notices_each_changed_number_in_any_memory_layout(order):
    frame = pd.DataFrame(np.zeros((3, 2), order=order), copy=False)
    for row, column in np.ndindex(frame.shape):
        snapshot = Snapshot(frame, is_argument=True)
        assert not snapshot.differs_from(frame.copy())
        frame.iloc[row, column] = 1
        assert snapshot.differs_from(frame)


@pytest.mark.parametrize("rows", [3, 300_000])
def test_a_snapshot_of_a_polars_frame_notices_changes_but_not_its_memory_layout(rows):
    part = pl.select(number=pl.int_range(rows), text=pl.lit("longer than twelve bytes"))
    frame = pl.concat([part, part], rechunk=False)
    snapshot = Snapshot(frame, is_argument=True)
    assert snapshot.cost < 4 << 20
    assert not snapshot.differs_from(frame)
    assert rows == 3 or not snapshot.differs_from(frame.rechunk())
    assert snapshot.differs_from(frame.rename({"text": "other"}))
    assert snapshot.differs_from(frame.with_columns(pl.col("number") + 1))
    assert snapshot.differs_from(frame.head(-1))


@pytest.mark.parametrize(
    "change",
    [
        lambda frame: frame.rename(columns={"float": "other"}),
        lambda frame: frame.rename_axis(columns="other"),
        lambda frame: frame.rename_axis(index="other"),
        lambda frame: frame.set_axis([5, 6, 7]),
    ],
)
def test_a_snapshot_notices_changed_labels(change):
    assert Snapshot(mixed_frame(), is_argument=True).differs_from(change(mixed_frame()))


def test_a_writable_copy_of_read_only_numbers_is_no_change():
    (cells := np.ones((3, 1), "float16")).setflags(write=False)
    frame = pd.DataFrame(cells, copy=False)
    snapshot = Snapshot(frame, is_argument=True)
    assert not snapshot.differs_from(frame.copy())
    assert snapshot.differs_from(frame * 2)


def stored_frame(frame):
    """Returns a reference with its size, as the server's have."""
    ref = formats.write_blob(frame, "pandas", BlobStore(), exact=False)
    return ref | {"size": os.path.getsize(ref["path"])}


@pytest.mark.parametrize("path", ["large", "small", "reused"])
def test_a_frame_is_equal_and_writable_on_each_path(path, monkeypatch):
    frame = mixed_frame().drop(columns="object")
    ref = stored_frame(frame)
    if path == "large":
        monkeypatch.setattr(frames, "THREADED_BYTES_MIN", 0)
        ref["size"] = 1 << 30
    if path == "reused":
        monkeypatch.setattr(sys, "_tutti_session", True, raising=False)
    received = formats.read_blob(ref, "pandas", BlobStore(), trust=False)
    pd.testing.assert_frame_equal(received, frame)
    received.iloc[0] = frame.iloc[2]


def test_a_reused_interpreter_decodes_a_frame_once_and_no_change_reaches_the_next_step(monkeypatch):
    frame = mixed_frame().drop(columns="object").set_axis([7, 8, 10])
    ref, decoded, to_frame = stored_frame(frame), [], frames.to_frame
    monkeypatch.setattr(sys, "_tutti_session", True, raising=False)
    monkeypatch.setattr(frames, "to_frame", lambda table: decoded.append(1) or to_frame(table))
    for _ in range(3):
        received = formats.read_blob(ref, "pandas", BlobStore(), trust=False)
        pd.testing.assert_frame_equal(received, frame)
        assert received.attrs == {}
        received.iloc[0] = frame.iloc[2]
        received.attrs["step"] = "earlier"
        received.columns.name = received["category"].cat.categories.name = "changed"
    assert len(decoded) == 1


@pytest.mark.nightly
def test_the_rehearsal_keeps_the_global_state_and_leaves_no_import_to_a_fit():
    assert subprocess.check_output([sys.executable, "-c", FIT_AFTER_REHEARSAL], text=True) == "[]\n"


def test_the_rehearsal_and_a_small_frame_start_no_thread():
    ref = formats.write_blob(mixed_frame()[["float", "text"]], "pandas", BlobStore(), exact=False)
    command = [sys.executable, "-c", COUNT_THREADS, ref["path"]]
    assert subprocess.check_output(command, text=True) == "0\n"


@pytest.fixture
def downloads(monkeypatch):
    """Reads blobs in a new step each, and returns those that were downloaded. A blob's digest is its content."""
    requested = []

    def download(_, ref):
        requested.append(ref["sha256"])
        return ref["sha256"].encode()

    class Remote(BlobStore):
        def get(self, ref, name="blob"):
            pathlib.Path(path := self.new_path(name)).write_bytes(download(self, ref))
            return path

    monkeypatch.setattr(server.StepServer, "_download", download)
    monkeypatch.setattr(server.StepServer, "_open_store", lambda *_: Remote())
    monkeypatch.setattr(server, "_kept_blobs", {})
    monkeypatch.setattr(server, "_KEPT_BYTES_MAX", 4)

    def read(*contents, workflow_id="flow"):
        requested.clear()
        for content in contents:
            step = server.StepServer()
            ref = {"workflow_id": workflow_id, "sha256": content, "size": len(content)}
            path = step.get(ref, "input.txt")
            assert (os.path.basename(path), pathlib.Path(path).read_text()) == (
                "input.txt",
                content,
            )
            pathlib.Path(path).write_text("changed by the step")
            step.close()
        return requested

    return read


def test_a_reused_interpreter_keeps_its_latest_small_downloads(downloads, monkeypatch):
    assert downloads("aa", "aa") == ["aa", "aa"]
    monkeypatch.setattr(sys, "_tutti_session", True, raising=False)
    assert downloads("aa", "aa", "bb", "aa", "cc", "aa", "bb") == ["aa", "bb", "cc", "bb"]
    assert downloads("large", "large", "aa") == ["large", "large"]
    # The server decides whether the step may read a blob of another workflow.
    assert downloads("aa", workflow_id="other") == ["aa"]
