"""Environments that tutti.yaml declares: their values, credentials and limits, and personal environments."""

import json
import os
import subprocess
import sys

import pytest
from environment_projects import GeneratedProject
from harness import ROOT, eventually
from login_harness import LoginNode, tutti_at
from role_harness import MANUAL, User, grant

VALUES = {"params": {"schema": "{env_id}"}}
TEMPLATE = """{owner: a, status: stable, support: a, definition: {job_type: NAME.publish, step_type: Shell,
  params: {schema: {type: STRING, value: live}, script: {type: STRING, value: "echo ${schema}"}}}}"""
PYTHON = """import os, tutti
TARGET = "scratch" if os.environ.get("TUTTI_" + "ENV") else "live"
@tutti.step
def a(target: str) -> None:
    print(target)
@tutti.workflow(id="NAME.w")
def w() -> None:
    a(TARGET)
"""


def flow(job="type: shell, script: echo $schema", keys="params: {schema: live},", name="w"):
    return f"tutti: 2\nworkflow: {{id: NAME.{name}, {keys} jobs: [job: {{id: a, {job}}}]}}"


class Project:
    def __init__(self, node, path, name):
        self.node, self.path, self.name = node, path / name, name
        self.path.mkdir()
        self.declare()

    def declare(self, classes=None, **settings):
        self.write(
            {
                "tutti.yaml": json.dumps(
                    {
                        "project": {"name": self.name, **settings}
                        | ({"environments": classes} if classes else {})
                    }
                )
            }
        )

    def write(self, files):
        for name, text in files.items():
            (self.path / name).write_text(text.replace("NAME", self.name))

    def tutti(self, line, code=0, token=None, **variables):
        return tutti_at(
            self.path,
            *line.replace("NAME", self.name).split(),
            code=code,
            TUTTI_SERVER=self.node.url,
            TUTTI_PYTHON=sys.executable,
            TUTTI_TOKEN=token or self.node.admin_token,
            PYTHONPATH=f"{ROOT}/sdk/python/src",
            **variables,
        )

    def output(self, line, step="a"):
        run = json.loads(self.tutti(line).stdout)
        return self.tutti(
            f"logs {run['workflow_id']} {run['workflow_instance_id']} {step}"
        ).stdout.strip()

    def branch_token(self):
        return User(self.node, f"ci-{self.name}", f"edit project:{self.name}@pr-*").token


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off")
    yield started
    started.stop()


@pytest.fixture
def project(server, tmp_path, request):
    return Project(server, tmp_path, f"p{request.node.location[1]}")


def run_generated(server, path, generated, environment):
    """Returns the workflows that have failed."""
    own, shared = (
        Project(server, path, generated.name),
        Project(server, path, generated.name + "_shared"),
    )
    own.declare({"pr-*": VALUES})
    for part, files in ((shared, generated.shared), (own, generated.files)):
        part.write(files)
        part.tutti("push .")
    grant(server, f"project:{own.name}", f"edit project:{shared.name}")
    selection = environment and f"--env {environment}"
    if environment:
        own.tutti(f"push . {selection}")
    return {
        root
        for root in generated.roots
        if own.tutti(f"run {root} {selection}", code=None).returncode != 0
    }


@pytest.mark.parametrize("seed", range(int(os.environ.get("ENVIRONMENT_SEEDS", "1"))))
def test_an_environment_equals_production_with_the_value_replaced_in_all_files(
    server, tmp_path, seed
):
    actual, reference = (
        GeneratedProject(seed, f"{value}_{seed}", value, tmp_path / value, 12, 2)
        for value in ("live", "pr_1")
    )
    assert run_generated(server, tmp_path, reference, "") == set()
    refused = run_generated(server, tmp_path, actual, "pr-1")
    lines, expected = (
        set((tmp_path / value).read_text().splitlines()) for value in ("live", "pr_1")
    )
    print(
        f"{len(lines)} of {len(expected)} steps ran; {len(refused)} of {len(actual.roots)} workflows were refused"
    )
    assert lines <= expected
    assert refused <= {root for root, hides_value in actual.roots.items() if hides_value}
    hiding = {f"r{index}" for index, hides_value in enumerate(actual.roots.values()) if hides_value}
    assert {line.partition("n")[0] for line in expected - lines} <= hiding
    assert len(lines) > len(expected) / 2


def test_a_template_gets_the_value_of_an_environment_without_a_class(project):
    project.declare({"staging": VALUES})
    constant = flow("type: shell, script: echo $schema, params: {schema: live}", name="constant")
    project.write(
        {"t.yaml": TEMPLATE, "w.yaml": flow("type: NAME.publish", ""), "c.yaml": constant}
    )
    project.tutti("push .")
    project.tutti("env set NAME@pr-1 -p schema=pr_1")
    project.tutti("push . --env pr-1")
    assert [project.output("run NAME.w --env pr-1"), project.output("run NAME.w")] == [
        "pr_1",
        "live",
    ]
    assert project.output("run NAME.constant --env pr-1") == "pr_1"
    assert "has no value for [schema]" in project.tutti("run w.yaml", code=4).stderr


def test_a_branch_gains_nothing_by_editing_the_project_file(project):
    project.declare({"pr-*": VALUES | {"ttl": "1d", "triggers": False, "max_slots": 1}})
    project.write({"w.yaml": flow(keys="params: {schema: live, bucket: live},")})
    project.tutti("push .")
    token = project.branch_token()
    assert "warning" not in project.tutti("push . --env pr-1", token=token).stderr
    for classes in (
        None,
        {"pr-*": {"params": {"schema": "edited"}, "triggers": True, "connections": {"db": "dwh"}}},
    ):
        project.declare(classes)
        assert (
            "only a deployment to production"
            in project.tutti("push . --env pr-1", token=token).stderr
        )
        shown = project.node.get(f"/environments/{project.name}@pr-1")
        assert (shown["class"], shown["ttl_ms"], shown["triggers"]) == (
            {"name": "pr-*", "max_slots": 1},
            86_400_000,
            False,
        )
        assert project.output("run NAME.w --env pr-1") == "pr_1"
    for option in ("-p schema=live", "--unset schema", "--ttl none", "--ttl 2d", "--triggers"):
        assert (
            "class [pr-*]"
            in project.tutti(f"env set NAME@pr-1 {option}", code=4, token=token).stderr
        )
    project.declare({"pr-*": {"params": {"schema": "merged", "bucket": "test"}}})
    project.tutti("push . --env pr-2", token=token)
    assert project.node.get(f"/environments/{project.name}@pr-2")["params"] == {
        "schema": "pr_2",
        "bucket": "test",
    }
    assert project.node.get(f"/environments/{project.name}@pr-1")["params"] == {"schema": "pr_1"}
    for change, value in (("push .", "merged"), ("deployment rollback NAME", "pr_1")):
        project.tutti(change)
        project.tutti("push . --env pr-1")
        assert project.output("run NAME.w --env pr-1") == value
    project.tutti("env set NAME@other")
    for path in (".", "w.yaml"):
        assert (
            "has no value for [schema]" in project.tutti(f"push {path} --env other", code=4).stderr
        )


def test_one_secret_serves_all_environments_of_a_pattern(project):
    secrets = "secrets: {KEY: {secret: NAME/key, mask: false}, ALL: {secret: NAME/*, as: file, mask: false}}"
    project.write(
        {
            "w.yaml": flow(
                f"type: shell, script: set -e; printenv KEY; cat `printenv ALL`, {secrets}"
            )
        }
    )
    project.tutti("push .")
    token = project.branch_token()
    project.tutti("secret set NAME/key", stdin="of-production")
    assert f"{project.name}/key" in project.tutti("push . --env pr-1", token=token).stderr
    assert (
        "lacks the permission"
        in project.tutti(
            "secret set NAME/key --env NAME@pr-*", stdin="of-a-branch", code=None, token=token
        ).stderr
    )
    for selection in ("NAME@*", "pr-*", "pr-1"):
        project.tutti(f"secret set NAME/key --env {selection}", stdin=f"of-{selection}")
        assert project.output("run NAME.w --env pr-1").split() == [
            f"of-{selection}",
            f'{{"key":"of-{selection}"}}',
        ]
    assert "warning" not in project.tutti("push . --env pr-2", token=token).stderr
    assert project.node.get(f"/environments/{project.name}@pr-2")["shared_secrets"] == [
        f"{project.name}/key"
    ]
    assert (
        "applies only to secrets"
        in project.tutti("workflow pause NAME.w --env NAME@pr-*", code=None).stderr
    )
    project.tutti("secret delete NAME/key --env NAME@pr-*")
    assert project.output("run NAME.w --env pr-2").startswith("of-NAME@*")


def test_a_class_gets_a_connection_while_it_is_granted(project):
    project.node.push("connection: {name: shared/test, url: 'sqlite:///:memory:', max_steps: 1}")
    project.declare({"pr-*": {"connections": {"NAME/db": "shared/test"}}})
    project.write(
        {
            "w.yaml": flow("sql: {connection: NAME/db, query: select 1}"),
            "db.yaml": "connection: {name: NAME/db, url: 'sqlite:////absent/x'}",
        }
    )
    project.tutti("push .")
    assert "run on connection:shared/test" in project.tutti("push . --env pr-1").stderr
    project.tutti("run NAME.w --env pr-1", code=1)
    grant(project.node, f"project:{project.name}@*", "run connection:shared/test")
    assert "warning" not in project.tutti("push . --env pr-1").stderr
    project.tutti("run NAME.w --env pr-1")
    assert "class [pr-*]" in project.tutti("push db.yaml --env pr-1", code=4).stderr


def test_environments_leave_slots_and_storage_to_production(project):
    project.declare({"pr-*": {"max_stored_bytes": "1MB"}})
    project.write(
        {
            "w.yaml": flow(
                "type: shell, script: head -c 600000 /dev/zero > out, output_files: [out]"
            ),
            "jobs.yaml": flow(
                "type: worker, sub_type: enrich}, job: {id: b, type: worker, sub_type: enrich",
                name="jobs",
            ),
        }
    )
    project.tutti("push .")
    project.tutti("project set NAME --max-slots 2")
    for number in (1, 2):
        project.tutti(f"push . --env pr-{number}")
        project.tutti(f"run NAME.w --env pr-{number}", code=number - 1)
    assert f"{project.name}@pr-*" in project.tutti("why NAME.w 1 --env pr-2").stdout
    project.tutti("run NAME.jobs -d --env pr-1")
    eventually(
        lambda: "reserved for production" in project.tutti("why NAME.jobs 1 --env pr-1").stdout
    )
    project.tutti("run NAME.w")


def test_environments_get_three_quarters_of_the_free_bytes(project):
    project.declare({"pr-*": {}})
    project.write(
        {
            "w.yaml": flow(
                "type: shell, script: head -c $size /dev/urandom > out, output_files: [out]",
                "params: {size: 0},",
            )
        }
    )
    for line in (
        "push .",
        "push . --env pr-1",
        "push . --env dev",
        "project set NAME --max-stored-bytes 1000000",
    ):
        project.tutti(line)
    for options, code in (
        ("200000", 0),
        ("400000 --env pr-1", 0),
        ("250000 --env dev", 1),
        ("150000 --env dev", 0),
        ("200000", 0),
    ):
        project.tutti(f"run NAME.w -p size={options}", code=code)
    project.tutti("env delete NAME@pr-1 --wait")
    eventually(
        lambda: project.tutti("run NAME.w -p size=250000 --env dev", code=None).returncode == 0
    )


def test_a_python_trial_does_not_take_the_target_of_production(project):
    def python(*arguments):
        variables = {
            "TUTTI_SERVER": project.node.url,
            "TUTTI_TOKEN": project.node.admin_token,
            "PYTHONPATH": f"{ROOT}/sdk/python/src",
        }
        done = subprocess.run(
            [sys.executable, *arguments],
            cwd=project.path,
            env=os.environ | variables,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return done

    project.write({"other.yaml": flow(name="other"), ".tuttiignore": "!other.yaml"})
    project.tutti("push .")
    project.write({"w.py": PYTHON.replace('" + "', "")})
    trial = python("-m", "tutti", "run", "w.py")
    assert (
        project.tutti(f"logs {json.loads(trial.stdout)['workflow_id']} 1 a").stdout.strip()
        == "scratch"
    )
    assert "TUTTI_ENV" not in trial.stderr
    assert "without TUTTI_ENV" in python("-c", "import tutti, w; tutti.Client().trial(w.w)").stderr


def test_a_definition_that_depends_on_the_environment_is_not_promoted(project):
    project.write({"w.py": PYTHON})
    project.tutti("push . --env pr-1")
    assert project.output("run NAME.w --env pr-1") == "scratch"
    assert "w.py" in project.tutti("deployment promote NAME --from pr-1", code=4).stderr
    project.write(
        {"w.py": PYTHON.replace("a(TARGET)", "a('')").replace("print(target)", "print(TARGET)")}
    )
    project.tutti("push .", TUTTI_ENV="pr-1")
    project.tutti("deployment promote NAME --from pr-1")
    assert project.output("run NAME.w") == "live"


def test_a_trial_in_a_project_runs_in_a_personal_environment(project):
    project.declare({"*": VALUES}, exclude=["scratch.yaml"])
    project.write(
        {
            "t.yaml": TEMPLATE,
            "w.yaml": flow("type: NAME.publish"),
            "scratch.yaml": flow(name="scratch"),
        }
    )
    assert [project.output("run w.yaml"), project.output("run scratch.yaml")] == ["trial_ana"] * 2
    assert project.node.call("GET", f"/workflows/{project.name}.w/versions/latest").status == 404
    assert project.node.get(f"/environments/{project.name}@~")["ttl_ms"] == 7 * 86_400_000
    project.tutti("push .")
    assert project.output("run NAME.w -p schema=given") == "given"
    assert project.output("run w.yaml --only a --from 1") == "trial_ana"
    editor = User(project.node, "Bo.Li@example.com", f"edit project:{project.name}")
    stored = editor.ok(
        "POST",
        "/trials",
        {
            "properties": {},
            "workflow": editor.get(f"/workflows/{project.name}.w/versions/1")["workflow"],
        },
    )
    trial = stored["workflow_definition"]["workflow"]["id"]
    editor.ok("POST", f"/workflows/{trial}/versions/1/actions/start", MANUAL)
    project.tutti(f"run watch {trial} 1")
    assert project.tutti(f"logs {trial} 1 a").stdout.startswith("trial_bo_li_")


def test_a_file_can_be_tried_before_its_callers_are_updated(project):
    project.write(
        {
            "a.yaml": "tutti: 2\nworkflow: {id: NAME.a, jobs: [subworkflow: {id: a, workflow_id: NAME.w, params: {old: x}}]}"
        }
    )
    for name in ("old", "new"):
        project.write({"w.yaml": flow("type: noop", f"params: {{{name}: x}},")})
        project.tutti("run w.yaml")


def test_a_deployment_reports_what_no_file_defines(project):
    project.write(
        {
            "w.yaml": flow(),
            "stray.yaml": flow(keys="params: {schema: live}, schedule: '@daily',", name="stray"),
        }
    )
    project.tutti("project create NAME")
    project.tutti("push stray.yaml")
    (project.path / "stray.yaml").unlink()
    for _ in range(2):
        assert f"workflow [{project.name}.stray]" in project.tutti("push . --prune").stderr
    assert "stray" not in project.tutti("push . --env pr-1").stderr
