#!/usr/bin/env python3
"""Measures the time from the `end_time` of a run to the exit of a command that waits for it.

tools/bench/commands.py --bin build/release/bin
tools/bench/commands.py --bin build/release/bin --nodes 3
"""

import argparse
import contextlib
import json
import os
import random
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import nodes
import verdict

# A command that names an instance follows a run that is already started. A case without seconds has a no-op step.
CASES = {
    "run, no-op": ("run {id}", None),
    "run": ("run {id}", 0.3),
    "run --watch": ("run {id} --watch", 0.3),
    "watch": ("run watch {id} 1", 0.3),
    "logs --follow": ("logs {id} 1 work --follow", 0.3),
    "backfill --wait": ("backfill {id} --from 2020-01-01 --to 2020-01-03 --wait", 0.1),
}


@contextlib.contextmanager
def started_nodes(program: Path, count: int) -> Iterator[list[nodes.Node]]:
    with tempfile.TemporaryDirectory() as directory:
        if count == 1:
            members = [nodes.Node(program, f"{directory}/node", nodes.Seat(), [])]
            members[0].start()
        else:
            members = nodes.Cluster(
                program, directory, ["--shards", str(2 * count)], nodes.loopback_seats(count)
            ).nodes
        try:
            yield members
        finally:
            for member in members:
                member.kill()


def exit_delay_ms(
    cli: Path, node: nodes.Node, workflow_id: str, command: str, seconds: float | None
) -> float:
    def tutti(words: str, text: str = "") -> None:
        # With a timeout, subprocess would poll for the exit.
        subprocess.run(
            [cli, *words.format(id=workflow_id).split()],
            input=text,
            text=True,
            check=True,
            capture_output=True,
            env=os.environ | {"TUTTI_SERVER": f"http://{node.address}", "TUTTI_USER": "bench"},
        )

    job = (
        "type: noop"
        if seconds is None
        else f"type: shell, script: 'echo start; sleep {seconds:.3f}; echo end'"
    )
    tutti(
        "push -",
        f"workflow:\n  id: {workflow_id}\n  owner: bench\n  jobs:\n    - job: {{id: work, {job}}}\n",
    )
    if "{id} 1" in command:
        tutti("run {id} --detach")
    tutti(command)
    exit_ms = time.time() * 1000
    _, run = node.call(
        "GET", f"/api/v3/workflows/{workflow_id}/instances/latest/runs/1?wait_ms=10000"
    )
    finished = json.loads(run)
    verdict.require(finished["status"] == "SUCCEEDED", f"{workflow_id} is {finished['status']}")
    return exit_ms - float(finished["end_time"])


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--bin", type=Path, required=True, help="the directory of tutti and tuttid")
    parser.add_argument(
        "--server-bin",
        type=Path,
        help="the directory of another tuttid, such as that of an older release",
    )
    parser.add_argument(
        "--nodes", type=int, default=1, help="members of the cluster; the commands use them in turn"
    )
    parser.add_argument("--runs", type=int, default=15, help="for each command")
    parser.add_argument("--seconds", type=float, help="the minimum duration of a shell step")
    parser.add_argument("--only", choices=CASES)
    args = parser.parse_args()
    # Varying durations keep the end of a run from coinciding with a polling interval.
    chance = random.Random(1)
    print(f"{'command':<18}{'median ms':>10}{'max ms':>10}")
    with started_nodes((args.server_bin or args.bin) / "tuttid", args.nodes) as members:
        for number, name in enumerate([args.only] if args.only else CASES):
            command, seconds = CASES[name]
            delays = [
                exit_delay_ms(
                    args.bin / "tutti",
                    members[run % len(members)],
                    f"wait-{number}-{run}",
                    command,
                    seconds and (args.seconds or seconds) + chance.uniform(0, 0.25),
                )
                for run in range(args.runs)
            ]
            print(f"{name:<18}{statistics.median(delays):>10.1f}{max(delays):>10.1f}", flush=True)


if __name__ == "__main__":
    main()
