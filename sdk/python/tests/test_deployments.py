"""Python steps with authentication and sandboxes, and on a cluster."""

import sys

import control_flow
import features
import handlers
import pytest
import reusing
import routes
from executor_harness import Executor, executor_port, make_token
from harness import PATIENCE
from isolation_harness import need_namespaces
from login_harness import LoginNode
from test_workers import serving

import tutti
from tutti import errors


def check_workflows(client):
    runs = [
        client.start(control_flow.loops, 3),
        client.start(control_flow.parent),
        client.start(features.tolerant),
    ]
    assert [run.result(PATIENCE) for run in runs] == [
        control_flow.loops(3),
        control_flow.parent(),
        [1, 4],
    ]


def test_a_user_with_roles_runs_steps_in_sandboxes(tmp_path, capsys):
    need_namespaces()
    node = LoginNode(
        tmp_path,
        "--shards",
        2,
        "--python",
        f"{sys.base_prefix}/bin/python3",
        "--sandbox-read",
        sys.base_prefix,
    )
    try:
        for name in ("loops", "parent", "child", "tolerant", "enriching", "passing"):
            node.tutti("role", "grant", "edit", "user:bo", "--on", f"workflow:{name}")
        with tutti.Client(node.url, token=node.token("bo")) as client:
            check_workflows(client)
            with serving(handlers.enrich, node.url, token=node.admin_token):
                assert [
                    customer.name
                    for customer in client.start(handlers.enriching, "x" * 20_000).result(PATIENCE)
                ] == ["X" * 20_000] * 2
            with pytest.raises(errors.PermissionDenied):
                client.push(control_flow.sweep)
            client.push(routes.passing)
        node.tutti("role", "grant", "run", "user:cy", "--on", "workflow:passing")
        with tutti.Client(node.url, token=node.token("cy")) as client:
            assert (
                client.start("passing", at=routes.PARIS.replace(day=1)).result(PATIENCE).isoformat()
                == "2026-03-01T00:00:00+01:00"
            )
        assert "must list tutti_exact_at in access_control.open_params" in capsys.readouterr().err
        with pytest.raises(errors.NotAuthenticated):
            tutti.Client(node.url).get_run("loops")
        with pytest.raises(errors.NotAuthenticated):
            tutti.serve(handlers.enrich, server=node.url)
    finally:
        node.stop()


def test_an_executor_reuses_an_interpreter_with_the_token_of_each_attempt(tmp_path):
    need_namespaces()
    node = LoginNode(tmp_path, "--shards", 2, *executor_port())
    try:
        executor = Executor(
            tmp_path / "executor",
            [node],
            make_token(node),
            "--python",
            f"{sys.base_prefix}/bin/python3",
            "--sandbox",
            "on",
            "--sandbox-read",
            sys.base_prefix,
        )
        try:
            executor.wait_until_listed(node)
            with tutti.Client(node.url, token=node.admin_token) as client:
                first, second = (client.start(reusing.growing).result(PATIENCE) for _ in range(2))
            assert (
                first == first[: 1 << 20] * 3,
                second == second[: 1 << 20] * 3,
                first == second,
            ) == (True, True, False)
        finally:
            executor.stop()
    finally:
        node.stop()
