"""What the annotations of results and fields convert, and what arrives as it is."""

import dataclasses
import json
import random
import re

import pytest
import undecorated
from harness import PATIENCE

from tutti._compile.definition import compile_workflow
from tutti._values.annotations import schema_of_type
from tutti._values.codec import Codec
from tutti._values.hints import hinted_outputs
from tutti._values.secrets import Secrets
from tutti._values.store import BlobStore

# Each annotation of a field, with values that arrive as they are.
LEAVES = [
    ("float", ["70", "True", "2**53 + 1", "None", "1.5"]),
    ("int", ["True", "Level.LOW", "2.0", "3"]),
    ("str", ["Color.RED", "Path('a.csv')", "'a'"]),
    ("Level", ["1", "Level.LOW"]),
    ("date", ["datetime(2026, 1, 5)", "'2026-01-05'"]),
    ("Pair", ["Pair(1, 2)"]),
]
CONTAINERS = [
    ("list[{}]", "[{}]"),
    ("dict[str, {}]", "dict(k={})"),
    ("tuple[{}, str]", "({}, 'b')"),
    ("Optional[{}]", "{}"),
]
# A class with the field `x`, and an instance with the value.
CLASSES = [
    ("@dataclass\nclass {name}:\n    x: {type}", "{name}({value})"),
    ("@dataclass(frozen=True, slots=True)\nclass {name}:\n    x: {type}", "{name}({value})"),
    (
        "@dataclass\nclass {name}:\n    x: {type} = field(default_factory=lambda: {value})",
        "{name}()",
    ),
    ("@dataclass\nclass {name}(Generic[T]):\n    x: {type}", "{name}[float]({value})"),
    ("class {name}(NamedTuple):\n    x: {type}", "{name}({value})"),
    ("class {name}(BaseModel):\n    x: {type} = {value}", "{name}()"),
]
RECORDS = [*CLASSES, ("class {name}(TypedDict):\n    x: {type}", "{name}(x={value})")]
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
    layers = [rng.choice(CONTAINERS + RECORDS) for _ in range(rng.randrange(3))]
    layers.insert(rng.randrange(len(layers) + 1), rng.choice(CLASSES))
    for depth, (outer, wrapped) in enumerate(layers):
        if (outer, wrapped) in CONTAINERS:
            annotation, value = outer.format(annotation), wrapped.format(value)
        else:
            parts = {"name": f"R{seed}_{depth}", "type": annotation, "value": value}
            classes.append(outer.format(**parts))
            annotation, value = parts["name"], wrapped.format(**parts)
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
    assert dict(enumerate(project(source)())) == dict(enumerate(expected(source)))


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.sample(dynamic=[False])
def test_generated_constants_and_results_in_a_run(node, project, dynamic):
    seeds = range(30)
    constants = [generate(seed)[1] for seed in seeds]
    mixed = [f"(make{seed}(), {constants[seed]})" for seed in seeds[:6]]
    calls = ", ".join(f"a{index}={value}" for index, value in enumerate(constants + mixed))
    source = "import tutti\n@tutti.step\ndef reprs(**values):\n    return {k: repr(v) for k, v in values.items()}\n"
    source += program(seeds, f"reprs({calls})")
    run = node.start(project(source, dynamic=dynamic))
    assert run.result(PATIENCE) == expected(source)


# An annotation, a value, and how release 0.5.0 passes the value on as a result and as a field.
CONVERSIONS = [
    ("Path", "'a.csv'", "'a.csv'", "PosixPath('a.csv')"),
    ("float", "Decimal('1.5')", "Decimal('1.5')", "1.5"),
    ("int", "np.int32(4)", "np.int32(4)", "4"),
    ("bytes", "bytearray(b'a')", "bytearray(b'a')", "b'a'"),
    ("tuple[int, int]", "[1, 2]", "[1, 2]", "(1, 2)"),
    ("tuple[float, float]", "Pair(1.5, 2.5)", "(1.5, 2.5)", "(1.5, 2.5)"),
    ("Pair", "(1.5, 2.5)", "Pair(a=1.5, b=2.5)", "Pair(a=1.5, b=2.5)"),
    ("set[int]", "[1]", "[1]", "{1}"),
    ("dict", "Counter('a')", "{'a': 1}", "{'a': 1}"),
]


@pytest.mark.parametrize(("annotation", "value", "result", "field"), CONVERSIONS)
def test_conversions_that_give_a_value_other_methods(project, annotation, value, result, field):
    source = f"""{HEAD}
@dataclass
class Box:
    x: {annotation}
    count: float
@tutti.step
def bare() -> {annotation}:
    return {value}
@tutti.step
def boxed() -> Box:
    return Box({value}, 70)
def main():
    return [repr(bare()), repr(boxed())]
"""
    assert project(source)() == [result, f"Box(x={field}, count=70)"]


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
def settings() -> list[Setting]:
    return [Setting(70), Setting(None)]
@dataclass
class Route:
    stops: tuple[float, ...]
    length: float
@tutti.workflow
def child(value: Setting) -> str:
    return show(value)
"""
FIELDS = """
def main():
    made = setting()
    return [
        show([made.elevation, f"{made.elevation}", Setting(made.elevation), Pair(1, made)]),
        child(Setting(70)),
        child(made),
        show(Route([1, 2.5], Decimal("1.5"))),
    ]
"""
LOOPS = """
def main():
    return [
        [show(item) for item in speeds()],
        [show(item) for item in pairs()],
        [show(item) for item in settings()],
        [show(item) for item in tutti.each([Setting(70)])],
        [show(tutti.repeat(lambda _: setting(), Setting(1), until=lambda s: s.elevation > 1))],
    ]
"""


@pytest.mark.parametrize("dynamic", [False, True])
def test_fields_constants_and_subworkflows(node, project, dynamic):
    run = node.start(project(HEAD + ROUTES + FIELDS, dynamic=dynamic))
    kept = expected(HEAD + ROUTES + FIELDS)[:-1]
    assert run.result(PATIENCE) == [*kept, "Route(stops=(1, 2.5), length=1.5)"]


def test_a_traced_loop_converts_its_items_and_state(node, project):
    workflow = project(HEAD + ROUTES + LOOPS, dynamic=False)
    assert "in the items of a loop, 70 arrives as 70.0" in compile_workflow(workflow).notice
    run = node.start(workflow)
    assert run.result(PATIENCE) == [
        ["3.0", "4.0"],
        ["Pair(a=1.0, b=2.5)"],
        ["Setting(elevation=70.0)", "Setting(elevation=None)"],
        ["Setting(elevation=70.0)"],
        ["Setting(elevation=70.0)"],
    ]
    assert converted_numbers(run) == ["1", "3", "70"]


def converted_numbers(run):
    return sorted(
        re.search(r"(\d+) arrives as", warning["message"])[1]
        for warning in run.warnings()
        if warning["reason"] == "value_converted"
    )


def test_the_remedy_for_a_converted_number_keeps_its_type(node, project):
    source = HEAD + ROUTES.replace("list[float]", "list[int | float]")
    source += "def main(limit: int | float = 3):\n    return [show([limit, x]) for x in speeds()]"
    workflow = project(source, dynamic=False)
    assert compile_workflow(workflow).notice == ""
    run = node.start(workflow)
    assert run.result(PATIENCE) == ["[3, 3]", "[3, 4.0]"]
    assert converted_numbers(run) == []


@pytest.mark.parametrize(
    "argument", ["speed: float = 3", "speed: list[float] = [0.5, 3]", "speed: Pair = Pair(3, 0.5)"]
)
def test_a_push_names_a_converted_default(project, argument):
    source = HEAD + f"def main({argument}):\n    show(speed)"
    notice = compile_workflow(project(source)).notice
    assert "in the default of speed, 3 arrives as 3.0" in notice


def test_a_loop_over_floats_needs_no_generated_step(project):
    source = HEAD + ROUTES + "def main():\n    for speed in speeds():\n        show(speed)"
    assert '"id": "items' not in json.dumps(project(source).definition())


def test_other_step_types_get_the_annotated_type(node, project):
    source = HEAD + ROUTES[: ROUTES.index("@tutti.step\ndef pairs")]
    source += "def main():\n    return show([setting(), Setting(70)])"
    run = node.start(project(source))
    assert re.findall(r"[\d.]+", run.result(PATIENCE)) == ["70"] * 2
    assert run.outputs()["setting"]["value"] == '{"elevation":70.0}'


def test_whole_numbers_do_not_enlarge_a_long_constant(project):
    source = HEAD + "def main():\n    return show([Setting(70) for _ in range(1000)])"
    assert len(json.dumps(project(source).definition())) < 30_000


class Token(str):
    pass


@dataclasses.dataclass
class Request:
    token: str


def test_a_field_with_a_secret_is_converted_and_not_pickled(tmp_path):
    codec = Codec(BlobStore(str(tmp_path)), keeps_types=True, secrets=Secrets([b"hunter22"]))
    value = Request(Token("hunter22"))
    outputs = hinted_outputs(value, schema_of_type(Request), codec, inline=False)
    assert list(outputs) == ["value", "token"]
