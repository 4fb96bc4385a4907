"""Generated frames, arrays and models arrive with the same values and types."""

import collections
import json
import os

import numpy as np
import pytest
from generated_values import describe, generate, two_steps
from harness import PATIENCE

from tutti._values.annotations import schema_of_type
from tutti._values.codec import Codec
from tutti._values.params import from_outputs, to_outputs
from tutti._values.store import BlobStore

SEEDS = int(os.environ.get("VALUE_SEEDS", "600"))


@pytest.mark.filterwarnings("error")
def test_generated_values_survive_the_codec(tmp_path):
    store, changed = BlobStore(str(tmp_path)), {}
    for seed in range(SEEDS):
        value, annotation = generate(seed)
        schema = schema_of_type(annotation)
        try:
            outputs = json.loads(
                json.dumps(
                    to_outputs(value, schema, Codec(store, trust=True), inline=False),
                    allow_nan=False,
                )
            )
            arrived = describe(from_outputs(outputs, schema, Codec(store, trust=True)))
        except Exception as error:
            arrived = repr(error)
        if arrived != describe(value):
            changed[seed] = (describe(value), arrived)
    assert not changed, f"{len(changed)} values changed, with the seeds {list(changed)}"


@pytest.mark.nightly
def test_generated_values_survive_two_steps(node):
    assert node.start(two_steps, 10_000, SEEDS // 4).result(PATIENCE) == []


class Cents(collections.namedtuple("Cents", "amount")):
    def __new__(cls, amount):
        return super().__new__(cls, amount * 100)


@pytest.mark.parametrize(
    "value",
    [Cents(2), np.zeros(1, [(f"column_{number}", "f8") for number in range(700)])],
    ids=["tuple", "wide"],
)
def test_converting_tuples_and_wide_arrays_survive_the_codec(value, tmp_path):
    codec, schema = Codec(BlobStore(str(tmp_path)), trust=True), schema_of_type(type(value))
    assert describe(
        from_outputs(to_outputs(value, schema, codec, inline=False), schema, codec)
    ) == describe(value)
