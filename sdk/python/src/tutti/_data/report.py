"""Writes the outputs of a data step and its artifact `tutti_data`."""

from __future__ import annotations

import dataclasses
import json
import os
from typing import Any

from tutti._data.errors import DataError
from tutti._data.lineage import Lineage, size_of
from tutti._runtime.run_warnings import report_warnings, warn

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
    lineage: Lineage | None = None

    def to_json(self) -> str:
        """Fails if the server would reject it for its size."""
        params = {name: value if isinstance(value, dict) else typed(type_of(value), value) for name, value in self.outputs.items()}
        document = {"params": params, "artifacts": {"tutti_data": self.data} if self.data else {}}
        if (free := OUTPUT_CHARACTERS_MAX - size_of(document)) < 0:
            raise too_large()
        if self.lineage:
            fields, loss = self.lineage.to_json(free)
            document["artifacts"] = {"tutti_data": self.data | fields}
            if loss:
                warn("lineage_incomplete", f"the step's report exceeds {OUTPUT_CHARACTERS_MAX:,} characters, so it omits {loss}. Split the step")
        return json.dumps(document, ensure_ascii=False, separators=(",", ":"))

    def write(self) -> None:
        text = self.to_json()
        with open(os.environ["TUTTI_OUTPUT"], "w", encoding="utf-8") as file:
            file.write(text)
        report_warnings()


def too_large() -> DataError:
    return DataError(f"the result exceeds {OUTPUT_CHARACTERS_MAX:,} characters, the limit for outputs. Select less, or move the rows "
                     "with a copy step")
