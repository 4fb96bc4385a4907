"""A part of tools/nightly fails only if something is wrong, and passes only if it has run."""

import os
import re
import subprocess

import pytest
from harness import BIN, ROOT, eventually
from python_harness import is_running
from skips import not_applicable

STRICT = {"TUTTI_STRICT_SKIPS": "1"}
HOSTED = STRICT | {"GITHUB_ACTIONS": "true"}
SUITE = """
import pytest, skips
def test_passes(): pass
def test_forced(): skips.unsupported("no namespaces")
def test_avoidable(): pytest.skip("not installed")
"""


def run(*command, **variables):
    inherited = {
        name: value for name, value in os.environ.items() if name not in (*HOSTED, "PYTEST_ADDOPTS")
    }
    done = subprocess.run(
        list(map(str, command)),
        cwd=ROOT,
        env=inherited | variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    return done.returncode, done.stdout


def run_part(body, *options, **variables):
    """Returns the verdict of a part with these commands, and the output."""
    script = f'part_example() {{ {body}; }}; export -f part_example; tools/nightly "$@" example'
    code, output = run("bash", "-c", script, "bash", *options, **variables)
    (verdict,) = re.findall(r"^==== example (passed|was skipped|failed)", output, re.MULTILINE)
    assert code == (verdict == "failed"), output
    return verdict, output


def run_seeds(script, *options):
    return run("tools/dev/run_seeds", "--first", 5, *options, "sh", "-c", script)


@pytest.mark.parametrize(
    ("body", "variables", "verdict"),
    [
        ("step true", HOSTED, "passed"),
        ("step false; step true", {}, "failed"),
        ("step sh -c 'exit 77'; step false", {}, "failed"),
        ("step sh -c 'exit 77'; step true", STRICT, "was skipped"),
        ("step sh -c 'exit 77'", HOSTED, "failed"),
        ("step sh -c 'echo no recordings >>$TUTTI_SKIP_REPORT; exit 77'", HOSTED, "was skipped"),
    ],
)
def test_the_verdict_follows_from_the_steps(body, variables, verdict):
    assert run_part(body, **variables)[0] == verdict


@pytest.mark.parametrize(
    ("selection", "reason", "strict_verdict"),
    [
        ("forced", "no namespaces", "was skipped"),
        ("avoidable", "not installed", "failed"),
        ("misspelled", "no test is selected", "failed"),
    ],
)
def test_pytest_without_a_test_that_runs_is_a_skip(tmp_path, selection, reason, strict_verdict):
    (tmp_path / "test_example.py").write_text(SUITE)
    body = f"run_pytest lint -p skips --disable-plugin-autoload {tmp_path} -k {selection}"
    verdict, output = run_part(body, PYTHONPATH=str(ROOT / "test/e2e"))
    assert verdict == "was skipped"
    assert reason in output.partition("==== example was skipped")[2]
    assert run_part(body, PYTHONPATH=str(ROOT / "test/e2e"), **STRICT)[0] == strict_verdict


def test_a_doctest_filter_without_a_match_is_a_skip():
    if not (BIN / "unit_test").exists():
        not_applicable("this build has only the programs")
    assert (
        run_part(f"run_doctest {BIN}/unit_test '-sf=*/dsl/push_defaults_test.cpp'")[0] == "passed"
    )
    verdict, output = run_part(f"run_doctest {BIN}/unit_test -tc=misspelled")
    assert verdict == "was skipped"
    assert "no test is selected" in output


def test_kubernetes_is_skipped_on_cgroup_v2_even_in_hosted_ci(tmp_path):
    (tmp_path / "cgroup.controllers").touch()
    verdict, output = run_part(f"cgroups={tmp_path}; part_kubernetes", **HOSTED)
    assert verdict == "was skipped"
    assert "it needs cgroup v1" in output


def test_the_options_set_the_first_seed_and_scale_the_budget():
    verdict, output = run_part("run_seeds 10 1 false {seed}", "--first", 5000, "--part", 10)
    assert verdict == "failed"
    assert "--seconds 60 " in output
    assert "Repeat it with: false 5000\n" in output


def test_a_seed_that_outlasts_the_budget_finishes_and_counts(tmp_path):
    code, output = run_seeds(f"echo {{seed}} >>{tmp_path}/seeds", "--seconds", 0)
    assert code == 0
    assert (tmp_path / "seeds").read_text() == "5\n"
    assert "1 seeds passed and 0 failed" in output


def test_parallel_jobs_run_each_seed_once_until_one_fails(tmp_path):
    script = f"echo {{seed}} >>{tmp_path}/seeds; [ {{seed}} != 20 ] || {{ echo wrong; exit 3; }}"
    code, output = run_seeds(script, "--seconds", 3600, "--jobs", 3)
    seeds = sorted(map(int, (tmp_path / "seeds").read_text().split()))
    assert code == 1
    assert seeds == list(range(5, seeds[-1] + 1))
    assert "wrong\nSeed 20 failed with exit code 3" in output
    assert f"{len(seeds) - 1} seeds passed and 1 failed" in output


def test_a_seed_that_hangs_fails_and_leaves_no_process(tmp_path):
    pid = tmp_path / "pid"
    script = f"sleep 3600 & echo $! >{pid}; wait # {{seed}}"
    code, output = run_seeds(script, "--seconds", 0, "--seed-timeout", 0.5)
    assert code == 1
    assert "Seed 5 did not finish within 0.5 s" in output
    eventually(lambda: not pid.exists() or not is_running(pid.read_text().strip() or 0))


def test_a_seed_that_cannot_run_is_a_skip():
    code, output = run_seeds("echo no namespaces; exit 77 # {seed}", "--seconds", 3600)
    assert code == 77
    assert "no namespaces" in output
