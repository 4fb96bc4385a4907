"""Series of changing files, compared with a model. The databases' own clients read the tables, and each load must do what its preview has said."""

import datetime
import os
import random

import duckdb
import pytest
from database_clients import DATABASES, client_of

from tutti._data import drivers
from tutti._data.connection import Connection
from tutti._data.copy.settings import parse
from tutti._data.errors import DataError

SEEDS = range(int(os.environ.get("TUTTI_COPY_SEEDS", "1")))
SERIES = {
    "new_columns": "add",
    "rename": {"Rate %": "rate", "pct": "rate"},
    "null_values": {"rate": ["NA"]},
}
PARSERS = {
    "id": int,
    "country": str,
    "rate": float,
    "refund": float,
    "seen": datetime.datetime.fromisoformat,
    "extra": int,
    "day": str,
    "file": str,
}
NATIVE_TYPES = {
    "bigint": "integer",
    "double": "float",
    "real": "float",
    "varchar": "text",
    "longtext": "text",
    "untyped_text": "text",
    "datetime": "timestamp",
}


@pytest.fixture(params=DATABASES)
def database(request, tmp_path):
    return client_of(request.param, request, tmp_path)


@pytest.fixture
def sqlite(request, tmp_path):
    return client_of("sqlite", request, tmp_path)


def types_of(database, table):
    query = (
        f"select name, type from pragma_table_info('{table}')"
        if database.kind == "sqlite"
        else f"select column_name, data_type from information_schema.columns where table_name = '{table}'"
    )
    pairs = (line.lower().split(" ")[0].split("|") for line in database.run(query).splitlines())
    return {name: NATIVE_TYPES.get(native, native) for name, native in pairs}


def delivery(chance, age):
    """Later files have fractions, times of day, values in a column that was empty, and one more column."""
    return [
        {
            "id": str(key),
            "country": chance.choice(["NA", "DE"]) if position else "FR",
            "rate": chance.choice([None, "7"])
            if position
            else str(chance.randrange(2000)) + ".25" * (age > 1),
            "refund": None if age < 1 else chance.choice(["9", "1200"]) + ".5" * (age > 2),
            "seen": f"2026-02-1{key}" + " 10:30:00" * (age > 2),
        }
        | ({"extra": str(key)} if age > 1 else {})
        for position, key in enumerate(chance.sample(range(6), chance.randint(2, 5)))
    ]


def csv_of(chance, rows):
    names = chance.sample(list(rows[0]), len(rows[0]))
    header = [
        chance.choice(["rate", "Rate %", "pct"]) if name == "rate" else name for name in names
    ]
    return "".join(
        ",".join(cells) + "\n"
        for cells in [
            header,
            *([row[name] or "NA" * (name == "rate") for name in names] for row in rows),
        ]
    )


def modelled(mode, stored, rows):
    if mode == "replace":
        return [row for row in stored if row["day"] != rows[0]["day"]] + rows
    by_key = {row["id"]: row for row in stored}
    for row in rows:
        if row["day"] >= by_key.get(row["id"], row)["day"]:
            by_key[row["id"]] = by_key.get(row["id"], {}) | row
    return list(by_key.values())


def parsed(names, rows):
    return sorted(
        (
            [PARSERS[name](cell) if cell else None for name, cell in zip(names, row, strict=True)]
            for row in rows
        ),
        key=repr,
    )


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("mode", ["replace", "merge"])
@pytest.mark.sample(mode=["merge"])
def test_a_series_of_changing_files_equals_the_model_and_each_load_its_plan(
    copy, database, table, mode, seed
):
    chance, expected, types = random.Random(f"{seed} {mode} {database.kind}"), [], {}
    qualified = table if database.kind == "sqlite" else f"raw_{table}.{table}"
    for age in (
        [*chance.sample(range(4), 4), *chance.choices(range(4), k=2)] if seed else [0, 1, 3, 2, 1]
    ):
        rows, day = delivery(chance, age), f"2026-01-0{age + 1}"
        source, compact = copy.file(csv_of(chance, rows), f"stock_{day}.csv"), day.replace("-", "")
        settings = (
            SERIES
            | {"mode": mode}
            | (
                {
                    "add_columns": {"day": compact, "file": "file_name()"},
                    "columns": {"day": "date"},
                    "where": "day = :day",
                    "params": {"day": compact},
                }
                if mode == "replace"
                else {
                    "add_columns": {"day": "file_name(stock_*.csv)", "file": "file_name()"},
                    "key": ["id"],
                    "newest": "day",
                }
            )
        )
        plan = copy(source, database.place(qualified), preview=True, **settings)["plan"]
        assert copy(source, database.place(qualified), **settings)["plan"] == plan
        before, types = types, types_of(database, table)
        assert {
            column["name"]: column["type"].replace("untyped", "text") for column in plan["columns"]
        } == types
        assert {
            column["name"]: column["action"]
            for column in plan["columns"]
            if column["action"] in ("add", "retype")
        } == {
            name: "retype" if name in before else "add"
            for name in types
            if types[name] != before.get(name)
        }
        expected = modelled(
            mode, expected, [row | {"day": day, "file": source["path"]} for row in rows]
        )
        stored = (line.split("|") for line in database.rows(qualified, ", ".join(types)))
        assert parsed(types, stored) == parsed(types, (map(row.get, types) for row in expected))
    assert [types[name] for name in ("rate", "refund", "seen", "country")] == [
        "float",
        "float",
        "timestamp",
        "text",
    ]


def test_an_empty_column_gets_the_type_of_its_first_values_unless_it_is_declared_or_in_use(
    copy, database, table
):
    target = database.place(table)
    copy(
        copy.file("id,refund,zip,note\n1,,,\n"),
        target,
        mode="append",
        columns={"zip": "text"},
    )
    database.run(f"update {table} set note = '007'")
    copy(copy.file("id,refund,zip,note\n2,9.5,10115,1\n3,1200.5,80331,2\n"), target, mode="append")
    assert types_of(database, table) == {
        "id": "integer",
        "refund": "float",
        "zip": "text",
        "note": "text",
    }
    assert database.rows(table, "max(refund), min(note)") == ["1200.5|007"]


def test_widening_keeps_stored_values_and_accepts_no_bad_cell(copy, database, table):
    target, settings = database.place(table), {"mode": "append"}
    copy(copy.file("n,zip\n9007199254740993,10115\n"), target, **settings)
    assert "integer. Set copy.evolve" in copy.error(
        copy.file("n,zip\n0.5,1\n"), target, mode="append", evolve=False
    )
    assert 'row 3, column "n": "oops"' in copy.error(
        copy.file("n,zip\n0.5,1\noops,2\n"), target, **settings
    )
    assert "looks like an identifier" in copy.error(
        copy.file("n,zip\n0.5,01067\n"), target, **settings
    )
    assert types_of(database, table) == {"n": "integer", "zip": "integer"}
    for row in ("0.5,01067", "0.125,2"):
        copy(copy.file(f"n,zip\n{row}\n"), target, columns={"zip": "text"}, **settings)
    assert [row.rstrip("0").rstrip(".") for row in database.rows(table, "zip, n")] == [
        "01067|0.5",
        "10115|9007199254740993",
        "2|0.125",
    ]


def test_a_declared_limit_is_not_widened_and_a_view_is_named(copy, request, tmp_path, table):
    database = client_of("postgresql", request, tmp_path)
    database.run(
        f"create table {table} (a smallint, b numeric(5,2), c bigint); create materialized view v_{table} as select c from {table}"
    )
    for row, message in (
        ("1.5,1,1", "has a fraction"),
        ("1,1.005,1", "2 decimal places"),
        ("1,1,1.5", f"v_{table}"),
    ):
        assert message in copy.error(
            copy.file(f"a,b,c\n{row}\n"), database.place(table), mode="append"
        )


def test_postgresql_keeps_views_with_their_owners_grants_and_options(copy, request, tmp_path):
    database, settings = (
        client_of("postgresql", request, tmp_path),
        {"mode": "append"},
    )
    target = database.place("viewed.t")
    copy(copy.file("id,n,code\n1,,\n"), target, **settings)
    database.run("""create role analyst; create role guest; create view viewed.z with (security_barrier) as select id, n from viewed.t;
        create view viewed."A" as select max(z.n) as top, '%' as unit from viewed.z, viewed.t where t.n = z.n;
        create view viewed.codes as select lower(code) from viewed.t; comment on view viewed.z is 'it''s'; comment on column viewed.z.n is 'n';
        grant select on viewed.z, viewed.t to analyst with grant option; alter view viewed."A" owner to analyst; grant select on viewed."A" to public;
        alter default privileges in schema viewed grant select on tables to guest""")
    query = (
        "select relname, relowner, relacl, reloptions, obj_description(oid), col_description(oid, 2) from pg_class "
        "where relnamespace = 'viewed'::regnamespace and relkind = 'v' order by 1"
    )
    before = database.run(query)
    assert "the view viewed.codes cannot" in copy.error(
        copy.file("id,n,code\n2,1,5\n"), target, **settings
    )
    copy(copy.file("id,n,code\n2,9.5,a\n3.5,1200.5,b\n"), target, **settings)
    assert (database.run(query), database.rows('viewed."A"')) == (before, ["1200.5|%"])


def test_a_decimal_follows_the_digits_of_its_source(copy, request, tmp_path):
    duck = client_of("duckdb", request, tmp_path)
    for value, declared in (("1.25", "decimal(5,2)"), ("1.125", "decimal(9,3)")):
        copy(
            copy.file(f"n\n{value}\n"),
            {"path": "n.parquet"},
            columns={"n": declared},
            mode="replace",
        )
        copy({"path": "n.parquet"}, duck.place("t"), mode="append")
    assert duck.rows("t") == ["1.125", "1.250"]


def test_a_new_duckdb_file_has_the_old_format_and_an_error_names_the_upgrade(copy, tmp_path):
    link = {
        "name": "db",
        "kind": "duckdb",
        "url": f"duckdb:///{tmp_path}/new.duckdb",
        "options": {},
    }
    copy(copy.file("n\n1\n"), {"connection": link, "table": "t"}, mode="append")
    with (
        pytest.raises(DataError, match=r"using storage version v1\.0\.0") as raised,
        drivers.connect(Connection(**link)) as database,
    ):
        database.execute("create table v (a variant)")
    with duckdb.connect() as memory:
        memory.execute(str(raised.value).rpartition("database: ")[2])
    with drivers.connect(Connection(**link)) as database:
        database.execute("create table v (a variant)")


@pytest.mark.parametrize("name", ['"Orders"', "main.[Orders]"])
def test_no_table_silently_gets_quotes_in_its_name(copy, sqlite, name):
    for evolve in (True, False):
        with pytest.raises(DataError, match=r"write (main\.)?Orders$"):
            copy(copy.file("n\n1\n"), sqlite.place(name), mode="append", evolve=evolve)


def test_numbers_that_may_be_lists_get_a_warning(copy, sqlite):
    source = copy.file('a,b,c\n"1,200","3,400","5,600,700"\n')
    (warning,) = copy(source, sqlite.place("t"), mode="append")["tutti_warnings"]
    assert warning.startswith("[column_guessed]")


def test_files_may_spell_years_and_coordinates_differently(copy, sqlite):
    copy.file("day,lat,version\n3/2/20,33.8820,1.10\n", "1.csv")
    copy.file("day,lat,version\n03/04/2020,33.882,1.1\n2020-03-05,-1.5,1.2\n", "2.csv")
    (warning,) = copy(
        {"path": "*.csv", "date_format": "MM/DD/YY"}, sqlite.place("t"), mode="append"
    )["tutti_warnings"]
    assert warning.startswith('[column_guessed] the column "version" is text')
    assert sqlite.rows("t") == [
        "2020-03-02|33.882|1.10",
        "2020-03-04|33.882|1.1",
        "2020-03-05|-1.5|1.2",
    ]


def test_sqlite_keeps_views_and_indexes_and_rolls_a_new_type_back(copy, sqlite):
    copy(copy.file("n,id\n1,1\n"), sqlite.place("t"), mode="append")
    sqlite.run("create view v as select * from t; create unique index i on t (n)")
    assert "UNIQUE" in copy.error(copy.file("n,id\n0.5,2\n1,3\n"), sqlite.place("t"), mode="append")
    assert types_of(sqlite, "t")["n"] == "integer"
    copy(copy.file("n,id\n0.5,2\n"), sqlite.place("t"), mode="append")
    assert (sqlite.rows("v"), sqlite.rows("pragma_integrity_check")) == (["0.5|2", "1.0|1"], ["ok"])


def test_a_preview_counts_the_rows_that_the_load_deletes(copy, database, table):
    target, first = database.place(table), copy.file("id\n1\n2\n3\n")
    assert not copy(first, target, mode="replace", preview=True)["target"]["exists"]
    copy(first, target, mode="replace")
    second, settings = (
        copy.file("id\n9\n"),
        {"mode": "replace", "where": "id > :least", "params": {"least": 1}},
    )
    found = copy(second, target, preview=True, **settings)["target"]
    assert [found["dataset"]["name"]] == [
        each["name"] for each in copy(second, target, **settings)["writes"]
    ]
    assert (found["row_count"], found["deleted_row_count"], database.rows(table)) == (
        3,
        2,
        ["1", "9"],
    )


def test_a_preview_says_whether_it_replaces_a_file(copy):
    source, target = copy.file("id\n1\n"), {"path": "out.csv"}
    for exists in (False, True):
        assert copy(source, target, preview=True)["target"]["exists"] == exists
        copy(source, target)


def test_a_column_that_may_be_renamed_or_misspelled_is_not_added(copy, sqlite):
    target, settings = sqlite.place("t"), {"mode": "append"}
    copy(copy.file("id,lat\n1,2\n"), target, columns={"later": "text"}, **settings)
    renamed = copy.file("id,latitude\n2,3\n")
    assert "If a column was renamed" in copy.error(renamed, target, **settings)
    assert copy(renamed, target, preview=True, **settings)["plan_error"] == copy.error(
        renamed, target, **settings
    )
    assert 'If "password" is not meant' in copy.error(
        copy.file("id,lat,password\n2,3,x\n"), target, columns={"pasword": "skip"}, **settings
    )
    copy(copy.file("id,lat,later\n2,3,4\n"), target, **settings)
    assert sqlite.rows("t") == ["1|2|", "2|3|4"]


@pytest.mark.parametrize("kind", ["csv", "jsonl", "parquet", "xlsx"])
def test_the_newest_row_wins_in_a_file_too(copy, kind):
    target, settings = (
        {"path": f"out.{kind}"},
        {"mode": "merge", "key": ["id"], "newest": "version", "rename": {"label": "name"}},
    )
    copy.file("id,version,name\n1,10,new\n1,9,old\n2,1,first\n3,1,same\n3,1,same\n", "part1.csv")
    copy.file("id,version,label\n2,1,second\n", "part2.csv")
    for source in ({"path": "part*.csv"}, copy.file("id,version,name\n1,2,late\n3,2,changed\n")):
        assert (
            copy(source, target, preview=True, **settings)["plan"]
            == copy(source, target, **settings)["plan"]
        )
    assert {row["id"]: row["name"] for row in copy.records(target)} == {
        1: "new",
        2: "second",
        3: "changed",
    }
    assert "the rows 2 and 3 have the same key" in copy.error(
        copy.file("id,version,name\n4,1,a\n4,1,b\n"), target, **settings
    )


@pytest.mark.parametrize(
    ("form", "lookback"), [("{}", "2"), ("2026-01-0{}", "2d"), ("2026-01-01 0{}:00:00", "1h 60min")]
)
def test_a_lookback_copies_late_and_corrected_rows_and_never_moves_the_cursor_back(
    copy, request, tmp_path, sqlite, form, lookback
):
    source = client_of("duckdb", request, tmp_path)
    for values, cursor in (
        ({1: 10, 2: 20, 4: 40}, 4),
        ({1: 11, 2: 21, 3: 30, 4: 41, 5: 50}, 5),
        ({3: 31}, 5),
    ):
        copy(
            copy.file(
                "moment,n\n" + "".join(f"{form.format(at)},{n}\n" for at, n in values.items())
            ),
            source.place("s"),
            mode="replace",
        )
        result = copy(
            source.place("s"),
            sqlite.place("t"),
            mode="merge",
            key=["moment"],
            cursor={"column": "moment", "lookback": lookback},
        )
        assert result["cursor"] == form.format(cursor)
    assert sqlite.rows("t", "n") == ["10", "21", "31", "41", "50"]


def test_a_cursor_on_the_file_name_loads_each_file_once_despite_the_load_time(
    copy, database, table
):
    target = database.place(table if database.kind == "sqlite" else f"raw_{table}.{table}")
    for day, count in ((1, 1), (2, 1), (2, 0)):
        copy.file("sku,n\na,1\n", f"s_2026010{day}.csv")
        assert (
            copy(
                {"path": "s_*.csv"},
                target,
                mode="append",
                cursor={"column": "day"},
                columns={"day": "date"},
                add_columns={"day": "file_name(s_*.csv)", "loaded": "now()"},
            )["row_count"]
            == count
        )
    assert database.rows(f"{target['table']} where loaded > '2020-01-01'", "day") == [
        "2026-01-01",
        "2026-01-02",
    ]


def test_a_marker_for_all_columns_warns_in_one_that_is_declared_as_text(copy, capsys):
    copy.records(
        copy.file("country,n\nDE,NA\nNA,1\n", null_values=["NA"]), columns={"country": "text"}
    )
    assert (
        capsys.readouterr().err.count(
            'warning: from.null_values also applies to the text column "country"'
        )
        == 1
    )


def test_markers_and_conventions_of_the_source_spare_other_columns(copy):
    source = copy.file("country;n\nNA;1,5\nDE;NA\n", null_values=["NA"], decimal=",")
    assert copy.records(
        source,
        null_values={"country": "[]"},
        add_columns={"region": "NA", "tax": "0.190"},
        columns={"tax": "float"},
    ) == [
        {"country": "NA", "n": 1.5, "region": "NA", "tax": 0.19},
        {"country": "DE", "n": None, "region": "NA", "tax": 0.19},
    ]


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"add_columns": {"ID": "1"}}, "has that column"),
        ({"add_columns": {"a": "today()"}}, "unknown function"),
        ({"add_columns": {"a": "file_name(x_*.csv)"}}, "in.csv does not match"),
        ({"add_columns": {"day": ":day"}, "params": {"day": 1}}, "write $day"),
        ({"rename": {"n": "a", "name": "a"}}, 'two columns named "a"'),
        ({"null_values": {"other": ["NA"]}, "evolve": False}, 'copy.null_values names "other"'),
        ({"newest": "name"}, "has the type text"),
        ({"newest": "n"}, 'row 3, column "n": has no value'),
        ({"cursor": {"column": "id", "lookback": "7d"}}, "write a whole number"),
    ],
)
def test_a_setting_that_cannot_apply_is_rejected(copy, sqlite, settings, message):
    assert message in copy.error(
        copy.file("id,n,name\n1,1,a\n2,,b\n"),
        sqlite.place("t"),
        mode="merge",
        key=["id"],
        **settings,
    )


def test_without_evolve_an_empty_column_stays_text(copy, sqlite):
    for code in ("", "12", "A7"):
        copy(copy.file(f"id,code\n1,{code}\n"), sqlite.place("t"), mode="append", evolve=False)
    assert types_of(sqlite, "t")["code"] == "text"


def test_a_stored_version_without_the_setting_does_not_evolve():
    target = {"connection": "db", "table": "t"}
    assert not parse({"from": {"path": "in.csv"}, "to": target, "mode": "append"}).evolve
