"""Trigger rules in all definition formats, and what the CLI shows of them."""

import json

import pytest
from manifest_harness import Project, flow
from yaml_format import maestro_format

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


@maestro_format()
def test_the_keys_are_params_in_maestros_format(node):
    path = node.file(f"workflow:\n  id: rules-maestro{JOBS}")
    workflow = json.loads(node.tutti("workflow", "convert", path).stdout)["workflow"]
    steps = [entry["step"] for entry in workflow["steps"]]
    for owner, key in [
        (workflow, "result_from"),
        (steps[0], "lifecycle"),
        (steps[4], "trigger_rule"),
        (steps[4], "requires_success"),
    ]:
        assert key in owner["params"] and key not in owner
    assert "requires the strict format" in node.tutti("push", path).stderr


def test_rules_decide_steps_and_survive_conversion(node):
    name = "rules-strict"
    path = node.file(f"tutti: 2\nworkflow:\n  id: {name}{JOBS}")
    node.tutti("run", path)
    assert "ALL_SKIPPED is not met" in node.tutti("run", "watch", name, 1, "-o", "text").stdout
    progress = node.get(f"/workflows/{name}/instances/1/runs/1/progress")
    assert progress["status"] == "SUCCEEDED"
    assert [step.get("reason", step["status"]) for step in progress["steps"]] == [
        "SUCCEEDED",
        "exit_code",
        "upstream_failed",
        "SUCCEEDED",
        "SUCCEEDED",
        "skipped",
    ]
    assert "upstream step [load] failed" in node.tutti("why", name, 1).stdout
    assert "ALL_SKIPPED is not met" in node.tutti("why", name, 1, "unused").stdout
    as_json = node.tutti("workflow", "convert", path).stdout
    path.with_suffix(".json").write_text(as_json)
    as_yaml = node.tutti("workflow", "convert", path.with_suffix(".json")).stdout
    with maestro_format():
        written = node.file(as_yaml)
    assert json.loads(node.tutti("workflow", "convert", written).stdout) == json.loads(as_json)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("one_failed", "one_fails", "such as all_done"),
        ("lifecycle: setup", "trigger_rule: all_done", "no upstream step"),
        ("[create]", "[unused]", "not upstream"),
        ("trigger_rule: one_failed, ", "", "needs a trigger_rule"),
        ("alert, unused]", "alert, IF 1 > 2 THEN unused]", "cannot have a condition"),
    ],
)
def test_a_setting_without_effect_is_rejected(node, old, new, message):
    done = node.tutti(
        "push",
        node.file(f"tutti: 2\nworkflow:\n  id: rules-invalid{JOBS.replace(old, new)}"),
        code=None,
    )
    assert done.returncode != 0 and message in done.stderr


PLAIN, GATE = "job: {id: gate, type: noop}", "job: {id: gate, approval: {prompt: Ship}}"
FAILS = "job: {id: build, type: shell, command: 'false', retry: {errors: 0}}"
SKIPS = "job: " + json.dumps(
    {
        "id": "build",
        "type": "shell",
        "script": """echo '{"tutti_outcome": {"status": "skipped"}}' > $TUTTI_OUTPUT""",
    }
)
SHIP = "job: {id: ship, type: noop, trigger_rule: all_done}"


def push_sequence(node, name, *jobs, keys=""):
    node.push(
        f"tutti: 2\nworkflow: {{id: {name}, owner: ana, dag: sequential, run_strategy: parallel, jobs: [{', '.join(jobs)}], {keys}}}"
    )


def call(name):
    return f"subworkflow: {{id: call, workflow_id: '{name}'}}"


def result_of(node, name, instance, *args):
    """Returns the statuses of a new run and of its last step."""
    node.tutti("run", name, *args, code=None)
    progress = node.get(f"/workflows/{name}/instances/{instance}/runs/1/progress")
    return progress["status"], progress["steps"][-1]["status"]


@pytest.mark.parametrize(
    ("job", "effect"), [(GATE, "NONE"), (PLAIN, "RUN")], ids=["approval", "plain"]
)
def test_a_plan_looks_up_the_approvals_of_subworkflows(node, job, effect):
    name = "rules-planned-" + effect
    push_sequence(node, name + "-review", job)
    push_sequence(node, name + "-middle", call(name + "-review"))
    jobs = [
        FAILS[:-1] + ", transition: [call]}",
        call(name + "-middle")[:-1] + ", transition: [ship]}",
        SHIP,
    ]
    node.run(
        f"tutti: 2\nworkflow: {{id: {name}, jobs: [{', '.join(jobs[:2])}, job: {{id: ship, type: noop}}, {PLAIN}]}}",
        code=1,
    )
    node.push(f"tutti: 2\nworkflow: {{id: {name}, jobs: [{', '.join(jobs)}, {PLAIN}]}}")
    restart = ("restart", name, 1, "gate", "--version", "latest")
    planned = json.loads(node.tutti(*restart, "--dry-run").stdout)["run"]["steps"][2]
    assert (planned["effect"], planned.get("conditional", False)) == (effect, False)
    node.tutti(*restart)
    node.tutti("run", "watch", name, 1, code=1)
    ship = node.get(f"/workflows/{name}/instances/1/runs/2/progress")["steps"][2]
    assert ship["status"] == ("SUCCEEDED" if effect == "RUN" else "NOT_CREATED")


def test_no_rule_passes_a_subworkflow_with_a_computed_id(node):
    push_sequence(node, "rules-computed-review", GATE)
    push_sequence(
        node,
        "rules-computed",
        SKIPS,
        call("${child}"),
        SHIP,
        keys="params: {child: rules-computed-review}",
    )
    assert result_of(node, "rules-computed", 1) == ("SUCCEEDED", "UNSATISFIED")
    assert "may have an approval" in node.tutti("why", "rules-computed", 1, "ship").stdout


def test_no_rule_passes_the_approval_that_a_deployment_adds(node):
    project = Project(node)
    project.deploy({"review.yaml": flow("review")})
    push_sequence(node, "rules-deployed", FAILS, call(f"{project.name}.review"), SHIP)
    assert result_of(node, "rules-deployed", 1) == ("FAILED", "SUCCEEDED")
    project.deploy({"review.yaml": flow("review", job=GATE)})
    assert result_of(node, "rules-deployed", 2) == ("FAILED", "NOT_CREATED")
