"""The server accepts each argument that a step can decode, unless it is outside a `Literal`."""

import collections
import datetime as dt
import json
import random
import typing
from typing import Annotated, Any, Literal

import pytest
import typed_values
from harness import PATIENCE
from typed_values import Config, Country, Lenient, Normalized, Options, Pair, Size

import tutti
from tutti._compile.param_schema import param_schema
from tutti._values.annotations import schema_of_type
from tutti._values.codec import Codec
from tutti._values.params import from_param
from tutti.errors import (
    DefinitionError,
    EncodingError,
    InvalidParameter,
    RunFailed,
)

LEAVES = [
    int,
    float,
    bool,
    str,
    dt.date,
    dt.datetime,
    dt.timedelta,
    Any,
    Size,
    Lenient,
    Config,
    Normalized,
    Pair,
    Options,
    Country,
    Country | str,
    Annotated[int, "note"],
    int | str,
]
SCALARS = [
    None,
    True,
    0,
    1,
    1.0,
    2.5,
    10**30,
    20260131,
    float("nan"),
    float("-inf"),
    "12",
    " 1_0 ",
    "\u0663",
    "1e3",
    "NaN",
    "",
    "de",
    "DE",
    "large",
    "2026-01-31",
    "2026-02-31",
    "20260131",
    "2026-W05-6",
    "2026-01-31 09:30",
    "😀",
    {"__tutti__": "int", "value": 1},
]


def random_type(rng, depth=2):
    if not depth or rng.random() < 0.3:
        return rng.choice(LEAVES)
    inner = random_type(rng, depth - 1)
    return rng.choice(
        [inner | None, list[inner], dict[str, inner], tuple[inner, ...], tuple[inner, Any]]
    )


def random_tree(rng, schema):
    """It mostly has the right structure."""
    if schema.kind == "optional":
        return random_tree(rng, schema.args[0])
    if not schema.args or rng.random() < 0.1:
        return rng.choice([*SCALARS, [], {}, [["a", 1]], {"c": 1}])
    if schema.fields or schema.kind == "dict":
        return {
            name: random_tree(rng, field)
            for name, field in (schema.fields or {"a": schema.args[1]}).items()
            if rng.random() < 0.7
        }
    return [random_tree(rng, item) for item in schema.args]


def is_outside_literal(value, annotation):
    origin, args = typing.get_origin(annotation), typing.get_args(annotation)
    if type(None) in args:
        return value is not None and len(args) == 2 and is_outside_literal(value, args[0])
    if origin is Literal:
        return value not in args
    if origin in (list, tuple, dict):
        items = value.values() if origin is dict else value[:1]
        return any(is_outside_literal(item, args[origin is dict]) for item in items)
    return isinstance(value, Config) and value.b not in ("de", "fr")


def accepts(node, raw):
    try:
        node.request(
            "POST",
            "/workflows/seeded/versions/latest/actions/validate-start",
            {
                "initiator": {"type": "manual"},
                "run_params": {"x": {"type": "STRING", "value": raw}},
            },
        )
    except InvalidParameter:
        return False
    return True


def push_schema(node, annotation):
    def function(x: annotation): ...

    node.push_definition(
        {
            "properties": {"owner": "ana"},
            "workflow": {
                "id": "seeded",
                "params": {"x": {"type": "STRING", "value": ""}},
                "steps": [{"step": {"id": "a", "type": "NoOp"}}],
                "param_schema": param_schema(
                    function, {"x": schema_of_type(annotation)}, {"x": {}}
                ),
            },
        }
    )


def test_the_schema_agrees_with_the_decoder(node):
    counts = collections.Counter()
    for seed in range(80):
        rng = random.Random(seed)
        annotation = random_type(rng)
        if (schema := schema_of_type(annotation)).param_type != "STRING":
            continue
        push_schema(node, annotation)
        for tree in (random_tree(rng, schema) for _ in range(25)):
            raw = tree if isinstance(tree, str) and rng.random() < 0.7 else json.dumps(tree)
            try:
                verdict = (
                    "outside"
                    if is_outside_literal(from_param(raw, schema, Codec()), annotation)
                    else "valid"
                )
            except (EncodingError, TypeError, ValueError):
                verdict = "invalid"
            is_accepted = accepts(node, raw)
            assert is_accepted or verdict != "valid", (seed, annotation, raw)
            is_unchecked = any(word in raw for word in ("NaN", "Infinity", "__tutti"))
            assert not is_accepted or verdict != "outside" or is_unchecked, (seed, annotation, raw)
            counts[verdict, is_accepted] += 1
    assert (
        counts["valid", True] > 400
        and counts["outside", False] > 30
        and counts["invalid", False] > 2 * counts["invalid", True]
    ), counts


@pytest.mark.parametrize(
    ("annotation", "good", "bad"),
    [
        (
            tuple[Country, str],
            [r'["de","\ud800"]', r'["de","\ude00"]'],
            ['["DE","Infinity War"]', r'["DE","\ud83d\ude00"]', r'["DE","\ud55c"]'],
        ),
        (Literal[1, 2] | None, ['"2"', "null"], ['"3"', "false"]),
        (Literal[1, "auto"], ["auto"], ["null"]),
        (Literal[1, "auto"] | None, ["null"], ["2"]),
        (dt.datetime, ["2026-01-31", "20260131T0930"], ["2026-31-01", "1767225600000"]),
        (dt.date, ["20261231"], ["20263112"]),
    ],
)
def test_other_spellings_are_checked(node, annotation, good, bad):
    push_schema(node, annotation)
    assert [raw for raw in good + bad if accepts(node, raw)] == good


def test_a_value_that_is_too_large_to_check_is_accepted(node):
    push_schema(node, list[Any])
    assert accepts(node, "[" * 210 + "]" * 210)
    push_schema(node, set[Literal[tuple(range(4000))]])
    assert accepts(node, json.dumps([3999] * 4000))
    assert not accepts(node, "[4000]")


def test_a_restart_of_one_step_cannot_change_an_argument(node):
    (run := node.start(typed_values.unchecked, "de")).result(PATIENCE)
    with pytest.raises(InvalidParameter, match=r"\[country\] for one step"):
        node.request(
            "POST",
            f"/workflows/unchecked/instances/{run.instance_id}/steps/echo/actions/restart",
            {
                "restart_policy": "RESTART_FROM_INCOMPLETE",
                "step_run_params": {"country": {"type": "STRING", "value": "fr"}},
            },
        )
    assert run.restart(from_beginning=True, params={"country": "fr"}).result(PATIENCE) == "'fr'"


def test_a_literal_is_enforced_if_the_workflow_opts_in(node):
    assert node.start(typed_values.typed, "fr", rate=2).result(PATIENCE) == "('fr', None, 2.0, '')"
    with pytest.raises(
        InvalidParameter, match=r'\[country\]: expected one of \["de","fr"\], found "DE"'
    ):
        node.start(typed_values.typed, "DE")
    with pytest.raises(
        InvalidParameter, match=r'\[limit\]: expected the type "integer", found "many"'
    ):
        node.start("typed", country="de", limit="many")
    assert node.start(typed_values.unchecked, "DE").result(PATIENCE) == "'DE'"


@pytest.mark.parametrize("option", ["validate_parameters", "import_in_steps"])
def test_a_switch_takes_no_string(option):
    with pytest.raises(DefinitionError, match=f"{option} must be True or False"):
        tutti.workflow(typed_values.unchecked.function, **{option: "false"}).definition()


def test_a_path_argument_takes_an_upload_or_a_name(node, tmp_path):
    (path := tmp_path / "my $data.csv").write_text("a,b")
    expected = ["my $data.csv: a,b"] * 2
    assert node.start(typed_values.file_parent, path).result(PATIENCE) == expected
    upload = node.upload_file("file_parent", path)
    path.unlink()
    for workflow in ("file_parent", typed_values.file_parent):
        assert node.start(workflow, data=upload).result(PATIENCE) == ["my__data.csv: a,b"] * 2


def test_an_upload_reaches_a_shell_step(node, tmp_path):
    (path := tmp_path / "data.csv").write_text("a,b")
    node.push(typed_values.file_script)
    assert (
        node.start("file_script", data=node.upload_file("file_script", path)).result(PATIENCE)
        is None
    )


@pytest.mark.parametrize(
    ("workflow", "step", "name"),
    [
        (typed_values.computed_argument, "shell", "country"),
        (typed_values.unchecked, "echo", "bundle"),
    ],
)
def test_other_overrides_that_would_be_ignored_are_rejected(node, workflow, step, name):
    (run := node.start(workflow, "de")).result(PATIENCE)
    with pytest.raises(InvalidParameter, match=f"cannot change the .*{name}"):
        node.request(
            "POST",
            f"/workflows/{run.workflow_id}/instances/{run.instance_id}/steps/{step}/actions/restart",
            {
                "restart_policy": "RESTART_FROM_INCOMPLETE",
                "step_run_params": {name: {"type": "STRING", "value": "fr"}},
            },
        )


def test_a_shell_step_does_not_run_without_its_file(node, tmp_path):
    (path := tmp_path / "data.csv").write_text("a,b")
    node.start(typed_values.file_as_string, path).result(PATIENCE)
    with pytest.raises(RunFailed, match="has no path that another step type can read"):
        node.start("file_as_string", data=node.upload_file("file_as_string", path)).result(PATIENCE)
    with pytest.raises(RunFailed, match="not an uploaded file"):
        node.start(typed_values.file_count, path).result(PATIENCE)
    node.start("file_count", data=node.upload_file("file_count", path)).result(PATIENCE)


def test_a_dynamic_workflow_takes_typed_arguments_and_uploads(node, tmp_path):
    (path := tmp_path / "data.csv").write_text("a,b")
    with pytest.raises(InvalidParameter, match="country"):
        node.start(typed_values.dynamic_file, path, "DE")
    assert (
        node.start("dynamic_file", data=node.upload_file("dynamic_file", path)).result(PATIENCE)
        == "data.csv: a,b"
    )
