"""Data directories and backups that earlier releases wrote open whole."""

import subprocess
import sys

import pytest
from harness import BIN, ROOT
from skips import unsupported

SHARED = ROOT.parent / "shared"
ARCHIVES = sorted(SHARED.glob("fixtures/data/*.tar.gz"))


@pytest.mark.parametrize("archive", ARCHIVES or [None], ids=lambda path: path and path.name)
def test_the_data_of_a_release_opens_and_its_work_continues(archive):
    if archive is None:
        unsupported(f"the recorded data directories are not in {SHARED}")
    result = subprocess.run([sys.executable, SHARED / "tools/data-folder", "check", BIN, archive], capture_output=True, text=True,
                            check=False)
    assert result.returncode == 0, result.stdout + result.stderr
