#!/usr/bin/env python3
"""Destroys a real cluster of three under load, brings it back, and checks what its clients were told.

    test/faults/disaster.py --bin build/release/bin backup --seed 1
    test/faults/disaster.py --bin build/release/bin majority --seed 1

`backup` kills and freezes nodes during continuous backup, then kills all, and restores into one node and into three.
Every start that was acknowledged before the time of the backup must be there, and every run must succeed.
`majority` permanently kills two nodes and recovers from the third. Every run must succeed unless it is listed, and
only the starts of the last moments may be missing.

Prints one JSON object. The exit code is 1 if a check has failed.
"""

import argparse
import json
import os
import random
import signal
import sys
import tempfile
import time
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "..", "tools", "bench"))
import history
from backup import WORKFLOWS, Deployment

Run = tuple[str, int]


def inject_fault(cluster: Deployment, dice: random.Random) -> None:
    node = dice.choice(cluster.nodes)
    if dice.random() < 0.5:
        node.kill()
        time.sleep(dice.uniform(0, 3))
        node.start()
    else:
        node.process.send_signal(signal.SIGSTOP)
        time.sleep(dice.uniform(0.5, 4))
        node.process.send_signal(signal.SIGCONT)
    time.sleep(dice.uniform(1, 3))


def destroy(cluster: Deployment, load: history.Load) -> float:
    """Kills all nodes while the load is running, and returns the time."""
    load.stopping, load.patience = True, 0
    for node in cluster.up():
        node.process.kill()
    destroyed = time.monotonic()
    load.stop()
    return destroyed


def run_statuses(cluster: Deployment, excused: set[Run]) -> dict[Run, str]:
    """Starts one more run of each workflow, and waits for all runs up to that one."""
    statuses = {}
    for name in WORKFLOWS:
        text = cluster.any(
            "POST",
            f"/api/v3/workflows/{name}/versions/active/actions/start",
            '{"initiator": {"type": "manual"}}',
        )[1]
        for instance in range(1, json.loads(text)["workflow_instance_id"] + 1):
            if (name, instance) not in excused:
                code, text = cluster.any(
                    "GET",
                    f"/api/v3/workflows/{name}/instances/{instance}/runs/1/status?wait_ms=10000",
                )
                statuses[name, instance] = json.loads(text)["status"] if code == 200 else str(code)
    return statuses


def check(cluster: Deployment, required: list[tuple[str, str]], excused: set[Run]) -> list[str]:
    """`required` has the workflow and request ID of each start that must have survived."""
    problems = [
        f"{name}: the start {request} is missing"
        for name, request in required
        if cluster.any("GET", f"/api/v3/workflows/{name}/requests/{request}")[0] != 200
    ]
    problems += [
        f"{run}: {status}"
        for run, status in run_statuses(cluster, excused).items()
        if status != "SUCCEEDED"
    ]
    deadline = time.monotonic() + 30
    while (
        active := json.loads(cluster.any("GET", "/api/v3/instances")[1])["elements"]
    ) and time.monotonic() < deadline:
        time.sleep(0.2)
    cluster.tutti("admin", "verify")
    return problems + [f"still active: {run}" for run in active]


def restore_after_faults(args: argparse.Namespace, folder: str) -> dict[str, Any]:
    place = os.path.join(folder, "backups")
    options = [f"--shards={args.shards}", f"--backup-to={place}", "--backup-interval=1s"]
    dice = random.Random(args.seed)
    with Deployment(args.bin, os.path.join(folder, "old"), options, 3) as old:
        old.grow()
        old.push_workflows()
        load = history.Load(old, WORKFLOWS, args.rate, 8, patience=90)
        try:
            for _ in range(args.faults):
                inject_fault(old, dice)
        finally:
            destroyed = destroy(old, load)
    result: dict[str, Any] = {"starts": len(load.history), "problems": []}
    for size in (1, 3):
        with Deployment(args.bin, os.path.join(folder, f"restored{size}"), [], size) as new:
            new.tutti("admin", "verify", place)
            restored = new.tutti(
                "admin", "restore", "--from", place, "--data", new.first_directory()
            )
            mark = restored["time"] / 1000 - time.time() + time.monotonic()
            required = [
                (name, request) for name, request, *_, answered in load.history if answered < mark
            ]
            new.grow()
            new.tutti("cluster", "resume")
            result["problems"] += check(new, required, set())
            result |= {
                "starts_before_mark": len(required),
                "backup_age_s": round(destroyed - mark, 1),
            }
    return result


def recover_from_survivor(args: argparse.Namespace, folder: str) -> dict[str, Any]:
    dice = random.Random(args.seed)
    with Deployment(args.bin, os.path.join(folder, "old"), [f"--shards={args.shards}"], 3) as old:
        old.grow()
        old.push_workflows()
        survivor = dice.choice(old.nodes)
        load = history.Load(old, WORKFLOWS, args.rate, 8)
        time.sleep(args.seconds)
        # The shards that it led continue without it, so its replicas are of different ages.
        frozen = time.monotonic()
        for _ in range(args.faults):
            survivor.process.send_signal(signal.SIGSTOP)
            time.sleep(dice.uniform(0.05, 0.5))
            survivor.process.send_signal(signal.SIGCONT)
            time.sleep(dice.uniform(0, 0.01))
        destroy(old, load)
    with Deployment(args.bin, os.path.join(folder, "new"), [], 3) as new:
        began = time.monotonic()
        report = new.tutti(
            "admin", "recover", "--from", survivor.folder, "--data", new.first_directory()
        )
        new.grow(1)
        new.tutti("cluster", "resume")
        serving = time.monotonic() - began
        new.grow()
        required = [
            (name, request) for name, request, *_, answered in load.history if answered < frozen - 2
        ]
        findings = [run["finding"] for run in report["runs"]]
        excused = {
            (run["workflow_id"], run["instance_id"])
            for run in report["runs"]
            if run["finding"] != "in_progress"
        }
        return {
            "starts": len(load.history),
            "serving_s": round(serving, 1),
            "repaired_channels": report["repaired_channels"],
            "listed": {finding: findings.count(finding) for finding in set(findings)},
            "problems": check(new, required, excused),
        }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("scenario", choices=["backup", "majority"])
    parser.add_argument("--bin", default="build/dev/bin")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--faults", type=int, default=6)
    parser.add_argument("--rate", type=float, default=100, help="starts per second")
    parser.add_argument(
        "--seconds", type=float, default=10, help="of load before the majority is lost"
    )
    parser.add_argument("--shards", type=int, default=16)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="tutti-disaster-") as folder:
        result = (restore_after_faults if args.scenario == "backup" else recover_from_survivor)(
            args, folder
        )
    print(json.dumps(result))
    sys.exit(1 if result["problems"] else 0)


if __name__ == "__main__":
    main()
