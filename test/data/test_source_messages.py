"""Unreadable messages are kept whole and can be decoded again, and a run can read its events."""

import base64
import contextlib
import http.client
import json
import random
import signal
import sys

import pytest
from harness import BIN, PATIENCE, eventually
from login_harness import LoginNode
from moto.server import ThreadedMotoServer
from role_harness import User, grant
from source_harness import Source

from tutti._data import s3
from tutti._data.connection import Connection

BEARER = {"Authorization": "Bearer a-bearer-token"}
READER = """tutti: 2
workflow:
  id: NAME
  owner: ana
  params: {day: "0"}
  start_on: {NAME: {day: $day}}
  jobs:
    - foreach:
        id: each
        ranges: {n: {from: 1, to: 2}}
        jobs:
          - job: {id: inner, type: shell, script: 'grep -q a.csv "$TUTTI_EVENTS"', retry: {errors: 0}}
    - job: {id: file, type: shell, script: 'cat "$TUTTI_EVENTS"', retry: {errors: 0}}
    - job: {id: command, type: shell, script: PROGRAM step events -o json, retry: {errors: 0}}
""".replace("PROGRAM", str(BIN / "tutti"))


def set_token(node):
    node.tutti("secret", "set", "hook", "--file", node.file("a-bearer-token", "key"))


@pytest.fixture(scope="module", autouse=True)
def token(node):
    set_token(node)


def hook(**settings):
    return {"webhook": {"secret": "hook", "verify": "bearer"} | settings}


def post(source, body):
    return source.node.call("POST", f"/hooks/{source.signal}", body, BEARER)


def kept_bodies(source):
    listed = json.loads(source.node.tutti("source", "messages", source.signal).stdout)["elements"]
    return [base64.b64decode(message["body_base64"]) for message in listed]


def finished(node, workflow, instance=1):
    return eventually(
        lambda: (
            (run := node.get(f"/workflows/{workflow}/instances/{instance}")).get("end_time") and run
        )
    )


def test_messages_survive_a_wrong_pointer_and_a_crash(start_node):
    node = start_node("--shards", 1)
    set_token(node)
    source = Source(node, "exports", **hook(params={"n": "/number"}))
    garbage = random.Random(1).randbytes(100_000)
    assert len(post(source, [{"n": n} for n in range(450)]).json["unreadable"]) == 450
    with contextlib.closing(
        http.client.HTTPConnection(node.address, timeout=PATIENCE)
    ) as connection:
        connection.request("POST", "/api/v3/hooks/exports", garbage, BEARER)
        assert connection.getresponse().status == 200
    assert (
        "the last 451 messages are unreadable"
        in source.when(health="failing", kept_count=451)["error"]
    )
    node.stop(signal.SIGKILL)
    source.node = node = start_node("--shards", 1, folder=node.folder)
    assert json.loads(node.tutti("source", "decode", "exports", code=1).stdout)["kept_count"] == 451
    source.push(**hook(params={"n": "/n"}))
    assert json.loads(node.tutti("source", "decode", "exports", code=1).stdout)["kept_count"] == 1
    assert source.events(450)[-1] == {"n": 449}
    assert kept_bodies(source) == [garbage]
    assert "keeps unreadable messages (1)" in source.when(health="ok")["message"]
    assert (
        'tutti_source_kept_messages{signal="exports"} 1'
        in node.call("GET", "/metrics", base="").body.decode()
    )
    node.tutti("source", "discard", "exports")
    assert (kept_bodies(source), "message" in source.when(kept_count=0)) == ([], False)


def test_a_full_webhook_rejects_only_what_it_would_lose(node):
    source = Source(node, "full", **hook(params={"n": "/n"}))
    for _ in range(10):
        assert post(source, [0] * 1000).status == 200
    assert post(source, {}).status == 429
    assert (post(source, {"n": 1}).status, post(source, {}).status) == (200, 429)
    assert (
        "no capacity"
        in source.when(health="failing", kept_count=10_000, unreadable_count=10_000)["message"]
    )
    node.tutti("source", "discard", "full")
    assert post(source, {}).status == 200
    source.when(kept_count=1)
    source.delete()
    assert kept_bodies(Source(node, "full", **hook())) == []


def test_a_source_that_skips_keeps_nothing_and_stays_ok(node):
    source = Source(node, "mixed", **hook(params={"n": "/n"}, unreadable="skip"))
    for body in ({"n": 1}, {}, {}, {}, {}):
        assert post(source, body).status == 200
    source.when(health="ok", kept_count=0, unreadable_count=4)


def test_what_cannot_be_a_param_stays_in_the_payload(node):
    everything, some = (
        Source(node, "all", **hook()),
        Source(node, "some", **hook(params={"day": "/day", "error": "/error"})),
    )
    body = {"day": "20260105", "log": "x" * 2100, "error": None}
    for source in (everything, some):
        assert post(source, body).json == {"accepted": 1, "unreadable": []}
        assert source.events(1) == [{"day": "20260105"}]
        assert node.get(f"/signals/{source.signal}/instances/1")["payload"] == body


def test_an_sns_envelope_is_opened(node):
    source = Source(node, "sns", **hook(params={"day": "/day"}))
    post(source, {"Type": "Notification", "Message": json.dumps({"day": "20260105"})})
    assert source.events(1) == [{"day": "20260105"}]


def test_an_expression_reads_the_payload(node):
    fields = {"!files<string_array>": "files", "!rows<long>": "/export/rows", "!day": "day"}
    expressions = {key: f"params.getFromSignal('listed', '{name}')" for key, name in fields.items()}
    job = {"id": "a", "type": "noop", "params": expressions}
    node.push(
        "workflow: "
        + json.dumps(
            {"id": "listed", "owner": "ana", "start_on": {"listed": {}}, "jobs": [{"job": job}]}
        )
    )
    source = Source(node, "listed", **hook())
    post(source, {"day": "20260106", "files": ["a", "$b"], "export": {"rows": 7}})
    assert finished(node, "listed")["status"] == "SUCCEEDED"
    params = node.get("/workflows/listed/instances/1/steps/a")["params"]
    assert [params[name]["evaluated_result"] for name in ("files", "rows", "day")] == [
        ["a", "$b"],
        7,
        "20260106",
    ]
    post(source, {"day": "20260107"})
    assert finished(node, "listed", 2)["status"] == "FAILED"


def assert_steps_read(node, source):
    body = {"day": "20260105", "files": ["a.csv", "ä b.csv"]}
    post(source, body)
    assert finished(node, source.signal)["status"] == "SUCCEEDED"
    printed = [
        json.loads(node.tutti("logs", source.signal, 1, step, "-o", "text").stdout)
        for step in ("file", "command")
    ]
    assert printed[0] == printed[1]["elements"]
    assert [
        (event["name"], event["seq_id"], event["params"], event["payload"]) for event in printed[0]
    ] == [(source.signal, 1, {"day": "20260105"}, body)]


def test_steps_read_their_events_from_a_file_and_with_a_command(node):
    node.push(READER.replace("NAME", "read"))
    assert_steps_read(node, Source(node, "read", **hook()))
    assert "ä b.csv" in node.tutti("step", "events", "read", "-o", "text").stdout
    node.tutti("run", "read", code=1)
    assert (
        eventually(lambda: node.tutti("logs", "read", 2, "file", "-o", "text").stdout).strip()
        == "[]"
    )


def test_events_need_the_view_role_on_their_signal(tmp_path):
    node = LoginNode(tmp_path, "--shards", 2, "--sandbox", "off", "--python", sys.executable)
    try:
        set_token(node)
        grant(node, "ana", "run secret:hook")
        grant(node, "cleo", "view signal:closed")
        node.push(READER.replace("NAME", "closed").replace("owner: ana", "owner: cleo"))
        source = Source(node, "closed", **hook())
        assert_steps_read(node, source)
        User(node, "bob", "view workflow:closed").lacks(
            "view on signal:closed", "GET", "/workflows/closed/instances/1/signal-events"
        )
        node.ok("DELETE", "/grants?subject=cleo&role=view&scope=signal:closed")
        node.tutti("restart", "closed", 1, "--from-beginning", code=None)
        assert finished(node, "closed")["status"] == "FAILED"
        assert "view on signal:closed" in json.dumps(
            node.get("/workflows/closed/instances/1/steps/file")
        )
    finally:
        node.stop()


class Queues:
    def __init__(self, node, endpoint):
        # All moto servers of a process share their queues, and an example of the manual can leave a message in its region.
        options = {
            "endpoint": endpoint,
            "region": "eu-north-1",
            "anonymous": False,
            "access_key": "test",
            "secret_key": "secret",
        }
        self.client = s3.aws_client(Connection("queue", "sqs", "sqs://test", options), "sqs")
        node.tutti("secret", "set", "queue/key", "--file", node.file("test-secret-key", "key"))
        node.ok(
            "POST",
            "/connections",
            {
                "connection": {
                    "name": "queue",
                    "url": "sqs://test",
                    **options,
                    "secret_key": {"secret": "queue/key"},
                    "access_key": {"secret": "queue/key"},
                }
            },
        )

    def create(self, name, bodies=(), **attributes):
        url = self.client.create_queue(QueueName=name, Attributes=attributes)["QueueUrl"]
        for body in bodies:
            self.client.send_message(QueueUrl=url, MessageBody=body)
        return url

    def attributes(self, url, *names):
        return list(
            self.client.get_queue_attributes(QueueUrl=url, AttributeNames=names)[
                "Attributes"
            ].values()
        )

    def size(self, url):
        return sum(
            map(
                int,
                self.attributes(
                    url, "ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"
                ),
            )
        )


@pytest.fixture(scope="module")
def queues(node):
    server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
    server.start()
    yield Queues(node, f"http://127.0.0.1:{server.get_host_and_port()[1]}")
    server.stop()


def test_sqs_messages_are_deleted_only_after_their_events(node, queues):
    url = queues.create(
        "uploads", ["not JSON", *(json.dumps({"n": n}) for n in range(12))], VisibilityTimeout="2"
    )
    settings = {"connection": "queue", "queue": "uploads"}
    source = Source(node, "queued", sqs=settings | {"params": {"n": "/number"}})
    source.when(health="failing", kept_count=13)
    assert queues.size(url) == 13
    source.push(sqs=settings)
    assert sorted(event["n"] for event in source.events(12)) == list(range(12))
    eventually(lambda: queues.size(url) == 1)
    assert (kept_bodies(source), source.when(kept_count=1)["unreadable_count"]) == (
        [b"not JSON"],
        13,
    )
    source.push(sqs=settings | {"unreadable": "skip"})
    eventually(lambda: queues.size(url) == 0)
    source.delete()


def test_a_test_moves_no_message_to_the_dead_letter_queue(node, queues):
    dead = queues.create("dead")
    policy = json.dumps(
        {"deadLetterTargetArn": queues.attributes(dead, "QueueArn")[0], "maxReceiveCount": 1}
    )
    queues.create("guarded", ['{"n": 1}'], RedrivePolicy=policy)
    queues.create("plain", ['{"n": 1}'])
    results = [
        node.ok(
            "POST",
            "/sources/actions/test",
            {"source": {"signal": "tested", "sqs": {"connection": "queue", "queue": queue}}},
        )
        for queue in ("guarded", "guarded", "plain")
    ]
    assert [(len(result["events"]), result["lag"]) for result in results] == [
        (0, 1),
        (0, 1),
        (1, 0),
    ]
    assert queues.size(dead) == 0
