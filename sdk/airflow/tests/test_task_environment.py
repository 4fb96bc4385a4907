"""A check and a push use the packages, variables and files that tasks will have."""

import json
import os
import re
import subprocess
import sys
import sysconfig

import pytest
from airflow_harness import (
    HEADER,
    load,
    make_folder,
    results,
    states,
    track,
    tutti,
    write,
)
from harness import BIN, eventually
from tutti_airflow import environment
from tutti_airflow.push import packages

TASKS = "\n    [BashOperator(task_id=name, bash_command='') for name in {names}]\n"
NEEDS = """
from airflow.providers.http.operators.http import HttpOperator
from airflow.providers.http.hooks.http import HttpHook

OUTPUT, HOOK = "/opt/airflow/data", HttpHook(http_conn_id="warehouse")

def unused():
    import absent_unused

def connect():
    import absent_driver
    try:
        import absent_optional
    except ImportError:
        pass
    return BaseHook.get_connection("known"), HOOK, OUTPUT

with DAG("needs", default_args={"retries": 2}):
    @task(retries=0)
    def load():
        connect(), os.environ["TOKEN"], os.environ["OF_NODES"], os.getenv("OPTIONAL", "a")
        Variable.get("limit"), Variable.get("optional", default=1)

    @task.external_python(python="/usr/bin/python3")
    def elsewhere():
        import absent_elsewhere

    load() >> elsewhere() >> HttpOperator(task_id="call", endpoint="{{ var.value.path }}")
"""
MAPPED = """
def work(path, execution_date, **context):
    import absent_driver
    return BaseHook.get_connection("absent"), context.get("next_ds")

arguments = {"path": "/opt/airflow/a", "execution_date": 1}
with DAG("a_plain"):
    task(work)(**arguments)
with DAG("b_expand"):
    task(work).partial(execution_date=1).expand(path=[arguments["path"]])
with DAG("c_expand_kwargs"):
    task(work).expand_kwargs([arguments])
"""
CONSTANTS = """
from airflow.providers.http.hooks.http import HttpHook

CONNECTION, SHADOWED = "of_module", "hidden"

class Settings:
    variable = "of_class"

def make(name):
    def work(SHADOWED):
        local = "of_function"
        changing = "first"
        changing += "_changed"
        HttpHook(http_conn_id=CONNECTION), Variable.get(Settings.variable), os.environ[name]
        return [BaseHook.get_connection(local), HttpHook(SHADOWED), HttpHook(changing)]
    return task(work)

with DAG("constants"):
    make("OF_CLOSURE")("argument")
"""
CALLERS = """
from airflow.providers.standard.operators.trigger_dagrun import TriggerDagRunOperator
from airflow.providers.standard.sensors.external_task import ExternalTaskSensor

os.getenv("WITH_DEFAULT", "a"), os.environ.get("WITHOUT_DEFAULT")
past = {"start_date": datetime.datetime(2020, 1, 1), "schedule": "@yearly", "catchup": True}
empty, unpushed = DAG("empty", **past), DAG("unpushed", max_active_runs=0)
with DAG("ended", end_date=datetime.datetime(2021, 1, 1), **past):
    ExternalTaskSensor(task_id="wait", external_dag_id="nowhere")
    for number, target in enumerate(["empty", "stored", "unpushed", "{{ params.target }}"]):
        TriggerDagRunOperator(task_id=f"call_{number}", trigger_dag_id=target)
"""
DEFAULTS = """
def notify():
    try:
        return BaseHook.get_connection("first")
    except Exception:
        return BaseHook.get_connection("second")

with DAG("defaults"):
    @task
    def load():
        os.getenv("STAGE", "dev"), os.environ.get("REGION", "eu"), os.getenv("DECLARED", "a")
        return "DRY_RUN" in os.environ, os.environ["TOKEN"], notify()

    load()
    BashOperator(task_id="a", bash_command="OWN=1; echo ${BUCKET:-test} $OWN $UNSET")
    BashOperator(task_id="b", bash_command="echo $PASSED", env={"PASSED": "1"})
"""
IN_HOME = """
import sys
sys.path.append("{home}/scripts")
from extract import NAME
from airflow.providers.standard.operators.trigger_dagrun import TriggerDagRunOperator

empty = DAG(f"{{NAME}}_empty")
with DAG(NAME):
    TriggerDagRunOperator(task_id="call", trigger_dag_id=empty.dag_id)
"""
LOCK = 'lock-version = "1.0"\n[[packages]]\nname = "apache-airflow-core"\nversion = "{version}"\n'
UV = """#!/bin/bash
[ "$2" = venv ] || exit 0
{python} -m venv --without-pip "${{@: -1}}"
cd "${{@: -1}}"/lib/*/site-packages && ln -s {packages}/* . && rm pytest
"""
VISITS = """
with DAG("visits"):
    @task
    def visit():
        with (pathlib.Path(__file__).parents[1] / "visits").open("a") as file:
            file.write(os.environ["FROM_SHELL"] + os.environ["FROM_FILE"] + open("data").read())

    visit()
"""


def dag(name, names):
    return f"with DAG('{name}'):{TASKS.format(names=names)}"


def test_the_check_finds_what_only_the_push_has_and_what_tasks_will_miss(node, tmp_path):
    folder = make_folder(
        root := tmp_path / "root",
        settings="node_variables = ['OF_NODES']",
        a_variable=dag("a", "[os.environ['STAGE']]"),
        c_untracked=dag("c", "os.listdir('tables')"),
        e_declared=dag("e", "[os.environ['OF_NODES']]"),
        needs=NEEDS,
    )
    write(tmp_path, {"root/tables/orders": "", "root/tables/users": ""})
    track(root, "tables/orders")
    load(node, connections={"known": "http://localhost"})
    done = tutti(node, "airflow", "check", folder, code=4, STAGE="x", OF_NODES="y")
    variable, untracked, declared, needs = json.loads(done.stdout)["dags"]
    assert "other tasks" in untracked["errors"][0]
    assert variable["runs"], "the nodes may have the variable"
    assert "needs STAGE from your shell" in variable["warnings"][-1]
    assert (declared["errors"], declared["warnings"]) == ([], [])
    assert (needs["runs"], needs["retries"]) == (True, {"load": 0, "elsewhere": 2, "call": 2})
    names = [
        "TOKEN",
        '"limit"',
        "/opt/airflow",
        "absent_driver",
        '"warehouse"',
        '"path"',
        '"http_default"',
    ]
    assert len(needs["warnings"]) == len(names), needs["warnings"]
    assert [name for name in names if name not in " ".join(needs["warnings"])] == []


@pytest.mark.nightly
def test_the_variables_that_tasks_replace_with_a_default_are_named(node, tmp_path):
    folder = make_folder(tmp_path, settings="env.DECLARED = 'b'", defaults=DEFAULTS)
    missing = ["BUCKET", "DRY_RUN", "STAGE", "TOKEN"]
    shell = dict.fromkeys([*missing, "DECLARED", "OWN", "PASSED"], "x")
    checked = tutti(node, "airflow", "check", folder, "-o", "text", **shell).stdout
    for text in (checked, tutti(node, "push", folder, **shell).stderr):
        assert sorted(re.findall(r"reads the environment variable (\w+)", text)) == missing
    assert "because [env] does not set them: REGION\n" in checked
    assert re.findall(r'the connection "(\w+)"', checked) == ["first"]
    assert "not kept" not in checked


@pytest.mark.nightly
def test_files_with_the_same_error_get_one_traceback_and_one_remedy(node, tmp_path):
    same = {name: f"DAG('{name}', schedule_interval=None)" for name in "ab"}
    folder = make_folder(tmp_path, **same, c="DAG('c', concurrency=1)")
    checked = tutti(node, "airflow", "check", folder, "-o", "text", code=4).stdout
    for text in (checked, tutti(node, "push", folder, code=4).stderr):
        assert (text.count("Traceback"), text.count("ruff check")) == (2, 2)
        assert re.search(r"line 5 has the same error as \S*a.py: TypeError: .*_interval'", text)


@pytest.mark.nightly
def test_the_check_finds_in_a_mapped_task_what_it_finds_in_a_plain_one(node, tmp_path):
    done = tutti(node, "airflow", "check", make_folder(tmp_path, mapped=MAPPED))
    plain, *mapped = (one["warnings"] for one in json.loads(done.stdout)["dags"])
    assert len(plain) == 4, plain
    assert mapped == [plain, plain]


@pytest.mark.nightly
def test_the_check_names_missing_dags_and_counts_what_is_pushed(node, tmp_path):
    stored = {"id": "stored", "steps": [{"step": {"id": "a", "type": "NoOp"}}]}
    node.ok("POST", "/workflows", {"properties": {"owner": "ana"}, "workflow": stored})
    write(tmp_path, {"uv.lock": 'name = "apache-airflow-core"'})
    folder = make_folder(tmp_path / "root", callers=CALLERS)
    text = tutti(node, "airflow", "check", folder, "-o", "text").stdout
    assert sorted(re.findall(r'needs the DAG "(.*?)"', text)) == ["nowhere", "unpushed"]
    assert text.endswith("2 of 3 can be pushed\n")
    assert "does not set: WITHOUT_DEFAULT\n" in text
    assert "end_date has passed" in text
    assert "catchup" not in text
    assert "-o root/pylock.toml" in text


def test_a_dag_imports_from_its_home_and_a_second_repository_there_gets_a_warning(node, tmp_path):
    home = tmp_path / "home"
    for name in ("first", "second"):
        source = {name: IN_HOME.format(home=home)}
        folder = make_folder(tmp_path / name, settings=f"home = '{home}'", **source)
        write(tmp_path / name, {"scripts/extract.py": f"NAME = '{name}'"})
        # The second push parses while the home has the first one's module.
        tutti(node, "run", folder / f"{name}.py", code=None)
    assert states(node, "first") == {"call": "success"}
    assert results(node, "first_empty") == {}
    assert states(node, "second") == {"call": "success"}
    run = node.get("/workflows/second/instances/1/runs/1/progress")
    assert "shared with the repository with the DAGs first, first_empty" in str(run["warnings"])


def test_a_dag_without_tasks_replaces_only_another_such_dag(node, tmp_path):
    source = "one = DAG('emptied', description='{0}')\ntwo = DAG('hollow', description='{0}')\n"
    filled = source.format("old") + "EmptyOperator(task_id='a', dag=one)"
    tutti(node, "push", make_folder(tmp_path, both=filled))
    done = tutti(node, "push", make_folder(tmp_path, both=source.format("new")))
    assert done.stderr.count("would replace a workflow") == 1
    assert [
        node.get(f"/workflows/{name}/versions/default")["workflow"]["description"]
        for name in ("emptied", "hollow")
    ] == ["old", "new"]


@pytest.mark.nightly
def test_the_events_of_a_pause_are_dropped_only_without_catchup_and_since_airflow_3_4(
    node, tmp_path
):
    schedules = {
        "each": "Asset('a') | Asset('b')",
        "each_catchup": "Asset('a'), catchup=True",
        "joined": "Asset('a') & Asset('b')",
        "joined_catchup": "Asset('a') & Asset('b'), catchup=True",
    }
    source = "".join(
        f"with DAG('{name}', start_date=datetime.datetime(2026, 1, 1), schedule={schedule}):"
        + TASKS.format(names="'x'")
        for name, schedule in schedules.items()
    )
    folder = make_folder(tmp_path, consumers="import datetime\n" + source)
    dags = json.loads(tutti(node, "airflow", "check", folder).stdout)["dags"]
    assert [one["dag_id"] for one in dags if one["warnings"]] == []
    tutti(node, "push", folder)
    if environment.tested_version() in ("3.2", "3.3"):
        workflow = node.get("/workflows/each/versions/default")["workflow"]
        assert workflow["signal_triggers"] and "drop_events_while_paused" not in workflow
        return
    for name in schedules:
        tutti(node, "workflow", "pause", name)
    tutti(node, "signal", "send", "airflow/assets/a")
    eventually(lambda: node.get("/runs?workflow=each_catchup")["elements"])
    eventually(lambda: "drop_events_while_paused" in tutti(node, "why", "each", code=None).stdout)
    assert node.get("/runs?workflow=each")["elements"] == []


@pytest.mark.nightly
def test_a_lock_with_an_unsupported_airflow_is_named(node, tmp_path):
    write(tmp_path, {"pylock.toml": LOCK.format(version="3.1.8")})
    folder = make_folder(tmp_path, locked=dag("locked", "'x'"))
    for command, code in ((["airflow", "check"], 2), (["push"], 4)):
        assert "Airflow 3.1.8 from pylock.toml" in tutti(node, *command, folder, code=code).stderr


@pytest.mark.nightly
def test_a_lock_that_a_queue_does_not_use_is_only_a_warning(node, tmp_path):
    write(tmp_path, {"pylock.toml": LOCK.format(version="3.1.8")})
    settings = f"[queues.own]\ninterpreter = '{sys.executable}'"
    source = "with DAG('queued'):\n    BashOperator(task_id='a', bash_command='', queue='own')"
    done = tutti(node, "push", make_folder(tmp_path, settings=settings, queued=source))
    assert "tasks run only in queues" in done.stderr


@pytest.mark.nightly
def test_a_library_that_only_the_lock_lacks_is_a_warning(node, tmp_path):
    """Nodes may have it in PYTHONPATH. A stand-in for uv installs all packages except pytest."""
    lock = LOCK.format(version=f"{environment.tested_version()}.0")
    uv = UV.format(python=sys.executable, packages=sysconfig.get_path("purelib"))
    write(tmp_path, {"root/pylock.toml": lock, "bin/uv": uv})
    (tmp_path / "bin/uv").chmod(0o755)
    variables = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}", "XDG_CACHE_HOME": str(tmp_path)}
    folder = make_folder(tmp_path / "root", extra="import pytest\n" + dag("extra", "'x'"))
    report = json.loads(tutti(node, "airflow", "check", folder, **variables).stdout)
    assert "pylock.toml: No module named 'pytest'" in report["warnings"][0]
    assert not report["task_environment"]["packages_checked"]
    make_folder(tmp_path / "root", absent="import absent_module  # An Airflow DAG.")
    errors = tutti(node, "push", folder, code=4, **variables).stderr
    assert "error: " in errors.partition("extra.py")[2], "the errors are those of the lock"


@pytest.mark.nightly
def test_the_check_reads_names_that_stand_for_a_string(node, tmp_path):
    report = tutti(node, "airflow", "check", make_folder(tmp_path, constants=CONSTANTS)).stdout
    [warnings] = [one["warnings"] for one in json.loads(report)["dags"]]
    named = [re.search(r'(?:connection|[vV]ariable) "?(\w+)', one)[1] for one in warnings]
    assert sorted(named) == ["OF_CLOSURE", "of_class", "of_function", "of_module"]


def test_the_check_prefers_the_python_that_a_node_would_choose():
    own = f">=3.99,==3.{sys.version_info.minor}.*"
    assert packages._python_requests(">=3.99") == [own, ">=3.99,==3.99.*", ">=3.99"]


@pytest.mark.nightly
def test_a_push_lists_the_removed_dags_of_its_folder(node, tmp_path):
    tutti(node, "push", make_folder(tmp_path / "other", other=dag("other", "'x'")))
    sources = {name: dag(name, "'x'") for name in ("kept", "deleted", "renamed", "stopped")}
    tutti(node, "push", folder := make_folder(tmp_path / "own", **sources))
    tutti(node, "workflow", "disable", "stopped")
    for name in ("deleted", "stopped"):
        (folder / f"{name}.py").unlink()
    (folder / "renamed.py").write_text(HEADER + dag("new", "'x'"))
    lines = tutti(node, "push", folder).stderr.splitlines()
    assert [line.split()[-1] for line in lines if "still active" in line] == ["deleted", "renamed"]


def test_in_place_a_dag_has_the_directory_and_its_variables(tmp_path):
    make_folder(tmp_path, visits=VISITS)
    write(tmp_path, {".env": "FROM_FILE=b", "data": "c", "visits": "earlier "})
    done = subprocess.run(
        [BIN / "tutti", "run", "dags/visits.py"],
        cwd=tmp_path,
        env=os.environ | {"FROM_SHELL": "a"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, (tmp_path / "visits").read_text()) == (0, "earlier abc"), done
    assert "warning" not in done.stderr
