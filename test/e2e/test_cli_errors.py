"""What the command line prints when something is wrong."""

import json
import re

import pytest
from yaml_format import maestro_format

HEAD = "workflow:\n  id: {}\n  owner: ana\n"
INTERNALS = re.compile(r"Exception|[Mm]aestro|BAD_REQUEST|NOT_FOUND|refused|java\.")


def single_job(name, job):
    return HEAD.format(name) + f"  params: {{n: 1}}\n  jobs:\n    - job: {job}\n"


def error_of(done):
    assert done.stdout == ""
    return json.loads(done.stderr.splitlines()[-1])["error"]


def test_a_missing_object_is_named_with_its_reason_code(node):
    node.run(single_job("hello", "{id: a, type: noop}"))
    assert (
        node.tutti("get", "hello", 9, code=4).stderr
        == 'tutti: workflow "hello" has no run 9\nNext: tutti runs hello\n'
    )
    for words, reason in [
        (("get", "hello", 9), "instance_not_found"),
        (("get", "absent"), "workflow_not_found"),
        (("logs", "hello", 1, "b"), "step_not_found"),
        (("run", "hello", "--version", 7), "version_not_found"),
    ]:
        assert error_of(node.tutti(*words, "-o", "json", code=4))["reason"] == reason


def test_rejected_actions_show_no_internal_phrases(node):
    node.run(single_job("done", "{id: a, type: noop}"))
    for words in [
        ("run", "done", "-p", "n=x"),
        ("run", "done", "-p", "workflow_id=x"),
        ("stop", "done", 1, "a"),
        ("restart", "done", 1, "b"),
        ("step", "resume", "done", 1, "a"),
        ("step", "break", "done", "b"),
    ]:
        printed = node.tutti(*words, code=4).stderr
        assert not INTERNALS.search(printed), printed
        assert "][" not in printed


@pytest.mark.parametrize("command", ["validate", "push", "run"])
@pytest.mark.parametrize(
    ("job", "expected"),
    [
        ("{id: a, type: shel}", r"6:26: error: .*shel"),
        ("{id: a, type: noop, transition: [a]}", r"6:\d+: error: .*cycle"),
        ("{id: a b, type: noop}", r"6:17: error: .*a b"),
        ('{id: a, type: noop, params: {"!x": "1 +*"}}', r"6:\d+: error: .*syntax error"),
    ],
)
def test_an_error_in_a_definition_has_its_position(node, command, job, expected):
    node.file(single_job("bad", job), "bad.yaml")
    printed = node.tutti(command, "bad.yaml", code=4).stderr
    assert re.search(f"^bad.yaml:{expected}", printed, re.MULTILINE), printed
    assert not INTERNALS.search(printed), printed


def test_validate_keeps_its_json_and_adds_diagnostics(node):
    [checked] = json.loads(
        node.tutti("validate", node.file(single_job("bad", "{id: a, type: shel}")), code=4).stdout
    )
    assert checked["errors"][0].startswith("line 6, column 26: ")
    found = checked["diagnostics"][0]
    assert (found["severity"], found["line"], found["column"], found["reason"]) == (
        "error",
        6,
        26,
        "unknown_step_type",
    )


def test_a_missing_owner_in_maestro_s_format_is_explained(node):
    text = "workflow:\n  id: orphan\n  jobs:\n    - job: {id: a, type: noop}\n"
    with maestro_format():
        file = node.file(text)
    assert "add the line 'owner: NAME'" in node.tutti("push", file, code=4).stderr


def test_a_failed_expression_shows_no_java_exception(node):
    printed = node.run(
        single_job("divide", '{id: a, type: noop, params: {"!x": "n / (n - 1)"}}'),
        "-o",
        "text",
        code=1,
    ).stdout
    printed += "".join(
        node.tutti(*words, "-o", "text").stdout
        for words in (("run", "errors", "divide"), ("why", "divide"))
    )
    timeline = node.tutti("get", "divide", 1, "a", "-o", "text").stdout.partition("Timeline")[2]
    assert "by zero" in timeline
    assert not INTERNALS.search(printed + timeline), printed + timeline


def test_a_failed_step_has_its_reason_code_and_traceback(node):
    job = """{id: a, type: shell, retry: {errors: 0}, script: "python3 -c 'int(None)'"}"""
    [summary] = json.loads(node.run(single_job("crash", job), code=1).stdout)["failed_steps"]
    [step] = json.loads(node.tutti("run", "errors", "crash").stdout)["steps"]
    assert summary["reason"] == step["reason"] == "exit_code"
    assert step["fields"]["exit_code"] == 1
    assert step["traceback"].startswith("Traceback")
    assert "  | TypeError: int()" in node.tutti("run", "errors", "crash", "-o", "text").stdout


def test_a_directory_does_not_hide_the_workflow_of_its_name(node):
    node.push("workflow: {id: beside, owner: me, jobs: [job: {id: a, type: noop}]}")
    (node.folder / "beside").mkdir()
    assert "SUCCEEDED" in node.tutti("run", "beside").stdout
    assert "cannot be read" in node.tutti("run", "./beside", code=2).stderr
