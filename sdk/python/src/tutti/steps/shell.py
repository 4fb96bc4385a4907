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
def shell(
    script: str, *, outputs: type[R], bundle: bool = False, **options: Unpack[StepOptions]
) -> Job[R]: ...
def shell(
    script: str,
    *,
    outputs: type[Any] | None = None,
    bundle: bool = False,
    **options: Unpack[StepOptions],
) -> Job[Any]:
    """Describes a shell step. Call the result in a workflow; the arguments of that call become environment variables.

    Args:
        script: The script. Without `#!`, it runs in `bash -euo pipefail`. `$` needs no escaping. It writes outputs as JSON to $TUTTI_OUTPUT.
        outputs: A dataclass, NamedTuple or TypedDict whose fields are the step's outputs. Default: the call returns None.
        bundle: Start in a copy of the project. Default: in an empty directory. Both get the files of earlier Python steps.
        options: Those of `tutti.step`, such as `retries` and `timeout`.
    """
    return Job(
        type="Shell",
        name="shell",
        params={"script": script},
        outputs=outputs,
        options=options,
        bundle=bundle,
    )
