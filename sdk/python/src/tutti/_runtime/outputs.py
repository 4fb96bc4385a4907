"""Turns the result of a step into outputs, and writes the file from which the node reads them."""

from __future__ import annotations

import contextlib
import functools
import json
import os
import sys
from typing import Any

from tutti._api.endings import outcome_output
from tutti._runtime.context import StepContext
from tutti._runtime.run_warnings import warn
from tutti._runtime.server import StepServer
from tutti._values.codec import Codec, conversion_message
from tutti._values.exact import EXACT
from tutti._values.hints import hinted_outputs
from tutti._values.params import Param, to_outputs
from tutti._values.schema import Schema
from tutti.errors import EncodingError

_OUTPUT_CHARS_MAX = 750_000
OUTPUT_ENCODER = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"))


def result_outputs(result: Any, plan: dict[str, Any], codec: Codec) -> dict[str, Param]:
    codec.allows_any_fields = "is_hint" in plan or "keeps_types" in plan
    # The items of a loop are converted to their annotations.
    codec.keeps_types = codec.allows_any_fields and "split" not in plan
    if "split" in plan:
        from tutti._values.items import split

        values, table = split(result, item := Schema.from_json(plan["split"]), codec)
        _warn_about_converted_items(codec)
        array = {
            "type": f"{item.param_type}_ARRAY" if item.is_scalar else "STRING_ARRAY",
            "value": values,
        }
        return {"value": array} | ({EXACT: {"type": "STRING", "value": table}} if table else {})
    schema = Schema.from_json(plan["returns"])
    if (
        plan.get("as_text")
        and not schema.is_native
        and isinstance(tree := codec.encode_plain(result, schema), str)
    ):
        return {"value": {"type": "STRING", "value": tree}}
    write = (
        hinted_outputs
        if plan.get("is_hint")
        else functools.partial(to_outputs, exact=not plan.get("as_text"))
    )
    outputs = write(result, schema, codec, plan.get("inline", False))
    # The engine reads the annotated form of the list, so a loop over it gets converted items.
    if plan.get("inline") and schema.is_array:
        _warn_about_converted_items(codec)
    return outputs


def _warn_about_converted_items(codec: Codec) -> None:
    if codec.conversion:
        warn("value_converted", conversion_message("the items of a loop", codec.conversion))


def check_no_upload_path(
    outputs: dict[str, Param], inputs: dict[str, Any], server: StepServer
) -> None:
    """Fails if the result has the local path of an uploaded file.

    The copy of an upload is removed when this step finishes, before the step that gets the string
    starts.
    """
    names = {
        os.path.basename(raw)
        for raw in inputs.values()
        if isinstance(raw, str) and raw.startswith("upload:")
    }
    for directory, name in map(os.path.split, server.received):
        if name in names and directory in str(outputs):
            raise EncodingError(
                f"the uploaded file {name} has no path that another step type can read. "
                'Pass the argument as in input_files={"in.csv": argument}, or pass only its .name'
            )


def print_losses(codec: Codec, plan: dict[str, Any]) -> None:
    for loss in () if plan.get("as_text") else sorted(codec.losses):
        with contextlib.suppress(OSError, ValueError):  # The step may have closed the stream.
            print(f"warning: in the result, {loss}", file=sys.stderr)


def artifacts_of(context: StepContext, status: str) -> dict[str, Any]:
    if not context.written_partitions:
        return {}
    if status != "succeeded":
        warn("data_report", f"report_write announces nothing, because the call was {status}")
        return {}
    from tutti._runtime.written_tables import artifact_of

    return {"tutti_data": artifact_of(context.written_partitions)}


def write_outputs(
    outputs: dict[str, Param],
    outcome: dict[str, Any] | None = None,
    artifacts: dict[str, Any] | None = None,
) -> None:
    text = OUTPUT_ENCODER.encode(
        {"params": outputs}
        | (outcome_output(outcome) if outcome else {})
        | ({"artifacts": artifacts} if artifacts else {})
    )
    # The server stores long lists as pages.
    if len(text) > _OUTPUT_CHARS_MAX and not any(
        isinstance(output["value"], list) for output in outputs.values()
    ):
        raise EncodingError(
            f"the result has {len(text)} characters, but the limit is {_OUTPUT_CHARS_MAX} if a condition or another "
            "step type reads it. Return less, or pass a file"
        )
    with open(os.environ["TUTTI_OUTPUT"], "wb") as file:
        file.write(text.encode())
