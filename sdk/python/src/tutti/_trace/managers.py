"""`with` around steps is right as long as the context manager does nothing about a failure in its block."""

from __future__ import annotations

import contextlib
from types import GeneratorType, MethodType
from typing import Any

from tutti._trace.frames import user_location
from tutti._trace.handlers import can_swallow
from tutti._trace.ownership import is_own_class
from tutti._trace.source import enclosing_tries
from tutti._trace.tracer import Manager, Tracer


def _reaction(manager: Any) -> tuple[bool, bool]:
    """Whether an entered manager can swallow an exception, and whether its exit runs after one."""
    if isinstance(manager, contextlib._GeneratorContextManager) and isinstance(manager.gen, GeneratorType):
        tries = enclosing_tries(manager.gen.gi_frame) if manager.gen.gi_frame else []
        return any(tries), bool(tries)
    if type(manager) is contextlib.ExitStack:
        exits = [leave for _, leave in vars(manager)["_exit_callbacks"]]
        return any(_reaction(leave.__self__)[0] if isinstance(leave, MethodType) else not hasattr(leave, "__wrapped__") for leave in exits), True
    return can_swallow(manager), True


class Managed:
    def __init__(self, tracer: Tracer, manager: Any) -> None:
        if not hasattr(type(manager), "__exit__"):
            raise TypeError(f"{type(manager).__name__!r} object does not support the context manager protocol")
        if is_own_class(type(manager)):
            tracer.shared.program.adopt(type(manager))
        self._tracer, self._manager = tracer, manager
        self._state = Manager(user_location(), lambda: _reaction(manager)[0])

    def __enter__(self) -> Any:
        value = type(self._manager).__enter__(self._manager)
        self._tracer.managers.append(self._state)
        return value

    def __exit__(self, *failure: Any) -> Any:
        self._state.is_exiting, self._state.exits_on_failure = True, _reaction(self._manager)[1]
        try:
            return type(self._manager).__exit__(self._manager, *failure)
        finally:
            self._tracer.managers[:] = [state for state in self._tracer.managers if state is not self._state]
