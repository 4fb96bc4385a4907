"""`with` around steps is right as long as the context manager does nothing about a failure in its block."""

from __future__ import annotations

import contextlib
from types import MethodType
from typing import Any

from tutti._trace.frames import user_location
from tutti._trace.handlers import can_swallow
from tutti._trace.ownership import is_own_class
from tutti._trace.source import acting_tries
from tutti._trace.tracer import Manager, Tracer


def _reaction(tracer: Tracer, manager: Any, method: str = "__exit__") -> tuple[bool, bool]:
    """Whether an entered manager can swallow an exception, and whether its exit runs after one."""
    if isinstance(manager, (contextlib._GeneratorContextManager, contextlib._AsyncGeneratorContextManager)):
        frame = getattr(manager.gen, "gi_frame", None) or getattr(manager.gen, "ag_frame", None)
        tries = [] if not frame else tracer.tries(frame) if frame.f_code in tracer.shared.program.unread_code else acting_tries(frame)
        return any(tries), bool(tries)
    if type(manager) in (contextlib.ExitStack, contextlib.AsyncExitStack):
        exits = [leave for _, leave in vars(manager)["_exit_callbacks"]]
        return any(_reaction(tracer, leave.__self__, leave.__name__)[0] if isinstance(leave, MethodType) else not hasattr(leave, "__wrapped__")
                   for leave in exits), True
    return not hasattr(type(manager), method) or can_swallow(manager, method), True


class _Wrapper:
    _exit: str

    def __init__(self, tracer: Tracer, manager: Any) -> None:
        if not hasattr(type(manager), self._exit):
            raise TypeError(f"{type(manager).__name__!r} object does not support the context manager protocol")
        if is_own_class(type(manager)):
            tracer.shared.program.adopt(type(manager))
        self._tracer, self._manager = tracer, manager
        self._state = Manager(user_location(), lambda: _reaction(tracer, manager, self._exit)[0])
        if isinstance(manager, contextlib._GeneratorContextManager):
            self._state.frame = getattr(manager.gen, "gi_frame", None)

    def note_entered(self) -> None:
        self._tracer.managers.append(self._state)

    def note_exiting(self) -> None:
        self._state.is_exiting, self._state.exits_on_failure = True, _reaction(self._tracer, self._manager, self._exit)[1]

    def note_exited(self) -> None:
        self._tracer.managers[:] = [state for state in self._tracer.managers if state is not self._state]


class Managed(_Wrapper):
    _exit = "__exit__"

    def __enter__(self) -> Any:
        value = type(self._manager).__enter__(self._manager)
        self.note_entered()
        return value

    def __exit__(self, *failure: Any) -> Any:
        self.note_exiting()
        try:
            return type(self._manager).__exit__(self._manager, *failure)
        finally:
            self.note_exited()


class AsyncManaged(_Wrapper):
    _exit = "__aexit__"

    async def __aenter__(self) -> Any:
        value = await type(self._manager).__aenter__(self._manager)
        self.note_entered()
        return value

    async def __aexit__(self, *failure: Any) -> Any:
        self.note_exiting()
        try:
            return await type(self._manager).__aexit__(self._manager, *failure)
        finally:
            self.note_exited()
