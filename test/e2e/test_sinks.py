"""The delivery guarantees of sinks, and how they are managed."""

import collections
import json
import random
import signal
import threading

import pytest
from blob_harness import metric
from harness import PATIENCE, Node, eventually
from partition_harness import DAY, push, send
from secret_harness import MANUAL, set_secret
from sink_harness import (
    LOOPBACK,
    SIGNING_SECRET,
    Receiver,
    check_with_peer,
    push_sink,
    sink_status,
    wait_for_status,
)

TWO_STEPS = "workflow: {id: pair, owner: ana, run_strategy: parallel, dag: sequential, jobs: [job: {id: a, type: noop}, job: {id: b, type: noop}]}"
PAIR_EVENTS = ["IN_PROGRESS", "a", "b", "SUCCEEDED"]


@pytest.fixture
def receiver():
    with Receiver() as server:
        yield server


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2, *LOOPBACK)
    try:
        prepare(started)
        yield started
    finally:
        started.stop()


@pytest.fixture
def node(shared_node):
    yield shared_node
    for sink in shared_node.get("/sinks")["elements"]:
        shared_node.ok("DELETE", f"/sinks/{sink['name']}")


def prepare(node):
    set_secret(node, "signing", SIGNING_SECRET)
    node.push(TWO_STEPS)


def run_pair(node):
    instance = node.ok("POST", "/workflows/pair/versions/active/actions/start", MANUAL)[
        "workflow_instance_id"
    ]
    eventually(
        lambda: (
            node.get(f"/workflows/pair/instances/{instance}/runs/1/status?wait_ms=10000")["status"]
            == "SUCCEEDED"
        )
    )
    return instance


def events_by_run(receiver):
    runs = collections.defaultdict(list)
    for event in receiver.events():
        runs[event.get("workflow_instance_id")].append(
            event.get("new_status") or event.get("step_id")
        )
    return runs


def sink_concerns(node):
    return [concern for concern in node.get("/attention")["elements"] if concern["kind"] == "sink"]


def test_events_wait_through_an_outage_and_a_crash(start_node, receiver):
    node = start_node("--shards", 2, *LOOPBACK)
    prepare(node)
    run_pair(node)
    set_secret(node, "token", "Bearer open-sesame")
    receiver.respond = lambda _: 503
    push_sink(
        node,
        "events",
        "maestro",
        receiver.url,
        secret="signing",
        headers={"Authorization": {"secret": "token"}},
    )
    instances = [run_pair(node) for _ in range(5)]
    assert (
        wait_for_status(node, "events", health="failing", lag=20)["error"]
        == "HTTP 503 rejected ***"
    )
    assert "events: HTTP 503" in node.tutti("sink", "list", "-o", "text").stdout
    assert [concern["message"] for concern in sink_concerns(node)] == [
        "sink events cannot deliver events (20 waiting, 0 missed)"
    ]
    assert [
        metric(node, f'tutti_sink_{name}{{sink="events"}}') for name in ("failing", "lag_events")
    ] == [1, 20]
    node.stop(signal.SIGKILL)
    rejected = {delivery.headers["webhook-id"] for delivery in list(receiver.deliveries)}

    receiver.respond = lambda _: 200
    node = start_node(*node.options, folder=node.folder)
    wait_for_status(node, "events", health="ok", lag=0, delivered_count=20, missed_count=0)
    assert events_by_run(receiver) == dict.fromkeys(instances, PAIR_EVENTS)
    assert rejected < {delivery.headers["webhook-id"] for delivery in receiver.accepted()}
    assert sink_concerns(node) == []


@pytest.mark.nightly
def test_a_new_leader_continues_after_a_node_is_killed_during_a_request(
    shared_node, start_cluster, receiver, tmp_path
):
    key = tmp_path / "secret.key"
    key.touch(0o600)
    key.write_text(shared_node.tutti("secret", "keygen").stdout)
    cluster = start_cluster(*LOOPBACK, "--secret-key-file", key)
    prepare(cluster[0])
    killed = threading.Event()
    receiver.respond = lambda text: (
        200 if '"step_id":"b"' not in text or killed.wait(PATIENCE) else 500
    )
    push_sink(cluster[1], "events", "maestro", receiver.url, secret="signing")
    instances = [run_pair(cluster[2]) for _ in range(16)]
    eventually(lambda: sum("a" in events for events in events_by_run(receiver).values()) == 4)
    cluster[0].stop(signal.SIGKILL)
    killed.set()
    cluster.wait_until_balanced()
    instances += [run_pair(cluster[2]) for _ in range(4)]
    wait_for_status(cluster[1], "events", health="ok", lag=0, missed_count=0)
    assert events_by_run(receiver) == dict.fromkeys(instances, PAIR_EVENTS)


def test_a_receiver_that_hangs_delays_neither_runs_nor_other_sinks(node, receiver):
    released = threading.Event()
    with Receiver() as hanging:
        hanging.respond = lambda _: 200 if released.wait(PATIENCE) else 500
        push_sink(node, "hanging", "maestro", hanging.url, secret="signing")
        push_sink(node, "working", "maestro", receiver.url, secret="signing")
        expected = dict.fromkeys([run_pair(node) for _ in range(3)], PAIR_EVENTS)
        eventually(lambda: events_by_run(receiver) == expected)
        assert sink_status(node, "hanging")["lag"] == 12
        released.set()
        eventually(lambda: events_by_run(hanging) == expected)


def test_a_push_keeps_the_position_and_a_deletion_drops_it(node, receiver):
    with Receiver() as wrong:
        wrong.respond = lambda _: 400
        for name in ("kept", "dropped"):
            push_sink(node, name, "maestro", wrong.url, secret="signing")
        first = run_pair(node)
        wait_for_status(node, "kept", health="failing")
        node.tutti("sink", "delete", "dropped")
    assert push_sink(node, "dropped", "openlineage", receiver.url + "/dropped")["version"] == 1
    assert (
        push_sink(node, "kept", "maestro", receiver.url + "/kept", secret="signing")["version"] == 2
    )
    wait_for_status(node, "kept", health="ok", lag=0, delivered_count=4)
    wait_for_status(node, "dropped", lag=0, delivered_count=0)
    assert events_by_run(receiver) == {first: PAIR_EVENTS}


def test_an_event_that_the_receiver_cannot_process_is_counted_and_blocks_nothing(node, receiver):
    receiver.respond = lambda text: 422 if '"step_id":"a"' in text else 204
    push_sink(node, "picky", "maestro", receiver.url, secret="signing")
    instance = run_pair(node)
    wait_for_status(node, "picky", health="missed", lag=0, delivered_count=3, missed_count=1)
    assert events_by_run(receiver) == {instance: ["IN_PROGRESS", "b", "SUCCEEDED"]}
    assert [concern["sink"] for concern in sink_concerns(node)] == ["picky"]


def test_status_400_skips_an_event_only_if_the_receiver_accepts_others(node, receiver):
    receiver.respond = lambda _: 400
    push_sink(node, "strict", "maestro", receiver.url, secret="signing")
    instance = run_pair(node)
    eventually(
        lambda: any("tutti.sink-test" in delivery.text for delivery in list(receiver.deliveries))
    )
    assert wait_for_status(node, "strict", health="failing", lag=4)["missed_count"] == 0
    receiver.respond = lambda text: 400 if '"step_id":"a"' in text else 200
    push_sink(node, "strict", "maestro", receiver.url, secret="signing")
    wait_for_status(node, "strict", health="missed", lag=0, delivered_count=3, missed_count=1)
    assert events_by_run(receiver)[instance] == ["IN_PROGRESS", "b", "SUCCEEDED"]


def test_status_500_for_one_span_loses_no_other(node, receiver):
    receiver.respond = lambda _: 503
    push_sink(node, "traces", "otlp", receiver.url)
    for _ in range(2):
        run_pair(node)
    wait_for_status(node, "traces", health="failing")
    poison = receiver.deliveries[0].json["resourceSpans"][0]["scopeSpans"][0]["spans"][0]["spanId"]
    receiver.respond = lambda text: 500 if poison in text else 200
    push_sink(node, "traces", "otlp", receiver.url)
    wait_for_status(node, "traces", health="missed", lag=0, delivered_count=5, missed_count=1)


def test_a_run_has_its_date_its_keys_and_the_run_that_triggered_it(node, receiver):
    for kind in ("openlineage", "otlp"):
        push_sink(node, kind, kind, f"{receiver.url}/{kind}")
    push(node, "producer", {"announce": {"built": DAY}}, start_on={"landed": DAY})
    push(node, "consumer", start_on={"built": DAY})
    send(node, "landed", day="20260105")
    eventually(
        lambda: len(receiver.events("/openlineage")) == 8 and len(receiver.spans("/otlp")) == 4
    )
    assert check_with_peer("openlineage", receiver.events("/openlineage")) == 8
    runs = {event["job"]["name"]: event["run"] for event in receiver.events("/openlineage")}
    assert {
        (
            run["facets"]["nominalTime"]["nominalStartTime"],
            run["facets"]["tutti_run"]["keys"]["day"],
        )
        for run in runs.values()
    } == {("2026-01-05T00:00:00.000Z", "20260105")}
    (upstream,) = runs["consumer"]["facets"]["jobDependencies"]["upstream"]
    assert (upstream["job"]["name"], upstream["run"]["runId"]) == (
        "producer",
        runs["producer"]["runId"],
    )
    spans = {span["name"]: span for span in check_with_peer("otlp", receiver.events("/otlp"))}
    assert (spans["consumer"]["links"], spans["producer"]["links"]) == (
        [[spans["producer"]["trace"], spans["producer"]["id"]]],
        [],
    )
    assert (
        spans["consumer.s1"]["attributes"].items()
        >= {
            "tutti.run.nominal_time": "2026-01-05T00:00:00.000Z",
            "tutti.key.day": "20260105",
        }.items()
    )


def test_the_test_command_sends_a_valid_event_in_each_format(node, receiver):
    for kind in ("maestro", "openlineage", "otlp"):
        pushed = node.push(
            f"sink:\n  name: {kind}\n  format: {kind}\n  url: {receiver.url}/{kind}\n  secret: signing\n  workflows: none\n"
        )
        assert json.loads(pushed.stdout)["name"] == kind
        node.tutti("sink", "test", kind)
    assert receiver.events("/maestro")[0]["workflow_id"] == "tutti.sink-test"
    assert check_with_peer("openlineage", receiver.events("/openlineage")) == 1
    assert [span["name"] for span in check_with_peer("otlp", receiver.events("/otlp"))] == [
        "tutti.sink-test"
    ]
    receiver.respond = lambda _: 401
    assert "HTTP 401" in node.tutti("sink", "test", "otlp", "-o", "text", code=1).stdout
    assert (
        node.call("POST", "/sinks/unknown/actions/test").status
        == node.call("DELETE", "/sinks/unknown").status
        == 404
    )


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"name": "a/b"}, "letters, digits"),
        ({"format": "otel"}, "expected one of maestro, openlineage, otlp"),
        ({"format": "maestro"}, 'requires the key \\"secret\\"'),
        ({"url": "127.0.0.1:4318"}, "starts with http://"),
        ({"url": "http://ana:hunter2@127.0.0.1"}, "pass credentials as headers"),
        ({"url": "http://localhost:1"}, "http-step-hosts"),
        ({"secret": "missing"}, "missing"),
        ({"secret": SIGNING_SECRET}, "tutti secret set"),
        ({"headers": {"Authorization": "Bearer hunter2"}}, "{secret: NAME}"),
        ({"headers": {"Host": "other"}}, "sets this header itself"),
        ({"headers": {"X-Team": "a\r\nHost: other"}}, "one line"),
        ({"workflows": "*.daily"}, "a prefix followed by *"),
        ({"workflows": []}, "omit the key"),
        ({"iteration": True}, "did you mean"),
    ],
)
def test_an_invalid_sink_is_rejected_with_its_cause(node, settings, message):
    response = node.call(
        "POST",
        "/sinks",
        {"sink": {"name": "bad", "format": "otlp", "url": "http://127.0.0.1:1"} | settings},
    )
    assert (response.status, node.get("/sinks")["elements"]) == (400, [])
    assert message in response.body.decode()
    assert b"hunter2" not in response.body


def test_a_damaged_file_is_valid_or_has_an_error(node, tmp_path):
    text = 'sink:\n  name: a\n  format: maestro\n  url: http://127.0.0.1:1\n  secret: s\n  workflows: [a, "b.*"]\n  headers: {A: {secret: t}}\n'
    chance = random.Random(1)
    files = [tmp_path / f"{number}.yaml" for number in range(200)]
    for file in files:
        at = chance.randrange(len("sink:"), len(text))
        file.write_text(
            text[:at]
            + chance.choice(["", "[", "{}", "[]", "~", "\n", ": ", "*", "é"])
            + text[at + chance.randrange(12) :]
        )
    results = json.loads(node.tutti("validate", *files, code=None).stdout)
    assert len(results) == len(files)
    assert {(result["valid"], bool(result["errors"])) for result in results} == {
        (True, False),
        (False, True),
    }


def test_the_number_of_sinks_is_limited(node, receiver):
    for number in range(16):
        push_sink(node, f"sink{number}", "otlp", receiver.url)
    response = node.call(
        "POST", "/sinks", {"sink": {"name": "extra", "format": "otlp", "url": receiver.url}}
    )
    assert (response.status, b"the limit is 16" in response.body) == (400, True)
    assert push_sink(node, "sink0", "otlp", receiver.url)["version"] == 2
