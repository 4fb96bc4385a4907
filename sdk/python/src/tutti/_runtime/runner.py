"""The entry point of Python steps. The launcher calls `main`, and reports the exception that leaves
it.

`_run_step` proceeds in this order:

1. It puts the bundle on the import path, enters the copy of the project, and applies the files of
   earlier steps (`tutti._files`). A step in place uses the user's directory instead (`in_place`).
2. It imports the function (`loading`). `_enter_function` adds what the plan asks for: the driver of
   a dynamic workflow, the guard of a cached step, or the state of a dynamic caller.
3. It evaluates the arguments, and calls the function under an `Observer` (`invocation`).
4. It encodes the result, and writes the output file (`outputs`). `tutti.Skip` and
   `tutti.Reschedule` are exceptions that become an *outcome* in that file.

The *plan* is the JSON that `tutti._compile.steps` has written for the step. A step from a YAML
definition has none. Its function's annotations then decide the types, and its inputs are not
trusted to contain pickles.

The user's code may fork. Only the original process reports warnings or treats `sys.exit(0)` as a
return, which is what the comparisons of `os.getpid()` are for.
"""

from __future__ import annotations

import contextlib
import importlib
import json
import os
import sys
from collections.abc import Callable
from typing import Any

from tutti._api.context import set_process_context
from tutti._api.endings import Ending, Skip
from tutti._files.missing import explain_missing_file
from tutti._files.step import StepFiles, observed_searches
from tutti._runtime.call import (
    STATE_INPUT,
    caller_state,
    carry_outputs,
    reporting_generators,
    take_carried_outputs,
)
from tutti._runtime.context import CONTEXT_PARAM, StepContext
from tutti._runtime.exceptions import exception_outputs
from tutti._runtime.first_calls import rehearse_libraries as rehearse_libraries  # For the launcher.
from tutti._runtime.in_place import checked_imports, enter_project_directory, is_in_place
from tutti._runtime.invocation import run_function
from tutti._runtime.leftovers import Leftovers
from tutti._runtime.loading import (
    checked_variables,
    explain_missing_module,
    extend_import_path,
    import_modules,
    load_function,
)
from tutti._runtime.outputs import (
    OUTPUT_ENCODER,
    artifacts_of,
    print_losses,
    write_outputs,
)
from tutti._runtime.plan import identity
from tutti._runtime.process import show_log_records, unwinding_on_sigterm
from tutti._runtime.retries import limit_retries
from tutti._runtime.run_warnings import report_warnings
from tutti._runtime.server import StepServer
from tutti._runtime.summaries import Summaries
from tutti._values import project_directory
from tutti._values.codec import Codec
from tutti._values.params import Param
from tutti._values.project_copy import ProjectCopy
from tutti.errors import Fatal, TuttiError


def main(params: dict[str, Any]) -> None:
    pid = os.getpid()
    try:
        _run_step(params)
    finally:
        if os.getpid() == pid:
            report_warnings()


def _run_step(params: dict[str, Any]) -> None:
    if os.environ.get("TUTTI_CANCEL"):
        raise TuttiError(
            f"a Python step cannot cancel its external work {os.environ.get('TUTTI_EXTERNAL_ID')}; cancel it manually"
        )
    settings = params["python"]
    plan = json.loads(settings.get("runner") or "{}")
    is_reused = hasattr(sys, "_tutti_session")  # Set by the launcher.
    if settings.get("reuse") and not is_reused:
        print(
            "warning: reuse has no effect, because the step has started in a new interpreter instead of a warm one",
            file=sys.stderr,
        )
    extend_import_path()
    patterns = [listed] if isinstance(listed := params.get("output_files") or [], str) else listed
    ProjectCopy.enter(plan, settings, is_reused)
    enter_project_directory()
    set_process_context(context := StepContext(params))
    show_log_records()
    inputs, server, leftovers = (
        settings.get("args") or {},
        StepServer(for_results=True),
        Leftovers(),
    )
    # Without a plan, the readers of the result can be steps of any type.
    codec = Codec(
        server,
        trust=bool(plan),
        for_steps=bool(plan) and not plan.get("as_text"),
        joins=not plan.get("whole_blobs"),
        secrets=context.masked_values,
    )
    summaries = Summaries(plan, inputs, codec.secrets)
    files = StepFiles(
        plan.get("files", ()), StepServer(), codec.secrets, patterns, is_driver="driver" in plan
    )
    changes = take_carried_outputs() if plan.keys() & {"call", "files"} else {}
    try:
        with unwinding_on_sigterm(), observed_searches():
            files.receive(inputs, changes)
            try:
                with contextlib.ExitStack() as stack:
                    if project_directory.of_step() and "TUTTI_CACHE_KEY" in os.environ:
                        from tutti._cache.files import FILES_INPUT
                        from tutti._cache.observed_files import recording

                        stack.enter_context(recording(inputs.get(FILES_INPUT)))
                    stack.enter_context(checked_variables(plan))
                    with checked_imports():
                        function = _enter_function(stack, params, plan, codec, changes)
                    with summaries.timing_function():
                        outputs = run_function(
                            function, plan, inputs, server, codec, summaries, params
                        )
                    _check_cached_imports(params)
            except BaseException as error:
                if (
                    "call" in plan
                    and isinstance(error, (Exception, Skip))
                    and not hasattr(error, "tutti_platform")
                ):
                    changes |= exception_outputs(error, codec)
                summaries.report(has_failed=True)
                raise
        outcome = {"skip_downstream": context._skipped_steps} if context._skipped_steps else None
    except Ending as ending:
        _check_skip(ending.outcome, plan)
        outputs, outcome = {}, ending.outcome
    except Exception as error:
        if not hasattr(error, "tutti_platform") and (kept := changes | files.outputs_of_failure()):
            write_outputs(kept, {"keep_outputs": True})
            summaries.report(has_failed=True)
        explain_missing_file(error)
        explain_missing_module(error, is_python_workflow=bool(plan))
        if "retry_on" in plan:
            limit_retries(error, plan["retry_on"])
        raise
    for checkpoints in context._opened.values():
        codec.stored_paths |= checkpoints.saved_paths
        checkpoints.clear()
    print_losses(codec, plan)
    outputs |= changes | files.outputs(
        server, codec.stored_paths, status := str((outcome or {}).get("status", "succeeded"))
    )
    if outcome and status == "rescheduled" and plan.keys() & {"call", "files"}:
        outputs, outcome = {}, carry_outputs(outcome, outputs)
    leftovers.report(codec.store, codec.stored_paths, patterns)
    files.expose_outputs()
    if (artifacts := artifacts_of(context, status)) or outputs or outcome:
        write_outputs(outputs, outcome, artifacts)
    summaries.report(has_failed=False)
    if is_reused:
        server.close()


def _enter_function(
    stack: contextlib.ExitStack,
    params: dict[str, Any],
    plan: dict[str, Any],
    codec: Codec,
    changes: dict[str, Param],
) -> Callable[..., Any]:
    """Imports the function, and adds the contexts of its call to `stack`. `changes` gets the outputs that a dynamic call has however it ends."""
    name = plan.get("function", params["python"]["function"])

    def load() -> Callable[..., Any]:
        import_modules(plan)
        return load_function(name)

    if "driver" in plan:
        from tutti._dynamic.driver import driving

        return stack.enter_context(driving(params, plan["driver"], codec.secrets))(load())
    if "cached" in plan and "TUTTI_CACHE_KEY" in os.environ:
        from tutti._cache.guard import guarding

        stack.enter_context(guarding(plan["cached"], load))
    else:
        import_modules(plan)
    if "call" in plan and (state := (params["python"].get("args") or {}).get(STATE_INPUT)):
        stack.enter_context(caller_state(state, codec, changes))
    function = load_function(name)
    if "call" in plan:
        stack.enter_context(reporting_generators(changes))
    _check_cached_imports(params)
    return function


def _check_cached_imports(params: dict[str, Any]) -> None:
    # In place, the step has the packages of the push, which are in its key.
    if "TUTTI_CACHE_KEY" in os.environ and not is_in_place():
        from tutti._cache.node_imports import reject_node_imports

        reject_node_imports(params)


def _check_skip(outcome: dict[str, Any], plan: dict[str, Any]) -> None:
    if plan.get("repeated") and outcome.get("status") == "skipped":
        raise Fatal(
            "a step in tutti.repeat cannot skip itself, because the loop would repeat the same state. Return a state that satisfies `until`"
        )


def warm_up() -> None:
    """Loads, once in a warm parent, what each step and its module would otherwise load."""
    for module in (
        "_api.step",
        "_workflow",
        "_api.control",
        "_api.signals",
        "_api.job",
        "_values.signature",
        "_http.blobs",
        "_values.items",
        "_values.summary",
        "_files.upload",
    ):
        importlib.import_module(f"tutti.{module}")
    for module in ("atexit", "encodings.idna", "hashlib", "shutil", "tempfile"):
        importlib.import_module(module)
    show_log_records()


def rehearse() -> None:
    """Runs the common code of a step without effects, in a warm parent after its imports."""
    package, server = sys.modules["tutti"], StepServer(for_results=True)
    package.workflow(identity)
    context = StepContext({CONTEXT_PARAM: "step/1/0/0"})
    codec = Codec(server, trust=True, for_steps=True, secrets=context.masked_values)
    plan = json.loads('{"args": {"value": ["input", "value", "int", "trusted"]}, "returns": "int"}')
    with unwinding_on_sigterm():
        function = package.step(load_function("tutti._runtime.plan:identity")).function
        OUTPUT_ENCODER.encode(
            run_function(
                function, plan, {"value": 1}, server, codec, Summaries(plan, {}, codec.secrets), {}
            )
        )
    print_losses(codec, plan)
