"""Tells whether the data in a value has changed, at a bounded cost. Of a large value, only the size
and a sample count.

`observer` takes a `Snapshot` before a step and compares it afterwards. A snapshot is a checksum of
the value's pickle, with corrections for what would give false warnings. Clients, loggers and other
*handles* change by being used, so they are mostly left out. Data frames, tensors and models have
caches that change when they are read, so `_library_state` picks their real data. Sampling can miss
a change, which only costs a warning.
"""

from __future__ import annotations

import contextlib
import enum
import functools
import itertools
import math
import pickle
import sys
import types
import warnings
import zlib
from collections import defaultdict
from typing import Any

from tutti._api.location import is_user_file
from tutti._values.frames import column_arrays, is_number_array

ATOMS = frozenset({type(None), bool, int, float, str, bytes})
COST_MAX = 16 << 20  # In pickled bytes.
# What visiting one object counts against COST_MAX, since it is far slower than hashing bytes.
_OBJECT_COST = 1500
_ITEMS_MAX = 50_000
_CELLS_MAX = 1_000_000
# Polars copies all its data to pickle it, so of a larger frame only some rows are read.
_POLARS_CELLS_MAX = 100_000
# Of a large buffer, only about this many evenly spaced blocks are hashed.
_BLOCK_BYTES, _BLOCKS_MAX = 4096, 4096
_DEFINITIONS = (types.FunctionType, types.ModuleType, type)
_CLOUDPICKLE_FILE = "<dynamic-code>"
_REQUEST_SETTINGS = ("headers", "cookies", "auth", "params")
# Methods that mark a library's object as data: arrays, models, random generators and queues.
_DATA_METHODS = ("__array__", "fit", "predict", "state_dict", "random", "manual_seed", "qsize")


def is_users(definition: Any) -> bool:
    """Whether the function, class or module is the user's own code, and not a library's."""
    if isinstance(definition, types.FunctionType):
        # Libraries generate functions, whose files have names in angle brackets.
        path = definition.__code__.co_filename
        return is_user_file(path) and (
            path[:1] != "<" or path == _CLOUDPICKLE_FILE or definition.__module__ == "__main__"
        )
    module = sys.modules.get(definition.__module__) if isinstance(definition, type) else definition
    return (
        module is None
        or module.__name__ == "__main__"
        or is_user_file(vars(module).get("__file__") or "<frozen>")
    )


@functools.lru_cache(maxsize=1024)
def _kind(cls: Any) -> str:
    """Classifies a type. A "record" is an object whose attributes are the user's. A "handle" is an
    object of a library that holds no data, such as a client or a logger. Anything else is "data".
    """
    if (
        issubclass(
            cls,
            (
                *_DEFINITIONS,
                str,
                int,
                float,
                tuple,
                list,
                dict,
                set,
                enum.Enum,
                types.GeneratorType,
            ),
        )
        or cls.__module__ == "itertools"
    ):
        return "data"
    if (
        (cls.__name__ in ("SimpleNamespace", "Namespace") or is_users(cls))
        and not hasattr(cls, "state_dict")
        and not hasattr(cls, "__array__")
    ):
        return "record"
    is_container = hasattr(cls, "__len__") and hasattr(cls, "__setitem__")
    is_value = (
        cls.__hash__ is not object.__hash__
        and cls.__module__.partition(".")[0] in sys.stdlib_module_names
    )
    return (
        "data"
        if is_container or is_value or any(hasattr(cls, name) for name in _DATA_METHODS)
        else "handle"
    )


def is_handle(value: Any) -> bool:
    cls: Any = type(value)
    return value is not None and _kind(cls) == "handle"


def _attributes(value: Any) -> dict[str, Any]:
    cls = type(value)
    found = dict(vars(value)) if cls.__dictoffset__ else {}
    for name, member in (
        item for base in cls.__mro__ if "__slots__" in vars(base) for item in vars(base).items()
    ):
        if isinstance(member, types.MemberDescriptorType) and name[:2] != "__":
            # It is empty. `getattr` would run the user's `__getattr__`.
            with contextlib.suppress(AttributeError):
                found[name] = member.__get__(value)
    return {
        name: part
        for name, part in found.items()
        if not isinstance(getattr(cls, name, None), functools.cached_property)
    }


def _column_state(cells: Any) -> Any:
    if is_number_array(cells):  # Pickling the array would visit several objects for each column.
        # A pickle says whether a buffer is writable, which can change when pandas joins columns.
        return cells.dtype.str, pickle.PickleBuffer(memoryview(cells.ravel()).toreadonly())
    return str(cells.dtype), cells


def _library_state(value: Any) -> Any:
    """Returns the real data of an object whose pickle changes when it is only read, or
    else None.
    """
    cls = type(value)
    if hasattr(cls, "iloc") and cls.__module__.startswith(("pandas", "geopandas")):
        # Even a slice of all rows is needed: its arrays have none of the caches that reading fills.
        rows = value.iloc[:: value.size // _CELLS_MAX + 1]
        frame = rows if rows.ndim == 2 else rows.to_frame()
        columns = itertools.islice(column_arrays(frame), 2000)
        states = [(name, _column_state(cells)) for name, cells in columns]
        return value.shape, frame.index, list(frame.columns.names), states
    if cls.__module__.startswith("pandas") and hasattr(cls, "_ndarray"):
        return str(value.dtype), value._ndarray
    if cls.__module__.startswith("polars") and hasattr(cls, "shape"):
        step = math.prod(value.shape) // _POLARS_CELLS_MAX + 1
        return (value.shape, value[::step].__getstate__()) if step > 1 else None
    if cls.__module__.startswith("scipy.sparse") and hasattr(cls, "sort_indices"):
        return value.shape, value.nnz, f"{value.data.sum():.5g}"
    if cls.__module__.startswith("torch") and hasattr(cls, "detach"):
        return value.shape, value.detach().reshape(-1)[:: value.numel() // 1000 + 1].tolist()
    if hasattr(cls, "state_dict"):  # Without the mode and the gradients.
        return value.state_dict()
    # A model of scikit-learn. Its private helpers count their queries, so they are left out.
    if hasattr(cls, "get_params") and hasattr(cls, "fit"):
        return {
            name: part
            for name, part in vars(value).items()
            if name[0] != "_" or hasattr(part, "__array__") or hasattr(part, "predict")
        }
    if hasattr(cls, "extract_cookies"):
        return [(cookie.name, cookie.value) for cookie in value]
    # Reading a missing key adds an empty entry, which is no change.
    if cls is defaultdict:
        return {
            key: item
            for key, item in value.items()
            if type(item) not in (int, float, str, list, dict, set) or item
        }
    if cls is types.GeneratorType:
        return [value.gi_frame and (value.gi_frame.f_lasti, dict(value.gi_frame.f_locals))]
    # No code can depend on the state of an unseeded NumPy generator, so it gets the constant state
    # (). A random seed is recognized by being far larger than one that a program would choose.
    entropy = (
        getattr(getattr(value.bit_generator, "seed_seq", None), "entropy", 0)
        if hasattr(cls, "bit_generator")
        else 0
    )
    return () if isinstance(entropy, int) and entropy >= 1 << 64 else None


class _Checksum:
    """A running CRC of pickles, which stops at COST_MAX. It is the file that `_Pickler`
    writes to.
    """

    def __init__(self) -> None:
        self.value = self.cost = 0
        self.seen: dict[int, Any] = {}
        self.definitions: dict[Any, None] = {}
        self.handles: list[Any] = []

    def add(self, value: Any, is_in_library: bool) -> None:
        """Adds a value. `is_in_library` means that it is part of the insides of a library's
        object.
        """
        pickler = _Pickler(
            self, protocol=5, buffer_callback=lambda buffer: self.write(buffer, bytes_per_cost=8)
        )
        pickler.checksum, pickler.root, pickler.is_in_library = self, value, is_in_library
        pickler.fast = True  # The memo would depend on which equal parts are the same object.
        with contextlib.suppress(Exception):  # The limit is reached, or the rest cannot be pickled.
            pickler.dump(value)

    def write(self, data: Any, bytes_per_cost: int = 1) -> None:
        view = pickle.PickleBuffer(data).raw()
        if len(view) <= _BLOCK_BYTES * _BLOCKS_MAX:
            self.value = zlib.crc32(view, self.value)
        else:
            for start in range(0, len(view), len(view) // _BLOCKS_MAX):
                self.value = zlib.crc32(view[start : start + _BLOCK_BYTES], self.value)
        self.spend(min(len(view), _BLOCK_BYTES * _BLOCKS_MAX) // bytes_per_cost)

    def spend(self, cost: int) -> None:
        self.cost += cost
        if self.cost > COST_MAX:
            raise OverflowError

    def outline(self, value: Any, depth: int = 2) -> Any:
        """Returns a reduced copy of the outer `depth` levels of containers.

        A large container is sampled, so that it does not use up the cost before what follows it is
        read. Handles are moved to `handles`, since each process opens its own.
        """
        if is_handle(value):
            self.handles.append(value)
            return None
        if type(value) not in (list, tuple, dict) or not depth:
            return value
        if len(value) > 100:
            return len(value), list(
                itertools.islice(
                    value.items() if type(value) is dict else value,
                    0,
                    None,
                    len(value) // _ITEMS_MAX + 1,
                )
            )
        items = value.items() if type(value) is dict else enumerate(value)
        return [
            (key, part)
            for key, item in list(items)
            if (part := self.outline(item, depth - 1)) is not None or item is None
        ]


class _Pickler(pickle.Pickler):
    checksum: _Checksum
    root: Any
    is_in_library: bool

    def reducer_override(self, value: Any) -> Any:
        """Decides what to write for an object. The pickle is only hashed and never loaded, so `str`
        serves as a dummy constructor: `(str, ())` omits the object, and `(str, (), x)` writes `x`.
        """
        if value is str:
            return NotImplemented
        cls: Any = type(value)
        (checksum := self.checksum).spend(_OBJECT_COST)
        if issubclass(cls, _DEFINITIONS):
            checksum.definitions[value] = None
            return str, (value.__name__,)
        if self._is_skipped(value):
            return str, ()
        if cls.__dictoffset__:  # It may be part of a cycle.
            checksum.seen[id(value)] = value
        if _kind(cls) == "record":
            checksum.definitions[cls] = None
            return (
                str,
                (),
                checksum.outline(
                    {name: part for name, part in _attributes(value).items() if part is not None}
                ),
            )
        if (state := _library_state(value)) is not None and self.is_in_library:
            return str, (), state
        if self.is_in_library or (state is None and issubclass(cls, (tuple, list, dict, set))):
            return NotImplemented
        # A library's object gets a pickler of its own, so that its failure does not end this one.
        checksum.add(value if state is None else state, is_in_library=True)
        return str, ()

    def _is_skipped(self, value: Any) -> bool:
        if type(value).__module__ in ("_thread", "threading", "os", "logging"):
            return True
        # A method of a handle, such as `multiprocessing.Pool`, which is bound to a context.
        if type(value) is types.MethodType and is_handle(value.__self__):
            return True
        if value is self.root:
            self.root = None
            return False
        return id(value) in self.checksum.seen or (
            is_handle(value) and (not self.is_in_library or hasattr(type(value), "close"))
        )


class Snapshot:
    """The checksum of a value at one time. `definitions` are the functions, classes and modules in
    it.

    A handle in an argument (`is_argument`) has arrived as a pickle, so all its state counts. Of any
    other handle, only the settings of its requests count, such as its headers.
    """

    def __init__(self, value: Any, is_argument: bool = False) -> None:
        self._is_argument = is_argument
        self._data = self._read(value)
        self._handle_state = self._read_handles()
        self.definitions, self.cost = self._data.definitions, self._data.cost

    def differs_from(self, value: Any) -> bool:
        return (
            self._read(value).value != self._data.value
            or self._read_handles() != self._handle_state
        )

    @staticmethod
    def _read(value: Any, is_in_library: bool = False) -> _Checksum:
        checksum = _Checksum()
        with warnings.catch_warnings(), contextlib.suppress(Exception):
            warnings.simplefilter("ignore")
            for part in value if is_in_library else [checksum.outline(value)]:
                checksum.add(part, is_in_library)
        return checksum

    def _read_handles(self) -> int:
        if not (handles := self._data.handles) or self._is_argument:
            return self._read(handles, is_in_library=True).value if handles else 0
        return self._read(
            [
                part
                for handle in handles
                for name, part in _attributes(handle).items()
                if name.lstrip("_") in _REQUEST_SETTINGS
            ]
        ).value


def length_of(value: Any) -> int | None:
    with contextlib.suppress(Exception):
        return len(value)
    return None
