"""The plain form of a value, for readers that may lack this version of the package: clients, workers and other step types.

It has no names of time zones and no state of records, and each of its references is to a whole blob."""

from __future__ import annotations

import functools
import json
from typing import Any

from tutti._values import formats, records
from tutti._values.names import resolve
from tutti._values.schema import ANY, RECORD_KINDS, SEQUENCE_KINDS, Schema
from tutti._values.store import BlobRef, BlobStore
from tutti._values.trees import TAG, to_text

# The output that has the exact form, if `value` has the plain one. A worker gets it as the parameter `tutti_exact_NAME`.
EXACT = "tutti_exact"
_BLOB_KINDS = formats.BLOB_KINDS | {"bytes", "path", "stored"}


def _derives_attributes(schema: Schema) -> bool:
    cls = resolve(schema.cls)
    has_cache = any(isinstance(member, functools.cached_property) for base in cls.__mro__ for member in vars(base).values())
    return has_cache or hasattr(cls, "__post_init__") or not cls.__dataclass_params__.init


def has_two_forms(schema: Schema) -> bool:
    """Whether the exact form of a value may differ from its plain form."""
    parts = list(schema.walk())
    has_many_blobs = len(parts) > 1 and any(part.kind in _BLOB_KINDS for part in parts)
    return has_many_blobs or any(part.kind in ("any", "datetime", "time", "pydantic", "pickle")
                                 or (part.kind == "dataclass" and _derives_attributes(part)) for part in parts)


def plain_tree(tree: Any, schema: Schema, store: BlobStore) -> Any:
    """Imports no class and no library. A part that does not match its schema stays as it is, for its reader to reject."""
    kind = schema.kind
    if kind == "optional":
        return plain_tree(tree, schema.args[0], store)
    if isinstance(tree, str):
        return tree.partition("[")[0] if kind in ("datetime", "time") else tree
    if isinstance(tree, list):
        return _plain_items(tree, schema, store)
    if not isinstance(tree, dict):
        return tree
    if kind in _BLOB_KINDS:
        return _plain_stored(tree, schema.args[0], store) if kind == "stored" else _whole_blob(tree, store)
    if kind != "dict" and TAG in tree and "value" in tree:
        return {TAG: tree[TAG], "value": plain_tree(tree["value"], Schema.from_json(tree[TAG]), store)}
    if kind == "dict":
        return {plain_tree(key, schema.args[0], store): plain_tree(item, schema.args[1], store) for key, item in tree.items()}
    fields = schema.fields
    return {name: plain_tree(item, fields.get(name, ANY), store) for name, item in tree.items()
            if name != records.STATE or kind not in RECORD_KINDS}


def _plain_items(items: list[Any], schema: Schema, store: BlobStore) -> list[Any]:
    if schema.kind == "tuple" and len(items) == len(schema.args):
        return [plain_tree(item, part, store) for item, part in zip(items, schema.args, strict=True)]
    part = Schema("tuple", schema.args) if schema.kind == "dict" else schema.args[0] if schema.kind in SEQUENCE_KINDS else ANY
    return [plain_tree(item, part, store) for item in items]


def _whole_blob(ref: BlobRef, store: BlobStore) -> BlobRef:
    if "data" in ref:
        import base64

        return formats.write_bytes(base64.b64decode(ref["data"]), ref["format"], store)
    if "part" in ref:
        return formats.write_bytes(store.read_part(ref), ref["format"], store) | ({"name": ref["name"]} if "name" in ref else {})
    return {key: item for key, item in ref.items() if key != "exact"}


def _plain_stored(ref: BlobRef, schema: Schema, store: BlobStore) -> BlobRef:
    if ref.get("format") == "tree":
        plain = plain_tree(ref["tree"], schema, store)
        # A secret must stay in the outputs, where the server masks it.
        return ref | {"tree": plain} if ref.get("secret") else formats.write_bytes(to_text(plain).encode(), "json", store)
    if schema.kind in formats.BLOB_KINDS or not has_two_forms(schema):
        return _whole_blob(ref, store)
    tree = json.loads(formats.read_bytes(ref, store))
    plain = plain_tree(tree, schema, store)
    return _whole_blob(ref, store) if plain == tree else formats.write_bytes(to_text(plain).encode(), "json", store)
