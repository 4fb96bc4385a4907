"""Steps run in their project. The reference is the same file without decorators."""

import ast
import pathlib
import re
import subprocess
import sys

import pytest
from harness import PATIENCE
from projects import BOTH_MODES

import tutti
from tutti._project.export import export

FILES = {
    "a.sql": "",
    "settings.ini": "[tax]\nrate=0.2",
    "data/seed.csv": "seed",
    "data/old.csv": "old",
    "README.md": "text",
    "../shared/helpers/__init__.py": "from units import UNIT",
    "../shared/helpers/late.py": "NAME = 'late'",
    "../shared/units.py": "UNIT = 'kg'",
}
PIPELINE = """
import configparser, glob, sys
sys.path.insert(0, str(Path(__file__).parents[1] / "shared"))
import helpers
DATA, MODELS = Path("data"), Path("models")
@tutti.step
def read(seed: Path):
    from helpers import late
    (settings := configparser.ConfigParser()).read("settings.ini")
    return [glob.glob("*.sql"), settings.get("tax", "rate"), str(seed), seed.read_text(), helpers.UNIT, late.NAME]
@tutti.step
def write(name: str) -> Path:
    (path := MODELS / name).parent.mkdir(parents=True, exist_ok=True)
    path.write_text(name)
    return path
@tutti.step
def clean() -> Path:
    (DATA / "old.csv").unlink(missing_ok=True)
    (DATA / "seed.csv").write_text("SEED")
    return DATA
@tutti.step
def describe(*paths):
    return [[str(path), path.read_text() if path.is_file() else [file.read_text() for file in path.iterdir()]] for path in paths]
@tutti.step
def remove(path: Path):
    path.unlink()
    return os.listdir(OUT)
def main():
    first, second = write("day=1/a.txt"), write("day=2/a.txt")
    return [read(DATA / "seed.csv"), describe(first, second, first, clean()), f"key/{first}", remove(write(str(OUT / "a.txt")))]
"""


@BOTH_MODES
def test_files_have_the_names_and_content_of_the_undecorated_code(node, project, dynamic):
    workflow = project(PIPELINE, FILES, dynamic=dynamic)
    result = (run := node.start(workflow)).result(PATIENCE)
    assert [warning["message"].partition(" only")[0] for warning in run.warnings()] == [
        "the run has changed data/old.csv, data/seed.csv"
    ]
    assert workflow() == result
    project(PIPELINE, FILES)
    source = pathlib.Path(sys.modules[workflow.__module__].__file__).read_text()
    pathlib.Path("plain.py").write_text(re.sub(r"@tutti.*", "", source) + "print(main())")
    assert result == ast.literal_eval(
        subprocess.check_output([sys.executable, "plain.py"], text=True)
    )


def test_many_lost_files_leave_space_for_the_remedy(node, project):
    source = "@tutti.step\ndef track():\n    for n in range(6):\n        Path('data', str(n) * 200).open('a').close()\ndef main():\n    track()"
    (run := node.start(project(source, FILES))).result(PATIENCE)
    assert "use a database server" in run.warnings()[0]["message"]


def test_uncached_reads_are_reported_and_debugging_has_the_files(node, project):
    source = """
@tutti.step(cache="1h")
def read() -> str:
    return next(Path().glob("*.md")).read_text()
def main():
    read()
"""
    with pytest.raises(tutti.RunFailed, match=r"reads the file README\.md"):
        (run := node.start(project(source, FILES))).result(PATIENCE)
    pathlib.Path("README.md").write_text("edited")
    command = [
        sys.executable,
        "-m",
        "tutti",
        "debug",
        run.workflow_id,
        "-s",
        node.url,
        "--local-code",
    ]
    assert "returned 'edited'" in subprocess.check_output(
        command, stderr=subprocess.STDOUT, text=True
    )


ENV = {
    ".env": '\ufeffTARGET=prod\r\n# OLD=1\r\nexport KEY = "a\r\nsecret=x"\r\nSET=1',
    ".gitignore": ".env",
}


@pytest.mark.parametrize(
    ("files", "text", "is_shown"),
    [
        (ENV, ".env is not in the bundle, so steps do not get TARGET, KEY from", True),
        (ENV | {".tuttiignore": "!.env"}, ".env is not", False),
        ({"pylock.toml": 'requires-python = ">=3.13"'}, "Nodes need Python >=3.13", True),
    ],
)
def test_a_push_names_what_steps_lack(project, files, text, is_shown):
    workflow = project(
        PIPELINE + "def configure():\n    import dotenv",
        FILES | files,
        step_defaults={"env": {"SET": "1"}},
    )
    assert (text in "\n".join(export([workflow])[0].notices)) == is_shown
