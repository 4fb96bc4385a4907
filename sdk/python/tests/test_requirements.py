"""Which Python and which packages steps get."""

import contextlib
import pathlib
import sys
import venv

import pytest
from harness import PATIENCE, Node
from test_project import make_wheel

import tutti
from tutti._project.lock import Lock, run_uv
from tutti._project.requirements import complete_lock, required_python
from tutti.errors import TuttiError

SOURCE = """
@tutti.step
def locate() -> str:
    import tinydep
    return tinydep.__file__
def main():
    return locate()
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """It was started in a virtual environment that has the module, and may not download a Python."""
    directory = tmp_path_factory.mktemp("server")
    venv.create(directory / "active", symlinks=True)
    (next(directory.glob("active/lib/*/site-packages")) / "tinydep.py").touch()
    with contextlib.ExitStack() as stack:
        node = Node(
            directory,
            prefix=[
                "env",
                "-u",
                "TUTTI_PYTHON",
                "-u",
                "TUTTI_BIN",
                f"VIRTUAL_ENV={directory}/active",
                "PATH=/usr/bin:/bin",
                "UV_PYTHON_DOWNLOADS=never",
            ],
        )
        stack.callback(node.stop)
        yield stack.enter_context(tutti.Client(node.url))


def test_steps_without_a_lock_use_the_environment_of_the_server(server, project):
    assert "/active/lib/" in server.start(project(SOURCE)).result(PATIENCE)


def test_requirements_are_installed(node, project):
    make_wheel(pathlib.Path("wheels"))
    wheel = next(pathlib.Path().rglob("*.whl"))
    workflow = project(
        SOURCE,
        {
            "requirements.txt": f"--no-index\r\npywin32\r\ntutti-workflows==0.1  # not on an index\r\n./{wheel}\r\n"
        },
    )
    assert "site-packages" in node.start(workflow).result(PATIENCE)
    assert (
        required_python(complete_lock(None, str(pathlib.Path.cwd())))
        == f"==3.{sys.version_info.minor}.*"
    )


def test_a_missing_python_is_reported_with_the_remedy(server, project):
    files = {
        "pylock.toml": 'lock-version = "1.0"\ncreated-by = "test"\npackages = []',
        ".python-version": "3.99",
    }
    with pytest.raises(
        tutti.RunFailed, match=r"needs Python ==3\.99\.\*, but the node has Python 3"
    ):
        server.start(project(SOURCE, files)).result(PATIENCE)


@pytest.mark.parametrize(
    ("pin", "required"),
    [
        ("\ufeff3.12.4\r\n", "<4, ==3.12.*"),
        ("# 3.9\ncpython@3.13", "<4, ==3.13.*"),
        ("my-env", ">=3.11, <4"),
        ("3.10", None),
        ("2.7.18", None),
    ],
)
def test_the_pinned_version_narrows_a_lock(tmp_path, pin, required):
    (tmp_path / ".python-version").write_text(pin)
    with (
        contextlib.nullcontext() if required else pytest.raises(TuttiError, match="selects Python")
    ):
        assert (
            required_python(
                complete_lock(
                    Lock(b'requires-python = ">=3.11, <4"\n', "uv.lock", {}), str(tmp_path)
                )
            )
            == required
        )


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("requirements.txt", "sqlite3\ntinydep"),
        ("requirements.txt", "tinydep @ file:///build/tinydep_1700000000000/work\r\n"),
        ("requirements.txt", "tinydep==1.0\ntinydep>1; python_version > '3.90'"),
        (
            "pyproject.toml",
            '[project]\nname = "p"\nversion = "0"\ndependencies = ["tutti-workflows", "tinydep>=1"]',
        ),
    ],
)
def test_declared_packages_are_resolved(tmp_path, name, text):
    make_wheel(tmp_path / "wheels")
    (tmp_path / "uv.toml").write_text('no-index = true\nfind-links = ["wheels"]')
    (tmp_path / name).write_text(text)
    lock = complete_lock(None, str(tmp_path))
    assert (
        lock.source == name
        and lock.content.count(b"[[packages]]") == 1
        and b"tinydep-1.0" in lock.content
    )


def test_a_project_that_needs_only_tutti_keeps_the_active_environment(tmp_path):
    (tmp_path / "pyproject.toml").write_text(
        '[project]\nname = "p"\ndependencies = ["tutti_workflows>=0.4"]'
    )
    assert complete_lock(None, str(tmp_path)) is None


def test_an_old_uv_gives_way_to_the_bundled_one(tmp_path, monkeypatch):
    for name, script in {
        "uv": "echo \"unexpected argument '--format' found\" >&2; exit 2",
        "bundled": "echo lock",
    }.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("TUTTI_BUNDLED_UV", str(tmp_path / "bundled"))
    monkeypatch.setattr(sys, "executable", str(tmp_path / "python"))
    assert run_uv(str(tmp_path), "export") == b"lock\n"
