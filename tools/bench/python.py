#!/usr/bin/env python3
"""Runs the same Python work on Tutti, Airflow and Prefect in turn. tools/bench/README.md describes the method.

    tools/bench/python.py --workloads mixed
    tools/bench/python.py --workloads chain,fan_out --systems tutti,tutti-reuse,prefect
    tools/bench/python.py --workloads mixed --mixed 100 --systems tutti-dags,airflow
    tools/bench/python.py --workloads search,etl,report --systems plain,tutti,tutti-dynamic,tutti-reuse,prefect
    tools/bench/python.py --large 100000

Prints one JSON object for each round and each median, and then a table on standard error. The first call installs the systems into build/.
The exit code is 1 if a system fails or returns a wrong result.
"""

import argparse
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

import verdict
from compare import install, real_work, workloads
from compare.measurement import measure
from compare.on_airflow import Airflow
from compare.on_metaflow import Metaflow
from compare.on_plain_python import PlainPython
from compare.on_prefect import Prefect, ServedPrefect
from compare.on_tutti import DagsOnTutti, FilesOnTutti, Tutti
from compare.system import Site, System, new_site
from compare.workloads import Workflow
from processes import ROOT, adopt_orphans, descendants_cpu_seconds

SYSTEMS: dict[str, Callable[[Site, list[Workflow], argparse.Namespace], System]] = {
    "plain": lambda site, workflows, _: PlainPython(site, workflows),
    "tutti": lambda site, workflows, args: Tutti(site, workflows, args.bin),
    "tutti-dynamic": lambda site, workflows, args: Tutti(site, workflows, args.bin, dynamic=True),
    "tutti-reuse": lambda site, workflows, args: Tutti(site, workflows, args.bin, reuse=True),
    "tutti-files": lambda site, workflows, args: FilesOnTutti(site, workflows, args.bin),
    "tutti-dags": lambda site, workflows, args: DagsOnTutti(site, workflows, args.bin),
    "airflow": lambda site, workflows, _: Airflow(site, workflows),
    "airflow-preloaded": lambda site, workflows, _: Airflow(site, workflows, preload=True),
    "prefect": lambda site, workflows, _: Prefect(site, workflows, tuned=True),
    "prefect-served": lambda site, workflows, _: ServedPrefect(site, workflows),
    "prefect-default": lambda site, workflows, _: Prefect(site, workflows, tuned=False),
    "metaflow": lambda site, workflows, _: Metaflow(site, workflows),
}
# The default size of each workload, and what it counts.
SIZES = {
    "mixed": (12, "WORKFLOWS"),
    "chain": (20, "STEPS"),
    "fan_out": (200, "STEPS"),
    "search": (300, "TRIALS"),
    "etl": (500_000, "ROWS"),
    "report": (2_000_000, "ROWS"),
}
REAL_WORK = {"search": real_work.search, "etl": real_work.etl, "report": real_work.report}
SINGLE_WORKFLOWS = {"chain": workloads.chain, "fan_out": workloads.fan_out, **REAL_WORK}
# The other systems would need code of their own to pass data frames.
SYSTEMS_OF_REAL_WORK = [name for name in SYSTEMS if name.startswith(("plain", "tutti", "prefect"))]
SYSTEMS_OF_REAL_WORK.remove("tutti-dags")
# The CPU time that these may at most need for the search, relative to the plain code.
SEARCH_GOALS = {"tutti": 3.5, "tutti-reuse": 1.4}
# The CPU time that these must at least need on the mixed workload, relative to Tutti.
MIXED_GOALS = {"airflow": 15, "prefect": 1.8}
# The same for Prefect if the servers' start, the deployment and the warm-up count too.
PREFECT_GOAL_WITH_SETUP = 1.2
SERVER_MEMORY_MB_MAX = 300

# The figures for each workload and system.
Medians = dict[tuple[str, str], dict[str, float]]


def rounds_of(system: str, workload: str, args: argparse.Namespace) -> dict[int, list[Workflow]]:
    """The workflows that each round starts. Round 0 is the warm-up."""
    if workload == "mixed":
        return dict(enumerate(workloads.mixed_rounds(args.mixed)))
    workflow = SINGLE_WORKFLOWS[workload](getattr(args, workload))
    # Metaflow keeps no process between runs, so it needs no warm-up. One of its rounds takes minutes.
    return {
        number: [workflow] for number in ([1] if system == "metaflow" else range(args.rounds + 1))
    }


def measure_system(name: str, args: argparse.Namespace) -> tuple[Medians, float]:
    """Also returns the CPU seconds of everything, including the setup."""
    plan = {workload: rounds_of(name, workload, args) for workload in args.workloads}
    if name == "metaflow" and "mixed" in plan:
        del plan["mixed"]
        print("metaflow has no mixed workload; skipped", file=sys.stderr)
    workflows = list(
        {
            workflow.name: workflow
            for rounds in plan.values()
            for batch in rounds.values()
            for workflow in batch
        }.values()
    )
    python = install.python_environment(workflows[0].environment)
    expected = workloads.expected_results(workflows, python)
    medians = {}
    with new_site(dict(args.env)) as site:
        cpu, start = descendants_cpu_seconds(), time.monotonic()
        system = SYSTEMS[name](site, workflows, args)
        report(
            system=name,
            round="setup",
            wall_s=round(time.monotonic() - start, 1),
            cpu_s=round(descendants_cpu_seconds() - cpu, 1),
        )
        for workload, rounds in plan.items():
            results = []
            for number, batch in rounds.items():
                figures = measure(system, batch, expected)
                report(
                    system=name,
                    workload=workload,
                    round=number,
                    runs=len(batch),
                    steps=sum(map(Workflow.step_count, batch)),
                    **figures,
                )
                if number > 0:
                    results.append(figures)
            medians[workload, name] = {
                key: round(statistics.median(one[key] for one in results), 3) for key in results[0]
            }
        total_s = descendants_cpu_seconds() - cpu
        report(
            system=name,
            round="total",
            wall_s=round(time.monotonic() - start, 1),
            cpu_s=round(total_s, 1),
        )
    return medians, total_s


def report(**fields: object) -> None:
    print(json.dumps(fields), flush=True)


def report_medians(medians: Medians) -> None:
    baselines = [
        name
        for name in ("plain", "tutti", "tutti-reuse", "tutti-dags")
        if any(system == name for _, system in medians)
    ]
    header = [
        "Workload",
        "System",
        "Wall, s",
        "CPU, s",
        "Memory, MB",
        *(f"CPU relative to {name}" for name in baselines),
    ]
    rows = [header, ["---"] * len(header)]
    for (workload, system), figures in sorted(medians.items(), key=lambda item: item[0][0]):
        ratios = {
            f"cpu_relative_to_{name.replace('-', '_')}": round(
                figures["cpu_s"] / medians[workload, name]["cpu_s"], 2
            )
            for name in baselines
        }
        report(system=system, workload=workload, round="median", **figures, **ratios)
        if workload == "mixed" and system in MIXED_GOALS and "tutti" in baselines:
            verdict.at_least(
                f"the CPU time of {system} relative to tutti",
                ratios["cpu_relative_to_tutti"],
                MIXED_GOALS[system],
            )
        if workload == "search" and system in SEARCH_GOALS and "plain" in baselines:
            verdict.at_most(
                f"the CPU time of {system} relative to the plain code",
                ratios["cpu_relative_to_plain"],
                SEARCH_GOALS[system],
            )
        rows.append(
            [
                workload,
                system,
                f"{figures['wall_s']:.2f}",
                f"{figures['cpu_s']:.2f}",
                f"{figures['memory_mb']:.0f}",
                *map(str, ratios.values()),
            ]
        )
    print("".join(f"\n| {' | '.join(row)} |" for row in rows), file=sys.stderr)


def run_comparison(args: argparse.Namespace) -> int:
    medians: Medians = {}
    totals: dict[str, float] = {}
    failures = []
    for name in args.systems:
        try:
            measured, totals[name] = measure_system(name, args)
            medians |= measured
        except (SystemExit, OSError, subprocess.SubprocessError) as error:
            failures.append(f"{name} failed: {error}")
    report_medians(medians)
    if args.workloads == ["mixed"] and totals.keys() >= {"tutti", "prefect"}:
        verdict.at_least(
            "the CPU time of prefect relative to tutti, with the setup",
            round(totals["prefect"] / totals["tutti"], 2),
            PREFECT_GOAL_WITH_SETUP,
        )
    for failure in failures:
        print(failure, file=sys.stderr)
    return int(bool(failures))


def run_large(args: argparse.Namespace) -> int:
    workflow = workloads.fan_out(args.large)
    with new_site(dict(args.env)) as site:
        tutti = Tutti(site, [workflow], args.bin, pandas=False)
        figures = measure(tutti, [workflow], {workflow.name: args.large * (args.large + 1) // 2})
        peak_mb = (
            int(
                pathlib.Path(f"/proc/{tutti.server.pid}/status")
                .read_text()
                .split("VmHWM:")[1]
                .split()[0]
            )
            // 1024
        )
    report(steps=args.large, **figures, server_peak_mb=peak_mb)
    verdict.at_most("the server's peak memory, MB", peak_mb, SERVER_MEMORY_MB_MAX)
    return 0


def install_systems(systems: list[str], is_real_work: bool) -> None:
    install.python_environment(real_work.ENVIRONMENT if is_real_work else "python")
    if {"airflow", "airflow-preloaded", "tutti-dags"} & set(systems):
        install.python_environment("airflow")
    if {"airflow", "airflow-preloaded", "prefect", "prefect-served"} & set(systems):
        install.postgresql()


def restart_without_network() -> None:
    """Returns only if this user cannot create a network namespace."""
    prefix = [
        "unshare",
        "--net",
        *(["--map-current-user", "--keep-caps"] if os.geteuid() else []),
        "sh",
        "-c",
        'ip link set lo up && exec "$@"',
        "sh",
    ]
    if subprocess.call([*prefix, "true"]) == 0:
        os.execvp(prefix[0], [*prefix, sys.executable, *sys.argv, "--isolated"])
    print(
        "warning: cannot create a network namespace, so the servers listen on this machine's loopback interface",
        file=sys.stderr,
    )


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--bin", type=lambda path: pathlib.Path(path).resolve(), default=ROOT / "build/release/bin"
    )
    parser.add_argument(
        "--systems",
        default="tutti,tutti-reuse,airflow,prefect,prefect-served",
        help="default: %(default)s; also plain, tutti-dynamic, tutti-files, tutti-dags, airflow-preloaded, prefect-default and metaflow",
    )
    parser.add_argument(
        "--workloads",
        default="mixed,chain,fan_out",
        help=f"default: %(default)s; or some of {', '.join(REAL_WORK)}",
    )
    for name, (size, unit) in SIZES.items():
        parser.add_argument(
            f"--{name.replace('_', '-')}",
            type=int,
            default=size,
            metavar=unit,
            help="default: %(default)s",
        )
    parser.add_argument(
        "--rounds", type=int, default=3, help="of each workload except mixed; default: %(default)s"
    )
    parser.add_argument(
        "--env",
        action="append",
        default=[],
        type=lambda pair: pair.split("=", 1),
        metavar="NAME=VALUE",
        help="set a variable for the systems, to try another setting",
    )
    parser.add_argument(
        "--large",
        type=int,
        metavar="STEPS",
        help=f"run only one fan-out on Tutti; the goal for the server's peak memory is {SERVER_MEMORY_MB_MAX} MB",
    )
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    args = parser.parse_args()
    args.systems, args.workloads = (
        ["tutti"] if args.large else args.systems.split(","),
        args.workloads.split(","),
    )
    check_arguments(parser, args)
    return args


def check_arguments(parser: argparse.ArgumentParser, args: argparse.Namespace) -> None:
    if not set(args.systems) <= set(SYSTEMS) or not set(args.workloads) <= set(SIZES):
        parser.error(
            f"--systems accepts {', '.join(SYSTEMS)}; --workloads accepts {', '.join(SIZES)}"
        )
    if REAL_WORK.keys() & args.workloads:
        if args.large or not REAL_WORK.keys() >= set(args.workloads):
            parser.error(f"{', '.join(REAL_WORK)} use other packages, so run them separately")
        if not set(args.systems) <= set(SYSTEMS_OF_REAL_WORK):
            parser.error(
                f"for {', '.join(REAL_WORK)}, set --systems to some of {', '.join(SYSTEMS_OF_REAL_WORK)}"
            )
    if (
        min(args.rounds, *(getattr(args, name) for name in SIZES)) < 1
        or args.chain < 2
        or (args.large is not None and args.large < 1)
    ):
        parser.error("--rounds and the sizes must be positive, and --chain at least 2")
    if any(len(pair) != 2 for pair in args.env):
        parser.error("--env requires NAME=VALUE")
    if any(name.startswith("tutti") for name in args.systems) and not all(
        (args.bin / name).exists() for name in ("tuttid", "tutti")
    ):
        parser.error(
            f"{args.bin} lacks tuttid or tutti; run `tools/dev/build release`, or pass --bin"
        )


def main() -> int:
    args = parse_arguments()
    if not args.isolated:
        install_systems(args.systems, args.workloads[0] in REAL_WORK)
        restart_without_network()
    adopt_orphans()
    for stop in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, signal.default_int_handler)
    return run_large(args) if args.large else run_comparison(args)


if __name__ == "__main__":
    sys.exit(main())
