"""Turns any iterable into the array that a foreach loop takes, and the table with the exact forms of its items."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from tutti._values.codec import Codec, to_text
from tutti._values.exact import LOOP_TABLE_CHARS_MAX, write_table
from tutti._values.params import OUTPUT_VALUE_CHARS_MAX, native_problem, spill
from tutti._values.plain import has_two_forms, plain_tree
from tutti._values.schema import Schema, list_of
from tutti._values.trees import secret_error
from tutti.errors import EncodingError

# The length of a reference to a blob depends on the ID of the workflow.
_REFERENCE_CHARS_MIN = 170
_REFERENCE_CHARS_MAX = 300
_BITS_AS_WHITESPACE = str.maketrans("01", " \t")


def _distinct_values(plain: list[Any], trees: list[Any], item: Schema) -> list[Any]:
    """Items that differ only in their exact forms, such as one time in two zones with the same offset, need different keys in the table."""
    variants: dict[str, dict[str, int]] = defaultdict(dict)
    values = []
    for value, tree in zip(plain, trees, strict=True):
        seen = variants[value]
        if variant := seen.setdefault(to_text(tree), len(seen)):
            value += f"[_variant={variant}]" if item.is_scalar else f"{variant:b}".translate(_BITS_AS_WHITESPACE)
        values.append(value)
    return values


def _within_limit(values: list[Any], item: Schema, codec: Codec) -> list[Any]:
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
    return values


def split(items: Iterable[Any], item: Schema, codec: Codec, exact: bool = True) -> tuple[list[Any], str]:
    trees = codec.encode_all(items, item)
    plain = [plain_tree(tree, item) for tree in trees] if has_two_forms(item) else trees
    trees = trees if exact else plain
    if problem := native_problem(plain, list_of(item)):
        raise EncodingError(problem)
    values = plain if item.is_scalar else [to_text(tree) for tree in plain]
    if plain != trees:
        values = _distinct_values(values, trees, item)
    if codec.has_store:
        values = _within_limit(values, item, codec)
    pairs = [(value, tree) for value, tree, form in zip(values, trees, plain, strict=True) if tree != form]
    return values, write_table(pairs, codec, LOOP_TABLE_CHARS_MAX)
