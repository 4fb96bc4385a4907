"""Param schemas agree with the jsonschema package, and apply to every way of starting a run. File params reach their steps."""

import collections
import hashlib
import json
import random

import jsonschema
import pytest
from harness import eventually
from login_harness import LoginNode
from role_harness import MANUAL, User, definition, texts
from yaml_format import maestro_format

SCALARS = [
    None,
    True,
    False,
    0,
    1,
    -1,
    2,
    1.0,
    0.1,
    2.5,
    2**53,
    2**53 + 1,
    "",
    "a",
    "de",
    "DE",
    "ab1",
    "größe",
    "😀",
    "1",
    "2024-02-29",
    "2026-02-29",
    "2026-1-5",
    "20260105",
]
TYPES = ["string", "integer", "number", "boolean", "array", "object", "null"]


def random_value(rng, depth=2):
    kind = rng.randrange(4) if depth else 3
    if kind == 0:
        return [random_value(rng, depth - 1) for _ in range(rng.randrange(4))]
    return (
        {name: random_value(rng, depth - 1) for name in rng.sample("abc", rng.randrange(4))}
        if kind == 1
        else rng.choice(SCALARS)
    )


def random_schema(rng, depth=2):
    def inner():
        return random_schema(rng, depth - 1) if depth else rng.random() < 0.7

    keywords = {
        "type": lambda: rng.choice([rng.choice(TYPES), rng.sample(TYPES, 4)]),
        "enum": lambda: [random_value(rng, 1) for _ in range(20)],
        "pattern": lambda: rng.choice(["^a", "e$", r"\d", "^[a-z]*$", "^.$", ""]),
        "format": lambda: "date",
        "required": lambda: rng.sample("abc", 1),
        "properties": lambda: {name: inner() for name in rng.sample("abc", 2)},
        **dict.fromkeys(
            ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
            lambda: rng.choice([0, 0.1, 1, 2**53]),
        ),
        **dict.fromkeys(
            ["minLength", "maxLength", "minItems", "maxItems"], lambda: rng.randrange(1, 4)
        ),
        **dict.fromkeys(["items", "additionalProperties"], inner),
        **dict.fromkeys(["prefixItems", "anyOf"], lambda: [inner(), inner()]),
    }
    return {name: keywords[name]() for name in rng.sample(list(keywords), rng.randrange(1, 6))}


def start(caller, workflow, params, action="start"):
    return caller.call(
        "POST",
        f"/workflows/{workflow}/versions/latest/actions/{action}",
        MANUAL | {"run_params": params},
    )


def finished(node, workflow, instance):
    return eventually(
        lambda: (
            (run := node.get(f"/workflows/{workflow}/instances/{instance}/runs/latest")).get(
                "end_time"
            )
            and run
        )
    )


def assert_rejected(response, text):
    assert response.status == 400 and text in response.json["message"], response.body


def test_seeded_cases_agree_with_a_reference_validator(node):
    verdicts = collections.Counter()
    for seed in range(120):
        rng = random.Random(seed)
        schema = random_schema(rng)
        reference = jsonschema.Draft202012Validator(
            schema, format_checker=jsonschema.FormatChecker(["date"])
        )
        node.ok(
            "POST",
            "/workflows",
            definition(
                "seeded",
                properties={"owner": "ana"},
                params=texts(x=""),
                param_schema={"x": {"contentSchema": schema}},
            ),
        )
        for value in (random_value(rng) for _ in range(25)):
            response = start(node, "seeded", texts(x=json.dumps(value)), "validate-start")
            assert response.status == (200 if reference.is_valid(value) else 400), (
                seed,
                schema,
                value,
                response.body,
            )
            verdicts[response.status] += 1
    assert min(verdicts[200], verdicts[400]) > 700
    assert not node.get("/workflows/seeded/instances?first=1")["elements"]


def workflow(
    name,
    keys="",
    jobs="job: {id: load, type: noop}",
    params="country: de",
    schema="country: {enum: [de, fr]}",
):
    return f"tutti: 2\nworkflow: {{id: {name}, owner: ana, params: {{{params}}}, param_schema: {{{schema}}}, jobs: [{jobs}], {keys}}}"


WRONG = 'invalid param [country]: expected one of ["de","fr"], found "DE"'


@pytest.mark.parametrize(
    ("default", "schema", "good", "bad"),
    [
        ("1", "{minimum: 1}", "2", "0"),
        ("0.5", "{maximum: 0.70}", "0.7", "0.71"),
        ("[a]", "{items: {enum: [a, b]}}", '["b"]', '["b","c"]'),
        ("{n: 1, s: a}", "{properties: {n: {maximum: 3}}}", '{"n":3}', '{"n":4}'),
        ("''", "{format: date-time}", "2026-01-31T09:30:00.5+01:00", "2026-01-31T24:30:00Z"),
    ],
)
def test_params_of_each_type_are_checked(node, default, schema, good, bad):
    node.run(workflow("types", params=f"x: {default}", schema=f"x: {schema}"), "-p", f"x={good}")
    assert "invalid param" in node.tutti("run", "types", "-p", f"x={bad}", code=None).stderr


def test_starts_restarts_and_backfills_are_checked(node):
    node.run(
        workflow(
            "ways",
            jobs="job: {id: load, type: noop}, foreach: {id: each, loop_params: {i: [1]}, jobs: [job: {id: inner, type: noop}]}",
        )
    )
    wrong, instance, again = (
        texts(country="DE"),
        "/workflows/ways/instances/1",
        {"restart_policy": "RESTART_FROM_BEGINNING"},
    )
    assert_rejected(start(node, "ways", wrong), WRONG)
    assert_rejected(
        start(node, "ways", {"country": {"type": "STRING", "expression": "'D' + 'E'"}}), WRONG
    )
    for dry_run in ("true", "false"):
        assert_rejected(
            node.call(
                "POST",
                f"{instance}/actions/restart?dry_run={dry_run}",
                again | {"run_params": wrong},
            ),
            WRONG,
        )
        assert_rejected(
            node.call(
                "POST",
                f"{instance}/steps/load/actions/restart?dry_run={dry_run}",
                again | {"step_run_params": wrong},
            ),
            WRONG,
        )
        backfill = {
            "from": "2026-01-01",
            "to": "2026-01-02",
            "daily": True,
            "run_params": wrong,
            "dry_run": dry_run == "true",
        }
        assert_rejected(node.call("POST", "/workflows/ways/actions/backfill", backfill), WRONG)
    assert [
        run["workflow_run_id"] for run in node.get("/workflows/ways/instances?first=9")["elements"]
    ] == [1]
    for target in ("ways/1/each[i=1]/inner", "ways/1/each[i=1]"):
        for country, status in (("DE", "FAILED"), ("fr", "SUCCEEDED")):
            done = node.tutti(
                "restart", target, "--from-beginning", "-p", f"country={country}", code=None
            )
            assert (
                country == "DE" and "invalid param" in done.stderr
                if done.returncode
                else finished(node, "ways", 1)["status"] == status
            )
    node.push(workflow("ways", schema="country: {enum: [it]}"))
    assert_rejected(
        node.call("POST", f"{instance}/actions/restart", again | {"version": "latest"}), '["it"]'
    )


def test_signals_and_parents_are_checked(node):
    node.push(workflow("child", "start_on: {orders: {country: $country}}"))
    for number, (country, status) in enumerate((("DE", "FAILED"), ("fr", "SUCCEEDED")), 1):
        eventually(lambda: node.get("/workflows/child/signal-triggers"))
        node.ok("POST", "/signals", {"name": "orders", "params": {"country": country}})
        assert finished(node, "child", number)["status"] == status
    parent = workflow("parent", jobs="subworkflow: {id: child}", schema="")
    node.run(parent)
    node.run(parent, "-p", "country=DE", code=1)
    assert "invalid param [country]" in json.dumps(
        node.get("/workflows/parent/instances/2/steps/child")
    )


@pytest.mark.parametrize(
    ("keys", "schema", "message"),
    [
        ("", "county: {enum: [de]}", "no such param"),
        ("", "country: {oneOf: []}", "param_schema.country.oneOf: unknown keyword"),
        ("", "country: {anyOf: [{minLength: a}]}", "minLength: expected an integer"),
        ("", "country: {pattern: '('}", "invalid regular expression"),
        ("", "country: {minimum: 1}", "the param is a STRING"),
        (
            "schedule: [{cron: '0 0 * * *', params: {country: DE}}]",
            "country: {enum: [de]}",
            "time trigger 1",
        ),
        ("schedule: '0 0 * * *'", "country: {enum: [fr]}", "time trigger 1"),
    ],
)
def test_a_push_rejects_what_no_run_could_use(node, keys, schema, message):
    done = node.tutti("push", node.file(workflow("invalid", keys, schema=schema)), code=None)
    assert done.returncode != 0 and message in done.stderr


@maestro_format()
def test_the_name_stays_a_param_in_the_maestro_format(node):
    node.run(
        "workflow: {id: old, owner: ana, country: DE, param_schema: {country: {enum: [de]}}, jobs: [job: {id: a, type: noop}]}"
    )
    assert "param_schema" in finished(node, "old", 1)["params"]


FILE = {
    "params": "data: '', extra: ''",
    "schema": "data: {format: file}, extra: {anyOf: [{format: file}, {enum: ['']}]}",
}
READER = "job: {id: read, type: shell, input_files: {in.bin: $data, more.bin: $extra}, script: 'sha256sum *.bin', retry: {errors: 0}}"


def test_a_file_reaches_loops_subworkflows_trials_and_restarts(node):
    node.push(workflow("reader", jobs=READER, **FILE))
    text = workflow(
        "files",
        jobs=f"subworkflow: {{id: reader}}, foreach: {{id: each, loop_params: {{i: [1]}}, jobs: [{READER}]}}",
        **FILE,
    )
    (path := node.folder / "Größe $x (1).bin").write_bytes(
        content := random.Random(1).randbytes(1_200_000)
    )
    node.run(text, "--file", f"data={path}")
    node.run(text, "--trial", "--file", f"data={path}")
    for step in ("reader/1/read", "files/1/each[i=1]/read"):
        assert node.tutti("logs", step).stdout.split() == [
            hashlib.sha256(content).hexdigest(),
            "in.bin",
        ]
    assert finished(node, "files", 1)["params"]["data"]["value"].endswith("/Größe__x__1_.bin")
    path.write_bytes(b"")
    node.tutti("restart", "files", 1, "--from-beginning", "--file", f"data={path}")
    assert finished(node, "files", 1)["status"] == "SUCCEEDED"
    assert hashlib.sha256().hexdigest() in node.tutti("logs", "files/1/each[i=1]/read").stdout
    assert_rejected(start(node, "files", {}), "expected an uploaded file")
    assert_rejected(
        start(node, "files", texts(data=f"upload:files/{'0' * 64}/a.csv")), "was not uploaded"
    )
    assert_rejected(
        start(node, "reader", texts(data=f"upload:files/{hashlib.sha256().hexdigest()}/a.csv")),
        "upload it to workflow [reader]",
    )
    assert (
        node.call(
            "PUT", f"/workflows/files/uploads/{'0' * 64}?size={17 << 20}&upload=a", "x"
        ).status
        == 413
    )


def test_the_role_run_can_pass_a_file(tmp_path):
    node = LoginNode(tmp_path)
    try:
        node.call(
            "POST",
            "/workflows/yaml",
            workflow("sheet", jobs=READER, **FILE),
            User(node, "ana", "edit workflow:sheet").headers | {"Content-Type": "application/yaml"},
        ).require_success()
        bob, digest = User(node, "bob", "run workflow:sheet"), hashlib.sha256(b"a,b").hexdigest()
        bob.ok("PUT", f"/workflows/sheet/uploads/{digest}", "a,b")
        start(bob, "sheet", texts(data=f"upload:sheet/{digest}/my_sheet.csv")).require_success()
        assert finished(node, "sheet", 1)["status"] == "SUCCEEDED"
    finally:
        node.stop()
