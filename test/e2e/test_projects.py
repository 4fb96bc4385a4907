"""Projects on a server with authentication: ownership, roles, moves and limits."""

import itertools
import json
import re

import pytest
from blob_harness import Blobs, content, delete_workflow
from harness import eventually
from isolation_harness import need_namespaces
from login_harness import LoginNode, bearer
from manifest_harness import Project, flow
from python_harness import metric
from role_harness import MANUAL, User, definition, grant
from secret_harness import Run, push_job, set_secret

NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off")
    yield started
    started.stop()


@pytest.fixture
def team(node):
    """The name of a new project."""
    return node.ok("POST", "/projects", {"name": f"team{next(NUMBERS)}"})["name"]


@pytest.fixture
def editor(node, team):
    return User(node, f"editor-{team}", f"edit project:{team}")


def push(user, name, code=0, **job):
    job = {
        "id": "only",
        "type": "shell",
        "script": "true",
        "retry": {"errors": 0, "platform": 0},
    } | job
    file = user.node.file("tutti: 1\nworkflow: " + json.dumps({"id": name, "jobs": [{"job": job}]}))
    return user.node.tutti("push", file, token=user.token, code=code)


def owner_of(node, name):
    return node.get(f"/workflows/{name}/versions/latest")["properties_snapshot"]["owner"]


def usage(node, team):
    return json.loads(node.tutti("project", "usage", team).stdout)["elements"][0]


def test_steps_run_as_the_project_whoever_pushes_or_leaves(node, team, editor):
    name = f"{team}.daily"
    set_secret(editor, f"{team}/db", "hunter2")
    set_secret(node, "shared/db", "horse-battery")
    grant(node, f"project:{team}", "run secret:shared/db")
    grant(node, f"project:{team}", "run signal:shared.ready")
    job = {
        "env": {"A": {"secret": f"{team}/db"}, "B": {"secret": "shared/db"}},
        "announce": {"shared.ready": {"n": 1}},
        "script": f'test "${{#A}} ${{#B}}" = "7 13" && tutti signal send {team}.done -p n=1 >/dev/null && tutti whoami',
    }
    push(editor, name)
    push(User(node, "ci", f"edit project:{team}"), name, **job)
    for user in ("ci", f"editor-{team}"):
        node.tutti("role", "revoke", "edit", user, "--on", f"project:{team}")
    assert json.loads(Run(node, name).log())["user"] == f"project:{team}"
    editor.lacks(f"view on workflow:{name}", "GET", f"/workflows/{name}/versions/latest")


@pytest.mark.parametrize("secret", ["{}x/db", "{}", "env--{}--dev.db"])
def test_a_project_has_no_secret_outside_its_prefix(node, team, editor, secret):
    push(editor, f"{team}.daily", env={"A": {"secret": secret.format(team)}})
    assert (
        f"tutti role grant run project:{team} --on secret:" in Run(node, f"{team}.daily").failure()
    )


@pytest.mark.parametrize(
    ("held", "wanted", "role"),
    [
        ("edit project:P", "workflow:P.a", "edit"),
        ("run project:P", "connection:P/db", "view"),
        ("view project:P", "signal:P.a", "view"),
        ("edit project:P", "secret:env--P--dev.db", "edit"),
        ("edit project:P", "project:P@dev", "edit"),
        ("admin project:P", "workflow:Px.a", "none"),
        ("admin project:P", "secret:P*", "none"),
        ("admin project:P", "step-type:P.a", "none"),
        ("edit project:P@pr-*", "project:P@pr-1", "edit"),
        ("edit project:P@pr-*", "project:P@staging", "none"),
        ("edit project:P@*", "project:P", "none"),
        ("edit project:P@*", "secret:P/db", "none"),
        ("edit cluster", "project:P", "view"),
    ],
)
def test_what_a_scope_covers(node, team, held, wanted, role):
    user = User(node, f"user-{team}", held.replace("P", team))
    assert list(user.get("/grants/roles?scope=" + wanted.replace("P", team))["roles"].values()) == [
        role
    ]


def test_an_editor_cannot_take_a_workflow_out_or_appoint_editors(node, team, editor):
    name = f"{team}.daily"
    pushed = editor.push(
        name, properties={"owner": "ana", "access_control": {"view": ["everyone"]}}
    )
    assert f"runs as [project:{team}]" in pushed["warnings"][0]
    editor.push(name, properties={"owner": f"editor-{team}", "access_control": {"run": ["bob"]}})
    assert owner_of(node, name) == f"project:{team}"
    editor.lacks(
        "admin on cluster", "POST", f"/workflows/{name}/properties", {"owner": f"editor-{team}"}
    )
    editor.lacks(
        f"admin on project:{team}",
        "POST",
        "/workflows",
        definition(f"{team}.new", properties={"access_control": {"edit": ["x"]}}),
    )


def test_only_its_editors_act_for_a_project(node, team):
    hilda = User(node, "hilda", "edit cluster")
    hilda.lacks(
        "admin on cluster",
        "POST",
        "/workflows",
        definition("mine", properties={"owner": f"project:{team}"}),
    )
    assert (
        hilda.call(
            "POST", "/workflows", definition("future.a", properties={"owner": "project:future"})
        ).status
        == 404
    )
    for secret in (f"{team}/db", "oidc:vault"):
        assert (
            f"run on secret:{secret}"
            in push(hilda, f"{team}.new", code=None, env={"A": {"secret": secret}}).stderr
        )
    assert node.call("POST", "/tokens", {"user": f"project:{team}", "purpose": "ci"}).status == 400
    portal = bearer(node.token("portal", speaks_for_others=True))
    assert node.whoami(portal | {"user": f"project:{team}"}).status == 401


@pytest.mark.parametrize(("project", "name"), [("shop", "shop.orders"), ("depot", "stock")])
def test_an_existing_workflow_keeps_its_owner_until_it_is_moved(node, project, name):
    set_secret(node, "bob/db", "hunter2")
    bob = User(node, "bob", f"edit workflow:{name}", "run secret:bob/*")
    job = {"script": "tutti whoami", "env": {"A": {"secret": "bob/db"}}}
    push(bob, name)
    assert (name in node.tutti("project", "create", project).stderr) == (project == "shop")
    push(bob, name, **job)
    assert json.loads(Run(node, name).log())["user"] == "bob"
    carl = User(node, "carl", f"edit project:{project}")
    carl.lacks(
        f"admin on workflow:{name}",
        "POST",
        f"/projects/{project}/actions/move",
        {"workflow_id": name},
    )
    grant(node, "bob", f"edit project:{project}")
    assert (
        "[run on secret:bob/db]"
        in node.tutti("project", "move", project, name, token=bob.token, code=None).stderr
    )
    assert owner_of(node, name) == "bob"
    grant(node, f"project:{project}", "run secret:bob/db")
    node.tutti("project", "move", project, name, token=bob.token)
    push(carl, name, **job, timeout="1h")
    assert json.loads(Run(node, name).log())["user"] == f"project:{project}"
    assert carl.wait(f"/workflows/{name}/instances/1") == "SUCCEEDED"
    assert usage(node, project).items() >= {"workflows": 1, "unmoved_workflows": []}.items()


def test_a_project_only_views_the_workflows_of_others_under_its_prefix(node):
    bob = User(node, "bob", "edit namespace:legacy.")
    bob.push("legacy.old")
    set_secret(node, "legacy/db", "hunter2")
    assert "[legacy/db]" in node.tutti("project", "create", "legacy").stderr
    lead = User(node, "lead", "admin project:legacy")
    lead.get("/workflows/legacy.old/versions/latest")
    lead.lacks("edit on workflow:legacy.old", "POST", "/workflows", definition("legacy.old"))
    lead.lacks(
        "run on workflow:legacy.old",
        "POST",
        "/workflows/legacy.old/versions/active/actions/start",
        MANUAL,
    )
    lead.lacks(
        "admin on workflow:legacy.old",
        "POST",
        "/projects/legacy/actions/move",
        {"workflow_id": "legacy.old"},
    )
    lead.lacks(
        "admin on namespace:legacy.",
        "POST",
        "/grants",
        {"subject": "lead", "role": "edit", "scope": "namespace:legacy."},
    )
    assert not node.get("/grants/check?role=run&scope=workflow:legacy.old&user=project:legacy")[
        "allowed"
    ]
    node.tutti("project", "move", "legacy", "legacy.old")
    lead.push("legacy.old")


def test_a_project_admin_can_stop_the_trial_of_an_editor_but_not_change_it(node, team, editor):
    node.tutti("run", node.file(flow("a").replace("PROJECT", team)), "--trial", token=editor.token)
    lead = User(node, "lead", f"admin project:{team}")
    assert list(
        lead.get(f"/grants/roles?scope=workflow:{team}.a.trial-editor_{team}")["roles"].values()
    ) == ["run"]


def test_a_move_takes_parents_in_any_order_and_checks_the_signals_of_triggers(node, team):
    node.push("workflow: {id: inner, owner: ana, jobs: [job: {id: a, type: noop}]}")
    node.push("workflow: {id: outer, owner: ana, jobs: [subworkflow: {id: a, workflow_id: inner}]}")
    node.ok(
        "POST",
        "/workflows",
        definition("listener", signal_triggers=[{"definitions": {"lake.ready": {}}}]),
    )
    assert (
        "[run on workflow:inner]" in node.tutti("project", "move", team, "outer", code=None).stderr
    )
    errors = node.tutti("project", "move", team, "outer", "listener", "inner", code=None).stderr
    assert errors.count("would fail") == errors.count("[view on signal:lake.ready]") == 1
    assert [owner_of(node, name) for name in ("outer", "listener")] == [f"project:{team}", "ana"]


def test_a_source_belongs_to_the_project(node, team, editor):
    assert (
        editor.ok("POST", "/sources", {"source": {"signal": f"{team}.in", "type": "tickets"}})[
            "owner"
        ]
        == f"project:{team}"
    )
    node.ok("POST", "/sources", {"source": {"signal": "older", "type": "tickets"}})
    node.tutti("project", "move", team, "older", "--source")
    assert node.get("/sources/older")["owner"] == f"project:{team}"
    assert node.call("DELETE", f"/projects/{team}").status == 409


def test_why_names_the_slot_limit_and_raising_it_starts_the_step(node, team, editor):
    name = f"{team}.wide"
    node.tutti("project", "set", team, "--max-slots", 1)
    editor.push(
        name, *({"step": {"id": step, "type": "Worker", "sub_type": "hold"}} for step in "ab")
    )
    editor.start(name)
    eventually(
        lambda: (
            usage(node, team).items()
            >= {"used_slots": 1, "waiting_steps": 1, "active_runs": 1}.items()
        )
    )
    assert (
        f"project [{team}] may run at most 1 step at a time (max_slots)"
        in node.tutti("why", name, 1, code=None).stdout
    )
    assert (
        node.call("POST", "/tag-permits", {"tag": f"tutti:project:{team}", "max_allowed": 9}).status
        == 400
    )
    node.tutti("project", "set", team, "--max-slots", 2)
    assert usage(node, team)["used_slots"] == 2
    assert "max_slots" in json.dumps(
        eventually(lambda: node.get(f"/audit?q=projects/{team}")["elements"])
    )


def test_stored_bytes_are_limited_until_runs_are_removed(node, team, editor):
    node.tutti("project", "set", team, "--max-stored-bytes", "1KB")
    for name in ("first", "second"):
        push(
            editor, f"{team}.{name}", script="head -c 600 /dev/urandom > out", output_files=["out"]
        )
    Run(node, f"{team}.first").log()
    assert (
        "already stores 600 of at most 1024 bytes (max_stored_bytes)"
        in Run(node, f"{team}.second").failure()
    )
    blobs = Blobs(node, f"/workflows/{team}.second/instances/1", editor.headers)
    assert blobs.upload(content(425)).status == 413
    blobs.store(content(424))
    delete_workflow(node, f"{team}.first")
    eventually(lambda: usage(node, team)["stored_bytes"] == 424)
    Run(node, f"{team}.second").log()


def test_bundles_count_as_stored_bytes_but_runs_cannot_block_them(node, team, editor):
    node.tutti("project", "set", team, "--max-stored-bytes", "1KB")
    editor.push(f"{team}.a")
    editor.wait(instance := editor.start(f"{team}.a"))
    scopes = (f"/projects/{team}", f"/workflows/{team}.a", f"/workflows/{team}.new", instance)
    of_project, of_workflow, of_new, of_run = (
        Blobs(node, scope, editor.headers) for scope in scopes
    )
    of_project.store(content(300))
    of_workflow.store(content(200))
    assert of_run.upload(content(525)).status == 413
    of_run.store(content(524))
    for blobs in (of_project, of_workflow, of_new):
        assert blobs.upload(content(525)).json["reason"] == "project_storage_full"
    of_workflow.store(content(524))
    assert usage(node, team).items() >= {"stored_bytes": 1548, "bundle_bytes": 1024}.items()


def test_a_project_above_its_storage_limit_can_roll_back(node, team, editor):
    project = Project(node, team, editor.headers)
    for text in ("old", "new"):
        project.deploy({"a.yaml": flow("a", job=project.job_printing(text))})
    node.tutti("project", "set", team, "--max-stored-bytes", 0)
    project.act("rollback")
    assert project.output("a") == "old"


@pytest.mark.parametrize(
    "settings",
    [
        {"max_slots": 0},
        {"max_slots": "2"},
        {"weight": 1.5},
        {"max_priority": 101},
        {"slots": 1},
        {"max_stored_bytes": -1},
        {"description": 1},
        {"name": "a@b"},
        {"name": "Sales"},
        {"name": None},
    ],
)
def test_a_wrong_setting_changes_nothing(node, team, settings):
    assert node.call("POST", "/projects", {"name": "never"} | settings).status == 400
    assert node.call("PUT", f"/projects/{team}", {"weight": 2} | settings).status == 400
    assert node.get(f"/projects/{team}")["version"] == 1


def test_settings_change_one_by_one(node, team, editor):
    node.tutti(
        "project", "set", team, "--max-slots", 3, "--max-priority", -5, "--max-stored-bytes", "2GB"
    )
    node.tutti("project", "set", team, "--max-slots", "none")
    assert node.call("POST", "/projects", {"name": team}).status == 409
    _, row = node.tutti("project", "list", "-o", "text", token=editor.token).stdout.splitlines()
    assert row.split()[:4] == [team, "-", "-", "-5"]


def test_only_an_empty_project_is_deleted_and_its_grants_go_with_it(node, team, editor):
    grant(node, f"project:{team}@*", "run secret:shared/db")
    editor.push(f"{team}.daily")
    assert f"{team}.daily" in node.call("DELETE", f"/projects/{team}").json["message"]
    delete_workflow(node, f"{team}.daily")
    eventually(lambda: node.tutti("project", "delete", team, code=None).returncode == 0)
    assert f"project:{team}" not in json.dumps(node.get("/grants"))
    assert (
        node.call(
            "POST", "/grants", {"subject": "bob", "role": "view", "scope": f"project:{team}"}
        ).status
        == 404
    )


def test_a_project_and_its_environments_have_their_own_accounts_and_directories(
    start_node, tmp_path
):
    need_namespaces()
    for name in ("sales", "sales@dev", "hr"):
        (tmp_path / ".projects" / name).mkdir(parents=True)
    node = start_node(
        "--shards",
        2,
        "--podman",
        "none",
        "--run-as",
        "project:sales=41001, project:sales@*=41002",
        "--sandbox-write",
        f"{tmp_path}/{{owner}}",
    )
    for name, uid in (("sales", 41001), ("sales@dev", 41002)):
        push_job(node, "who", f"project:{name}", script=f"id -u; ls {tmp_path}/.projects")
        assert Run(node, "who").log().split() == [str(uid), name]


def test_the_lists_of_a_member_have_the_project_and_what_others_share(node, team):
    names = [f"shared-{team}.daily", f"{team}.daily", f"{team}.hourly"]
    member = User(node, f"viewer-{team}", f"view project:{team}", groups=[f"BI-{team}"])
    for name in [*names, f"{team}x.hidden"]:
        properties = {"access_control": {"view": [f"group:BI-{team}"]}} if name == names[0] else {}
        node.ok("POST", "/workflows", definition(name, properties=properties))
        node.tutti("workflow", "pause", name)
    assert [row["workflow_id"] for row in member.get(f"/workflows?q={team}")["elements"]] == names
    command = ["status", "--match", team, "-n", "2", "-o", "json"]
    first = json.loads(node.tutti(*command, "--all", token=member.token).stdout)
    rest = json.loads(
        node.tutti(*command, "--after", first["page_info"]["end_cursor"], token=member.token).stdout
    )
    assert [row["workflow_id"] for row in first["elements"] + rest["elements"]] == names
    assert (first["counts"]["attention"], rest["page_info"]["has_next_page"]) == (2, False)


def test_each_project_and_environment_has_its_own_declared_limits(start_node):
    node = start_node("--shards", 2)
    for project in ("sales", "stock"):
        node.ok("POST", "/projects", {"name": project})
    node.tutti("env", "set", "sales@dev")
    job = "{id: a, type: sleep, sleep_seconds: 600, tags: [unlimited], limits: {name: crm, concurrency: 1}}"
    for name, *options in (
        ["sales.a"],
        ["sales.b"],
        ["stock.a"],
        ["sales.a", "--env", "sales@dev"],
    ):
        node.run(f"tutti: 2\nworkflow: {{id: {name}, jobs: [job: {job}]}}", "-d", *options)
    eventually(
        lambda: (
            [
                (tag["running"], tag["waiting"])
                for tag in node.get("/tag-permits")["elements"]
                if "crm" in tag["tag"]
            ]
            == [(1, 0), (1, 1), (1, 0)]
        )
    )
    eventually(lambda: metric(node, "tutti_permits_used") == 6)


def test_the_environments_of_a_project_cannot_use_up_the_space_for_secrets(node, team, editor):
    node.tutti("project", "set", team, "--max-secret-bytes", "100KB")

    def set_variable(environment):
        name = f"{team}@{environment}"
        Project(node, team).deploy({"a.yaml": flow("a")}, environment=environment)
        return node.call(
            "PUT",
            f"/secrets/airflow/variable?project={team}&key=v",
            {"value": "x" * 30_000},
            editor.headers | {"Tutti-Environment": name},
        )

    *accepted, rejected = map(set_variable, ["a", "b", "c"])
    assert [response.status for response in (*accepted, rejected)] == [200, 200, 413]
    assert f"the environments of the project [{team}]" in rejected.json["message"]
    set_secret(editor, f"{team}/db", "x" * 30_000)
    full = editor.call("PUT", f"/secrets?name={team}/more", {"value": "x" * 30_000})
    assert f"tutti project set {team} --max-secret-bytes" in full.json["message"]
    set_secret(node, f"other-{team}/db", "x" * 30_000)
    used = usage(node, team)
    assert (used["secrets"], used["max_secret_bytes"]) == (3, 100 << 10)
    assert 90_000 < used["secret_bytes"] < 91_000
    node.tutti("project", "set", team, "--max-secret-bytes", "none")
    set_secret(editor, f"{team}/more", "x" * 30_000)


@pytest.mark.parametrize("is_directory", [True, False])
def test_credentials_that_a_project_cannot_use_are_reported_until_the_grant(
    node, team, editor, tmp_path, is_directory
):
    set_secret(node, "hr/key", "hunter2")
    node.tutti("push", node.file("connection: {name: hr/db, url: 'sqlite:///hr'}"))
    set_secret(node, f"{team}/key", "hunter2")
    job = {
        "id": "a",
        "type": "shell",
        "script": "true",
        "secrets": {"A": {"secret": "hr/key"}, "B": {"secret": f"{team}/key"}},
    }
    query = {"id": "b", "sql": {"connection": "hr/db", "query": "select 1"}}
    workflow = {"id": f"{team}.w", "jobs": [{"job": job}, {"job": query}]}
    path = tmp_path / "w.yaml"
    path.write_text("tutti: 2\nworkflow: " + json.dumps(workflow))
    if is_directory:
        (tmp_path / "tutti.yaml").write_text(f"project: {{name: {team}}}")
        path = tmp_path

    def reported(*words):
        done = node.tutti(*words, path, "-o", "text", token=editor.token)
        return set(re.findall(r"cannot use the \w+ \[(.*?)\]", done.stdout + done.stderr))

    validate = ("validate", "--strict", "--remote")
    for words in (validate, ("push", "--dry-run"), ("push",), validate):
        assert reported(*words) == {"hr/key", "hr/db"}, words
    grant(node, f"project:{team}", "run secret:hr/*")
    assert reported(*validate) == {"hr/db"}


def test_a_push_names_a_missing_secret_only_to_those_who_may_list_it(node, team, editor):
    secrets = {"A": {"secret": f"{team}/typo"}, "B": {"secret": "hr/missing"}}
    job = {"id": "a", "type": "shell", "script": "true", "secrets": secrets}
    workflow = {"id": f"{team}.w", "jobs": [{"job": job}]}
    file = node.file("tutti: 2\nworkflow: " + json.dumps(workflow))

    def missing(*words, token=editor.token):
        done = node.tutti("push", file, *words, "-o", "text", token=token)
        return set(re.findall(r"secret \[(\S+)\], which does not exist", done.stdout + done.stderr))

    assert missing("--dry-run") == {f"{team}/typo"}
    assert missing("--dry-run", token=node.admin_token) == {f"{team}/typo", "hr/missing"}
    set_secret(node, f"{team}/typo", "hunter2")
    assert missing("--dry-run") == set()
    node.tutti("secret", "delete", f"{team}/typo")
    assert missing() == {f"{team}/typo"}
