"""The partitions that SQL steps, dbt models and Python code state, and the runs that they start."""

import contextlib
import datetime as dt
import json
import sqlite3

import pytest
from database_clients import DATABASES, client_of
from harness import eventually
from sql_harness import file_connection, sql_host
from test_dbt import DBT, dbt_host

import tutti

INSERT = "insert into {} values ('2026-01-30', 7), ('2026-02-01', 7), ('2026-02-01', 7)"
MODELS = {
    "dbt_project.yml": "{name: shop, profile: shop}",
    "models/orders.sql": "select date '2026-01-30' + n::integer as sold_on, 7 as shop from range(2) t(n)",
    "models/facts/sales_eu.sql": "select * from {{ ref('orders') }}",
    "models/facts/sales_us.sql": "select * from {{ ref('orders') }}",
    "models/shops.sql": "select 7 as shop",
}


def stated(outcome):
    assert outcome.code == 0, outcome.log
    return {
        write["name"].rpartition(".")[2]: write.get("partitions")
        for write in outcome.data["writes"]
    }


def days(*values):
    return [{"day": f"2026-{value}"} for value in values]


@pytest.fixture
def run_sql(tmp_path):
    connection = file_connection("sqlite", tmp_path)
    sql_host(tmp_path, connection, "create table t (day date, shop integer)").run()
    return lambda query, **settings: sql_host(tmp_path, connection, query, **settings).run()


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ({"day": "2026-01-30"}, days("01-30")),
        ({"day": {"from": 20260131, "to": "2026-02-01"}}, days("01-31", "02-01")),
        (
            {"month": {"from": "2026-01-15", "to": "2026-02-15"}},
            [{"month": "2026-01"}, {"month": "2026-02"}],
        ),
        (
            {"shop": [7, 8], "region": "eu"},
            [{"shop": 7, "region": "eu"}, {"shop": 8, "region": "eu"}],
        ),
        ({"day": []}, []),
        ({}, [{}]),
    ],
)
def test_a_sql_step_states_values(run_sql, values, expected):
    assert stated(run_sql(INSERT.format("t"), partitions=values)) == {"t": expected}


@pytest.mark.parametrize("kind", DATABASES)
def test_a_query_finds_the_partitions_in_the_steps_transaction(request, tmp_path, table, kind):
    client = client_of(kind, request, tmp_path)
    client.run(f"create table {table} (sold_on date, shop integer)")
    query = f"select sold_on as day, shop from {table} where shop = :shop"
    host = sql_host(
        tmp_path, client.connection, INSERT.format(table), {"shop": 7}, partitions_query=query
    )
    assert stated(host.run()) == {table: [day | {"shop": 7} for day in days("01-30", "02-01")]}


def test_a_retry_announces_the_partitions_of_the_earlier_commit(run_sql):
    first = run_sql(INSERT.format("t"), partitions_query="select day from t")
    again = run_sql(
        INSERT.format("t"),
        partitions_query="select 1 as other",
        env={"TUTTI_EXTERNAL_ID": first.external_id},
    )
    assert stated(first) == stated(again) == {"t": days("01-30", "02-01")}


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"partitions": {"day": 1.5}}, "day must be a date, an integer"),
        ({"partitions": {"day": {"from": "2026-02-30", "to": "2026-03-01"}}}, "needs a date"),
        ({"partitions": {"day": {"from": "2026-02-02", "to": "2026-02-01"}}}, "in this order"),
        ({"partitions": {"day": {"from": "2000-01-01", "to": "2026-01-01"}}}, "more than 5,000"),
        ({"partitions": {"day": "2026-01-30T23:00:00Z"}}, "depends on a time zone"),
        ({"partitions_query": "delete from t"}, "must be one SELECT"),
        ({"partitions_query": "select max(day) from t"}, 'has the parameter "max(day)"'),
        ({"partitions_query": "select day from absent"}, "sql.partitions_query: "),
    ],
)
def test_invalid_partitions_of_a_sql_step_change_nothing(run_sql, settings, message):
    outcome = run_sql(INSERT.format("t"), **settings)
    assert outcome.code == 1
    assert message in outcome.log
    assert run_sql("select count(*) as n from t").outputs["n"] == [0]


@pytest.fixture
def run_dbt(tmp_path):
    if not DBT.exists():
        pytest.skip("dbt is not installed; run tools/dev/setup --tests")
    for name, text in MODELS.items():
        (path := tmp_path / "dbt" / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return lambda **settings: dbt_host(
        tmp_path, file_connection("duckdb", tmp_path), **settings
    ).run()


def test_dbt_models_state_values_and_queries(run_dbt):
    query = "select sold_on as day, shop from {{ this }} where sold_on >= '{{ var('first') }}'"
    outcome = run_dbt(
        vars={"first": "2026-01-31"},
        partitions={"shop.facts": {"day": "2026-01-30"}, "sales_us": {}},
        partitions_query={"orders": query},
    )
    assert stated(outcome) == {
        "orders": [{"day": "2026-01-31", "shop": 7}],
        "sales_eu": days("01-30"),
        "sales_us": [{}],
        "shops": None,
    }


def test_a_misspelled_model_fails_before_anything_is_built(run_dbt, tmp_path):
    outcome = run_dbt(partitions={"order": {"day": "2026-01-30"}})
    assert (outcome.code, outcome.outputs) == (1, {})
    assert "dbt.partitions: order matches no model" in outcome.log


def test_a_plain_call_keeps_and_checks_its_writes():
    context = tutti.Context()
    context.report_write("dwh/orders", {"day": {dt.date(2026, 1, 30)}})
    context.report_write("table:dwh/orders", days("01-30", "02-01"))
    for table, partitions in (("orders", {}), ("dwh/orders", {"day": None}), ("dwh/orders", "day")):
        with pytest.raises(ValueError, match="report_write"):
            context.report_write(table, partitions)
    with pytest.raises(ValueError, match=r'"\$day" is a reference only in YAML'):
        context.report_write("dwh/orders", iter([{"day": "2026-03-01"}, {"day": "$day"}]))
    assert context.written_partitions == {"dwh/orders": days("01-30", "02-01")}


def push(node, name, job, **keys):
    workflow = {"id": name, "jobs": [{"job": {"id": "a", **job}}], **keys}
    node.push(json.dumps({"tutti": 2, "workflow": workflow}))


def test_a_reload_of_identical_rows_starts_nothing(node, tmp_path):
    node.push(f"connection: {{name: dim, url: 'sqlite:///{tmp_path}/dim.db'}}")
    source, target = tmp_path / "shops.csv", {"connection": "dim", "table": "shops"}
    load = {"from": {"path": str(source)}, "to": target, "mode": "replace", "only_changed": True}
    push(node, "shops", {"copy": load}, params={"day": "2026-01-01"})
    push(node, "joined", {"type": "noop"}, start_on={"table:dim/shops": "all"})
    for day, (name, count) in enumerate([("North", 1), ("North", 1), ("South", 2)], start=1):
        source.write_text(f"id,name\n1,{name}\n")
        node.tutti("run", "shops", "-p", f"day=2026-01-0{day}")
        # A step finishes only after its events exist.
        assert node.tutti("signal", "events", "table:dim/shops").stdout.count('"seq_id"') == count
        eventually(lambda: node.get(f"/workflows/joined/instances/{count}/runs/1"))  # noqa: B023


def test_a_long_list_is_kept_for_a_retry_in_the_blob_store(node, python_sdk):
    code = """
import json, tutti

@tutti.step
def round_trip() -> None:
    from tutti._data.written_partitions import Written, load, save

    written = Written([{"shop": number} for number in range(1000)], [{"shop": "north"}])
    saved = json.dumps(save(written))
    assert len(saved) < 300 and load(json.loads(saved)) == written

@tutti.workflow
def saving():
    round_trip()
"""
    node.tutti("run", node.file(code, "saving.py"))


def test_rows_that_contradict_the_guess_get_a_warning(node, tmp_path):
    node.push(f"connection: {{name: guess, url: 'sqlite:///{tmp_path}/guess.db'}}")
    (source := tmp_path / "in.csv").write_text("day,n\n2026-01-01,1\n2026-01-02,1\n")
    load = {
        "from": {"path": str(source)},
        "to": {"connection": "guess", "table": "t"},
        "mode": "replace",
    }
    for settings in ({}, {"partitions": {}}, {"partitions": {"day": "day"}}):
        push(node, "guessed", {"copy": load | settings}, params={"day": "2026-01-03"})
        output = node.tutti("run", "guessed", "-o", "text")
        expected = "announced for 2026-01-03, but its rows are dated 2026-01-01 to 2026-01-02"
        assert (expected in output.stdout + output.stderr) == (not settings)


PYTHON_WORKFLOW = """
import tutti

@tutti.workflow(id="builders")
def builders(day: str = "2026-01-30"):
    query = "select :day as day union all select '2026-02-01'"
    target = {"connection": "py", "table": "copied"}
    tutti.copy({"connection": "py", "query": query}, target, mode="replace", partitions={"day": "day"})(day=day)
    insert = "insert into t values (:day)"
    tutti.sql(insert, connection="py", partitions={"day": {"from": day, "to": "2026-01-31"}})(day=day)
    tutti.sql("insert into u values (:day)", connection="py", partitions_query="select day, '$' as sign from u where day = :day")(day=day)
"""


def test_the_python_builders_have_the_settings(node, python_sdk, tmp_path):
    with contextlib.closing(sqlite3.connect(tmp_path / "py.db")) as link:
        link.executescript("create table t (day date); create table u (day date)")
    node.push(f"connection: {{name: py, url: 'sqlite:///{tmp_path}/py.db'}}")
    node.tutti("run", node.file(PYTHON_WORKFLOW, "builders.py"))
    for table, expected in (
        ("copied", ["20260130", "20260201"]),
        ("t", ["20260130", "20260131"]),
        ("u", ["20260130"]),
    ):
        listed = node.get(f"/partitions?signal=table:py/{table}")["partitions"]
        assert sorted(one["value"] for one in listed if one["state"] == "present") == expected
