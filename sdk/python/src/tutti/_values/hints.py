"""Results whose annotation is only a hint, as in plain Python.

If a result differs from it, the table of exact forms has the result as it is. The output `value` has the annotated type where possible."""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import Any

from tutti._values.codec import Codec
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
from tutti._values.trees import TAG, UNANNOTATED
from tutti.errors import EncodingError

# The kinds to which the encoder converts instances of other classes.
_CLASSES: dict[str, type] = {
    "int": int,
    "float": float,
    "bool": bool,
    "bytes": bytes,
    "path": os.PathLike,
    "list": list,
    "set": set,
    "frozenset": frozenset,
    "tuple": tuple,
    "vartuple": tuple,
    "dict": dict,
}


def hinted_outputs(value: Any, schema: Schema, codec: Codec, inline: bool) -> dict[str, Param]:
    """With `inline`, the engine reads the output, so it must have the annotated type."""
    check_no_outcome(value)
    if isinstance(value, Iterator) and schema.kind in SEQUENCE_KINDS:
        value = list(value)
    others, losses = set(_other_classes(value, schema)), set(codec.losses)
    is_consumed = any(issubclass(cls, Iterator) for cls in others)
    try:
        outputs = to_outputs(value, schema, codec, inline)
        if is_consumed or not others:
            return outputs
    except EncodingError as error:
        if is_consumed or schema.kind in ("any", "none"):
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
        [(param["value"], {TAG: UNANNOTATED, "value": tree, "converted": bool(outputs)})],
        codec,
        INLINE_CHARS_MAX,
    )
    return outputs | {"value": param, EXACT: {"type": "STRING", "value": table}}


def matches(constant: Any, schema: Schema) -> bool:
    try:
        Codec().encode(constant, schema)
    except EncodingError:
        return False
    return not set(_other_classes(constant, schema))


def _other_classes(value: Any, schema: Schema) -> Iterator[type]:
    """Those of the parts that the encoder would convert."""
    kind = schema.kind
    if not isinstance(value, _CLASSES.get(kind, object)):
        yield type(value)
    if kind == "optional" and value is not None:
        yield from _other_classes(value, schema.args[0])
    elif kind == "dict" and isinstance(value, dict):
        for key, item in value.items():
            yield from _other_classes(key, schema.args[0])
            yield from _other_classes(item, schema.args[1])
    elif kind == "typeddict" and isinstance(value, dict):
        for name, field in schema.fields.items():
            yield from _other_classes(value[name], field) if name in value else ()
    elif (kind == "tuple" or kind in SEQUENCE_KINDS) and isinstance(
        value, (list, tuple, set, frozenset)
    ):
        for item, part in zip(
            value, schema.args if kind == "tuple" else schema.args * len(value), strict=False
        ):
            yield from _other_classes(item, part)
