"""Copies of functions and objects as they are when a step is called.

A step normally finds its function by importing it. That fails for a lambda, a nested function or a
function in a notebook, so `freeze` pickles those with the variables that they use. It does so at
the call: if it waited until the trace ended, all steps that a loop defines would see the last value
of the loop variable. `pickled` does the same for an argument that is not plain data.
"""

from __future__ import annotations

import base64
import importlib
import io
import pickle
from collections.abc import Callable
from types import CodeType, FunctionType
from typing import Any

from tutti._trace.digest import value_digest
from tutti._trace.expr import Expr, Pickled
from tutti._trace.frames import error_here
from tutti._trace.heap import walk
from tutti._trace.ownership import is_importable, is_own_class, is_own_function
from tutti._trace.placeholder import Placeholder, is_unknown
from tutti._trace.recompile import original
from tutti._values.names import name_of
from tutti._values.schema import Schema
from tutti.errors import DefinitionError

_OBJECT_BYTES_MAX = 64 * 1024
_PROTOCOL = 4


def dumps(value: Any) -> bytes:
    """Pickles with cloudpickle, which raises ImportError if it is missing. Functions get their code as it was written."""
    cloudpickle = importlib.import_module("cloudpickle")

    class Pickler(cloudpickle.CloudPickler):  # type: ignore[name-defined,misc]
        def reducer_override(self, target: Any) -> Any:
            if isinstance(target, CodeType) and original(target) is not target:
                return self.dispatch_table[CodeType](original(target))
            return super().reducer_override(target)

    buffer = io.BytesIO()
    Pickler(buffer).dump(value)
    return buffer.getvalue()


class FrozenFunction:
    """Stands for a function that cannot be imported. Unpickling it gives the function with the variables that it had at the call."""

    def __init__(self, function: Callable[..., Any], digest: str) -> None:
        self.digest = digest  # Of its code and its variables.
        self.__wrapped__, self.__module__ = function, function.__module__
        self.variables = value_digest(function, dumps, with_code=False)
        self._pickle: bytes | Exception
        try:
            self._pickle = dumps(function)
        except Exception as error:  # A definition without a bundle needs no pickle.
            self._pickle = error

    def __getattr__(self, name: str) -> Any:
        return getattr(self.__wrapped__, name)

    def __reduce_ex__(self, protocol: object) -> tuple[Any, ...]:
        if isinstance(self._pickle, Exception):
            raise self._pickle
        return pickle.loads, (self._pickle,)


# An unchanged function gets the same copy, and so the same name, in each trace and each push.
_frozen: dict[tuple[str, str], FrozenFunction] = {}


def freeze(function: Callable[..., Any]) -> Any:
    """Returns the function itself if a step can import it, and otherwise a `FrozenFunction`."""
    if is_importable(function):
        return function
    for route, value in walk(
        [function],
        into_steps=True,
        skip=lambda value: isinstance(value, (FunctionType, type)) and is_importable(value),
    ):
        if isinstance(value, Placeholder):
            raise error_here(
                f"{function.__name__} uses the variable {route[1]} of the workflow function, whose value is known only when "
                "the workflow runs. Pass it as an argument"
            )
    key = (function.__module__, value_digest(function, dumps))
    if key not in _frozen or isinstance(_frozen[key]._pickle, Exception):
        _frozen[key] = FrozenFunction(function, key[1])
    return _frozen[key]


class ObjectPickler(pickle.Pickler):
    """Pickles a value into `data`, but leaves out two kinds of objects.

    Values of the run go into `parts`, and are replaced by their index. The user's classes and
    functions go into `names`, and are replaced by the name under which a step finds them.
    """

    def __init__(self, value: Any) -> None:
        super().__init__(buffer := io.BytesIO(), _PROTOCOL)
        self.parts: list[Any] = []
        self.names: list[str] = []
        self.dump(value)
        self.data = buffer.getvalue()

    def persistent_id(self, value: Any) -> int | str | None:
        if is_unknown(value):
            self.parts.append(value)
            return len(self.parts) - 1
        if isinstance(value, FunctionType) and is_own_function(value):
            self.names.append(name_of(freeze(value)))
        elif isinstance(value, type) and is_own_class(value):
            self.names.append(name_of(value))
        else:
            return None
        return self.names[-1]


def pickled(value: Any, schema: Schema, capture: Callable[[Any], Expr]) -> Pickled:
    """Returns the expression for an object that is not plain data. `capture` converts its unknown
    parts.
    """
    problem = f"cannot pass this {type(value).__name__} to a step"
    try:
        pickler = ObjectPickler(value)
    except DefinitionError:
        raise
    except Exception as error:  # In a dynamic workflow, it is a local call.
        raise error_here(f"{problem}: {error}. Create the value in a step") from None
    if len(pickler.data) > _OBJECT_BYTES_MAX:
        raise error_here(
            f"{problem}: it has more than {_OBJECT_BYTES_MAX // 1024} KiB. Create the value in a step",
        )
    return Pickled(
        tuple(map(capture, pickler.parts)),
        value_digest(value, lambda part: ObjectPickler(part).data),
        schema,
        base64.b64encode(pickler.data).decode(),
        tuple(pickler.names),
    )
