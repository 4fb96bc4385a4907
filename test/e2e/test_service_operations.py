"""The generic call, the typed operations and project subscriptions of the C++ library. The reference is the REST API."""

import json
import signal

import pytest
from harness import PATIENCE, eventually
from service_harness import Refused, Service, admit, with_port


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = with_port(tmp_path_factory.mktemp("node"), "--shards", 2)
    started.ok("POST", "/projects", {"name": "shop"})
    yield started
    started.stop()


@pytest.fixture
def connect(tmp_path):
    services = []

    def start(node, name="shop", grant=("admin", "cluster")):
        services.append(
            Service(
                [node.port],
                tmp_path / f"{name}.pem",
                admit(node, name, grants=[grant]),
            )
        )
        return services[-1]

    yield start
    for service in services:
        service.kill()


@pytest.fixture
def service(node, connect):
    return connect(node)


def push(service, name, **job):
    workflow = {
        "id": name,
        "owner": "shop",
        "params": {"note": ""},
        "jobs": [{"job": {"id": "a", **(job or {"type": "noop"})}}],
    }
    service.ask(
        "POST",
        path="/workflows/yaml",
        body=json.dumps({"tutti": 2, "workflow": workflow}),
        headers={"Content-Type": "application/yaml"},
    )
    return {"workflow_id": name}


def finish(service, run):
    assert service.ask("run", wait_ms=60000, **run)["status"] == "SUCCEEDED"
    return run


def read_all(service, op, **request):
    chunks = [service.ask(op, **request)]
    while not chunks[-1]["complete"]:
        chunks.append(service.ask(op, offset=chunks[-1]["offset"], **request))
    return "".join(chunk["bytes"] for chunk in chunks)


def receive(service, count):
    runs, events = [], []
    while len(runs) + len(events) < count:
        batch = service.next("changes")
        runs += [(change["workflow_id"], change["status"]) for change in batch["changes"]]
        events += batch["signals"]
    return runs, events


def test_a_call_has_the_roles_and_the_audit_entry_of_its_route(node, service, connect):
    push(service, "shop.called")
    viewer = connect(node, "viewer", ("view", "project:shop"))
    path = "/workflows/shop.called/versions/1"
    assert json.loads(viewer.ask("GET", path="/api/v3" + path)["body"]) == node.get(path)
    pause = "/workflows/shop.called/actions/pause"
    with pytest.raises(Refused, match="forbidden"):
        viewer.ask("PUT", path=pause)
    service.ask("PUT", path=pause)
    eventually(
        lambda: (
            {
                (entry["user"], entry["status"])
                for entry in node.get("/audit")["elements"]
                if entry["path"].endswith(pause)
            }
            == {("viewer", 403), ("shop", 200)}
        )
    )
    node.ok("PUT", "/environments/shop@dev", {})
    for op, request, error in [
        ("GET", {"path": path, "headers": {"Tutti-Environment": "shop@dev"}}, "not_found"),
        ("GET", {"path": path, "headers": {"User": "ana"}}, "omit the header"),
        ("GET", {"path": "/events"}, "subscribe"),
        ("get", {"path": path}, "method"),
        ("state", {"key": "a"}, "empty"),
        ("list", {"path": path}, "no pages"),
        ("subscribe", {"project": "shoop"}, "not_found"),
    ]:
        with pytest.raises(Refused, match=error):
            service.ask(op, **request)
    with pytest.raises(Refused, match="forbidden"):
        viewer.ask("subscribe", project="other")


def test_a_backfill_is_started_once_and_listed_in_pages(service):
    workflow = push(service, "filled")
    request = workflow | {
        "start": "2026-01-01",
        "end": "2026-01-03",
        "params": {"note": "$a"},
        "settings": {"daily": True, "concurrency": 2},
    }
    assert [service.ask("backfill", **request) for _ in range(2)] == [{"backfill": 1}] * 2
    assert service.ask("read_backfill", backfill=1, wait_ms=60000, **workflow) == {
        "status": "SUCCEEDED",
        "total": 3,
        "done": 3,
    }
    query = {"workflow": "filled", "first": "2"}
    first = service.ask("runs", query=query)
    last = service.ask("runs", query=query, cursor=first["cursor"])
    assert (
        sorted(run["workflow_instance_id"] for run in first["elements"] + last["elements"]),
        last["cursor"],
    ) == ([1, 2, 3], "")
    assert service.ask("run", **last["elements"][0])["params"]["note"] == "$a"
    assert len(service.ask("list", path="/workflows/filled/instances")["elements"]) == 3


def test_an_answer_applies_to_the_listed_approval(service):
    run = service.ask(
        "start",
        **push(
            service,
            "asking",
            approval={"prompt": "Ship?", "inputs": {"percent": {"type": "integer"}}},
        ),
    )
    (approval,) = eventually(lambda: service.ask("approvals")["elements"])
    assert approval["prompt"] == "Ship?"
    with pytest.raises(Refused, match="conflict"):
        service.ask("reject", **approval | {"attempt": 2})
    service.ask("approve", params={"percent": 50}, **approval)
    assert service.ask("step", step="a", **finish(service, run))["params"]["percent"] == 50


def test_state_is_written_by_version(service):
    key, version = push(service, "stateful") | {"key": "é &/"}, 0
    for value in ("", "$a", 2**63 - 1, 0.1, {"a": [None]}):
        version = service.ask("set_state", params={"value": value}, version=version, **key)[
            "version"
        ]
        assert service.ask("state", **key) == {"params": {"value": value}, "version": version}
    with pytest.raises(Refused, match="conflict"):
        service.ask("set_state", params={"value": 1}, version=0, **key)
    service.ask("delete_state", **key)
    assert service.ask("state", **key) == {"version": 0}


def test_logs_files_and_large_results_arrive_whole(node, connect, service):
    script = """seq 30000; seq 700000 > big; touch empty
        printf '{"text": "tutti-blob:{}", "ids": [%s]}' $(seq -f %.0f000000000000 -s, 70000) > $TUTTI_OUTPUT"""
    run = finish(
        service,
        service.ask(
            "start",
            **push(service, "bulky", type="shell", script=script, output_files=["big", "empty"]),
        ),
    )
    assert read_all(service, "log", step="a", wait_ms=1000, **run).split() == list(
        map(str, range(1, 30001))
    )
    files = {
        file["name"]: read_all(service, "file", **file).split()
        for file in service.ask("files", **run)["elements"]
    }
    assert files == {"big": list(map(str, range(1, 700001))), "empty": []}
    params = service.ask("step", step="a", **run)["params"]
    assert (params["text"], params["ids"]) == (
        "tutti-blob:{}",
        [number * 10**12 for number in range(1, 70001)],
    )


def test_an_event_has_one_identity_in_all_clients(node, service):
    node.tutti("signal", "send", "same", "-p", "day=1")
    node.tutti("signal", "send", "same", "-p", "day=1", "--id", "a")
    sent = [
        service.ask("signal", name="same", params={"day": 1}, request_id=name)
        for name in ("", "a", "b", "b")
    ]
    assert [(event["number"], event["repeated"]) for event in sent] == [
        (1, True),
        (2, True),
        (3, False),
        (3, True),
    ]
    assert node.call("POST", "/signals", {"name": "same", "request_id": "b"}).status == 409


def test_a_subscription_has_each_event_of_its_project_once(node, service):
    service.ask("subscribe", project="shop", signals=True)
    for name in ("shopping", "shop", "shop"):  # The second announcement only refreshes the event.
        finish(
            service,
            service.ask(
                "start",
                **push(
                    service, f"{name}.load", type="noop", announce={f"{name}/loaded": {"day": 1}}
                ),
            ),
        )
    node.ok("POST", "/partitions/actions/withdraw", {"signal": "shop/loaded", "params": {"day": 1}})
    node.ok("POST", "/signals", {"name": "shop/loaded", "params": {"day": 2}, "rows": 5})
    runs, events = receive(service, 7)
    assert runs == [("shop.load", "IN_PROGRESS"), ("shop.load", "SUCCEEDED")] * 2
    stored = reversed(node.get("/signals?name=shop/loaded&first=10")["elements"])
    assert events == [
        {key: event[key] for key in ("name", "seq_id", "params", "payload") if key in event}
        for event in stored
    ]
    with pytest.raises(Refused, match=r"bad_request.*cursor"):
        service.ask("subscribe", signals=True, cursor=node.get("/changes")["cursor"])


def test_a_kill_loses_no_event_and_repeats_no_write_and_an_expired_cursor_is_an_error(
    tmp_path, connect
):
    node = with_port(tmp_path, "--shards", 2)
    try:
        service = connect(node)
        cursor = service.ask("subscribe", signals=True)["cursor"]
        poll = service.send(
            "POST",
            path="/workers/idle/poll",
            body=json.dumps({"worker": "a", "capacity": 1, "wait_ms": 60000}),
        )
        eventually(lambda: poll.done() or node.get("/workers")["step_types"])
        sent = [service.send("signal", name="tick", params={"n": number}) for number in range(100)]
        sent[0].result(PATIENCE)
        node.stop(signal.SIGKILL)
        node = with_port(tmp_path, *node.options)
        assert "may have taken effect" in str(poll.exception(PATIENCE))
        sent.append(service.send("signal", name="tick", params={"n": 100}))
        expected = sorted(
            (event.result(PATIENCE)["number"], number) for number, event in enumerate(sent)
        )
        assert [
            (event["seq_id"], event["params"]["n"]) for event in receive(service, 101)[1]
        ] == expected
        node.stop()
        node = with_port(tmp_path, *node.options, "--signal-retention", "1s")
        eventually(lambda: not node.call("GET", "/signals/tick/instances/1").body)
        with pytest.raises(Refused, match=r"^expired"):
            service.ask("subscribe", signals=True, cursor=cursor)
    finally:
        node.stop()
