"""The variables that a plain call would share between the workflow function and its steps, which have their own processes."""

from __future__ import annotations

import contextlib
import dis
import functools
import os
import pickle
import sys
from collections import deque
from collections.abc import Hashable, Iterable, Mapping
from contextvars import ContextVar, copy_context
from importlib.machinery import SourceFileLoader
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from tutti._api.configurable import Configurable
from tutti._api.location import calling_frames
from tutti._dynamic.exits import reject
from tutti._dynamic.identity import Identity
from tutti._dynamic.library_settings import LibrarySettings, package_of
from tutti._dynamic.sites import is_workflow_code
from tutti._trace.accesses import Access, accesses_of, later_accesses
from tutti._trace.heap import ATOMS, MISSING, SEARCHED_ITEMS_MAX, Place, Variable, is_record, walk
from tutti._trace.library_state import is_library_object
from tutti._trace.ownership import is_importable, is_own_class, is_own_function, is_own_module, nested_code, used_names
from tutti._trace.step_changes import stale_reads
from tutti.errors import EncodingError

_OWN_COPY = "but a step changes only its own copy. Return the value from the step"


def _is_definition(value: Any) -> bool:
    return isinstance(value, (FunctionType, type, Configurable))


@functools.lru_cache(maxsize=4096)
def _imported_names(code: CodeType) -> frozenset[str]:
    instructions = (instruction for inner in nested_code(code) for instruction in dis.get_instructions(inner))
    return frozenset(part for found in instructions if found.opname in ("IMPORT_NAME", "IMPORT_FROM") for part in found.argval.split("."))


def _owner(variable: Variable) -> str | type | None:
    """The name of the module, or the class, if a step gets the variable by importing it."""
    target = variable.target
    if isinstance(target, dict):
        name: str = target.get("__name__", "")
        return name if getattr(sys.modules.get(name), "__dict__", None) is target else None
    return target if isinstance(target, type) and is_importable(target) else None


class _LibraryState(Place):
    """An object of a library, such as an array, a frame or a model. Raises EncodingError if it cannot be pickled."""

    def read(self) -> tuple[list[Any], list[Any]]:
        return [], [Identity(None).digest(self.target)]

    def has_changed(self) -> bool:
        return self.read()[1] != self.values


def _is_table(value: Any) -> bool:
    """Whether it is a place with items that can change, and too many for `walk` to search."""
    return isinstance(value, Place) and len(value.values) > SEARCHED_ITEMS_MAX and not ATOMS.issuperset(map(type, value.values))


class _TableItems(Place):
    """Comparing one pickle is faster than comparing a place for each item."""

    def __init__(self, items: list[Any]) -> None:
        super().__init__(items)
        self._places = [] if self.values else [part for _, part in walk(items, skip=_is_definition) if isinstance(part, Place)]

    def read(self) -> tuple[list[Any], list[Any]]:
        try:
            return [], [pickle.dumps(self.target, protocol=5)]
        except Exception:
            return [], []

    def has_changed(self) -> bool:
        return self.read()[1] != self.values if self.values else any(place.has_changed() for place in self._places)


def _own_code(values: list[Any]) -> list[CodeType]:
    return [value.__code__ for value in values if isinstance(value, FunctionType) and is_own_function(value)]


def _names_in(values: list[Any]) -> frozenset[str]:
    return frozenset(name for code in _own_code(values) for name in used_names(code))


class _Reach(NamedTuple):
    variables: list[tuple[Variable, list[Place]]]  # Each with the containers and objects in it, as they were after the import.
    strings: frozenset[str]
    accesses: list[Access]
    context_variables: list[ContextVar[Any]]
    classes: list[type]
    packages: set[str]
    names: frozenset[str]


class Globals:
    """Create it after the import of the workflow's module."""

    def __init__(self, function: Any) -> None:
        self._function = function
        self._modules: dict[str, dict[str, Any]] = {}
        self._imported: dict[Hashable, Place] = {}
        self._objects: dict[int, Place] = {}
        self._class_attributes: dict[type, set[str]] = {}
        self._used: dict[int, Any] = {}  # By the code outside steps.
        self._libraries = LibrarySettings()
        self._context = copy_context()
        self._environment = dict(os.environ)
        self._step_changes: dict[Hashable, tuple[str, Access]] = {}
        self._checked: set[Hashable] = set()
        self._reach = functools.lru_cache(maxsize=1024)(self._find_reach)
        self._note_modules()
        self._watch_imports()

    def _note_modules(self) -> None:
        """Records the state of the user's modules that are new."""
        modules = {name: vars(module) for name, module in list(sys.modules.items()) if name not in self._modules
                   and type(module) is ModuleType and name != "__main__" and "_launcher" not in name and is_own_module(module)}
        self._modules |= modules
        roots = [Variable(namespace, name) for namespace in modules.values() for name in namespace if not name.startswith("__")]
        for _, place in walk(roots, skip=lambda value: isinstance(value, FunctionType)):
            if isinstance(place, Place):
                self._imported.setdefault(place.identity, place)
            elif isinstance(place, type) and is_own_class(place) and is_importable(place):
                self._class_attributes.setdefault(place, set(vars(place)))
        used = self._reachable(self._function, into_steps=False)
        self._used = {id(value): value for value in used}
        self._note_libraries = functools.partial(self._libraries.note, used, _names_in(used))
        self._note_libraries()
        # A digest is costly, so objects that only steps use get none.
        for value in used:
            if _is_table(value) and id(value.target) not in self._objects:
                self._imported.setdefault(value.identity, value)  # Keeps the ID in use.
                self._objects[id(value.target)] = _TableItems(value.values)
            elif is_library_object(value) and id(value) not in self._objects and value is not os.environ:
                with contextlib.suppress(EncodingError):
                    self._objects[id(value)] = _LibraryState(value)
        self._reach.cache_clear()

    def _watch_imports(self) -> None:
        """The workflow function can import a module and then change it."""
        execute, depth = SourceFileLoader.exec_module, 0

        def exec_module(loader: SourceFileLoader, module: ModuleType) -> None:
            nonlocal depth
            depth += 1
            try:
                execute(loader, module)
            finally:
                depth -= 1
            if not depth and is_own_module(module):
                self._note_modules()
            elif not depth:
                self._note_libraries()

        SourceFileLoader.exec_module = exec_module  # type: ignore[method-assign, assignment]

    def _reachable(self, definition: Any, into_steps: bool) -> list[Any]:
        """Also through the imports inside functions, and through `getattr` on a module."""
        imported: dict[tuple[str, str], Variable] = {}
        while True:
            found, count = [value for _, value in walk([definition, *imported.values()], into_steps=into_steps)], len(imported)
            for code in _own_code(found):
                imported |= {(module, name): Variable(namespace, name) for module, namespace in self._modules.items()
                             if module.rpartition(".")[2] in _imported_names(code) for name in used_names(code) if name in namespace}
            if not _names_in(found).isdisjoint(("getattr", "vars")):
                imported |= {(module.__name__, name): Variable(vars(module), name) for module in found if type(module) is ModuleType
                             for name, value in self._modules.get(module.__name__, {}).items() if name[0] != "_" and not _is_definition(value)}
            if len(imported) == count:
                return found

    def _places_in(self, variable: Variable) -> list[Place]:
        parts = [part for _, part in walk([variable], skip=_is_definition)]
        # The workflow function can have an item under another name, without using its table.
        items = [item for table in filter(_is_table, parts) for item in table.values if id(item) in self._used]
        parts += (part for _, part in walk(items, skip=_is_definition))
        return [self._as_imported(part) if isinstance(part, Place) else self._objects[id(part)]
                for part in parts if isinstance(part, Place) or id(part) in self._objects]

    def _find_reach(self, definition: Any) -> _Reach:
        found = self._reachable(definition, into_steps=True)
        variables = [(variable, self._places_in(variable)) for variable in found if isinstance(variable, Variable) and _owner(variable)]
        codes = [code for outer in _own_code(found) for code in nested_code(outer)]
        strings = frozenset(text for code in codes for text in code.co_consts if isinstance(text, str) and text.isidentifier())
        return _Reach(variables, strings, [access for access in accesses_of(definition) if access.is_global],
                      [value for value in found if isinstance(value, ContextVar)],
                      [cls for value in found if isinstance(value, type) for cls in value.__mro__ if cls in self._class_attributes],
                      set(map(package_of, found)).union(*map(_imported_names, codes)), _names_in(found))

    def _as_imported(self, place: Place) -> Place:
        if place.identity not in self._imported and isinstance(place, Variable) and isinstance(place.target, dict) \
                and any((id(place.target), name) in self._imported for name in place.target):
            place = place.again()
            place.values = [MISSING]  # The import did not define it.
        return self._imported.get(place.identity, place)

    def changed(self, definitions: Iterable[Any]) -> dict[tuple[Any, str], Any]:
        """The globals and class attributes that these functions and classes can read, and that differ from a new import."""
        changed, pending = {}, list(definitions)
        for reach in map(self._reach, pending):
            variables = [variable for variable, places in reach.variables if any(place.has_changed() for place in places)]
            variables += [Variable(cls, name) for cls in reach.classes for name in vars(cls)
                          if name not in self._class_attributes[cls] and not name.endswith("_")]
            for variable in variables:
                if (_owner(variable), variable.name) not in changed and (value := variable.again().values[0]) is not MISSING:
                    try:
                        (identity := Identity(None)).digest(value)
                        pending += [definition for definition in identity.definitions if definition not in pending]
                        changed[_owner(variable), variable.name] = value
                    except EncodingError as error:
                        # A step that sets the variable itself, as for a connection, does not need the value.
                        if not any(access.kind == "set" and access.name == variable.name for access in reach.accesses):
                            raise EncodingError(f"the workflow function has changed the global {variable.name}: {error}") from None
        return changed

    def check_libraries(self, function: Any, name: str) -> None:
        reach = self._reach(function)
        self._libraries.check(name, reach.packages, reach.names)

    def check(self, function: Any, name: str, options: Mapping[str, Any]) -> None:
        """Rejects the changes that do not travel: those of environment variables, which may be secret, and those that steps make to globals."""
        reach = self._reach(function)
        for variable in reach.strings.difference(options.get("env", ()), options.get("secrets", ())):
            if os.environ.get(variable) != self._environment.get(variable):
                reject(f"{name} reads the environment variable {variable}, which the workflow function has changed only in its own process. "
                       "Pass the value as an argument, or set it with .options(env=...)")
        for context_variable in reach.context_variables:
            if context_variable.get(MISSING) is not self._context.get(context_variable, MISSING):
                reject(f"{name} reads the context variable {context_variable.name}, which the workflow function has set only in its own process. "
                       "Pass the value as an argument")
        changes = {access.slots[-1]: (name, access) for access in reach.accesses if access.kind != "read"}
        if not changes and not self._step_changes:
            return
        frames = list(filter(is_workflow_code, calling_frames()))
        if (key := (function, len(self._step_changes), *((frame.f_code, frame.f_lasti) for frame in frames))) in self._checked:
            return
        self._checked.add(key)
        for read, step, changes_it in stale_reads(reach.accesses, self._step_changes.values()):
            if not changes_it:
                reject(f"{name} reads {read.name}, which an earlier call of {step} changes, {_OWN_COPY}")
        self._step_changes.update(changes.items())
        for frame in frames if changes else ():
            for read, _, changes_it in stale_reads(later_accesses(frame), changes.values()):
                if not changes_it:
                    reject(f"the workflow function reads {read.name}, which the step {name} changes, {_OWN_COPY}")


class Closure:
    """The variables of enclosing functions that a local step uses. The driver and the step each create one from the same `functions`."""

    def __init__(self, functions: list[FunctionType]) -> None:
        self.functions = functions
        self._cells = [(name, Variable(cell, "cell_contents")) for function in functions
                       for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)]
        self._digests = [self._digest(cell) for _, cell in self._cells]

    @classmethod
    def of(cls, function: Any) -> Closure:
        found = walk([function], into_steps=True, skip=lambda value: isinstance(value, (FunctionType, type)) and is_importable(value))
        return cls([value for _, value in found if isinstance(value, FunctionType) and is_own_function(value)])

    @staticmethod
    def _digest(cell: Variable) -> str:
        value = cell.again().values[0]
        return "" if value is MISSING or _is_definition(value) else Identity(None).digest(value)

    def changes(self) -> list[tuple[int, Any, bool]]:
        """In the step: the index of each changed variable, its value, and whether it was assigned instead of changed in place."""
        return [(index, cell.again().values[0], cell.has_changed()) for index, (_, cell) in enumerate(self._cells)
                if self._digest(cell) != self._digests[index]]

    def apply(self, changes: list[tuple[int, Any, bool]]) -> None:
        for index, _, _ in changes:
            if self._digest(self._cells[index][1]) != self._digests[index]:
                raise EncodingError(f"the step has changed {self._cells[index][0]}, and so has other code while it ran. Return the value instead")
        for index, value, is_assigned in changes:
            name, cell = self._cells[index]
            if is_assigned:
                cell.write(0, value)
            elif isinstance(value, (list, dict, set, deque)):
                Place(cell.values[0]).reset(*Place(value).read())
            elif is_record(value) and hasattr(value, "__dict__"):
                Place(vars(cell.values[0])).reset(*Place(vars(value)).read())
            else:
                raise EncodingError(f"the step has changed {name}, {_OWN_COPY}")
