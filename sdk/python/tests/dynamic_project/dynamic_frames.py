"""Frames, arrays and models as the arguments of calls."""

from pathlib import Path

import pandas as pd
from dynamic_flows import crash
from sklearn.tree import DecisionTreeRegressor

import tutti


@tutti.step
def table() -> pd.DataFrame:
    return pd.DataFrame({"x": range(5000), "name": "a"})


@tutti.step
def fit(frame: pd.DataFrame) -> tutti.Stored[DecisionTreeRegressor]:
    return tutti.Stored(DecisionTreeRegressor(max_depth=3).fit(frame[["x"]].to_numpy(), frame["y"]))


@tutti.step
def predict(model, points) -> float:
    return float((model.load() if isinstance(model, tutti.Stored) else model).predict(points).sum())


@tutti.workflow(dynamic=True)
def size(frame: pd.DataFrame) -> int:
    return frame.size


@tutti.workflow(dynamic=True)
def training(directory: Path) -> list[float]:
    frame = table()
    found = [size(frame)]
    frame["y"] = frame["x"] * 2.0
    model, points = fit(frame), frame[["x"]].to_numpy()[::7]
    found += [predict(model, points), predict(model, points[:3]), predict(model.load(), points), size(frame), size(frame[frame["x"] > 9])]
    crash(directory)
    return found


@tutti.workflow(dynamic=True)
def configured(library: str) -> None:
    import numpy as np
    import sklearn

    with pd.option_context("display.precision", 2):
        str(pd.DataFrame({"x": np.random.default_rng(1).random(3)}))
    table()
    {"numpy.random": lambda: np.random.seed(1), "NumPy": lambda: np.seterr(all="raise"), "pandas": lambda: pd.set_option("display.precision", 2),
     "scikit-learn": lambda: sklearn.set_config(transform_output="pandas")}[library]()
    predict(None, [])
