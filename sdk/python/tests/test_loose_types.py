"""A value that differs from its annotation in a customary way is the same in a run and in a plain call."""

import json
import pathlib

import loose_types
import pytest
from harness import PATIENCE
from loose_types import Load, Mode, Trained

from tutti import errors
from tutti._values.annotations import schema_of_type
from tutti._values.codec import Codec
from tutti._values.params import from_param, to_outputs
from tutti._values.store import BlobStore


def test_a_string_in_a_field_is_a_path_and_a_tuple_gets_its_field_names(
    node, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    run = node.start(loose_types.training)
    for result in (loose_types.training(), run.result(PATIENCE)):
        assert result == (4, "weights", "('model.txt', None)")
    assert run.outputs()["train"]["count"] == 3


@pytest.mark.parametrize(
    ("value", "annotation"),
    [((1,), Trained), ("", pathlib.Path), ("/nonexistent", pathlib.Path), ("all", Mode)],
)
def test_other_mismatches_still_fail(value, annotation):
    with pytest.raises(errors.EncodingError):
        to_outputs(value, schema_of_type(annotation), Codec(BlobStore()), inline=False)


def test_a_default_of_none_makes_an_argument_optional(node):
    with node.serving(loose_types.remote):
        for arguments in ((), ("null",)):
            assert node.start(loose_types.nested_days, *arguments).result(
                PATIENCE
            ) == loose_types.nested_days(*arguments)


def test_a_parameter_of_the_workflow_or_a_loop_does_not_replace_the_default_of_a_worker(node):
    with node.serving(loose_types.remote):
        assert node.start(loose_types.each_day).result(PATIENCE) == [
            ("(None, 'tue')", "(None, 'sun')")
        ]
    with pytest.raises(errors.DefinitionError, match="since can be None only with an annotation"):
        loose_types.shadowing.definition()


def test_a_model_with_use_enum_values_keeps_its_values_and_its_default_member(node):
    run = node.start(loose_types.loading, Load(mode=Mode.DELTA))
    assert run.result(PATIENCE) == loose_types.loading(Load(mode=Mode.DELTA))
    assert repr(loose_types.plan()) == repr(Load(others=[Mode.DELTA]))
    assert json.loads(run.outputs()["plan"]["value"]) == {"mode": "full", "others": ["delta"]}
    with pytest.raises(errors.EncodingError, match="expected Mode"):
        from_param('{"mode": "other"}', schema_of_type(Load), Codec())
