"""The conformance suite for Iceberg and Delta. Only Delta has generated columns, which test_copy_lakes.py covers."""

import pytest
from lake_clients import LAKES, lake_client
from test_copy_conformance import (  # noqa: F401
    test_a_cursor_belongs_to_one_source,
    test_a_cursor_copies_each_row_once,
    test_a_failure_changes_nothing_and_a_commit_is_not_repeated,
    test_a_partition_accepts_only_its_rows,
    test_an_interruption_changes_nothing,
    test_keys_are_compared_as_the_table_compares_them,
    test_new_columns,
    test_nothing_is_rounded_or_cut,
)


@pytest.fixture(params=LAKES)
def database(request, tmp_path):
    return lake_client(request.param, tmp_path)


def test_a_renamed_table_keeps_its_cursor(copy, database):
    copy(copy.file("id\n1\n"), database.place("former"), mode="append", cursor={"column": "id"})
    database.rename("former", "t")
    copy(copy.file("id\n1\n2\n"), database.place("t"), mode="append", cursor={"column": "id"})
    assert database.rows("t") == ["1", "2"]
