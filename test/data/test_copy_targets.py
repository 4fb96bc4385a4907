"""Tables and files as targets: types, modes, limits, and what remains after a failure."""

import csv
import datetime
import decimal
import json
import os
import random
import signal

import openpyxl
import pyarrow as pa
import pyarrow.parquet
import pytest
from harness import eventually
from host_harness import Host
from minio_harness import ACCESS_KEY, SECRET_KEY

from tutti._data import s3
from tutti._data.connection import Connection
from tutti._data.copy import storage
from tutti._data.copy.formats import xlsx_file

KINDS = [
    "postgresql",
    "duckdb",
    "sqlite",
    "sqlite+pysqlite",
    "csv",
    "csv.gz",
    "jsonl",
    "parquet",
    "xlsx",
]
FIRST = "id,name,total,day\n1,Ana,1.5,2026-01-15\n2,Bo,2.5,2026-01-16\n"


@pytest.fixture
def place(request, tmp_path):
    def make(kind):
        if kind == "postgresql":
            return {
                "connection": request.getfixturevalue("postgres").connection(),
                "table": f"copy_{tmp_path.name}",
            }
        if kind in ("duckdb", "sqlite", "sqlite+pysqlite"):
            return {
                "connection": {
                    "name": "db",
                    "kind": kind,
                    "url": f"{kind}:///{tmp_path}/shop.db",
                    "options": {},
                },
                "table": "order items",
            }
        return {"path": f"out/target.{kind}"}

    return make


def names_by_id(copy, source):
    return sorted(
        (record["id"], record["name"], record["total"]) for record in copy.records(source)
    )


@pytest.mark.parametrize("kind", KINDS)
def test_replace_append_and_merge(copy, place, kind):
    target = place(kind)
    assert copy(copy.file(FIRST), target, mode="merge", key=["id"])["row_count"] == 2
    assert copy(copy.file("Total;NAME;ID\n3,5;Cy;3\n"), target, mode="append")["row_count"] == 1
    assert (
        copy(copy.file("id,name\n4,Di\n2,Bob\n"), target, mode="merge", key=["ID"])["row_count"]
        == 2
    )
    merged = [(1, "Ana", 1.5), (2, "Bob", 2.5), (3, "Cy", 3.5), (4, "Di", None)]
    assert names_by_id(copy, target) == merged

    assert "rows 2 and 4" in copy.error(
        copy.file("id,name\n5,a\n6,b\n5,c\n"), target, mode="merge", key=["id"]
    )
    assert 'row 3, column "id"' in copy.error(
        copy.file("id,name\n5,a\n,b\n"), target, mode="merge", key=["id"]
    )
    assert 'row 3, column "total"' in copy.error(
        copy.file("id,total\n5,1\n6,x\n"), target, mode="replace", columns={"total": "float"}
    )
    assert "allow_empty" in copy.error(copy.file("id,name\n"), target, mode="replace")
    assert names_by_id(copy, target) == merged

    copy(copy.file(FIRST), target, mode="replace")
    assert names_by_id(copy, target) == [(1, "Ana", 1.5), (2, "Bo", 2.5)]
    copy(copy.file(""), target, mode="replace", allow_empty=True)
    assert copy(target, preview=True)["row_count"] == 0


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("kind", [kind for kind in KINDS if kind != "sqlite+pysqlite"])
@pytest.mark.sample(seed=[0])
def test_random_values_survive_a_round_trip(copy, place, kind, seed):
    generator = random.Random(seed)
    pieces = [
        "é",
        "😀",
        ",",
        ";",
        "\t",
        '"',
        "\n",
        "\r",
        "\\",
        "\\N",
        "'",
        "=",
        "-",
        "@",
        "0",
        "<r>",
        "</r>",
        "%s",
        ":a",
    ]
    start = datetime.datetime(2026, 1, 1)
    makers = {
        "integer": lambda: generator.choice(
            [generator.randrange(100), generator.randrange(-(2**63), 2**63)]
        ),
        "text": lambda: (
            "".join(generator.choices(pieces, k=generator.randrange(1, 5))).strip() or "007"
        ),
        "float": lambda: generator.randrange(-(10**9), 10**9) / 64,
        "decimal": lambda: decimal.Decimal(generator.randrange(10**24)).scaleb(-4),
        "boolean": lambda: generator.random() < 0.5,
        "date": lambda: start.date() + datetime.timedelta(generator.randrange(-90_000, 9000)),
        "timestamp": lambda: (
            start
            + datetime.timedelta(
                microseconds=generator.randrange(10**7) * generator.choice([1, 10**6])
            )
        ),
        "timestamptz": lambda: (
            start.replace(tzinfo=datetime.timezone.utc)
            + datetime.timedelta(seconds=generator.randrange(10**8))
        ),
        "time": lambda: datetime.time(generator.randrange(24), generator.randrange(60)),
        "binary": lambda: generator.randbytes(3),
    }
    rows = [
        {
            "id": index,
            **{
                f"a {name}": None if index and generator.random() < 0.2 else make()
                for name, make in makers.items()
            },
        }
        for index in range(40)
    ]
    pyarrow.parquet.write_table(pa.Table.from_pylist(rows), "in.parquet")
    copy({"path": "in.parquet"}, place(kind), mode="replace")
    copy(place(kind), {"path": "back.parquet"}, columns={f"a {name}": name for name in makers})
    assert pyarrow.parquet.read_table("back.parquet").to_pylist() == rows


def test_text_stays_text_in_spreadsheet_files(copy):
    source = copy.file(
        '{"a": "=1+1", "b": "007", "c": 1234567890123456789, "d": "http://x.example", "e": -5}\n',
        "in.jsonl",
    )
    copy(source, {"path": "out.xlsx", "sheet": "Q1"})
    cells = openpyxl.load_workbook("out.xlsx")["Q1"][2]
    assert [(cell.value, cell.data_type) for cell in cells] == [
        ("=1+1", "s"),
        ("007", "s"),
        ("1234567890123456789", "s"),
        ("http://x.example", "s"),
        (-5, "n"),
    ]
    for options, expected in (({}, "'=1+1"), ({"escape_formulas": False}, "=1+1")):
        copy(source, {"path": "out.csv", **options})
        with open("out.csv") as file:
            assert list(csv.reader(file))[1] == [
                expected,
                "007",
                "1234567890123456789",
                "http://x.example",
                "-5",
            ]


def test_the_limits_of_excel_are_checked_first(copy, monkeypatch):
    target = copy.file(b"old", "out.xlsx")
    assert 'row 2, column "b"' in copy.error(copy.file("a,b\n1," + "x" * 32_768), target)
    monkeypatch.setattr(xlsx_file, "ROWS_MAX", 2)
    assert "more than the 1 rows" in copy.error(copy.file(FIRST), target)
    assert (copy.directory / "out.xlsx").read_bytes() == b"old"


def test_other_sheets_are_not_lost(copy):
    workbook = openpyxl.Workbook()
    workbook.create_sheet("Chart data").append(["x"])
    workbook.save("out.xlsx")
    for mode in ("replace", "append"):
        assert "several sheets" in copy.error(
            copy.file(FIRST), {"path": "out.xlsx", "sheet": "Sheet"}, mode=mode
        )


def test_appending_keeps_the_dialect_and_happens_once(copy):
    target = copy.file("name;total;day\nMüller;1,50;03/04/2026\n".encode("cp1252"), "out.csv")
    expected = "name;total;day\nMüller;1,50;03/04/2026\nÅsa;2,25;\n".encode("cp1252")
    copy(copy.file("name,total\nÅsa,2.25\n"), target, mode="append")
    assert (copy.directory / "out.csv").read_bytes() == expected
    assert (
        copy({"path": "gone.csv"}, target, mode="append", earlier=copy.external_ids[-1])[
            "row_count"
        ]
        == 1
    )
    assert (copy.directory / "out.csv").read_bytes() == expected


def test_a_merge_finds_keys_as_the_file_spells_them(copy):
    target = copy.file("day;n\n15.01.2026;1\n16.01.2026;2\n", "out.csv")
    copy(copy.file("day,n\n2026-01-16,5\n"), target, mode="merge", key=["day"])
    assert (copy.directory / "out.csv").read_text() == "day;n\n15.01.2026;1\n16.01.2026;5\n"


def test_nested_parquet_columns_keep_their_types(copy):
    table = pa.table(
        {
            "a": pa.array([1], pa.int8()),
            "b": [[1, 2]],
            "c": [{"x": "y"}],
            "d": pa.array([1000], pa.timestamp("ns", "Europe/Paris")),
        }
    )
    pyarrow.parquet.write_table(table, "in.parquet")
    copy({"path": "in.parquet"}, {"path": "out.parquet"})
    assert pyarrow.parquet.read_table("out.parquet") == pyarrow.parquet.read_table("in.parquet")


@pytest.mark.parametrize("has_list", [False, True])
def test_parquet_has_dictionaries_for_repeated_values(copy, has_list):
    ids = range(70_000)
    table = pa.table(
        {
            "id": ids,
            "customer.name": [f"customer {number % 30_000}" for number in ids],
            **({"tags": [["new"]] * len(ids)} if has_list else {}),
        }
    )
    pyarrow.parquet.write_table(table, "in.parquet")
    copy({"path": "in.parquet"}, {"path": "out.parquet"})
    assert pyarrow.parquet.read_table("out.parquet") == pyarrow.parquet.read_table("in.parquet")
    group = pyarrow.parquet.read_metadata("out.parquet").row_group(0)
    assert [group.column(index).has_dictionary_page for index in range(group.num_columns)] == (
        [True, True, True] if has_list else [False, True]
    )


@pytest.fixture(scope="module")
def strict_table(postgres):
    postgres.psql("""create table copy_strict (id smallint primary key, code varchar(3), total numeric(5, 2), uid uuid, tags text[],
                                               made date not null default '2026-01-01');
                     insert into copy_strict (id) values (99)""")
    return {"connection": postgres.connection(), "table": "Copy_Strict"}


@pytest.mark.parametrize(
    ("row", "place"),
    [
        ("40000,,,", 'row 4, column "ID"'),
        ("2,abcd,,", 'row 4, column "Code"'),
        ("2,,1.005,", 'row 4, column "total"'),
        ("2,,1000,", 'row 4, column "total"'),
        ("2,,,nope", 'row 4, column "uid"'),
        ("1,,,", "row 4:"),
        ("2.5,,,", 'row 4, column "ID"'),
        ("2,a\0,,", 'row 4, column "code"'),
    ],
)
def test_postgresql_rounds_and_cuts_nothing(copy, postgres, strict_table, row, place):
    assert place in copy.error(
        copy.file(f'ID,Code,total,uid\n1,"a\nb",1.50,\n\n{row}\n'), strict_table, mode="replace"
    )
    assert postgres.psql("select id from copy_strict") == "99"


def test_a_query_binds_params_and_only_reads(copy, postgres, strict_table):
    source = {
        "connection": postgres.connection(),
        "query": """select 7 as id, :code as code, array['a"b', null] as tags""",
    }
    postgres.psql("create table copy_arrays (like copy_strict including defaults)")
    copy(source, strict_table | {"table": "copy_arrays"}, mode="append", params={"code": "';"})
    assert (
        postgres.psql("select id, code, tags[1], tags[2] is null, made from copy_arrays")
        == """7|';|a"b|t|2026-01-01"""
    )
    postgres.psql(
        "create function copy_wipe() returns int language sql as 'delete from copy_arrays returning 1'"
    )
    for query in ("delete from copy_arrays returning id", "select copy_wipe()"):
        copy.error(source | {"query": query}, preview=True)
    assert postgres.psql("select count(*) from copy_arrays") == "1"
    assert '"extra": skip' in copy.error(
        copy.file("id,extra\n1,x\n"), strict_table, mode="append", evolve=False
    )


def test_replace_does_not_cascade_to_other_tables(copy, postgres):
    postgres.psql(
        "create table copy_parent (id int primary key); create table copy_child (id int references copy_parent on delete cascade)"
    )
    assert "copy_child" in copy.error(
        copy.file("id\n1\n"),
        {"connection": postgres.connection(), "table": "copy_parent"},
        mode="replace",
    )


def start_host(tmp_path, postgres, table, mode, env=None):
    settings = {
        "from": {"path": "in.csv"},
        "to": {"connection": "dwh", "table": table},
        "mode": mode,
    }
    return Host(
        tmp_path,
        "tutti._data.copy.step:main",
        {"copy": settings},
        {"TUTTI_CONNECTION_TO": postgres.connection()},
        env,
    ).start()


def test_a_stop_leaves_the_table_as_readers_saw_it(tmp_path, postgres):
    postgres.psql("""create table copy_slow (id int); insert into copy_slow values (7);
                     create function copy_sleep() returns trigger language plpgsql as 'begin perform pg_sleep(600); return new; end';
                     create trigger slow before insert on copy_slow for each row execute function copy_sleep()""")
    (tmp_path / "in.csv").write_text("id\n1\n")
    host = start_host(tmp_path, postgres, "copy_slow", "replace")
    sleeping = "select count(*) from pg_stat_activity where wait_event = 'PgSleep' and query like 'COPY copy_slow%'"
    eventually(lambda: postgres.psql(sleeping) == "1")
    assert postgres.psql("select id from copy_slow") == "7"
    host.process.send_signal(signal.SIGTERM)
    assert host.wait().code == 143
    assert (postgres.psql(sleeping), postgres.psql("select id from copy_slow")) == ("0", "7")


def test_a_retry_does_not_repeat_a_committed_append(copy, postgres):
    target = {"connection": postgres.connection(), "table": "copy_once"}
    copy(copy.file("id\n1\n"), target, mode="append")
    before_commit = next(text for text in copy.external_ids if "transaction" in json.loads(text))
    assert (
        copy({"path": "gone.csv"}, target, mode="append", earlier=before_commit)["row_count"] == 1
    )
    assert postgres.psql("select count(*) from copy_once") == "1"


def test_s3(copy, minio, monkeypatch):
    minio.make_bucket("copy")
    lake = {
        "name": "lake",
        "kind": "s3",
        "url": "s3://copy/team",
        "options": {"endpoint": minio.url, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY},
    }
    target = {"connection": lake, "path": "2026/a b.csv"}
    assert (
        copy(copy.file(FIRST), target, mode="append")["location"] == "s3://copy/team/2026/a b.csv"
    )
    copy(copy.file("id,name\n3,Cy\n"), target, mode="append")
    assert minio.request("GET", "copy/team/2026/a%20b.csv").decode() == FIRST + "3,Cy,,\n"
    assert len(copy.records({"connection": lake, "path": "s3://copy/team/2026/a b.csv"})) == 3
    assert "not below" in copy.error(
        {"connection": lake, "path": "s3://copy/other.csv"}, preview=True
    )
    assert "does not exist" in copy.error({"connection": lake, "path": "missing.csv"}, preview=True)
    assert "SignatureDoesNotMatch" in copy.error(
        target | {"connection": lake | {"options": lake["options"] | {"secret_key": "x"}}},
        preview=True,
    )
    assert "instance_credentials" in copy.error(
        target | {"connection": lake | {"options": {"endpoint": minio.url}}}, preview=True
    )
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("HOME", str(copy.directory))
    of_node = lake | {"options": {"endpoint": minio.url, "instance_credentials": True}}
    assert "step-variables" in copy.error(target | {"connection": of_node}, preview=True)
    assert s3.check(Connection(**lake)) == "listed s3://copy/team"

    large = "id,text\n" + f"1,{'x' * 1000}\n" * 6000
    monkeypatch.setattr(storage, "_PART_BYTES", 5 << 20)
    copy(copy.file(large), target)
    assert minio.request("GET", "copy/team/2026/a%20b.csv").decode() == large

    # Another writer replaces the object between the read and the write of an append.
    other = s3.client(Connection(**lake))

    def report(text, wait=True):
        copy.external_ids.append(text)
        other.put_object(Bucket="copy", Key="team/race.csv", Body=b"id\n9\n")

    monkeypatch.setattr("tutti._data.external_id.report", report)
    other.put_object(Bucket="copy", Key="team/race.csv", Body=b"id\n8\n")
    assert "PreconditionFailed" in copy.error(
        copy.file("id\n1\n"), target | {"path": "race.csv"}, mode="append"
    )
    assert minio.request("GET", "copy/team/race.csv") == b"id\n9\n"
    copy(
        {"path": "in.csv"},
        target | {"path": "race.csv"},
        mode="append",
        earlier=copy.external_ids[-1],
    )
    assert minio.request("GET", "copy/team/race.csv") == b"id\n9\n1\n"
