"""The entry point of a `Copy` step."""

from __future__ import annotations

import os
import sys
import tempfile
from typing import Any

from tutti._data import drivers, stop
from tutti._data.copy import settings
from tutti._data.errors import DataError


def main(params: dict[str, Any]) -> None:
    stop.install()
    parsed = settings.parse(params["copy"])
    pyarrow = drivers.require("pyarrow", "copy")
    if _is_file(parsed.source) and _is_file(parsed.target):
        _skip_pandas(pyarrow)
    from tutti._data.copy import run

    _keep_freed_memory()

    # The node removes the working directory even if the process is killed, and /tmp may be held in memory.
    with tempfile.TemporaryDirectory(
        prefix=".copy-", dir=os.environ.get("TUTTI_WORK_DIR")
    ) as scratch:
        tempfile.tempdir = scratch
        try:
            run.run(parsed, params)
        except OSError as error:
            is_final = isinstance(error, PermissionError | IsADirectoryError | NotADirectoryError)
            raise DataError(
                f"{error.filename}: {error.strerror}" if error.filename else str(error),
                retryable=not is_final,
            ) from None


def _keep_freed_memory() -> None:
    """Keeps glibc from returning the memory of each batch to the system, which costs a page fault
    for each page of the next batch.

    Once a large block has been freed, glibc keeps up to twice its size; see M_MMAP_THRESHOLD in
    mallopt(3). The pages of this block are never touched.
    """
    bytes(8 << 20)


def _is_file(location: settings.Location | None) -> bool:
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


# The entry points of steps with settings that an older executor would ignore; see data_host.cpp.
main_requires_tutti_0_4 = main_requires_tutti_0_5 = main_requires_tutti_0_6 = main
