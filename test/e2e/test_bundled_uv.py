"""The uv that is installed with the server, on machines that have no other."""

import shutil
import subprocess

import pytest
from executor_harness import Executor, executor_port, make_token
from first_steps import write_locked_workflow
from harness import BIN, PATIENCE, ROOT, eventually
from isolation_harness import need_namespaces


@pytest.fixture
def programs(tmp_path, monkeypatch):
    """The only directory in PATH."""
    directory = tmp_path / "path"
    directory.mkdir()
    (directory / "unshare").symlink_to(shutil.which("unshare"))
    (directory / "true").symlink_to(shutil.which("true"))
    monkeypatch.setenv("PATH", str(directory))
    monkeypatch.delenv("TUTTI_UV", raising=False)
    return directory


@pytest.fixture
def other_uv(programs):
    path = programs / "uv"
    path.write_text("#!/bin/sh\necho this is another uv >&2\nexit 1\n")
    path.chmod(0o755)
    return path


def test_it_has_the_pinned_version():
    version = subprocess.check_output([BIN / "tutti-uv", "--version"], text=True).split()[1]
    assert f"uv=={version}\n" == (ROOT / "tools/dev/uv.txt").read_text()


@pytest.mark.usefixtures("other_uv")
def test_an_embedded_node_prefers_it_to_the_uv_in_the_path(tmp_path):
    workflow = write_locked_workflow(tmp_path)
    done = subprocess.run(
        [BIN / "tutti", "run", workflow, "--no-in-place", "--data", tmp_path / "data"],
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_option_selects_another_uv(other_uv, start_node, tmp_path):
    node = start_node("--uv", other_uv, "--shards", 1)
    node.tutti("run", "--detach", write_locked_workflow(tmp_path))
    eventually(
        lambda: (
            "this is another uv"
            in str(node.get("/workflows/locked/instances/1/runs/1/steps/greet/attempts/1"))
        )
    )


@pytest.mark.usefixtures("programs")
def test_an_executor_uses_it_in_a_sandbox(start_node, tmp_path):
    need_namespaces()
    member = start_node("--shards", 1, *executor_port())
    executor = Executor(
        tmp_path / "executor", [member], make_token(member), "--run-as", "ana=41001"
    )
    try:
        executor.wait_until_listed(member)
        member.tutti("run", write_locked_workflow(tmp_path))
        assert "hello from the lock" in member.tutti("logs", "locked", "latest", "greet").stdout
        assert [path.stat().st_uid for path in executor.data.glob("environments/*/pyvenv.cfg")] == [
            0
        ]
    finally:
        executor.stop()
