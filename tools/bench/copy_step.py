#!/usr/bin/env python3
"""Copies rows to Parquet with the host of Copy steps and with DuckDB, in turn. Prints CPU times and the host's peak memory.

build/data/bin/python tools/bench/copy_step.py [--rows N] [--row-bytes N] [--sources NAME ...]

The host is started cold, without a node, and its time includes the start. DuckDB's time is only that of its statement. For PostgreSQL it
follows psql's \\copy to a file, and the server's time counts for neither. The times for CSV are the medians of three rounds.
Needs what tools/dev/setup --tests installs."""

import argparse
import os
import pathlib
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any

import verdict

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(ROOT / "test/e2e"), str(ROOT / "test/data")]

from host_harness import Host  # noqa: E402
from postgres_harness import Postgres  # noqa: E402

# Valid in DuckDB and in PostgreSQL.
ROWS = """select n::bigint as id, {customer} as customer, lpad((n % 99991)::text, 5, '0') as zip, (n % 1000003 * 0.01)::numeric(12, 2) as total,
                 timestamp '2020-01-01' + n * interval '17 seconds' as ordered, n % 3 = 0 as paid from generate_series(1, {rows}) t(n)"""
GERMAN_ROWS = "select * replace (replace(total::text, '.', ',') as total, strftime(ordered, '%d.%m.%Y %H:%M:%S') as ordered) from ({})"
GERMAN_FILE = "read_csv('orders.csv', delim = ';', decimal_separator = ',', timestampformat = '%d.%m.%Y %H:%M:%S')"
CHECKSUM = (
    "select count(*), sum(hash(id, customer, zip, total::decimal(12, 2), ordered, paid)) from '{}'"
)
ROW_COUNT = 1_000_000
CSV_ROUNDS = 3
# In a process of its own, because a child inherits the peak memory of its parent.
DUCKDB = """import duckdb, sys, time
link, started = duckdb.connect(sys.argv[1]), time.process_time()
rows = link.execute("set enable_progress_bar = false").execute(sys.argv[2]).fetchall()
print(time.process_time() - started, rows)"""


def run_duckdb(statement: str, database: str = ":memory:") -> tuple[float, str]:
    """CPU seconds, and the result."""
    seconds, _, rows = subprocess.check_output(
        [sys.executable, "-c", DUCKDB, database, statement], text=True
    ).partition(" ")
    return float(seconds), rows


def run_host(source: dict[str, Any], connection: dict[str, Any] | None) -> tuple[float, float]:
    return run_step(
        {"from": source, "to": {"path": "step.parquet"}}, {"TUTTI_CONNECTION_FROM": connection}
    )


def run_step(settings: dict[str, Any], connections: dict[str, Any]) -> tuple[float, float]:
    """CPU seconds, and the peak resident memory in MB."""
    host = Host(
        pathlib.Path.cwd(), "tutti._data.copy.step:main", {"copy": settings}, connections
    ).start()
    while not (ended := os.wait4(host.process.pid, os.WNOHANG))[0]:
        host.confirm()
        time.sleep(0.05)
    if ended[1]:
        sys.exit(host.wait().log)
    return ended[2].ru_utime + ended[2].ru_stime, ended[2].ru_maxrss * 1024 / 1e6


def from_csv(query: str) -> tuple[float, float, float]:
    run_duckdb(f"copy ({GERMAN_ROWS.format(query)}) to 'orders.csv' (delimiter ';')")
    statement = f"copy (from {GERMAN_FILE}) to 'peer.parquet'"
    rounds = [
        (run_duckdb(statement)[0], *run_host({"path": "orders.csv"}, None))
        for _ in range(CSV_ROUNDS)
    ]
    peer, seconds, memory = zip(*rounds, strict=True)
    return statistics.median(peer), statistics.median(seconds), max(memory)


def from_duckdb(query: str) -> tuple[float, float, float]:
    run_duckdb(f"create table orders as {query}", "shop.duckdb")
    connection = {"name": "shop", "kind": "duckdb", "url": "duckdb:///./shop.duckdb", "options": {}}
    return run_duckdb("copy orders to 'peer.parquet'", "shop.duckdb")[0], *run_host(
        {"connection": "shop", "table": "orders"}, connection
    )


def from_postgresql(query: str) -> tuple[float, float, float]:
    postgres = Postgres()
    try:
        command = [postgres.programs / "psql", "-Xq", "-d", postgres.url, "-c"]
        env = {"PGPASSWORD": postgres.password}
        subprocess.run([*command, f"create unlogged table orders as {query}"], env=env, check=True)
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        subprocess.run([*command, "\\copy orders to 'orders.csv' csv header"], env=env, check=True)
        export = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
        peer = export + run_duckdb("copy (from 'orders.csv') to 'peer.parquet'")[0]
        return peer, *run_host({"connection": "dwh", "table": "orders"}, postgres.connection())
    finally:
        postgres.stop()


SOURCES = {"csv": from_csv, "duckdb": from_duckdb, "postgresql": from_postgresql}


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--rows", type=int, default=ROW_COUNT)
    parser.add_argument(
        "--row-bytes", type=int, default=0, help="widens a text column to this size"
    )
    parser.add_argument("--sources", nargs="+", choices=SOURCES, default=list(SOURCES))
    options = parser.parse_args()
    customer = (
        f"repeat(md5(n::text), {options.row_bytes // 32})"
        if options.row_bytes
        else "'Kunde ' || n % 9973"
    )
    for name in options.sources:
        with tempfile.TemporaryDirectory() as directory:
            os.chdir(directory)
            peer, seconds, memory = SOURCES[name](ROWS.format(customer=customer, rows=options.rows))
            if (
                run_duckdb(CHECKSUM.format("step.parquet"))[1]
                != run_duckdb(CHECKSUM.format("peer.parquet"))[1]
            ):
                sys.exit(f"from {name}, the step and DuckDB wrote different rows")
            print(
                f"{name:10}  DuckDB {peer:5.2f} s  step {seconds:5.2f} s  {memory:4.0f} MB",
                flush=True,
            )
            if name == "csv" and options.rows >= ROW_COUNT and not options.row_bytes:
                verdict.at_most("the CPU time from csv, over DuckDB's", seconds / peer, 1.8)
            else:
                verdict.at_most(f"the CPU time from {name}, s", seconds, 1 + 3 * peer)
            os.chdir(ROOT)


if __name__ == "__main__":
    main()
