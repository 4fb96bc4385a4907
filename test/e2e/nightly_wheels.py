"""The wheels, installed into a fresh virtual environment outside the checkout."""

import os
import re
import shutil
import subprocess
import sys

import harness
import pytest
from first_steps import WHEEL, write_wheel
from harness import PATIENCE, ROOT, Node
from isolation_harness import Step, need_namespaces


def run(*command, **options):
    result = subprocess.run(
        command, capture_output=True, text=True, timeout=10 * PATIENCE, check=False, **options
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture(scope="module")
def environment(packages, tmp_path_factory):
    directory = tmp_path_factory.mktemp("wheels") / "venv"
    run(sys.executable, "-m", "venv", "--without-pip", directory)
    run(
        sys.executable,
        "-m",
        "pip",
        "--python",
        directory / "bin/python",
        "install",
        "--no-index",
        *packages.glob("tutti_server-*.whl"),
        *packages.glob("tutti_workflows-*.whl"),
    )
    yield directory
    shutil.rmtree(directory)


def test_the_readme_example_runs_without_a_compiler(environment, tmp_path):
    name, source = re.search(
        r"```python\n# (\S+\.py)\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL
    ).groups()
    (tmp_path / name).write_text(source)
    # The environment is not activated, and the path has no program at all.
    output = run(
        environment / "bin/tutti",
        "run",
        name,
        "--data",
        tmp_path / "data",
        cwd=tmp_path,
        env={"PATH": str(tmp_path / "empty"), "HOME": str(tmp_path), "TMPDIR": str(tmp_path)},
    )
    assert "SUCCEEDED" in output


def test_a_script_with_dependencies_runs_without_another_uv(environment, tmp_path):
    write_wheel(tmp_path)
    (tmp_path / "greet.py").write_text(f"""# /// script
# dependencies = ["greeting"]
# [tool.uv.sources]
# greeting = {{path = "{WHEEL}"}}
# ///
import tutti

@tutti.step
def check() -> None:
    import greeting

@tutti.workflow
def greet() -> None:
    check()
""")
    output = run(
        environment / "bin/tutti",
        "run",
        "greet.py",
        "--no-in-place",
        "--data",
        tmp_path / "node/data",
        cwd=tmp_path,
        env={"PATH": str(tmp_path / "empty"), "HOME": str(tmp_path / "node"), "UV_OFFLINE": "1"},
    )
    assert "SUCCEEDED" in output


def test_the_server_loads_only_the_c_library_from_the_system(environment):
    [program] = environment.glob("lib/*/site-packages/tutti_server/bin/tuttid")
    system = {
        os.path.basename(path).split(".")[0]
        for path in re.findall(r"=> (\S+)", run("ldd", program))
        if "tutti_server.libs" not in path
    }
    assert system <= {"libc", "libm", "libpthread", "libresolv", "libz", "libgcc_s", "libstdc++"}
    [licenses] = environment.glob("lib/*/site-packages/tutti_server-*.dist-info/licenses")
    assert "gnutls28=" in (licenses / "SOURCES").read_text()
    assert "Astral" in (licenses / "uv/LICENSE-MIT").read_text()


def test_the_cli_finds_its_libraries_in_a_sandbox(environment, tmp_path, monkeypatch):
    need_namespaces()
    [programs] = environment.glob("lib/*/site-packages/tutti_server/bin")
    monkeypatch.setattr(harness, "BIN", programs)
    node = Node(tmp_path, "--shards", 1, "--podman", "none")
    try:
        assert (
            Step(node, f"{programs}/tutti --version", sandbox={"memory_mb": 256})
            .output()
            .startswith("tutti ")
        )
    finally:
        node.stop()


def test_the_sdk_installs_from_a_git_url(tmp_path):
    repository = tmp_path / "repository"
    shutil.copytree(
        ROOT / "sdk/python",
        repository / "sdk/python",
        ignore=shutil.ignore_patterns("__pycache__", ".*_cache"),
    )
    for command in (
        ["init"],
        ["add", "."],
        ["-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "sdk"],
    ):
        run("git", *command, cwd=repository)
    run(
        sys.executable,
        "-m",
        "pip",
        "install",
        "--target",
        tmp_path / "site",
        f"git+file://{repository}#subdirectory=sdk/python",
    )
    assert (
        run(
            sys.executable,
            "-S",
            "-c",
            "import tutti; print(tutti.workflow.__name__)",
            cwd=tmp_path / "site",
        )
        == "workflow\n"
    )
    assert (tmp_path / "site/tutti/py.typed").exists()


def test_the_first_steps_run_from_the_wheels(environment):
    """The node downloads its drivers from PyPI."""
    run(sys.executable, ROOT / "test/e2e/first_steps.py", environment / "bin")
