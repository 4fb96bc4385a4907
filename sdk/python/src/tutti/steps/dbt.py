"""`tutti.dbt`."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import TYPE_CHECKING, Literal, NamedTuple

from tutti._api.job import Job, ProjectFile
from tutti._api.options import StepOptions
from tutti.steps._settings import calling_directory, location, split_options

if TYPE_CHECKING:
    from typing_extensions import Unpack


class DbtResult(NamedTuple):
    passed: int
    failed: int
    skipped: int
    failed_nodes: list[str]


class DbtOptions(StepOptions, total=False):
    command: Literal["build", "run", "test", "seed", "snapshot"]
    select: str
    exclude: str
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


def dbt(project: str | os.PathLike[str], **options: Unpack[DbtOptions]) -> Job[DbtResult]:
    """A dbt command. Without `git_repo`, a relative `project` starts at the calling file, and is shipped with the workflow."""
    settings, step_options = split_options(options, DbtOptions)
    directory = project if "git_repo" in settings else location(project, calling_directory())
    return Job(type="Dbt", name="dbt", params={"dbt": {"project": directory, **settings}}, outputs=DbtResult, options=step_options,
               bundle=isinstance(directory, ProjectFile), ordered=True)
