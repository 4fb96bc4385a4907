"""Environments of projects: `--env`, `tutti env`, and what their steps can reach."""

import json
import signal

import pytest
from harness import BIN, Node, eventually
from login_harness import LoginNode, tutti_at
from old_server import OldServer
from role_harness import User, grant

PREFIX = "env--sales--pr-1."
BRANCH = {"Tutti-Environment": "sales@pr-1"}


def flow(name, script="true", job="", keys=""):
    script = json.dumps(script.replace("tutti ", f"{BIN}/tutti "))
    return f"workflow: {{id: {name}, owner: ana, {keys} jobs: [job: {{id: a, type: shell, retry: {{errors: 0}}, {job} script: {script}}}]}}"


def create(node, *options):
    node.ok("POST", "/projects", {"name": "sales"})
    node.tutti("env", "set", "sales@pr-1", *options)


def in_branch(node, *words, **options):
    return node.tutti("--env", "pr-1", *words, **options)


def listed(node, path, field, headers=None):
    response = node.call("GET", path, headers=headers)
    response.require_success()
    return [element[field] for element in response.json["elements"]]


@pytest.fixture(scope="module", params=["open", "login"])
def server(request, tmp_path_factory):
    started = (Node if request.param == "open" else LoginNode)(tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off")
    try:
        create(started, "-p", "schema=test")
        yield started
    finally:
        started.stop()


def test_commands_select_the_copy_and_leave_production_alone(server):
    file = server.file(flow("sales.daily", "echo $schema/$$TUTTI_ENV; false", keys="schema: live,"))
    server.tutti("push", file)
    in_branch(server, "run", file, code=1)
    assert in_branch(server, "logs", "sales.daily", 1, "a").stdout.strip() == "test/sales@pr-1"
    for words in (["why", "sales.daily"], ["runs", "sales.daily"], ["restart", "sales.daily", 1], ["pause", "sales.daily"]):
        assert PREFIX + "sales.daily" in in_branch(server, *words).stdout
    assert "add --env pr-1" in in_branch(server, "runs", "sales.daily", "-o", "text").stderr
    assert listed(server, "/runs?workflow=sales.daily", "workflow_id") == []
    assert listed(server, "/workflows?q=daily", "workflow_id", BRANCH) == [PREFIX + "sales.daily"]
    assert listed(server, "/attention?q=daily", "workflow_id") == []
    assert "paused" in listed(server, "/attention?q=daily", "kind", BRANCH)
    assert json.loads(in_branch(server, "run", file, "--trial", code=1).stdout)["workflow_id"] == PREFIX + "sales.daily.trial-ana"


def test_a_shared_secret_is_not_used_even_if_everyone_may(server):
    server.tutti("secret", "set", "shared/key", "--file", server.file("of-production", "secret"))
    grant(server, "everyone", "run secret:shared/key")
    file = server.file(flow("sales.secret", 'test "$$KEY" = of-the-branch', "secrets: {KEY: {secret: shared/key}},"))
    in_branch(server, "run", file, code=1)
    assert PREFIX + "shared/key" in in_branch(server, "why", "sales.secret", 1).stdout
    in_branch(server, "secret", "set", "shared/key", "--file", server.file("of-the-branch", "secret"))
    in_branch(server, "run", "sales.secret")
    assert listed(server, "/secrets", "name", BRANCH) == [PREFIX + "shared/key"]
    in_branch(server, "secret", "delete", "shared/key")
    assert listed(server, "/secrets", "name") == ["shared/key"]


def test_a_connection_and_its_secrets_are_the_environment_s_own(server):
    connection = "connection: {name: dwh, url: 'postgresql://db.example.com/x', password: {secret: dwh/password}}"
    server.push(connection)
    file = server.file("workflow: {id: sales.query, jobs: [job: {id: a, type: Sql, sql: {connection: dwh, query: select 1}}]}", "query.yaml")
    in_branch(server, "run", file, code=1)
    assert f"unknown connection [{PREFIX}dwh]" in in_branch(server, "why", "sales.query", 1).stdout
    in_branch(server, "push", server.file(connection))
    assert PREFIX + "dwh/password" in in_branch(server, "connection", "test", "dwh", code=1).stdout


def test_requests_of_a_step_stay_in_its_environment(server):
    for name in ("sales.called", "hr.called"):
        server.push(flow(name))
    grant(server, "project:sales", "run workflow:hr.called")
    in_branch(server, "push", server.file(flow("sales.called")))
    # With authentication, the token alone must be enough.
    start = "if tutti --env pr-2 signal x; then exit 1; fi; unset TUTTI_ENV; " if isinstance(server, LoginNode) else ""
    server.tutti("env", "set", "sales@pr-2")
    in_branch(server, "run", server.file(flow("sales.caller", start + "tutti signal done -p n=1 && tutti run sales.called && tutti run hr.called")))
    assert sorted(listed(server, "/runs?q=called", "workflow_id")) == [PREFIX + "hr.called.trial-env", PREFIX + "sales.called"]
    assert listed(server, "/signal-names?q=done", "name") == [PREFIX + "done"]


def test_a_wrong_selection_changes_nothing(server):
    file = server.file(flow("sales.never"))
    for name, message in (("", "invalid environment"), ("PR/1", "invalid environment"), ("pr-9", "unknown environment")):
        assert message in server.tutti("push", file, "--env", name, code=None).stderr
    assert "must start with [sales.]" in in_branch(server, "push", server.file(flow("hr.never")), code=None).stderr
    assert listed(server, "/workflows?q=never", "workflow_id") == []
    for path in ("/grants", "/hooks/x", "/projects/sales/deployments/actions/rollback"):
        assert "does not apply to the environment" in server.call("POST", path, {}, BRANCH).json["message"]
    for body in ({"ttl": 7}, {"ttl": "7"}, {"ttl": "0s"}, {"triggers": "no"}, {"params": []}, {"params": {"": 1}}, {"lifetime": "1d"}, []):
        assert server.call("PUT", "/environments/sales@new", body).status == 400
    assert server.call("GET", "/environments/sales@new").status == 404
    assert server.call("PUT", "/environments/nobody@new", {}).status == 404


def test_a_short_name_must_be_clear_and_settings_without_effect_are_reported(server):
    server.ok("POST", "/projects", {"name": "stock"})
    for project in ("sales", "stock"):
        server.tutti("env", "set", f"{project}@staging")
    assert "several projects" in server.tutti("env", "delete", "staging", code=None).stderr
    server.tutti("push", server.file(flow("stock.count", keys="rows: 1,")), "--env", "stock@staging")
    server.tutti("run", "stock.count", "--env", "staging")
    warnings = server.tutti("env", "set", "stock@staging", "-p", "rows=2", "-p", "rwos=2").stderr
    assert "[stock.count] does not have the environment's settings" in warnings
    assert "no workflow declares the param [rwos]" in warnings


def test_a_role_on_environments_gives_none_on_production(tmp_path):
    node = LoginNode(tmp_path, "--shards", 2, "--sandbox", "off")
    try:
        create(node)
        ci, stranger = User(node, "ci", "edit project:sales@pr-1"), User(node, "hilda")
        in_branch(node, "secret", "set", "key", "--file", node.file("of-the-branch", "secret"), token=ci.token)
        file = node.file(flow("sales.daily", job="secrets: {KEY: {secret: key}}, announce: {done: {n: 1}},"))
        in_branch(node, "run", file, token=ci.token)
        assert "lacks the permission" in node.tutti("push", file, token=ci.token, code=None).stderr
        assert stranger.get("/environments")["elements"] == []
        assert node.call("GET", "/workflows/sales.daily/instances/1", headers=stranger.headers | BRANCH).status == 403
        node.push(flow("hr.pay"))
        assert "run on workflow:hr.pay" in in_branch(node, "run", "hr.pay", token=ci.token, code=None).stderr
        node.tutti("env", "delete", "pr-1", "--wait", token=ci.token)
        assert listed(node, "/grants", "scope") == []
    finally:
        node.stop()


def test_an_expired_environment_is_deleted_across_a_crash(tmp_path):
    node = Node(tmp_path, "--shards", 2)
    try:
        create(node, "--triggers")
        project = tmp_path / "project"
        project.mkdir()
        for name, text in {
            "tutti": "project: {name: sales}",
            "template": "owner: ana\nstatus: STABLE\nsupport: ana\ntest_workflows: [x]\ndefinition: {job_type: sales.say, step_type: Shell}",
            "source": "source: {signal: sales.ticket, webhook: {secret: sales/hook, verify: github}}",
            "signal": "signal: {name: sales.done, freshness: 1d}",
            "flow": "workflow: {id: sales.slow, schedule: '0 0 * * *', jobs: [job: {id: a, type: sleep, sleep_seconds: 3600}]}",
        }.items():
            (project / f"{name}.yaml").write_text(text)
        for selection in ([], ["--env", "pr-1"]):
            node.tutti(*selection, "secret", "set", "sales/hook", "--file", node.file("0123456789", "secret"))
            node.tutti(*selection, "push", project)
            node.tutti(*selection, "push", node.file("connection: {name: dwh, url: 'sqlite:///x.db', max_steps: 1}"))
            node.tutti(*selection, "signal", "sales.done")
            node.tutti(*selection, "backfill", "sales.slow", "--from", "2025-01-01", "--to", "2025-12-31")
        lists = ("/workflows", "/secrets", "/connections", "/sources", "/signal-names", "/signal-declarations", "/job-templates", "/instances")
        assert [path for path in lists if PREFIX not in json.dumps(node.get(path))] == []
        node.tutti("env", "set", "pr-1", "--ttl", "1s")
        eventually(lambda: node.get("/environments/pr-1")["status"] == "DELETING")
        assert node.call("POST", "/signals", {"name": "late"}, BRANCH).status in (404, 409)
        node.stop(signal.SIGKILL)
        node = Node(tmp_path, *node.options)
        eventually(lambda: node.get("/environments")["elements"] == [])
        for path in lists:
            text = json.dumps(node.get(path))
            assert PREFIX not in text
            assert "sales" in text or "dwh" in text
        node.tutti("env", "delete", "pr-1", "--if-exists")
        assert json.loads(in_branch(node, "push", project).stdout)["number"] == 1
        assert listed(node, "/sources", "signal") == ["sales.ticket"]
        assert set(listed(node, "/starts", "workflow_id")) == {"sales.slow"}
    finally:
        node.stop()


@pytest.mark.parametrize("is_mixed_cluster", [False, True])
def test_an_old_server_gets_no_request_that_it_would_apply_to_production(tmp_path, is_mixed_cluster):
    with OldServer(is_mixed_cluster) as old:
        assert "too old" in tutti_at(tmp_path, "pause", "sales.daily", code=None, TUTTI_SERVER=old.url, TUTTI_ENV="pr-1").stderr
        assert old.changes == []
