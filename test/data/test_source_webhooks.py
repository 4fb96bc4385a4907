"""Webhook sources: verification, formats, limits, and MinIO's own notifications."""

import datetime as dt
import hashlib
import hmac
import json
import random
import time
import urllib.parse

import pytest
import standardwebhooks
import stripe
from harness import eventually
from minio_harness import ACCESS_KEY, SECRET_KEY, Minio
from slack_sdk.signature import SignatureVerifier
from source_harness import Source

from tutti._data import s3
from tutti._data.connection import Connection
from tutti._data.sources.pattern import Pattern

SECRET = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
BEARER = {"Authorization": f"Bearer {SECRET}"}


@pytest.fixture(scope="module", autouse=True)
def secret(node):
    node.tutti("secret", "set", "hooks/key", "--file", node.file(f"{SECRET}\n", "hook-key"))


def webhook(node, signal, **settings):
    return Source(node, signal, webhook={"secret": "hooks/key", "verify": "bearer"} | settings)


def post(source, body, headers=BEARER):
    return source.node.call("POST", f"/hooks/{source.signal}", body, headers)


def signed(message_id, body, age=0):
    sent = dt.datetime.now(dt.timezone.utc) - dt.timedelta(seconds=age)
    return {
        "webhook-id": message_id,
        "webhook-timestamp": str(int(sent.timestamp())),
        "Webhook-Signature": "v1,b2xk "
        + standardwebhooks.Webhook(SECRET).sign(message_id, sent, body),
    }


def mac(text):
    return hmac.new(SECRET.encode(), text.encode(), hashlib.sha256).hexdigest()


def from_stripe(body, age=0, key=SECRET):
    header = stripe.WebhookSignature.generate_signature_header(body, key, int(time.time()) - age)
    return {"Stripe-Signature": header.replace(",", f",v1={mac('an earlier secret')},") + ",v0=00"}


def from_slack(body, age=0, key=SECRET):
    sent = str(int(time.time()) - age)
    return {
        "X-Slack-Request-Timestamp": sent,
        "X-Slack-Signature": SignatureVerifier(key).generate_signature(timestamp=sent, body=body),
    }


def stripe_accepts(body, headers):
    try:
        return stripe.WebhookSignature.verify_header(
            body, headers.get("Stripe-Signature"), SECRET, stripe.Webhook.DEFAULT_TOLERANCE
        )
    except stripe.SignatureVerificationError:
        return False


def s3_record(key, name="ObjectCreated:Put"):
    return {
        "eventName": name,
        "s3": {"bucket": {"name": "b"}, "object": {"key": key, "size": 3, "eTag": "e"}},
    }


def test_a_signed_delivery_starts_one_run_however_often_it_comes(node):
    node.push(
        "workflow: {id: hooked, owner: ana, params: {n: 0}, start_on: {hooks/signed: {n: $n}}, jobs: [job: {id: a, type: noop}]}"
    )
    source = webhook(node, "hooks/signed", verify="standard", params={"n": "/export/n"})
    first, second = (json.dumps({"export": {"n": n}}) for n in (1, 2))
    for headers in (
        {},
        BEARER,
        signed("a", second),
        signed("a", first, age=400),
        signed("a", first) | {"webhook-id": "b"},
    ):
        assert post(source, first, headers).status == 401
    for name, body in [("a", first), ("a", first), ("b", second)]:
        assert post(source, body, signed(name, body)).json == {"accepted": 1, "unreadable": []}
    assert source.events(2) == [{"n": 1}, {"n": 2}]
    assert (
        eventually(lambda: node.get("/workflows/hooked/instances/2/runs/1"))["params"]["n"][
            "evaluated_result"
        ]
        == 2
    )


def test_an_hmac_header_and_an_id_header(node):
    source = webhook(
        node,
        "hooks.hmac",
        verify="hmac",
        signature_header="X-Hub-Signature-256",
        id_header="X-Delivery",
    )
    body = '{"ref": "main", "forced": false, "share": 1.50, "commits": [], "base": null}'
    headers = {"X-Hub-Signature-256": "sha256=" + mac(body)}
    assert post(source, body + " ", headers | {"X-Delivery": "1"}).status == 401
    assert post(source, body, headers).json["accepted"] == 0
    for delivery in "112":
        assert post(source, body, headers | {"X-Delivery": delivery}).status == 200
    assert source.events(2) == [{"ref": "main", "forced": "false", "share": "1.50"}] * 2


@pytest.mark.parametrize(
    ("sign", "settings"),
    [
        (from_stripe, {"verify": "stripe"}),
        (from_stripe, {"verify": "hmac", "signature_header": "Stripe-Signature"}),
        (from_slack, {"verify": "slack"}),
        (from_slack, {"verify": "hmac", "signature_header": "X-Slack-Signature"}),
    ],
)
def test_stripe_and_slack_sign_a_time_with_the_body(node, sign, settings):
    source = webhook(
        node, f"hooks.{sign.__name__}.{settings['verify']}", params={"n": "/n"}, **settings
    )
    first, second = (json.dumps({"id": f"evt_{n}", "event_id": f"Ev{n}", "n": n}) for n in (1, 2))
    for headers in ({}, sign(second), sign(first, age=400)):
        assert post(source, first, headers).status == 401
    for body, age in [(first, 0), (first, 10), (second, 0)]:
        assert post(source, body, sign(body, age)).json["accepted"] == 1
    assert source.events(2) == [{"n": 1}, {"n": 2}]


@pytest.mark.parametrize(
    ("sender", "sign", "accepts"),
    [
        ("stripe", from_stripe, stripe_accepts),
        ("slack", from_slack, SignatureVerifier(SECRET).is_valid_request),
    ],
)
def test_a_request_is_accepted_if_the_library_of_its_sender_accepts_it(node, sender, sign, accepts):
    source, dice, accepted = (
        webhook(node, f"hooks.library.{sender}", verify=sender, params={"text": "/text"}),
        random.Random(1),
        [],
    )
    changes = [
        lambda value: value[:-1],
        lambda value: value.replace("v1=", "v0="),
        lambda value: ",".join(reversed(value.split(","))),
        str.upper,
    ]
    for number in range(120):
        text = "".join(dice.choices('aä€😀 +%&=/"\n', k=8))
        body = json.dumps(
            {"id": f"evt_{number}", "event_id": f"Ev{number}", "text": text},
            ensure_ascii=dice.random() < 0.5,
            indent=dice.choice([None, 2]),
        ) + dice.choice(["", "\r\n"])
        headers = sign(
            dice.choice([body, body, body.strip()]),
            dice.choice([0, 0, -100, 200, 310]),
            dice.choice([SECRET] * 5 + [SECRET[6:]]),
        )
        if dice.random() < 0.3:
            name = dice.choice(list(headers))
            headers[name] = dice.choice(changes)(headers[name])
        is_authentic = accepts(body, headers)
        assert post(source, body, headers).status == (200 if is_authentic else 401), (body, headers)
        accepted += [{"text": text}] * is_authentic
    assert 30 < len(accepted) < 90
    assert source.events(len(accepted)) == accepted[-20:]


def test_slack_verifies_the_url_and_sends_commands_as_forms(node):
    source = webhook(node, "hooks.slack", verify="slack")
    challenge, command = (
        json.dumps({"type": "url_verification", "challenge": "3eZ"}),
        "command=%2Fload&text=a+%C3%A4",
    )
    assert post(source, challenge, from_slack(challenge)).json["challenge"] == "3eZ"
    post(
        source, command, from_slack(command) | {"Content-Type": "application/x-www-form-urlencoded"}
    )
    assert source.events(1) == [{"command": "/load", "text": "a ä"}]


def test_github_sends_json_or_a_form(node):
    source = webhook(node, "hooks.github", verify="github")
    body, ping = '{"ref": "a b"}', '{"zen": "Keep it simple."}'
    assert post(
        source, ping, {"X-Hub-Signature-256": f"sha256={mac(ping)}", "X-GitHub-Event": "ping"}
    ).json == {"accepted": 0, "unreadable": []}
    for delivery, text, kind in [
        ("1", body, "json"),
        ("1", body, "json"),
        ("2", urllib.parse.urlencode({"payload": body}), "x-www-form-urlencoded"),
    ]:
        headers = {
            "X-Hub-Signature-256": f"sha256={mac(text)}",
            "X-GitHub-Delivery": delivery,
            "Content-Type": f"application/{kind}",
        }
        assert post(source, text, headers).json["accepted"] == 1
    assert source.events(2) == [{"ref": "a b"}] * 2


def test_a_webhook_that_rejects_every_request_is_failing(node):
    source = webhook(node, "hooks.rotated")
    post(source, {})
    for health in ("ok", "ok", "failing"):
        assert post(source, {}, {"Authorization": "Bearer the-old-secret"}).status == 401
        assert node.get(source.path)["health"] == health
    assert "rejected the last 3 requests" in source.when(rejected_count=3)["error"]
    post(source, {})
    source.when(health="ok", rejected_count=3)


def test_cloudevents_in_all_three_modes(node):
    source = webhook(node, "hooks.cloud", format="cloudevents", params={"n": "/data/n"})
    event = {"specversion": "1.0", "source": "/a b", "type": "done"}
    binary = BEARER | {"ce-specversion": "1.0", "ce-source": "/a%20b", "ce-type": "done"}
    post(
        source,
        event | {"id": "1", "data": {"n": 1}},
        BEARER | {"Content-Type": "application/cloudevents+json"},
    )
    post(source, {"n": 1}, binary | {"ce-id": "1"})
    post(source, {"n": 2}, binary | {"ce-id": "2"})
    batch = post(
        source,
        [event | {"id": "3", "data": {"n": 3}}, event, event | {"id": "4", "data": {"n": 4}}],
    ).json
    assert (batch["accepted"], len(batch["unreadable"])) == (2, 1)
    assert source.events(4) == [{"source": "/a b", "type": "done", "n": n} for n in (1, 2, 3, 4)]


def test_unreadable_messages_are_counted_and_kept_and_block_nothing(node):
    source = webhook(node, "hooks.unreadable", params={"n": "/n"})
    bodies = [
        "",
        "{",
        '{"n": 1}\n{"n": 2}',
        "7",
        '{"m": 1}',
        '{"n": [1]}',
        json.dumps({"m": "x" * 5000}),
    ] * 3
    for body in bodies:
        assert len(post(source, body).json["unreadable"]) == 1, body
    assert post(source, '\ufeff{"n": 5}\r\n').json["accepted"] == 1
    assert source.events(1) == [{"n": 5}]
    shown = source.when(unreadable_count=len(bodies), kept_count=len(bodies), health="ok")
    assert (
        len(shown["unreadable"]),
        len(shown["unreadable"][0]["body"]),
        shown["unreadable"][5]["body"],
    ) == (20, 4096, "{")
    assert (
        "there is no value at /n"
        in node.tutti("source", "show", source.signal, "-o", "text").stdout
    )
    assert source.signal in [item.get("source") for item in node.get("/attention")["elements"]]
    source.delete()
    assert post(source, {"n": 1}).status == 404


def test_the_size_and_the_rate_are_limited(node):
    source = webhook(node, "hooks.limits", max_bytes=5000, max_rate=1)
    assert post(source, {"text": "x" * 5000}).status == 413
    assert post(source, json.dumps([{}] * 1001)).status == 413
    assert eventually(lambda: (response := post(source, {})).status == 429 and response).headers[
        "Retry-After"
    ]
    eventually(lambda: post(source, {}).status == 200)


def test_a_missing_secret_makes_the_source_fail_until_it_is_set(node):
    source = webhook(node, "hooks.secretless", secret="hooks/later")
    assert post(source, {}).status == 503
    assert "hooks/later" in source.when(health="failing")["error"]
    node.tutti("source", "test", source.signal, code=1)
    node.tutti("secret", "set", "hooks/later", "--file", node.file(SECRET, "hook-key"))
    assert post(source, {}).status == 200
    source.when(health="ok")


def test_s3_notifications_of_aws_and_sns(node):
    source = webhook(node, "hooks.aws", format="s3")
    for body in [
        {"Event": "s3:TestEvent"},
        {"Records": [s3_record("gone", "ObjectRemoved:Delete"), s3_record("a+b%2B%C3%A4")]},
        {"Type": "Notification", "Message": json.dumps({"Records": [s3_record("c")]})},
    ]:
        assert post(source, body).json["unreadable"] == []
    assert [event["path"] for event in source.events(2)] == ["s3://b/a b+ä", "s3://b/c"]


def test_an_s3_event_of_eventbridge_is_kept_until_the_format_is_corrected(node):
    source = webhook(node, "hooks.bridge", format="s3")
    event = {
        "source": "aws.s3",
        "detail-type": "Object Created",
        "detail": {"bucket": {"name": "b"}, "object": {"key": "a.csv"}},
    }
    assert "/detail/object/key" in post(source, event).json["unreadable"][0]
    webhook(node, source.signal, params={"key": "/detail/object/key"})
    node.tutti("source", "decode", source.signal)
    assert source.events(1) == [{"key": "a.csv"}]


@pytest.mark.parametrize("seed", range(8))
def test_the_server_and_the_host_match_patterns_alike(node, seed):
    dice = random.Random(seed)
    parts = [
        dice.choice(["*", "**", "**/", f"{{p{index}}}", f"{{p{index}}}"])
        + dice.choice(["a", "/a", ".", "a/b"])
        for index in range(2)
    ]
    pattern = "".join(parts)
    keys = sorted(
        {
            "".join(dice.choices(["a", "b", "/a", ".", "a/b"], k=dice.randint(2, 6)))
            for _ in range(600)
        }
    )
    expected = [
        {"key": key} | captures
        for key in keys
        if (captures := Pattern(pattern).match(key)) is not None
    ]
    assert 0 < len(expected) < len(keys), pattern
    source = webhook(node, f"hooks.pattern{seed}", format="s3", pattern=pattern)
    assert post(source, {"Records": [s3_record(key) for key in keys]}).json["accepted"] == len(
        expected
    )
    assert [
        {name: value for name, value in event.items() if name in expected[0]}
        for event in source.events(len(expected))
    ] == expected[-20:]


@pytest.mark.parametrize(
    ("layout", "written"),
    [
        ("%d%m%Y", "%Y-%m-%d"),
        ("%d%b%y", "%Y-%m-%d"),
        ("%Y/%m/%d/%H", "%Y-%m-%dT%H"),
        ("%m.%Y", "%Y-%m"),
    ],
)
def test_the_server_and_the_host_read_the_dates_that_strftime_writes(node, layout, written):
    pattern = f"*{{at:{layout}}}.csv"
    times = [
        dt.datetime(1999, 1, 5, tzinfo=dt.UTC) + dt.timedelta(hours=9511 * count)
        for count in range(12)
    ]
    keys = [f"v1{time.strftime(layout).upper()}.csv" for time in times] + ["latest.csv"]
    expected = [time.strftime(written) for time in times]
    assert [Pattern(pattern).match(key) for key in keys] == [
        {"at": value} for value in expected
    ] + [None]
    source = webhook(node, f"hooks.date{layout.encode().hex()}", format="s3", pattern=pattern)
    assert post(source, {"Records": [s3_record(key) for key in keys]}).json["accepted"] == len(
        times
    )
    assert [event["at"] for event in source.events(len(times))] == expected


@pytest.mark.parametrize("layout", ["", "%d%m", "%Y%m%H", "%Y%m%b", "%Y%m%e", "%Y%m%", "%Y*%m"])
def test_a_bad_date_format_is_rejected(node, layout):
    source = node.file(
        f'source: {{signal: bad, files: {{path: /in, pattern: "{{day:{layout}}}"}}}}'
    )
    assert "is not a date format" in node.tutti("push", source, code=4).stderr


def test_minio_notifies_a_webhook(node, tmp_path):
    source = webhook(node, "hooks.minio", format="s3", pattern="in/{day}/*.csv")
    minio = Minio(
        tmp_path,
        MINIO_NOTIFY_WEBHOOK_ENABLE_t="on",
        MINIO_NOTIFY_WEBHOOK_ENDPOINT_t=f"{node.url}/api/v3/hooks/hooks.minio",
        MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_t=SECRET,
        MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_t=str(tmp_path / "queue"),
    )
    try:
        minio.make_bucket("landing")
        client = s3.client(
            Connection(
                "s3",
                "s3",
                "s3://landing",
                {"endpoint": minio.url, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY},
            )
        )
        client.put_bucket_notification_configuration(
            Bucket="landing",
            NotificationConfiguration={
                "QueueConfigurations": [
                    {"QueueArn": "arn:minio:sqs::t:webhook", "Events": ["s3:ObjectCreated:*"]}
                ]
            },
        )
        for key in ("in/20260105/notes.txt", "in/20260105/a b+ä.csv"):
            client.put_object(Bucket="landing", Key=key, Body=b"1,2")
        (event,) = source.events(1)
    finally:
        minio.stop()
    assert (event["day"], event["path"], event["size"]) == (
        "20260105",
        "s3://landing/in/20260105/a b+ä.csv",
        3,
    )
