#!/usr/bin/env python3
"""Python steps on Tutti, Prefect and Metaflow in turn: a chain of 20 and a fan-out of 200, four at a time.

    tools/bench/python.py [--bin build/release/bin] [--rounds 3] [--systems tutti,prefect,metaflow]
    tools/bench/python.py --large 100000

Each step adds 1 to a number. Tutti's steps import pandas; those of the other systems do not. CPU time is that of all processes,
including the servers. Round 0 also starts interpreters and fills caches, so it is printed but left out of the medians.
Metaflow runs one round. The first call installs tools/bench/python.txt into build/bench-python.

With --large, only Tutti runs: one fan-out of that size, whose results are summed. The exit code is 1 if the server's peak memory
exceeds 300 MB.
"""

import argparse
import contextlib
import ctypes
import json
import os
import pathlib
import resource
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

import python_flows

ROOT = pathlib.Path(__file__).resolve().parents[2]
ENVIRONMENT = ROOT / "build/bench-python"
PYTHON = ENVIRONMENT / "bin/python"
SIZES = {"chain": 20, "fan_out": 200}
SLOTS = 4
SERVER_MEMORY_MB_MAX = 300
PR_SET_CHILD_SUBREAPER = 36

# Runs the named workload with that many steps, and returns its result.
Runner = Callable[[str, int], int]


def install_environment() -> None:
    pins, installed = pathlib.Path(__file__).with_name("python.txt"), ENVIRONMENT / "installed.txt"
    if installed.exists() and installed.read_text() == pins.read_text():
        return
    subprocess.run([sys.executable, "-m", "venv", "--clear", ENVIRONMENT], check=True)
    subprocess.run([PYTHON, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r", pins], check=True)
    shutil.copy(pins, installed)


def descendants_cpu_seconds() -> float:
    """Of all processes below this one, running or finished."""
    children: dict[int, list[tuple[int, float]]] = {}
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = path.read_text().rsplit(")", 1)[1].split()
            reaped = (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
            children.setdefault(int(fields[1]), []).append((int(path.parent.name), reaped))
    total = float(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]))
    pending = [os.getpid()]
    while pending:
        for pid, reaped in children.get(pending.pop(), []):
            with contextlib.suppress(OSError):
                total += reaped + time.clock_gettime(~pid << 3 | 2)  # The clock that clock_getcpuclockid(3) returns.
            pending.append(pid)
    return total


def request(url: str, body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    call = urllib.request.Request(url, data, {"Content-Type": "application/json", "User": "bench"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(call, timeout=120) as response:
        return json.load(response)


@contextlib.contextmanager
def running(*command: Any, **options: Any) -> Iterator["subprocess.Popen[str]"]:
    with subprocess.Popen(command, text=True, **options) as process:
        try:
            yield process
        finally:
            process.terminate()


def read_line(process: "subprocess.Popen[str]") -> str:
    assert process.stdout
    return str(process.stdout.readline()) or sys.exit(f"{process.args!r} has exited")


@contextlib.contextmanager
def tutti_server(directory: pathlib.Path, programs: pathlib.Path, flows: str) -> Iterator[tuple[Runner, int]]:
    """Also yields the process ID of the server."""
    with running(programs / "tuttid", "--data", directory / "data", "--http", "127.0.0.1:0", "--log-file", directory / "log",
                 "--process-slots", str(SLOTS), "--warm-processes", str(2 * SLOTS), "--python", PYTHON, stdout=subprocess.PIPE) as server:
        url = "http://" + read_line(server).split()[1].removeprefix("http=")
        (directory / "project").mkdir()
        (directory / "project/flows.py").write_text(flows)
        variables = {"TUTTI_SERVER": url, "TUTTI_USER": "bench", "TUTTI_PYTHON": str(PYTHON), "PYTHONPATH": str(ROOT / "sdk/python/src")}
        subprocess.run([programs / "tutti", "push", "flows.py"], cwd=directory / "project", env=os.environ | variables,
                       stdout=subprocess.DEVNULL, check=True)

        def run(name: str, size: int) -> int:
            workflow = f"{url}/api/v3/workflows/{name}"
            params = {"size": {"type": "LONG", "value": size}} if name == "fan_out" else {}
            started = request(f"{workflow}/versions/active/actions/start", {"initiator": {"type": "manual"}, "run_params": params})
            path = f"{workflow}/instances/{started['workflow_instance_id']}/runs/1"
            while (status := request(f"{path}/status?wait_ms=10000")["status"]) in ("CREATED", "IN_PROGRESS"):
                pass
            if status != "SUCCEEDED":
                sys.exit(f"{name} is {status}: {request(f'{path}/why')}")
            return int(request(f"{path}/steps/result/attempts/latest")["params"]["value"]["evaluated_result"])

        yield run, server.pid


@contextlib.contextmanager
def tutti(directory: pathlib.Path, programs: pathlib.Path) -> Iterator[Runner]:
    with tutti_server(directory, programs, python_flows.TUTTI) as (run, _):
        yield run


@contextlib.contextmanager
def prefect(directory: pathlib.Path, _: pathlib.Path) -> Iterator[Runner]:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    url = f"http://127.0.0.1:{port}/api"
    variables = os.environ | {
        "PREFECT_HOME": str(directory), "PREFECT_API_URL": url, "PREFECT_LOGGING_LEVEL": "WARNING", "PREFECT_UI_ENABLED": "false",
        "PREFECT_SERVER_ANALYTICS_ENABLED": "false", "PREFECT_CLOUD_ENABLE_ORCHESTRATION_TELEMETRY": "false", "DO_NOT_TRACK": "1",
        "PREFECT_TELEMETRY_ENABLE_RESOURCE_METRICS": "false", "NO_PROXY": "127.0.0.1", "no_proxy": "127.0.0.1"}
    (directory / "flows.py").write_text(python_flows.PREFECT)
    with running(PYTHON, "-m", "prefect", "server", "start", "--host", "127.0.0.1", "--port", str(port), env=variables,
                 stdout=subprocess.DEVNULL) as server:
        def completed_tasks() -> int:
            while server.poll() is None:
                with contextlib.suppress(OSError):
                    return int(request(f"{url}/task_runs/count", {"task_runs": {"state": {"type": {"any_": ["COMPLETED"]}}}}))
                time.sleep(0.5)
            sys.exit("Prefect's server has exited")

        expected = completed_tasks()
        with running(PYTHON, "flows.py", cwd=directory, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as caller:
            def run(name: str, size: int) -> int:
                nonlocal expected
                print(name, size, file=caller.stdin, flush=True)
                result = int(read_line(caller))
                # Prefect records tasks after they have run. Like Tutti's, a run counts as finished when it is stored.
                expected += size + 2 * (name == "fan_out")
                while completed_tasks() < expected:
                    time.sleep(0.25)
                return result

            yield run


@contextlib.contextmanager
def metaflow(directory: pathlib.Path, _: pathlib.Path) -> Iterator[Runner]:
    variables = os.environ | {"METAFLOW_USER": "bench", "METAFLOW_HOME": str(directory), "METAFLOW_DEFAULT_DATASTORE": "local",
                              "METAFLOW_DEFAULT_METADATA": "local", "AWS_EC2_METADATA_DISABLED": "true"}

    def run(name: str, size: int) -> int:
        (directory / "flow.py").write_text(python_flows.metaflow_flow(name, size))
        subprocess.run([PYTHON, "flow.py", "--quiet", "--no-pylint", "run", "--max-workers", str(SLOTS), "--max-num-splits", str(size)],
                       cwd=directory, env=variables, stdout=subprocess.DEVNULL, check=True)
        return int((directory / "result").read_text())

    yield run


SYSTEMS = {"tutti": tutti, "prefect": prefect, "metaflow": metaflow}


def measure(run: Runner, name: str, size: int) -> dict[str, float]:
    cpu, start = descendants_cpu_seconds(), time.monotonic()
    result = run(name, size)
    figures = {"wall_s": round(time.monotonic() - start, 3), "cpu_s": round(descendants_cpu_seconds() - cpu, 3)}
    if result != (expected := size if name == "chain" else size * (size + 1) // 2):
        sys.exit(f"{name} returned {result} instead of {expected}")
    return figures


def compare(systems: list[str], programs: pathlib.Path, rounds: int) -> None:
    medians: dict[tuple[str, str], dict[str, float]] = {}
    for system in systems:
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory, SYSTEMS[system](pathlib.Path(directory), programs) as run:
            for name, size in SIZES.items():
                results = []
                # Metaflow keeps no process between runs, so it needs no round 0. One of its rounds takes minutes.
                for number in [1] if system == "metaflow" else range(rounds + 1):
                    results.append(measure(run, name, size))
                    print(json.dumps({"system": system, "workload": name, "round": number, **results[-1]}), flush=True)
                medians[system, name] = {key: statistics.median(one[key] for one in results[-rounds:]) for key in results[0]}
    for (system, name), figures in medians.items():
        ratio = {"cpu_relative_to_tutti": round(figures["cpu_s"] / medians["tutti", name]["cpu_s"], 1)} if "tutti" in systems else {}
        print(json.dumps({"system": system, "workload": name, "round": "median", **figures, **ratio}))


def run_large(programs: pathlib.Path, size: int) -> int:
    flows = python_flows.TUTTI.replace("import pandas\n", "")
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory, tutti_server(pathlib.Path(directory), programs, flows) as (run, pid):
        figures = measure(run, "fan_out", size)
        peak_mb = int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) // 1024
    print(json.dumps({"steps": size, **figures, "server_peak_mb": peak_mb}))
    return int(peak_mb > SERVER_MEMORY_MB_MAX)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=pathlib.Path, default=ROOT / "build/release/bin")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--systems", default=",".join(SYSTEMS))
    parser.add_argument("--large", type=int, metavar="STEPS")
    arguments = parser.parse_args()
    systems = arguments.systems.split(",")
    if arguments.rounds < 1 or not set(systems) <= set(SYSTEMS):
        parser.error(f"--rounds must be positive, and --systems accepts {', '.join(SYSTEMS)}")
    install_environment()
    # The time of a process whose parent has exited would otherwise be lost.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    if arguments.large:
        return run_large(arguments.bin.resolve(), arguments.large)
    compare(systems, arguments.bin.resolve(), arguments.rounds)
    return 0


if __name__ == "__main__":
    sys.exit(main())
