#!/usr/bin/env python3
"""Runs the benchmarks of docs/develop/performance.md in sequence on one build, and continues after a failure.

    tools/bench/all.py --list
    tools/bench/all.py [--bin build/release/bin] [--out build/bench-results] [NAME ...]

A NAME can be a pattern, such as 'python*'. Each output goes to NAME.txt, after the command, the version and the load of the machine.
summary.txt gets one line for each benchmark, with the number of missed goals. The exit code is 1 if any has failed.
"""

import argparse
import dataclasses
import fnmatch
import os
import pathlib
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from typing import TextIO

import verdict
from processes import ROOT, adopt_orphans, kill_descendants, running

FAILED = "FAILED"
PROGRAMS = ("tuttid", "tutti-step", "tutti")


@dataclasses.dataclass(frozen=True)
class Benchmark:
    command: str
    estimate_s: int
    # The CMake targets, which are also the names of the programs.
    targets: tuple[str, ...] = ()

    def arguments(self, programs: pathlib.Path) -> list[str]:
        return [word.format(bin=programs) for word in self.command.split()]


def script(command: str, estimate_s: int, *targets: str) -> Benchmark:
    return Benchmark(f"python3 tools/bench/{command} --bin {{bin}}", estimate_s, PROGRAMS + targets)


COPY = "build/data/bin/python tools/bench/copy_step.py"
BENCHMARKS = {
    "single": script("single.py --large", 90, "tutti-bench"),
    "shell": script("shell.py --rounds 3", 20),
    "sandbox": script("shell.py --sandbox --rounds 5", 50),
    "fair-share": script("fair_share.py --trials 3", 60),
    "deploy": script("deploy.py", 30),
    "long-loops": script("long_loops.py", 300),
    "plan": script("plan.py", 120),
    "python-mixed": script(
        "python.py --workloads mixed --mixed 24 --systems tutti,tutti-files,prefect,tutti-dags,airflow,airflow-preloaded",
        300,
    ),
    "python": script("python.py --workloads chain,fan_out --systems tutti,tutti-reuse,prefect", 90),
    "python-prefect-default": script(
        "python.py --workloads chain,fan_out --systems tutti,tutti-reuse,prefect-default", 120
    ),
    "python-real": script(
        "python.py --workloads search,etl,report --systems plain,tutti,tutti-dynamic,tutti-reuse,prefect",
        480,
    ),
    "python-others": script(
        "python.py --workloads chain,fan_out --systems tutti,airflow,prefect-served,metaflow --rounds 1",
        450,
    ),
    "airflow-dags": script(
        "python.py --workloads mixed --mixed 100 --systems tutti-dags,airflow", 400
    ),
    "python-large": script("python.py --large 10000", 80),
    "dynamic-replay": script("dynamic.py replay", 200),
    "dynamic-cost": script("dynamic.py cost", 60),
    "saved-file": script("saved_file.py", 150),
    "python-steps": script("python_steps.py", 60),
    "warm": script("warm.py", 240),
    "commands": script("commands.py", 60),
    "metaflow": Benchmark(
        "build/metaflow/bin/python tools/bench/metaflow_foreach.py --bin {bin}", 130, PROGRAMS
    ),
    "sources-webhook": script("sources.py webhook", 30),
    "sources-idle": script("sources.py idle", 190),
    "sources-kills": script("sources.py kills", 180),
    "sources-files": script("sources.py files", 60),
    "partitions": script("partitions.py --partitions 1000,30000", 80),
    "copy": Benchmark(COPY, 30),
    "copy-long": Benchmark(f"{COPY} --rows 10000000", 200),
    "copy-wide": Benchmark(f"{COPY} --rows 600 --row-bytes 500000", 40),
    "copy-lake": Benchmark("build/data/bin/python tools/bench/copy_lake.py", 90),
    "sql": script("sql.py --steps 60", 40),
    "run-costs": script("run_costs.py", 150),
    "schedules": script("midnight.py --lead 40", 90),
    "schedules-shell": script("midnight.py --lead 40 --step shell --restart", 100),
    "schedules-params": script(
        "midnight.py --lead 40 --schedules 3000 --param-bytes 200000 --step sleep", 90
    ),
    "schedules-cluster": script("midnight.py --members 3 --schedules 100000 --lead 185", 360),
    "installation": script("installation.py", 850),
    "installation-cluster": script("installation.py --projects 50 --members 3", 400),
    "installation-256": script("installation.py --projects 50 --members 3 --shards 256", 600),
    "retention": script(
        "retention.py --runs 1000000 --rows 2 --settle 45", 330, "tutti-bench-load"
    ),
    "workers": script("workers.py --restate --seconds 4 --rounds 3", 100, "tutti-bench-worker"),
    "instructions": script("instructions.py", 240, "tutti-bench-worker"),
    "executors": script("executors.py --steps 9000 --lead 200", 530),
    "s3-transfer": script("s3_transfer.py", 60),
    "backup-load": script("backup.py load --seconds 40", 100),
    "backup-restore": script("backup.py restore --runs 200000", 160),
    "backup-uploads": script("backup.py lag --rate 120 --seconds 120 --uploads", 190),
    "backup-lag": script("backup.py lag --rate 120 --seconds 120", 190),
    "disaster": Benchmark("python3 test/faults/disaster.py majority --bin {bin}", 40, PROGRAMS),
    "failover": script("failover.py --rate 1000 --links 128 --kills 20", 240, "tutti-bench-load"),
    "limits": script("limits.py", 30),
    "replicas": script("replicas.py --rounds 2", 30, "tutti-bench"),
    "idle": script("idle.py --shards 256", 70),
    "join": script("join.py --rate 300", 50, "tutti-bench-load"),
    "reads-home": script("cluster_reads.py home", 180),
    "reads-history": script("cluster_reads.py history", 110),
    "zone-loss": Benchmark("python3 test/faults/zone_loss.py --bin {bin}", 60, PROGRAMS),
    "two-losses": Benchmark("python3 test/faults/two_losses.py --bin {bin}", 240, PROGRAMS),
    "login": script("login.py --rounds 5", 100, "tutti-bench"),
    "admin-shell": script("admin_shell.py", 60),
    "scrape": script("scrape.py", 40),
    "web": Benchmark(
        "env TUTTI_BIN={bin} npm --prefix web run benchmark", 800, (*PROGRAMS, "tutti-bench")
    ),
}


def outcome_of(code: int, output: str) -> str:
    if code:
        return "skipped" if code == verdict.SKIPPED else f"{FAILED}: exit code {code}"
    missed = output.count(verdict.MISSED)
    return f"ok, missed goals: {missed}" if missed else "ok"


def run(benchmark: Benchmark, programs: pathlib.Path, output: TextIO, timeout_s: float) -> str:
    """Returns the outcome. Processes and files that the benchmark leaves behind are removed, so that they cannot slow the next."""
    if missing := [target for target in benchmark.targets if not (programs / target).exists()]:
        return f"{FAILED}: {programs} lacks {' '.join(missing)}"
    command = benchmark.arguments(programs)
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        os.chmod(directory, 0o711)  # PostgreSQL and sandboxes run as other users.
        try:
            version = subprocess.check_output([programs / "tuttid", "--version"], text=True).strip()
            print(
                f"# {shlex.join(command)}\n# {version}, {os.cpu_count()} cores, load average {os.getloadavg()[0]:.1f}",
                file=output,
                flush=True,
            )
            variables = os.environ | {
                "TMPDIR": directory,
                "PYTHONUNBUFFERED": "1",
                "AWS_EC2_METADATA_DISABLED": "true",
            }
            with running(
                *command,
                cwd=ROOT,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            ) as process:
                code = process.wait(timeout_s)
            return outcome_of(code, pathlib.Path(output.name).read_text(errors="replace"))
        except subprocess.TimeoutExpired:
            return f"{FAILED}: timed out after {timeout_s:.0f} s"
        except (OSError, subprocess.CalledProcessError) as error:
            return f"{FAILED}: {error}"
        finally:
            kill_descendants()


def run_all(names: list[str], args: argparse.Namespace) -> int:
    adopt_orphans()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    args.out.mkdir(parents=True, exist_ok=True)
    has_failed = False
    for name in names:
        benchmark, start = BENCHMARKS[name], time.monotonic()
        with (
            (args.out / f"{name}.txt").open("w") as output,
            (args.out / "summary.txt").open("a") as summary,
        ):
            timeout_s = args.timeout or 600 + 4 * benchmark.estimate_s
            outcome = run(benchmark, args.bin.resolve(), output, timeout_s)
            has_failed |= outcome.startswith(FAILED)
            for file in (output, summary, sys.stdout):
                print(
                    f"{name:22} {time.monotonic() - start:5.0f} s  {outcome}", file=file, flush=True
                )
    return int(has_failed)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", metavar="NAME", default=["*"], help="default: all")
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--out", type=pathlib.Path, default=ROOT / "build/bench-results")
    parser.add_argument(
        "--timeout",
        type=float,
        help="seconds for each benchmark; default: ten minutes plus four times its estimate",
    )
    parser.add_argument(
        "--list",
        action="store_true",
        help="only print the estimated times on two cores, the commands and the CMake targets",
    )
    args = parser.parse_args()
    if unknown := [pattern for pattern in args.names if not fnmatch.filter(BENCHMARKS, pattern)]:
        parser.error(f"no benchmark matches {', '.join(unknown)}; --list prints the names")
    selected = {
        name: BENCHMARKS[name]
        for pattern in args.names
        for name in fnmatch.filter(BENCHMARKS, pattern)
    }
    if not args.list:
        return run_all(list(selected), args)
    for name, benchmark in selected.items():
        print(f"{name:22} {benchmark.estimate_s:5} s  {benchmark.command}")
    targets = sorted(
        {"tuttid", *(target for benchmark in selected.values() for target in benchmark.targets)}
    )
    print(
        f"\nAbout {sum(benchmark.estimate_s for benchmark in selected.values()) / 60:.0f} minutes. Targets: {' '.join(targets)}"
    )
    return 0


if __name__ == "__main__":
    sys.exit(main())
