"""The entry point of Python steps. The launcher calls `main`, and reports the exception that leaves
it.

`_run_step` proceeds in this order:

1. It puts the bundle on the import path, enters the copy of the project, and applies the files of
   earlier steps (`tutti._files`). A step in place uses the user's directory instead (`in_place`).
2. It imports the function. `_enter_function` adds what the plan asks for: the driver of a dynamic
   workflow, the guard of a cached step, or the state of a dynamic caller.
3. It evaluates the arguments, and calls the function under an `Observer`.
4. It encodes the result, and writes the output file. `tutti.Skip` and `tutti.Reschedule` are
   exceptions that become an *outcome* in that file.

The *plan* is the JSON that `tutti._compile.steps` has written for the step. A step from a YAML
definition has none. Its function's annotations then decide the types, and its inputs are not
trusted to contain pickles.

The user's code may fork. Only the original process reports warnings or treats `sys.exit(0)` as a
return, which is what the comparisons of `os.getpid()` are for.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import io
import json
import os
import sys
from collections.abc import Callable, Iterator
from typing import Any

from tutti._api.context import current, set_process_context
from tutti._api.endings import Ending, Skip, outcome_output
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
from tutti._runtime.leftovers import Leftovers
from tutti._runtime.observer import Observer
from tutti._runtime.operations import invoke
from tutti._runtime.plan import Evaluator, identity, is_input
from tutti._runtime.process import StepStopped, show_log_records, unwinding_on_sigterm
from tutti._runtime.retries import limit_retries
from tutti._runtime.run_warnings import report_warnings, warn
from tutti._runtime.seeds import process_seeds
from tutti._runtime.server import StepServer
from tutti._runtime.summaries import Summaries
from tutti._values import project_directory
from tutti._values.codec import Codec
from tutti._values.environment_arguments import with_environment_values
from tutti._values.exact import EXACT
from tutti._values.hints import hinted_outputs
from tutti._values.names import resolve
from tutti._values.params import Param, to_outputs
from tutti._values.project_copy import ProjectCopy
from tutti._values.project_directory import IN_PLACE_HINT
from tutti._values.schema import Schema
from tutti.errors import EncodingError, Fatal, TuttiError

# Written by tutti._project.bundle: the directories of the bundle that hold importable modules.
IMPORT_PATHS_FILE = ".tutti/import-paths"
NAMESPACES_FILE = ".tutti/namespace-packages"
_OUTPUT_CHARS_MAX = 750_000
_OUTPUT_ENCODER = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"))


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
        function = package.step(_load("tutti._runtime.plan:identity")).function
        _OUTPUT_ENCODER.encode(
            _run_function(
                function, plan, {"value": 1}, server, codec, Summaries(plan, {}, codec.secrets), {}
            )
        )
    _print_losses(codec, plan)


@functools.cache  # An interpreter that is reused has the path already.
def _extend_import_path() -> None:
    bundle = os.environ.get("TUTTI_BUNDLE")
    if bundle and os.access(listing := f"{bundle}/{IMPORT_PATHS_FILE}", os.F_OK):
        with io.FileIO(listing) as file:
            sys.path[:0] = [
                os.path.normpath(f"{bundle}/{directory}")
                for directory in file.readall().decode().splitlines()
            ]
    if bundle and os.access(listing := f"{bundle}/{NAMESPACES_FILE}", os.F_OK):
        from tutti._runtime.namespaces import prefer_bundled_namespaces

        with io.FileIO(listing) as file:
            prefer_bundled_namespaces(bundle, file.readall().decode().splitlines())


def _load(name: str) -> Callable[..., Any]:
    try:
        target = resolve(name)
    except ModuleNotFoundError as error:
        # importlib.metadata raises a subclass for a module that exists.
        if (
            type(error) is ModuleNotFoundError
            and error.name
            and f"{name.partition(':')[0]}.".startswith(f"{error.name}.")
        ):
            raise EncodingError(
                f"cannot import {name}: there is no module {error.name}. Ship it with `bundle`, or install it"
            ) from None
        raise
    if isinstance(context := current(), StepContext) and hasattr(type(target), "named"):
        context.step_options = target._options
    function: Callable[..., Any] = target.function if hasattr(type(target), "named") else target
    return function


def import_modules(plan: dict[str, Any]) -> None:
    """Imports the modules that the plan lists, such as the workflow's own, whose top level can
    configure libraries and other modules.
    """
    if "call" in plan:
        process_seeds()
    for module in plan.get("imports", ()):
        try:
            importlib.import_module(module)
        except (Exception, SystemExit) as error:
            # Only a missing module is tolerated, because a step can have other packages.
            if isinstance(error, StepStopped) or (
                plan.keys() & {"call", "driver", "cached"}
                and not isinstance(error, ModuleNotFoundError)
            ):
                raise
            if "configured" in plan:
                raise Fatal(
                    f"the step reads {plan['configured']}, which an import of {module} changes, but that import failed: {error!r}. "
                    "Pass the value as an argument"
                ) from error
            if not isinstance(error, ModuleNotFoundError):
                advice = (
                    ""
                    if ProjectCopy.current or project_directory.of_step()
                    else ", in an empty directory. Open files relative to Path(__file__).parent"
                )
                raise Fatal(
                    f"importing {module} failed: {error!r}. Unless import_in_steps is False, its top-level code runs on "
                    f"the node{advice}"
                ) from error
            print(
                f"warning: the step runs without the top-level code of {module}: {error!r}",
                file=sys.stderr,
            )


def _call(
    function: Callable[..., Any],
    arguments: dict[str, Any],
    plan: dict[str, Any],
    encode: Callable[[Any], dict[str, Param]],
    summaries: Summaries | None = None,
) -> dict[str, Param]:
    """Returns the outputs. `sys.exit(0)` counts as `return None`, so that a missing result fails this step and not a later one."""
    pid, has_exited = os.getpid(), False
    arguments = arguments if function is identity else with_environment_values(function, arguments)
    # An earlier step may have returned a future.
    if function is not identity and (futures := sys.modules.get("tutti._api.futures")):
        arguments = futures.with_results((), arguments)[1]
    if summaries and function is not identity:
        summaries.note_arguments(arguments)
    try:
        result = _observe(function, arguments, plan)
    except SystemExit as request:
        if request.code not in (None, 0) or os.getpid() != pid:
            raise
        result, has_exited = None, True
        plan.pop("is_hint", None)
    try:
        outputs = encode(result)
    except EncodingError as error:
        if not has_exited:
            raise
        raise EncodingError(
            f"{error}. The function called sys.exit instead of returning a value"
        ) from None
    if summaries:
        summaries.note_result(result, outputs)
    return outputs


def _try_check(action: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    try:
        return action(*args, **kwargs)
    except Exception as error:  # Reading a proxy or a class with a metaclass runs its code, which must not fail the step.
        print(
            f"warning: cannot check whether the step changes its arguments or globals: {error!r}",
            file=sys.stderr,
        )


@contextlib.contextmanager
def _checked_variables(plan: dict[str, Any]) -> Iterator[None]:
    """Surrounds the imports, which may set the variables of .env, or fail for lack of them."""
    try:
        yield
    finally:
        expected = plan.get("watch", {}).get("variables", ())
        if names := [name for name in expected if name not in os.environ]:
            warn(
                "env_missing",
                f"steps run without {', '.join(names[:5])} from .env, which is not uploaded. Run `tutti secret import .env`, and "
                f"push again. {IN_PLACE_HINT}",
            )


def _warn_about_inputs(watch: dict[str, Any], arguments: dict[str, Any]) -> None:
    """For what the push has found missing from the step or from its cache key. A cache hit repeats these warnings."""
    for message in watch.get("warnings", ()):
        warn("global_changed", message)
    if watch.get("unkeyed_clock"):
        warn(
            "cache_incomplete",
            "a default reads the clock, but is not in the cache key, so a hit has an old result. Pass the time as an argument",
        )
    if project_directory.of_step() and "TUTTI_CACHE_KEY" in os.environ:
        from tutti._cache.files import paths_in
        from tutti._cache.observed_files import note_argument_paths

        note_argument_paths(paths_in(arguments))
    if "unkeyed_files" in watch and "TUTTI_CACHE_KEY" in os.environ:
        from tutti._cache.files import is_on_node, paths_in

        paths = list(paths_in(arguments))
        if not paths or any(map(is_on_node, paths)):  # Without any, the Path is a default.
            warn("cache_incomplete", watch["unkeyed_files"])


def _observe(function: Callable[..., Any], arguments: dict[str, Any], plan: dict[str, Any]) -> Any:
    _warn_about_inputs(watch := plan.get("watch", {}), arguments)
    returns_closure = "call" in plan and "<locals>" in function.__qualname__
    if (
        not plan
        or "driver" in plan
        or function is identity
        or not (observer := _try_check(Observer, function, arguments, watch, returns_closure))
    ):
        return invoke(function, arguments, plan.get("bind", False))
    try:
        result = invoke(function, arguments, plan.get("bind", False))
    except (Exception, Ending):
        _try_check(observer.finish, has_result=True)
        raise
    _try_check(observer.finish, has_result=result is not None and result is not True)
    return result


def _planned_arguments(
    plan: dict[str, Any], inputs: dict[str, Any], server: StepServer
) -> dict[str, Any]:
    evaluator = Evaluator(inputs, server)
    arguments = {}
    for name, argument in plan["args"].items():
        try:
            arguments[name] = evaluator.evaluate(argument)
        except EncodingError as error:
            raise EncodingError(f"the argument {name}: {error}") from None
        except (ArithmeticError, LookupError, AttributeError, TypeError) as error:
            if is_input(argument) or argument[0] == "collection":
                raise
            raise EncodingError(
                f"cannot compute the argument {name} as the workflow function describes: {error!r}"
            ) from None
    if "torch.optim" in sys.modules:
        from tutti._runtime.optimizers import guard_optimizers

        guard_optimizers(arguments)
    return arguments


def _outputs(result: Any, plan: dict[str, Any], codec: Codec) -> dict[str, Param]:
    if "split" in plan:
        from tutti._values.items import split

        values, table = split(result, item := Schema.from_json(plan["split"]), codec)
        array = {
            "type": f"{item.param_type}_ARRAY" if item.is_scalar else "STRING_ARRAY",
            "value": values,
        }
        return {"value": array} | ({EXACT: {"type": "STRING", "value": table}} if table else {})
    schema = Schema.from_json(plan["returns"])
    if (
        plan.get("as_text")
        and not schema.is_native
        and isinstance(tree := codec.encode_plain(result, schema), str)
    ):
        return {"value": {"type": "STRING", "value": tree}}
    write = (
        hinted_outputs
        if plan.get("is_hint")
        else functools.partial(to_outputs, exact=not plan.get("as_text"))
    )
    return write(result, schema, codec, plan.get("inline", False))


def _check_no_upload_path(
    outputs: dict[str, Param], inputs: dict[str, Any], server: StepServer
) -> None:
    """Fails if the result has the local path of an uploaded file.

    The copy of an upload is removed when this step finishes, before the step that gets the string
    starts.
    """
    names = {
        os.path.basename(raw)
        for raw in inputs.values()
        if isinstance(raw, str) and raw.startswith("upload:")
    }
    for directory, name in map(os.path.split, server.received):
        if name in names and directory in str(outputs):
            raise EncodingError(
                f"the uploaded file {name} has no path that another step type can read. "
                'Pass the argument as in input_files={"in.csv": argument}, or pass only its .name'
            )


def _run_function(
    function: Callable[..., Any],
    plan: dict[str, Any],
    inputs: dict[str, Any],
    server: StepServer,
    codec: Codec,
    summaries: Summaries,
    params: dict[str, Any],
) -> dict[str, Param]:
    # A step from a YAML or JSON definition has none, so the function's annotations decide.
    if not plan:
        from tutti._values.handler import decode_arguments, encode_result

        arguments = decode_arguments(function, inputs, codec, strict=True)
        return _call(
            function,
            arguments,
            {},
            lambda result: encode_result(function, result, codec, exact=False, step_params=params),
            summaries,
        )

    def encode(result: Any) -> dict[str, Param]:
        try:
            outputs = _outputs(result, plan, codec)
        except EncodingError as error:
            if function is identity:
                raise
            advice = (
                ". Correct or remove its return annotation"
                if Schema.from_json(plan["returns"]).kind == "none"
                else ". If it is a client, remove @tutti.step from this function, so that the workflow function creates it"
                if "cannot be pickled" in str(error) and "driver" not in plan
                else ""
            )
            raise EncodingError(f"the result of {function.__name__}: {error}{advice}") from None
        if function is identity and plan.get("as_text"):
            _check_no_upload_path(outputs, inputs, server)
        return outputs

    if StepFiles.current:
        StepFiles.current.check_imports()
    return _call(function, _planned_arguments(plan, inputs, server), plan, encode, summaries)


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
        return _load(name)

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
    function = _load(name)
    if "call" in plan:
        stack.enter_context(reporting_generators(changes))
    _check_cached_imports(params)
    return function


def _check_cached_imports(params: dict[str, Any]) -> None:
    # In place, the step has the packages of the push, which are in its key.
    if "TUTTI_CACHE_KEY" in os.environ and not is_in_place():
        from tutti._cache.node_imports import reject_node_imports

        reject_node_imports(params)


def _explain_missing_module(error: Exception) -> None:
    if type(error) is ModuleNotFoundError and error.name and "." not in error.name:
        if is_in_place():
            error.msg += f". The step runs with {sys.executable}; install it there"
            return
        bundle = os.environ.get("TUTTI_BUNDLE")
        is_locked = bundle and any(
            os.path.exists(os.path.join(bundle, name)) for name in ("pylock.toml", "uv.lock")
        )
        installs_requirements = bundle and os.path.exists(
            os.path.join(bundle, project_directory.ACTIVE_ENVIRONMENT_FILE)
        )
        if is_locked:
            error.msg += ". The step runs with the packages of the project's lock; add it there with `uv add`, or to requirements.txt"
        elif installs_requirements:
            error.msg += f". The step runs with {sys.executable}; install it there, or list it in requirements.txt and push again"
        else:
            error.msg += f". The step runs with {sys.executable}; install it there, or lock the project's dependencies with `uv lock`"
        if "tutti_airflow" in sys.modules:
            error.msg += ". If it is your own module beside the DAG folder, run `git add` on it, and push again"
        elif not is_locked and not installs_requirements:
            error.msg += (
                ". Set edition=2 on the workflow to give steps requirements.txt and the local modules that the push has imported, and, "
                "outside a sandbox, the server's virtual environment"
            )
        if "tutti_airflow" not in sys.modules:
            error.msg += f". {IN_PLACE_HINT}, with your Python environment"


def _print_losses(codec: Codec, plan: dict[str, Any]) -> None:
    for loss in () if plan.get("as_text") else sorted(codec.losses):
        with contextlib.suppress(OSError, ValueError):  # The step may have closed the stream.
            print(f"warning: in the result, {loss}", file=sys.stderr)


def _artifacts_of(context: StepContext, status: str) -> dict[str, Any]:
    if not context.written_partitions:
        return {}
    if status != "succeeded":
        warn("data_report", f"report_write announces nothing, because the call was {status}")
        return {}
    from tutti._runtime.written_tables import artifact_of

    return {"tutti_data": artifact_of(context.written_partitions)}


def _write_outputs(
    outputs: dict[str, Param],
    outcome: dict[str, Any] | None = None,
    artifacts: dict[str, Any] | None = None,
) -> None:
    text = _OUTPUT_ENCODER.encode(
        {"params": outputs}
        | (outcome_output(outcome) if outcome else {})
        | ({"artifacts": artifacts} if artifacts else {})
    )
    # The server stores long lists as pages.
    if len(text) > _OUTPUT_CHARS_MAX and not any(
        isinstance(output["value"], list) for output in outputs.values()
    ):
        raise EncodingError(
            f"the result has {len(text)} characters, but the limit is {_OUTPUT_CHARS_MAX} if a condition or another "
            "step type reads it. Return less, or pass a file"
        )
    with open(os.environ["TUTTI_OUTPUT"], "wb") as file:
        file.write(text.encode())


def _check_skip(outcome: dict[str, Any], plan: dict[str, Any]) -> None:
    if plan.get("repeated") and outcome.get("status") == "skipped":
        raise Fatal(
            "a step in tutti.repeat cannot skip itself, because the loop would repeat the same state. Return a state that satisfies `until`"
        )
    if "no_skip" in plan.get("watch", ()) and outcome.get("status") == "skipped":
        warn(
            "call_order",
            "the push did not foresee this skip, so it also skips unrelated later calls. Add `except tutti.Skip: raise` to the step",
        )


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
    _extend_import_path()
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
                    with checked_imports(), _checked_variables(plan):
                        function = _enter_function(stack, params, plan, codec, changes)
                    with summaries.timing_function():
                        outputs = _run_function(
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
            _write_outputs(kept, {"keep_outputs": True})
            summaries.report(has_failed=True)
        explain_missing_file(error)
        _explain_missing_module(error)
        if "retry_on" in plan:
            limit_retries(error, plan["retry_on"])
        raise
    for checkpoints in context._opened.values():
        codec.stored_paths |= checkpoints.saved_paths
        checkpoints.clear()
    _print_losses(codec, plan)
    outputs |= changes | files.outputs(
        server, codec.stored_paths, status := str((outcome or {}).get("status", "succeeded"))
    )
    if outcome and status == "rescheduled" and plan.keys() & {"call", "files"}:
        outputs, outcome = {}, carry_outputs(outcome, outputs)
    leftovers.report(codec.store, codec.stored_paths, patterns)
    files.expose_outputs()
    if (artifacts := _artifacts_of(context, status)) or outputs or outcome:
        _write_outputs(outputs, outcome, artifacts)
    summaries.report(has_failed=False)
    if is_reused:
        server.close()
