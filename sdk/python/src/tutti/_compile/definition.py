"""From a workflow function to its definition.

`compile_workflow` *traces* the function, which finds its steps by calling it with placeholders. It
then *lowers* the graph, which adds steps for the expressions that the engine cannot evaluate, and
writes and connects the steps. If tracing rejects the function and the user has not set `dynamic`,
it is compiled as a *dynamic* workflow instead, with a notice that says why. That has a single step,
the *driver*, which runs the function in each run. A `FinalError` prevents that fallback, because
the dynamic workflow would fail too.

The engine has conditions on edges, and starts a step if any incoming edge is true. A Python `if`
needs "all upstream steps are done, and the condition is true". So each conditional step gets a
*gate*: a NoOp that always runs, receives the incoming edges, and evaluates the condition.
Downstream steps also get an edge from the gate, so that a branch which is not taken does not skip
the rest of the workflow.

If two branches make the same calls in different orders, the shared steps would form a cycle. The
function is then traced again, with separate steps for each branch.
"""

from __future__ import annotations

import copy
import functools
import inspect
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from tutti._api.options import HOOK_OPTIONS, OptionError, StepOptions, check_options
from tutti._api.workflow import DeclaredWorkflow
from tutti._cache.ignored import CACHE_OPTIONS
from tutti._compile.code import CodeReferences
from tutti._compile.conversions import conversion_notices
from tutti._compile.dynamic import SUBWORKFLOWS_PARAM, complete_driver, driver_node, driver_notices
from tutti._compile.entry_module import EntryModule
from tutti._compile.fallback import fallback_notice
from tutti._compile.fingerprint import FINGERPRINT_PARAM, Fingerprints
from tutti._compile.frozen_values import FrozenVariableError, frozen_notices
from tutti._compile.hooks import hook_nodes
from tutti._compile.literal_references import warn_of_literal_references
from tutti._compile.lower import lower
from tutti._compile.names import assign_names
from tutti._compile.reads import GATE_PARAM, OrderConflict, Reads
from tutti._compile.server_defaults import with_canonical_signal_names
from tutti._compile.steps import Json, StepWriter
from tutti._compile.workflow_options import signal_sources, workflow_json
from tutti._files.wiring import Wiring
from tutti._project.layout import list_files
from tutti._project.settings import check_settings, project_root, source_file
from tutti._project.variables import with_project_secrets
from tutti._trace.cleanups import check_cleanups
from tutti._trace.expr import Argument
from tutti._trace.frames import FinalError, function_location
from tutti._trace.graph import Node
from tutti._trace.merge import merge_paths
from tutti._trace.paths import trace_paths
from tutti._trace.reads import OutsideRead
from tutti._trace.script import user_file_of
from tutti._trace.shared import Outside
from tutti._values.names import module_of_file
from tutti._values.params import param_name
from tutti._values.signature import workflow_schemas
from tutti.errors import DefinitionError, EncodingError

_USE_DYNAMIC = (
    "To run the function with real values instead of tracing it, use @tutti.workflow(dynamic=True)"
)
# Returns the absolute paths of the project's files that the push packs for a workflow.
PushedFiles = Callable[[DeclaredWorkflow], list[str]]


@dataclass
class Compiled:
    workflow: DeclaredWorkflow
    definition: Json
    code: CodeReferences
    subworkflows: list[DeclaredWorkflow]
    # Text for the user: why the workflow has fallen back to dynamic, advice for a dynamic function,
    # the arguments whose parameters have other names, and what the definition keeps from the push.
    notice: str = ""
    warnings: tuple[str, ...] = ()  # Only in an export for the CLI.

    def version_pointers(self) -> Iterator[tuple[str, str]]:
        """For each subworkflow step, the JSON pointer of its version, and the ID of its workflow."""

        def search(steps: list[Json], pointer: str) -> Iterator[tuple[str, str]]:
            for index, entry in enumerate(steps):
                ((kind, step),) = entry.items()
                if kind == "subworkflow":
                    yield (
                        f"{pointer}/{index}/{kind}/params/subworkflow_version/value",
                        step["params"]["subworkflow_id"]["value"],
                    )
                # The driver of a dynamic workflow lists its subworkflows in a parameter.
                for key, pin in (
                    step.get("params", {}).get(SUBWORKFLOWS_PARAM, {}).get("value", {}).items()
                ):
                    yield (
                        f"{pointer}/{index}/{kind}/params/{SUBWORKFLOWS_PARAM}/value/{key}/value/subworkflow_version/value",
                        pin["value"]["name"]["value"],
                    )
                yield from search(step.get("steps", []), f"{pointer}/{index}/{kind}/steps")

        return search(self.definition["workflow"]["steps"], "/workflow/steps")


def _check_handlers(upstream: dict[Node, list[Node]]) -> None:
    """Rejects a step that directly follows a failure handler, which is a step with a trigger rule
    such as `one_failed`.

    The handler is skipped in a successful run, and the skip would propagate to the step.
    """
    for node, sources in upstream.items():
        for source in () if node.has_rule else sources:
            if (rule := source.options.get("trigger_rule", "").lower()) in (
                "one_failed",
                "all_failed",
                "all_skipped",
            ):
                raise DefinitionError(
                    f"a step with trigger_rule={rule!r} is skipped if the steps before it succeed, and so would be what follows it "
                    f"({node.id}). Use on_failure=, make it the last statement, or give the next step a rule",
                    source.location,
                )


def _connect(
    steps: dict[Node, Json], gates: dict[Node, Json], upstream: dict[Node, list[Node]]
) -> None:
    """Writes the transitions. `steps` and `gates` have the JSON of each node and of its gate, if
    any.
    """

    def add_edge(source: Json, target: Json, condition: str = "true") -> None:
        source.setdefault("transition", {"successors": {}})["successors"][target["id"]] = condition

    for node, step in steps.items():
        if node.has_rule and any(other in gates for other in (node, *upstream[node])):
            raise DefinitionError(
                "a step with trigger_rule cannot be inside `if`, or directly after a step that is. Use `try` and `finally`",
                node.location,
            )
        if node in gates:
            add_edge(gates[node], step, GATE_PARAM)
        for source in upstream[node]:
            add_edge(steps[source], gates.get(node, step))
            # A gate always runs, so its edge lets the step start although the conditional step did not run.
            if source in gates:
                add_edge(gates[source], gates.get(node, step))


def _write_steps(
    nodes: list[Node],
    arguments: list[str],
    defaults: StepOptions,
    code: CodeReferences,
    entry: EntryModule,
) -> list[Json]:
    """Returns the JSON of the top-level steps, with the bodies of loops nested in them."""
    files = Wiring(nodes)
    reads = Reads(assign_names(nodes := files.nodes, arguments))
    writer = StepWriter(reads, defaults, code, files, entry)
    written = {node: writer.write(node) for node in nodes}
    gates = {node: writer.write_gate(node) for node in nodes if node.condition is not None}
    writer.finish_plans()
    upstream = reads.direct_upstream(nodes)  # Fingerprints need an order without cycles.
    _check_handlers(upstream)
    fingerprints = Fingerprints(nodes)
    for node, (_, step) in written.items():
        if "runs_on" not in step:  # A restart keeps no result of a hook.
            step.setdefault("params", {})[FINGERPRINT_PARAM] = {
                "type": "STRING",
                "value": fingerprints.of_step(node),
            }
    for node, gate in gates.items():
        gate["params"][FINGERPRINT_PARAM] = {"type": "STRING", "value": fingerprints.of_gate(node)}
    _connect({node: step for node, (_, step) in written.items()}, gates, upstream)

    def body(parent: Node | None) -> list[Json]:
        steps = []
        for node in (node for node in nodes if node.parent is parent):
            kind, step = written[node]
            if kind in ("foreach", "while"):
                step["params"] |= reads.loop_inputs[node]
                # A loop whose body calls no steps gets a NoOp, so that the body is not empty.
                step["steps"] = body(node) or [{"step": {"id": f"{node.id}_item", "type": "NoOp"}}]
            steps += [{"step": gates[node]}, {kind: step}] if node in gates else [{kind: step}]
        return steps

    return body(None)


class _Untraceable(Exception):
    """Tracing has rejected the function, which may still work as a dynamic workflow. The argument
    is the DefinitionError.
    """


def _trace_graph(
    workflow: DeclaredWorkflow,
    arguments: dict[str, Argument],
    outside: Outside,
    separates_branches: bool = False,
) -> tuple[list[Node], list[Json], CodeReferences]:
    """Traces and writes the function. After an OrderConflict, tries once more with
    separate steps.
    """
    try:
        nodes = merge_paths(trace_paths(workflow.function, arguments, outside, separates_branches))
        check_cleanups(nodes, workflow.settings.get("step_defaults", {}).get("failure_mode", ""))
    except DefinitionError as error:
        raise error if isinstance(error, OptionError) else _Untraceable(error) from None
    if not nodes:
        raise DefinitionError(
            f"the workflow {workflow.id} calls no steps. Decorate the functions that it calls with @tutti.step",
            function_location(workflow.function),
        )
    try:
        return _write_graph(workflow, arguments, nodes)
    except OrderConflict as error:
        if separates_branches:
            raise _Untraceable(error) from None
    return _trace_graph(workflow, arguments, outside, separates_branches=True)


def _write_graph(
    workflow: DeclaredWorkflow, arguments: dict[str, Argument], nodes: list[Node]
) -> tuple[list[Node], list[Json], CodeReferences]:
    hooks = list(hook_nodes(workflow.settings, arguments, function_location(workflow.function)))
    hooks += [
        hook for node in nodes for hook in hook_nodes(node.options, arguments, node.location, node)
    ]
    nodes = lower(nodes + hooks, list(arguments))
    entry, path = EntryModule.of(workflow), user_file_of(workflow.function.__module__)
    code = CodeReferences(workflow_module=entry.name or (path and module_of_file(path)[1]))
    steps = _write_steps(
        nodes, list(arguments), workflow.settings.get("step_defaults", {}), code, entry
    )
    return nodes, steps, code


def _project_files(workflow: DeclaredWorkflow) -> list[str]:
    function = workflow.function
    return list_files(project_root(function)).included if source_file(function) else []


def compile_workflow(
    workflow: DeclaredWorkflow, pushed_files: PushedFiles | None = None, may_freeze: bool = False
) -> Compiled:
    """Returns the definition. Without the option `dynamic`, a function that cannot be traced
    becomes a dynamic workflow.

    So does one that reads anything but its `pushed_files`. If it has to be traced, as with
    `may_freeze`, the notice names those reads.
    """
    check_settings(workflow.function, workflow.settings)
    outside = Outside(
        functools.partial(pushed_files or _project_files, workflow),
        may_freeze or "dynamic" in workflow.settings,
    )
    try:
        return _compile(workflow, outside)
    except _Untraceable as untraceable:
        error, advice = untraceable.args[0], _USE_DYNAMIC
    if "dynamic" not in workflow.settings and not isinstance(error, FinalError):
        (dynamic := copy.copy(workflow)).settings = workflow.settings | {"dynamic": True}
        try:
            compiled = _compile(dynamic, outside)
            return replace(
                compiled,
                notice=f"{fallback_notice(workflow.function, error)}\n{compiled.notice}".rstrip(),
            )
        except FrozenVariableError:
            raise
        except DefinitionError as obstacle:
            if isinstance(error, OutsideRead):
                return compile_workflow(workflow, pushed_files, may_freeze=True)
            advice = f"It does not fall back to dynamic=True, because {obstacle.message}"
    raise DefinitionError(f"{error.message}. {advice}", error.location) from error.__cause__


def _compile(workflow: DeclaredWorkflow, outside: Outside) -> Compiled:
    function = workflow.function
    location = function_location(function)
    for name in ("dynamic", "import_in_steps", "validate_parameters"):
        if not isinstance(value := workflow.settings.get(name, False), bool):
            raise DefinitionError(
                f"the option {name} must be True or False, not {value!r}", location
            )
    is_dynamic = workflow.settings.get("dynamic", False)
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise DefinitionError(
            "a workflow must be a plain function, not a generator. Return a list", location
        )
    if inspect.iscoroutinefunction(function) and not is_dynamic:
        raise _Untraceable(
            DefinitionError(
                "a traced workflow must be a plain function. Call async steps without `await`",
                location,
            )
        )
    if "uses" in workflow.settings and not is_dynamic:
        raise DefinitionError("the option uses needs dynamic=True", location)
    defaults = workflow.settings.get("step_defaults", {})
    check_options(defaults, StepOptions)
    if per_step := defaults.keys() & {
        *HOOK_OPTIONS,
        "depends_on_past",
        "wait_timeout",
        "trigger_rule",
        "limits",
        *CACHE_OPTIONS,
    }:
        raise DefinitionError(
            f"step_defaults cannot have {min(per_step)}; set it on each step", location
        )
    try:
        schemas = workflow_schemas(function)
        properties, fields = workflow_json(function, workflow.settings, schemas)
    except (ValueError, TypeError, EncodingError) as error:
        raise DefinitionError(f"workflow {workflow.id}: {error}", location) from None
    workflow, sources = with_project_secrets(workflow), signal_sources(workflow.settings)
    arguments = {
        name: Argument(name, schema, sources.get(name, "")) for name, schema in schemas.items()
    }
    if is_dynamic:
        nodes, steps, code = _write_graph(workflow, arguments, [driver_node(workflow, arguments)])
        subworkflows = complete_driver(steps[0]["step"], workflow, code)
    else:
        nodes, steps, code = _trace_graph(workflow, arguments, outside)
        warn_of_literal_references(nodes, arguments)
        subworkflows = [node.target for node in nodes if node.kind == "workflow"]
    definition = {
        "properties": properties,
        "workflow": {
            "tutti": 1,
            "id": workflow.id,
            **with_canonical_signal_names(fields),
            "steps": steps,
        },
    }
    renamed = [
        f"{location}: to set the argument {name}, use the parameter {param_name(name)}"
        for name in schemas
        if name != param_name(name)
    ]
    advice = driver_notices(function) if is_dynamic else ()
    frozen = frozen_notices(function, None if is_dynamic else outside, definition)
    converted = conversion_notices(function, schemas, nodes)
    notice = "\n".join(dict.fromkeys([*advice, *renamed, *frozen, *converted]))
    return Compiled(workflow, definition, code, subworkflows, notice)
