"""What every warehouse must do, beyond the conformance suite. This file runs embedded ClickHouse, and `warehouses/` runs the others."""

import datetime as dt
import decimal
import json
import random
import struct

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from sql_harness import sql_host
from test_copy_conformance import MODES, NEW, create

from tutti._data.copy.databases import cell_source
from tutti._data.copy.warehouses.cursor_store import MarkedCursorStore


@pytest.fixture
def database(clickhouse):
    return clickhouse


def sample(count=200):
    generator = random.Random(1)
    texts = ["", " a ", 'it\'s "so" \\ \\N', "\\N", "NULL", "50% :a ?;\n${x} {b:c}", "語😀"]
    times = [
        dt.datetime(1901, 1, 1) + dt.timedelta(microseconds=generator.randrange(10**16))
        for _ in range(count)
    ]
    columns = {
        "big": [
            2**63 - 1,
            -(2**63),
            *(generator.randrange(-(2**63), 2**63) for _ in range(count - 2)),
        ],
        "ratio": [
            float("inf"),
            -float("inf"),
            *(
                struct.unpack("d", struct.pack("q", generator.randrange(2**52, 2046 << 52)))[0]
                for _ in range(count - 2)
            ),
        ],
        "amount": [
            decimal.Decimal(f"{generator.randrange(-(10**37), 10**37)}e-9") for _ in range(count)
        ],
        "Zip Code": [generator.choice(texts) for _ in range(count)],
        "order": [generator.random() < 0.5 for _ in range(count)],
        "day": [time.date() for time in times],
        "wall": times,
        "instant": [time.replace(tzinfo=dt.UTC) for time in times],
    }
    return pa.table(
        {"id": range(count + 1), **{name: [*values, None] for name, values in columns.items()}}
    )


def test_a_merge_deletes_missing_rows_with_and_without_new_ones(copy, database, table):
    target = create(database, table)
    settings = {"mode": "merge", "key": ["id"], "cursor": {"column": "id"}, "delete_missing": True}
    for rows, deleted_count in (
        (["2|2|c", "4|2|d", "5|2|e"], 1),
        (["2|2|c", "5|2|e"], 1),
        (["2|2|c", "5|2|e"], 0),
    ):
        report = copy(copy.file("\n".join(["id|day|name", *rows])), target, **settings)
        assert (report["deleted_row_count"], database.rows(table)) == (deleted_count, rows)


def test_values_and_names_survive(copy, database, table):
    values = sample()
    pq.write_table(values, "in.parquet")
    for settings in ({"mode": "append"}, {"mode": "replace"}, {"mode": "merge", "key": ["id"]}):
        copy({"path": "in.parquet"}, database.place(table), **settings)
    assert (
        database.run(f"select count(*), count(wall), count(instant) from {table}") == "201|200|200"
    )
    if database.kind == "snowflake":  # The emulator sends a NULL timestamp as 1970.
        database.run(f"delete from {table} where wall is null")
        values = values[:-1]
    stored = [
        [*row[:-1], row[-1] and row[-1].replace(tzinfo=row[-1].tzinfo or dt.UTC)]
        for row in map(list, database.fetch(f"select * from {table} order by id"))
    ]
    assert stored == [list(row.values()) for row in values.to_pylist()]
    copy(database.place(table), {"path": "out.parquet"})
    names = [name.lower() if database.kind == "trino" else name for name in values.column_names]
    assert (
        pq.read_table("out.parquet").sort_by("id").to_pylist()
        == values.rename_columns(names).to_pylist()
    )


def test_a_merge_keeps_other_columns_and_newer_rows(copy, database, table):
    target = create(database, table)
    assert "rows 2 and 3 have the same key" in copy.error(
        copy.file("id,day\n1,5\n1,6\n"), target, mode="merge", key=["id"]
    )
    copy(copy.file("id,day\n1,5\n2,1\n3,1\n"), target, mode="merge", key=["id"], newest="day")
    assert database.rows(table) == ["1|5|a", "2|2|b", "3|1|"]


def test_a_missing_schema_is_created(copy, database, table):
    target = database.place(f"raw_{table}.orders")
    assert (
        copy(copy.file(NEW), target, mode="replace", preview=True)["plan"]["steps"][0].lower()
        == f"create the schema raw_{table}"
    )
    for mode in ("cursor", "cursor", "replace"):
        copy(copy.file(NEW), target, **MODES[mode][0])
        assert database.rows(target["table"]) == MODES["replace"][2]


def test_an_empty_column_gets_its_type_later(copy, database, table):
    for content in ("id,n,note\n1,,\n", "id,n,note\n2,9.5,a\n3,1200.5,b\n"):
        copy(copy.file(content), database.place(table), mode="append")
    assert database.run(f"select max(n), max(note), count(*) from {table}") == "1200.5|b|3"


@pytest.mark.parametrize(
    "form", ["{}", "2026-01-0{}", "2026-01-01 10:00:0{}.5", "2026-01-01 10:00:0{}+02:00"]
)
def test_a_source_sends_only_new_rows_and_has_declared_types(
    copy, database, table, monkeypatch, form
):
    copy(
        copy.file("mark,price\n" + "".join(f"{form.format(number)},\n" for number in range(1, 6))),
        database.place(table),
        mode="append",
        columns={"price": "decimal(9,2)"},
    )
    target = {
        "connection": {
            "name": "db",
            "kind": "sqlite",
            "url": f"sqlite:///{copy.directory}/db",
            "options": {},
        },
        "table": "t",
    }
    result = copy(database.place(table), target, mode="append", cursor={"column": "mark"})
    assert (result["row_count"], result["preview"]["columns"][1]["type"]) == (5, "decimal")
    sent, transposed = [], cell_source.transposed
    monkeypatch.setattr(
        cell_source, "transposed", lambda rows: (sent.extend(rows), transposed(sent))[1]
    )
    assert (
        copy(database.place(table), target, mode="append", cursor={"column": "mark"})["row_count"],
        len(sent),
    ) == (0, 1)


def test_an_append_does_not_continue_from_an_unsettled_cursor(copy, database, table, monkeypatch):
    target, (settings, content, expected) = create(database, table), MODES["cursor"]
    with monkeypatch.context() as patch:
        patch.setattr(
            MarkedCursorStore, "_delete", lambda *_: None
        )  # As if the process were killed after its write.
        copy(copy.file(content), target, **settings)
    assert "up to id = 4, is running or was interrupted" in copy.error(
        copy.file(content), target, **settings
    )
    copy(copy.file(content), target, **settings | {"mode": "merge", "key": ["id"]})
    assert (copy(copy.file(content), target, **settings)["row_count"], database.rows(table)) == (
        0,
        expected,
    )


def test_a_sql_step_binds_a_date(copy, database, table, tmp_path):
    copy(
        copy.file("day,label\n2026-01-05,2026-01-05\n2026-01-06,x\n"),
        database.place(table),
        mode="append",
        columns={"label": "text"},
    )
    query = f"select count(*) as n from {table} where day = :RUN_DATE_ISO and label = :RUN_DATE_ISO and day in (:days)"
    database.release()
    outcome = sql_host(
        tmp_path,
        database.connection,
        query,
        {"RUN_DATE": 20260105, "days": ["2026-01-05"]},
        getattr(database, "environment", None),
        transaction=False,
    ).run()
    assert outcome.outputs.get("n") == [1], outcome.log


def test_integers_are_widened(copy, database, table):
    for content in ("id,n\n1,10\n", "id,n\n2,10.5\n"):
        copy(copy.file(content), database.place(table), mode="append")
    assert database.run(f"select sum(n) from {table}") == "20.5"


def test_nested_values_arrive_unchanged_or_fail(copy, database, table):
    part, required = ("row", "") if database.kind == "trino" else ("Tuple", "not null")
    database.run(
        f"create table {table} (id integer, sizes Array(integer) {required}, tags Map(varchar, varchar) {required}, "
        f"part {part}(a integer) {required})"
    )
    row = {"id": 1, "sizes": [1, 2], "tags": {"k": "it's"}, "part": {"a": 3}}
    for _ in range(2):
        copy(
            copy.file(json.dumps(row), "in.jsonl"), database.place(table), mode="merge", key=["id"]
        )
    for change in ({"sizes": [1.5]}, {"tags": {"k": 1}}):
        assert "would become" in copy.error(
            copy.file(json.dumps(row | change), "in.jsonl"), database.place(table), mode="replace"
        )
    assert database.run(f"select sizes[2], tags['k'], part.a from {table}") == "2|it's|3"
