"""A step that writes to a database file warns exactly if nobody can find that file afterwards."""

import json

import pytest
from files_harness import Run

WRITES = {
    "sql": {"sql": {"connection": "db", "query": "create table t as select 1 as n"}},
    "copy": {
        "copy": {
            "from": {"connection": "memory", "query": "select 1 as n"},
            "to": {"connection": "db", "table": "t"},
            "mode": "replace",
        }
    },
}


def run_with(node, url, job):
    for connection in ({"name": "db", "url": url}, {"name": "memory", "url": "duckdb:///:memory:"}):
        node.tutti("push", node.file(f"connection: {json.dumps(connection)}"))
    return Run(node, {"job": {"id": "a"} | job}).succeeded()


def warnings_of(run):
    return run.node.get(run.path + "/progress").get("warnings", {}).get("elements", [])


@pytest.mark.parametrize("kind", ["duckdb", "sqlite"])
@pytest.mark.parametrize("step", WRITES)
@pytest.mark.parametrize(
    ("is_absolute", "output_files"), [(False, []), (False, ["*.db"]), (True, [])]
)
@pytest.mark.sample(kind=["sqlite"])
def test_a_write_warns_if_its_file_is_lost(node, tmp_path, kind, step, is_absolute, output_files):
    url = f"{kind}:///{tmp_path if is_absolute else '.'}/shop.db"
    run = run_with(
        node, url, WRITES[step] | ({"output_files": output_files} if output_files else {})
    )
    is_kept = (tmp_path / "shop.db").exists() or "a/shop.db" in run.files()
    lost = [warning for warning in warnings_of(run) if warning["reason"] == "files_overwritten"]
    assert [("shop.db" in warning["message"]) for warning in lost] == ([] if is_kept else [True])


def test_a_database_in_memory_causes_no_warning(node):
    assert warnings_of(run_with(node, "duckdb:///:memory:", WRITES["sql"])) == []
