"""Keys and conditions in targets that store numbers as text."""

import pytest
from database_clients import SqliteClient


@pytest.mark.parametrize(
    ("old", "new"), [("1.0", "1"), ("1", "1.0"), ("+1", "1"), ("1.1", "1.10"), ("1 000", "1000")]
)
def test_the_type_of_a_key_decides_whether_two_spellings_match_in_csv(copy, tmp_path, old, new):
    def merge(run, source, **entries):
        result = run(
            source,
            copy.file(f"v,k,g\na,{old},x\n", "out.csv"),
            mode="merge",
            key=["g", "k"],
            **entries,
        )
        return result, (tmp_path / "out.csv").read_text().splitlines()[1:]

    source = copy.file(f"k,v,g\n{new},b,x\n")
    message, lines = merge(copy.error, source)
    assert f'in.csv, row 2: the key k = "{new}" is ambiguous' in message
    assert lines == [f"a,{old},x"]
    assert merge(copy, source, columns={"k": "text"})[1] == [f"a,{old},x", f"b,{new},x"]
    assert merge(copy, source, columns={"k": "decimal"})[1] == [f"b,{old},x"]
    assert merge(copy, copy.file(f'{{"k": {new}, "v": "b", "g": "x"}}', "in.jsonl"))[1] == [
        f"b,{old},x"
    ]
    assert merge(copy, copy.file(f"k,v,g\n{new},b,y\n"))[1] == [f"a,{old},x", f"b,{new},y"]


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("1,5;a A;a", "1,5;b 2,5;c", "1,5;b A;a 2,5;c"),
        ("1,1;a 1,10;a", "1,10;b 2,50;c", "1,1;a 1,10;b 2,50;c"),
        ("007;a A;a ;a 10;a", "7;b 1;c", "007;a A;a ;a 10;a 7;b 1;c"),
    ],
)
def test_distinct_keys_stay_distinct_in_csv(copy, tmp_path, old, new, expected):
    result = copy(
        copy.file(f"k;v {new} ".replace(" ", "\n")),
        copy.file(f"k;v {old} ".replace(" ", "\n"), "out.csv"),
        mode="merge",
        key=["k"],
    )
    assert result["row_count"] == 2
    assert (tmp_path / "out.csv").read_text().split()[1:] == expected.split()


def test_a_decimal_key_in_sqlite_matches_by_value(copy, tmp_path):
    client, entries = (
        SqliteClient(tmp_path),
        {"mode": "merge", "key": ["k"], "columns": {"k": "decimal"}},
    )
    for lines in ("100.00,a\n1.5,a\n10,a\n", "100,b\n1.50,b\n1,b\n"):
        copy(copy.file(f"k,v\n{lines}"), client.place("t"), **entries)
    assert client.rows("t") == ["1.5|b", "100.00|b", "10|a", "1|b"]
    assert "same key" in copy.error(copy.file("k,v\n2,a\n2.0,b\n"), client.place("t"), **entries)


def test_no_comparison_of_text_deletes_decimals_in_sqlite(copy, tmp_path):
    client = SqliteClient(tmp_path)
    copy(
        copy.file("id,n\n1,9.99\n2,100.00\n"),
        client.place("t"),
        mode="replace",
        columns={"n": "decimal"},
    )
    source, entries = copy.file("id,n\n3,10.5\n"), {"mode": "replace", "params": {"bound": 20}}
    assert "as text" in copy.error(source, client.place("t"), where="n < :bound", **entries)
    for where in ("CAST(t.n AS NUMERIC) < :bound", "n = 10.5"):
        copy(source, client.place("t"), where=where, **entries)
        assert client.rows("t") == ["2|100.00", "3|10.5"]


def test_a_new_column_of_decimals_in_sqlite_gets_a_warning(copy, tmp_path):
    client = SqliteClient(tmp_path)
    entries = {"mode": "append", "columns": {"price": "decimal(12,2)"}}
    loads = ["id,price\n1,9.50\n", "id,price\n2,10.25\n", "price,fine\n1,0.12345678901234567891\n"]
    created, unchanged, added = (
        copy(copy.file(content), client.place("t"), new_columns="add", **entries).get(
            "tutti_warnings"
        )
        for content in loads
    )
    assert created[0].startswith('[decimal_as_text] SQLite stores the decimals of "price" in')
    assert unchanged is None
    assert 'of "fine" in' in added[0]


@pytest.mark.parametrize(
    ("columns", "definition"),
    [({}, ""), ({"price": "float"}, ""), ({"price": "decimal(12,2)"}, "price DECIMAL(12,2)")],
    ids=["inferred", "float", "own table"],
)
def test_prices_in_sqlite_that_get_no_warning_are_numbers(copy, tmp_path, columns, definition):
    client = SqliteClient(tmp_path)
    if definition:
        client.run(f"create table t ({definition})")
    source = copy.file("price\n9.50\n10.25\n")
    assert "tutti_warnings" not in copy(source, client.place("t"), mode="append", columns=columns)
    assert client.fetch("select max(price), sum(price > 10) from t") == [(10.25, 1)]


def test_decimals_from_mariadb_are_numbers_in_sqlite_if_they_fit(copy, tmp_path, mariadb):
    client = SqliteClient(tmp_path)
    query = (
        "select sum(2) as whole, 9.90 as price, 0.12345678901234567891 as fine, 9.90 as declared"
    )
    copy(
        {"connection": mariadb.connection(), "query": query},
        client.place("t"),
        mode="replace",
        columns={"declared": "decimal"},
    )
    assert client.fetch("select * from t") == [(2, 9.9, "0.12345678901234567891", "9.90")]
