"""The settings of a process that no other step inherits: its environment variables, and the modes
of its libraries.

After `mlflow.set_experiment(...)` in one step, or in the workflow function, a later step would
silently log to the default experiment. `ProcessSettings` reads the settings before some code runs,
and `changes` lists those that differ afterwards. _SETTINGS has readers for well-known libraries.
`watch` finds more by name: if the user's code calls a function such as `set_uri` or `connect`, the
globals of its module are watched.

A change matters only to code that names the library and does not make the setting itself
(`Setting.is_missed_by`). These are heuristics. They lead to a warning, or in place to a local call.
"""

from __future__ import annotations

import contextlib
import functools
import os
import re
import sys
from collections.abc import Callable, Collection, Iterable
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from tutti._api.location import calling_frames
from tutti._runtime.log_handlers import logs_without_setup, stored_logs
from tutti._runtime.snapshot import ATOMS, Snapshot, is_users

# Seeding helpers set this variable. It has no effect on a running interpreter, so it is ignored.
HASH_SEED = "PYTHONHASHSEED"
# MLflow sets the second one by itself, so a user could not follow any advice about it.
_IRRELEVANT_VARIABLES = frozenset({HASH_SEED, "_MLFLOW_TELEMETRY_SESSION_ID"})
_SETTER = re.compile(r"set|config|enable|disable")
_CONNECTOR = re.compile(r"connect|init|login|authenticate|register")
# The packages that `watch` skips: their settings affect only output, or have checks of their own.
_UNWATCHED = ("tutti", "sys", "os", "logging", "warnings", "random", "decimal", "mlflow")


class Setting(NamedTuple):
    description: str
    package: str = ""  # Only code that names it depends on the setting.
    setters: tuple[str, ...] = ()  # Code that names one of them makes the setting itself.
    # Reading it is slow, so it is read only if a change would matter.
    is_costly: bool = False
    is_connection: bool = False  # A default that a library keeps for later calls.

    def is_missed_by(self, names: Collection[str]) -> bool:
        """Whether code with these `names` (see `names_in`) depends on the setting without making
        it.
        """
        if self.package == "logging":
            return logs_without_setup(names)
        # Code can also log to MLflow without naming it: through transformers, or through `fit` and
        # `train` once autologging is on.
        autologs = self.package == "mlflow" and getattr(
            sys.modules.get("mlflow.utils.autologging_utils"), "AUTOLOGGING_INTEGRATIONS", None
        )
        users = (
            ("mlflow", "transformers", *(("fit", "train") if autologs else ()))
            if self.package == "mlflow"
            else (self.package,)
        )
        return not self.package or (
            any(user in names for user in users) and not any(name in names for name in self.setters)
        )


OPEN_RUN = Setting("the active run of MLflow", "mlflow", ("run_id=",))
OPEN_RUN_HINT = (
    "Pass run.info.run_id to the steps, and use `with mlflow.start_run(run_id=run_id)` there"
)
_EXPERIMENT = Setting("the experiment of MLflow", "mlflow", ("set_experiment", "run_id="))
# The environment variables in which MLflow keeps its settings.
_VARIABLES = {
    "MLFLOW_EXPERIMENT_ID": _EXPERIMENT,
    "MLFLOW_TRACKING_URI": Setting("the tracking URI of MLflow", "mlflow", ("set_tracking_uri",)),
}
# Each entry has a module, the setting, and a function that reads it from that module. A setting
# that is only a description matters to all code.
_SETTINGS: tuple[tuple[str, str | Setting, Callable[[Any], object]], ...] = (
    ("os", "the working directory", lambda module: module.getcwd()),
    (
        "decimal",
        "the decimal context",
        lambda module: (module.getcontext().prec, module.getcontext().rounding),
    ),
    ("locale", "the locale", lambda module: module.setlocale(module.LC_ALL)),
    (
        "logging",
        Setting("the handlers of a logger", "logging", is_connection=True),
        lambda _: stored_logs(),
    ),
    (
        "torch",
        "the default type or the gradient mode of PyTorch",
        lambda module: (module.get_default_dtype(), module.is_grad_enabled()),
    ),
    ("mlflow.tracking.fluent", _EXPERIMENT, lambda module: module._active_experiment_id),
    ("mlflow.tracking.fluent", OPEN_RUN, lambda module: module.active_run()),
    (
        "mlflow.utils.autologging_utils",
        Setting("the autologging of MLflow", "mlflow", ("autolog",)),
        # Importing a flavor adds an empty entry.
        lambda module: [name for name, config in module.AUTOLOGGING_INTEGRATIONS.items() if config],
    ),
    (
        "numpy",
        "the error handling of NumPy",
        lambda module: [mode == "raise" for mode in module.geterr().values()],
    ),
    (
        "pandas._config.config",
        "an option of pandas",
        lambda module: repr([module._global_config.get(name) for name in ("mode", "future")]),
    ),
    ("sklearn", "the configuration of scikit-learn", lambda module: module.get_config()),
)


@functools.cache
def _assigned_variables() -> set[str]:
    """Starts to record the environment variables that code sets, and returns the set of their
    names.

    Those set during an import do not count, because each process repeats that. An audit hook would
    slow down all other code.
    """
    names: set[str] = set()

    def change(function: Callable[..., None], name: str | bytes, *value: str | bytes) -> None:
        if not any(
            frame.f_code.co_filename.startswith("<frozen importlib") for frame in calling_frames()
        ):
            names.add(os.fsdecode(name))
        function(name, *value)

    vars(os).update(
        putenv=functools.partial(change, os.putenv), unsetenv=functools.partial(change, os.unsetenv)
    )
    return names


def _variables() -> Any:
    """Returns the environment in its encoded form, which is faster to copy. That form does not
    exist if a program has replaced `os.environ` by a dict.
    """
    return getattr(os.environ, "_data", os.environ)


def code_names(code: CodeType) -> set[str]:
    """Returns the names that the code uses: globals, attributes, imports, strings, which may name a
    variable too, and keywords as `name=`.
    """
    # The names of a call's keyword arguments are a tuple among the constants.
    return set(code.co_names).union(
        *(
            code_names(part)
            if type(part) is CodeType
            else [f"{key}=" for key in part]
            if type(part) is tuple
            else [part]
            for part in code.co_consts
            if type(part) in (CodeType, tuple, str) and part
        )
    )


def _package(value: Any) -> str:
    owner = (
        value if issubclass(type(value), (FunctionType, BuiltinFunctionType, type)) else type(value)
    )
    return str(
        vars(value).get("__name__") if issubclass(type(value), ModuleType) else owner.__module__
    ).partition(".")[0]


def names_in(function: FunctionType) -> set[str]:
    """Returns the function's `code_names`, with the packages that its globals, their base classes
    and its imports are from.
    """
    names = code_names(function.__code__)
    names |= {
        _package(base)
        for name in names
        if issubclass(type(cls := function.__globals__.get(name, "")), type)
        for base in cls.__mro__
    }
    return names | {
        _package(function.__globals__[name])
        if name in function.__globals__
        else name.partition(".")[0]
        for name in names
    }


def _plain_values(namespace: Any, names: Iterable[str]) -> list[Any]:
    """Returns the simple values of the named variables, also those in dicts, for a later
    comparison.
    """
    return [
        {key: item for key, item in dict.items(value) if type(item) in ATOMS}
        if issubclass(type(value), dict)
        else value
        if type(value) in ATOMS
        else None
        for value in map(namespace.get, names)
    ]


def _occupancy(namespace: dict[str, Any]) -> dict[str, int]:
    """Returns for each global its length, or whether it is set. Connections cannot be compared, but
    opening one changes this result.
    """
    return {
        name: len(value) if type(value) in (dict, list, set) else value is not None
        for name, value in namespace.items()
        if name[:2] != "__"
    }


class ProcessSettings:
    def __init__(self, functions: Iterable[FunctionType] = ()) -> None:
        self._assigned = _assigned_variables()
        self._environment = dict(_variables())
        self._readers: dict[Setting, Callable[[], object]] = {}
        self._settings: dict[Setting, object] = {}
        self.watch(functions)

    def watch(self, functions: Iterable[FunctionType]) -> None:
        """Finds further settings from the names of library members that the functions use.

        - For a setter such as `set_uri`, it watches the globals that the setter names.
        - For a function such as `connect`, it watches which globals of that module are filled.
        - For a built-in `setX` with a `getX`, it watches the result of the getter.
        - For a variable of a library's module, it watches the value.
        """
        for function in functions:
            names, namespaces = sorted(code_names(function.__code__)), [function.__globals__]
            for namespace, name in (
                (namespace, name)
                for namespace in namespaces
                for name in names
                if name in namespace and name[0] != "_"
            ):
                if (package := _package(value := namespace[name])) in _UNWATCHED:
                    continue
                if type(value) is ModuleType:
                    namespaces += (
                        []
                        if is_users(value) or any(vars(value) is known for known in namespaces)
                        else [vars(value)]
                    )
                elif type(value) is FunctionType and _SETTER.match(name) and not is_users(value):
                    read = functools.partial(
                        _plain_values, value.__globals__, value.__code__.co_names
                    )
                    self._readers[
                        Setting(f"a setting of {package} with {name}()", package, (name,))
                    ] = read
                elif (
                    type(value) is FunctionType
                    and _CONNECTOR.match(value.__name__)
                    and not is_users(value)
                ):
                    setting = Setting(
                        f"the state of {package} with {name}()",
                        package,
                        (name,),
                        is_connection=True,
                    )
                    self._readers[setting] = functools.partial(_occupancy, value.__globals__)
                elif (
                    name.startswith("set")
                    and type(getter := namespace.get(f"g{name[1:]}")) is BuiltinFunctionType
                ):
                    self._readers[
                        Setting(
                            f"a setting with {name}()",
                            namespace["__name__"].partition(".")[0],
                            (name,),
                        )
                    ] = getter
                elif namespace is not function.__globals__ and not callable(value):
                    module = namespace["__name__"]
                    self._readers[Setting(f"{module}.{name}", module.partition(".")[0])] = (
                        functools.partial(_plain_values, namespace, [name])
                    )
        # This call only takes the first reading of the new settings.
        self.changes(lambda _: False)

    def watch_result(self, name: str, value: Any) -> None:
        """`name` is a function with `functools.cache`, which has just returned the value. The first result stands for the others."""
        if (
            setting := Setting(f"the cached result of {name}", name, is_costly=True)
        ) not in self._readers:
            self._readers[setting], self._settings[setting] = (
                functools.partial(Snapshot(value).differs_from, value),
                False,
            )

    def changed_variables(self) -> list[str]:
        encode, current = getattr(os.environ, "encodekey", str), _variables()
        return [
            name
            for name in sorted(self._assigned - _IRRELEVANT_VARIABLES)
            if current.get(encode(name)) != self._environment.get(encode(name))
        ]

    def assigned_values(self) -> dict[str, str]:
        return {name: os.environ[name] for name in self.changed_variables() if name in os.environ}

    def changes(
        self, matters: Callable[[Setting], bool], ignored: Collection[str] = ()
    ) -> list[Setting]:
        """Returns the changed settings for which `matters` is true. `ignored` has names of
        variables. A setting is first read when it becomes known.
        """
        found = [
            _VARIABLES.get(name)
            or Setting(f"the environment variable {name}", "mlflow" if "MLFLOW_" in name else "")
            for name in self.changed_variables()
            if name not in ignored
        ]
        known = {
            Setting(setting) if isinstance(setting, str) else setting: functools.partial(
                read, sys.modules[module]
            )
            for module, setting, read in _SETTINGS
            if module in sys.modules
        }
        for setting, reader in (self._readers | known).items():
            with contextlib.suppress(Exception):  # Another version of the library.
                if setting not in self._settings:
                    self._settings[setting] = reader()
                elif (not setting.is_costly or matters(setting)) and reader() != self._settings[
                    setting
                ]:
                    found.append(setting)
        return list(filter(matters, dict.fromkeys(found)))

    def warning_for(
        self,
        options: dict[str, Any],
        names: Callable[[], Collection[str]],
        inherited: Collection[str] = (),
    ) -> str:
        """Returns a warning if the workflow function has changed a setting that a step misses, or
        else "".

        `options` are the step's, and `names` returns the names in its code. `inherited` are the
        environment variables that the step gets anyway.
        """
        ignored = [*inherited, *(options.get("env") or ()), *(options.get("secrets") or ())]
        # `_SETTINGS[0]` is the working directory, which a step with `working_dir` sets itself.
        changes = [
            setting
            for setting in self.changes(lambda setting: setting.is_missed_by(names()), ignored)
            if not (setting.description == _SETTINGS[0][1] and options.get("working_dir"))
        ]
        if not changes:
            return ""
        others = [setting.description for setting in changes if setting != OPEN_RUN][:5]
        remedy = "in each step, or at the top level of the module"
        if OPEN_RUN not in changes:
            return f"the workflow function has changed {', '.join(others)}, which its steps do not inherit. Make the change {remedy}"
        # At the top level, each step would open a run of its own.
        return (
            f"the workflow function has changed {', '.join([OPEN_RUN.description, *others])}, which its steps do not inherit. "
            f"{OPEN_RUN_HINT}" + (f". Make the other changes {remedy}" if others else "")
        )
