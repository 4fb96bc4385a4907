"""How a load changes the partitions of a ClickHouse table."""

import json
import random

import pytest

from tutti._data.copy.warehouses import clickhouse_partitions
from tutti._data.drivers.warehouses.clickhouse import Driver
from tutti._data.errors import DataError

DAY = {"mode": "replace", "where": "day = :day and name not like '%x'", "params": {"day": 1}}


@pytest.fixture
def target(clickhouse, table):
    clickhouse.fetch(
        f"create table {table} (id Int32 not null, day Int32 not null, name String) engine MergeTree partition by day % 3 order by id"
    )
    clickhouse.fetch(f"insert into {table} values (1, 1, 'a'), (2, 4, 'b')")
    return clickhouse.place(table)


def test_loads_agree_with_a_model(copy, clickhouse, table, target):
    generator, expected = random.Random(1), [(1, 1, "a"), (2, 4, "b")]
    for step, mode in enumerate(
        ["append", "merge", "day", "append", "merge", "day", "replace", "merge"]
    ):
        new = {
            key: (key, 1 if mode == "day" else generator.randrange(6), f"n{step}")
            for key in generator.sample(range(6), 3)
        }
        settings = {"day": DAY, "merge": {"mode": "merge", "key": ["id"]}}.get(mode, {"mode": mode})
        copy(
            copy.file("id,day,name\n" + "".join("{},{},{}\n".format(*row) for row in new.values())),
            target,
            **settings,
        )
        if mode == "merge":
            expected = [new.get(row[0], row) for row in expected] + [
                new[key] for key in new.keys() - {row[0] for row in expected}
            ]
        else:
            expected = [
                row for row in expected if mode == "append" or (mode == "day" and row[1] != 1)
            ] + list(new.values())
        assert sorted(clickhouse.fetch(f"select * from {table}")) == sorted(expected), step
    assert not clickhouse.fetch("select name from system.tables where name like 'TUTTI_SHADOW%'")


def after_filling(monkeypatch, action):
    fill = clickhouse_partitions._fill

    def fill_once(*arguments):
        monkeypatch.setattr(clickhouse_partitions, "_fill", fill)
        fill(*arguments)
        action()

    monkeypatch.setattr(clickhouse_partitions, "_fill", fill_once)


def test_the_row_of_another_writer_is_not_lost(copy, clickhouse, table, target, monkeypatch):
    after_filling(monkeypatch, lambda: clickhouse.fetch(f"insert into {table} values (3, 7, 'c')"))
    assert "another program" in copy.error(copy.file("id,day,name\n5,1,e\n"), target, **DAY)
    assert clickhouse.rows(table) == ["1|1|a", "2|4|b", "3|7|c"]


def test_a_load_that_has_lost_its_lock_changes_nothing(
    copy, clickhouse, table, target, monkeypatch
):
    monkeypatch.setattr(clickhouse_partitions, "IDLE_SECONDS", 0)
    after_filling(
        monkeypatch, lambda: copy(copy.file("id,day,name\n6,2,f\n"), target, mode="append")
    )
    assert "TUTTI_SHADOW" in copy.error(copy.file("id,day,name\n5,1,e\n"), target, **DAY)
    assert clickhouse.rows(table) == ["1|1|a", "2|4|b", "6|2|f"]


def test_a_lost_response_does_not_double_the_rows(copy, clickhouse, table, target, monkeypatch):
    command = Driver.command

    def unanswered(self, text, values=()):
        command(self, text, values)
        if text.startswith("ALTER"):
            raise DataError("timeout", retryable=True)

    monkeypatch.setattr(Driver, "command", unanswered)
    source = copy.file("id,day,name\n5,1,e\n")
    assert "outcome of the write is unknown" in copy.error(source, target, mode="append")
    assert "may have committed" in copy.error(
        source, target, mode="append", earlier=copy.external_ids[-1]
    )
    assert len(clickhouse.rows(table)) == 3


def test_a_materialized_view_sees_each_row(copy, clickhouse, table, target):
    clickhouse.fetch(
        f"create materialized view {table}_ids engine MergeTree order by () as select id from {table}"
    )
    assert "feeds the materialized view" in copy.error(
        copy.file("id,day\n5,1\n"), target, mode="replace"
    )
    copy(copy.file("id,day\n5,1\n"), target, mode="append")
    assert clickhouse.rows(f"{table}_ids") == ["5"]


def test_own_types_and_engines(copy, clickhouse, table):
    clickhouse.fetch(
        f"create table {table} (id UInt64 not null, tag LowCardinality(String) not null, kind Enum8('a' = 1), uid UUID, "
        "at DateTime64(9, 'Asia/Tokyo')) engine ReplacingMergeTree order by id"
    )
    clickhouse.fetch("create table TUTTI_STAGING_1000000000_0123456789AB (n Int8) engine Memory")
    records = [
        {"id": 1, "tag": "", "kind": None, "uid": None, "at": None},
        {
            "id": 2**64 - 1,
            "tag": "x",
            "kind": "a",
            "uid": "61f0c404-5cb3-11e7-907b-a6006ad3dba0",
            "at": "2026-01-01T00:00:00.123456+00:00",
        },
    ]
    for _ in range(2):
        copy(
            copy.file("\n".join(map(json.dumps, records)), "in.jsonl"),
            clickhouse.place(table),
            mode="merge",
            key=["id"],
        )
    assert "UUID" in copy.error(
        copy.file("id,tag,uid\n3,y,nonsense\n"), clickhouse.place(table), mode="replace"
    )
    assert (
        copy.records(
            {"connection": clickhouse.connection, "query": f"select * from {table} order by id"}
        )
        == records
    )
    assert not clickhouse.fetch(
        "select name from system.tables where name like 'TUTTI_STAGING_1000000000%'"
    )


def test_an_integer_column_widens(copy, clickhouse, table):
    for content in ("n\n10\n", "n\n10.5\n"):
        copy(copy.file(content), clickhouse.place(table), mode="append")
    assert clickhouse.rows(table) == ["10.0", "10.5"]


def test_a_time_that_the_clocks_skip_is_rejected(copy, clickhouse, table):
    target = {
        "connection": clickhouse.connection
        | {"url": "clickhousedb:///default?session_timezone=Europe/Berlin"},
        "table": table,
    }
    assert "row 3" in copy.error(
        copy.file("at\n2026-03-29 01:30:00\n2026-03-29 02:30:00\n"), target, mode="append"
    )
