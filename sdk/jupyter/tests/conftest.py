"""Installs the wheels into a temporary directory."""

import pytest
from skips import pytest_make_collect_report, pytest_runtest_makereport, pytest_sessionfinish  # noqa: F401
from wheel_harness import install_sdk_wheels
from yaml_format_fixtures import in_maestro_format, in_strict_format  # noqa: F401


@pytest.fixture(scope="session", autouse=True)
def wheels(tmp_path_factory):
    install_sdk_wheels(tmp_path_factory.mktemp("site"), "python", "jupyter")
