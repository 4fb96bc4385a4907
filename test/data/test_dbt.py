"""Dbt steps, with the real dbt on DuckDB and PostgreSQL."""

import json
import os
import re
import shutil
import subprocess
import sys

import duckdb
import pytest
import yaml
from harness import BIN, PATIENCE, ROOT, eventually
from host_harness import Host

DBT = ROOT / "build/dbt/bin/dbt"
# Records how it was called.
FAKE_DBT = """#!/usr/bin/env python3
import json, os, sys
with open(os.environ["TUTTI_WORK_DIR"] + "/calls", "a") as calls:
    print(json.dumps([sys.argv[1], open("version").read(), os.access(".", os.W_OK)]), file=calls)
print("10:00:00  Running\\n10:00:01  Encountered an error:\\nCompilation Error in model a")
sys.exit(0 if sys.argv[1] == "deps" else 2)
"""


@pytest.fixture
def project(tmp_path):
    if not DBT.exists():
        pytest.skip("dbt is not installed; run tools/dev/setup --tests")
    return shutil.copytree(ROOT / "examples/dbt", tmp_path / "dbt")


def dbt_host(directory, connection=None, **settings):
    settings = {
        "project": "dbt",
        "command": "build",
        "program": str(DBT),
        **({"connection": "db"} if connection else {}),
        **settings,
    }
    return Host(
        directory,
        "tutti._data.dbt.step:main",
        {"dbt": settings},
        {"TUTTI_CONNECTION": connection} if connection else {},
    )


def test_the_example_runs_from_a_bundle(node, project):
    example = (
        (ROOT / "examples/dbt.yaml")
        .read_text()
        .replace("dbt: {project", f"dbt: {{program: {DBT}, project")
    )
    (project.parent / "dbt.yaml").write_text(example)
    summary = node.tutti("run", project.parent / "dbt.yaml").stdout
    assert "dbt has written shop.duckdb only in a temporary copy" in summary
    step = "/workflows/dbt-example/instances/latest/runs/1/steps/marts"
    outputs = node.get(f"{step}/outputs")["outputs"]
    assert [outputs[name] for name in ("passed", "failed", "skipped", "failed_nodes")] == [
        3,
        0,
        0,
        [],
    ]
    models = node.get(f"{step}/attempts/1")["artifacts"]["tutti_data"]["models"]
    assert [(model["type"], model["name"], model["status"]) for model in models] == [
        ("seed", "orders", "success"),
        ("model", "revenue", "success"),
        ("test", "unique_revenue_region", "pass"),
    ]
    data = node.get(f"{step}/attempts/1")["artifacts"]["tutti_data"]
    assert [dataset["name"].rpartition(".")[2] for dataset in data["reads"] + data["writes"]] == [
        "orders",
        "revenue",
    ]
    assert [(check["name"], check["status"], check["datasets"]) for check in data["checks"]] == [
        (
            "unique_revenue_region",
            "passed",
            [{"namespace": "duckdb", "name": data["writes"][1]["name"]}],
        )
    ]
    assert {file["name"] for file in node.get(f"{step}/files")["files"]} == {
        "dbt results.md",
        "run_results.json",
    }


@pytest.mark.parametrize("name", ["marts.yaml", "marts.py"])
@pytest.mark.sample(name=["marts.yaml"])
def test_the_first_example_of_the_guide_builds_into_the_users_database(project, tmp_path, name):
    guide = (ROOT / "docs/integrations/dbt.md").read_text()
    workflow, command = re.findall(r"```\w+\n(.*?)```", guide, re.DOTALL)[:2]
    if name == "marts.py":
        call = re.search("In Python, write `(.*?)`", guide)[1]
        workflow = f"import tutti\n@tutti.workflow\ndef marts(minimum: int = 10):\n    {call}\n"
    (project / name).write_text(workflow)
    done = subprocess.run(
        [BIN / "tutti", *command.replace("marts.yaml", name).split()[1:]],
        cwd=project,
        env=os.environ
        | {
            "PATH": f"{DBT.parent}:{os.environ['PATH']}",
            "TUTTI_PYTHON": sys.executable,
            "XDG_STATE_HOME": str(tmp_path),
        },
        capture_output=True,
        text=True,
        timeout=3 * PATIENCE,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert "temporary copy" not in done.stdout + done.stderr
    with duckdb.connect(project / "shop.duckdb") as database:
        assert database.sql("from revenue").fetchall()


def run_script_as_dbt(project, script, variable):
    """Runs a step whose project is in the directory that the environment variable names."""
    (work := project.parent / "work").mkdir()
    program = project.parent / "script"
    program.write_text(f"#!/bin/sh\n{script}\n")
    program.chmod(0o755)
    settings = {"project": str(project), "command": "build", "program": str(program)}
    host = Host(work, "tutti._data.dbt.step:main", {"dbt": settings}, env={variable: str(project)})
    outcome = host.run()
    assert outcome.code == 0, outcome.log
    return outcome


@pytest.mark.parametrize(
    ("script", "lost"),
    [
        ("echo rows >> shop.duckdb", ["shop.duckdb"]),
        ("touch ../new.duckdb", ["../new.duckdb"]),
        ("mkdir out; touch out/revenue.parquet", ["out/revenue.parquet"]),
        ("cat shop.duckdb; mkdir __pycache__; touch .user.yml __pycache__/plugin.pyc", []),
    ],
)
def test_a_warning_names_what_dbt_writes_into_the_copy(project, script, lost):
    (project / "shop.duckdb").touch()
    (project / "packages.yml").touch()
    script = f'if [ "$1" = deps ]; then touch package-lock.yml; else {script}; fi'
    warnings = run_script_as_dbt(project, script, "TUTTI_BUNDLE").outputs.get("tutti_warnings", [])
    assert [re.search("has written (.*) only", text)[1] for text in warnings] == lost


@pytest.mark.parametrize(
    ("variable", "commands"), [("TUTTI_PROJECT_DIR", ["deps", "build"]), ("OTHER", ["build"])]
)
def test_a_project_gets_its_packages_in_place_but_not_if_it_is_installed_on_the_node(
    project, variable, commands
):
    (project / "packages.yml").touch()
    outcome = run_script_as_dbt(project, "echo $1 >> calls", variable)
    assert (project / "calls").read_text().split() == commands
    assert "tutti_warnings" not in outcome.outputs


@pytest.mark.nightly
def test_a_failure_names_the_model_and_its_error(project, tmp_path):
    (project / "models/broken.sql").write_text("select missing_column from {{ ref('orders') }}")
    (project / "models/after.sql").write_text("select * from {{ ref('broken') }}")
    connection = {
        "name": "db",
        "kind": "duckdb",
        "url": f"duckdb:///{tmp_path}/shop.duckdb",
        "options": {},
    }
    outcome = dbt_host(tmp_path, connection, vars={"minimum": 1}, exclude="revenue").run()
    assert outcome.message.startswith("dbt model broken failed: "), outcome.log
    assert "missing_column" in outcome.message
    assert outcome.outputs == {"passed": 1, "failed": 1, "skipped": 1, "failed_nodes": ["broken"]}
    assert "\x1b" not in outcome.log
    assert (tmp_path / "shop.duckdb").exists()
    assert not (project / "target").exists()


@pytest.mark.nightly
def test_a_stop_cancels_the_query_in_postgresql(project, postgres, tmp_path):
    def sleeping():
        return (
            postgres.psql(
                "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"
            ).strip()
            != "0"
        )

    (project / "models/slow.sql").write_text(
        "{{ config(materialized='table') }} select 1 as n from pg_sleep(1000)"
    )
    host = dbt_host(
        tmp_path, postgres.connection(), select="slow", schema="marts", vars={"minimum": 1}
    ).start()
    eventually(lambda: sleeping() or host.process.poll() is not None, PATIENCE)
    host.process.terminate()
    outcome = host.wait()
    assert outcome.code == 143, outcome.log
    eventually(lambda: not sleeping())


def test_a_repository_is_cloned_and_gets_its_packages(project, tmp_path):
    def git(*arguments):
        return subprocess.run(
            ["git", "-c", "user.name=a", "-c", "user.email=a@example.com", *arguments],
            cwd=project,
            check=True,
            capture_output=True,
            text=True,
        ).stdout.strip()

    (project / "packages.yml").touch()
    git("init")
    for version in ("old", "new"):
        (project / "version").write_text(version)
        git("add", ".")
        git("commit", "--no-gpg-sign", "-m", version)
    program = tmp_path / "fake"
    program.write_text(FAKE_DBT)
    program.chmod(0o755)
    outcome = dbt_host(
        tmp_path,
        project=".",
        git_repo=str(project),
        git_commit=git("rev-parse", "HEAD~"),
        program=str(program),
    ).run()
    assert (
        outcome.message
        == "dbt exited with code 2: Encountered an error: Compilation Error in model a"
    )
    assert list(map(json.loads, (tmp_path / "calls").read_text().splitlines())) == [
        ["deps", "old", True],
        ["build", "old", True],
    ]


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"project": "dbt/models"}, "dbt.project: dbt/models/dbt_project.yml does not exist"),
        ({"program": "no-such-dbt"}, "no-such-dbt was not found in the step's PATH"),
        ({"select": "a --profiles-dir /x"}, "dbt.select must be one or more selectors"),
        ({"select": " "}, "dbt.select must be one or more selectors"),
        ({"command": "test", "full_refresh": True}, "does not apply to the command test"),
        (
            {"connection": {"name": "db", "kind": "sqlite", "url": "sqlite://", "options": {}}},
            "generates no profile for sqlite",
        ),
    ],
)
def test_invalid_settings_fail_without_a_retry(project, settings, message):
    outcome = dbt_host(project.parent, **settings).run()
    assert message in outcome.message
    assert not outcome.retryable


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ("connection: db, profiles_dir: .", "either dbt.connection or dbt.profiles_dir"),
        ("command: run-operation", "requires dbt.macro"),
        ("macro: grant", "requires the command run-operation"),
        ("git_branch: main", "dbt.git_branch requires dbt.git_repo"),
        ("command: compile", "dbt.command must be one of"),
    ],
)
def test_a_push_rejects_settings_that_cannot_work(node, settings, message):
    file = node.file(
        f"workflow:\n  id: invalid\n  owner: ana\n  jobs:\n    - job: {{id: a, dbt: {{project: ., {settings}}}}}\n"
    )
    result = node.tutti("push", file, code=None)
    assert result.returncode != 0
    assert message in result.stderr


def test_variables_and_arguments_keep_their_values_as_yaml(tmp_path, project):
    values = {
        "rate": 0.00001,
        "list": [-1e22, 1.5e-7, 10],
        "text": '1e-05 " 1e-05 \x85 \u2028 \x7f é🙂',
    }
    program = tmp_path / "record"
    program.write_text('#!/bin/sh\nprintf "%s\\0" "$@" > "$TUTTI_WORK_DIR/arguments"\n')
    program.chmod(0o755)
    dbt_host(
        tmp_path, program=str(program), command="run-operation", macro="m", args=values, vars=values
    ).run()
    options = dict(
        word.partition("=")[::2] for word in (tmp_path / "arguments").read_text().split("\0")
    )
    assert yaml.safe_load(options["--vars"]) == yaml.safe_load(options["--args"]) == values


def test_the_results_decide_the_counts_and_the_failure(tmp_path, project):
    statuses = {
        "operation.p.hook": "success",
        "exposure.p.board": "no-op",
        "model.p.a": "success",
        "model.p.events": "partial success",
    }
    document = json.dumps(
        {"results": [{"unique_id": name, "status": status} for name, status in statuses.items()]}
    )
    program = tmp_path / "exits-with-0"
    program.write_text(
        f"#!/bin/sh\nmkdir -p $DBT_TARGET_PATH && echo '{document}' > $DBT_TARGET_PATH/run_results.json\n"
    )
    program.chmod(0o755)
    outcome = dbt_host(tmp_path, program=str(program)).run()
    assert outcome.outputs == {"passed": 1, "failed": 1, "skipped": 0, "failed_nodes": ["events"]}
    assert outcome.message.startswith("dbt model events failed")
