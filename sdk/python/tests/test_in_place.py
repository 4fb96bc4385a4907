"""Steps that run in the user's directory."""

import os
import sys
from pathlib import Path

import pytest
from harness import PATIENCE
from place_programs import LAYOUTS, compare, push_file, write
from projects import BOTH_MODES
from test_project import make_wheel

from tutti._project.env_file import parse_env_file
from tutti._project.export import export
from tutti.errors import RunFailed
from tutti.testing import Node


@pytest.fixture
def here(project, tmp_path, monkeypatch):
    monkeypatch.setenv("COLOR", "of the shell")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    with Node(in_place=True) as node:
        yield node


@pytest.mark.parametrize(("seed", "layout"), list(enumerate(LAYOUTS)))
@pytest.mark.sample(seed=[0, 2, 4])
def test_two_runs_equal_those_of_the_undecorated_code(tmp_path, monkeypatch, seed, layout):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLOR", "red")
    compare(tmp_path, layout, seed, is_dynamic=seed % 3 == 2)


@pytest.mark.parametrize("is_inline", [True, False])
def test_declared_packages_are_added_if_the_users_python_lacks_them(here, is_inline):
    make_wheel(Path("wheels"))
    wheel = "wheels/tinydep-1.0-py3-none-any.whl"
    metadata = f"""# /// script
# dependencies = ["tinydep"]
# [tool.uv.sources]
# tinydep = {{path = "{wheel}"}}
# ///
"""
    source = """import subprocess, sys
import pytest, tinydep, tutti

@tutti.step
def greet() -> str:
    return subprocess.check_output([sys.executable, "-c", "import tinydep; print(tinydep.GREETING)"], text=True)

@tutti.workflow(id="declared")
def main() -> str:
    return greet()
"""
    Path("declared.py").write_text(metadata * is_inline + source)
    if not is_inline:  # An installed package stays, whatever its version.
        Path("requirements.txt").write_text("-r more.txt\npytest==0.0.1\n")
        Path("more.txt").write_text(f"--no-index\n./{wheel}\n")
    push_file(here, "declared.py")
    assert here.start("declared").result(PATIENCE) == "locked\n"


@BOTH_MODES
def test_a_run_keeps_its_code_when_files_are_edited(here, project, dynamic):
    source = """
@tutti.step
def edit():
    for name in (__file__, "late.py"):
        Path(name).write_text(Path(name).read_text().replace("o" + "ld", "new"))
@tutti.step
def read():
    import late
    raise ValueError("old", late.VALUE)
def main():
    edit()
    read()
"""
    run = here.start(project(source, {"late.py": "VALUE = 'old'"}, dynamic=dynamic))
    with pytest.raises(RunFailed, match="'old', 'old'"):
        run.result(PATIENCE)
    assert {warning["reason"] for warning in run.warnings()} == {"code_changed"}


@BOTH_MODES
@pytest.mark.sample(dynamic=[False])
def test_the_cache_follows_the_files_that_a_step_uses(here, project, dynamic):
    source = """
@tutti.step(cache="1h")
def fit(factor: int) -> int:
    import subprocess
    with open("calls", "a") as file:
        file.write("x")
    size = len(subprocess.check_output("cat data/*.csv", shell=True)) + os.path.exists("extra")
    Path("model").write_text(str(size * factor))
    return size
@tutti.step
def report() -> int:
    Path(os.urandom(4).hex()).touch()
    return int(Path("model").read_text())
def main(factor: int = 1):
    fit(factor)
    return report()
"""
    workflow = project(source, {".gitignore": "data", "data/a.csv": "a"}, dynamic=dynamic)
    for files, factor, result, calls in [
        ({}, 1, 1, 1),
        ({"data/a.csv": "a"}, 1, 1, 1),
        ({"data/a.csv": "bb"}, 1, 2, 2),
        ({"data/b.csv": "c"}, 1, 3, 3),
        ({"extra": ""}, 1, 4, 4),
        ({}, 2, 8, 5),
        ({}, 1, 4, 6),
    ]:
        write(Path(), files)
        assert here.start(workflow, factor=factor).result(PATIENCE) == result
        assert len(Path("calls").read_text()) == calls


ENV_FILE = """# comment
COLOR=of the file
export PLAIN = a b  # comment
QUOTED="two\\nlines # ${PLAIN}"
SINGLE='it\\'s
long'
DEFAULT=${UNSET:-x}${COLOR}
EMPTY=
no value
"""


def test_the_variables_of_the_env_file_yield_to_the_shell_and_to_the_code(here, project):
    source = """
@tutti.step
def read(file: str) -> dict[str, str]:
    if file:  # As `load_dotenv(file)` does.
        os.environ.setdefault(*Path(file).read_text().split("="))
    return {name: os.environ[name] for name in "COLOR PLAIN QUOTED SINGLE DEFAULT EMPTY".split() if name in os.environ}
def main(file: str):
    return read(file)
"""
    workflow = project(source, {".env": ENV_FILE, ".env.test": "PLAIN=other"})
    shell = {"COLOR": "of the shell"}
    expected = parse_env_file(
        ENV_FILE.replace("of the file", "of the shell").removesuffix("no value\n"), "", {}
    )
    for file, variables in (("", expected), (".env.test", shell | {"PLAIN": "other"})):
        assert (run := here.start(workflow, file=file)).result(PATIENCE) == variables
        assert run.warnings() == []
    Path(".env").write_text("PLAIN=edited")
    assert here.start(workflow, file="").result(PATIENCE) == shell | {"PLAIN": "edited"}


def test_top_level_code_that_removes_files_has_a_warning(here, project):
    source = """
Path("db").unlink(missing_ok=True)
@tutti.step
def fill():
    Path("db").write_text("rows")
def main():
    fill()
    fill()
"""
    (run := here.start(project(source))).wait(PATIENCE)
    assert "runs in each step, has changed db" in str(run.warnings())


def test_a_push_packs_only_code_and_only_a_server_in_place_runs_it(node, project):
    files = {
        "big.csv": "1",
        ".env": "A=1",
        "lib/util.py": "",
        "pyproject.toml": "[tool.tutti]\nin_place = true",
    }
    workflow = project(
        "@tutti.step\ndef cwd():\n    return os.getcwd()\ndef main():\n    return cwd()",
        files,
    )
    [exported] = export([workflow], is_local=True, in_place=os.getcwd())
    assert ({Path(file).suffix for file in exported.bundle.files}, exported.notices) == (
        {".py"},
        [],
    )
    assert "#keep-state-between-runs" in " ".join(export([workflow])[0].notices)
    assert node.start(workflow).result(PATIENCE) != os.getcwd()
    push_file(node, sys.modules[workflow.function.__module__].__file__)
    with pytest.raises(RunFailed, match="ran steps in place"):
        node.start(workflow.id).result(PATIENCE)


def test_a_step_gets_the_variables_that_the_workflow_function_sets(here, project):
    source = """
@tutti.step
def read() -> str:
    return os.environ["STORE"]
def main():
    os.environ["STORE"] = "sqlite:///$a.db"
    return read()
"""
    assert (run := here.start(project(source, dynamic=True))).result(PATIENCE) == "sqlite:///$a.db"
    assert run.warnings() == []


PROCESS_STATE = """
import decimal, sqlite3
DATABASE = None
@tutti.step
def third() -> str:
    return str(decimal.Decimal(1) / 3)
@tutti.step
def answer() -> str:
    return str(DATABASE.execute("select 42").fetchone()[0])
def main():
    global DATABASE
"""


@pytest.mark.parametrize(
    ("body", "result", "code"),
    [
        ("decimal.getcontext().prec = 3; return third()", "0.333", "local_call"),
        ("DATABASE = sqlite3.connect(':memory:'); return answer()", "42", "local_call"),
        (
            "decimal.getcontext().prec = 3; return third.submit().result()",
            "0." + "3" * 28,
            "global_changed",
        ),
    ],
)
def test_a_sequential_call_shares_the_state_of_the_workflows_process(
    here, project, body, result, code
):
    run = here.start(project(f"{PROCESS_STATE}    {body}\n", dynamic=True))
    assert run.result(PATIENCE) == result
    assert [warning["reason"] for warning in run.warnings()] == [code]


LOGGING = """
import logging
def get_logger(handler=logging.FileHandler, target="etl.log"):
    if not (log := logging.getLogger("etl")).handlers:
        log.addHandler(handler(target))
    return log
class Job:
    def __init__(self):
        self.log = get_logger()
@tutti.step
def set_up(): get_logger()
@tutti.step
def work(given=None): {}.error("record")
def main():
    {}
"""
BY_NAME = "logging.getLogger('etl')"


@pytest.mark.parametrize(
    ("logger", "body", "records", "reasons"),
    [
        ("given", "work(logging.LoggerAdapter(get_logger(), None))", 1, ["local_call"]),
        ("given.log", "work(Job())", 1, ["local_call"]),
        (BY_NAME, "logging.basicConfig(filename='etl.log'); work()", 1, ["local_call"]),
        ("get_logger()", "get_logger(); work()", 1, []),
        ("given", "work(get_logger(logging.StreamHandler, None))", 0, []),
        (BY_NAME, "set_up(); work()", 0, ["global_changed"]),
    ],
)
@pytest.mark.sample(logger=[BY_NAME])
def test_a_log_file_has_the_records_of_steps_or_the_run_has_a_warning(
    here, project, logger, body, records, reasons
):
    (run := here.start(project(LOGGING.format(logger, body), dynamic=True))).result(PATIENCE)
    log = Path("etl.log")
    assert (log.read_text().count("record") if log.exists() else 0) == records
    assert [warning["reason"] for warning in run.warnings()] == reasons


def test_with_a_copy_a_step_that_misses_a_log_file_has_a_warning(node, project):
    source = LOGGING.format(BY_NAME, "get_logger(); work()")
    (run := node.start(project(source))).result(PATIENCE)
    assert "the handlers of a logger" in str(run.warnings())
