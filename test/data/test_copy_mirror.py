"""An incremental load equals its source, or says why not. The databases' own clients read both."""

import csv
import datetime as dt
import io
import random

import pytest
from database_clients import DATABASES, PostgresClient, client_of
from lake_clients import LAKES, lake_client

from tutti._data.copy import census_source, incremental
from tutti._data.copy.incremental import Increment
from tutti._data.errors import DataError

MIRRORS = ["duckdb", *LAKES]
MERGE = {"mode": "merge", "key": ["id"]}
MIRROR = MERGE | {"cursor": {"column": "changed"}, "delete_missing": True}
# For each type of a new column, some values. Both sides print them alike.
VALUES = {
    "text": ["'basic'", "'it''s'", "'é,ü'"],
    "bigint": ["0", "-7", "9007199254740993"],
    "numeric(9, 2)": ["1.50", "-0.01"],
    "date": ["'2026-02-28'", "'1999-12-31'"],
    "timestamp": ["'2026-03-29 02:30:00'"],
    "boolean": ["true", "false"],
}


def open_client(kind, request, directory):
    return lake_client(kind, directory) if kind in LAKES else client_of(kind, request, directory)


@pytest.fixture(params=[*DATABASES, *LAKES, "clickhouse", "sqlalchemy"])
def target(request, tmp_path):
    if request.param != "sqlalchemy":
        return open_client(request.param, request, tmp_path / "target")
    client = client_of("sqlite", request, tmp_path / "target")
    url = f"sqlite+pysqlite:///{client.path}"
    client.connection = {"name": "db", "kind": "sqlite+pysqlite", "url": url, "options": {}}
    return client


@pytest.fixture
def shop(request, tmp_path):
    return client_of("duckdb", request, tmp_path / "shop")


class Application:
    """Changes a table at random. Like a trigger, it stamps each row that it inserts or updates."""

    def __init__(self, source, table, seed):
        self.dice = random.Random(seed)
        self.key = self.dice.choice([["id"], ["shop", "id"]])
        self.columns = {"name": "text"}
        self._source, self._table = source, table
        self._clock = dt.datetime(2026, 1, 10)
        self._last_id = 0
        clock_type = self.dice.choice(["timestamp", "timestamptz"])
        self.start = "2026-01-01 00:00:00" + "+00:00" * (clock_type == "timestamptz")
        source.run(
            f"create table {table} (id bigint primary key, shop text, changed {clock_type}, name text)"
        )
        self.change(self.insert, self.insert)

    def change(self, *actions):
        self._source.run("; ".join(action() for action in actions))

    def insert(self):
        rows = []
        for _ in range(self.dice.randint(1, 4)):
            self._last_id += 1
            values = ", ".join(map(self._value, self.columns.values()))
            rows.append(f"({self._last_id}, '{self.dice.choice('ab')}', {self._stamp()}, {values})")
        return f"insert into {self._table} values {', '.join(rows)}"

    def update(self):
        name, kind = self.dice.choice(list(self.columns.items()))
        return f"update {self._table} set {name} = {self._value(kind)}, changed = {self._stamp()} where {self._some()}"

    def move(self):
        return (
            f"update {self._table} set shop = 'c', changed = {self._stamp()} where {self._some()}"
        )

    def delete(self):
        return f"delete from {self._table} where {self._some()}"

    def restore(self):
        """Inserts a row from an old backup, which keeps its timestamp."""
        self._last_id += 1
        values = ", ".join(map(self._value, self.columns.values()))
        return f"insert into {self._table} values ({self._last_id}, 'a', '2026-01-01 00:00+00', {values})"

    def add_column(self):
        name, kind = f"c{len(self.columns)}", self.dice.choice(list(VALUES))
        self.columns[name] = kind
        return f"alter table {self._table} add {name} {kind} default {self._value(kind)}"

    def _some(self):
        return f"id % 4 = {self.dice.randrange(4)}"

    def _value(self, kind):
        return self.dice.choice([*VALUES[kind], "null"])

    def _stamp(self):
        """The clock often stands still, so that rows share the cursor's value. Some are mistyped."""
        self._clock += dt.timedelta(hours=self.dice.choice([0, 0, 1, 30]))
        moment = self._clock + dt.timedelta(days=36_500 * (self.dice.random() < 0.15))
        return f"'{moment}+00'"


def stored_rows(target, query):
    return sorted([cell or "" for cell in row] for row in target.fetch(query))


def check_mirrors(copy, request, directory, seed, load_count):
    """Each kind of change occurs alone before one load, and so does no change at all. Only after
    a restore may a mirror differ. It then warns, and the warning's remedy repairs it.
    """
    source, table = PostgresClient(request.getfixturevalue("postgres")), f"orders_{seed}"
    targets = [open_client(kind, request, directory / kind) for kind in MIRRORS]
    application = Application(source, table, seed)
    dice = application.dice
    cursor = {"column": "changed"} | [{"start": application.start}, {"lookback": "2d"}, {}][
        seed % 3
    ]
    kinds = ("insert", "update", "move", "delete", "restore", "add_column")
    actions = [getattr(application, name) for name in kinds]
    rounds = [[], *([action] for action in actions)]
    rounds += [dice.choices(actions, k=3) for _ in range(load_count - len(rounds) - 1)]
    for number, changes in enumerate([[], *dice.sample(rounds, len(rounds))]):
        if changes:
            application.change(*changes)
        names = ["id", "shop", "changed", *application.columns]
        query = f"select {', '.join(f'{name}::text' for name in names)} from {table}"
        printed = source.run(f"set timezone = 'UTC'; copy ({query}) to stdout (format csv)")
        expected = sorted(csv.reader(io.StringIO(printed)))
        for target in targets:
            settings = MIRROR | {"key": application.key, "cursor": cursor, "allow_empty": True}
            report = copy(source.place(table), target.place(table), **settings)
            if application.restore in changes and (
                count := len(expected) - len(stored_rows(target, query))
            ):
                (warning,) = report["tutti_warnings"]
                assert warning.startswith("[rows_skipped]") and f" lacks {count} row" in warning
                settings["cursor"] = cursor | {"reset": True}
                report = copy(source.place(table), target.place(table), **settings)
            assert stored_rows(target, query) == expected, (
                f"seed {seed}, load {number}, {target.kind}"
            )
            assert "tutti_warnings" not in report
            # A mirror must not pass by copying everything.
            assert number == 0 or changes or "lookback" in cursor or report["row_count"] == 0


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.sample(seed=[1])
def test_a_mirror_equals_its_source_after_each_load(copy, request, tmp_path, seed):
    check_mirrors(copy, request, tmp_path, seed, load_count=9)


def create(source, table):
    source.run(
        f"create table {table} (id integer, changed date);"
        f"insert into {table} values (1, '2026-01-01'), (2, '2026-01-02'), (3, '2026-01-03')"
    )
    return source.place(table)


def test_a_lookback_ends_at_the_start_of_a_cursor_with_a_time_zone(copy, request, tmp_path):
    target = client_of("sqlite", request, tmp_path)
    cursor = {"column": "changed", "start": "2026-01-02 00:00:00+00:00", "lookback": "2d"}
    lines = ["id,changed"]
    for days, ids in (([3], "3"), ([1, 2, 9], "239"), ([6, 8], "2389")):
        lines += [f"{day},2026-01-0{day}T10:00:00Z" for day in days]
        copy(copy.file("\n".join(lines)), target.place("t"), cursor=cursor, **MERGE)
        assert target.rows("t", "id") == list(ids)


# -- deleted rows ----


@pytest.mark.sample(target=["postgresql", "sqlite", "delta", "sqlalchemy"])
def test_a_merge_deletes_the_rows_that_a_file_lacks(copy, target, table):
    def load(content, **settings):
        return copy(
            copy.file(content), target.place(table), delete_missing=True, **MERGE, **settings
        )

    assert load("id,name,note\n1,a,x\n2,b,y\n3,c,z\n")["deleted_row_count"] == 0
    with pytest.raises(DataError, match='row 3, column "id"'):
        load("id,name\n2,B\n,d\n")
    assert len(target.rows(table)) == 3
    assert load("id,name\n2,B\n4,d\n")["deleted_row_count"] == 2
    assert target.rows(table) == ["2|B|y", "4|d|"]
    assert load("id,name\n", allow_empty=True)["deleted_row_count"] == 2
    assert target.rows(table) == []


@pytest.mark.parametrize("kind", [*DATABASES, *LAKES, "clickhouse"])
@pytest.mark.sample(kind=[*DATABASES, *LAKES])
def test_deleted_rows_are_reported_or_deleted(copy, request, tmp_path, table, kind):
    source, target = (
        open_client(kind, request, tmp_path),
        client_of("sqlite", request, tmp_path / "t"),
    )
    source.run(
        f"create table {table} (id integer primary key, changed date);"
        f"insert into {table} values (0, '2025-01-01'), (1, '2026-01-01'), (2, '2026-01-02'), (3, '2026-01-03')"
    )
    cursor = {"column": "changed"} | ({} if kind == "clickhouse" else {"start": "2026-01-01"})

    def load(**settings):
        source.release()
        return copy(source.place(table), target.place("t"), cursor=cursor, **MERGE, **settings)

    count = load()["row_count"]
    assert "tutti_warnings" not in load()
    source.run(f"delete from {table} where id = 2")
    (warning,) = load()["tutti_warnings"]
    assert (
        warning.startswith(f"[rows_kept] the table t has {count} rows")
        and "delete_missing" in warning
    )
    assert "tutti_warnings" not in load(delete_missing=False)
    assert load(delete_missing=True)["deleted_row_count"] == 1
    assert target.rows("t", "id")[-2:] == ["1", "3"]
    assert "tutti_warnings" not in load()


def test_a_failed_count_does_not_fail_the_load(copy, shop, request, tmp_path, monkeypatch):
    def time_out(*arguments):
        raise DataError("canceling statement due to statement timeout")

    places = create(shop, "orders"), client_of("sqlite", request, tmp_path).place("t")
    monkeypatch.setattr("tutti._data.copy.databases.source.count", time_out)
    for _ in range(2):
        report = copy(*places, cursor={"column": "changed"}, **MERGE)
    assert "could not be counted" in report["tutti_warnings"][0]


@pytest.mark.sample(target=["sqlite", "delta"])
def test_each_target_reports_the_rows_that_it_keeps(copy, shop, target, table):
    create(shop, "orders")
    source = {"connection": shop.connection, "query": "select id as order_id, changed from orders"}
    settings = MERGE | {"cursor": {"column": "changed"}, "rename": {"order_id": "id"}}
    copy(source, target.place(table), **settings)
    shop.run("delete from orders where id = 1; insert into orders values (4, '2026-01-04')")
    assert "has 4 rows" in copy(source, target.place(table), **settings)["tutti_warnings"][0]
    copy(source, target.place(table), delete_missing=True, **settings)
    assert target.rows(table, "id") == ["2", "3", "4"]


@pytest.mark.sample(target=["sqlite", "iceberg", "sqlalchemy"])
def test_an_empty_source_deletes_nothing_unless_that_is_allowed(copy, shop, target, table):
    source = create(shop, "orders")
    copy(source, target.place(table), **MIRROR)
    shop.run("delete from orders")
    assert "allow_empty" in copy.error(source, target.place(table), **MIRROR)
    assert len(target.rows(table)) == 3
    shop.run("alter table orders add tier text")
    copy(source, target.place(table), allow_empty=True, **MIRROR)
    assert target.rows(table, "tier") == []


def orders_file(copy, ids, day):
    return copy.file("id,changed\n" + "".join(f"{number},2026-01-0{day}\n" for number in ids))


def test_a_file_of_changes_does_not_delete_most_rows(copy, target, table):
    place = target.place(table)
    copy(orders_file(copy, range(4), day=1), place, **MIRROR)
    before = target.rows(table)
    # It has more rows than the table, so only its keys show that it is incomplete.
    changes = orders_file(copy, range(3, 9), day=2)
    message = copy.error(changes, place, **MIRROR)
    assert "delete 3 of the 4 rows" in message and "remove copy.delete_missing" in message
    assert target.rows(table) == before
    report = copy(changes, place, allow_empty=True, **MIRROR)
    assert (report["deleted_row_count"], target.rows(table, "id")) == (3, list("345678"))


@pytest.mark.sample(target=["sqlite", "delta"])
def test_only_a_file_with_unchanged_rows_deletes_rows(copy, target, table):
    place = target.place(table)
    copy(orders_file(copy, range(10), day=1), place, **MIRROR)
    assert copy(orders_file(copy, range(7), day=1), place, **MIRROR)["deleted_row_count"] == 3
    assert "newer than the cursor" in copy.error(
        orders_file(copy, range(4), day=2), place, **MIRROR
    )
    assert len(target.rows(table)) == 7


@pytest.mark.parametrize("settings", [MIRROR, MERGE | {"delete_missing": True}])
@pytest.mark.parametrize(
    ("count", "deleted_count", "is_rejected"),
    [(8, 4, False), (8, 5, True), (3, 2, False), (3, 3, True)],
)
def test_a_load_may_delete_half_of_a_table_or_two_rows(
    copy, request, tmp_path, settings, count, deleted_count, is_rejected
):
    source, target = (client_of("sqlite", request, tmp_path / name) for name in "st")
    values = ", ".join(f"({number}, 1)" for number in range(count))
    source.run(f"create table t (id integer, changed integer); insert into t values {values}")
    places = source.place("t"), target.place("t")
    copy(*places, **settings)
    source.run(f"delete from t where id < {deleted_count}; insert into t values (9, 2)")
    if is_rejected:
        assert f"delete {deleted_count} of the {count} rows" in copy.error(*places, **settings)
        assert target.rows("t", "id") == list(map(str, range(count)))
    else:
        copy(*places, **settings)
        assert target.rows("t") == source.rows("t")


def test_a_table_without_transactions_is_unchanged_by_a_rejected_deletion(
    copy, request, tmp_path, table
):
    target = client_of("mariadb", request, tmp_path)
    target.run(f"create table {table} (id integer, changed date) engine = MyISAM")
    place, settings = target.place(table), MERGE | {"delete_missing": True}
    copy(orders_file(copy, range(4), day=1), place, **settings)
    before = target.rows(table)
    assert "3 of the 4 rows" in copy.error(orders_file(copy, [3, 4], day=2), place, **settings)
    assert target.rows(table) == before
    copy(orders_file(copy, [2, 3, 4], day=2), place, **settings)
    assert target.rows(table, "id") == ["2", "3", "4"]


@pytest.mark.parametrize("kind", MIRRORS)
def test_a_slow_load_does_not_delete_the_rows_of_a_faster_one(
    copy, shop, request, tmp_path, monkeypatch, kind
):
    source, target = create(shop, "orders"), open_client(kind, request, tmp_path / "t")
    copy(source, target.place("t"), **MIRROR)
    select = Increment.select

    def overtaken(*arguments):
        monkeypatch.setattr(Increment, "select", select)
        shop.run("insert into orders values (4, '2026-01-04')")
        copy(source, target.place("t"), **MIRROR)
        shop.run("delete from orders where id = 4")  # The slow load must not see it.
        return select(*arguments)

    monkeypatch.setattr(Increment, "select", overtaken)
    assert "another load has moved" in copy.error(source, target.place("t"), **MIRROR)
    assert len(target.rows("t")) == 4


def test_a_key_is_missing_only_as_the_target_compares_keys(copy, request, tmp_path):
    target = client_of("sqlite", request, tmp_path)
    target.run(
        "create table t (id text collate nocase, at timestamp, mail text unique, note text);"
        "insert into t values ('A', '2026-01-01T10:00:00', 'a', 'kept'), ('B', '2026-01-01T10:00:00', 'b', 'x')"
    )
    content = "id,at,mail\na,2026-01-01 10:00:00,a\nc,2026-01-01 10:00:00,b\n"
    copy(copy.file(content), target.place("t"), mode="merge", key=["id", "at"], delete_missing=True)
    assert target.rows("t", "id, mail, note") == ["A|a|kept", "c|b|"]


def test_the_rows_of_other_sources_are_not_deleted(copy, shop, request, tmp_path):
    target = client_of("sqlite", request, tmp_path).place("t")
    copy(create(shop, "north"), target, cursor={"column": "changed"}, **MERGE)
    assert 'also has the cursor "db:north"' in copy.error(create(shop, "south"), target, **MIRROR)
    settings = MIRROR | {"key": ["region", "id"], "add_columns": {"region": "south"}}
    assert "copy.where" in copy.error(shop.place("south"), target | {"table": "u"}, **settings)
    for place, settings in (
        ({"path": "out.csv"}, {"mode": "merge", "key": ["id"]}),
        (target, {"mode": "append"}),
    ):
        assert "requires a table" in copy.error(
            shop.place("south"), place, delete_missing=True, **settings
        )


# -- skipped rows ----

RESTORE = "insert into {} values (7, '2026-01-01')"


@pytest.mark.sample(target=["sqlite", "delta"])
def test_each_target_reports_a_restored_row_that_it_lacks(copy, shop, target, table):
    places = create(shop, "orders"), target.place(table)
    copy(*places, **MIRROR)
    shop.run(RESTORE.format("orders") + "; delete from orders where id = 2")
    (warning,) = copy(*places, **MIRROR)["tutti_warnings"]
    assert warning.startswith("[rows_skipped]") and f"{table} lacks 1 row of its source" in warning
    assert "copy.cursor.reset" in warning


@pytest.mark.parametrize("kind", [*DATABASES, *LAKES])
@pytest.mark.parametrize(
    "delete_missing", [{}, {"delete_missing": True}], ids=["counted", "mirror"]
)
@pytest.mark.sample(kind=["postgresql", "sqlite", "delta"])
def test_neither_the_start_nor_a_concurrent_insert_counts_as_a_skipped_row(
    copy, request, tmp_path, table, monkeypatch, kind, delete_missing
):
    source = open_client(kind, request, tmp_path)
    places = create(source, table), client_of("sqlite", request, tmp_path / "t").place("t")
    source.run(f"insert into {table} values (0, '2025-01-01')")
    cursor = {"column": "changed", "start": "2026-01-01"}

    def warnings(**settings):
        source.release()
        report = copy(*places, cursor=cursor, **MERGE, **delete_missing | settings)
        return report.get("tutti_warnings", [])

    def insert_before_census(*arguments, take=census_source.take):
        source.run(f"insert into {table} values (4, '2026-01-03'), (5, '2026-01-04')")
        source.release()
        return take(*arguments)

    assert warnings() == []
    with monkeypatch.context() as patch:
        patch.setattr(census_source, "take", insert_before_census)
        assert warnings() == []
    source.run(RESTORE.format(table))
    (warning,) = warnings()
    assert warning.startswith(
        "[rows_skipped] the table t lacks 1 row of its source"
        if delete_missing
        else "[rows_missing] the table t has only 5 rows, but its source has 6"
    )
    assert warnings(delete_missing=False) == []


def test_several_rows_of_a_key_do_not_count_as_skipped(copy, shop, request, tmp_path):
    places = create(shop, "orders"), client_of("sqlite", request, tmp_path).place("t")
    shop.run("insert into orders values (1, '2026-01-02'), (1, '2026-01-03')")
    settings = MERGE | {"cursor": {"column": "changed"}, "newest": "changed"}
    for delete_missing in ({"delete_missing": True}, {"delete_missing": True}, {}):
        assert "tutti_warnings" not in copy(*places, **settings, **delete_missing)
    shop.run(RESTORE.format("orders"))
    assert "lacks 1 row" in copy(*places, delete_missing=True, **settings)["tutti_warnings"][0]


@pytest.mark.parametrize(
    "names",
    [
        {"cursor": {"column": "changed"}, "columns": {"changed": "skip"}},
        {"cursor": {"column": "at"}, "rename": {"changed": "at"}},
        {"cursor": {"column": "changed"}, "key": ["changed", "n"], "rename": {"id": "n"}},
    ],
)
def test_a_mirror_finds_its_cursor_column_among_all_rows(copy, shop, request, tmp_path, names):
    places = create(shop, "orders"), client_of("sqlite", request, tmp_path).place("t")
    copy(*places, **MIRROR | names)
    shop.run(RESTORE.format("orders"))
    assert "lacks 1 row" in copy(*places, **MIRROR | names)["tutti_warnings"][0]


# -- dropped columns ----


@pytest.mark.sample(target=["sqlite", "delta"])
def test_each_load_reports_a_column_that_the_source_has_dropped(copy, shop, target, table):
    places = create(shop, "orders"), target.place(table)
    shop.run("alter table orders add note text default 'old'")
    copy(*places, **MIRROR)
    shop.run("alter table orders drop note; insert into orders values (4, '2026-01-04')")
    for _ in range(2):  # The second load has no new rows.
        (warning,) = copy(*places, **MIRROR)["tutti_warnings"]
        assert warning.startswith('[column_kept] the source lacks the column "note" of the target')
    assert "tutti_warnings" not in copy(*places, **MIRROR | {"delete_missing": False})


def test_the_own_columns_of_a_mirror_are_not_reported(copy, request, tmp_path):
    target = client_of("sqlite", request, tmp_path)
    target.run(
        "create table t (id integer, full_name text, shop text, loaded text default current_timestamp,"
        " twice integer as (id * 2), remark text)"
    )
    source = copy.file("ID,Full name,note\n1,a,x\n")
    settings = MERGE | {"delete_missing": True, "add_columns": {"shop": "a"}}
    settings["columns"] = {"note": "skip"}
    (warning,) = copy(source, target.place("t"), **settings)["tutti_warnings"]
    assert 'the column "remark" of' in warning
    assert "tutti_warnings" not in copy(
        source, target.place("t"), rename={"note": "remark"}, **settings
    )


# -- new columns ----


@pytest.mark.sample(target=["sqlite", "delta"])
def test_a_merge_copies_again_only_the_rows_with_a_value_in_a_new_column(copy, shop, target, table):
    source = create(shop, "orders")
    settings = MERGE | {"cursor": {"column": "changed", "start": "2026-01-02"}}
    copy(source, target.place(table), **settings)
    shop.run(
        "alter table orders add tier text default 'basic'; update orders set tier = null where id = 3"
    )
    assert [copy(source, target.place(table), **settings)["row_count"] for _ in range(2)] == [1, 0]
    assert target.rows(table, "id, tier") == ["2|basic", "3|"]


def test_an_ignored_column_is_filled_once_the_target_has_it(copy, shop, request, tmp_path):
    source, target = create(shop, "orders"), client_of("sqlite", request, tmp_path)
    settings = MIRROR | {"new_columns": "ignore"}
    copy(source, target.place("t"), **settings)
    shop.run(
        "alter table orders add tier text default 'basic'; insert into orders values (4, '2026-01-04', 'gold')"
    )
    assert copy(source, target.place("t"), **settings)["row_count"] == 1
    target.run("alter table t add tier text")
    copy(source, target.place("t"), **settings)
    assert target.rows("t", "tier") == ["basic"] * 3 + ["gold"]


@pytest.mark.parametrize("default", ["'basic'", "null"])
def test_an_append_warns_of_earlier_rows_with_a_value_in_a_new_column(
    copy, shop, request, tmp_path, default
):
    source, target = create(shop, "orders"), client_of("sqlite", request, tmp_path)
    settings = {"mode": "append", "cursor": {"column": "changed"}}
    copy(source, target.place("t"), **settings)
    shop.run(f"alter table orders add tier text default {default}")
    warnings = copy(source, target.place("t"), **settings).get("tutti_warnings", [])
    assert [text[:29] for text in warnings] == ["[rows_skipped] 3 earlier rows"] * (
        default != "null"
    )
    shop.run("insert into orders values (4, '2026-01-03', 'gold')")
    assert "tutti_warnings" not in copy(source, target.place("t"), **settings)
    assert target.rows("t", "id, tier") == ["1|", "2|", "3|", "4|gold"]


def test_an_old_file_with_another_column_does_not_overwrite_newer_rows(copy, request, tmp_path):
    target = client_of("sqlite", request, tmp_path)
    settings = MERGE | {"cursor": {"column": "changed"}}
    copy(copy.file("id,changed\n1,2026-01-05\n"), target.place("t"), **settings)
    report = copy(copy.file("id,changed,tier\n1,2026-01-01,x\n"), target.place("t"), **settings)
    assert "cursor.reset" in report["tutti_warnings"][0]
    assert target.rows("t") == ["1|2026-01-05"]


# -- values in the future ----


@pytest.mark.parametrize("is_cumulative", [True, False])
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.sample(seed=[0])
def test_an_append_copies_each_row_once_while_the_clock_passes_future_rows(
    copy, request, tmp_path, monkeypatch, seed, is_cumulative
):
    dice, target = random.Random(seed), client_of("sqlite", request, tmp_path)
    lines = []
    for day in range(1, 11):
        now = dt.datetime(2026, 1, day, tzinfo=dt.UTC)
        monkeypatch.setattr(incremental, "_now", lambda now=now: now)
        new = [
            f"{len(lines) + number}|{now.date() + dt.timedelta(days=dice.choice([0, 1, 3, 9000]))}"
            for number in range(dice.randrange(day == 1, 4))
        ]
        lines += new
        for _ in range(2):
            source = copy.file("\n".join(["id|changed", *(lines if is_cumulative else new)]))
            copy(source, target.place("t"), mode="append", cursor={"column": "changed"})
            assert target.rows("t") == sorted(lines)


def test_an_append_with_too_many_future_rows_warns_and_repeats_none(
    copy, request, tmp_path, monkeypatch
):
    monkeypatch.setattr(incremental, "_DIGESTS_MAX", 4)
    target = client_of("sqlite", request, tmp_path)
    source = copy.file("id,changed\n1,2026-01-01\n2,2162-01-01\n3,2162-01-02\n4,2162-01-02\n")
    for _ in range(2):
        report = copy(source, target.place("t"), mode="append", cursor={"column": "changed"})
    assert "in the future" in report["tutti_warnings"][0]
    assert target.rows("t", "id") == ["1", "2", "3", "4"]


def test_a_future_row_that_newest_would_never_update_gets_a_warning(copy, request, tmp_path):
    target = client_of("sqlite", request, tmp_path).place("t")
    for year, warnings in ((2026, 0), (2162, 1)):
        source = copy.file(f"id,changed\n1,{year}-01-01\n")
        report = copy(source, target, newest="changed", **MIRROR)
        assert len(report.get("tutti_warnings", [])) == warnings


@pytest.mark.parametrize(("zone", "expected"), [("UTC", "09:00:00"), ("Asia/Tokyo", "15:00:00")])
def test_the_time_zone_of_the_source_decides_what_is_future(
    copy, request, tmp_path, monkeypatch, zone, expected
):
    monkeypatch.setattr(incremental, "_now", lambda: dt.datetime(2026, 1, 1, 10, tzinfo=dt.UTC))
    source = copy.file("id,changed\n1,2026-01-01 09:00\n2,2026-01-01 15:00\n", timezone=zone)
    target = client_of("sqlite", request, tmp_path).place("t")
    assert copy(source, target, **MIRROR)["cursor"] == f"2026-01-01 {expected}"


@pytest.mark.parametrize("mode", ["merge", "append"])
def test_a_stored_cursor_in_the_future(copy, shop, request, tmp_path, mode):
    source, target = create(shop, "orders"), client_of("sqlite", request, tmp_path)
    settings = {"cursor": {"column": "changed"}} | (MERGE if mode == "merge" else {"mode": mode})
    copy(source, target.place("t"), **settings)
    target.run("update tutti_cursors set cursor_value = '2162-01-01'")
    shop.run("insert into orders values (4, '2026-01-04')")
    report = copy(source, target.place("t"), **settings)
    if mode == "merge":
        assert (report["cursor"], target.rows("t")) == ("2026-01-04", shop.rows("orders"))
    else:
        assert "2162-01-01, in the future" in report["tutti_warnings"][0]
