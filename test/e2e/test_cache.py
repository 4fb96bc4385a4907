"""Cached YAML steps with files, secrets and connections, and the command `tutti cache`."""

import hashlib
import json
import signal

import pytest
from checkpoint_harness import SECOND_TRY
from harness import eventually
from login_harness import LoginNode
from role_harness import grant
from secret_harness import Run, set_secret

UNIQUE = "cat /proc/sys/kernel/random/uuid"


def definition(name, *jobs, **keys):
    entries = [
        job
        if job.keys() & {"foreach", "subworkflow"}
        else {"job": {"id": "only", "type": "shell", "retry": {"errors": 0}} | job}
        for job in jobs
    ]
    return "workflow: " + json.dumps({"id": name, "owner": "ana", "jobs": entries} | keys)


def lookup(node, name):
    cache = Run(node, name).attempt()["cache"]
    return cache.get("reason", cache["status"])


def test_input_files_count_by_content_and_a_hit_has_the_output_files(node):
    node.push(
        definition(
            "filed",
            {"id": "make", "script": "echo $text > a", "output_files": ["a"]},
            {
                "script": f"{UNIQUE} a > b",
                "input_files": {"a": "make/a"},
                "output_files": ["b"],
                "cache": {"ttl": "1h", "inputs": []},
            },
            {"id": "show", "script": "cat b", "input_files": {"b": "only/b"}},
            dag="sequential",
            params={"text": "one"},
        )
    )

    def run(*options):
        node.tutti("run", "filed", *options)
        return node.tutti("logs", "filed", "latest", "show", "-o", "text").stdout

    first = run()
    assert run() == first
    logs = node.tutti("logs", "filed", 2, "only", code=None)
    assert "step [only] of run 1" in logs.stdout + logs.stderr
    assert run("-p", "text=two").endswith("two\n")
    assert first != run("--bypass-cache") == run()
    assert (
        len(json.loads(node.tutti("cache", "list", "filed", "-o", "json").stdout)["elements"]) == 2
    )
    assert (
        "cached nothing under the name [typo]"
        in node.tutti("cache", "clear", "filed", "typo", code=None).stderr
    )
    assert node.call("DELETE", "/workflows/filed/cache?name=").status == 400
    cursor = node.get("/workflows/filed/cache?first=1")["page_info"]["end_cursor"]
    assert len(node.get(f"/workflows/filed/cache?cursor={cursor}")["elements"]) == 1
    assert (
        node.tutti("cache", "clear", "filed", "only", "-o", "text").stdout
        == "Cleared 2 cached results\n"
    )
    assert lookup(node, "filed") == "the cache was cleared"


def test_a_clear_continues_beyond_one_slice(node):
    node.run(
        definition(
            "many",
            {
                "foreach": {
                    "id": "each",
                    "ranges": {"i": {"to": 260}},
                    "jobs": [
                        {"job": {"id": "one", "type": "shell", "command": ["true"], "cache": "1h"}}
                    ],
                }
            },
        )
    )
    eventually(lambda: len(node.get("/workflows/many/cache?first=1000")["elements"]) == 260)
    assert node.ok("DELETE", "/workflows/many/cache")["cleared"] == 260


def test_a_run_waits_for_the_same_key_across_a_crash(start_node, tmp_path):
    node = start_node()
    script = f"echo >> {tmp_path}/starts; until test -e {tmp_path}/finish; do sleep 0.1; done"
    node.push(definition("once", {"script": script, "cache": "1h"}, run_strategy="parallel"))
    Run(node, "once")
    eventually((tmp_path / "starts").exists)
    waiting = Run(node, "once")
    eventually(lambda: "step [only] of run 1" in node.tutti("why", "once", 2, code=None).stdout)
    node.stop(signal.SIGKILL)
    waiting.node = start_node(folder=node.folder)
    (tmp_path / "finish").touch()
    assert waiting.attempt()["cache"]["source"]["workflow_instance_id"] == 1
    assert (tmp_path / "starts").read_text() == "\n"


def test_a_changed_connection_is_a_miss(node):
    def connect(database):
        node.tutti(
            "push",
            node.file(f"connection: {{name: db, url: 'sqlite:///{node.folder}/{database}'}}"),
        )

    connect("a")
    node.push(
        definition(
            "connected",
            {
                "type": "Python",
                "python": {"function": "platform:system", "connection": "db"},
                "cache": "1h",
            },
        )
    )
    assert [lookup(node, "connected") for _ in range(2)][1] == "HIT"
    connect("b")
    assert lookup(node, "connected") == "changed since run 1: connection:db"


def test_another_interpreter_is_a_miss(start_node, tmp_path):
    def install(name):
        (tmp_path / name).write_text('#!/bin/sh\nexec python3 "$@"\n')
        (tmp_path / name).chmod(0o755)
        (tmp_path / "python").unlink(missing_ok=True)
        (tmp_path / "python").symlink_to(name)

    install("python3.11")
    node = start_node("--python", tmp_path / "python")
    node.push(
        definition(
            "upgraded", {"type": "Python", "python": {"function": "platform:system"}, "cache": "1h"}
        )
    )
    assert [lookup(node, "upgraded") for _ in range(2)][1] == "HIT"
    install("python3.12")
    assert lookup(node, "upgraded") == "changed since run 1: Python interpreter"


def test_a_checkpoint_does_not_carry_work_into_another_key(node):
    def push(version):
        node.push(
            definition(
                "resumed",
                {
                    "script": SECOND_TRY,
                    "secrets": {"KEY": {"secret": "tenant"}},
                    "cache": {"ttl": "1h", "version": version},
                },
            )
        )

    def resumes():
        node.tutti("restart", "resumed", 1, "--version", "latest")
        return node.tutti("run", "watch", "resumed", 1, code=None).returncode == 0

    set_secret(node, "tenant", "first-value")
    push("1")
    node.tutti("run", "resumed", code=1)
    push("2")
    assert not resumes()
    set_secret(node, "tenant", "second-value")
    assert not resumes()
    assert resumes()


def test_only_runs_with_a_hit_can_read_its_blobs(tmp_path, request):
    node = LoginNode(tmp_path, "--shards", 1, "--sandbox", "off")
    request.addfinalizer(node.stop)
    node.run(
        definition(
            "source",
            {
                "script": "printf data > a",
                "output_files": ["a"],
                "cache": {"ttl": "1h", "inputs": []},
            },
        )
    )
    url = f"$TUTTI_SERVER/api/v3/workflows/source/instances/1/blobs/{hashlib.sha256(b'data').hexdigest()}"
    read = {
        "script": f'curl -s -o /dev/null -w "%{{http_code}}" -H "Authorization: Bearer $TUTTI_TOKEN" {url} >> {tmp_path}/statuses'
    }
    node.push(definition("reader", read, owner="bob"))
    grant(node, "user:ana", "run workflow:reader")
    node.run(
        definition(
            "parent",
            *({"subworkflow": {"id": name, "workflow_id": name}} for name in ("source", "reader")),
            dag="sequential",
        )
    )
    node.tutti("run", "parent", "--bypass-cache")
    node.tutti("run", "reader")
    assert (tmp_path / "statuses").read_text() == "200403403"


def test_results_are_not_shared_across_secrets_owners_trials_and_environments(tmp_path, request):
    node = LoginNode(tmp_path, "--shards", 1, "--sandbox", "off")
    request.addfinalizer(node.stop)
    set_secret(node, "key", "first-value")
    grant(node, "everyone", "run secret:key")
    job = {"script": "true", "secrets": {"KEY": {"secret": "key"}}, "cache": "1h"}
    node.push(definition("private", job))
    assert [lookup(node, "private") for _ in range(2)][1] == "HIT"
    set_secret(node, "key", "second-value")
    assert lookup(node, "private") == "changed since run 1: secret KEY"
    node.push(definition("private", job, owner="bob"))
    assert lookup(node, "private") == "changed since run 3: owner"
    node.ok("DELETE", "/secrets?name=key")
    assert "key" in Run(node, "private").failure()

    node.ok("POST", "/projects", {"name": "sales"})
    node.tutti("env", "set", "sales@pr-1")
    counted = definition(
        "sales.a", {"script": f"echo >> {tmp_path}/starts", "cache": "1h"}
    ).replace('"owner": "ana", ', "")
    for count, options in enumerate([(), ("--trial",), ("--env", "pr-1")], 1):
        node.run(counted, *options)
        node.run(counted, *options)
        assert (tmp_path / "starts").read_text() == "\n" * count


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"cache": True}, "such as 7d"),
        ({"cache": {"ttl": "9999d"}}, "needs a ttl"),
        ({"cache": {"ttl": "1h", "input": []}}, "input"),
        ({"cache": "1h", "lifecycle": "setup"}, "must run each time"),
    ],
)
def test_an_invalid_cache_setting_is_rejected(node, keys, message):
    done = node.tutti(
        "push", node.file(definition("invalid", {"script": "true"} | keys)), code=None
    )
    assert done.returncode != 0
    assert message in done.stderr
