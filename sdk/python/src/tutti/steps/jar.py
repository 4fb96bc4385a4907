"""`tutti.jar`."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, TypeVar, overload

from tutti._api.job import Job, ProjectFile
from tutti._api.options import StepOptions
from tutti.steps._settings import calling_directory, location, split_options

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R")


class JarOptions(StepOptions, total=False):
    main_class: str
    classpath: Sequence[str]
    args: Sequence[object]
    jvm_args: Sequence[str]
    memory: str
    java: str


@overload
def jar(path: str | os.PathLike[str], **options: Unpack[JarOptions]) -> Job[None]: ...
@overload
def jar(path: str | os.PathLike[str], *, outputs: type[R], **options: Unpack[JarOptions]) -> Job[R]: ...
def jar(path: str | os.PathLike[str], *, outputs: type[Any] | None = None, **options: Unpack[JarOptions]) -> Job[Any]:
    """A program on the JVM. A relative `path` starts at the calling file, and the file is shipped with the workflow."""
    settings, step_options = split_options(options, JarOptions)
    file = location(path, calling_directory())
    return Job(type="Jar", name="jar", params={"jar": {"path": file, **settings}}, outputs=outputs, options=step_options,
               bundle=isinstance(file, ProjectFile))
