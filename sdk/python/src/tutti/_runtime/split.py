"""Turns any iterable into the array that a foreach loop takes."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from tutti._values.codec import Codec, to_text
from tutti._values.params import OUTPUT_VALUE_CHARS_MAX, Param, native_problem, secret_error, spill
from tutti._values.schema import Schema, list_of
from tutti.errors import EncodingError

# The length of a reference to a blob depends on the ID of the workflow.
_REFERENCE_CHARS_MIN = 170
_REFERENCE_CHARS_MAX = 300


def split(items: Iterable[Any], item: Schema, codec: Codec) -> Param:
    trees = codec.encode_all(items, item)
    if problem := native_problem(trees, list_of(item)):
        raise EncodingError(problem)
    values = trees if item.is_scalar else [to_text(tree) for tree in trees]
    is_too_large = len(to_text(values)) > OUTPUT_VALUE_CHARS_MAX
    if is_too_large and not item.is_scalar and sum(min(len(text), _REFERENCE_CHARS_MIN) for text in values) <= OUTPUT_VALUE_CHARS_MAX:
        large = [text for text in values if len(text) > _REFERENCE_CHARS_MAX]
        if codec.secrets.occur_in("\n".join(large).encode()):
            raise secret_error()
        references = iter(spill(large, codec))
        values = [next(references) if len(text) > _REFERENCE_CHARS_MAX else text for text in values]
    if (size := len(to_text(values))) > OUTPUT_VALUE_CHARS_MAX:
        raise EncodingError(f"the {len(values)} items of the loop have {size} characters, but the limit is {OUTPUT_VALUE_CHARS_MAX}. "
                            "Loop over IDs, or over batches of items")
    return {"type": list_of(item).param_type if item.is_scalar else "STRING_ARRAY", "value": values}
