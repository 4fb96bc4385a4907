"""What a workflow function does besides calling steps happens at the push. It gets a warning, and must not depend on the run."""

from __future__ import annotations

import dis
import functools
import os
import sys
from collections.abc import Hashable
from types import FunctionType
from typing import Any

from tutti._trace.frames import calling_frames, error_here, user_location
from tutti._trace.heap import Place, walk
from tutti._trace.ownership import is_importable, is_own_function, nested_code
from tutti._trace.recompile import original
from tutti._trace.tracer import Tracer, current_tracer

_WRITE_FLAGS = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
_EVENTS = {
    **dict.fromkeys(("open", "os.remove", "os.rename", "os.mkdir", "os.rmdir", "os.link", "os.symlink", "os.chmod", "os.truncate"), "changes files"),
    **dict.fromkeys(("subprocess.Popen", "os.system", "os.posix_spawn", "os.fork", "os.exec"), "starts a process"),
    **dict.fromkeys(("socket.connect", "socket.sendto", "sqlite3.connect"), "opens a connection"),
    **dict.fromkeys(("os.putenv", "os.unsetenv"), "changes an environment variable"),
    "os.chdir": "changes the working directory",
}
DEPENDS_ON_RUN = "at the push, whatever the run decides. Move it into a step"


def note_effect(tracer: Tracer, effect: str) -> None:
    frames = tracer.frames()
    if tracer.open_loops or any(frame.f_lineno in lines for frame, lines in tracer.branches if frame in frames):
        raise error_here(f"this {effect} {DEPENDS_ON_RUN}")
    tracer.effects[user_location()] = effect
    tracer.warn(f"this {effect} when the workflow is pushed, and not in a run. Move it into a step, unless that is intended")


def _audit(event: str, args: tuple[Any, ...]) -> None:
    if event not in _EVENTS or (tracer := current_tracer()) is None:
        return
    if event == "open" and (not args[2] & _WRITE_FLAGS or isinstance(args[0], int) or args[0] == os.devnull):
        return
    frames = tracer.frames()
    if not frames or any(frame.f_code.co_filename.startswith("<frozen importlib") for frame in calling_frames(frames[-1])):
        return
    if event in ("os.putenv", "os.unsetenv"):
        name = os.fsdecode(args[0])
        tracer.environment.setdefault(name, os.environ.get(name))
    note_effect(tracer, _EVENTS[event])


@functools.cache
def watch_effects() -> None:
    sys.addaudithook(_audit)


def restore_environment(tracer: Tracer) -> None:
    for name, value in tracer.environment.items():
        os.environ.pop(name, None) if value is None else os.environ.update({name: value})


def changed_variables(tracer: Tracer) -> list[str]:
    return [name for name, value in tracer.environment.items() if os.environ.get(name) != value]


def check_step_state(tracer: Tracer, function: Any, instance: tuple[Any, ...], name: str, options: dict[str, Any]) -> None:
    """A step imports its module again, so it does not see what the workflow function has changed there or in the environment."""
    program = tracer.shared.program
    classes = [type(value) for value in instance if is_importable(type(value))]
    if (key := (function, *classes)) not in program.reach:
        functions = _own_functions([*key])
        program.reach[key] = functions, _places([*classes, *filter(is_importable, functions)]) & program.places.keys()
    functions, places = program.reach[key]
    if variables := set(changed_variables(tracer)) - {*options.get("env", ()), *options.get("secrets", ())}:
        texts = {text for found in functions for code in nested_code(found.__code__) for text in code.co_consts if isinstance(text, str)}
        if read := variables & texts:
            raise error_here(f"{name} reads the environment variable {min(read)}, which the workflow function has changed only at the "
                             "push. Pass the value as an argument, or set it with env=")
    if stale := {place for place in places if program.places[place][1].has_changed()}:
        # A function that both the workflow function and the step call, such as a cache, makes its changes again in the step.
        stale -= _places([found for found in functions if found in program.called and found is not function and _assigns(found)])
    if stale:
        raise error_here(f"{name} reads {min(program.places[place][0] for place in stale)}, which the workflow function has changed only at "
                         "the push. Pass the value as an argument")


def _own_functions(roots: list[Any]) -> list[FunctionType]:
    return [value for _, value in walk(roots, into_steps=True) if isinstance(value, FunctionType) and is_own_function(value)]


def _places(roots: list[Any]) -> set[Hashable]:
    return {value.identity for _, value in walk(roots, into_steps=True) if isinstance(value, Place)}


def _assigns(function: FunctionType) -> bool:
    instructions = (instruction for code in nested_code(original(function.__code__)) for instruction in dis.get_instructions(code))
    return any(instruction.opname in ("STORE_GLOBAL", "STORE_SUBSCR", "STORE_ATTR", "STORE_DEREF")
               or instruction.argval in ("append", "add", "update", "setdefault", "extend") for instruction in instructions)
