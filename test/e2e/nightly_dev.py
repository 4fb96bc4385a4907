"""`tutti dev` with a Python environment, and with files that hang or fail."""

import venv

from dev_server import DevServer, is_alive, shell_workflow
from harness import eventually

FLOW = """import tutti

@tutti.step
def say() -> str:
    import installed
    return installed.WORD

@tutti.workflow
def flow() -> str:
    return say()
"""


def test_python_runs_in_a_venv_without_the_sdk_despite_a_file_that_hangs_or_fails(
    tmp_path, request
):
    code = tmp_path / "my code"
    venv.create(code / ".venv", symlinks=True)
    (next(code.glob(".venv/lib/*/site-packages")) / "installed.py").write_text(
        "WORD = 'from the venv'"
    )
    (code / "flow.py").write_text(FLOW)
    (code / "a.yaml").write_text(shell_workflow("a", "python -m installed"))
    (code / ".#flow.py").symlink_to("ana@laptop.1")
    (pid := tmp_path / "pid").touch()
    (code / "other.py").write_text(
        f"import os, signal\nopen('{pid}', 'w').write(str(os.getpid()))\nsignal.pause()\n{FLOW}"
    )
    dev = DevServer(code, tmp_path, "--port", "0", VIRTUAL_ENV="")
    request.addfinalizer(dev.stop)
    hung = eventually(pid.read_text)
    (code / "other.py").write_text(
        "open('output.txt', 'a').write('loaded')\nimport missing\n" + FLOW
    )
    output = dev.tutti("run", "flow.py")
    assert "from the venv" in output
    assert "pushed flow version 1" in dev.log.read_text()
    assert "No module named 'missing'" in dev.log.read_text()
    assert (code / "output.txt").read_text() == "loaded"
    assert not is_alive(hung)
    assert "No module named 'missing'" in dev.tutti("status")
    dev.tutti("run", "a")


def test_a_warm_push_can_be_cancelled_and_its_parents_end_with_the_server(tmp_path):
    code, imports, pid = tmp_path / "code", tmp_path / "imports", tmp_path / "pid"
    venv.create(code / ".venv", symlinks=True)
    (next(code.glob(".venv/lib/*/site-packages")) / "installed.py").write_text(
        f"import os\nopen('{imports}', 'a').write(f'{{os.getpid()}} ')\nWORD = 'from the venv'"
    )
    pid.touch()
    (code / "flow.py").write_text(
        f"import installed, os, signal\nopen('{pid}', 'w').write(str(os.getpid()))\nsignal.pause()\n{FLOW}"
    )
    dev = DevServer(code, tmp_path, "--port", "0", VIRTUAL_ENV="")
    try:
        hung = eventually(pid.read_text)
        (code / "flow.py").write_text(f"import installed\n{FLOW}")
        dev.tutti("status")
        assert "pushed flow version 1" in dev.log.read_text()
        assert not is_alive(hung)
        (parent,) = imports.read_text().split()
        assert is_alive(parent)
        assert "from the venv" in dev.tutti("run", "flow")
    finally:
        dev.stop()
    eventually(lambda: not is_alive(parent))


def test_an_ordinary_node_keeps_the_path_of_steps_that_inherit_its_venv(
    start_node, tmp_path, monkeypatch
):
    venv.create(environment := tmp_path / "venv", symlinks=True)
    monkeypatch.setenv("VIRTUAL_ENV", str(environment))
    node = start_node("--python", environment / "bin/python", "--step-variables", "VIRTUAL_ENV")
    node.run(shell_workflow("a", "printenv PATH"))
    path = node.tutti("logs", "a").stdout
    assert "/usr/bin" in path
    assert str(environment) not in path
