"""Converts between Python values and JSON trees. Parts that JSON cannot hold become references to blobs."""

from __future__ import annotations

import json
import os
import reprlib
from typing import Any

from tutti._values import formats
from tutti._values.atoms import ATOMS
from tutti._values.names import resolve
from tutti._values.schema import ANY, RECORD_KINDS, SEQUENCE_KINDS, Schema
from tutti._values.store import BlobStore
from tutti._values.stored import Stored
from tutti.errors import EncodingError, UntrustedValue

# The key of an object that carries its own schema, where the annotation does not tell the type.
TAG = "__tutti__"
_INLINE_BYTES_MAX = 1024
_CONSTRUCTORS: dict[str, Any] = {"list": list, "set": set, "frozenset": frozenset, "vartuple": tuple}
_CLASS_NAMES = {"pandas": "DataFrame", "polars": "DataFrame", "arrow": "Table", "numpy": "ndarray"}


def to_text(tree: Any) -> str:
    return json.dumps(tree, ensure_ascii=False, separators=(",", ":"), allow_nan=False)


def _mismatch(value: Any, schema: Schema) -> EncodingError:
    return EncodingError(f"expected {schema}, found {type(value).__name__} {reprlib.repr(value)}")


class Codec:
    """Without a store, values that need a blob are rejected. Without `trust`, so are those whose decoding can run code."""

    def __init__(self, store: BlobStore | None = None, trust: bool = False) -> None:
        self._store = store
        self.trust = trust

    @property
    def has_store(self) -> bool:
        return self._store is not None

    @property
    def store(self) -> BlobStore:
        if self._store is None:
            raise EncodingError("data frames, arrays and instances of other classes cannot be part of a definition or of a start "
                                "request. Create the value in a step, or pass plain data such as a dict or a dataclass")
        return self._store

    def encode(self, value: Any, schema: Schema) -> Any:
        kind = schema.kind
        if kind in ATOMS:
            try:
                return ATOMS[kind][0](value)
            except (TypeError, ValueError, OverflowError):
                raise _mismatch(value, schema) from None
        if kind == "optional":
            return None if value is None else self.encode(value, schema.args[0])
        if kind == "any":
            return self._encode_any(value)
        if kind in RECORD_KINDS:
            return self._encode_record(value, schema)
        if kind in SEQUENCE_KINDS or kind in ("tuple", "dict"):
            return self._encode_container(value, schema)
        if kind == "enum":
            if not isinstance(value, resolve(schema.cls)):
                raise _mismatch(value, schema)
            return self._encode_any(value.value)
        return self._encode_blob(value, schema)

    def _encode_any(self, value: Any) -> Any:
        cls = type(value)
        if value is None or cls in (bool, int) or (cls is float and value - value == 0):
            return value
        if cls is str:
            return self.encode(value, Schema("str"))
        if cls is list:
            return [self._encode_any(item) for item in value]
        if cls is dict and TAG not in value and all(type(key) is str for key in value):
            return {key: self._encode_any(item) for key, item in value.items()}
        from tutti._values.annotations import schema_of_value

        schema = Schema("dict", (ANY, ANY)) if cls is dict else schema_of_value(value)
        return {TAG: schema.to_json(), "value": self.encode(value, schema)}

    def _encode_record(self, value: Any, schema: Schema) -> Any:
        fields = schema.fields
        if schema.kind == "typeddict":
            if not isinstance(value, dict) or not resolve(schema.cls).__required_keys__ <= value.keys() <= fields.keys():
                raise _mismatch(value, schema)
            items = value
        elif type(value) is resolve(schema.cls):
            items = {name: getattr(value, name) for name in fields}
        elif isinstance(value, resolve(schema.cls)):
            return self._encode_any(value)
        else:
            raise _mismatch(value, schema)
        tree = {}
        for name, item in items.items():
            try:
                tree[name] = self.encode(item, fields[name])
            except EncodingError as error:
                raise EncodingError(f"field {name} of {schema}: {error}") from None
        return tree

    def _encode_container(self, value: Any, schema: Schema) -> Any:
        if schema.kind == "dict":
            if not hasattr(value, "items"):
                raise _mismatch(value, schema)
            pairs = [[self.encode(key, schema.args[0]), self.encode(item, schema.args[1])] for key, item in value.items()]
            return {key: item for key, item in pairs} if all(type(key) is str and key != TAG for key, _ in pairs) else pairs  # noqa: C416
        if isinstance(value, (str, bytes, dict)) or not hasattr(value, "__iter__"):
            raise _mismatch(value, schema)
        if schema.kind == "tuple":
            if len(items := list(value)) != len(schema.args):
                raise _mismatch(value, schema)
            return [self.encode(item, arg) for item, arg in zip(items, schema.args, strict=True)]
        trees = [self.encode(item, schema.args[0]) for item in value]
        return sorted(trees, key=to_text) if schema.kind in ("set", "frozenset") else trees

    def _encode_blob(self, value: Any, schema: Schema) -> Any:
        kind = schema.kind
        if kind == "bytes" and isinstance(value, (bytes, bytearray)):
            import base64

            is_small = len(value) <= _INLINE_BYTES_MAX or not self.has_store
            return base64.b64encode(value).decode() if is_small else formats.write_bytes(bytes(value), "bytes", self.store)
        if kind == "path" and isinstance(value, os.PathLike):
            return formats.write_path(os.fspath(value), self.store) if self.has_store else os.fspath(value)
        if kind == "stored" and isinstance(value, Stored):
            if value._encoded is not None and value._encoded[0] == schema:
                return value._encoded[1]
            tree = self.encode(value.load(), schema.args[0])
            return tree if schema.args[0].kind in formats.BLOB_KINDS else formats.write_bytes(to_text(tree).encode(), "json", self.store)
        if kind == "pickle" or _CLASS_NAMES.get(kind) == type(value).__name__:
            return formats.write_blob(value, kind, self.store)
        if any(_CLASS_NAMES.get(kind) == base.__name__ for base in type(value).__mro__):
            return formats.write_blob(value, "pickle", self.store)
        raise _mismatch(value, schema)

    def decode(self, tree: Any, schema: Schema) -> Any:
        kind = schema.kind
        if kind in ATOMS:
            try:
                return ATOMS[kind][1](tree)
            except (TypeError, ValueError, ArithmeticError):
                raise _mismatch(tree, schema) from None
        if kind == "optional":
            return None if tree is None else self.decode(tree, schema.args[0])
        if kind == "any" or (kind in RECORD_KINDS and isinstance(tree, dict) and TAG in tree):
            return self._decode_any(tree)
        if kind in RECORD_KINDS:
            return self._decode_record(tree, schema)
        if kind in SEQUENCE_KINDS or kind in ("tuple", "dict"):
            return self._decode_container(tree, schema)
        if kind == "enum":
            try:
                return resolve(schema.cls)(self._decode_any(tree))
            except ValueError:
                raise _mismatch(tree, schema) from None
        return self._decode_blob(tree, schema)

    def _decode_any(self, tree: Any) -> Any:
        if isinstance(tree, list):
            return [self._decode_any(item) for item in tree]
        if not isinstance(tree, dict):
            return tree
        if TAG not in tree:
            return {key: self._decode_any(item) for key, item in tree.items()}
        schema = Schema.from_json(tree[TAG])
        if not self.trust and any(part.cls for part in schema.walk()):
            raise UntrustedValue(f"the value asks for the class {schema}, which its annotation does not name. Annotate it with that class, "
                                 "or in a client pass trust=True if you trust the workflow")
        return self.decode(tree["value"], schema)

    def _decode_record(self, tree: Any, schema: Schema) -> Any:
        fields = schema.fields
        if not isinstance(tree, dict):
            raise _mismatch(tree, schema)
        if unknown := tree.keys() - fields.keys():
            raise EncodingError(f"{schema} has no field {min(unknown)}; its fields are {', '.join(fields)}")
        return build_record(schema, {name: self.decode(item, fields[name]) for name, item in tree.items()}, validate=not self.trust)

    def _decode_container(self, tree: Any, schema: Schema) -> Any:
        if schema.kind == "dict" and isinstance(tree, (dict, list)):
            pairs = tree.items() if isinstance(tree, dict) else tree
            return {self.decode(key, schema.args[0]): self.decode(item, schema.args[1]) for key, item in pairs}
        if not isinstance(tree, list) or (schema.kind == "tuple" and len(tree) != len(schema.args)):
            raise _mismatch(tree, schema)
        if schema.kind == "tuple":
            return tuple(self.decode(item, arg) for item, arg in zip(tree, schema.args, strict=True))
        return _CONSTRUCTORS[schema.kind](self.decode(item, schema.args[0]) for item in tree)

    def _decode_blob(self, tree: Any, schema: Schema) -> Any:
        kind = schema.kind
        if kind == "path" and isinstance(tree, (str, dict)):
            import pathlib

            return pathlib.Path(tree if isinstance(tree, str) else formats.read_path(tree, self.store))
        if kind == "bytes" and isinstance(tree, str):
            import base64

            return base64.b64decode(tree)
        if not isinstance(tree, dict):
            raise _mismatch(tree, schema)
        if kind == "bytes":
            return formats.read_bytes(tree, self.store)
        if kind == "stored":
            # An untrusted reference is never passed on as it is: the next step would trust it.
            return Stored._deferred(lambda: self._load_stored(tree, schema.args[0]), (schema, tree) if self.trust else None)
        return formats.read_blob(tree, kind, self.store, self.trust)

    def _load_stored(self, ref: Any, schema: Schema) -> Any:
        return self.decode(ref if schema.kind in formats.BLOB_KINDS else json.loads(formats.read_bytes(ref, self.store)), schema)


def build_record(schema: Schema, values: dict[str, Any], validate: bool) -> Any:
    """Without `validate`, the fields are restored as they were: validators and `__post_init__` need not be idempotent."""
    if schema.kind == "typeddict":
        return values
    cls = resolve(schema.cls)
    if schema.kind == "dataclass" and len(values) == len(schema.names) and not validate:
        record = object.__new__(cls)
        for name, value in values.items():
            object.__setattr__(record, name, value)
        return record
    try:
        if schema.kind == "pydantic":
            aliased = {cls.model_fields[name].alias or name: value for name, value in values.items()}
            return cls(**aliased) if validate else cls.model_construct(**values)
        if schema.kind == "dataclass":
            values = {name: value for name, value in values.items() if cls.__dataclass_fields__[name].init}
        return cls(**values)
    except (TypeError, ValueError) as error:
        raise EncodingError(f"cannot create {schema}: {error}") from None
