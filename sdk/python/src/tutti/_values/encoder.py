"""Turns Python values into JSON trees. Parts that JSON cannot hold become references to blobs.

A *schema* is a type annotation as data. It directs the encoding at each level, and a value that
does not match it is an error. Where the schema is `any`, JSON's own types stay as they are, and any
other value is *tagged*: it becomes `{TAG: schema, "value": tree}`. `codec` reverses all of this.

The next step should get an equal value of the same type. Where JSON cannot keep that, as for a
cyclic record, a subclass of a data frame or an unnamed time zone, the encoder uses a pickle instead
of or beside the tree. What it still cannot keep goes into `losses`, which the step prints as
warnings. The server masks secrets only in outputs, so attributes and `Stored` values are checked
before they go into a blob.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Mapping
from typing import Any

from tutti._values import formats, project_directory, records
from tutti._values.atoms import ATOMS, differs_only_in_type, is_rounded_as_float
from tutti._values.names import resolve
from tutti._values.packing import Packer
from tutti._values.plain import has_two_forms, plain_tree
from tutti._values.project_copy import ProjectCopy
from tutti._values.project_paths import portable_text
from tutti._values.schema import ANY, RECORD_KINDS, SEQUENCE_KINDS, STR, Schema
from tutti._values.secrets import Secrets
from tutti._values.stored import Stored
from tutti._values.times import LossyValue, annotations_of
from tutti._values.trees import MEMBER, PLAIN, REAL, TAG, mismatch, require_store, to_text
from tutti.errors import EncodingError

# For each kind of schema that has its own blob format: the package and the name of its class.
_CLASSES = {
    "pandas": ("pandas", "DataFrame"),
    "polars": ("polars", "DataFrame"),
    "arrow": ("pyarrow", "Table"),
    "numpy": ("numpy", "ndarray"),
}
_PICKLE = Schema("pickle")


class _Cycle(Exception):
    """The record with this ID contains itself."""


class Encoder:
    """Encodes one value with all its details.

    `packer` stores the blobs, and is None where there can be none, as for a constant. `for_steps`
    means that the reader is a Python step, which *trusts* the tree and so may load pickles. Without
    it, optional pickles and private attributes are left out. `Codec` describes `keeps_types` and
    `allows_any_fields`.

    Afterwards, `paths` has the files whose content was stored, `losses` describes what the tree
    lacks, and `zones` has the named time zones in it. `conversion` describes the first number that
    its annotation has changed, as in `3 arrives as 3.0`.
    """

    def __init__(
        self,
        packer: Packer | None,
        for_steps: bool,
        secrets: Secrets,
        keeps_types: bool,
        allows_any_fields: bool = False,
    ) -> None:
        self.paths: list[str] = []
        self.losses: list[str] = []
        self.conversion = ""
        # Returns True if the reader has the same files, so that a Path needs only its name.
        self.names_paths = False
        self.zones: set[str] = set()
        self._packer = packer
        self._for_steps = for_steps
        self._keeps_types = keeps_types
        self._allows_any_fields = allows_any_fields
        # True where the schema comes from the annotation of a field.
        self._is_in_field = False
        # True inside a tuple or set without an annotation. No annotation asks for a conversion
        # there, so a NumPy scalar keeps its type.
        self._is_inferred = False
        self._secrets = secrets
        # The IDs of the records that are being encoded, to detect a cycle.
        self._open_records: set[int] = set()
        # How many iterators were exhausted. A value with one cannot be encoded a second time.
        self._iterator_count = 0

    def encode(self, value: Any, schema: Schema) -> Any:
        kind = schema.kind
        if kind in ATOMS:
            return self._encode_atom(value, schema)
        if kind == "optional":
            return None if value is None else self.encode(value, schema.args[0])
        if kind == "any":
            return self._encode_any(value)
        if kind in RECORD_KINDS:
            return self._encode_record(value, schema)
        if kind in SEQUENCE_KINDS or kind in ("tuple", "dict"):
            return self._encode_container(value, schema)
        if kind == "enum":
            return self._encode_enum(value, schema)
        if kind == "url":
            return (
                str(value)
                if type(value) is resolve(schema.cls)
                else {TAG: "any", "value": self._encode_any(value)}
            )
        return self._encode_blob(value, schema)

    def _encode_enum(self, value: Any, schema: Schema) -> Any:
        cls = resolve(schema.cls)
        # With `holds_enum_values`, the field may hold either a member or its bare value, so a
        # member is tagged to tell the two apart.
        if isinstance(value, cls):
            tree = self._encode_any(value.value)
            return {TAG: MEMBER, "value": tree} if schema.holds_enum_values else tree
        if schema.holds_enum_values:
            with contextlib.suppress(ValueError):
                cls(value)
                return self._encode_any(value)
        raise mismatch(value, schema)

    def _encode_any(self, value: Any) -> Any:
        cls = type(value)
        # `value - value == 0` is false for NaN and infinity, which JSON cannot hold.
        if value is None or cls in (bool, int) or (cls is float and value - value == 0):
            return value
        if cls is str:
            return self.encode(value, STR)
        if cls is list:
            return [self._encode_any(item) for item in value]
        if cls is dict and TAG not in value and all(type(key) is str for key in value):
            return {portable_text(key): self._encode_any(item) for key, item in value.items()}
        from tutti._values.annotations import is_numpy_scalar, schema_of_value

        schema = schema_of_value(value) if cls is not dict else Schema("dict", (ANY, ANY))
        was_inferred, self._is_inferred = self._is_inferred, cls in (tuple, set, frozenset)
        was_in_field, self._is_in_field = self._is_in_field, False
        try:
            tree = {TAG: schema.to_json(), "value": self.encode(value, schema)}
        except LossyValue:
            if self._packer is None:
                raise
            return self._encode_pickle(value)
        finally:
            self._is_inferred, self._is_in_field = was_inferred, was_in_field
        return (
            tree | {"dtype": value.dtype.char}
            if schema != _PICKLE and is_numpy_scalar(value)
            else tree
        )

    def _encode_pickle(self, value: Any) -> Any:
        return {TAG: _PICKLE.to_json(), "value": self._encode_blob(value, _PICKLE)}

    def _add_pickle(self, tree: Any, value: Any, loss: str) -> Any:
        """Adds a pickle to a tree that lacks a part of the value, or else notes the loss. Readers
        without trust still get the tree.
        """
        if self._for_steps:
            with contextlib.suppress(EncodingError):
                return {
                    TAG: _PICKLE.to_json(),
                    "value": formats.write_optional_pickle(value, self._packer, self._secrets),
                    PLAIN: tree,
                }
        self.losses.append(loss)
        return tree

    def _encode_atom(self, value: Any, schema: Schema) -> Any:
        kind = schema.kind
        try:
            tree = ATOMS[kind][0](value)
        except (TypeError, ValueError, OverflowError):
            raise mismatch(value, schema) from None
        if self._is_inferred and type(value).__module__ == "numpy" and hasattr(value, "dtype"):
            return {TAG: kind, "value": tree, "dtype": value.dtype.char}
        if kind == "float" and type(value) is not float and is_rounded_as_float(value):
            name = type(value).__name__
            self.losses.append(
                f"a {name} is rounded to a float. To keep its digits, annotate it as {name}; otherwise convert it with float()"
            )
        if (
            self._keeps_types
            and self._is_in_field
            and kind in ("int", "float", "bool", "str")
            and differs_only_in_type(value, tree)
            and not self._secrets.occur_in_tree(tree)
        ):
            with contextlib.suppress(EncodingError):  # Only the conversion can travel.
                converted = portable_text(tree) if kind == "str" else tree
                return {TAG: kind, "value": converted, REAL: self._encode_any(value)}
        if kind in ("int", "float") and not self.conversion and differs_only_in_type(value, tree):
            self.conversion = f"{value!r} arrives as {tree!r}"
        if kind == "str":
            return portable_text(tree)
        if kind not in ("datetime", "time"):
            return tree
        if (annotations := annotations_of(value)) is None:
            return self._add_pickle(
                tree,
                value,
                f"the time zone {value.tzinfo!r} is reduced to its UTC offset. Use zoneinfo.ZoneInfo",
            )
        if annotations and value.tzinfo is not None and value.tzinfo.utcoffset(None) is None:
            self.zones.add(str(value.tzinfo))
        return tree + annotations

    def _encode_record(self, value: Any, schema: Schema) -> Any:
        cls = resolve(schema.cls)
        if schema.kind == "typeddict":
            if (
                not isinstance(value, dict)
                or not cls.__required_keys__ <= value.keys() <= schema.fields.keys()
            ):
                raise mismatch(value, schema)
            return self._encode_fields(value, schema)
        if not isinstance(value := records.with_field_names(value, schema), cls):
            raise mismatch(value, schema)
        # An instance of a subclass is tagged with its own schema.
        if type(value) is not cls:
            return self._encode_any(value)
        if not all(hasattr(value, name) for name in schema.names):
            return self._encode_pickle(value)
        if id(value) in self._open_records:
            raise _Cycle(id(value))
        self._open_records.add(id(value))
        was_inferred, self._is_inferred = self._is_inferred, False
        try:
            tree = self._encode_instance(value, schema)
        # The exception travels up to the record at which the cycle starts, and that one is pickled.
        except _Cycle as cycle:
            if cycle.args != (id(value),):
                raise
            return self._encode_pickle(value)
        finally:
            self._open_records.remove(id(value))
            self._is_inferred = was_inferred
        if records.has_builtin_base(value, schema):
            return self._add_pickle(
                tree,
                value,
                f"only the fields of {schema} are kept, without the content of its built-in base class",
            )
        return tree

    def _encode_instance(self, record: Any, schema: Schema) -> dict[str, Any]:
        extra = (record.model_extra or {}) if schema.kind == "pydantic" else {}
        items = {name: getattr(record, name) for name in schema.names} | extra
        loss_count, iterator_count = len(self.losses), self._iterator_count
        try:
            tree = self._encode_fields(items, schema)
        except EncodingError:
            untyped = schema._replace(args=(ANY,) * len(schema.args))
            is_consumed = self._iterator_count != iterator_count
            if not self._allows_any_fields or is_consumed or schema == untyped:
                raise
            # A field has no annotated form, as with None for a `float`.
            del self.losses[loss_count:]
            return {TAG: untyped.to_json(), "value": self._encode_instance(record, untyped)}
        state = self._encode_state(record, schema)
        return tree | {records.STATE: state} if state else tree

    def _encode_fields(self, items: dict[str, Any], schema: Schema) -> dict[str, Any]:
        tree, fields = {}, schema.fields
        for name, item in items.items():
            was_in_field, self._is_in_field = self._is_in_field, True
            try:
                tree[name] = self.encode(item, fields.get(name, ANY))
            except EncodingError as error:
                raise type(error)(f"field {name} of {schema}: {error}") from None
            finally:
                self._is_in_field = was_in_field
        return tree

    def _encode_state(self, record: Any, schema: Schema) -> dict[str, Any]:
        """Returns what a record has besides its fields: other attributes, and which fields of a
        Pydantic model were never set.
        """
        attributes = {}
        for name, item in (
            records.other_attributes(record, schema).items() if self._for_steps else ()
        ):
            try:
                attributes[name] = self._encode_attribute(item)
            except EncodingError as error:
                # Locks and connections are common here, and most readers use only the fields. So
                # the attribute is left out, and a reader that needs it fails there. But a default
                # in the class would silently take its place, so that case is an error. A Pydantic
                # model is exempt, because it initializes its attributes again.
                if (
                    schema.kind != "pydantic"
                    and hasattr(type(record), name)
                    and not hasattr(getattr(type(record), name), "__get__")
                ):
                    raise EncodingError(f"attribute {name} of {schema}: {error}") from None
                self.losses.append(f"the attribute {name} of {schema} is left out: {error}")
        unset = (
            [name for name in schema.names if name not in record.model_fields_set]
            if schema.kind == "pydantic"
            else []
        )
        return {key: part for key, part in (("attributes", attributes), ("unset", unset)) if part}

    def _encode_attribute(self, value: Any) -> Any:
        """Encodes an attribute that is not a field. A `Path` in it stays a name, because only a
        field can ask for the content of a file.
        """
        inline = Encoder(None, self._for_steps, self._secrets, self._keeps_types)
        inline._open_records, inline.losses = self._open_records, self.losses
        try:
            tree = inline.encode(value, ANY)
        except (EncodingError, RecursionError):
            require_store(self._packer)  # A constant with such an attribute is pickled as a whole.
            return {
                TAG: _PICKLE.to_json(),
                "value": formats.write_optional_pickle(value, self._packer, self._secrets),
            }
        # Private attributes are where objects keep credentials, and everyone who can view a run can read its blobs.
        if self._secrets.occur_in_tree(tree):
            raise EncodingError("it contains a secret of the step")
        return tree

    def _encode_container(self, value: Any, schema: Schema) -> Any:
        if schema.kind == "dict":
            if not hasattr(value, "items"):
                raise mismatch(value, schema)
            pairs = [
                [self.encode(key, schema.args[0]), self.encode(item, schema.args[1])]
                for key, item in value.items()
            ]
            if hasattr(value, "index") and not getattr(value.index, "is_unique", True):
                raise LossyValue(
                    f"a dict would keep one value for each label of this {type(value).__name__}. Annotate it with its own type"
                )
            # A JSON object needs string keys, and must not look tagged. Otherwise it is a list of
            # pairs.
            return (
                {key: item for key, item in pairs}  # noqa: C416
                if all(type(key) is str and key != TAG for key, _ in pairs)
                else pairs
            )
        # Iterating over a mapping or a frame gives only its keys or columns.
        if (
            isinstance(value, (str, bytes, Mapping))
            or not hasattr(value, "__iter__")
            or hasattr(type(value), "columns")
        ):
            raise mismatch(value, schema)
        self._iterator_count += hasattr(value, "__next__")
        if schema.kind == "tuple":
            if len(items := list(value)) != len(schema.args):
                raise mismatch(value, schema)
            return [self.encode(item, arg) for item, arg in zip(items, schema.args, strict=True)]
        trees = [self.encode(item, schema.args[0]) for item in value]
        return sorted(trees, key=to_text) if schema.kind in ("set", "frozenset") else trees

    def _encode_blob(self, value: Any, schema: Schema) -> Any:
        kind, packer = schema.kind, self._packer
        if kind == "bytes" and isinstance(value, (bytes, bytearray)):
            import base64

            if packer is None or len(value) <= formats.INLINE_BYTES_MAX:
                return base64.b64encode(value).decode()
            return formats.write_bytes(bytes(value), "bytes", packer)
        # A string is accepted as a path only in a result, which has a packer, because a plain call
        # converts only results. An empty string would stand for the working directory.
        if kind == "path" and (
            isinstance(value, os.PathLike)
            or (packer is not None and isinstance(value, str) and value)
        ):
            if (
                packer is None
                or self.names_paths
                or project_directory.outlives_step(value)
                or (ProjectCopy.current and not os.path.lexists(value))
            ):
                # Nodes run Linux.
                return portable_text(
                    value.as_posix() if hasattr(value, "as_posix") else os.fspath(value)
                )
            from tutti._values.paths import write_path

            self.paths.append(os.path.abspath(value))
            ref = write_path(os.fspath(value), packer, self.losses.append)
            if ProjectCopy.current and (name := ProjectCopy.current.name_of(os.fspath(value))):
                ref["origin"] = name
            return ref
        if kind == "stored" and isinstance(value, Stored):
            return self._encode_stored(value, schema)
        classes = [
            (base.__module__.partition(".")[0], base.__name__) for base in type(value).__mro__
        ]
        if kind != "pickle" and _CLASSES.get(kind) not in classes:
            raise mismatch(value, schema)
        # The special formats cannot restore a subclass, so that is pickled.
        return formats.write_blob(
            value,
            kind if _CLASSES.get(kind) == classes[0] else "pickle",
            require_store(packer),
            self._for_steps,
        )

    def _encode_stored(self, value: Stored[Any], schema: Schema) -> Any:
        """Encodes a `Stored` value, which readers load only on demand. One that has arrived as a
        reference is passed on without loading it.
        """
        if value._encoded is not None and value._encoded[0] == schema:
            return value._encoded[1]
        require_store(self._packer)
        assert self._packer is not None
        inner, part_count = schema.args[0], self._packer.part_count
        tree = self.encode(value.load(), inner)
        if inner.kind in formats.BLOB_KINDS:
            return tree
        has_parts = self._packer.part_count != part_count
        plain = plain_tree(tree, inner) if has_two_forms(inner) or self._keeps_types else tree
        ref = self._store_tree(plain, self._packer, has_parts)
        if plain != tree:
            ref["exact"] = self._store_tree(tree, self._packer, has_parts)
        return ref

    def _store_tree(self, tree: Any, packer: Packer, has_parts: bool) -> Any:
        # A tree with a secret must stay in the outputs, where the server masks it.
        if self._secrets.occur_in(data := to_text(tree).encode()):
            return {"format": "tree", "tree": tree}
        return packer.put_tree(tree) if has_parts else formats.write_bytes(data, "json", packer)
