"""How data steps classify their failures, and what a retry does after an interrupted step."""

import json
import os
import signal
import subprocess

import pytest
from harness import BIN, eventually, free_address
from host_harness import Host

from tutti._data.copy import storage

PLATFORM_RETRY = "retry: {errors: 0, platform: 1, backoff: 1s}"


def workflow(name, job):
    return f"workflow:\n  id: {name}\n  owner: ana\n  jobs:\n    - job: {{id: work, {job}}}\n"


def attempt(node, name, number="latest"):
    return node.get(f"/workflows/{name}/instances/1/runs/1/steps/work/attempts/{number}")


def store_connection(node, name, url, **options):
    return node.ok("POST", "/connections", {"connection": {"name": name, "url": url, **options}})


def test_an_unreachable_database_is_a_platform_failure(node):
    store_connection(node, "down", f"postgresql://etl@{free_address()}/shop")
    node.run(
        workflow("unreachable", f"{PLATFORM_RETRY}, sql: {{connection: down, query: select 1}}"),
        code=1,
    )
    assert attempt(node, "unreachable", 1)["runtime_state"]["status"] == "PLATFORM_FAILED"
    assert attempt(node, "unreachable")["step_attempt_id"] == 2


def test_a_rejected_login_is_no_platform_failure(node, postgres):
    store_connection(node, "no-password", postgres.url)
    node.run(
        workflow(
            "rejected", f"{PLATFORM_RETRY}, sql: {{connection: no-password, query: select 1}}"
        ),
        code=1,
    )
    assert attempt(node, "rejected")["step_attempt_id"] == 1


def test_a_non_retryable_platform_failure_is_final(node):
    outputs = node.file(
        json.dumps(
            {
                "failure": {"platform": True},
                "artifacts": {"maestro_retry": {"type": "RETRY", "retryable": False}},
            }
        ),
        "final",
    )
    node.run(
        workflow(
            "final", f"{PLATFORM_RETRY}, type: shell, script: 'cp {outputs} $TUTTI_OUTPUT; exit 1'"
        ),
        code=1,
    )
    assert attempt(node, "final")["step_attempt_id"] == 1


def test_max_steps_may_be_quoted(node):
    assert store_connection(node, "quoted", "sqlite://", max_steps="4")["max_steps"] == 4


def test_an_interrupted_connection_test_finishes_and_frees_the_connection(node):
    store_connection(node, "busy", "sqlite://", max_steps=1)
    node.push(workflow("holder", "type: shell, script: sleep 600, tags: ['connection:busy']"))
    node.tutti("run", "holder", "--detach")
    eventually(
        lambda: any(
            tag["tag"] == "connection:busy" and tag["running"]
            for tag in node.get("/tag-permits")["elements"]
        )
    )
    with subprocess.Popen(
        [BIN / "tutti", "connection", "test", "busy"],
        env=os.environ | {"TUTTI_SERVER": node.url, "TUTTI_USER": "ana"},
    ) as test:
        eventually(
            lambda: any(
                tag["tag"] == "connection:busy" and tag["waiting"]
                for tag in node.get("/tag-permits")["elements"]
            )
        )
        test.send_signal(signal.SIGINT)
    node.tutti("stop", "holder", 1)
    assert test.returncode == 130
    run = "/workflows/connection-test.trial-ana/instances/1/runs/1"
    eventually(lambda: node.get(f"{run}/status")["status"] == "SUCCEEDED")
    eventually(lambda: not any(tag["running"] for tag in node.get("/tag-permits")["elements"]))


def test_a_templated_job_reads_a_query_file(node):
    query = {
        "query": {"type": "STRING", "value": "select 1 as n"},
        "connection": {"type": "STRING", "value": "in-memory"},
    }
    definition = {
        "job_type": "in_memory",
        "step_type": "Sql",
        "params": {"sql": {"type": "MAP", "value": query}},
    }
    node.ok(
        "POST",
        "/job-templates",
        {"owner": "ana", "status": "stable", "support": "ana", "definition": definition},
    )
    store_connection(node, "in-memory", "sqlite://")
    node.file("select '$a $$' as n", "own.sql")
    assert (
        "sub_type"
        in node.tutti(
            "push",
            node.file(workflow("own-query", "type: in_memory, sql: {query: {file: own.sql}}")),
            code=4,
        ).stderr
    )
    node.run(workflow("own-query", "type: Sql, sub_type: in_memory, sql: {query: {file: own.sql}}"))
    assert attempt(node, "own-query")["params"]["n"]["evaluated_result"] == ["$a $$"]


def test_an_append_is_not_repeated_after_another_step_has_appended(copy):
    target = copy.file("n\n1\n", "out.csv")
    copy(copy.file("n\n2\n"), target, mode="append")
    earlier = copy.external_ids[-1]
    copy(copy.file("n\n3\n", "other.csv"), target, mode="append")
    assert "may have appended" in copy.error(
        {"path": "in.csv"}, target, mode="append", earlier=earlier
    )
    assert (copy.directory / "out.csv").read_text() == "n\n1\n2\n3\n"


def test_an_append_that_was_not_published_is_repeated(copy, monkeypatch):
    target = copy.file("n\n1\n", "out.csv")
    with monkeypatch.context() as patch, pytest.raises(ZeroDivisionError):
        patch.setattr(storage.LocalFile, "publish", lambda *_: 1 / 0)
        copy(copy.file("n\n2\n"), target, mode="append")
    copy({"path": "in.csv"}, target, mode="append", earlier=copy.external_ids[-1])
    assert (copy.directory / "out.csv").read_text() == "n\n1\n2\n"


@pytest.mark.parametrize(
    ("annotation", "code"), [("-> int", 1), ("-> None", 0), ("-> int | None", 0), ("", 0)]
)
def test_an_exit_without_the_declared_result_fails_the_step_itself(tmp_path, annotation, code):
    (tmp_path / "early.py").write_text(f"import sys\ndef count() {annotation}:\n    sys.exit(0)\n")
    outcome = Host(
        tmp_path,
        "tutti._runtime.runner:main",
        {"python": {"function": "early:count"}},
        env={"PYTHONPATH": str(tmp_path)},
    ).run()
    assert (outcome.code, "sys.exit" in outcome.message) == (code, bool(code)), outcome.log
