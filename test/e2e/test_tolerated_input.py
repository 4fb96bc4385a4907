"""Input that looks like a mistake, but has only one meaning, is accepted."""

import json

import pytest

JOBS = "jobs: [job: {id: a, type: noop}]"


def workflow(name: str, keys: str) -> str:
    return f"workflow: {{id: {name}, owner: ana, {keys}}}"


@pytest.mark.parametrize(
    ("approval", "has_default"),
    [("on_timeout: reject", True), ("on_timeout: reject, timeout: 1d", False), ("", False)],
)
def test_an_approval_that_needs_a_timeout_gets_the_default(node, approval, has_default):
    node.push(
        workflow(
            "gate",
            f"defaults: {{timeout: 1h}}, jobs: [job: {{id: a, approval: {{prompt: Ship, {approval}}}}}]",
        )
    )
    assert (
        "timeout" in node.get("/workflows/gate/versions/latest")["workflow"]["steps"][0]["step"]
    ) == has_default


@pytest.mark.parametrize(
    ("name", "works"), [("production", True), ("PROD", True), ("staging", False)]
)
def test_a_variable_that_names_production_selects_no_environment(node, monkeypatch, name, works):
    monkeypatch.setenv("TUTTI_ENV", name)
    for words in (["runs", "--active"], ["run", node.file(workflow("plain", JOBS))]):
        done = node.tutti(*words, code=None)
        assert done.returncode == 0 if works else "unset TUTTI_ENV" in done.stderr


def test_an_environment_can_be_named_like_production(node, tmp_path):
    (tmp_path / "tutti.yaml").write_text("project: {name: named}")
    (tmp_path / "flow.yaml").write_text(f"tutti: 2\nworkflow: {{id: named.flow, {JOBS}}}")
    node.tutti("push", tmp_path)
    assert "omit --env" in node.tutti("push", tmp_path, "--env", "prod").stderr
    assert "env--named--prod" in node.tutti("run", "named.flow", "--env", "prod").stdout


def test_a_route_without_a_dry_run_accepts_that_there_is_none(node):
    node.push(workflow("wet", JOBS))
    statuses = [
        node.call("PUT", f"/workflows/wet/actions/deactivate?dry_run={value}").status
        for value in ("true", "false")
    ]
    assert statuses == [400, 200]


def test_a_backfill_that_starts_nothing_says_how_to_repeat_its_dates(node):
    node.run(workflow("dated", JOBS), "-p", "RUN_DATE=20260105")
    words = ["backfill", "dated", "--from", "2026-01-05", "--to", "2026-01-05"]
    assert "--name" in node.tutti(*words).stderr
    assert json.loads(node.tutti(*words, "--name", "again").stdout)["started"] == 1


def test_a_successful_subworkflow_is_restarted_with_the_params_that_it_has(node):
    node.push(workflow("inner", f"params: {{region: eu}}, {JOBS}"))
    node.run(workflow("outer", "jobs: [subworkflow: {id: a, workflow_id: inner}]"))
    assert (
        "none of its steps" in node.tutti("restart", "inner", 1, "-p", "region=us", code=4).stderr
    )
    node.tutti("restart", "inner", 1, "-p", "region=eu")
