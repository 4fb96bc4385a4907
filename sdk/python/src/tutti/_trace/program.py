"""The user's functions and variables while a workflow is traced. The functions run their rewritten code until `close`."""

from __future__ import annotations

import threading
from collections.abc import Hashable
from types import CodeType, FunctionType, ModuleType
from typing import Any

from tutti._trace.heap import Place, Route, Variable, has_placeholders, walk
from tutti._trace.ownership import is_own_function
from tutti._trace.recompile import is_rewritten, rewritten_code
from tutti._trace.source import source_of


class Program:
    def __init__(self, intercept: ModuleType) -> None:
        source_of.cache_clear()
        self.places: dict[Hashable, tuple[str, Place]] = {}  # What existed before the trace, with a name for messages.
        self.imported: dict[Hashable, tuple[str, Place]] = {}  # Those of them that the workflow function does not lead to.
        self.without_source: list[FunctionType] = []
        self.called: set[FunctionType] = set()  # The functions from before the trace that it has called.
        self.reach: dict[Any, tuple[list[FunctionType], set[Hashable]]] = {}  # The functions and places that each step can use.
        self._intercept = intercept
        self._code: dict[FunctionType, CodeType] = {}
        self._known: dict[int, Any] = {}

    def adopt(self, target: Any) -> None:
        """Prepares a function or a class, and everything that it can reach, to be traced."""
        if isinstance(target, FunctionType):
            if target not in self._code and is_rewritten(target.__code__):
                return
            self.called.add(target)
        if id(target) in self._known:
            return
        found = self._record(target)
        self.imported |= found if self._known else {}
        for _, value in walk([target], skip=lambda value: id(value) in self._known):
            if isinstance(value, (FunctionType, type)):
                self._known[id(value)] = value
            if isinstance(value, FunctionType) and is_own_function(value) and not self.rewrite(value):
                self.without_source.append(value)

    def _record(self, target: Any) -> dict[Hashable, tuple[str, Place]]:
        found = walk([target], into_steps=True, skip=lambda value: isinstance(value, Place) and value.identity in self.places)
        places = {value.identity: (_name(route, value), value) for route, value in found if isinstance(value, Place)}
        self.places |= places
        return places

    def rewrite(self, function: FunctionType) -> bool:
        if not is_rewritten(function.__code__) and (code := rewritten_code(function.__code__, self._intercept)):
            self._code[function], function.__code__ = function.__code__, code
        return is_rewritten(function.__code__)

    def restore_variables(self, has_failed: bool) -> list[str]:
        """Returns the names of those that have changed. Where another thread may have made the change, it stays."""
        changed = [(name, place) for name, place in self.places.values() if place.has_changed()]
        for _, place in changed:
            if has_failed or threading.active_count() == 1 or has_placeholders(place.read()):
                place.reset(place.keys, place.values)
        return [name for name, _ in changed]

    def close(self) -> None:
        for function, code in self._code.items():
            function.__code__ = code


def _name(route: Route, place: Place) -> str:
    names = [key for key in route if isinstance(key, str) and key not in ("items", "attributes", "function", "class", "defaults", "wrapped")]
    return names[-1] if names else place.name if isinstance(place, Variable) else "a default"
