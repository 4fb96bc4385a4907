"""Converts between Python values and JSON trees, as their schemas direct.

A *schema* is a type annotation as data, and a *record* is a dataclass, a Pydantic model, a
NamedTuple or a TypedDict. `Codec` holds the settings, leaves encoding to `encoder`, and implements
decoding. A tree has no type information of its own, except where the schema is not enough: an
object with the key TAG then names the schema of its `value`.

Decoding is the security boundary. Without `trust`, a tree cannot load a pickle or name a class that
the annotation does not, and records go through their constructors, which validate them. With
`trust`, records are restored as they were, without running validators a second time.
"""

from __future__ import annotations

import contextlib
import importlib
import json
import sys
from collections.abc import Iterable
from typing import Any

from tutti._values import formats, records
from tutti._values.atoms import ATOMS, differs_only_in_type
from tutti._values.encoder import Encoder
from tutti._values.names import resolve
from tutti._values.packing import Packer
from tutti._values.plain import has_records, has_two_forms, plain_tree
from tutti._values.project_paths import local_text
from tutti._values.records import build_record
from tutti._values.schema import ANY, RECORD_KINDS, SEQUENCE_KINDS, Schema
from tutti._values.secrets import Secrets
from tutti._values.store import BlobStore
from tutti._values.stored import Stored
from tutti._values.trees import PLAIN, REAL, TAG, is_tagged_member, mismatch, require_store, to_text
from tutti.errors import EncodingError, UntrustedValue

__all__ = ["TAG", "Codec", "build_record", "conversion_message", "to_text"]

_CONSTRUCTORS: dict[str, Any] = {
    "list": list,
    "set": set,
    "frozenset": frozenset,
    "vartuple": tuple,
}


def conversion_message(place: str, conversion: str) -> str:
    return (
        f"in {place}, {conversion} because of its annotation. "
        "Give it the annotated type, or allow both types, as in `int | float`"
    )


def _as_numpy_scalar(value: Any, dtype: str) -> Any:
    try:
        return importlib.import_module("numpy").dtype(dtype).type(value)
    except ImportError:  # A client need not have the libraries of the steps.
        return value


class Codec:
    """The settings for encoding and decoding.

    - `store` holds the blobs. Without it, values that need one are rejected.
    - `trust` says that the tree is from a Python step or the definition. Without it, values whose
      decoding can run code are rejected.
    - `for_steps` says that the reader will trust the tree, so it may have pickles and attributes.
    - `joins` lets many small parts share a blob.
    - `keeps_fields` says that untrusted records were encoded from instances, so their constructors
      must not convert the fields a second time.
    - `keeps_types` says that a number or string in a record keeps its type if it equals its
      conversion, as 70 does for a `float`.
    - `allows_any_fields` says that a record travels as it is if a field cannot be converted.
    - `names_paths` says that a Path travels without the content of its file.

    `stored_paths`, `losses` and `conversion` collect what the encoder reports.
    """

    def __init__(
        self,
        store: BlobStore | None = None,
        trust: bool = False,
        *,
        for_steps: bool = True,
        joins: bool = True,
        keeps_fields: bool = False,
        keeps_types: bool = False,
        allows_any_fields: bool = False,
        names_paths: bool = False,
        secrets: Secrets | None = None,
    ) -> None:
        self._names_paths = names_paths
        self._store = store
        self._keeps_fields = keeps_fields
        self._for_steps = for_steps
        self._zones: set[str] = set()
        self.joins = joins and for_steps
        self.keeps_types = keeps_types
        self.allows_any_fields = allows_any_fields
        self.trust = trust
        self.secrets = secrets or Secrets()
        self.stored_paths: set[str] = set()
        self.losses: set[str] = set()
        self.conversion = ""

    @property
    def has_store(self) -> bool:
        return self._store is not None

    @property
    def store(self) -> BlobStore:
        return require_store(self._store)

    def encode(self, value: Any, schema: Schema) -> Any:
        return self.encode_all([value], schema)[0]

    def encode_all(self, values: Iterable[Any], schema: Schema) -> list[Any]:
        """The values share their blobs, like the parts of one value."""
        packer = Packer(self._store, joins=self.joins) if self._store else None
        encoder = Encoder(
            packer, self._for_steps, self.secrets, self.keeps_types, self.allows_any_fields
        )
        encoder.names_paths = self._names_paths
        trees = [encoder.encode(value, schema) for value in values]
        if packer:
            packer.flush()
        self.stored_paths.update(encoder.paths)
        self.losses.update(encoder.losses)
        self.conversion = self.conversion or encoder.conversion
        self._zones = encoder.zones
        return trees

    def encode_plain(self, value: Any, schema: Schema) -> Any:
        """For a reader that gets no exact form, such as a shell step. The extra fields of a model are therefore kept."""
        tree = self.encode(value, schema)
        self.losses.update(
            f"the time zone {zone} is reduced to its UTC offset" for zone in self._zones
        )
        return (
            plain_tree(tree, schema, keeps_extra_fields=True)
            if self.has_two_forms(schema)
            else tree
        )

    def has_two_forms(self, schema: Schema) -> bool:
        return has_two_forms(schema) or (self.keeps_types and has_records(schema))

    def without_trust(self) -> Codec:
        return Codec(self._store, keeps_fields=self._keeps_fields)

    def decode(self, tree: Any, schema: Schema) -> Any:
        kind = schema.kind
        if isinstance(tree, dict) and TAG in tree:
            if kind in ("datetime", "time", "dataclass") and PLAIN in tree:
                return self._decode_pickle_or_plain(tree, schema)
            if kind in ATOMS and tree[TAG] == kind:
                return self._decode_any(tree)
        if kind in ATOMS:
            try:
                return ATOMS[kind][1](local_text(tree) if type(tree) is str else tree)
            except (TypeError, ValueError, ArithmeticError):
                raise mismatch(tree, schema) from None
        if kind == "optional":
            return None if tree is None else self.decode(tree, schema.args[0])
        if kind == "any" or (
            (kind in RECORD_KINDS or kind == "url") and isinstance(tree, dict) and TAG in tree
        ):
            return self._decode_any(tree)
        if kind in RECORD_KINDS:
            return self._decode_record(tree, schema)
        if kind in SEQUENCE_KINDS or kind in ("tuple", "dict"):
            return self._decode_container(tree, schema)
        if kind == "enum":
            return self._decode_enum(tree, schema)
        return self._decode_url(tree, schema) if kind == "url" else self._decode_blob(tree, schema)

    def _decode_url(self, tree: Any, schema: Schema) -> Any:
        if isinstance(tree, dict):  # From release 0.4.0.
            return self._decode_blob(tree, Schema("pickle"))
        try:
            return resolve(schema.cls)(tree) if schema.cls else tree
        except (TypeError, ValueError):
            raise mismatch(tree, schema) from None

    def _decode_enum(self, tree: Any, schema: Schema) -> Any:
        is_tagged = is_tagged_member(tree)
        try:
            member = resolve(schema.cls)(self._decode_any(tree["value"] if is_tagged else tree))
        except ValueError:
            raise mismatch(tree, schema) from None
        return member.value if schema.holds_enum_values and not is_tagged else member

    def _decode_pickle_or_plain(self, tree: Any, schema: Schema) -> Any:
        """Decodes a value that was stored both as a pickle and, under PLAIN, as a less
        exact tree.
        """
        if self.trust:
            try:
                return self._decode_any(tree)
            except (ImportError, AttributeError) as error:
                print(
                    f"warning: a {schema} arrives in its plain form, because its pickle cannot be loaded: {error}",
                    file=sys.stderr,
                )
        return self.decode(tree[PLAIN], schema)

    def _decode_any(self, tree: Any) -> Any:
        """Decodes a tree without an annotation: plain JSON, or a value that is tagged with its
        schema.
        """
        if isinstance(tree, list):
            return [self._decode_any(item) for item in tree]
        if not isinstance(tree, dict):
            return local_text(tree) if type(tree) is str else tree
        if TAG not in tree:
            return {local_text(key): self._decode_any(item) for key, item in tree.items()}
        schema = Schema.from_json(tree[TAG])
        if not self.trust and any(part.cls for part in schema.walk()):
            raise UntrustedValue(
                f"the value asks for the class {schema}, which its annotation does not name. Annotate it with that class, "
                "or in a client pass trust=True if you trust the workflow"
            )
        value = self.decode(tree["value"], schema)
        if REAL in tree:
            return self._decode_real(tree[REAL], value)
        return _as_numpy_scalar(value, tree["dtype"]) if "dtype" in tree else value

    def _decode_real(self, tree: Any, converted: Any) -> Any:
        """A reader that lacks the class of the real value, or may not load it, gets the conversion."""
        with contextlib.suppress(EncodingError, UntrustedValue, ImportError, AttributeError):
            if differs_only_in_type(real := self._decode_any(tree), converted):
                return real
        return converted

    def _decode_record(self, tree: Any, schema: Schema) -> Any:
        fields = schema.fields
        if not isinstance(tree, dict):
            raise mismatch(tree, schema)
        items = dict(tree)
        state = items.pop(records.STATE, {})
        if (
            (unknown := items.keys() - fields.keys())
            and schema.cls
            and not records.allows_extra_fields(schema)
        ):
            raise EncodingError(
                f"{schema} has no field {min(unknown)}; its fields are {', '.join(fields)}"
            )
        values = {name: self.decode(item, fields.get(name, ANY)) for name, item in items.items()}
        if self._keeps_fields and not self.trust and schema.kind in ("dataclass", "pydantic"):
            record = records.rebuild_record(schema, values)
        else:
            record = build_record(schema, values, validate=not self.trust)
        if not isinstance(state, dict):
            raise mismatch(tree, schema)
        if schema.kind == "pydantic":
            record.model_fields_set.difference_update(state.get("unset", ()))
        # Without trust, the constructor has derived the attributes from the validated fields.
        if self.trust and "attributes" in state and schema.kind != "typeddict":
            records.restore_attributes(
                record,
                schema,
                {name: self._decode_any(item) for name, item in state["attributes"].items()},
            )
        return record

    def _decode_container(self, tree: Any, schema: Schema) -> Any:
        if schema.kind == "dict" and isinstance(tree, (dict, list)):
            # A dict whose keys are not all strings is stored as a list of pairs.
            pairs = tree.items() if isinstance(tree, dict) else tree
            return {
                self.decode(key, schema.args[0]): self.decode(item, schema.args[1])
                for key, item in pairs
            }
        if not isinstance(tree, list) or (schema.kind == "tuple" and len(tree) != len(schema.args)):
            raise mismatch(tree, schema)
        if schema.kind == "tuple":
            return tuple(
                self.decode(item, arg) for item, arg in zip(tree, schema.args, strict=True)
            )
        return _CONSTRUCTORS[schema.kind](self.decode(item, schema.args[0]) for item in tree)

    def _decode_blob(self, tree: Any, schema: Schema) -> Any:
        kind = schema.kind
        if kind == "path" and isinstance(tree, (str, dict)):
            import pathlib

            from tutti._values.paths import local_name, receive_path

            tree = local_name(tree) if self.trust and isinstance(tree, str) else tree
            return pathlib.Path(
                local_text(tree)
                if isinstance(tree, str)
                else receive_path(tree, self.store, self.trust)
            )
        if kind == "bytes" and isinstance(tree, str):
            import base64

            return base64.b64decode(tree)
        if not isinstance(tree, dict):
            raise mismatch(tree, schema)
        if kind == "bytes":
            return formats.read_bytes(tree, self.store)
        if kind == "stored":
            # An untrusted reference is never passed on as it is: the next step would trust it.
            return Stored._deferred(
                lambda: self._load_stored(tree, schema.args[0]),
                (schema, tree) if self.trust else None,
            )
        return formats.read_blob(tree, kind, self.store, self.trust)

    def _load_stored(self, ref: Any, schema: Schema) -> Any:
        ref = ref if schema.kind in formats.BLOB_KINDS else ref.get("exact", ref)
        if ref.get("format") == "tree":
            return self.decode(ref["tree"], schema)
        return self.decode(
            ref
            if schema.kind in formats.BLOB_KINDS
            else json.loads(formats.read_bytes(ref, self.store)),
            schema,
        )
