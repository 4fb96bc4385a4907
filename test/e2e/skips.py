"""Reports skipped tests. With TUTTI_STRICT_SKIPS set, as in CI, a skip that the machine does not force is a failure.
On GitHub Actions, our workflows set up the machine, so only `not_applicable` may skip there.

A conftest.py activates this by importing `pytest_runtest_makereport` and `pytest_make_collect_report`.
"""

import os
import shutil

import pytest

FORCED = "not supported on this machine: "
NOT_APPLICABLE = "not applicable: "


def not_applicable(reason):
    """Skips for a reason that no setup can remove: ../shared is absent, the kernel has cgroup v2, or the build has a sanitizer."""
    pytest.skip(NOT_APPLICABLE + reason)


def unsupported(reason):
    """Skips because the machine lacks something that our scripts cannot install, such as a kernel feature."""
    pytest.skip(FORCED + reason)


def missing_from_conda(program):
    """Skips because a program from conda-forge is missing. The machine forces that only if it has no micromamba."""
    if shutil.which("micromamba"):
        pytest.skip(f"{program} is not installed; run tools/dev/setup --tests")
    unsupported(f"{program} is installed with micromamba, which is not on the path")


def review(report):
    if report.skipped and not hasattr(report, "wasxfail"):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        accepted = NOT_APPLICABLE if os.environ.get("GITHUB_ACTIONS") else (NOT_APPLICABLE, FORCED)
        if os.environ.get("TUTTI_STRICT_SKIPS") and not reason.startswith(accepted):
            report.outcome = "failed"
            report.longrepr = f"this machine could run the test, so CI must not skip it: {reason}"
        elif path := os.environ.get("TUTTI_SKIP_REPORT"):
            with open(path, "a") as file:
                file.write(f"{report.nodeid}: {reason}\n")
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    return review((yield))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report():
    return review((yield))
