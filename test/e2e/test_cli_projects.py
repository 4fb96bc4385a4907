"""Python files, bundles and the files of runs on the command line."""

import json
import os
import subprocess
import sys
import venv

import pytest
from harness import BIN, PATIENCE, ROOT

FLOW = """import tutti

@tutti.step(retries=0)
def invert(n: int) -> float:
    return 1 / n

@tutti.workflow
def single(n: int = 4) -> float:
    return invert(n)

@tutti.workflow
def many() -> None:
    for n in tutti.each([0, 1, 0]):
        invert(n)
"""

PARENT = """import tutti

@tutti.step
def one() -> int:
    return 1

@tutti.workflow
def child() -> int:
    return one()

@tutti.workflow
def parent() -> None:
    child()
"""

BUNDLED = """tutti: 2
workflow:
  id: bundled
  owner: ana
  jobs:
    - job:
        id: make
        type: shell
        bundle: ./project
        script: sh make.sh
        output_files: [copy.bin, empty.txt, plots]
"""


def tutti(directory, *words, code=0, **variables):
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("TUTTI_", "VIRTUAL_ENV"))
    }
    environment = (
        inherited
        | {"PYTHONPATH": ROOT / "sdk/python/src", "PYTHONDONTWRITEBYTECODE": "1", "USER": "ana"}
        | variables
    )
    done = subprocess.run(
        [BIN / "tutti", *map(str, words)],
        cwd=directory,
        env=environment,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done


@pytest.fixture
def project(tmp_path):
    directory = tmp_path / "project"
    directory.mkdir()
    (directory / "flow.py").write_text(FLOW)
    return directory


def test_a_python_workflow_runs_on_its_own_node(project):
    done = tutti(project, "run", "flow.py:single", "-p", "n=8", "--data", project.parent / "data")
    assert float(json.loads(done.stdout)["result"]) == 0.125


def test_errors_shows_the_traceback_of_a_step_and_of_each_cause(node, project):
    failed = tutti(
        project, "run", "flow.py:single", "-p", "n=0", "-o", "text", "-s", node.url, code=1
    )
    tutti(project, "run", "flow.py:many", "-s", node.url, code=1)
    for printed in (
        failed.stdout,
        *(node.tutti("run", "errors", name, "-o", "text").stdout for name in ("single", "many")),
    ):
        assert 'flow.py", line 5, in invert' in printed
        assert "| ZeroDivisionError" in printed


def test_a_file_with_several_workflows_needs_a_name_to_run_or_convert(project):
    for command in (["run"], ["workflow", "convert"]):
        assert "flow.py:many" in tutti(project, *command, "flow.py", code=2).stderr
    assert (
        json.loads(tutti(project, "workflow", "convert", "flow.py:many", "--to", "json").stdout)[
            "workflow"
        ]["id"]
        == "many"
    )
    assert "id: many" in tutti(project, "workflow", "convert", "flow.py:many").stdout
    assert json.loads(tutti(project, "validate", "flow.py").stdout)[0]["valid"]


def test_push_pins_the_subworkflows_that_it_pushes(node, project):
    (project / "flow.py").write_text(PARENT)
    for version in (1, 2):
        pushed = json.loads(tutti(project, "push", "flow.py", "-s", node.url).stdout)
        assert [(x["workflow_id"], x["workflow_version_id"]) for x in pushed["pushed"]] == [
            ("child", version),
            ("parent", version),
        ]
        [step] = pushed["workflow_definition"]["workflow"]["steps"][0].values()
        assert step["params"]["subworkflow_version"]["value"] == str(version)


def test_an_error_in_a_python_file_is_an_invalid_definition(project):
    (project / "flow.py").write_text("import tutti\nraise ValueError('at import')\n")
    assert "ValueError: at import" in tutti(project, "push", "flow.py", code=4).stderr
    assert not json.loads(tutti(project, "validate", "flow.py", code=4).stdout)[0]["valid"]
    assert "does not exist" in tutti(project, "push", "absent.py:name", code=2).stderr


def make_interpreter(environment):
    """An interpreter that has no package, and ignores the built-in SDK."""
    python = environment / "bin/python"
    python.parent.mkdir(parents=True)
    python.write_text(f'#!/bin/sh\nexec {sys.executable} -I -S "$@"\n')
    python.chmod(0o755)
    return python


def test_the_interpreter_is_the_named_one_then_the_active_one_then_the_project_s(project):
    above, active, named = (
        make_interpreter(project.parent / name) for name in (".venv", "active", "named")
    )
    for python, variables in [
        (above, {}),
        (active, {"VIRTUAL_ENV": active.parents[1]}),
        (named, {"VIRTUAL_ENV": active.parents[1], "TUTTI_PYTHON": named}),
    ]:
        printed = tutti(project, "validate", "flow.py", code=2, **variables).stderr
        assert f"(the distribution tutti-workflows) is not installed for '{python}'" in printed
        assert "pip install tutti" not in printed
    assert (
        "cannot run the Python interpreter"
        in tutti(project, "validate", "flow.py", code=2, TUTTI_PYTHON="/absent").stderr
    )


def test_commands_use_the_built_in_sdk_if_the_interpreter_has_none(node, project):
    venv.create(project / ".venv", symlinks=True)
    bare = {"PYTHONPATH": "", "TUTTI_SERVER": node.url}
    tutti(project, "validate", "flow.py", **bare)
    tutti(project, "push", "flow.py", **bare)
    assert "0.25" in tutti(project, "run", "flow.py:single", **bare).stdout
    assert "0.25" in tutti(project, "debug", "single", "latest", "invert", **bare).stderr
    (project / "flow.py").write_text("import tutti\nraise ValueError('at import')\n")
    printed = tutti(project, "push", "flow.py", code=4, **bare).stderr
    assert "ValueError: at import" in printed and "not installed" not in printed
    assert not any(project.glob(".venv/lib/*/site-packages/*"))


def test_a_bundle_is_uploaded_and_the_files_of_its_run_are_downloaded(node, project):
    data = os.urandom(2_500_000)
    (project / "data.bin").write_bytes(data)
    (project / ".env").write_text("PASSWORD=x")
    (project / "make.sh").write_text(
        "cat data.bin data.bin data.bin data.bin > copy.bin; : > empty.txt; mkdir plots; echo hi > 'plots/a b.txt'"
    )
    (project.parent / "flow.yaml").write_text(BUNDLED)
    out = project.parent / "out"
    done = tutti(project, "run", "../flow.yaml", "--download", out, "-s", node.url)
    assert "environments: .env" in done.stderr
    assert (out / "make/copy.bin").read_bytes() == data * 4
    assert sorted(path.name for path in (out / "make").iterdir()) == [
        "copy.bin",
        "empty.txt",
        "plots",
    ]

    listed = json.loads(node.tutti("run", "files", "bundled").stdout)["files"]
    assert sorted(file["name"] for file in listed) == ["copy.bin", "empty.txt", "plots/a b.txt"]
    assert (
        node.tutti("run", "files", "bundled", 1, "make", "--name", "plots", "-d", "-").stdout
        == "hi\n"
    )
    node.tutti("run", "files", "bundled/1/make", "--name", "plots/*", "--download", out)
    assert (out / "plots/a b.txt").read_text() == "hi\n"
    node.tutti("run", "files", "bundled", "--download", "-", code=4)
    node.tutti("run", "files", "bundled", "--name", "absent", "--download", out, code=4)
    assert (
        "cannot save"
        in node.tutti("run", "files", "bundled", "--download", project / "make.sh", code=4).stderr
    )


@pytest.mark.parametrize(
    ("annotation", "unit"), [("str", "é$x\n"), ("list[int]", [2**62]), ("list[dict]", [{"a": 1}])]
)
def test_a_large_result_is_printed_like_a_small_one(project, node, annotation, unit):
    (project / "flow.py").write_text(
        f"import tutti\n@tutti.step\ndef make(n: int) -> {annotation}:\n    return {unit!r} * n\n"
        f"@tutti.workflow\ndef sized(n: int = 1) -> {annotation}:\n    return make(n)\n"
    )
    for argument, count in (("flow.py", 1), ("sized", 30_000)):
        summary = json.loads(
            tutti(project, "run", argument, "-p", f"n={count}", "-s", node.url).stdout
        )
        assert (
            json.loads(summary["result"]) if annotation == "list[dict]" else summary["result"]
        ) == unit * count
        assert ("result_reference" in summary) == (count > 1)


def write_noop_project(directory, name, *ids):
    (directory / "flow.py").unlink()
    (directory / "tutti.yaml").write_text(f"project: {{name: {name}}}")
    for one in ids:
        (directory / f"{one}.yaml").write_text(
            f"tutti: 2\nworkflow: {{id: {name}.{one}, jobs: [job: {{id: x, type: noop}}]}}"
        )


def test_an_empty_variable_does_not_prune_production(node, project):
    write_noop_project(project, "shop", "a", "b")
    node.tutti("push", project)
    (project / "b.yaml").unlink()
    push = ("push", ".", "--prune", "-s", node.url)
    assert "TUTTI_ENV is empty" in tutti(project, *push, code=2, TUTTI_ENV="").stderr
    assert "shop.b" in tutti(project, *push, "--dry-run", TUTTI_ENV="").stdout
    assert node.get("/workflows/shop.b/overview")["active_version_id"] == 1


@pytest.mark.parametrize(
    ("name", "works"), [("production", True), ("PROD", True), ("staging", False)]
)
def test_a_variable_that_names_production_selects_no_environment(node, project, name, works):
    file = node.file("workflow: {id: plain, jobs: [job: {id: a, type: noop}]}")
    for words in (["runs"], ["run", file]):
        done = tutti(project, *words, "-s", node.url, code=0 if works else 4, TUTTI_ENV=name)
        assert works or "unset TUTTI_ENV" in done.stderr


def test_an_environment_can_be_named_like_production(node, project):
    write_noop_project(project, "named", "flow")
    node.tutti("push", project)
    assert "omit --env" in node.tutti("push", project, "--env", "prod").stderr
    assert "env--named--prod" in node.tutti("run", "named.flow", "--env", "prod").stdout
