"""`with` around steps is right as long as the context manager does nothing about a failure in its block."""

from __future__ import annotations

import contextlib
import dis
import itertools
from types import FunctionType, GeneratorType, MethodType
from typing import Any

from tutti._trace.frames import user_location
from tutti._trace.ownership import is_own_class
from tutti._trace.recompile import original
from tutti._trace.source import enclosing_tries
from tutti._trace.tracer import Manager, Tracer


def _can_swallow(manager: Any) -> bool:
    """Whether `__exit__` may return something true. That of files, locks and other built-in types does not."""
    leave = type(manager).__exit__
    if not isinstance(leave, FunctionType) or type(manager).__module__ in ("tempfile", "unittest.mock"):
        return False
    instructions = list(dis.get_instructions(original(leave.__code__)))
    results = [last if last.opname == "RETURN_CONST" else previous for previous, last in itertools.pairwise(instructions)
               if last.opname in ("RETURN_VALUE", "RETURN_CONST")]
    return any(not result.opname.endswith("_CONST") or result.argval for result in results)


def _reaction(manager: Any) -> tuple[bool, bool]:
    """Whether an entered manager can swallow an exception, and whether its exit runs after one."""
    if isinstance(manager, contextlib._GeneratorContextManager) and isinstance(manager.gen, GeneratorType):
        tries = enclosing_tries(manager.gen.gi_frame) if manager.gen.gi_frame else []
        return any(tries), bool(tries)
    if type(manager) is contextlib.ExitStack:
        exits = [leave for _, leave in vars(manager)["_exit_callbacks"]]
        return any(_reaction(leave.__self__)[0] if isinstance(leave, MethodType) else not hasattr(leave, "__wrapped__") for leave in exits), True
    return _can_swallow(manager), True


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
