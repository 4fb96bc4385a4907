"""The first steps after `pip install`. The node downloads its drivers from PyPI."""

import subprocess
import sys

from harness import ROOT


def test_the_first_steps_run_from_the_wheels(packages, tmp_path):
    wheels = [*packages.glob("tutti_server-*.whl"), *packages.glob("tutti_workflows-*.whl")]
    subprocess.run([sys.executable, "-m", "venv", tmp_path / "venv"], check=True)
    subprocess.run([tmp_path / "venv/bin/pip", "install", "--no-index", *wheels], check=True)
    subprocess.run([sys.executable, ROOT / "test/e2e/first_steps.py", tmp_path / "venv/bin"], check=True)
