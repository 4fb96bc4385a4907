"""`@tutti.workflow`."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Protocol, TypeVar, cast, overload

from tutti._api.active import active_tracer
from tutti._api.configurable import Configurable
from tutti._api.options import WorkflowOptions, check_options

if TYPE_CHECKING:
    from typing_extensions import Unpack

P = ParamSpec("P")
R = TypeVar("R")


class Workflow(Configurable, Generic[P, R]):
    """A function that describes a graph of steps. Another workflow calls it as a subworkflow; anywhere else, a call runs it directly."""

    def __init__(self, function: Callable[P, R], settings: WorkflowOptions) -> None:
        check_options(settings, WorkflowOptions)
        functools.update_wrapper(self, function, updated=())
        super().__init__(function.__name__, {})
        self.function: Callable[..., R] = function
        self.settings = settings
        self.id = settings.get("id", function.__name__)

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> R:
        if tracer := active_tracer.get():
            from tutti._trace.calls import call_workflow

            return cast(R, call_workflow(tracer, self, args, kwargs))
        return self.function(*args, **kwargs)

    def definition(self) -> dict[str, Any]:
        """Traces the function and returns its JSON definition, without a code bundle."""
        from tutti._compile.definition import compile_workflow

        return compile_workflow(self).definition

    def __repr__(self) -> str:
        return f"<workflow {self.id}>"


class WorkflowDecorator(Protocol):
    def __call__(self, function: Callable[P, R], /) -> Workflow[P, R]: ...


@overload
def workflow(function: Callable[P, R], /, **options: Unpack[WorkflowOptions]) -> Workflow[P, R]: ...
@overload
def workflow(**options: Unpack[WorkflowOptions]) -> WorkflowDecorator: ...
def workflow(function: Callable[..., Any] | None = None, /, **options: Unpack[WorkflowOptions]) -> Any:
    """Makes a function a workflow. Write `@tutti.workflow`, or `@tutti.workflow(schedule="@daily")` with options."""
    return functools.partial(Workflow, settings=options) if function is None else Workflow(function, options)
