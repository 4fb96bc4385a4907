"""A node builds the environments of drivers from the committed lock. This downloads them from PyPI."""

import os

import pytest
from harness import ROOT
from test_copy_lakes import check_node


@pytest.mark.parametrize("sandbox", ["off", "on"])
def test_an_environment_has_only_the_driver_that_a_connection_needs(start_node, postgres, sandbox):
    options = ("--run-as", "ana=41001") if sandbox == "on" and os.geteuid() == 0 else ()
    node = start_node("--uv", ROOT / "build/python/bin/uv", "--sandbox", sandbox, *options, python="/usr/bin/python3")
    postgres.register(node)
    node.ok("POST", "/connections", {"connection": {"name": "duck", "url": "duckdb:///:memory:"}})
    for name in ("dwh", "duck", "dwh"):
        node.run(f"workflow: {{id: {name}, owner: ana, jobs: [job: {{id: work, sql: {{connection: {name}, query: select now() as at}}}}]}}")
    installed = [{path.name for path in packages.iterdir()} & {"psycopg", "duckdb", "sqlalchemy"}
                 for packages in node.data.glob("environments/*/lib/*/site-packages")]
    assert sorted(installed, key=sorted) == [{"duckdb"}, {"psycopg"}]


def test_a_node_installs_the_libraries_of_lake_tables(start_node, tmp_path):
    node = start_node("--uv", ROOT / "build/python/bin/uv", "--sandbox", "off", python="/usr/bin/python3")
    check_node(node, tmp_path)
    assert len(list(node.data.glob("environments/*/lib/*/site-packages/deltalake"))) == 1
