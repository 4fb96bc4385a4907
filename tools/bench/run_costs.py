#!/usr/bin/env python3
"""Compares the server's CPU time for a no-op run that a backfill or a schedule creates with one that is started through the REST API.

    tools/bench/run_costs.py --bin build/release/bin [--runs 10000] [--rounds 3] [--cases backfill schedule]

`backfill` creates all runs in one workflow, and is compared with starts of one workflow without a schedule. `schedule` has a workflow for each
run, all due in the same second, and is compared with one start of each. Every measurement has a new node. The result is the median of the rounds.
"""

import argparse
import contextlib
import datetime as dt
import json
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator

import midnight
import nodes
import run_counts
import verdict

RATIO_MAX = 2
CONNECTIONS = 200
START = '{"initiator":{"type":"manual"}}'
FIRST_HOUR = dt.datetime(2000, 1, 1, tzinfo=dt.UTC)
PLAIN = """workflow: {id: load, owner: bench, run_strategy: parallel, workflow_concurrency: 500,
  jobs: [job: {id: only, type: noop}]}"""
# The schedule itself starts no run during the benchmark.
HOURLY = PLAIN.replace("owner:", "schedule: '0 0 * * * ? 2000-2020,2099', owner:")
SUCCEEDED = b'tutti_runs_ended_total{status="succeeded"} '

# Prepares a new node, and returns the function that creates the runs.
Case = Callable[[nodes.Node, argparse.Namespace], Callable[[], None]]


@contextlib.contextmanager
def new_node(programs: str) -> Iterator[nodes.Node]:
    with tempfile.TemporaryDirectory(prefix="tutti-run-costs-") as directory:
        node = nodes.Node(f"{programs}/tuttid", f"{directory}/data", nodes.Seat(), [])
        node.start()
        try:
            yield node
        finally:
            node.kill()


def post(node: nodes.Node, path: str, body: str, kind: str = "application/json") -> None:
    status, text = node.call("POST", f"/api/v3/{path}", body, kind, run_counts.STALL_S)
    verdict.require(status == 200, f"POST {path} returned {status} {text[:300]!r}")


def start_all(node: nodes.Node, workflows: list[str]) -> None:
    """Keeps a request open on each connection, so that the starts share commits as those of a backfill do."""
    links = [nodes.Link(node.address, run_counts.STALL_S) for _ in range(CONNECTIONS)]
    for first in range(0, len(workflows), CONNECTIONS):
        batch = list(zip(links, workflows[first : first + CONNECTIONS], strict=False))
        for link, workflow in batch:
            link.send(f"/api/v3/workflows/{workflow}/versions/latest/actions/start", START)
        for link, workflow in batch:
            status, text = link.receive()
            verdict.require(status == 200, f"a start of {workflow} returned {text[:300]!r}")
    for link in links:
        link.close()


def start_one_workflow(node: nodes.Node, args: argparse.Namespace) -> Callable[[], None]:
    post(node, "workflows/yaml", PLAIN, "application/yaml")
    return lambda: start_all(node, ["load"] * args.runs)


def backfill(node: nodes.Node, args: argparse.Namespace) -> Callable[[], None]:
    post(node, "workflows/yaml", HOURLY, "application/yaml")
    last_hour = FIRST_HOUR + dt.timedelta(hours=args.runs - 1)
    request = {"from": f"{FIRST_HOUR:%Y-%m-%d}", "to": f"{last_hour:%Y-%m-%dT%H:%M}"}
    return lambda: post(node, "workflows/load/actions/backfill", json.dumps(request))


def push_schedules(node: nodes.Node, count: int, due: int) -> None:
    """Restarts the node afterward, because a workflow is rarely still in memory at its next run."""
    midnight.push_all(node, count, "noop", due)
    for _ in range(2):  # The first restart replays the write-ahead log.
        node.kill()
        node.start()


def start_each_workflow(node: nodes.Node, args: argparse.Namespace) -> Callable[[], None]:
    push_schedules(node, args.runs, int(time.time()) + 86400)
    return lambda: start_all(node, [f"s{number}" for number in range(args.runs)])


def schedule(node: nodes.Node, args: argparse.Namespace) -> Callable[[], None]:
    due = int(time.time()) + args.lead
    push_schedules(node, args.runs, due)
    if time.time() > due - 1:
        verdict.skip("the node was not ready before the schedules fired; increase --lead")
    time.sleep(due - 0.5 - time.time())
    return lambda: None


# The runs to measure, and the REST starts to compare them with.
CASES: dict[str, tuple[Case, Case]] = {
    "backfill": (backfill, start_one_workflow),
    "schedule": (schedule, start_each_workflow),
}


def wait_for_successes(node: nodes.Node, count: int) -> None:
    succeeded, deadline = -1, 0.0
    while succeeded < count:
        time.sleep(1)
        metrics = node.call("GET", "/metrics", patience=run_counts.STALL_S)[1]
        now = int(metrics.partition(SUCCEEDED)[2].partition(b"\n")[0] or 0)
        if now > succeeded:
            succeeded, deadline = now, time.monotonic() + run_counts.STALL_S
        verdict.require(time.monotonic() < deadline, f"{succeeded} of {count} runs have succeeded")
    verdict.require(succeeded == count, f"{succeeded} runs have succeeded instead of {count}")


def cpu_us_per_run(case: Case, args: argparse.Namespace) -> float:
    with new_node(args.bin) as node:
        create_runs = case(node, args)
        before = nodes.cpu_seconds(node.process)
        create_runs()
        wait_for_successes(node, args.runs)
        return float(1e6 * (nodes.cpu_seconds(node.process) - before) / args.runs)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--bin", default="build/release/bin")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--runs", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--lead", type=int, default=15, help="seconds to push the schedules")
    args = parser.parse_args()
    for name in args.cases:
        ratios = []
        for _ in range(args.rounds):
            cpu_us, rest_us = (cpu_us_per_run(case, args) for case in CASES[name])
            ratios.append(cpu_us / rest_us)
            figures = {"case": name, "cpu_us": round(cpu_us), "rest_cpu_us": round(rest_us)}
            print(json.dumps(figures), flush=True)
        ratio = round(statistics.median(ratios), 2)
        verdict.at_most(f"the CPU time of a {name}'s run, over a REST start", ratio, RATIO_MAX)


if __name__ == "__main__":
    main()
