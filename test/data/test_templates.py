"""Job templates of the data step types, the examples among them, and `tutti template`."""

import json
import sqlite3

import pytest
from harness import ROOT

TEMPLATES = [
    *ROOT.glob("examples/templates/*.yaml"),
    *ROOT.glob("test/fixtures/maestro_templates/*.yaml"),
]
TRIM = "id: trim, type: trim_table, sql: {connection: events}"


@pytest.fixture(scope="module")
def database(node, tmp_path_factory):
    path = tmp_path_factory.mktemp("templates") / "events.db"
    node.ok("POST", "/connections", {"connection": {"name": "events", "url": f"sqlite:///{path}"}})
    for file in TEMPLATES:
        node.tutti("template", "push", file)
    opened = sqlite3.connect(path, isolation_level=None)
    opened.execute("create table events (day text)")
    yield opened
    opened.close()


@pytest.fixture
def program(node, tmp_path):
    """A dbt that prints its arguments, and the connection `memory` for it."""
    node.ok("POST", "/connections", {"connection": {"name": "memory", "url": "duckdb://"}})
    path = tmp_path / "dbt"
    path.write_text('#!/bin/sh\necho "$@"\n')
    path.chmod(0o755)
    return path


def workflow(name, job, keys=""):
    return f"workflow:\n  id: {name}\n  owner: ana\n{keys}  jobs:\n    - job: {{{job}}}\n"


def loop(name, loop_params, job):
    return (
        f"workflow:\n  id: {name}\n  owner: ana\n  jobs:\n"
        f"    - foreach: {{id: each, loop_params: {{{loop_params}}}, jobs: [job: {{{job}}}]}}\n"
    )


def template_file(node, name, step_type="Jar", **definition):
    document = {
        "owner": "ana",
        "status": "stable",
        "support": "ana",
        "definition": {"job_type": name, "step_type": step_type, **definition},
    }
    return node.file(json.dumps(document), "template.json")


def timeline(node, name, step):
    return json.dumps(
        node.get(f"/workflows/{name}/instances/latest/runs/1/steps/{step}/attempts/latest")[
            "timeline"
        ]
    )


@pytest.mark.parametrize(
    "job",
    [
        f"{TRIM}, params: {{table: events, keep_days: 2}}",
        "id: trim, type: delete_old_rows, params: {connection: events, table: events, keep_days: 2}",
    ],
)
def test_a_template_deletes_all_but_the_recent_days(node, database, job):
    database.executescript(
        "delete from events; insert into events values ('2026-01-02'), ('2026-01-03'), ('2026-01-05')"
    )
    node.run(workflow("trimmed", job), "-p", "RUN_TS=1767614400000")  # 2026-01-05
    assert database.execute("select day from events").fetchall() == [
        ("2026-01-03",),
        ("2026-01-05",),
    ]


def test_write_audit_publish_publishes_only_rows_that_pass(node, database):
    node.push(
        workflow(
            "audited",
            "id: a, type: write_audit_publish, params: {connection: events, source: raw, table: clean, min_rows: 2}",
        )
    )
    database.execute("create table raw (id integer)")
    for rows, failed_job in (
        ("(1), (2)", ""),
        ("(3)", "audit_volume"),
        ("(3), (3)", "audit_key"),
        ("(3), (null)", "audit_key"),
    ):
        database.executescript(f"delete from raw; insert into raw values {rows}")
        assert (
            failed_job
            in node.tutti("run", "audited", "-o", "text", code=1 if failed_job else 0).stdout
        )
        assert database.execute("select id from clean").fetchall() == [(1,), (2,)]
    database.execute("update raw set id = 4 where id is null")
    node.tutti("restart", "audited", 4, "--from-beginning")
    assert (
        node.get("/workflows/audited/instances/4/runs/2/status?wait_ms=60000")["status"]
        == "SUCCEEDED"
    )
    assert database.execute("select id from clean").fetchall() == [(3,), (4,)]


def test_the_examples_announce_only_what_they_have_published(node, database):
    database.executescript(
        "create table dated (id, day); insert into dated values (1, '2025-01-01')"
    )
    for job in (
        "type: write_audit_publish, params: {connection: events, source: dated, table: announced}",
        "type: delete_old_rows, params: {connection: events, table: announced}",
    ):
        node.run(workflow("announcing", f"id: a, {job}", "  params: {day: '2026-01-05'}\n"))
    events = node.get("/signals?name=table:events/announced&first=5")["elements"]
    assert [event.get("params") for event in events] == [None]


@pytest.mark.parametrize(
    "call",
    [
        "export_table, params: {connection: events, table: events, format: csv}",
        "copy_table, params: {table: events, format: csv}, copy: {from: {connection: events}}",
    ],
)
def test_a_template_exports_a_table_as_a_file_of_the_run(node, database, call, tmp_path):
    database.execute("insert into events values ('2026-01-06')")
    node.run(
        workflow("exported", f"id: a, type: {call}"),
        "-p",
        "TARGET_RUN_DATE=20260106",
        "--download",
        tmp_path / "saved",
    )
    assert [path.name for path in tmp_path.glob("saved/**/*.csv")] == ["events-20260106.csv"]
    (file,) = json.loads(node.tutti("run", "files", "exported").stdout)["files"]
    assert file["name"] == "events-20260106.csv"
    assert b"2026-01-06" in node.call("GET", file["url"], base="").body


@pytest.mark.usefixtures("database")
def test_dbt_daily_selects_the_tag_and_passes_the_date(node, program):
    arguments = (
        f"project: {ROOT}/examples/dbt, connection: memory, program: {program}, tag: finance"
    )
    node.run(
        workflow("daily", f"id: a, type: dbt_daily, params: {{{arguments}}}"),
        "-p",
        "TARGET_RUN_DATE=20260106",
        code=1,
    )
    log = node.tutti("logs", "daily", "1", "a/build").stdout
    assert "build --select +tag:finance --threads=4" in log
    assert json.loads(log.partition("--vars=")[2].splitlines()[0]) == {"run_date": "2026-01-06"}


@pytest.mark.usefixtures("database")
def test_the_variables_of_a_step_are_merged_with_those_of_its_template(node, program):
    settings = f"project: {ROOT}/examples/dbt, connection: memory, program: {program}, vars: {{team: north}}"
    node.run(
        workflow("built", f"id: a, type: dbt_tag, params: {{tag: finance}}, dbt: {{{settings}}}"),
        "-p",
        "TARGET_RUN_DATE=20260106",
        code=1,
    )
    log = node.tutti("logs", "built", "1", "a").stdout
    assert "build --select +tag:finance --threads=4" in log
    assert json.loads(log.partition("--vars=")[2].splitlines()[0]) == {
        "run_date": "2026-01-06",
        "team": "north",
    }
    assert "match no node" in timeline(node, "built", "a")


@pytest.mark.usefixtures("database")
@pytest.mark.parametrize("in_loop", [False, True])
@pytest.mark.parametrize(
    ("job", "message"),
    [
        (TRIM, "[table] is a required parameter"),
        (
            "id: trim, type: trim_table, params: {table: events}",
            "[connection] is a required parameter",
        ),
        (
            "id: trim, type: trim_table, params: {table: a}, sql: {connection: events, query: 'select ${table}'}",
            "write :table",
        ),
        (f"{TRIM}, params: {{table: events, keep_days: many}}", "keep_days"),
        (f"{TRIM}, params: {{table: events, keep_days: 0}}", "violates the validator"),
        (
            "id: trim, type: dbt_tag, dbt: {project: /a, connection: events, profiles_dir: a}",
            "either dbt.connection or dbt.profiles_dir",
        ),
    ],
)
def test_a_push_checks_the_params_of_a_template(node, job, message, in_loop):
    result = node.tutti(
        "push",
        node.file(loop("invalid", "i: [1]", job) if in_loop else workflow("invalid", job)),
        code=None,
    )
    assert result.returncode != 0
    assert message in result.stderr
    assert "step [trim]" in result.stderr


@pytest.mark.usefixtures("database")
def test_a_loop_or_the_workflow_can_supply_a_required_param(node):
    node.run(loop("looped", "table: [events]", TRIM))
    node.run(workflow("supplied", TRIM, "  params: {table: events, keep_days: 5}\n"))
    node.tutti("run", "supplied", "-p", "keep_days=0", code=1)
    assert "violates the validator" in timeline(node, "supplied", "trim")


@pytest.mark.parametrize(
    ("step_type", "name", "entries", "message"),
    [
        (
            "Spark",
            "spark",
            {"memroy": {"type": "STRING", "value": "1g"}},
            "spark.memroy is unknown",
        ),
        (
            "Dbt",
            "dbt",
            {"threads": {"type": "STRING", "value": "many"}},
            "dbt.threads must be an integer",
        ),
    ],
)
def test_a_template_with_an_invalid_setting_is_rejected(node, step_type, name, entries, message):
    file = template_file(
        node, "invalid", step_type, params={name: {"type": "MAP", "value": entries}}
    )
    assert message in node.tutti("template", "push", file, code=None).stderr
    assert node.call("GET", "/job-templates/invalid").status == 404


def test_a_setting_that_neither_the_template_nor_the_step_has_is_missed_at_push(node):
    node.tutti("template", "push", template_file(node, "empty_spark", "Spark"))
    assert (
        "either spark.query or spark.app"
        in node.tutti(
            "push",
            node.file(workflow("invalid", "id: a, type: empty_spark, spark: {memory: 1g}")),
            code=None,
        ).stderr
    )


@pytest.mark.usefixtures("database")
def test_templates_are_listed_and_shown(node):
    names = {
        element["definition"]["job_type"]
        for element in json.loads(node.tutti("template", "list").stdout)["elements"]
    }
    assert names >= {file.stem for file in TEMPLATES}
    rows = [
        line.split()
        for line in node.tutti("template", "show", "trim_table", "-o", "text").stdout.splitlines()
    ]
    assert ["sql.connection", "STRING", "yes"] in [row[:3] for row in rows]
    assert ["keep_days", "LONG", "no", "param", ">=", "1", "90"] in rows
    assert node.tutti("template", "show", "trim_table", "v9", code=None).returncode != 0


def test_usages_follow_loops_inheritance_and_versions_and_guard_a_deletion(node):
    def usages(*arguments):
        elements = json.loads(node.tutti("template", "usages", *arguments).stdout)["elements"]
        return sorted(
            (usage["workflow_id"], usage["step_id"], usage["job_type"], usage["version"])
            for usage in elements
        )

    for version in ("default", "v2", "unused"):
        node.tutti("template", "push", template_file(node, "base", version=version))
    node.tutti("template", "push", template_file(node, "derived", inherit_from={"base": "v2"}))
    node.push(workflow("uses-base", "id: a, type: base, jar: {path: a.jar}"))
    node.push(loop("uses-derived", "i: [1]", "id: b, type: derived, jar: {path: a.jar}"))
    direct, inherited = (
        ("uses-base", "a", "base", "default"),
        ("uses-derived", "each/b", "derived", "default"),
    )
    assert usages("base") == [direct, inherited]
    assert usages("base", "v2") == [inherited]
    assert usages("base", "--match", "uses-base") == [direct]
    node.tutti("template", "delete", "base", "unused")
    assert node.tutti("template", "delete", "base", "unused", code=None).returncode != 0
    assert "is used by 2 steps" in node.tutti("template", "delete", "base", code=None).stderr
    node.tutti("template", "show", "base")
    node.tutti("template", "delete", "base", "--force")
    assert node.call("GET", "/job-templates/base?version=v2").status == 404
