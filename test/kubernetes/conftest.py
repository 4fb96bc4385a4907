"""Fixtures for tests on a real Kubernetes. They run in build/data, inside ./cluster."""

import contextlib
import sys

import pytest
from harness import ROOT, Node
from pod_harness import PodNamespace, RealKubernetes
from skips import pytest_make_collect_report, pytest_runtest_makereport, pytest_sessionfinish  # noqa: F401
from yaml_format_fixtures import in_maestro_format, in_strict_format  # noqa: F401


@pytest.fixture(scope="session", autouse=True)
def api():
    """Skips every test outside the cluster."""
    return RealKubernetes()


@pytest.fixture
def space():
    with PodNamespace() as created:
        yield created


@pytest.fixture
def start_node(tmp_path_factory, monkeypatch):
    """`start_node("--option", "value", folder=..., kind=LoginNode)` starts a node that ends with the test."""

    def start(*options, folder=None, kind=Node):
        stack.callback((node := kind(folder or tmp_path_factory.mktemp("node"), *options)).stop)
        return node

    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    with contextlib.ExitStack() as stack:
        yield start
