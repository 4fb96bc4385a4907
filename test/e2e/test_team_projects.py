"""A team in its project: renames, the alert policy, and what its administrators do themselves."""

import json

import pytest
from harness import eventually
from login_harness import LoginNode, bearer
from manifest_harness import Project, actions, flow
from role_harness import MANUAL, User, grant
from secret_harness import serving, set_secret

FAILS = "job: {id: a, type: shell, script: exit 1, retry: {errors: 0}}"
DAYS = ("--from", "2024-12-01", "--to", "2024-12-02")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = LoginNode(
        tmp_path_factory.mktemp("node"),
        "--shards",
        2,
        "--sandbox",
        "off",
        "--http-step-hosts",
        "127.0.0.1",
        "--public-url",
        "https://tutti.example.com/",
    )
    yield started
    started.stop()


class Team(Project):
    """Deploys as the project's administrator."""

    def __init__(self, node, settings=""):
        super().__init__(node, settings=settings)
        node.ok("POST", "/projects", {"name": self.name})
        self.lead = User(node, f"lead-{self.name}", f"admin project:{self.name}")
        self.headers = self.lead.headers
        self.account = f"project:{self.name}/ci"

    def tutti(self, *words, code=0):
        return self.node.tutti(
            *(str(word).replace("PROJECT", self.name) for word in words),
            code=code,
            token=self.lead.token,
        ).stdout

    def issue(self, **fields):
        return self.lead.call("POST", "/tokens", {"user": self.account, "purpose": "CI"} | fields)


@pytest.fixture
def team(node):
    return Team(node)


@pytest.fixture
def inbox():
    bodies = []
    with serving(lambda _, body: (200, bodies.append(body) or "")) as url:
        yield url, bodies


def strict(*parts, **more):
    return "tutti: 2\n" + flow(*parts, **more)


def caller(name, callee):
    return strict(
        name,
        f"params: {{callee: {callee}}}",
        f"subworkflow: {{id: literal, workflow_id: {callee}}}, subworkflow: {{id: computed, workflow_id: $callee}}",
    )


def run_count(node, path):
    return len(node.get(f"{path}/instances?first=50")["elements"])


def test_a_rename_and_its_rollback_keep_dates_state_pause_and_callers(node, team):
    old, new, daily = team.workflow("old"), team.workflow("new"), "schedule: '0 0 1,2 12 *'"
    files = {"a.yaml": caller("by-old", "PROJECT.old"), "w.yaml": strict("old", daily)}
    team.deploy(files)
    team.tutti("backfill", "PROJECT.old", *DAYS, "--wait")
    team.lead.ok("PUT", f"{old}/state?key=mark", {"value": 7})
    team.tutti("workflow", "pause", "PROJECT.old")
    files = (
        {"b.yaml": caller("by-new", "PROJECT.new")}
        | files
        | {"w.yaml": strict("new", daily + "\n  renamed_from: PROJECT.old")}
    )
    renamed = team.deploy(files, prune=True)
    assert actions(renamed) == {"b.yaml": "CREATE", "w.yaml": "UPDATE"}
    assert not any(change.get("warnings") for change in renamed["changes"])
    assert team.deploy(files, prune=True)["status"] == "UNCHANGED"
    assert node.get(f"{new}/overview")["paused"]
    assert team.lead.get(f"{new}/state?key=mark")["elements"][0]["value"] == 7
    assert "by-new" in team.tutti("workflow", "usages", "PROJECT.new")
    for listing in (["workflow", "list"], ["runs", "PROJECT.old"]):
        assert f"{team.name}.new" in team.tutti(*listing, "-o", "text")
    team.tutti("workflow", "resume", "PROJECT.new")
    team.tutti("backfill", "PROJECT.new", *DAYS, "--wait")
    assert run_count(node, new) == 2
    team.deploy(files, environment="dev")
    for name in ("by-old", "by-new"):
        team.run(name)
        team.run(name, "dev")
    assert actions(team.deploy(files | {"w.yaml": strict("new", daily)}, prune=True)) == {
        "w.yaml": "UPDATE"
    }
    assert actions(team.act("rollback", number=1)) == {"w.yaml": "UPDATE", "b.yaml": "RETIRE"}
    team.run("new")
    assert run_count(node, old) == 7
    assert "renamed_to" not in team.version("old")["workflow"]


def test_pages_and_suggested_commands_have_the_new_id(team):
    team.deploy({"w.yaml": strict("old", job=FAILS)})
    team.tutti("run", "PROJECT.old", code=1)
    assert f"renamed_from: {team.name}.old" in str(
        team.deploy({"w.yaml": strict("new")}, dry_run=True, prune=True)
    )
    team.deploy(
        {
            "w.yaml": strict("new", "renamed_from: PROJECT.old", FAILS),
            "a.yaml": caller("caller", "PROJECT.new"),
        }
    )
    team.tutti("workflow", "pause", "PROJECT.new")
    for line in (
        "status",
        "get ID 1",
        "get ID 1 a",
        "why ID",
        "signal lineage ID",
        "restart ID 1",
        "run ID -d",
        "why ID 2",
        "stop ID 2",
    ):
        page = team.tutti(*line.replace("ID", "PROJECT.new").split(), "-o", "text", code=None)
        assert f"{team.name}.new" in page
        assert all(
            "workflow_id" in row or "[" in row
            for row in page.splitlines()
            if f"{team.name}.old" in row
        ), page


def test_a_rename_takes_no_id_and_no_workflow_of_others(node, team):
    other = Team(node)
    other.deploy({"w.yaml": strict("w")})
    both = {"a.yaml": strict("a"), "b.yaml": strict("b", "renamed_from: PROJECT.a")}
    assert "keeps all its IDs" in str(team.errors(both))
    team.deploy({"a.yaml": strict("a"), "b.yaml": strict("b")})
    assert "cannot be merged" in str(team.errors({"b.yaml": both["b.yaml"]}))
    taking = strict("w", f"renamed_from: {other.name}.w")
    assert f"tutti project move {team.name} {other.name}.w" in str(team.errors({"w.yaml": taking}))
    team.tutti("push", node.file(taking.replace("PROJECT", team.name)), code=4)
    assert "without a history" in str(
        team.deploy({"c.yaml": strict("c", f"renamed_from: {other.name}.free")})
    )
    assert (team.version("w"), other.version("free")) == (None, None)


def test_a_single_push_renames_a_workflow_with_a_bundle(node):
    (node.folder / "code").mkdir()
    node.file("!text", "code/.tuttiignore")
    for name, keys in (("first", "id: first"), ("second", "id: second, renamed_from: first")):
        node.file(keys, "code/text")
        node.push(
            f"tutti: 2\nworkflow: {{{keys}, jobs: [job: {{id: a, type: shell, bundle: code, script: 'cat $TUTTI_BUNDLE/text'}}]}}"
        )
        node.tutti("run", name)
    assert "second" in node.tutti("logs", "first", 2, "a").stdout
    viewer = User(node, "viewer", "view workflow:second")
    viewer.lacks(
        "run on workflow:first", "POST", "/workflows/second/versions/active/actions/start", MANUAL
    )
    assert run_count(viewer, "/workflows/second") == 2


def test_a_plan_names_the_grant_that_a_call_of_another_team_needs(node, team):
    other = Team(node)
    team.deploy({"w.yaml": strict("w")})
    calls = {"a.yaml": caller("caller", f"{team.name}.w")}
    command = f"role grant run project:{other.name} --on workflow:{team.name}.w"
    assert command in str(other.deploy(calls, dry_run=True))
    team.tutti(*command.split())
    assert command not in str(other.deploy(calls))


def test_a_workflow_changes_its_team(node, team):
    other, moved = Team(node), f"{team.name}.w"
    calls = {"a.yaml": caller("caller", "PROJECT.w")}
    team.deploy(calls | {"w.yaml": strict("w")})
    team.run("w")
    grant(team.lead, f"lead-{other.name}", f"admin workflow:{moved}")
    other.lead.lacks(
        f"admin on project:{team.name}",
        "POST",
        f"/projects/{other.name}/actions/move",
        {"workflow_id": moved},
    )
    grant(other.lead, f"lead-{team.name}", f"edit project:{other.name}")
    team.tutti("project", "move", other.name, moved)
    other.deploy({"w.yaml": strict("w", f"renamed_from: {moved}")})
    team.deploy(calls, prune=True)
    team.deploy(calls, environment="dev")
    team.act("rollback")
    team.run("caller")
    team.run("caller", "dev")
    assert other.run("w").endswith("/instances/4/runs/1")
    assert other.version("w")["deployment"]["project"] == other.name


def test_an_environment_tests_the_file_of_an_adopted_workflow(node, team):
    good, broken = (
        text.replace("PROJECT.", "") for text in (strict("orders"), strict("orders", job=FAILS))
    )
    node.push(good)
    node.tutti("project", "move", team.name, "orders")
    team.deploy({"w.yaml": good})
    team.deploy({"a.yaml": caller("caller", "orders"), "w.yaml": broken}, environment="dev")
    for name in ("orders", "PROJECT.caller"):
        team.tutti("run", name, "--env", "PROJECT@dev", code=1)
    assert run_count(node, "/workflows/orders") == 0
    assert "outside project" in str(
        team.errors({"w.yaml": good.replace("orders", "typo")}, environment="dev")
    )


def test_an_environment_has_its_own_copy_of_an_adopted_workflow(node, team):
    good, broken = (
        text.replace("PROJECT.", "") for text in (flow("invoices"), flow("invoices", job=FAILS))
    )
    node.push(good)
    node.tutti("project", "move", team.name, "invoices")
    grant(node, f"project:{team.name}@*", "run workflow:invoices")
    team.deploy({"w.yaml": good})
    files = {
        "a.yaml": flow("caller", job="subworkflow: {id: call, workflow_id: invoices}"),
        "w.yaml": broken,
    }
    team.deploy(files, environment="dev")
    team.tutti("run", "PROJECT.caller", "--env", "PROJECT@dev", code=1)


def test_one_policy_reports_each_failure_once_with_a_link(node, team, inbox):
    url, bodies = inbox
    set_secret(team.lead, f"{team.name}/chat", url)
    loop = "foreach: {id: each, ranges: {i: {to: 2}}, jobs: [subworkflow: {id: c, workflow_id: PROJECT.child}]}"
    files = {
        "a.yaml": strict("child", job=FAILS),
        "b.yaml": flow("parent", job=loop),
        "c.yaml": strict("quiet", "alerting_disabled: true", FAILS),
        "d.yaml": strict("good", "due: '11:00'"),
    }
    team.deploy(files)
    team.settings = (
        "alerts: {on_failure: {chat: {secret: PROJECT/chat}}, on_late: {mail: a@example.com}}"
    )
    team.deploy(files)
    team.deploy(files, environment="dev")
    team.tutti("push", node.file(strict("single", job=FAILS).replace("PROJECT", team.name)))
    team.run("good")
    for name, *flags in (["child"], ["parent"], ["quiet"], ["single"], ["child", "--env", "dev"]):
        team.tutti("run", f"PROJECT.{name}", *flags, code=1)
    assert f"{team.name}.good/${{workflow_instance_id}}" in str(team.version("good"))
    assert ["project_on_late" in str(team.version(name)) for name in ("good", "child")] == [
        True,
        False,
    ]
    team.act("rollback")
    team.tutti("run", "PROJECT.child", code=1)
    assert [body["text"].split("\n")[1] for body in bodies] == [
        f"https://tutti.example.com/w/{team.name}.{name}/1"
        for name in ("child", "parent", "single")
    ]


@pytest.mark.parametrize(
    ("alerts", "message"),
    [
        ("{}", "expected a map"),
        ("{on_failur: {mail: a@b.de}}", "did you mean"),
        ("{on_failure: a@b.de}", "expected a mail"),
        ("{on_failure: {job: {type: noop}}}", "hook of a workflow"),
        ("{on_failure: {mail: a@b.de, headers: {a: b}}}", "no effect"),
    ],
)
def test_a_policy_that_cannot_work_is_rejected(node, alerts, message):
    assert message in str(Project(node, settings=f"alerts: {alerts}").errors({"a.yaml": flow("a")}))


def test_an_administrator_manages_the_tokens_of_its_accounts_only(node, team):
    other = Team(node)
    issued = team.issue(valid_seconds=365 * 86400).json
    account = bearer(issued["token"])
    for fields in (
        {"user": other.account},
        {"user": f"ci@{team.name}"},
        {"admin": True},
        {"groups": ["ops"]},
        {"valid_seconds": 366 * 86400},
    ):
        assert team.issue(**fields).status in (400, 403)
    other.lead.lacks(f"admin on project:{team.name}", "DELETE", f"/tokens/{issued['id']}")
    assert [issued["id"] in each.tutti("token", "list") for each in (team, other)] == [True, False]
    grant(team.lead, team.account, f"admin project:{team.name}")
    grant(other.lead, "everyone", f"view project:{other.name}")
    assert [
        node.call("GET", f"/projects/{each.name}", None, account).status for each in (team, other)
    ] == [200, 403]
    assert (
        node.call(
            "POST", "/tokens", {"user": f"project:{team.name}/more", "purpose": "x"}, account
        ).status
        == 403
    )
    team.tutti("token", "revoke", team.issue().json["id"])
    node.tutti("token", "revoke", team.lead.token)
    assert node.whoami(account).status == 200
    node.tutti("project", "delete", team.name)
    assert node.whoami(account).status == 401


def test_an_expiring_token_is_reported_once(node, inbox, tmp_path):
    url, bodies = inbox
    team = Team(node, f"alerts: {{on_failure: {{webhook: '{url}'}}}}")
    team.deploy({"a.yaml": flow("a")})
    team.issue()
    tokens = []
    for seconds in (6 * 86400, 3600):
        tokens.append(team.issue(valid_seconds=seconds).json)
        eventually(lambda: tokens[-1]["id"] in str(bodies))
    assert [body["status"] for body in bodies] == ["TOKEN_EXPIRING"] * 2
    assert [
        [item["kind"] for item in each.lead.get("/attention")["elements"]]
        for each in (team, Team(node))
    ] == [["token"] * 2, []]
    grant(team.lead, team.account, f"edit project:{team.name}")
    (tmp_path / "tutti.yaml").write_text(f"project: {{name: {team.name}}}")
    assert (
        "expires within an hour"
        in node.tutti("push", tmp_path, "--prune", token=tokens[1]["token"]).stderr
    )


def test_an_administrator_limits_the_tags_and_reads_the_audit_entries_of_the_project(node, team):
    other = Team(node)
    editor = User(node, "editor", f"edit project:{team.name}")
    for each in (team, other):
        each.tutti("limit", "set", "PROJECT/db", 2)
        each.deploy({"a.yaml": flow("a")})
        each.run("a")
    team.tutti("limit", "set", "PROJECT/db", 3)
    node.call(
        "POST", "/tag-permits", node.get(f"/tag-permits?tag={other.name}/db")
    ).require_success()
    for user, tag in (
        (other.lead, f"{other.name}/db"),
        (team.lead, "gpu"),
        (team.lead, f"{other.name}/db"),
        (editor, f"{team.name}/db"),
    ):
        user.lacks("edit on cluster", "POST", "/tag-permits", {"tag": tag, "max_allowed": 0})
        user.lacks("edit on cluster", "DELETE", f"/tag-permits?tag={tag}")
    assert [
        tag["tag"] for tag in editor.get(f"/tag-permits?project={team.name}&cursor=a")["elements"]
    ] == [f"{team.name}/db"]
    team.issue()
    entries = json.loads(team.tutti("admin", "audit", "--project", team.name))["elements"]
    assert {entry["path"].split("/")[-1] for entry in entries} == {
        "grants",
        "tag-permits",
        "deployments",
        "start",
        "tokens",
    }
    assert other.name not in str(entries)
    for user in (editor, other.lead):
        user.lacks(f"admin on project:{team.name}", "GET", f"/audit?project={team.name}")
    team.lead.lacks("admin on cluster", "GET", "/audit")
