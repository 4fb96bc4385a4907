"""What a SQL step guarantees in each supported database, under failure, stop and kill. Each database's own client is the witness."""

import contextlib
import json
import signal
import sqlite3

import duckdb
import pytest
from harness import eventually, free_address
from host_harness import Host
from sql_harness import file_connection, sql_host

from tutti._data import drivers
from tutti._data.connection import Connection
from tutti._data.drivers import capabilities

ALL = pytest.mark.parametrize("kind", ["postgresql", "mariadb", "sqlite", "duckdb"])
SERVERS = pytest.mark.parametrize("kind", ["postgresql", "mariadb"])
MARIADB = pytest.mark.parametrize("kind", ["mariadb"])
INSERT = "insert into ledger values (1)"
ENDLESS = "(with recursive r(n) as (select 1 union all select 1 - n from r) select count(*) from r)"
SLOW_VALUES = {
    "postgresql": "(select 2 from pg_sleep(600))",
    "mariadb": "sleep(600)",
    "sqlite": ENDLESS,
    "duckdb": ENDLESS,
}
SLEEPING = {
    "postgresql": "select count(*) from pg_stat_activity where wait_event = 'PgSleep'",
    "mariadb": "select count(*) from information_schema.processlist where state = 'User sleep'",
}


class Subject:
    def __init__(self, kind, request, directory):
        self.kind, self.directory = kind, directory
        self.slow_insert = f"insert into ledger select {SLOW_VALUES[kind]}"
        if kind in SLEEPING:
            server = request.getfixturevalue("postgres" if kind == "postgresql" else kind)
            self.connection, self.client = (
                server.connection(),
                server.psql if kind == "postgresql" else server.client,
            )
        else:
            self.connection = file_connection(kind, directory)
        for statement in (
            "drop table if exists ledger",
            "drop table if exists extra",
            "create table ledger (n integer)",
        ):
            self.client(statement)

    def client(self, statement):
        path = f"{self.directory}/shop.{self.kind}"
        with contextlib.closing(
            duckdb.connect(path)
            if self.kind == "duckdb"
            else sqlite3.connect(path, isolation_level=None)
        ) as link:
            return "\n".join("|".join(map(str, row)) for row in link.execute(statement).fetchall())

    def rows(self):
        return int(self.client("select count(*) from ledger"))

    def step(self, query, earlier=None, cancel=False, **settings):
        env = {"TUTTI_EXTERNAL_ID": earlier.external_id if earlier else ""} | (
            {"TUTTI_CANCEL": "1"} if cancel else {}
        )
        return sql_host(self.directory, self.connection, query, env=env, **settings)

    def with_retries(self, query, **settings):
        outcome = self.step(query, **settings).run()
        for _ in range(2):
            if outcome.code != 0 and outcome.retryable:
                outcome = self.step(query, outcome, **settings).run()
        return outcome

    def blocked(self, first=INSERT, **settings):
        """A step that has run `first`, and is in a write that does not end."""
        host = self.step(f"{first}; {self.slow_insert}", **settings).start()
        count = first.count(";") + 2

        def is_blocked():
            host.confirm()
            assert host.process.poll() is None, host.log()
            return (
                self.is_sleeping() and host.confirm()
                if self.kind in SLEEPING
                else f"statement {count - 1} of" in host.log()
            )

        eventually(is_blocked)
        return host

    def is_sleeping(self):
        return self.kind in SLEEPING and self.client(SLEEPING[self.kind]) != "0"


@pytest.fixture
def db(kind, request, tmp_path):
    return Subject(kind, request, tmp_path)


@ALL
def test_a_failure_changes_nothing(db):
    outcome = db.step(f"{INSERT}; select typo from ledger").run()
    assert (outcome.code, outcome.retryable, db.rows()) == (1, False, 0)
    assert "typo" in outcome.message
    assert "may remain" not in outcome.message


@ALL
def test_ddl_is_rolled_back_as_declared_and_never_repeats_a_write(db):
    with drivers.connect(Connection(**db.connection)) as database:
        declared = database.capabilities.transactional_ddl
    outcome = db.with_retries(
        f"{INSERT}; create table if not exists extra (n integer); {INSERT}; select typo from ledger"
    )
    assert (outcome.code, db.rows(), "may remain" in outcome.message) == (
        1,
        0 if declared else 1,
        not declared,
    )


@ALL
def test_keys_and_names_compare_as_declared(db):
    with drivers.connect(Connection(**db.connection)) as database:
        declared, collation, name = (
            database.capabilities,
            database.key_collation(),
            database.quote_identifier('a"`b'),
        )
    db.client(
        f"create table extra ({name} varchar(9), exact varchar(9) {f'collate {collation}' if collation else ''})"
    )
    db.client("insert into extra values ('e', 'e'), ('E', 'E'), ('é', 'é'), ('e ', 'e ')")
    assert (
        db.client(f"select count(distinct {name}), count(distinct exact) from extra")
        == f"{4 if declared.exact_keys else 1}|4"
    )


@ALL
@pytest.mark.parametrize("transaction", [True, False])
@pytest.mark.sample(transaction=[True])
def test_a_stop_cancels_the_write(db, transaction):
    host = db.blocked(transaction=transaction)
    host.process.terminate()
    assert (host.wait().code, db.is_sleeping(), db.rows()) == (143, False, 0 if transaction else 1)


@ALL
def test_a_retry_after_a_kill_writes_once(db):
    host = db.blocked()
    host.process.kill()
    retry = db.step(INSERT, host.wait()).run()
    assert (retry.code, db.is_sleeping(), db.rows()) == (0, False, 1)


@ALL
def test_a_killed_step_without_a_transaction_is_not_repeated(db):
    host = db.blocked(transaction=False)
    host.process.kill()
    retry = db.step(INSERT, host.wait(), transaction=False).run()
    assert (retry.code, retry.retryable, db.is_sleeping(), db.rows()) == (1, False, False, 1)


@ALL
def test_a_kill_at_the_commit_never_writes_twice_or_succeeds_without_writing(db):
    host = db.step(INSERT).start()
    eventually(lambda: "transaction" in host.confirm(unless=lambda text: "transaction" in text))
    host.process.kill()
    retry = db.step(INSERT, host.wait()).run()
    assert (retry.code, db.rows()) == ((0, 1) if db.kind == "postgresql" else (1, 0))
    db.client("delete from ledger")
    committed = db.step(INSERT).run()
    assert db.step(INSERT, committed).run().outputs == {"row_count": 1}
    committed.external_id = json.dumps(
        {
            name: value
            for name, value in json.loads(committed.external_id).items()
            if name != "committed"
        }
    )
    assert (db.step(INSERT, committed).run().code, db.rows()) == (
        0 if db.kind == "postgresql" else 1,
        1,
    )


@SERVERS
def test_a_cancel_run_ends_the_write_of_a_frozen_process(db):
    frozen = db.blocked()
    frozen.process.send_signal(signal.SIGSTOP)
    try:
        assert (db.step(INSERT, frozen, cancel=True).run().code, db.is_sleeping(), db.rows()) == (
            0,
            False,
            0,
        )
    finally:
        frozen.process.kill()


@MARIADB
@pytest.mark.parametrize("driver", ["mysql", "sqlalchemy"])
@pytest.mark.parametrize("before_error", ["select 'deleted';", "select 1; select 2;", ""])
@pytest.mark.sample(before_error=["select 1; select 2;"])
def test_a_procedure_that_fails_late_fails_the_step(db, driver, before_error, monkeypatch):
    db.client(INSERT)
    create = f"create or replace procedure move() begin delete from ledger; if 1 then {before_error} do 1; end if"
    assert db.step(f"{create}; insert into missing values (1); end").run().code == 0
    if driver == "mysql":
        outcome = db.step("call move()").run()
        assert (outcome.code, outcome.retryable, "missing" in outcome.message) == (1, False, True)
    else:
        # The path of SQL Server and of other drivers for MySQL.
        monkeypatch.setattr(drivers, "_MODULES", {})
        connection = db.connection | {
            "kind": "mariadb+pymysql",
            "url": db.connection["url"].replace("mariadb", "mariadb+pymysql"),
        }
        connection["options"] = {
            "password": db.connection["options"]["password"].encode().decode("latin-1")
        }
        with (
            pytest.raises(drivers.DataError, match="missing"),
            drivers.connect(Connection(**connection)) as database,
        ):
            database.begin(read_only=False)
            list(database.execute("call move()").rows)
    assert db.rows() == 1


@MARIADB
@pytest.mark.parametrize(
    ("setup", "first"),
    [
        ("", f"{INSERT}; create table extra (n int)"),
        ("", f"{INSERT}; /*!40101 truncate ledger */; {INSERT}; lock tables ledger write"),
        ("alter table ledger engine = MyISAM", INSERT),
        ("alter table ledger engine = MyISAM", "insert ledger values (1)"),
        (f"alter table ledger engine = MyISAM; {INSERT}", "update ignore ledger set n = n + 1"),
        (
            f"alter table ledger engine = MyISAM; {INSERT}; create table extra select 1 as k",
            "update extra, shop.ledger set n = n + k",
        ),
        (
            "alter table ledger engine = Aria; create or replace view front as select * from ledger",
            "insert into shop.front values (1)",
        ),
        (
            "alter table ledger engine = MyISAM; create table extra (n int); create trigger t after insert on extra for each row "
            + INSERT,
            "insert into extra values (1)",
        ),
    ],
)
def test_a_killed_step_is_not_repeated_after_a_change_that_mariadb_keeps(db, setup, first):
    db.client(setup)
    db.slow_insert = "select sleep(600)"
    host = db.blocked(first)
    host.process.kill()
    retry = db.step(first, host.wait()).run()
    assert (retry.code, retry.retryable, db.is_sleeping(), db.rows()) == (1, False, False, 1)


@MARIADB
def test_a_temporary_error_is_retried_only_if_all_was_rolled_back(db):
    timeout = "begin signal sqlstate 'HY000' set mysql_errno = 1205; end"
    db.client(
        f"create table extra (n int);\ndelimiter //\ncreate trigger t before insert on extra for each row {timeout}//\n"
        f"create or replace function f() returns int begin {INSERT}; return 1; end//"
    )
    fail = "insert into extra values (1)"
    outcome = db.step(
        f"create table if not exists ledger (n int); set time_zone = '+01:00'; create temporary table scratch (n int);"
        f"{INSERT}; {fail}"
    ).run()
    assert ("1205" in outcome.message, outcome.retryable, db.rows()) == (True, True, 0)
    assert (
        db.with_retries(f"{INSERT}; create table if not exists ledger (n int); {fail}").code,
        db.rows(),
    ) == (1, 1)
    # Only the database knows what the function writes.
    db.client("delete from ledger; alter table ledger engine = MyISAM")
    db.client(
        "create database if not exists other; create table if not exists other.t (n int);\ndelimiter //\n"
        f"create or replace trigger other.t before insert on other.t for each row {timeout}//"
    )
    outcome = db.with_retries("select f(); insert into other.t values (1)")
    assert ("could not roll back" in outcome.message, db.rows()) == (True, 1)


@MARIADB
@pytest.mark.parametrize("scheme", ["mysql", "mysql+pymysql"])
def test_a_dump_runs_with_each_url(db, scheme):
    db.connection |= {
        "kind": scheme,
        "url": db.connection["url"].replace("mariadb", scheme)
        + "?charset=utf8mb4&connect_timeout=20",
    }
    outcome = db.step(f"/*!40101 {INSERT} */; {INSERT}; select seq from seq_1_to_3").run()
    assert (outcome.outputs, db.rows()) == ({"row_count": 3, "seq": [1, 2, 3]}, 2)
    assert "max_rows" in db.step("select seq from seq_1_to_100000000000").run().message


def test_a_database_without_known_transactions_is_not_retried_after_a_write(postgres, tmp_path):
    postgres.psql("drop table if exists ledger; create table ledger (n int)")
    connection = postgres.connection() | {
        "kind": "postgresql+psycopg",
        "url": postgres.url.replace("postgresql", "postgresql+psycopg"),
    }
    query = f"{INSERT}; do $$ begin raise 'busy' using errcode = '40P01'; end $$"
    assert sql_host(tmp_path, connection, query).run().retryable
    connection["options"]["autocommit"] = True
    assert (
        sql_host(tmp_path, connection, query).run().retryable,
        postgres.psql("select count(*) from ledger"),
    ) == (False, "1")
    assert not capabilities.through_sqlalchemy("trino", ('"', '"'), autocommits=False).transactions


LAZY_DRIVER = """
import sqlite3
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite

class Dialect(SQLiteDialect_pysqlite):
    def do_execute(self, *_):
        raise sqlite3.OperationalError("no server listens")
"""


def test_the_connection_test_sends_a_query(tmp_path, mariadb):
    def check(connection):
        return Host(
            tmp_path,
            "tutti._data.connection_test:check",
            {},
            {"TUTTI_CONNECTION": connection},
            {"PYTHONPATH": str(tmp_path)},
        ).run()

    assert (
        "database shop as etl@127.0.0.1 (MariaDB 10."
        in check(mariadb.connection()).outputs["value"]
    )
    assert (
        "2003"
        in check(mariadb.connection() | {"url": f"mariadb://etl@{free_address()}/shop"}).message
    )
    # Like the drivers of Trino and BigQuery, this one connects only for the first query.
    (tmp_path / "lazy.py").write_text(LAZY_DRIVER)
    (tmp_path / "lazy-1.dist-info").mkdir()
    (tmp_path / "lazy-1.dist-info/METADATA").write_text("Name: lazy\nVersion: 1\n")
    (tmp_path / "lazy-1.dist-info/entry_points.txt").write_text(
        "[sqlalchemy.dialects]\nlazy = lazy:Dialect\n"
    )
    assert (
        "no server listens"
        in check({"name": "lazy", "kind": "lazy", "url": "lazy://", "options": {}}).message
    )
