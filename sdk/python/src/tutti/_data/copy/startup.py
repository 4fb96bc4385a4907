"""Prepares the process of a `Copy` step: imports Arrow and the rest of Copy, and avoids the work
that Python, glibc and the libraries would do in vain. Nothing here changes the result of a step.
"""

from __future__ import annotations

import gc
import importlib
import os
import sys
from typing import Any

from tutti._data import drivers
from tutti._data.copy.settings import Location, Settings


def prepare(settings: Settings) -> None:
    # pyarrow imports NumPy, whose threads for linear algebra would start and spin.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    # Arrow's allocator would make the kernel clear huge pages, of which a batch uses only a part.
    os.environ.setdefault("MIMALLOC_ALLOW_THP", "0")
    # The objects of modules live until the exit, so the garbage collector need not visit them.
    gc.disable()
    try:
        pyarrow = drivers.require("pyarrow", "copy")
        if _is_file(settings.source) and _is_file(settings.target):
            _skip_pandas(pyarrow)
        importlib.import_module("tutti._data.copy.run")
        gc.freeze()
    finally:
        gc.enable()
    _keep_freed_memory()


def _is_file(location: Location | None) -> bool:
    return location is not None and bool(location.path) and not location.is_table


def _skip_pandas(pyarrow: Any) -> None:
    """Keeps pyarrow from importing pandas, which takes far longer than a small copy.

    pyarrow looks for pandas once, when it builds its first array, and afterward only if a caller
    needs it. The libraries of databases and lakes may rely on the timestamps of pandas, so this is
    only for copies between files.
    """
    sys.meta_path.insert(0, finder := _NoPandas())
    try:
        pyarrow.array([0])
    finally:
        sys.meta_path.remove(finder)


class _NoPandas:
    """An import hook by which pandas seems not to be installed."""

    def find_spec(self, name: str, *_: object, **__: object) -> None:
        if name == "pandas":
            raise ModuleNotFoundError(name)


def _keep_freed_memory() -> None:
    """Keeps glibc from returning the memory of each batch to the system, which costs a page fault
    for each page of the next batch.

    Once a large block has been freed, glibc keeps up to twice its size; see M_MMAP_THRESHOLD in
    mallopt(3). The pages of this block are never touched.
    """
    bytes(8 << 20)
