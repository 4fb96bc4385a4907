"""Commands and long polls that wait on the server. The tests count requests; tools/bench/commands.py measures the time."""

import concurrent.futures
import contextlib
import http.client
import re
import signal

import pytest
from harness import PATIENCE, eventually, free_address
from operations_harness import push, shell, start, summary

RANGE = ("--from", "2026-01-01", "--to", "2026-01-03")


@pytest.fixture
def gate(tmp_path):
    path = tmp_path / "gate"
    yield path
    path.touch()


@pytest.fixture
def background():
    pool = concurrent.futures.ThreadPoolExecutor()
    yield pool.submit
    pool.shutdown(wait=False)


def gated(gate):
    return shell("gated", f"until test -e {gate}; do sleep 0.05; done")


def metric(node, pattern):
    text = node.call("GET", "/metrics", base="").body.decode()
    return sum(
        float(value) for value in re.findall(rf"^tutti_http_{pattern} (\S+)$", text, re.MULTILINE)
    )


def requests(node, route):
    return metric(node, f'requests_total.*route="[^"]*{route}".*')


def await_stream(node):
    eventually(lambda: metric(node, "streams") == 1)


def response_after(node, path, release):
    """Sends a long poll, and calls `release` after a shorter one has expired."""
    with contextlib.closing(
        http.client.HTTPConnection(node.address, timeout=PATIENCE)
    ) as connection:
        connection.request("GET", f"/api/v3{path}?wait_ms=60000", headers={"user": "ana"})
        assert node.get(f"{path}?wait_ms=200")["status"] == "IN_PROGRESS"
        assert node.call("GET", f"{path}?wait_ms=soon").status == 400
        assert node.call("GET", f"{path}999?wait_ms=60000").status == 404
        release()
        return connection.getresponse().read().decode()


def test_a_loop_is_followed_with_one_read_and_a_stream(node):
    before = requests(node, "/progress")
    node.run(
        """workflow:
      id: waits-loop
      owner: ana
      jobs:
        - foreach: {id: each, ranges: {i: {from: 0, to: 2000}}, jobs: [{job: {id: a, type: noop}}]}
    """,
        "--watch",
    )
    assert requests(node, "/progress") == before + 1


def test_a_loop_is_waiting_only_if_all_its_iterations_wait(node):
    jobs = [
        {"job": {"id": "nap", "type": "sleep", "sleep_seconds": 3600, "if": "i == 2"}},
        {"job": {"id": "ok", "approval": {"prompt": "Ship?"}}},
    ]
    push(
        node,
        "waits-partly",
        {
            "foreach": {
                "id": "each",
                "loop_params": {"i": [1, 2]},
                "dag": "sequential",
                "jobs": jobs,
            }
        },
    )
    instance = start(node, "waits-partly")
    eventually(lambda: node.get("/approvals?workflow=waits-partly")["elements"])
    assert "waiting" not in summary(node, instance, waits_for="iterations")
    eventually(
        lambda: (
            node.tutti("step", "skip", "waits-partly/1/each[i=2]/nap", code=None).returncode == 0
        )
    )
    summary(node, instance, waiting=True)
    node.tutti("stop", "waits-partly", 1)


def test_logs_wait_for_their_step_on_the_stream(start_node, gate, background):
    node = start_node("--shards", 2)
    push(node, "logs", gated(gate), shell("last", "echo printed"), dag="sequential")
    start(node, "logs")
    command = background(node.tutti, "logs", "logs", 1, "last", "--follow")
    await_stream(node)
    gate.touch()
    assert command.result().stdout == "printed\n"
    assert requests(node, "/progress") == 2


def test_a_backfill_is_awaited_with_long_polls(node, gate, background):
    push(node, "waits-backfill", gated(gate))
    before = requests(node, "/backfills/{backfillId}")
    command = background(node.tutti, "backfill", "waits-backfill", *RANGE, "--wait")
    eventually(lambda: requests(node, "/backfills/{backfillId}") > before)
    assert '"status":"SUCCEEDED"' in response_after(
        node, "/workflows/waits-backfill/backfills/1", gate.touch
    )
    command.result()


def test_a_bulk_action_is_awaited_with_a_long_poll(node, gate, tmp_path):
    push(
        node,
        "waits-bulk",
        shell("check", f"test -e {tmp_path}/fixed"),
        gated(gate),
        run_strategy="first_only",
        dag="sequential",
    )
    for _ in range(2):
        summary(node, start(node, "waits-bulk"), status="FAILED")
    (tmp_path / "fixed").touch()
    runs = [
        {"workflow_id": "waits-bulk", "workflow_instance_id": number, "workflow_run_id": 1}
        for number in (1, 2)
    ]
    action = node.ok("POST", "/bulk-actions", {"action": "restart", "runs": runs})
    assert '"done":2' in response_after(
        node, f"/bulk-actions/{action['bulk_action_id']}", gate.touch
    )


def test_a_command_outlasts_a_restart_of_the_server(start_node, gate, background):
    node = start_node("--shards", 2, "--http", free_address())
    push(node, "restart", gated(gate))
    command = background(node.tutti, "run", "restart")
    await_stream(node)
    node.stop(signal.SIGKILL)
    await_stream(start_node(*node.options, folder=node.folder))
    gate.touch()
    assert "SUCCEEDED" in command.result().stdout
