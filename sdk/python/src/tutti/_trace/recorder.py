"""Records what the functions of the package `tutti` do in a workflow function.

At the push, the function is *traced*: it is called with placeholders for the values that only a run
knows. `tutti._api` forwards each call of a step, a job, a signal or a loop to the active trace, and
`Recorder` is that trace. It validates the call, captures the arguments as expressions, adds a node
through its base class `Tracer`, and returns a placeholder for the result. Each call waits for
all earlier ones, as in a plain call.

A Python step runs in another process, where it does not share arguments, globals, seeds or settings
with the caller. `call_function` rejects the differences that it can prove. For the others, it notes
on the node what the step must watch in the run (see `tutti._runtime.observer`).
"""

from __future__ import annotations

import datetime as dt
import functools
import inspect
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from tutti._api.clients import returns_client
from tutti._api.job import Job, Reference
from tutti._api.step import Step
from tutti._api.worker import Worker
from tutti._api.workflow import DeclaredWorkflow
from tutti._cache.files import file_inputs, paths_in
from tutti._project.late_imports import names_of_call, reachable_names
from tutti._runtime.seeds import subworkflow_warnings
from tutti._trace.effects import check_step_state
from tutti._trace.expr import (
    BUILTINS,
    Argument,
    Collection,
    Expr,
    Gather,
    Invocation,
    Item,
    Literal,
    Output,
)
from tutti._trace.frames import (
    FinalError,
    error_here,
    format_location,
    is_user_file,
    user_location,
)
from tutti._trace.frozen import FrozenFunction, freeze
from tutti._trace.graph import REMOTE_OPTIONS, Kind
from tutti._trace.heap import objects_in, own_functions, placeholders_in, walk
from tutti._trace.loops import Each, trace_repeat
from tutti._trace.ownership import is_importable, used_names
from tutti._trace.placeholder import Placeholder, is_open
from tutti._trace.rereads import reread_arguments
from tutti._trace.script import sets_seed
from tutti._trace.tracer import OTHER_THREAD, Tracer
from tutti._values.annotations import schema_of_type
from tutti._values.params import param_name, takes_file
from tutti._values.schema import ANY, NONE, Schema
from tutti._values.signature import result_schema


def _file_source(source: Any) -> Any:
    """In `input_files`, a `Path` argument of the workflow stands for its upload."""
    expr = source._expr if isinstance(source, Placeholder) else None
    return (
        Reference(f"${{{param_name(expr.name)}}}")
        if isinstance(expr, Argument) and takes_file(expr.schema)
        else source
    )


def outputs_schema(job: Job[Any], inputs: Mapping[str, Any]) -> Schema:
    """Returns the type of the job's result. Also rejects an argument that is named like a
    setting.
    """
    if taken := inputs.keys() & job.params.keys():
        raise error_here(
            f"the argument {min(taken)} has the name of a setting of the {job.type} step; choose another name",
            is_final=True,
        )
    schema = schema_of_type(job.outputs)
    if schema != NONE and (
        not schema.fields or any(part.kind == "pickle" for part in schema.walk())
    ):
        raise error_here(
            f"outputs= takes a dataclass, NamedTuple or TypedDict whose fields are plain data, found {job.outputs!r}",
            is_final=True,
        )
    return schema


def _step_name(name: object) -> str:
    if not isinstance(name, str):
        raise error_here(
            "the ID of a step must be a string that is known when the workflow is pushed"
        )
    return name


class Recorder(Tracer):
    """Implements `tutti._api.active.Trace`."""

    def call_function(
        self,
        called: Step[..., Any] | DeclaredWorkflow,
        args: tuple[Any, ...],
        kwargs: Mapping[str, Any],
    ) -> Placeholder | None:
        """Records a call of a Python step, a worker step or a subworkflow."""
        function, name = called.function, _step_name(called._name)
        kind: Kind = (
            "workflow"
            if isinstance(called, DeclaredWorkflow)
            else "worker"
            if isinstance(called, Worker)
            else "python"
        )
        try:
            bound = inspect.signature(function).bind(*args, **kwargs)
        except TypeError as error:
            message = f"cannot call {function.__name__}: {error}"
            raise error_here(message, is_final=not is_open(args)) from None
        arguments = self._arguments(bound.arguments)
        self.shared.called_jobs.update(
            hook._created_at for hook in objects_in(called._options) if isinstance(hook, Job)
        )
        # `frozen` is what the step runs: a copy of the function if the step cannot import it.
        frozen = None
        if kind == "python":
            check_step_state(self, function, getattr(called, "_bound", ()), name)
            frozen = freeze(function)
            if returns_client(function) or isinstance(vars(frozen).get("_pickle"), TypeError):
                raise error_here(
                    f"{name} returns or uses an object that cannot be pickled. Create it in the steps that use it"
                )
            arguments |= self._arguments(file_inputs(called, bound, self._names_file))
        elif isinstance(called, DeclaredWorkflow):
            for step in [
                value
                for _, value in walk([called], into_steps=True)
                if isinstance(value, Step) and is_importable(value.function)
            ]:
                check_step_state(self, step.function, (), name)
        # `identity` lets all traces share the node of this call. It uses the code, because a nested
        # function is a new object in each trace. The functions that one factory returns share their
        # code too, so the digest of the frozen copy tells them apart.
        target = (
            called.id
            if isinstance(called, DeclaredWorkflow)
            else called.step_type
            if isinstance(called, Worker)
            else frozen
        )
        identity = (
            getattr(inspect.unwrap(function), "__code__", function),
            target.digest if isinstance(target, FrozenFunction) else target,
        )
        schema = result_schema(function, is_hint := kind != "worker")
        node = self.add(
            kind,
            name,
            arguments,
            schema=schema,
            target=called,
            function=frozen,
            options=dict(called._options),
            after=called._after,
            identity=identity,
            is_hint=is_hint and REMOTE_OPTIONS.isdisjoint(called._options),
        )
        if kind == "python":
            # The arguments that the caller reads again, so the step must not change them. Paths
            # share the node, and a read of the "value" on one outranks a read of the "length".
            node.reread |= {
                name: use
                for name, use in reread_arguments(bound.arguments, self.frames()).items()
                if node.reread.get(name) != "value"
            }
            node.follows_seed |= self._follows_seed(function)
            names = functools.partial(names_of_call, function, bound.arguments.values())
            node.warnings |= {self.shared.program.settings.warning_for(node.options, names)} - {""}
        elif kind == "workflow" and (self.steps_have_seed or self.has_seed):
            # The subworkflow will not continue the seeded random numbers. Only a Python step can
            # report that in the run, so the latest one gets the warning.
            for earlier in [
                call.node for call in self.scopes[0].calls if call.node.kind == "python"
            ][-1:]:
                earlier.warnings.update(subworkflow_warnings(name, reachable_names(function)))
        return None if schema == NONE else Placeholder(Output(node))

    def _follows_seed(self, function: Any) -> bool:
        """Whether the step would, in a plain call, continue random numbers that other code has
        seeded.

        Also notes in `steps_have_seed` whether this step seeds them for later steps.
        """
        reach = self.shared.program.reach.get((function,))
        names = {
            name
            for found in (reach[0] if reach else own_functions([function]))
            for name in used_names(found.__code__)
        }
        has_own_seed, follows = (
            not names.isdisjoint(("seed", "manual_seed")),
            self.steps_have_seed or self.has_seed,
        )
        self.steps_have_seed |= has_own_seed or (
            "random" in names and sets_seed(function.__module__)
        )
        return not has_own_seed and (follows or (self.steps_have_seed and bool(self.open_loops)))

    def _names_file(self, value: Any) -> bool:
        """Whether the value may be the path of a file on the node: it has an absolute path, or
        depends on a Path that no step has returned.
        """
        inputs = [
            part
            for found in placeholders_in(value)
            for part in found._expr.walk()
            if isinstance(part, (Argument, Item, Invocation))
        ]
        return any(path.startswith("/") for path in paths_in(value)) or any(
            schema.kind == "path" for part in inputs for schema in part.schema.walk()
        )

    def _arguments(self, values: Mapping[str, Any]) -> dict[str, Expr]:
        """Converts the arguments of a call to expressions, and warns about two likely mistakes."""
        arguments = {name: self.capture(value) for name, value in values.items()}
        today = dt.date.today()
        for part in (part for expr in arguments.values() for part in expr.walk()):
            if isinstance(part, Literal) and (
                today.isoformat() in part.text or part.text.strip('"') == f"{today:%Y%m%d}"
            ):
                self.warn(
                    "this argument has the date of the push, and keeps it in every run. For the date of the run, use tutti.run_date()"
                )
            if (
                isinstance(part, Gather)
                and (items := self.skipping.get(part.loop))
                and any(expr in items for expr in arguments.values())
            ):
                self.warn(
                    "this call gets the items of a loop and its results, but the results of failed iterations are left out. "
                    "To keep the two lists aligned, use fill_failed=True"
                )
        return arguments

    def call_job(self, job: Job[Any], inputs: Mapping[str, Any]) -> Placeholder | None:
        """Records a step that is not Python, such as `tutti.shell(...)`. `inputs` are the call's
        arguments.
        """
        self.shared.called_jobs.update(
            used._created_at
            for used in objects_in([job, job.notify, job._options])
            if isinstance(used, Job)
        )
        schema = outputs_schema(job, inputs)
        if type(files := inputs.get("input_files")) is dict:
            inputs = {
                **inputs,
                "input_files": {name: _file_source(source) for name, source in files.items()},
            }
        args = self._arguments({**job.params, **inputs})
        if (
            job.type == "Shell"
            and "script" in job.params
            and not isinstance(args["script"], Literal)
        ):
            self.warn(
                "the shell runs any command that is in this value. Pass it as an argument instead, as in "
                "`tutti.shell('echo \"$name\"')(name=name)`"
            )
        node = self.add(
            "job",
            _step_name(job._name),
            args,
            schema=schema,
            target=job,
            options=dict(job._options),
            after=job._after,
            identity=(job.type, repr(job.fields), schema),
        )
        outputs = tuple(Output(node, name, field) for name, field in schema.fields.items())
        return None if schema == NONE else Placeholder(Collection(outputs, "record", schema))

    def call_signal(
        self, is_wait: bool, signal: str, params: Mapping[str, Any], options: Mapping[str, Any]
    ) -> None:
        if not isinstance(signal, str):
            raise error_here(
                "the name of a signal must be a string that is known when the workflow is pushed; put the rest in its parameters"
            )
        args = self._arguments(params)
        for name, expr in args.items():
            if expr.schema.kind not in ("int", "str", "date", "datetime"):
                message = f"the signal parameter {name} is of type {expr.schema}, but must be an int, a str or a date"
                raise error_here(message, is_final=expr.schema != ANY)
        kind: Kind = "wait_for" if is_wait else "announce"
        self.add(kind, f"{kind}_{signal}", args, target=signal, options=dict(options), ordered=True)

    def each(self, lists: tuple[Iterable[Any], ...], options: Mapping[str, Any]) -> Iterator[Any]:
        return Each(self, lists, options)

    def repeat(
        self, body: Callable[[Any], Any], state: Any, until: Callable[[Any], object], name: str
    ) -> Placeholder:
        return trace_repeat(self, body, state, until, name)

    def is_none(self, value: object) -> Placeholder | bool:
        return (
            self.operation("is_none", (value,)) if isinstance(value, Placeholder) else value is None
        )

    def built_in(self, name: str) -> Placeholder:
        return Placeholder(BUILTINS[name])

    def note_created_job(self) -> str:
        self.shared.created_jobs.add(location := user_location())
        return location

    def check_other_thread(self) -> None:
        """Handles a step that another thread calls during the trace.

        That is an error if the workflow function has started the thread, or is waiting for one.
        """
        frame = sys._current_frames().get(self.thread)
        is_waiting = frame is not None and frame.f_globals.get("__name__") in (
            "threading",
            "queue",
            "concurrent.futures._base",
        )
        if is_waiting or threading.current_thread() not in self.shared.threads:
            while frame and not is_user_file(frame.f_code.co_filename):
                frame = frame.f_back
            self.errors.append(
                FinalError(
                    OTHER_THREAD,
                    format_location(frame.f_code.co_filename, frame.f_lineno) if frame else "",
                )
            )
            raise self.errors[-1]
