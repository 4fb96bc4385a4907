"""Finds the parts of a value that its annotation would convert, such as an `int` for a `float`.

The fields of a dataclass, a NamedTuple or a model are not searched. The encoder checks those when
it reaches the record, because the annotations of a class apply wherever its instances occur.
"""

from __future__ import annotations

import datetime as dt
import os
from collections.abc import Iterator
from typing import Any

from tutti._values.schema import SEQUENCE_KINDS, Schema
from tutti._values.stored import Stored

# The kinds to which the encoder converts instances of other classes, including subclasses.
_CLASSES: dict[str, type] = {
    **{cls.__name__: cls for cls in (int, float, bool, str, bytes, list, set, frozenset, dict)},
    **{cls.__name__: cls for cls in (dt.date, dt.datetime, dt.time, dt.timedelta)},
    "tuple": tuple,
    "vartuple": tuple,
    "typeddict": dict,
}


def converted_classes(value: Any, schema: Schema) -> set[type]:
    """Returns the classes of the parts that would not arrive as they are."""
    return set(_converted(value, schema))


def is_consumed(classes: set[type]) -> bool:
    """Whether the conversion exhausts an iterator, so that the value cannot be encoded again."""
    return any(issubclass(cls, Iterator) for cls in classes)


def _converted(value: Any, schema: Schema) -> Iterator[type]:
    kind, cls = schema.kind, type(value)
    if (
        cls is not _CLASSES.get(kind, cls)
        or (kind == "path" and not isinstance(value, os.PathLike))
        or (kind == "namedtuple" and cls is tuple)
    ):
        yield cls
    if kind == "optional" and value is not None:
        yield from _converted(value, schema.args[0])
    elif kind == "stored" and isinstance(value, Stored) and not value._loader:
        yield from _converted(value.load(), schema.args[0])
    elif kind == "dict" and isinstance(value, dict):
        for key, item in value.items():
            yield from _converted(key, schema.args[0])
            yield from _converted(item, schema.args[1])
    elif kind == "typeddict" and isinstance(value, dict):
        for name, field in schema.fields.items():
            yield from _converted(value[name], field) if name in value else ()
    elif (kind == "tuple" or kind in SEQUENCE_KINDS) and isinstance(
        value, (list, tuple, set, frozenset)
    ):
        for item, part in zip(
            value, schema.args if kind == "tuple" else schema.args * len(value), strict=False
        ):
            yield from _converted(item, part)
