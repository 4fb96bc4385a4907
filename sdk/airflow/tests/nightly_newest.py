"""Finds the fields and requests that the newest Airflow has added. It downloads that release from PyPI."""

import subprocess
import sys

from airflow_harness import HERE


def test_the_tables_cover_the_newest_airflow(tmp_path):
    subprocess.run([sys.executable, "-m", "venv", tmp_path], check=True)
    subprocess.run([tmp_path / "bin/pip", "install", "--quiet", "--no-compile", "apache-airflow", "pytest", "flit_core"], check=True)
    subprocess.run([tmp_path / "bin/pytest", "-q", "-p", "no:cacheprovider", HERE / "test_tables.py"], check=True)
