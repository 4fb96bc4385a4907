import os
import pathlib
import sys

import pytest
from harness import BIN
from markers import pytest_collection_modifyitems, pytest_configure  # noqa: F401
from projects import project_fixture  # noqa: F401
from scratch import delete_scratch  # noqa: F401
from skips import pytest_make_collect_report, pytest_runtest_makereport, pytest_sessionfinish  # noqa: F401
from yaml_format_fixtures import in_maestro_format, in_strict_format  # noqa: F401

from tutti.testing import Node

SOURCES = pathlib.Path(__file__).resolve().parents[1] / "src"

sys.path[:0] = [
    str(pathlib.Path(__file__).with_name(name)) for name in ("project", "dynamic_project")
]
for name in [
    name
    for name in os.environ
    if name.startswith("TUTTI_") and name not in ("TUTTI_STRICT_SKIPS", "TUTTI_SKIP_REPORT")
]:
    del os.environ[name]
os.environ |= {
    "TUTTI_BIN": str(BIN),
    "TUTTI_PYTHON": sys.executable,
    "PYTHONPATH": str(SOURCES),
    "XDG_CONFIG_HOME": "/nonexistent",
}


@pytest.fixture(scope="module")
def node():
    """Each file has its own node, so that its workflow IDs cannot collide with those of another."""
    with Node() as started:
        yield started
