"""NumPy adds floats in the order of their memory, so a frame must reach the next step in its own layout."""

import os
import sys

import numpy as np
import pandas as pd
import pytest

from tutti._values import formats
from tutti._values.store import BlobStore


def pivoted():
    rows, columns = np.indices((500, 20)).reshape(2, -1)
    cells = np.random.default_rng(0).random(rows.size)
    long = pd.DataFrame({"row": rows, "column": [f"c{n}" for n in columns], "cell": cells})
    return long.pivot(index="row", columns="column", values="cell")


FRAMES = {
    "pivot": pivoted,
    "copy": lambda: pivoted().copy(),
    "transposed": lambda: pivoted().T,
    "index as column": lambda: pivoted().reset_index(),
    "with text": lambda: pivoted().assign(name="a"),
    "slice": lambda: pivoted().iloc[::2, :15],
    "reversed": lambda: pivoted().iloc[:, ::-1],
    "integers": lambda: (pivoted() * 1000).astype(int),
    "array": lambda: pd.DataFrame(pivoted().to_numpy().astype("float32"), copy=False),
    "one row": lambda: pivoted().head(1),
    "no rows": lambda: pivoted().head(0),
}


@pytest.mark.parametrize("is_reused", [False, True])
@pytest.mark.parametrize("name", FRAMES)
def test_the_next_step_computes_the_same_digits_as_plain_code(name, is_reused, monkeypatch):
    frame = FRAMES[name]()
    ref = formats.write_blob(frame, "pandas", BlobStore(), exact=False)
    assert ref["format"] == "arrow"
    if is_reused:
        monkeypatch.setattr(sys, "_tutti_session", True, raising=False)
    ref["size"] = os.path.getsize(ref["path"])
    received = formats.read_blob(ref, "pandas", BlobStore(), trust=False)
    pd.testing.assert_frame_equal(received, frame, check_exact=True)
    for method, axis in (("sum", 0), ("sum", 1), ("std", 0)):
        pd.testing.assert_series_equal(
            getattr(received, method)(axis=axis, numeric_only=True),
            getattr(frame, method)(axis=axis, numeric_only=True),
            check_exact=True,
        )
