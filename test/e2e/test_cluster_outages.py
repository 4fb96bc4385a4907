"""Clusters of five nodes, where no node has a replica of every shard."""

import contextlib
import http.client
import json
import signal
import time

from harness import PATIENCE, eventually
from role_harness import MANUAL, definition


def events(node):
    """Yields the name and data of each event."""
    with contextlib.closing(
        http.client.HTTPConnection(node.address, timeout=PATIENCE)
    ) as connection:
        connection.request("GET", "/api/v3/events")
        for line in connection.getresponse():
            field, _, value = line.decode().strip().partition(": ")
            if field == "event":
                name = value
            elif field == "data":
                yield name, json.loads(value)


def start(node, name):
    return node.ok("POST", f"/workflows/{name}/versions/active/actions/start", MANUAL)[
        "workflow_instance_id"
    ]


def is_ready(node):
    return node.call("GET", "/readyz", base="").status == 200


def test_an_idle_cluster_sends_no_events_and_a_busy_one_misses_none(start_cluster):
    nodes = start_cluster("--shards", 8, size=5)
    nodes.wait_until_balanced()
    lightest = min(nodes[0].get("/cluster")["nodes"], key=lambda member: member["replicas"])
    assert lightest["replicas"] < 8
    node = nodes[lightest["node"] - 1]
    with contextlib.closing(events(node)) as stream:
        assert next(stream)[0] == "ready"
        waiting = {f"w{n}" for n in range(16)}
        for name in waiting:
            node.ok("POST", "/workflows", definition(name, properties={"owner": "ana"}))
            start(node, name)
        deadline = time.monotonic() + PATIENCE
        while waiting:
            assert time.monotonic() < deadline, f"no event for {waiting}"
            name, data = next(stream)
            waiting -= {run["workflow_id"] for run in data["runs"]} if name == "ended" else set()
        # A ping comes every 15 seconds. Leaders may still move, and metrics are saved once a minute.
        counts = [0]
        while len(counts) < 3 or counts[-2] > 4:
            assert len(counts) < 6, counts
            if next(stream)[0] == "ping":
                counts.append(0)
            else:
                counts[-1] += 1


def test_nodes_stay_ready_while_a_shard_has_no_leader(start_cluster):
    nodes = start_cluster("--shards", 8, "--replicas", 1, size=3)
    nodes[2].stop(signal.SIGKILL)
    eventually(lambda: nodes[0].get("/cluster")["shards"]["without_leader"])
    eventually(lambda: is_ready(nodes[0]) and is_ready(nodes[1]))
    nodes[1].stop(signal.SIGKILL)
    eventually(lambda: not is_ready(nodes[0]))


def test_queued_steps_survive_a_drain_while_another_member_is_down(start_cluster, tmp_path):
    nodes = start_cluster("--shards", 8, "--process-slots", 1, size=5)
    nodes.wait_until_balanced()
    nodes[4].stop(signal.SIGKILL)
    first = nodes[0]
    eventually(lambda: not first.get("/cluster")["shards"]["without_leader"])
    # The node must have been down for a second before the steps are dispatched.
    uptime = first.get("/node")["uptime_ms"]
    eventually(lambda: first.get("/node")["uptime_ms"] > uptime + 5000)
    job = {
        "id": "a",
        "type": "shell",
        "retry": {"errors": 0, "platform": 0},
        "script": f"until test -e {tmp_path}/go; do sleep 0.1; done; echo $TUTTI_STEP_UUID >> {tmp_path}/ran",
    }
    first.push(
        "workflow: "
        + json.dumps(
            {"id": "w", "owner": "ana", "run_strategy": "parallel", "jobs": [{"job": job}]}
        )
    )
    runs = [f"/workflows/w/instances/{start(first, 'w')}/runs/1" for _ in range(20)]
    for run in runs:
        eventually(lambda run=run: first.call("GET", run + "/steps/a/attempts/1").status == 200)
    busiest = max(first.get("/cluster")["nodes"][1:], key=lambda member: member["leads"])["node"]
    first.tutti("node", "drain", busiest)
    eventually(lambda: first.get("/cluster")["nodes"][busiest - 1]["leads"] == 0)
    (tmp_path / "go").touch()
    assert {first.get(run + "/status?wait_ms=60000")["status"] for run in runs} == {"SUCCEEDED"}
    attempts = (tmp_path / "ran").read_text().split()
    assert len(attempts) == len(set(attempts)) == len(runs)
