"""`@tutti.workflow`. Unlike the modules of tutti._api, it uses the compiler.

The decorator replaces the function with a `Workflow`, and does nothing else: the function is traced
only at a push, or by `definition`. A call inside another workflow becomes a subworkflow step, and
any other call is a plain call (`_api/plain.py`).
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Protocol, TypeVar, cast, overload

from tutti._api.active import active_tracer
from tutti._api.options import WorkflowOptions
from tutti._api.workflow import DeclaredWorkflow

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from tutti._api.futures import Future

P = ParamSpec("P")
R = TypeVar("R")


class Workflow(DeclaredWorkflow, Generic[P, R]):
    """A function that describes a graph of steps. Another workflow calls it as a subworkflow; anywhere else, a call runs it directly.

    `function` is the undecorated function. A workflow also has the methods `named`, `after` and `options` of a `Step`."""

    function: Callable[..., R]

    def __init__(self, function: Callable[P, R], settings: WorkflowOptions) -> None:
        functools.update_wrapper(self, function, updated=())
        super().__init__(function, settings)

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> R:
        if tracer := active_tracer.get():
            return cast(R, tracer.call_function(self, args, kwargs))
        from tutti._api.plain import call_workflow

        return cast(R, call_workflow(self, args, kwargs))

    def submit(self, /, *args: P.args, **kwargs: P.kwargs) -> Future[R]:
        """Starts this workflow as a subworkflow with `args` and `kwargs`, and returns without waiting."""
        from tutti._api.futures import submit
        from tutti._api.plain import run_coroutine

        return submit(
            self,
            args,
            kwargs,
            lambda: (
                run_coroutine(cast(Any, self(*args, **kwargs)))
                if self._is_awaited()
                else self(*args, **kwargs)
            ),
        )

    def _is_awaited(self) -> bool:
        import inspect

        return inspect.iscoroutinefunction(self.function)

    def definition(self) -> dict[str, Any]:
        """Returns the JSON definition, without a code bundle.

        Raises DefinitionError if a push would reject the function. Side effects of the trace get a DefinitionWarning."""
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
def workflow(
    function: Callable[..., Any] | None = None, /, **options: Unpack[WorkflowOptions]
) -> Any:
    """Makes a function a workflow. Write `@tutti.workflow`, or `@tutti.workflow(schedule="@daily")` with options.

    The push traces the function into a graph if it can. The arguments become parameters, and one without a default is required.

    Args:
        id: Default: the function's name.
        dynamic: True runs the function on a node with real values, and False requires tracing. Default: the push chooses.
        uses: With `dynamic`, what its calls need and the push cannot find in the code: "secret:NAME", "connection:NAME" or "step_type:NAME".
        name: A name to display.
        description: Default: the docstring.
        owner: Default: the user who pushes the workflow first.
        tags: Tags of the workflow.
        schedule: A cron expression, a word such as "@daily", a `timedelta`, a dict with `cron` or `every` (and `timezone`, `catchup`,
            `start`, `end`, `on_holiday`, `business_day` and `params`), or a list of these.
        timezone: Of `schedule` and `due`. Default: "UTC".
        calendar: The business days for `schedule`, `due` and backfills: a name in tutti.yaml, or a dict such as `{"holidays": dates}`.
        catchup: Which missed runs start: "all", "latest", "none" or a duration. Needs `schedule`.
        start_on: Signals that start a run, with the arguments that they set, such as `{"db/orders": ["day"]}`.
        run_limit: How many runs may run at a time for each value of an argument, such as `{"key": "customer", "concurrency": 1}`.
        hold_triggers: True makes `schedule` and `start_on` hold their times and events until a run can start, instead of queueing runs.
        quiet_period: How long `start_on` waits for further events of a key, or a dict with `duration` and `max_wait`. Default: no wait.
        on_signal: A signal, or a list of signals that must all have a new event. A dict names the parameters that become arguments.
            Parameters that the signals share must match.
        on_failure, on_success, on_stop, on_exit: Steps or messages that run after the other steps. A step can take the workflow's arguments
            and the parameters of hooks by name.
        timeout: The duration after which a run is stopped.
        renamed_from: The earlier ID of the workflow, or several. The workflow keeps its runs and state, and all its IDs work.
        fail_on_warning: True fails each step that adds a warning to the run, also in subworkflows.
        result_from: With `leaves`, only the steps without downstream steps decide whether a run succeeds.
        import_in_steps: Whether steps in other modules run the top-level code of this one. Default: True.
        validate_parameters: Whether the server rejects arguments that do not match their annotations. Default: True. False also disables uploads.
        due: The time by which a run should have finished.
        on_late: Like `on_failure`, as soon as a run is expected to miss `due`.
        priority: The default priority of the steps, from -100 to 100. Default: 0.
        run_strategy: Default: "SEQUENTIAL" with a schedule, and otherwise "PARALLEL".
        concurrency: The maximum number of parallel runs. Default: 20.
        step_concurrency: The maximum number of concurrent steps, and of concurrent iterations in each loop. Default: 20.
        retention: How long finished runs are kept, such as `{"max_age": timedelta(days=90)}`.
        access_control: Who may see, run and change the workflow.
        step_defaults: Options of `tutti.step` for all steps, except hooks, `cache`, `limits`, `trigger_rule`, `depends_on_past` and `wait_timeout`.
        shell: The shell of all shell steps, such as "bash -eo pipefail".
        properties, extra: Further fields of `properties` and of `workflow` in the JSON definition.
        edition: Has no effect. The only valid value is 2.

    Raises:
        DefinitionError: An option is unknown. An invalid value is reported at the push.
    """
    return (
        functools.partial(Workflow, settings=options)
        if function is None
        else Workflow(function, options)
    )
