"""All programs and packages have the version in version.txt."""

import runpy
import shutil
import subprocess
import sys

import pytest
from harness import BIN, ROOT

VERSION = (ROOT / "version.txt").read_text().strip()
SCRIPT = ROOT / "tools/dev/version.py"


def script(*words):
    return subprocess.run([sys.executable, SCRIPT, *words], capture_output=True, text=True, check=False)


@pytest.mark.parametrize("program", ["tutti", "tuttid"])
def test_a_program_prints_the_version(program):
    assert subprocess.check_output([BIN / program, "--version"], text=True) == f"{program} {VERSION}\n"


def test_every_copy_has_the_version():
    done = script("--check")
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(("version", "python", "maven"), [("9.8.7", "9.8.7", "9.8.7"), ("9.8.7-dev", "9.8.7.dev0", "9.8.7-SNAPSHOT")])
def test_the_script_finds_and_rewrites_outdated_copies(tmp_path, version, python, maven):
    names = [copy[0] for copy in runpy.run_path(str(SCRIPT))["COPIES"]]
    for name in names:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "version.txt").write_text(version + "\n")
    outdated = script("--check", "--root", tmp_path)
    assert (outdated.returncode, [line.split()[0] for line in outdated.stderr.splitlines()]) == (1, names)
    assert script("--root", tmp_path).returncode == script("--check", "--root", tmp_path).returncode == 0
    assert f'"tutti-workflows=={python}"' in (tmp_path / "sdk/metaflow/pyproject.toml").read_text()
    assert f"<version>{maven}</version>" in (tmp_path / "examples/java/pom.xml").read_text()
    assert not [name for name in names if VERSION.removesuffix("-dev") in (tmp_path / name).read_text()]
