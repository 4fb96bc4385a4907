#!/usr/bin/env python3
"""How soon another owner's step gets a free process slot while one owner has 100,000 steps queued.

    tools/bench/fair_share.py [--bin build/release/bin] [--steps 100000] [--trials 5]

The node has one slot. Each step of the backlog holds it until this program releases it. Prints one JSON object, and fails if a step took
longer than a second to start.
"""

import argparse
import json
import os
import pathlib
import re
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

import nodes

LOOP_SIZE = 1000
BACKLOG = """workflow:
  id: backlog
  owner: bulk
  run_strategy: parallel
  workflow_concurrency: 1000
  step_concurrency: 1000
  jobs:
    - foreach:
        id: loop
        concurrency: 1000
        ranges: {i: {from: 0, to: 1000}}
        jobs:
          - job: {id: hold, type: shell, command: [cat, DIRECTORY/gate]}
"""
HOURLY = "workflow: {id: hourly, owner: other, jobs: [job: {id: report, type: shell, command: [touch, DIRECTORY/started]}]}"


def call(node: nodes.Node, path: str, body: str | None = None, kind: str = "application/json") -> Any:
    while True:
        status, text = node.call("POST" if body else "GET", "/api/v3" + path, body, kind, patience=120)
        if status not in (404, 429, 503):
            break
        time.sleep(0.1)
    if status >= 300:
        sys.exit(f"{path}: status {status}: {text.decode()}")
    return json.loads(text)


def wait_until(condition: Callable[[], object], pause: float) -> None:
    deadline = time.monotonic() + 1200
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("timed out")
        time.sleep(pause)


def start(node: nodes.Node, workflow: str) -> int:
    run = call(node, f"/workflows/{workflow}/versions/active/actions/start", '{"initiator": {"type": "MANUAL"}}')
    return int(run["workflow_instance_id"])


def queued_steps(node: nodes.Node) -> int:
    found = re.search(rb'^tutti_queue_length.*"processes".* (\S+)$', node.call("GET", "/metrics", patience=120)[1], re.M)
    return int(float(found[1])) if found else 0


def delay_ms(node: nodes.Node, directory: pathlib.Path) -> float:
    """The time from the release of the slot until the other owner's process has run."""
    marker = directory / "started"
    marker.unlink(missing_ok=True)
    with open(directory / "gate", "w"):  # Blocks until a step of the backlog holds the slot.
        why = f"/workflows/hourly/instances/{start(node, 'hourly')}/runs/1/why"
        wait_until(lambda: any(reason["reason"] == "process_slot" for reason in call(node, why)["reasons"]), 0.05)
        time.sleep(0.5)
    released = time.monotonic()
    wait_until(marker.exists, 0.001)
    return round((time.monotonic() - released) * 1000, 1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default="build/release/bin")
    parser.add_argument("--steps", type=int, default=100_000)
    parser.add_argument("--trials", type=int, default=5)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        os.mkfifo(directory / "gate")
        options = ["--process-slots", "1", "--foreach-concurrency-max", str(LOOP_SIZE)]
        node = nodes.Node(f"{args.bin}/tuttid", f"{name}/data", nodes.Seat(), options)
        node.start()
        try:
            for definition in (BACKLOG, HOURLY):
                call(node, "/workflows/yaml", definition.replace("DIRECTORY", name), "application/yaml")
            for _ in range(args.steps // LOOP_SIZE + 1):
                start(node, "backlog")
            wait_until(lambda: queued_steps(node) >= args.steps, 1)
            queued = queued_steps(node)
            delays = [delay_ms(node, directory) for _ in range(args.trials)]
        finally:
            node.kill()
            # Processes outlive their node, so the step that holds the slot has to be released.
            os.close(os.open(directory / "gate", os.O_RDWR))
            time.sleep(1)
    print(json.dumps({"queued": queued, "start_delay_ms": delays}))
    return 0 if max(delays) < 1000 else 1


if __name__ == "__main__":
    sys.exit(main())
