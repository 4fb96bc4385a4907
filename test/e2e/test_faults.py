"""The quick rows of the table of faults, diagnosis without a quorum, and the support archive."""

import concurrent.futures
import contextlib
import json
import pathlib
import time
import zipfile
from collections.abc import Callable

import pytest
from fault_harness import FAULTS, QUICK_FAULTS, Scene, lose_quorum, start_cluster_with_login
from files_harness import Run
from harness import Node, eventually
from isolation_harness import job
from login_harness import bearer
from secret_harness import set_secret

DIAGNOSIS = ["node", "cluster", "cluster/doctor", "executors", "whoami", "shell/queues"]


@pytest.mark.parametrize("name", QUICK_FAULTS)
def test_a_fault_is_explained_and_fires_its_alerts(name: str, tmp_path: pathlib.Path) -> None:
    FAULTS[name].check(tmp_path)


def read_archive(path: pathlib.Path) -> dict[str, str]:
    with zipfile.ZipFile(path) as archive:
        return {name: archive.read(name).decode() for name in archive.namelist()}


def test_without_a_quorum_the_last_known_tokens_serve_only_diagnosis(
    tmp_path: pathlib.Path,
) -> None:
    with contextlib.ExitStack() as stack:
        scene = Scene(tmp_path, stack)
        cluster = start_cluster_with_login(scene)
        first = cluster[0]
        first.tutti("role", "grant", "view", "user:prometheus", "--on", "metrics")
        admin, scraper, revoked = first.admin_token, first.token("prometheus"), first.token("eve")
        first.tutti("token", "revoke", revoked.split("_")[1])
        expired = first.token("prometheus", valid_seconds=3)
        expiry = time.time() + 3
        assert "any one node" in scene.output("admin", "doctor")
        first.tutti("admin", "support", "whole.zip")
        assert "node-3/shards.json" in read_archive(first.folder / "whole.zip")

        lose_quorum(cluster, restarts=True)
        eventually(lambda: time.time() > expiry)
        expected = {("GET", f"/api/v3/{path}", admin): 200 for path in DIAGNOSIS} | {
            ("GET", "/metrics", scraper): 200,
            ("GET", "/api/v3/cluster", scraper): 403,
            ("GET", "/metrics", revoked): 401,
            ("GET", "/metrics", expired): 401,
            ("GET", "/metrics", ""): 401,
            ("GET", "/api/v3/secrets", admin): 503,
            ("GET", "/api/v3/grants", admin): 503,
            ("GET", "/api/v3/shell/actors", admin): 503,
            ("POST", "/api/v3/shell/log-level?word=debug", admin): 503,
        }

        def status_of(request: tuple[str, str, str]) -> int:
            method, path, token = request
            return cluster[0].call(method, path, headers=bearer(token), base="").status

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            assert dict(zip(expected, pool.map(status_of, expected), strict=True)) == expected
        report = scene.output("admin", "doctor")
        assert "cannot tolerate" in report
        assert "Fix: bring back 1 of nodes 2, 3" in report
        assert "remove" not in report
        assert "Node 2 is missing" in scene.output("admin", "support", "outage.zip")
        files = read_archive(first.folder / "outage.zip")
        assert json.loads(files["manifest.json"])["missing"] == [2, 3]
        assert "no quorum" in files["node-1/problems.json"]


def test_the_support_archive_has_nothing_that_users_wrote(
    start_node: Callable[..., Node], tmp_path: pathlib.Path
) -> None:
    options = ("--labels", "planted_label", "--smtp-hosts", "planted.example.com")
    node = start_node("--shards", 2, "--log-level", "debug", *options)
    set_secret(node, "planted_name", "planted_secret")
    node.tutti("limit", "set", "planted_tag", 1)
    node.tutti("signal", "send", "planted_signal", "-p", "key=planted_value")
    node.tutti("admin", "shell", "-e", "log-level debug --yes", "--user", "planted_user")
    failing = job("echo planted_output $p; exit 1", "planted_step", tags=["planted_tag"])
    failing["job"]["params"] = {"p": "planted_parameter"}
    assert Run(node, failing, name="planted_workflow").wait() == "FAILED"
    Run(
        node,
        {"job": {"id": "a", "type": "worker", "sub_type": "planted_type"}},
        name="planted_worker",
    )
    eventually(lambda: b"planted_type" in node.call("GET", "/metrics", base="").body)
    assert "planted_user" in node.log.read_text()

    archive = tmp_path / "support.zip"
    node.tutti("admin", "support", archive)
    files = read_archive(archive)
    assert [name for name, text in files.items() if "planted" in text] == []
    assert json.loads(files["node-1/errors.json"]) == {}
    assert 'tutti_runs_ended_total{status="failed"} 1' in files["node-1/metrics.txt"]
    assert " info shell-act\n" in files["node-1/events.txt"]
    shown = json.loads(files["node-1/options.json"])
    assert (shown["shards"], shown["smtp-hosts"]) == ("2", "(set)")
    assert "it exists" in node.tutti("admin", "support", archive, code=4).stderr
