"""Converts between Python values and the parameters and outputs of the engine.

A scalar, or a list of scalars, is *native*: it becomes a parameter of the engine's own type, which
conditions and other step types can read. Any other value becomes a string with its *tree*, the JSON
that a `Codec` makes of it by its `Schema`. A tree above INLINE_CHARS_MAX is *spilled* to a blob,
and the string refers to that. A value is not spilled if the engine has to read it (`inline`), or if
it contains a secret, because the server masks only outputs.

A step's result is the output `value`, in the *plain form* that scripts and other step types read.
If that loses something, such as the name of a time zone, a second output has a *table* with the
*exact form* (see `exact`). The scalar fields of a record are also outputs of their own.
`from_param` is the way back, and also accepts what people type, such as a string without JSON's
quotes.
"""

from __future__ import annotations

import contextlib
import json
import re
import warnings
from collections.abc import Callable
from typing import Any

from tutti._values import formats
from tutti._values.codec import Codec, to_text
from tutti._values.exact import EXACT, Table, table_name, write_table
from tutti._values.packing import Packer
from tutti._values.plain import plain_tree
from tutti._values.records import with_field_names
from tutti._values.schema import ANY, Schema
from tutti._values.trees import SPILLED, TAG, UNANNOTATED, secret_error
from tutti.errors import EncodingError, UntrustedValue

Param = dict[str, Any]

INLINE_CHARS_MAX = 16 * 1024
_FIELD_CHARS_MAX = 1024
# All outputs of a step together hold 750,000 characters, so this leaves room for the others.
OUTPUT_VALUE_CHARS_MAX = 700_000
_TABLE_CHARS_MAX = 2 * INLINE_CHARS_MAX
# The types for which a string that is not JSON is taken as the value itself.
_TEXT_KINDS = frozenset(
    {"str", "date", "datetime", "time", "path", "enum", "uuid", "decimal", "url"}
)

# Names that mean something to the engine or to a step type. They are not used for outputs or loop parameters.
RESERVED_NAMES = frozenset(
    {
        "value",
        "value_type",
        "python",
        "script",
        "command",
        "interpreter",
        "env",
        "working_dir",
        "node_labels",
        "job_memory_mb",
        "run_as",
        "sandbox",
        "container",
        "bundle",
        "input_files",
        "output_files",
        "notebook",
        "kubernetes",
        "http",
        "worker_labels",
        "loop_params",
        "loop_index",
        "owner",
        "workflow_id",
        "workflow_instance_id",
        "workflow_run_id",
        "step_id",
        "step_attempt_id",
        "step_instance_uuid",
        "subworkflow_id",
        "subworkflow_version",
        "params",
        "artifacts",
        "failure",
        "util",
        "maestro",
        "scheduler",
        "tutti_outcome",
    }
)
# The engine or this package sets these parameters, or a start must not.
_RESERVED_ARGUMENTS = frozenset(
    {
        "params",
        "scheduler",
        "util",
        "maestro",
        "owner",
        "workflow_id",
        "workflow_instance_id",
        "workflow_run_id",
        "step_id",
        "step_attempt_id",
        "step_instance_uuid",
        "loop_params",
        "loop_index",
        "tutti_context",
        "tutti_run",
        "tutti_fingerprint",
    }
)


def param_name(argument: str) -> str:
    """Returns the parameter for an argument of a workflow. A reserved or non-ASCII name gets
    `arg_`.
    """
    if argument.isascii() and argument not in _RESERVED_ARGUMENTS:
        return argument
    return "arg_" + argument.encode("ascii", "backslashreplace").decode().replace("\\", "")


def is_free_name(name: str) -> bool:
    """Whether a field of a record can be an output under its own name."""
    return (
        name.isascii()
        and name.isidentifier()
        and name[0] != "_"
        and "__" not in name
        and name.lower() not in RESERVED_NAMES
        and name != EXACT
    )


def takes_file(schema: Schema) -> bool:
    return (schema.args[0] if schema.kind == "optional" else schema).kind == "path"


def _uploaded_file(raw: Any, schema: Schema) -> dict[str, str] | None:
    """The reference to the blob of a file parameter: see runtime/model/upload_ref.hpp."""
    pattern = r"upload:(?P<workflow_id>[^/]+)/(?P<sha256>[0-9a-f]{64})/(?P<name>[^/]+)"
    match = re.fullmatch(pattern, raw) if isinstance(raw, str) and takes_file(schema) else None
    return match.groupdict() | {"format": "file"} if match else None


def escape(value: Any) -> Any:
    """Doubles `$`, so that the engine does not take `${...}` in the user's data for a reference."""
    if isinstance(value, list):
        return [escape(item) for item in value]
    return value.replace("$", "$$") if isinstance(value, str) else value


def native_problem(tree: Any, schema: Schema) -> str | None:
    """Why a parameter of the schema's own type cannot hold the value."""
    if schema.is_array:
        return next(filter(None, (native_problem(item, schema.args[0]) for item in tree)), None)
    if schema.kind == "float" and isinstance(tree, str):
        return f"a parameter cannot hold {tree}. Annotate the value as `float | None`, which can also be NaN or infinite"
    if schema.kind == "datetime" and not isinstance(tree, str):
        return "a parameter cannot hold a time zone without a name"
    if schema.kind == "str" and not isinstance(tree, str):
        return "a parameter cannot hold the file that a string names"
    if schema.kind == "int" and not -(2**63) <= tree < 2**63:
        return f"{tree} does not fit in 64 bits. Annotate the value as `int | None`, which has no limit"
    return None


def spill(texts: list[str], codec: Codec) -> list[str]:
    """Stores JSON texts, and returns the strings that refer to them."""
    packer = Packer(codec.store, codec.joins)
    refs = [formats.write_bytes(text.encode(), "json", packer) for text in texts]
    packer.flush()
    return [SPILLED + to_text(ref) for ref in refs]


def long_list_param(tree: list[Any], schema: Schema, codec: Codec) -> Param:
    """Stores a list in the form that the server gives to long lists: see runtime/base/stored_list_format.hpp."""
    page = formats.write_bytes(to_text(tree).encode(), "json", codec.store)
    return {
        "type": "STRING",
        "value": SPILLED
        + to_text({"list_length": len(tree), "pages": [page], "type": schema.param_type}),
    }


def _read_spilled(ref: dict[str, Any], codec: Codec) -> Any:
    if "pages" in ref:
        return [item for page in ref["pages"] for item in _read_spilled(page, codec)]
    return json.loads(formats.read_bytes(ref, codec.store))


def _non_finite(tree: str) -> Param:
    """Returns NaN or an infinity as a string that both Python and the engine's expressions can
    parse.
    """
    return {"type": "STRING", "value": json.dumps(float(tree))}


def tree_to_param(tree: Any, schema: Schema, codec: Codec, inline: bool) -> Param:
    """Returns the parameter or output for a tree, and spills it to a blob if necessary.

    With `inline`, the engine must be able to read the value, so size is no reason to spill it.
    """
    problem = native_problem(tree, schema)
    if problem and schema.kind == "float" and not inline:
        return _non_finite(tree)
    if problem and (inline or (schema.is_scalar and schema.kind != "str")):
        raise EncodingError(problem)
    # A string that looks like a reference to a blob is spilled too, so no reader misreads it.
    is_ambiguous = schema.kind == "str" and not problem and tree.startswith(SPILLED)
    text, needs_blob = to_text(tree), problem or (is_ambiguous and codec.has_store)
    if needs_blob or (not inline and len(text) > INLINE_CHARS_MAX):
        if not codec.secrets.occur_in(text.encode()):
            return {"type": "STRING", "value": spill([text], codec)[0]}
        # The value stays in the outputs, where the server masks it as it would a small one.
        if needs_blob or len(json.dumps(text)) > OUTPUT_VALUE_CHARS_MAX:
            raise secret_error()
    return {"type": schema.param_type, "value": tree if schema.is_native else text}


def in_both_forms(tree: Any, schema: Schema, codec: Codec, inline: bool) -> tuple[Param, str]:
    """The parameter with the plain form of a tree, and the table with its exact form."""
    plain = plain_tree(tree, schema) if codec.has_two_forms(schema) else tree
    param = tree_to_param(plain, schema, codec, inline)
    if plain == tree:
        return param, ""
    return param, write_table(
        [(param["value"], tree)],
        codec,
        min(_TABLE_CHARS_MAX, OUTPUT_VALUE_CHARS_MAX - len(json.dumps(param))),
    )


def as_literal(param: Param) -> Param:
    """Returns the parameter in a form that the server does not interpolate.

    Only a value with a dollar sign needs the field `literal`.
    """
    return {"literal": param["value"]} if "$" in str(param["value"]) else param


def escaped(param: Param) -> Param:
    return param | {"value": escape(param["value"])}


def literal_param(value: Any, schema: Schema, form: Callable[[Param], Param] = escaped) -> Param:
    """Returns the parameter for a constant in a definition or a start request.

    `form` protects dollar signs, and is `escaped` or `as_literal`.
    """
    if _uploaded_file(value, schema):
        return form({"type": "STRING", "value": value})
    codec = Codec(for_steps=False)
    return form(tree_to_param(codec.encode_plain(value, schema), schema, codec, inline=True))


def literal_forms(
    value: Any, schema: Schema, for_steps: bool, keeps_types: bool = False
) -> tuple[Any, str]:
    """The value of the parameter for a constant, and its table."""
    if _uploaded_file(value, schema):
        return value, ""
    codec = Codec(
        for_steps=for_steps, keeps_types=keeps_types, allows_any_fields=keeps_types and for_steps
    )
    param, table = in_both_forms(codec.encode(value, schema), schema, codec, inline=True)
    for loss in sorted(codec.losses):
        warnings.warn(loss, stacklevel=2)
    return param["value"], table


def argument_params(
    name: str, value: Any, schema: Schema, form: Callable[[Param], Param] = escaped
) -> dict[str, Param]:
    """The parameter for an argument of a Python workflow and, if its plain form is not exact, one with its table."""
    raw, table = literal_forms(value, schema, for_steps=False)
    params = {name: {"type": schema.param_type, "value": raw}} | (
        {table_name(name): {"type": "STRING", "value": table}} if table else {}
    )
    return {key: form(param) for key, param in params.items()}


def output_fields(schema: Schema) -> dict[str, Schema]:
    """The fields of a record that are also outputs of their own."""
    return {
        name: field
        for name, field in schema.fields.items()
        if field.is_scalar and is_free_name(name)
    }


def check_no_outcome(value: Any) -> None:
    if (isinstance(value, BaseException) and hasattr(value, "tutti_ending")) or (
        isinstance(value, dict) and "tutti_outcome" in value
    ):
        raise EncodingError(
            "a returned outcome has no effect; raise tutti.Skip or tutti.Reschedule, or call tutti.current().skip_downstream"
        )


def to_outputs(
    value: Any, schema: Schema, codec: Codec, inline: bool, exact: bool = True
) -> dict[str, Param]:
    """Returns the outputs for a result: `value`, its table if needed, and the fields of a record.

    Without `exact`, no reader uses a table, so none is written.
    """
    check_no_outcome(value)
    value = with_field_names(value, schema)
    tree = codec.encode(value, schema) if exact else codec.encode_plain(value, schema)
    if schema.kind == "none":
        return {}
    param, table = (
        in_both_forms(tree, schema, codec, inline)
        if exact
        else (tree_to_param(tree, schema, codec, inline), "")
    )
    outputs = {"value": param} | ({EXACT: {"type": "STRING", "value": table}} if table else {})
    for name, field in output_fields(schema).items():
        if name in value if schema.kind == "typeddict" else hasattr(value, name):
            item = Codec(for_steps=False).encode_plain(
                value[name] if schema.kind == "typeddict" else getattr(value, name), field
            )
            if not native_problem(item, field) and (inline or len(str(item)) <= _FIELD_CHARS_MAX):
                outputs[name] = {"type": field.param_type, "value": item}
            elif field.kind == "float":
                outputs[name] = _non_finite(item)
    return outputs


def param_to_tree(raw: Any, schema: Schema, codec: Codec) -> Any:
    """Returns the tree for the value of a parameter, and loads it if it was spilled."""
    if not isinstance(raw, str):
        return raw
    # A datetime is never read as a reference. The engine may copy one from outside to where readers
    # trust it, and a reference could then lead to a pickle.
    if raw.startswith(SPILLED + "{") and schema.kind != "datetime":
        return _read_spilled(json.loads(raw.removeprefix(SPILLED)), codec)
    if schema.is_scalar:
        return raw
    if file := _uploaded_file(raw, schema):
        return file
    # People write `-p name=text`, without the quotes of JSON.
    kind = schema.args[0].kind if schema.kind == "optional" else schema.kind
    try:
        tree = json.loads(raw)
    except ValueError:
        if kind in _TEXT_KINDS or kind == "any":
            return raw
        raise EncodingError(f"expected {schema} as JSON, found {raw[:80]!r}") from None
    # `-p name=123` is the text "123" for these types, although it parses as a number.
    return raw if kind in ("str", "path", "decimal") and isinstance(tree, (int, float)) else tree


def exact_tree(raw: Any, table: Table, schema: Schema, codec: Codec) -> tuple[Any, Schema, Codec]:
    """Returns the tree of a parameter's value, its schema, and the codec that may decode it.

    The tree comes from the table if that has an entry for the value, and otherwise from the value.
    """
    # `find` returns at most one tree.
    for tree in table.find(raw, codec):
        reader = codec if table.is_trusted else codec.without_trust()
        if not isinstance(tree, dict) or tree.get(TAG) != UNANNOTATED:
            return tree, schema, reader
        with contextlib.suppress(UntrustedValue):
            # The result did not match its annotation, and the table has the real value. If that
            # needs trust which the reader lacks, this raises, and the converted plain form is used.
            if tree["converted"] and not reader.trust:
                reader.decode(tree["value"], ANY)
            return tree["value"], ANY, reader
    return param_to_tree(raw, schema, codec), schema, codec


def from_param(raw: Any, schema: Schema, codec: Codec, table: str | None = None) -> Any:
    tree, schema, codec = exact_tree(raw, Table(table), schema, codec)
    return codec.decode(tree, schema)


def from_outputs(outputs: dict[str, Param], schema: Schema, codec: Codec) -> Any:
    return (
        from_param(outputs["value"]["value"], schema, codec, outputs.get(EXACT, {}).get("value"))
        if outputs
        else None
    )
