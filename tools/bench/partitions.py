#!/usr/bin/env python3
"""Measures whether the cost of an event depends on the number of partitions, or on the length of a window.

    tools/bench/partitions.py --bin build/release/bin [--partitions 1000,1000000] [--windows 30,300] [--events 1000]

For each size, a new node gets one event for each partition, and then a consumer with `start_on`, which stores a record for each. The
benchmark then corrects random partitions, and reports the server's CPU time for each event with its run, and the time for a page of states.

For each window, the consumer reads that many days up to its own. Each event adds the next day, and starts one run.
"""

import argparse
import concurrent.futures
import contextlib
import datetime as dt
import json
import pathlib
import random
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from typing import Any

import nodes
import run_counts
import verdict

GROWTH_MAX = 2
PAGE_MS_MAX = 100
REGIONS = 100
SENDERS = 32
TIMEOUT_S = 3600
FIRST_DAY = dt.date(1990, 1, 1)
CONSUMER = """workflow: {id: totals, owner: bench, run_strategy: parallel, workflow_concurrency: 1000,
  start_on: {raw: {day: $day, region: $region}}, jobs: [job: {id: add, type: noop, announce: {totals: {day: $day, region: $region}}}]}"""
WINDOW_CONSUMER = """workflow: {id: totals, owner: bench, run_strategy: parallel, workflow_concurrency: 1000,
  start_on: {raw: {day: {from: $day-OFFSET, to: $day}}}, jobs: [job: {id: add, type: noop}]}"""
# As many days as fit into a page, with all their regions; and 100 days of one region.
PAGES = ("/api/v3/partitions?signal=totals", "/api/v3/partitions?signal=totals&params=region=r7")
# The newest partitions, which these pages show, all get a run.
COMPUTED_MAX = 100 * REGIONS


def event(number: int, revision: int) -> str:
    day = FIRST_DAY + dt.timedelta(days=number // REGIONS)
    return json.dumps(
        {
            "name": "raw",
            "params": {
                "day": day.isoformat(),
                "region": f"r{number % REGIONS}",
                "revision": revision,
            },
        }
    )


def send(node: Any, numbers: Sequence[int], revision: int) -> None:
    def send_share(first: int) -> None:
        link = nodes.Link(node.address, 120)
        for number in numbers[first::SENDERS]:
            while (status := link.post("/api/v3/signals", event(number, revision))[0]) in (
                429,
                503,
            ):
                time.sleep(0.1)
            if status != 200:
                sys.exit(f"an event got status {status}")
        link.close()

    with concurrent.futures.ThreadPoolExecutor(SENDERS) as senders:
        list(senders.map(send_share, range(SENDERS)))


def wait_until(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        verdict.require(time.monotonic() < deadline, f"not within {TIMEOUT_S} s: {what}")
        time.sleep(0.5)


def wait_for_records(node: Any) -> None:
    """The consumer reads the newest events first, so the first day gets its records last."""
    request = json.dumps(
        {
            "action": "RERUN",
            "focus": "workflow:totals",
            "history": True,
            "to": FIRST_DAY.isoformat(),
        }
    )
    path = "/api/v3/bulk-actions?dry_run=true"
    wait_until(
        "all partitions have a record",
        lambda: (
            json.loads(node.call("POST", path, request, "application/json")[1])["key_count"]
            == REGIONS
        ),
    )


def wait_for_runs(node: Any, count: int) -> None:
    wait_until(f"{count} runs exist", lambda: run_counts.stored_runs(node.call, "totals") >= count)
    run_counts.require_successes(node.call, "totals", count)


def wait_until_idle(node: Any) -> None:
    def is_idle() -> bool:
        before = nodes.cpu_seconds(node.process)
        time.sleep(2)
        return bool(nodes.cpu_seconds(node.process) - before < 0.05)

    wait_until("the node is idle", is_idle)


def measure_page(node: Any, path: str) -> float:
    times, before = [], nodes.cpu_seconds(node.process)
    for _ in range(11):
        start = time.perf_counter()
        status, body = node.call("GET", path)
        times.append((time.perf_counter() - start) * 1000)
        if status != 200 or {entry["state"] for entry in json.loads(body)["partitions"]} != {
            "present"
        }:
            sys.exit(f"{path} got status {status}: {body[:300]!r}")
    cpu_ms = (nodes.cpu_seconds(node.process) - before) * 1000 / len(times)
    print(
        f"  {path}: {len(json.loads(body)['partitions'])} days, {cpu_ms:.1f} ms of CPU", flush=True
    )
    return statistics.median(times)


def measure(program: pathlib.Path, partitions: int, events: int) -> tuple[float, float]:
    """The CPU milliseconds of an event, and the median milliseconds of the slower page."""
    with tempfile.TemporaryDirectory(prefix="tutti-partitions-") as folder:
        node = nodes.Node(str(program), f"{folder}/data", nodes.Seat(), [])
        node.start()
        try:
            for name in ("raw", "totals"):
                declaration = {
                    "name": name,
                    "partitions": {
                        "day": "daily",
                        "region": [f"r{number}" for number in range(REGIONS)],
                    },
                }
                node.call(
                    "POST",
                    "/api/v3/signal-declarations",
                    json.dumps({"signal": declaration}),
                    "application/json",
                )
            send(node, range(partitions), 0)
            node.call("POST", "/api/v3/workflows/yaml", CONSUMER, "application/yaml")
            wait_for_records(node)
            wait_until_idle(node)
            before = nodes.cpu_seconds(node.process)
            send(node, random.Random(65).sample(range(partitions), events), 1)
            wait_for_runs(node, events)
            event_ms = (nodes.cpu_seconds(node.process) - before) * 1000 / events
            send(node, range(partitions)[-COMPUTED_MAX:], 2)
            wait_for_runs(node, events + min(partitions, COMPUTED_MAX))
            wait_until_idle(node)
            return event_ms, max(measure_page(node, page) for page in PAGES)
        finally:
            node.kill()


def measure_window(program: pathlib.Path, days: int, events: int) -> float:
    """The CPU milliseconds of an event that completes a window, with its run."""

    def send_days(numbers: range) -> None:
        with contextlib.closing(nodes.Link(node.address, 120)) as link:
            for number in numbers:
                status = link.post("/api/v3/signals", event(number * REGIONS, 0))[0]
                verdict.require(status == 200, f"an event got status {status}")

    with tempfile.TemporaryDirectory(prefix="tutti-partitions-") as folder:
        node = nodes.Node(str(program), f"{folder}/data", nodes.Seat(), [])
        node.start()
        try:
            consumer = WINDOW_CONSUMER.replace("OFFSET", str(days - 1))
            node.call("POST", "/api/v3/workflows/yaml", consumer, "application/yaml")
            send_days(range(days))
            wait_for_runs(node, 1)
            before = nodes.cpu_seconds(node.process)
            send_days(range(days, days + events))
            wait_for_runs(node, 1 + events)
            return float((nodes.cpu_seconds(node.process) - before) * 1000 / events)
        finally:
            node.kill()


def compare_windows(options: argparse.Namespace) -> None:
    costs = []
    for days in options.windows:
        costs.append(measure_window(options.bin / "tuttid", days, options.events))
        print(
            f"a window of {days} days: {costs[-1]:.2f} ms of CPU for an event and its run",
            flush=True,
        )
    verdict.at_most("the growth of that cost with the window", max(costs) / costs[0], GROWTH_MAX)


def compare_partitions(options: argparse.Namespace) -> None:
    results = []
    for size in options.partitions:
        results.append(measure(options.bin / "tuttid", size, min(options.events, size)))
        print(
            f"{size} partitions: {results[-1][0]:.2f} ms of CPU for an event and its run, {results[-1][1]:.1f} ms for a page",
            flush=True,
        )
    costs, pages = zip(*results, strict=True)
    verdict.at_most("the growth of the cost of an event", max(costs) / costs[0], GROWTH_MAX)
    verdict.at_most("the slowest page, ms", max(pages), PAGE_MS_MAX)


def sizes(text: str) -> list[int]:
    return [int(size) for size in text.split(",") if size]


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--bin", type=pathlib.Path, default=pathlib.Path("build/release/bin"))
    parser.add_argument(
        "--partitions", type=sizes, default="1000,1000000", help="the sizes to compare"
    )
    parser.add_argument("--windows", type=sizes, default="30,300", help="the days to compare")
    parser.add_argument("--events", type=int, default=1000)
    options = parser.parse_args()
    if options.partitions:
        compare_partitions(options)
    if options.windows:
        compare_windows(options)


if __name__ == "__main__":
    main()
