"""Spark steps against a real standalone master and worker. nightly_spark*.py have the queries, the faults and Spark Connect."""

import json

import pytest
from harness import free_address
from host_harness import Host

from tutti._data.connection import Connection
from tutti._data.errors import DataError
from tutti._data.spark.job import Job
from tutti._data.spark.target import target_of

ENTRY = "tutti._data.spark.step:main"
# Records its command line and its properties.
FAKE_SUBMIT = """#!/usr/bin/env python3
import json, sys
json.dump({"argv": sys.argv[3:], "properties": open(sys.argv[2]).read()}, open("submitted.json", "w"))
print("Submitted application application_17_42\\nValueError: no such day")
sys.exit(3)
"""


@pytest.mark.nightly
def test_a_failed_driver_in_cluster_mode_fails_the_step(spark, node, tmp_path):
    spark.register(node)
    assert "reached Spark" in node.tutti("connection", "test", "spark").stdout
    (tmp_path / "exit").write_text("1")
    node.run(spark.workflow("failing-driver", tmp_path), code=1)
    ((driver, state),) = spark.drivers().items()
    assert state == "FAILED"
    why = json.dumps(node.get("/workflows/failing-driver/instances/1/runs/1/steps/work/why"))
    assert (
        f"{driver} ended in the state FAILED: java.lang.IllegalStateException: no input for today"
        in why
    )
    assert "working on a b; c" in node.tutti("logs", "failing-driver", "1", "work").stdout


def test_client_mode_passes_settings_to_spark_submit(tmp_path):
    program = tmp_path / "bin/spark-submit"
    for path, text in (
        (program, FAKE_SUBMIT),
        (tmp_path / "conf/spark-defaults.conf", "spark.installed yes"),
        (tmp_path / "-a.py", ""),
    ):
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)
    program.chmod(0o755)
    options = {
        "master": "yarn",
        "spark_submit": str(program),
        "deploy_mode": "cluster",
        "conf": {"spark.key": " a\\b\nc", "spark.n": 1},
    }
    settings = {
        "connection": "c",
        "app": "-a.py",
        "args": ["--day", "a b"],
        "memory": "2g",
        "executors": 3,
        "conf": {"spark.n": "2"},
    }
    outcome = Host(
        tmp_path,
        ENTRY,
        {"spark": settings},
        {
            "TUTTI_CONNECTION": {
                "name": "c",
                "kind": "spark",
                "url": "spark://yarn",
                "options": options,
            }
        },
    ).run()
    assert (outcome.message, outcome.retryable) == (
        "the Spark driver exited with code 3: ValueError: no such day",
        True,
    )
    assert outcome.outputs == {"application_id": "application_17_42"}
    submitted = json.loads((tmp_path / "submitted.json").read_text())
    assert submitted["argv"] == [
        "--deploy-mode",
        "client",
        "--master",
        "yarn",
        str(tmp_path / "-a.py"),
        "--day",
        "a b",
    ]
    assert {
        "spark.installed yes",
        r"spark.key=\u0020a\u005cb\u000ac",
        "spark.n=2",
        "spark.executor.memory=2g",
        "spark.executor.instances=3",
    } <= set(submitted["properties"].splitlines())


@pytest.mark.parametrize(
    ("settings", "message", "retryable"),
    [
        ({"app": "/a.jar", "class": "Main"}, "the driver was not submitted: cannot reach", True),
        ({"app": "/a.jar"}, "spark.class is required", False),
        ({"app": "a.jar", "class": "Main"}, "must be a URL or an absolute path", False),
        ({"app": "/a.py", "deploy_mode": "cluster"}, "cannot run Python in cluster mode", False),
        (
            {"app": "/a.jar", "class": "Main", "conf": {"spark.master": "local"}},
            "remove the property spark.master",
            False,
        ),
        (
            {"app": "/a.jar", "class": "Main", "conf": {"executor.memory": "1g"}},
            "would ignore the property executor.memory",
            False,
        ),
        ({"query": "select :nothing"}, "there is no param nothing", False),
    ],
)
def test_a_job_that_cannot_be_submitted_leaves_no_work_open(tmp_path, settings, message, retryable):
    closed = free_address()
    connection = {
        "name": "c",
        "kind": "spark",
        "url": f"spark://{closed}",
        "options": {
            "rest_url": f"http://{closed}",
            "ui_url": f"http://{closed}",
            "deploy_mode": "cluster",
        },
    }
    outcome = Host(
        tmp_path,
        ENTRY,
        {"spark": {"connection": "c", **settings}},
        {"TUTTI_CONNECTION": connection},
    ).run()
    assert message in outcome.message
    assert (outcome.retryable, outcome.external_id) == (retryable, "")


def test_a_connection_has_the_default_ports_of_spark():
    target = target_of(Connection("c", "spark", "spark://a,b:7078/", {}))
    assert (target.master, target.rest_urls, target.ui_urls) == (
        "spark://a:7077,b:7078",
        ("http://a:6066", "http://b:6066"),
        ("http://a:8080", "http://b:8080"),
    )
    assert Job({"spark": {"executors": 3, "cores": 2}}, target).conf()["spark.cores.max"] == "6"


def test_the_openlineage_listener_gets_the_attempt_as_its_parent(monkeypatch):
    step, run = (
        {"run": {"runId": f"id of {name}"}, "job": {"namespace": "prod", "name": name}}
        for name in ("sales.score", "sales")
    )
    monkeypatch.setenv("OPENLINEAGE_CONTEXT", json.dumps({"parent": step | {"root": run}}))
    job = Job(
        {"spark": {"conf": {"spark.openlineage.rootParentJobNamespace": "mine"}}},
        target_of(Connection("c", "spark", "spark://a", {})),
    )
    assert {
        name.removeprefix("spark.openlineage."): value for name, value in job.conf().items()
    } == {
        "parentRunId": "id of sales.score",
        "parentJobName": "sales.score",
        "parentJobNamespace": "prod",
        "rootParentRunId": "id of sales",
        "rootParentJobName": "sales",
        "rootParentJobNamespace": "mine",
    }
    monkeypatch.setenv("OPENLINEAGE_CONTEXT", "[]")
    with pytest.raises(DataError, match="OPENLINEAGE_CONTEXT must be JSON"):
        job.conf()


@pytest.mark.parametrize(
    ("url", "options", "message"),
    [
        ("postgresql://a/b", {}, "spark:// or sc://"),
        ("spark://a", {"deploy-mode": "cluster"}, "unknown option deploy-mode"),
        ("sc://a", {"deploy_mode": "cluster"}, "unknown option deploy_mode"),
        ("spark://a:port", {}, "the URL is invalid"),
        ("spark://a", {"ui_url": "a:8080"}, "ui_url must start with"),
        ("spark://a", {"conf": {"spark": {"a": 1}}}, "flat map"),
    ],
)
def test_an_invalid_connection_is_rejected(url, options, message):
    with pytest.raises(DataError, match=message):
        target_of(Connection("c", url.partition(":")[0], url, options))


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ("memory: 1g", "either spark.query or spark.app"),
        ("app: a.py, query: select 1", "either spark.query or spark.app"),
        ("query: select 1, args: [a]", "spark.args applies only to spark.app"),
        ("app: a.py, result: row", "spark.result applies only to spark.query"),
        ("query: select 1, deploy_mode: cluster", "cannot run in cluster mode"),
        ("app: a.py, memory: 4096", "spark.memory must be"),
        ("app: a.py, executors: 0", "spark.executors must be at least 1"),
        ("query: 'select ${day}'", "write :day"),
    ],
)
def test_a_push_rejects_settings_that_cannot_work(node, settings, message):
    file = node.file(
        f"workflow:\n  id: invalid\n  owner: ana\n  params: {{day: 1}}\n  jobs:\n    - job: {{id: a, spark: {{{settings}}}}}\n"
    )
    result = node.tutti("push", file, code=None)
    assert result.returncode != 0
    assert message in result.stderr
