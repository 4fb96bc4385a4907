"""What a deployment means for unfinished runs, other teams and the deployed commit."""

import json

import pytest
from harness import eventually
from login_harness import LoginNode
from manifest_harness import Project, actions, flow
from role_harness import MANUAL, User

CONNECTION = "connection: {name: PROJECT/db, url: 'sqlite:///:memory:'}"
GIT = {
    "origin": "https://example.com/acme/data.git",
    "sha": "a" * 40,
    "timestamp": 2000,
    "branch": "main",
}


def call(callee, arguments=""):
    return f"subworkflow: {{id: call, workflow_id: '{callee}', job_params: {{{arguments}}}}}"


def echo(text):
    return f"job: {{id: a, type: shell, script: 'echo {text}'}}"


def query(connection):
    return f"job: {{id: a, sql: {{connection: {connection}, query: select 1}}}}"


def template(param, value="x"):
    params = {
        "script": {"type": "STRING", "value": f"echo ${{{param}}}"},
        param: {"type": "STRING", "value": value},
    }
    return json.dumps(
        {
            "status": "stable",
            "support": "us",
            "definition": {"job_type": "PROJECT.say", "step_type": "Shell", "params": params},
        }
    )


def kinds(result):
    return [found["kind"] for found in result["consequences"]]


def queue(project, name):
    project.node.tutti("workflow", "pause", f"{project.name}.{name}")
    project.node.ok("POST", f"{project.workflow(name)}/versions/active/actions/start", MANUAL)


def status(project, name, instance=1):
    return project.node.get(
        f"{project.workflow(name)}/instances/{instance}/runs/1/status?wait_ms=60000"
    )["status"]


def resume(project, name):
    project.node.tutti("workflow", "resume", f"{project.name}.{name}")
    return status(project, name)


def log(project, name, instance=1):
    assert status(project, name, instance) == "SUCCEEDED"
    return project.node.get(
        f"{project.workflow(name)}/instances/{instance}/runs/1/steps/a/attempts/1/logs"
    )["text"].strip()


@pytest.fixture
def project(node):
    return Project(node)


def test_a_waiting_run_is_not_surprised_by_a_renamed_argument(node, project):
    def files(name):
        parent = flow(
            "nightly", job=call("PROJECT.load", f"{name}: us").replace("job_params", "params")
        )
        return {
            "load": flow("load", f"{name}: eu", echo(f"${name}")),
            "nightly": f"tutti: 2\n{parent}",
        }

    project.deploy(files("region"))
    queue(project, "nightly")
    assert kinds(project.deploy(files("market"))) == ["UNFINISHED_RUNS"]
    assert resume(project, "nightly") == "SUCCEEDED"
    assert log(project, "load") == "us"
    shown = node.tutti("get", f"{project.name}.nightly", 1, "-o", "text").stdout
    assert "[region] is not declared" not in shown


def test_a_run_keeps_a_changed_and_then_retired_template(project):
    user = {"a": flow("a", job="job: {id: a, type: PROJECT.say}")}
    for word in ("one", "two"):
        project.deploy(user | {"say": template("word", word)})
        queue(project, "a")
    assert actions(project.deploy({}, prune=True)) == {"a": "RETIRE", "say": "RETIRE"}
    resume(project, "a")
    assert [log(project, "a", instance) for instance in (1, 2)] == ["one", "two"]


@pytest.mark.parametrize("action", ["move", "stop"])
def test_a_rollback_lists_queued_runs_and_can_then_change_them(node, project, action):
    for word in ("good", "bad"):
        project.deploy(
            {
                "a": flow(
                    "a", f"schedule: '0 6 1 1 *'\n  word: {word}", echo("$word $TARGET_RUN_DATE")
                )
            }
        )
    node.tutti("workflow", "pause", f"{project.name}.a")
    node.tutti("backfill", f"{project.name}.a", "--from", "2020-01-01", "--to", "2021-12-31")
    eventually(
        lambda: (
            [
                found.get("instances")
                for found in project.act("rollback", dry_run=True)["consequences"]
            ]
            == [[1, 2]]
        )
    )
    assert "2 queued" in project.act("rollback")["changes"][0]["warnings"][0]
    assert (
        "name deployment 1"
        in node.tutti("deployment", "rollback", project.name, "--queued", action, code=4).stderr
    )
    node.tutti("deployment", "rollback", project.name, 1, "--queued", action)
    assert project.act("rollback", number=1, queued=action)["status"] == "UNCHANGED"
    assert resume(project, "a") == ("SUCCEEDED" if action == "move" else "STOPPED")
    if action == "move":
        assert [log(project, "a", instance) for instance in (1, 2)] == [
            "good 20200101",
            "good 20210101",
        ]


@pytest.mark.parametrize(
    ("file", "changed", "keys", "job"),
    [
        ("audit", flow("audit", "dataset: none"), "", call("SHARED.audit", "table: clicks")),
        ("audit", flow("audit", "dataset: none"), "table: clicks", call("SHARED.audit")),
        ("audit", None, "", call("SHARED.audit")),
        ("say", template("text"), "", "job: {id: a, type: SHARED.say, word: hello}"),
        ("say", None, "", "job: {id: a, type: SHARED.say}"),
        ("db", None, "", query("SHARED/db")),
    ],
    ids=[
        "argument",
        "inherited argument",
        "workflow",
        "template argument",
        "template",
        "connection",
    ],
)
def test_breaking_another_team_needs_a_flag(project, file, changed, keys, job):
    files = {"audit": flow("audit", "table: none"), "say": template("word"), "db": CONNECTION}
    project.deploy(files)
    other = Project(project.node)
    assert not kinds(other.deploy({"a": flow("a", keys, job.replace("SHARED", project.name))}))
    compatible = {"audit": flow("audit", "table: all\n  more: 1"), "say": template("word", "y")}
    takes_the_default = job.endswith("SHARED.say}")
    assert kinds(project.deploy(files | compatible)) == ["CHANGED_DEPENDENT"] * takes_the_default
    files = {path: text for path, text in (files | {file: changed}).items() if text}
    plan = project.deploy(files, prune=True, dry_run=True)
    assert [(x["kind"], x["path"], x["workflow_id"], x["owner"]) for x in plan["consequences"]] == [
        ("BROKEN_DEPENDENT", file, f"{other.name}.a", f"project:{other.name}")
    ]
    assert plan["needs_allow_breaking"]
    assert project.reason("?prune=true", project.manifest(files)) == "breaking_deployment"
    assert (
        project.deploy(files, prune=True, allow_breaking=True)["consequences"]
        == plan["consequences"]
    )
    project.act("rollback")
    assert project.reason("/actions/rollback") == "breaking_deployment"
    project.node.tutti("deployment", "rollback", project.name, "--dry-run", code=4)


def test_a_plan_names_the_follower_of_a_workflow_that_it_retires(project):
    follower = {"b": flow("b", 'start_on: {"workflow:PROJECT.a/failed": {}}')}
    assert not kinds(project.deploy(follower | {"a": flow("a")}))
    assert kinds(project.deploy(follower, prune=True, dry_run=True)) == ["BROKEN_DEPENDENT"]


def test_a_plan_names_the_consumer_of_a_signal_that_loses_its_last_producer(project):
    consumer = {"c": flow("c", "start_on: {PROJECT.done: {n: $n}}")}
    for name in "ab":
        producer = {
            name: flow(name, job="job: {id: a, type: noop, announce: {PROJECT.done: {n: 1}}}")
        }
        assert not kinds(project.deploy(consumer | producer, prune=True))
    assert project.reason("?prune=true", project.manifest(consumer)) == "breaking_deployment"


def test_misspelled_names_fail_a_strict_validation(node, tmp_path):
    name = Project(node).name
    (tmp_path / "tutti.yaml").write_text(f"project: {{name: {name}}}")
    text = "tutti: 2\n" + flow(
        "a",
        "dag: sequential",
        f"{query('PROJECT/dbb')}, subworkflow: {{id: b, workflow_id: PROJECT.absent}}",
    )
    (tmp_path / "a.yaml").write_text(text.replace("PROJECT", name))
    assert kinds(json.loads(node.tutti("push", tmp_path).stdout)) == ["DANGLING_NAME"] * 2
    output = node.tutti("validate", "--strict", "--remote", tmp_path, code=4).stdout
    assert f"{name}/dbb" in output
    assert f"{name}.absent" in output


def test_a_renamed_connection_stays_while_a_run_needs_it(node, project):
    def files(name):
        return {
            name: CONNECTION.replace("/db", f"/{name}"),
            "a": flow("a", job=call("PROJECT.b")),
            "b": flow("b", job=query(f"PROJECT/{name}")),
        }

    project.deploy(files("db"))
    queue(project, "a")
    for _ in range(2):
        assert actions(project.deploy(files("dwh"), prune=True))["db"] == "KEEP"
    node.ok("PUT", f"{project.workflow('a')}/actions/stop")
    assert actions(project.deploy(files("dwh"), prune=True)) == {"db": "RETIRE"}


def test_a_plan_reports_an_older_commit_and_another_origin(project):
    project.deploy({"a": flow("a")}, GIT)
    for change, expected in [
        ({"timestamp": 3000}, []),
        ({"origin": "git@example.com:Acme/data"}, []),
        ({"timestamp": 1000}, ["OLDER_COMMIT"]),
        ({"origin": "https://example.com/acme/fork"}, ["OTHER_ORIGIN"]),
        ({"path": "other"}, ["OTHER_ORIGIN"]),
    ]:
        assert kinds(project.deploy({}, GIT | change, dry_run=True)) == expected, change
    project.deploy({}, GIT | {"timestamp": 3000})
    assert not kinds(project.act("rollback"))
    project.deploy({}, GIT | {"timestamp": 1000, "branch": "old"}, prune=True)
    assert not kinds(project.deploy({"a": flow("a")}, GIT))


def test_the_promotion_of_a_second_branch_reports_what_it_undoes(project):
    project.deploy({"a": flow("a")})
    for branch, names, expected in [
        ("pr-1", "ab", []),
        ("pr-2", "ac", ["UNDONE_CHANGES"]),
        ("pr-3", "acd", []),
    ]:
        project.deploy({name: flow(name) for name in names}, environment=branch)
        assert kinds(project.act("promote", prune=True, **{"from": branch})) == expected


def test_a_pull_request_learns_of_a_shorter_retention_and_a_rollback_keeps_the_longer(
    tmp_path, request
):
    node = LoginNode(tmp_path, "--shards", 1)
    request.addfinalizer(node.stop)
    node.ok("POST", "/projects", {"name": "sales"})
    main = Project(node, "sales", User(node, "ci", "edit project:sales").headers)
    branch = Project(
        node, "sales", User(node, "pr", "edit project:sales@pr-*", "view project:sales").headers
    )
    main.deploy({"a": flow("a", "retention: {max_age: 90d}")})
    shorter = {"a": flow("a", "retention: {max_age: 30d}")}
    for options in ({"environment": "pr-1"}, {"dry_run": True}):
        assert "requires admin" in str(branch.deploy(shorter, **options)["changes"])
    assert (
        branch.post("", branch.manifest({})).status
        == main.post("", main.manifest(shorter)).status
        == 403
    )
    assert (
        Project(node, "sales", User(node, "guest").headers)
        .post("", main.manifest(shorter), dry_run=True)
        .status
        == 403
    )
    main.deploy({"a": flow("a", "retention: {max_age: 365d}")})
    assert "longer retention" in str(main.act("rollback")["changes"])
    main.deploy({"a": flow("a", "retention: {max_age: 90d}\n  description: changed")})
    assert main.version("a")["properties_snapshot"]["retention"] == {"max_age": "365d"}


def test_a_restart_names_the_deployment_that_has_a_newer_subworkflow(node, project):
    for word in ("old", "new"):
        project.deploy(
            {"a": flow("a", job=call("PROJECT.b")), "b": flow("b", job=echo(word))},
            environment="pr-1",
        )
        project.run("a", "pr-1")
    restarted = node.tutti(
        "restart", f"{project.name}.a", 1, "--from-beginning", "--env", f"{project.name}@pr-1"
    )
    assert "of deployment 1. To use deployment 2" in restarted.stderr
