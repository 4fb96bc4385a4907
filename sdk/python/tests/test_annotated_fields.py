"""In edition 2, a value that differs from its annotation arrives as in the code without decorators."""

import collections
import dataclasses
import json
import random
import re

import pytest
import undecorated
from harness import PATIENCE

from tutti._values.annotations import schema_of_type
from tutti._values.codec import Codec
from tutti._values.hints import hinted_outputs
from tutti._values.secrets import Secrets
from tutti._values.store import BlobStore

# Each annotation, with values that plain Python accepts for it.
LEAVES = [
    ("float", ["70", "True", "2**53 + 1", "None", "np.float64(1.5)", "Decimal('0.1')", "1.5"]),
    ("int", ["True", "np.int32(4)", "Level.LOW", "2.0", "3"]),
    ("str", ["Color.RED", "Path('a.csv')", "'a'"]),
    ("Path", ["'a.csv'"]),
    ("Level", ["1", "Level.LOW"]),
    ("bytes", ["bytearray(b'a')"]),
    ("date", ["datetime(2026, 1, 5)", "'2026-01-05'"]),
    ("tuple[int, int]", ["[1, 2]", "Pair(1, 2)"]),
    ("Pair", ["(1, 2)", "Pair(1, 2)"]),
    ("list[int]", ["(1, 2)", "range(2)", "{1}"]),
    ("dict[str, int]", ["Counter('aab')"]),
]
CONTAINERS = [
    ("list[{}]", "[{}]"),
    ("dict[str, {}]", "dict(k={})"),
    ("tuple[{}, str]", "({}, 'b')"),
    ("Optional[{}]", "{}"),
]
# A class with the field `x`, and an instance with the value.
RECORDS = [
    ("@dataclass\nclass {name}:\n    x: {type}", "{name}({value})"),
    ("@dataclass(frozen=True, slots=True)\nclass {name}:\n    x: {type}", "{name}({value})"),
    (
        "@dataclass\nclass {name}:\n    x: {type} = field(default_factory=lambda: {value})",
        "{name}()",
    ),
    ("@dataclass\nclass {name}(Generic[T]):\n    x: {type}", "{name}[float]({value})"),
    ("class {name}(NamedTuple):\n    x: {type}", "{name}({value})"),
    ("class {name}(TypedDict):\n    x: {type}", "{name}(x={value})"),
    ("class {name}(BaseModel):\n    x: {type} = {value}", "{name}()"),
]
HEAD = """
import enum
from collections import Counter
from dataclasses import dataclass, field
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path
from typing import Generic, NamedTuple, Optional, TypeVar
import numpy as np
import tutti
from pydantic import BaseModel
from typing_extensions import TypedDict
T = TypeVar("T")
class Level(enum.IntEnum):
    LOW = 1
class Color(str, enum.Enum):
    RED = "red"
class Pair(NamedTuple):
    a: float
    b: float
@dataclass
class Setting:
    elevation: float
@tutti.step
def show(value) -> str:
    return repr(value)
"""


def generate(seed):
    """Returns the source of some classes and the step `makeSEED`, and an expression for its result."""
    rng, classes = random.Random(seed), []
    annotation, values = rng.choice(LEAVES[:2] + LEAVES)
    value = rng.choice(values)
    for depth in range(rng.randrange(4)):
        if rng.random() < 0.35:
            outer, wrapped = rng.choice(CONTAINERS)
            annotation, value = outer.format(annotation), wrapped.format(value)
        else:
            parts = {"name": f"R{seed}_{depth}", "type": annotation, "value": value}
            definition, instance = rng.choice(RECORDS)
            classes.append(definition.format(**parts))
            annotation, value = parts["name"], instance.format(**parts)
    result = f" -> {annotation}" if rng.random() < 0.8 else ""
    step = f"@tutti.step\ndef make{seed}(){result}:\n    return {value}\n"
    return "\n".join([*classes, step]), value


def program(seeds, body):
    definitions = "".join(generate(seed)[0] for seed in seeds)
    return f"{HEAD}{definitions}def main():\n    return {body}\n"


def expected(source):
    return undecorated.load(source).main()


def test_generated_results_in_a_plain_call(project):
    seeds = range(400)
    source = program(seeds, f"[{', '.join(f'repr(make{seed}())' for seed in seeds)}]")
    assert dict(enumerate(project(source, edition=2)())) == dict(enumerate(expected(source)))


@pytest.mark.parametrize("dynamic", [False, True])
def test_generated_constants_and_results_in_a_run(node, project, dynamic):
    seeds = range(80)
    constants = [generate(seed)[1] for seed in seeds]
    mixed = [f"(make{seed}(), {constants[seed]})" for seed in seeds[:6]]
    calls = ", ".join(f"a{index}={value}" for index, value in enumerate(constants + mixed))
    source = "import tutti\n@tutti.step\ndef reprs(**values):\n    return {k: repr(v) for k, v in values.items()}\n"
    source += program(seeds, f"reprs({calls})")
    run = node.start(project(source, edition=2, dynamic=dynamic))
    assert run.result(PATIENCE) == expected(source)


ROUTES = """
@tutti.step
def setting() -> Setting:
    return Setting(70)
@tutti.step
def pairs() -> list[Pair]:
    return [Pair(1, 2.5)]
@tutti.step
def speeds() -> list[float]:
    return [3, 4.0]
@tutti.step
def rows() -> list[dict[str, float]]:
    return [{"a": 1}, {"a": 1.0}]
@tutti.workflow(edition=2)
def child(value: Setting) -> str:
    return show(value)
def main():
    made = setting()
    return [
        show([made.elevation, f"{made.elevation}", Setting(made.elevation), Pair(1, made)]),
        [show((item, item.elevation)) for item in [Setting(70), Setting(70.0)]],
        [show(item) for item in tutti.each([Pair(1, 2)])],
        [show(item) for item in tutti.each([made, Setting(1)])],
        [show((item, item.a)) for item in pairs()],
        [show(item) for item in speeds()],
        [show(item) for item in rows()],
        child(Setting(70)),
        child(made),
        show(tutti.repeat(lambda state: setting(), Setting(1), until=lambda state: state.elevation > 1)),
    ]
"""


@pytest.mark.parametrize("dynamic", [False, True])
def test_fields_loops_and_subworkflows(node, project, dynamic):
    run = node.start(project(HEAD + ROUTES, edition=2, dynamic=dynamic))
    assert run.result(PATIENCE) == expected(HEAD + ROUTES)


@pytest.mark.parametrize(("edition", "elevation"), [(1, "70.0"), (2, "70")])
def test_other_step_types_and_edition_1_get_the_annotated_type(node, project, edition, elevation):
    source = HEAD + ROUTES[: ROUTES.index("@tutti.step\ndef pairs")]
    source += "def main():\n    return show([setting(), Setting(70)])"
    run = node.start(project(source, edition=edition))
    assert re.findall(r"[\d.]+", run.result(PATIENCE)) == [elevation] * 2
    assert run.outputs()["setting"]["value"] == '{"elevation":70.0}'


def test_whole_numbers_do_not_enlarge_a_long_constant(project):
    source = HEAD + "def main():\n    return show([Setting(70) for _ in range(1000)])"
    assert len(json.dumps(project(source, edition=2).definition())) < 30_000


@dataclasses.dataclass
class Request:
    headers: dict[str, str]


@pytest.mark.parametrize("annotation", [dict[str, str], Request])
def test_a_value_with_a_secret_is_converted_and_not_pickled(annotation, tmp_path):
    headers = collections.OrderedDict(token="hunter22")
    value = Request(headers) if annotation is Request else headers
    codec = Codec(BlobStore(str(tmp_path)), keeps_types=True, secrets=Secrets([b"hunter22"]))
    outputs = hinted_outputs(value, schema_of_type(annotation), codec, inline=False)
    assert list(outputs) == ["value"]
