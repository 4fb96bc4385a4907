"""Writes the JSON of each step.

`StepWriter.write` takes a node that `lower` has prepared, and has one method for each kind. A
Python step gets its arguments as a *plan*, a JSON expression that the step itself evaluates (see
`plan`). The plan also carries the settings that only this package reads. All other kinds get
parameters, which are constants or expressions of the engine (`_param`). `definition` then adds the
edges, and nests the bodies of loops.

Writing a step has two side effects. Each read registers an edge in `Reads`, and each function,
class or file that the step needs goes into `CodeReferences`, from which the *bundle*, the archive
of the workflow's code, is built.

A reader can also change how its source stores a result: a value that the engine reads must not
become a blob. The plans are therefore serialized last, in `finish_plans`. Literal strings go
through `escape`, because the engine would otherwise interpolate `${...}` in the user's data.
"""

from __future__ import annotations

import inspect
import json
import os
import re
from collections.abc import Mapping
from typing import Any

from tutti._api.job import ProjectFile, Reference
from tutti._cache.files import FILES_INPUT
from tutti._cache.ignored import (
    check_ignored_arguments,
    exempt_files,
    ignored_arguments,
    ignored_signals,
    with_cache_key,
)
from tutti._compile.code import CachedCall, CodeReferences
from tutti._compile.entry_module import EntryModule
from tutti._compile.fingerprint import project_files
from tutti._compile.forms import State, TableOf
from tutti._compile.limits import KEY_PREFIX, item_field_params, limits_field
from tutti._compile.plan import PlanWriter, gathered_steps, plan_text
from tutti._compile.reads import GATE_PARAM, Reads, may_be_nan, state_code
from tutti._compile.resources import RESOURCE_OPTIONS, compatible_defaults
from tutti._compile.sel import render
from tutti._compile.server_defaults import (
    add_job_defaults,
    add_output_defaults,
    canonical_signal_name,
)
from tutti._compile.step_options import (
    CALLER_TYPES,
    applies,
    apply_step_options,
    duration_json,
    reuses_interpreter,
)
from tutti._files.wiring import Wiring
from tutti._runtime import missing_variables
from tutti._runtime.context import CONTEXT_FIELDS, CONTEXT_PARAM, RUN_PARAM
from tutti._runtime.retries import exception_names
from tutti._trace.clock import clock_default
from tutti._trace.computable import Leaf, as_leaf
from tutti._trace.expr import Collection, Expr, Item, Literal, Output
from tutti._trace.frames import warn_at
from tutti._trace.graph import Node
from tutti._values.exact import UNTRUSTED
from tutti._values.names import PICKLED_MODULE, name_of
from tutti._values.params import RESERVED_NAMES, escape
from tutti._values.schema import SCALAR_TYPES, SEQUENCE_KINDS, Schema
from tutti.errors import DefinitionError, EncodingError

Json = dict[str, Any]

# The steps that get a parameter as it is, without Python code that decodes it.
_FOREIGN_KINDS = ("job", "wait_for", "announce")
# The types whose values cannot contain the user's objects. Files and bytes are not among them,
# because a library may unpickle them.
_PLAIN_KINDS = frozenset(
    {
        *SCALAR_TYPES,
        *SEQUENCE_KINDS,
        "none",
        "optional",
        "tuple",
        "dict",
        "timedelta",
        "decimal",
        "uuid",
    }
)
# An expression for "workflow/instance/run", with which a step fetches the results of a loop.
_RUN_ADDRESS = " + '/' + ".join(
    f"params.getFromInstance('{name}')"
    for name in ("workflow_id", "workflow_instance_id", "workflow_run_id")
)


def _text(value: str) -> Json:
    return {"type": "STRING", "value": escape(value)}


def _map(entries: Json) -> Json:
    return {"type": "MAP", "value": entries}


def _argument_schemas(node: Node) -> list[Schema]:
    return [
        schema
        for expr in node.args.values()
        for part in expr.walk()
        for schema in part.schema.walk()
    ]


class StepWriter:
    def __init__(
        self,
        reads: Reads,
        defaults: Mapping[str, Any],
        code: CodeReferences,
        files: Wiring,
        entry: EntryModule,
    ) -> None:
        """`defaults` are the workflow's `step_defaults`. `files` adds the settings that pass files
        between steps, and `entry` decides whether a step imports the workflow's module.
        """
        # The plan of each Python step, and the parameter that will hold it.
        self.plans: dict[Node, tuple[Json, Json]] = {}
        self._reads = reads
        self._defaults = defaults
        self._code = code
        self._entry = entry
        self._gathered = gathered_steps(files.nodes)
        self._files = files

    def write(self, node: Node) -> tuple[str, Json]:
        """The kind of step and its fields, without transitions and without the body of a loop."""
        for upstream in node.after:
            self._reads.order(upstream, node)
        write = {
            "python": self._python,
            "evaluate": self._python,
            "split": self._python,
            "worker": self._worker,
            "job": self._job,
            "workflow": self._subworkflow,
            "foreach": self._foreach,
            "while": self._while,
        }.get(node.kind, self._noop)
        try:
            step: Json = {"id": node.id, **write(node)}
        except (ValueError, TypeError, EncodingError) as error:
            raise DefinitionError(f"step {node.id}: {error}", node.location) from None
        if node.kind in ("evaluate", "split", "value", "next", "marker"):
            step["generated"] = True
        self._files.complete(node, step, self.plans[node][0] if node in self.plans else {})
        if node.hook_for:
            step["hook_for"] = node.hook_for.id
        if node.is_result:  # For clients that do not have the workflow function.
            step["params"]["value_type"] = _text(json.dumps(node.schema.to_json()))
        return {"workflow": "subworkflow", "foreach": "foreach", "while": "while"}.get(
            node.kind, "step"
        ), step

    def write_gate(self, node: Node) -> Json:
        """Returns the NoOp that evaluates the condition of a step.

        A step starts if any one of its incoming edges is true, so all edges end at a NoOp, and only
        that one decides.
        """
        assert node.condition is not None
        return {
            "id": node.gate_id,
            "type": "NoOp",
            "generated": True,
            "params": {GATE_PARAM: self._param(node.condition, node)},
        }

    def finish_plans(self) -> None:
        """Serializes each plan into its step. Call it after all steps are written.

        Whether a result must stay inline is known only when all its readers are written.
        """
        for node, (plan, param) in self.plans.items():
            flags = {
                name: True
                for name in ("inline", "as_text", "whole_blobs", "is_hint")
                if getattr(node, name)
            }
            is_generated = node.kind in ("evaluate", "split")
            if is_generated and not node.as_text:
                flags["keeps_types"] = True
            param |= _text(plan_text(with_cache_key(plan | flags, node.options)))

    def _param(self, expr: Expr, node: Node) -> Json:
        """Returns the JSON of a parameter of `node`: a map, a constant or an expression of the
        engine.

        `lower` has made sure that the engine can evaluate `expr`, and that a Collection is a dict
        with constant string keys.
        """
        if isinstance(expr, Collection):
            entries = {
                pair.parts[0].value: self._param(pair.parts[1], node)
                for pair in expr.parts
                if isinstance(pair, Collection) and isinstance(pair.parts[0], Literal)
            }
            if all(
                entry["type"] == "STRING" and "value" in entry for entry in entries.values()
            ) and not project_files(expr):
                return {
                    "type": "STRING_MAP",
                    "value": {escape(name): entry["value"] for name, entry in entries.items()},
                }
            return _map(entries)
        if isinstance(expr, Literal):
            value = (
                str(expr.value)
                if isinstance(expr.value, Reference)
                else escape(json.loads(expr.text))
            )
            param = {"type": expr.schema.param_type, "value": value}
            if isinstance(expr.value, ProjectFile):
                if not os.path.exists(expr.value):
                    raise ValueError(f"the file {expr.value} does not exist")
                self._code.file_params.append((param, expr.value))
            return param

        def read(leaf: Leaf | TableOf) -> str:
            """Returns the engine's code for an argument, an item or an output, or for its *table*,
            which restores the Python types that a parameter loses.
            """
            if isinstance(leaf, TableOf):
                source = as_leaf(leaf.parts[0])
                assert source is not None
                table = self._reads.table_code(source, node)
                return (
                    f"({table} == '' ? '' : '{UNTRUSTED}' + {table})"
                    if leaf.is_untrusted
                    else table
                )
            # In a condition, parse the float from its JSON, because NaN is reported as a string.
            if may_be_nan(leaf) and expr.schema.kind == "bool":
                return f"Double.parseDouble({self._reads.code(leaf, node, as_json=True)}.replace('\"', ''))"
            if (
                isinstance(leaf, Output)
                and leaf.schema.is_native
                and not node.is_result
                and node.kind != "value"
            ):
                # The engine itself needs this value, so its step must not store it as a blob.
                leaf.node.inline = True
            code = self._reads.code(leaf, node)
            # A datetime item can have a suffix in brackets (see `_distinct_values` in
            # tutti._values.items). Steps without Python get the item without it.
            may_be_marked = (
                isinstance(leaf, Item)
                and leaf.schema.kind == "datetime"
                and node.kind in _FOREIGN_KINDS
            )
            return f"{code}.replaceAll('\\\\[.*', '')" if may_be_marked else code

        if isinstance(expr, State):
            return {
                "type": "STRING",
                "expression": state_code(*(render(part, read) for part in expr.parts)),
            }
        return {
            "type": expr.schema.param_type if expr.schema.is_native else "STRING",
            "expression": render(expr, read),
        }

    def _params(self, node: Node) -> Json:
        return {name: self._param(expr, node) for name, expr in node.args.items()}

    def _with_options(self, step: Json, step_type: str, node: Node) -> Json:
        """Adds the node's options and the applicable defaults to `step`, and rejects
        invalid ones.
        """
        defaults = {
            name: value
            for name, value in self._defaults.items()
            if step_type not in CALLER_TYPES and applies(name, step_type)
        }
        # A generated step must not take the permits or resources of the user's steps, and its
        # failure must not be ignored.
        if node.kind in ("evaluate", "split"):
            defaults = {
                name: value
                for name, value in defaults.items()
                if name not in ("tags", "failure_mode", *RESOURCE_OPTIONS)
            }
        defaults = compatible_defaults(defaults, node.options)
        options = node.options if node.driver else defaults | node.options
        step |= limits_field(node)
        if item_fields := item_field_params(node):
            step["params"] |= item_fields
        apply_step_options(step, step_type, options)
        if step.get("depends_on_past"):
            step["waits_for_past"] = True
        if step_type.lower() not in ("worker", *CALLER_TYPES):
            add_output_defaults(step)
        if (
            isinstance(factor := options.get("backoff_factor"), float)
            and not factor.is_integer()
            and node.location
        ):
            warn_at(f"backoff_factor={factor} is rounded down; write a whole number", node.location)
        if options.get("cache") and options.get("cache_files") and FILES_INPUT not in node.args:
            raise ValueError(
                "the option cache_files applies only to a function that is not a hook and has no trigger_rule"
            )
        if "cache_ignore" in options and node.kind != "python":
            raise ValueError("the option cache_ignore applies only to a function")
        if "retry_on" in node.options and (
            node.kind != "python" or not options.keys() & {"retries", "extra"}
        ):
            raise ValueError("the option retry_on applies only to a function with retries")
        if "retry_on" in options and node.kind == "python":
            self.plans[node][0]["retry_on"] = exception_names(options["retry_on"], node.location)
        if options.get("warm") is False:
            step["params"]["python"]["value"]["warm"] = {"type": "BOOLEAN", "value": False}
        if reuses_interpreter(options, is_default="reuse" not in node.options):
            step["params"]["python"]["value"]["reuse"] = {"type": "BOOLEAN", "value": True}
        return step

    def _note_schemas(self, schemas: list[Schema]) -> None:
        """Notes the classes and the kinds of values in the types, so that the bundle
        supports them.
        """
        parts = [part for schema in schemas for part in schema.walk()]
        self._code.names |= {part.cls for part in parts if part.cls}
        self._code.kinds |= {part.kind for part in parts}

    def _python(self, node: Node) -> Json:
        """Writes a step that calls a function, or a generated step that only evaluates its plan."""
        writer = PlanWriter(node, self._reads, self._gathered)
        plan: Json = {
            "args": writer.write_arguments(ignored_arguments(node.options)),
            "returns": node.schema.to_json(),
            "in_project": True,
        }
        plan["args"].pop(FILES_INPUT, None)  # Only the cache key reads this input.
        self._note_schemas([node.schema, *node.items, *_argument_schemas(node)])
        self._code.names |= writer.names
        self._code.files |= writer.files
        step: Json = {"type": "Python"}
        function = "tutti._runtime.plan:identity"
        if node.kind == "python":
            function = name_of(node.function)
            self._code.names.add(function)
            parameters = inspect.signature(node.target.function).parameters.values()
            if node.driver:
                plan["driver"] = node.driver
            elif any(
                parameter.kind not in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY)
                for parameter in parameters
            ):
                # The plan has arguments by name, so the step must map them to `*args`, `**kwargs`
                # and positional-only parameters.
                plan["bind"] = True
            if node.parent and node.parent.kind == "while":
                plan["repeated"] = True
            if summary := (inspect.getdoc(node.target.function) or "").partition("\n\n")[0]:
                step["description"] = summary[:1000]
        elif node.kind == "split":
            plan["split"] = node.items[0].to_json()
        # The server accepts only identifiers, but a file such as daily-report.py can be imported too.
        shown = re.sub(r"(?<!\w)(?=\d)|[^\w.:]", "_", function, flags=re.ASCII)
        if shown != function:
            plan["function"] = function
        settings = {
            "function": _text(shown),
            **({"args": _map(writer.inputs)} if writer.inputs else {}),
            "runner": {},
        }
        self.plans[node] = (plan, settings["runner"])
        step["params"] = {"python": _map(settings)}
        step["params"] |= {
            name: self._param(expr, node)
            for name, expr in node.args.items()
            if name.startswith(KEY_PREFIX)
        }
        if writer.gathers:
            step["params"][RUN_PARAM] = {"type": "STRING", "expression": _RUN_ADDRESS}
        if node.kind == "python":
            step["params"][CONTEXT_PARAM] = {
                "type": "STRING",
                "expression": " + '/' + ".join(CONTEXT_FIELDS),
            }
        self._code.python_settings.append(settings)
        self._code.bundled_params.append(step["params"])
        self._with_options(step, "Python", node)
        if node.kind == "python":
            own_module = (
                "" if function.startswith(f"{PICKLED_MODULE}:") else node.target.function.__module__
            )
            plan |= self._entry.plan(node.target.function, own_module)
            # The differences from a plain call that the step must look for in the run, and warn
            # about. See tutti._runtime.observer.
            watch = {
                "reread": node.reread,
                "follows_seed": node.follows_seed,
                "exempt_files": "cache" in step and exempt_files(node.options),
                "unkeyed_clock": "cache" in step
                and bool(
                    clock_default(
                        node.target.function, [*node.args, *ignored_arguments(node.options)]
                    )
                ),
                "warnings": sorted(
                    node.warnings
                    | self._entry.missed_state(node.target.function, bool(node.driver))
                ),
                "variables": list(missing_variables.guarded),
            }
            plan |= (
                {"watch": {name: value for name, value in watch.items() if value}}
                if any(watch.values())
                else {}
            )
            check_ignored_arguments(node.options, node.target.function)
            if ignored := [*writer.ignored_inputs, *ignored_signals(node.options)]:
                step.get("cache", {}).update(ignore=ignored)
            self._note_call(
                step,
                node,
                {function, *writer.names, *(f"{module}:" for module in plan.get("imports", ()))},
            )
        elif any(schema.kind not in _PLAIN_KINDS for schema in _argument_schemas(node)):
            # A property or an operator runs the user's code.
            plan |= self._entry.plan(None, "")
        if "imports" in plan:
            self._code.entry_module = self._entry.module
        return step

    def _note_call(self, step: Json, node: Node, names: set[str]) -> None:
        """Notes which code the step uses, for its cache key and its checkpoints.

        `names` are functions and classes as `module:name`, and imported modules as `module:`.
        """
        arguments = _argument_schemas(node)
        names |= {schema.cls for schema in (*arguments, *node.schema.walk()) if schema.cls}
        # The second field says that an argument may contain the user's objects. With `cache_ignore`
        # it is always set, so that the type of an ignored argument does not change the key.
        call = CachedCall(
            frozenset(names),
            bool(node.options.get("cache_ignore"))
            or any(schema.kind not in _PLAIN_KINDS for schema in arguments),
        )
        self._code.calls.append((step["params"], call))
        # A cached step does not get the context of the run, because its key does not cover that.
        if "cache" in step:
            del step["params"][CONTEXT_PARAM]
            step["cache"] = {"name": node.target.function.__name__, "inputs": []} | step["cache"]
            self._code.cached.append((step["cache"], call))
            self.plans[node][0]["cached"] = call.plan(self._code.workflow_module)

    def _worker(self, node: Node) -> Json:
        if taken := node.args.keys() & (RESERVED_NAMES - {"env", "script", "command"}):
            raise ValueError(f"a worker cannot have an argument named {min(taken)}; rename it")
        if any(part.kind == "pickle" for part in node.schema.walk()):
            raise ValueError(
                "the result of a worker cannot be a pickle; return plain data, a data frame or an array"
            )
        self._note_schemas([node.schema])
        return self._with_options(
            {"type": "Worker", "sub_type": node.target.step_type, "params": self._params(node)},
            "Worker",
            node,
        )

    def _job(self, node: Node) -> Json:
        job = node.target
        step = {"type": job.type, **job.fields, "params": self._params(node)}
        # `_param` writes a dict of strings as STRING_MAP, but most settings of a job must be a MAP.
        for name, param in step["params"].items():
            if (
                name in job.params
                and param["type"] == "STRING_MAP"
                and name not in ("env", "hook_body")
            ):
                step["params"][name] = _map(
                    {
                        key: {"type": "STRING", "value": value}
                        for key, value in param["value"].items()
                    }
                )
        # Without `strict`, a notebook would not get an empty string, or an argument named owner.
        if job.type == "Notebook" and "notebook" in step["params"]:
            step["params"]["notebook"]["strict"] = True
        if job.type.lower() not in ("worker", *CALLER_TYPES):
            add_job_defaults(step, job.params)
        if job.bundle:
            self._code.bundled_params.append(step["params"])
        return self._with_options(step, job.type, node)

    def _subworkflow(self, node: Node) -> Json:
        params = {
            name: param | {"interpolate_once": True} if "$" in str(param.get("value")) else param
            for name, param in self._params(node).items()
        }
        params |= {"subworkflow_id": _text(node.target.id), "subworkflow_version": _text("default")}
        return self._with_options({"explicit_params": True, "params": params}, "subworkflow", node)

    def _foreach(self, node: Node) -> Json:
        lists = {}
        columns = list(zip(node.item_names, node.args.values(), strict=True))
        # The engine varies the first parameter fastest, and itertools.product the last. Rows keep
        # their order, because the first column names an iteration.
        for name, expr in columns if node.options.get("rows") else reversed(columns):
            if isinstance(expr, Literal) and isinstance(span := expr.value, range):
                lists[name] = {
                    "type": "LONG_ARRAY",
                    "expression": f"Util.intsBetween({span.start}, {span.stop}, {span.step});",
                }
            else:
                lists[name] = self._param(expr, node)
        step: Json = {
            "params": {
                "loop_params": _map(lists) | ({"rows": True} if node.options.get("rows") else {})
            }
        }
        if node.options.get("skip_failed") or node.options.get("fill_failed"):
            if "max_failures" in node.options:
                raise ValueError(
                    "skip_failed and fill_failed run all iterations, so they cannot be combined with max_failures"
                )
            step |= {"max_failures": "all", "failure_mode": "IGNORE_FAILURE"}
        return step | {
            name: node.options[name]
            for name in ("concurrency", "max_failures")
            if name in node.options
        }

    def _while(self, node: Node) -> Json:
        initial = dict(zip(node.item_names, self._params(node).values(), strict=True))
        # A while loop has two parameters, the state and `done`, and runs until `done` is true.
        return {"condition": f"!{node.item_names[1]}", "params": {"loop_params": _map(initial)}}

    def _noop(self, node: Node) -> Json:
        """Writes the kinds that are NoOp steps: waits for signals, announcements, the markers
        around `try` and `finally`, held values, and the `next` step that sets the state of a while
        loop.
        """
        params = self._params(node)
        if node.kind == "wait_for":
            signal, match = (
                escape(canonical_signal_name(node.target)),
                {key: {"param": param, "operator": "="} for key, param in params.items()},
            )
            limit = {
                name: duration_json(value)
                for name, value in node.options.items()
                if name != "offsets"
            }
            dates = {
                name: value
                for name, value in (
                    ("any_date_format", bool(match)),
                    ("offsets", node.options.get("offsets")),
                )
                if value
            }
            return {
                "type": "NoOp",
                "signal_dependencies": [{"name": signal, "match_params": match, **dates}],
                **limit,
            }
        if setup := node.options.get("teardown_of"):
            return {"type": "NoOp", "lifecycle": "TEARDOWN", "requires_success": [setup.id]}
        if node.options.get("is_setup"):
            return {"type": "NoOp", "lifecycle": "SETUP"}
        if node.kind == "announce":
            return {
                "type": "NoOp",
                "signal_outputs": [
                    {"name": escape(canonical_signal_name(node.target)), "params": params}
                ],
            }
        if node.kind == "next" and node.parent:
            params = dict(zip(node.parent.item_names, params.values(), strict=True))
        return {"type": "NoOp", "params": params}
