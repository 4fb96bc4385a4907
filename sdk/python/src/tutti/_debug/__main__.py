"""The Python side of `tutti debug`, which has checked the command line.

It repeats a stored attempt on this machine, so that the user can debug a failure with its real
inputs. `_select` finds the attempt, by default the innermost failed one. `workspace.py` provides
its code, files and variables. The function is then called through `tutti._runtime`, as on a
node, so that arguments and the result are treated in the same way. The result is printed, and the
stored run does not change.
"""

from __future__ import annotations

import argparse
import bdb
import contextlib
import inspect
import json
import os
import pdb
import sys
import tempfile
import traceback
from collections.abc import Callable
from pathlib import Path
from types import FrameType
from typing import Any

from tutti._api.context import set_process_context
from tutti._api.endings import Ending
from tutti._api.location import is_package_file
from tutti._cli.exit_codes import FAILED, REJECTED, UNREACHABLE
from tutti._debug.workspace import DebugContext, copy_project, enter_work_directory, use_code
from tutti._http.connection import Connection
from tutti._http.protocol import Api
from tutti._http.settings import Settings, load_settings
from tutti._runtime.call import STATE_INPUT, caller_state
from tutti._runtime.checkpoints import download_checkpoint
from tutti._runtime.invocation import call_function, planned_arguments
from tutti._runtime.loading import import_modules, load_function
from tutti._runtime.outputs import result_outputs
from tutti._runtime.process import show_log_records
from tutti._values.codec import Codec
from tutti._values.handler import decode_arguments, encode_result
from tutti._values.store import BlobStore
from tutti.client._attempts import Attempt, RunReader, failures_below, failures_in, find_attempt
from tutti.client._runs import find_run
from tutti.client._step_values import RunServer
from tutti.errors import ConnectionFailed, TuttiError

_RETRY_SECONDS = 10
_RESULT_CHARS_MAX = 2000


def _select(options: argparse.Namespace, login: Settings) -> Attempt:
    connection, api = Connection(login), Api(_RETRY_SECONDS)
    found = connection.run(find_run(api, options.workflow, options.instance, options.run))
    run = RunReader(connection, api, found.workflow_id, found.instance_id, found.run_id)
    named = (
        (options.step, find_attempt(run, options.step, options.attempt)) if options.step else None
    )
    if (selected := next(failures_below(named[1]) if named else failures_in(run), named)) is None:
        raise TuttiError(f"{found} has no failed step; name the step to run")
    path, step = selected[0], selected[1].with_params()
    if step.type != "python":
        raise TuttiError(
            f"step {path} has the type {step.type}, but only Python steps can run locally"
        )
    if (step.params.get("python") or {}).get("dynamic"):
        raise TuttiError(
            f"step {path} runs the workflow function; name one of its calls as NAME#NUMBER, or call the function in Python"
        )
    print(
        f"tutti: running step {path} with the inputs of attempt {step.number} ({step.status})",
        file=sys.stderr,
    )
    return step


def _break_at_start(function: Callable[..., Any]) -> None:
    """Also works for a coroutine or a decorated function, whose frames start later than the call."""
    code = getattr(inspect.unwrap(function), "__code__", None)

    def on_call(frame: FrameType, *_: object) -> Any:
        if code is None or frame.f_code is code:
            pdb.Pdb().set_trace(frame)
        return frame.f_trace

    sys.settrace(on_call)


def _call_step(
    settings: dict[str, Any], plan: dict[str, Any], server: RunServer, traces: bool
) -> dict[str, Any]:
    function, inputs = (
        load_function(plan.get("function", settings["function"])),
        settings.get("args") or {},
    )
    arguments = (
        planned_arguments(plan, inputs, server)
        if plan
        else decode_arguments(function, inputs, Codec(server), strict=True)
    )

    def show(result: Any) -> dict[str, Any]:
        """A result that cannot be stored fails here too."""
        sys.settrace(None)
        codec = Codec(
            BlobStore(), trust=bool(plan), for_steps=bool(plan) and not plan.get("as_text")
        )
        outputs = (
            result_outputs(result, plan, codec)
            if plan
            else encode_result(function, result, codec, exact=False)
        )
        text = repr(result)
        print(
            f"tutti: the step returned {text[:_RESULT_CHARS_MAX]}{'...' if len(text) > _RESULT_CHARS_MAX else ''}",
            file=sys.stderr,
        )
        return outputs

    if traces:
        _break_at_start(function)
    return call_function(function, arguments, plan, show)


def _prepare(options: argparse.Namespace, login: Settings, directory: Path) -> Callable[[], object]:
    step = _select(options, login)
    job, server = step.get("attempts", step.number, "inputs"), RunServer(step.run)
    settings = json.loads(job["params_json"])["python"]
    plan = json.loads(settings.get("runner") or "{}")
    use_code(
        job,
        plan.get("function", settings["function"]).partition(":")[0],
        server,
        directory,
        options.local_code,
    )
    enter_work_directory(job, server, directory)
    if plan.get("in_project"):
        copy_project(directory, options.local_code, plan, settings.get("args") or {}, server)
    set_process_context(context := DebugContext(job, server))
    if options.checkpoint:
        is_latest = (
            Attempt(step.run, step.get("attempts", "latest")).with_params().number == step.number
        )
        if not is_latest or (saved := download_checkpoint(step.get("checkpoint"), server)) is None:
            raise TuttiError(
                f"--checkpoint: attempt {step.number} has no checkpoint; only the last one of an unfinished or failed step is kept"
            )
        context._checkpoints().store(saved)
    show_log_records()
    import_modules(plan)
    state = (settings.get("args") or {}).get(STATE_INPUT)

    def call() -> None:
        with caller_state(state, Codec(server)) if state else contextlib.nullcontext():
            _call_step(settings, plan, server, options.trace)

    return call


def _run(call: Callable[[], object], post_mortem: bool) -> int:
    try:
        call()
    except Ending as ending:
        print(f"tutti: the step finished as {ending.outcome['status']}", file=sys.stderr)
    except bdb.BdbQuit:
        return FAILED
    except BaseException as error:
        sys.settrace(None)
        frames = error.__traceback__
        while frames and frames.tb_next and is_package_file(frames.tb_frame.f_code.co_filename):
            frames = frames.tb_next
        traceback.print_exception(type(error), error, frames)
        if post_mortem:
            pdb.post_mortem(frames)
        return FAILED
    return 0


def debug(options: argparse.Namespace, login: Settings) -> int:
    with tempfile.TemporaryDirectory(
        prefix="tutti-debug-", ignore_cleanup_errors=True
    ) as directory:
        try:
            return _run(_prepare(options, login, Path(directory).resolve()), options.pdb)
        finally:
            os.chdir(os.path.dirname(directory))  # Windows cannot remove the current directory.


def main() -> int:
    parser = argparse.ArgumentParser(prog="tutti debug")
    for name in ("workflow", "instance", "step"):
        parser.add_argument(name)
    for name in ("--run", "--attempt"):
        parser.add_argument(name, default="latest")
    for name in ("--pdb", "--trace", "--local-code", "--checkpoint"):
        parser.add_argument(name, action="store_true")
    try:
        return debug(parser.parse_args(), load_settings())
    except (TuttiError, ValueError) as error:
        print(f"tutti: {error}", file=sys.stderr)
        return UNREACHABLE if isinstance(error, ConnectionFailed) else REJECTED


if __name__ == "__main__":
    sys.exit(main())
