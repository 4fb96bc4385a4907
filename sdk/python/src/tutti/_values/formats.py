"""File formats of the values that become blobs. Each library is imported only when its format is
used.

Data frames are stored as Arrow, and arrays as `.npy`, so that loading them cannot run code. Only a
reader with *trust*, which knows that a Python step has written the value, may load a pickle. Those
formats do not keep everything, so each writer reports its fidelity. If only some types would
change, a pickle is stored beside the file for trusted readers. If values would change, only the
pickle is stored.
"""

from __future__ import annotations

import functools
import importlib
import io
import os
import pickle
import sys
from typing import Any, BinaryIO, Literal

from tutti._values import frames, portable_pickle
from tutti._values.secrets import Secrets
from tutti._values.store import BlobRef, BlobStore, is_small
from tutti._values.trees import require_store
from tutti.errors import EncodingError, UntrustedValue

BLOB_KINDS = frozenset({"pandas", "polars", "arrow", "numpy", "pickle"})
INLINE_BYTES_MAX = 1024
_NUMPY_HEADER_BYTES_MAX = 1 << 20
_KEPT_FRAMES_MAX = 4
# What a format keeps of a value: everything, the values but not all types, or not even those.
_Fidelity = Literal["exact", "values", "none"]


def write_file(path: str, store: BlobStore, **fields: Any) -> BlobRef:
    ref = store.put(path)
    ref.update(fields)  # In place, because a `Packer` completes its references later.
    return ref


def local_copy(ref: BlobRef, store: BlobStore, name: str = "blob") -> str:
    """Downloads the content of a reference, which can be a `part` of a shared blob, and returns its
    path.
    """
    if "part" not in ref:
        return store.get(ref, name)
    with open(path := store.new_path(name), "wb") as file:
        file.write(store.read_part(ref))
    return path


def _write_arrow(table: Any, path: str) -> _Fidelity:
    pyarrow = importlib.import_module("pyarrow")
    try:
        with pyarrow.ipc.new_file(path, table.schema) as writer:
            writer.write_table(table)
    except (pyarrow.ArrowInvalid, pyarrow.ArrowNotImplementedError):
        # For example, chunks with different dictionaries.
        return "none"
    # A file without rows has no dictionaries.
    if table.num_rows == 0 and any(map(pyarrow.types.is_dictionary, table.schema.types)):
        return "values"
    # A reader that has not registered the type would get its storage, such as integers for periods.
    return (
        "values"
        if any(isinstance(column, pyarrow.ExtensionType) for column in table.schema.types)
        else "exact"
    )


def read_arrow(file: BinaryIO) -> Any:
    pyarrow = importlib.import_module("pyarrow")
    if isinstance(file, io.BytesIO):
        # pyarrow reads a file in other threads, but a buffer in this one.
        options = pyarrow.ipc.IpcReadOptions(use_threads=False)
        return pyarrow.ipc.open_file(file.getvalue(), options=options).read_all()
    with pyarrow.OSFile(file.name) as native_file:
        return pyarrow.ipc.open_file(native_file).read_all()


def _write_pandas(frame: Any, path: str) -> _Fidelity:
    table, is_exact = frames.to_table(frame)
    fidelity = "none" if table is None else _write_arrow(table, path)
    return "values" if fidelity == "exact" and not is_exact else fidelity


def _write_polars(frame: Any, path: str) -> _Fidelity:
    polars = importlib.import_module("polars")
    if objects := [name for name, dtype in frame.schema.items() if dtype == polars.Object]:
        raise EncodingError(
            f"Polars cannot store the column {objects[0]}, whose type is Object. Convert it, or pass it as a list"
        )
    frame.write_ipc(path)
    with open(path, "rb") as file:
        is_same = (frame.width or not frame.height) and list(
            polars.read_ipc_schema(file).items()
        ) == list(frame.schema.items())
    return "exact" if is_same else "none"


def _write_numpy(array: Any, path: str) -> _Fidelity:
    numpy, dtype = importlib.import_module("numpy"), array.dtype
    parts = [dtype, *(field[0].base for field in (dtype.fields or {}).values())]
    if (
        any(part.metadata or (part.kind not in "biufcmMSU" and not part.names) for part in parts)
        or dtype.hasobject
    ):
        return "none"
    with open(path, "wb") as file:
        numpy.save(file, array, allow_pickle=False)
    return "values" if any(part.isalignedstruct for part in parts) else "exact"


def _read_numpy(file: BinaryIO) -> Any:
    """By default, NumPy rejects the header of an array with a few hundred fields. Versions before 1.23.5 have no limit."""
    import inspect

    load = importlib.import_module("numpy").load
    options = (
        {"max_header_size": _NUMPY_HEADER_BYTES_MAX}
        if "max_header_size" in inspect.signature(load).parameters
        else {}
    )
    return load(file, allow_pickle=False, **options)


# For each kind: its format, and its writer.
_WRITERS = {
    "arrow": ("arrow", _write_arrow),
    "pandas": ("arrow", _write_pandas),
    "polars": ("arrow", _write_polars),
    "numpy": ("npy", _write_numpy),
}


class _PickleFile:
    """The file that a pickle is written to. A small one stays in `head`, and a larger one goes to
    `file`.
    """

    def __init__(self, store: BlobStore | None) -> None:
        self.head = b""
        self.may_name_copy = False
        self.file: BinaryIO | None = None
        self._store = store

    def write(self, data: Any) -> None:
        self.may_name_copy |= portable_pickle.may_name_copy(data)
        if self.file is None and len(self.head) + memoryview(data).nbytes <= INLINE_BYTES_MAX:
            self.head += memoryview(data).tobytes("A")
            return
        if self.file is None:
            self.file = open(require_store(self._store).new_path(), "wb")  # noqa: SIM115
            self.file.write(self.head)
        self.file.write(data.raw() if hasattr(data, "raw") else data)


def _pickle(value: Any, store: BlobStore | None, is_portable: bool = False) -> _PickleFile:
    output, module = _PickleFile(store), sys.modules.get("cloudpickle", pickle)
    try:
        portable_pickle.dump(module, value, output) if is_portable else module.dump(
            value, output, protocol=5
        )
    except OSError:
        raise
    except Exception as error:
        problem = f"a {type(value).__name__} cannot be pickled ({error})"
        # Unlike cloudpickle, pickle needs an importable name for each function and class.
        if module is not pickle or not isinstance(error, (AttributeError, pickle.PicklingError)):
            raise EncodingError(
                f"{problem}. Pass the data that is needed to recreate it. Open a connection in "
                "each step, or in one step that calls the others as STEP.function(...)"
            ) from None
        if not portable_pickle.import_cloudpickle():
            raise EncodingError(
                f"{problem}. A lambda, or a function or class that is defined inside a function, "
                "needs cloudpickle. Run `pip install cloudpickle` where you push the workflow and "
                "push it again, or move the function to the top level of a file"
            ) from None
        return _pickle(value, store, is_portable)
    finally:
        if output.file:
            output.file.close()
    # If the pickle may contain a path into this step's copy of the project, pickle the value again
    # in the form that other steps can resolve.
    return (
        _pickle(value, store, is_portable=True)
        if output.may_name_copy and not is_portable
        else output
    )


def write_pickle(value: Any, store: BlobStore) -> BlobRef:
    output = _pickle(value, store)
    return (
        write_file(output.file.name, store, format="pickle")
        if output.file
        else write_bytes(output.head, "pickle", store)
    )


def write_optional_pickle(value: Any, store: BlobStore | None, secrets: Secrets) -> BlobRef:
    """Stores a pickle that accompanies a value's JSON form. Raises EncodingError if it has a
    secret.

    A small pickle needs no store: the reference has it as `data`.
    """
    import base64

    output = _pickle(value, store)
    text = base64.b64encode(output.head)
    # Everyone who can view a run can read its outputs and blobs.
    if (
        secrets.occur_in_file(output.file.name)
        if output.file
        else secrets.occur_in(output.head + text)
    ):
        raise EncodingError("it contains a secret of the step")
    return (
        write_file(output.file.name, require_store(store), format="pickle")
        if output.file
        else {"format": "pickle", "data": text.decode()}
    )


def write_blob(value: Any, kind: str, store: BlobStore, exact: bool) -> BlobRef:
    """If a format keeps only the values, the reference also has a pickle as `exact`, for the readers that may load pickles."""
    if kind in _WRITERS:
        file_format, write = _WRITERS[kind]
        if (fidelity := write(value, path := store.new_path())) != "none":
            ref = write_file(path, store, format=file_format)
            if exact and fidelity == "values":
                ref["exact"] = write_pickle(value, store)
            return ref
    return write_pickle(value, store)


def read_blob(ref: BlobRef, kind: str, store: BlobStore, trust: bool) -> Any:
    ref = ref.get("exact", ref) if trust else ref
    is_pickle = kind == "pickle" or ref.get("format") == "pickle"
    if is_pickle and not trust:
        raise UntrustedValue(
            "the value is a pickle, and loading it can run arbitrary code. Arguments of workflows and workers "
            "cannot be pickles. In a client, pass trust=True if you trust the workflow"
        )
    if is_pickle and "data" in ref:
        return portable_pickle.load(importlib.import_module("base64").b64decode(ref["data"]))
    if is_small(ref):
        return _read(io.BytesIO(read_bytes(ref, store)), "pickle" if is_pickle else kind)
    path = local_copy(ref, store)
    try:
        with open(path, "rb") as file:
            return _read(file, "pickle" if is_pickle else kind)
    finally:
        os.remove(path)


def _read(file: BinaryIO, kind: str) -> Any:
    if kind == "pickle":
        return portable_pickle.load(file)
    if kind == "numpy":
        return _read_numpy(file)
    if kind == "polars":
        return importlib.import_module("polars").read_ipc(file)
    if kind == "pandas" and isinstance(file, io.BytesIO) and hasattr(sys, "_tutti_session"):
        return pickle.loads(_pickled_frame(file.getvalue()))
    table = read_arrow(file)
    return frames.to_frame(table) if kind == "pandas" else table


@functools.lru_cache(maxsize=_KEPT_FRAMES_MAX)
def _pickled_frame(content: bytes) -> bytes:
    """Lets a reused interpreter decode the shared input of a loop once.

    Loading a pickle is several times faster than converting from Arrow. Unlike `DataFrame.copy`,
    it shares no labels or categories with the frames of earlier steps.
    """
    return pickle.dumps(frames.to_frame(read_arrow(io.BytesIO(content))), protocol=5)


def write_bytes(data: bytes, file_format: str, store: BlobStore) -> BlobRef:
    ref = store.put_bytes(data)
    ref["format"] = file_format
    return ref


def read_bytes(ref: BlobRef, store: BlobStore) -> bytes:
    return store.read_part(ref) if "part" in ref else store.read(ref)
