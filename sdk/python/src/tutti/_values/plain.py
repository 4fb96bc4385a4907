"""The plain form of a value, which is that of release 0.3.0. Scripts, other step types and earlier clients and workers read it.

It has no names of time zones and no state of records. tutti._values.exact carries those beside it."""

from __future__ import annotations

from typing import Any

from tutti._values import formats, records
from tutti._values.schema import ANY, RECORD_KINDS, SEQUENCE_KINDS, Schema
from tutti._values.trees import PLAIN, TAG, is_tagged_member, to_text

_BLOB_KINDS = formats.BLOB_KINDS | {"bytes", "path", "stored"}


def has_two_forms(schema: Schema) -> bool:
    """Whether the exact form of a value may differ from its plain form. A reference to a blob holds both itself."""
    if schema.kind == "stored":
        return False
    return (
        schema.kind in ("any", "datetime", "time", "pydantic", "dataclass")
        or schema.holds_enum_values
        or any(map(has_two_forms, schema.args))
    )


def has_records(schema: Schema) -> bool:
    return any(part.kind in RECORD_KINDS for part in schema.walk())


def plain_tree(tree: Any, schema: Schema, keeps_extra_fields: bool = False) -> Any:
    """References to blobs are not copied, because a `Packer` may still complete them."""
    kind = schema.kind
    if kind == "optional":
        return plain_tree(tree, schema.args[0], keeps_extra_fields)
    if kind == "enum":
        return plain_tree(
            tree["value"] if is_tagged_member(tree) else tree, ANY, keeps_extra_fields
        )
    if isinstance(tree, str):
        return tree.partition("[")[0] if kind in ("datetime", "time") else tree
    if isinstance(tree, list):
        return _plain_items(tree, schema, keeps_extra_fields)
    if not isinstance(tree, dict) or kind in _BLOB_KINDS or kind == "url":
        return tree
    if kind == "dict":
        return {
            plain_tree(key, schema.args[0]): plain_tree(item, schema.args[1], keeps_extra_fields)
            for key, item in tree.items()
        }
    if TAG in tree:
        if PLAIN in tree:
            return plain_tree(tree[PLAIN], schema, keeps_extra_fields)
        value = plain_tree(tree["value"], Schema.from_json(tree[TAG]), keeps_extra_fields)
        return (
            {TAG: tree[TAG], "value": value}
            if (kind == "any" and "file" not in tree) or kind in RECORD_KINDS
            else value
        )
    fields = schema.fields
    return {
        name: plain_tree(item, fields.get(name, ANY), keeps_extra_fields)
        for name, item in tree.items()
        if kind not in RECORD_KINDS
        or name in fields
        or (keeps_extra_fields and name != records.STATE)
    }


def _plain_items(items: list[Any], schema: Schema, keeps_extra_fields: bool) -> Any:
    if schema.kind == "tuple":
        return [
            plain_tree(item, part, keeps_extra_fields)
            for item, part in zip(items, schema.args, strict=True)
        ]
    part = (
        Schema("tuple", schema.args)
        if schema.kind == "dict"
        else schema.args[0]
        if schema.kind in SEQUENCE_KINDS
        else ANY
    )
    trees = [plain_tree(item, part, keeps_extra_fields) for item in items]
    if schema.kind == "dict" and all(type(key) is str and key != TAG for key, _ in trees):
        return dict(trees)
    return sorted(trees, key=to_text) if schema.kind in ("set", "frozenset") else trees
