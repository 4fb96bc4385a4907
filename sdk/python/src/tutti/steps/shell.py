"""`tutti.shell`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar, overload

from tutti._api.job import Job
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R")


@overload
def shell(script: str, *, bundle: bool = False, **options: Unpack[StepOptions]) -> Job[None]: ...
@overload
def shell(script: str, *, outputs: type[R], bundle: bool = False, **options: Unpack[StepOptions]) -> Job[R]: ...
def shell(script: str, *, outputs: type[Any] | None = None, bundle: bool = False, **options: Unpack[StepOptions]) -> Job[Any]:
    """A shell step. The arguments of the call become environment variables. With `bundle`, it starts in a copy of the project."""
    return Job(type="Shell", name="shell", params={"script": script}, outputs=outputs, options=options, bundle=bundle)
