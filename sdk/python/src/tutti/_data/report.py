"""Writes the outputs of a data step and its artifact `tutti_data`."""

from __future__ import annotations

import dataclasses
import json
import os
from typing import Any

from tutti._data.errors import DataError

# The server accepts 750,000 characters, together with the step's other params.
OUTPUT_CHARACTERS_MAX = 700_000
_TYPE_NAMES = {bool: "BOOLEAN", int: "LONG", float: "DOUBLE", str: "STRING"}


def typed(param_type: str, value: Any) -> dict[str, Any]:
    """An output whose type does not follow from its value, such as an empty list."""
    return {"type": param_type, "value": value}


def type_of(value: Any) -> str:
    if isinstance(value, list):
        return f"{type_of(value[0]) if value else 'STRING'}_ARRAY"
    return _TYPE_NAMES.get(type(value), "MAP")


@dataclasses.dataclass
class Report:
    outputs: dict[str, Any] = dataclasses.field(default_factory=dict)
    data: dict[str, Any] = dataclasses.field(default_factory=dict)

    def to_json(self) -> str:
        """Fails if the server would reject it for its size."""
        params = {name: value if isinstance(value, dict) else typed(type_of(value), value) for name, value in self.outputs.items()}
        document = {"params": params, "artifacts": {"tutti_data": self.data} if self.data else {}}
        text = json.dumps(document, ensure_ascii=False, separators=(",", ":"))
        if len(text) > OUTPUT_CHARACTERS_MAX:
            raise too_large()
        return text

    def write(self) -> None:
        text = self.to_json()
        with open(os.environ["TUTTI_OUTPUT"], "w", encoding="utf-8") as file:
            file.write(text)


def too_large() -> DataError:
    return DataError(f"the result exceeds {OUTPUT_CHARACTERS_MAX:,} characters, the limit for outputs. Select less, or move the rows "
                     "with a copy step")
