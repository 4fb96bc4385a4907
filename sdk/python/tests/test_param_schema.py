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

from tutti._compile.param_schema import param_schema
from tutti._values.annotations import schema_of_type
from tutti._values.codec import Codec
from tutti._values.params import from_param
from tutti.errors import EncodingError, InvalidParameter

LEAVES = [int, float, bool, str, dt.date, dt.datetime, dt.timedelta, Any, Size, Lenient, Config, Normalized, Pair, Options, Country, Country | str,
          Annotated[int, "note"], int | str]
SCALARS = [None, True, 0, 1, 1.0, 2.5, 10**30, 20260131, float("nan"), float("-inf"), "12", " 1_0 ", "\u0663", "1e3", "NaN", "", "de", "DE", "large",
           "2026-01-31", "2026-02-31", "20260131", "2026-W05-6", "2026-01-31 09:30", "😀", {"__tutti__": "int", "value": 1}]


def random_type(rng, depth=2):
    if not depth or rng.random() < 0.3:
        return rng.choice(LEAVES)
    inner = random_type(rng, depth - 1)
    return rng.choice([inner | None, list[inner], dict[str, inner], tuple[inner, ...], tuple[inner, Any]])


def random_tree(rng, schema):
    """It mostly has the right structure."""
    if schema.kind == "optional":
        return random_tree(rng, schema.args[0])
    if not schema.args or rng.random() < 0.1:
        return rng.choice([*SCALARS, [], {}, [["a", 1]], {"c": 1}])
    if schema.fields or schema.kind == "dict":
        return {name: random_tree(rng, field) for name, field in (schema.fields or {"a": schema.args[1]}).items() if rng.random() < 0.7}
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
        node.request("POST", "/workflows/seeded/versions/latest/actions/validate-start",
                     {"initiator": {"type": "manual"}, "run_params": {"x": {"type": "STRING", "value": raw}}})
    except InvalidParameter:
        return False
    return True


def test_the_schema_agrees_with_the_decoder(node):
    def function(x): ...

    counts = collections.Counter()
    for seed in range(80):
        rng = random.Random(seed)
        annotation = function.__annotations__["x"] = random_type(rng)
        if (schema := schema_of_type(annotation)).param_type != "STRING":
            continue
        node.push_definition({"properties": {"owner": "ana"}, "workflow": {
            "id": "seeded", "params": {"x": {"type": "STRING", "value": ""}}, "steps": [{"step": {"id": "a", "type": "NoOp"}}],
            "param_schema": param_schema(function, {"x": schema}, {"x": {}})}})
        for tree in (random_tree(rng, schema) for _ in range(25)):
            raw = tree if isinstance(tree, str) and rng.random() < 0.7 else json.dumps(tree)
            try:
                verdict = "outside" if is_outside_literal(from_param(raw, schema, Codec()), annotation) else "valid"
            except (EncodingError, TypeError, ValueError):
                verdict = "invalid"
            is_accepted = accepts(node, raw)
            assert is_accepted or verdict != "valid", (seed, annotation, raw)
            is_unchecked = any(word in raw for word in ("NaN", "Infinity", "__tutti", r"\ud"))
            assert not is_accepted or verdict != "outside" or is_unchecked, (seed, annotation, raw)
            counts[verdict, is_accepted] += 1
    assert counts["valid", True] > 400 and counts["outside", False] > 30 and counts["invalid", False] > 2 * counts["invalid", True], counts


def test_a_literal_is_enforced_unless_the_workflow_opts_out(node):
    assert node.start(typed_values.typed, "fr", rate=2).result(PATIENCE) == "('fr', None, 2.0, '')"
    with pytest.raises(InvalidParameter, match=r'\[country\]: expected one of \["de","fr"\], found "DE"'):
        node.start(typed_values.typed, "DE")
    with pytest.raises(InvalidParameter, match=r'\[limit\]: expected the type "integer", found "many"'):
        node.start("typed", country="de", limit="many")
    assert node.start(typed_values.unchecked, "DE").result(PATIENCE) == "'DE'"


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
    assert node.start("file_script", data=node.upload_file("file_script", path)).result(PATIENCE) is None


def test_a_dynamic_workflow_takes_typed_arguments_and_uploads(node, tmp_path):
    (path := tmp_path / "data.csv").write_text("a,b")
    with pytest.raises(InvalidParameter, match="country"):
        node.start(typed_values.dynamic_file, path, "DE")
    assert node.start("dynamic_file", data=node.upload_file("dynamic_file", path)).result(PATIENCE) == "data.csv: a,b"
