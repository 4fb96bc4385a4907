"""`tutti.job` and `tutti.template`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar, overload

from tutti._api.job import Job
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack

R = TypeVar("R")


@overload
def job(
    step_type: str,
    *,
    template: str | None = None,
    bundle: bool = False,
    **options: Unpack[StepOptions],
) -> Job[None]: ...
@overload
def job(
    step_type: str,
    *,
    outputs: type[R],
    template: str | None = None,
    bundle: bool = False,
    **options: Unpack[StepOptions],
) -> Job[R]: ...
def job(
    step_type: str,
    *,
    outputs: type[Any] | None = None,
    template: str | None = None,
    bundle: bool = False,
    **options: Unpack[StepOptions],
) -> Job[Any]:
    """Describes a step of any type. Call the result in a workflow; the arguments of that call become the step's parameters.

    Args:
        step_type: A built-in type, such as "Kubernetes" or "Sleep", or a worker type, whose name starts with a lowercase letter.
        outputs: A dataclass, NamedTuple or TypedDict whose fields are the step's outputs. Default: the call returns None.
        template: The name of a template of that type in Maestro's form. Default: none.
        bundle: Ship the project with the step. Default: False.
        options: Those of `tutti.step`, such as `retries` and `timeout`.
    """
    if step_type[:1].islower() and not template:
        return Job(
            type="Worker",
            name=step_type,
            params={},
            outputs=outputs,
            options=options,
            fields={"sub_type": step_type},
        )
    return Job(
        type=step_type,
        name=template or step_type.lower(),
        params={},
        outputs=outputs,
        options=options,
        fields={"sub_type": template} if template else {},
        bundle=bundle,
    )


@overload
def template(
    name: str, *, version: str = "default", **options: Unpack[StepOptions]
) -> Job[None]: ...
@overload
def template(
    name: str, *, outputs: type[R], version: str = "default", **options: Unpack[StepOptions]
) -> Job[R]: ...
def template(
    name: str,
    *,
    outputs: type[Any] | None = None,
    version: str = "default",
    **options: Unpack[StepOptions],
) -> Job[Any]:
    """Describes a step that runs the steps of a template. Call the result in a workflow, with the template's arguments.

    Args:
        name: The ID of the template.
        outputs: A dataclass, NamedTuple or TypedDict with some of the template's outputs. Default: the call returns None.
        version: The version of the template. Default: "default".
        options: Those of `tutti.step` that a subworkflow accepts, such as `timeout`.
    """
    return Job(
        type="template",
        name=name.rpartition(".")[2],
        params={},
        outputs=outputs,
        options=options,
        fields={"sub_type": name, "sub_type_version": version},
    )
