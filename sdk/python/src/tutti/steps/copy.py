"""`tutti.copy`: describes a Copy step, which moves rows between files and databases.

This only writes the step's parameter `copy`, as YAML would. `tutti._data.copy` does the work on a
node. The arguments of a call are bound to the `:name` markers in the source's query, `where` or `check`.
"""

from __future__ import annotations

import copy as shallow
import json
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from tutti._api.job import Job, Reference
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack


class CopyResult(NamedTuple):
    """The result of `tutti.copy`: the `row_count` that was written, and the `location` of the target."""

    row_count: int
    location: str


class _CopyJob(Job[CopyResult]):
    def _bind(self, inputs: dict[str, Any]) -> tuple[Job[CopyResult], dict[str, Any]]:
        settings = self.params["copy"]
        if not inputs or (
            "query" not in settings["from"] and not {"where", "check"} & set(settings)
        ):
            return self, inputs
        bound = shallow.copy(self)
        # The arguments of the call become SQL parameters: of the source's query if there is one,
        # and otherwise of `where` and `check`.
        if "query" in settings["from"]:
            bound.params = {
                "copy": settings
                | {
                    "from": settings["from"]
                    | {"params": {**settings["from"].get("params", {}), **inputs}}
                }
            }
        else:
            bound.params = {"copy": settings | {"params": inputs}}
        return bound, {}


def _markers(values: Any) -> Any:
    """As in YAML, a list is stored as JSON, because only a map of strings can have any column name as a key."""
    return (
        json.dumps(list(map(str, values)), ensure_ascii=False, separators=(",", ":"))
        if isinstance(values, list | tuple)
        else values
    )


def copy(
    source: Mapping[str, Any],
    target: Mapping[str, Any],
    *,
    mode: Literal["replace", "append", "merge"] | None = None,
    key: str | Sequence[str] | None = None,
    columns: Mapping[str, str] | None = None,
    rename: Mapping[str, str] | None = None,
    allow_empty: bool = False,
    expect: Literal["no_rows", True] | Mapping[Literal["min", "max"], float] | None = None,
    check: str | None = None,
    severity: Literal["error", "warn"] | None = None,
    where: str | None = None,
    cursor: str | Mapping[str, Any] | None = None,
    new_columns: Literal["fail", "add", "ignore"] | None = None,
    column_names: Literal["keep", "lower", "snake_case"] | None = None,
    add_columns: Mapping[str, Any] | None = None,
    null_values: Mapping[str, Sequence[str]] | None = None,
    newest: str | None = None,
    delete_missing: bool | None = None,
    evolve: bool | None = None,
    bulk: bool | None = None,
    partitions: Mapping[str, str] | None = None,
    partition_timezone: str | None = None,
    only_changed: bool = False,
    preview: bool = False,
    **options: Unpack[StepOptions],
) -> Job[CopyResult]:
    """Describes a Copy step, which moves rows between files and databases. Call the result in a workflow, where it returns a `CopyResult`.

    Args:
        source: The entries of `from` in YAML, such as {"path": "s3://bucket/orders.csv"}. A `query` binds the arguments of the call.
        target: The entries of `to` in YAML, such as {"connection": "warehouse", "table": "orders"}.
        mode: "replace", "append" or "merge". Required for a table or a Google sheet. Default for a file: "replace".
        key: The column or columns that identify a row in a merge.
        columns: The types of columns, by name. Default: those of the source, or inferred from its cells.
        rename: New names of columns, by their old names.
        allow_empty: Succeed if the source has no rows. Default: the step fails.
        expect: Checked before the target changes: bounds of the number of rows, such as {"min": 100}. With `check`, also "no_rows" or True.
        check: For `expect`: a query in DuckDB's SQL on the table `new_rows`. It binds the arguments of the call.
        severity: Whether a failed check fails the step ("error", the default) or only warns ("warn").
        where: For "replace": a SQL condition for the rows to replace, such as "day = :day". It binds the arguments of the call.
        cursor: The column of an incremental load, or the entries of `cursor` in YAML.
        new_columns: "fail", "add" or "ignore", for a source column that the target lacks. Default: "fail", unless `evolve` is set.
        column_names: "keep", "lower" or "snake_case". Default: "keep".
        add_columns: Further columns, each with a constant, "file_name()", "file_name(PATTERN)" or "now()".
        null_values: The values that mean NULL, by column.
        newest: For "merge": the column whose greatest value wins among rows with the same key.
        delete_missing: For "merge" into a table: delete the rows that the source no longer has. Default: they stay.
        evolve: Give a table new columns and wider types when the rows need them. Default: true.
        bulk: Load a warehouse through a staging table, and not row by row. Default: true.
        partitions: The column of each partition parameter, such as {"day": "sold_on"}, or {} for none. The step announces the values that it changes.
        partition_timezone: The time zone in which a timestamp with a UTC offset belongs to a partition.
        only_changed: Announce only the partitions whose rows differ after the load.
        preview: Print the plan of the load, and change nothing.
        options: Those of `tutti.step`, such as `retries` and `timeout`.
    """
    source = dict(source)
    # The server does not search a query for references, so its dollars must not be escaped.
    if isinstance(source.get("query"), str):
        source["query"] = Reference(source["query"])
    settings = {
        "from": source,
        "to": dict(target),
        "mode": mode,
        "key": [key] if isinstance(key, str) else key and list(key),
        "columns": columns and dict(columns),
        "rename": rename and dict(rename),
        "allow_empty": allow_empty,
        "check": check and Reference(check),
        "severity": severity,
        "where": where and Reference(where),
        "cursor": {"column": cursor} if isinstance(cursor, str) else cursor and dict(cursor),
        "new_columns": new_columns,
        "column_names": column_names,
        "add_columns": add_columns and dict(add_columns),
        "newest": newest,
        "null_values": null_values
        and {name: _markers(values) for name, values in null_values.items()},
        "partition_timezone": partition_timezone,
        "only_changed": only_changed,
        "preview": preview,
    }
    switches: dict[str, Any] = {"evolve": evolve, "bulk": bulk, "delete_missing": delete_missing}
    switches["expect"] = dict(expect) if isinstance(expect, Mapping) else expect
    switches = {name: value for name, value in switches.items() if value is not None}
    # An empty map says that the table has no partitions.
    switches |= {} if partitions is None else {"partitions": dict(partitions)}
    params = {"copy": {name: value for name, value in settings.items() if value} | switches}
    return _CopyJob(type="Copy", name="copy", params=params, outputs=CopyResult, options=options)
