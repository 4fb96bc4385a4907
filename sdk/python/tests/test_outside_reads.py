"""A push freezes nothing silently: a function that reads the outside world is dynamic, and frozen variables are named."""

import re
import subprocess
import sys
from collections import Counter

import outside_programs
import pytest
from harness import PATIENCE
from outside_programs import AMBIENT, FILES, OUTSIDE, PURE, compare, source, world

import tutti
from tutti._compile.definition import compile_workflow
from tutti._project.export import export

DYNAMIC = "runs as a dynamic workflow"
FROZEN = "every run gets the same result"


def test_a_run_gives_the_result_of_the_undecorated_code_after_the_world_has_changed(
    node, project, tmp_path
):
    # The others import large libraries, and are in nightly_outside_reads.py.
    seeds = [
        seed
        for seed in range(len(OUTSIDE + PURE))
        if not re.search(
            "import (pandas|polars|pyarrow|numpy)|sklearn", outside_programs.program(seed)[0]
        )
    ]
    assert compare(node, project, tmp_path / "out", seeds[::2]) == Counter(dynamic=10, traced=8)


@pytest.mark.parametrize("expression", OUTSIDE + AMBIENT)
def test_a_read_from_outside_makes_the_function_dynamic(project, tmp_path, expression):
    world(tmp_path / "out", 1)
    assert DYNAMIC in compile_workflow(project(source(expression))).notice


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("expression", PURE)
def test_pure_code_is_traced_without_a_notice(project, expression):
    assert compile_workflow(project(source(expression), FILES)).notice == ""


@pytest.mark.parametrize(
    ("options", "last_line"),
    [
        ({"dynamic": False}, ""),
        ({}, "    tutti.shell('true', trigger_rule='all_done')()"),
    ],
)
def test_a_function_that_has_to_be_traced_gets_a_notice(project, options, last_line):
    text = f"def main():\n    tutti.shell(f'echo {{(OUT / \"marker\").exists()}}')()\n{last_line}"
    (exported,) = export([project(text, **options)])
    assert "echo False" in str(exported.compiled.definition)
    assert re.search(rf"\.py:6: this reads .*marker.*{FROZEN}", "\n".join(exported.notices))


def test_the_clock_is_still_rejected_in_a_function_that_has_to_be_traced(project):
    with pytest.raises(tutti.DefinitionError, match="reads the clock"):
        project(source("time.time()"), dynamic=False).definition()


@pytest.mark.parametrize(
    ("name", "is_pushed"),
    [("tracked", True), ("untracked", False), ("ignored", False), ("id_rsa", False)],
)
def test_only_a_file_in_the_bundle_counts_as_pushed(project, name, is_pushed):
    files = {name: "1", ".gitignore": "ignored"}
    workflow = project(source(f"open({name!r}).read()"), files)
    subprocess.run(
        "git init -q && git add . && git rm -q --cached --ignore-unmatch untracked",
        shell=True,
        check=True,
    )
    (exported,) = export([workflow])
    assert any(file.endswith(f"/{name}") for file in exported.bundle.files) == is_pushed
    assert (f"reads {name!r}, which is not a pushed file" in exported.compiled.notice) != is_pushed


STEPS = """
@tutti.step
def split(): return 1, 2
@tutti.step
def settings(): return {"a": 1, "b": 2}
@tutti.step
def fit(a, b): return a + b
@tutti.step
def tune(a, b=5): return a + b
"""


@pytest.mark.parametrize(
    "call", ["fit(*split())", "tune(*split())", "fit(**settings())", "fit(*settings().values())"]
)
def test_a_function_that_the_tracer_fails_on_runs(node, project, call):
    assert node.start(project(f"{STEPS}def main(): return {call}")).result(PATIENCE) == 3


@pytest.mark.parametrize("body", ["fit(iter([1]), 1)", "fit(os.environ['ONLY_ON_NODES'], 1)"])
def test_a_limit_of_tracing_makes_the_workflow_dynamic(project, body):
    assert DYNAMIC in compile_workflow(project(f"{STEPS}def main(): {body}")).notice
    with pytest.raises(tutti.DefinitionError):
        project(f"{STEPS}def main(): {body}", dynamic=False).definition()


@pytest.mark.parametrize(
    ("body", "problem"),
    [
        ("fit(1)", "missing a required argument"),
        ("fit(split(), undefined)", "NameError"),
        ("fit(1 / 0, 1)", "ZeroDivisionError"),
        ("ThreadPoolExecutor(1).submit(lambda: split()).result()", "Call it directly"),
    ],
)
def test_a_mistake_is_still_rejected_at_the_push(project, body, problem):
    with pytest.raises(tutti.DefinitionError, match=problem):
        project(
            f"from concurrent.futures import ThreadPoolExecutor{STEPS}def main(): {body}"
        ).definition()


SETTINGS = """
import functools, os
def setting(name): return os.environ.get(name, "")
STAGE, PORT = os.getenv("STAGE", "prod"), 1
TOKEN = os.getenv("TOKEN")
TABLE = f"{STAGE}.orders"
CONFIG = {"stage": os.getenv("STAGE"), "token": os.getenv("TOKEN")}
HELPED = setting("STAGE")
if "STAGE" in os.environ:
    SIZE = 1
else:
    SIZE = 2
class Config:
    stage = os.getenv("STAGE")
    token = os.getenv("TOKEN")
class Derived:
    stage = os.getenv("STAGE")
    table = f"{stage}.orders"
def configure():
    global LATE
    LATE = os.getenv("STAGE")
configure()
@functools.cache
def cached(): return os.getenv("STAGE")
cached()
"""
ECHO = """
import settings
from settings import *
@tutti.step
def echo(value, token=TOKEN): return value, TOKEN, os.getenv("TOKEN")
"""


def frozen_names(text):
    found = re.search(r"environment variables as they are at the push: (.*?)\. To change", text)
    return found and found[1]


@pytest.mark.parametrize(
    "code",
    [
        *(
            f"def main(): echo({value})"
            for value in (
                "os.getenv('STAGE')",
                "os.environ['ST' + 'age'.upper()]",
                "'STAGE' in os.environ",
                "os.path.expandvars('$STAGE/a')",
                "setting('STAGE')",
                "cached()",
                "TABLE",
                "HELPED",
                "SIZE",
                "settings.STAGE",
                "CONFIG['stage']",
                "CONFIG.get('stage')",
                "Config.stage",
                "Derived.table",
                "LATE",
            )
        ),
        "def main():\n    from settings import TABLE as table\n    echo(table)",
        "def main():\n    import settings as late\n    echo(late.TABLE)",
        "def main(stage: str = STAGE): echo(stage)",
        "def main(stage: str = STAGE):\n    while echo(TOKEN): pass",
        "@tutti.step(retries=SIZE)\ndef load(): return TOKEN\ndef main(): load()",
        "def table(name=TABLE): return name\ndef main(): echo(table())",
    ],
)
def test_the_push_names_exactly_the_frozen_variables(project, monkeypatch, code):
    monkeypatch.setenv("STAGE", "laptop")
    monkeypatch.setenv("TOKEN", "hunter2")
    notice = compile_workflow(project(ECHO + code, {"settings.py": SETTINGS})).notice
    assert frozen_names(notice) == "STAGE"
    assert "laptop" not in notice


@pytest.mark.parametrize(
    "code",
    [
        "def main(): echo(1)",
        "def main(TOKEN: int = 1): echo(TOKEN)",
        "def main():\n    while echo(STAGE): pass",
    ],
)
def test_a_variable_that_a_run_reads_again_is_not_named(project, code):
    assert not frozen_names(
        compile_workflow(project(ECHO + code, {"settings.py": SETTINGS})).notice
    )


@pytest.mark.parametrize(
    ("value", "names"),
    [
        ("os.getenv('stage'.upper())", "STAGE"),
        ("string.Template('$STAGE').substitute(os.environ)", "STAGE"),
        ("dict(os.environ)['STAGE']", "STAGE, any that its code takes from a copy of os.environ"),
    ],
)
def test_the_command_observes_the_variables_that_an_import_reads(
    project, monkeypatch, tmp_path, value, names
):
    monkeypatch.setenv("STAGE", "laptop")
    workflow = project(
        f"import string\nVALUE = {value}\nOTHER = os.getenv('OTHER')\ndef main(): tutti.shell('echo ' + VALUE)()",
    )
    command = [
        sys.executable,
        "-m",
        "tutti",
        "export",
        f"{workflow.__module__}.py",
        "--out",
        tmp_path / "out",
    ]
    assert (
        frozen_names(subprocess.run(command, capture_output=True, text=True, check=True).stderr)
        == names
    )
