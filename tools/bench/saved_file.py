#!/usr/bin/env python3
"""Measures the CPU time from saving a workflow file under `tutti dev` to the result of its run.

The floor is the same file without decorators, run as a script. tools/bench/README.md describes the method.
Prints one JSON object for each round and each median.
"""

import argparse
import json
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

import verdict
from compare import install
from compare.measurement import SETTLE_S
from compare.system import Site, new_site
from processes import ROOT, adopt_orphans, descendants_cpu_seconds, descendants_memory_mb, read_line

CPU_RATIO_MAX = 1.3
MODES = {"in-place": "--in-place", "copy": "--no-in-place"}
SOURCE = """\
import mlflow
import pandas as pd
from sklearn.datasets import load_breast_cancer
from sklearn.ensemble import RandomForestClassifier
from sklearn.model_selection import train_test_split
import tutti

TREES = {trees}
mlflow.set_tracking_uri("sqlite:///{store}")
mlflow.set_experiment("training")


@tutti.step
def load() -> pd.DataFrame:
    return load_breast_cancer(as_frame=True).frame


@tutti.step
def split(data: pd.DataFrame, part: int) -> pd.DataFrame:
    return train_test_split(data, random_state=0)[part]


@tutti.step
def train(data: pd.DataFrame) -> RandomForestClassifier:
    model = RandomForestClassifier(TREES, random_state=0)
    with mlflow.start_run(run_name="train"):
        mlflow.log_params(model.get_params())
    return model.fit(data.drop(columns="target"), data["target"])


@tutti.step
def evaluate(model: RandomForestClassifier, data: pd.DataFrame) -> int:
    correct = int((model.predict(data.drop(columns="target")) == data["target"]).sum())
    with mlflow.start_run(run_name="evaluate"):
        mlflow.log_metric("accuracy", correct / len(data))
    return 1000 * model.n_estimators + correct


@tutti.workflow
def training() -> int:
    data = load()
    return evaluate(train(split(data, 0)), split(data, 1))
"""

# Saves a version of the file, and returns the result of running it.
SaveAndRun = Callable[[str], int]


def output_of(site: Site, directory: pathlib.Path, *command: object) -> str:
    with (site.directory / "result").open("w+") as output:
        site.call(*command, cwd=directory, stdout=output)
        output.seek(0)
        return output.read()


def start_plain(site: Site, python: pathlib.Path) -> SaveAndRun:
    def save_and_run(source: str) -> int:
        lines = [line for line in source.splitlines() if not line.startswith(("@", "import tutti"))]
        script = site.write("plain/flow.py", "\n".join([*lines, "print(training())"]))
        return int(output_of(site, script.parent, python, script.name))

    return save_and_run


def start_dev(site: Site, python: pathlib.Path, tutti: pathlib.Path, mode: str) -> SaveAndRun:
    directory = site.directory / mode
    directory.mkdir()
    site.variables["TUTTI_PYTHON"] = str(python)
    command = [tutti, "dev", MODES[mode], "--port", "0", "-o", "json"]
    read_line(site.start(*command, cwd=directory, stdout=subprocess.PIPE))

    def save_and_run(source: str) -> int:
        site.write(f"{mode}/flow.py", source)
        summary = output_of(site, directory, tutti, "run", "training", "--wait", "-o", "json")
        return int(json.loads(summary)["result"])

    return save_and_run


def measure_round(save_and_run: SaveAndRun, source: str) -> dict[str, float]:
    cpu, start = descendants_cpu_seconds(), time.monotonic()
    result = save_and_run(source)
    wall = time.monotonic() - start
    time.sleep(SETTLE_S)
    return {
        "result": result,
        "wall_s": round(wall, 2),
        "cpu_s": round(descendants_cpu_seconds() - cpu, 2),
        "memory_mb": round(descendants_memory_mb()),
    }


def measure_system(name: str, args: argparse.Namespace) -> list[dict[str, float]]:
    """Round 0 is the first save, which finds no warm interpreter and no MLflow store."""
    python = install.python_environment("mlflow")
    rounds = []
    with new_site({"MLFLOW_DISABLE_TELEMETRY": "true"}) as site:
        save_and_run = (
            start_plain(site, python)
            if name == "plain"
            else start_dev(site, python, args.bin / "tutti", name)
        )
        for number in range(args.rounds + 1):
            source = SOURCE.format(trees=20 + number, store=site.directory / "mlflow.db")
            rounds.append(measure_round(save_and_run, source))
            print(json.dumps({"system": name, "round": number, **rounds[-1]}), flush=True)
    return rounds


def median_cpu_seconds(rounds: list[dict[str, float]]) -> float:
    return statistics.median(figures["cpu_s"] for figures in rounds[1:])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--bin", type=lambda path: pathlib.Path(path).resolve(), default=ROOT / "build/release/bin"
    )
    parser.add_argument("--modes", nargs="+", choices=MODES, default=list(MODES))
    parser.add_argument("--rounds", type=int, default=5, help="default: %(default)s")
    args = parser.parse_args()
    if args.rounds < 1:
        parser.error("--rounds must be positive")
    adopt_orphans()
    plain = measure_system("plain", args)
    for mode in args.modes:
        rounds = measure_system(mode, args)
        results, expected = ([one["result"] for one in system] for system in (rounds, plain))
        verdict.require(results == expected, f"{mode} returned {results} instead of {expected}")
        cpu = median_cpu_seconds(rounds)
        ratio = round(cpu / median_cpu_seconds(plain), 2)
        figures = {"system": mode, "round": "median", "cpu_s": cpu, "cpu_relative_to_plain": ratio}
        print(json.dumps(figures), flush=True)
        verdict.at_most(f"the CPU time of {mode} relative to the plain code", ratio, CPU_RATIO_MAX)
    return 0


if __name__ == "__main__":
    sys.exit(main())
