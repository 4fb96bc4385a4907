"""Splitting SQL into statements, and finding `:name` in them."""

import random

import pytest

from tutti._data import scanner
from tutti._data.binding import Bindings
from tutti._data.errors import DataError
from tutti._data.scanner import DUCKDB, MYSQL, POSTGRESQL, SQLITE


def names(text, dialect=POSTGRESQL):
    return [statement.names for statement in scanner.split(text, dialect)]


@pytest.mark.parametrize(("dialect", "text", "expected"), [
    (POSTGRESQL, "select :d::date, x::text, :d", [["d"]]),
    (POSTGRESQL, "select 'a:b;''c:d', \"e:f;\" -- :g;\n, :h; ; -- only a comment", [["h"]]),
    (POSTGRESQL, r"select E'it\'s :a;', '\', :b", [["b"]]),
    (POSTGRESQL, "select $$:a;$$, $x$ $$ :b $x$, a$b$, :c", [["c"]]),
    (POSTGRESQL, "select /* /* :a */ ; :b */ :c", [["c"]]),
    (POSTGRESQL, "select a[1:n], a[i:j], f(x := 1), a=:b", [["b"]]),
    (POSTGRESQL, "create function f() returns int begin atomic select case when true then 1 end; end; select :a", [[], ["a"]]),
    (POSTGRESQL, "create rule r as on insert to t do (select 1; select 2); begin; select :a", [[], [], ["a"]]),
    (POSTGRESQL, "select 1 -- note\r:a", [["a"]]),
    (DUCKDB, "select {'k':v, 'j': :a}", [["a"]]),
    (SQLITE, "select [a:b;], `c:d;`, /* /* */ :e", [["e"]]),
    (SQLITE, "create trigger t after insert on a begin delete from b; delete from c; end; select :a", [[], ["a"]]),
    (MYSQL, "select 'it\\'s :a' # :b;\n, :c", [["c"]]),
])
def test_placeholders_are_found_only_in_code(dialect, text, expected):
    assert names(text, dialect) == expected


@pytest.mark.parametrize("opening", ["'", '"', "$a$", "/* /* */"])
def test_an_unclosed_part_is_located(opening):
    with pytest.raises(DataError, match="line 2, column 3"):
        names(f"select\n  {opening} :a")


@pytest.mark.parametrize(("text", "read_only"), [
    ("(select 1)", True), ("with a as (select 'delete') table a", True), ("with a as (delete from t returning *) table a", False),
    ("select 1 into t", False), ("explain analyze insert into t values (1)", False), ("call p()", False)])
def test_statements_that_only_read(text, read_only):
    assert scanner.split(text, POSTGRESQL)[0].is_read_only == read_only


@pytest.mark.parametrize("seed", range(5))
def test_no_quoted_text_changes_the_statements(seed):
    generator = random.Random(seed)
    for _ in range(200):
        noise = "".join(generator.choices([*"'\";:$-/*\\\n ab()", ":x", "--", "/*", "*/", "$$", "begin", "é"], k=generator.randrange(12)))
        hidden = ["'" + noise.replace("'", "''") + "'", '"' + noise.replace('"', '""') + '"', f"$tag${noise} $tag$",
                  "E'" + noise.replace("\\", "\\\\").replace("'", "\\'") + "'", "-- " + noise.replace("\n", "") + "\n"]
        statements = [f"select {generator.choice(hidden)} , :p{number}" for number in range(3)]
        found = scanner.split(";".join(statements), POSTGRESQL)
        assert [(one.text, one.names) for one in found] == [(text, [f"p{number}"]) for number, text in enumerate(statements)]


def test_bindings():
    bindings = Bindings({"RUN_DATE": "20260105", "day": 1}, {"day": 2})
    assert (bindings["RUN_DATE_ISO"], bindings["day"]) == ("2026-01-05", 2)
    with pytest.raises(DataError, match=":RUN_DATE"):
        bindings["run_date"]
