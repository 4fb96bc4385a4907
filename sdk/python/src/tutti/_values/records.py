"""Takes dataclasses, pydantic models and other records apart, and puts them together again."""

from __future__ import annotations

import copyreg
from typing import Any

from tutti._values.names import resolve
from tutti._values.schema import Schema
from tutti.errors import EncodingError

# The key under which a record has what its fields do not hold: `attributes` by name, and the `unset` fields of a pydantic model.
STATE = "__tutti_state__"
_HEAP_TYPE_FLAG = 1 << 9


def has_builtin_base(record: Any, schema: Schema) -> bool:
    """Whether the record derives from a built-in class such as `list`, whose content is not in attributes."""
    bases = type(record).__mro__[:-1] if schema.kind == "dataclass" else ()
    return any(not base.__flags__ & _HEAP_TYPE_FLAG for base in bases)


def other_attributes(record: Any, schema: Schema) -> dict[str, Any]:
    """Those that are not fields: set by `__post_init__`, cached, or private."""
    attributes = dict(getattr(record, "__dict__", {}))
    if schema.kind == "pydantic":
        attributes |= record.__pydantic_private__ or {}
    else:
        slots: list[str] = copyreg._slotnames(type(record))  # type: ignore[attr-defined]
        attributes |= {name: getattr(record, name) for name in slots if hasattr(record, name)}
    return {name: value for name, value in attributes.items() if name not in schema.names and name != "__orig_class__"}


def restore_attributes(record: Any, schema: Schema, attributes: dict[str, Any]) -> None:
    for name, value in attributes.items():
        if schema.kind == "pydantic" and name in record.__private_attributes__:
            record.__pydantic_private__[name] = value
        else:
            object.__setattr__(record, name, value)


def allows_extra_fields(schema: Schema) -> bool:
    return schema.kind == "pydantic" and resolve(schema.cls).model_config.get("extra") == "allow"


def _build_model(cls: Any, values: dict[str, Any], validate: bool) -> Any:
    declared = {name: value for name, value in values.items() if name in cls.model_fields}
    extra = {name: value for name, value in values.items() if name not in declared}
    if validate:
        return cls(**{cls.model_fields[name].alias or name: value for name, value in declared.items()}, **extra)
    model = cls.model_construct(**declared)
    # `model_construct` confuses names with aliases, and calls `model_post_init`.
    vars(model).update(declared)
    if model.__pydantic_extra__ is not None:
        object.__setattr__(model, "__pydantic_extra__", extra)
    object.__setattr__(model, "__pydantic_fields_set__", set(values))
    return model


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
            return _build_model(cls, values, validate)
        if schema.kind == "dataclass":
            values = {name: value for name, value in values.items() if cls.__dataclass_fields__[name].init}
        return cls(**values)
    except (TypeError, ValueError) as error:
        raise EncodingError(f"cannot create {schema}: {error}") from None
