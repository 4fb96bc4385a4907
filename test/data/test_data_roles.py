"""Data steps with authentication: who can use a connection, and what a caller with only `run` can choose."""

import sqlite3
import sys

import pytest
from login_harness import LoginNode
from role_harness import User, grant


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    directory = tmp_path_factory.mktemp("secured")
    database = sqlite3.connect(directory / "shop.db")
    database.executescript(
        "create table orders (n); create table salaries (n); create table orders_2 (n)"
    )
    database.close()
    started = LoginNode(directory, "--shards", 2, "--sandbox", "off", "--python", sys.executable)
    started.ok(
        "POST",
        "/connections",
        {"connection": {"name": "shop", "url": f"sqlite:///{directory}/shop.db"}},
    )
    grant(started, "ana", "run connection:shop")
    yield started
    started.stop()


@pytest.fixture(scope="module")
def caller(secured):
    return User(secured, "eve", "run namespace:report", "edit namespace:eve-").token


def workflow(job, keys="", name="report", owner="ana"):
    return f"workflow:\n  id: {name}\n  owner: {owner}\n  params: {{table: orders, part: 1}}\n  {keys}\n  jobs:\n    - job: {{id: work, {job}}}\n"


@pytest.mark.parametrize(
    ("number", "job"),
    list(
        enumerate(
            [
                "sql: {connection: shop, query: 'select * from IDENTIFIER(:table)'}",
                "sql: {connection: shop, query: ['select 1', 'select * from identifier ( :name )'], params: {name: '${table}'}}",
                "sql: {connection: shop, query: 'select * from IDENTIFIER(/* ) */ :table -- name\n\n      )'}",
                "params: {source: '${table}'}, sql: {connection: shop, query: 'select * from IDENTIFIER(:source)'}",
                "copy: {from: {connection: shop, query: 'select * from IDENTIFIER(:table)'}, preview: true}",
            ]
        )
    ),
)
def test_the_run_role_chooses_a_table_only_through_a_listed_param(secured, caller, number, job):
    name = f"report-{number}"
    secured.push(workflow(job, name=name))
    assert (
        "IDENTIFIER"
        in secured.tutti("run", name, "-p", "table=salaries", token=caller, code=4).stderr
    )
    secured.push(workflow(job, "access_control: {allowed_params: [table]}", name))
    secured.tutti("run", name, "-p", "table=salaries", token=caller)


def test_the_run_role_chooses_a_bound_value_and_a_number_in_a_name(secured, caller):
    secured.push(
        workflow(
            "sql: {connection: shop, query: 'select count(*) from IDENTIFIER(:name) where n = :table', "
            "params: {name: 'orders_${part}'}, expect: {max: '${part}'}}"
        )
    )
    secured.tutti("run", "report", "-p", "table=salaries", "-p", "part=2", token=caller)


def test_the_run_role_chooses_a_partition_but_no_condition(secured, caller):
    places = "from: {connection: shop, query: 'select :part as n'}, to: {connection: shop, table: orders}, mode: replace"
    secured.push(workflow(f"copy: {{{places}, where: 'n = :part'}}"))
    secured.tutti("run", "report", "-p", "part=2", token=caller)
    secured.push(workflow(f"copy: {{{places}, where: 'n = 1', columns: {{n: '${{table}}'}}}}"))
    secured.tutti("run", "report", "-p", "table=text", token=caller, code=4)


def test_the_run_role_chooses_a_date_in_a_path_or_a_variable_but_no_word(secured, caller):
    target = f"to: {{path: '{secured.folder}/${{table}}-${{RUN_DATE}}.csv'}}"
    secured.push(
        workflow(
            f"copy: {{from: {{connection: shop, table: orders}}, {target}}}", name="report-path"
        )
    )
    secured.tutti("run", "report-path", "-p", "RUN_DATE=20260131", token=caller)
    assert (secured.folder / "orders-20260131.csv").exists()
    secured.push(
        workflow(
            "if: 'false', dbt: {project: /srv/shop, vars: {day: '${RUN_DATE}', name: '${table}'}}",
            name="report-vars",
        )
    )
    secured.tutti("run", "report-vars", "-p", "RUN_DATE=20260131", token=caller)
    for name in ("report-path", "report-vars"):
        for value in ("table=salaries", "RUN_DATE=salaries"):
            secured.tutti("run", name, "-p", value, token=caller, code=4)


@pytest.mark.parametrize(
    "setting",
    [
        "flags: ['--selector=${table}']",
        "target: '${table}'",
        "command: run-operation, macro: '${table}'",
        "command: run-operation, macro: grant, args: {name: '${table}'}",
    ],
)
def test_the_run_role_chooses_nothing_that_dbt_runs(secured, caller, setting):
    secured.push(workflow(f"dbt: {{project: /srv/shop, {setting}}}", name="report-dbt"))
    assert (
        "table"
        in secured.tutti("run", "report-dbt", "-p", "table=salaries", token=caller, code=4).stderr
    )


@pytest.mark.parametrize(
    "job", ["type: shared_query", "copy: {from: {connection: shop, table: orders}, preview: true}"]
)
def test_a_template_or_a_preview_needs_the_role_on_the_connection(secured, caller, job):
    settings = {
        "connection": {"type": "STRING", "value": "shop"},
        "query": {"type": "STRING", "value": "select 1"},
    }
    definition = {
        "job_type": "shared_query",
        "step_type": "Sql",
        "params": {"sql": {"type": "MAP", "value": settings}},
    }
    secured.ok(
        "POST",
        "/job-templates",
        {"owner": "ana", "status": "stable", "support": "ana", "definition": definition},
    )
    done = secured.tutti(
        "run", secured.file(workflow(job, name="eve-own", owner="eve")), token=caller, code=1
    )
    assert "run on connection:shop" in done.stdout
