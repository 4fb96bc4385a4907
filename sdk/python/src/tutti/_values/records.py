"""Takes dataclasses, pydantic models and other records apart, and puts them together again.

A record from a trusted step is restored without its constructor, because a validator or
`__post_init__` may not be idempotent: one that converts euros to cents would convert again. A
record from outside goes through its constructor, which validates it.
"""

from __future__ import annotations

import copy
import copyreg
from typing import Any

from tutti._values.names import resolve
from tutti._values.schema import Schema
from tutti.errors import EncodingError

# The key under which a record has what its fields do not hold: `attributes` by name, and the `unset` fields of a pydantic model.
STATE = "__tutti_state__"
# Set for classes that are written in Python, and not for built-in ones such as `list`.
_HEAP_TYPE_FLAG = 1 << 9


def has_builtin_base(record: Any, schema: Schema) -> bool:
    """Whether the record derives from a built-in class such as `list`, whose content is not in attributes."""
    bases = type(record).__mro__[:-1] if schema.kind == "dataclass" else ()
    return any(not base.__flags__ & _HEAP_TYPE_FLAG for base in bases)


def with_field_names(value: Any, schema: Schema) -> Any:
    """Converts a plain tuple to the `NamedTuple` of the schema. Any other value stays as it is."""
    fits = schema.kind == "namedtuple" and type(value) is tuple and len(value) == len(schema.names)
    return tuple.__new__(resolve(schema.cls), value) if fits else value


def other_attributes(record: Any, schema: Schema) -> dict[str, Any]:
    """Returns the attributes that are not fields: set by `__post_init__`, cached, or private."""
    attributes = dict(getattr(record, "__dict__", {}))
    if schema.kind == "pydantic":
        attributes |= record.__pydantic_private__ or {}
    else:
        slots: list[str] = copyreg._slotnames(type(record))  # type: ignore[attr-defined]
        attributes |= {name: getattr(record, name) for name in slots if hasattr(record, name)}
    return {
        name: value
        for name, value in attributes.items()
        if name not in schema.names and name != "__orig_class__"
    }


def restore_attributes(record: Any, schema: Schema, attributes: dict[str, Any]) -> None:
    for name, value in attributes.items():
        if schema.kind == "pydantic" and name in record.__private_attributes__:
            record.__pydantic_private__[name] = value
        else:
            object.__setattr__(record, name, value)


def allows_extra_fields(schema: Schema) -> bool:
    return schema.kind == "pydantic" and resolve(schema.cls).model_config.get("extra") == "allow"


def _validation_input(cls: Any, values: dict[str, Any]) -> dict[str, Any]:
    """Returns the values under the aliases at which a Pydantic model expects them. Under any other
    key, a value would be ignored, and the field would get its default.
    """
    data: dict[Any, Any] = {}
    for name, value in values.items():
        field = cls.model_fields[name]
        alias = (
            (field.validation_alias or field.alias)
            if cls.model_config.get("validate_by_alias", True)
            else None
        )
        alias = getattr(alias, "choices", [alias])[0] or name
        *parents, last = getattr(alias, "path", [alias])
        target = data
        for key in parents:
            target = target.setdefault(key, {})
        target[last] = value
    return data


def _scratch_copy(cls: Any, values: dict[str, Any]) -> dict[str, Any]:
    """Returns values that `model_construct` may change. It calls `model_post_init`, which has
    already run on these values in the sender, and could change them in place a second time.
    """
    if not cls.__pydantic_post_init__ or cls.model_post_init.__name__ == "init_private_attributes":
        return values
    try:
        return copy.deepcopy(values)
    except Exception:  # A lock in a nested record, for example.
        return {name: copy.copy(value) for name, value in values.items()}


def _build_model(cls: Any, values: dict[str, Any], validate: bool) -> Any:
    declared = {name: value for name, value in values.items() if name in cls.model_fields}
    extra = {name: value for name, value in values.items() if name not in declared}
    if validate:
        return cls(**(extra | _validation_input(cls, declared)))
    model = cls.model_construct(**_scratch_copy(cls, declared))
    # Set the real values again, because `model_construct` confuses names with aliases, and
    # `model_post_init` may have changed them.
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
    if schema.kind == "namedtuple" and len(values) == len(schema.names) and not validate:
        return tuple.__new__(cls, [values[name] for name in schema.names])
    try:
        if schema.kind == "pydantic":
            return _build_model(cls, values, validate)
        if schema.kind == "dataclass":
            values = {
                name: value for name, value in values.items() if cls.__dataclass_fields__[name].init
            }
        return cls(**values)
    except (TypeError, ValueError) as error:
        raise EncodingError(f"cannot create {schema}: {error}") from None


def rebuild_record(schema: Schema, values: dict[str, Any]) -> Any:
    """The constructor checks the fields and derives the attributes. Then the fields get back the values that they had in the sender."""
    record = build_record(
        schema,
        {
            name: copy.copy(value) if type(value) in (list, dict, set) else value
            for name, value in values.items()
        },
        True,
    )
    for name in values.keys() & set(schema.names):
        object.__setattr__(record, name, values[name])
    return record
