"""The partitions that a Copy step reports. The reference is the table before and after the load, as the database's own client reads it."""

import datetime as dt
import random
import zoneinfo

import pytest
from database_clients import DATABASES, client_of
from lake_clients import LAKES, lake_client

from tutti._data import written_partitions
from tutti._data.copy.databases import target as database_target
from tutti._data.copy.databases.generic import GenericTable

TARGETS = [*DATABASES, *LAKES, "clickhouse", "generic"]
DAYS = [f"2026-03-{day}" for day in range(27, 32)]
BY_DAY = {"partitions": {"day": "sold_on"}}
MODES = {
    "reload": {"mode": "replace"},
    "range": {"mode": "replace", "where": "sold_on >= :first", "params": {"first": DAYS[2]}},
    "merge": {"mode": "merge", "key": ["id"]},
    "mirror": {"mode": "merge", "key": ["id"], "delete_missing": True},
    "append": {"mode": "append"},
}


def target_client(kind, request, directory):
    if kind in LAKES:
        return lake_client(kind, directory)
    if kind != "generic":
        return client_of(kind, request, directory)
    client = client_of("sqlite", request, directory)
    url = f"sqlite+pysqlite:///{client.path}"
    client.connection |= {"kind": "sqlite+pysqlite", "url": url, "options": {}}
    return client


@pytest.fixture
def sqlite(request, tmp_path):
    return client_of("sqlite", request, tmp_path)


def sales(copy, rows):
    return copy.file("id,sold_on,amount\n" + "".join(f"{i},{day},{n}\n" for i, day, n in rows))


def stated(report):
    [write] = report["writes"]
    return write["partitions"], write.get("unchanged_partitions", [])


def changed_days(report):
    return {partition["day"] for partition in stated(report)[0]}


def generated_load(generator, mode, stored):
    """Mostly repeats the stored rows. Some are corrected, move to another day, are absent, or are new."""
    first_id = max((row[0] for row in stored), default=0) + 1
    rows = [] if mode == "append" else [row for row in stored if generator.random() < 0.9]
    for index, (key, day, amount) in enumerate(rows):
        if generator.random() < 0.15:
            rows[index] = generator.choice(
                [(key, generator.choice(DAYS), amount), (key, day, amount + 1)]
            )
    rows += [(first_id + n, generator.choice(DAYS), 1) for n in range(generator.randrange(3))]
    if mode == "merge":
        return generator.sample(rows, (len(rows) + 1) // 2)
    if mode == "range":
        earlier_ids = {key for key, day, _ in stored if day < DAYS[2]}
        return [row for row in rows if row[1] >= DAYS[2] and row[0] not in earlier_ids]
    return rows


def check_loads(copy, client, table, seed, rounds):
    def read():
        lines = (line.split("|") for line in client.rows(table, "id, sold_on, amount"))
        return sorted((int(key), day, int(amount)) for key, day, amount in lines)

    generator, place = random.Random(seed), client.place(table)
    copy(sales(copy, [(n, DAYS[n % 5], 1) for n in range(8)]), place, mode="replace")
    # ClickHouse has no transactions.
    choices = (False,) if client.kind == "clickhouse" else (False, True)
    loads = [(mode, only_changed) for mode in MODES for only_changed in choices] * rounds
    for mode, only_changed in generator.sample(loads, len(loads)):
        before = read()
        rows = generated_load(generator, mode, before)
        settings = MODES[mode] | BY_DAY | {"only_changed": only_changed, "allow_empty": True}
        report = copy(sales(copy, rows), place, **settings)
        differing = {day for _, day, _ in set(before) ^ set(read())}
        written = set() if only_changed else {day for _, day, _ in rows}
        if client.kind == "clickhouse":  # It cannot tell which of the affected rows stay.
            assert changed_days(report) >= differing | written, (seed, mode)
        else:
            assert changed_days(report) == differing | written, (seed, mode, only_changed)


@pytest.mark.parametrize("kind", TARGETS)
@pytest.mark.sample(kind=["postgresql", "sqlite", "delta", "generic"])
def test_a_load_reports_the_days_that_it_writes_or_changes(copy, request, tmp_path, table, kind):
    check_loads(copy, target_client(kind, request, tmp_path), table, seed=1, rounds=1)


def test_the_generic_target_of_these_tests_has_no_staging_table(
    copy, request, tmp_path, monkeypatch
):
    tables, open_target = [], database_target.open_target
    monkeypatch.setattr(
        database_target, "open_target", lambda *args: tables.append(open_target(*args)) or tables[0]
    )
    place = target_client("generic", request, tmp_path).place("t")
    copy(sales(copy, [(1, DAYS[0], 1)]), place, mode="append")
    assert isinstance(tables[0], GenericTable)


@pytest.mark.parametrize("kind", [*DATABASES, *LAKES])
def test_an_instant_belongs_to_its_local_day(copy, request, tmp_path, table, kind):
    place = target_client(kind, request, tmp_path).place(table)
    generator = random.Random(2)
    start = dt.datetime(2026, 3, 27, tzinfo=dt.UTC)
    earlier = set()
    for name in ("Europe/Berlin", "Asia/Kathmandu", "America/Los_Angeles"):
        zone = zoneinfo.ZoneInfo(name)
        midnight = dt.datetime(2026, 3, generator.randrange(1, 31), tzinfo=zone)
        other = start + dt.timedelta(seconds=generator.randrange(10**6))
        instants = {midnight, midnight - dt.timedelta(seconds=1), other}
        content = "sold_at\n" + "".join(f"{one.astimezone(dt.UTC)}\n" for one in instants)
        report = copy(
            copy.file(content),
            place,
            mode="replace",
            partitions={"day": "sold_at"},
            partition_timezone=name,
        )
        assert changed_days(report) == {
            str(one.astimezone(zone).date()) for one in instants | earlier
        }
        earlier = instants


@pytest.mark.parametrize("kind", ["duckdb", *LAKES])
def test_an_incremental_load_reports_the_days_of_deleted_rows(copy, request, tmp_path, kind):
    place = target_client(kind, request, tmp_path).place("t")
    settings = MODES["mirror"] | BY_DAY | {"cursor": {"column": "amount"}}
    rows = [(n, DAYS[n], n) for n in range(4)]
    copy(sales(copy, rows), place, **settings)
    assert changed_days(copy(sales(copy, rows[1:]), place, **settings)) - {DAYS[3]} == {DAYS[0]}


def test_a_target_without_transactions_cannot_compare(copy, clickhouse):
    source, place = sales(copy, [(1, DAYS[0], 1)]), clickhouse.place("compared")
    assert "needs transactions" in copy.error(source, place, mode="replace", only_changed=True)
    assert clickhouse.run("select count(*) from system.tables where name = 'compared'") == "0"


def test_the_name_of_a_parameter_is_its_unit(copy, sqlite):
    names = ("hour", "day", "week", "sales_month", "quarter", "year")
    report = copy(
        copy.file("at,region,shop\n2027-01-02 07:30:00,eu,12\n"),
        sqlite.place("t"),
        mode="append",
        partitions=dict.fromkeys(names, "at") | {"region": "REGION", "shop": "shop"},
    )
    [partition], _ = stated(report)
    assert list(partition.values()) == ["2027-01-02T07", "2027-01-02", "2026-W53", "2027-01", "2027-Q1", "2027", "eu", 12]  # fmt: skip


def test_a_null_value_leaves_its_parameter_out(copy, sqlite):
    source = copy.file("sold_on,region\n,eu\n2026-03-27,\n")
    settings = {"mode": "append", "partitions": {"day": "sold_on", "region": "region"}}
    assert stated(copy(source, sqlite.place("t"), **settings))[0] == [
        {"region": "eu"},
        {"day": "2026-03-27"},
    ]


@pytest.mark.parametrize("kind", ["duckdb", "iceberg"])
def test_a_table_without_partitions_changes_as_a_whole(copy, request, tmp_path, kind):
    place = target_client(kind, request, tmp_path).place("shops")
    for content, expected in (
        ("id,name\n1,North\n2,South\n", ([{}], [])),
        ("id,name\n2,South\n1,North\n", ([], [{}])),
        ("id,name\n2,South\n1,North\n1,North\n1,North\n", ([{}], [])),
        ("id,name,city\n2,South,Rome\n1,North,\n1,North,\n1,North,\n", ([{}], [])),
    ):
        report = copy(copy.file(content), place, mode="replace", only_changed=True)
        assert stated(report) == expected
    assert stated(copy(copy.file(content), place, mode="replace", partitions={})) == ([{}], [])


def test_an_empty_file_counts_as_the_day_that_it_is_for(copy, sqlite):
    settings = {"mode": "replace", "where": "sold_on = :sold_on", "allow_empty": True} | BY_DAY
    for content in ("", "id\n"):
        report = copy(
            copy.file(content), sqlite.place("t"), add_columns={"sold_on": DAYS[0]}, **settings
        )
        assert stated(report) == ([], [{"day": DAYS[0]}])


def test_files_of_one_day_replace_only_their_own_rows(copy, sqlite):
    settings = {
        "mode": "replace",
        "add_columns": {"sold_on": DAYS[0], "source_file": "file_name()"},
        "where": "sold_on = :sold_on AND source_file = :source_file",
    }
    for name, key in (("north.csv", 1), ("south.csv", 2), ("north.csv", 3)):
        report = copy(copy.file(f"id\n{key}\n", name), sqlite.place("t"), **settings, **BY_DAY)
        assert changed_days(report) == {DAYS[0]}
    assert sqlite.rows("t", "id, source_file") == ["2|south.csv", "3|north.csv"]


@pytest.mark.parametrize("kind", ["sqlite", "iceberg"])
def test_a_retry_reports_the_partitions_of_the_earlier_commit(copy, request, tmp_path, kind):
    place = target_client(kind, request, tmp_path).place("t")
    settings = {"mode": "replace", "only_changed": True} | BY_DAY
    copy(sales(copy, [(1, DAYS[0], 1), (2, DAYS[1], 1)]), place, **settings)
    first = copy(sales(copy, [(1, DAYS[0], 1), (2, DAYS[1], 2)]), place, **settings)
    again = copy({"path": "gone.csv"}, place, earlier=copy.external_ids[-1], **settings)
    assert stated(first) == stated(again) == ([{"day": DAYS[1]}], [{"day": DAYS[0]}])


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"partitions": {"day": "sold"}}, 'names "sold", which is not among the copied columns'),
        ({"partitions": {"day": "at"}}, "Set copy.partition_timezone"),
        ({"partitions": {"a day": "id"}}, 'has the parameter "a day"'),
        ({"partitions": {"id": "id"}}, "more than 2 partitions"),
        ({"partitions": {"id": "id"}, "partition_timezone": "UTC"}, "does not apply"),
        ({"partitions": {"day": "at"}, "partition_timezone": "Mars"}, '"Mars" is unknown'),
        ({"partition_timezone": "UTC"}, "requires copy.partitions"),
        ({"only_changed": True, "where": "id > 0"}, "requires copy.partitions"),
    ],
)
def test_invalid_partitions_change_nothing(copy, sqlite, monkeypatch, settings, message):
    monkeypatch.setattr(written_partitions, "COUNT_MAX", 2)
    copy(copy.file("id,at\n7,2026-03-27T10:00:00Z\n"), sqlite.place("t"), mode="replace")
    source = copy.file("id,at\n1,2026-03-28T10:00:00Z\n2,2026-03-28T11:00:00Z\n")
    assert message in copy.error(source, sqlite.place("t"), mode="replace", **settings)
    assert sqlite.rows("t", "id") == ["7"]


@pytest.mark.parametrize(
    ("content", "settings", "dates"),
    [
        ("day\n2026-03-27\n2026-09-01\n", {}, [20260327, 20260901]),
        ("ds\n20260327\n", {}, [20260327, 20260327]),
        ("sold_on,born\n2026-03-27,1990-01-01\n2026-03-28,2001-01-01\n", {}, [20260327, 20260328]),
        ("born\n1990-01-01\n2001-01-01\n", {}, [None, None]),
        ("day\n1\n31\n", {}, [None, None]),
        ("day\n2026-03-27\n", {"partitions": {}}, [None, None]),
    ],
)
def test_a_load_without_partitions_reports_its_dates(copy, sqlite, content, settings, dates):
    report = copy(copy.file(content), sqlite.place("t"), mode="replace", **settings)
    assert [report.get("first_row_date"), report.get("last_row_date")] == dates
    assert ("partitions" in report["writes"][0]) == bool(settings)
