"""Retries, selectors, targets and the other commands of Dbt steps, with the real dbt on DuckDB."""

import json

import duckdb
import pytest
from harness import ROOT, eventually
from host_harness import Host

DBT = ROOT / "build/dbt/bin/dbt"
TEXT = "it's \"a\"\nb"


class Shop:
    def __init__(self, directory):
        self.directory = directory
        self.url = f"duckdb:///{directory}/shop.duckdb"
        self.settings = {"project": f"{directory}/shop", "connection": "dbt-shop", "program": str(DBT), "target": "prod"}
        self.write("dbt_project.yml", "name: shop\nprofile: shop\n")
        self.write("models/days.sql", "{{ config(materialized='incremental') }} select 1 as day")
        self.write("models/broken.sql", "select typo from {{ ref('days') }}")

    def write(self, name, text):
        path = self.directory / "shop" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def query(self, text):
        with duckdb.connect(f"{self.directory}/shop.duckdb") as link:
            return link.execute(text).fetchall()

    def run(self, **settings):
        connection = {"name": "dbt-shop", "kind": "duckdb", "url": self.url, "options": {}}
        settings = {name: value for name, value in {"command": "build", **self.settings, **settings}.items() if value is not None}
        return Host(self.directory, "tutti._data.dbt.step:main", {"dbt": settings}, {"TUTTI_CONNECTION": connection}).start().wait(600)

    def push(self, node, name, errors=0, env=None, **settings):
        node.ok("POST", "/connections", {"connection": {"name": "dbt-shop", "url": self.url}})
        job = {"id": "work", "retry": {"errors": errors, "backoff": "1s"}, "dbt": self.settings | settings} | ({"env": env} if env else {})
        node.push("workflow: " + json.dumps({"id": name, "owner": "ana", "jobs": [{"job": job}]}))


@pytest.fixture
def shop(tmp_path):
    if not DBT.exists():
        pytest.skip("dbt is not installed; run tools/dev/setup --tests")
    return Shop(tmp_path)


def finish(node, name, run=1):
    """Waits longer than a command of the harness, because each attempt starts dbt twice."""
    path = f"/workflows/{name}/instances/1/runs/{run}"
    eventually(lambda: node.get(path)["status"] in ("SUCCEEDED", "FAILED", "STOPPED"), 600)
    return node.get(f"{path}/steps/work/attempts/latest")


def test_a_retry_and_a_restart_continue_in_the_named_target(shop, node):
    shop.write("macros/schema.sql", "{% macro generate_schema_name(name, node) %}{{ generate_schema_name_for_env(name, node) }}{% endmacro %}")
    shop.write("models/sales.sql", "{{ config(schema='marts', materialized='table') }} "
                                   "select * from range(1000) {% if target.name != 'prod' %} limit 10 {% endif %}")
    shop.write("models/unselected.sql", "select 1 as n")
    shop.push(node, "dbt-resumed", errors=1, exclude="unselected", vars={"text": TEXT})
    node.tutti("run", "dbt-resumed", "--detach")
    failed = finish(node, "dbt-resumed")
    assert (failed["step_attempt_id"], failed["runtime_state"]["status"], shop.query("from days")) == (2, "FATALLY_FAILED", [(1,)])
    assert shop.query("select count(*) from marts.sales") == [(1000,)]
    # A finished model that has changed runs again, and so does a new one.
    shop.write("models/sales.sql", "{{ config(schema='marts', materialized='table') }} select * from range(5)")
    shop.write("models/added.sql", "select $q${{ var('text') }}$q$ as text")
    shop.write("models/broken.sql", "select day, text from {{ ref('days') }}, {{ ref('added') }}")
    node.ok("POST", "/workflows/dbt-resumed/instances/1/actions/restart", {"restart_policy": "RESTART_FROM_INCOMPLETE"})
    restarted = finish(node, "dbt-resumed", run=2)
    assert restarted["params"]["passed"]["evaluated_result"] == 4, node.tutti("logs", "dbt-resumed", 1, "work").stdout
    assert shop.query("select *, (select count(*) from marts.sales) from broken") == [(1, TEXT, 5)]
    assert len(restarted["artifacts"]["tutti_data"]["writes"]) == 4


def test_a_mistyped_selector_fails_before_any_model_runs(shop):
    outcome = shop.run(select="days custmers", exclude="tag:none", target=None)
    assert (outcome.message.partition(" no node")[0], outcome.retryable) == ("dbt.select: custmers matches", False), outcome.log
    assert "warning: dbt's target is named default" in outcome.log
    assert shop.query("show tables") == []


def test_an_operation_gets_its_arguments(shop):
    shop.write("macros/note.sql", "{% macro note(text) %}{% do run_query('create table notes as select $q$' ~ text ~ '$q$') %}{% endmacro %}")
    outcome = shop.run(command="run-operation", macro="note", args={"text": TEXT}, flags=["--no-partial-parse"])
    assert (outcome.code, outcome.outputs["passed"], shop.query("from notes")) == (0, 1, [(TEXT,)]), outcome.log


def test_a_stale_source_fails_the_step(shop):
    shop.query("create table old as select timestamp '2020-01-01' as loaded; create table new as select now() as loaded")
    config = {"loaded_at_field": "loaded", "freshness": {"error_after": {"count": 2, "period": "day"}}}
    shop.write("models/sources.yml", json.dumps({"sources": [{"name": "main", "config": config, "tables": [{"name": "old"}, {"name": "new"}]}]}))
    outcome = shop.run(command="source freshness")
    assert outcome.message.startswith("dbt source main.old failed: its newest row is from 2020-01-01"), outcome.log
    assert (outcome.retryable, outcome.outputs) == (False, {"passed": 1, "failed": 1, "skipped": 0, "failed_nodes": ["main.old"]})


@pytest.mark.parametrize(("settings", "message"), [
    ({"flags": ["--select=days"]}, "use dbt.select"),
    ({"flags": ["--target-path", "/tmp"]}, "the step sets it"),
    ({"flags": ["--selector nightly"]}, "two items"),
    ({"flags": ["--selector=nightly"], "exclude": "days"}, "dbt ignores"),
    ({"flags": ["days"]}, "must start with a flag"),
    ({"command": "run-operation", "macro": "a", "select": "days"}, "does not apply"),
    ({"target": "{{ 1 }}"}, "dbt.target must be a name"),
])
def test_settings_that_dbt_would_misread_are_rejected(shop, settings, message):
    outcome = shop.run(**settings)
    assert (message in outcome.message, outcome.retryable) == (True, False)
