"""The search of runs, the timeline and the workflow groups. The reference is a filter over all runs that the test has started."""

import json
import random
import re
from datetime import datetime, timezone
from urllib.parse import urlencode

import pytest
from harness import Node, eventually
from login_harness import LoginNode
from role_harness import User

WORKFLOWS = ("sales.daily", "sales.eu.load", "ops")
ERRORS = (
    "HTTP Error 503: unavailable",
    "HTTP Error 403",
    "KeyError: 'user_id'",
    "connection refused",
)
VALUES = {
    "region": ["eu", "EU", "us", "a=b, c&d", "東京", ""],
    "size": [1, 10, -1],
    "full": [False, True],
    "rate": [0.5, 2.0],
}
TYPES = {str: "STRING", int: "LONG", bool: "BOOLEAN", float: "DOUBLE"}
DATES = ("2026-01-01", "2026-01-02")


def flow(name, keys="", job=""):
    return f"""tutti: 2
workflow: {{id: {name}, owner: ana, {keys} params: {{region: eu, size: 1, full: false, rate: 0.5, error: ""}}, jobs: [
  job: {{id: load, type: shell, retry: {{errors: 0}}, {job} script: 'test -z "$error" || {{ echo "$error" "${{KEY:-}}" >&2; exit 77; }}'}}]}}"""


def typed(params):
    return {name: {"type": TYPES[type(value)], "value": value} for name, value in params.items()}


def start(node, workflow, **params):
    body = {"initiator": {"type": "manual"}, "run_params": typed(params)}
    return node.ok("POST", f"/workflows/{workflow}/versions/active/actions/start", body)[
        "workflow_instance_id"
    ]


def settle(node):
    eventually(lambda: not node.get("/runs?status=running,queued")["elements"])


def search(node, **filters):
    runs, cursor = [], ""
    while True:
        page = node.get("/runs?" + urlencode({**filters, "cursor": cursor}, doseq=True))
        runs += page["elements"]
        if not page["page_info"]["has_next_page"]:
            return runs
        cursor = page["page_info"]["end_cursor"]


def key(run):
    return run["workflow_id"], run["workflow_instance_id"], run["workflow_run_id"]


def found(node, **filters):
    return [key(run) for run in search(node, **filters)]


def pair(name, value):
    return f"{name}={value if isinstance(value, str) else json.dumps(value)}"


def words(text):
    return set(re.findall("[a-z0-9]+", text.lower()))


@pytest.fixture
def server(tmp_path):
    node = Node(tmp_path, "--shards", 4)
    yield node
    node.stop()


def fill(node, rng):
    """Returns the parameters of each run. Some runs are restarts with another region, and some stay queued."""
    history = {}

    def add(workflow):
        params = {
            name: rng.choice(values)
            for name, values in {**VALUES, "error": ERRORS}.items()
            if rng.random() < 0.5
        }
        if rng.random() < 0.5:
            params["RUN_TS"] = (
                int(
                    datetime.fromisoformat(rng.choice(DATES))
                    .replace(tzinfo=timezone.utc)
                    .timestamp()
                )
                * 1000
            )
        history[workflow, start(node, workflow, **params), 1] = {
            name: values[0] for name, values in VALUES.items()
        } | params

    for workflow in WORKFLOWS:
        node.push(flow(workflow))
    for _ in range(90):
        add(rng.choice(WORKFLOWS))
    settle(node)
    for workflow, instance, _ in rng.sample(sorted(history), 10):
        body = {"restart_policy": "RESTART_FROM_BEGINNING", "run_params": typed({"region": "us"})}
        node.ok("POST", f"/workflows/{workflow}/instances/{instance}/actions/restart", body)
        history[workflow, instance, 2] = history[workflow, instance, 1] | {"region": "us"}
    settle(node)
    node.ok("PUT", "/workflows/ops/actions/pause")
    for _ in range(8):
        add("ops")
    return history


def matches(run, params, name, value):
    return {
        "param": lambda: set(value) <= {pair(*item) for item in params.items()},
        "error": lambda: (
            run["status"] == "FAILED" and words(value) <= words("load " + params["error"])
        ),
        "date": lambda: run["run_date"] == value,
        "trigger": lambda: ("manual" if run["workflow_run_id"] == 1 else "restart") in value,
        "status": lambda: run["status"] in value,
        "workflow": lambda: run["workflow_id"] == value,
        "id_prefix": lambda: run["workflow_id"].startswith(value),
        "since": lambda: run.get("end_time", value) >= value,
        "until": lambda: run.get("end_time", run["create_time"]) < value,
    }[name]()


def test_search_and_timeline_agree_with_a_filter_over_all_runs(server):
    rng = random.Random(84)
    history = fill(server, rng)
    runs = search(server)
    assert sorted(map(key, runs)) == sorted(history)
    finished = [run for run in runs if "end_time" in run]
    with_results = 0
    for _ in range(300):
        since, until = sorted(run["end_time"] for run in rng.sample(finished, 2))
        indexed = {
            "param": [
                pair(name, rng.choice(VALUES[name]))
                for name in rng.sample(sorted(VALUES), rng.randint(1, 2))
            ],
            "error": rng.choice([*ERRORS, "http", "LOAD user", "refuse", "403 503"]),
            "date": rng.choice(runs)["run_date"],
            "trigger": rng.choice(["manual", "restart", "manual,restart", "signal"]),
        }
        others = {
            "status": rng.choice(["FAILED", "SUCCEEDED,CREATED", "CREATED"]),
            "workflow": rng.choice(WORKFLOWS),
            "id_prefix": "sales.",
            "since": since,
            "until": until,
        }
        filters = dict(
            rng.sample(list(indexed.items()), rng.randint(1, 2))
            + rng.sample(list(others.items()), rng.randint(0, 2))
        )
        expected = [
            key(run)
            for run in runs
            if all(matches(run, history[key(run)], *item) for item in filters.items())
        ]
        assert found(server, first=rng.choice([3, 50]), **filters) == expected, filters
        with_results += bool(expected)
    assert with_results > 120

    for limit in (10_000, 7):
        timeline = server.get(f"/runs/timeline?runs={limit}")
        bars = {
            (lane["workflow_id"], *bar)
            for project in timeline["projects"]
            for lane in project["workflows"]
            for bar in lane["runs"]
        }
        assert bars == {
            (*key(run), run["status"], run["start_time"], run["end_time"] - run["start_time"])
            for run in finished[:limit]
        }
        assert timeline["complete_since"] == (
            finished[6]["end_time"] + 1 if limit == 7 else timeline["since"]
        )
    groups = server.get("/workflow-groups")["elements"]
    assert [(x["prefix"], x["workflows"], x["paused"]) for x in groups] == [
        ("", 1, 1),
        ("sales.", 1, 0),
        ("sales.eu.", 1, 0),
    ]
    health = server.get("/workflow-groups?status=failed,running,paused")["elements"]
    assert health == [x for x in groups if x["failing"] or x["paused"]]


def test_triggers_and_the_errors_of_loops_and_children(server):
    server.push(flow("child", 'schedule: "0 0 1 1 *",'))
    server.push(flow("listener", "start_on: {ready: {region: $region}},"))
    server.run(
        """workflow: {id: parent, owner: ana, jobs: [foreach: {id: each, loop_params: {i: [1]}, jobs: [
      subworkflow: {id: call, workflow_id: child, params: {error: disk full}}]}]}""",
        code=1,
    )
    server.tutti("signal", "send", "ready", "-p", "region=apac")
    server.tutti("backfill", "child", "--from", "2025-01-01", "--to", "2025-01-01", "--wait")
    eventually(lambda: found(server, trigger="signal", param="region=apac") == [("listener", 1, 1)])
    settle(server)
    assert found(server, trigger="subworkflow") == [("child", 1, 1)]
    assert sorted(found(server, error="disk full")) == [("child", 1, 1), ("parent", 1, 1)]
    page = json.loads(
        server.tutti(
            "runs",
            "--trigger",
            "backfill",
            "--date",
            "20250101",
            "-p",
            "region=eu",
            "--id-prefix",
            "ch",
        ).stdout
    )
    assert ([key(run) for run in page["elements"]], page["not_covered"]) == ([("child", 2, 1)], [])
    assert server.get("/runs/timeline?ahead=366d&workflow=child")["projects"][0]["workflows"][0][
        "upcoming"
    ]


def gaps(node, **filters):
    return [gap["kind"] for gap in node.get("/runs?" + urlencode(filters))["not_covered"]]


def test_a_value_is_found_as_it_was_typed_or_the_search_says_why_not(server):
    pairs = [
        "tiny=0.00001",
        "price=1.50",
        "ratio=2",
        "full=true",
        "code=007",
        "serial=9007199254740993",
    ]
    server.run(
        """workflow: {id: typed, owner: ana, params: {tiny: 0.5, price: 0.5, ratio: 0.5, full: false, code: x, serial: 1, regions: [eu]},
      jobs: [job: {id: a, type: noop}]}""",
        *(word for one in pairs for word in ("-p", one)),
    )
    settle(server)
    assert [
        one
        for one in [*pairs, "tiny=1e-05", "ratio=2.0", "full=True"]
        if not found(server, param=one)
    ] == []
    assert [
        one
        for one in ["code=7", "serial=9007199254740992", "price=1.5x", "full=1"]
        if found(server, param=one)
    ] == []
    assert (gaps(server, param="regions=eu"), gaps(server, param="code=007")) == (
        ["collection_param"],
        [],
    )


def test_an_error_is_found_by_any_of_its_words_or_the_search_says_why_not(server):
    def fail(name, *messages):
        jobs = ", ".join(
            f"job: {{id: s{i}, type: shell, retry: {{errors: 0}}, script: 'echo {text} >&2; exit 1'}}"
            for i, text in enumerate(messages)
        )
        server.run(f"workflow: {{id: {name}, owner: ana, dag: parallel, jobs: [{jobs}]}}", code=1)
        settle(server)

    server.push(
        "workflow: {id: slow, owner: ana, timeout: 1s, jobs: [job: {id: nap, type: shell, script: sleep 60}]}"
    )
    start(server, "slow")
    server.push(flow("colored"))
    start(server, "colored", error="\x1b[1;31mfatal\x1b[0m: no access")
    fail("many", *["connection refused " * 12] * 6, "数据库连接失败。deadlock «users»")
    for text, workflow in {
        "s6 deadlock": "many",
        "连接失败": "many",
        "users": "many",
        "fatal": "colored",
        "nap timed out": "slow",
    }.items():
        assert (found(server, error=text), gaps(server, error=text)) == ([(workflow, 1, 1)], [])
    fail("long", *(" ".join(f"{letter}{i}" for i in range(40)) for letter in "abcd"))
    assert (gaps(server, error="d39"), gaps(server, error="d39", workflow="many")) == (
        ["omitted_words"],
        [],
    )


def test_a_run_that_failed_to_start_is_found_by_its_message(server):
    server.push(
        'workflow: {id: bad, owner: ana, params: {n: 1, "!x": "return 10 / n;"}, start_on: {go: {n: $n}}, jobs: [job: {id: a, type: noop}]}'
    )
    server.tutti("signal", "send", "go", "-p", "n=0")
    message = eventually(
        lambda: [run["message"] for run in search(server, status="failed") if "message" in run]
    )[0]
    assert found(server, error=message) == [("bad", 1, 1)]


def test_limits_are_reported(server):
    params = ", ".join(f"p{i:02}: x" for i in range(40))
    server.run(
        f"workflow: {{id: wide, owner: ana, params: {{{params}}}, jobs: [job: {{id: a, type: noop}}]}}",
        "-p",
        "p39=y",
    )
    settle(server)
    output = server.tutti("runs", "-p", "p39=y", "-o", "text").stdout
    assert "wide/1" in output
    assert "more than 32 parameters" in output
    for name, value in [
        ("param", "region"),
        ("param", "=x"),
        ("param", "RUN_DATE=20260101"),
        ("param", "a=" + "x" * 1001),
        ("param", [f"p{i}=x" for i in range(9)]),
        ("date", "2026-02-30"),
        ("trigger", "cron"),
        ("error", "***"),
    ]:
        response = server.call("GET", "/runs?" + urlencode({name: value}, doseq=True))
        assert (response.status, response.json["message"].split()[0]) == (400, name)


def test_permissions_environments_and_secrets(tmp_path):
    node = LoginNode(tmp_path, "--shards", 2, "--sandbox", "off")
    try:
        node.ok("POST", "/projects", {"name": "sales"})
        node.tutti("env", "set", "sales@branch")
        node.ok("PUT", "/secrets?name=key", {"value": "swordfish"})
        node.run(flow("sales.daily"))
        node.run(flow("sales.daily"), "--env", "branch", "-p", "error=draft", code=1)
        node.run(
            flow("hidden.load", job="secrets: {KEY: {secret: key}},"), "-p", "error=denied", code=1
        )
        settle(node)
        assert "denied ***" in search(node, error="denied")[0]["message"]
        assert found(node, error="swordfish") == []
        assert (
            len(found(node, error="draft")) == len(found(node, error="draft", status="failed")) == 1
        )
        vera = User(node, "vera", "view workflow:sales.daily")
        for path in ("/runs?param=region=eu&production=true", "/runs/timeline", "/workflow-groups"):
            everything, visible = (
                json.dumps(node.get(path)["projects" if "timeline" in path else "elements"]),
                json.dumps(vera.get(path)),
            )
            assert (
                "hidden" in everything,
                "branch" in everything,
                "hidden" in visible,
                "sales." in visible,
            ) == (True, False, False, True)
        for path in ("/runs?param=region=eu&id_prefix=sales.", "/runs/timeline"):
            text = json.dumps(
                node.call("GET", path, headers={"Tutti-Environment": "sales@branch"}).json
            )
            assert set(re.findall('"workflow_id": "(.*?)"', text)) == {
                "env--sales--branch.sales.daily"
            }
        node.tutti("workflow", "pause", "sales.daily", "--env", "branch")
        assert "environment=sales@branch" in node.get("/audit?q=pause")["elements"][0]["detail"]
    finally:
        node.stop()
