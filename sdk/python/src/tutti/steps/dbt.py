"""`tutti.dbt`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Literal, NamedTuple

from tutti._api.job import Job, ProjectFile
from tutti._api.options import StepOptions
from tutti.steps._settings import calling_directory, check_partitions, location, split_options

if TYPE_CHECKING:
    from typing_extensions import Unpack


class DbtResult(NamedTuple):
    """The result of `tutti.dbt`: how many nodes `passed`, `failed` and were `skipped`, and the names of the `failed_nodes`."""

    passed: int
    failed: int
    skipped: int
    failed_nodes: list[str]


class DbtOptions(StepOptions, total=False):
    command: Literal[
        "build", "run", "test", "seed", "snapshot", "source freshness", "run-operation"
    ]
    select: str
    exclude: str
    allow_empty: bool
    macro: str
    args: Mapping[str, object]
    flags: Sequence[str]
    resume: bool
    vars: Mapping[str, object]
    full_refresh: bool
    threads: int
    connection: str
    schema: str
    profiles_dir: str
    target: str
    git_repo: str
    git_branch: str
    git_commit: str
    program: str
    partitions: Mapping[str, Mapping[str, object]]
    partitions_query: Mapping[str, str]


def dbt(project: str | os.PathLike[str], **options: Unpack[DbtOptions]) -> Job[DbtResult]:
    """Describes a dbt command. Call the result in a workflow, where it returns a `DbtResult`. Later calls wait for it.

    Args:
        project: The directory of the project. Without `git_repo`, a relative one starts at the calling file, and is shipped with the workflow.
        command: "build" (the default), "run", "test", "seed", "snapshot", "source freshness" or "run-operation".
        select, exclude: Selectors for nodes, as in dbt. Default: all nodes.
        allow_empty: Accept a selector that matches nothing. Default: False.
        macro, args: The macro that "run-operation" calls, and its arguments.
        flags: More command-line arguments.
        resume: Continue with `dbt retry` in a retry or restart. Default: True.
        vars: Variables of the project.
        full_refresh: Rebuild incremental models. Default: False.
        threads: How many nodes run at the same time. Default: as in the profile.
        connection, schema: The connection from which the profile is generated, and the schema to build in.
        profiles_dir: The directory of your own profiles.yml, in place of `connection`.
        target: The target in profiles.yml, or the name of the generated one.
        git_repo, git_branch, git_commit: A repository to clone the project from, and what to check out.
        program: The dbt executable. Default: "dbt".
        partitions: By model or directory, the partitions that it changes, such as `{"orders": {"day": day}}`.
        partitions_query: By model, a query that runs after the command, and returns a row for each changed partition.
        options: Those of `tutti.step`, such as `retries` and `timeout`.
    """
    settings, step_options = split_options(options, DbtOptions)
    check_partitions(settings.get("partitions"), '{"orders": {"day": day}}')
    directory = project if "git_repo" in settings else location(project, calling_directory())
    return Job(
        type="Dbt",
        name="dbt",
        params={"dbt": {"project": directory, **settings}},
        outputs=DbtResult,
        options=step_options,
        bundle=isinstance(directory, ProjectFile),
    )
