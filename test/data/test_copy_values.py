"""Loads in which a guess or a conversion could drop a row or alter a value."""

import csv
import datetime
import decimal
import io
import json
import random
import re

import duckdb
import openpyxl
import pyarrow as pa
import pyarrow.parquet
import pytest
from database_clients import client_of

from tutti._data.copy import date_text
from tutti._data.copy.formats import csv_parser, parquet_file
from tutti._data.copy.settings import Location


@pytest.fixture
def pg(postgres):
    return lambda text: {
        "connection": postgres.connection(),
        "query" if " " in text else "table": text,
    }


def column_types(postgres, table):
    return postgres.psql(
        f"select format_type(atttypid, atttypmod) from pg_attribute where attrelid = '{table}'::regclass and attnum > 0"
    ).split("\n")


def test_a_day_without_values_keeps_the_declared_decimals(copy, postgres, pg, request, tmp_path):
    postgres.psql(
        "create table pay (id int, amount numeric(12, 2)); insert into pay values (1, null), (2, 19.99)"
    )
    duck = client_of("duckdb", request, tmp_path)
    for day in (1, 2):
        source = pg(f"select amount, amount + 0 as computed from pay where id = {day}")
        copy(source, {"path": f"lake/{day}.parquet"})
        copy(source, duck.place("pay"), mode="append")
    assert pyarrow.parquet.read_schema("lake/1.parquet").types[0] == pa.decimal128(12, 2)
    expected = [(None, None), (decimal.Decimal("19.99"),) * 2]
    assert duckdb.sql("from 'lake/*.parquet'").fetchall() == duck.fetch("from pay") == expected


@pytest.mark.parametrize("kind", ["sqlite", "mariadb"])
def test_declared_types_reach_a_new_table(copy, postgres, pg, request, tmp_path, kind):
    database = client_of(kind, request, tmp_path)
    database.run(
        "create table typed (price decimal(12, 2), day date, later integer); insert into typed values (19.90, '2026-01-02', null)"
    )
    copy(
        {"connection": database.connection, "query": ["select * from typed where price > :low;"]},
        pg(f"typed_{kind}"),
        mode="replace",
        params={"low": 1},
    )
    assert column_types(postgres, f"typed_{kind}") == ["numeric(12,2)", "date", "bigint"]


def test_nanoseconds_are_not_merged(copy, pg):
    pyarrow.parquet.write_table(
        pa.table({"at": pa.array([1767225600123456789, 1767225600123456999], pa.timestamp("ns"))}),
        "ns.parquet",
    )
    assert 'row 1, column "at"' in copy.error({"path": "ns.parquet"}, pg("ns"), mode="replace")
    assert [record["at"][-3:] for record in copy.records({"path": "ns.parquet"})] == ["789", "999"]


@pytest.mark.parametrize(
    ("first", "earlier"),
    [
        (datetime.date(1582, 10, 15), datetime.date(1582, 10, 14)),
        (
            datetime.datetime.fromisoformat("1900-01-01"),
            datetime.datetime.fromisoformat("1899-12-31 23:59"),
        ),
    ],
)
def test_early_dates_in_the_legacy_calendar_of_spark_are_rejected(copy, first, earlier):
    table = pa.table({"at": [first, None, earlier]})
    pyarrow.parquet.write_table(
        table.replace_schema_metadata({"org.apache.spark.version": "4.0.0"}), "in.parquet"
    )
    assert len(copy.records({"path": "in.parquet"})) == 3
    for metadata in (
        {"org.apache.spark.legacyDateTime": ""},
        {"org.apache.spark.version": "2.4.8"},
    ):
        pyarrow.parquet.write_table(table.replace_schema_metadata(metadata), "in.parquet")
        assert 'row 3, column "at"' in copy.error({"path": "in.parquet"}, {"path": "out.csv"})


def test_values_that_python_lacks_reach_a_file(copy, request, tmp_path, mariadb):
    duck = {"name": "duck", "kind": "duckdb", "url": "duckdb://", "options": {}}
    for link, query, expected in (
        (duck, "select interval 1 year as a, 'infinity'::timestamp as b", "a,b\n1 year,infinity\n"),
        (mariadb.connection(), "select cast('-01:00:00' as time) as t", "t\n-01:00:00\n"),
    ):
        copy({"connection": link, "query": query}, {"path": "out.csv"})
        assert (tmp_path / "out.csv").read_text() == expected


def test_sums_inside_a_struct_stay_numbers(copy, request, tmp_path):
    duck = client_of("duckdb", request, tmp_path)
    duck.run(
        f"create table sums as select {{'total': sum(1), 'parts': [{2**127 - 1}::hugeint, null]}} as s; create table twin as from sums limit 0"
    )
    assert copy.records(duck.place("sums")) == [{"s": {"total": 1, "parts": [2**127 - 1, None]}}]
    copy(duck.place("sums"), duck.place("twin"), mode="replace")
    assert duck.rows("twin") == duck.rows("sums")


def test_intervals_keep_their_released_spelling_and_return_to_a_database(
    copy, postgres, pg, request, tmp_path
):
    duck = client_of("duckdb", request, tmp_path)
    values = ["26 hours", "-90 minutes", "1 day -0.25 seconds", "0 days", "1 year 3 days"]
    duck.run(
        f"create table spans as select unnest({values})::interval as i; create table twin (i interval)"
    )
    assert [record["i"] for record in copy.records(duck.place("spans"))] == [
        "PT93600S",
        "-PT5400S",
        "PT86399.75S",
        "PT0S",
        "1 year 3 days",
    ]
    copy(duck.place("spans"), duck.place("twin"), mode="replace")
    assert duck.rows("twin", "i::text") == duck.rows("spans", "i::text")
    copy({"path": "records.jsonl"}, duck.place("twin"), mode="replace")
    assert duck.run("from spans except from twin") == ""

    durations = [
        datetime.timedelta(hours=26),
        datetime.timedelta(seconds=1.5),
        datetime.timedelta(days=2),
        datetime.timedelta(hours=-1),
    ]
    pyarrow.parquet.write_table(pa.table({"i": durations}), "in.parquet")
    postgres.psql("create table durations (i interval)")
    for path in ("records.jsonl", "in.parquet"):
        copy({"path": path}, pg("durations"), mode="append")
    assert postgres.psql("table durations").split("\n") == [
        "26:00:00",
        "-01:30:00",
        "23:59:59.75",
        "00:00:00",
        "1 year 3 days",
        "1 day 02:00:00",
        "00:00:01.5",
        "2 days",
        "-01:00:00",
    ]
    assert [record["i"] for record in copy.records({"path": "in.parquet"})] == list(
        map(str, durations)
    )


# What release 0.3.0 writes for them.
RELEASED_SPELLINGS = {
    "timetz '10:00:00+02'": '"10:00:00+02:00"',
    "[timetz '10:00:00.5-02:30', null]": '["10:00:00.500000-02:30", null]',
    "1e-7::double": "1e-07",
    "-1.5e-5::double": "-1.5e-05",
    "[1e-4, 1e-6, 1e-10]": "[0.0001, 1e-06, 1e-10]",
    "[interval 26 hours, null]": '["1 day, 2:00:00", null]',
    "[[interval '1.5 seconds']]": '[["0:00:01.500000"]]',
    "{'a': interval '-90 minutes', 'b': '01:00:00'}": '{"a": "-1 day, 22:30:00", "b": "01:00:00"}',
    "map {'k,\":': interval 1 day}": r'{"k,\":": "1 day, 0:00:00"}',
    "map {1: [1e-7, 1e16], 2: null}": '{"1": [1e-07, 1e+16], "2": null}',
    "map {'ü': {'m': 1.50, 'b': 'a\\x00'::blob}}": r'{"ü": {"m": "1.50", "b": "\\x6100"}}',
    "map {1: timestamp '2026-01-01 10:00:00.5'}": '{"1": "2026-01-01 10:00:00.500000"}',
    "{'a': 1::hugeint, 'b': true}": '{"a": 1, "b": true}',
    "map {1: '[1,  2]'::json, 2: 'null'::json}": '{"1": "[1,  2]", "2": "null"}',
    "['{}'::json, '7'::json]": '["{}", "7"]',
    "[(1, 'a')]": '[[1, "a"]]',
    "{'t': (1.50, 'ab'::blob)}": r'{"t": ["1.50", "\\x6162"]}',
    "(1, 'a')": r'"[1, \"a\"]"',
}


def test_the_values_of_duckdb_keep_their_released_spelling(copy, request, tmp_path):
    duck = client_of("duckdb", request, tmp_path)
    selected = ", ".join(f"{value} as c{index}" for index, value in enumerate(RELEASED_SPELLINGS))
    duck.run(
        f"create table spelled as select {selected}; insert into spelled (c0) values (null); create table twin as from spelled limit 0"
    )
    fields = ", ".join(
        f'"c{index}": {text}' for index, text in enumerate(RELEASED_SPELLINGS.values())
    )
    for path in ("out.jsonl", "out.parquet"):
        copy(duck.place("spelled"), {"path": path})
    assert (tmp_path / "out.jsonl").read_text().splitlines()[0] == f"{{{fields}}}"
    assert pyarrow.parquet.read_table("out.parquet")["c5"].to_pylist() == [
        ["1 day, 2:00:00", None],
        None,
    ]
    copy(duck.place("spelled"), duck.place("twin"), mode="replace")
    assert duck.rows("twin", "columns(*)::text") == duck.rows("spelled", "columns(*)::text")
    for source, expected in (
        (duck.place("spelled"), ["1e-07", "-1.5e-05"]),
        ({"path": "out.parquet"}, ["1e-7", "-0.000015"]),
    ):
        copy(source, {"path": "out.csv"}, columns={"c1": "skip"})
        assert (tmp_path / "out.csv").read_text().splitlines()[1].split(",")[1:3] == expected


def test_bytes_inside_other_values_reach_a_duckdb_table(copy, pg, request, tmp_path):
    duck = client_of("duckdb", request, tmp_path)
    duck.run(r"""create table blobs as
        select [b, null] as l, {'b': b, 'JSON': '\x6162'} as s, map {b: [b]} as m, [union_value(b := b)] as u, {'b': b, 'n': 1::hugeint} as h
        from unnest(['ab', '', '\x0061', '\xFF\x5Cx.1']::blob[]) as t (b); create table twin as from blobs limit 0""")
    copy(duck.place("blobs"), {"path": "out.jsonl"})
    copy(duck.place("blobs"), {"path": "out.parquet"})
    copy(duck.place("blobs"), duck.place("twin"), mode="replace")
    assert duck.fetch("from twin") == duck.fetch("from blobs")
    copy(
        {"path": "out.parquet"},
        duck.place("twin"),
        mode="replace",
        columns=dict.fromkeys("muh", "skip"),
    )
    assert duck.fetch("select l, s from twin") == duck.fetch("select l, s from blobs")
    copy(pg(r"select array['\x0061'::bytea] as l"), duck.place("twin"), mode="replace")
    assert duck.fetch("select l from twin") == [([b"\0a"],)]
    assert r'line 3, column "l": "\\x003631" can be' in copy.error(
        {"path": "out.jsonl"}, duck.place("twin"), mode="replace"
    )
    duck.run(r"create table mixed as select {'b': '\x0061', 'JSON': 'a'::blob} as s")
    assert r'row 1, column "s": "\\x0061" can be' in copy.error(
        duck.place("mixed"), duck.place("twin"), mode="replace"
    )


def test_a_string_for_bytes_in_a_duckdb_list_is_never_misread(copy, request, tmp_path):
    """It may be hexadecimal, or DuckDB's own JSON."""
    duck = client_of("duckdb", request, tmp_path)
    duck.run(
        "create table own as select [unhex(printf('%02x', n) || '3631')] as l from range(256) t (n); create table twin (l blob[])"
    )
    escaped = {
        blob[0]: text
        for (blob,), text in duck.fetch("select l, to_json(l) from own")
        if "\\" in text
    }
    for first in (0, 0x1F, 0x22, 0x27, 0x5C, 0x7F, 0x80, 0xFF):
        assert 'line 1, column "l"' in copy.error(
            copy.file(f'{{"l": {escaped[first]}}}', "in.jsonl"), duck.place("twin"), mode="replace"
        )
    values = [bytes([first, 0x61]) for first in range(256) if first not in escaped]
    texts = [*(f"\\x{value.hex()}" for value in values), r"\xff61", r"\x00", r"\x00\x61", r"\x00a"]
    copy(copy.file(json.dumps({"l": texts}), "in.jsonl"), duck.place("twin"), mode="replace")
    assert duck.fetch("from twin") == [([*values, b"\xffa", b"\0", b"\0a", b"\0a"],)]


# What release 0.3.0 writes for them.
NESTED_KEYS = {
    "map {[1, 2]: 'a', [3]: null}": {"key": [[1, 2], [3]], "value": ["a", None]},
    "map([]::int[][], []::int[])": {"key": [], "value": []},
    "map {{'a': 1, 'b': 'x, y'}: 1.50}": {"key": [{"a": 1, "b": "x, y"}], "value": ["1.50"]},
    r"[map {['a\x00'::blob]: interval 1 day}, null]": [
        {"key": [[r"\x6100"]], "value": ["1 day, 0:00:00"]},
        None,
    ],
    "map {map {[1]::int[1]: 2}: map {1: 2}}": {
        "key": [{"key": [[1]], "value": [2]}],
        "value": [{"1": 2}],
    },
    "map {1: {'m''s': map {(1, 'a'): 1}, 'n': null::int}, 2: null}": {
        "1": {"m's": {"key": [[1, "a"]], "value": [1]}, "n": None},
        "2": None,
    },
    "[(null::int, map {[1]: 2}), null]": [[None, {"key": [[1]], "value": [2]}], None],
}


def test_maps_with_nested_keys_keep_their_released_spelling(copy, request, tmp_path):
    duck = client_of("duckdb", request, tmp_path)
    selected = ", ".join(f"{value} as c{index}" for index, value in enumerate(NESTED_KEYS))
    duck.run(
        f"create table maps as select {selected}; insert into maps (c0) values (null); create table twin as from maps limit 0"
    )
    assert [list(record.values()) for record in copy.records(duck.place("maps"))] == [
        list(NESTED_KEYS.values()),
        [None] * len(NESTED_KEYS),
    ]
    assert 'row 1, column "c0"' in copy.error(
        duck.place("maps"), duck.place("twin"), mode="replace"
    )


# What release 0.3.0 writes for them.
UNIONS = {
    "union_value(a := 1)": "1",
    "union_value(s := 'x')::union(a int, s text)": "x",
    "union_value(a := null::int)": None,
    "union_value(l := ['x'])": '["x"]',
    "union_value(d := 1.50)": "1.50",
    "[union_value(a := 1), null]": [1, None],
    "{'u': union_value(a := union_value(b := 2))}": {"u": 2},
    "map {1: union_value(i := interval 1 day)}": {"1": "1 day, 0:00:00"},
}


def test_a_union_has_its_tag_only_in_a_column_of_unions(copy, request, tmp_path):
    duck = client_of("duckdb", request, tmp_path)
    selected = ", ".join(f"{value} as c{index}" for index, value in enumerate(UNIONS))
    duck.run(
        f"create table unions as select {selected}; insert into unions (c0) values (null); create table twin as from unions limit 0"
    )
    for table in ("twin", "created"):
        copy(duck.place("unions"), duck.place(table), mode="replace")
    assert duck.fetch("select to_json(twin) from twin") == duck.fetch(
        "select to_json(unions) from unions"
    )
    for table in ("unions", "created"):
        assert [list(record.values()) for record in copy.records(duck.place(table))] == [
            list(UNIONS.values()),
            [None] * len(UNIONS),
        ]
    assert copy.records(duck.place("unions"), columns={"c0": "integer"})[0]["c0"] == 1


def test_times_inside_a_duckdb_list_are_kept_or_rejected(copy, request, tmp_path):
    duck = client_of("duckdb", request, tmp_path)
    duck.run("create table lists (i interval[], t timestamp[])")
    lines = '{"i": ["1 day, 2:00:00", "PT90S"], "t": ["2026-01-01 10:00:00+00:00"]}\n'
    copy(copy.file(lines, "in.jsonl"), duck.place("lists"), mode="append")
    assert duck.rows("lists", "i::text, t::text") == [
        "['1 day 02:00:00', '00:01:30']|['2026-01-01 10:00:00']"
    ]
    assert 'line 2, column "t"' in copy.error(
        copy.file(lines + lines.replace("+00", "+02"), "in.jsonl"),
        duck.place("lists"),
        mode="append",
    )


def test_a_preview_abandons_a_long_query_and_a_late_error_fails_the_step(copy, pg, mariadb):
    duck = {"name": "duck", "kind": "duckdb", "url": "duckdb://", "options": {}}
    for link, rows in (
        (pg("t")["connection"], "generate_series(1, 30000) t(seq)"),
        (duck, "generate_series(1, 30000) t(seq)"),
        (mariadb.connection(), "seq_1_to_30000"),
    ):
        assert (
            copy(
                {"connection": link, "query": f"select seq, repeat('x', 200) as x from {rows}"},
                preview=True,
            )["row_count"]
            == 20
        )
        overflow = f"select repeat('x', 200) as x, case when seq < 29000 then 1 else seq * 9223372036854775807 end as n from {rows}"
        assert re.search(
            "range|Overflow",
            copy.error({"connection": link, "query": overflow}, {"path": "out.csv"}),
        )
        assert not (copy.directory / "out.csv").exists()


def test_wide_rows_come_in_small_batches(copy):
    pyarrow.parquet.write_table(pa.table({"t": ["x" * 500_000] * 40}), "in.parquet")
    sizes = [
        len(batch)
        for batch in parquet_file.read("in.parquet", "in", Location("from"), None).batches()
    ]
    assert sum(sizes) == 40 and max(sizes) <= 3


def test_a_declared_float_may_be_rounded(copy, postgres, pg):
    postgres.psql("create table rough (r real)")
    copy(copy.file("r\n16777217.25\n"), pg("rough"), mode="append", columns={"r": "float"})
    assert postgres.psql("select r::float8 from rough") == "16777218"


def test_another_sheet_is_not_replaced(copy):
    copy(copy.file("id\n1\n"), {"path": "report.xlsx", "sheet": "One"})
    copy({"path": "in.csv"}, {"path": "report.xlsx", "sheet": "Two"})
    assert openpyxl.load_workbook("report.xlsx").sheetnames == ["One", "Two"]


@pytest.mark.parametrize(
    "above",
    [
        "id,name\n" + "".join(f"{n},n{n}\n" for n in range(25)),
        "name\nAna\n",
        "a,b\nx,y\nz,w\n",
        "sku,qty\nA,5\n",
        "".join(f"line {n}\n" for n in range(12)),
    ],
)
def test_rows_that_could_be_data_are_skipped_only_on_request(copy, above):
    content, count = above + "\nid,name,city\n26,x,Rome\n27,y,Oslo\n", above.count("\n")
    assert f"from.header_row to {count + 2}" in copy.error(copy.file(content), preview=True)
    result = copy(copy.file(content, header_row=count + 2), {"path": "out.csv"})
    assert (result["row_count"], result["skipped_rows"]) == (2, count)


def test_one_column_of_lists(copy):
    assert copy.records(copy.file("path\na|b|c\nd|e|f\ng|h|i\n")) == [
        {"path": value} for value in ("a|b|c", "d|e|f", "g|h|i")
    ]
    assert "from.header_row" in copy.error(copy.file("path\na;b;c\nd;e;f\ng;h;i\n"), preview=True)
    assert len(copy.records({"path": "in.csv", "header_row": 1})) == 3


def test_an_identifier_never_becomes_a_number(copy, postgres, pg):
    copy(copy.file("id,zip\n1,80331\n"), pg("zips"), mode="append")
    for value in ("01067", "12E3", " 007", "+4930123456"):
        for settings in ({}, {"columns": {"zip": "text"}, "evolve": False}):
            assert 'row 2, column "zip"' in copy.error(
                copy.file(f"id,zip\n2,{value}\n"), pg("zips"), mode="append", **settings
            )
    copy(copy.file("id,zip\n2,01067\n"), pg("zips"), mode="append", columns={"zip": "integer"})
    assert postgres.psql("select zip from zips order by id") == "80331\n1067"


def test_different_values_do_not_become_equal(copy):
    assert copy.records(copy.file("section,price\n1.1,2.5\n1.10,3.10\n")) == [
        {"section": "1.1", "price": 2.5},
        {"section": "1.10", "price": 3.1},
    ]


def test_csv_keeps_empty_strings_padding_and_null_rows(copy, postgres, pg):
    postgres.psql(
        "create table notes (id int, t text); insert into notes values (1, ''), (2, '  pad'), (3, '@name'), (null, null)"
    )
    copy(pg("notes"), {"path": "notes.csv", "exact": True})
    copy({"path": "notes.csv", "exact": True}, pg("notes_2"), mode="replace")
    assert postgres.psql("select json_agg(t) from notes_2") == '["", "  pad", "@name", null]'
    copy(pg("notes"), {"path": "notes.csv"})
    assert [record["t"] for record in copy.records({"path": "notes.csv", "normalize": False})] == [
        None,
        "  pad",
        "@name",
    ]
    before = (copy.directory / "notes.csv").read_text()
    for settings in ({"mode": "append"}, {"mode": "merge", "key": ["id"]}):
        copy(copy.file("id,t\n9,z\n"), {"path": "notes.csv"}, **settings)
        assert (copy.directory / "notes.csv").read_text() == before + "9,z\n"


def test_appending_keeps_the_bytes_of_a_file(copy):
    old = '\ufeff"a",,"b"\r\n"1",, x \r\n\r\n2,,""'
    copy(copy.file("b,a\ny,3\n"), copy.file(old, "out.csv"), mode="append")
    assert (copy.directory / "out.csv").read_bytes().decode() == old + "\r\n3,,y\r\n"


@pytest.mark.parametrize("name", ["out.csv", "out.parquet", "out.xlsx", "out.jsonl"])
def test_new_columns_of_a_file(copy, name):
    copy(copy.file("id\n1\n"), {"path": name})
    assert "copy.new_columns" in copy.error(
        copy.file("id,zip\n2,01067\n"), {"path": name}, mode="append", new_columns="fail"
    )
    copy({"path": "in.csv"}, {"path": name}, mode="append", new_columns="ignore")
    copy({"path": "in.csv"}, {"path": name}, mode="merge", key=["id"], new_columns="add")
    assert copy.records({"path": name}) == [{"id": 1, "zip": None}, {"id": 2, "zip": "01067"}]


@pytest.mark.parametrize("seed", range(12))
@pytest.mark.sample(seed=range(4))
def test_exact_csv_round_trips(copy, monkeypatch, seed):
    generator = random.Random(seed)
    monkeypatch.setattr(csv_parser, "BATCH_BYTES", generator.choice([16, 1 << 20]))
    pieces = [
        "",
        " ",
        "007",
        "1.10",
        '"',
        "'",
        "=",
        "\n",
        "\r",
        ",",
        ";",
        "|",
        "\t",
        "\\",
        "e\u0301",
        "\ufeff",
        "total",
        "\0",
    ]
    rows = [
        {
            f"c{index}": generator.choice(
                [None, "".join(generator.choices(pieces, k=generator.randrange(3)))]
            )
            for index in range(1 + seed % 3)
        }
        for _ in range(30)
    ]
    pyarrow.parquet.write_table(pa.Table.from_pylist(rows), "in.parquet")
    copy({"path": "in.parquet"}, {"path": "out.csv", "exact": True})
    assert copy.records({"path": "out.csv", "exact": True}) == rows


@pytest.mark.parametrize("seed", range(12))
@pytest.mark.sample(seed=range(4))
def test_quotes_and_escapes_as_the_csv_module_writes_them(copy, monkeypatch, seed):
    generator = random.Random(seed)
    monkeypatch.setattr(csv_parser, "BATCH_BYTES", generator.choice([16, 1 << 20]))
    dialect, options = [
        ({"quotechar": "'"}, {"quote": "'"}),
        ({"escapechar": "\\", "doublequote": False, "quoting": csv.QUOTE_ALL}, {"escape": "\\"}),
        (
            {"escapechar": "\\", "quotechar": None, "quoting": csv.QUOTE_NONE},
            {"escape": "\\", "quote": "none"},
        ),
    ][seed % 3]
    rows = [
        {
            name: "".join(
                generator.choices(["a", "\\", '"', "'", ",", "\n", " "], k=generator.randint(1, 5))
            )
            for name in "ab"
        }
        for _ in range(30)
    ]
    text = io.StringIO()
    csv.writer(text, lineterminator="\n", **dialect).writerows(
        [["a", "b"], *(row.values() for row in rows)]
    )
    assert copy.records(copy.file(text.getvalue(), exact=True, **options)) == rows


@pytest.mark.parametrize(
    ("content", "option", "value", "expected"),
    [
        ("id,a,t\n1,2,3\n2,5\n", "pad_rows", True, None),
        ('id,t\n1,"say \\"hi\\""\n', "escape", "\\", 'say "hi"'),
        ('id\tt\n1\t"Big" Al\n', "quote", "none", '"Big" Al'),
    ],
)
def test_the_error_names_the_option_that_loads_the_file(copy, content, option, value, expected):
    assert f"from.{option}" in copy.error(copy.file(content), preview=True)
    assert copy.records(copy.file(content, **{option: value}))[-1]["t"] == expected


def test_maps_in_lists_survive_all_modes(copy):
    table = pa.table(
        {"id": [1], "m": pa.array([[[("a", 1)], None]], pa.list_(pa.map_(pa.string(), pa.int32())))}
    )
    pyarrow.parquet.write_table(table, "in.parquet")
    for settings in ({}, {"mode": "merge", "key": ["id"]}):
        copy({"path": "in.parquet"}, {"path": "out.parquet"}, **settings)
        assert pyarrow.parquet.read_table("out.parquet") == pyarrow.parquet.read_table("in.parquet")


def test_postgresql_on_the_first_day(copy, postgres, pg):
    copy(
        copy.file("ID;Zip;Total\n1;01067;1.234,50\n"),
        pg("sales"),
        mode="merge",
        key=["id"],
        column_names="lower",
    )
    assert copy.records(pg("select zip, sum(total) as total from sales group by zip")) == [
        {"zip": "01067", "total": 1234.5}
    ]
    postgres.psql(
        "create table users (id int generated by default as identity primary key, n serial, name text)"
    )
    copy(copy.file("id,n,name\n1,7,a\n"), pg("users"), mode="append")
    assert postgres.psql("insert into users (name) values ('b') returning id, n") == "2|8"
    copy(pg("select 'infinity'::timestamp as valid_to"), pg("history"), mode="replace")
    assert postgres.psql("table history") == "infinity"


def test_a_preview_prints_the_settings_that_fix_its_guesses(copy, capsys):
    fixed = copy(
        copy.file("Sales\n\nzip;total;day\n01067;1,5;31/01/2026\n".encode("utf-16")), preview=True
    )["settings"]
    assert fixed == {
        "from": {
            "encoding": "utf-16",
            "delimiter": ";",
            "header_row": 3,
            "decimal": ",",
            "date_format": "DD/MM/YYYY",
        },
        "columns": {"zip": "text", "total": "float", "day": "date"},
    }
    assert '"date_format": "DD/MM/YYYY"' in capsys.readouterr().out
    ambiguous = copy.file(
        "Sales\n\nzip;total;day\n80331;1.234;03/04/2026\n".encode("utf-16"), **fixed["from"]
    )
    assert copy.records(ambiguous, columns=fixed["columns"]) == [
        {"zip": "80331", "total": 1234, "day": "2026-04-03"}
    ]


@pytest.mark.parametrize(
    "pattern", ["%d.%m.%Y %H:%M:%S", "%-d.%-m.%Y %-H:%M", "%m/%d/%Y", "%-m/%-d/%Y %H:%M:%S"]
)
def test_common_dates_are_converted_as_whole_arrays(copy, monkeypatch, pattern):
    generator = random.Random(pattern)
    moments = [
        datetime.datetime(2026, 1, 31) + datetime.timedelta(seconds=generator.randrange(10**8))
        for _ in range(2000)
    ]
    calls, split = [], date_text.split
    monkeypatch.setattr(date_text, "split", lambda text: calls.append(text) or split(text))
    copy(
        copy.file("n;at\n0;\n" + "".join(f"1;{moment:{pattern}}\n" for moment in moments)),
        {"path": "out.parquet"},
        columns={"at": "timestamp"},
    )
    expected = [
        datetime.datetime.strptime(format(moment, pattern), pattern.replace("%-", "%"))
        for moment in moments
    ]
    assert pyarrow.parquet.read_table("out.parquet")["at"].to_pylist() == [None, *expected]
    assert len(calls) < 200
