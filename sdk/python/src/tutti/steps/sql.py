"""`tutti.sql`: describes a Sql step, and the type in which its result returns to the workflow.

This only writes the step's parameter `sql`, as YAML would. `tutti._data` runs the query on a node.
The text must be known at the push. Values of the run are passed as arguments of the call, and the
query refers to them as `:name`.
"""

from __future__ import annotations

import os
import pathlib
import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, TypeVar, overload

from tutti._api.job import Job, Reference
from tutti._api.options import OptionError, StepOptions
from tutti.errors import DefinitionError
from tutti.steps._query import QueryJob
from tutti.steps._settings import check_partitions, split_options

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R")
Query = str | Sequence[str] | os.PathLike[str]


class SqlOptions(StepOptions, total=False):
    expect: Literal["no_rows", True] | Mapping[Literal["min", "max"], float]
    severity: Literal["error", "warn"]
    partitions: Mapping[str, Any]
    partitions_query: str


@overload
def sql(
    query: Query, *, connection: str, transaction: bool = True, **options: Unpack[SqlOptions]
) -> Job[None]: ...
@overload
def sql(
    query: Query,
    *,
    connection: str,
    row: type[R],
    transaction: bool = True,
    **options: Unpack[SqlOptions],
) -> Job[R]: ...
@overload
def sql(
    query: Query,
    *,
    connection: str,
    columns: type[R],
    max_rows: int | None = None,
    transaction: bool = True,
    **options: Unpack[SqlOptions],
) -> Job[R]: ...
def sql(
    query: Query,
    *,
    connection: str,
    row: type[Any] | None = None,
    columns: type[Any] | None = None,
    max_rows: int | None = None,
    transaction: bool = True,
    **options: Unpack[SqlOptions],
) -> Job[Any]:
    """Describes a SQL step. Call the result in a workflow; the arguments of that call are bound to `:name`. Later calls wait for it.

    Args:
        query: One or more statements, a list of them, or the `pathlib.Path` of a file, relative to the calling file.
        connection: The name of the connection to the database.
        row: A record class for the only row of the result, which the call returns.
        columns: A record class whose fields are lists, for a result of several rows. Without either class, the call returns None.
        max_rows: With `columns`, the step fails if there are more rows. Default: 10,000.
        transaction: Run all statements in one transaction. Default: True.
        expect: A check of the last statement's rows: "no_rows", True, or bounds such as `{"min": 1}`.
        severity: Whether a failed check fails the step ("error", the default) or only warns ("warn").
        partitions: The partitions that the statements change: a value, a list or `{"from": …, "to": …}` for each parameter, as in `{"day": day}`.
        partitions_query: In place of `partitions`: a query that runs after the statements, and returns a row for each changed partition.
        options: Those of `tutti.step`, such as `retries` and `timeout`.

    Raises:
        DefinitionError: Both `row` and `columns` are given, the file cannot be read, the query is known only when the workflow runs,
            or a value of `partitions` has the form `$name`.
    """
    from tutti._trace.frames import user_location

    if (row and columns) or (max_rows is not None and not columns):
        raise OptionError(
            "tutti.sql takes either row, or columns with an optional max_rows", user_location()
        )
    name = "sql"
    if isinstance(query, os.PathLike):
        path = pathlib.Path(os.path.dirname(sys._getframe(1).f_globals.get("__file__", "")), query)
        try:
            name, query = path.stem, path.read_text(encoding="utf-8-sig")
        except (OSError, UnicodeDecodeError) as error:
            raise OptionError(f"cannot read the query {path}: {error}", user_location()) from None
    texts = [query] if isinstance(query, str) else query
    if not isinstance(texts, (list, tuple)) or not all(isinstance(text, str) for text in texts):
        raise DefinitionError(
            "the query must be known when the workflow is pushed; pass values as arguments for :name",
            user_location(),
        )
    check, step_options = split_options(options, SqlOptions)
    check_partitions(check.get("partitions"), '{"day": day}')
    settings: dict[str, Any] = {
        "connection": connection,
        "result": "row" if row else "rows" if columns else "none",
        **check,
    }
    # The server does not search a query for references, so its dollars must not be escaped. It does with `references`.
    settings |= (
        {"query": Reference(query)}
        if isinstance(query, str)
        else {"query": list(query), "references": True}
    )
    if "partitions_query" in check and isinstance(query, str):
        settings["partitions_query"] = Reference(check["partitions_query"])
    settings |= ({} if max_rows is None else {"max_rows": max_rows}) | (
        {} if transaction else {"transaction": False}
    )
    return QueryJob(
        type="Sql",
        name=name,
        params={"sql": settings},
        outputs=row or columns,
        options=step_options,
    )
