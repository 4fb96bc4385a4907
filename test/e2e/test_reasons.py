"""Reason codes of errors, failures and waits, and their reference page."""

import re

import pytest
from harness import ROOT, eventually
from yaml_format import maestro_format

PROBLEM = {"Accept": "application/json, application/problem+json"}


def workflow(name, *jobs, keys=""):
    listed = "".join(f"    - job: {{{job}}}\n" for job in jobs)
    return f"workflow:\n  id: {name}\n  owner: ana\n{keys}  jobs:\n{listed}"


def start_instance(node, name):
    node.ok(
        "POST",
        f"/workflows/{name}/versions/latest/actions/start",
        {"initiator": {"type": "manual"}},
    )


def start(node, name, *jobs, keys=""):
    node.push(workflow(name, *jobs, keys=keys))
    start_instance(node, name)


def await_reason(node, name, step, reason, instance=1):
    def probe():
        found = node.get(f"/workflows/{name}/instances/{instance}/runs/1/why")["reasons"]
        return next(
            (item for item in found if item.get("step_id") == step and item["reason"] == reason),
            None,
        )

    return eventually(probe)


@pytest.fixture(scope="module")
def finished(node):
    node.run(workflow("known", "id: a, type: noop"))
    return node


def test_the_reference_lists_exactly_the_codes_in_the_source():
    declared = set()
    for folder in ("runtime", "actors"):
        for file in (ROOT / folder).rglob("*.[ch]pp"):
            for body in re.findall(
                r"namespace (?:\w+::)*(?:error|failure|wait|plan)_reason \{(.*?)\}",
                file.read_text(),
                re.S,
            ):
                for name, value in re.findall(r'string_view (\w+)\s*= "(.*?)"', body):
                    assert name == value
                    declared.add(value)
    listed = re.findall(r"^\| `(\w+)` \|", (ROOT / "docs/reference/reasons.md").read_text(), re.M)
    assert "run_expired" in declared
    assert sorted(listed) == sorted(declared)


RUN = {"workflow_id": "known", "instance_id": 1}


@pytest.mark.parametrize(
    ("method", "path", "reason", "fields"),
    [
        ("GET", "/workflows/nope/overview", "workflow_not_found", {"workflow_id": "nope"}),
        (
            "GET",
            "/workflows/known/versions/7",
            "version_not_found",
            {"workflow_id": "known", "version": "7"},
        ),
        ("GET", "/workflows/known/instances/9", "instance_not_found", RUN | {"instance_id": 9}),
        ("GET", "/workflows/known/instances/1/runs/2", "run_not_found", RUN | {"run_id": 2}),
        (
            "GET",
            "/workflows/known/instances/1/runs/1/steps/b/attempts/1",
            "step_not_found",
            RUN | {"run_id": 1, "step_id": "b"},
        ),
        ("PUT", "/workflows/known/instances/1/steps/a/actions/stop", "invalid_state", {}),
        ("GET", "/no-such-route", "route_not_found", {}),
        ("GET", "/tag-permits/none", "not_found", {}),
        ("GET", "/workflows/known/instances/x/runs/1", "bad_request", {}),
    ],
)
def test_an_error_has_its_reason_and_fields(finished, method, path, reason, fields):
    problem = finished.call(method, path, {} if method == "PUT" else None, PROBLEM).json
    assert (problem["reason"], problem["fields"]) == (reason, fields)


def test_the_format_of_maestro_has_no_reason(node):
    assert set(node.call("GET", "/workflows/nope/overview").json) == {"status", "message"}


def test_a_rejected_parameter_has_its_reason(finished):
    body = {
        "initiator": {"type": "manual"},
        "run_params": {"workflow_id": {"type": "STRING", "value": "x"}},
    }
    problem = finished.call(
        "POST", "/workflows/known/versions/latest/actions/start", body, PROBLEM
    ).json
    assert problem["reason"] == "invalid_parameter"


DOLLAR_ADVICE = "; for a literal dollar sign write $$USD"


def test_a_start_names_the_undefined_parameter(finished):
    body = {
        "initiator": {"type": "manual"},
        "run_params": {"price": {"type": "STRING", "value": "$USD"}},
    }
    problem = finished.call(
        "POST", "/workflows/known/versions/latest/actions/start", body, PROBLEM
    ).json
    assert (problem["reason"], problem["fields"]) == (
        "invalid_parameter",
        {"undefined_param": "USD"},
    )


@pytest.mark.parametrize(
    "keys",
    [
        "  params: {price: $USD}\n",
        "  time_triggers: [{type: CRON, cron: '0 1 * * *', params: {price: {type: STRING, value: $USD}}}]\n",
    ],
)
def test_an_undefined_parameter_in_a_definition_gets_advice(node, keys):
    definition = "tutti: 2\n" + workflow("dollar", "id: a, type: noop", keys=keys)
    headers = PROBLEM | {"Content-Type": "application/yaml"}
    for method, path in (("POST", "/workflows/yaml"), ("PUT", "/workflows/actions/validate/yaml")):
        problem = node.call(method, path, definition, headers).json
        assert (problem["reason"], list(problem["fields"])) == ("invalid_definition", ["locations"])
        assert problem["fields"]["locations"][0]["message"].endswith(DOLLAR_ADVICE)
    assert DOLLAR_ADVICE in node.tutti("validate", node.file(definition), code=None).stderr


def test_an_invalid_definition_has_locations(node):
    headers = PROBLEM | {"Content-Type": "application/yaml"}
    problem = node.call(
        "POST", "/workflows/yaml", workflow("typo", "id: a, type: Shel"), headers
    ).json
    [location] = problem["fields"]["locations"]
    assert problem["reason"] == "invalid_definition"
    assert (
        location.items()
        >= {
            "line": 5,
            "column": 26,
            "path": "workflow.jobs[0].job.type",
            "suggestion": "Shell",
            "reason": "unknown_step_type",
        }.items()
    )
    cycle = workflow(
        "cycle", "id: a, type: noop, transition: [b]", "id: b, type: noop, transition: [a]"
    )
    problem = node.call("POST", "/workflows/yaml", cycle, headers).json
    assert problem["reason"] == "invalid_definition"
    assert problem["fields"]["locations"][0]["line"] in (5, 6)
    unowned = workflow("unowned", "id: a, type: noop").replace("  owner: ana\n", "")
    with maestro_format():
        problem = node.call("POST", "/workflows/yaml", unowned, headers).json
    assert problem["reason"] == "owner_required"


def test_each_failure_has_its_reason(node):
    once = "type: shell, retry: {errors: 0, timeouts: 0}"
    start(
        node,
        "failing",
        f"id: exit, {once}, script: 'echo boom >&2; exit 3'",
        f"id: signal, {once}, script: 'kill -9 $$'",
        f"id: slow, {once}, script: 'sleep 600', timeout: 1",
        "id: program, type: shell, command: [/no/such/program]",
        "id: directory, type: shell, command: [ls], working_dir: relative",
        "id: secret, type: shell, script: ls, secrets: {KEY: {secret: absent}}",
        "id: outputs, type: shell, script: 'echo { > $TUTTI_OUTPUT'",
        "id: expression, type: noop, params: {'!x<long>': '1 / (workflow_id == \"failing\" && workflow_instance_id == 1 ? 0 : 1)'}",
        keys="  dag: parallel\n",
    )
    assert await_reason(node, "failing", "exit", "exit_code")["fields"] == {
        "exit_code": 3,
        "cause": "boom",
    }
    assert await_reason(node, "failing", "signal", "killed_by_signal")["fields"]["signal"] == 9
    for step, reason in (
        ("slow", "step_timeout"),
        ("program", "invalid_command"),
        ("directory", "invalid_command"),
        ("secret", "secret_unavailable"),
        ("outputs", "invalid_outputs"),
    ):
        await_reason(node, "failing", step, reason)
    assert (
        "Exception"
        not in await_reason(node, "failing", "expression", "evaluation_failed")["message"]
    )
    steps = node.get("/workflows/failing/instances/1/runs/1/progress")["steps"]
    assert (steps[0]["reason"], steps[0]["fields"]["exit_code"]) == ("exit_code", 3)


def test_each_wait_has_its_reason(node):
    start(
        node,
        "waiting",
        "id: retry, type: shell, script: 'exit 2', retry: {errors: 1, backoff: 10min}, transition: [after]",
        "id: after, type: noop",
        "id: sensor, type: noop, wait_for: {never: {}}",
        "id: nap, type: sleep, sleep_seconds: 600",
        keys="  dag: parallel\n",
    )
    assert await_reason(node, "waiting", "retry", "retry_backoff")["fields"] == {
        "failure_reason": "exit_code",
        "exit_code": 2,
        "attempt": 1,
        "retries_left": 1,
    }
    for step, reason in (("after", "upstream_pending"), ("sensor", "signal"), ("nap", "sleeping")):
        await_reason(node, "waiting", step, reason)
    start_instance(node, "waiting")
    await_reason(node, "waiting", None, "queued", instance=2)
    node.tutti("workflow", "pause", "waiting")
    await_reason(node, "waiting", None, "workflow_paused", instance=2)
    node.tutti("stop", "waiting", 1)
    await_reason(node, "waiting", None, "stopped")
