"""Loads of the same table that run at the same time, as those of a backfill do."""

import concurrent.futures

import pytest
from database_clients import client_of
from host_harness import Host


@pytest.mark.parametrize("kind", ["postgresql", "mariadb"])
def test_overlapping_first_loads_of_a_partition_leave_its_rows_once(kind, request, tmp_path):
    database = client_of(kind, request, tmp_path)
    if kind == "postgresql":
        database.connection["options"]["options"] = "-c default_transaction_isolation=repeatable\\ read"
    (tmp_path / "in.csv").write_text("day,n\n" + "".join(f"2026-01-01,{n}\n" for n in range(20_000)))

    def load(table):
        entries = {"from": {"path": "in.csv"}, "to": {"connection": "db", "table": table}, "mode": "replace", "where": "day = '2026-01-01'"}
        return Host(tmp_path, "tutti._data.copy.step:main", {"copy": entries}, {"TUTTI_CONNECTION_TO": database.connection}).run()

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        assert [(outcome.code, outcome.message) for outcome in pool.map(load, ["overlapped"] * 3)] == [(0, "")] * 3
    assert database.run("select count(*) from overlapped") == "20000"
