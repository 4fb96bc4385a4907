"""Runs tests of earlier releases, with the Python packages of those releases, against the current programs."""

import os
import pathlib
import re
import subprocess

import pytest
from harness import BIN, ROOT
from skips import unsupported

COMMITS = {"0.3.0": "c1bb20b7", "0.4.0": "60438926", "0.5.0": "9c970f70"}
SECONDS_MAX = 900
FLOW = "test_flows.py::test_switches_and_loops_inside_branches_and_loops"
# The Python environments in build/. The released packages reject Airflow 3.4.
ENVIRONMENTS = {"python": "python", "metaflow": "metaflow", "airflow": "airflow-3.3"}
CASES = {
    ("0.3.0", "python"): [
        "test_examples.py::test_the_backfill",
        "test_runs.py",
        "test_client.py",
        "test_workers.py",
    ],
    ("0.3.0", "metaflow"): [FLOW],
    ("0.4.0", "python"): [
        "test_examples.py::test_the_backfill",
        "test_runs.py",
        "test_client.py",
        "test_workers.py",
        "test_cache.py::test_iterations_results_of_loops_and_dates_count_by_value",
        "test_dynamic.py::test_a_run_returns_what_the_plain_call_returns",
    ],
    ("0.4.0", "metaflow"): [FLOW],
    ("0.4.0", "airflow"): [
        "nightly_runs.py::test_a_restart_of_an_upstream_task_repeats_all_mapped_instances",
        "nightly_runs.py::test_loaded_variables_connections_and_pools_apply",
    ],
}
CASES |= {
    ("0.5.0", package): CASES["0.4.0", package] for package in ("python", "metaflow", "airflow")
}


@pytest.mark.parametrize(("release", "package"), CASES)
def test_a_released_package_works_with_the_current_server(
    release: str, package: str, tmp_path: pathlib.Path
) -> None:
    archive = subprocess.run(
        ["git", "archive", COMMITS[release], "sdk", "test/e2e", "examples"],
        cwd=ROOT,
        capture_output=True,
        check=False,
    )
    if archive.returncode:
        unsupported(f"the Git history lacks the commit {COMMITS[release]} of release {release}")
    if not (python := ROOT / "build" / ENVIRONMENTS[package] / "bin/python").exists():
        pytest.skip(f"build/{ENVIRONMENTS[package]} is missing; run tools/nightly python")
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=tmp_path, check=True)
    variables = {
        name: value
        for name, value in os.environ.items()
        if name != "PYTHONPATH" and not name.startswith("PYTEST_")
    }
    command = [python, "-m", "pytest", "-q", "-p", "no:cacheprovider", *CASES[release, package]]
    done = subprocess.run(
        command,
        cwd=tmp_path / "sdk" / package / "tests",
        env=variables | {"TUTTI_BIN": str(BIN)},
        capture_output=True,
        text=True,
        timeout=SECONDS_MAX,
        check=False,
    )
    assert done.returncode == 0, done.stdout[-10_000:] + done.stderr
    assert re.match(r"\d+ passed(?!.*skipped)", done.stdout.splitlines()[-1]), done.stdout
