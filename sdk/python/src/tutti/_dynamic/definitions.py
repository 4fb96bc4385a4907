"""Compiles one call into the definition of a step, with the compiler of traced workflows.

In a dynamic workflow, the function runs in one step, the *driver*, which sends each call to the
server as a definition. The call becomes a graph of one node, whose arguments are known values, plus
its hooks. Options, cache keys and encodings thus mean the same in both kinds of workflow. The step
runs in the driver's bundle, and a subworkflow in the version that was pushed with it.

State that the step cannot get by importing its module, such as local functions and changed globals,
is pickled into one more input (`CallerState`). The definition is stored, so a call is rejected if a
secret occurs in it.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import json
import os
import pickle
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from tutti._cache.checkpoint_code import CheckpointCode, add_code_param
from tutti._cache.code import BundledCode
from tutti._compile.code import CODE_PARAM, CachedCall, CodeReferences
from tutti._compile.dynamic import DRIVER_MODULE, SUBWORKFLOWS_PARAM
from tutti._compile.entry_module import EntryModule
from tutti._compile.fingerprint import INPUT_OPTIONS
from tutti._compile.hooks import hook_nodes
from tutti._compile.lower import lower
from tutti._compile.names import assign_names
from tutti._compile.reads import Reads
from tutti._compile.step_options import applies
from tutti._compile.steps import Json, StepWriter
from tutti._dynamic.closure import Closure
from tutti._dynamic.fibers import current_lane
from tutti._dynamic.generators import StartedCall
from tutti._dynamic.identity import Origins
from tutti._dynamic.values import SECRET_IN_ARGUMENT, ArgumentCodec
from tutti._files.call_inputs import resolve_input_files
from tutti._files.calls import state_for_call
from tutti._files.wiring import Wiring
from tutti._runtime.call import BYTES, STATE_INPUT
from tutti._runtime.process_settings import HASH_SEED
from tutti._trace.capture import capture
from tutti._trace.expr import Expr, Known
from tutti._trace.graph import Node
from tutti._values import portable_pickle
from tutti._values.names import PICKLED_MODULE, resolve, unregister
from tutti._values.params import tree_to_param
from tutti._values.project_paths import with_bundle_paths
from tutti._values.schema import ANY
from tutti._values.secrets import Secrets
from tutti._values.signature import argument_schemas
from tutti._values.store import BlobStore
from tutti.errors import EncodingError, TuttiError


def _mark_shell_code(step: Json) -> None:
    """As in runtime/model/push_defaults.cpp. The node itself sends a mail."""
    params = step.get("params", {})
    if step.get("type") == "Shell" and "MAIL_TO" not in params.get("env", {}).get("value", ()):
        for name in params.keys() & {"script", "command"}:
            params[name] = params[name] | {"fail_fast": True}


@dataclass
class CallerState:
    """What a Python step cannot get by importing its module."""

    local_classes: dict[str, type] = field(default_factory=dict)
    changed_globals: dict[tuple[Any, str], Any] = field(default_factory=dict)
    # The variables of a step that is defined inside a function.
    closure: Closure | None = None
    # Whether the call involves a function or a class that cannot be imported, and needs
    # cloudpickle.
    has_local_code: bool = False
    # Has the states of the seeded random generators.
    call: StartedCall | None = None


class CallCompiler:
    """`params` are those of the driver, and `arguments` those of the workflow, for hooks."""

    def __init__(
        self,
        params: Mapping[str, Any],
        defaults: Mapping[str, Any],
        arguments: Mapping[str, Expr],
        store: BlobStore,
        origins: Origins,
        secrets: Secrets,
    ) -> None:
        self.defaults = defaults
        self._arguments = arguments
        self._secrets = secrets
        # By whether the reader is a Python step.
        self._codecs = {
            for_steps: ArgumentCodec(store, origins, secrets, for_steps)
            for for_steps in (False, True)
        }
        self._bundle = params["bundle"].rpartition(":")[2]
        self._has_checkpoints = CODE_PARAM in params
        self._preload = [
            module for module in params["python"].get("preload", ()) if module != DRIVER_MODULE
        ]
        # For each subworkflow by ID, the version that was pushed together with this workflow.
        self._pins = {pin["name"]: pin for pin in params.get(SUBWORKFLOWS_PARAM, {}).values()}
        # The driver's own plan names the workflow's module, which each step imports too.
        plan = json.loads(params["python"]["runner"])
        module = (
            plan["imports"][0]
            if "imports" in plan
            else plan.get("function", params["python"]["function"]).partition(":")[0]
        )
        self._module: str = "" if module == PICKLED_MODULE else module
        self._entry = EntryModule(self._module, is_imported=True)
        self._bundled = functools.cache(
            lambda cls: cls.of_directory(os.environ["TUTTI_BUNDLE"], self._module)
        )

    def input_options(self, node: Node) -> list[Any]:
        """The options that act as arguments, also if they come from `step_defaults`."""
        step_type = (
            node.target.type
            if node.kind == "job"
            else {"python": "Python", "worker": "Worker"}.get(node.kind)
        )
        return [
            node.options.get(
                name, self.defaults.get(name) if step_type and applies(name, step_type) else None
            )
            or None
            for name in INPUT_OPTIONS
        ]

    def compile(self, node: Node, values: Mapping[str, Any], state: CallerState) -> Json:
        """Returns the body of the request for this call: its `definition`, and its `hooks`
        if any.
        """
        if state.has_local_code:
            _require_cloudpickle()
        node.args = {name: self._expression(node, name, value) for name, value in values.items()}
        # `list(set(columns))` has the same order in all steps, as in one process.
        if node.kind == "python":
            node.options["env"] = {
                HASH_SEED: "0",
                **(node.options.get("env", self.defaults.get("env")) or {}),
            }
        hooks = list(hook_nodes(node.options, self._arguments, node.location, node))
        # `lower` adds a step if an argument must first be converted in Python, but a call can have
        # only one step.
        nodes = lower([node, *hooks], list(self._arguments))
        if len(nodes) > 1 + len(hooks):
            raise EncodingError(
                "only a Python step can take such an argument. Pass plain data, such as a dict or a dataclass"
            )
        code, files = CodeReferences(), Wiring(nodes, state_for_call())
        writer = StepWriter(
            Reads(assign_names(nodes, self._arguments)),
            self.defaults,
            code,
            files,
            self._entry,
        )
        (kind, step), *hook_steps = map(writer.write, nodes)
        resolve_input_files(step, current_lane())
        # A call gets no defaults of a push.
        for _, fields in [(kind, step), *hook_steps]:
            _mark_shell_code(fields)
        # The driver keeps the node until the run ends, so release the argument values.
        node.args = {}
        modules = [self._module] if self._module else []
        if node.kind == "python":
            # Adjust the plan, which `writer.plans[node][0]` is: list the modules to import, and
            # mark the step as a dynamic call. The loop below sets "cached" again, where it applies.
            own = (
                []
                if state.closure or node.target.__module__ == self._module
                else [node.target.__module__]
            )
            writer.plans[node][0].update(imports=modules + own, call={})
            writer.plans[node][0].pop("cached", None)
            self._add_state(step["params"]["python"]["value"], state, code)
        elif node.kind == "workflow":
            step["params"] |= self._pin(node.target.id)
        for policy, cached in _with_bundled_code(code.cached, state, modules):
            policy["code"] = self._bundled(BundledCode).describe(cached)
            writer.plans[node][0]["cached"] = cached.plan(self._module)
        writer.finish_plans()
        code.link(os.environ["TUTTI_BUNDLE"], self._bundle, self._preload)
        if self._has_checkpoints:
            for params, called in _with_bundled_code(code.calls, state, modules):
                add_code_param(params, called, self._bundled(CheckpointCode))
        call: Json = {
            "definition": {kind: step},
            **({"hooks": [dict([hook]) for hook in hook_steps]} if hooks else {}),
        }
        text = json.dumps(call, ensure_ascii=False).encode(errors="replace")
        # A dollar in a literal is escaped as `$$`, so search the unescaped text too.
        if self._secrets.occur_in(text + text.replace(b"$$", b"$")):
            raise EncodingError(SECRET_IN_ARGUMENT)
        return with_bundle_paths(call) if node.kind == "job" else call

    def _expression(self, node: Node, name: str, value: Any) -> Expr:
        if node.kind in ("python", "workflow") or (
            node.kind == "worker" and argument_schemas(node.target.function).get(name, ANY) != ANY
        ):
            return Known(value, self._codecs[node.kind == "python"])
        return capture(value)

    def _pin(self, workflow_id: str) -> Json:
        """Returns the parameters that select the version of a subworkflow that was pushed with this
        one.
        """
        if workflow_id not in self._pins:
            raise TuttiError(
                f"the workflow {workflow_id} was not pushed with this one. Define or import it at the top level of the module"
            )
        return {
            name: {"type": "STRING", "value": self._pins[workflow_id][name]}
            for name in ("subworkflow_id", "subworkflow_version")
        }

    def _add_state(self, settings: Json, state: CallerState, code: CodeReferences) -> None:
        """Adds the pickled caller state as an input to `settings`, the step's `python`
        parameter.
        """
        objects = {
            name: resolve(name)
            for name in sorted({*code.names, *state.local_classes})
            if name.startswith(f"{PICKLED_MODULE}:")
        }
        generators = state.call.generators if state.call else {}
        if not objects and not state.changed_globals and not generators:
            return
        unregister(name for name, target in objects.items() if not isinstance(target, type))
        content = (
            {name.partition(":")[2]: target for name, target in objects.items()},
            state.changed_globals,
            state.closure.functions if state.closure else [],
            generators,
        )
        pickler = _require_cloudpickle() if objects or state.has_local_code else pickle
        try:
            data = portable_pickle.dumps(pickler, content)
        except Exception as error:
            raise EncodingError(
                f"the variables that the step uses cannot be pickled: {error}"
            ) from None
        codec = self._codecs[True]
        inputs = settings.setdefault("args", {"type": "MAP", "value": {}})["value"]
        inputs[STATE_INPUT] = tree_to_param(codec.encode(data, BYTES), BYTES, codec, inline=False)


def _with_bundled_code(
    calls: list[tuple[Json, CachedCall]], state: CallerState, modules: list[str]
) -> Iterator[tuple[Json, CachedCall]]:
    """Yields the calls whose code can be described from the bundle. For the others, the whole
    bundle counts.

    The caller's state is an argument, so the server compares it. Of `modules`, the top-level code
    counts.
    """
    for target, call in calls:
        if not state.has_local_code and not any(
            name.startswith(f"{PICKLED_MODULE}:") for name in (*call.names, *state.local_classes)
        ):
            yield (
                target,
                CachedCall(
                    call.names | {f"{module}:" for module in modules},
                    call.takes_objects or bool(state.changed_globals),
                ),
            )


def _require_cloudpickle() -> Any:
    with contextlib.suppress(ImportError):
        return importlib.import_module("cloudpickle")
    raise TuttiError(
        "it uses a function or a class that is defined inside a function. Move that to the top level of a file, or install "
        "cloudpickle and push again"
    )
