"""A process names its work in another system, so that a retry attaches to it and a stop cancels it."""

import json
import signal

import pytest
from harness import eventually
from isolation_harness import definition, job, need_namespaces

# Each start appends "CANCEL:ID" to the file `starts`.
PRELUDE = """
echo "$TUTTI_CANCEL:$TUTTI_EXTERNAL_ID" >> starts
report() { echo "$1" > "$TUTTI_EXTERNAL_ID_FILE"; while [ -e "$TUTTI_EXTERNAL_ID_FILE" ]; do sleep 0.05; done; }
hang() { touch "$1"; until [ -e "$1.go" ]; do sleep 0.05; done; }
"""
CANCELS = '[ -z "$TUTTI_CANCEL" ] || exit 0; '
RETRY = {"errors": 1, "platform": 1, "backoff": "1s"}


class Run:
    def __init__(self, node, directory, script, **keys):
        self.node, self.directory, self.name = node, directory, directory.name
        node.push(
            definition(
                self.name,
                [job(PRELUDE + script, working_dir=str(directory), **keys)],
                params={"day": "1"},
            )
        )
        node.tutti("run", self.name, "--detach")
        self.instance = f"/workflows/{self.name}/instances/1"

    def reaches(self, name):
        eventually((self.directory / name).exists)

    def release(self, name):
        (self.directory / f"{name}.go").touch()

    def act(self, action):
        self.node.ok("PUT", f"{self.instance}/actions/{action}")

    def attempt(self, run=1):
        return self.node.call("GET", f"{self.instance}/runs/{run}/steps/a/attempts/latest").json

    def status(self, run=1):
        return self.attempt(run).get("runtime_state", {}).get("status")

    def end(self, run=1):
        eventually(
            lambda: (
                self.node.get(f"{self.instance}/runs/{run}/status?wait_ms=2000")["status"]
                not in ("CREATED", "IN_PROGRESS")
            )
        )
        return self.status(run)

    def restart(self, **members):
        body = {"restart_policy": "RESTART_FROM_INCOMPLETE"} | members
        eventually(
            lambda: self.node.call("POST", f"{self.instance}/actions/restart", body).status == 200
        )

    @property
    def starts(self):
        return (self.directory / "starts").read_text().split()

    @property
    def timeline(self):
        return json.dumps(self.attempt()["timeline"])


@pytest.mark.parametrize(
    "report",
    ["report job-1", 'printf job-1 > "$TUTTI_EXTERNAL_ID_FILE"', r'report "$(printf "job-1\r")"'],
)
def test_a_retry_gets_the_id_and_success_closes_it(node, tmp_path, report):
    run = Run(
        node, tmp_path, f'[ -z "$TUTTI_EXTERNAL_ID" ] || exit 0; {report}; exit 1', retry=RETRY
    )
    assert run.end() == "SUCCEEDED"
    assert run.starts == [":", ":job-1"]
    assert "job-1" not in run.timeline


def test_an_empty_line_closes_the_id(node, tmp_path):
    run = Run(node, tmp_path, "report job-1; report ''; exit 1", retry=RETRY)
    assert run.end() == "FATALLY_FAILED"
    assert run.starts == [":", ":"]


@pytest.mark.parametrize(("action", "status"), [("stop", "STOPPED"), ("kill", "FATALLY_FAILED")])
def test_the_job_runs_once_more_to_cancel(node, tmp_path, action, status):
    run = Run(
        node,
        tmp_path,
        'if [ "$TUTTI_CANCEL" ]; then hang cancelling; exit; fi; report job-1; report job-2; hang working',
    )
    run.reaches("working")
    run.act(action)
    run.reaches("cancelling")
    assert run.status() == "RUNNING"
    run.release("cancelling")
    assert run.end() == status
    run.release("working")
    run.restart()
    assert run.end(2) == "SUCCEEDED"
    assert run.starts == [":", "1:job-2", ":"]


@pytest.mark.parametrize(
    ("keys", "status"),
    [
        ({}, "FATALLY_FAILED"),
        ({"failure_mode": "IGNORE_FAILURE"}, "COMPLETED_WITH_ERROR"),
    ],
)
def test_the_last_failure_cancels(node, tmp_path, keys, status):
    run = Run(node, tmp_path, f"{CANCELS}report job-1; exit 1", **keys)
    assert run.end() == status
    assert run.starts == [":", "1:job-1"]


def test_a_timeout_cancels(node, tmp_path):
    # On a slow machine, a short timeout can expire before the process has written its id.
    for seconds in (3, 12, 40):
        directory = tmp_path / f"timeout{seconds}"
        directory.mkdir()
        run = Run(
            node,
            directory,
            f'{CANCELS}echo job-1 > "$TUTTI_EXTERNAL_ID_FILE"; hang working',
            timeout=seconds,
        )
        assert run.end() == "TIMED_OUT"
        if (directory / "working").exists():
            break
    assert run.starts == [":", "1:job-1"]


def test_a_stop_between_attempts_cancels(node, tmp_path):
    run = Run(
        node, tmp_path, f"{CANCELS}report job-1; exit 1", retry={"errors": 1, "backoff": "10min"}
    )
    eventually(lambda: run.status() == "USER_FAILED")
    run.act("stop")
    assert run.end() == "STOPPED"
    assert run.starts == [":", "1:job-1"]


def test_a_kill_abandons_the_cancel_job(node, tmp_path):
    run = Run(
        node, tmp_path, 'if [ "$TUTTI_CANCEL" ]; then hang cancelling; fi; report job-1; exit 1'
    )
    run.reaches("cancelling")
    run.act("kill")
    assert run.end() == "FATALLY_FAILED"
    assert "may still be running" in run.timeline


def test_after_a_failed_cancel_only_a_restart_with_the_same_inputs_gets_the_id(node, tmp_path):
    run = Run(
        node,
        tmp_path,
        '[ -z "$TUTTI_CANCEL" ] || exit 3; [ "$day" = 1 ] || exit 0; report job-1; exit 1',
    )
    assert run.end() == "FATALLY_FAILED"
    assert "exit code 3" in run.timeline
    run.restart()
    assert run.end(2) == "FATALLY_FAILED"
    run.restart(run_params={"day": {"type": "STRING", "value": "2"}})
    assert run.end(3) == "SUCCEEDED"
    assert run.starts == [":", "1:job-1", ":job-1", "1:job-1", ":"]


def test_a_param_cannot_set_the_variables(node, tmp_path):
    run = Run(
        node, tmp_path, "true", params={"TUTTI_CANCEL": "1"}, env={"TUTTI_EXTERNAL_ID": "other"}
    )
    assert run.end() == "SUCCEEDED"
    assert run.starts == [":"]


def test_an_invalid_id_fails_the_attempt(node, tmp_path):
    run = Run(node, tmp_path, f"report {'x' * 1025}")
    assert run.end() == "FATALLY_FAILED"
    assert "TUTTI_EXTERNAL_ID_FILE" in run.timeline


def test_reports_and_the_cancel_job_survive_server_crashes(start_node, tmp_path):
    node = start_node("--shards", 1)
    run = Run(
        node,
        tmp_path,
        'if [ "$TUTTI_CANCEL" ]; then hang cancelling; exit; fi; hang started; touch reporting; report job-1; exit 1',
    )
    run.reaches("started")
    node.stop(signal.SIGKILL)
    run.release("started")
    run.reaches("reporting")
    node = start_node("--shards", 1, folder=node.folder)
    run.reaches("cancelling")
    node.stop(signal.SIGKILL)
    run.node = start_node("--shards", 1, folder=node.folder)
    run.release("cancelling")
    assert run.end() == "FATALLY_FAILED"
    assert run.starts == [":", "1:job-1"]
    assert "may still be running" not in run.timeline


def test_a_process_on_another_node_is_confirmed_and_cancelled(start_cluster, tmp_path):
    cluster = start_cluster(size=2)
    cluster.add("--labels", "far")
    cluster.wait_until_whole()
    runs = []
    for number in range(4):
        directory = tmp_path / f"far{number}"
        directory.mkdir()
        runs.append(
            Run(
                cluster[0],
                directory,
                f"{CANCELS}report job-1; exit 1",
                node_labels=["far"],
                retry={"errors": 0, "backoff": "1s"},
            )
        )
    for run in runs:
        assert run.end() == "FATALLY_FAILED"
        assert run.starts == [":", "1:job-1"]


def test_a_sandboxed_process_reports(start_node, tmp_path):
    need_namespaces()
    node = start_node("--shards", 1)
    script = PRELUDE + '[ "$TUTTI_EXTERNAL_ID" != job-1 ] || exit 0; report job-1; exit 1'
    node.run(definition("sandboxed", [job(script, sandbox={"network": False}, retry=RETRY)]))
