"""A node as its operator sees it: options, signals, the data folder and a full disk."""

import datetime
import re
import secrets
import signal
import subprocess
import time

from harness import BIN, PATIENCE, ROOT, eventually, soon

HELLO = "workflow: {id: hello, owner: ana, jobs: [{job: {id: a, type: shell, script: echo hello}}]}"
NO_ROOM = ("--reserve-disk-bytes", "1024TB")


def heavy():
    """A loop that writes 4 MB which do not compress."""
    return f"""workflow:
  id: heavy
  owner: ana
  jobs:
    - foreach:
        id: loop
        ranges: {{i: {{from: 0, to: 100}}}}
        jobs: [{{job: {{id: a, type: noop, params: {{noise: "x{secrets.token_urlsafe(30_000)}${{i}}"}}}}}}]
"""


def store_bytes(node):
    done = subprocess.run(["du", "-sb", node.data / "store"], capture_output=True, check=False)
    return int(done.stdout.split()[0])


def test_the_reference_of_options_is_what_their_table_says():
    page = subprocess.check_output([ROOT / "tools/dev/options_page.py", BIN / "tuttid"], text=True)
    assert page == (ROOT / "docs/reference/options.md").read_text(), (
        "renew it with tools/dev/options_page.py"
    )
    manual = subprocess.check_output([BIN / "tuttid", "--help"], text=True)
    assert len(re.findall(r"^\| `", page, re.MULTILINE)) == manual.count("Variable: ")


def test_sighup_reopens_the_log_and_the_node_runs_on(start_node, tmp_path):
    log = tmp_path / "log"
    node = start_node("--log-file", log)
    log.rename(tmp_path / "log.1")
    node.process.send_signal(signal.SIGHUP)
    eventually(lambda: log.exists() and "Z info log-reopened" in log.read_text())
    node.run(HELLO)


def test_a_folder_of_the_first_release_is_marked_as_newer(start_node, tmp_path):
    (tmp_path / "data").mkdir()
    (tmp_path / "data/format").write_text("version 1\nshards 4\nnode 3\n")
    assert (
        start_node(folder=tmp_path).data / "format"
    ).read_text() == "version 7\nshards 4\nnode 3\n"


def test_a_full_node_starts_names_the_largest_workflow_and_gives_its_space_back(start_node):
    node = start_node("--shards", 4)
    node.run(HELLO)
    node.run(heavy())
    node.stop()
    node = start_node(*NO_ROOM, folder=node.folder)
    refused = node.call(
        "POST", "/workflows/hello/versions/latest/actions/start", {"initiator": {"type": "manual"}}
    )
    assert refused.status == 503
    assert b"disk full" in refused.body
    assert node.call("GET", "/readyz", base="").status == 503
    # The node cuts short a measurement that takes long, and keeps its result for a while.
    disk = eventually(
        lambda: len((found := node.get("/node")["disk"])["largest_workflows"]) == 2 and found,
        PATIENCE,
    )
    assert [x["workflow_id"] for x in disk["largest_workflows"]] == ["heavy", "hello"]
    assert disk["largest_workflows"][0]["bytes"] > 3e6
    assert disk["step_logs_bytes"] > 0
    assert "disk.workflow heavy = about" in node.tutti("node", "-o", "text").stdout
    assert store_bytes(node) > 3e6
    node.ok("DELETE", "/workflows/heavy")
    eventually(lambda: store_bytes(node) < 1e6)


def test_loops_and_logs_of_workers_count_for_the_workflow_that_keeps_them(start_node):
    node = start_node("--shards", 4)
    node.push(heavy())
    node.run("workflow: {id: parent, owner: ana, jobs: [subworkflow: {id: heavy}]}")
    node.push(
        "workflow: {id: chatty, owner: ana, jobs: [job: {id: a, type: worker, sub_type: talk}]}"
    )
    node.ok(
        "POST", "/workflows/chatty/versions/latest/actions/start", {"initiator": {"type": "manual"}}
    )
    [job] = eventually(
        lambda: node.ok(
            "POST", "/workers/talk/poll", {"worker": "w", "wait_ms": 5000, "lease_ms": 600_000}
        )["jobs"]
    )
    report = {
        "job": job["job"],
        "fence": job["fence"],
        "status": "succeeded",
        "log": [secrets.token_urlsafe(600_000)],
    }
    node.ok("POST", "/workers/talk/poll", {"worker": "w", "take": 0, "reports": [report]})
    node.stop()
    node = start_node(folder=node.folder)
    eventually(
        lambda: (
            [
                x["workflow_id"]
                for x in node.get("/node")["disk"]["largest_workflows"]
                if x["bytes"] > 4e5
            ]
            == ["heavy", "chatty"]
        ),
        PATIENCE,
    )


def test_a_schedule_waits_while_the_disk_is_full(start_node):
    def schedule_and_stop(due):
        node = start_node("--shards", 1)
        at = datetime.datetime.fromtimestamp(due, datetime.UTC)
        node.ok(
            "POST",
            "/workflows",
            {
                "properties": {"owner": "ana"},
                "workflow": {
                    "id": "once",
                    "steps": [{"step": {"id": "a", "type": "NoOp"}}],
                    "time_triggers": [
                        {"type": "CRON", "cron": f"{at.second} {at.minute} {at.hour} * * ?"}
                    ],
                },
            },
        )
        node.stop()
        return node, due

    node, due = soon(schedule_and_stop)
    eventually(lambda: time.time() > due)
    node = start_node(*NO_ROOM, folder=node.folder)
    assert node.get("/node")["counters"]["time_triggers_fired"] == 0
    node.stop()
    node = start_node(folder=node.folder)
    eventually(lambda: node.call("GET", "/workflows/once/instances/1/runs/1").status == 200)


def test_a_push_is_checked_against_the_nodes_own_limit_of_params(start_node):
    def push(node, characters):
        return node.call(
            "POST",
            "/workflows",
            {
                "properties": {"owner": "ana"},
                "workflow": {
                    "id": "large",
                    "params": {"text": {"type": "STRING", "value": "x" * characters}},
                    "steps": [{"step": {"id": "a", "type": "NoOp"}}],
                },
            },
        )

    node = start_node("--params-max-chars", 1_000_000, "--definition-max-bytes", "4MB")
    assert push(node, 900_000).status == 200
    refused = push(node, 1_100_000)
    assert (refused.status, b"1000000" in refused.body) == (400, True)
    assert push(start_node("--params-max-chars", 10_000), 20_000).status == 200
