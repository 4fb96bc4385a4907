"""What the encoder and the decoder share: the JSON trees that stand for values."""

from __future__ import annotations

import json
import reprlib
from typing import Any

from tutti._values.schema import Schema
from tutti._values.store import BlobStore
from tutti.errors import EncodingError

# The key of an object that carries its own schema, where the annotation does not tell the type.
TAG = "__tutti__"
# The key under which a tagged pickle has the tree that stands in for it where pickles are not loaded.
PLAIN = "plain"
# The key under which a converted number or string in a record has its real value, such as 70 for 70.0.
REAL = "tutti_real"
# The tag of a member of an enum, in a place that usually has the value of one.
MEMBER = "member"
# The tag of a result that differs from its annotation. See tutti._values.hints.
UNANNOTATED = "unannotated"
# A value that is too large for a parameter is replaced by this prefix and a reference to a blob with its JSON.
SPILLED = "tutti-blob:"


def to_text(tree: Any) -> str:
    return json.dumps(tree, ensure_ascii=False, separators=(",", ":"), allow_nan=False)


def without_real_values(tree: Any) -> Any:
    """Leaves each number and string of a record converted to its annotation."""
    if isinstance(tree, list):
        return [without_real_values(item) for item in tree]
    if not isinstance(tree, dict):
        return tree
    if TAG in tree and REAL in tree:
        return {TAG: tree[TAG], "value": tree["value"]}
    return {key: without_real_values(item) for key, item in tree.items()}


def is_tagged_member(tree: Any) -> bool:
    return isinstance(tree, dict) and tree.get(TAG) == MEMBER and "value" in tree


def mismatch(value: Any, schema: Schema) -> EncodingError:
    return EncodingError(f"expected {schema}, found {type(value).__name__} {reprlib.repr(value)}")


def secret_error() -> EncodingError:
    return EncodingError(
        "the value contains a secret of the step. Remove it, or set `mask: false` on a secret that is not confidential"
    )


def masked_error(output: str) -> EncodingError:
    return EncodingError(
        f"{output} contains a secret, which was replaced by ***. Read the secret from os.environ in each step that needs it. If it "
        "is not confidential, set its `mask` to false, in secrets= or tutti-env.toml"
    )


def require_store(store: BlobStore | None) -> BlobStore:
    if store is None:
        raise EncodingError(
            "data frames, arrays and instances of other classes cannot be part of a definition or of a start "
            "request. Create the value in a step, or pass plain data such as a dict or a dataclass"
        )
    return store
