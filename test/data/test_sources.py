"""Sources on a real node: definitions, checks, health, restarts, custom types, roles and the example."""

import contextlib
import json
import os
import shutil
import signal
import sys
import threading

import pyarrow as pa
import pytest
from harness import ROOT, eventually
from login_harness import LoginNode
from partition_harness import DAY, push, trigger_state, wait_for_runs
from pyiceberg.catalog import load_catalog
from role_harness import MANUAL, User, grant
from source_harness import Source
from yaml_format import maestro_format

import tutti


def directory(path, **settings):
    return {"files": {"path": str(path), "settle": "0s"} | settings, "from": "beginning"}


@contextlib.contextmanager
def serving(node, function):
    stop = threading.Event()
    thread = threading.Thread(
        target=tutti.serve, args=(function,), kwargs={"server": node.url, "stop": stop}
    )
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("file: {path: /in}", 'did you mean "files"'),
        ("files: {path: in}", "absolute path"),
        ("files: {path: /in, patern: x}", 'did you mean "pattern"'),
        ("files: {path: /in, pattern: '{day'}", "braces"),
        ("files: {path: /in, pattern: '{key}'}", "built-in param"),
        ("files: {path: /in}, sql: {}", "one type"),
        ("files: {path: /in}, every: 30", "with a unit"),
        ("files: {path: /in}, from: start", "now or beginning"),
        ("sql: {connection: a, query: x, cursor: id}", '"start" is required'),
        ("sql: {connection: a, query: x, cursor: id, start: 0, returning_rows: send}", "no effect"),
        ("files: {path: /in, exclude: [a, '{b']}", "braces"),
        ("webhook: {secret: a}, every: 1s", "no effect"),
        ("webhook: {secret: a, pattern: x}", "no effect"),
        ("webhook: {secret: a, params: {day: day}}", "JSON pointer"),
        ("webhook: {verify: bearer}", '"secret" is required'),
        ("type: tickets, tickets: {password: x}", "could read this value"),
    ],
)
def test_a_mistake_is_reported_with_its_position(node, keys, message):
    done = node.tutti("push", node.file(f"source: {{signal: wrong, {keys}}}"), code=None)
    assert (done.returncode != 0, message in done.stderr, "workflow.yaml:1:" in done.stderr) == (
        True,
        True,
        True,
    ), done.stderr
    assert node.call("GET", "/sources/wrong").status == 404


def test_the_example_loads_a_file_and_another_owner_follows(node, tmp_path):
    example = shutil.copytree(ROOT / "examples/landing", tmp_path / "example")
    for path in example.iterdir():
        path.write_text(path.read_text().replace("/tmp/tutti-landing", str(tmp_path)))
    (tmp_path / "in/2026-01-07").mkdir(parents=True)
    node.tutti("push", example)
    (tmp_path / "in/2026-01-07/orders.csv").write_text("item,amount\ntea,3\ncake,4\n")
    eventually(
        lambda: (
            node.get("/workflows/revenue-report/instances/1/runs/1/status")["status"] == "SUCCEEDED"
        )
    )
    assert "revenue: 7" in node.tutti("logs", "revenue-report", "1", "total").stdout
    node.tutti("source", "delete", "orders.landed")


def test_a_test_prints_events_and_commits_nothing(node, tmp_path):
    (tmp_path / "a.csv").write_text("x")
    file = node.file(
        f"source: {{signal: tested, files: {{path: {tmp_path}, settle: 0s, pattern: '{{name}}.csv'}}}}",
        "tested.yaml",
    )
    assert (
        json.loads(node.tutti("source", "test", file).stdout)["events"][0]["params"]["name"] == "a"
    )
    assert node.call("GET", "/sources/tested").status == 404
    assert node.call("GET", "/signals/tested/instances/latest").body == b""
    node.tutti("source", "test", "tested", code=4)


def test_a_failing_source_shows_everywhere_and_recovers(node, tmp_path):
    node.push(
        "workflow: {id: starved, owner: ana, start_on: {flaky/files: {}}, jobs: [job: {id: a, type: noop}]}"
    )
    node.push(
        "workflow: {id: waiting, owner: ana, jobs: [job: {id: a, type: noop, wait_for: {flaky/files: {key: b}}}]}"
    )
    node.ok("POST", "/workflows/waiting/versions/active/actions/start", MANUAL)
    root = tmp_path / "in"
    root.mkdir()
    source = Source(node, "flaky/files", **directory(root))
    source.when(health="ok")
    root.rmdir()
    message = source.when(health="failing")["message"]
    assert f"{root} does not exist" in message
    assert "the last good check was at 20" in message
    assert message in [
        reason["message"] for reason in node.get("/workflows/starved/why")["reasons"]
    ]
    eventually(
        lambda: (
            message
            in node.get("/workflows/waiting/instances/1/runs/1/steps/a/why")["reasons"][0][
                "message"
            ]
        )
    )
    assert "flaky/files" in node.tutti("status", "-o", "text").stdout
    assert message in node.tutti("source", "list", "-o", "text").stdout
    metrics = node.call("GET", "/metrics", base="").body.decode()
    assert float(metrics.split('tutti_source_failures{signal="flaky/files"} ')[1].split()[0]) >= 1
    root.mkdir()
    (root / "b").touch()
    assert source.events(1)[0]["key"] == "b"
    assert "message" not in source.when(health="ok")
    source.delete()


def test_many_files_are_sent_once_across_a_crash_and_a_push(start_node, tmp_path):
    node = start_node("--shards", 1)
    for number in range(1200):
        (tmp_path / str(number)).touch()
    source = Source(node, "many", **directory(tmp_path))
    eventually(lambda: node.call("GET", "/signals/many/instances/latest").body)
    node.stop(signal.SIGKILL)
    source.node = start_node("--shards", 1, folder=node.folder)
    source.events(1200)
    source.push(**directory(tmp_path), description="changed")
    (tmp_path / "last").touch()
    assert source.events(1201)[-1]["key"] == "last"
    assert source.when(lag=0)["version"] == 2


def test_the_buckets_of_a_commit_start_one_run_of_their_day_and_at_most_one_more(node, tmp_path):
    options = {
        "type": "sql",
        "uri": f"sqlite:///{tmp_path}/catalog.db",
        "warehouse": f"file://{tmp_path}",
    }
    node.ok(
        "POST",
        "/connections",
        {"connection": {"name": "buckets", "url": "iceberg://lake", **options}},
    )
    catalog, rows = (
        load_catalog("lake", **options),
        pa.table({"day": [20260105] * 16, "bucket": range(16)}),
    )
    catalog.create_namespace("s")
    table = catalog.create_table("s.t", rows.schema)
    table.update_spec().add_identity("day").add_identity("bucket").commit()
    table.append(rows)
    push(
        node,
        "buckets",
        {"wait_for": {"buckets.released": {}}},
        start_on={"buckets": DAY},
        run_strategy="parallel",
    )
    source = Source(
        node,
        "buckets",
        iceberg={"connection": "buckets", "table": "s.t"},
        every="1h",
        **{"from": "beginning"},
    )
    eventually(lambda: trigger_state(node, "buckets")["matches"] == 16)
    node.tutti("signal", "send", "buckets.released")

    def listed(instance):
        return node.call("GET", f"/workflows/buckets/instances/{instance}/signal-events").json.get(
            "elements", []
        )

    eventually(
        lambda: (
            sorted(event["params"]["bucket"] for event in listed(1) + listed(2)) == list(range(16))
        )
    )
    assert set(wait_for_runs(node, "buckets", 1 + bool(listed(2)))) == {"SUCCEEDED"}
    source.delete()


def test_a_query_that_hangs_fails_alone_and_shows_no_secret(node, postgres):
    postgres.register(node, "source-db")
    settings = {"from": "beginning", "timeout": "3s"}
    hanging = Source(
        node,
        "sql.hanging",
        sql={"connection": "source-db", "query": "select pg_sleep(600)"},
        **settings,
    )
    literal = postgres.password.replace("'", "''")
    leaking = Source(
        node, "sql.leaking", sql={"connection": "source-db", "query": f"select '{literal}'::int"}
    )
    healthy = Source(
        node,
        "sql.healthy",
        sql={"connection": "source-db", "query": "select date '2026-01-05' as day"},
        **{"from": "beginning"},
    )
    assert healthy.events(1) == [{"day": "20260105"}]
    hanging.when(health="failing")
    assert "***" in leaking.when(health="failing")["error"]
    for source in (hanging, leaking, healthy):
        source.delete()


def test_a_custom_type_is_one_function(node):
    failures = [ValueError("the tracker is down")]

    @tutti.source
    def tickets(check):
        for number in range((check.cursor or 0) + 1, check.settings["count"] + 1):
            if number == 1100 and failures:
                raise failures[0]
            check.cursor = number
            yield {"number": number}

    source = Source(node, "tickets.opened", type="tickets", tickets={"count": 1105}, timeout="1s")
    assert "no worker of type tickets" in source.when(health="overdue")["message"]
    source.push(type="tickets", tickets={"count": 1105})
    with serving(node, tickets):
        assert source.when(error="ValueError: the tracker is down")["cursor"] == 1000
        source.events(1000)
        failures.clear()
        assert source.events(1105)[-1] == {"number": 1105}
        assert len(json.loads(node.tutti("source", "test", source.signal).stdout)["events"]) == 20
    source.delete()


def test_a_check_from_before_a_push_is_dropped_and_a_backlog_shows(node):
    def poll(*reports, take=1):
        return node.ok("POST", "/source-workers/manual/poll", {"take": take, "reports": reports})[
            "checks"
        ]

    def report(check, **fields):
        poll({"check": check["check"]} | fields, take=0)

    source = Source(node, "manual.facts", type="manual")
    (stale,) = eventually(poll)
    source.push(type="manual", manual={"changed": True})
    report(stale, cursor=1, events=[{"params": {"n": 1}}])
    (check,) = eventually(poll)
    assert (check["cursor"], check["settings"]) == (None, {"changed": True})
    report(check, curser=2)
    assert "curser" in source.when(health="failing")["error"]
    for _ in range(3):
        report(eventually(poll)[0], cursor=2, lag=40, events=[{"params": {"n": 2}}])
    assert "behind by 40" in source.when(health="behind")["message"]
    assert source.events(1) == [{"n": 2}]
    source.delete()


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    folder = tmp_path_factory.mktemp("secured")
    started = LoginNode(folder, "--shards", 2, "--sandbox", "off", "--python", sys.executable)
    yield started
    started.stop()


def test_a_source_needs_roles_on_its_signal_and_its_connection(secured):
    secured.ok(
        "POST", "/connections", {"connection": {"name": "shop", "url": "sqlite:///:memory:"}}
    )
    bob, eve = (
        User(secured, "bob", "edit namespace:bob."),
        User(secured, "eve", "edit namespace:eve."),
    )
    keys = {"sql": {"connection": "shop", "query": "select 1 as n"}, "from": "beginning"}
    bob.lacks(
        "run on connection:shop", "POST", "/sources", {"source": {"signal": "bob.rows"} | keys}
    )
    grant(secured, "bob", "run connection:shop")
    bob.lacks(
        "admin on cluster",
        "POST",
        "/sources/actions/test",
        {"source": {"signal": "bob.rows", "owner": "ana"} | keys},
    )
    source = Source(bob, "bob.rows", **keys)
    assert source.events(1) == [{"n": 1}]
    assert (eve.get("/sources")["elements"], len(bob.get("/sources")["elements"])) == ([], 1)
    secured.ok("DELETE", "/grants?subject=bob&role=run&scope=connection:shop")
    assert "run on connection:shop" in source.when(health="failing")["error"]
    assert [item for item in eve.get("/attention")["elements"] if item["kind"] == "source"] == []
    source.delete()


@pytest.mark.parametrize(
    ("script", "trusted", "status"),
    [
        ('echo "$$text"', False, "SUCCEEDED"),
        ("echo $text", False, "FAILED"),
        ("echo $text", True, "SUCCEEDED"),
    ],
)
@maestro_format()  # It pastes a value into the script.
def test_only_a_trusted_source_supplies_code(secured, script, trusted, status):
    name = f"code-{len(script)}-{trusted}"
    secured.tutti("secret", "set", "hook", "--file", secured.file("a-bearer-token", "key"))
    grant(secured, "ana", "run secret:hook")
    secured.push(
        f"workflow: {{id: {name}, text: x, other: y, start_on: {{{name}: {{text: $text}}}}, "
        "access_control: {allowed_params: [other]}, "
        f"jobs: [job: {{id: a, type: shell, script: '{script}', retry: {{errors: 0}}}}]}}"
    )
    Source(secured, name, webhook={"secret": "hook", "verify": "bearer"}, trusted=trusted)
    assert (
        secured.call(
            "POST",
            f"/hooks/{name}",
            {"text": "a; true"},
            {"Authorization": "Bearer a-bearer-token"},
        ).status
        == 200
    )
    eventually(
        lambda: secured.get(f"/workflows/{name}/instances/1/runs/1/status")["status"] == status
    )


def test_a_sandbox_shows_a_source_only_the_directories_that_steps_see(start_node, tmp_path):
    for name in ("shared", "private"):
        (tmp_path / name).mkdir(mode=0o755)
        (tmp_path / name / "file").touch()
    options = ("--run-as", "ana=41001") if os.geteuid() == 0 else ()
    node = start_node(
        "--shards",
        1,
        "--sandbox",
        "on",
        "--sandbox-read",
        tmp_path / "shared",
        *options,
        python="/usr/bin/python3",
    )
    assert Source(node, "shared", **directory(tmp_path / "shared")).events(1)[0]["key"] == "file"
    assert (
        "sandbox-read"
        in Source(node, "private", **directory(tmp_path / "private")).when(health="failing")[
            "error"
        ]
    )
