"""`@tutti.step`, and the `Step` object that replaces the function.

Calling a `Step` does not always run the function. While a workflow is traced or runs dynamically,
the call goes to the active tracer, which makes it a step of the run. Anywhere else it is a plain
call (`plain.py`). Otherwise a `Step` behaves like the function: it binds as a method, and is
pickled by name.
"""

from __future__ import annotations

import copy
import functools
import sys
from collections.abc import Callable, Coroutine
from typing import (
    TYPE_CHECKING,
    Any,
    Generic,
    ParamSpec,
    Protocol,
    SupportsIndex,
    TypeVar,
    cast,
    overload,
)

from tutti._api.active import active_tracer, in_local_call, in_plain_dynamic_call
from tutti._api.configurable import Configurable
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from tutti._api.futures import Future

P = ParamSpec("P")
R = TypeVar("R")


class Step(Configurable, Generic[P, R]):
    """A function that runs as a step when a workflow calls it. Anywhere else, a call runs it directly.

    `function` is the undecorated function. A direct call raises EncodingError if the result does not match the return annotation, and
    DefinitionError at the top level of a module that a push or a step imports."""

    def __init__(self, function: Callable[..., Any], options: StepOptions) -> None:
        functools.update_wrapper(self, function, updated=())
        super().__init__(function.__name__, options)
        self.function = function
        self._bound: tuple[Any, ...] = ()  # The instance of a method.

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> R:
        if tracer := active_tracer.get():
            return cast(R, tracer.call_function(self, (*self._bound, *args), kwargs))
        if (in_plain_dynamic_call.get() or in_local_call.get()) and self._is_awaited():
            from tutti._api.plain import call_when_awaited

            return cast(R, call_when_awaited(self, (*self._bound, *args), kwargs))
        return self._call_directly(args, kwargs)

    def submit(self, /, *args: P.args, **kwargs: P.kwargs) -> Future[R]:
        """Starts a call with `args` and `kwargs`, and returns without waiting. A plain call runs the step immediately."""
        from tutti._api.futures import submit

        return submit(
            self, (*self._bound, *args), kwargs, lambda: self._call_directly(args, kwargs)
        )

    def _call_directly(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> R:
        from tutti._api.plain import call_step

        return cast(R, call_step(self, (*self._bound, *args), kwargs))

    def _is_awaited(self) -> bool:
        """Whether a call in a dynamic workflow returns a coroutine."""
        import inspect

        return (
            inspect.iscoroutinefunction(self.function)
            and "asyncio" in sys.modules
            and sys.modules["asyncio"]._get_running_loop() is not None
        )

    @overload
    def __get__(self, instance: None, owner: type | None = None) -> Step[P, R]: ...
    @overload
    def __get__(self, instance: object, owner: type | None = None) -> Step[..., R]: ...
    def __get__(self, instance: object, owner: type | None = None) -> Step[..., R]:
        """Binds a step whose first argument is `self` or `cls`."""
        if instance is None or self._bound or not self._is_method():
            return self
        bound = copy.copy(self)
        bound._bound = (instance,)
        return bound

    def _is_method(self) -> bool:
        import inspect

        return list(inspect.signature(self.function).parameters)[:1] in (["self"], ["cls"])

    def __copy__(self) -> Step[P, R]:
        copied = object.__new__(type(self))
        vars(copied).update(vars(self))
        return copied

    def __reduce_ex__(self, protocol: SupportsIndex) -> str | tuple[Any, ...]:
        """Like a function, a step at the top level of a module is pickled by name, which `multiprocessing` needs."""
        name = self.function.__qualname__
        is_importable = (
            self.__module__ != "__main__"
            and getattr(sys.modules.get(self.__module__), name, None) is self
        )
        return name if is_importable else super().__reduce_ex__(protocol)

    def __repr__(self) -> str:
        return f"<step {self._name}>"


class StepDecorator(Protocol):
    @overload
    def __call__(self, function: Callable[P, Coroutine[Any, Any, R]], /) -> Step[P, R]: ...
    @overload
    def __call__(self, function: Callable[P, R], /) -> Step[P, R]: ...


@overload
def step(
    function: Callable[P, Coroutine[Any, Any, R]], /, **options: Unpack[StepOptions]
) -> Step[P, R]: ...
@overload
def step(function: Callable[P, R], /, **options: Unpack[StepOptions]) -> Step[P, R]: ...
@overload
def step(**options: Unpack[StepOptions]) -> StepDecorator: ...
def step(function: Callable[..., Any] | None = None, /, **options: Unpack[StepOptions]) -> Any:
    """Makes a plain or `async` function, or a method, a step. Write `@tutti.step`, or `@tutti.step(retries=3)` with options.

    The step gets copies of its arguments, and its result is encoded according to the return annotation. Calls run in source order. A
    call with an argument that cannot be pickled, such as a client, runs in the workflow's own process, and gets the objects themselves.

    Call an `async` step without `await`, except in the coroutine of a dynamic workflow.

    A duration is a `timedelta`, a number of seconds, or a string such as "90s" or "1.5h".

    Args:
        retries: Retries after an exception. Default: 0.
        retry_on: The exception classes that `retries` applies to, with their subclasses. Other exceptions fail the step immediately.
            An exit with an error code is still retried. Not for workers. Default: all.
        platform_retries: Retries after the loss of a node or a process. Default: 10.
        timeout_retries: Retries after a timeout. Default: 0.
        backoff: A fixed delay before each retry. Default: 60 seconds, doubling.
        backoff_factor: Makes the delay exponential, starting at `backoff`. Default: 2.
        backoff_max: The limit of an exponential delay. Default: one day.
        timeout: The duration after which an attempt is stopped. Default: the server's.
        failure_mode: "FAIL_AFTER_RUNNING" (the default), "FAIL_IMMEDIATELY" or "IGNORE_FAILURE".
        tags: Tags for concurrency limits.
        limits: Limits such as `{"name": "crm", "key": "customer", "concurrency": 2, "per_minute": 60}`. `key` names an argument. Default: none.
        priority: From -100 to 100. Default: that of the workflow.
        description: Default: the first paragraph of the docstring.
        secrets: Environment variables and their secrets, such as `{"URL": "db/url", "CA": {"secret": "db/ca", "as": "file"}}`.
        env: Environment variables and their values.
        working_dir: The directory in which the step starts. Default: a new directory with a copy of the project.
        output_files: Relative paths or patterns of the files to keep with the run.
        cpus: CPUs to reserve, such as 4 or 0.5. Thread pools get this size.
        memory_mb: Memory to reserve.
        gpus: GPUs to reserve. `CUDA_VISIBLE_DEVICES` names them.
        packages: Packages to install for this step, with exact versions, such as `["xgboost==2.1.1"]`.
        labels: Labels that the node or the worker must have.
        image: A container image to run in, with Podman on a node.
        kubernetes: Runs the step in a pod, such as `{"image": "trainer:1", "memory": "8Gi", "gpu": 1}`. Not with `image`, `sandbox` or `labels`.
        run_as: The account to run as.
        sandbox: Resource limits, such as `{"network": False}`.
        warm: False starts a new interpreter instead of forking one that has imported the libraries. Default: True.
        reuse: True runs the step in the interpreter of an earlier such step of its run, so that globals keep their values. Default: False.
        cache: The duration for which later calls with the same code, packages and arguments reuse the result; True is 7 days. Default: none.
        cache_version: Any string. Changing it makes a cached step run again.
        cache_ignore: The arguments, and signals as `signal:NAME`, that do not change the result and are left out of the cache key. Default: none.
        cache_files: Files on the node whose changes make a cached step run again: absolute paths or patterns, and names of arguments that
            hold paths. Default: the `Path` arguments.
        trigger_rule: The outcomes of the upstream steps with which the step runs, such as `all_done`. A plain call ignores it.
            It is not allowed inside or directly after an `if`. After `one_failed`, `all_failed` or `all_skipped`, the next step needs a rule too.
        depends_on_past: Requires that the previous run has completed the step. Default: False.
        wait_timeout: Limits the wait for `depends_on_past`.
        on_failure, on_success, on_stop, on_exit: Steps or messages that run after this step. Not inside loops.
        params: Further step parameters, such as `input_files`.
        extra: Further fields of the step's JSON.

    Raises:
        DefinitionError: An option is unknown. An invalid value is reported when a workflow that calls the step is pushed.
    """
    return functools.partial(Step, options=options) if function is None else Step(function, options)
