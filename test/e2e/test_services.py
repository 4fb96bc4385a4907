"""The client library against real nodes."""

import json
import signal
import socket
import socketserver
import ssl
import threading

import pytest
from hard_values import SIGNAL_VALUES, VALUES
from harness import PATIENCE, eventually, free_address
from login_harness import LoginNode
from service_harness import Refused, Service, admit, run_example, with_port


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = with_port(tmp_path_factory.mktemp("node"), "--shards", 4)
    yield started
    started.stop()


@pytest.fixture
def connect(tmp_path):
    services = []

    def start(nodes, token="", file="own.pem", **options):
        services.append(Service([x.port for x in nodes], tmp_path / file, token, **options))
        return services[-1]

    yield start
    for service in services:
        service.kill()


@pytest.fixture
def service(node, connect):
    return connect([node], admit(node, "shop"))


@pytest.fixture(scope="module", autouse=True)
def short_lived(node, tmp_path_factory):
    """A service, its folder and an unused token. They grow old beside the other tests."""
    folder = tmp_path_factory.mktemp("short")
    late = admit(node, "late", "--valid", "1s")
    service = Service([node.port], folder / "own.pem", admit(node, "short", "--certificate", "16s"))
    try:
        (folder / "old.pem").write_bytes((folder / "own.pem").read_bytes())
        service.ask("subscribe", tag="none")
        yield service, folder, late
    finally:
        service.kill()


def definition(name, job="type: noop", more=""):
    return f"workflow: {{id: {name}, owner: shop, {more} jobs: [job: {{id: a, {job}}}]}}"


def begin(service, name, job="type: noop", more="", **members):
    service.ask("push", definition=definition(name, job, more))
    return service.ask("start", workflow_id=name, **members)


def end_of(service, run):
    return service.ask("run", wait_ms=60000, **run)["status"]


def changes(service, count):
    found = []
    while len(found) < count:
        batch = service.next("changes")
        assert not batch["missed"]
        found += [
            (x["workflow_id"], x["workflow_instance_id"], x["status"]) for x in batch["changes"]
        ]
    return found, batch["cursor"]


@pytest.mark.nightly
def test_the_example_runs_from_the_installed_library_behind_a_login(example_service, tmp_path):
    node = with_port(tmp_path, "--shards", 2, make_node=LoginNode)
    try:
        for _ in range(2):
            run_example(node, example_service, node.port)
    finally:
        node.stop()


def test_a_repeated_push_does_not_undo_a_later_one(service, node):
    def push(text, request_id):
        return service.ask("push", definition=text, request_id=request_id)["version"]

    second = "\ufeff" + json.dumps(
        {"workflow": {"id": "twice", "steps": [{"step": {"id": "b", "type": "NoOp"}}]}}
    )
    assert [
        push(definition("twice"), "one"),
        push(second, "two"),
        push("{" + definition("twice") + "}", "one"),
    ] == [1, 2, 1]
    assert node.get("/workflows/twice/versions/active")["metadata"]["workflow_version_id"] == 2


def test_repeated_starts_stops_restarts_and_signals_count_once(service):
    params = {"text": "é/?", "count": 7, "share": 0.25, "flag": True}
    run = begin(
        service,
        "once",
        "type: noop, wait_for: {go: {day: 1}}",
        "text: x, count: 0, share: 0.5, flag: false, days: [0],",
        request_id="order 17",
        params=params | {"days": {"type": "LONG_ARRAY", "value": [1, 2]}},
    )
    assert (
        service.ask("start", workflow_id="once", request_id="order 17")
        == run | {"repeated": True}
        != run
    )
    eventually(lambda: "go" in str(service.ask("why", **run)["sentences"]))
    assert service.ask("run", **run)["params"].items() >= (params | {"days": [1, 2]}).items()
    for _ in range(2):
        service.ask("stop", **run)
        assert end_of(service, run) == "STOPPED"
    again = service.ask("restart", request_id="again", **run)
    assert service.ask("restart", request_id="again", **run) == run | {
        "workflow_run_id": 2,
        "repeated": True,
    }
    with pytest.raises(Refused, match="bad_request"):
        service.ask("stop", **run)
    assert [
        service.ask("signal", name="go", params={"day": 1}, request_id=x)["number"] for x in "aab"
    ] == [1, 1, 2]
    assert end_of(service, again) == "SUCCEEDED"
    assert service.ask("restart", request_id="again", **run)["workflow_run_id"] == 2
    assert service.ask("step", step="a", **run | {"workflow_run_id": 0})["status"] == "SUCCEEDED"
    service.close()


def test_a_push_a_stop_and_a_restart_apply_only_their_plans(service):
    run = begin(service, "planned", "type: noop, wait_for: {never: {day: 1}}")
    eventually(lambda: "never" in str(service.ask("why", **run)["sentences"]))
    for op, members, summary in (
        ("push", {"definition": definition("planned")}, "version 2"),
        ("stop", run, "stops"),
        ("restart", run, "attempt 2"),
    ):
        plan = service.ask(op, dry_run=True, **members)
        assert summary in plan["summary"]
        service.ask(op, plan_id=plan["plan_id"], **members)
        if op == "stop":
            assert end_of(service, run) == "STOPPED"
        else:
            with pytest.raises(Refused, match="conflict"):
                service.ask(op, plan_id=plan["plan_id"], **members)
    service.ask("stop", **run | {"workflow_run_id": 2})


def test_mistakes_are_errors_and_the_link_goes_on(service):
    with pytest.raises(Refused, match="not_found"):
        service.ask("start", workflow_id="no such?")
    with pytest.raises(Refused, match="bad_request"):
        service.ask("push", definition="workflow: [")
    with pytest.raises(Refused, match=r"bad_request.*16 MiB"):
        service.ask("push", definition="#" * (17 << 20))
    with pytest.raises(Refused, match=r"bad_request.*capacity"):
        service.ask("work", type="enrich", capacity=-1, lease_ms=1000)
    for wrong, message in (
        ({"cursor": "0-1"}, "bad_request.*cursor"),
        ({"cursor": "0-999999-0-0-0"}, "expired.*cursor"),
        ({"statuses": ["fine"]}, "bad_request.*status"),
    ):
        with pytest.raises(Refused, match=message):
            service.ask("subscribe", **wrong)
    assert service.events["log"].empty()


def test_an_empty_member_is_named(service):
    for op, member in {
        "start": "workflow",
        "restart": "workflow",
        "stop": "run.workflow",
        "run": "run.workflow",
        "step": "run.workflow",
        "why": "run.workflow",
        "signal": "name",
        "work": "step_type",
    }.items():
        with pytest.raises(Refused, match=f"bad_request: the member '{member}' is empty"):
            service.ask(op)
    with pytest.raises(Refused, match="'step' is empty"):
        service.ask("step", workflow_id="any")


def test_a_service_has_only_the_rights_that_were_granted(node, service, connect):
    viewer = connect(
        [node], admit(node, "viewer", grants=[("view", "namespace:seen")]), "viewer.pem"
    )
    viewer.ask("subscribe", statuses=["SUCCEEDED"])
    for name in ("hidden", "seen"):
        end_of(service, begin(service, name))
    assert changes(viewer, 1)[0] == [("seen", 1, "SUCCEEDED")]
    with pytest.raises(Refused, match=r"forbidden.*run on workflow:seen"):
        viewer.ask("start", workflow_id="seen")
    with pytest.raises(Refused, match="forbidden"):
        viewer.ask("subscribe", workflow_id="hidden")
    with pytest.raises(Refused, match=r"forbidden.*step-type:enrich"):
        viewer.ask("work", type="enrich", capacity=1, lease_ms=1000)


def test_a_token_serves_once_and_a_revocation_ends_what_it_brought(node, connect, tmp_path):
    token = admit(node, "brief")
    connect([node], token + "\r\n").close()
    file = tmp_path / "own.pem"
    assert file.stat().st_mode & 0o777 == 0o600
    file.write_bytes(b"\xef\xbb\xbf" + file.read_bytes().replace(b"\n", b"\r\n").rstrip())
    for wrong, why in (
        (token, "used up"),
        ("0" * 32 + token[32:], "unknown"),
        (token[:33] + "0" * 64, "not belong"),
        ("", "no certificate"),
        ("x", "bad_request"),
    ):
        with pytest.raises(Refused, match=why):
            connect([node], wrong, "other.pem")

    def refusal_at_the_api():
        with pytest.raises(Refused, match="unavailable") as refused:
            Service([node.address], tmp_path / "other.pem", token, patience_ms=200)
        return str(refused.value)

    # A node that does not answer within the patience looks like a dead one.
    eventually(lambda: "'service-listen'" in refusal_at_the_api())
    (tmp_path / "notes").write_text("mine")
    with pytest.raises(Refused, match="credential file"):
        connect([node], token, "notes")
    service = connect([node], token)
    service.ask("work", type="brief", capacity=1, lease_ms=30000)
    listed = node.tutti("client", "list").stdout
    assert "brief" in listed and token[:32] not in listed
    node.tutti("client", "revoke", "brief")
    assert "revoked" in service.next("ended")["why"]["message"]
    with pytest.raises(Refused, match="unauthorized"):
        service.ask("subscribe")
    connect([node], admit(node, "brief")).ask("subscribe")


def test_a_subscription_filters_and_goes_on_behind_its_cursor(service):
    feed = service.ask("subscribe", tag="Gold")["feed"]
    end_of(service, begin(service, "plain"))
    begin(service, "tagged", "type: noop, wait_for: {never: {day: 1}}", "tags: [gold],")
    second = service.ask("start", workflow_id="tagged")
    found, cursor = changes(service, 2)
    assert found == [("tagged", 1, "IN_PROGRESS"), ("tagged", 2, "CREATED")]
    service.ask("cancel", feed=feed)
    service.ask("stop", **second)
    service.ask("subscribe", tag="gold", cursor=cursor)
    assert changes(service, 1)[0] == [("tagged", 2, "STOPPED")]
    service.close()


def test_requests_wait_for_a_node_within_their_bounds(tmp_path, connect):
    node = with_port(tmp_path, "--shards", 2)
    try:
        service = connect([node], admit(node, "shop"), requests_max=3)
        service.ask("push", definition=definition("kept"))
        service.ask("subscribe", workflow_id="kept", statuses=["succeeded"])
        node.stop()
        waiting = [service.send("start", workflow_id="kept") for _ in range(4)]
        with pytest.raises(Refused, match="overloaded"):
            service.ask("start", workflow_id="kept")
        with pytest.raises(Refused, match=f"unavailable.*{node.port}"):
            connect([node], patience_ms=300).ask("subscribe")
        node = with_port(tmp_path, *node.options)
        assert sum(not x.exception(PATIENCE) for x in waiting) == 2
        assert changes(service, 2)[0] == [("kept", 1, "SUCCEEDED"), ("kept", 2, "SUCCEEDED")]
    finally:
        node.stop()


def test_a_worker_reports_and_its_heartbeats_keep_the_job_while_it_leaves(service, node):
    def end_of_lease():
        return node.get("/workflows/train/instances/1/runs/1/steps/a/why")["reasons"][0]["until"]

    feed = service.ask("work", type="train", capacity=1, labels=["gpu"], lease_ms=6000)["feed"]
    run = begin(
        service,
        "train",
        "type: train, depth: 3, worker_labels: [gpu], retry: {errors: 1, backoff: 1s}",
    )
    job = service.next("job")
    assert job["params"]["depth"] == 3
    service.ask("report", **job | {"external_id": "spark-9"})
    service.finish(job, "user_failed", message="bad row", latin1=True)
    job = service.next("job")
    assert "bad row in K?ln" in str(
        node.get("/workflows/train/instances/1/runs/1/steps/a/attempts/1")["timeline"]
    )
    assert (job["attempt"], job["external_id"]) == (2, "spark-9")
    service.ask("report", log=["half done"], **job)
    leaving = service.send("cancel", feed=feed)
    before = end_of_lease()
    eventually(
        lambda: end_of_lease() > before + 1000
    )  # More than the first, early heartbeat gives.
    assert not leaving.done()
    service.finish(
        job, outputs={"loss": 0.5, "rows": [1, 2]}, artifacts={"model": {"path": "m.bin"}}
    )
    leaving.result(PATIENCE)
    step = service.ask("step", step="a", **run)
    assert (step["status"], step["params"]["loss"], step["params"]["rows"]) == (
        "SUCCEEDED",
        0.5,
        [1, 2],
    )
    assert "half done" in node.tutti("logs", "train/1/a").stdout


def test_edition_1_is_rejected_with_the_remedy(node, connect):
    with pytest.raises(Refused, match="remove the option 'edition'"):
        connect([node], admit(node, "shop"), edition=1)


def test_only_the_value_of_a_definition_has_references(service):
    params = {"who": {"type": "STRING", "value": "$owner"}, "price": "$$5 for $owner"}
    run = begin(
        service,
        "referring",
        "type: shell, script: exit 1, retry: {errors: 0}",
        "who: x, price: x,",
        params=params,
    )
    assert end_of(service, run) == "FAILED"
    expected = {"who": "shop", "price": "$$5 for $owner"}
    assert service.ask("run", **run)["params"].items() >= expected.items()
    again = service.ask("restart", params={"price": "$$6 for $owner"}, **run)
    assert end_of(service, again) == "FAILED"
    assert service.ask("run", **again)["params"]["price"] == "$$6 for $owner"


def test_hard_values_arrive_unchanged(node, connect):
    service = connect([node], admit(node, "shop"))
    params, outputs = (
        {f"{prefix}{number}": value for number, value in enumerate(VALUES.values())}
        for prefix in ("in", "out")
    )
    service.ask("work", type="echo", capacity=1, lease_ms=60000)
    run = begin(
        service,
        "exact",
        "type: echo",
        params=params | {"who": {"type": "STRING", "value": "$owner"}},
    )
    service.finish(service.next("job"), "fatally_failed")
    assert end_of(service, run) == "FAILED"
    assert service.ask("run", **run)["params"].items() >= (params | {"who": "shop"}).items()
    again = service.ask("restart", params={"in0": "$$a$b"}, **run)
    service.finish(service.next("job"), outputs=outputs)
    assert end_of(service, again) == "SUCCEEDED"
    assert service.ask("step", step="a", **again)["params"].items() >= outputs.items()
    assert service.ask("run", **again)["params"].items() >= (params | {"in0": "$$a$b"}).items()
    service.ask("signal", name="hard", params=SIGNAL_VALUES)
    assert node.get("/signals?name=hard&first=1")["elements"][0]["params"] == SIGNAL_VALUES


def test_a_stop_reaches_the_worker_and_an_unusable_result_fails_only_its_job(service):
    service.ask("work", type="mixed", capacity=3, lease_ms=60000)
    runs = [begin(service, "mixed", "type: mixed", "run_strategy: PARALLEL,") for _ in range(3)]
    jobs = sorted((service.next("job") for _ in runs), key=lambda x: x["job"])
    eventually(lambda: service.ask("step", step="a", **runs[0])["status"] == "RUNNING")
    service.ask("stop", **runs[0])
    assert service.next("stop") == {"event": "stop", "job": jobs[0]["job"], "lost": False}
    service.finish(jobs[0], "released")
    service.finish(jobs[1], broken=True)
    service.finish(jobs[2])
    assert [end_of(service, x) for x in runs] == ["STOPPED", "FAILED", "SUCCEEDED"]


def test_a_silent_worker_learns_that_its_job_is_lost_and_an_ending_one_gives_it_back(
    service, node, connect
):
    silent, ending = connect([node]), connect([node])
    silent.ask("work", type="moved", capacity=1, lease_ms=500)
    run = begin(service, "moved", "type: moved")
    first = silent.next("job")
    silent.process.send_signal(signal.SIGSTOP)
    ending.ask("work", type="moved", capacity=1, lease_ms=3600000)
    assert ending.next("job")["fence"] > first["fence"]
    silent.process.send_signal(signal.SIGCONT)
    assert silent.next("stop")["lost"]
    with pytest.raises(Refused, match="conflict"):
        silent.ask("report", **first)
    ending.ask("cancel", feed=ending.ask("subscribe")["feed"])  # The same actor has both feeds.
    ending.close()
    service.ask("work", type="moved", capacity=1)
    service.finish(
        service.next("job")
    )  # The lost job still takes the only place of the silent one.
    assert end_of(service, run) == "SUCCEEDED"
    silent.close()


def test_a_stop_reaches_a_worker_that_leaves_although_its_node_has_forgotten_it(tmp_path, connect):
    def answered_polls():
        lines = node.call("GET", "/metrics", base="").body.decode().splitlines()
        return sum(
            float(x.split()[-1])
            for x in lines
            if x.startswith("tutti_http_requests_total") and "/poll" in x
        )

    node = with_port(tmp_path, "--shards", 2)
    try:
        service = connect([node], admit(node, "shop"))
        feed = service.ask("work", type="long", capacity=1, lease_ms=3600000)["feed"]
        run = begin(service, "long", "type: long")
        job = service.next("job")
        eventually(
            lambda: answered_polls() >= 3
        )  # The third is the last heartbeat for a quarter of an hour.
        node.stop(signal.SIGKILL)
        node = with_port(tmp_path, *node.options)
        eventually(lambda: [x["running"] for x in node.get("/workers")["step_types"]] == [1])
        leaving = service.send("cancel", feed=feed)
        service.ask("stop", **run)
        assert not service.next("stop")["lost"]
        service.finish(job, "released")
        leaving.result(PATIENCE)
        assert end_of(service, run) == "STOPPED"
    finally:
        node.stop()


def test_a_node_without_replicas_serves_and_no_member_takes_the_certificate(
    start_cluster, connect, tmp_path
):
    cluster = start_cluster("--shards", 1, "--replicas", 1, size=2, make_node=with_port)
    service = connect(cluster[1:], admit(cluster[0], "shop"))
    service.ask("subscribe", statuses=["succeeded"])
    begin(service, "far")
    assert changes(service, 1)[0] == [("far", 1, "SUCCEEDED")]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.load_cert_chain(tmp_path / "own.pem")
    with (
        socket.create_connection(cluster.first_link.split(":"), PATIENCE) as plain,
        pytest.raises(ssl.SSLError, match="UNKNOWN_CA"),
        context.wrap_socket(plain) as link,
    ):
        link.recv(1)


def test_a_token_is_offered_to_a_failing_node_with_growing_pauses(node, tmp_path):
    calls = []
    with socketserver.TCPServer(("127.0.0.1", 0), lambda *call: calls.append(call)) as failing:
        threading.Thread(target=failing.serve_forever, args=(0.05,), daemon=True).start()
        with pytest.raises(Refused, match="unavailable"):
            Service(
                [f"127.0.0.1:{failing.server_address[1]}"],
                tmp_path / "own.pem",
                admit(node, "shop"),
                patience_ms=1200,
            )
        eventually(lambda: calls)
        failing.shutdown()
    assert len(calls) <= 8


def test_a_dead_address_is_passed_over_and_so_are_blanks_around_one(node, tmp_path):
    service = Service(
        [free_address(), f" {node.port}\r\n"], tmp_path / "own.pem", admit(node, "shop")
    )
    try:
        assert end_of(service, begin(service, "passed")) == "SUCCEEDED"
    finally:
        service.kill()


def test_a_certificate_is_renewed_and_one_that_was_not_expires(node, connect, short_lived):
    service, folder, late = short_lived
    eventually(lambda: "no link" in service.next("log")["line"])
    service.ask("subscribe")
    connect([node], file=folder / "own.pem").ask("subscribe")
    for token in ("", late):
        with pytest.raises(Refused, match="expired"):
            connect([node], token, folder / "old.pem")


def test_a_start_rejects_a_misspelled_param_and_an_error_has_its_reason(service):
    service.ask("push", definition=definition("spelled", more="customer: ana,"))
    assert "warnings" not in service.ask("start", workflow_id="spelled", params={"customer": "bo"})
    with pytest.raises(Refused, match="no param 'custmer'; did you mean 'customer'"):
        service.ask("start", workflow_id="spelled", params={"custmer": "bo"})
    with pytest.raises(Refused, match=r"not_found: .*absent") as raised:
        service.ask("start", workflow_id="absent", params={"custmer": "bo"})
    assert raised.value.reason == "workflow_not_found"
