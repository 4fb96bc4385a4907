"""The suites of Copy steps against Trino and the stand-ins for other warehouses."""

import concurrent.futures
import inspect

import pytest
import test_copy_conformance
import test_copy_warehouses
from harness import eventually
from host_harness import Host
from sql_harness import sql_host
from test_copy_conformance import MODES, NEW, OLD, create

globals().update(
    {
        name: test
        for suite in (test_copy_conformance, test_copy_warehouses)
        for name, test in vars(suite).items()
        if name.startswith("test_")
        and "generated_columns" not in name
        and "database" in inspect.signature(test).parameters
    }
)

# Parts of the names of the tests that a system does not run.
LEFT_OUT = {
    "trino": ["are_widened"],
    "snowflake": [
        "interruption",
        "are_widened",
        "nested_values",
        "gets_its_type_later",
        "unsettled_cursor",
    ],
    "redshift": ["generic_loader", "nested_values", "unsettled_cursor"],
    "bigquery": ["generic_loader", "nested_values", "gets_its_type_later", "new_columns"],
    "databricks": [
        "generic_loader",
        "nested_values",
        "gets_its_type_later",
        "are_widened",
        "only_new_rows",
    ],
}
# In the spelling of DuckDB, which has their data.
test_copy_conformance.LIMITS |= {
    kind: {
        "bigint": "1.5",
        "double": "9007199254740993",
        "timestamp": "2026-12-31 23:59:59.9999999",
    }
    for kind in ("bigquery", "databricks")
}


def pytest_generate_tests(metafunc):
    if "database" in metafunc.fixturenames:
        kinds = [
            kind
            for kind, parts in LEFT_OUT.items()
            if not any(part in metafunc.function.__name__ for part in parts)
        ]
        metafunc.parametrize("database", kinds, indirect=True)


@pytest.fixture
def trino(start):
    return start("trino")


@pytest.mark.parametrize("mode", ["append", "replace", "merge", "partition"])
def test_a_load_of_trino_is_one_commit(copy, trino, table, mode):
    target, settings = create(trino, table), MODES[mode][0]
    before = len(trino.rows(f'"{table}$snapshots"', "snapshot_id"))
    copy(
        copy.file(
            "id,day,name\n" + "".join(f"{number},2,{'n' * 40}\n" for number in range(2, 20_002))
        ),
        target,
        **settings,
    )
    assert len(trino.rows(f'"{table}$snapshots"', "snapshot_id")) == before + 1
    assert trino.fetch(f"select count(*) from {table}") == [
        [20_000 + {"append": 2, "replace": 0}.get(mode, 1)]
    ]


@pytest.mark.parametrize("mode", ["append", "replace"])
def test_the_generic_loader_checks_values_before_it_deletes(copy, database, table, mode):
    target, settings = create(database, table), {"mode": mode, "bulk": False}
    assert "row 3" in copy.error(
        copy.file(f"id\n1\n{'x' if database.kind == 'snowflake' else 2**31}\n"), target, **settings
    )
    assert database.rows(table) == OLD
    copy(copy.file(NEW), target, **settings)
    assert database.rows(table) == MODES[mode][2]


def test_a_catalog_of_trino_without_merge(copy, trino, table):
    trino.run(
        f"create table memory.default.{table} (n tinyint, code varchar(2), data varbinary, doc json, clock time(3))"
    )
    target = trino.place(f"memory.default.{table}")
    in_catalog = {
        "table": table,
        "connection": trino.connection
        | {"url": trino.connection["url"].replace("lake/shop", "memory/default")},
    }
    for place in (target, in_catalog):
        assert "row 2" in copy.error(
            copy.file("n\n128\n"), place, mode="append", bulk=place is target
        )
    copy(copy.file("n,code,data,doc,clock\n1,ab,\\x00ff,[1],10:00:00.5\n"), target, mode="replace")
    assert "NOT_SUPPORTED" in copy.error(copy.file("n\n2\n"), target, mode="replace")
    assert trino.rows(target["table"]) == ["1|ab|b'\\x00\\xff'|[1]|10:00:00.500000"]


def test_a_user_of_trino_who_cannot_create_tables(copy, trino, table, capsys):
    target = create(trino, table) | {
        "connection": trino.connection | {"options": {"username": "writer"}}
    }
    assert "range" in copy.error(copy.file(f"id\n1\n{2**31}\n"), target, mode="replace")
    assert trino.rows(table) == OLD
    copy(copy.file(NEW), target, mode="replace")
    assert (trino.rows(table), "one by one" in capsys.readouterr().err) == (
        MODES["replace"][2],
        True,
    )


def test_row_count_in_trino_is_the_number_of_changed_rows(trino, table, tmp_path):
    create(trino, table)
    for query, count in {
        f"insert into {table} (id) values (3), (4), (5)": 3,
        f"update {table} set day = 0 where id > 1": 4,
        f"delete from {table} where id > 9": 0,
        f"select id from {table}": 5,
    }.items():
        assert sql_host(tmp_path, trino.connection, query).run().outputs["row_count"] == count


def test_trino_compares_strings_with_times_and_decimals(trino, tmp_path):
    query = (
        "select n from (values (1, timestamp '2026-01-05 10:00:00.5 UTC', 1.5, date '2026-01-05')) t (n, at, price, day) "
        "where at > :time and price > :price and day between :day and :day"
    )
    outcome = sql_host(
        tmp_path,
        trino.connection,
        query,
        {"time": "2026-01-05T11:00:00.499+01:00", "price": "1.49", "day": "2026-01-05"},
    ).run()
    assert outcome.outputs.get("n") == [1], outcome.log


def test_parallel_loads_of_trino_succeed_with_their_retries(copy, trino, table, tmp_path):
    create(trino, table)

    def load(day):
        settings = MODES["partition"][0] | {
            "from": copy.file(f"id,day\n9,{day}\n", f"{day}.csv"),
            "to": {"connection": "dwh", "table": table},
            "params": {"day": day},
        }
        earlier = ""
        for _ in range(3):
            outcome = (
                Host(
                    tmp_path,
                    "tutti._data.copy.step:main",
                    {"copy": settings},
                    {"TUTTI_CONNECTION_TO": trino.connection},
                    {"TUTTI_EXTERNAL_ID": earlier},
                )
                .start()
                .wait(300)
            )
            if outcome.code == 0:
                return
            assert outcome.retryable and "another writer" in outcome.message, outcome.log
            earlier = outcome.external_id

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(load, (1, 2, 3)))
    assert trino.rows(table) == ["9|1|", "9|2|", "9|3|"]


def test_a_stop_cancels_a_query_of_trino(trino, tmp_path):
    numbers = ", ".join(f"unnest(sequence(1, 9000)) as {name} ({name})" for name in "abc")
    host = sql_host(
        tmp_path, trino.connection, f"select max(a + b + c) as n from {numbers}"
    ).start()
    state = "select state from system.runtime.queries where query like 'select max(a +%'"
    eventually(lambda: ["RUNNING"] in trino.fetch(state))
    host.process.terminate()
    assert host.wait().code == 143
    eventually(lambda: ["RUNNING"] not in trino.fetch(state))


@pytest.mark.parametrize(("kind", "count"), [("redshift", 4_000), ("trino", 55_000)])
def test_the_cursor_of_a_large_day_fits_the_warehouse(copy, start, table, kind, count):
    source = copy.file("id,day\n" + "".join(f"{number},1\n" for number in range(count)))
    assert (
        copy(source, start(kind).place(table), mode="merge", key=["id"], cursor={"column": "day"})[
            "row_count"
        ]
        == count
    )
