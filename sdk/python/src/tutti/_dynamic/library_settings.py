"""Notices the settings of libraries that the workflow function changes in its own process, where no step sees them."""

from __future__ import annotations

import contextlib
import logging
import re
import sys
from collections.abc import Callable, Collection, Hashable, Iterator
from types import FunctionType, ModuleType
from typing import Any, NamedTuple

from tutti._dynamic.exits import reject
from tutti._trace.heap import ATOMS, Attributes, Place, Variable
from tutti._trace.library_state import is_library_object, state_of
from tutti._trace.ownership import global_names, is_own_function, is_own_module

_SEEDING = re.compile(r"seed|set_?(rng_)?state")
_SETTER = re.compile(r"set|config|init|use|enable|disable|register|install")
# Their state changes by being used, affects only output, or has a check of its own.
_IGNORED = frozenset({"builtins", "tutti", "sys", "os", "logging", "warnings", "asyncio", "threading", "typing"})
_IN_STEP = "Change it in the step or at the top level of the module, or restore it before the call"
_OWN_GENERATOR = "Pass the seed to the step and set it there. In the workflow function, use a separate generator, such as random.Random(seed)"


class _Setting(NamedTuple):
    """Any step may depend on it, through its arguments or through another library."""

    module: str
    description: str
    read: Callable[[Any], object]
    is_seed: bool = False


def _decimal_context(decimal: Any) -> object:
    (context := decimal.getcontext().copy()).clear_flags()
    return repr(context)


_SETTINGS = (
    _Setting("random", "the seed of random", lambda module: module.getstate(), is_seed=True),
    _Setting("numpy.random", "the seed of numpy.random", lambda module: state_of(module.get_state(legacy=False)), is_seed=True),
    _Setting("torch", "the seed of PyTorch", lambda module: module.initial_seed(), is_seed=True),
    _Setting("decimal", "the decimal context", _decimal_context),
    _Setting("locale", "the locale", lambda module: module.setlocale(module.LC_ALL)),
    _Setting("numpy", "the error handling of NumPy", lambda module: [mode == "raise" for mode in module.geterr().values()]),
    _Setting("pandas._config.config", "an option of pandas", lambda module: repr(module._global_config)),
    _Setting("sklearn", "the configuration of scikit-learn", lambda module: module.get_config()),
)


def package_of(value: Any) -> str:
    name = value.__name__ if isinstance(value, ModuleType) else (value if isinstance(value, (FunctionType, type)) else type(value)).__module__
    return str(name).partition(".")[0]


def _has_settings(value: Any) -> bool:
    return bool(type(value).__dictoffset__) and is_library_object(value) and not isinstance(value, logging.Logger)


def _places_of(variable: Variable) -> list[Place]:
    value = variable.values[0]
    return [variable, Place(value)] if isinstance(value, (dict, list, set)) else [variable]


def _setter_places(function: Any) -> Iterator[Place]:
    while isinstance(function, FunctionType):
        for name in sorted(global_names(function.__code__)):
            yield from _places_of(variable := Variable(function.__globals__, name))
            if _has_settings(variable.values[0]):
                yield Attributes(variable.values[0])
        function = vars(function).get("__wrapped__")


def _named_places(values: list[Any], names: Collection[str]) -> Iterator[tuple[str, str, Place]]:
    """What code with these names can assign in a library, or change with a function such as `set_uri`. Yields the package and the name too."""
    pending = [value for value in values if isinstance(value, (ModuleType, FunctionType))]
    seen = set(map(id, pending))
    for value in pending:
        if (package := package_of(value)) in _IGNORED:
            continue
        if isinstance(value, FunctionType):
            if _SETTER.match(value.__name__) and not is_own_function(value):
                yield from ((package, f"{value.__name__}()", place) for place in _setter_places(value))
        elif not is_own_module(value) if isinstance(value, ModuleType) else _has_settings(value):
            for name in sorted(vars(value).keys() & names):
                yield from ((package, name, place) for place in _places_of(Variable(vars(value), name)))
                if type(member := vars(value)[name]) not in ATOMS and id(member) not in seen:
                    seen.add(id(member))
                    pending.append(member)


class LibrarySettings:
    def __init__(self) -> None:
        self._original: dict[_Setting, tuple[ModuleType, object]] = {}
        self._places: dict[str, dict[Hashable, tuple[set[str], Place]]] = {}

    def note(self, values: list[Any], names: Collection[str]) -> None:
        """Records the settings that are new. The code outside steps uses these values and names."""
        # Drawing a number also changes a generator, but matters only after a seed.
        can_seed = any(map(_SEEDING.search, names))
        for setting in _SETTINGS:
            if setting not in self._original and (can_seed or not setting.is_seed) and (module := sys.modules.get(setting.module)):
                with contextlib.suppress(AttributeError):  # One of the user's modules has the same name.
                    self._original[setting] = module, setting.read(module)
        imported = [sys.modules.get(module) for name in names for module in (name, name.partition(".")[0])]
        for package, name, place in _named_places([*values, *imported], names):
            self._places.setdefault(package, {}).setdefault(place.identity, (set(), place))[0].add(name)

    def check(self, step: str, packages: Collection[str], names: Collection[str]) -> None:
        """The step uses these packages and names. If it calls the same function of a library, it has the setting too."""
        for setting, (module, original) in self._original.items():
            if setting.read(module) != original:
                reject(f"the workflow function has changed {setting.description}, which {step} would not see. "
                       f"{_OWN_GENERATOR if setting.is_seed else _IN_STEP}")
        for package in self._places.keys() & packages:
            for sources, place in self._places[package].values():
                if place.has_changed() and not any(source.endswith("()") and source[:-2] in names for source in sources):
                    reject(f"the workflow function has changed a setting of {package} ({', '.join(sorted(sources))}), which {step} would not "
                           f"see. {_IN_STEP}")
