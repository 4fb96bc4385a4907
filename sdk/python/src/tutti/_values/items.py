"""Turns any iterable into the array that a foreach loop takes, and the table with the exact forms of its items."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from tutti._values.codec import Codec, to_text
from tutti._values.exact import LOOP_TABLE_CHARS_MAX, write_table
from tutti._values.params import INLINE_CHARS_MAX, OUTPUT_VALUE_CHARS_MAX, native_problem, spill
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
            value += (
                f"[_variant={variant}]"
                if item.is_scalar
                else f"{variant:b}".translate(_BITS_AS_WHITESPACE)
            )
        values.append(value)
    return values


def _with_references(values: list[str], codec: Codec) -> list[str]:
    """Stores large items as blobs: all that are longer than a reference if the list then fits into an output, or else the largest."""
    if len(to_text(values)) <= OUTPUT_VALUE_CHARS_MAX:
        return values
    fits = sum(min(len(text), _REFERENCE_CHARS_MIN) for text in values) <= OUTPUT_VALUE_CHARS_MAX
    chars_max = _REFERENCE_CHARS_MAX if fits else INLINE_CHARS_MAX
    large = [text for text in values if len(text) > chars_max]
    if codec.secrets.occur_in("\n".join(large).encode()):
        raise secret_error()
    references = iter(spill(large, codec))
    return [next(references) if len(text) > chars_max else text for text in values]


def split(
    items: Iterable[Any], item: Schema, codec: Codec, exact: bool = True
) -> tuple[list[Any], str]:
    trees = codec.encode_all(items, item)
    plain = [plain_tree(tree, item) for tree in trees] if has_two_forms(item) else trees
    trees = trees if exact else plain
    if problem := native_problem(plain, list_of(item)):
        raise EncodingError(problem)
    values = plain if item.is_scalar else [to_text(tree) for tree in plain]
    if plain != trees:
        values = _distinct_values(values, trees, item)
    if codec.has_store and not item.is_scalar:
        values = _with_references(values, codec)
    pairs = [
        (value, tree)
        for value, tree, form in zip(values, trees, plain, strict=True)
        if tree != form
    ]
    return values, write_table(pairs, codec, LOOP_TABLE_CHARS_MAX)
