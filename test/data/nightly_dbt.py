"""The cases of Dbt steps that start dbt many times."""

from harness import eventually
from test_dbt_commands import finish, shop  # noqa: F401


def test_only_a_restart_that_keeps_upstream_steps_continues(shop, node):  # noqa: F811
    shop.push(node, "dbt-restarted")
    node.tutti("run", "dbt-restarted", "--detach")
    finish(node, "dbt-restarted")
    for run, (words, days) in enumerate([(["work"], 1), (["--from-beginning"], 2)], start=2):
        node.tutti("restart", "dbt-restarted", 1, *words)
        assert finish(node, "dbt-restarted", run)["runtime_state"]["status"] == "FATALLY_FAILED"
        assert len(shop.query("from days")) == days


def test_a_restart_after_a_stop_runs_the_nodes_that_never_started(shop, node, postgres):  # noqa: F811
    postgres.register(node, "dbt-dwh")
    postgres.psql("create table pause as select 600 as seconds")
    shop.write("models/broken.sql", "{{ config(materialized='table') }} select day from {{ ref('days') }}, pause, pg_sleep(seconds)")
    shop.write("models/last.sql", "select * from {{ ref('broken') }}")
    shop.push(node, "dbt-stopped", connection="dbt-dwh")
    node.tutti("run", "dbt-stopped", "--detach")
    eventually(lambda: postgres.psql("select 1 from pg_stat_activity where wait_event = 'PgSleep'"), 600)
    node.tutti("stop", "dbt-stopped", 1)
    assert finish(node, "dbt-stopped")["runtime_state"]["status"] == "STOPPED"
    postgres.psql("update pause set seconds = 0")
    node.tutti("restart", "dbt-stopped", 1)
    assert finish(node, "dbt-stopped", 2)["params"]["passed"]["evaluated_result"] == 3
    assert postgres.psql("select day from last") == "1"


def test_a_failed_hook_is_not_skipped_by_the_retry(shop, node):  # noqa: F811
    shop.write("dbt_project.yml", "name: shop\nprofile: shop\non-run-end: select typo\n")
    shop.push(node, "dbt-hook", errors=1, select="days")
    node.tutti("run", "dbt-hook", "--detach")
    last = finish(node, "dbt-hook")
    assert (last["step_attempt_id"], last["runtime_state"]["status"]) == (2, "FATALLY_FAILED")


def test_a_selector_may_match_nothing_if_the_step_allows_it(shop):  # noqa: F811
    assert shop.run(select="days tag:none", allow_empty=True, flags=["--empty"]).outputs["passed"] == 1
    shop.write("selectors.yml", "selectors: [{name: nightly, definition: 'tag:none'}]")
    assert "match no node" in shop.run(flags=["--selector", "nightly"]).message


def test_a_retry_builds_everything_in_a_database_that_was_deleted(shop, node):  # noqa: F811
    shop.url = "duckdb:///./shop.duckdb"
    shop.write("models/broken.sql", "select {{ 'typo' if var('attempt') | int == 1 else 'day' }} from {{ ref('days') }}")
    shop.push(node, "dbt-temporary", errors=1, vars={"attempt": "${step_attempt_id}"})
    node.tutti("run", "dbt-temporary", "--detach")
    assert finish(node, "dbt-temporary")["runtime_state"]["status"] == "SUCCEEDED"


def test_a_restart_does_not_build_a_model_that_fails_its_unit_test(shop, node):  # noqa: F811
    shop.write("models/broken.sql", "select 1 as n")
    shop.write("models/tests.yml", "unit_tests: [{name: is_two, model: broken, given: [], expect: {rows: [{n: 2}]}}]")
    shop.push(node, "dbt-unit")
    node.tutti("run", "dbt-unit", "--detach")
    finish(node, "dbt-unit")
    node.tutti("restart", "dbt-unit", 1)
    first = finish(node, "dbt-unit", 2)["artifacts"]["tutti_data"]["models"][0]
    assert (first["type"], first["status"]) == ("unit_test", "fail")
    assert shop.query("show tables") == [("days",)]


def test_a_restart_rebuilds_the_models_of_a_changed_variable_or_source(shop, node):  # noqa: F811
    def configure(rate, table):
        shop.write("dbt_project.yml", f"name: shop\nvars:\n# in percent\n  rate: {rate}\nprofile: shop\n")
        shop.write("models/sources.yml", f"sources: [{{name: main, tables: [{{name: raw, identifier: {table}}}]}}]")

    shop.query("create table old as select 'old' as name; create table new as select 'new' as name")
    shop.write("models/rates.sql", "select {{ var('rate') }} as rate")
    shop.write("models/names.sql", "select * from {{ source('main', 'raw') }}")
    configure(7, "old")
    shop.push(node, "dbt-changed")
    node.tutti("run", "dbt-changed", "--detach")
    finish(node, "dbt-changed")
    configure(19, "new")
    node.tutti("restart", "dbt-changed", 1)
    finish(node, "dbt-changed", 2)
    assert shop.query("from rates, names, days") == [(19, "new", 1)]
