"""File formats of the values that become blobs. Each library is imported only when its format is used."""

from __future__ import annotations

import importlib
import os
import sys
from typing import Any

from tutti._values.store import BlobRef, BlobStore
from tutti.errors import EncodingError, UntrustedValue

BLOB_KINDS = frozenset({"pandas", "polars", "arrow", "numpy", "pickle"})


def _write_arrow(table: Any, path: str) -> None:
    with importlib.import_module("pyarrow").ipc.new_file(path, table.schema) as writer:
        writer.write_table(table)


def _write_pandas(frame: Any, path: str) -> bool:
    """False if Arrow is not installed or cannot represent the frame, for example a column of mixed types."""
    try:
        pyarrow = importlib.import_module("pyarrow")
    except ImportError:
        return False
    if frame.columns.inferred_type.startswith("mixed") and frame.columns.nlevels == 1:
        return False
    try:
        table = pyarrow.Table.from_pandas(frame)
    except (pyarrow.ArrowException, ValueError, TypeError, OverflowError):
        return False
    # Arrow would turn lists into arrays, and give every dict the keys of all others.
    if any(pyarrow.types.is_nested(column) for column in table.schema.types):
        return False
    _write_arrow(table, path)
    return True


def _write_pickle(value: Any, path: str) -> None:
    import pickle

    try:
        with open(path, "wb") as file:
            sys.modules.get("cloudpickle", pickle).dump(value, file, protocol=5)
    except (pickle.PicklingError, TypeError, AttributeError) as error:
        raise EncodingError(f"a {type(value).__name__} cannot be pickled ({error}). Pass the data that is needed to recreate it") from None


def write_blob(value: Any, kind: str, store: BlobStore) -> BlobRef:
    path = store.new_path()
    file_format = "arrow"
    if kind == "arrow":
        _write_arrow(value, path)
    elif kind == "polars":
        value.write_ipc(path)
    elif kind == "numpy" and not value.dtype.hasobject:
        file_format = "npy"
        with open(path, "wb") as file:
            importlib.import_module("numpy").save(file, value, allow_pickle=False)
    elif kind != "pandas" or not _write_pandas(value, path):
        file_format = "pickle"
        _write_pickle(value, path)
    return store.put(path) | {"format": file_format}


def read_blob(ref: BlobRef, kind: str, store: BlobStore, trust: bool) -> Any:
    is_pickle = kind == "pickle" or ref.get("format") == "pickle"
    if is_pickle and not trust:
        raise UntrustedValue("the value is a pickle, and loading it can run arbitrary code. Arguments of workflows and workers "
                             "cannot be pickles. In a client, pass trust=True if you trust the workflow")
    path = store.get(ref)
    try:
        with open(path, "rb") as file:
            if is_pickle:
                return importlib.import_module("pickle").load(file)
            if kind == "numpy":
                return importlib.import_module("numpy").load(file, allow_pickle=False)
            if kind == "polars":
                return importlib.import_module("polars").read_ipc(file)
        pyarrow = importlib.import_module("pyarrow")
        with pyarrow.OSFile(path) as source:
            table = pyarrow.ipc.open_file(source).read_all()
        return table.to_pandas() if kind == "pandas" else table
    finally:
        os.remove(path)


def write_bytes(data: bytes, file_format: str, store: BlobStore) -> BlobRef:
    path = store.new_path()
    with open(path, "wb") as file:
        file.write(data)
    return store.put(path) | {"format": file_format}


def read_bytes(ref: BlobRef, store: BlobStore) -> bytes:
    path = store.get(ref)
    with open(path, "rb") as file:
        data = file.read()
    os.remove(path)
    return data


def write_path(source: str, store: BlobStore) -> BlobRef:
    """Stores a file, or a directory as a zip archive."""
    import shutil

    name = os.path.basename(os.path.abspath(source))
    if os.path.isdir(source):
        return store.put(shutil.make_archive(store.new_path(), "zip", source)) | {"format": "directory", "name": name}
    if not os.path.isfile(source):
        raise EncodingError(f"the file {source} does not exist. A Path passes the content of a file; to pass only its name, use str")
    return store.put(shutil.copyfile(source, store.new_path())) | {"format": "file", "name": name}


def read_path(ref: BlobRef, store: BlobStore) -> str:
    name = os.path.basename(ref.get("name", "")).removeprefix("..") or "file"
    if ref.get("format") != "directory":
        return store.get(ref, name)
    import zipfile

    archive, directory = store.get(ref), store.new_path(name)
    os.mkdir(directory)
    with zipfile.ZipFile(archive) as files:
        files.extractall(directory)
    os.remove(archive)
    return directory
