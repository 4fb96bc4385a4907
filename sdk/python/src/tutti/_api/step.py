"""`@tutti.step`."""

from __future__ import annotations

import functools
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Protocol, TypeVar, cast, overload

from tutti._api.active import active_tracer
from tutti._api.configurable import Configurable
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack

P = ParamSpec("P")
R = TypeVar("R")


class Step(Configurable, Generic[P, R]):
    """A function that runs as a step when a workflow calls it. Anywhere else, a call runs it directly."""

    def __init__(self, function: Callable[..., Any], options: StepOptions) -> None:
        functools.update_wrapper(self, function, updated=())
        super().__init__(function.__name__, options)
        self.function = function

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> R:
        if tracer := active_tracer.get():
            from tutti._trace.calls import call_step

            return cast(R, call_step(tracer, self, args, kwargs))
        from tutti._api.plain import call_directly

        return cast(R, call_directly(self.function, args, kwargs))

    def __repr__(self) -> str:
        return f"<step {self._name}>"


class StepDecorator(Protocol):
    @overload
    def __call__(self, function: Callable[P, Coroutine[Any, Any, R]], /) -> Step[P, R]: ...
    @overload
    def __call__(self, function: Callable[P, R], /) -> Step[P, R]: ...


@overload
def step(function: Callable[P, Coroutine[Any, Any, R]], /, **options: Unpack[StepOptions]) -> Step[P, R]: ...
@overload
def step(function: Callable[P, R], /, **options: Unpack[StepOptions]) -> Step[P, R]: ...
@overload
def step(**options: Unpack[StepOptions]) -> StepDecorator: ...
def step(function: Callable[..., Any] | None = None, /, **options: Unpack[StepOptions]) -> Any:
    """Makes a plain or `async` function a step. Write `@tutti.step`, or `@tutti.step(retries=3)` with options."""
    return functools.partial(Step, options=options) if function is None else Step(function, options)
