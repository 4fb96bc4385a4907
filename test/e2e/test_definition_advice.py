"""What authors are told about definitions that would not do what they seem to say."""

import json

import pytest
from yaml_format import maestro_format

NOOP = "jobs: [job: {id: a, type: noop}]"
ARTICLE = """
Workflow:
  id: dates
  owner: ana
  FROM_DATE: 20210227
  TO_DATE: 20210302
  jobs:
    - job:
        id: step1
        type: NoOp
        '!dates': dateIntsBetween(FROM_DATE, TO_DATE, 1);
    - foreach:
        id: step2
        params:
          date: ${dates@step1}
        jobs:
          - job: {id: fill, type: shell, script: 'echo $arg1 >> LOG', arg1: $date}
"""


def document(name, keys=NOOP):
    return f"workflow: {{id: {name}, owner: ana, {keys}}}"


def test_a_loop_over_the_dates_of_an_earlier_job_needs_no_type_and_no_dag(node, tmp_path):
    node.run(ARTICLE.replace("LOG", str(tmp_path / "log")))
    assert sorted((tmp_path / "log").read_text().split()) == ["20210227", "20210228", "20210301"]


def test_a_change_of_properties_rejects_an_age_without_a_unit(node):
    node.push(document("bare", NOOP))
    response = node.call("POST", "/workflows/bare/properties", {"retention": {"max_age": 9}})
    assert (response.status, b"write 9d for days" in response.body) == (400, True)


@pytest.mark.parametrize(
    ("name", "value", "param", "max_age"),
    [
        ("short", "7d", "7d", None),
        ("long", "365d", "365d", "365d"),
        ("age", "{age: 365d}", {"age": "365d"}, "365d"),
        ("days", "{days: 365}", {"days": 365}, "365d"),
    ],
)
@maestro_format()
def test_a_script_gets_a_param_named_retention(node, tmp_path, name, value, param, max_age):
    job = f"jobs: [job: {{id: a, type: shell, script: 'cp $$TUTTI_PARAMS {tmp_path}/params'}}]"
    node.run(document(name, f"retention: {value}, {job}"))
    assert json.loads((tmp_path / "params").read_text())["retention"] == param
    properties = node.ok("GET", f"/workflows/{name}/properties-snapshot/latest")
    assert properties.get("retention", {}).get("max_age") == max_age


def test_running_a_file_replaces_no_schedule_and_no_workflow_of_another_user(node):
    def started(name, keys):
        return json.loads(node.run(document(name, keys)).stdout)["workflow_id"]

    daily, edited = "schedule: 0 6 1 1 *, " + NOOP, NOOP.replace("id: a", "id: b")
    assert [started("draft", daily.replace("0 6", at)) for at in ("0 7", "0 8")] == ["draft"] * 2
    assert not node.get("/workflows/draft/versions/default")["is_active"]
    node.push(document("daily", daily))
    assert started("daily", daily) == "daily"
    assert started("daily", edited) == "daily.trial-ana"
    headers = {"user": "bob", "Content-Type": "application/yaml"}
    node.call("POST", "/workflows/yaml", document("theirs"), headers).require_success()
    assert started("theirs", edited) == "theirs.trial-ana"
    for name in ("daily", "theirs"):
        assert (
            node.get(f"/workflows/{name}/versions/latest")["metadata"]["workflow_version_id"] == 1
        )
    node.run(document("mine"))
    assert "is now the active version 2 of mine" in node.run(document("mine", edited)).stderr


def test_a_push_says_which_triggers_it_turns_on(node):
    text = document("resumed", "schedule: {every: 1d}, " + NOOP)
    node.push(text)
    node.ok("PUT", "/workflows/resumed/actions/deactivate")
    assert "turns on the time trigger [every 1d]" in node.push(text).stderr


def test_validate_names_two_files_with_one_id(node):
    first, second = (node.file(document("orders"), name) for name in ("a.yaml", "b.yaml"))
    assert (
        f"{second}: warning: {first} also has the workflow id"
        in node.tutti("validate", first, second).stderr
    )
    assert "warning" not in node.tutti("validate", first, first).stderr


@pytest.mark.parametrize("command", [["validate"], ["validate", "--remote"], ["push"]])
def test_a_definition_that_is_too_large_is_rejected_with_the_cause(node, command):
    as_json = {
        "properties": {"owner": "ana"},
        "workflow": {"id": "large", "description": "x" * 300_000, "steps": []},
    }
    for path in (
        node.file(document("large", f"params: {{data: {'x' * 300_000}}}, {NOOP}")),
        node.file(json.dumps(as_json), "large.json"),
    ):
        assert "larger than 262144 bytes" in node.tutti(*command, path, code=4).stderr
