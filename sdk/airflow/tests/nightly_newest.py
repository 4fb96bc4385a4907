"""Finds the fields and requests that the newest Airflow has added. It downloads that release from PyPI."""

import subprocess
import sys

from airflow_harness import HERE
from harness import BIN


def test_the_tables_cover_the_newest_airflow(tmp_path):
    subprocess.run([BIN / "tutti-uv", "venv", "--quiet", "--python", sys.executable, tmp_path], check=True)
    subprocess.run([BIN / "tutti-uv", "pip", "install", "--quiet", "--python", tmp_path, "apache-airflow", "pytest", "flit_core", "pip"], check=True)
    subprocess.run([tmp_path / "bin/pytest", "-q", "-p", "no:cacheprovider", HERE / "test_tables.py"], check=True)
