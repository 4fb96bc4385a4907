"""Copy steps through the real clients of warehouses. nightly_conformance.py has the longer suites."""

from __future__ import annotations

import ctypes
from typing import Any
from unittest import mock

import pytest
from copy_harness import Copier
from sqlalchemy.dialects import mssql
from test_copy_conformance import MODES, NEW, OLD, create
from test_warehouse_sql import KINDS, on

from tutti._data.copy import conversion
from tutti._data.copy.rows import Column, Rows, batches_of, spool
from tutti._data.copy.settings import Location
from tutti._data.copy.warehouses import cursor_store
from tutti._data.copy.warehouses.mssql import MssqlTable
from tutti._data.errors import DataError


@pytest.fixture(autouse=True)
def no_backoff(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cursor_store, "_FIRST_BACKOFF_SECONDS", 0)


@pytest.mark.parametrize("mode", MODES)
@on(*KINDS)
def test_each_mode_loads_its_rows(copy: Copier, database: Any, table: str, mode: str) -> None:
    settings, content, expected = MODES[mode]
    copy(copy.file(content), create(database, table), **settings)
    assert database.rows(table) == expected
    if database.kind in ("bigquery", "databricks"):  # They have no transactions.
        assert len(database.changes_of(table)) == 1
        assert not [name for (name,) in database.fetch("show tables") if "STAGING" in name]


@pytest.mark.parametrize(
    ("database", "local"),
    [("bigquery", "DATETIME"), ("databricks", "TIMESTAMP_NTZ")],
    indirect=["database"],
)
def test_a_new_table_tells_local_times_from_instants(
    copy: Copier, database: Any, table: str, local: str
) -> None:
    source = copy.file("a,b\n2026-01-01 10:00:00,2026-01-01T10:00:00Z\n")
    copy(source, database.place(table), mode="replace")
    assert f"CREATE TABLE `{table}` (`a` {local}, `b` TIMESTAMP)" in "\n".join(database.statements)


@on(*KINDS)
def test_a_file_of_changes_deletes_nothing(copy: Copier, database: Any, table: str) -> None:
    target = create(database, table)
    copy(copy.file("id,day,name\n3,3,c\n4,4,d\n"), target, mode="append")
    changes = copy.file("id,day,name\n4,5,D\n")
    settings = {"mode": "merge", "key": ["id"], "delete_missing": True}
    assert "delete 3 of the 4 rows" in copy.error(changes, target, **settings)
    assert database.rows(table) == [*OLD, "3|3|c", "4|4|d"]


@on("bigquery")
def test_bigquery_widens_integers_and_warns_of_an_empty_column(
    copy: Copier, database: Any, table: str
) -> None:
    first, _ = (
        copy(copy.file(f"n,note\n{n},\n"), database.place(table), mode="append") for n in (1, 1.5)
    )
    assert '"note" is empty' in first["tutti_warnings"][0]
    assert database.run(f"select sum(n)::double from {table}") == "2.5"


def append_new(copy: Copier, database: Any, table: str, last_id: int) -> dict[str, Any]:
    source = copy.file("id\n" + "".join(f"{number}\n" for number in range(1, last_id + 1)))
    return dict(copy(source, database.place(table), mode="append", cursor={"column": "id"}))


@on("bigquery")
def test_a_conflict_in_the_table_of_cursors_is_retried(
    copy: Copier, database: Any, table: str
) -> None:
    database.cursor_conflicts = 3
    assert "tutti_warnings" not in append_new(copy, database, table, 1)
    assert (database.cursor_conflicts, append_new(copy, database, table, 2)["row_count"]) == (0, 1)
    assert database.rows(table) == ["1", "2"]


@on("bigquery")
def test_a_cursor_that_stays_unsettled_is_reported_with_its_remedy(
    copy: Copier, database: Any, table: str
) -> None:
    append_new(copy, database, table, 1)
    database.cursor_conflicts = 100
    outputs = append_new(copy, database, table, 2)
    database.cursor_conflicts = 0
    (warning,) = outputs["tutti_warnings"]
    assert (warning.startswith("[cursor_unsettled]"), outputs["row_count"]) == (True, 1)
    database.run(warning.partition("until you run: ")[2].partition(". ")[0])
    append_new(copy, database, table, 3)
    assert database.rows(table) == ["1", "2", "3"]


@pytest.mark.parametrize("mode", MODES)
@on("mssql")
def test_an_identity_column_gets_the_values_of_the_source(
    copy: Copier, database: Any, table: str, mode: str
) -> None:
    settings, content, expected = MODES[mode]
    database.create_with_identity(table, "day integer, name varchar")
    database.run(f"insert into {table} values (1, 1, 'a'), (2, 2, 'b')")
    copy(copy.file(content), database.place(table), **settings)
    assert database.rows(table) == expected


@on("mssql")
def test_an_identity_column_that_is_not_the_key(copy: Copier, database: Any, table: str) -> None:
    database.create_with_identity(table, "day integer, name varchar")
    database.run(f"insert into {table} values (1, 1, 'a'), (2, 2, 'b')")
    target, settings = database.place(table), {"mode": "merge", "key": ["name"]}
    assert 'IDENTITY column "id"' in copy.error(copy.file(NEW), target, **settings)
    assert database.rows(table) == OLD
    copy(copy.file("day,name\n5,b\n6,c\n"), target, **settings)
    copy(copy.file("id\n2\n7\n", "ids.csv"), target, mode="merge", key=["id"])
    assert database.rows(table, "least(id, 1000), day, name") == [
        "1000|6|c",
        "1|1|a",
        "2|5|b",
        "7||",
    ]


@on("mssql")
def test_a_missing_library_of_sql_server_is_named(
    copy: Copier, database: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A test cannot uninstall the library, so this is the driver's error on a system without it."""
    import mssql_python

    def load(name: str) -> None:
        if name == "libltdl.so.7":
            raise OSError(name)

    error = mssql_python.OperationalError(
        "Connection operation failed", "Failed to load the driver."
    )
    monkeypatch.setattr(mssql_python, "connect", mock.Mock(side_effect=error))
    monkeypatch.setattr(ctypes, "CDLL", load)
    message = copy.error(copy.file(NEW), database.place("t"), mode="append")
    assert message.endswith("apt-get install libltdl7")


def test_sql_server_rounds_no_time() -> None:
    table = MssqlTable(mock.Mock(backend="mssql", native=mock.Mock(dialect=mssql.dialect())), "t")
    assert [table.definition(Column("a", kind)) for kind in ("timestamp", "timestamptz")] == [
        "a DATETIME2(6) NULL",
        "a DATETIMEOFFSET(6) NULL",
    ]
    for native, good, bad in (
        (mssql.DATETIME(), "2026-01-01 23:59:59.997", "2026-01-01 23:59:59.999"),
        (mssql.TINYINT(), "255", "-1"),
        (mssql.SMALLDATETIME(), "2026-01-01 23:59:00", "2026-01-01 23:59:30"),
        (mssql.REAL(), "1.5", "1234567.89"),
    ):
        rows = Rows(
            "in.csv", Location("from"), [Column("a")], spool(batches_of([(2, [good]), (3, [bad])]))
        )
        with pytest.raises(DataError, match="row 3"):
            table.load(conversion.convert(rows, [table.column_of("a", native)]), "t")
