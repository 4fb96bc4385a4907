"""Records what the imports of a warm parent depend on, to find the jobs for which a new interpreter would import something else."""

from __future__ import annotations

import contextlib
import os
import sys
import time
from collections.abc import Iterable, Iterator
from importlib.machinery import SourceFileLoader
from types import CodeType
from typing import Any

from .preload import replaced

# Python, the C library and numerical libraries read these without `os.environ`.
_NATIVE_PREFIXES = (b"PYTHON", b"LD_", b"LC_", b"MALLOC_", b"OMP_", b"MKL_", b"OPENBLAS_", b"NPY_", b"ARROW_", b"POLARS_", b"CUDA_", b"OPENSSL_")
_NATIVE_NAMES = (b"TZ", b"LANG")
_METADATA_SUFFIXES = (".dist-info", ".egg-info")
_CLOCK_NAMES = frozenset({"now", "utcnow", "today"})
_CLOCK_AGE_SECONDS_MAX = 300
_FULL_CHECK_INTERVAL_SECONDS = 10
_CO_OPTIMIZED = 1


class ImportInputs:
    def __init__(self, cold_modules: Iterable[str]) -> None:
        """`cold_modules` are those that a new interpreter also imports before it sees the bundle."""
        self._unshadowed = {*cold_modules, *sys.builtin_module_names}
        self._names: set[str] = set()
        self._variables = set(_NATIVE_NAMES)
        self._reads_clock = False
        self._started = time.time()
        self._checked = time.monotonic()
        self._listings: dict[str, set[str]] = {}
        self._directories: dict[str, int] = {}
        self._installed_files: dict[str, int] = {}
        self._loose_files: dict[str, int] = {}

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        """As a finder, this object also sees the optional modules that are not installed."""
        self._names.add(name)

    @contextlib.contextmanager
    def recording(self) -> Iterator[None]:
        get_variable, get_code = type(os.environ).__getitem__, SourceFileLoader.get_code

        def read_variable(variables: Any, name: Any) -> Any:
            self._variables.add(variables.encodekey(name))
            return get_variable(variables, name)

        def read_code(loader: SourceFileLoader, name: str) -> CodeType | None:
            code = get_code(loader, name)
            self._reads_clock = self._reads_clock or (code is not None and _may_read_clock(code))
            return code

        sys.meta_path.insert(0, self)
        with replaced(type(os.environ), "__getitem__", read_variable), replaced(SourceFileLoader, "get_code", read_code):
            yield
        sys.meta_path[:] = [finder for finder in sys.meta_path if finder is not self]
        self._names = {name for name in (*self._names, *sys.modules) if "." not in name} - self._unshadowed

    def record_files(self, immutable: Iterable[str]) -> None:
        """The files below the `immutable` directories belong to the server."""
        skipped = tuple(f"{path}/" for path in immutable)
        standard = os.path.dirname(os.__file__)
        for path in sys.path:
            if not f"{path}/".startswith(skipped):
                self._directories[path] = _change_time(path)
                self._listings[path] = self._relevant_entries(path)
        self._loose_files[sys.executable] = _change_time(sys.executable)
        for module in list(sys.modules.values()):
            if (path := _file_of(module)) and not path.startswith(skipped):
                files = self._installed_files if "-packages/" in path or path.startswith(standard) else self._loose_files
                changed = _change_time(path)
                # A file that was replaced during the imports may have been read before.
                files[path] = -1 if self._started < changed / 1e9 < time.time() else changed

    def have_changed(self) -> bool:
        """An installer also changes a directory of `sys.path`, so the many installed files need not be checked for each job."""
        if self._reads_clock and not _is_recent(self._started):
            return True
        changed = {path: now for path, before in self._directories.items() if (now := _change_time(path)) != before}
        if changed or time.monotonic() - self._checked > _FULL_CHECK_INTERVAL_SECONDS:
            if _any_changed(self._installed_files) or any(self._relevant_entries(path) != self._listings[path] for path in changed):
                return True
            self._directories.update(changed)
            self._checked = time.monotonic()
        return _any_changed(self._loose_files)

    def conflict(self, directories: Iterable[str], variables: Iterable[bytes]) -> str:
        """Why a job that adds these to the parent's cannot use its imports; empty if it can."""
        for variable in variables:
            if variable in self._variables or variable.startswith(_NATIVE_PREFIXES):
                return f"the parameter or secret {os.fsdecode(variable)} is read while libraries are imported"
        for directory in directories:
            for entry in self._relevant_entries(directory):
                if _affects_imports(directory, entry):
                    return f"{entry} in its bundle can change what the preloaded libraries import"
        return ""

    def _relevant_entries(self, directory: str) -> set[str]:
        try:
            entries = os.listdir(directory)
        except OSError:
            return set()
        return {entry for entry in entries if entry.partition(".")[0] in self._names or entry.endswith((*_METADATA_SUFFIXES, ".pth"))}


def _affects_imports(directory: str, entry: str) -> bool:
    path = f"{directory}/{entry}"
    if entry.endswith(_METADATA_SUFFIXES):
        with contextlib.suppress(OSError), open(f"{path}/entry_points.txt", "rb") as file:
            return any(line.startswith(b"[") and not line.startswith((b"[console_scripts]", b"[gui_scripts]")) for line in file)
    if "." in entry:
        return entry.endswith((".py", ".pyc", ".so"))
    # A directory without `__init__` is imported only if no regular module has its name.
    return os.path.isdir(path) and (not _file_of(sys.modules.get(entry)) or any(name.startswith("__init__.") for name in os.listdir(path)))


def _file_of(module: object) -> str:
    try:
        path = object.__getattribute__(module, "__dict__").get("__file__")  # Does not load a lazy module.
    except (AttributeError, TypeError):
        return ""
    return path if isinstance(path, str) else ""


def _change_time(path: str) -> int:
    try:
        return os.stat(path).st_ctime_ns
    except OSError:
        return 0


def _any_changed(files: dict[str, int]) -> bool:
    return any(_change_time(path) != before for path, before in files.items())


def _may_read_clock(code: CodeType) -> bool:
    """Whether the body of a module or of its classes has something like `date.today()`."""
    inner = [constant for constant in code.co_consts if type(constant) is CodeType]
    if (used := _CLOCK_NAMES.intersection(code.co_names)) and used - {function.co_name for function in inner}:
        return True
    return any(_may_read_clock(body) for body in inner if not body.co_flags & _CO_OPTIMIZED)


def _is_recent(start: float) -> bool:
    """The date and the hour of every time zone change at a quarter of an hour."""
    now = time.time()
    return now - start < _CLOCK_AGE_SECONDS_MAX and now // 900 == start // 900
