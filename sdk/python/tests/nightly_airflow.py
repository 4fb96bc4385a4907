"""`tutti import airflow` with a real Airflow, which this downloads from PyPI. AIRFLOW_PYTHON names an existing one."""

import json
import os
import pathlib
import subprocess
import sys

import pytest
from harness import BIN

DAGS = pathlib.Path(__file__).with_name("airflow_dags")
AIRFLOW = "apache-airflow==3.3.2"


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    if "AIRFLOW_PYTHON" in os.environ:
        return os.environ["AIRFLOW_PYTHON"]
    environment = tmp_path_factory.mktemp("airflow")
    subprocess.run([sys.executable, "-m", "venv", environment], check=True)
    subprocess.run([environment / "bin/pip", "install", "--quiet", AIRFLOW], check=True)
    return str(environment / "bin/python")


@pytest.fixture
def tutti(node, python, tmp_path):
    settings = {"TUTTI_SERVER": node.url, "TUTTI_PYTHON": python, "AIRFLOW_HOME": str(tmp_path / "home"), "PYTHONDONTWRITEBYTECODE": "1"}

    def call(*words, code=0):
        done = subprocess.run([BIN / "tutti", *words], cwd=tmp_path, env=os.environ | settings, capture_output=True, text=True, check=False)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + (done.stderr if code else "")

    return call


def test_bash_dags_run_as_they_did_in_airflow(tutti, tmp_path):
    files = json.loads(tutti("import", "airflow", DAGS / "complete.py"))
    assert [(file["dag"], file["todo"]) for file in files] == [(name, []) for name in ("delta", "intervals", "manual", "orders", "preset")]
    assert "warning" not in tutti("validate", "workflows", "-o", "text")
    orders = (tmp_path / "workflows/orders.yaml").read_text()
    for line in ("catchup: latest", "timezone: Europe/Berlin", "timeout: 2h", "retry: {errors: 2, platform: 2, timeouts: 2, backoff: 1s}",
                 "transition: [done]", "tutti: 1", "${RUN_DATE} ${ds_minus_7} ${ts} extract"):
        assert line in orders
    tutti("push", "workflows")
    tutti("backfill", "orders", "--from", "2026-01-09", "--to", "2026-01-09", "--wait")
    assert tutti("logs", "orders", "1", "extract") == "2026-01-09 20260109 2026-01-02 2026-01-09T05:30:00+00:00 extract\n"
    assert tutti("logs", "orders", "1", "load.shell_features") == "twö 2026-01-09 a$b prod 3\n"
    assert tutti("logs", "orders", "1", "load.file") == "counted 4\n"
    tutti("backfill", "intervals", "--from", "2026-01-09", "--to", "2026-01-09", "--wait")
    assert tutti("logs", "intervals", "1", "dates") == "2026-01-07 2026-01-07T23:00:00+00:00 20260108T230000\n"
    assert "exists" in tutti("import", "airflow", DAGS / "complete.py", code=2)


def test_every_other_task_fails_and_is_listed(tutti):
    report = tutti("import", "airflow", DAGS / "partial.py", "-o", "text", code=4)
    for text in ("use signal_triggers", "on_failure_callback is not converted", "tutti permits warehouse"):
        assert text in report
    tutti("run", "workflows/partial.yaml", code=1)
    for step in ("transform", "sensor", "subclass", "xcom", "rule", "skip", "mapped"):
        assert f"  {step} (fails): replace " in report
        assert tutti("logs", "partial", "1", step) == ""  # the command did not run, and the TODO is on standard error


def test_a_file_that_does_not_load_is_reported(tutti, tmp_path):
    (tmp_path / "broken.py").write_text("from airflow.sdk import DAG\nimport missing_module\n")
    assert "broken.py: error: ModuleNotFoundError" in tutti("import", "airflow", "broken.py", code=4)
