"""`python -m tutti export`, bundles, locks, and the CLI on Python files."""

import json
import os
import subprocess
import sys
import zipfile

import pytest
from harness import BIN, PATIENCE

import tutti
from tutti._project.ignore import IgnoreRules
from tutti._project.layout import list_files

FLOW = """\
import tutti
from helpers import GREETING
print("loading")

@tutti.step
def greet(name: str, times: int) -> str:
    if not times:
        raise ValueError("no times")
    return f"{GREETING} {name}" * times

@tutti.workflow
def hello(name: str = "world", times: int = 1) -> str:
    return greet(name, times)
"""


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def export(root, source, code=0):
    out = root.parent / f"{root.name}-out"
    done = subprocess.run(
        [sys.executable, "-m", "tutti", "export", source, "--out", out],
        cwd=root,
        capture_output=True,
        text=True,
        env=os.environ | {"UV_OFFLINE": "1", "UV_CACHE_DIR": str(out / "cache")},
        check=False,
    )
    assert done.returncode == code, done.stderr
    return json.loads(done.stdout) if code == 0 else done.stderr


def bundle_of(manifest):
    return zipfile.ZipFile(manifest["workflows"][-1]["blobs"][0]["path"])


def test_a_bundle_has_the_project_without_ignored_and_private_files(tmp_path):
    write(
        tmp_path,
        {
            "pyproject.toml": "",
            "flows/daily.py": FLOW,
            "src/helpers.py": "import json\nGREETING = 'hi'",
            "sql/a.sql": "",
            ".env": "A=1",
            "keys/a.pem": "",
            "data/big.csv": "",
            ".gitignore": "data/\nhelpers.py\n",
            "venv/pyvenv.cfg": "",
        },
    )
    manifest = export(tmp_path, "flows/daily.py")
    names = bundle_of(manifest).namelist()
    own = {name for name in names if not name.startswith(".tutti/")}
    assert own == {".gitignore", "pyproject.toml", "flows/daily.py", "src/helpers.py", "sql/a.sql"}
    assert ".tutti/lib/tutti/_runtime/runner.py" in names
    assert manifest["workflows"][0]["definition"]["workflow"]["steps"][0]["step"]["params"][
        "python"
    ]["value"]["preload"]["value"] == ["json"]
    os.utime(tmp_path / "sql/a.sql", (0, 0))
    assert (
        export(tmp_path, "flows/daily.py:hello")["workflows"][0]["blobs"]
        == manifest["workflows"][0]["blobs"]
    )


def test_ignore_rules_agree_with_git(tmp_path):
    patterns = "\ufeff*.log\r\n!keep.log\r\n/top\r\nbuild/\r\ndocs/**/tmp\r\na?c \r\n[0-3]x\r\n\\#hash\r\nout/**\r\n!out/yes\r\n"
    paths = [
        "a.log",
        "keep.log",
        "d/b.log",
        "top",
        "d/top",
        "build/a",
        "d/build",
        "docs/tmp",
        "docs/a/b/tmp",
        "abc",
        "a/c",
        "2x",
        "4x",
        "#hash",
        "out/no",
        "out/yes",
        "d/e/own",
        "own",
    ]
    write(
        tmp_path,
        {".gitignore": patterns, "d/.gitignore": "own\n!b.log", **dict.fromkeys(paths, "")},
    )
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    listed = subprocess.check_output(
        ["git", "ls-files", "--others", "--exclude-per-directory=.gitignore"],
        cwd=tmp_path,
        text=True,
    )
    assert sorted(
        os.path.relpath(path, tmp_path) for path in list_files(str(tmp_path)).included
    ) == sorted(listed.splitlines())
    assert not IgnoreRules().extended("/", ["[z-a]"]).ignores("/b", False)


def test_only_tuttiignore_can_include_a_file_that_looks_private(tmp_path):
    write(
        tmp_path,
        {
            ".gitignore": "!.env\n*.csv",
            ".tuttiignore": "!ca.pem\n!small.csv",
            **dict.fromkeys([".env", "ca.pem", "key.pem", "small.csv", "big.csv"], ""),
        },
    )
    files = list_files(str(tmp_path))
    assert list(map(os.path.basename, files.included)) == [
        ".gitignore",
        ".tuttiignore",
        "ca.pem",
        "small.csv",
    ]
    assert list(map(os.path.basename, files.left_out)) == [".env", "key.pem"]
    (tmp_path / ".tuttiignore").write_text("*.csv\r\n", encoding="utf-16")
    with pytest.raises(tutti.TuttiError, match="save it as UTF-8"):
        list_files(str(tmp_path))


def test_a_push_from_the_client_names_what_it_leaves_out(node, tmp_path):
    left_out = [".svn/entries", "id_rsa.old", "local.cfg"]
    write(
        tmp_path,
        {
            ".git/info/exclude": "*.cfg\n",
            ".gitignore": "!shared.cfg\n*.log",
            "flow.py": """\
import tutti

@tutti.step
def count() -> int:
    return 1

@tutti.workflow(id="left-out", owner="ana")
def flow() -> None:
    count()

if __name__ == "__main__":
    tutti.Client().push(flow)
""",
            **dict.fromkeys([*left_out, "shared.cfg", "a.log"], ""),
        },
    )
    done = subprocess.run(
        [sys.executable, "flow.py"],
        cwd=tmp_path,
        env=os.environ | {"TUTTI_SERVER": node.url},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (
        ": .svn, id_rsa.old, local.cfg. To include one, add the line !NAME to .tuttiignore"
        in done.stderr
    )
    write(tmp_path, {".tuttiignore": "!.svn\n!id_rsa.old\n!local.cfg"})
    assert {*left_out, "shared.cfg"} < set(bundle_of(export(tmp_path, "flow.py")).namelist())


def test_only_a_rule_with_its_name_includes_a_generated_directory(tmp_path):
    write(
        tmp_path,
        {
            ".tuttiignore": "*\n!*/\n!*.py\n!node_modules/",
            **dict.fromkeys(
                ["src/a.py", "venv/pyvenv.cfg", "venv/b.py", ".tox/c.py", "node_modules/d.py"], ""
            ),
        },
    )
    assert list(map(os.path.basename, list_files(str(tmp_path)).included)) == ["d.py", "a.py"]


def test_a_list_that_is_too_long_fails_with_a_remedy(node, tmp_path):
    write(
        tmp_path,
        {
            "flow.py": """\
import tutti

@tutti.step
def read(path: str) -> str:
    return open(path).read()

@tutti.step
def paths() -> list[str]:
    return ["x" * 400_000] * 2

@tutti.workflow
def remedies() -> list[str]:
    return [read(path) for path in tutti.each(paths())]
""",
        },
    )
    cli(node, tmp_path, "push", "flow.py")
    with pytest.raises(tutti.RunFailed) as raised:
        node.start("remedies").result(PATIENCE)
    assert "use a file" in raised.value.failures["paths"]


def test_a_project_that_is_too_large_names_its_largest_entry(tmp_path):
    write(tmp_path, {"flow.py": FLOW, "helpers.py": "GREETING = ''"})
    (tmp_path / "model.bin").write_bytes(os.urandom(1 << 20) * 65)
    assert "model.bin (65.0 MiB)" in export(tmp_path, "flow.py", code=2)


def make_wheel(directory):
    directory.mkdir()
    with zipfile.ZipFile(directory / "tinydep-1.0-py3-none-any.whl", "w") as wheel:
        wheel.writestr("tinydep.py", "GREETING = 'locked'")
        wheel.writestr(
            "tinydep-1.0.dist-info/METADATA", "Metadata-Version: 2.1\nName: tinydep\nVersion: 1.0\n"
        )
        wheel.writestr(
            "tinydep-1.0.dist-info/WHEEL",
            "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        )
        wheel.writestr("tinydep-1.0.dist-info/RECORD", "")


SOURCES = '[tool.uv.sources]\ntinydep = {path = "wheels/tinydep-1.0-py3-none-any.whl"}\n'
LOCKED_FLOW = """\
import tutti

@tutti.step
def show() -> None:
    import tinydep
    print(tinydep.GREETING)

@tutti.workflow
def locked():
    show()
"""


def cli(node, root, *words, code=0):
    done = subprocess.run(
        [BIN / "tutti", *words],
        cwd=root,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
        env=os.environ | {"TUTTI_SERVER": node.url, "TUTTI_USER": "ana", "UV_OFFLINE": "1"},
    )
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.mark.parametrize("kind", ["project", "script"])
def test_a_step_runs_with_the_locked_dependencies(node, tmp_path, kind):
    make_wheel(tmp_path / "wheels")
    if kind == "project":
        project = f'[project]\nname = "p"\nversion = "0"\nrequires-python = ">=3.10"\ndependencies = ["tinydep"]\n{SOURCES}'
        write(tmp_path, {"flow.py": LOCKED_FLOW, "pyproject.toml": project})
        subprocess.run(
            [sys.executable, "-m", "uv", "lock", "--offline", "--quiet"], cwd=tmp_path, check=True
        )
    else:
        metadata = f'/// script\nrequires-python = ">=3.10"\ndependencies = ["tutti-workflows>=0.1", "tinydep"]\n{SOURCES}///'
        write(
            tmp_path,
            {"flow.py": "".join(f"# {line}\n" for line in metadata.splitlines()) + LOCKED_FLOW},
        )
    cli(node, tmp_path, "run", "flow.py")
    assert node.get_run("locked").logs("show") == "locked\n"


def test_an_installed_package_does_not_hide_a_directory_of_the_project(node, tmp_path):
    installed, project = tmp_path / "installed", tmp_path / "project"
    write(
        installed,
        {
            "utils/__init__.py": "",
            "utils/rates.py": "RATE = 1",
            "lazy.py": "",
            "datasets/__init__.py": "SIZE = 3",
        },
    )
    write(installed, {"utils/tax/__init__.py": "", "utils/tax/vat.py": "VAT = 0"})
    write(project, {"utils/tax/vat.py": "VAT = 5"})
    write(
        project,
        {
            "utils/rates.py": "RATE = 2",
            "lazy/fees.py": "FEE = 4",
            "datasets/prepare.py": "",
            "flow.py": f"""\
import multiprocessing
import tutti
from utils import rates
from utils.tax.vat import VAT

def rate():
    return rates.RATE

@tutti.step(env={{"PYTHONPATH": "{installed}"}}, retries=0)
def read() -> list[int]:
    from datasets import SIZE
    from lazy.fees import FEE
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        return [rate(), SIZE, FEE, VAT, pool.apply(rate)]

@tutti.workflow
def hidden() -> list[int]:
    return read()
""",
        },
    )
    cli(node, project, "run", "flow.py")
    assert node.get_run("hidden").result() == [2, 3, 4, 5, 2]


def test_the_cli_runs_a_file_and_shows_the_traceback_of_a_failure(node, tmp_path):
    write(tmp_path, {"my-flow.py": FLOW, "helpers.py": "GREETING = 'hi'"})
    cli(node, tmp_path, "run", "my-flow.py", "-p", "name=007", "-p", "times=2")
    assert node.get_run("hello").result() == "hi 007hi 007"
    cli(node, tmp_path, "run", "my-flow.py:hello", "-p", "times=0", code=1)
    shown = cli(node, tmp_path, "run", "errors", "hello", "latest", "-o", "text")
    assert "ValueError: no times" in shown
    assert "my-flow.py" in shown
    assert "runner.py" not in shown


def test_yaml_calls_a_plain_function_by_its_annotations(node, tmp_path):
    write(
        tmp_path,
        {
            "etl.py": "import datetime as dt\ndef load(day: dt.date, n):\n    return {'weekday': day.weekday(), 'n': n}\n",
            "flow.yaml": "workflow:\n  id: declared\n  owner: ana\n  jobs:\n"
            "    - job: {id: load, bundle: ., retry: {errors: 0},\n"
            "            python: {function: 'etl:load', args: {day: '2024-01-03', n: '5'}}}\n",
        },
    )
    cli(node, tmp_path, "run", "flow.yaml")
    outputs = node.get_run("declared").outputs()["load"]
    assert (outputs["weekday"], outputs["n"]) == (2, "5")


@pytest.mark.parametrize(
    ("files", "source", "message"),
    [
        ({"flow.py": "import missing_module"}, "flow.py", 'flow.py", line 1'),
        ({"flow.py": "x = 1"}, "flow.py", "defines no workflow"),
        ({"flow.py": FLOW, "helpers.py": "GREETING = ''"}, "flow.py:other", "the file has hello"),
        ({"random.py": FLOW}, "random.py", "rename the file"),
        (
            {"flow.py": "import tutti\n@tutti.workflow\ndef loop() -> None:\n    loop()"},
            "flow.py",
            "flow.py:2: error: the workflow loop calls itself",
        ),
        ({}, "flow.py", "no such file"),
    ],
)
def test_a_bad_file_gets_a_message_without_our_frames(tmp_path, files, source, message):
    write(tmp_path, {f"flows/{name}": text for name, text in files.items()})
    error = export(tmp_path, f"flows/{source}", code=2)
    assert message in error
    assert "/tutti/" not in error


def test_a_step_imports_neither_the_tracer_nor_the_client():
    program = "import sys, tutti._runtime.runner, tutti; tutti.step, tutti.workflow, tutti.each; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-S", "-c", program], text=True).split()
    assert [
        name
        for name in loaded
        if name.startswith(
            ("tutti._trace", "tutti._compile", "tutti.client", "http", "ssl", "inspect")
        )
    ] == []
