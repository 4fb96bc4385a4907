"""The content of a checkpoint: a zip archive with one pickle, and the files and directories that
the value names.

One pickle keeps the references between the parts of a value, such as those from an optimizer to its
model.

`Checkpoints` keeps the archive in a local file, which is enough for a plain call.
`tutti._runtime.checkpoints` overrides `store` and `fetch` to keep it on the server. A directory
that cannot be saved completely is an error here, because a retry would continue from a part of its
state.
"""

from __future__ import annotations

import dataclasses
import os
import pathlib
import pickle
import sys
import threading
import zipfile
from typing import Any

from tutti._values.paths import read_path, write_path
from tutti._values.store import BlobRef, BlobStore
from tutti.errors import EncodingError

_VALUE_ENTRY = "value.pickle"


def _paths_in(value: Any) -> dict[int, pathlib.Path]:
    """Returns the Paths in containers and dataclasses, by their IDs. Their content is saved. As in
    a result, a Path in any other object is only a name.
    """
    paths, seen, pending = {}, set(), [value]
    while pending:
        if isinstance(item := pending.pop(), (int, float, str)) or id(item) in seen:
            continue
        seen.add(id(item))
        if isinstance(item, pathlib.Path):
            paths[id(item)] = item
        elif isinstance(item, (dict, list, tuple, set, frozenset)):
            pending += item.values() if isinstance(item, dict) else item
        elif dataclasses.is_dataclass(item):
            pending += [getattr(item, field.name, None) for field in dataclasses.fields(item)]
    return paths


def _reject_loss(loss: str) -> None:
    raise EncodingError(f"the checkpoint would be incomplete: {loss}")


def _write(value: Any, paths: dict[int, pathlib.Path], files: BlobStore) -> str:
    """Writes the archive, and returns its path. Each of the `paths` is an entry with a number as
    its name, and the pickle has a reference to that entry in place of the Path.
    """
    refs = {key: write_path(os.fspath(path), files, _reject_loss) for key, path in paths.items()}
    pickler = sys.modules.get("cloudpickle", pickle).Pickler
    if refs:
        pickler = type(
            "PathPickler", (pickler,), {"persistent_id": lambda _, item: refs.get(id(item))}
        )
    with zipfile.ZipFile(target := files.new_path(), "w") as archive:
        for number, ref in enumerate(refs.values()):
            archive.write(ref["path"], str(number))
            os.remove(ref["path"])
            ref["path"] = str(number)
        with archive.open(_VALUE_ENTRY, "w", force_zip64=True) as entry:
            try:
                pickler(_RawWriter(entry), protocol=5).dump(value)
            except (pickle.PicklingError, TypeError, AttributeError) as error:
                raise EncodingError(
                    f"the checkpoint cannot be pickled ({error}). Save the data that is needed to recreate it"
                ) from None
    return target


class _RawWriter:
    """A pickler passes large arrays as buffers with any shape and order, but an archive needs flat bytes."""

    def __init__(self, file: Any) -> None:
        self._file = file

    def write(self, data: Any) -> None:
        self._file.write(data.raw() if isinstance(data, pickle.PickleBuffer) else data)


def _read(path: str, files: BlobStore) -> Any:
    copies: dict[str, pathlib.Path] = {}

    class Unpickler(pickle.Unpickler):
        def persistent_load(self, ref: BlobRef) -> pathlib.Path:
            if ref["path"] not in copies:
                extracted = archive.extract(ref["path"], files.new_path())
                copies[ref["path"]] = pathlib.Path(
                    read_path(ref | {"path": extracted}, files, is_trusted=True)
                )
                os.remove(extracted)
            return copies[ref["path"]]

    with zipfile.ZipFile(path) as archive, archive.open(_VALUE_ENTRY) as entry:
        return Unpickler(entry).load()


class Checkpoints:
    """Keeps the last checkpoint in a temporary file. `saved_paths` are the files and directories that have been saved."""

    def __init__(self, parent: str | None = None) -> None:
        self.saved_paths: set[str] = set()
        self._parent = parent
        self._files = BlobStore(parent)
        self._latest: str | None = None
        self._lock = threading.RLock()

    def save(self, value: Any) -> None:
        paths, scratch = _paths_in(value), BlobStore()
        with self._lock:
            # Prefer `parent` to the temporary directory, which may be small. But not if `parent` is
            # inside a saved directory, because the archive would then contain itself.
            if self._parent and not any(
                pathlib.Path(self._parent).resolve().is_relative_to(path.resolve())
                for path in paths.values()
            ):
                scratch = BlobStore(self._parent)
            try:
                self.store(_write(value, paths, scratch))
            finally:
                scratch.clear()
            self.saved_paths.update(map(os.path.abspath, paths.values()))

    def load(self, default: Any) -> Any:
        with self._lock:
            path = self.fetch()
        if path is None:
            return default
        try:
            return _read(path, self._files)
        finally:
            os.remove(path)

    def store(self, path: str) -> None:
        """Takes ownership of the file."""
        self._latest = self._latest or self._files.new_path()
        os.replace(path, self._latest)

    def fetch(self) -> str | None:
        """Returns a file that belongs to the caller."""
        return self._latest and self._files.get({"path": self._latest})

    def clear(self) -> None:
        self._files.clear()
        self._latest = None
