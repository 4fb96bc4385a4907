"""Neither the return annotation of a function nor the names of its arguments change a result."""

import pathlib
import sys

import pytest
import undecorated
from harness import PATIENCE
from projects import BOTH_MODES

import tutti
from tutti._values.annotations import schema_of_type
from tutti._values.codec import Codec
from tutti._values.hints import hinted_outputs
from tutti._values.params import from_outputs, to_outputs
from tutti._values.store import BlobStore
from tutti.errors import EncodingError

WRONG = """
@tutti.step
def rows() -> None: return [1]
@tutti.step
def count() -> int: return 0.5
@tutti.step
def ready() -> bool: return "yes"
@tutti.step
def name() -> str: return None
@tutti.step
def rate(x) -> float: return x
@tutti.step
def pair() -> tuple[int]: return 1, "b"
@tutti.step
def show(*values) -> "Unknown": return repr(values)
@tutti.workflow()
def child() -> str: return name()
@tutti.workflow()
def all_rows() -> None: return rows()
def main() -> int:
    n, text, both = count(), child(), pair()
    a, b = both
    rates = [rate(x) for x in tutti.each([1, None])]
    if ready() and n > 0 and text is None:
        return show(all_rows(), n + 1, isinstance(n, int), f"{text}/{n}", str(text), a, b, len(both), [*both], rates)
    return "other"
"""


@BOTH_MODES
def test_wrong_return_annotations(node, project, dynamic):
    flow = project(WRONG, dynamic=dynamic)
    expected = undecorated.load(
        pathlib.Path(sys.modules[flow.__module__].__file__).read_text()
    ).main()
    assert node.start(flow).result(PATIENCE) == flow() == expected


def test_each_value_travels_under_each_annotation():
    values = [
        (1, int),
        (1.5, float),
        ("a", str),
        (None, int | None),
        ([1], list[int]),
        ((1.5,), tuple[float]),
        ({1}, set),
        ({"a": 1}, dict),
    ]
    codec = Codec(BlobStore(), trust=True)
    for value, right in values:
        for schema in (schema_of_type(annotation) for _, annotation in values):
            assert repr(
                from_outputs(hinted_outputs(value, schema, codec, False), schema, codec)
            ) == repr(value)
        assert hinted_outputs(value, schema_of_type(right), codec, False) == to_outputs(
            value, schema_of_type(right), codec, False
        )
    with pytest.raises(EncodingError, match="correct or remove"):
        hinted_outputs("a", schema_of_type(int), codec, inline=True)


@BOTH_MODES
def test_arguments_with_reserved_names(node, project, dynamic):
    flow = project(
        """
@tutti.step
def echo(owner, params): return [owner, params]
@tutti.workflow()
def named_child(owner: str, params): return echo(owner, params)
def main(owner: str, größe: int = 1, loop_index: int = 7): return [named_child(owner, [größe, loop_index]) for _ in tutti.each([1])]
""",
        dynamic=dynamic,
    )
    assert node.start(flow, owner="bo", größe=2).result(PATIENCE) == [["bo", [2, 7]]]


def test_two_arguments_cannot_share_a_parameter(project):
    with pytest.raises(tutti.DefinitionError, match="same parameter"):
        project("def main(owner, arg_owner): tutti.shell('true')()").definition()
