"""Restarts dynamic runs, reads their calls, and kills their node."""

import contextlib
import fcntl
import importlib
import json
import os
import random
import signal
import sys
import time

import harness
import programs
import pytest
from agreement import compare_programs
from harness import PATIENCE

import tutti


@pytest.fixture(name="journal")
def journal_fixture(tmp_path):
    (tmp_path / "journal").touch()
    with (tmp_path / "journal").open() as file:
        yield lambda: " ".join(file.read().split())


def failure(run):
    with pytest.raises(tutti.RunFailed) as raised:
        run.result(PATIENCE)
    return str(raised.value)


@pytest.fixture(name="run_version")
def run_version_fixture(node, tmp_path, monkeypatch):
    """Starts a workflow with this body, or restarts the earlier run with it."""
    (project := tmp_path / "project").mkdir()
    monkeypatch.syspath_prepend(project)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    runs = []

    def run_version(body, options="", keep=()):
        (project / "edited_dynamic.py").write_text(
            f"import asyncio, os, tutti\n@tutti.step\ndef do(name):\n    with open('{tmp_path}/journal', 'a+') as file:\n"
            f"        print(name + os.environ.get('SUFFIX', ''), file=file)\n        assert name[0] != '!' and (name != 'flaky' or file.tell() > 6)\n"
            f"@tutti.workflow(dynamic=True, {options})\ndef edited_dynamic() -> None:\n    {body}\n"
        )
        sys.modules.pop("edited_dynamic", None)
        workflow = importlib.import_module("edited_dynamic").edited_dynamic
        runs.append(
            runs[-1].restart(version=node.push(workflow), keep=keep)
            if runs
            else node.start(workflow)
        )
        return runs[-1]

    return run_version


def calls(client, run):
    return client.get(
        f"/workflows/{run.workflow_id}/instances/{run.instance_id}/runs/{run.run_id}/steps/result/calls?first=200"
    )["calls"]


def attempts(client, call):
    path = f"/workflows/{call['workflow_id']}/instances/1/runs/1/steps/{call['step_id']}/attempts"
    return [client.get(f"{path}/{number + 1}") for number in range(call["attempt"])]


def compare(node, seeds, directory, **options):
    return compare_programs(
        node, [programs.program(seed, dynamic=True) for seed in seeds], directory, **options
    )


def _remove_lost_attempts(client, run, journal):
    """An attempt that a kill has interrupted may have had its effect. Any other repetition stays in the journal."""
    lost = {
        attempt["step_uuid"]
        for call in calls(client, run)
        if call["attempt"] > 1
        for attempt in attempts(client, call)
        if attempt["runtime_state"]["status"] == "PLATFORM_FAILED"
    }
    if lost and journal.exists():
        journal.write_text(
            "".join(
                line
                for line in journal.read_text().splitlines(keepends=True)
                if json.loads(line)[3] not in lost
            )
        )


def compare_with_kills(seeds, directory):
    """Kills the node, and the processes of the workflow functions with it, after random numbers of calls."""
    rng, options = (
        random.Random(seeds[0]),
        ("--http", harness.free_address(), "--python", sys.executable),
    )
    servers = [harness.Node(directory, *options)]

    def disturb(runs):
        def progress():
            return sum(journal.read_text().count("\n") for _, journal in runs if journal.exists())

        def is_running():
            return any(run.status() in ("CREATED", "IN_PROGRESS") for run, _ in runs)

        for _ in range(2):
            target = progress() + rng.randint(1, 6)
            harness.eventually(lambda target=target: progress() >= target or not is_running())
            time.sleep(rng.random() / 50)
            if is_running():
                servers[-1].stop(signal.SIGKILL)
                kill_drivers(directory)
                servers.append(harness.Node(directory, *options))
        for run, journal in runs:
            run.wait(3 * PATIENCE)
            _remove_lost_attempts(client, run, journal)

    try:
        with tutti.Client(servers[0].url) as client:
            problems, counts = compare(client, seeds, directory, disturb=disturb)
    finally:
        servers[-1].stop()
    counts["kills"] = len(servers) - 1
    return problems, counts


def kill_drivers(directory):
    """Processes outlive their node. Each driver holds a lock on a file that is named after its process."""
    for path in (directory / "journals").glob("*.driver"):
        with path.open() as file, contextlib.suppress(ProcessLookupError):
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                os.kill(int(path.stem), signal.SIGKILL)
