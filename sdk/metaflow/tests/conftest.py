"""Installs the wheels into a temporary directory, and starts one node. Metaflow reads its settings on import, so this happens first."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pytest
from harness import Node
from markers import pytest_collection_modifyitems, pytest_configure  # noqa: F401
from metaflow_harness import AWS_SECRETS, BOB_UID, PYTHON, sandboxing_node
from minio_harness import Minio
from role_harness import User
from skips import pytest_make_collect_report, pytest_runtest_makereport, pytest_sessionfinish  # noqa: F401
from wheel_harness import install_sdk_wheels
from yaml_format_fixtures import in_maestro_format, in_strict_format  # noqa: F401

ROOT = tempfile.TemporaryDirectory(prefix="tutti-metaflow-")
FLOWS = pathlib.Path(
    shutil.copytree(pathlib.Path(__file__).with_name("flows"), f"{ROOT.name}/flows")
)

install_sdk_wheels(pathlib.Path(ROOT.name, "site"), "python", "metaflow")
os.environ |= {
    "METAFLOW_DATASTORE_SYSROOT_LOCAL": ROOT.name,
    "METAFLOW_HOME": ROOT.name,
    "USER": "ana",
    "XDG_CONFIG_HOME": ROOT.name,
}


def pytest_addoption(parser):
    parser.addoption(
        "--authentication",
        action="store_true",
        help="Use a node that requires a token, and runs steps in sandboxes.",
    )


@pytest.fixture(scope="session")
def node(tmp_path_factory, request):
    directory = tmp_path_factory.mktemp("node")
    if request.config.getoption("--authentication", False):
        started = sandboxing_node(
            directory,
            "--run-as",
            f"ana={os.getuid()}",
            "--sandbox-write",
            f"{ROOT.name},{tmp_path_factory.getbasetemp()}",
        )
        os.environ.update(
            TUTTI_TOKEN=started.admin_token,
            METAFLOW_TUTTI_CREATE_PYTHON=PYTHON,
            METAFLOW_TUTTI_CREATE_SECRETS=" ".join(AWS_SECRETS),
        )
    else:
        started = Node(directory)
    os.environ["TUTTI_SERVER"] = started.url
    yield started
    started.stop()


@pytest.fixture
def minio(tmp_path):
    started = Minio(tmp_path)
    yield started
    started.stop()


@pytest.fixture(scope="session")
def flows(node):
    return FLOWS


@pytest.fixture(scope="session")
def command(flows):
    """Runs `python FLOW tutti ARGUMENTS`."""

    def run(flow, *arguments, code=0):
        done = subprocess.run(
            [sys.executable, flow, "--no-pylint", "tutti", *arguments],
            cwd=flows,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done

    return run


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    directory = tmp_path_factory.mktemp("shared")
    directory.chmod(0o755)
    return directory


@pytest.fixture(scope="module")
def secured(tmp_path_factory, shared):
    started = sandboxing_node(
        tmp_path_factory.mktemp("secured"), "--run-as", f"bob={BOB_UID}", "--sandbox-write", shared
    )
    yield started
    started.stop()


@pytest.fixture(scope="module")
def bob(secured):
    return User(
        secured,
        "bob",
        "edit workflow:OnS3",
        "edit workflow:Publisher",
        "run namespace:metaflow.",
        "run secret:aws/*",
    )


@pytest.fixture
def datastore(command, secured, bob, shared, tmp_path, monkeypatch):
    """Makes `command` act as bob, with an empty local datastore that sandboxes can see."""
    directory = shared / tmp_path.name / ".metaflow"
    directory.mkdir(parents=True)
    for name, value in {
        "TUTTI_SERVER": secured.url,
        "TUTTI_TOKEN": bob.token,
        "METAFLOW_DATASTORE_SYSROOT_LOCAL": directory.parent,
    }.items():
        monkeypatch.setenv(name, str(value))
    return directory
