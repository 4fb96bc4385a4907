"""`@tutti.worker`."""

from __future__ import annotations

import functools
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, ParamSpec, Protocol, TypeVar, overload

from tutti._api.options import StepOptions
from tutti._api.step import Step

if TYPE_CHECKING:
    from typing_extensions import Unpack

P = ParamSpec("P")
R = TypeVar("R")


class Worker(Step[P, R]):
    """A function that `tutti.serve` runs in a process of your own. A call in a workflow adds a step of its worker type."""

    def __init__(
        self,
        function: Callable[..., Any],
        step_type: str | None,
        capacity: int,
        options: StepOptions,
    ) -> None:
        super().__init__(function, options)
        self.step_type = step_type or function.__name__
        self.capacity = capacity


class WorkerDecorator(Protocol):
    @overload
    def __call__(self, function: Callable[P, Coroutine[Any, Any, R]], /) -> Worker[P, R]: ...
    @overload
    def __call__(self, function: Callable[P, R], /) -> Worker[P, R]: ...


@overload
def worker(function: Callable[P, Coroutine[Any, Any, R]], /) -> Worker[P, R]: ...
@overload
def worker(function: Callable[P, R], /) -> Worker[P, R]: ...
@overload
def worker(
    step_type: str | None = None, /, *, capacity: int = 1, **options: Unpack[StepOptions]
) -> WorkerDecorator: ...
def worker(
    target: Callable[..., Any] | str | None = None,
    /,
    *,
    capacity: int = 1,
    **options: Unpack[StepOptions],
) -> Any:
    """Makes a plain or `async` function the handler of a worker step type, for `tutti.serve`.

    Args:
        step_type: The first argument, which names the type. Default: the function's name.
        capacity: How many of its jobs one process runs at a time. Default: 1.
        options: Those of `tutti.step`, except the ones that describe a process, such as `env` and `image`.

    Raises:
        DefinitionError: An option is unknown. At the push: an option does not apply, or an argument or the result would be a pickle.
    """
    if callable(target):
        return Worker(target, None, capacity, options)
    return functools.partial(Worker, step_type=target, capacity=capacity, options=options)
