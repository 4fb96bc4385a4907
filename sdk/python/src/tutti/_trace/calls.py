"""Records calls of steps, jobs, workflows and signals."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from typing import Any

from tutti._api.job import Job
from tutti._api.step import Step
from tutti._api.worker import Worker
from tutti._api.workflow import Workflow
from tutti._trace.expr import Collection, Expr, Output
from tutti._trace.frames import error_here
from tutti._trace.graph import Kind, Node
from tutti._trace.placeholder import Placeholder
from tutti._trace.tracer import Tracer
from tutti._values.annotations import schema_of_type
from tutti._values.schema import NONE, Schema
from tutti._values.signature import result_schema


def _bind(tracer: Tracer, function: Callable[..., Any], args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> dict[str, Expr]:
    try:
        bound = inspect.signature(function).bind(*args, **kwargs)
    except TypeError as error:
        raise error_here(f"cannot call {function.__name__}: {error}") from None
    return {name: tracer.capture(value) for name, value in bound.arguments.items()}


def _call_function(tracer: Tracer, kind: Kind, called: Step[..., Any] | Workflow[..., Any], args: tuple[Any, ...],
                   kwargs: Mapping[str, Any]) -> Placeholder | None:
    schema = result_schema(called.function)
    # A function that the workflow function defines is a new object in each trace, but has the same code.
    identity = getattr(inspect.unwrap(called.function), "__code__", called.function)
    node = tracer.add(kind, called._name, _bind(tracer, called.function, args, kwargs), schema=schema, target=called, options=called._options,
                      after=called._after, identity=identity, ordered=schema == NONE)
    return None if schema == NONE else Placeholder(Output(node))


def call_step(tracer: Tracer, step: Step[..., Any], args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> Placeholder | None:
    return _call_function(tracer, "worker" if isinstance(step, Worker) else "python", step, args, kwargs)


def call_workflow(tracer: Tracer, workflow: Workflow[..., Any], args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> Placeholder | None:
    return _call_function(tracer, "workflow", workflow, args, kwargs)


def _outputs_schema(job: Job[Any]) -> Schema:
    schema = schema_of_type(job.outputs)
    if schema != NONE and (not schema.fields or any(part.kind == "pickle" for part in schema.walk())):
        raise error_here(f"outputs= takes a dataclass, NamedTuple or TypedDict whose fields are plain data, found {job.outputs!r}")
    return schema


def _outputs(node: Node) -> Placeholder:
    return Placeholder(Collection(tuple(Output(node, name, field) for name, field in node.schema.fields.items()), "record", node.schema))


def call_job(tracer: Tracer, job: Job[Any], inputs: Mapping[str, Any]) -> Placeholder | None:
    tracer.shared.called_jobs.add(job._created_at)
    tracer.shared.called_jobs.update(hook._created_at for hook in job.notify if isinstance(hook, Job))
    if taken := inputs.keys() & job.params.keys():
        raise error_here(f"the argument {min(taken)} has the name of a setting of the {job.type} step; choose another name")
    schema = _outputs_schema(job)
    args = {name: tracer.capture(value) for name, value in {**job.params, **inputs}.items()}
    node = tracer.add("job", job._name, args, schema=schema, target=job, options=job._options, after=job._after,
                      identity=(job.type, repr(job.fields), schema), ordered=job.ordered or schema == NONE)
    return None if schema == NONE else _outputs(node)


def call_signal(tracer: Tracer, kind: Kind, signal: str, params: Mapping[str, Any], **options: Any) -> None:
    if not isinstance(signal, str):
        raise error_here("the name of a signal must be a string that is known when the workflow is pushed; put the rest in its parameters")
    args = {name: tracer.capture(value) for name, value in params.items()}
    for name, expr in args.items():
        if expr.schema.kind not in ("int", "str", "date", "datetime"):
            raise error_here(f"the signal parameter {name} is of type {expr.schema}, but must be an int, a str or a date")
    tracer.add(kind, f"{kind}_{signal}", args, target=signal, options=options, ordered=True, after_all=kind == "announce")
