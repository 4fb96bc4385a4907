#!/usr/bin/env python3
"""How fast the admin shell answers on a busy node, and what it costs that node.

    tools/bench/admin_shell.py [--bin build/release/bin] [--steps-per-s 10000] [--rounds 36]

The node runs chains of ten steps at a steady rate. Each round has three periods of half a second: nobody looks; all
commands are given once through a running `tutti admin shell`; four traces run. The cost is the growth of the node's processor
time for each step, divided down to one command a second or one trace: those alone would be lost in the noise.
Prints one JSON object.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import math
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import nodes
import run_counts
import verdict

CHAIN = 10
SENDERS = 32
PERIOD_S = 0.5
TRACES = 4
START = '{"initiator": {"type": "manual"}}'
COMMANDS = [
    "status",
    "types",
    "actors",
    "actor workflow:load",
    "mailbox",
    "shards",
    "queues",
    "timers",
    "outboxes",
    "executors",
    "slow",
    "storage",
    "sql select status, count(*) from steps where workflow = 'etl' group by 1",
    "sql select * from steps where workflow = 'load' and instance = 7",
]


def call(node: nodes.Node, method: str, path: str, body: str | None = None) -> Any:
    status, text = node.call(method, "/api/v3" + path, body)
    if status != 200:
        sys.exit(f"{path}: {status} {text[:300]!r}")
    return json.loads(text)


def push_chain(node: nodes.Node, name: str) -> None:
    steps = [
        {
            "step": {
                "id": f"s{i}",
                "type": "NoOp",
                "transition": {"successors": {f"s{i + 1}": "true"} if i + 1 < CHAIN else {}},
            }
        }
        for i in range(CHAIN)
    ]
    properties = {
        "owner": "bench",
        "run_strategy": {"rule": "PARALLEL", "workflow_concurrency": 1000},
    }
    call(
        node,
        "POST",
        "/workflows",
        json.dumps({"properties": properties, "workflow": {"id": name, "steps": steps}}),
    )


def send_starts(node: nodes.Node, due: float, period: float, stop: threading.Event) -> int:
    """Returns the number of accepted starts. An overloaded node may reject some."""
    accepted = 0
    with contextlib.closing(nodes.Link(node.address)) as link:
        while not stop.wait(max(0.0, due - time.monotonic())):
            status, text = link.post("/api/v3/workflows/load/versions/active/actions/start", START)
            verdict.require(status in (200, 429, 503), f"a start returned {status} {text[:300]!r}")
            accepted += status == 200
            due += period
    return accepted


@contextlib.contextmanager
def steady_load(node: nodes.Node, steps_per_s: int) -> Iterator[None]:
    stop, gap, now = threading.Event(), CHAIN / steps_per_s, time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(SENDERS) as pool:
        senders = [
            pool.submit(send_starts, node, now + i * gap, SENDERS * gap, stop)
            for i in range(SENDERS)
        ]
        try:
            yield
        finally:
            stop.set()
    run_counts.require_successes(node.call, "load", sum(sender.result() for sender in senders))


class Shell:
    def __init__(self, program: str, node: nodes.Node) -> None:
        self.process: Any = subprocess.Popen(
            [program, "admin", "shell", "--data", node.folder],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def ask(self, line: str) -> Any:
        print(line, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline() or sys.exit(self.process.stderr.read()))

    def time_ms(self, line: str) -> float:
        begun = time.monotonic()
        self.ask(line)
        return round((time.monotonic() - begun) * 1000, 1)

    def ended_steps(self) -> int:
        [row] = self.ask(
            "select last_instance - running - queued runs from workflows where workflow = 'load'"
        )
        return CHAIN * int(row["runs"])


def processor_s(node: nodes.Node) -> float:
    # The id that clock_getcpuclockid gives; /proc counts in steps of 10 ms only.
    return time.clock_gettime(~node.process.pid << 3 | 2)


def measure_period(
    node: nodes.Node, shell: Shell, look: Callable[[], object]
) -> tuple[float, float]:
    """Returns steps a second, and microseconds of processor time for each."""
    steps, used, begun = shell.ended_steps(), processor_s(node), time.monotonic()
    look()
    steps = shell.ended_steps() - steps
    return steps / (time.monotonic() - begun), (processor_s(node) - used) * 1e6 / max(steps, 1)


def give_commands(node: nodes.Node, shell: Shell, times: dict[str, list[float]]) -> None:
    begun = time.monotonic()
    for number, line in enumerate(COMMANDS, 1):
        call(node, "GET", "/shell/stat")
        times[line].append(shell.time_ms(line))
        time.sleep(max(0.0, begun + PERIOD_S * number / len(COMMANDS) - time.monotonic()))


def trace(node: nodes.Node) -> None:
    """The pattern matches nothing, so each message is compared with it to the end."""
    path = "/shell/trace?word=*:etl/*&for=100ms"
    cursors = [call(node, "GET", path)["cursor"] for _ in range(TRACES)]
    time.sleep(PERIOD_S)
    for cursor in cursors:
        call(node, "GET", f"{path}&cursor={cursor}")


def cost_percent(
    watched: list[tuple[float, float]], alone: list[tuple[float, float]], share: float
) -> dict[str, float]:
    # Noise would raise the mean of plain ratios.
    costs = [100 * share * math.log(a[1] / b[1]) for a, b in zip(watched, alone, strict=True)]
    return {
        "mean": round(statistics.mean(costs), 2),
        "standard_error": round(statistics.stdev(costs) / len(costs) ** 0.5, 2),
    }


def measure(node: nodes.Node, shell: Shell, asked: argparse.Namespace) -> dict[str, Any]:
    times: dict[str, list[float]] = {line: [] for line in COMMANDS}
    looks: dict[str, Callable[[], None]] = {
        "alone": lambda: time.sleep(PERIOD_S),
        "commands": lambda: give_commands(node, shell, times),
        "traces": lambda: trace(node),
    }
    periods: dict[str, list[tuple[float, float]]] = {name: [] for name in looks}
    with steady_load(node, asked.steps_per_s):
        time.sleep(2)
        for order in itertools.islice(itertools.cycle(itertools.permutations(looks)), asked.rounds):
            for name in order:
                periods[name].append(measure_period(node, shell, looks[name]))
    found: dict[str, Any] = {
        name: {
            "steps_per_s": round(statistics.mean(x[0] for x in of)),
            "processor_us_per_step": round(statistics.median(x[1] for x in of), 1),
        }
        for name, of in periods.items()
    }
    return found | {
        "cost_percent": {
            "stat and a command a second": cost_percent(
                periods["commands"], periods["alone"], PERIOD_S / len(COMMANDS)
            ),
            "a trace": cost_percent(periods["traces"], periods["alone"], 1 / TRACES),
        },
        "answer_ms": {
            line: {"median": statistics.median_high(x), "max": max(x)} for line, x in times.items()
        },
    }


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--bin", default="build/release/bin")
    parser.add_argument("--steps-per-s", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=36, help="at least 2")
    parser.add_argument(
        "--etl-runs", type=int, default=365, help="in the history that the first query counts"
    )
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="tutti-admin-shell-") as folder:
        node = nodes.Node(
            os.path.join(asked.bin, "tuttid"), os.path.join(folder, "data"), nodes.Seat(), []
        )
        node.start()
        try:
            push_chain(node, "load")
            push_chain(node, "etl")
            for _ in range(asked.etl_runs):
                call(node, "POST", "/workflows/etl/versions/active/actions/start", START)
            run_counts.require_successes(node.call, "etl", asked.etl_runs)
            shell = Shell(os.path.join(asked.bin, "tutti"), node)
            with shell.process:
                print(json.dumps(measure(node, shell, asked)))
        finally:
            node.kill()


if __name__ == "__main__":
    main()
