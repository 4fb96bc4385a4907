"""`secret import` turns a .env file into variables of the project's steps."""

import pathlib
import subprocess

import pytest
from harness import BIN, PATIENCE
from projects import BOTH_MODES

from tutti._cli.local_secrets import store_local_secrets
from tutti._project.env_file import parse_env_file
from tutti._project.export import export
from tutti._project.variables import append_references, looks_confidential, read_references
from tutti.errors import TuttiError

SOURCE = """
@tutti.step(env={"OWN": "step"}, secrets={"COPY": "shop/DB_PASSWORD"})
def read() -> list[str]:
    print(os.environ["DB_PASSWORD"])
    return [os.environ[name] for name in ("TARGET", "DEBUG", "EMPTY", "OWN")] + [os.environ["COPY"][::-1]]
def main():
    tutti.shell('test "$TARGET" = prod')()
    return read()
"""


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("export A = b c  # d", "b c"),
        ("A=b#c=d", "b#c=d"),
        ("A= # b", ""),
        ('A="b\nB=\\"\\n\\d" # c', 'b\nB="\n\\d'),
        ("A='\\n#'", "\\n#"),
        ("A=1\n\n#A=3\nA=${A}${OUTER}${B:-4}$A", "1x4$A"),
        ("A=C:\\new\nB", "C:\\new"),
    ],
)
def test_values_are_those_of_python_dotenv(text, value):
    assert parse_env_file(text, ".env", {"OUTER": "x"}) == {"A": value}


@pytest.mark.parametrize(
    "line",
    ['B="hunter2', "B: hunter2", "B='a'hunter2", "B=${hunter2}", "B=" + "hunter2" * 5000],
    ids=range(5),
)
def test_an_error_has_the_line_but_not_the_value(line):
    with pytest.raises(TuttiError, match=r"^\.env:3: (?!.*hunter2)"):
        parse_env_file(f'A="\n"\n{line}', ".env", {})


def test_credentials_are_masked_and_settings_are_not():
    for entry in (
        "PGPASSWORD=root",
        "apikey=abcd",
        "GH_PAT=abcd",
        "URL=redis://:abc@db",
        "ODBC=Pwd=abc",
        "HOOK=https://x/T0a1b2c3d4e5f6",
    ):
        assert looks_confidential(*entry.split("=", 1)), entry
    for entry in (
        "MAX_TOKENS=1000",
        "DATA_PATH=/srv/data",
        "URL=http://db:5000",
        "BUCKET=sales-2024-raw",
        "USE_AUTH=true",
        "_AIRFLOW_WWW_USER_PASSWORD=airflow",
        "POSTGRES_PASSWORD=postgres",
    ):
        assert not looks_confidential(*entry.split("=", 1)), entry


def test_new_entries_keep_an_edited_file_intact(tmp_path):
    (path := tmp_path / "tutti-env.toml").write_text('[A]\nsecret = "x/a"')
    append_references(str(path), added := {"B": {"secret": "x/B", "mask": False}})
    assert read_references(str(path)) == {"A": {"secret": "x/a"}} | added


@BOTH_MODES
def test_steps_get_the_imported_variables(node, project, dynamic):
    workflow = project(SOURCE, {"tutti.yaml": "project: {name: shop}"}, dynamic=dynamic)
    (file := pathlib.Path(".env")).write_text(
        "TARGET=prod\r\nDEBUG=1\r\nEMPTY=\r\nOWN=file\r\nDB_PASSWORD=hunter2\r\nPATH=/x", "utf-16"
    )
    assert "tutti secret import" in str(export([workflow])[0].notices)
    printed = subprocess.check_output(
        [BIN / "tutti", "secret", "import", "-s", node.url], text=True
    )
    assert ".env" not in str(export([workflow])[0].notices)
    file.unlink()
    run = node.start(workflow)
    assert run.result(PATIENCE) == ["prod", "1", "", "step", "2retnuh"]
    printed += subprocess.check_output(
        [BIN / "tutti", "logs", run.workflow_id, "-s", node.url], text=True
    )
    assert "***" in printed
    assert "hunter2" not in printed + pathlib.Path("tutti-env.toml").read_text()


def test_a_temporary_server_gets_the_local_values(node, project, monkeypatch):
    monkeypatch.setenv("B", "environment")
    files = {
        "tutti-env.toml": 'A = {secret = "t/A", mask = false}\nB = {secret = "t/B", mask = false}',
        ".env": "A=file\nB=file",
    }
    workflow = project(
        "@tutti.step\ndef read(): return [os.environ[name] for name in 'AB']\ndef main(): return read()",
        files,
    )
    store_local_secrets(node, str(pathlib.Path.cwd()))
    assert node.start(workflow).result(PATIENCE) == ["file", "environment"]
