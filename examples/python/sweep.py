"""Tunes a gradient-boosted model on the diabetes data that scikit-learn ships, and reports the best one.

The data is from Efron, Hastie, Johnstone and Tibshirani, "Least Angle Regression" (2004). Needs pandas, pyarrow and scikit-learn.

    tutti run examples/python/sweep.py --watch
"""

from dataclasses import dataclass

import pandas as pd
from sklearn.datasets import load_diabetes
from sklearn.ensemble import GradientBoostingRegressor
from sklearn.model_selection import cross_val_score

import tutti


@dataclass
class Trial:
    lr: float
    depth: int
    error: float
    model: tutti.Stored[
        GradientBoostingRegressor
    ]  # Downloaded only by the step that calls .load().


@tutti.step
def load() -> pd.DataFrame:
    frame: pd.DataFrame = load_diabetes(as_frame=True).frame
    return frame


@tutti.step(timeout="10min", tags=["training"])
def train(data: pd.DataFrame, lr: float, depth: int) -> Trial:
    features, target = data.drop(columns="target"), data["target"]
    model = GradientBoostingRegressor(
        learning_rate=lr, max_depth=depth, n_estimators=50, random_state=0
    )
    error = -cross_val_score(
        model, features, target, cv=3, scoring="neg_mean_absolute_error"
    ).mean()
    return Trial(lr, depth, error, tutti.Stored(model.fit(features, target)))


@tutti.step
def best(trials: list[Trial]) -> Trial:
    ranked = sorted(trials, key=lambda trial: trial.error)
    rows = [f"| {trial.lr} | {trial.depth} | {trial.error:.1f} |" for trial in ranked]
    tutti.current().report(
        "\n".join(["| Learning rate | Depth | Mean absolute error |", "| --- | --- | --- |", *rows])
    )
    return ranked[0]


@tutti.step
def publish(model: tutti.Stored[GradientBoostingRegressor]) -> None:
    fitted = model.load()
    print("most important feature:", fitted.feature_names_in_[fitted.feature_importances_.argmax()])


@tutti.step
def alert(error: float) -> None:
    print(f"the best model is still off by {error:.1f}")


@tutti.workflow
def sweep(goal: float = 50) -> Trial:
    data = load()
    top = best(
        [
            train(data, lr, depth)
            for lr, depth in tutti.each([0.01, 0.1, 0.5], [1, 3], skip_failed=True)
        ]
    )
    if top.error < goal:
        publish(top.model)
        tutti.announce("models/diabetes", day=tutti.run_date())
    else:
        alert(top.error)
    return top
