"""`tutti.copy`."""

from __future__ import annotations

import copy as shallow
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from tutti._api.job import Job, Reference
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack


class CopyResult(NamedTuple):
    row_count: int
    location: str


class _CopyJob(Job[CopyResult]):
    def __call__(self, /, **inputs: Any) -> CopyResult:
        settings = self.params["copy"]
        if not inputs or "query" not in settings["from"]:
            return super().__call__(**inputs)
        bound = shallow.copy(self)
        bound.params = {"copy": settings | {"from": settings["from"] | {"params": {**settings["from"].get("params", {}), **inputs}}}}
        return Job.__call__(bound)


def copy(source: Mapping[str, Any], target: Mapping[str, Any], *, mode: Literal["replace", "append", "merge"] | None = None,
         key: str | Sequence[str] | None = None, columns: Mapping[str, str] | None = None, rename: Mapping[str, str] | None = None,
         allow_empty: bool = False, **options: Unpack[StepOptions]) -> Job[CopyResult]:
    """A Copy step. `source` and `target` have the entries of `from` and `to` in YAML. A query binds the arguments of the call."""
    source = dict(source)
    if isinstance(source.get("query"), str):  # The server does not search a query for references, so its dollars must not be escaped.
        source["query"] = Reference(source["query"])
    settings = {"from": source, "to": dict(target), "mode": mode, "key": [key] if isinstance(key, str) else key and list(key),
                "columns": columns and dict(columns), "rename": rename and dict(rename), "allow_empty": allow_empty}
    params = {"copy": {name: value for name, value in settings.items() if value}}
    return _CopyJob(type="Copy", name="copy", params=params, outputs=CopyResult, options=options, ordered=True)
