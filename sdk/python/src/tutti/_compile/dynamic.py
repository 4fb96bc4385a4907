"""The definition of a dynamic workflow has one step, the driver. The push does not call the
function, but looks at what its code names.

The driver is a Python step that runs the function with real values (see `tutti._dynamic`). It has a
long timeout and many retries, because it waits for all calls, and is replayed if its process is
lost.

Some facts must be in the definition before any call exists: the secrets, connections and worker
types that the calls may use (`uses`), and the subworkflows to push with it. `complete_driver` finds
them in the steps that the function can reach, and in literal options in its source. It misses a
name that is computed in the run, which the user must list in `uses`.
"""

from __future__ import annotations

import ast
import contextlib
import sys
from collections.abc import Iterator, Mapping
from types import FunctionType
from typing import Any

from tutti._api.configurable import Configurable
from tutti._api.job import Job
from tutti._api.step import Step
from tutti._api.worker import Worker
from tutti._api.workflow import DeclaredWorkflow
from tutti._cache.files import placement_of
from tutti._compile.code import CodeReferences
from tutti._compile.loop_rewrite import with_parallel_loops
from tutti._compile.step_options import setting_param
from tutti._compile.unrecorded_reads import unrecorded_reads
from tutti._compile.workflow_options import DEFAULT_CONCURRENCY, one_or_many, signal_sources
from tutti._project.late_workflows import late_workflows
from tutti._runtime.retries import exception_names
from tutti._trace.accesses import definition_of
from tutti._trace.expr import BUILTINS, Expr
from tutti._trace.frames import format_location, function_location
from tutti._trace.frozen import freeze
from tutti._trace.graph import Node
from tutti._trace.heap import own_functions, walk
from tutti._trace.ownership import is_importable, is_own_function
from tutti._trace.source import source_of
from tutti._values.codec import Codec
from tutti._values.names import name_of
from tutti._values.schema import ANY
from tutti._values.signature import result_schema
from tutti.errors import DefinitionError

DRIVER_MODULE = "tutti._dynamic.driver"
SUBWORKFLOWS_PARAM = "tutti_subworkflows"
BUILT_IN_PREFIX = "tutti_built_in_"
APPROVAL_IN_SUBWORKFLOW = (
    "a dynamic workflow cannot ask for an approval itself, because the server must know which steps it guards. Put the "
    "approval and those steps into a traced workflow, and call that"
)
# The defaults that decide whether the workflow's module can be imported, and where.
DRIVER_DEFAULTS = (
    "env",
    "secrets",
    "project_secrets",
    "image",
    "kubernetes",
    "labels",
    "run_as",
    "sandbox",
    "warm",
    "priority",
    "packages",
)
# The retries are for a process that is killed. An exception of the function is not retried, because
# the driver marks it as final.
_DRIVER_OPTIONS = {
    "timeout": "120d",
    "retries": 5,
    "platform_retries": 99,
    "backoff": 1,
    "backoff_max": 60,
}


def driver_node(workflow: DeclaredWorkflow, arguments: Mapping[str, Expr]) -> Node:
    """Returns the only step of the workflow. Its ID is `result`, where clients read the result.

    `node.driver` has the settings that `tutti._dynamic.driver` reads in the run.
    """
    source_of.cache_clear()
    function, defaults = workflow.function, dict(workflow.settings.get("step_defaults", {}))
    options: dict[str, Any] = {name: defaults[name] for name in DRIVER_DEFAULTS if name in defaults}
    # With a fixed hash seed, sets of strings have the same order in each replay.
    options |= {"env": {**options.get("env", {}), "PYTHONHASHSEED": "0"}, **_DRIVER_OPTIONS}
    # This removes the GPUs from the settings of a pod, since the driver needs none.
    options |= placement_of(options)
    if options.get("sandbox", {}).get("network") is False:
        raise DefinitionError(
            "the function of a dynamic workflow needs the network to start its calls. Set this sandbox on the steps instead "
            "of in step_defaults",
            function_location(function),
        )
    node = Node(
        "python",
        "result",
        None,
        function_location(function),
        result_schema(function, is_hint=True),
        workflow,
        options,
        is_result=True,
        is_hint=True,
        function=freeze(function),
        whole_blobs=True,
    )
    # The values of `tutti.run_date()` and the like come from the engine, as further arguments.
    node.args = {
        **arguments,
        **{
            BUILT_IN_PREFIX + name: expr
            for name, expr in BUILTINS.items()
            if name != "previous_business_date" or "calendar" in workflow.settings
        },
    }
    defaults |= (
        {"retry_on": exception_names(defaults["retry_on"], node.location)}
        if "retry_on" in defaults
        else {}
    )
    node.driver = {
        "step_defaults": Codec().encode(defaults, ANY),
        "signal_sources": list(signal_sources(workflow.settings)),
        "step_concurrency": workflow.settings.get("step_concurrency") or DEFAULT_CONCURRENCY,
        "has_unrecorded_reads": any(
            any(unrecorded_reads(found)) for found in own_functions([function], into_steps=False)
        ),
    }
    return node


def reachable(function: Any) -> list[Any]:
    """The steps, workflows and functions that a workflow function names, also through its helpers."""
    return [
        value
        for _, value in walk([function])
        if isinstance(value, Configurable)
        or (isinstance(value, FunctionType) and is_own_function(value))
    ]


def driver_notices(function: Any) -> Iterator[str]:
    """Yields advice about reads that a replay would not repeat, and about loops that stay
    sequential.
    """
    for found in own_functions([function], into_steps=False):
        yield from unrecorded_reads(found)
        for line, (obstacle, has_failure_options) in with_parallel_loops(found)[1].items():
            location = format_location(found.__code__.co_filename, line)
            if has_failure_options:
                raise DefinitionError(
                    f"the failure options of tutti.each need independent iterations, but {obstacle}. Use `try`",
                    location,
                )
            yield f"{location}: this tutti.each is sequential, because {obstacle}"


def _named_resources(settings: Mapping[str, Any]) -> Iterator[str]:
    """Yields entries for `uses`, such as "connection:db", from settings at any depth and their
    hooks.
    """
    for name, value in settings.items():
        if name in ("connection", "secret") and isinstance(value, str):
            yield f"{name}:{value}"
        elif name == "secrets" and isinstance(value, Mapping):
            yield from _named_resources(
                {
                    key: {"secret": entry} if isinstance(entry, str) else entry
                    for key, entry in value.items()
                }
            )
        elif isinstance(value, Mapping):
            yield from _named_resources(value)
        else:
            yield from (
                entry
                for hook in one_or_many(value)
                if isinstance(hook, Configurable)
                for entry in _resources_of(hook)
            )


def _literal_options(function: FunctionType) -> Iterator[dict[str, Any]]:
    """Yields the constant options of calls such as `tutti.sql(..., connection="db")` and
    `load.options(secrets={...})`.
    """
    for call in (
        node
        for node in ast.walk(definition_of(function.__code__) or ast.Pass())
        if isinstance(node, ast.Call)
    ):
        owner, _, name = ast.unparse(call.func).rpartition(".")
        found = function.__globals__.get(owner or name)
        is_ours = found is sys.modules["tutti"] or (
            isinstance(found, FunctionType) and found.__module__.startswith("tutti.")
        )
        if is_ours and name == "approval":
            raise DefinitionError(
                APPROVAL_IN_SUBWORKFLOW, format_location(function.__code__.co_filename, call.lineno)
            )
        for keyword in (
            call.keywords
            if is_ours or (name == "options" and isinstance(found, Configurable))
            else ()
        ):
            with contextlib.suppress(ValueError, TypeError):
                yield {keyword.arg or "": ast.literal_eval(keyword.value)}


def _resources_of(found: Any) -> Iterator[str]:
    """Yields the entries for `uses` that a step, a job or the source of a function needs."""
    if isinstance(found, Worker):
        yield f"step_type:{found.step_type}"
    elif isinstance(found, Job) and found.type == "Worker":
        yield f"step_type:{found.fields['sub_type']}"
    for settings in (
        _literal_options(found)
        if isinstance(found, FunctionType)
        else (found._options, getattr(found, "params", {}))
    ):
        yield from _named_resources(settings)


def complete_driver(
    step: dict[str, Any], workflow: DeclaredWorkflow, code: CodeReferences
) -> list[DeclaredWorkflow]:
    """Adds what the calls need from the push, and returns the subworkflows."""
    found = [
        *(named := reachable(workflow.function)),
        *late_workflows(named),
    ]
    settings = step["params"]["python"]["value"]
    settings["dynamic"] = {"type": "BOOLEAN", "value": True}
    if uses := {
        *one_or_many(workflow.settings.get("uses", [])),
        *(entry for value in found for entry in _resources_of(value)),
    }:
        settings["uses"] = setting_param(sorted(uses))
    code.driver_module = DRIVER_MODULE
    for function in (
        value.function
        for value in found
        if isinstance(value, Step) and is_importable(value.function)
    ):
        code.names.add(name_of(function))
        code.kinds.update(part.kind for part in result_schema(function, is_hint=True).walk())
    children = [
        value
        for value in found
        if isinstance(value, DeclaredWorkflow) and value.function is not workflow.function
    ]
    if children:
        # The push replaces "default" by the version that it has stored for each subworkflow.
        step["params"][SUBWORKFLOWS_PARAM] = setting_param(
            {
                f"w{index}": {
                    "name": name,
                    "subworkflow_id": name,
                    "subworkflow_version": "default",
                }
                for index, name in enumerate(sorted({child.id for child in children}))
            }
        )
    return children
