#!/usr/bin/env python3
"""How fast the admin shell answers on a busy node, and what it costs that node.

    tools/bench/admin_shell.py [--bin build/release/bin] [--steps-per-s 10000] [--rounds 8] [--seconds 2]

The node runs chains of ten steps at a steady rate. Periods in which nobody looks alternate with periods in which an
operator follows `stat` and gives one command a second; the cost is the node's processor time for each step. Then each
command is timed through a running `tutti shell`. Prints one JSON object.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

import nodes

CHAIN = 10
SENDERS = 32
START = '{"initiator": {"type": "manual"}}'
COMMANDS = [
    "status", "types", "actors", "actor workflow:load", "mailbox", "shards", "queues", "timers", "outboxes",
    "executors", "slow", "storage",
    "sql select status, count(*) from steps where workflow = 'etl' group by 1",
    "sql select * from steps where workflow = 'load' and instance = 7",
]


def post(node: nodes.Node, path: str, body: str) -> None:
    status, text = node.call("POST", "/api/v3/workflows" + path, body)
    if status != 200:
        sys.exit(f"{path}: {status} {text[:300]!r}")


def push_chain(node: nodes.Node, name: str) -> None:
    steps = [{"step": {"id": f"s{i}", "type": "NoOp",
                       "transition": {"successors": {f"s{i + 1}": "true"} if i + 1 < CHAIN else {}}}}
             for i in range(CHAIN)]
    properties = {"owner": "bench", "run_strategy": {"rule": "PARALLEL", "workflow_concurrency": 1000}}
    post(node, "", json.dumps({"properties": properties, "workflow": {"id": name, "steps": steps}}))


def send_starts(node: nodes.Node, due: float, period: float, stop: threading.Event) -> None:
    with contextlib.closing(nodes.Link(node.address)) as link:
        while not stop.wait(max(0.0, due - time.monotonic())):
            link.post("/api/v3/workflows/load/versions/active/actions/start", START)
            due += period


@contextlib.contextmanager
def steady_load(node: nodes.Node, steps_per_s: int) -> Iterator[None]:
    stop, gap, now = threading.Event(), CHAIN / steps_per_s, time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(SENDERS) as pool:
        senders = [pool.submit(send_starts, node, now + i * gap, SENDERS * gap, stop) for i in range(SENDERS)]
        try:
            yield
        finally:
            stop.set()
        for sender in senders:
            sender.result()


class Shell:
    def __init__(self, program: str, node: nodes.Node) -> None:
        self.words = [program, "shell", "--data", node.folder]
        self.process: Any = subprocess.Popen(self.words, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                             stderr=subprocess.PIPE, text=True)

    def ask(self, line: str) -> Any:
        print(line, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline() or sys.exit(self.process.stderr.read()))

    def time_ms(self, line: str) -> float:
        begun = time.monotonic()
        self.ask(line)
        return round((time.monotonic() - begun) * 1000, 1)

    def ended_steps(self) -> int:
        [row] = self.ask("select last_instance - running - queued runs from workflows where workflow = 'load'")
        return CHAIN * int(row["runs"])


def processor_s(node: nodes.Node) -> float:
    # The id that clock_getcpuclockid gives; /proc counts in steps of 10 ms only.
    return time.clock_gettime(~node.process.pid << 3 | 2)


def measure_period(node: nodes.Node, shell: Shell, seconds: int, commands: Iterator[str] | None) -> tuple[float, float]:
    """Returns steps a second, and microseconds of processor time for each."""
    steps, used, begun = shell.ended_steps(), processor_s(node), time.monotonic()
    if commands is None:
        time.sleep(seconds)
    else:
        with subprocess.Popen([*shell.words, "-e", f"stat --count {seconds}"], stdout=subprocess.DEVNULL):
            for line in itertools.islice(commands, seconds):
                time.sleep(max(0.0, 1 - shell.time_ms(line) / 1000))
    steps = shell.ended_steps() - steps
    return steps / (time.monotonic() - begun), (processor_s(node) - used) * 1e6 / max(steps, 1)


def measure(node: nodes.Node, shell: Shell, asked: argparse.Namespace) -> dict[str, Any]:
    periods: dict[bool, list[tuple[float, float]]] = {False: [], True: []}
    commands = itertools.cycle(COMMANDS)
    times: dict[str, list[float]] = {line: [] for line in COMMANDS}
    with steady_load(node, asked.steps_per_s):
        time.sleep(2)
        for turn in range(asked.rounds):
            for watched in (turn % 2 == 1, turn % 2 == 0):
                periods[watched].append(measure_period(node, shell, asked.seconds, commands if watched else None))
        for line in COMMANDS * 10:
            times[line].append(shell.time_ms(line))
            time.sleep(0.03)
    costs = sorted(round(100 * (a[1] / b[1] - 1), 1) for a, b in zip(periods[True], periods[False], strict=True))
    found: dict[str, Any] = {
        name: {"steps_per_s": round(statistics.mean(x[0] for x in periods[watched])),
               "processor_us_per_step": round(statistics.median(x[1] for x in periods[watched]), 1)}
        for name, watched in (("alone", False), ("watched", True))}
    return found | {
        "cost_percent": round(statistics.median(costs), 1), "cost_percent_by_round": costs,
        "answer_ms": {line: {"median": statistics.median_high(x), "max": max(x)} for line, x in times.items()}}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default="build/release/bin")
    parser.add_argument("--steps-per-s", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=8)
    parser.add_argument("--seconds", type=int, default=2, help="of each period")
    parser.add_argument("--etl-runs", type=int, default=365, help="in the history that the first query counts")
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="tutti-admin-shell-") as folder:
        node = nodes.Node(os.path.join(asked.bin, "tuttid"), os.path.join(folder, "data"), nodes.Seat(), [])
        node.start()
        try:
            push_chain(node, "load")
            push_chain(node, "etl")
            for _ in range(asked.etl_runs):
                post(node, "/etl/versions/active/actions/start", START)
            shell = Shell(os.path.join(asked.bin, "tutti"), node)
            with shell.process:
                print(json.dumps(measure(node, shell, asked)))
        finally:
            node.kill()


if __name__ == "__main__":
    main()
