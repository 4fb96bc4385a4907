"""Clients that accept problem responses get plain messages. Maestro's clients get Maestro's."""

import json

import pytest

PLAIN = {"Accept": "application/json, application/problem+json"}
LIKE_MAESTRO = "IOException: BAD_REQUEST - instance [w][1][2] [maestro id] for expr=[x]"


def workflow(name, job):
    return f"workflow:\n  id: {name}\n  owner: ana\n  params: {{n: 1}}\n  jobs:\n    - job: {job}\n"


def definition(**params):
    return {
        "properties": {"owner": "ana"},
        "workflow": {
            "id": "bad",
            "params": params,
            "steps": [{"step": {"id": "a", "type": "NoOp"}}],
        },
    }


@pytest.mark.parametrize(
    ("method", "path", "body", "maestro", "plain"),
    [
        (
            "GET",
            "/workflows/absent/versions/latest",
            None,
            "Workflow [absent] has not been created yet",
            'workflow "absent" does not exist',
        ),
        (
            "GET",
            "/workflows/absent/instances?first=0",
            None,
            '400 BAD_REQUEST "Validation failure"',
            "first and last must be from 1 to 200",
        ),
        (
            "POST",
            "/workflows",
            definition(x={"type": "LONG", "expression": "1/0"}),
            "BAD_REQUEST - Exception during dry run validation",
            "cannot evaluate the expression [1/0]: division by zero",
        ),
        (
            "POST",
            "/workflows",
            definition(x={"type": "STRING", "value": "$y"}),
            "BAD_REQUEST - Exception during dry run validation",
            'param "x" refers to the undefined param "y"; for a literal dollar sign write $$y',
        ),
        (
            "POST",
            "/workflows",
            definition(x={"type": "STRING", "value": "x" * 300_000}),
            '400 BAD_REQUEST "Validation failure"',
            "the definition has ",
        ),
    ],
    ids=["missing", "page", "expression", "reference", "size"],
)
def test_an_error_has_the_words_of_its_client(node, method, path, body, maestro, plain):
    assert node.call(method, path, body).json["message"].startswith(maestro)
    problem = node.call(method, path, body, PLAIN).json
    assert problem["detail"].startswith(plain)
    assert set(problem["errors"]) <= {problem["detail"]}


@pytest.mark.parametrize(
    ("fields", "step", "plain"),
    [
        (
            {},
            {"retry": {"errors": 1000}},
            "the number of error retries must be from 0 to 99, but is 1000",
        ),
        ({}, {"retry": {"backoff": "3d"}}, "the backoff of error retries must be from"),
        (
            {"timeout": "200d"},
            {},
            'workflow.timeout must be more than 0 and at most 120 days, but is "200d"',
        ),
        ({"schedule": {"every": "30s"}}, {}, "must be at least one minute apart"),
        ({"schedule": "0 22-2 * * *"}, {}, "the hour [22-2] is invalid"),
        (
            {"params": {"x": {"type": "STRING", "expression": "'abc'.substring(9)"}}},
            {},
            "substring() failed",
        ),
    ],
)
def test_an_invalid_setting_is_named_in_plain_words(node, fields, step, plain):
    body = definition()
    body["workflow"] |= fields | {"steps": [{"step": {"id": "a", "type": "NoOp"} | step}]}
    assert plain in node.call("POST", "/workflows", body, PLAIN).json["detail"]


def test_a_validation_has_plain_findings(node):
    checked = node.ok(
        "PUT",
        "/workflows/actions/validate?details=true",
        definition(x={"type": "LONG", "expression": "1 +*"}),
    )
    assert checked["errors"][0]["message"].startswith(
        "workflow [bad], param [x]: syntax error in the expression [1 +*]: "
    )


def test_timeline_events_gain_a_text_and_change_in_nothing_else(node):
    node.run(
        workflow(
            "divide",
            '{id: a, type: noop, params: {big: 9007199254740993, part: 1.50, "!x": "n / (n - 1)"}}',
        ),
        code=1,
    )
    instance = "/workflows/divide/instances/1"
    failure = "The step could not be evaluated: cannot evaluate the expression [n / (n - 1)]: division by zero"
    for path, expected in [
        ("", "The run left the queue"),
        ("/runs/1", "The run left the queue"),
        ("/steps/a", failure),
        ("/runs/1/steps/a/attempts/1", failure),
    ]:
        maestro, plain = (
            json.loads(node.call("GET", instance + path, headers=headers).body, parse_float=str)
            for headers in ({}, PLAIN)
        )
        assert expected in [event.pop("text", None) for event in plain["timeline"]]
        assert plain == maestro
    started = node.call(
        "POST",
        "/workflows/divide/versions/latest/actions/start",
        {"initiator": {"type": "manual"}},
        PLAIN,
    ).json
    assert started["timeline_event"]["text"] == "Started by ana"


def test_the_text_of_a_user_is_never_reworded(node):
    job = f"""{{id: a, type: shell, retry: {{errors: 0}}, script: "echo '{LIKE_MAESTRO}' >&2; exit 3"}}"""
    node.run(workflow("own", job), code=1)
    events = node.call("GET", "/workflows/own/instances/1/steps/a", headers=PLAIN).json["timeline"]
    assert f"The process ended with exit code 3: {LIKE_MAESTRO}" in [
        event.get("text") for event in events
    ]
    for words in [("why", "own", 1), ("run", "errors", "own"), ("get", "own", 1, "a")]:
        assert LIKE_MAESTRO in node.tutti(*words, "-o", "text").stdout
