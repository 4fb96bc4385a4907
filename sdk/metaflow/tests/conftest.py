"""Installs the wheels into a temporary directory, and starts one node. Metaflow reads its settings on import, so this happens first."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pytest
from harness import Node
from skips import pytest_make_collect_report, pytest_runtest_makereport  # noqa: F401
from wheel_harness import install_sdk_wheels

ROOT = tempfile.TemporaryDirectory(prefix="tutti-metaflow-")
FLOWS = pathlib.Path(shutil.copytree(pathlib.Path(__file__).with_name("flows"), f"{ROOT.name}/flows"))

install_sdk_wheels(pathlib.Path(ROOT.name, "site"), "python", "metaflow")
os.environ |= {"METAFLOW_DATASTORE_SYSROOT_LOCAL": ROOT.name, "METAFLOW_HOME": ROOT.name, "USER": "ana", "XDG_CONFIG_HOME": ROOT.name}


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"))
    os.environ["TUTTI_SERVER"] = started.url
    yield started
    started.stop()


@pytest.fixture(scope="session")
def flows(node):
    return FLOWS


@pytest.fixture(scope="session")
def command(flows):
    """Runs `python FLOW tutti ARGUMENTS`."""

    def run(flow, *arguments, code=0):
        done = subprocess.run([sys.executable, flow, "--no-pylint", "tutti", *arguments], cwd=flows, capture_output=True, text=True, check=False)
        assert done.returncode == code, done.stdout + done.stderr
        return done

    return run
