"""Values survive encoding, and what cannot is rejected."""

import base64
import collections
import dataclasses
import datetime as dt
import decimal
import enum
import fractions
import json
import math
import os
import pathlib
import random
import threading
import typing
import uuid
import zipfile
from zoneinfo import ZoneInfo

import numpy as np
import pandas as pd
import polars as pl
import pydantic
import pytest
from dateutil import tz

import tutti
from tutti import errors
from tutti._values.annotations import schema_of_type
from tutti._values.codec import TAG, Codec
from tutti._values.packing import Packer
from tutti._values.params import from_outputs, from_param, to_outputs
from tutti._values.schema import Schema
from tutti._values.secrets import Secrets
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


@dataclasses.dataclass
class Service:
    name: str

    def __post_init__(self):
        self.directory = pathlib.Path("/nonexistent", self.name)
        self.lock = threading.Lock()


@dataclasses.dataclass
class Link:
    next: "Link | None" = None


class CountingStore(BlobStore):
    def __init__(self):
        super().__init__()
        self.blobs = []

    def put(self, path):
        self.blobs.append(pathlib.Path(path).read_bytes())
        return super().put(path)


def encoded(value, annotation, inline=False):
    return json.loads(
        json.dumps(to_outputs(value, schema_of_type(annotation), CODEC, inline), allow_nan=False)
    )


def round_trip(value, annotation, codec=CODEC):
    schema = Schema.from_json(json.loads(json.dumps(schema_of_type(annotation).to_json())))
    return from_outputs(encoded(value, annotation), schema, codec)


@pytest.mark.parametrize(
    ("value", "annotation"),
    [
        ("", str),
        ("null", str | None),
        (None, str | None),
        ("tutti-blob:{}", str),
        ("x" * 20_000, str),
        ([], list[int]),
        ([[1], []], list[list[int]]),
        ([math.inf], list[float]),
        (2**70, int | None),
        ({1: "a"}, dict[int, str]),
        ({TAG: 1}, dict[str, int]),
        ({TAG: 1}, typing.Any),
        ((1, "a"), tuple[int, str]),
        ({1, 2}, set[int]),
        (b"\0" * 5000, bytes),
        (Color.RED, Color),
        (uuid.UUID(int=5), uuid.UUID),
        (dt.datetime(2024, 1, 1, tzinfo=dt.timezone.utc), dt.datetime),
        (dt.timedelta(days=99_999_999, microseconds=1), dt.timedelta),
        (Tree(1, [Tree(2, []), Oak(3, [])]), Tree),
        (Oak(1, [], 2.5), Tree),
        (Order(total="1.10"), Order),
        ("a", int | str),
        (1 + 2j, complex),
    ],
    ids=lambda value: str(value)[:30],
)
def test_a_value_survives(value, annotation):
    decoded = round_trip(value, annotation)
    assert (decoded, type(decoded)) == (value, type(value))


def random_value(generator, depth):
    atoms = [
        None,
        True,
        generator.getrandbits(80),
        generator.random(),
        "$" + chr(generator.randrange(0xD000)),
        TAG,
        b"\xff",
        dt.date.max,
        Color.RED,
    ]
    if depth == 0 or generator.random() < 0.3:
        return generator.choice(atoms)
    items = [random_value(generator, depth - 1) for _ in range(generator.randrange(4))]
    return generator.choice(
        [
            items,
            tuple(items),
            dict(zip(generator.sample(atoms, len(items)), items, strict=True)),
            set(atoms[: len(items)]),
        ]
    )


def test_random_values_survive_without_an_annotation():
    for seed in range(500):
        value = random_value(random.Random(seed), 4)
        assert round_trip(value, typing.Any) == value, seed


def test_scalars_lists_and_fields_are_native_outputs():
    assert encoded([dt.date(2024, 1, 2)], list[dt.date]) == {
        "value": {"type": "STRING_ARRAY", "value": ["2024-01-02"]}
    }
    assert encoded(Oak(np.int64(3), [], np.float32(0.5)), Oak)["age"] == {
        "type": "DOUBLE",
        "value": 0.5,
    }


def test_a_large_value_becomes_a_blob_unless_the_engine_reads_it():
    items = list(range(10_000))
    assert len(encoded(items, list[int])["value"]["value"]) < 300
    assert encoded(items, list[int], inline=True)["value"] == {"type": "LONG_ARRAY", "value": items}


@pytest.mark.parametrize(
    ("frame", "file_format"),
    [
        (
            pd.DataFrame(
                {"a": [1.5, None], "b": pd.Categorical(["x", "y"])},
                index=pd.date_range("2024", periods=2, name="day"),
            ),
            "arrow",
        ),
        (
            pd.DataFrame(
                {"id": [2**53 + 1, None], "name": ["a", None], "day": [dt.date.max, None]},
                dtype=object,
            ),
            "arrow",
        ),
        (
            pd.DataFrame({"k": ["a", "b"], "n": [1, 2], "at": pd.to_datetime([0, None], utc=True)})
            .groupby(["k", "n"])
            .max(),
            "arrow",
        ),
        (pd.DataFrame({"k": [1, 2], "n": [1, 2]}).groupby("k").agg({"n": ["sum", "max"]}), "arrow"),
        (
            pd.DataFrame(
                {"name": ["a", np.nan], "flag": [True, np.nan]}, dtype=object, index=[1, 1]
            ),
            "arrow",
        ),
        (pd.DataFrame(np.eye(20)), "arrow"),
        (pd.crosstab(pd.Series(["a", "b"]), pd.Series([True, False])), "pickle"),
        (pd.DataFrame({"v": pd.cut([1, 5], [0, 2, 9])}), "pickle"),
        (pd.DataFrame({"c": pd.Categorical(["x", "y"])}), "arrow"),
        (pd.DataFrame({"v": [1, 2]}, pd.date_range("2024-01-01", periods=2, freq="MS")), "arrow"),
        (pd.DataFrame({"mixed": [1, "a"]}), "pickle"),
        (pd.DataFrame({"lists": [[1], [2]]}), "pickle"),
    ],
)
def test_data_frames(frame, file_format):
    assert json.loads(encoded(frame, pd.DataFrame)["value"]["value"])["format"] == file_format
    decoded = round_trip(frame, pd.DataFrame)
    pd.testing.assert_frame_equal(decoded, frame, check_exact=True)
    decoded.iloc[0, 0] = decoded.iloc[1, 0]


def test_arrays_and_directories(tmp_path):
    assert round_trip(np.eye(2), np.typing.NDArray[np.float64]).tolist() == [[1, 0], [0, 1]]
    (tmp_path / "model" / "parts").mkdir(parents=True)
    (tmp_path / "model" / "parts" / "a").write_text("weights")
    copy = round_trip(tmp_path / "model", pathlib.Path)
    assert (copy.name, (copy / "parts" / "a").read_text()) == ("model", "weights")


@pytest.mark.parametrize(
    ("value", "annotation", "advice"),
    [
        ("1", int, "expected int"),
        (1.5, int, "expected int"),
        (2**70, int, "int | None"),
        (None, str, "expected str"),
        ("ab", list[str], "expected list"),
        (Tree("big", []), Tree, "field size"),
        (1, None, "expected none"),
        (pd.NaT, dt.datetime, "cannot represent NaT"),
        (pd.Timestamp(1), dt.datetime, "round it"),
        (pd.Timedelta(1), dt.timedelta, "round it"),
        (2**53 + 1, float, "would round"),
        (pl.DataFrame({"a": [1]}), pd.DataFrame, "expected pandas"),
        (pl.DataFrame({"a": [object()]}), pl.DataFrame, "Object"),
        (memoryview(b""), memoryview, "cannot be pickled"),
        (pathlib.Path("/nonexistent"), pathlib.Path, "use str"),
    ],
)
def test_a_result_that_does_not_fit_its_annotation_fails_in_a_worker(
    value, annotation, advice, monkeypatch
):
    monkeypatch.delitem(__import__("sys").modules, "cloudpickle", raising=False)
    with pytest.raises(errors.EncodingError) as raised:
        to_outputs(value, schema_of_type(annotation), Codec(BlobStore()), inline=False)
    assert advice in str(raised.value)


@pytest.mark.parametrize(
    ("value", "annotation"),
    [(1j, typing.Any), (Oak(1, []), Tree), (pd.DataFrame({"a": [1, "a"]}), pd.DataFrame)],
)
def test_an_untrusted_value_cannot_choose_code(value, annotation):
    with pytest.raises(errors.UntrustedValue):
        round_trip(value, annotation, Codec(CODEC.store))


def test_an_untrusted_record_is_validated():
    with pytest.raises(errors.EncodingError, match="greater than 0"):
        from_param('{"total": "-1"}', schema_of_type(Order), Codec())


@pytest.mark.parametrize(
    ("text", "annotation", "value"),
    [
        ("eu", str | None, "eu"),
        ("3.10", str | None, "3.10"),
        ("red", Color, Color.RED),
        ("20240102", dt.date, dt.date(2024, 1, 2)),
        ("2024-01-02", dt.date | None, dt.date(2024, 1, 2)),
        ("5", int | None, 5),
    ],
)
def test_arguments_as_people_type_them(text, annotation, value):
    assert from_param(text, schema_of_type(annotation), Codec()) == value


def test_an_attribute_that_cannot_travel_is_reported_and_a_path_stays_a_name():
    codec, schema = Codec(BlobStore(), trust=True), schema_of_type(Service)
    assert vars(codec.decode(codec.encode(Service("db"), schema), schema)) == {
        "name": "db",
        "directory": pathlib.Path("/nonexistent/db"),
    }
    assert "the attribute lock of Service is left out" in codec.losses.pop()


def test_a_record_can_contain_itself():
    ring = Link(Link())
    ring.next.next = ring
    arrived = round_trip(ring, Link)
    assert arrived.next.next is arrived is not arrived.next


def test_an_untrusted_record_gets_no_attributes_from_its_sender():
    forged = '{"name": "db", "__tutti_state__": {"attributes": {"directory": "/etc"}}}'
    assert from_param(forged, schema_of_type(Service), Codec()).directory == pathlib.Path(
        "/nonexistent/db"
    )


def test_readers_in_other_languages_get_plain_json():
    codec = Codec(for_steps=False)
    assert codec.encode_plain(Order(total=1), schema_of_type(Order)) == {"total": "1", "day": None}
    assert (
        codec.encode_plain(
            dt.datetime(2026, 7, 1, tzinfo=ZoneInfo("Europe/Berlin")), Schema("datetime")
        )
        == "2026-07-01T00:00:00+02:00"
    )
    assert codec.losses == {"the time zone Europe/Berlin is reduced to its UTC offset"}
    assert (
        codec.encode_plain(dt.datetime(2026, 1, 1, tzinfo=tz.tzstr("EST5EDT")), Schema("datetime"))
        == "2026-01-01T00:00:00-05:00"
    )


@pytest.mark.parametrize(
    ("items", "annotation", "blobs_max"),
    [
        (list(pd.date_range("2024", periods=2000)), typing.Any, 2),
        ([{"at": at} for at in pd.date_range("2024", periods=200)], list[dict], 2),
        ([np.full(3, number) for number in range(300)], list[np.ndarray], 10),
        (
            [tutti.Stored([np.full(3, number)]) for number in range(100)],
            list[tutti.Stored[list[np.ndarray]]],
            10,
        ),
        ([bytes([number]) * 500_000 for number in range(30)], list[bytes], 11),
    ],
    ids=["timestamps", "rows", "arrays", "stored", "bytes"],
)
def test_a_value_costs_few_blobs(items, annotation, blobs_max):
    store, schema = CountingStore(), schema_of_type(annotation)
    codec = Codec(store, trust=True)
    arrived = from_outputs(to_outputs(items, schema, codec, inline=False), schema, codec)
    assert len(store.blobs) <= blobs_max
    assert max(map(len, store.blobs)) <= 4 << 20
    loaded = [
        [item.load() if isinstance(item, tutti.Stored) else item for item in side]
        for side in (arrived, items)
    ]
    np.testing.assert_equal(*loaded)


@pytest.mark.parametrize(
    "spelling", ['p@ss"word', "p%40ss%22word", json.dumps('p@ss"word'), b'user:p@ss"word']
)
@pytest.mark.parametrize("wrap", [dict, tutti.Stored])
def test_json_with_a_secret_is_not_uploaded(spelling, wrap):
    store = CountingStore()
    codec = Codec(store, trust=True, secrets=Secrets([b'p@ss"word']))
    to_outputs(
        wrap({"text": spelling, "padding": "x" * 20_000}), Schema("any"), codec, inline=False
    )
    with pytest.raises(errors.EncodingError, match="contains a secret"):
        to_outputs(
            wrap({"text": spelling, "padding": "x" * 800_000}), Schema("any"), codec, inline=False
        )
    assert store.blobs == []


def test_a_value_is_searched_for_what_the_server_masks():
    key = "pä?>~ÿÿÿ€wörd".encode()
    assert Secrets([key]).occur_in(json.dumps(repr(key)).encode())
    assert Secrets([key]).occur_in(base64.urlsafe_b64encode(key))
    structure = [
        b"true",
        b"}]},",
        b'"ok": false,',
        b'"keys": [',
        b"DEBUG=True",
        b"-----END CERTIFICATE-----",
    ]
    confidential = [b"true1", b'"pin": 1234', b'"key-7f3a": true', b"QUJD=", b"ana:hunter"]
    secrets = Secrets([b"\n  ".join(structure + confidential)])
    assert [line for line in structure + confidential if secrets.occur_in(line)] == confidential
    assert Secrets([b"true\n"]).occur_in(b"true")


def test_the_forms_of_earlier_releases_are_decoded(tmp_path):
    frame = pd.DataFrame({"a": [1.5, None], "b": pd.Categorical(["x", "y"])})
    frame.to_feather(tmp_path / "frame", compression="uncompressed")
    (tmp_path / "pickle").write_bytes(b"\x80\x05K\x07.")
    pd.testing.assert_frame_equal(
        CODEC.decode({"path": str(tmp_path / "frame"), "format": "arrow"}, Schema("pandas")), frame
    )
    assert (
        CODEC.decode(
            {TAG: "pickle", "value": {"path": str(tmp_path / "pickle"), "format": "pickle"}},
            Schema("any"),
        )
        == 7
    )
    assert CODEC.decode(
        {TAG: ["tuple", ["int", "date"]], "value": [1, "2024-01-02"]}, Schema("any")
    ) == (1, dt.date(2024, 1, 2))
    assert CODEC.decode({"total": "1", "day": None}, schema_of_type(Order)) == Order(
        total=1, day=None
    )
    assert CODEC.decode(
        "2026-03-29T00:00:00+01:00", Schema("datetime")
    ).utcoffset() == dt.timedelta(hours=1)


class Session(pydantic.BaseModel):
    user_id: int = pydantic.Field(0, validation_alias="userId")
    city: str = pydantic.Field(
        "", validation_alias=pydantic.AliasChoices(pydantic.AliasPath("places", 0), "town")
    )
    _lock: object = pydantic.PrivateAttr(default_factory=threading.Lock)
    _token: object = None


class Tagged(pydantic.BaseModel):
    tags: list[str]

    def model_post_init(self, context):
        self.tags.append("checked")


@dataclasses.dataclass
class Price:
    amount: int

    def __post_init__(self):
        self.amount *= 100


@pytest.mark.parametrize("trust", [False, True])
def test_a_model_with_validation_aliases_and_a_private_lock(trust):
    arrived = round_trip(Session(userId=5, town="Oslo"), Session, Codec(CODEC.store, trust))
    assert (arrived.user_id, arrived.city, arrived._lock.locked()) == (5, "Oslo", False)


@pytest.mark.parametrize("trust", [False, True])
@pytest.mark.parametrize("record", [Tagged(tags=[]), Price(1)], ids=repr)
def test_a_constructor_does_not_convert_a_result_twice(record, trust):
    assert round_trip(record, type(record), Codec(CODEC.store, trust, keeps_fields=True)) == record


@pytest.mark.parametrize(
    "token",
    ["hunter22", ValueError("hunter22"), ValueError("x" * 5000, "hunter22")],
    ids=["text", "pickle", "blob"],
)
def test_a_secret_in_a_private_attribute_is_not_stored(token):
    store, session = CountingStore(), Session()
    session._token = token
    codec = Codec(store, trust=True, secrets=Secrets([b"hunter22"]))
    assert "_token" not in json.dumps(codec.encode(session, schema_of_type(Session)))
    assert store.blobs == []
    assert (
        "the attribute _token of Session is left out: it contains a secret of the step"
        in codec.losses
    )


def test_an_array_without_dimensions_is_a_float():
    assert round_trip(np.array(0.5), float) == 0.5


@pytest.mark.parametrize(
    ("value", "annotation"),
    [
        (pd.DataFrame({"a": [1]}), list),
        (collections.ChainMap({"a": 1}), list[str]),
        (pd.Series([1, 2], ["a", "a"]), dict),
        (np.complex64(1j), float),
    ],
    ids=["frame", "mapping", "labels", "complex"],
)
def test_a_conversion_to_the_annotation_drops_no_data(value, annotation):
    with pytest.raises(errors.EncodingError):
        encoded(value, annotation)


@pytest.mark.parametrize(
    "zone",
    [
        None,
        dt.timezone.utc,
        ZoneInfo("Europe/Berlin"),
        tz.gettz("Europe/Berlin"),
        tz.tzstr("EST5EDT"),
    ],
    ids=str,
)
@pytest.mark.parametrize("annotation", [dt.datetime, typing.Any])
def test_a_time_keeps_its_fold_and_its_zone(zone, annotation):
    for value in (
        dt.datetime(2026, 10, 25, 2, 30, tzinfo=zone, fold=1),
        dt.datetime(2026, 7, 1, tzinfo=zone, fold=1),
    ):
        assert repr(round_trip(value, annotation)) == repr(value)
        assert round_trip(value, annotation, Codec(CODEC.store)).isoformat() == value.isoformat()
    assert round_trip(dt.time(2, 30, fold=1), dt.time).fold == 1


@pytest.mark.parametrize(
    "zone",
    [
        dt.timezone(dt.timedelta(hours=12), "NZST"),
        tz.tzoffset("CET", 3600),
        dt.timezone(dt.timedelta(0), ""),
    ],
    ids=repr,
)
def test_a_fixed_offset_keeps_its_name_outside_the_plain_form(zone):
    for value in (dt.datetime(2026, 1, 1, tzinfo=zone, fold=1), dt.time(2, 30, tzinfo=zone)):
        arrived = round_trip(value, type(value), Codec(CODEC.store))
        assert (arrived.isoformat(), arrived.tzname(), arrived.fold) == (
            value.isoformat(),
            value.tzname(),
            value.fold,
        )
        assert encoded(value, type(value))["value"]["value"].strip('"') == value.isoformat()


@pytest.mark.parametrize(
    ("value", "is_rounded"),
    [
        (decimal.Decimal("19.99"), False),
        (decimal.Decimal(0.1), False),  # noqa: RUF032
        (fractions.Fraction(1, 4), False),
        (np.float32(0.1), False),
        (decimal.Decimal("12345678901234567.89"), True),
        (decimal.Decimal("1e-400"), True),
        (fractions.Fraction(1, 3), True),
    ],
    ids=repr,
)
def test_a_number_that_a_float_rounds_is_reported(value, is_rounded):
    codec = Codec()
    assert codec.encode(value, Schema("float")) == float(value)
    assert ["is rounded to a float" in loss for loss in codec.losses] == [True] * is_rounded


def test_a_path_keeps_its_executable_bits_and_its_links(tmp_path):
    tool = tmp_path / "tool"
    (tool / "v2").mkdir(parents=True)
    (tool / "v2" / "run").write_text("#!/bin/sh")
    (tool / "v2" / "run").chmod(0o755)
    (tmp_path / "outside").write_text("text")
    links = {
        "latest": "v2",
        "run": "latest/run",
        "self": ".",
        "absolute": tool / "v2",
        "file": "../outside",
        "up": "..",
        "broken": "missing",
    }
    for name, target in links.items():
        (tool / name).symlink_to(target)
    codec, schema = Codec(BlobStore(), trust=True), Schema("path")
    copy = codec.decode(codec.encode(tool, schema), schema)
    assert {path.name: os.readlink(path) for path in copy.iterdir() if path.is_symlink()} == {
        "latest": "v2",
        "run": "latest/run",
        "self": ".",
        "absolute": "v2",
    }
    assert (
        os.access(copy / "run", os.X_OK),
        os.access(copy / "file", os.X_OK),
        (copy / "file").read_text(),
    ) == (True, False, "text")
    assert sorted(loss.split()[0] for loss in codec.losses) == ["broken", "up"]
    assert os.access(round_trip(tool / "run", pathlib.Path), os.X_OK)


@pytest.mark.parametrize(
    "links", [{"a": "../.."}, {"a": "/"}, {"a": ".", "b": "a/.."}, {"a/": ".", "a/b": "."}], ids=str
)
def test_a_link_cannot_lead_out_of_a_directory_that_arrives(links, tmp_path):
    with zipfile.ZipFile(tmp_path / "archive", "w") as archive:
        for name, target in links.items():
            archive.writestr(name, "")
            archive.getinfo(name).comment = f"link:{target}".encode()
    with pytest.raises(errors.EncodingError, match="the link"):
        Codec(BlobStore()).decode(
            {"path": str(tmp_path / "archive"), "format": "directory"}, Schema("path")
        )


def test_a_damaged_part_of_a_shared_blob_is_not_used():
    class DamagedStore(BlobStore):
        def read_range(self, ref, offset, size):
            return super().read(ref)[offset : offset + size].replace(b"7", b"8")

        def read(self, ref):
            raise errors.TuttiError("the blob has another digest")

    packer = Packer(store := DamagedStore())
    refs = [packer.put_bytes(b"%d" % number) for number in range(30)]
    packer.flush()
    assert store.read_part(refs[6]) == b"6"
    with pytest.raises(errors.TuttiError, match="another digest"):
        store.read_part(refs[7])
