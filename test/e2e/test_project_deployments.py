"""Deployments of projects, through the API."""

import concurrent.futures
import contextlib
import http.client
import json
import random
import signal

import pytest
from harness import eventually
from login_harness import LoginNode
from manifest_harness import Project, actions, flow
from role_harness import User, definition, grant, texts

YEARLY = "schedule: '0 6 1 1 *'"
CONNECTION = "connection: {name: PROJECT/db, url: 'sqlite:///production.db', max_steps: 2}"
SOURCE = "source: {signal: PROJECT.tickets, type: tickets}"
SIGNAL = "signal: {name: PROJECT.tickets, freshness: 1d}"
GIT = {"origin": "https://ci:hunter2@github.com/acme/data.git", "sha": "a" * 40, "path": "sales"}


def template(word):
    params = f"{{script: {{type: STRING, value: echo {word}}}}}"
    return f"status: stable\nsupport: us\ndefinition: {{job_type: PROJECT.say, step_type: Shell, params: {params}}}"


def all_kinds(word="one"):
    return {
        "a.yaml": flow(
            "a", "start_on: {PROJECT.tickets: {n: $n}}", "job: {id: a, type: PROJECT.say}"
        ),
        "db.yaml": CONNECTION,
        "source.yaml": SOURCE,
        "signal.yaml": SIGNAL,
        "say.yaml": template(word),
    }


def connection_urls(node, prefix):
    return [
        connection["url"] for connection in node.get(f"/connections?prefix={prefix}")["elements"]
    ]


@pytest.fixture
def project(node):
    return Project(node)


def test_all_kinds_are_deployed_pruned_and_restored(node, project):
    files = all_kinds()
    assert actions(project.deploy(files, dry_run=True)) == dict.fromkeys(files, "CREATE")
    assert node.call("GET", f"/projects/{project.name}").status == 404
    project.deploy(files)
    assert project.output("a") == "one"
    assert node.get(f"/sources/{project.name}.tickets")["owner"] == f"project:{project.name}"
    assert project.deploy(files, GIT)["status"] == "UNCHANGED"
    assert "still in use" in project.errors({"a.yaml": files["a.yaml"]}, prune=True)[0]
    assert actions(project.deploy({})) == dict.fromkeys(files, "KEEP")
    assert actions(project.deploy({}, prune=True)) == dict.fromkeys(files, "RETIRE")
    assert project.version("a")["deployment"]["retired"]
    assert node.get(f"{project.workflow('a')}/instances/1/runs/1")["status"] == "SUCCEEDED"
    others = [
        f"/sources/{project.name}.tickets",
        f"/signal-declarations/{project.name}.tickets",
        f"/job-templates/{project.name}.say",
    ]
    assert [node.call("GET", path).status for path in others] == [404] * 3
    assert f"connection:{project.name}/db" not in str(node.get("/tag-permits"))
    assert not connection_urls(node, f"{project.name}/")
    project.act("rollback")
    assert [node.call("GET", path).status for path in others] == [200] * 3
    assert f"connection:{project.name}/db" in str(node.get("/tag-permits"))
    assert project.output("a") == "one"


def test_a_connection_is_in_effect_when_its_deployment_returns(node, project):
    for name in "abcd":
        project.deploy({"db.yaml": CONNECTION.replace("production", name)})
        assert connection_urls(node, f"{project.name}/") == [f"sqlite:///{name}.db"]


def test_random_deployments_agree_with_a_model_and_with_their_plans(project):
    """The model is a map from each active workflow to its description."""
    dice, names, active, history = random.Random(1), "abcde", {}, {}
    versions = dict.fromkeys(names, 0)
    for _ in range(28):
        if history and dice.random() < 0.3:
            number = dice.choice(sorted(history)[-20:])
            route, body, query, expected = (
                "/actions/rollback",
                None,
                {"number": number},
                history[number],
            )
        else:
            chosen = {
                name: dice.choice(["one", "two", None]) for name in names if dice.random() < 0.7
            }
            body = project.manifest(
                {
                    name: flow(name, f"description: {text}" if text else "")
                    for name, text in chosen.items()
                }
            )
            route, query = "", {"prune": dice.random() < 0.5}
            expected = chosen if query["prune"] else active | chosen
        plan = project.finished(project.post(route, body, dry_run=True, **query))
        result = project.finished(
            project.post(route, body, expected_number=plan["base_number"], **query)
        )
        assert result["changes"] == plan["changes"]
        for name, _ in expected.items() - active.items():
            versions[name] += 1
        active = history[result["number"]] = expected
        stored = {name: project.version(name) for name in names}
        assert {
            name: x["workflow"].get("description")
            for name, x in stored.items()
            if x and x["is_active"]
        } == active
        assert {
            name: x["metadata"]["workflow_version_id"] if x else 0 for name, x in stored.items()
        } == versions
    assert [entry["number"] for entry in project.history()] == sorted(history, reverse=True)[:20]


def test_the_errors_of_all_files_are_reported_and_nothing_is_written(node, project):
    node.ok("POST", "/workflows", definition(f"{project.name}.taken", properties={"owner": "carl"}))
    bad = {
        "syntax.yaml": "workflow: [",
        "twice.yaml": flow("good"),
        "taken.yaml": flow("taken"),
        "sink.yaml": "sink: {name: x}",
        "outside.yaml": flow("x").replace("PROJECT", "other"),
        "dbt_project.yml": "name: shop",
        "db.yaml": CONNECTION.replace("PROJECT", "other"),
        "graph.yaml": flow("graph", job="job: {id: a, type: noop, transition: [nowhere]}"),
        "cut.json": {"format": "json", "text": "{"},
    }
    assert project.errors(bad, environment="pr-1")
    errors = {
        line.split(":")[0]: line for line in project.errors({"good.yaml": flow("good")} | bad)
    }
    assert errors.keys() == bad.keys()
    assert errors["graph.yaml"].startswith("graph.yaml:4:")
    assert "tutti project move" in errors["taken.yaml"]
    assert project.version("good") is None
    assert node.call("GET", f"/projects/{project.name}").status == 404


@pytest.mark.parametrize(
    "settings",
    [
        "max_slots: 9",
        "exlude: [a]",
        "exclude: a",
        "source_url: 'javascript:x'",
        "environment_connections: ../a",
    ],
)
def test_a_bad_project_file_is_rejected(node, settings):
    assert Project(node, settings=settings).errors({})[0].startswith("tutti.yaml:1:")


def test_bad_requests_are_rejected(project):
    body = json.loads(project.manifest({"a.yaml": flow("a")}))
    document = body["documents"][0]
    for query in (
        {"environment": ""},
        {"env": "pr-1"},
        {"ttl": "1d"},
        {"prune": "maybe"},
        {"environment": "a.b"},
    ):
        assert project.post("", body, **query).status == 400, query
    for change in (
        {"prune": True},
        {"documents": [1]},
        {"documents": [document | {"path": "../a"}]},
        {"git": {"sha": 1}},
        {"project_file": "project: {name: other}"},
    ):
        assert project.post("", body | change).status == 400, change
    assert project.reason("?expected_number=3", body) == "state_changed"
    assert (
        project.reason("/actions/rollback")
        == project.reason("/actions/promote?from=pr-1")
        == "deployment_not_found"
    )
    assert project.version("a") is None


def test_a_plan_names_the_schedules_that_turn_on_and_off(project):
    project.deploy(
        {"a": flow("a"), "b": flow("b", YEARLY), "c": flow("c", YEARLY), "d": flow("d", YEARLY)}
    )
    files = {
        "a": flow("a", YEARLY),
        "b": flow("b", f"{YEARLY}\n  time_trigger_disabled: true"),
        "c": flow("c", f"{YEARLY}\n  n: 1"),
    }
    changes = project.deploy(files, prune=True, dry_run=True)["changes"]
    assert [(len(x["triggers_on"]), len(x["triggers_off"])) for x in changes] == [
        (1, 0),
        (0, 1),
        (0, 0),
        (0, 1),
    ]
    assert [(x["part"], x["name"], x["kind"]) for x in changes[2]["changes"]] == [
        ("PARAM", "n", "ADDED")
    ]


def test_removed_settings_go_and_what_an_operator_has_set_stays(node, project):
    files = {
        "a": flow(
            "a",
            "access_control: {view: [fin]}\n  retention: {max_runs: 500}\n  alerting_disabled: true",
        )
    }
    project.deploy(files)
    removed = {"access_control", "retention", "alerting_disabled"}
    assert removed <= project.version("a")["properties_snapshot"].keys()
    node.ok("PUT", f"{project.workflow('a')}/actions/deactivate")
    node.ok("POST", f"{project.workflow('a')}/properties", {"time_trigger_disabled": True})
    assert project.deploy(files)["status"] == "UNCHANGED"
    assert "stays inactive" in project.deploy({"a": flow("a")})["changes"][0]["warnings"][0]
    stored = project.version("a")
    assert not removed & stored["properties_snapshot"].keys()
    assert (stored["is_active"], stored["properties_snapshot"]["time_trigger_disabled"]) == (
        False,
        True,
    )


def test_a_version_that_was_pushed_by_itself_is_replaced_with_a_warning(node, project):
    project.deploy({"a": flow("a")})
    node.ok("POST", "/workflows", definition(f"{project.name}.a"))
    assert "outside a deployment" in project.deploy({"a": flow("a")})["changes"][0]["warnings"][0]
    assert project.version("a")["deployment"]["workflow_version_id"] == 3


def test_the_commit_is_recorded_without_credentials(project):
    project.deploy({"flows/a #1.yaml": flow("a")}, GIT)
    assert project.history()[0]["git"] == GIT | {"origin": "https://github.com/acme/data.git"}
    assert (
        project.version("a")["deployment"]["source_url"]
        == f"https://github.com/acme/data/blob/{GIT['sha']}/sales/flows/a%20%231.yaml"
    )


def test_promotion_and_rollback_run_the_uploaded_bundles(project):
    project.deploy({"a": flow("a", job=project.job_printing("old"))})
    tested = project.deploy(
        {"a": flow("a", YEARLY, project.job_printing("new"))}, GIT, environment="pr-1"
    )
    assert not tested["changes"][0]["triggers_on"]
    assert (project.output("a"), project.output("a", "pr-1")) == ("old", "new")
    assert project.post("/actions/promote", commit="b" * 40, **{"from": "pr-1"}).status == 409
    promoted = project.act("promote", commit=GIT["sha"], **{"from": "pr-1"})
    assert (promoted["bundles"], promoted["git"]) == (tested["bundles"], tested["git"])
    assert promoted["changes"][0]["triggers_on"]
    assert project.output("a") == "new"
    project.act("rollback")
    assert project.output("a") == "old"


def test_a_missing_bundle_is_named_and_a_manifest_can_be_uploaded(project):
    files = {
        "a": flow("a"),
        "b": flow(
            "b",
            job=f"job: {{id: a, type: shell, job_params: {{script: x, bundle: 'blob:sha256:{'0' * 64}'}}}}",
        ),
    }
    assert (
        project.deploy(files, dry_run=True)["missing_bundles"]
        == project.errors(files)
        == ["0" * 64]
    )
    digest = project.blobs.store(project.manifest({"a": flow("a")}).encode())
    assert actions(project.finished(project.post("", {"manifest_sha256": digest}))) == {
        "a": "CREATE"
    }
    assert (
        project.node.call("GET", f"/workflows/project:{project.name}/blobs/{digest}").status == 400
    )


def test_an_environment_has_its_own_templates_connections_and_sources(node, project):
    prefix = f"env--{project.name}--pr-1."
    project.deploy(all_kinds())
    skipped = [
        x
        for x in project.deploy(all_kinds("two"), environment="pr-1")["changes"]
        if x["action"] == "SKIP"
    ]
    assert [(x["kind"], len(x["warnings"])) for x in skipped] == [("connection", 1), ("source", 0)]
    assert (project.output("a"), project.output("a", "pr-1")) == ("one", "two")
    files = all_kinds("two") | {"staging/db.yaml": CONNECTION.replace("production", "staging")}
    project.settings = "environment_connections: Staging"
    assert "has no definitions" in project.errors(files)[0]
    project.settings = "environment_connections: staging"
    for triggers, status in ((True, 200), (False, 404)):
        project.deploy(files, environment="pr-1", triggers=triggers)
        assert node.call("GET", f"/sources/{prefix}{project.name}.tickets").status == status
    assert actions(project.act("promote", prune=True, **{"from": "pr-1"})) == {
        "say.yaml": "UPDATE",
        "staging/db.yaml": "SKIP",
    }
    assert connection_urls(node, f"{project.name}/") + connection_urls(node, prefix) == [
        "sqlite:///production.db",
        "sqlite:///staging.db",
    ]


@pytest.mark.parametrize("triggers", [True, False])
def test_a_single_push_does_not_override_the_trigger_switch_of_a_later_deployment(
    node, project, triggers
):
    files = {"a": flow("a", YEARLY)}
    project.deploy(files, environment="pr-1", triggers=triggers)
    node.ok("PUT", f"/environments/{project.name}@pr-1", {"triggers": not triggers})
    node.tutti(
        "push",
        node.file(files["a"].replace("PROJECT", project.name)),
        "--env",
        f"{project.name}@pr-1",
    )
    [change] = project.deploy(files, environment="pr-1", triggers=triggers)["changes"]
    properties = project.version("a", "pr-1")["properties_snapshot"]
    assert [properties["time_trigger_disabled"], properties["signal_trigger_disabled"]] == [
        not triggers
    ] * 2
    assert change["triggers_on" if triggers else "triggers_off"]
    node.ok(
        "POST", f"{project.workflow('a', 'pr-1')}/properties", {"time_trigger_disabled": triggers}
    )
    project.deploy({"a": flow("a", f"{YEARLY}\n  n: 1")}, environment="pr-1")
    assert project.version("a", "pr-1")["properties_snapshot"]["time_trigger_disabled"] == triggers


def planned_warnings(project, files, **query):
    return " ".join(
        warning
        for change in project.deploy(files, dry_run=True, **query)["changes"]
        for warning in change["warnings"]
    )


def test_a_plan_warns_that_a_kept_workflow_does_not_get_new_settings(project):
    project.deploy({"a": flow("a", YEARLY)}, environment="pr-1", triggers=True)
    assert planned_warnings(project, {}, environment="pr-1") == ""
    assert "earlier param values and triggers" in planned_warnings(
        project, {}, environment="pr-1", triggers=False
    )


def test_a_plan_warns_that_a_source_loses_its_connection(project):
    project.deploy({"db.yaml": CONNECTION})
    files = {
        "rows.yaml": "source: {signal: PROJECT.rows, sql: {connection: PROJECT/db, query: 'select :cursor as id', cursor: id, start: 0}}"
    }
    assert f"source [{project.name}.rows] still uses it" in planned_warnings(
        project, files, prune=True
    )


def test_an_sqs_source_does_not_run_in_an_environment(node, project):
    source = {
        "source": {
            "signal": f"{project.name}.orders",
            "sqs": {"connection": f"{project.name}/aws", "queue": "orders"},
        }
    }
    files, reason = (
        {"queue.yaml": "source: " + json.dumps(source["source"])},
        "could delete production's messages",
    )
    assert reason not in planned_warnings(project, files) + planned_warnings(
        project, files, environment="pr-1"
    )
    assert reason in planned_warnings(project, files, environment="pr-1", triggers=True)
    project.deploy(files, environment="pr-1", triggers=True)
    headers = {"Tutti-Environment": f"{project.name}@pr-1"}
    for path in ("/sources", "/sources/actions/test"):
        response = node.call("POST", path, source, headers)
        assert (response.status, reason in response.json["message"]) == (400, True)
    assert node.call("GET", "/sources", headers=headers).json["elements"] == []


def test_a_dataset_lookup_says_that_an_environment_has_none(node, project):
    project.deploy({}, environment="pr-1")
    for path in ("/catalog/entry", "/lineage"):
        response = node.call(
            "GET",
            f"{path}?focus=dataset:db/orders",
            headers={"Tutti-Environment": f"{project.name}@pr-1"},
        )
        assert (response.status, "records no datasets" in response.json["message"]) == (404, True)


def test_a_value_that_only_a_trigger_uses_is_not_reported_as_unused(node, project):
    project.deploy({})
    project.settings = "environments: {staging: {params: {schema: staging}}}"
    node.ok("PUT", f"/environments/{project.name}@pr-1", {"params": {"schema": "test"}})
    project.deploy(
        {"a": flow("a", "schedule: {cron: '0 6 1 1 *', params: {schema: live}}")},
        environment="pr-1",
    )
    assert not node.get(f"/environments/{project.name}@pr-1").get("warnings")


@pytest.mark.parametrize("environment", [None, "pr-1"])
def test_a_parent_in_json_calls_the_child_of_its_deployment(node, project, environment):
    call = {
        "subworkflow": {
            "id": "call",
            "params": texts(subworkflow_id="PROJECT.child", subworkflow_version="default"),
        }
    }
    parent = {"format": "json", "text": json.dumps(definition("PROJECT.parent", call))}
    target = {"environment": environment} if environment else {}
    project.deploy({"child": flow("child"), "parent": parent}, **target)
    path = project.workflow("parent", environment)
    node.ok("PUT", f"{path}/actions/pause")
    node.ok("POST", f"{path}/versions/active/actions/start", {"initiator": {"type": "manual"}})
    failing = flow("child", job="job: {id: a, type: shell, script: exit 1, retry: {errors: 0}}")
    project.deploy({"child": failing, "parent": parent}, **target)
    node.ok("PUT", f"{path}/actions/resume")
    assert node.get(f"{path}/instances/1/runs/1/status?wait_ms=60000")["status"] == "SUCCEEDED"


def test_concurrent_deployments_are_applied_one_after_another(project):
    names = [f"w{i}" for i in range(20)]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        words = dict(
            pool.map(
                lambda word: (
                    project.deploy({name: flow(name, f"description: {word}") for name in names})[
                        "number"
                    ],
                    word,
                ),
                "abcd",
            )
        )
    assert sorted(words) == [1, 2, 3, 4]
    assert {project.version(name)["workflow"]["description"] for name in names} == {words[4]}


def test_an_accepted_deployment_outlives_its_client_and_its_node(start_node):
    node = start_node("--shards", 4)
    project = Project(node)
    project.deploy({})
    # Each link of the chain takes its own commits, which leaves time for the crash.
    files = {
        f"w{i}": flow(
            f"w{i}", job=f"subworkflow: {{id: a, workflow_id: PROJECT.w{max(i - 10, 0)}}}"
        )
        for i in range(200)
    }
    with contextlib.closing(http.client.HTTPConnection(node.address)) as client:
        client.request(
            "POST",
            f"/api/v3{project.path}",
            project.manifest(files),
            {"Content-Type": "application/json"},
        )
        eventually(lambda: any(len(project.history()) == 2 for _ in range(200)))
        node.stop(signal.SIGKILL)
    project.node = start_node(folder=node.folder)
    eventually(lambda: project.history()[0]["status"] == "APPLIED")
    assert {project.version(name)["metadata"]["workflow_version_id"] for name in files} == {1}


def test_permissions_are_checked_before_the_first_write(tmp_path, request):
    node = LoginNode(tmp_path, "--shards", 2)
    request.addfinalizer(node.stop)
    node.ok("POST", "/projects", {"name": "sales"})
    editor = Project(node, "sales", User(node, "ci", "edit project:sales").headers)
    files = all_kinds() | {"b": flow("b", "owner: ana\n  access_control: {edit: [fin]}")}
    editor.deploy(all_kinds())
    Project(node, "sales").deploy(files)
    assert editor.version("b")["properties_snapshot"]["owner"] == "project:sales"
    shared = {
        "owner": "platform",
        "status": "stable",
        "support": "us",
        "definition": {"job_type": "sales.shared", "step_type": "Shell"},
    }
    node.ok("POST", "/job-templates", shared)
    denied = {
        "b": flow("b"),
        "c": flow("c", job="job: {id: a, type: noop, announce: {hr.paid: {n: 1}}}"),
        "shared": template("x").replace("say", "shared"),
        "db.yaml": CONNECTION.replace("max_steps: 2", "password: {secret: hr/key}"),
    }
    for dry_run in (True, False):
        assert {
            line.split(":")[0]
            for line in editor.errors({"new": flow("new")} | files | denied, 403, dry_run=dry_run)
        } == denied.keys()
    assert editor.version("new") is None
    grant(node, "project:sales", "run signal:hr.paid")
    editor.deploy(files | {"c": denied["c"]})
    reviewer = Project(node, "sales", User(node, "pr", "edit project:sales@pr-*").headers)
    reviewer.deploy(files, environment="pr-1", triggers=True)
    assert (
        reviewer.post("", reviewer.manifest(files)).status
        == reviewer.post("/actions/promote", **{"from": "pr-1"}).status
        == 403
    )


def test_a_moved_workflow_keeps_its_id_and_has_a_copy_in_environments(node, project):
    files = {"a": flow("a").replace("PROJECT.a", "legacy")}
    node.ok("POST", "/workflows", definition("legacy", properties={"owner": "carl"}))
    project.deploy({})
    node.ok("POST", f"/projects/{project.name}/actions/move", {"workflow_id": "legacy"})
    assert actions(project.deploy(files)) == {"a": "UPDATE"}
    assert actions(project.deploy(files, environment="pr-1")) == {"a": "CREATE"}
    node.ok("POST", "/workflows/legacy/properties", {"owner": "carl"})
    assert "deployment" not in node.get("/workflows/legacy/versions/1")
    assert project.deploy({}, prune=True)["changes"] == []
