"""Literal values through REST and the CLI, and the keys of strict YAML in JSON."""

import json

import pytest
from hard_values import ROWS, SIGNAL_VALUES, TEXTS, VALUES, assert_same, definition, received
from role_harness import MANUAL

TYPED = {row["name"]: {"type": row["type"], "literal": VALUES[row["name"]]} for row in ROWS}
UNTYPED = {name: {"literal": value} for name, value in VALUES.items()}
OPTIONS = [f"--param={name}={text}" for name, text in TEXTS.items()]


def start(node, name, params=None):
    node.ok(
        "POST", f"/workflows/{name}/versions/active/actions/start", MANUAL | {"run_params": params}
    )


@pytest.mark.parametrize("name", ["typed", "untyped"])
def test_rest_starts_restarts_and_backfills(node, name):
    params, again = (
        TYPED if name == "typed" else UNTYPED,
        {"restart_policy": "RESTART_FROM_BEGINNING"},
    )
    node.ok("POST", "/workflows", definition(name))
    start(node, name)
    assert received(node.get, name)["password"] == "x"
    instance = f"/workflows/{name}/instances/1"
    for run, path, body in (
        (
            2,
            "/steps/echo",
            {"step_run_params": {f"got_{key}": params[key] for key in SIGNAL_VALUES}},
        ),
        (3, "", {"run_params": params}),
        (4, "", {}),
    ):
        node.ok("POST", f"{instance}{path}/actions/restart", again | body)
        assert_same(received(node.get, name, run=run), SIGNAL_VALUES if path else VALUES)
    start(node, name, params)
    assert_same(received(node.get, name, 2))
    node.ok(
        "POST",
        f"/workflows/{name}/actions/backfill",
        {"from": "2026-01-05", "to": "2026-01-05", "daily": True, "run_params": params},
    )
    assert_same(received(node.get, name, 3))


def test_a_definition_passes_literals_to_a_subworkflow(node):
    node.ok("POST", "/workflows", definition("child"))
    node.ok(
        "POST",
        "/workflows",
        definition(
            "parent",
            params={},
            steps=[{"subworkflow": {"id": "call", "workflow_id": "child", "params": TYPED}}],
        ),
    )
    start(node, "parent")
    assert_same(received(node.get, "child"))


def test_only_maestros_routes_accept_an_unknown_param(node):
    node.ok("POST", "/workflows", definition("typo"))
    start(node, "typo", {"pasword": {"literal": "x"}})
    received(node.get, "typo")
    for command in (
        ("run", "typo"),
        ("run", "typo", "--at", "2h"),
        ("restart", "typo", 1, "--from-beginning"),
        ("restart", "typo", 1, "echo"),
        ("backfill", "typo", "--from", "2026-01-05", "--to", "2026-01-05", "--daily"),
    ):
        assert "did you mean 'password'" in node.tutti(*command, "-p", "passwort=x", code=4).stderr


def test_the_cli_starts_restarts_backfills_and_shows(node):
    node.ok("POST", "/workflows", definition("cli"))
    node.tutti("run", "cli", "--literal", "password=$$ $owner")
    assert received(node.get, "cli")["password"] == "$$ $owner"
    node.tutti("restart", "cli", 1, "--from-beginning", *OPTIONS)
    node.tutti("run", "cli", *OPTIONS)
    node.tutti("backfill", "cli", "--from", "2026-01-05", "--to", "2026-01-05", "--daily", *OPTIONS)
    for instance, run in ((1, 2), (2, 1), (3, 1)):
        assert_same(received(node.get, "cli", instance, run))
    assert_same(
        {
            name: param["evaluated_result"]
            for name, param in json.loads(node.tutti("get", "cli", 2).stdout)["params"].items()
        }
    )
    assert (
        "twice" in node.tutti("run", "cli", "-p", "price=1", "--literal", "price=2", code=2).stderr
    )


def test_signal_params_and_payloads(node):
    copies = {
        f"got_{row['name']}": {
            "type": row["type"],
            "expression": f"params.getFromSignal('hard', '{row['name']}')",
        }
        for row in ROWS
    }
    copies["got_no_integers"]["type"] = "STRING_ARRAY"
    step = {
        "id": "echo",
        "type": "NoOp",
        "params": copies | {"got_key": {"type": "STRING", "value": "$key"}},
    }
    node.ok(
        "POST",
        "/workflows",
        definition("signalled", start_on={"hard": {"key": "$key"}}, steps=[{"step": step}]),
    )
    node.ok(
        "POST", "/signals", {"name": "hard", "params": {"key": VALUES["own"]}, "payload": VALUES}
    )
    assert_same(received(node.get, "signalled"), VALUES | {"key": VALUES["own"]})
    options = [
        f"--{'literal' if isinstance(value, str) else 'param'}={name}={value}"
        for name, value in SIGNAL_VALUES.items()
    ]
    assert_same(
        json.loads(node.tutti("signal", "send", "from-cli", *options).stdout)["params"],
        SIGNAL_VALUES,
    )


def test_a_strict_document_can_be_json(node):
    job = {
        "id": "echo",
        "type": "noop",
        "params": {f"got_{name}": param for name, param in TYPED.items()},
    }
    document = {"tutti": 2, "workflow": {"id": "document", "jobs": [{"job": job}]}}
    node.ok("POST", "/workflows", document)
    start(node, "document")
    node.tutti(
        "run", node.file(json.dumps(document, indent="\t", ensure_ascii=False), "document.json")
    )
    for instance in (1, 2):
        assert_same(received(node.get, "document", instance))


def test_the_type_of_a_json_step_names_a_template_only_with_a_version(node):
    template = {
        "job_type": "purge",
        "step_type": "Shell",
        "params": {"script": {"literal": "true '$a'"}, "got_price": TYPED["password"]},
    }
    node.ok(
        "POST",
        "/job-templates",
        {"owner": "ana", "status": "stable", "support": "ana", "definition": template},
    )
    step = {"id": "echo", "type": "purge"}
    released = {
        "priority": 5,
        "retry": {"errors": 1},
        "timeout": "1h",
        "secrets": {"KEY": {"secret": "key"}},
    }
    for marker, fields in (({}, {}), ({"tutti": 1}, {}), ({"tutti": 1}, released)):
        pushed = node.ok(
            "POST", "/workflows", definition("purging", steps=[{"step": step | fields}], **marker)
        )
        assert "wait for a worker" in str(pushed["warnings"])
        assert pushed["workflow_definition"]["workflow"]["steps"][0]["step"]["type"] == "Worker"
    node.ok(
        "POST",
        "/workflows",
        definition("purging", steps=[{"step": step | {"type_version": "default"}}]),
    )
    start(node, "purging")
    assert received(node.get, "purging") == {"price": VALUES["password"]}


@pytest.mark.parametrize(
    ("expression", "params", "is_rejected"),
    [("day + 1", {}, True), ("hour + 1", {}, False), ("day + 1", {"day": 20260101}, False)],
)
def test_a_sum_with_a_date_key_is_rejected(node, expression, params, is_rejected):
    workflow = {
        "id": "sum",
        "params": params,
        "start_on": {"hours": {"day": "$day", "hour": "$hour"}},
        "jobs": [{"job": {"id": "a", "type": "noop", "params": {"!next": expression}}}],
    }
    file = node.file("tutti: 2\nworkflow: " + json.dumps(workflow))
    errors = node.tutti("push", file, code=4 if is_rejected else 0).stderr
    assert ("params.addDays(day, '1')" in errors) == is_rejected
