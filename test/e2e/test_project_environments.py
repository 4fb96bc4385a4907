"""Environments of projects: `--env`, `tutti env`, and what their steps can reach."""

import json
import signal

import pytest
from harness import BIN, Node, eventually
from login_harness import LoginNode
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
    started = (Node if request.param == "open" else LoginNode)(
        tmp_path_factory.mktemp("node"), "--shards", 2, "--sandbox", "off"
    )
    try:
        create(started, "-p", "schema=test")
        yield started
    finally:
        started.stop()


def test_commands_select_the_copy_and_leave_production_alone(server):
    file = server.file(
        flow("sales.daily", "echo $schema/$TUTTI_ENV; false", keys="params: {schema: live},")
    )
    server.tutti("push", file)
    in_branch(server, "run", file, code=1)
    assert in_branch(server, "logs", "sales.daily", 1, "a").stdout.strip() == "test/sales@pr-1"
    for words in (
        ["why", "sales.daily"],
        ["runs", "sales.daily"],
        ["restart", "sales.daily", 1],
        ["workflow", "pause", "sales.daily"],
    ):
        assert PREFIX + "sales.daily" in in_branch(server, *words).stdout
    assert "add --env pr-1" in in_branch(server, "runs", "sales.daily", "-o", "text").stderr
    assert listed(server, "/runs?workflow=sales.daily", "workflow_id") == []
    assert listed(server, "/workflows?q=daily", "workflow_id", BRANCH) == [PREFIX + "sales.daily"]
    assert listed(server, "/attention?q=daily", "workflow_id") == []
    assert "paused" in listed(server, "/attention?q=daily", "kind", BRANCH)
    assert (
        json.loads(in_branch(server, "run", file, "--trial", code=1).stdout)["workflow_id"]
        == PREFIX + "sales.daily.trial-ana"
    )


def test_a_shared_secret_is_not_used_even_if_everyone_may(server):
    server.tutti("secret", "set", "shared/key", "--file", server.file("of-production", "secret"))
    grant(server, "everyone", "run secret:shared/key")
    file = server.file(
        flow("sales.secret", 'test "$KEY" = of-the-branch', "secrets: {KEY: {secret: shared/key}},")
    )
    in_branch(server, "run", file, code=1)
    assert PREFIX + "shared/key" in in_branch(server, "why", "sales.secret", 1).stdout
    in_branch(
        server, "secret", "set", "shared/key", "--file", server.file("of-the-branch", "secret")
    )
    in_branch(server, "run", "sales.secret")
    assert listed(server, "/secrets", "name", BRANCH) == [PREFIX + "shared/key"]
    in_branch(server, "secret", "delete", "shared/key")
    assert listed(server, "/secrets", "name") == ["shared/key"]


def test_a_connection_and_its_secrets_are_the_environment_s_own(server):
    connection = "connection: {name: dwh, url: 'postgresql://db.example.com/x', password: {secret: dwh/password}}"
    server.push(connection)
    file = server.file(
        "workflow: {id: sales.query, jobs: [job: {id: a, type: Sql, sql: {connection: dwh, query: select 1}}]}",
        "query.yaml",
    )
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
    start = (
        "if tutti --env pr-2 signal send x; then exit 1; fi; unset TUTTI_ENV; "
        if isinstance(server, LoginNode)
        else ""
    )
    server.tutti("env", "set", "sales@pr-2")
    in_branch(
        server,
        "run",
        server.file(
            flow(
                "sales.caller",
                start
                + "tutti signal send done -p n=1 && tutti run sales.called && tutti run hr.called",
            )
        ),
    )
    assert sorted(listed(server, "/runs?q=called", "workflow_id")) == [
        PREFIX + "hr.called.trial-env",
        PREFIX + "sales.called",
    ]
    assert listed(server, "/signal-names?q=done", "name") == [PREFIX + "done"]


def test_a_wrong_selection_changes_nothing(server):
    file = server.file(flow("sales.never"))
    for name, message in (
        ("", "--env is empty"),
        ("PR/1", "invalid environment"),
        ("pr-9", "unknown environment"),
    ):
        assert message in server.tutti("push", file, "--env", name, code=None).stderr
    assert (
        "must start with [sales.]"
        in in_branch(server, "push", server.file(flow("hr.never")), code=None).stderr
    )
    assert listed(server, "/workflows?q=never", "workflow_id") == []
    for path in (
        "/grants",
        "/tokens",
        "/hooks/x",
        "/projects/sales/deployments/actions/rollback",
        "/projects/sales/deployments/actions/promote?from=pr-2",
    ):
        assert (
            "does not apply to the environment"
            in server.call("POST", path, {}, BRANCH).json["message"]
        )
    for body in (
        {"ttl": 7},
        {"ttl": "7"},
        {"ttl": "0s"},
        {"triggers": "no"},
        {"params": []},
        {"params": {"": 1}},
        {"lifetime": "1d"},
        [],
    ):
        assert server.call("PUT", "/environments/sales@new", body).status == 400
    assert server.call("GET", "/environments/sales@new").status == 404
    assert server.call("PUT", "/environments/nobody@new", {}).status == 404


def test_a_short_name_must_be_clear_and_settings_without_effect_are_reported(server):
    server.ok("POST", "/projects", {"name": "stock"})
    for project in ("sales", "stock"):
        server.tutti("env", "set", f"{project}@staging")
    assert "several projects" in server.tutti("env", "delete", "staging", code=None).stderr
    server.tutti(
        "push",
        server.file(flow("stock.count", keys="params: {rows: 1},")),
        "--env",
        "stock@staging",
    )
    server.tutti("run", "stock.count", "--env", "staging")
    warnings = server.tutti("env", "set", "stock@staging", "-p", "rows=2", "-p", "rwos=2").stderr
    assert "[stock.count] does not have the environment's settings" in warnings
    assert "no workflow declares the param [rwos]" in warnings


def test_a_role_on_environments_gives_none_on_production(tmp_path):
    node = LoginNode(tmp_path, "--shards", 2, "--sandbox", "off")
    try:
        create(node)
        ci, stranger = User(node, "ci", "edit project:sales@pr-1"), User(node, "hilda")
        in_branch(
            node,
            "secret",
            "set",
            "key",
            "--file",
            node.file("of-the-branch", "secret"),
            token=ci.token,
        )
        file = node.file(
            flow("sales.daily", job="secrets: {KEY: {secret: key}}, announce: {done: {n: 1}},")
        )
        in_branch(node, "run", file, token=ci.token)
        assert "lacks the permission" in node.tutti("push", file, token=ci.token, code=None).stderr
        assert stranger.get("/environments")["elements"] == []
        assert (
            node.call(
                "GET", "/workflows/sales.daily/instances/1", headers=stranger.headers | BRANCH
            ).status
            == 403
        )
        node.push(flow("hr.pay"))
        assert (
            "run on workflow:hr.pay"
            in in_branch(node, "run", "hr.pay", token=ci.token, code=None).stderr
        )
        for scope in (PREFIX + "key", PREFIX + "*", "env--sales--pr-10.key", "key"):
            grant(node, "user:hilda", f"run secret:{scope}")
        node.tutti("env", "delete", "pr-1", "--wait", token=ci.token)
        assert listed(node, "/grants", "scope") == ["secret:env--sales--pr-10.key", "secret:key"]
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
            node.tutti(
                *selection,
                "secret",
                "set",
                "sales/hook",
                "--file",
                node.file("0123456789", "secret"),
            )
            node.tutti(*selection, "push", project)
            node.tutti(
                *selection,
                "push",
                node.file("connection: {name: dwh, url: 'sqlite:///x.db', max_steps: 1}"),
            )
            node.tutti(*selection, "signal", "send", "sales.done")
            node.tutti(
                *selection, "backfill", "sales.slow", "--from", "2025-01-01", "--to", "2025-12-31"
            )
        lists = (
            "/workflows",
            "/secrets",
            "/connections",
            "/sources",
            "/signal-names",
            "/signal-declarations",
            "/job-templates",
            "/instances",
        )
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


def poll(node, kind, body, headers=None):
    response = node.call("POST", f"/{kind}/charge/poll", body, headers)
    response.require_success()
    return response.json


def start(node, workflow, headers=None):
    node.call(
        "POST",
        f"/workflows/{workflow}/versions/default/actions/start",
        {"initiator": {"type": "manual"}},
        headers,
    ).require_success()


@pytest.mark.parametrize(
    ("own", "other"), [(BRANCH, None), (None, BRANCH)], ids=["branch", "production"]
)
def test_a_worker_gets_only_the_jobs_and_checks_of_its_environment(server, own, other):
    selection, prefix = (["--env", "pr-1"], PREFIX) if own else ([], "")
    server.tutti(
        *selection,
        "push",
        server.file(
            "workflow: {id: sales.bill, jobs: [job: {id: a, type: worker, sub_type: charge}]}"
        ),
    )
    start(server, "sales.bill", own)
    eventually(lambda: any(one["waiting"] for one in server.get("/workers")["step_types"]))
    assert poll(server, "workers", {"worker": "w"}, other)["jobs"] == []
    assert (
        "TUTTI_ENV=sales@pr-1" in server.tutti(*selection, "why", "sales.bill", 1).stdout
    ) == bool(own)
    [job] = eventually(lambda: poll(server, "workers", {"worker": "w"}, own)["jobs"])
    report = {
        "worker": "w",
        "reports": [{"job": job["job"], "fence": job["fence"], "status": "succeeded"}],
    }
    assert [
        poll(server, "workers", report, sender)["receipts"][0]["verdict"] for sender in (other, own)
    ] == ["refused", "accepted"]
    server.tutti(*selection, "run", "watch", "sales.bill", 1)

    server.tutti(*selection, "push", server.file("source: {signal: sales.bills, type: charge}"))
    assert poll(server, "source-workers", {}, other)["checks"] == []
    assert [
        check["signal"]
        for check in eventually(lambda: poll(server, "source-workers", {}, own)["checks"])
    ] == [prefix + "sales.bills"]


def test_a_workflow_outside_the_project_gets_the_values_of_the_environment(server):
    server.push(flow("hr.load", "test $schema = test", keys="params: {schema: live},"))
    grant(server, "project:sales", "run workflow:hr.load")
    in_branch(
        server,
        "run",
        server.file(
            "workflow: {id: sales.uses, jobs: [subworkflow: {id: a, workflow_id: hr.load}]}"
        ),
    )
    in_branch(server, "run", "hr.load")
    server.tutti("run", "hr.load", code=1)


def test_the_bulk_actions_of_production_cannot_be_listed_or_cancelled(server):
    for selection in ([], ["--env", "pr-1"]):
        server.tutti(*selection, "push", server.file(flow("sales.bulk")))
        server.tutti(*selection, "bulk", "pause", "sales.bulk")
    assert [
        server.call("POST", f"/bulk-actions/{number}/actions/cancel", headers=BRANCH).status
        for number in (1, 2)
    ] == [404, 200]
    assert len(listed(server, "/bulk-actions", "status", BRANCH)) == 1


def test_a_selection_is_no_filter_for_a_pause(server):
    assert (
        "no filter is set"
        in server.call("PUT", "/workflows/actions/pause?dry_run=true", headers=BRANCH).json[
            "message"
        ]
    )


def test_the_flat_view_of_a_loop_is_that_of_the_environment(server):
    loop = "workflow: {id: sales.loop, jobs: [foreach: {id: each, loop_params: {n: [1]}, jobs: [job: {id: a, type: noop}]}]}"
    in_branch(server, "run", server.file(loop))
    path = "/views/flatten/workflows/{}sales.loop/instances/1/runs/1/steps/a/summary"
    assert server.call("GET", path.format(""), headers=BRANCH).json == server.get(
        path.format(PREFIX)
    )


def test_the_metrics_count_only_the_finished_runs_of_production(server):
    def stopped_runs():
        lines = server.call("GET", "/metrics", base="").body.decode().splitlines()
        return sum(
            float(line.split()[1])
            for line in lines
            if line.startswith('tutti_runs_ended_total{status="stopped"')
        )

    for selection, headers in ((["--env", "pr-1"], BRANCH), ([], None)):
        server.tutti(
            *selection,
            "push",
            server.file(
                "workflow: {id: sales.nap, jobs: [job: {id: a, type: sleep, sleep_seconds: 3600}]}"
            ),
        )
        start(server, "sales.nap", headers)
        server.tutti(*selection, "stop", "sales.nap", 1)
        server.tutti(*selection, "run", "watch", "sales.nap", 1, code=1)
    assert eventually(stopped_runs) == 1


def test_a_suggested_command_stays_in_the_environment(server, tmp_path):
    loop = "{id: a, loop_params: {n: [1]}, jobs: [job: {id: b, type: shell, retry: {errors: 0}, script: 'false'}]}"
    in_branch(
        server, "run", server.file(f"workflow: {{id: sales.hint, jobs: [foreach: {loop}]}}"), code=1
    )
    for words in (
        ["run", "errors", "sales.hint", 1],
        ["step", "break", "sales.hint", "a"],
        ["get", "sales.hint", 9],
    ):
        done = in_branch(server, *words, "-o", "text", code=None)
        advice = (done.stdout + done.stderr).partition("Next: ")[2]
        assert advice.count("tutti --env pr-1 ") == advice.count("tutti ") > 0
    (tmp_path / "tutti.yaml").write_text("project: {name: sales}")
    (tmp_path / "flows").mkdir()
    assert "tutti push --env pr-1 " in in_branch(server, "push", tmp_path / "flows", code=2).stderr
