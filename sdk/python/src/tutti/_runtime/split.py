"""Turns any iterable into the array that a foreach loop takes."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from tutti._values.codec import Codec, to_text
from tutti._values.params import Param, native_problem, spill
from tutti._values.schema import Schema, list_of
from tutti.errors import EncodingError

# Outputs hold 750,000 characters. A reference to a blob has about 200.
_TOTAL_CHARS_MAX = 700_000
_REFERENCE_CHARS = 300


def split(items: Iterable[Any], item: Schema, codec: Codec) -> Param:
    trees = [codec.encode(value, item) for value in items]
    if problem := native_problem(trees, list_of(item)):
        raise EncodingError(problem)
    values = trees if item.is_scalar else [to_text(tree) for tree in trees]
    is_too_large = len(to_text(values)) > _TOTAL_CHARS_MAX
    if is_too_large and not item.is_scalar and sum(min(len(text), _REFERENCE_CHARS) for text in values) <= _TOTAL_CHARS_MAX:
        values = [spill(tree, codec) if len(text) > _REFERENCE_CHARS else text for tree, text in zip(trees, values, strict=True)]
    if (size := len(to_text(values))) > _TOTAL_CHARS_MAX:
        raise EncodingError(f"the {len(values)} items of the loop have {size} characters, but the limit is {_TOTAL_CHARS_MAX}. "
                            "Loop over IDs, or over batches of items")
    return {"type": list_of(item).param_type if item.is_scalar else "STRING_ARRAY", "value": values}
