#!/usr/bin/env python3
"""Upgrades nodes under load, and then kills and freezes them.

    test/faults/rolling_upgrade.py --old OLD_BIN --bin build/release/bin

    plain   Three members, one at a time. One is rolled back in between, and the last one finalizes the upgrade.
    held    All three with a hold. All are rolled back, and upgraded again, before `tutti cluster finalize`.
    single  The same for a single node.

OLD_BIN has the programs of the previous release. The workflows and the checks are those of run.py. If the history checker
is next to the recordings, it repeats the plain upgrade with its own load. Exits with 1 if a check has failed.
"""

import argparse
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "..", "tools", "bench"))
import history
import nodes
from backup import Deployment
from disaster import inject_fault
from run import CHAIN, JOB, LOOP

CHECKER = pathlib.Path(__file__).resolve().parents[3] / "shared/tools/cluster/checker.py"


def restart(node: nodes.Node, directory: str, holds: bool) -> None:
    node.process.terminate()
    node.process.communicate(timeout=120)
    node.program = os.path.join(directory, "tuttid")
    # The previous release ignores the variable, so it stays for a rollback.
    node.seat.env = {"TUTTI_HOLD_UPGRADE": "true"} if holds else {}
    node.start()


def replace_programs(cluster: Deployment, index: int, directory: str, holds: bool = False) -> None:
    """The procedure of docs/operate/upgrade.md."""
    if len(cluster.nodes) == 1:
        restart(cluster.nodes[0], directory, holds)
        time.sleep(3)
        return

    def act(action: str) -> None:
        status, text = cluster.any("POST", f"/api/v3/cluster/nodes/{index + 1}/actions/{action}")
        assert status < 300, text

    def wait_until_leading(expected: bool) -> None:
        deadline = time.monotonic() + 120
        while bool(cluster.look()["nodes"][index].get("leads")) != expected:
            assert time.monotonic() < deadline, (
                f"the leadership of node {index + 1} does not change: {cluster.look()}"
            )
            time.sleep(0.2)

    act("drain")
    wait_until_leading(False)
    restart(cluster.nodes[index], directory, holds)
    act("uncordon")
    cluster.wait_until_whole()
    # Each mix of releases must serve the load, with leaders of both.
    wait_until_leading(True)
    time.sleep(3)


def is_held(cluster: Deployment) -> bool:
    warnings = json.loads(cluster.any("GET", "/api/v3/cluster/settings")[1])["warnings"]
    return any("the upgrade is held" in warning for warning in warnings)


def upgrade_plainly(cluster: Deployment, args: argparse.Namespace, dice: random.Random) -> None:
    first, second, last = dice.sample(range(3), 3)
    for index, directory in (
        (first, args.bin),
        (second, args.bin),
        (first, args.old),
        (first, args.bin),
        (last, args.bin),
    ):
        replace_programs(cluster, index, directory)


def upgrade_with_hold(cluster: Deployment, args: argparse.Namespace, dice: random.Random) -> None:
    count = len(cluster.nodes)
    first, *others = dice.sample(range(count), count)
    replace_programs(cluster, first, args.bin, holds=True)
    if others:
        status, text = cluster.nodes[first].call("POST", "/api/v3/cluster/actions/finalize")
        assert status == 412, text
    # The hold of one member is enough, although a leader of the previous release may have stored it.
    for index in others:
        replace_programs(cluster, index, args.bin)
    inject_fault(cluster, dice)
    assert is_held(cluster)
    backups = os.path.join(cluster.folder, "backups")
    cluster.tutti("backup", "--to", backups)
    subprocess.run(
        [os.path.join(args.old, "tutti"), "admin", "verify", backups],
        check=True,
        stdout=subprocess.DEVNULL,
    )
    for directory in (args.old, args.bin):
        for index in dice.sample(range(count), count):
            replace_programs(cluster, index, directory, holds=True)
    assert is_held(cluster)
    assert cluster.tutti("cluster", "finalize")["finalized"]


Procedure = Callable[[Deployment, argparse.Namespace, random.Random], None]
# Each with its number of nodes.
SCENARIOS: dict[str, tuple[Procedure, int]] = {
    "plain": (upgrade_plainly, 3),
    "held": (upgrade_with_hold, 3),
    "single": (upgrade_with_hold, 1),
}


def check_no_rollback(node: nodes.Node, old: str) -> None:
    node.kill()
    done = subprocess.run(
        [os.path.join(old, "tuttid"), "--data", node.folder, "--http", "127.0.0.1:0"],
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert done.returncode == 1, done.stderr
    assert "uses protocol" in done.stderr or "has layout version" in done.stderr, done.stderr


def upgrade(cluster: Deployment, args: argparse.Namespace, scenario: str) -> list[str]:
    """Returns the violations."""
    dice = random.Random(args.seed)
    effects = pathlib.Path(cluster.folder, "effects")
    for definition in (CHAIN, LOOP, JOB.replace("EFFECTS", str(effects))):
        status, text = cluster.any("POST", "/api/v3/workflows/yaml", definition, "application/yaml")
        assert status == 200, text
    load = history.Load(
        cluster,
        ["chain"] * 7 + ["job", "job", "loop"],
        args.rate,
        4,
        patience=90,
        params=lambda _, request: {"ticket": {"value": request, "type": "STRING"}},
    )
    readers = history.Readers(load, 1, args.seed)
    try:
        SCENARIOS[scenario][0](cluster, args, dice)
        end = time.monotonic() + args.seconds
        while time.monotonic() < end:
            inject_fault(cluster, dice)
    finally:
        readers.stop()
        load.stop()
    if len(cluster.nodes) > 1:
        cluster.wait_until_whole()
    problems: list[str] = (
        load.errors + readers.found + history.check(cluster, load.history, patience=180)
    )
    problems += history.check_effects(effects.read_text().splitlines())
    cluster.tutti("admin", "verify")
    assert not is_held(cluster)
    for node in cluster.nodes:
        check_no_rollback(node, args.old)
    print(
        json.dumps(
            {
                "scenario": scenario,
                "starts": len(load.history),
                "reads": readers.reads,
                "problems": problems,
            }
        ),
        flush=True,
    )
    return problems


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--old", required=True, help="the directory of the previous release's tuttid"
    )
    parser.add_argument("--bin", required=True, help="the directory of the new tuttid")
    parser.add_argument(
        "--seconds", type=int, default=30, help="how long faults are injected after the upgrade"
    )
    parser.add_argument("--rate", type=float, default=20, help="starts per second")
    parser.add_argument("--seed", default="1")
    parser.add_argument("--only", choices=SCENARIOS, help="one scenario, without the checker")
    args = parser.parse_args()
    for scenario in [args.only] if args.only else SCENARIOS:
        with (
            tempfile.TemporaryDirectory(prefix="tutti-upgrade-") as folder,
            Deployment(args.bin, folder, ["--shards=8"], SCENARIOS[scenario][1]) as cluster,
        ):
            cluster.program = os.path.join(args.old, "tuttid")
            cluster.grow()
            if upgrade(cluster, args, scenario):
                return 1
    if args.only or not CHECKER.exists():
        return 0
    return subprocess.call(
        [sys.executable, CHECKER, f"{args.old}/tuttid", str(args.seconds), args.seed],
        env=os.environ | {"CHECKER_UPGRADE": f"{args.bin}/tuttid"},
    )


if __name__ == "__main__":
    sys.exit(main())
