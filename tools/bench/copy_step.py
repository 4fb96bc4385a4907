#!/usr/bin/env python3
"""Loads a CSV file into PostgreSQL with the host of Copy steps and with psql's \\copy, in turn. Prints times and the host's peak memory.

build/data/bin/python tools/bench/copy_step.py [--rows N ...] [--rounds N]

The host is started cold, without a node, and its time includes the start. Needs what tools/dev/setup --tests installs."""

import argparse
import os
import pathlib
import statistics
import sys
import tempfile
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(ROOT / "test/e2e"), str(ROOT / "test/data")]

from host_harness import Host  # noqa: E402
from postgres_harness import Postgres  # noqa: E402

BLOCK_ROWS = 100_000
TABLE = "create table orders (id bigint, customer text, zip text, total numeric, day date, paid boolean)"
ROWS = ("select n as id, 'Customer ' || n % 9973 as customer, lpad((n % 99991)::text, 5, '0') as zip, (n % 100000 * 0.01) as total, "
        "date '2026-01-01' + n % 365 as day, (n % 3 = 0)::text as paid from generate_series(1, {}) n")


def run_psql(postgres: Any, path: pathlib.Path) -> tuple[float, float]:
    started = time.monotonic()
    postgres.psql(f"\\copy orders from '{path}' csv header")
    return time.monotonic() - started, 0


def run_host(postgres: Any, path: pathlib.Path) -> tuple[float, float]:
    """Seconds, and the peak resident memory in MB."""
    settings = {"from": {"path": str(path)}, "to": {"connection": "dwh", "table": "orders"}, "mode": "append"}
    host = Host(path.parent, "tutti._data.copy.step:main", {"copy": settings}, {"TUTTI_CONNECTION_TO": postgres.connection()})
    started = time.monotonic()
    host.start()
    while not (ended := os.wait4(host.process.pid, os.WNOHANG))[0]:
        host.confirm()
        time.sleep(0.01)
    seconds = time.monotonic() - started
    if ended[1]:
        sys.exit(host.wait().log)
    return seconds, ended[2].ru_maxrss * 1024 / 1e6


def write_file(postgres: Any, path: pathlib.Path, rows: int) -> None:
    """Repeats one block of rows, because generating all of them would take longer than loading them."""
    header, *lines = postgres.psql(f"\\copy ({ROWS.format(BLOCK_ROWS)}) to stdout csv header").splitlines()
    with path.open("w") as file:
        print(header, file=file)
        for first in range(0, rows, BLOCK_ROWS):
            print("\n".join(lines[:rows - first]), file=file)


def measure(postgres: Any, path: pathlib.Path, rows: int, rounds: int, new_table: bool) -> None:
    write_file(postgres, path, rows)
    cases = {"psql": (run_psql, TABLE), "copy": (run_host, TABLE)} | ({"copy, new table": (run_host, "")} if new_table else {})
    results: dict[str, list[tuple[float, float]]] = {name: [] for name in cases}
    for _ in range(rounds):
        for name, (run, create) in cases.items():
            postgres.psql(f"drop table if exists orders; checkpoint; {create}")
            results[name].append(run(postgres, path))
            if postgres.psql("select count(*) from orders") != str(rows):
                sys.exit(f"{name} did not load {rows} rows")
    baseline = statistics.median(seconds for seconds, _ in results["psql"])
    for name, samples in results.items():
        seconds, memory = statistics.median(sample[0] for sample in samples), max(sample[1] for sample in samples)
        print(f"{rows:>10,} rows, {path.stat().st_size / 1e6:.0f} MB  {name:16} {seconds:6.2f} s  {seconds / baseline:4.2f} x"
              + (f"  {memory:.0f} MB" if memory else ""), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, nargs="+", default=[500_000, 5_000_000])
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--new-table", action="store_true", help="also load into a table that the step creates, which infers the types")
    options = parser.parse_args()
    postgres = Postgres()
    try:
        with tempfile.TemporaryDirectory() as directory:
            for rows in options.rows:
                measure(postgres, pathlib.Path(directory, "orders.csv"), rows, options.rounds, options.new_table)
    finally:
        postgres.stop()


if __name__ == "__main__":
    main()
