"""Installs the wheels into a temporary directory, and starts one node."""

import os
import pathlib
import sys
import tempfile

import pytest
from harness import Node
from markers import pytest_collection_modifyitems, pytest_configure  # noqa: F401
from skips import pytest_make_collect_report, pytest_runtest_makereport, pytest_sessionfinish  # noqa: F401
from wheel_harness import install_sdk_wheels
from yaml_format_fixtures import in_maestro_format, in_strict_format  # noqa: F401

ROOT = tempfile.TemporaryDirectory(prefix="tutti-airflow-")

install_sdk_wheels(pathlib.Path(ROOT.name, "site"), "python", "airflow")
os.environ |= {
    "AIRFLOW_HOME": ROOT.name,
    "XDG_CONFIG_HOME": ROOT.name,
    "TUTTI_PYTHON": sys.executable,
    "AWS_EC2_METADATA_DISABLED": "true",
}
pytest.register_assert_rewrite("airflow_harness")


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    # Each slot imports Airflow once for each set of libraries.
    started = Node(tmp_path_factory.mktemp("node"), "--process-slots", 1, "--shards", 2)
    yield started
    started.stop()
