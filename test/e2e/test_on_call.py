"""The questions of the person on call: routes and verbs over all workflows."""

import contextlib
import datetime
import http.client
import json
import re
import shlex

import pytest
from harness import eventually

NOOP = {"type": "noop"}
FAILS = {"type": "shell", "script": "echo no rates >&2; exit 3", "retry": {"errors": 0}}
WAITS = {"type": "noop", "wait_for": {"never": {"day": 1}}}


def push(node, name, job=NOOP, owner="ana", **keys):
    node.push(
        "workflow: "
        + json.dumps({"id": name, "owner": owner, **keys, "jobs": [{"job": {"id": "a", **job}}]})
    )


def start(node, name):
    answer = node.ok(
        "POST",
        f"/workflows/{name}/versions/default/actions/start",
        {"initiator": {"type": "manual"}},
    )
    return answer["workflow_instance_id"]


def settle(node, name):
    """Waits until the workflow has recorded the end of all its runs."""

    def has_finished():
        end_times = column(node, f"/runs?workflow={name}", "end_time")
        return end_times and all(end_times)

    eventually(has_finished)
    assert column(node, f"/runs?workflow={name}&status=running,queued") == []


def run(node, name):
    start(node, name)
    settle(node, name)


def column(node, path, member="workflow_id"):
    return [each.get(member) for each in node.get(path)["elements"]]


def text(node, *words):
    return node.tutti(*words, "-o", "text").stdout


def reason(node, name, instance, waits_for):
    path = f"/workflows/{name}/instances/{instance}/runs/latest/why"
    return eventually(
        lambda: [
            x for x in node.get(path)["reasons"] if x["waits_for"] == waits_for and "action" in x
        ]
    )[0]


def act(node, remedy):
    action = remedy["action"]
    answer = node.call(action["method"], action["path"], action["body"], base="")
    assert answer.status < 300, answer.body


@contextlib.contextmanager
def events(node, query="", last_id=""):
    def read(response):
        event = {}
        for line in response:
            if line.strip():
                name, _, value = line.decode().strip().partition(": ")
                event[name] = json.loads(value) if name == "data" else value
            elif "data" in event:
                yield event
                event = {}

    with contextlib.closing(http.client.HTTPConnection(node.address, timeout=60)) as connection:
        connection.request("GET", f"/api/v3/events{query}", headers={"Last-Event-ID": last_id})
        yield read(connection.getresponse())


def test_failures_are_listed_with_their_cause_by_owner_tag_and_time(node):
    push(node, "rates", FAILS, "night", tags=["money"])
    push(node, "stock", FAILS, "night")
    push(node, "fine", NOOP, "night")
    for name in ("rates", "fine", "stock"):
        run(node, name)
    assert column(node, "/runs?status=failed&owner=Night") == ["stock", "rates"]
    assert column(node, "/instances?status=FAILED&tag=money") == ["rates"]
    assert column(node, "/workflows?status=failed&owner=night") == ["rates", "stock"]
    assert column(node, "/workflows/fine/instances?first=5&status=FAILED") == []
    assert column(node, "/workflows/rates/instances?first=5&status=FAILED") == ["rates"]
    assert "no rates" in text(node, "runs", "--failed", "--tag", "money")
    end = column(node, "/runs?workflow=stock", "end_time")[0]
    zone = datetime.timezone(datetime.timedelta(hours=5, minutes=30))
    local = datetime.datetime.fromtimestamp(end / 1000, zone).isoformat()
    assert column(node, f"/runs?owner=night&since={local}") == ["stock"]
    assert column(node, f"/runs?owner=night&until={local}") == ["fine", "rates"]

    node.tutti("workflow", "acknowledge", "stock")
    [concern] = node.get("/attention?owner=night")["elements"]
    act(node, concern)
    settle(node, "rates")
    assert column(node, "/runs?workflow=rates", "restarted") == [None, True]


@pytest.mark.parametrize(
    ("path", "named"),
    [
        ("/runs?stauts=failed", "stauts"),
        ("/runs?status=broken", "broken"),
        ("/runs?since=2026-02-30", "since"),
        ("/runs?since=3 days ago", "since"),
        ("/runs?cursor=Y:1", "cursor"),
        ("/runs?owner=a&owner=b", "owner"),
        ("/workflows?onwer=ana", "onwer"),
        ("/instances?tag=a&colour=red", "colour"),
        ("/events?topics=all", "topics"),
        ("/metrics/history?name=heat", "heat"),
        ("/lineage", "focus"),
        ("/runs?since=12", "ambiguous"),
    ],
)
def test_a_filter_that_is_not_understood_is_refused_by_name(node, path, named):
    answer = node.call("GET", path.replace(" ", "%20"))
    assert answer.status == 400
    assert named in answer.json["message"]


@pytest.mark.parametrize("path", ["/workflows", "/instances", "/workflows/any/instances"])
def test_the_lists_reject_names_that_are_no_filters(node, path):
    assert node.call("GET", f"{path}?first=5&t=123").status == 400


def test_pages_of_runs_hold_each_run_once_and_stop_ends_them_all(node):
    push(node, "wild", WAITS, "wild")
    for _ in range(5):
        start(node, "wild")
    stopped = "/runs?workflow=wild&status=stopped"
    assert "tutti stop wild --all" in node.tutti("stop", "wild").stderr
    eventually(lambda: column(node, stopped, "workflow_instance_id") == [5])
    node.tutti("stop", "wild", 4)
    eventually(lambda: len(column(node, stopped)) == 2)
    for query, expected in (("owner=wild", [1, 2, 3, 4, 5]), ("workflow=wild", [5, 4, 3, 2, 1])):
        seen, info = [], {"end_cursor": "", "has_next_page": True}
        while info["has_next_page"]:
            page = node.get(f"/runs?{query}&first=1&cursor={info['end_cursor']}")
            seen += [each["workflow_instance_id"] for each in page["elements"]]
            info = page["page_info"]
        assert seen == expected
    eventually(lambda: "waiting for signal [never]" in text(node, "runs", "--active"))
    assert not re.search(r" (\S+): \1: ", text(node, "runs", "--active"))
    eventually(lambda: "wild/1, wild/2" in text(node, "runs", "--late", "wild"))
    node.tutti("stop", "wild", "--all")
    settle(node, "wild")
    assert column(node, "/runs?workflow=wild", "status") == ["STOPPED"] * 5


def test_pause_takes_a_filter_and_never_widens_an_empty_one(node):
    for name in ("lake_a", "lake_b", "lake_c"):
        push(node, name, owner="lake", tags=["lake"])
    push(node, "lake_c", owner="lake")
    paused = "/workflows?status=paused&q=LAKE"
    assert (
        node.tutti("workflow", "pause", "--owner", "lake", "--tag", "", code=None).returncode != 0
    )
    assert node.call("PUT", "/workflows/actions/pause").status == 400
    assert "Would pause 2" in text(node, "workflow", "pause", "--tag", "lake", "--dry-run")
    assert column(node, paused) == []
    node.tutti("workflow", "pause", "--tag", "lake")
    assert column(node, paused) == ["lake_a", "lake_b"]
    assert "Resumed 2 workflows; 1 not paused" in text(
        node, "workflow", "resume", "--owner", "lake"
    )
    assert column(node, paused) == []


def test_the_action_of_each_reason_lifts_its_wait(node):
    push(node, "hurdles", WAITS | {"tags": ["gpu"]}, "hurdles")
    node.tutti("limit", "set", "gpu", 0)
    node.tutti("step", "break", "hurdles", "a")
    node.tutti("workflow", "pause", "hurdles")
    start(node, "hurdles")
    for waits_for, kinds in (
        ("queue", ["paused"]),
        ("breakpoint", ["breakpoint"]),
        ("signal", []),
        ("permit", []),
    ):
        found = reason(node, "hurdles", 1, waits_for)
        assert found.get("position") == (1 if waits_for in ("queue", "permit") else None)
        eventually(lambda kinds=kinds: column(node, "/attention?owner=hurdles", "kind") == kinds)
        act(node, found)
    settle(node, "hurdles")
    assert column(node, "/runs?workflow=hurdles", "status") == ["SUCCEEDED"]


def test_suggested_commands_work_for_names_that_look_like_options(node):
    push(node, "dashes", {"type": "noop", "wait_for": {"--list it": {"day": -1}}, "tags": ["-h"]})
    node.tutti("limit", "set", "--", "-h", 0)
    start(node, "dashes")
    for waits_for in ("signal", "permit"):
        node.tutti(*shlex.split(reason(node, "dashes", 1, waits_for)["command"])[1:])
    settle(node, "dashes")
    advice = node.tutti("signal", "events", "-n", 0, "--", "--list it", code=None).stderr.partition(
        "Next: tutti"
    )[2]
    assert "day=-1" in node.tutti("-o", "text", *shlex.split(advice)).stdout


def test_no_command_is_suggested_for_a_signal_that_only_steps_can_announce(node):
    push(node, "umlaut", {"type": "noop", "wait_for": {"größe": {}}})
    start(node, "umlaut")
    found = reason(node, "umlaut", 1, "signal")
    assert "command" not in found
    assert found["message"].endswith("only a step can send a signal with this name")
    act(node, found)
    settle(node, "umlaut")


def test_a_loop_that_goes_on_after_a_failure_needs_attention_and_says_the_cause(node):
    job = FAILS | {"id": "a", "wait_for": {"turn": {"i": "$i"}}}
    loop = {
        "id": "fit",
        "max_failures": "all",
        "loop_params": {"i": [1, 2]},
        "jobs": [{"job": job}],
    }
    node.push(
        "workflow: " + json.dumps({"id": "search", "owner": "search", "jobs": [{"foreach": loop}]})
    )
    start(node, "search")
    node.tutti("signal", "send", "turn", "-p", "i=1")
    [concern] = eventually(lambda: node.get("/attention?owner=search")["elements"])
    assert (concern["kind"], concern["step_id"], concern["count"]) == ("failing", "fit", 1)
    assert "no rates" in concern["message"]
    assert "no more will start" not in concern["message"]
    act(node, reason(node, "search", 1, "iterations"))
    settle(node, "search")


def test_the_grid_has_the_steps_of_all_versions(node):
    push(node, "grown", FAILS)
    run(node, "grown")
    push(node, "grown", NOOP | {"id": "b"}, due="11:00")
    run(node, "grown")
    grid = node.get("/workflows/grown/grid")
    assert [step["step_id"] for step in grid["steps"]] == ["b", "a"]
    cells = [[cell and cell["status"] for cell in each["cells"]] for each in grid["runs"]]
    assert cells == [["SUCCEEDED", None], [None, "FATALLY_FAILED"]]
    assert grid["runs"][0]["due_time"] % 86_400_000 == 11 * 3_600_000


def test_lineage_tells_who_announces_who_listens_and_what_an_event_started(node):
    push(node, "ingest", NOOP | {"announce": {"sales": {"day": 1}}})
    push(node, "report", signal_triggers=[{"definitions": {"sales": {}}}])
    push(node, "both", signal_triggers=[{"definitions": {"sales": {}, "costs": {}}}])
    run(node, "report")
    run(node, "ingest")
    node.tutti("signal", "send", "sales", "-p", "day=2")
    eventually(lambda: column(node, "/runs?workflow=report", "status") == ["SUCCEEDED"] * 3)
    lineage = node.get("/lineage?focus=sales")
    assert {x["name"]: x["depth"] for x in lineage["nodes"]} == {
        "ingest": -1,
        "sales": 0,
        "report": 1,
        "both": 1,
    }
    assert [
        [x["workflow_instance_id"] for x in event["started"]] for event in lineage["events"]
    ] == [[3], [2]]
    assert [x["from"] for x in node.get("/lineage?focus=both")["edges"] if "missing" in x] == [
        "signal:costs"
    ]
    assert "ingest/1" in text(node, "signal", "lineage", "sales")
    assert "costs" in text(node, "signal", "lineage")


def test_events_resume_and_metrics_last_beyond_a_restart(start_node):
    def told(event):
        return event["event"], [x["workflow_instance_id"] for x in event["data"].get("runs", [])]

    node = start_node("--shards", 1)
    push(node, "quick")
    with events(node, "?topics=begun,ended") as stream:
        assert told(next(stream)) == ("ready", [])
        run(node, "quick")
        assert told(next(stream)) == ("begun", [1])
        last = next(stream)
        assert told(last) == ("ended", [1])
    run(node, "quick")
    with events(node, "?topics=ended", last["id"]) as stream:
        assert [told(next(stream)), told(next(stream))] == [("ready", []), ("ended", [2])]
        node.stop()
    node = start_node("--shards", 1, folder=node.folder)
    run(node, "quick")
    with events(node, "?topics=ended", last["id"]) as stream:
        assert told(next(stream))[1][-2:] == [2, 3]
    with events(node, last_id="unknown") as stream:
        assert told(next(stream)) == ("reset", [])
    for name in ("start_delay", "steps"):
        assert node.get(f"/metrics/history?name={name}")["total"]["count"] == 3
