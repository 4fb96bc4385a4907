"""What every database must do as the target of a Copy step. The databases' own clients check the results."""

import json
import signal

import pytest
from database_clients import DATABASES, client_of

from tutti._data.copy.incremental import Increment

OLD = ["1|1|a", "2|2|b"]
NEW = "id,day,name\n3,2,c\n4,2,d\n"
MODES = {
    "replace": ({"mode": "replace"}, NEW, ["3|2|c", "4|2|d"]),
    "append": ({"mode": "append"}, NEW, [*OLD, "3|2|c", "4|2|d"]),
    "merge": (
        {"mode": "merge", "key": ["id"]},
        "id,day,name\n2,2,c\n4,2,d\n",
        ["1|1|a", "2|2|c", "4|2|d"],
    ),
    "partition": (
        {"mode": "replace", "where": "day = :day", "params": {"day": 2}},
        NEW,
        ["1|1|a", "3|2|c", "4|2|d"],
    ),
    "cursor": ({"mode": "append", "cursor": {"column": "id"}}, NEW, [*OLD, "3|2|c", "4|2|d"]),
}


@pytest.fixture(params=[*DATABASES, "clickhouse"])
def database(request, tmp_path):
    return client_of(request.param, request, tmp_path)


def create(database, table):
    database.run(
        f"create table {table} (id integer primary key, day integer, name varchar(10), check (name <> 'bad'));"
        f"insert into {table} values (1, 1, 'a'), (2, 2, 'b')"
    )
    return database.place(table)


@pytest.mark.parametrize("mode", MODES)
def test_a_failure_changes_nothing_and_a_commit_is_not_repeated(copy, database, table, mode):
    settings, content, expected = MODES[mode]
    target = create(database, table)
    assert 'row 4, column "day"' in copy.error(copy.file(content + "5,x,e\n"), target, **settings)
    if database.has_checks:
        copy.error(copy.file(content + "5,2,bad\n"), target, **settings)
    assert database.rows(table) == OLD
    copy(copy.file(content), target, **settings)
    assert (
        copy({"path": "gone.csv"}, target, earlier=copy.external_ids[-1], **settings)["row_count"]
        == 2
    )
    assert database.rows(table) == expected


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL], ids=["stop", "kill"])
@pytest.mark.parametrize("mode", MODES)
@pytest.mark.sample(mode=["cursor"])
def test_an_interruption_changes_nothing(copy, database, table, mode, how):
    """After a kill just before its commit, a step can find out only from PostgreSQL or a lake table whether it has committed."""
    settings, content, expected = MODES[mode]
    target, source = create(database, table), copy.file(content)
    database.release()
    code, earlier = copy.interrupted(how, source, target, **settings)
    assert (code, database.rows(table)) == (143 if how == signal.SIGTERM else -how, OLD)
    if how == signal.SIGKILL and database.kind not in ("postgresql", "iceberg", "delta"):
        assert "may have committed" in copy.error(source, target, earlier=earlier, **settings)
        earlier = copy.external_ids[-1]
    copy(source, target, earlier=earlier, **settings)
    assert database.rows(table) == expected


def test_a_partition_accepts_only_its_rows(copy, database, table):
    target, settings = create(database, table), MODES["partition"][0]
    for row in ("5,1,e", "5,,e"):
        assert "row 4: the row does not match copy.where" in copy.error(
            copy.file(f"{NEW}{row}\n"), target, **settings
        )
    for where in ("day = 2) or (1 = 1", f"1 = 1; drop table {table}", "IDENTIFIER(:day) = 1", " "):
        assert "copy.where" in copy.error(copy.file(NEW), target, **settings | {"where": where})
    assert database.rows(table) == OLD
    copy(copy.file(""), target, allow_empty=True, **settings)
    assert database.rows(table) == OLD[:1]
    for day in ("2026-01-01", "2026-01-02", "2026-01-02"):
        copy(
            copy.file(f"day,n\n{day},1\n"),
            database.place(f"{table}_new"),
            mode="replace",
            where="day = :day -- one day",
            params={"day": day},
        )
    assert database.rows(f"{table}_new") == ["2026-01-01|1", "2026-01-02|1"]


def test_a_cursor_copies_each_row_once(copy, database, table):
    database.run(f"create table {table} (id integer, changed timestamp null)")
    source, target = database.place(table), database.place(f"{table}_copy")

    def load(*rows, cursor=None, **settings):
        if rows:
            database.run(
                f"insert into {table} values "
                + ", ".join(f"({number}, '2026-01-0{day} 10:00:00')" for number, day in rows)
            )
        result = copy(
            source,
            target,
            mode="append",
            cursor={"column": "changed", **(cursor or {})},
            **settings,
        )
        return result["row_count"], result["cursor"][:10]

    assert load() == (0, "")
    assert load((0, 1), (1, 2), (2, 3), cursor={"start": "2026-01-02"}) == (2, "2026-01-03")
    assert load() == (0, "2026-01-03")
    assert load((3, 3), (2, 3)) == (
        2,
        "2026-01-03",
    )  # They arrive late, and one equals a copied row.
    assert load((4, 4), preview=True)[1] == "2026-01-03"
    assert load() == (1, "2026-01-04")
    assert database.rows(f"{table}_copy", "id") == ["1", "2", "2", "3", "4"]
    assert database.cursor_value(f"{table}_copy") == "2026-01-04 10:00:00"
    assert load(cursor={"reset": True, "start": "2026-01-04"}) == (1, "2026-01-04")
    database.run(f"drop table {table}_copy")
    assert load() == (6, "2026-01-04")
    database.run(f"insert into {table} values (5, null)")
    if database.kind != "snowflake":  # The emulator sends a NULL timestamp as 1970.
        assert "has no value" in copy.error(
            source, target, mode="append", cursor={"column": "changed"}
        )


def test_a_cursor_belongs_to_one_source(copy, database, table, monkeypatch):
    target, settings = database.place(table), {"mode": "merge", "key": ["id"]}
    copy(copy.file("id\n5\n"), target, cursor={"column": "id"}, **settings)
    assert '"in.csv"' in copy.error(
        copy.file("id\n4\n6\n", "other.csv"), target, cursor={"column": "id"}, **settings
    )
    copy({"path": "other.csv"}, target, cursor={"column": "id", "name": "in.csv"}, **settings)
    assert database.rows(table) == ["5", "6"]

    def overtaken(*arguments, select=Increment.select):
        monkeypatch.setattr(Increment, "select", select)
        copy(
            copy.file("id\n8\n", "other.csv"),
            target,
            cursor={"column": "id", "name": "in.csv"},
            **settings,
        )
        return select(*arguments)

    monkeypatch.setattr(Increment, "select", overtaken)
    assert "another load" in copy.error(
        copy.file("id\n7\n"), target, cursor={"column": "id"}, **settings
    )
    assert database.rows(table) == ["5", "6", "8"]


def test_a_renamed_table_is_not_appended_again(copy, database, table):
    create(database, table)
    settings = {"mode": "append", "cursor": {"column": "id"}}
    copy(database.place(table), database.place(f"{table}_copy"), **settings)
    database.run(f"alter table {table}_copy rename to {table}_target")
    target = database.place(f"{table}_target")
    assert f"{table}_copy may be its former name" in copy.error(
        database.place(table), target, **settings
    )
    database.run(
        f"update tutti_cursors set target_table = '{table}_target' where target_table = '{table}_copy';"
        f"alter table {table} rename to {table}_source; insert into {table}_source values (3, 3, 'c')"
    )
    name = f"{database.connection['name']}:{table}"
    assert f'"{name}"' in copy.error(database.place(f"{table}_source"), target, **settings)
    copy(
        database.place(f"{table}_source"),
        target,
        mode="append",
        cursor={"column": "id", "name": name},
    )
    assert database.rows(f"{table}_target") == [*OLD, "3|3|c"]


def test_new_columns(copy, database, table):
    target, source = create(database, table), copy.file("id,Zip Code,total\n3,01067,19.99\n")
    assert "copy.new_columns" in copy.error(source, target, mode="append")
    copy(source, target, mode="append", new_columns="ignore")
    assert database.rows(table) == [*OLD, "3||"]
    settings = {
        "mode": "merge",
        "key": ["id"],
        "new_columns": "add",
        "column_names": "snake_case",
        "columns": {"total": "decimal(6,2)"},
    }
    copy.error(copy.file("id,total\n3,0.001\n", "bad.csv"), target, **settings)
    assert database.rows(table) == [*OLD, "3||"]
    copy(source, target, **settings)
    assert database.rows(table, "id, zip_code, total") == ["1||", "2||", "3|01067|19.99"]


def test_keys_are_compared_as_the_table_compares_them(copy, database, table):
    source = copy.file("code,n\naB3x,1\nAb3X,2\nresume,3\nrésumé,4\n")
    copy(source, database.place(table), mode="merge", key=["code"])
    assert len(database.rows(table)) == 4
    if database.kind in ("mariadb", "sqlite", "duckdb"):
        database.run(
            f"create table {table}_2 (code varchar(10) {'' if database.kind == 'mariadb' else 'collate nocase'}, n integer)"
        )
        assert "rows 2 and 3 have the same key" in copy.error(
            source, database.place(f"{table}_2"), mode="merge", key=["code"]
        )


@pytest.mark.parametrize("kind", ["postgresql", "mariadb", "sqlite"])  # DuckDB has no such actions.
def test_replace_changes_no_other_table(copy, request, tmp_path, table, kind):
    database = client_of(kind, request, tmp_path)
    target = create(database, table)
    database.run(
        f"create table {table}_orders (id integer, foreign key (id) references {table} (id) on delete cascade);"
        f"insert into {table}_orders values (1), (2), (2)"
    )
    for mode in ("replace", "partition"):
        assert f"{table}_orders" in copy.error(copy.file(NEW), target, **MODES[mode][0])
    assert len(database.rows(f"{table}_orders")) == 3


def test_generated_columns_are_left_to_the_database(copy, database, table):
    computed = {"duckdb": "generated always as (a * 2) virtual", "clickhouse": "materialized a * 2"}
    definition = f"(a integer, b integer {computed.get(database.kind, 'generated always as (a * 2) stored')}, c integer default 7)"
    database.run(
        f"create table {table} {definition}; create table {table}_2 {definition}; insert into {table} (a, c) values (1, 3)"
    )
    copy(database.place(table), database.place(f"{table}_2"), mode="replace")
    assert database.rows(f"{table}_2", "a, b, c") == ["1|2|3"]


LIMITS = {
    "postgresql": {
        "timestamp(0)": "2026-12-31 23:59:59.7",
        "real": "16777217.25",
        "float4": "1e300",
        "float8": "9007199254740993",
        "interval(0)": "1.5 seconds",
        "money": "1.005",
        "numeric(4, 1)[]": "[1.25]",
        "numeric(3, -1)": "15",
        "time(3)": "10:00:00.0005",
        "integer": "01067",
        "char(4)": "a ",
        "jsonb": '[{"a": 1, "\\u0061": 2}]',
        "interval year": "1 year 2 mons",
        "interval day to minute": "00:01:30",
        "interval day[]": '["36 hours"]',
        '"char"': "ab",
    },
    "mariadb": {
        "datetime": "2026-12-31 23:59:59.7",
        "float": "16777217.25",
        "enum('a', 'b')": "1",
        "set('a', 'b')": "b,a",
        "year": "26",
        "text character set latin1": "語",
        "tinytext": "x" * 256,
        "binary(2)": "\\x01",
        "timestamp null": "2040-01-01",
        "double(4, 1)": "1.25",
        "char(2)": "a ",
    },
    "sqlite": {
        "decimal(30, 10)": "12345678901234567890.5",
        "real": "0.12345678901234567891",
        "string": "007",
    },
    "duckdb": {
        "timestamp_s": "2026-12-31 23:59:59.7",
        "float": "16777217.25",
        "integer[]": "[1.5]",
        "uuid": "x",
        "ubigint": "-1",
        "struct(a decimal(3, 1))": '{"a": 1.25}',
        "struct(a integer)": '{"a": 1, "b": 2}',
        "float[]": "[16777217.25]",
    },
    **{
        kind: {
            "integer": "3000000000",
            "float": "16777217.25",
            "decimal(4, 1)": "1.25",
            "timestamp": "2026-12-31 23:59:59.9999999",
            "integer[]": "[1.5]",
            "float[]": "[16777217.25]",
            "struct(a decimal(3, 1))": '{"a": 1.25}',
            "struct(a integer)": '{"a": 1, "b": 2}',
        }
        for kind in ("iceberg", "delta")
    },
    "clickhouse": {
        "UInt8": "256",
        "UInt64": str(2**64),
        "UInt128": "-1",
        "Float32": "1234567.89",
        "Decimal(4, 1)": "1.25",
        "Date": "1969-12-31",
        "Date32": "9999-12-31",
        "DateTime": "2026-12-31 23:59:59.7",
        "DateTime('UTC')": "2107-01-01T00:00:00Z",
    },
    "trino": {
        "integer": "3000000000",
        "real": "1234567.89",
        "decimal(4, 1)": "1.25",
        "timestamp(6)": "2026-12-31 23:59:59.9999999",
        "array(integer)": "[1.5]",
    },
    "snowflake": {
        "number(4, 1)": "1.25",
        "integer": "1.5",
        "varchar(2)": "abc",
        "float": "9007199254740993",
        "timestamp_ntz": "soon",
    },
    "redshift": {
        "smallint": "40000",
        "real": "1234567.89",
        "varchar(2)": "語",
        "numeric(4, 1)": "1.25",
    },
}


def test_nothing_is_rounded_or_cut(copy, database, table):
    limits = LIMITS[database.kind]
    database.run(
        f"create table {table} (id integer, {', '.join(f'c{index} {native}' for index, native in enumerate(limits))})"
    )
    for index, value in enumerate(limits.values()):
        source = copy.file(
            json.dumps({"id": 1}) + "\n" + json.dumps({"id": 2, f"c{index}": value}), "in.jsonl"
        )
        assert f'line 2, column "c{index}"' in copy.error(
            source, database.place(table), mode="append"
        )
    assert database.rows(table) == []


def test_a_table_without_transactions_changes_only_after_all_rows_are_checked(copy, mariadb):
    mariadb.client(
        "create table plain (id int primary key, v int) engine = MyISAM; insert into plain values (1, 1)"
    )
    target = {"connection": mariadb.connection(), "table": "plain"}
    for row in ("2,oops", "1,6"):
        assert "row 3" in copy.error(copy.file(f"id,v\n1,5\n{row}\n"), target, mode="replace")
    assert "needs a transaction" in copy.error(
        copy.file("id,v\n1,5\n"), target, mode="append", cursor={"column": "id"}
    )
    assert mariadb.client("select * from plain") == "1|1"
    copy(copy.file("id,v\n1,5\n"), target, mode="replace")
    assert mariadb.client("select * from plain") == "1|5"
    earlier = next(text for text in copy.external_ids if "autocommit" in text)
    assert "may have committed" in copy.error(
        {"path": "in.csv"}, target, mode="append", earlier=earlier
    )


def test_a_database_through_sqlalchemy(copy, request, tmp_path):
    database = client_of("sqlite", request, tmp_path)
    target = create(database, "t")
    target["connection"] = target["connection"] | {
        "kind": "sqlite+pysqlite",
        "url": f"sqlite+pysqlite:///{database.path}",
        "options": {},
    }
    assert "copy.where" in copy.error(copy.file(NEW + "5,1,e\n"), target, **MODES["partition"][0])
    copy(copy.file(NEW), target, **MODES["partition"][0])
    for _ in range(2):
        copy(copy.file("id,extra\n5,x\n"), target, new_columns="add", **MODES["cursor"][0])
    assert database.rows("t") == ["1|1|a|", "3|2|c|", "4|2|d|", "5|||x"]


def test_the_generic_loader_checks_limits_before_it_deletes(copy, postgres, table):
    postgres.psql(
        f"create table {table} (n integer, ratio real); insert into {table} values (1, 1)"
    )
    connection = postgres.connection() | {
        "kind": "postgresql+psycopg",
        "url": postgres.url.replace("postgresql", "postgresql+psycopg"),
    }
    connection["options"]["autocommit"] = True
    for row in ("3000000000,1", "2,1234567.89"):
        assert "row 2" in copy.error(
            copy.file(f"n,ratio\n{row}\n"),
            {"connection": connection, "table": table},
            mode="replace",
        )
    assert postgres.psql(f"select * from {table}") == "1|1"
