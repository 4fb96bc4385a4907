"""Arguments from a command line, which take the types that the stored definition declares."""

from __future__ import annotations

import contextlib
import json
import math
from typing import Any

from tutti._compile.step_options import setting_param
from tutti._values.params import as_literal


class ParamText(str):
    """The VALUE of `-p NAME=VALUE`."""


class ParamLiteral(ParamText):
    """The VALUE of `--literal NAME=VALUE`."""


class ParamFile(str):
    """The PATH of `--file NAME=PATH`."""


def _converted(text: Any, param_type: str) -> Any:
    """Raises ValueError if the text does not fit the type."""
    kind, _, container = param_type.partition("_")
    text = json.dumps(text) if isinstance(text, bool) else text
    if not isinstance(text, str):
        raise ValueError(text)
    if container:
        items = json.loads(text, parse_int=str, parse_float=str)
        if container == "ARRAY" and isinstance(items, list):
            return [_converted(item, kind) for item in items]
        if container == "MAP" and isinstance(items, dict):
            return {key: _converted(item, kind) for key, item in items.items()}
    elif kind in ("STRING", "LONG"):
        return text if kind == "STRING" else int(text)
    elif kind == "BOOLEAN":
        return bool(("false", "true").index(text.lower()))
    elif kind == "DOUBLE" and math.isfinite(float(text)):
        return float(text)
    raise ValueError(text)


def _declared_param(text: str, declared_type: str) -> dict[str, Any]:
    """Raises ValueError if the text does not fit the type."""
    if declared_type == "MAP":
        return setting_param(json.loads(text), as_literal)
    value = _converted(text, declared_type)
    param = as_literal({"type": declared_type, "value": value})
    # So that 3.10 and 007 reach a script as they are typed.
    is_respelled = declared_type in ("LONG", "DOUBLE") and str(value) != text
    return param | {"spelling": text} if is_respelled else param


def text_param(text: str, declared_type: str) -> dict[str, Any]:
    """A value that does not fit gets the type that it looks like, and the server decides. 007 and 3.10 look like strings."""
    with contextlib.suppress(ValueError):
        return _declared_param(text, declared_type)
    try:
        value = json.loads(text, parse_constant=lambda _: None)
    except ValueError:
        value = None
    is_typed = isinstance(value, (str, list, dict)) or (
        value is not None and json.dumps(value) == text
    )
    return setting_param(
        value if is_typed and not isinstance(text, ParamLiteral) else str(text), as_literal
    )
