"""Loads of the same table that run at the same time, as those of a backfill do."""

import concurrent.futures

import psycopg
import pytest
from database_clients import client_of
from harness import eventually
from host_harness import Host


@pytest.mark.parametrize("kind", ["postgresql", "postgresql+psycopg", "mariadb"])
@pytest.mark.sample(kind=["postgresql"])
def test_overlapping_first_loads_of_a_partition_leave_its_rows_once(kind, request, tmp_path):
    database = client_of(kind.partition("+")[0], request, tmp_path)
    table = f"overlapped_{kind.rpartition('+')[2]}"
    if database.kind == "postgresql":
        database.connection |= {
            "kind": kind,
            "url": database.connection["url"].replace("postgresql", kind, 1),
        }
        database.connection["options"]["options"] = (
            "-c default_transaction_isolation=repeatable\\ read"
        )
    (tmp_path / "in.csv").write_text(
        "day,n\n" + "".join(f"2026-01-01,{n}\n" for n in range(20_000))
    )

    def load(_):
        entries = {
            "from": {"path": "in.csv"},
            "to": {"connection": "db", "table": table},
            "mode": "replace",
            "where": "day = '2026-01-01'",
        }
        return Host(
            tmp_path,
            "tutti._data.copy.step:main",
            {"copy": entries},
            {"TUTTI_CONNECTION_TO": database.connection},
        ).run()

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        assert [(outcome.code, outcome.message) for outcome in pool.map(load, range(3))] == [
            (0, "")
        ] * 3
    assert database.run(f"select count(*) from {table}") == "20000"


def test_overlapping_appends_change_the_columns_once(copy, postgres, tmp_path):
    link = postgres.connection()
    copy(
        copy.file("n,empty\n1,\n"),
        {"connection": link, "table": "evolved"},
        mode="append",
        evolve=True,
    )
    entries = {
        "from": copy.file("n,empty,new\n1.5,2,3\n"),
        "to": {"connection": "db", "table": "evolved"},
        "mode": "append",
        "evolve": True,
    }
    with (
        concurrent.futures.ThreadPoolExecutor(2) as pool,
        psycopg.connect(postgres.url, password=link["options"].get("password")) as other,
    ):
        other.execute("lock table evolved in share mode")
        loads = [
            pool.submit(
                lambda: Host(
                    tmp_path,
                    "tutti._data.copy.step:main",
                    {"copy": entries},
                    {"TUTTI_CONNECTION_TO": link},
                ).run()
            )
            for _ in range(2)
        ]
        eventually(lambda: postgres.psql("select count(*) from pg_locks where not granted") == "2")
    assert [load.result().message for load in loads] == ["", ""]
    assert postgres.psql("select sum(n), sum(empty), sum(new) from evolved") == "4|4|6"


@pytest.mark.parametrize("isolation", ["read\\ committed", "repeatable\\ read"])
def test_a_replace_through_sqlalchemy_waits_for_another_writer(copy, postgres, isolation):
    postgres.psql("drop table if exists contended; create table contended (day int, n int)")
    link = postgres.connection() | {
        "kind": "postgresql+psycopg",
        "url": postgres.url.replace("postgresql", "postgresql+psycopg", 1),
    }
    login = {name: value for name, value in link["options"].items() if name == "password"}
    link["options"]["options"] = f"-c default_transaction_isolation={isolation}"
    with (
        concurrent.futures.ThreadPoolExecutor(1) as pool,
        psycopg.connect(postgres.url, **login) as other,
    ):
        other.execute("insert into contended values (1, 0)")
        load = pool.submit(
            copy,
            copy.file("day,n\n1,1\n"),
            {"connection": link, "table": "contended"},
            mode="replace",
            where="day = 1",
        )
        eventually(
            lambda: (
                load.done()
                or postgres.psql("select count(*) from pg_locks where not granted") != "0"
            )
        )
    load.result()
    assert postgres.psql("table contended") == "1|1"
