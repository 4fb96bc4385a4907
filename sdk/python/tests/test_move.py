"""A project moves from the user's directory to a server. Each test follows the remedy that it gets."""

import json
import os
import subprocess
from pathlib import Path

import pytest
from harness import BIN, PATIENCE
from projects import BOTH_MODES

from tutti._project.export import export
from tutti.errors import DefinitionError, RunFailed

TOKEN = "hunter2-hunter2"
READ_TOKEN = "@tutti.step\ndef read():\n    return len(TOKEN)\ndef main():\n    return read()"


def tutti(node, *arguments, code=0):
    command = [BIN / "tutti", "--server", node.url, *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=PATIENCE)
    assert done.returncode == code, done.stderr
    return done


def write(name, source, **files):
    """Writes a workflow file without importing it."""
    source = source.replace("def main", f"@tutti.workflow(id='{name}.main')\ndef main")
    for file, text in {f"{name}.py": f"import os, tutti\n{source}", **files}.items():
        Path(file).parent.mkdir(exist_ok=True)
        Path(file).write_text(text)


def messages(run):
    return "\n".join(warning["message"] for warning in run.warnings())


def notices(workflow):
    return "\n".join(export([workflow])[0].notices)


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(
    ("name", "top_level", "target"),
    [
        ("subscript", "TOKEN = os.environ['TOKEN']", "subscript.py"),
        ("settings", "from conf import base\nTOKEN = base.TOKEN or exit(1)", "settings.py"),
        ("library", "import string\nTOKEN = string.Template('$TOKEN').substitute(os.environ)", "."),
    ],
)
@pytest.mark.sample(name=["settings"])
def test_top_level_code_gets_the_variables_of_the_env_file(node, name, top_level, target):
    files = {".env": f"TOKEN={TOKEN}", "conf/base.py": "import os\nTOKEN = os.getenv('TOKEN')"}
    write(name, f"{top_level}\n{READ_TOKEN}", **files)
    if target == ".":
        Path("tutti.yaml").write_text(f"project: {{name: {name}}}")
    assert "steps do not get TOKEN" in tutti(node, "push", target).stderr
    with pytest.raises(RunFailed, match="the step reads TOKEN"):
        node.start(f"{name}.main").result(PATIENCE)
    tutti(node, "secret", "import", ".env")
    pushed = tutti(node, "push", target)
    assert "secret import" not in pushed.stderr and TOKEN not in pushed.stdout
    assert json.loads(tutti(node, "run", f"{name}.main", "-o", "json").stdout)["result"] == str(
        len(TOKEN)
    )


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize("argument", ["TOKEN", "TOKEN[::-1]"])
def test_a_secret_of_the_env_file_does_not_enter_the_definition(node, argument):
    source = f"TOKEN = os.environ['TOKEN']\n@tutti.step\ndef use(token): pass\ndef main():\n    use({argument})"
    write("frozen", source, **{".env": f"TOKEN={TOKEN}"})
    assert "would keep TOKEN from .env" in tutti(node, "push", "frozen.py", code=4).stderr


@pytest.mark.usefixtures("project")
def test_a_push_that_works_without_the_env_file_does_not_read_it(node):
    source = "MODE = os.getenv('MODE', 'default')\n@tutti.step\ndef echo(): return MODE\ndef main():\n    return echo()"
    write("unchanged", source, **{".env": "MODE=laptop"})
    assert "loaded again" not in tutti(node, "push", "unchanged.py").stderr
    write("unchanged", "1 / 0")
    assert "loaded again" not in tutti(node, "push", "unchanged.py", code=4).stderr
    # The check of the first workflow looks up the variables of .env. That is no read by the code.
    write("unchanged", f"TOKEN = ''\n{READ_TOKEN}\n@tutti.workflow\ndef second():\n    absent")
    assert "loaded again" not in tutti(node, "push", "unchanged.py", code=4).stderr


ENV_FILE = {".env": f"TABLE=orders_prod\nAPI_KEY={TOKEN}"}
IMPORTED = {"tutti-env.toml": 'TABLE = {secret = "t", mask = false}\nAPI_KEY = {secret = "k"}'}
LOAD = "@tutti.step\ndef load(table, key): return f'{table} {key is not None}'\n"
VARIABLES = "os.getenv('TABLE', 'orders_dev'), os.getenv('API_KEY')"
READ_AT_PUSH = f"{LOAD}def main():\n    return load({VARIABLES})"


@pytest.mark.usefixtures("project")
def test_a_project_does_not_move_with_the_defaults_of_its_variables(node):
    write("defaults", READ_AT_PUSH, **ENV_FILE)
    rejection = "defaults.py:6: error: main reads API_KEY, TABLE at the push"
    assert rejection in tutti(node, "push", "defaults.py", code=4).stderr
    tutti(node, "secret", "import", ".env")
    errors = tutti(node, "push", "defaults.py", code=4).stderr
    assert rejection in errors and "inside a step" in errors
    step = f"@tutti.step\ndef run(): return load.function({VARIABLES})\n"
    write("defaults", f"{LOAD}{step}def main():\n    return run()")
    assert (
        "orders_prod True"
        in tutti(node, "run", "--no-in-place", "defaults.py", "-o", "json").stdout
    )


@pytest.mark.parametrize(
    "source",
    [
        READ_AT_PUSH,
        f"ARGUMENTS = {VARIABLES}\n{LOAD}def main():\n    load(*ARGUMENTS)",
        f"{LOAD}def main(table: str = os.getenv('TABLE', 'dev')):\n    while load(table, 1): pass",
    ],
    ids=["function", "global", "dynamic"],
)
def test_a_checkout_without_the_env_file_knows_the_imported_variables(project, source):
    workflow = project(source, IMPORTED | {"tutti.yaml": "project: {name: a}"})
    with pytest.raises(DefinitionError, match="TABLE at the push") as rejection:
        export([workflow])
    assert "fall back" not in str(rejection.value)


def test_a_copy_of_the_environment_has_a_warning(project):
    source = f"{LOAD}def main():\n    load(dict(os.environ).get('TABLE'), None)"
    assert "which lacks API_KEY, TABLE" in notices(project(source, ENV_FILE))


@pytest.mark.parametrize("files", [ENV_FILE, IMPORTED], ids=["env_file", "imported"])
def test_an_exported_secret_is_rejected_unless_the_push_is_in_place(project, monkeypatch, files):
    monkeypatch.setenv("TABLE", "orders_prod")
    monkeypatch.setenv("API_KEY", TOKEN)
    workflow = project(READ_AT_PUSH, files)
    with pytest.raises(DefinitionError, match="would keep API_KEY from"):
        export([workflow])
    [exported] = export([workflow], is_local=True, in_place=os.getcwd())
    assert TOKEN in str(exported.compiled.definition)


def test_an_exported_setting_and_a_variable_outside_the_project_are_kept(project, monkeypatch):
    monkeypatch.setenv("TABLE", "orders_prod")
    source = READ_AT_PUSH.replace("API_KEY", "OPTIONAL")
    [exported] = export([project(source, ENV_FILE | IMPORTED)])
    assert "orders_prod" in str(exported.compiled.definition)
    assert "warning" not in str(exported.notices)


def test_a_variable_that_the_function_sets_is_not_missing(project):
    body = "os.environ['TABLE'] = 'orders_prod'\n    load(os.environ['TABLE'], None)"
    workflow = project(
        f"{LOAD}def main():\n    {body}",
        ENV_FILE | IMPORTED,
    )
    assert "dynamic workflow: this changes an environment variable" in notices(workflow)


def test_a_rehearsal_says_that_the_import_needs_a_server(project):
    workflow = project(f"TOKEN = os.getenv('TOKEN')\n{READ_TOKEN}", {".env": "TOKEN=1"})
    assert "`tutti dev` is running" in str(export([workflow], is_local=True)[0].notices)
    assert "`tutti dev` is running" not in notices(workflow)


def test_the_list_of_what_stays_behind_follows_the_project(project, monkeypatch):
    workflow = project(f"TOKEN = ''\n{READ_TOKEN}")
    assert "To keep state" in notices(workflow) and ".env" not in notices(workflow)
    Path(".env").write_text("A=1\nPATH=/bin")
    assert "tutti secret import" in notices(workflow)
    Path("tutti-env.toml").write_text('A = {secret = "x"}')
    assert "tutti secret import" not in notices(workflow)
    monkeypatch.setenv("TUTTI_EXPORT_KEPT_PROJECT", "shop")  # The workflow's ID is outside it.
    assert "do not reach the next run" in notices(workflow)


@BOTH_MODES
def test_files_below_a_stored_path_of_an_earlier_step_are_reported_as_lost(node, project, dynamic):
    source = """
import sqlite3
def store():
    db = sqlite3.connect("tracking.db", isolation_level=None)
    db.execute("create table if not exists artifacts as select ? as root", [os.path.abspath("runs")])
    return db
@tutti.step
def prepare():
    store()
@tutti.step
def train():
    [root] = store().execute("select root from artifacts").fetchone()
    Path(root).mkdir(parents=True, exist_ok=True)
    Path(root, "model").touch()
    store().execute("create table models(name)")
def main():
    prepare()
    train()
"""
    (run := node.start(project(source, dynamic=dynamic))).result(PATIENCE)
    assert "Files that this step writes there are lost" in messages(run)


@pytest.mark.parametrize("is_local_call", [False, True])
def test_the_warning_about_state_has_only_remedies_that_apply(node, project, is_local_call):
    source = f"""
import sqlite3
@tutti.step(**OPTIONS)
def load(db):
    (db or sqlite3.connect("a.db")).execute("create table t(x)")
def main():
    load({"sqlite3.connect('a.db')" if is_local_call else None})
"""
    (run := node.start(project("OPTIONS = {}" + source, dynamic=True))).result(PATIENCE)
    assert "To keep state" in messages(run) and "absolute path" not in messages(run)
    assert ("output_files" in messages(run)) != is_local_call
    if not is_local_call:
        declared = project("OPTIONS = {'output_files': ['a.db']}" + source, dynamic=True)
        (run := node.start(declared)).result(PATIENCE)
        assert not messages(run)


def test_an_open_tracking_run_is_passed_by_its_id(node, project):
    source = """
import contextlib, sys, wave as mlflow
def start_run(run_id="new"):
    mlflow._run = run_id
    os.environ.setdefault("_MLFLOW_TELEMETRY_SESSION_ID", "1")
    (stack := contextlib.ExitStack()).callback(setattr, mlflow, "_run", None)
    return stack
mlflow.start_run = start_run
mlflow.active_run = lambda: getattr(mlflow, "_run", None)
sys.modules["mlflow.tracking.fluent"] = mlflow
@tutti.step
def train(run_id):
    return mlflow.active_run()
def main():
    mlflow.start_run()
    return train(mlflow.active_run())
"""
    (run := node.start(project(source, dynamic=True))).result(PATIENCE)
    assert "start_run(run_id=run_id)" in messages(run) and "top level" not in messages(run)
    source = source.replace(
        "    return mlflow", "    with mlflow.start_run(run_id=run_id):\n        return mlflow"
    )
    assert (run := node.start(project(source, dynamic=True))).result(PATIENCE) == "new"
    assert not messages(run)


@pytest.mark.parametrize(("config", "warns"), [({}, False), ({"disable": False}, True)])
def test_importing_a_flavor_of_mlflow_is_no_autologging(node, project, config, warns):
    source = f"""
import sys, wave as mlflow
mlflow.AUTOLOGGING_INTEGRATIONS = dict()
sys.modules["mlflow.utils.autologging_utils"] = mlflow
@tutti.step
def train():
    sys.modules["mlflow.utils.autologging_utils"].AUTOLOGGING_INTEGRATIONS["sklearn"] = {config}
def main():
    train()
    train()
"""
    (run := node.start(project(source, dynamic=True))).result(PATIENCE)
    assert ("autologging" in messages(run)) == warns


@pytest.mark.usefixtures("project")
def test_a_file_outside_the_project_is_explained(node, monkeypatch):
    Path("data.csv").write_text("rows")
    Path("code").mkdir()
    monkeypatch.chdir("code")
    source = "@tutti.step\ndef read(): return open({!r}).read()\ndef main(): return read()"
    # This server is on the same machine, so a name that does not exist stands for the user's file.
    write("outside", source.format(os.path.abspath("../elsewhere.csv")))
    assert "use a relative path" in tutti(node, "run", "--no-in-place", "outside.py", code=1).stdout
    write("outside", source.format("../data.csv"))
    assert (
        "leads out of the project"
        in tutti(node, "run", "--no-in-place", "outside.py", code=1).stdout
    )
    Path("../pyproject.toml").touch()
    assert "rows" in tutti(node, "run", "--no-in-place", "outside.py", "-o", "json").stdout


@pytest.mark.usefixtures("project")
def test_a_push_from_above_the_root_says_what_it_leaves_out(node):
    source = "@tutti.step\ndef read(): return open('data.csv').read()\ndef main(): return read()"
    write("above", source, **{"data.csv": "rows", "code/.keep": ""})
    Path("above.py").rename("code/above.py")
    assert "Only code is uploaded" in tutti(node, "push", "code/above.py").stderr
    Path("pyproject.toml").touch()
    done = tutti(node, "run", "code/above.py", "-o", "json")
    assert "rows" in done.stdout and "is uploaded" not in done.stderr


def test_a_missing_package_names_the_requirements(node, project):
    source = "@tutti.step\ndef use():\n    __import__('absent')\ndef main():\n    use()"
    with pytest.raises(RunFailed, match=r"list it in requirements\.txt"):
        node.start(project(source)).result(PATIENCE)
