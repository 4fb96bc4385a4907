"""A conftest.py makes the strict format the default of its tests by importing these fixtures."""

import pytest
from yaml_format import default_format, maestro_format


@pytest.fixture(scope="module", autouse=True)
def in_strict_format():
    with default_format(is_strict=True):
        yield


@pytest.fixture(scope="module")
def in_maestro_format(in_strict_format):
    """For a file that tests Maestro's format: `pytestmark = pytest.mark.usefixtures("in_maestro_format")`."""
    with maestro_format():
        yield
