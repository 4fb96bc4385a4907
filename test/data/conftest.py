"""Fixtures for the tests of data steps. They run in build/data, whose Python is also that of the nodes, so no driver is downloaded."""

import sys

import pytest
from copy_harness import Copier
from harness import ROOT, Node
from mariadb_harness import Mariadb, lazy_certificates
from markers import pytest_collection_modifyitems, pytest_configure  # noqa: F401
from minio_harness import Minio
from postgres_harness import Postgres
from scratch import delete_scratch  # noqa: F401
from skips import pytest_make_collect_report, pytest_runtest_makereport, pytest_sessionfinish  # noqa: F401
from spark_harness import Standalone
from warehouse_clients import ClickhouseClient
from yaml_format_fixtures import in_maestro_format, in_strict_format  # noqa: F401


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--python", sys.executable)
    yield started
    started.stop()


@pytest.fixture
def start_node(tmp_path_factory):
    """`start_node("--option", "value", folder=..., python=...)` starts a node that ends with the test."""
    nodes = []

    def start(*options, folder=None, python=sys.executable):
        nodes.append(Node(folder or tmp_path_factory.mktemp("node"), "--python", python, *options))
        return nodes[-1]

    yield start
    for started in nodes:
        started.stop()


# Each file has its own databases. Which files share a worker varies, so their tables would collide in some runs.
@pytest.fixture(scope="module")
def postgres():
    started = Postgres()
    yield started
    started.stop()


@pytest.fixture(scope="module")
def mariadb():
    started = Mariadb()
    with lazy_certificates():
        yield started
    started.stop()


@pytest.fixture(scope="module")
def spark(tmp_path_factory):
    started = Standalone(tmp_path_factory.mktemp("spark"))
    yield started
    started.stop()


@pytest.fixture(scope="session")
def minio(tmp_path_factory):
    started = Minio(tmp_path_factory.mktemp("session-minio"))
    yield started
    started.stop()


@pytest.fixture(scope="module")
def clickhouse(tmp_path_factory):
    client = ClickhouseClient(tmp_path_factory.mktemp("clickhouse"))
    client.fetch("select 1")
    yield client
    client.release()


@pytest.fixture
def python_sdk(monkeypatch):
    """Lets the command line push Python workflows."""
    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))


@pytest.fixture
def table(request):
    return f"t_{abs(hash(request.node.name))}"


@pytest.fixture
def copy(tmp_path, monkeypatch):
    return Copier(tmp_path, monkeypatch)
