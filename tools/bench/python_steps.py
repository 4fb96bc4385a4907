#!/usr/bin/env python3
"""Shows where the CPU time of the mixed workload goes: by round, and by server, supervisors and Python.

    tools/bench/python_steps.py
    tools/bench/python_steps.py --bin OTHER/build/release/bin --sdk OTHER/sdk/python/src
    tools/bench/python_steps.py -- --sandbox-pids 4096

Pushes the workflows as one project, twice. Round 0 runs three of them, and each further round all others, as python.py does once.
The exit code is 1 if a result is wrong. The goal is that a step of the last round costs at most three forks.
"""

import argparse
import contextlib
import dataclasses
import json
import pathlib
import subprocess
import time

import processes
import verdict
from compare import install, workloads
from compare.measurement import measure
from compare.on_tutti import Tutti, tutti_syntax
from compare.system import Site, new_site

FORKS_MAX = 3
# Forks an interpreter that has imported all libraries: first for nothing, and then for the function of each step, without Tutti.
FORKS = """import gc, marshal, os, resource, pandas, {libraries}
def cpu_ms():
    return 1000 * sum(resource.getrusage(resource.RUSAGE_SELF)[:2] + resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
def step(function):
    def call(*args):
        if not os.fork():
            os.write(writer, marshal.dumps(function(*args)))
            os._exit(0)
        assert os.wait()[1] == 0
        return marshal.loads(os.read(reader, 4096))
    return call
reader, writer = os.pipe()
gc.freeze()
start = cpu_ms()
for _ in range(200):
    os.waitpid(os.fork() or os._exit(0), 0)
middle = cpu_ms()
{workflows}
print((middle - start) / 200, cpu_ms() - middle)
"""


class Project(Tutti):
    def __init__(
        self,
        site: Site,
        flows: list[workloads.Workflow],
        python: pathlib.Path,
        args: argparse.Namespace,
    ) -> None:
        self.start(site, args.bin, python, "--sandbox-read", str(python.parents[1]), *args.options)
        site.variables["PYTHONPATH"] = str(args.sdk)
        site.call(python, "-m", "compileall", "-q", args.sdk)
        site.write("project/tutti.yaml", "project: {name: bench}\n")
        for flow in flows:
            syntax = dataclasses.replace(
                tutti_syntax(),
                workflow_decorator=f"@tutti.workflow(id='{self.id_prefix}{flow.name}')",
            )
            site.write(f"project/{flow.name}.py", flow.source(syntax))
        for case in ("first", "unchanged"):
            before = processes.descendants_cpu_seconds()
            site.call(args.bin / "tutti", "push", "project")
            report(
                push=case,
                cpu_ms_per_workflow=round(
                    (processes.descendants_cpu_seconds() - before) * 1000 / len(flows)
                ),
            )


def report(**fields: object) -> None:
    print(json.dumps(fields), flush=True)


def own_cpu_seconds(program: str) -> dict[int, float]:
    """Of each running process of that name, without its children."""
    seconds = {}
    for pid in processes.descendants():
        with contextlib.suppress(OSError):
            if pathlib.Path(f"/proc/{pid}/comm").read_text().strip() == program:
                seconds[pid] = time.clock_gettime(~pid << 3 | 2)
    return seconds


def measure_round(
    project: Project, number: int, flows: list[workloads.Workflow], expected: dict[str, int]
) -> float:
    """Returns the milliseconds of a step. The short-lived processes that prepare a sandbox count as Python."""
    programs = {"server_ms": "tuttid", "supervisors_ms": "tutti-step"}
    before = {name: own_cpu_seconds(program) for name, program in programs.items()}
    figures = measure(project, flows, expected)
    steps = sum(flow.step_count() for flow in flows)
    shares = {
        name: sum(
            seconds - before[name].get(pid, 0) for pid, seconds in own_cpu_seconds(program).items()
        )
        for name, program in programs.items()
    }
    shares = {
        "step_ms": figures["cpu_s"],
        **shares,
        "python_ms": figures["cpu_s"] - sum(shares.values()),
    }
    report(
        round=number,
        steps=steps,
        **figures,
        **{name: round(seconds * 1000 / steps, 1) for name, seconds in shares.items()},
    )
    return figures["cpu_s"] * 1000 / steps


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    for name, default in (("--bin", "build/release/bin"), ("--sdk", "sdk/python/src")):
        parser.add_argument(
            name,
            type=lambda path: pathlib.Path(path).resolve(),
            default=processes.ROOT / default,
            help=f"default: {default}",
        )
    parser.add_argument("--workflows", type=int, default=24)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("options", nargs="*", help="options of the server, after --")
    args = parser.parse_args()
    if min(args.workflows, args.rounds) < 1:
        parser.error("--workflows and --rounds must be positive")
    python = install.python_environment("python")
    processes.adopt_orphans()
    warm_up, flows = workloads.mixed_rounds(args.workflows)
    expected = workloads.expected_results(warm_up + flows, python)
    with new_site({}) as site:
        project = Project(site, warm_up + flows, python, args)
        step_ms = [
            measure_round(project, number, flows if number else warm_up, expected)
            for number in range(args.rounds + 1)
        ][-1]
    syntax = dataclasses.replace(workloads.PLAIN_PYTHON, step_decorator="@step")
    program = FORKS.format(
        libraries=", ".join(workloads.LIBRARY_CALLS),
        workflows="".join(f"{flow.source(syntax)}{flow.name}()\n" for flow in flows),
    )
    fork_ms, calls_ms = map(
        float, subprocess.check_output([python, "-I", "-"], input=program, text=True).split()
    )
    call_ms = calls_ms / sum(flow.step_count() for flow in flows)
    report(
        fork_ms=round(fork_ms, 1),
        fork_and_function_ms=round(call_ms, 1),
        step_in_forks=round(step_ms / fork_ms, 2),
    )
    verdict.at_most("the cost of a step, in forks", step_ms / fork_ms, FORKS_MAX)


if __name__ == "__main__":
    main()
