"""Results whose annotation is only a hint, as in plain Python.

If a result differs from it, the table of exact forms has the result as it is. The output `value` has the annotated type where possible."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from tutti._values.codec import Codec
from tutti._values.converted import converted_classes, is_consumed
from tutti._values.exact import EXACT, write_table
from tutti._values.params import (
    INLINE_CHARS_MAX,
    Param,
    check_no_outcome,
    to_outputs,
    tree_to_param,
)
from tutti._values.plain import plain_tree
from tutti._values.schema import ANY, SEQUENCE_KINDS, Schema
from tutti._values.trees import unannotated
from tutti.errors import EncodingError


def hinted_outputs(value: Any, schema: Schema, codec: Codec, inline: bool) -> dict[str, Param]:
    """With `inline`, the engine reads the output, so it must have the annotated type."""
    check_no_outcome(value)
    if isinstance(value, Iterator) and schema.kind in SEQUENCE_KINDS:
        value = list(value)
    others, losses = converted_classes(value, schema), set(codec.losses)
    try:
        outputs = to_outputs(value, schema, codec, inline)
        if not others or is_consumed(others) or codec.secrets.occur_in_tree(outputs):
            return outputs
    except EncodingError as error:
        if is_consumed(others) or schema.kind in ("any", "none"):
            raise
        if inline:
            raise EncodingError(
                f"{error}. A loop or another step type reads it, so correct or remove the return annotation"
            ) from None
        outputs = {}
    codec.losses = codec.losses if inline else losses
    try:
        tree = codec.encode(value, ANY)
    except EncodingError:
        if outputs:  # Only the conversion can travel, as for the keys of a dict.
            return outputs
        raise
    param = outputs.get("value") or tree_to_param(plain_tree(tree, ANY), ANY, codec, inline=False)
    table = write_table(
        [(param["value"], unannotated(tree, is_converted=bool(outputs)))],
        codec,
        INLINE_CHARS_MAX,
    )
    return outputs | {"value": param, EXACT: {"type": "STRING", "value": table}}


def matches(constant: Any, schema: Schema) -> bool:
    try:
        Codec().encode(constant, schema)
    except EncodingError:
        return False
    return not converted_classes(constant, schema)
