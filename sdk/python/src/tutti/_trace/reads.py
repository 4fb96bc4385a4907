"""Observes what a workflow function reads from outside its pushed files.

A traced function runs only at the push, so every run would keep what it has read there. Three
hooks see all that it does, also inside helpers and libraries:

- `note_call` gets each library call of the user's code, with its arguments.
- A profile function (`_on_event`) gets each call inside a library. Python does not report calls of
  native classes and of Cython functions, so there it is enough that a library's code names one.
- The audit hook of `effects` passes on each file that is opened, and each directory that is listed.

Native code that `pure` does not know is a read. `_report` then stops the trace, and the workflow
becomes dynamic. If it must be traced (`Outside.may_freeze`), the push names the read instead.
"""

from __future__ import annotations

import contextlib
import dis
import gc
import os
import pathlib
import pickle
import random
import sys
import threading
import zoneinfo
from collections.abc import Iterator
from types import FrameType, ModuleType
from typing import Any

from tutti._api.active import active_tracer
from tutti._trace.clock import CLOCK_FUNCTIONS, CLOCK_METHODS
from tutti._trace.frames import format_location, is_user_file, user_location
from tutti._trace.ownership import is_own_code
from tutti._trace.pure import (
    BOOKKEEPING,
    BOOKKEEPING_FUNCTIONS,
    INFRASTRUCTURE,
    PURE_ATTRIBUTES,
    is_in,
    is_pure,
    native_module,
)
from tutti._trace.tracer import Tracer
from tutti._trace.variables import is_users_read, watching_variables
from tutti.errors import DefinitionError

_READS_CLOCK, _LISTS, _DRAWS = "reads the clock", "lists a directory", "draws random numbers"
_READS_STEP_FILE = "reads a file that an earlier step can change"
# If the user's code does one of these itself, the graph is wrong for certain, so the function is
# never traced.
_NEVER_TRACED = frozenset({_READS_CLOCK, _LISTS, _READS_STEP_FILE})
# These modules make calls for the user's code. What the rest of this package reads belongs to the push.
_PROXIES = frozenset(
    f"tutti._trace.{name}"
    for name in (
        "builtin_calls",
        "concurrency",
        "effects",
        "intercept",
        "iterators",
        "library",
        "loops",
        "managers",
        "output",
    )
)
# Their functions that examine a file take its path as the first argument.
_PATH_MODULES = frozenset({"genericpath", "glob", "ntpath", "os", "pathlib", "posixpath"})


class OutsideRead(DefinitionError):
    """The function reads, or may read, something that can differ in a run."""


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _first_argument(frame: FrameType) -> Any:
    return frame.f_locals.get(frame.f_code.co_varnames[0]) if frame.f_code.co_argcount else None


def _is_output(frame: FrameType) -> bool:
    """A notebook replaces the standard streams with objects that send their text to the browser."""
    return frame.f_code.co_name in ("write", "flush") and any(
        _first_argument(frame) is stream for stream in (sys.stdout, sys.stderr)
    )


def _library_frames(tracer: Tracer, start: FrameType) -> list[FrameType] | None:
    """The frames from `start` up to the user's code, or None if they do not work for that code."""
    frames, is_library = [], True
    frame: FrameType | None = start
    while frame and frame is not tracer.root:
        module = _module(frame)
        if is_in(module, INFRASTRUCTURE) or _is_output(frame):
            return None
        if is_library and module.startswith("tutti.") and module not in _PROXIES:
            return None
        is_library = is_library and not (
            module in _PROXIES or is_own_code(frame.f_code, frame.f_globals)
        )
        frames += [frame] if is_library else []
        frame = frame.f_back
    return None if is_library or frame is None else frames


def _is_direct(frames: list[FrameType]) -> bool:
    return all(is_in(_module(frame), _PATH_MODULES) for frame in frames)


def _report(tracer: Tracer, action: str, is_direct: bool = False, location: str = "") -> None:
    """`action` completes "this ..."."""
    outside, location = tracer.shared.outside, location or user_location()
    is_certain = is_direct and action in _NEVER_TRACED
    if not outside.may_freeze or is_certain:
        error = DefinitionError if is_certain else OutsideRead
        tracer.errors.append(error(f"this {action}. Do that in a step", location))
        raise tracer.errors[-1]
    outside.frozen.setdefault(location, action)


def _unknown(name: str, frames: list[FrameType]) -> str:
    """Names the function that the user's code has called."""
    name = (
        f"{_module(frames[-1]).partition('.')[0]}'s {frames[-1].f_code.co_name}" if frames else name
    )
    return f"calls {name}(), which can reach outside the pushed files"


def _is_pushed(tracer: Tracer, path: str) -> bool:
    outside, root = tracer.shared.outside, tracer.shared.project_root
    token = active_tracer.set(None)  # The listing runs Git, which is no effect of the function.
    try:
        return (
            path in outside.pushed
            or path.replace(os.path.realpath(root), root, 1) in outside.pushed
        )
    finally:
        active_tracer.reset(token)


def _note_path(tracer: Tracer, value: Any, frames: list[FrameType], use: str) -> None:
    """`use` is "open", "list" or "stat"."""
    if not issubclass(type(value), (str, bytes, pathlib.PurePath)):
        return _report(tracer, _unknown(f"os.{use}", frames))
    name = os.fsdecode(value)
    path = os.path.abspath(name)
    is_inside = os.path.join(path, "").startswith(os.path.join(tracer.shared.project_root, ""))
    # Code, the files of installed packages and the time zone database are the same on a node.
    if (
        (use == "open" and path == os.devnull)
        or (is_inside and name.endswith((".py", ".pyc")))
        or name.endswith(">")
        or not is_user_file(os.path.join(path, ""))
        or path.startswith(zoneinfo.TZPATH)
    ):
        return None
    # pandas sizes its thread pool by the limits of the container.
    if path.startswith("/sys/") and not _is_direct(frames) and is_pure(_module(frames[-1])):
        return None
    if use == "list":
        return _report(tracer, _LISTS, _is_direct(frames))
    follows_step = tracer.open_loops or any(
        call.node.kind in ("python", "workflow", "foreach", "while")
        for call in tracer.scopes[0].calls
    )
    # A test for a file counts also before the first step, because a parent workflow may write it.
    is_test = use == "stat" and _is_direct(frames)
    if (is_inside or not os.path.isabs(name)) and (follows_step or is_test):
        return _report(tracer, _READS_STEP_FILE, is_test or use == "open")
    if not _is_pushed(tracer, path):
        _report(tracer, f"reads {name!r}, which is not a pushed file")
    return None


def note_file(tracer: Tracer, path: Any, frame: FrameType, use: str) -> None:
    """For the audit hook. `frame` opens the file for reading, or lists the directory."""
    if not isinstance(path, int) and (frames := _library_frames(tracer, frame)) is not None:
        _note_path(tracer, path or ".", frames, use)


def _note_lookup(tracer: Tracer, name: str, path: Any, frames: list[FrameType]) -> None:
    """For a function of `os` that raises no audit event. Making a path absolute is arithmetic,
    unless the result depends on a link or a working directory outside the project.
    """
    root = pathlib.Path(tracer.shared.project_root)
    callers = {frame.f_code.co_name for frame in frames}
    if name == "getcwd":
        if "relpath" not in callers and not pathlib.Path.cwd().is_relative_to(root.resolve()):
            _report(tracer, "reads the working directory, which is outside the project")
    elif callers.isdisjoint(("realpath", "resolve")):
        _note_path(tracer, path, frames, "stat")
    elif name == "readlink":
        link = pathlib.Path(os.path.abspath(frames[0].f_locals.get("newpath", path)))
        if not root.is_relative_to(link):
            _note_path(tracer, link, frames, "open")


def _is_bookkeeping(frames: list[FrameType], name: str = "") -> bool:
    """Whether a library needs the call only for its own work, as to size a thread pool."""
    if not frames or frames[-1].f_code.co_name == name:  # As in `joblib.cpu_count()`.
        return False
    return name in BOOKKEEPING_FUNCTIONS or any(
        is_in(_module(frame), BOOKKEEPING) for frame in frames
    )


def _note_native(
    tracer: Tracer, function: Any, module: str, start: FrameType, argument: Any
) -> None:
    """Judges a call that is not pure as such. `argument` is its first one, if that is known."""
    if (frames := _library_frames(tracer, start)) is None:
        return
    name, receiver = (
        str(getattr(function, "__name__", type(function).__name__)),
        getattr(function, "__self__", None),
    )
    if module == "posix" and name in ("stat", "lstat", "access", "readlink", "getcwd"):
        _note_lookup(tracer, name, argument, frames)
    elif module == "_io":  # The file may have been opened before the trace.
        if isinstance(path := getattr(receiver, "name", None), str) and receiver is not sys.stdin:
            _note_path(tracer, path, frames, "open")
        elif receiver is sys.stdin:
            _report(tracer, "reads the standard input")
    elif module == "_thread":  # Reported last, so that a step in that thread gets its own error.
        tracer.started_thread = user_location()
    elif _is_bookkeeping(frames, name):
        pass
    elif name in CLOCK_METHODS or (module == "time" and name != "mktime"):
        _report(tracer, _READS_CLOCK, not frames)
    elif module == "_random" and name != "seed":
        if not tracer.has_seed:
            _report(tracer, _DRAWS)
    elif name in ("urandom", "seed"):
        # NumPy's RandomState(seed) takes a random seed first, and then replaces it.
        caller = frames[-1].f_back if frames else None
        if not any(frame and "RandomState" in frame.f_code.co_names for frame in (*frames, caller)):
            _report(tracer, _DRAWS)
    else:
        shown = "os" if module == "posix" else module.lstrip("_").partition(".")[0]
        _report(tracer, _unknown(f"{shown}.{name}".removeprefix("builtins."), frames))


def _needs_judgment(module: str, name: str, argument: Any) -> bool:
    """False for the pure functions, which are nearly all. The others are the exceptions in pure modules."""
    return (
        not is_pure(module, name)
        or name in CLOCK_METHODS
        or (module, name) == ("builtins", "input")
        or (module == "_io" and name.startswith("read"))
        or (module == "_thread" and name.startswith("start_"))
        or ((module, name) == ("_random", "seed") and argument is None)
    )


def note_call(tracer: Tracer, function: Any, args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
    """For a call of a library by the user's code."""
    values, name = (*args, *kwargs.values()), str(getattr(function, "__name__", ""))
    module, source = (
        native_module(function),
        str(getattr(function, "__module__", "")).partition(".")[0],
    )
    if module == "builtins" and source in sys.stdlib_module_names:
        module = source
    if source in ("numpy", "pandas"):  # As in `pd.Timestamp("today")`.
        if any(type(value) is str and value in CLOCK_METHODS for value in values):
            _report(tracer, _READS_CLOCK)
        if name == "RandomState" and all(value is None for value in values):
            _report(tracer, _DRAWS)
    first = values[0] if values else None
    if len(args) <= CLOCK_FUNCTIONS.get(f"{module}:{name}", len(args)) and _needs_judgment(
        module, name, first
    ):
        _note_native(tracer, function, module, sys._getframe(1), first)


def _named_native_code(frame: FrameType) -> Iterator[Any]:
    """What a library's function can reach by name, of the native code that is not known to be pure."""
    names = frame.f_code.co_names
    values = [
        *frame.f_locals.values(),
        *map(frame.f_globals.get, names),
        *map(sys.modules.get, names),
    ]
    seen = set()
    for value in values:
        if id(value) not in seen:
            seen.add(id(value))
            module = native_module(value)
            # Python reports the calls of its own native functions, but not those through ctypes.
            if not is_pure(module) and (
                module == "_ctypes" or module not in sys.stdlib_module_names
            ):
                yield value
            with contextlib.suppress(Exception):  # The `__dict__` of a proxy can raise any.
                values += map(object.__getattribute__(value, "__dict__").get, names)


def _note_own_code(tracer: Tracer, frame: FrameType) -> None:
    """Reports facts about the host that take no call, such as `sys.platform`."""
    code = frame.f_code
    owner: Any = None
    tracer.shared.outside.code[code] = frame.f_globals
    for found in dis.get_instructions(code):
        if (
            type(owner) is ModuleType
            and owner.__name__ in ("sys", "os", "time")
            and found.opname in ("LOAD_ATTR", "LOAD_METHOD")
            and isinstance(vars(owner).get(found.argval), (str, int, tuple, list))
            and not (found.argval.isupper() or found.argval in PURE_ATTRIBUTES)
            and _library_frames(tracer, frame) is not None
        ):
            line = getattr(getattr(found, "positions", None), "lineno", code.co_firstlineno)
            location = format_location(code.co_filename, line)
            _report(
                tracer, f"reads {owner.__name__}.{found.argval} of this machine", location=location
            )
        owner = frame.f_globals.get(found.argval) if found.opname == "LOAD_GLOBAL" else None


def _on_event(tracer: Tracer, frame: FrameType, event: str, function: Any, module: str) -> None:
    if event == "c_call":
        native, name = native_module(function), function.__name__
        # `Random.seed` passes on its parameter `a`.
        argument = frame.f_locals.get("a") if name == "seed" else None
        is_global_draw = (
            native == "_random"
            and function.__self__ is vars(random)["_inst"]
            and name.startswith(("random", "getrand"))
        )
        if is_global_draw or _needs_judgment(native, name, argument):
            argument = _first_argument(frame) if is_in(module, _PATH_MODULES) else None
            _note_native(tracer, function, native, frame, argument)
    elif is_pure(module):
        pass
    elif is_own_code(frame.f_code, frame.f_globals):
        if frame.f_code not in tracer.own_code:
            tracer.own_code.add(frame.f_code)
            _note_own_code(tracer, frame)
    elif (frames := _library_frames(tracer, frame)) and not _is_bookkeeping(frames):
        for _ in _named_native_code(frame):
            _report(tracer, _unknown("", frames))


def _numpy_state() -> Any:
    """The state of NumPy's global generator, whose methods Python does not report."""
    if not hasattr(module := sys.modules.get("numpy.random"), "get_state"):
        return None
    return pickle.dumps(vars(module)["get_state"](legacy=False))


@contextlib.contextmanager
def observing(tracer: Tracer, location: str) -> Iterator[None]:
    """Surrounds the call of the workflow function, which is defined at `location`."""

    own_globals: set[int] = set()  # Most events are of this package, and must be cheap to skip.

    def profile(frame: FrameType, event: str, function: Any) -> None:
        if event in ("call", "c_call") and id(frame.f_globals) not in own_globals:
            if (module := _module(frame)).startswith("tutti."):
                own_globals.add(id(frame.f_globals))
            else:
                _on_event(tracer, frame, event, function, module)

    def note_variable(name: str, frame: FrameType) -> None:
        frames = _library_frames(tracer, frame) if threading.get_ident() == tracer.thread else None
        if frames is not None and is_users_read(frames):
            tracer.shared.outside.variables.setdefault(user_location(), set()).add(name)

    state, previous, has_gc = _numpy_state(), sys.getprofile(), gc.isenabled()
    gc.disable()  # The finalizer of an unrelated object would seem to be called by the function.
    try:
        with watching_variables(note_variable):
            sys.setprofile(None if tracer.shared.is_observed else profile)
            try:
                yield
            finally:
                sys.setprofile(previous if callable(previous) else None)
    finally:
        if has_gc:
            gc.enable()
    if state and state != _numpy_state():
        _report(tracer, _DRAWS, location=location)
    if tracer.started_thread and not tracer.errors:
        _report(
            tracer,
            "starts a thread, whose reads the push cannot see",
            location=tracer.started_thread,
        )
