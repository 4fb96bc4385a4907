#!/usr/bin/env python3
"""What continuous backup costs under load, and how long a restore takes.

    tools/bench/backup.py --bin build/release/bin load --rate 1000 --seconds 60
    tools/bench/backup.py --bin build/release/bin lag --rate 120 --seconds 120 --latency-ms 30
    tools/bench/backup.py --bin build/release/bin restore --runs 1000000 --nodes 1,3,5

`load` sends starts to one node, first without and then with backup. It reports the latency of the starts, the largest
age of the backup, and the size of the backup relative to the bytes written to the store. `restore` backs up a node with that many
finished runs, restores it, and lets further nodes join. `lag` runs steps on an executor that each store a log, with the blob store and
the backups in a slow S3 service. It reports the largest age of the backup, and the cost of a restart and of restores. With `--uploads`, a
client stores the logs through the API, which needs less CPU time. Each measurement prints one JSON object.
"""

# The modules history and nodes have no type annotations.
# mypy: allow-untyped-calls
import argparse
import collections
import contextlib
import hashlib
import http.client
import json
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import history
import nodes
import run_counts
import slow_s3
import verdict

WORKFLOWS = [f"chain{number}" for number in range(16)]
DEFINITION = """workflow:
  id: NAME
  owner: bench
  run_strategy: parallel
  workflow_concurrency: 1000
  jobs:
    - job: {id: work, JOB}
"""
# A log above 2 KiB is a blob. Each differs from the others, because a backup stores equal blobs once.
LOGGING_JOB = "type: shell, script: 'printf %3000s $$TUTTI_STEP_UUID'"
BLOB_STORE = "s3://bench/live"
BACKUPS = "s3://bench/backups"


class Deployment(nodes.Cluster):
    """Nodes whose first one may be alone, or start on restored data."""

    def __init__(self, bin_directory: str, folder: str, options: list[str], size: int = 1) -> None:
        self.bin_directory, self.folder, self.options = bin_directory, folder, options
        self.program = os.path.join(bin_directory, "tuttid")
        self.nodes: list[nodes.Node] = []
        self.seats = nodes.loopback_seats(size) if size > 1 else [nodes.Seat()]
        os.makedirs(folder, exist_ok=True)

    def __enter__(self) -> "Deployment":
        return self

    def __exit__(self, *_: object) -> None:
        for node in self.up():
            node.kill()

    def first_directory(self) -> str:
        return os.path.join(self.folder, "node1")

    def grow(self, size: int | None = None) -> None:
        for seat in self.seats[len(self.nodes) : size]:
            self.add(seat)
        if len(self.nodes) > 1:
            self.wait_until_whole(1800)

    def tutti(self, *words: str) -> Any:
        server = ["--server", self.up()[0].address] if self.up() else []
        done = subprocess.run(
            [os.path.join(self.bin_directory, "tutti"), *words, *server, "-o", "json"],
            stdout=subprocess.PIPE,
            text=True,
            check=True,
        )
        return json.loads(done.stdout)

    def push_workflows(self, job: str = "type: NoOp") -> None:
        for name in WORKFLOWS:
            definition = DEFINITION.replace("NAME", name).replace("JOB", job)
            status, text = self.any(
                "POST", "/api/v3/workflows/yaml", definition, "application/yaml"
            )
            assert status == 200, text

    def require_successes(self, load: history.Load) -> None:
        for name, count in collections.Counter(name for name, *_ in load.history).items():
            run_counts.require_successes(self.any, name, count)

    def backup_state(self) -> Any:
        return json.loads(self.any("GET", "/api/v3/backups/status")[1]).get("continuous", {})

    def metric(self, name: str) -> float:
        lines = self.any("GET", "/metrics")[1].decode().splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))


class Uploads(history.Load):
    """Stores a log in the first instance of a workflow, in place of each start."""

    def start(
        self, name: str, request: str, links: dict[str, http.client.HTTPConnection], _: int
    ) -> None:
        log = request.rjust(3000).encode()
        address = self.cluster.nodes[0].address
        link = links.setdefault(address, http.client.HTTPConnection(address))
        link.request(
            "PUT",
            f"/api/v3/workflows/{name}/instances/1/blobs/{hashlib.sha256(log).hexdigest()}",
            log,
        )
        response = link.getresponse()
        (self.history if response.status == 200 else self.errors).append(response.read())


def directory_bytes(path: str) -> int:
    return sum(
        os.path.getsize(os.path.join(parent, name))
        for parent, _, names in os.walk(path)
        for name in names
    )


def run_load(args: argparse.Namespace, folder: str, place: str | None) -> dict[str, float]:
    with Deployment(args.bin, folder, ["--backup-to", place] if place else []) as node:
        node.grow()
        node.push_workflows()
        ages = [0.0]
        load = history.Load(node, WORKFLOWS, args.rate, args.connections)
        deadline = time.monotonic() + args.seconds
        while time.monotonic() < deadline:
            time.sleep(0.5)
            ages.append(node.backup_state().get("age_ms", 0))
        load.stop()
        assert not load.errors, load.errors
        latencies = sorted(answered - sent for *_, sent, answered in load.history)
        result = {
            "starts_per_s": round(len(latencies) / args.seconds),
            "p50_ms": round(1000 * latencies[len(latencies) // 2], 1),
            "p99_ms": round(1000 * latencies[len(latencies) * 99 // 100], 1),
            "cpu_ms_per_start": round(
                1000 * node.metric("process_cpu_seconds_total") / len(latencies), 3
            ),
        }
        if place:
            finished = time.time() * 1000
            while (
                node.tutti("backup", "status")["continuous"].get("last_backup_time", 0) < finished
            ):
                time.sleep(0.5)
            result["age_max_s"] = max(ages) / 1000
            result["backup_bytes_per_written_byte"] = round(
                directory_bytes(place) / node.metric("tutti_store_written_bytes_total"), 3
            )
        node.require_successes(load)
        return result


def measure_load(args: argparse.Namespace, folder: str) -> dict[str, Any]:
    return {
        "without": run_load(args, os.path.join(folder, "without"), None),
        "with": run_load(args, os.path.join(folder, "with"), os.path.join(folder, "backups")),
    }


@contextlib.contextmanager
def running_executor(node: Deployment, address: str) -> Iterator[int]:
    with subprocess.Popen(
        [
            node.program,
            "--role",
            "executor",
            "--data",
            f"{node.folder}/executor",
            "--join",
            address,
            "--process-slots",
            "64",
            "--log-file",
            f"{node.folder}/executor.log",
        ],
        stdout=subprocess.PIPE,
        env=os.environ | {"TUTTI_TOKEN": node.tutti("executor", "token")["token"]},
    ) as process:
        try:
            assert process.stdout is not None and process.stdout.readline().startswith(b"ready")
            yield process.pid
        finally:
            process.kill()


def follow_logging_steps(
    args: argparse.Namespace, node: Deployment, s3: slow_s3.SlowS3
) -> dict[str, float]:
    """Until a backup has all logs. The rate is that of the logs that were stored, which is lower if the machine is too slow."""
    node.push_workflows("type: NoOp" if args.uploads else LOGGING_JOB)
    for name in WORKFLOWS if args.uploads else ():
        node.tutti("run", name)
    ages: list[int] = []

    def sample() -> Any:
        time.sleep(0.25)
        state = node.backup_state()
        ages.append(state.get("age_ms", 0))
        return state

    began = time.monotonic()
    load = (Uploads if args.uploads else history.Load)(node, WORKFLOWS, args.rate, args.connections)
    while time.monotonic() < began + args.seconds:
        sample()
    rate = s3.count("live/chain") / (time.monotonic() - began)
    load.stop()
    assert not load.errors, load.errors
    while node.metric("tutti_blobs") < len(load.history):
        assert time.monotonic() < began + 10 * args.seconds + 60, "some steps have stored no log"
        sample()
    finished = time.time() * 1000
    while sample().get("last_backup_time", 0) < finished:
        pass
    if not args.uploads:
        node.require_successes(load)
    return {
        "logs": len(load.history),
        "logs_per_s": round(rate, 1),
        "age_max_s": max(ages) / 1000,
        "failures": node.metric("tutti_backup_failures_total"),
        "load_average": round(os.getloadavg()[0], 1),
    }


def measure_lag(args: argparse.Namespace, folder: str) -> dict[str, Any]:
    s3 = slow_s3.SlowS3(args.latency_ms / 1000)
    os.environ.update(
        AWS_ENDPOINT_URL_S3=s3.url, AWS_ACCESS_KEY_ID="bench", AWS_SECRET_ACCESS_KEY="bench"
    )
    address = f"127.0.0.1:{nodes.free_port()}"
    options = [
        "--blob-store",
        BLOB_STORE,
        "--backup-to",
        BACKUPS,
        "--executor-listen",
        address,
        "--process-slots",
        "0",
    ]
    result: dict[str, Any] = {}

    @contextlib.contextmanager
    def measured(name: str) -> Iterator[None]:
        began, requests = time.monotonic(), s3.requests
        yield
        result[name] = {
            "seconds": round(time.monotonic() - began, 1),
            "requests": s3.requests - requests,
        }

    with Deployment(args.bin, folder, options) as node:
        node.grow()
        with running_executor(node, address):
            result.update(follow_logging_steps(args, node, s3))
        node.nodes[0].kill()
        with measured("first_backup_after_restart"):
            node.nodes[0].start()
            while "last_backup_time" not in node.backup_state():
                time.sleep(0.1)
        node.nodes[0].kill()
        for name, store in {
            "restore_beside_the_store": BLOB_STORE,
            "restore_into_a_new_store": "s3://bench/new",
        }.items():
            with measured(name):
                restored = node.tutti(
                    "admin",
                    "restore",
                    "--from",
                    BACKUPS,
                    "--blob-store",
                    store,
                    "--data",
                    f"{folder}/{name}",
                )
            assert restored["blobs"] == result["logs"], restored
    if args.age_max is not None:
        verdict.at_most("the highest age of the backup, s", result["age_max_s"], args.age_max)
    return result


def measure_restore(args: argparse.Namespace, folder: str) -> dict[str, Any]:
    place = os.path.join(folder, "backups")
    with Deployment(args.bin, os.path.join(folder, "source"), []) as source:
        source.grow()
        source.push_workflows()
        load = history.Load(source, WORKFLOWS, 100_000, args.connections)
        while len(load.history) < args.runs and not load.errors:
            time.sleep(0.2)
        load.stop()
        assert not load.errors, load.errors
        source.require_successes(load)
        began = time.monotonic()
        written = source.tutti("backup", "--to", place)["backup"]["written_bytes"]
        result = {
            "runs": len(load.history),
            "backup_s": round(time.monotonic() - began, 1),
            "backup_bytes": written,
        }
    for size in args.nodes:
        with Deployment(args.bin, os.path.join(folder, f"restored{size}"), [], size) as target:
            began = time.monotonic()
            target.tutti("admin", "restore", "--from", place, "--data", target.first_directory())
            target.grow(1)
            target.tutti("cluster", "resume")
            serving = time.monotonic() - began
            target.grow()
            result[f"nodes_{size}"] = {
                "serving_s": round(serving, 1),
                "replicated_s": round(time.monotonic() - began, 1),
                "verified_replicas": target.tutti("admin", "verify")["replicas"],
            }
            target.require_successes(load)
            for name, _, instance, *_ in load.history[-100:]:
                assert target.any("GET", f"/api/v3/workflows/{name}/instances/{instance}")[0] == 200
    return result


def main() -> None:
    measurements = {"load": measure_load, "lag": measure_lag, "restore": measure_restore}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("measurement", choices=measurements)
    parser.add_argument("--bin", default="build/release/bin")
    parser.add_argument("--rate", type=float, default=1000, help="starts per second")
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--latency-ms", type=float, default=30, help="of each S3 request")
    parser.add_argument(
        "--age-max",
        type=float,
        help="with lag: the goal for the age of the newest backup, in seconds",
    )
    parser.add_argument(
        "--uploads", action="store_true", help="store the logs through the API, without steps"
    )
    parser.add_argument("--connections", type=int, default=32)
    parser.add_argument("--runs", type=int, default=1_000_000)
    parser.add_argument(
        "--nodes", type=lambda text: [int(size) for size in text.split(",")], default=[1, 3, 5]
    )
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="tutti-backup-") as folder:
        print(json.dumps(measurements[args.measurement](args, folder)))


if __name__ == "__main__":
    main()
