"""The JSON Schemas of a workflow's arguments. They accept at least what tutti._values.codec
decodes, except for a value outside a `Literal`.

Here, *rules* are a JSON Schema, and a `Schema` is this package's own description of a type.

The first alternative of each `anyOf` is the usual form, which errors and forms show. The others are
what the codec also converts.

The server checks the parameters of a new run against these schemas, so that a wrong value is
rejected at the start instead of failing a step later. The failure to avoid is the opposite one: a
schema that rejects a value with which the run would have worked. An annotation that is not
understood therefore gives `{}`, which accepts everything, and a default always passes. An argument
without a native parameter type is a JSON string, and is checked with `contentSchema`.
"""

from __future__ import annotations

import enum
import inspect
import json
import types
import typing
from collections.abc import Callable, Mapping
from typing import Any

from tutti._values.annotations import type_hints
from tutti._values.params import param_name, takes_file
from tutti._values.schema import RECORD_KINDS, SEQUENCE_KINDS, Schema

Rules = dict[str, Any]

# The server takes 256 KiB. Arguments beyond this size stay unchecked.
_SCHEMA_CHARS_MAX = 200_000
# Marks a schema that the user has not written. The server skips such a schema where it cannot apply
# it: during a rolling upgrade, and for a value beyond its limits.
_INFERRED = {"$comment": "inferred"}
_NO_DEFAULT = inspect.Parameter.empty
# An escaped half of a UTF-16 pair without its other half.
_LONE_SURROGATE = r"\\u[dD][89abAB]..(?!\\u[dD][c-fC-F])|(?<!\\u[dD][89abAB]..)\\u[dD][c-fC-F]"
# The strings that pass without a check of their content: references to blobs, tagged values, and
# what only Python reads as JSON, which is NaN, Infinity and lone surrogates.
_UNCHECKED_JSON = {
    "pattern": r'^tutti-blob:|^(?=\s*[\[{])[\s\S]*("__tutti|[\[,:]\s*(NaN|-?Infinity)\s*[\]},]|'
    + _LONE_SURROGATE
    + ")"
}
_MONTH, _DAY = r"(0[1-9]|1[0-2])", r"(0[1-9]|[12]\d|3[01])"
# The alternatives for each scalar type. `[^ -~]` admits any string that is not printable ASCII,
# because `int` and `float` also read the digits and spaces of other scripts. "W" starts an ISO
# week.
_ATOMS: dict[str, list[Rules]] = {
    "int": [{"type": "integer"}, {"type": ["string", "boolean"], "pattern": r"^[-+\d_ ]+$|[^ -~]"}],
    "float": [
        {"type": "number"},
        {"type": ["string", "boolean"], "pattern": r"(?i)^[-+\d_.e ]+$|inf|nan|[^ -~]"},
    ],
    "bool": [{"type": "boolean"}],
    "str": [{"type": "string"}],
    "date": [
        {"type": "string", "format": "date"},
        {"type": ["string", "integer"], "pattern": rf"^\d{{4}}({_MONTH}{_DAY}|-?W)"},
    ],
    "datetime": [
        {"type": "string", "format": "date-time"},
        {"type": "string", "pattern": rf"^\d{{4}}-?({_MONTH}-?{_DAY}|W)"},
    ],
}


def _any_of(*alternatives: Rules) -> Rules:
    """Returns the union of the rules, without nested `anyOf`. If the first is `{}`, so is the
    result.
    """
    flat = [
        rules for alternative in alternatives for rules in alternative.get("anyOf", [alternative])
    ]
    return flat[0] if len(flat) == 1 or not flat[0] else {"anyOf": flat}


def _members(annotation: Any, depth: int = 0) -> list[Any]:
    """The members of a union, without `Annotated` and aliases."""
    origin, args = typing.get_origin(annotation), typing.get_args(annotation)
    if origin in (typing.Union, types.UnionType, typing.Annotated):
        return [
            member
            for arg in (args[:1] if origin is typing.Annotated else args)
            for member in _members(arg, depth)
        ]
    aliased = (
        None
        if isinstance(annotation, type)
        else getattr(annotation, "__supertype__", None) or getattr(annotation, "__value__", None)
    )
    if aliased is not None:
        return _members(aliased, depth + 1) if depth < 5 else [Any]
    return [annotation]


def _choices(members: list[Any]) -> list[Any]:
    """All values except None that the members allow, or none if they cannot be listed."""
    values: list[Any] = []
    for member in members:
        if typing.get_origin(member) is typing.Literal:
            values += [value for value in typing.get_args(member) if value is not None]
        elif isinstance(member, enum.EnumMeta) and _has_usual_lookup(member):
            values += [item.value for item in typing.cast(Any, member)]
        elif member is not type(None):
            return []
    return values if all(type(value) in (str, int, bool) for value in values) else []


def _has_usual_lookup(cls: Any) -> bool:
    """Whether the enum accepts exactly the values of its members. A flag, or an enum with
    `_missing_` or with aliases for its values, accepts more.
    """
    return (
        type(cls) is enum.EnumMeta
        and inspect.getattr_static(cls, "_missing_") is vars(enum.Enum)["_missing_"]
        and len(cls._value2member_map_) == len(cls)
    )


def _choice_rules(choices: list[Any], kind: str, members: list[Any]) -> Rules:
    """Returns the rules for an enum or a Literal: the choices, and the other values that decode to
    one of them, such as True for 1, or "2" for 2.
    """
    converted: list[Any] = [value for value in (0, 1, False, True) if value in choices]
    if kind == "int":
        converted += map(str, choices)
    if kind == "any" and any(
        member is type(None) or None in typing.get_args(member) for member in members
    ):
        converted.append(None)
    return _any_of(
        {"enum": choices},
        *([{"enum": converted}] if converted else []),
    )


def _record_rules(schema: Schema, cls: Any) -> Rules:
    """Returns the schema of a dataclass or another record.

    Code of the class may normalize or add fields, so only a class without such code gets choices
    and required fields.
    """
    is_plain = isinstance(cls, type) and not any(
        hasattr(cls, name) for name in ("__post_init__", "__pydantic_validator__")
    )
    if is_plain and schema.kind != "typeddict":
        # A constructor that Python has generated has the file name "<string>".
        constructor = cls.__init__ if schema.kind == "dataclass" else cls.__new__
        is_plain = (
            hasattr(constructor, "__code__") and constructor.__code__.co_filename == "<string>"
        )
    hints = type_hints(cls) if is_plain else {}
    parameters = (
        dict(inspect.signature(cls).parameters) if is_plain and schema.kind != "typeddict" else {}
    )
    properties = {}
    for name, field in schema.fields.items():
        default = parameters[name].default if name in parameters else _NO_DEFAULT
        properties[name] = _with_default(_rules(field, hints.get(name, Any)), default)
    rules: Rules = {"type": "object", "properties": properties}
    if required := [
        name for name, parameter in parameters.items() if parameter.default is _NO_DEFAULT
    ]:
        rules["required"] = required
    is_open = (
        schema.kind == "pydantic"
        and getattr(cls, "model_config", {"extra": "allow"}).get("extra") == "allow"
    )
    return rules if is_open else rules | {"additionalProperties": False}


def _with_default(rules: Rules, default: Any) -> Rules:
    """Widens the rules of a field so that they accept its default."""
    choices = rules.get("anyOf", [rules])[0].get("enum")
    is_outside = default is None or (
        choices and type(default) in (str, int, bool) and default not in choices
    )
    return _any_of(rules, {"enum": [default]}) if is_outside else rules


def _rules(schema: Schema, annotation: Any) -> Rules:
    """Returns the rules for a value as JSON. `annotation` supplies what `schema` lacks, such as
    Literals.
    """
    kind, members = schema.kind, _members(annotation)
    if kind == "optional":
        return _any_of(_rules(schema.args[0], annotation), {"type": "null"})
    if choices := _choices(members):
        return _choice_rules(choices, kind, members)
    members = [member for member in members if member is not type(None)]
    only = members[0] if len(members) == 1 else Any
    if kind in RECORD_KINDS:
        return _record_rules(schema, typing.get_origin(only) or only)
    args = (*typing.get_args(only), *[Any] * len(schema.args))
    parts = [_rules(part, arg) for part, arg in zip(schema.args, args, strict=False)]
    if kind in SEQUENCE_KINDS:
        return {"type": "array", "items": parts[0]}
    if kind == "tuple":
        return {
            "type": "array",
            "prefixItems": parts,
            "minItems": len(parts),
            "maxItems": len(parts),
        }
    # A dict can also be a list of pairs.
    if kind == "dict":
        return _any_of({"type": "object", "additionalProperties": parts[1]}, {"type": "array"})
    return _any_of(*_ATOMS.get(kind, [{}]))


def _native_rules(schema: Schema, annotation: Any) -> Rules:
    """Returns the rules for a parameter of a native type. They are empty if the type already says
    everything.
    """
    rules = _rules(schema, annotation)
    item = rules.get("items", rules)
    return rules if item.get("anyOf", [item])[0].keys() & {"enum", "format"} else {}


def _json_rules(schema: Schema, annotation: Any) -> Rules:
    """For a parameter whose string has the value as JSON."""
    if not (content := _rules(schema, annotation)):
        return {}
    others: list[Rules] = [_UNCHECKED_JSON]
    if schema.kind == "optional" and schema.args[0].kind == "str":
        # Without quotes, a string may look like other JSON.
        others = [{"enum": choices}] if (choices := _choices(_members(annotation))) else [{}]
    return _any_of({"contentSchema": content}, *others)


def _with_default_param(rules: Rules, param: Mapping[str, Any]) -> Rules:
    """Widens the rules of a parameter so that they accept its default, also where that is outside a
    nested `Literal`.
    """
    if "value" not in param or '"enum"' not in json.dumps(rules):
        return rules
    default = json.loads(json.dumps(param["value"]).replace("$$", "$"))
    return (
        rules
        if default in rules.get("anyOf", [rules])[0].get("enum", ())
        else _any_of(rules, {"enum": [default]})
    )


def param_schema(
    function: Callable[..., Any], schemas: Mapping[str, Schema], params: Mapping[str, Any]
) -> dict[str, Rules]:
    """Returns the schema of each parameter that needs one. `params` has the definitions of the
    arguments.
    """
    hints, result, size = type_hints(function), {}, 0
    for name, schema in schemas.items():
        if takes_file(schema):
            rules: Rules = {"anyOf": [{"format": "file"}, {}]}
        elif name in hints:
            rules = _with_default_param(
                (_native_rules if schema.is_native else _json_rules)(schema, hints[name]),
                params[param_name(name)],
            )
        else:
            continue
        if rules and size + (chars := len(json.dumps(rules | _INFERRED))) <= _SCHEMA_CHARS_MAX:
            result[param_name(name)], size = rules | _INFERRED, size + chars
    return result
