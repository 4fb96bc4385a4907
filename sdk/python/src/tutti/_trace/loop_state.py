"""Keeps the iterations of a loop independent, and what follows the loop independent of their number.

A trace goes through the body once, for all iterations. That is right only if the body reads nothing that the body also changes. So
whatever it changes, on any path, holds an unusable value when the body starts and after the loop. The exception is a list or a dict that
only grows: after the loop, it has the entries of all iterations. For constants, tutti._trace.presets has a second way."""

from __future__ import annotations

import operator
from collections import deque
from collections.abc import Callable, Hashable
from types import FrameType
from typing import Any

from tutti._trace.aliases import changeable_parts
from tutti._trace.digest import value_digest
from tutti._trace.expr import Expr, Unknown
from tutti._trace.frames import error_at
from tutti._trace.frozen import dumps
from tutti._trace.graph import Node
from tutti._trace.heap import ATOMS, MISSING, Place, Route, Variable, placeholders_in, walk
from tutti._trace.library_state import is_library_object, state_of
from tutti._trace.placeholder import Placeholder, Spread
from tutti._trace.presets import WHOLE, Presets, Slot
from tutti._trace.tracer import LEAVES_LOOP, Tracer

_GROWS, _IS_REARRANGED, _ENTRY = "grows", "is rearranged", "entry"


def _starts_with(items: list[Any], start: list[Any]) -> bool:
    return len(items) >= len(start) and all(map(operator.is_, items, start))


def _name(route: Route) -> str:
    return next((key for key in route if isinstance(key, str) and key != "items"), "a list")


class LoopState:
    def __init__(self, tracer: Tracer, loop: Node, functions: tuple[Any, ...] = ()) -> None:
        self._tracer, self._loop = tracer, loop
        frames = tracer.frames()[::-1]
        found = list(walk([*frames, *tracer.collecting, *functions]))
        # A function that the body imports can reach variables that no frame leads to yet.
        known = {value.identity for _, value in found if isinstance(value, Place)}
        found += [((name, key), place.again()) for key, (name, place) in tracer.shared.program.imported.items() if key not in known]
        self.objects = {id(value): value for _, value in found}
        self._places = {route: place for route, place in found if isinstance(place, Place)}
        self._before = {route: (place.keys, place.values) for route, place in self._places.items()}
        self._library_objects = [(route, value, state_of(value)) for route, value in found if is_library_object(value)]
        self._changes = tracer.shared.changes[loop]

    def _unknown(self, route: Route) -> Expr:
        return Unknown(f"{_name(route)} changes in the loop at {self._loop.location}, so its value depends on other iterations or on their "
                       "number. Collect the values in a list and use the list after the loop, take an index from enumerate(), or use tutti.repeat")

    def hide(self, gathered: dict[Route, Spread] | None = None) -> None:
        """Makes everything that the body changes unusable, except the lists with `gathered` entries."""
        for route in {change[0] for change in self._changes} & self._places.keys():
            assert isinstance(route, tuple)
            place, unknown = self._places[route], self._unknown(route)
            keys, values = (list(part) for part in self._before[route])
            if isinstance(place, Variable):
                place.write(0, unknown if isinstance(place.target, Placeholder) else Placeholder(unknown))
                continue
            is_dict = isinstance(place.target, dict)
            marker = Spread(Placeholder(unknown))
            for key in sorted((change[2] for change in self._changes if change[:2] == (route, _ENTRY)), key=repr):
                index = next((index for index, known in enumerate(keys) if type(known) in ATOMS and known == key), None) if is_dict else key
                if isinstance(index, int) and index < len(values):
                    values[index] = Placeholder(unknown)
                elif is_dict:  # The key exists only if the loop has iterations.
                    keys, values = [*keys, key], [*values, marker]
            if (route, _IS_REARRANGED) in self._changes:
                keys, values = [marker], [marker]
            elif (route, _GROWS) in self._changes:
                added = [(gathered or {}).get(route, marker)]
                keys, values = (keys + added, values + [None]) if is_dict else (keys, values + added)
            place.reset(keys, values)

    def start_pass(self) -> None:
        self.hide()
        for slot, value in self._tracer.shared.presets.of_loop(self._loop) if self._tracer.shared.presets else ():
            if place := self._places.get(slot.route):
                place.reset(*value) if slot.key is WHOLE else place.target.__setitem__(slot.key, value)
        for place in self._places.values():
            place.keys, place.values = place.read()

    def finish_pass(self) -> dict[Route, list[Any]]:
        """Notes what the body has changed, and returns the entries that it has added to each list and dict."""
        for route, value, state in self._library_objects:
            if state_of(value) != state:
                raise error_at(f"this loop changes the {type(value).__name__} in {_name(route)}, but its iterations are independent. Create "
                               "the object in the loop or in a step, or collect the values in a list", self._loop.location)
        added: dict[Route, list[Any]] = {}
        found: set[tuple[Hashable, ...]] = set()
        presets, stored = self._tracer.shared.presets, set[Slot]()
        for route, place in self._places.items():
            if isinstance(place, Variable) and self._before[route][1][0] is MISSING:
                self._hide_new_variable(place)
            elif not place.has_changed():
                continue
            elif presets and (slots := self._constants(presets, route, place)):
                stored |= slots
                place.reset(place.keys, place.values)
            else:
                found |= {(route, *change) for change in self._compare(place, added.setdefault(route, []))}
        if presets:
            presets.add(stored)
        if not found <= self._changes:
            self._changes |= found
            self._tracer.shared.has_learned = True
        return added

    def _constants(self, presets: Presets, route: Route, place: Place) -> set[Slot]:
        """The slots that the body has filled, if it always stores the same in them. Otherwise none."""
        keys, values = place.read()
        if any(change[0] == route for change in self._changes) or isinstance(place.target, Placeholder):
            return set()
        changes: dict[Hashable, Any] = {WHOLE: (keys, values)}
        if isinstance(place.target, dict) and not isinstance(place, Variable) and _starts_with(keys, place.keys):
            changes = {key: value for index, (key, value) in enumerate(zip(keys, values, strict=True))
                       if index >= len(place.keys) or value is not place.values[index]}
        parts = list(placeholders_in(changes))
        if any(isinstance(part._expr, Unknown) or self._loop in part._expr.loops() for part in parts):
            return set()
        # Another trace gets these very objects, so they must not lead to objects that each trace creates before the loop.
        outer = {other.identity for other in self._places.values()} - self._tracer.shared.program.places.keys()
        data = changeable_parts(changes.values())
        if any(part.identity in outer and not isinstance(part.target, Placeholder) for part in data if isinstance(part, Place)):
            return set()
        slots = {Slot(self._loop, route, key): value for key, value in changes.items()}
        is_consistent = all(presets.is_consistent(slot, (value_digest(value, dumps), *(part._expr for part in placeholders_in(value))), value)
                            for slot, value in slots.items())
        return set(slots) if is_consistent else set()

    def new_variables(self) -> dict[tuple[FrameType, str], Any]:
        """The local variables that have their first value from the loop."""
        return {(place.target, place.name): value for route, place in self._places.items()
                if isinstance(place, Variable) and isinstance(place.target, FrameType)
                and self._before[route][1][0] is MISSING and (value := place.read()[1][0]) is not MISSING}

    def _hide_new_variable(self, variable: Variable) -> None:
        """Reading it too early fails, as in a plain call. After the loop it is usable if it is the same in all iterations."""
        if any(isinstance(part, Spread) or self._loop in part._expr.loops() for part in placeholders_in(variable.read())):
            variable.write(0, Placeholder(Unknown(LEAVES_LOOP)))

    def _compare(self, place: Place, added: list[Any]) -> list[tuple[Hashable, ...]]:
        keys, values = place.read()
        count = len(place.values)
        if isinstance(place, Variable):
            return [(_ENTRY, 0)]
        can_grow = self._loop.kind == "foreach"
        if isinstance(place.target, list) or (isinstance(place.target, deque) and place.target.maxlen is None):
            if len(values) == count and Spread not in map(type, place.values):
                return [(_ENTRY, index) for index in range(count) if values[index] is not place.values[index]]
            added += values[count:]
            return [(_GROWS if can_grow and _starts_with(values, place.values) else _IS_REARRANGED,)]
        if not isinstance(place.target, dict) or not _starts_with(keys, place.keys):
            return [(_IS_REARRANGED,)]
        changed = [key for index, key in enumerate(keys) if index >= count or values[index] is not place.values[index]]
        added += [key for key in changed if isinstance(key, Spread)]
        return [(_GROWS,) if can_grow and isinstance(key, Spread) else (_ENTRY, key) if type(key) in ATOMS else (_IS_REARRANGED,) for key in changed]

    def finish(self, added: dict[Route, list[Any]], gather: Callable[[list[Any], Route], Spread]) -> list[Spread]:
        """Returns what stands for the entries of all iterations in each list and dict."""
        routes = [route for route in self._places if (route, _GROWS) in self._changes]
        gathered = {route: gather(added.get(route, []), route) for route in routes}
        self.hide(gathered)
        return list(gathered.values())
