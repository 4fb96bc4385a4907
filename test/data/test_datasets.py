"""The datasets that data steps report for lineage."""

import random

import pytest
from host_harness import Host

from tutti._data import scanner
from tutti._data.table_names import lineage_of

CASES = [
    ('select * from a, s.b x join "C d" on f(x.k, y) = 1 left join e using (k), g where z in (1, 2) order by p, q', "a|s.b|C d|e|g", ""),
    ("with recursive c(n) as (select 1 from a), d as (select * from c) insert into s.t (x, y) select * from d", "a", "s.t"),
    ("select extract(day from ts), 'from x' /* from y */ from a where p is distinct from q for update of a", "a", ""),
    ("select * from generate_series(1, 2), (select 1, k from b) s, lateral (select 1) l", "b", ""),
    ("insert into t select * from a on conflict (k) do update set x = 1, y = 2", "a", "t"),
    ("update only t set x = (select max(x) from a), y = 2 from b", "a|b", "t"),
    ("delete from t using a where t.k = a.k; truncate table u, v", "a", "t|u|v"),
    ("merge into t using a on t.k = a.k when matched then update set x = 1, y = 2", "a", "t"),
    ("create temp table w as select * from a; create or replace view v as select * from w", "a", "v"),
    ("create table if not exists T (k int); create index i on u (k); drop table old", "", "t"),
    ("select * from identifier(:table)", "s.bound", ""),
    ("with orders as (select * from orders where paid) insert into mart select * from orders", "orders", "mart"),
    ("insert into mart select id from orders union all select * from (with orders as (select 1) select * from orders) x", "orders", "mart"),
    ("with a as (select * from b), b as (select * from a) select * from b", "b", ""),
    ("with recursive r(n) as (select 1 from a union all select n + 1 from r) select * from r", "a", ""),
    ("with orders as (select * from archive union all select * from orders) select * from orders", "archive|orders", ""),
    ("with recursive a as (select * from b), b as (select * from c) select * from a", "c", ""),
    ("select * from ((a join b on a.k = b.k) join c using (k)), (with w as (select 1) select * from w) x", "a|b|c", ""),
    ("create table fresh as select id from orders; drop table mart; alter table fresh rename to mart", "orders", "mart"),
    ("create table s.n as select * from a; alter table s.m rename to o; alter table s.n rename to m; drop table s.o", "a", "s.m"),
    ("create table n as select * from a; rename table m to o, n to m", "a", "o|m"),
    ("alter table if exists staged rename to mart; alter table t rename column x to y", "staged", "mart"),
    ("drop table if exists w; create table w as select * from a; insert into t select * from w; drop table w", "a", "t"),
    ("drop table if exists t; create table t as select * from a", "a", "t"),
]


def names(query, dialect=scanner.POSTGRESQL):
    return ["|".join(map(".".join, found)) for found in lineage_of(scanner.split(query, dialect), lambda _: "s.bound", dialect)]


@pytest.mark.parametrize(("query", "reads", "writes"), CASES)
def test_the_tables_of_statements(query, reads, writes):
    assert names(query) == [reads, writes]


def test_sqlite_needs_no_keyword_for_recursion():
    assert names("with r(n) as (select 1 from a union all select n + 1 from r) select * from r", scanner.SQLITE) == ["a", ""]


def test_no_sequence_of_tokens_fails_the_step():
    dice = random.Random(1)
    tokens = [token.text for query, *_ in CASES for statement in scanner.split(query, scanner.POSTGRESQL) for token in statement.tokens]
    for _ in range(2000):
        assert len(names(dice.choice(["select ", "alter ", "rename ", "drop "]) + " ".join(dice.choices(tokens, k=dice.randrange(12))))) == 2


@pytest.mark.parametrize("kind", ["postgresql", "duckdb", "sqlite"])
def test_sql_and_copy_give_a_table_the_same_name(kind, request, tmp_path):
    connection = {"name": "db", "kind": kind, "url": f"{kind}:///{tmp_path}/shop.db", "options": {}}
    if kind == "postgresql":
        connection = request.getfixturevalue("postgres").connection()
    sql = {"query": "create table Lineage_A as select 1 as n", "result": "none", "max_rows": 1, "transaction": True}
    created = Host(tmp_path, "tutti._data.sql:main", {"sql": sql}, {"TUTTI_CONNECTION": connection}).run()
    copy = {"from": {"connection": "db", "query": "select * from lineage_a"}, "to": {"connection": "db", "table": "lineage_b"}, "mode": "replace"}
    connections = {"TUTTI_CONNECTION_FROM": connection, "TUTTI_CONNECTION_TO": connection}
    copied = Host(tmp_path, "tutti._data.copy.step:main", {"copy": copy}, connections).run()
    prefix = {"postgresql": f"{connection['url'].rpartition('/')[2]}.public.", "duckdb": "shop.main.", "sqlite": ""}[kind]
    assert created.data["writes"] == copied.data["reads"], copied.log
    assert [dataset["name"] for dataset in copied.data["reads"] + copied.data["writes"]] == [f"{prefix}lineage_a", f"{prefix}lineage_b"]
