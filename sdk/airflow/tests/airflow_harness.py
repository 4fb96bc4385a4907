"""Pushes and runs DAGs, and compares their task instances with Airflow's."""

import datetime
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import textwrap
from unittest import mock

from harness import BIN, ROOT, eventually
from oracle import LOGICAL_DATE
from tutti_airflow.commands.tasks import describe
from tutti_airflow.server import Server

HERE = pathlib.Path(__file__).parent
PYTHON = os.path.join(os.path.realpath(sys.prefix), "bin", "python")
RUN_SECONDS_MAX = 900
WITHOUT_TRIGGERS = '[env]\nAIRFLOW__CORE__DAGS_ARE_PAUSED_AT_CREATION = "true"\n'
HEADER = """\
import datetime, os, pathlib, time
from airflow.providers.standard.operators.bash import BashOperator
from airflow.providers.standard.operators.empty import EmptyOperator
from airflow.sdk import *
"""


def make_folder(directory, *copied, settings="", **sources):
    """Returns `directory`/dags, with files of the tests and generated ones."""
    (folder := directory / "dags").mkdir(parents=True, exist_ok=True)
    for name in copied:
        shutil.copy(HERE / name, folder)
    for name, source in sources.items():
        (folder / f"{name}.py").write_text(HEADER + textwrap.dedent(source))
    (folder / "tutti-airflow.toml").write_text(settings)
    return folder


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def track(root, *paths):
    """Makes `root` a Git checkout, and commits the paths."""
    git = ["git", "-c", "user.name=a", "-c", "user.email=a@example.com"]
    for command in (["init", "-q"], ["add", "--force", *paths], ["commit", "-qm", "a"]):
        subprocess.run([*git, *command], cwd=root, check=True)


def tutti(node, *words, code=0, **variables):
    # A test that imports Airflow 3.2 leaves options in this process.
    inherited = {
        name: value for name, value in os.environ.items() if not name.startswith("AIRFLOW__")
    }
    done = subprocess.run(
        [BIN / "tutti", *map(str, words)],
        capture_output=True,
        text=True,
        check=False,
        cwd=node.folder,
        env=inherited | _credentials(node) | variables,
        timeout=RUN_SECONDS_MAX,
    )
    assert code in (None, done.returncode), (done.stdout + done.stderr)[-3000:]
    return done


def push_with_0_4(node, folder):
    packages = ["sdk/python/src", "sdk/airflow/src"]
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(
            ["tar", "-x"],
            input=subprocess.check_output(["git", "archive", "60438926", *packages], cwd=ROOT),
            cwd=directory,
            check=True,
        )
        tutti(node, "push", folder, PYTHONPATH=":".join(f"{directory}/{one}" for one in packages))


def _credentials(node):
    return {
        "TUTTI_SERVER": node.url,
        "TUTTI_USER": "ana",
        "TUTTI_TOKEN": getattr(node, "admin_token", ""),
    }


def load(node, *words, **exports):
    files = [
        f"--{kind}={node.file(json.dumps(entries), f'{kind}.json')}"
        for kind, entries in exports.items()
    ]
    return tutti(node, "airflow", "load", *files, *words)


def milliseconds(text):
    return int(
        datetime.datetime.fromisoformat(text).replace(tzinfo=datetime.UTC).timestamp() * 1000
    )


def start(node, dag, **params):
    typed = {
        name: {
            "type": "LONG" if isinstance(value, int) else "STRING",
            "value": json.dumps(value) if isinstance(value, dict) else value,
        }
        for name, value in params.items()
    }
    body = {"initiator": {"type": "manual"}, "run_params": typed}
    return node.ok("POST", f"/workflows/{dag}/versions/active/actions/start", body)[
        "workflow_instance_id"
    ]


def finished(node, dag, instance=1):
    """What `tutti airflow tasks` reports after the run."""
    path = f"/workflows/{dag}/instances/{instance}/runs/latest/status?wait_ms=20000"
    eventually(lambda: node.get(path)["status"] not in ("CREATED", "IN_PROGRESS"), RUN_SECONDS_MAX)
    with mock.patch.dict(os.environ, _credentials(node)):
        return describe(Server(retry_seconds=60), dag, instance)


def errors(node, dag, instance=1):
    return tutti(node, "run", "errors", dag, instance, "-o", "text", code=None).stdout


def results(node, dag, instance=1):
    """The return values of a run that must succeed."""
    run = finished(node, dag, instance)
    assert run["state"] == "success", errors(node, dag, instance)
    return {task["task_id"]: task["xcom"].get("return_value") for task in run["tasks"]}


def states(node, dag, instance=1):
    return {task["task_id"]: task["state"] for task in finished(node, dag, instance)["tasks"]}


def current_states(node, dag, instance=1):
    with mock.patch.dict(os.environ, _credentials(node)):
        return [task["state"] for task in describe(Server(), dag, instance)["tasks"]]


def waiting(node, dag, instance=1):
    """The steps that wait without a process."""
    return [
        one["step_id"]
        for one in node.get(f"/workflows/{dag}/instances/{instance}/runs/latest/why")["reasons"]
        if one["reason"] == "rescheduled"
    ]


def _canonical(task):
    if isinstance(task, dict):
        for task_ids in task["xcom"].get("skipmixin_key", {}).values():
            task_ids.sort()  # They have the order of a set.
    return json.dumps(task, sort_keys=True)


def differences(expected, run):
    """{subject: (Airflow's, Tutti's)}"""
    assert expected["tasks"], (
        "Airflow has created no task instances, so there is nothing to compare"
    )
    theirs = dict(expected["tasks"], run=expected["state"])
    ours = {
        f"{task['task_id']}[{task['map_index']}]": {"state": task["state"], "xcom": task["xcom"]}
        for task in run["tasks"]
    }
    ours["run"] = run["state"]
    # Airflow expands literal values even if the task does not run. Tutti then has one state for all indexes.
    for name, task in list(ours.items()):
        indexed = (
            [other for other in theirs if other.startswith(name.removesuffix("-1]"))]
            if name not in theirs
            else []
        )
        if indexed and task["state"] in ("skipped", "upstream_failed"):
            ours |= dict.fromkeys(indexed, ours.pop(name))
    pairs = {
        name: tuple(_canonical(side.get(name)) for side in (theirs, ours)) for name in theirs | ours
    }
    return {name: pair for name, pair in pairs.items() if pair[0] != pair[1]}


def compare(node, dag, expected):
    instance = start(
        node, dag, RUN_TS=int(LOGICAL_DATE.timestamp() * 1000), dag_run={"run_type": "manual"}
    )
    return differences(expected, finished(node, dag, instance))
