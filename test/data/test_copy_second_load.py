"""Loads that meet the state that an earlier one has left."""

import json

import pyarrow as pa
import pyarrow.parquet
import pytest
from database_clients import client_of


@pytest.fixture
def sqlite(request, tmp_path):
    return client_of("sqlite", request, tmp_path)


def test_a_changed_row_is_not_appended_again(copy, sqlite):
    sqlite.run("create table t (id integer, state text, seen integer); insert into t values (1, 'new', 0), (2, 'new', 0)")
    places, settings = (sqlite.place("t"), sqlite.place("u")), {"cursor": {"column": "id"}, "columns": {"seen": "skip"}}
    copy(*places, mode="append", **settings)
    sqlite.run("update t set seen = 1")
    assert copy(*places, mode="append", **settings)["row_count"] == 0
    sqlite.run("update t set state = 'paid' where id = 2")
    assert "mode merge" in copy.error(*places, mode="append", **settings)
    copy(*places, mode="merge", key=["id"], **settings)
    assert sqlite.rows("u") == ["1|new", "2|paid"]


def test_a_file_can_hold_only_the_latest_rows(copy, sqlite):
    settings = {"mode": "append", "cursor": {"column": "day"}}
    copy(copy.file("day,name\n1,a\n2,b\n"), sqlite.place("u"), **settings)
    assert "row 3" in copy.error(copy.file("day,name\n1,a\n2,B\n"), sqlite.place("u"), **settings)
    copy(copy.file("day,name\n2,c\n3,d\n"), sqlite.place("u"), **settings)
    assert sqlite.rows("u", "name") == ["a", "b", "c", "d"]


def test_a_copied_row_is_recognized_without_its_neighbors(copy, postgres):
    postgres.psql("create table spans (id int, until timestamp); insert into spans values (1, 'infinity'), (2, '2026-01-01 10:00:00.5')")
    places = [{"connection": postgres.connection(), "table": table} for table in ("spans", "spans_2")]
    assert [copy(*places, mode="append", cursor={"column": "id"})["row_count"] for _ in range(2)] == [2, 0]


@pytest.mark.parametrize("content", ["id\n", "id\n0\n"])
def test_a_reset_needs_no_new_rows(copy, sqlite, content):
    cursor = {"column": "id", "start": "1"}
    copy(copy.file("id\n9\n"), sqlite.place("u"), mode="append", cursor=cursor)
    copy(copy.file(content), sqlite.place("u"), mode="append", cursor=cursor | {"reset": True})
    copy(copy.file("id\n1\n"), sqlite.place("u"), mode="append", cursor=cursor)
    assert sqlite.rows("u") == ["1", "9"]


def test_a_guessed_type_deletes_no_other_partition(copy):
    target = {"path": "hours", "partition_by": ["hour"]}
    copy(copy.file("hour,id\n9,1\n10,2\n"), target)
    copy(copy.file("hour,id\n"), target, where="hour >= 10", allow_empty=True)
    assert copy.records({"path": "hours"}) == [{"id": 1, "hour": 9}]

    target, where = {"path": "zips", "partition_by": ["zip"]}, {"where": "zip = :zip", "params": {"zip": "1067"}}
    copy(copy.file("zip,id\n01067,1\n"), target)
    assert "zip=01067" in copy.error(copy.file("zip,id\n1067,2\n"), target, **where)
    copy({"path": "in.csv"}, target, columns={"zip": "text"}, **where)
    assert [record["zip"] for record in copy.records({"path": "zips"})] == ["01067", "1067"]


def test_a_glob_does_not_hide_a_delta_log_or_an_unfinished_job(copy):
    for name in ("lake/delta/part-0.parquet", "lake/delta/day=1/part-0.parquet", "lake/delta/_delta_log/0.json", "out/part-0.parquet",
                 "out/_temporary/0/part-1.parquet"):
        (copy.directory / name).parent.mkdir(parents=True, exist_ok=True)
        pyarrow.parquet.write_table(pa.table({"id": [1]}), name)
    for path in ("lake/delta/*.parquet", "lake/*/*.parquet", "lake/delta/day=1", "lake/delta/day=*/*"):
        assert "Delta" in copy.error({"path": path}, preview=True)
    assert "still writing" in copy.error({"path": "out/part-*"}, preview=True)


def test_a_workbook_keeps_all_digits_of_floats(copy):
    values = [0.1 + 0.2, 1 / 3, 19.990000000000002, 1.7976931348623157e308, 5e-324, 123456789012.34567]
    source = copy.file("".join(json.dumps({"id": 1, "x": value}) + "\n" for value in values), "in.jsonl")
    for _ in range(2):
        copy(source, {"path": "out.xlsx"}, mode="append")
    assert [record["x"] for record in copy.records({"path": "out.xlsx"})] == values * 2
    copy(copy.file('{"x": 19.990000000000002}', "in.jsonl"), {"path": "out.xlsx"})
    assert copy.records({"path": "out.xlsx"}, columns={"x": "decimal(6,2)"}) == [{"x": 19.99}]


def test_values_that_fit_a_char_or_an_interval_are_accepted(copy, postgres):
    postgres.psql("create table fits (c char(4), d interval day, m interval year to month, j jsonb)")
    target = {"connection": postgres.connection(), "table": "fits"}
    query = """select 'a'::char(2) as c, interval '3 days' as d, interval '14 months' as m, '{"a": {"a": 1}}'::json as j"""
    copy({"connection": postgres.connection(), "query": query}, target, mode="append")
    copy(copy.file('c,d,m\n"b   ",5,1-2\n', exact=True), target, mode="merge", key=["c"])
    assert postgres.psql("table fits order by c") == 'a   |3 days|1 year 2 mons|{"a": {"a": 1}}\nb   |5 days|1 year 2 mons|'


def test_text_files_get_the_spelling_that_sqlite_stores(copy, sqlite):
    sqlite.run("create table t (ok boolean, at datetime, total real); insert into t values (1, '2026-01-01T10:00:00.5', 12345678901.5)")
    copy(sqlite.place("t"), {"path": "out.csv"})
    assert (copy.directory / "out.csv").read_text() == "ok,at,total\n1,2026-01-01T10:00:00.5,12345678901.5\n"
    assert copy.records(sqlite.place("t"), columns={"ok": "boolean"})[0]["ok"] is True


def test_a_merge_into_json_lines_compares_timestamps_by_value(copy):
    target = copy.file('{"at": "2026-01-01T10:00:00.5Z", "n": 1}\n{"at": "2026-01-02T10:00:00Z", "n": 2}\n', "out.jsonl")
    copy(copy.file("n,at\n3,2026-01-01 12:00:00.500+02:00\n4,2026-01-03 10:00:00Z\n"), target, mode="merge", key=["at"])
    assert [record["n"] for record in copy.records(target)] == [3, 2, 4]
