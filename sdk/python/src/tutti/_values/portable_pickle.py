"""Pickles in which a path into one step's copy of the project leads into the copy of the step that loads them."""

from __future__ import annotations

import importlib.util
import io
import os
import pathlib
import pickle
import sys
from typing import Any, BinaryIO

from tutti._values.project_paths import local_text, portable_text, roots

# Where in this package a bundle has a copy of cloudpickle, for a node that lacks it. The copy is not
# on the import path, so that it does not replace the version that a project has installed.
SPARE_CLOUDPICKLE = "_spare/cloudpickle"


def import_cloudpickle() -> Any:
    """Returns the installed cloudpickle, or else the bundle's copy, or else None."""
    try:
        return importlib.import_module("cloudpickle")
    except ImportError:
        path = pathlib.Path(__file__).parents[1] / SPARE_CLOUDPICKLE / "__init__.py"
    spec = importlib.util.spec_from_file_location("cloudpickle", path)
    if not path.exists() or not spec or not spec.loader:
        return None
    module = sys.modules["cloudpickle"] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def portable_id(value: Any) -> tuple[type, str] | None:
    is_path = type(value) in (str, pathlib.PosixPath) and (
        text := portable_text(str(value))
    ) != str(value)
    return (type(value), text) if is_path else None


def may_name_copy(data: Any) -> bool:
    """For a piece of an ordinary pickle, which has a Path as its parts."""
    return type(data) is bytes and any(
        os.fsencode(max(root.split("/"), key=len)) in data for root in roots
    )


def dump(module: Any, value: Any, file: Any) -> None:
    """Much slower than `module.dump`."""
    type("Pickler", (module.Pickler,), {"persistent_id": staticmethod(portable_id)})(
        file, protocol=5
    ).dump(value)


def dumps(module: Any, value: Any) -> bytes:
    if not may_name_copy(data := bytes(module.dumps(value))):
        return data
    dump(module, value, file := io.BytesIO())
    return file.getvalue()


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        if module.startswith("cloudpickle."):
            import_cloudpickle()
        return super().find_class(module, name)

    def persistent_load(self, key: tuple[type, str]) -> Any:
        return (str if key[0] is str else pathlib.Path)(local_text(key[1]))


def load(source: bytes | BinaryIO) -> Any:
    return _Unpickler(io.BytesIO(source) if isinstance(source, bytes) else source).load()
