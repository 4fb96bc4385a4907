"""`tutti.spark`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeVar, overload

from tutti._api.job import Job, ProjectFile, Reference
from tutti._api.options import StepOptions
from tutti.steps._query import QueryJob
from tutti.steps._settings import calling_directory, is_literal, location, split_options

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R")


class SparkResult(NamedTuple):
    """The result of `tutti.spark`: the `application_id` that Spark has assigned."""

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
def spark(
    query: str | None = None,
    *,
    app: str | os.PathLike[str] | None = None,
    **options: Unpack[SparkOptions],
) -> Job[SparkResult]: ...
@overload
def spark(query: str, *, outputs: type[R], **options: Unpack[SparkOptions]) -> Job[R]: ...
def spark(
    query: str | None = None,
    *,
    app: str | os.PathLike[str] | None = None,
    outputs: type[Any] = SparkResult,
    **options: Unpack[SparkOptions],
) -> Job[Any]:
    """Describes a Spark SQL query or a Spark application. Call the result in a workflow. Later calls wait for it.

    Args:
        query: A query, in which `:name` binds an argument of the call.
        app: A JAR or Python file, in place of `query`. A relative path starts at the calling file, and the file is shipped with the workflow.
        outputs: A record class whose fields are the step's outputs. Default: `SparkResult`.
        connection: The connection that names the cluster. Default: the default master of spark-submit.
        main_class, args: The class of a JAR application, and the arguments of the application.
        deploy_mode: "client" or "cluster": where the driver runs. Default: as in the connection.
        memory, driver_memory: The memory of each executor and of the driver, such as "4g". Default: Spark's.
        cores, executors: The cores of each executor, and the number of executors. Default: Spark's.
        conf: Spark properties.
        jars, py_files: Further files for the class path and for the Python path.
        result, max_rows: Whether a query's outputs are its "rows", its only "row" or "none", and how many rows it may return.
            Defaults: "rows" and 10,000.
        options: Those of `tutti.step`, such as `retries` and `timeout`.

    Raises:
        TypeError: Both or neither of `query` and `app` are given, or the query is known only when the workflow runs.
    """
    if (query is None) == (app is None):
        raise TypeError("tutti.spark takes either a query or app")
    if query is not None and not is_literal(query, str):
        raise TypeError(
            "the query must be a string that is known when the workflow is pushed; bind values with :name"
        )
    settings, step_options = split_options(options, SparkOptions)
    # The server does not search a query for references, so its `$` must not be doubled.
    settings |= (
        {"app": location(app, calling_directory())}
        if query is None
        else {"query": Reference(query)}
    )
    job_class: type[Job[Any]] = Job if query is None else QueryJob
    return job_class(
        type="Spark",
        name="spark",
        params={"spark": settings},
        outputs=outputs,
        options=step_options,
        bundle=isinstance(settings.get("app"), ProjectFile),
    )
