"""Fixtures that start real nodes. TUTTI_BIN names the folder of the programs."""

import pytest
from harness import Node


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
