"""`tutti.spark`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeVar, overload

from tutti._api.job import Job, ProjectFile, Reference
from tutti._api.options import StepOptions
from tutti.steps._settings import calling_directory, is_literal, location, split_options

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R")


class SparkResult(NamedTuple):
    application_id: str


class SparkOptions(StepOptions, total=False):
    connection: str
    main_class: str
    args: Sequence[object]
    deploy_mode: Literal["client", "cluster"]
    memory: str
    driver_memory: str
    cores: int
    executors: int
    conf: Mapping[str, str | int | bool]
    jars: Sequence[str]
    py_files: Sequence[str]
    result: Literal["rows", "row", "none"]
    max_rows: int


@overload
def spark(query: str | None = None, *, app: str | os.PathLike[str] | None = None, **options: Unpack[SparkOptions]) -> Job[SparkResult]: ...
@overload
def spark(query: str, *, outputs: type[R], **options: Unpack[SparkOptions]) -> Job[R]: ...
def spark(query: str | None = None, *, app: str | os.PathLike[str] | None = None, outputs: type[Any] = SparkResult,
          **options: Unpack[SparkOptions]) -> Job[Any]:
    """A Spark SQL query, in which `:name` binds an argument of the call, or an application. A relative `app` starts at the calling file."""
    if (query is None) == (app is None):
        raise TypeError("tutti.spark takes either a query or app")
    if query is not None and not is_literal(query, str):
        raise TypeError("the query must be a string that is known when the workflow is pushed; bind values with :name")
    settings, step_options = split_options(options, SparkOptions)
    # The server does not search a query for references, so its `$` must not be doubled.
    settings |= {"app": location(app, calling_directory())} if query is None else {"query": Reference(query)}
    return Job(type="Spark", name="spark", params={"spark": settings}, outputs=outputs, options=step_options,
               bundle=isinstance(settings.get("app"), ProjectFile), ordered=True)
