"""Steps in a directory that outlives their run: the user's own, and one that a server keeps."""

import json
import os
import pathlib
import subprocess
import sys
from collections.abc import Iterator

import pytest
from dev_server import DevServer, shell_workflow
from harness import BIN, PATIENCE

COUNTER = """
import os, tutti
from pathlib import Path
START = Path("start.txt").read_text()
if "TUTTI_DEV_PUSH" in os.environ:
    Path("../pushed-by").write_text(str(os.getpid()))
@tutti.step
def count(start: str) -> str:
    with open(Path(__file__).parent / "count", "a") as file:
        file.write("x")
    Path("metrics.json").write_text(f'{{"at": {os.getpid()}}}')
    return start + Path("count").read_text()
@tutti.workflow(id="shop.count")
def main():
    return count(START)
"""
LOOP = """tutti: 2
workflow:
  id: shop.loop
  jobs:
    - foreach:
        id: each
        loop_params: {n: [1, 2, 3]}
        jobs:
          - job: {id: write, type: shell, script: 'echo $n > out/n; cat out/kept > /dev/null', output_files: [out/n]}
        transition: [add]
    - job: {id: add, type: shell, script: 'cat start.txt/*/n out/kept', input_files: {start.txt: each/write/out/n}}
"""


@pytest.fixture
def code(tmp_path: pathlib.Path) -> pathlib.Path:
    (directory := tmp_path / "code/out").mkdir(parents=True)
    files = {"flow.py": COUNTER, "start.txt": "a", "out/kept": "kept\n", ".env": "COLOR=red"}
    for name, text in files.items():
        (directory.parent / name).write_text(text)
    return directory.parent


@pytest.fixture
def dev(code: pathlib.Path, tmp_path: pathlib.Path) -> Iterator[DevServer]:
    (code / ".gitignore").write_text("*.txt")
    server = DevServer(code, tmp_path, "--port", "0", TUTTI_PYTHON=sys.executable)
    yield server
    server.stop()


def test_dev_pushes_for_the_data_that_imports_read_and_for_no_other(code, dev):
    assert '"ax"' in dev.tutti("run", "shop.count")
    pusher = (code.parent / "pushed-by").read_text()
    assert '"axx"' in dev.tutti("run", "shop.count")
    assert (code.parent / "pushed-by").read_text() == pusher
    (code / "start.txt").write_text("b")
    assert '"bxxx"' in dev.tutti("run", "shop.count")


def test_a_restart_runs_the_saved_code(code, dev):
    (code / "flow.py").write_text(COUNTER.replace("return start +", "return 1 +"))
    assert f'File "{code}/flow.py"' in dev.tutti("run", "shop.count", code=1)
    (code / "flow.py").write_text(COUNTER)
    dev.tutti("restart", "shop.count", "1")
    assert "SUCCEEDED" in dev.tutti("run", "watch", "shop.count", "1")


def test_shell_steps_share_the_directory_but_declared_files_stay_apart(code, dev):
    (code / "a.yaml").write_text(shell_workflow("a", 'echo "$COLOR $HOME" > seen'))
    (code / "loop.yaml").write_text(LOOP)
    dev.tutti("run", "a")
    assert (code / "seen").read_text() == f"red {os.environ['HOME']}\n"
    dev.tutti("run", "shop.loop")
    assert dev.tutti("logs", "shop.loop", "1", "add").split() == ["1", "2", "3", "kept"]
    assert (code / "start.txt").read_text() == "a"


@pytest.mark.parametrize(
    ("files", "flags", "is_in_place"),
    [
        ({}, [], True),
        ({}, ["--no-in-place"], False),
        ({"tutti.yaml": "project: {name: shop}"}, [], True),
        ({"tutti.yaml": "project: {name: shop, in_place: false}"}, [], False),
        ({"tutti.yaml": "project: {name: shop, in_place: false}"}, ["--in-place"], True),
        ({"pyproject.toml": "[tool.tutti]\nin_place = false  # here"}, [], False),
        ({"pyproject.toml": "[tool.other]\nin_place = false"}, [], True),
    ],
)
def test_a_local_run_is_in_place_unless_the_flag_or_the_project_says_otherwise(
    code, tmp_path, files, flags, is_in_place
):
    for name, text in (files | {"a.yaml": shell_workflow("shop.a", "touch seen")}).items():
        (code / name).write_text(text)
    command = [BIN / "tutti", "run", "a.yaml", "--data", tmp_path / "data", *flags]
    variables = os.environ | {"XDG_STATE_HOME": str(tmp_path), "TUTTI_SHARDS": "1"}
    subprocess.run(command, cwd=code, env=variables, check=True, timeout=PATIENCE)
    assert (code / "seen").exists() == is_in_place


@pytest.mark.parametrize("is_kept", [False, True])
def test_a_server_keeps_files_only_by_its_own_option(start_node, code, monkeypatch, is_kept):
    monkeypatch.setenv("TUTTI_PYTHON", sys.executable)
    monkeypatch.setenv("PYTHONPATH", str(pathlib.Path(__file__).parents[2] / "sdk/python/src"))
    node = start_node("--shards", 1, "--keep-project-files", "shop" if is_kept else "other")
    (code / "tutti.yaml").write_text("project: {name: shop}")
    (code / "count").write_text("-")
    results = []
    for start in "aab":
        (code / "start.txt").write_text(start)
        monkeypatch.chdir(code)
        notices = node.tutti("push", code).stderr
        assert ("do not reach the next run" in notices) != is_kept
        assert ("--keep-project-files shop" in notices) != is_kept
        results.append(json.loads(node.tutti("run", "shop.count", "-o", "json").stdout)["result"])
    assert list(map(json.loads, results)) == (
        ["a-x", "a-xx", "b-xxx"] if is_kept else ["a-x", "a-x", "b-x"]
    )
    assert (code / "count").read_text() == "-"
    assert (
        "only for a server that tutti starts"
        in node.tutti("run", "flow.py", "--in-place", code=2).stderr
    )


def test_a_push_does_not_replace_a_kept_file_that_steps_have_changed(start_node, tmp_path):
    node = start_node("--shards", 1, "--keep-project-files", "shop")
    history = node.data / "projects/shop/files/history.csv"
    step = "{id: add, type: shell, script: echo run >> history.csv}"
    workflow = f"tutti: 2\nworkflow: {{id: shop.a, bundle: ., jobs: [job: {step}]}}"

    def deploy(files):
        for name, text in files.items():
            (tmp_path / name).write_text(text)
        node.tutti("push", tmp_path)

    deploy({"tutti.yaml": "project: {name: shop}", "a.yaml": workflow, "history.csv": "header\n"})
    node.tutti("run", "shop.a")
    deploy({"history.csv": "laptop\n"})
    done = node.tutti("run", "shop.a", "-o", "text", code=1)
    assert "have changed history.csv, so the step did not start" in done.stdout + done.stderr
    assert history.read_text() == "header\nrun\n"
    deploy({".tuttiignore": "history.csv"})
    node.tutti("run", "shop.a")
    assert history.read_text() == "header\nrun\nrun\n"
    history.rename(node.folder / "saved.csv")
    node.tutti("restart", "shop.a", 2)
    assert "SUCCEEDED" in node.tutti("run", "watch", "shop.a", 2).stdout
    assert history.read_text() == "laptop\nrun\n"


def test_a_cluster_rejects_the_option(tmp_path):
    command = [
        BIN / "tuttid",
        "--data",
        tmp_path,
        "--keep-project-files",
        "shop",
        "--listen",
        "127.0.0.1:0",
    ]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert "only for a single server" in done.stderr
