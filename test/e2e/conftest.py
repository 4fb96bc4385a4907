"""Fixtures that start real nodes. TUTTI_BIN names the folder of the programs."""

import subprocess

import pytest
from harness import BIN, ROOT, Cluster, Node
from markers import pytest_collection_modifyitems, pytest_configure  # noqa: F401
from minio_harness import Minio
from scratch import delete_scratch  # noqa: F401
from service_harness import build_example
from skips import (  # noqa: F401
    not_applicable,
    pytest_make_collect_report,
    pytest_runtest_makereport,
    pytest_sessionfinish,
)
from yaml_format_fixtures import in_maestro_format, in_strict_format  # noqa: F401


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """One node with default options, shared by the tests of a file."""
    started = Node(tmp_path_factory.mktemp("node"))
    yield started
    started.stop()


@pytest.fixture
def start_node(tmp_path_factory):
    """`start_node("--option", "value", folder=...)` starts a node that ends with the test."""
    nodes = []

    def start(*options, folder=None):
        nodes.append(Node(folder or tmp_path_factory.mktemp("node"), *options))
        return nodes[-1]

    yield start
    for started in nodes:
        started.stop()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Three nodes with four shards, shared by the tests of a file."""
    started = Cluster(tmp_path_factory.mktemp("cluster"))
    yield started
    started.stop()


@pytest.fixture
def start_cluster(tmp_path_factory):
    """`start_cluster("--option", "value", size=3)` starts a cluster that ends with the test."""
    clusters = []

    def start(*options, **more):
        clusters.append(Cluster(tmp_path_factory.mktemp("cluster"), *options, **more))
        return clusters[-1]

    yield start
    for started in clusters:
        started.stop()


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    """A real S3 service on loopback, shared by the tests of a file."""
    started = Minio(tmp_path_factory.mktemp("minio"))
    yield started
    started.stop()


@pytest.fixture(scope="session")
def example_service(tmp_path_factory):
    """The program of examples/service, built against the installed library."""
    return build_example(tmp_path_factory.mktemp("session-example"))


@pytest.fixture(scope="session")
def packages(tmp_path_factory):
    """The directory in which tools/package has packed the build tree."""
    cache = BIN.parent / "CMakeCache.txt"
    if not cache.exists() or "TUTTI_SANITIZE:STRING=\n" not in cache.read_text():
        not_applicable("needs a build tree without sanitizers")
    directory = tmp_path_factory.mktemp("session-packages")
    subprocess.run([ROOT / "tools/package", "--from", BIN.parent, "--out", directory], check=True)
    return directory
