"""The examples, the code in the documentation, and Maestro's own Python client."""

import datetime as dt
import importlib
import re
import subprocess
import sys

import maestro
import pytest
from harness import BIN, PATIENCE, ROOT

import tutti


@pytest.fixture
def example(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "examples/python")
    return importlib.import_module


def test_the_backfill(node, example):
    backfill = example("backfill").backfill
    june = dt.date(2021, 6, 10), dt.date(2021, 6, 30)
    run = node.start(backfill, *june)
    assert run.result(PATIENCE) == backfill(*june) == dt.date(2021, 6, 21)
    assert run.logs("check").startswith("21 days;")


def test_the_guide(tmp_path):
    """A block that starts with `# NAME.py` is that file or continues it."""
    guide = (ROOT / "docs/guide/python.md").read_text()
    for name, code in re.findall(
        r"^```python\n# (\w+\.py)\n(.*?)^```", guide, re.MULTILINE | re.DOTALL
    ):
        with (tmp_path / name).open("a") as file:
            file.write(code + "\n")
    subprocess.run([BIN / "tutti", "validate", "words.py"], cwd=tmp_path, check=True)
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "tutti.pytest_plugin", "test_words.py"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=5 * PATIENCE,
        check=False,
    )
    assert "3 passed" in done.stdout, done.stdout + done.stderr


def test_the_reference_matches_the_docstrings():
    page = subprocess.check_output(
        [sys.executable, ROOT / "tools/dev/python_page.py", "--print"], text=True
    )
    assert page == (ROOT / "docs/reference/python.md").read_text(), (
        "regenerate it with tools/dev/python_page.py"
    )


def test_the_reference_names_everything():
    reference = (ROOT / "docs/reference/python.md").read_text()
    entries = re.findall(r"^(?:### `tutti\.|\| `(?=[A-Z]))(\w+)`", reference, re.MULTILINE)
    assert set(tutti.__all__) - set(entries) == set()
    assert [
        name for name in vars(tutti.Context()) if name[0] != "_" and f"`{name}`" not in reference
    ] == []


def test_the_package_has_the_version_of_the_programs():
    assert tutti.__version__ == (ROOT / "version.txt").read_text().strip().replace("-dev", ".dev0")


def test_maestro_sdk_pushes_starts_and_stops(node):
    client = maestro.MaestroClient(base_url=node.url, user="ana")
    child = (
        maestro.Workflow(id="sdk-child")
        .owner("ana")
        .job(maestro.Job(id="nap", type="Sleep").param_expr("sleep_seconds<long>", "seconds"))
    )
    client.push_yaml(child.param("seconds", 0).to_yaml())
    parent = (
        maestro.Workflow(id="sdk-parent")
        .owner("ana")
        .param("seconds", 0)
        .dag("sequential")
        .jobs(
            maestro.Foreach(id="each")
            .loop_param("n", [1, 2])
            .job(maestro.Job(id="item", type="NoOp")),
            maestro.While(id="count")
            .loop_param("i", 0)
            .condition("i < 2")
            .job(maestro.Job(id="next", type="NoOp").param_expr("i<long>", "i + 1")),
            maestro.Subworkflow(id="sub").workflow_id("sdk-child"),
        )
    )
    client.validate_yaml(parent.to_yaml())
    client.push_yaml(parent.to_yaml())
    assert (
        node.get_run("sdk-parent", client.start("sdk-parent")["workflow_instance_id"]).wait(
            PATIENCE
        )
        == "SUCCEEDED"
    )
    instance = client.start("sdk-parent", run_params={"seconds": {"value": 3600, "type": "LONG"}})[
        "workflow_instance_id"
    ]
    client.stop("sdk-parent", instance)
    assert node.get_run("sdk-parent", instance).wait(PATIENCE) == "STOPPED"
