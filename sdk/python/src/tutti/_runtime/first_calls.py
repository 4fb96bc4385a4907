"""Makes the first calls of common libraries in a warm parent, so that its forks need not repeat them.

A library imports further modules and fills caches when it is first used. For scikit-learn, that
takes several times as long as fitting a small model.

The calls use fixed samples, and depend only on which modules are preloaded. A parent never learns
from its steps, because an import can change other libraries: after the one in
`DataFrame.to_parquet`, pyarrow reads period columns with another type. A call belongs here only if
it changes no later result, draws from no global random generator, and starts no thread.
"""

from __future__ import annotations

import io
import sys
import warnings
from typing import Any

from tutti._runtime.snapshot import Snapshot
from tutti._values import formats, frames


def rehearse_libraries() -> None:
    """The launcher calls this after the imports of a parent or a branch."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        # A push lists this module if the steps exchange pandas frames.
        if "pyarrow.pandas_compat" in sys.modules:
            _receive_frame()
        if "sklearn.preprocessing" in sys.modules:
            _use_scikit_learn()


def _receive_frame() -> None:
    from tutti._values.summary import summarize

    pandas, pyarrow = sys.modules["pandas"], sys.modules["pyarrow"]
    sample = pandas.DataFrame({"count": [1, 2], "share": [0.5, 0.5], "name": ["a", "b"]})
    table, file = pyarrow.Table.from_pandas(sample, nthreads=1), io.BytesIO()
    with pyarrow.ipc.new_file(file, table.schema) as writer:
        writer.write_table(table)
    frame = frames.to_frame(formats.read_arrow(file))
    summarize(frame)
    Snapshot(frame, is_argument=True)


def _use_scikit_learn() -> None:
    """All estimators share the code that validates their parameters and data."""
    features: Any = sys.modules["numpy"].arange(8.0).reshape(4, 2)
    labels: Any = [0, 1, 0, 1]
    if pandas := sys.modules.get("pandas"):
        features, labels = pandas.DataFrame(features, columns=["a", "b"]), pandas.Series(labels)
    sys.modules["sklearn.preprocessing"].StandardScaler().fit(features).transform(features)
    if selection := sys.modules.get("sklearn.model_selection"):
        selection.train_test_split(features, labels, random_state=0)
    if metrics := sys.modules.get("sklearn.metrics"):
        metrics.accuracy_score(labels, labels)
