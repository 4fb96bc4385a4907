"""Data directories and backups that earlier releases wrote open whole."""

import os
import subprocess
import sys
import tarfile
import time

import pytest
from harness import BIN, ROOT
from skips import unsupported

SHARED = ROOT.parent / "shared"
ARCHIVES = sorted(SHARED.glob("fixtures/data/*.tar.gz"))


@pytest.fixture(scope="module")
def earlier_clock(tmp_path_factory):
    library = tmp_path_factory.mktemp("clock") / "earlier_clock.so"
    subprocess.run(["c++", "-shared", "-fPIC", "-o", library, ROOT / "test/e2e/earlier_clock.cpp"], check=True)
    return library


@pytest.mark.parametrize("archive", ARCHIVES or [None], ids=lambda path: path and path.name)
def test_the_data_of_a_release_opens_and_its_work_continues(archive, earlier_clock):
    """The server runs one day after the recording. Later, the stored schedules and timeouts fire and change the responses."""
    if archive is None:
        unsupported(f"the recorded data directories are not in {SHARED}")
    with tarfile.open(archive) as files:
        next_day = max(file.mtime for file in files) + 86400
    environment = os.environ | {"LD_PRELOAD": str(earlier_clock), "CLOCK_BACK_SECONDS": str(round(time.time() - next_day))}
    result = subprocess.run([sys.executable, SHARED / "tools/data-folder", "check", BIN, archive], capture_output=True, text=True,
                            env=environment, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
