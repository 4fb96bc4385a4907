"""The suites of Copy steps against Trino, an emulator of Snowflake, and PostgreSQL in the place of Redshift."""

import contextlib
import functools
import inspect

import pytest
import test_copy_conformance
import test_copy_warehouses
import warehouse_servers
from sql_harness import sql_host
from test_copy_conformance import MODES, NEW, OLD, create

globals().update({name: test for suite in (test_copy_conformance, test_copy_warehouses) for name, test in vars(suite).items()
                  if name.startswith("test_") and "generated_columns" not in name and "database" in inspect.signature(test).parameters})

# Parts of the names of the tests that a system does not run.
LEFT_OUT = {
    "trino": [],
    "snowflake": ["unsettled_cursor"],
    "redshift": ["gets_its_type_later", "unsettled_cursor"],
}


def pytest_generate_tests(metafunc):
    if "database" in metafunc.fixturenames:
        kinds = [kind for kind, parts in LEFT_OUT.items() if not any(part in metafunc.function.__name__ for part in parts)]
        metafunc.parametrize("database", kinds, indirect=True)


@pytest.fixture(scope="module")
def start(tmp_path_factory):
    with contextlib.ExitStack() as servers:
        yield functools.cache(lambda kind: servers.enter_context(getattr(warehouse_servers, f"{kind}_server")(tmp_path_factory.mktemp(kind))))


@pytest.fixture
def database(request, start):
    return start(request.param)


@pytest.fixture
def trino(start):
    return start("trino")


@pytest.mark.parametrize("mode", ["append", "replace", "merge", "partition"])
def test_a_load_of_trino_is_one_commit(copy, trino, table, mode):
    target, settings = create(trino, table), MODES[mode][0]
    before = len(trino.rows(f'"{table}$snapshots"', "snapshot_id"))
    copy(copy.file("id,day,name\n" + "".join(f"{number},2,{'n' * 40}\n" for number in range(2, 20_002))), target, **settings)
    assert len(trino.rows(f'"{table}$snapshots"', "snapshot_id")) == before + 1
    assert trino.fetch(f"select count(*) from {table}") == [[20_000 + {"append": 2, "replace": 0}.get(mode, 1)]]


def test_a_catalog_of_trino_without_merge(copy, trino, table):
    trino.run(f"create table memory.default.{table} (n tinyint, code varchar(2), data varbinary, doc json, clock time(3))")
    target = trino.place(f"memory.default.{table}")
    assert "range" in copy.error(copy.file("n\n128\n"), target, mode="append")
    copy(copy.file("n,code,data,doc,clock\n1,ab,\\x00ff,[1],10:00:00.5\n"), target, mode="replace")
    assert "NOT_SUPPORTED" in copy.error(copy.file("n\n2\n"), target, mode="replace")
    assert trino.rows(target["table"]) == ["1|ab|b'\\x00\\xff'|[1]|10:00:00.500000"]


def test_a_user_of_trino_who_cannot_create_tables(copy, trino, table, capsys):
    target = create(trino, table) | {"connection": trino.connection | {"options": {"username": "writer"}}}
    assert "range" in copy.error(copy.file(f"id\n1\n{2**31}\n"), target, mode="replace")
    assert trino.rows(table) == OLD
    copy(copy.file(NEW), target, mode="replace")
    assert (trino.rows(table), "one by one" in capsys.readouterr().out) == (MODES["replace"][2], True)


def test_trino_compares_strings_with_times_and_decimals(trino, tmp_path):
    query = ("select n from (values (1, timestamp '2026-01-05 10:00:00.5 UTC', 1.5, date '2026-01-05')) t (n, at, price, day) "
             "where at > :time and price > :price and day between :day and :day")
    outcome = sql_host(tmp_path, trino.connection, query, {"time": "2026-01-05T11:00:00.499+01:00", "price": "1.49", "day": "2026-01-05"}).run()
    assert outcome.outputs.get("n") == [1], outcome.log
