"""`tutti.copy`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from tutti._api.job import Job
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack


class CopyResult(NamedTuple):
    row_count: int
    location: str


def copy(source: Mapping[str, Any], target: Mapping[str, Any], *, mode: Literal["replace", "append", "merge"] | None = None,
         key: str | Sequence[str] | None = None, columns: Mapping[str, str] | None = None, rename: Mapping[str, str] | None = None,
         allow_empty: bool = False, **options: Unpack[StepOptions]) -> Job[CopyResult]:
    """A Copy step. `source` and `target` have the entries of `from` and `to` in YAML. A query binds the arguments of the call."""
    settings = {"from": dict(source), "to": dict(target), "mode": mode, "key": [key] if isinstance(key, str) else key and list(key),
                "columns": columns and dict(columns), "rename": rename and dict(rename), "allow_empty": allow_empty}
    params = {"copy": {name: value for name, value in settings.items() if value}}
    return Job(type="Copy", name="copy", params=params, outputs=CopyResult, options=options, ordered=True)
