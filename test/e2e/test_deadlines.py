"""`on_late` and the forecast of deadlines."""

import datetime
import json

import pytest
from harness import Node, eventually
from role_harness import MANUAL
from secret_harness import serving, set_secret
from sink_harness import SIGNING_SECRET, Receiver, push_sink

# Long enough for a deadline to be missed in a forecast well before it passes.
USUAL_SECONDS = 6


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2, "--http-step-hosts", "127.0.0.1")
    yield started
    started.stop()


@pytest.fixture(scope="module")
def receiver():
    """The URL of a webhook, and a function that returns its requests about a workflow."""
    seen = []
    with serving(lambda _, body: (seen.append(body), (200, ""))[1]) as url:
        yield url, lambda name: [body for body in seen if body["workflow_id"] == name]


def clock(seconds):
    return f"{datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds):%H:%M:%S}"


def push(node, name, *jobs, **keys):
    text = "workflow: " + json.dumps(
        {"id": name, "owner": "ana", "dag": "sequential", "jobs": [{"job": job} for job in jobs]}
        | keys
    )
    node.call(
        "POST", "/workflows/yaml", text, {"Content-Type": "application/yaml"}
    ).require_success()


def start(node, name):
    return node.ok("POST", f"/workflows/{name}/versions/active/actions/start", MANUAL)[
        "workflow_instance_id"
    ]


def finish(node, name, instance):
    eventually(
        lambda: any(
            run["workflow_instance_id"] == instance
            for run in node.get(f"/runs?workflow={name}&status=SUCCEEDED")["elements"]
        )
    )


def push_with_deadline(node, name, seconds, *jobs, then=lambda: None, **keys):
    """Pushes again with a later deadline if the machine was too slow: a deadline that has passed means the next day."""
    for lead in (seconds, 3 * seconds, 9 * seconds):
        due = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=lead - 1)
        push(node, name, *jobs, due=clock(lead), **keys)
        outcome = then()
        if datetime.datetime.now(datetime.timezone.utc) < due:
            return outcome
        node.tutti("stop", name, "--all", "--yes", code=None)
    raise AssertionError("the machine is too slow")


NOOP = {"id": "load", "type": "noop"}
NEVER = "0 0 29 2 *"


def test_a_miss_is_foreseen_from_past_durations_and_names_the_upstream_workflow(node, receiver):
    url, alerts = receiver
    push(node, "orders", NOOP | {"announce": {"orders.ready": {}}})
    report = {"id": "report", "type": "sleep", "sleep_seconds": USUAL_SECONDS}
    push(node, "revenue", NOOP, report)
    finish(node, "revenue", start(node, "revenue"))
    keys = {"schedule": NEVER, "on_late": {"webhook": url}, "on_success": {"webhook": url}}
    instance = push_with_deadline(
        node,
        "revenue",
        USUAL_SECONDS - 1,
        NOOP | {"wait_for": {"orders.ready": {}}},
        report | {"sleep_seconds": 0},
        then=lambda: start(node, "revenue"),
        **keys,
    )
    why = f"/workflows/revenue/instances/{instance}/runs/1/why"
    late = eventually(
        lambda: [
            item
            for item in node.get(why)["reasons"]
            if item["reason"] == "late" and "orders" in item["message"]
        ]
    )[0]
    # Without the history, the forecast would be the present, which may be before the deadline.
    assert (
        late["fields"]["forecast_time"]
        >= node.get(f"/workflows/revenue/instances/{instance}/runs/1")["create_time"]
        + USUAL_SECONDS * 1000
    )
    assert eventually(
        lambda: [
            item
            for item in node.get("/attention?workflow=revenue")["elements"]
            if item["kind"] == "late"
        ]
    )
    alert = eventually(
        lambda: [body for body in alerts("revenue") if body["workflow_instance_id"] == instance]
    )[0]
    assert (alert["status"], alert["failed_step"]) == ("LATE", "load")
    assert "upstream workflow orders" in alert["text"]
    start(node, "orders")
    finish(node, "revenue", instance)
    assert [
        body["status"] for body in alerts("revenue") if body["workflow_instance_id"] == instance
    ] == ["LATE", "SUCCEEDED"]


def test_a_run_that_no_signal_has_started_is_reported_without_creating_an_instance(node, receiver):
    url, alerts = receiver
    push(node, "prices", NOOP | {"announce": {"prices.ready": {}}})
    hooks = {
        "on_late": {"webhook": url, "message": "$team: $run_message"},
        "on_exit": {"webhook": url},
    }
    push_with_deadline(
        node,
        "margins",
        3,
        NOOP,
        params={"team": "sales"},
        signal_triggers=[{"definitions": {"prices.ready": {}}}],
        **hooks,
    )
    alert = eventually(lambda: alerts("margins"))[0]
    assert alert["text"].startswith("sales: margins ")
    assert (
        "has not started" in alert["text"],
        "upstream workflow prices" in alert["text"],
        alert["workflow_instance_id"],
    ) == (True, True, 0)
    assert node.get("/runs?workflow=margins")["elements"] == []
    start(node, "prices")
    finish(node, "margins", 1)
    assert [body["status"] for body in alerts("margins") if body["workflow_instance_id"] == 1] == [
        "SUCCEEDED"
    ]
    assert {body["status"] for body in alerts("margins") if body["workflow_instance_id"] == 0} == {
        "LATE"
    }
    eventually(lambda: node.call("DELETE", "/workflows/margins").status == 200)


def test_a_queued_run_is_reported_once(node, receiver):
    url, alerts = receiver
    keys = {"schedule": NEVER, "on_late": {"webhook": url}}
    push(node, "queued", NOOP)
    node.tutti("workflow", "pause", "queued")
    instance = push_with_deadline(
        node,
        "queued",
        3,
        {"id": "load", "type": "sleep", "sleep_seconds": 1},
        then=lambda: start(node, "queued"),
        **keys,
    )

    def own_alerts():
        return [body for body in alerts("queued") if body["text"].startswith(f"queued/{instance} ")]

    assert "paused" in eventually(own_alerts)[0]["text"]
    node.tutti("workflow", "resume", "queued")
    finish(node, "queued", instance)
    assert len(own_alerts()) == 1


def test_a_queue_gets_one_alert_for_each_deadline(node, receiver):
    url, alerts = receiver
    keys = {"schedule": NEVER, "on_late": {"webhook": url}}
    push(node, "backlog", NOOP)
    node.tutti("workflow", "pause", "backlog")

    def reported():
        return {body["text"].split()[0] for body in alerts("backlog")}

    followers = set()
    for _ in range(3):
        first, second = push_with_deadline(
            node,
            "backlog",
            3,
            NOOP,
            then=lambda: [f"backlog/{start(node, 'backlog')}" for _ in range(2)],
            **keys,
        )
        followers.add(second)
        eventually(lambda first=first: first in reported())
    assert not followers & reported()


def test_the_hook_for_a_missing_run_reaches_no_sink_and_expires(node, receiver):
    url, alerts = receiver
    with Receiver() as sink:
        set_secret(node, "signing", SIGNING_SECRET)
        push_sink(node, "events", "maestro", sink.url, secret="signing")
        push_with_deadline(node, "brief", 3, NOOP, on_late={"webhook": url})
        hook = "/workflows/brief/instances/0/runs/1/steps/on_late/attempts/1"
        eventually(lambda: node.get(hook)["runtime_state"]["status"] == "SUCCEEDED")
        push_with_deadline(
            node, "brief", 3, NOOP, on_late={"webhook": url}, retention={"max_age": "1s"}
        )
        eventually(lambda: len(alerts("brief")) >= 2)
        eventually(
            lambda: (
                node.call("GET", hook.replace("runs/1", f"runs/{len(alerts('brief'))}")).status
                == 404
            )
        )
        assert node.call("GET", hook).status == 200
        start(node, "brief")
        eventually(
            lambda: any(
                event.get("workflow_id") == "brief" and event.get("new_status") == "SUCCEEDED"
                for event in sink.events()
            )
        )
        assert 0 not in [event.get("workflow_instance_id") for event in sink.events()]
        node.ok("DELETE", "/sinks/events")


def test_a_run_in_time_starts_no_hook(node, receiver):
    url, alerts = receiver
    push(
        node,
        "punctual",
        {"id": "load", "type": "sleep", "sleep_seconds": 2},
        due=clock(12 * 3600),
        on_late={"webhook": url},
    )
    finish(node, "punctual", start(node, "punctual"))
    assert alerts("punctual") == []
