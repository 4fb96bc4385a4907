"""A project has the same packages, metadata and variables on the node as where it was pushed."""

import os
import subprocess
import sys

import pytest
from test_project import SOURCES, bundle_of, cli, export, make_wheel, write

import tutti
from tutti._project.environment import describe_environment
from tutti._project.lock import find_lock

FLOW = """
import tutti

@tutti.step
def probe() -> str:
    return repr({})

@tutti.workflow
def {}() -> str:
    return probe()
"""


def project(name, *dependencies):
    return f'[project]\nname = "{name}"\nversion = "1.2"\nrequires-python = ">=3.10"\ndependencies = {list(dependencies)}\n'


def lock(root):
    subprocess.run(
        [sys.executable, "-m", "uv", "lock", "--offline", "--quiet"], cwd=root, check=True
    )


def test_variables_that_are_set_before_an_import_take_effect(node, tmp_path):
    head = "import os\nos.environ['OPENBLAS_NUM_THREADS'] = '1'\nimport numpy, threadpoolctl"
    write(
        tmp_path,
        {
            "flow.py": head
            + FLOW.format("threadpoolctl.threadpool_info()[0]['num_threads']", "threads")
        },
    )
    assert "Steps run with the node's Python, which must have numpy, threadpoolctl" in cli(
        node, tmp_path, "run", "flow.py"
    )
    assert node.get_run("threads").result() == "1"


@pytest.mark.parametrize(
    ("head", "preload"),
    [
        (
            "import os, json\nA = os.environ['PATH'], os.environ.get('B'), 'C' in os.environ\nimport csv",
            ["os", "json", "csv"],
        ),
        ("import json, os\nos.environ.setdefault('A', '1')\nimport csv", ["json", "os"]),
        ("import json, settings, csv", ["json", "os"]),
        ("from os import environ as variables\nvariables['A'] = '1'\nimport csv", []),
        ("import os\ndef early():\n    import csv\ndef late():\n    os.putenv('A', '1')", ["os"]),
        ("import os\ndef early():\n    import json", ["os", "json"]),
    ],
)
def test_only_what_is_imported_before_a_variable_is_set_is_preloaded(tmp_path, head, preload):
    write(
        tmp_path,
        {
            "flow.py": head + FLOW.format(1, "flow"),
            "settings.py": "import os\nos.environ |= {'A': '1'}",
        },
    )
    settings = export(tmp_path, "flow.py")["workflows"][0]["definition"]["workflow"]["steps"][0][
        "step"
    ]["params"]["python"]["value"]
    assert settings.get("preload", {"value": []})["value"] == preload


def test_a_package_finds_its_metadata(node, tmp_path, monkeypatch):
    package = (
        "import importlib.metadata\nVERSION = importlib.metadata.version('pipeline')"
        + FLOW.format("VERSION", "versioned")
    )
    write(
        tmp_path,
        {
            "project/pipeline/__init__.py": package,
            "project/flow.py": "from pipeline import versioned",
            "site/pipeline-1.0.dist-info/METADATA": "Metadata-Version: 2.1\nName: pipeline\nVersion: 1.0\n",
        },
    )
    monkeypatch.setenv("PYTHONPATH", f"{os.environ['PYTHONPATH']}:{tmp_path / 'site'}")
    cli(node, tmp_path / "project", "run", "flow.py")
    assert node.get_run("versioned").result() == "'1.0'"


def test_a_member_of_a_workspace_gets_its_siblings_and_the_lock(node, tmp_path):
    make_wheel(tmp_path / "wheels")
    probe = "(shared.greeting(), importlib.metadata.version('my-shared'))"
    write(
        tmp_path,
        {
            "pyproject.toml": f'[tool.uv.workspace]\nmembers = ["packages/*"]\n{SOURCES}my-shared = {{workspace = true}}\n',
            "packages/app/pyproject.toml": project("app", "My_Shared>=1"),
            "packages/app/flow.py": "import importlib.metadata, shared"
            + FLOW.format(probe, "member"),
            "packages/shared/pyproject.toml": project("my-shared", "tinydep"),
            "packages/shared/src/shared/__init__.py": "def greeting():\n    import tinydep\n    return tinydep.GREETING",
            "packages/other/pyproject.toml": project("other"),
        },
    )
    lock(tmp_path)
    said = cli(node, tmp_path, "run", "packages/app/flow.py")
    assert "Steps run with the 1 package of the workspace's uv.lock" in said
    assert "warning" not in said
    assert node.get_run("member").result() == "('locked', '1.2')"
    assert not [
        name
        for name in bundle_of(export(tmp_path, "packages/app/flow.py")).namelist()
        if "other" in name
    ]


def test_a_member_of_a_workspace_with_a_stale_lock_is_rejected(node, tmp_path):
    write(
        tmp_path,
        {
            "pyproject.toml": '[tool.uv.workspace]\nmembers = ["packages/*"]\n',
            "packages/app/pyproject.toml": project("app"),
            "packages/app/flow.py": FLOW.format(1, "stale_member"),
        },
    )
    lock(tmp_path)
    write(tmp_path, {"packages/added/pyproject.toml": project("added")})
    said = cli(node, tmp_path, "run", "packages/app/flow.py", code=4)
    assert f"cannot use {tmp_path / 'uv.lock'}. Run `uv lock`" in said


def test_an_import_that_the_lock_lacks_is_reported_at_the_push_and_in_the_step(node, tmp_path):
    head = "import yaml\ntry:\n    import optional\nexcept ImportError:\n    pass\ndef later():\n    import helper, absent"
    write(
        tmp_path,
        {
            "pyproject.toml": project("p"),
            "flow.py": head + FLOW.format(1, "unlocked"),
            "helper.py": "",
        },
    )
    lock(tmp_path)
    said = cli(node, tmp_path, "run", "flow.py", code=1)
    assert [line.split(",")[0] for line in said.splitlines() if line.startswith("warning: ")] == [
        "warning: flow.py imports absent",
        "warning: flow.py imports yaml",
    ]
    assert "uv add PyYAML" in said
    assert (
        "No module named 'yaml'. The step runs with the packages of the project's lock"
        in node.get_run("unlocked").logs("probe", "stderr")
    )


def test_a_package_outside_the_project_is_reported_at_the_push(tmp_path):
    pyproject = (
        project("app", "lib") + '[tool.uv.sources]\nlib = {path = "../lib", editable = true}\n'
    )
    write(
        tmp_path,
        {
            "app/pyproject.toml": pyproject,
            "app/flow.py": FLOW.format(1, "flow"),
            "lib/pyproject.toml": project("lib"),
        },
    )
    lock(tmp_path / "app")
    _, warnings = describe_environment(
        find_lock(str(tmp_path / "app"), None, None), {}, [str(tmp_path / "app")], [None]
    )
    assert [warning.split(",")[0] for warning in warnings] == ["uv.lock has a package at ../lib"]


@pytest.mark.parametrize(
    "directory, is_own",
    [
        ("home/.local/lib/python3/site-packages", False),
        ("usr/lib/python3/dist-packages", False),
        ("shared", True),
    ],
)
def test_packages_of_the_user_site_and_the_system_are_not_searched_as_own_code(
    tmp_path, directory, is_own
):
    write(tmp_path, {f"{directory}/large.py": "def f(): pass"})
    program = (
        f"import site; site.addsitedir({str(tmp_path / directory)!r})\n"
        "import large, tutti._trace.ownership as o; print(o.is_own_function(large.f))"
    )
    variables = os.environ | {"PYTHONPATH": os.path.dirname(tutti.__path__[0])}
    assert subprocess.check_output(
        [sys.executable, "-c", program], env=variables, text=True
    ).strip() == str(is_own)
