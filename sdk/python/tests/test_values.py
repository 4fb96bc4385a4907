"""Values survive encoding, and what cannot is rejected."""

import dataclasses
import datetime as dt
import decimal
import enum
import json
import math
import pathlib
import random
import typing
import uuid

import numpy as np
import pandas as pd
import pydantic
import pytest

import tutti
from tutti import errors
from tutti._values.annotations import schema_of_type
from tutti._values.codec import TAG, Codec
from tutti._values.params import from_param, to_outputs
from tutti._values.schema import Schema
from tutti._values.store import BlobStore

CODEC = Codec(BlobStore(), trust=True)


class Color(enum.Enum):
    RED = "red"


@dataclasses.dataclass(frozen=True)
class Tree:
    size: int
    children: list["Tree"]


@dataclasses.dataclass(frozen=True)
class Oak(Tree):
    age: float = 1.0


class Order(pydantic.BaseModel):
    total: decimal.Decimal = pydantic.Field(gt=0)
    day: dt.date | None = None


def encoded(value, annotation, inline=False):
    return json.loads(json.dumps(to_outputs(value, schema_of_type(annotation), CODEC, inline), allow_nan=False))


def round_trip(value, annotation, codec=CODEC):
    schema = Schema.from_json(json.loads(json.dumps(schema_of_type(annotation).to_json())))
    return from_param(encoded(value, annotation)["value"]["value"], schema, codec)


@pytest.mark.parametrize(("value", "annotation"), [
    ("", str), ("null", str | None), (None, str | None), ("tutti-blob:{}", str), ("x" * 20_000, str), ([], list[int]), ([[1], []], list[list[int]]),
    ([math.inf], list[float]), (2**70, int | None), ({1: "a"}, dict[int, str]), ({TAG: 1}, dict[str, int]), ({TAG: 1}, typing.Any),
    ((1, "a"), tuple[int, str]), ({1, 2}, set[int]), (b"\0" * 5000, bytes), (Color.RED, Color), (uuid.UUID(int=5), uuid.UUID),
    (dt.datetime(2024, 1, 1, tzinfo=dt.timezone.utc), dt.datetime), (dt.timedelta(days=99_999_999, microseconds=1), dt.timedelta),
    (Tree(1, [Tree(2, []), Oak(3, [])]), Tree), (Oak(1, [], 2.5), Tree), (Order(total="1.10"), Order), ("a", int | str), (1 + 2j, complex),
], ids=lambda value: str(value)[:30])
def test_a_value_survives(value, annotation):
    decoded = round_trip(value, annotation)
    assert (decoded, type(decoded)) == (value, type(value))


def random_value(generator, depth):
    atoms = [None, True, generator.getrandbits(80), generator.random(), "$" + chr(generator.randrange(0xD000)), TAG, b"\xff", dt.date.max, Color.RED]
    if depth == 0 or generator.random() < 0.3:
        return generator.choice(atoms)
    items = [random_value(generator, depth - 1) for _ in range(generator.randrange(4))]
    return generator.choice([items, tuple(items), dict(zip(generator.sample(atoms, len(items)), items, strict=True)), set(atoms[:len(items)])])


def test_random_values_survive_without_an_annotation():
    for seed in range(500):
        value = random_value(random.Random(seed), 4)
        assert round_trip(value, typing.Any) == value, seed


def test_scalars_lists_and_fields_are_native_outputs():
    assert encoded([dt.date(2024, 1, 2)], list[dt.date]) == {"value": {"type": "STRING_ARRAY", "value": ["2024-01-02"]}}
    assert encoded(Oak(np.int64(3), [], np.float32(0.5)), Oak)["age"] == {"type": "DOUBLE", "value": 0.5}


def test_a_large_value_becomes_a_blob_unless_the_engine_reads_it():
    items = list(range(10_000))
    assert len(encoded(items, list[int])["value"]["value"]) < 300
    assert encoded(items, list[int], inline=True)["value"] == {"type": "LONG_ARRAY", "value": items}


@pytest.mark.parametrize(("frame", "file_format"), [
    (pd.DataFrame({"a": [1.5, None], "b": pd.Categorical(["x", "y"])}, index=pd.date_range("2024", periods=2, name="day")), "arrow"),
    (pd.DataFrame({"mixed": [1, "a"]}), "pickle"),
    (pd.DataFrame({"lists": [[1], [2]]}), "pickle"),
])
def test_data_frames(frame, file_format):
    assert json.loads(encoded(frame, pd.DataFrame)["value"]["value"])["format"] == file_format
    decoded = round_trip(frame, pd.DataFrame)
    pd.testing.assert_frame_equal(decoded, frame, check_freq=False)
    decoded.iloc[0, 0] = decoded.iloc[1, 0]


def test_arrays_and_directories(tmp_path):
    assert round_trip(np.eye(2), np.typing.NDArray[np.float64]).tolist() == [[1, 0], [0, 1]]
    (tmp_path / "model" / "parts").mkdir(parents=True)
    (tmp_path / "model" / "parts" / "a").write_text("weights")
    copy = round_trip(tmp_path / "model", pathlib.Path)
    assert (copy.name, (copy / "parts" / "a").read_text()) == ("model", "weights")


@pytest.mark.parametrize(("value", "annotation", "advice"), [
    ("1", int, "expected int"), (1.5, int, "expected int"), (math.nan, float, "float | None"), (2**70, int, "int | None"),
    (None, str, "expected str"), ("ab", list[str], "expected list"), (Tree("big", []), Tree, "field size"), (1, None, "expected none"),
    (lambda: 0, typing.Callable[[], int], "cannot be pickled"), (pathlib.Path("/nonexistent"), pathlib.Path, "use str"),
])
def test_a_result_that_does_not_fit_its_annotation_fails_in_a_plain_call_too(value, annotation, advice, monkeypatch):
    monkeypatch.delitem(__import__("sys").modules, "cloudpickle", raising=False)

    def produce():
        return value

    produce.__annotations__["return"] = annotation
    with pytest.raises(errors.EncodingError) as raised:
        tutti.step(produce)()
    assert advice in str(raised.value)


@pytest.mark.parametrize(("value", "annotation"), [(1j, typing.Any), (Oak(1, []), Tree), (pd.DataFrame({"a": [1, "a"]}), pd.DataFrame)])
def test_an_untrusted_value_cannot_choose_code(value, annotation):
    with pytest.raises(errors.UntrustedValue):
        round_trip(value, annotation, Codec(CODEC.store))


def test_an_untrusted_record_is_validated():
    with pytest.raises(errors.EncodingError, match="greater than 0"):
        from_param('{"total": "-1"}', schema_of_type(Order), Codec())


@pytest.mark.parametrize(("text", "annotation", "value"), [
    ("eu", str | None, "eu"), ("3.10", str | None, "3.10"), ("red", Color, Color.RED), ("20240102", dt.date, dt.date(2024, 1, 2)),
    ("2024-01-02", dt.date | None, dt.date(2024, 1, 2)), ("5", int | None, 5),
])
def test_arguments_as_people_type_them(text, annotation, value):
    assert from_param(text, schema_of_type(annotation), Codec()) == value
