"""`tutti push` and `tutti validate` of directories. The reference for a project is the push of each file alone."""

import json
import sys

import pytest
from harness import ROOT, eventually
from login_harness import tutti_at

FLOW = "import tutti\n\n@tutti.step\ndef one() -> int:\n    return 1\n\n@tutti.workflow(id='NAME')\ndef flow() -> int:\n    return one()\n"
DAG = "from airflow.sdk import DAG\n"
SCRIPT = (
    "import tutti\nraise SystemExit('a script must not be executed, whatever workflow it starts')\n"
)
TEMPLATE = """owner: ana
status: stable
support: ana
definition: {job_type: kinds.say, step_type: Shell, description: Greets, params: {command: {type: STRING, value: echo hello}}}
"""
DBT = {
    "dbt/dbt_project.yml": "name: shop\n",
    "dbt/models/schema.yml": "sources: [{name: raw}]\n",
    "dbt/models/orders.sql": "select 1\n",
    "dbt/profiles.yml": "shop: {{ env_var('X') }\n",
}
# Implements the CLI's side of the protocol without Airflow: each file is a DAG.
AIRFLOW_PACKAGE = """import json, os, pathlib, sys
if sys.argv[1] != "export":
    print(json.dumps([os.environ["TUTTI_SERVER"], *sys.argv[1:]]))
    sys.exit(1)
request = {"files": [sys.argv[2]], "prefix": ""} | (json.load(open(sys.argv[6])) if sys.argv[5:] else {})
steps = [{"step": {"id": "a", "type": "NoOp"}}]
workflows = [{"file": file, "definition": {"properties": {}, "workflow": {"id": request["prefix"] + pathlib.Path(file).stem, "steps": steps}}}
             for file in request["files"]]
pathlib.Path(sys.argv[4], "manifest.json").write_text(json.dumps({"format": 1, "main": "", "workflows": workflows}))
"""


def workflow(name, job="type: noop", more=""):
    return f"tutti: 1\nworkflow:\n  id: {name}\n  owner: ana\n  jobs:\n    - job: {{id: a, {job}}}\n{more}"


class Directory:
    def __init__(self, node, path):
        self.node = node
        self.path = path

    def write(self, files):
        for name, text in files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_bytes(text if isinstance(text, bytes) else text.encode())

    def tutti(self, *words, code=0):
        return tutti_at(
            self.path,
            *words,
            code=code,
            TUTTI_SERVER=self.node.url,
            TUTTI_USER="ana",
            TUTTI_PYTHON=sys.executable,
            PYTHONPATH=f"{ROOT}/sdk/python/src:{self.path}/.packages",
        )

    def changes(self, *words):
        return {
            change["name"]: change["action"]
            for change in json.loads(self.tutti("push", ".", *words).stdout)["changes"]
        }

    def exists(self, name):
        return self.node.call("GET", f"/workflows/{name}/versions/latest").status == 200


@pytest.fixture
def here(node, tmp_path):
    return Directory(node, tmp_path)


def test_a_project_has_all_kinds_and_an_edit_changes_only_its_users(here, start_node):
    here.write(
        DBT
        | {
            "tutti.yaml": "project: {name: kinds, exclude: [drafts/]}",
            ".tuttiignore": "/dbt/\n*.sh\n",
            "drafts/x.yaml": "workflow: 1",
            "models.yaml": workflow(
                "kinds.models", "type: shell, bundle: dbt, script: cat models/orders.sql"
            ),
            "say.yaml": TEMPLATE,
            "script.yaml": workflow("kinds.script", "type: shell, script: {file: run.sh}"),
            "run.sh": "true\n",
            "start.py": SCRIPT,
            "greet.yaml": workflow("kinds.greet", "type: kinds.say"),
            "db.json": '{"connection": {"name": "kinds/db", "url": "sqlite:///:memory:"}}',
            "rows.yaml": "source: {signal: kinds.rows, every: 1h, sql: {connection: kinds/db, query: 'select 1 as id'}}",
            "a.py": FLOW.replace("NAME", "kinds.first"),
            "b.py": FLOW.replace("NAME", "kinds.second"),
            "c.py": "import tutti, b\n@tutti.workflow(id='kinds.parent')\ndef parent() -> int:\n    return b.flow()\n",
        }
    )
    assert (
        "dbt/dbt_project.yml, dbt/models/schema.yml, dbt/profiles.yml, start.py"
        in here.tutti("validate", ".").stderr
    )
    assert list(here.changes().values()) == ["CREATE"] * 9
    alone = Directory(start_node(), here.path)
    for name in ("models", "script"):
        alone.tutti("push", f"{name}.yaml")
        route = f"/workflows/kinds.{name}/versions/latest"
        assert here.node.get(route)["workflow"] == alone.node.get(route)["workflow"]
    here.write(
        {
            "dbt/models/orders.sql": "select 2\n",
            "b.py": FLOW.replace("NAME", "kinds.second").replace("return 1", "return 2"),
            "greet.yaml": workflow("kinds.greet", "type: kinds.say, timeout: 1h"),
        }
    )
    assert here.changes() == dict.fromkeys(
        ["kinds.models", "kinds.second", "kinds.parent", "kinds.greet"], "UPDATE"
    )
    for name, output in {"kinds.models": "select 2\n", "kinds.greet": "hello\n"}.items():
        here.tutti("run", name)
        assert here.tutti("logs", name, "1", "a").stdout == output
    here.tutti("run", "kinds.parent")
    assert here.node.get("/workflows/kinds.second/instances/1/runs/1")["workflow_version_id"] == 2


def test_a_dry_run_shows_the_schedules_and_binds_the_push(here):
    here.write(
        {
            "tutti.yaml": "project: {name: plan}",
            "a.yaml": workflow("plan.a", more="  schedule: 0 6 1 1 *"),
            "b.yaml": workflow("plan.b"),
        }
    )
    assert here.changes("--dry-run") == here.changes()
    assert "plan is up to date" in here.tutti("push", f"{here.path}/", "-o", "text").stdout
    (here.path / "a.yaml").unlink()
    here.write({"b.yaml": workflow("plan.b", more="  schedule: 0 7 1 1 *")})
    page = here.tutti("push", ".", "--prune", "--dry-run", "-o", "text").stdout
    for text in (
        "Turns off: time trigger [0 6 1 1 *]",
        "Turns on: time trigger [0 7 1 1 *]",
        "--expected-deployment 1",
    ):
        assert text in page
    assert here.changes("--prune=false", "--expected-deployment", "1") == {
        "plan.a": "KEEP",
        "plan.b": "UPDATE",
    }
    here.tutti("push", ".", "--prune", "--expected-deployment", "1", code=4)


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        ("z.yaml", workflow("bad.z", "type: shel"), "z.yaml:6:"),
        ("z.yaml", workflow("bad.a"), "also defines"),
        ("z.yaml", workflow("bad.z", "type: shell, script: {file: gone.sh}"), "gone.sh"),
        ("z.yaml", "# A conflict\n<<<<<<< HEAD\n" + workflow("bad.z"), "z.yaml:"),
        ("z.yaml", "workfow: {id: bad.z, jobs: []}", "z.yaml:"),
        (
            "z.yaml",
            workflow("bad.z").encode("utf-16"),
            "z.yaml: error: the file or its name is not UTF-8",
        ),
        ("z.json", '{"connection": {', "z.json:"),
        ("z.py", FLOW + "(", "SyntaxError"),
        ("tutti.yaml", "", "tutti.yaml:1:1: error: the project file is empty"),
        ("tutti.yaml", "---\r\n# project:", "add the line 'project: {name: NAME}'"),
        ("tutti.yaml", "project: {name: bad, environment_params: [n]}", "{params: {n: "),
        ("tutti.yaml", "project: {name: bad, edition: 1}", "there are no editions"),
        (
            "tutti.yaml",
            "project: {name: bad, environments: {ci: {params: {shcema: ci}}}}",
            "[shcema], which no workflow",
        ),
        ("tutti.yaml", "project: {name: bad, exlude: []}", "tutti.yaml:1:"),
        ("sink.yaml", "sink: {name: [", "sink.yaml"),
    ],
    ids=range(15),
)
def test_push_and_validate_reject_the_same_projects(here, name, text, message):
    here.write({"tutti.yaml": "project: {name: bad}", "a.yaml": workflow("bad.a"), name: text})
    for words in (["validate", "--strict"], ["validate", "--remote"], ["push", "--prune"]):
        assert message in here.tutti(*words, ".", code=4).stderr
    assert not here.exists("bad.a")


def test_a_file_of_a_helm_chart_is_no_damaged_template(here):
    here.write(
        {
            "tutti.yaml": "project: {name: chart}",
            "a.yaml": workflow("chart.a"),
            "service.yaml": '{{ template "common.service" . }}\n{{- define "x" -}}\n{{- end -}}\n',
        }
    )
    here.tutti("validate", ".")


def test_only_the_server_rejects_an_id_outside_the_project_because_it_may_be_adopted(here):
    here.write({"tutti.yaml": "project: {name: bad}", "z.yaml": workflow("other.z")})
    assert 'note: the workflow id "other.z"' in here.tutti("validate", "--strict", ".").stderr
    for words in (["validate", "--remote"], ["push"]):
        assert "other.z" in here.tutti(*words, ".", code=4).stderr


def test_directories_that_are_not_searched_are_named(here):
    here.write(
        {
            "tutti.yaml": "project: {name: outer, exclude: ['!made/']}",
            ".gitignore": "build/\nmade/\n",
            "build/a.yaml": workflow("outer.a"),
            "made/a.yaml": workflow("outer.a"),
            "inner/tutti.yaml": "project: {name: inner}",
            "inner/a.yaml": workflow("inner.a"),
            "test_a.py": FLOW,
            "venv/pyvenv.cfg": "",
            "venv/a.py": FLOW,
        }
    )
    (here.path / "loop").symlink_to(".")
    response = json.loads(here.tutti("push", ".").stdout)
    assert (response["ignored"], response["counts"]["created"]) == (
        ["build/", "inner/", "loop/", "test_a.py"],
        1,
    )


def test_a_file_that_exists_is_pruned_only_if_it_is_excluded(here):
    files = {
        "empty.yaml": workflow("kept.a"),
        "made/b.yaml": workflow("kept.b"),
        "module/c.yaml": workflow("kept.c"),
        "flow.py": FLOW.replace("NAME", "kept.d"),
    }
    here.write(files | {"tutti.yaml": "project: {name: kept}", "e.yaml": workflow("kept.e")})
    here.changes()
    here.write(
        {
            "empty.yaml": "",
            ".gitignore": "made/",
            "flow.py": files["flow.py"] + "del flow\n",
            ".gitmodules": "\tpath = module\n",
        }
    )
    (here.path / "module/c.yaml").unlink()
    here.changes("--env", "dev")
    promote = ["deployment", "promote", "kept", "--from", "dev"]
    for words in (["push", "."], promote):
        errors = here.tutti(*words, "--prune", code=4).stderr
        assert all(f"{name}: error: this file was skipped" in errors for name in files), errors
    assert list(here.changes().values()) == ["KEEP"] * 4
    here.write({"tutti.yaml": "project: {name: kept, exclude: [made/, module/, flow.py]}"})
    here.changes("--env", "dev")
    (here.path / "empty.yaml").unlink()
    here.changes("--env", "dev")
    assert json.loads(here.tutti(*promote, "--prune").stdout)["counts"]["retired"] == 4


def test_trying_a_part_of_a_project_leaves_production_unchanged(here):
    here.write(
        {
            "tutti.yaml": "project: {name: part, environment_connections: test}",
            "flows/a.yaml": workflow("part.a"),
            "test/db.yaml": "connection: {name: part/db, url: 'sqlite:///:memory:'}",
        }
    )
    here.changes()
    here.changes("--env", "dev")
    here.tutti("project", "create", "neighbor")
    here.tutti("env", "set", "neighbor@dev")
    here.write({"flows/a.yaml": workflow("part.a", "type: shell, script: echo draft")})
    here.tutti("run", "flows/a.yaml")
    assert here.tutti("logs", "part.a", "1", "a", "--env", "part@trial-ana").stdout == "draft\n"
    for words in (
        ["run", "flows/a.yaml", "--version", "1"],
        ["push", "flows/"],
        ["push", "test/db.yaml"],
    ):
        here.tutti(*words, code=2)
    here.tutti("push", "test/db.yaml", "--env", "dev")
    here.tutti("run", "flows/a.yaml", "--env", "dev")
    assert (
        "runs version 2"
        in here.tutti("deployment", "promote", "part", "--from", "dev", code=4).stderr
    )
    assert here.node.get("/workflows/part.a/overview")["latest_version_id"] == 1
    here.changes("--env", "dev")
    here.tutti("deployment", "promote", "part", "--from", "dev")


def test_an_unchanged_file_follows_its_environment_and_keeps_its_warnings(here):
    here.write(
        {
            "tutti.yaml": "project: {name: same}",
            "db.yaml": "connection: {name: same/db, url: 'sqlite:///:memory:'}",
            "a.yaml": workflow(
                "same.a", "sql: {connection: same/db, query: 'select :n'}", "  params: {n: 1}"
            ),
        }
    )
    switches = ["--triggers", "--triggers", "--triggers=false"]
    assert [here.changes("--env", "dev", switch).get("same.a") for switch in switches] == [
        "CREATE",
        None,
        "UPDATE",
    ]
    here.write({"tutti.yaml": "project: {name: same, environments: {ci: {params: {n: 0}}}}"})
    here.tutti("env", "set", "same@dev", "-p", "n=2")
    assert here.changes("--env", "dev")["same.a"] == "UPDATE"
    here.changes()
    (here.path / "db.yaml").unlink()
    assert "[same.a] still uses it" in here.tutti("push", ".", "--prune", code=4).stderr


def test_an_environment_that_has_expired_does_not_get_the_values_of_production(here):
    here.write(
        {
            "tutti.yaml": "project: {name: brief}",
            "a.yaml": workflow("brief.a", "type: shell, script: echo $db", "  params: {db: live}"),
        }
    )
    here.changes()
    here.tutti("env", "set", "brief@pr", "-p", "db=test")
    assert (
        "[db], which no class in tutti.yaml has"
        in here.tutti("push", ".", "--env", "pr", code=4).stderr
    )
    here.write({"tutti.yaml": "project: {name: brief, environments: {ci: {params: {db: ci}}}}"})
    assert [here.changes("--env", "pr"), here.changes("--env", "pr"), here.changes()] == [
        {"brief.a": "CREATE"},
        {},
        {},
    ]
    here.tutti("run", "brief.a", "--env", "pr")
    assert here.tutti("logs", "brief.a", "1", "a", "--env", "pr").stdout == "test\n"
    assert (
        "has no value for [db]"
        in here.tutti(
            "deployment", "promote", "brief", "--from", "pr", "--env", "qa", code=4
        ).stderr
    )
    here.tutti("env", "set", "brief@pr", "--ttl", "1s")
    eventually(lambda: here.node.get("/environments?project=brief")["elements"] == [])
    for words in (["push"], ["push", "--dry-run"], ["validate", "--remote"]):
        assert (
            "tutti env set brief@pr -p db=VALUE"
            in here.tutti(*words, ".", "--env", "pr", code=4).stderr
        )
    assert here.node.get("/environments?project=brief")["elements"] == []


def test_a_value_of_an_environment_that_no_workflow_would_use_is_rejected(here):
    source = FLOW.replace("NAME", "typo.a").replace("flow()", "flow(rows: int = 1)")
    here.write(
        {
            "tutti.yaml": "project: {name: typo}",
            "a.yaml": workflow("typo.b", more="  description: Counts rows"),
        }
    )
    here.changes("--env", "dev")
    here.write(
        {
            "tutti.yaml": "project: {name: typo, environments: {ci: {params: {rows: 0}}}}",
            "b.py": source,
        }
    )
    here.tutti("env", "set", "typo@dev", "-p", "rows=2", "-p", "rwos=3")
    assert "--unset rwos" in here.tutti("push", ".", "--env", "dev", code=4).stderr
    here.tutti("env", "set", "typo@dev", "--unset", "rwos")
    here.changes("--env", "dev")
    assert (
        here.node.get("/workflows/env--typo--dev.typo.a/versions/active")["workflow"]["params"][
            "rows"
        ]["value"]
        == 2
    )
    here.write({"b.py": source.replace("rows", "row_count")})
    assert "[rows], which no workflow" in here.tutti("push", ".", "--env", "dev", code=4).stderr
    here.tutti("deployment", "rollback", "typo", "--env", "dev")


def test_a_large_manifest_is_uploaded_in_pieces(here):
    here.write(
        {"tutti.yaml": "project: {name: large}"}
        | {f"{n}.yaml": workflow(f"large.w{n}", more="#" * 300_000) for n in range(5)}
    )
    assert len(here.changes("--env", "dev")) == 5


def test_without_a_project_file_only_yaml_and_json_are_pushed(here):
    here.write(
        {"tutti.yaml": workflow("plain"), "flow.py": FLOW, "dag.py": DAG, "start.py": SCRIPT}
    )
    for words in (["validate", "--strict"], ["push"]):
        done = here.tutti(*words, ".")
        assert [entry["file"] for entry in json.loads(done.stdout)] == ["./tutti.yaml"]
        assert all(
            text in done.stderr
            for text in ("flow.py: warning: ignored", "dag.py: warning: ignored", "start.py")
        )
    assert (
        "requires a directory with the project file"
        in here.tutti("push", ".", "--prune", code=2).stderr
    )


def test_dags_reach_the_airflow_package(here):
    here.write({"dags/nightly.py": DAG, "dags/settings.yaml": "source: s3"})
    for words in (
        ["push", "dags"],
        ["validate", "dags"],
        ["run", "dags/nightly.py"],
        ["airflow", "check"],
    ):
        assert "tutti-airflow) is not installed" in here.tutti(*words, code=2).stderr
    here.write({".packages/tutti_airflow.py": AIRFLOW_PACKAGE})
    here.tutti("validate", "dags")
    assert [json.loads(here.tutti("push", "dags").stdout)[0]["unchanged"] for _ in range(2)] == [
        False,
        True,
    ]
    here.tutti("run", "dags/nightly.py")
    forwarded = here.tutti(
        "airflow", "load", "--pools", "a b", "--dry-run", "--server", here.node.address, code=4
    )
    assert json.loads(forwarded.stdout) == [
        here.node.url,
        "load",
        "--pools=a b",
        "--dry-run",
        "--json",
    ]
    here.write(
        {
            "tutti.yaml": "project: {name: air, airflow: [dags/], exclude: [settings.yaml]}",
            "old.py": DAG,
            "a.yaml": workflow("air.a"),
        }
    )
    assert here.changes() == {"air.a": "CREATE", "air.nightly": "CREATE"}
    run = json.loads(here.tutti("run", "dags/nightly.py").stdout)
    assert run["workflow_id"] == "env--air--trial-ana.air.nightly"


def test_a_dag_folder_need_not_import_airflow(here):
    here.write(
        {
            "dags/made.py": "# An Airflow DAG\nimport factory\n",
            "zipped/dags/all.zip": "",
            "plain/dags/a.yaml": workflow("among-dags"),
        }
    )
    for words in (["push", "dags"], ["run", "dags/made.py"], ["push", "zipped/dags"]):
        assert "tutti-airflow) is not installed" in here.tutti(*words, code=2).stderr
    here.tutti("push", "plain/dags")


def test_init_creates_a_valid_project_and_replaces_no_file(here):
    here.write({"shop/README.md": "mine", "taken/pytest.ini": "mine"})
    here.tutti("init", "shop/")
    here.tutti("validate", "--strict", "shop")
    assert (here.path / "shop/README.md").read_text() == "mine"
    here.tutti("init", "taken")
    assert sorted(path.name for path in (here.path / "taken").iterdir()) == [
        "pytest.ini",
        "tutti.yaml",
    ]
    here.write({"old/tutti.yaml": "project: {name: kept}"})
    assert "tutti.yaml already exists" in here.tutti("init", "old", code=4).stderr
    assert (here.path / "old/tutti.yaml").read_text() == "project: {name: kept}"
    assert "--name" in here.tutti("init", "My Shop", code=2).stderr


def test_init_names_the_rule_for_existing_workflows_and_keeps_one_readme(here):
    flow = "import tutti\n@tutti.workflow\ndef etl(): pass"
    here.write({"shop/Readme.md": "mine", "shop/flow.py": flow, "shop/old.yaml": workflow("old")})
    note = here.tutti("init", "shop").stderr
    assert "includes flow.py and 1 more" in note and '@tutti.workflow(id="shop.' in note
    assert not (here.path / "shop/README.md").exists()
    assert (here.path / "shop/workflows/revenue.py").exists()
    assert here.tutti("init", "new").stderr == ""
    assert (here.path / "new/README.md").exists()
