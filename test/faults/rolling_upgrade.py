#!/usr/bin/env python3
"""Upgrades three nodes one at a time under load, rolls one back in between, then injects faults.

    test/faults/rolling_upgrade.py --old OLD_BIN --bin build/release/bin

OLD_BIN has the programs of the previous release. The load and the checks are those of the history checker next to
the recordings. Exits with 1 if it finds a violation, and with 77 if it is missing.
"""
import argparse
import os
import pathlib
import subprocess
import sys

CHECKER = pathlib.Path(__file__).resolve().parents[2] / "../shared/tools/cluster/checker.py"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--old", required=True, help="the directory of the previous release's tuttid")
    parser.add_argument("--bin", required=True, help="the directory of the new tuttid")
    parser.add_argument("--seconds", default="30", help="how long faults are injected after the upgrade")
    parser.add_argument("--seed", default="1")
    arguments = parser.parse_args()
    if not CHECKER.exists():
        print(f"skipped: {CHECKER} is missing")
        return 77
    return subprocess.call([sys.executable, CHECKER, f"{arguments.old}/tuttid", arguments.seconds, arguments.seed],
                           env=os.environ | {"CHECKER_UPGRADE": f"{arguments.bin}/tuttid"})


if __name__ == "__main__":
    sys.exit(main())
