"""`tutti.job`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar, overload

from tutti._api.job import Job
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R")


@overload
def job(step_type: str, *, template: str | None = None, bundle: bool = False, **options: Unpack[StepOptions]) -> Job[None]: ...
@overload
def job(step_type: str, *, outputs: type[R], template: str | None = None, bundle: bool = False,
        **options: Unpack[StepOptions]) -> Job[R]: ...
def job(step_type: str, *, outputs: type[Any] | None = None, template: str | None = None, bundle: bool = False,
        **options: Unpack[StepOptions]) -> Job[Any]:
    """A step of a built-in type, such as `Kubernetes` or `Sleep`, or of a worker type, whose name starts with a lowercase letter."""
    if step_type[:1].islower() and not template:
        return Job(type="Worker", name=step_type, params={}, outputs=outputs, options=options, fields={"sub_type": step_type})
    return Job(type=step_type, name=template or step_type.lower(), params={}, outputs=outputs, options=options,
               fields={"sub_type": template} if template else {}, bundle=bundle)
