"""Trigger rules in all definition formats, and what the CLI shows of them."""

import json

import pytest
from manifest_harness import Project, flow

JOBS = """
  owner: ana
  result_from: leaves
  jobs:
    - job: {id: create, type: noop, lifecycle: setup, transition: [load, delete]}
    - job: {id: load, type: shell, command: "false", retry: {errors: 0}, transition: [publish]}
    - job: {id: publish, type: noop, transition: [delete, alert, unused]}
    - job: {id: delete, type: noop, lifecycle: teardown}
    - job: {id: alert, type: noop, trigger_rule: one_failed, requires_success: [create]}
    - job: {id: unused, type: noop, trigger_rule: all_skipped}
"""


def test_the_keys_are_params_in_maestros_format(node):
    path = node.file(f"workflow:\n  id: rules-maestro{JOBS}")
    workflow = json.loads(node.tutti("convert", path).stdout)["workflow"]
    steps = [entry["step"] for entry in workflow["steps"]]
    for owner, key in [(workflow, "result_from"), (steps[0], "lifecycle"), (steps[4], "trigger_rule"), (steps[4], "requires_success")]:
        assert key in owner["params"] and key not in owner
    assert "requires the strict format" in node.tutti("push", path).stderr


def test_rules_decide_steps_and_survive_conversion(node):
    name = "rules-strict"
    path = node.file(f"tutti: 1\nworkflow:\n  id: {name}{JOBS}")
    node.tutti("run", path)
    assert "ALL_SKIPPED is not met" in node.tutti("watch", name, 1, "-o", "text").stdout
    progress = node.get(f"/workflows/{name}/instances/1/runs/1/progress")
    assert progress["status"] == "SUCCEEDED"
    assert [step.get("reason", step["status"]) for step in progress["steps"]] == [
        "SUCCEEDED", "exit_code", "upstream_failed", "SUCCEEDED", "SUCCEEDED", "skipped"]
    assert "upstream step [load] failed" in node.tutti("why", name, 1).stdout
    assert "ALL_SKIPPED is not met" in node.tutti("why", name, 1, "unused").stdout
    as_json = node.tutti("convert", path).stdout
    path.with_suffix(".json").write_text(as_json)
    as_yaml = node.tutti("convert", path.with_suffix(".json")).stdout
    assert json.loads(node.tutti("convert", node.file(as_yaml)).stdout) == json.loads(as_json)


@pytest.mark.parametrize(("old", "new", "message"), [
    ("one_failed", "one_fails", "such as all_done"),
    ("lifecycle: setup", "trigger_rule: all_done", "no upstream step"),
    ("[create]", "[unused]", "not upstream"),
    ("trigger_rule: one_failed, ", "", "needs a trigger_rule"),
    ("alert, unused]", "alert, IF 1 > 2 THEN unused]", "cannot have a condition"),
])
def test_a_setting_without_effect_is_rejected(node, old, new, message):
    done = node.tutti("push", node.file(f"tutti: 1\nworkflow:\n  id: rules-invalid{JOBS.replace(old, new)}"), code=None)
    assert done.returncode != 0 and message in done.stderr


def test_a_rule_after_a_subworkflow_with_an_approval_must_require_its_success(node):
    node.push("workflow: {id: review, owner: ana, jobs: [job: {id: gate, approval: {prompt: Ship}}]}")
    parent = """tutti: 1\nworkflow: {id: reviewed, owner: ana, dag: sequential,
        jobs: [subworkflow: {id: review, version: default}, job: {id: ship, type: noop, trigger_rule: all_done}]}"""
    assert "without the approval" in node.tutti("push", node.file(parent), code=4).stderr
    node.push(parent.replace("all_done", "all_done, requires_success: [review]"))


@pytest.mark.parametrize("target", [{}, {"environment": "pr-1"}])
def test_a_deployment_cannot_add_an_approval_that_a_rule_would_bypass(node, target):
    project = Project(node)
    jobs = "subworkflow: {id: call, workflow_id: PROJECT.review}, job: {id: ship, type: noop, trigger_rule: all_done}"
    files = {"review.yaml": flow("review"), "parent.yaml": "tutti: 1\n" + flow("parent", "dag: sequential", jobs)}
    project.deploy(files)
    files["review.yaml"] = flow("review", job="job: {id: gate, approval: {prompt: Ship}}")
    assert "without the approval" in project.errors(files, **target)[0]
