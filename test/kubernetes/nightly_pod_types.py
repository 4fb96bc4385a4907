"""Each process type in a pod, from an image without Tutti. Pods cannot download anything, so drivers and tools are volumes."""

import json
import pathlib
import shutil
import subprocess
import zipfile

import pytest
from checkpoint_harness import SECOND_TRY
from files_harness import Run, archive, reference
from harness import ROOT, eventually
from isolation_harness import job
from login_harness import LoginNode
from pod_harness import (
    MACHINE,
    PYTHON_IMAGE,
    SHELL_IMAGE,
    attempt_of,
    mounting,
    pod_job,
    wait_for_log,
)
from postgres_harness import Postgres
from secret_harness import set_secret
from spark_harness import CONF, ENV
from test_copy_step import download
from test_jar import MAIN

SYSTEM_PYTHON = pathlib.Path("/usr/bin/python3")
SCRIPT = """
cat "$TUTTI_BUNDLE/greeting" in.txt > out.txt
echo "$PASSWORD $FROM_IMAGE $FROM_POD $day as $(id -u) $USER"
ls /usr/bin/tuttid 2> /dev/null
env
seq 2000
echo '{"rows": 5}' > "$TUTTI_OUTPUT"
echo ready
until [ -e /scratch/continue ]; do sleep 1; done
"""
FLOW = """
import os

import tutti

POD = {"image": "localhost/python:1", "cpu": 0.5, "env": {"PRICE": "$5"},
       "pod": {"spec": {"tolerations": [{"key": "batch", "operator": "Exists"}]}}}


@tutti.step(kubernetes=POD, secrets={"WORD": "word"})
def produce(size: int) -> bytes:
    assert os.path.isdir("/tutti-executor") and os.environ["WORD"] == "s3cret-word"
    return os.environ["PRICE"].encode() * size


@tutti.step(kubernetes=POD)
def consume(data: bytes) -> str:
    return f"{data[:4].decode()} {len(data)}"


@tutti.workflow(owner="ana")
def in_pods() -> None:
    consume(produce(1_500_000))
"""
HOME_FLOW = """
import os
import pathlib

import tutti


@tutti.step(retries=0, **OPTIONS)
def load() -> str:
    import installed_for_user
    return installed_for_user.NAME + pathlib.Path(os.environ["XDG_CACHE_HOME"], "model").read_text()


@tutti.workflow(owner="ana")
def work() -> None:
    load()
"""


@pytest.fixture(scope="module")
def postgres():
    started = Postgres(host=MACHINE)
    yield started
    started.stop()


@pytest.fixture
def pod_node(start_node, space):
    """It runs no process itself."""
    return start_node(*space.node_options(), "--process-slots", 0, "--shards", 1)


def environment(name):
    if not (directory := (ROOT / "build" / name).resolve()).exists():
        pytest.skip(f"build/{name} is not installed; run tools/dev/setup --tests")
    return directory


def using(name, **variables):
    """The settings of a pod whose Python is that of build/NAME."""
    return {
        "pod": mounting(environment(name)),
        "env": {"PATH": f"{environment(name)}/bin:/usr/bin"} | variables,
    }


def java_directories():
    """The JDK, and the directory into which Debian moves its configuration."""
    if not shutil.which("javac"):
        pytest.skip("no JDK is installed; run tools/dev/setup --tests")
    home = pathlib.Path(shutil.which("java")).resolve().parents[1]
    return home, *pathlib.Path("/etc").glob("java-*")


def workflow(job, **pod):
    job = {
        "id": "a",
        "retry": {"errors": 0, "platform": 0},
        "kubernetes": {"image": PYTHON_IMAGE} | pod,
    } | job
    return "tutti: 1\nworkflow: " + json.dumps(
        {"id": "work", "owner": "ana", "params": {"day": "monday"}, "jobs": [{"job": job}]}
    )


def outputs_of(node, step="a", name="work"):
    """Waits for the end of the newest run."""
    path = f"/workflows/{name}/instances/latest/runs/1"
    eventually(
        lambda: node.get(f"{path}/status?wait_ms=5000")["status"] not in ("CREATED", "IN_PROGRESS"),
        300,
    )
    assert node.get(f"{path}/status")["status"] == "SUCCEEDED", node.tutti(
        "run", "errors", name, "latest", "-o", "text", code=None
    ).stdout
    return node.get(f"{path}/steps/{step}/outputs")["outputs"]


def run(node, text):
    node.run(text, "--detach")
    return outputs_of(node)


@pytest.fixture
def start_flow(pod_node):
    return lambda text: pod_node.tutti("run", pod_node.file(text, "flow.py"), "--detach")


def test_a_shell_step_runs_in_a_pod_as_on_a_node(start_node, space):
    code = archive({"greeting": "hello\n"})
    pod = {
        "cpu": 1,
        "memory": "64Mi",
        "gpu": 1,
        "env": {"FROM_POD": "too"},
        "pod": {
            "spec": {
                "volumes": [{"name": "scratch", "emptyDir": {}}],
                "containers": [{"volumeMounts": [{"name": "scratch", "mountPath": "/scratch"}]}],
            }
        },
    }
    space.api.ok("POST", f"{space.path}/serviceaccounts", {"metadata": {"name": "loader"}})
    node = start_node(
        *space.node_options(), "--run-as", "ana=41001/loader", "--shards", 2, kind=LoginNode
    )
    set_secret(node, "password", "s3cret-word")
    run = Run(
        node,
        job("echo world > in.txt", "first", output_files=["in.txt"]),
        pod_job(
            SCRIPT,
            pod=pod,
            day="monday",
            bundle=reference(code),
            secrets={"PASSWORD": {"secret": "password"}},
            input_files={"in.txt": "first/in.txt"},
            output_files=["out.txt"],
        ),
        bundles=[code],
    )
    wait_for_log(run, "ready")
    running = space.running_pod()
    assert running["metadata"]["name"] in run.why()["message"]
    assert running["metadata"]["name"] not in json.dumps(node.get("/executors"))
    assert b"isolation-unavailable" not in subprocess.check_output(
        ["kubectl", "logs", "-n", space.name, running["metadata"]["name"]]
    )
    pathlib.Path(
        "/var/lib/kubelet/pods",
        running["metadata"]["uid"],
        "volumes/kubernetes.io~empty-dir/scratch/continue",
    ).touch()
    log = run.succeeded().log()
    assert log.startswith("*** yes too monday as 41001 tutti\n")
    assert ("\n2000\n" in log, "/usr/bin/tuttid" in log, "TUTTI_POD_" in log) == (
        True,
        False,
        False,
    )
    assert run.download("a/out.txt").body == b"hello\nworld\n"
    assert attempt_of(run)["params"]["rows"]["evaluated_result"] == 5
    assert running["spec"]["serviceAccountName"] == "loader"
    assert running["spec"]["containers"][0]["resources"]["limits"] == {
        "cpu": "1",
        "memory": "64Mi",
        "nvidia.com/gpu": "1",
    }
    assert "s3cret-word" not in json.dumps(running)
    space.wait_until_empty()


def test_a_larger_pod_resumes_and_gets_cache_hits(start_node, space):
    def push(**pod):
        step = {
            "id": "a",
            "type": "shell",
            "script": SECOND_TRY,
            "retry": {"errors": 0},
            "cache": "1h",
            "kubernetes": {"image": SHELL_IMAGE} | pod,
        }
        node.push("tutti: 1\nworkflow: " + json.dumps({"id": "pod", "jobs": [{"job": step}]}))

    def resumes(**pod):
        push(**pod)
        node.tutti("restart", "pod", 1, "--version", "latest")
        return node.tutti("run", "watch", "pod", 1, code=None).returncode == 0

    node = start_node(*space.node_options(), "--shards", 2, kind=LoginNode)
    push(env={"RATE": "1"})
    node.tutti("run", "pod", code=1)
    assert not resumes(env={"RATE": "2"})
    assert resumes(
        env={"RATE": "2"},
        memory="512Mi",
        pod={"spec": {"tolerations": [{"key": "large", "operator": "Exists"}]}},
    )
    push(env={"RATE": "2"}, memory="1Gi")
    node.tutti("run", "pod")
    assert node.get("/workflows/pod/instances/2/steps/a")["cache"]["status"] == "HIT"


def test_python_steps_pass_a_large_value(pod_node, space, start_flow):
    set_secret(pod_node, "word", "s3cret-word")
    assert "the Python of the image localhost/python" in start_flow(FLOW).stderr
    assert "$5$5 3000000" in outputs_of(pod_node, "consume", "in_pods").values()
    specs = [pod["spec"] for pod in space.created_pods()]
    assert [spec["containers"][0]["resources"]["limits"] for spec in specs] == [{"cpu": "500m"}] * 2
    assert specs[0]["tolerations"][0] == {"key": "batch", "operator": "Exists"}


@pytest.mark.parametrize(
    ("cache", "read_only", "options"),
    [
        (".cache", False, {}),
        ("models", False, {}),
        (".cache", True, {}),
        (".cache", False, {"packages": ["empty==1"]}),
    ],
)
def test_a_python_step_finds_packages_and_models_in_the_home_of_its_container(
    pod_node, start_flow, tmp_path, cache, read_only, options
):
    packages = subprocess.check_output(
        [SYSTEM_PYTHON, "-m", "site", "--user-site"], env={"HOME": str(tmp_path)}, text=True
    ).strip()
    for path, text in {
        pathlib.Path(packages, "installed_for_user.py"): "NAME = 'bert '",
        tmp_path / cache / "model": "weights",
    }.items():
        path.parent.mkdir(parents=True)
        path.write_text(text)
    with zipfile.ZipFile(tmp_path / "empty-1-py3-none-any.whl", "w") as wheel:
        for name, text in {
            "METADATA": "Metadata-Version: 2.1\nName: empty\nVersion: 1\n",
            "WHEEL": "Wheel-Version: 1.0\n",
            "RECORD": "",
        }.items():
            wheel.writestr(f"empty-1.dist-info/{name}", text)
    variables = {"HOME": "/home/app", "UV_FIND_LINKS": "/home/app"} | (
        {} if cache == ".cache" else {"XDG_CACHE_HOME": f"/home/app/{cache}"}
    )
    container = {
        "env": [{"name": name, "value": value} for name, value in variables.items()],
        "volumeMounts": [{"name": "home", "mountPath": "/home/app", "readOnly": read_only}],
    }
    pod = {
        "spec": {
            "volumes": [{"name": "home", "hostPath": {"path": str(tmp_path)}}],
            "containers": [container],
        }
    }
    start_flow(
        HOME_FLOW.replace(
            "OPTIONS", repr(options | {"kubernetes": {"image": PYTHON_IMAGE, "pod": pod}})
        )
    )
    assert "bert weights" in outputs_of(pod_node, "load").values()


def test_sql(pod_node, postgres):
    postgres.register(pod_node)
    query = "create table from_pod as select cast(:day as text) as day; select day from from_pod"
    assert run(
        pod_node,
        workflow(
            {"sql": {"connection": "dwh", "query": query}}, **using("data"), memory="1Gi", cpu=1
        ),
    )["day"] == ["monday"]
    assert postgres.psql("select day from from_pod") == "monday"


def test_copy(pod_node, postgres):
    postgres.register(pod_node)
    postgres.psql("create table people as values (1, 'ana'), (2, 'bob')")
    run(
        pod_node,
        workflow(
            {
                "copy": {
                    "from": {"connection": "dwh", "table": "people"},
                    "to": {"path": "people.csv"},
                }
            },
            **using("data"),
        ),
    )
    assert download(pod_node, "work", "people.csv").split() == [
        b"column1,column2",
        b"1,ana",
        b"2,bob",
    ]


@pytest.mark.parametrize(
    "job",
    [
        {"sql": {"connection": "file", "query": "create table kept as select 1 as id"}},
        {
            "copy": {
                "from": {"connection": "memory", "query": "select 1 as id"},
                "to": {"path": "/tmp/kept.csv"},
            }
        },
    ],
)
def test_a_data_step_writes_files_only_to_a_persistent_volume(pod_node, tmp_path, job):
    def with_volume(source):
        settings = using("data")
        settings["pod"]["spec"]["volumes"].append({"name": "data"} | source)
        settings["pod"]["spec"]["containers"][0]["volumeMounts"].append(
            {"name": "data", "mountPath": "/tmp"}
        )
        return workflow(job, **settings)

    for name, url in {"file": "sqlite:////tmp/kept.db", "memory": "sqlite:///:memory:"}.items():
        pod_node.ok("POST", "/connections", {"connection": {"name": name, "url": url}})
    for text in (workflow(job, **using("data")), with_volume({"emptyDir": {}})):
        with pytest.raises(AssertionError, match="would be deleted with"):
            run(pod_node, text)
    (volume := tmp_path / "volume").mkdir()
    run(pod_node, with_volume({"hostPath": {"path": str(volume)}}))
    assert [path.stem for path in volume.iterdir()] == ["kept"]


def test_dbt(pod_node):
    shutil.copytree(ROOT / "examples/dbt", pod_node.folder / "dbt")
    outputs = run(
        pod_node,
        workflow(
            {"bundle": "./dbt", "dbt": {"project": ".", "vars": {"minimum": 10}}},
            **using("dbt", DBT_SEND_ANONYMOUS_USAGE_STATS=False),
        ),
    )
    assert (outputs["passed"], outputs["failed"]) == (3, 0)


def test_notebook(pod_node):
    cell = {
        "cell_type": "code",
        "id": "c",
        "metadata": {},
        "outputs": [],
        "execution_count": None,
        "source": "import json, os, pathlib\npathlib.Path(os.environ['TUTTI_OUTPUT']).write_text(json.dumps({'text': day * 2}))",
    }
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    (pod_node.folder / "code").mkdir()
    pod_node.file(
        json.dumps(
            {
                "nbformat": 4,
                "nbformat_minor": 5,
                "metadata": {"kernelspec": kernel},
                "cells": [cell],
            }
        ),
        "code/report.ipynb",
    )
    assert (
        run(
            pod_node,
            workflow(
                {"bundle": "code", "notebook": {"input_path": "report.ipynb"}}, **using("notebooks")
            ),
        )["text"]
        == "mondaymonday"
    )


def test_jar(pod_node, tmp_path):
    java = java_directories()
    (tmp_path / "Main.java").write_text(MAIN)
    (pod_node.folder / "code").mkdir()
    subprocess.run(["javac", "Main.java"], cwd=tmp_path, check=True)
    subprocess.run(
        ["jar", "cfe", pod_node.folder / "code/app.jar", "Main", "Main.class"],
        cwd=tmp_path,
        check=True,
    )
    jar = {"path": "app.jar", "memory": "64m", "jvm_args": ["-Dword=on "], "args": ["${day}"]}
    assert (
        run(
            pod_node,
            workflow(
                {"bundle": "code", "jar": jar}, pod=mounting(*java), env={"PATH": f"{java[0]}/bin"}
            ),
        )["text"]
        == "on monday"
    )


def test_spark(pod_node):
    java = java_directories()
    spark = next(environment("spark").glob("lib/*/site-packages/pyspark"))
    pod_node.ok(
        "POST",
        "/connections",
        {
            "connection": {
                "name": "local",
                "url": "spark://127.0.0.1:7077",
                "master": "local[1]",
                "conf": CONF,
                "spark_submit": f"{spark}/bin/spark-submit",
            }
        },
    )
    variables = ENV | {
        "SPARK_HOME": str(spark),
        "JAVA_HOME": str(java[0]),
        "HADOOP_USER_NAME": "ana",
    }
    outputs = run(
        pod_node,
        workflow(
            {"spark": {"connection": "local", "query": "select :day as day"}},
            env=variables,
            pod=mounting(spark, *java),
        ),
    )
    assert outputs["day"] == ["monday"]
