"""`copy.expect` keeps bad rows out of every kind of target."""

import json

import pytest
from database_clients import DATABASES, client_of
from lake_clients import LAKES, lake_client

GOOD = "id,day,total\n1,2026-01-15,0.10\n2,2026-01-15,0.20\n3,2026-01-16,9.50\n"
TRUNCATED = "id,day,total\n1,2026-01-15,-1\n"
TYPES = {"columns": {"total": "decimal(9,2)"}}
FILES = {
    "csv": {"path": "out.csv"},
    "parquet": {"path": "out.parquet"},
    "xlsx": {"path": "out.xlsx", "sheet": "Sales"},
    "directory": {"path": "out", "partition_by": ["day"]},
}
CHECKS = [
    ({"expect": {"min": 2, "max": 5}}, ": the source has 1 row; expected 2 to 5"),
    ({"check": "select id from new_rows where total < 0", "expect": "no_rows"}, "id=1"),
]


def open_target(kind, request, directory, table):
    if kind in FILES:
        return FILES[kind]
    client = lake_client(kind, directory) if kind in LAKES else client_of(kind, request, directory)
    return client.place(table)


@pytest.mark.parametrize("kind", [*DATABASES, "clickhouse", *LAKES, *FILES])
@pytest.mark.sample(kind=["sqlite", *LAKES, *FILES])
def test_a_failed_check_changes_nothing(copy, request, tmp_path, table, kind):
    target = open_target(kind, request, tmp_path, table)
    source = {name: value for name, value in target.items() if name != "partition_by"}
    copy(copy.file(GOOD), target, mode="replace", **TYPES)
    before = copy.records(source)
    modes = [{"mode": "replace"}, {"mode": "append"}, {"mode": "merge", "key": ["id"]}]
    for number, mode in enumerate(modes[: 2 if kind == "directory" else 3]):
        check, shown = CHECKS[number % 2]
        message = copy.error(copy.file(TRUNCATED), target, **mode, **check, **TYPES)
        assert message.startswith("the check failed") and message.endswith(shown)
    assert copy.records(source) == before
    for check, _ in CHECKS:
        report = copy(copy.file(GOOD), target, mode="replace", **check, **TYPES)
        assert (report["check_passed"], report["checks"][0]["status"]) == (True, "passed")


@pytest.fixture
def sqlite(request, tmp_path):
    return client_of("sqlite", request, tmp_path)


def test_the_report_of_a_failed_check_names_the_table_and_announces_nothing(copy, sqlite):
    copy.error(copy.file(TRUNCATED), sqlite.place("t"), mode="replace", expect={"min": 2})
    data = json.loads((copy.directory / ".output").read_text())["artifacts"]["tutti_data"]
    assert (data["writes"], data["checks"][0]["datasets"][0]["table"]) == ([], "db/t")
    assert not sqlite.run("select name from sqlite_master")


def test_a_check_that_only_warns_commits(copy, sqlite):
    report = copy(
        copy.file(GOOD), sqlite.place("t"), mode="replace", expect={"max": 2}, severity="warn"
    )
    assert (report["check_passed"], report["failed_rows"], report["checks"][0]["status"]) == (
        False,
        1,
        "warned",
    )
    assert len(sqlite.rows("t")) == 3


def test_a_query_has_exact_types_new_names_and_params(copy):
    query = "select sum(amount) = 0.3 and max(shop) = :shop from new_rows where day = :day"
    settings = {
        "rename": {"total": "amount"},
        "add_columns": {"shop": "a"},
        "expect": True,
        **TYPES,
    }
    for day, passes in (("2026-01-15", True), ("2026-01-16", False), ("2026-01-17", False)):
        report = copy(
            copy.file(GOOD),
            FILES["csv"],
            check=query,
            params={"day": day},
            severity="warn",
            **settings,
        )
        assert report["check_passed"] == passes


def test_a_truncated_source_deletes_nothing_from_a_mirror(copy, sqlite):
    settings = {"mode": "merge", "key": ["id"], "cursor": {"column": "id"}, "delete_missing": True}
    for _ in range(2):  # The second load has no new rows.
        copy(copy.file(GOOD), sqlite.place("t"), expect={"min": 3}, **settings)
    assert "has 1 row; expected at least 3" in copy.error(
        copy.file(TRUNCATED), sqlite.place("t"), expect={"min": 3}, **settings
    )
    assert len(sqlite.rows("t")) == 3


def test_a_load_without_new_rows_is_counted_but_not_queried(copy, sqlite):
    settings = {"mode": "append", "cursor": {"column": "id", "start": "9"}}
    places = copy.file(GOOD), sqlite.place("t")
    assert "has 0 new rows; expected at least 1" in copy.error(
        *places, expect={"min": 1}, **settings
    )
    assert copy(*places, check="select min(total) from new_rows", expect={"min": 0}, **settings)[
        "check_passed"
    ]


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"expect": "no_rows"}, "without a query in copy.check"),
        ({"expect": {"min": "few"}}, "copy.expect.min must be a number"),
        ({"expect": {}}, "copy.expect must be no_rows"),
        ({"check": "select 1"}, "copy.check requires copy.expect"),
        ({"severity": "warn"}, "copy.severity requires copy.expect"),
        ({"check": "delete from new_rows", "expect": True}, "must be one query"),
        ({"check": "select :nothing", "expect": True}, "nothing"),
        ({"check": "select count(*) from sales", "expect": {"min": 1}}, "on the table new_rows"),
        (
            {"check": "select max(day) from new_rows", "expect": {"min": 1}},
            "copy.expect needs a column",
        ),
        ({"check": "select count(*) from 'in.csv'", "expect": {"min": 1}}, "disabled"),
    ],
)
def test_an_invalid_check_is_an_error(copy, settings, message):
    assert message in copy.error(copy.file(GOOD), FILES["csv"], **settings)
    assert not (copy.directory / "out.csv").exists()
