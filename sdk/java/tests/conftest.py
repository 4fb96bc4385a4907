"""Builds and installs the library with Maven once, and starts one node."""

import shutil

import pytest
from harness import Node
from java_harness import REPOSITORY, VERSION, maven
from markers import pytest_collection_modifyitems, pytest_configure  # noqa: F401
from yaml_format_fixtures import in_maestro_format, in_strict_format  # noqa: F401


@pytest.fixture(scope="session")
def build_log(tmp_path_factory):
    shutil.rmtree(REPOSITORY / "tutti", ignore_errors=True)
    return maven("sdk/java", tmp_path_factory.mktemp("library"), "install")


@pytest.fixture(scope="session")
def jar(build_log):
    return REPOSITORY / f"tutti/tutti-java/{VERSION}/tutti-java-{VERSION}.jar"


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"))
    yield started
    started.stop()
