"""Detects the side effects of a workflow function, which would happen at the push instead of in a
run.

The function runs only while it is traced. If it writes a file or sends a request, no run repeats
that, and an `if` around the effect does not prevent it, because tracing takes every branch. An
audit hook (`_audit`) sees files, processes, sockets and environment variables. Rewritten code
reports assignments, SQL statements and calls whose result is discarded. `reads`
judges what the function reads.

An effect is an ordinary DefinitionError (`require_run`). The compiler then falls back to a dynamic
workflow, whose function does run in each run.

`check_step_state` covers changes within the process. A step imports its module again, so it would
read the old value of a global that the workflow function has changed. Calling such a step is an
error.

Here, a *place* is a variable or a container with a snapshot of its content from before the trace
(`heap.Place`). A *library object* is an instance of a library's class, such as a client.
"""

from __future__ import annotations

import functools
import logging
import os
import sys
from collections.abc import Callable, Hashable
from types import FunctionType, ModuleType
from typing import Any, NoReturn

from tutti._trace.frames import calling_frames, error_here
from tutti._trace.heap import ATOMS, Place, own_functions, walk
from tutti._trace.ownership import instructions, is_importable, is_own_module
from tutti._trace.placeholder import Placeholder
from tutti._trace.reads import note_file
from tutti._trace.recompile import original
from tutti._trace.tracer import Tracer, current_tracer

_WRITE_FLAGS = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
# Python's audit events that are effects, each with its description for messages.
_EVENTS = {
    **dict.fromkeys(
        (
            "open",
            "os.remove",
            "os.rename",
            "os.mkdir",
            "os.rmdir",
            "os.link",
            "os.symlink",
            "os.chmod",
            "os.truncate",
        ),
        "changes files",
    ),
    **dict.fromkeys(
        ("subprocess.Popen", "os.system", "os.posix_spawn", "os.fork", "os.exec"),
        "starts a process",
    ),
    **dict.fromkeys(("socket.connect", "socket.sendto", "sqlite3.connect"), "opens a connection"),
    **dict.fromkeys(("os.putenv", "os.unsetenv"), "changes an environment variable"),
    **dict.fromkeys(("http.client.send", "smtplib.send"), "sends data"),
    "os.chdir": "changes the working directory",
}
# The packages that `watched_statement` ignores: their calls change no setting, or are traced.
_WITHOUT_SETTINGS = frozenset({"builtins", "tutti", "time", "gc", "typing"})
_OUTPUT_FUNCTIONS = frozenset({"debug", "info", "warn", "warning", "error", "critical"})
_SENDING = ("post", "put", "patch", "delete")


def require_run(action: str) -> NoReturn:
    """Rejects an action that must happen in the run, so that the workflow becomes dynamic. `action`
    completes "this ...".
    """
    raise error_here(f"this {action}. Do that in a step")


def check_statement(receiver: Any) -> None:
    """Rejects a call of `execute` on a database connection. The audit hook misses it if the
    connection is older than the trace.
    """
    if any(hasattr(type(receiver), name) for name in ("commit", "fetchone")):
        require_run("uses a database")


def _audit(event: str, args: tuple[Any, ...]) -> None:
    """The audit hook. It stays installed for the life of the process, but acts only in a trace."""
    is_listing = event in ("os.listdir", "os.scandir")
    if not (is_listing or event in _EVENTS) or (tracer := current_tracer()) is None:
        return
    # The arguments of "open" are the path or descriptor, the mode and the flags.
    if is_listing or (event == "open" and not args[2] & _WRITE_FLAGS):
        return note_file(tracer, args[0], sys._getframe(1), "list" if is_listing else "open")
    if event == "open" and (isinstance(args[0], int) or args[0] == os.devnull):
        return
    # Only the request line of a method that changes something counts, as in b"POST /path".
    if event == "http.client.send" and not (
        isinstance(args[1], bytes)
        and args[1].partition(b" ")[0].decode("latin-1").lower() in _SENDING
    ):
        return
    frames = tracer.frames()
    # Effects of an import, such as writing a .pyc file, are not those of the workflow function.
    if not frames or any(
        frame.f_code.co_filename.startswith("<frozen importlib")
        for frame in calling_frames(frames[-1])
    ):
        return
    require_run(_EVENTS[event])


@functools.cache
def watch_effects() -> None:
    sys.addaudithook(_audit)


def changed_message(name: str) -> str:
    return f"the workflow function changes {name} when it is pushed, which no step sees. Pass values as arguments"


def assigned(target: Any) -> Any:
    """Hook before an assignment to an attribute or item of `target`. Notes changes to libraries."""
    if (tracer := current_tracer()) is None:
        return target
    if isinstance(target, ModuleType) and not is_own_module(target):
        tracer.warn(changed_message(f"the module {target.__name__}"))
    elif id(target) in tracer.shared.program.objects:
        tracer.assigned.add(id(target))
        tracer.shared.program.assigned.add(id(target))
    return target


def watched_statement(call: Callable[[], Any]) -> Callable[[], Any]:
    """Wraps a call whose result is discarded, to report it if it changes a setting of the process.

    A library function that gets only constants and returns nothing, such as `set_option`, is taken
    for such a change.
    """
    if not isinstance(call, functools.partial) or not all(
        type(arg) in ATOMS for arg in (*call.args, *call.keywords.values())
    ):
        return call
    function, name = (
        call.func,
        getattr(call.func, "__name__", "") if not isinstance(call.func, Placeholder) else "",
    )
    module = sys.modules.get(str(getattr(function, "__module__", None)))
    if (
        module is None
        or vars(module).get(name) is not function
        or is_own_module(module)
        or name in _OUTPUT_FUNCTIONS
        or module.__name__.partition(".")[0] in _WITHOUT_SETTINGS
    ):
        return call

    def watched() -> None:
        if call() is None:
            require_run(f"calls {name}() for its effect")

    return watched


def check_step_state(tracer: Tracer, function: Any, instance: tuple[Any, ...], name: str) -> None:
    """Rejects a step that reads a global that the workflow function has changed.

    `instance` has the object that a method is bound to, if any. `name` is the step's.
    """
    program = tracer.shared.program
    classes = [type(value) for value in instance if is_importable(type(value))]
    # `reach` caches two things for each step: the user's functions that it can call, and the keys
    # of the places and library objects that it can read. Only importable functions count for the
    # latter, because the step gets the others as copies, with their current variables.
    if (key := (function, *classes)) not in program.reach:
        functions = own_functions([*key])
        program.reach[key] = (
            functions,
            _places([*classes, *filter(is_importable, functions)])
            & {*program.places, *program.objects},
        )
    functions, places = program.reach[key]
    if stale := {place for place in places if _has_changed(tracer, place)}:
        # A function that both the workflow function and the step call, such as a cache, makes its changes again in the step.
        stale -= _places(
            [
                found
                for found in functions
                if found in program.called and found is not function and _assigns(found)
            ]
        )
    if stale:
        raise error_here(
            f"{name} reads {min((program.places | program.objects)[place][0] for place in stale)}, which the workflow function "
            "has changed only at the push. Pass the value as an argument"
        )


def _has_changed(tracer: Tracer, key: Hashable) -> bool:
    """Whether the trace has changed the place or the library object with this key.

    A library object such as a client changes just by being used. It therefore counts only if it is
    a container, or if the user's code has assigned to it.
    """
    program = tracer.shared.program
    # The values of `places` and `objects` are pairs of a name for messages and a snapshot.
    if key in program.places:
        return program.places[key][1].has_changed()
    found = program.objects[key][1]
    return not isinstance(found.target, logging.Logger) and (
        key in tracer.assigned or (hasattr(found.target, "__setitem__") and found.has_changed())
    )


def _places(roots: list[Any]) -> set[Hashable]:
    """Returns everything that the roots can reach, as keys for `program.places` and
    `program.objects`.
    """
    return {
        value.identity if isinstance(value, Place) else id(value)
        for _, value in walk(roots, into_steps=True)
    }


def _assigns(function: FunctionType) -> bool:
    """Whether the function may change something other than its local variables."""
    return any(
        found.opname in ("STORE_GLOBAL", "STORE_SUBSCR", "STORE_ATTR", "STORE_DEREF")
        or found.argval in ("append", "add", "update", "setdefault", "extend")
        for found in instructions(original(function.__code__))
    )
