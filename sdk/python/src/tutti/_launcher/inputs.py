"""Records what the imports of a warm parent depend on, to find the jobs for which a new interpreter
would import something else.

A *warm parent* imports libraries once, and forks a process for each job. While it imports,
`ImportInputs` records the variables that are read, and the files and modules that are looked for,
including those not found. It then answers two questions. `stale_cause` says why the parent is
stale, for example after `pip install`. `conflict` and `file_conflict` say whether one job differs: it
sets a variable that an import has read, or brings a module or a file that an import has looked for.
Without them, a step would silently run with an old library, or ignore `OMP_NUM_THREADS`.
"""

from __future__ import annotations

import builtins
import contextlib
import io
import os
import sys
import time
from collections.abc import Iterable, Iterator
from typing import Any

from .clock import ClockReads
from .paths import file_of, is_installed, start_directory
from .preload import observed, replaced

# Python, the C library and numerical libraries read these without `os.environ`.
_NATIVE_PREFIXES = (
    b"PYTHON",
    b"LD_",
    b"LC_",
    b"MALLOC_",
    b"OMP_",
    b"MKL_",
    b"OPENBLAS_",
    b"NPY_",
    b"ARROW_",
    b"POLARS_",
    b"CUDA_",
    b"OPENSSL_",
)
_NATIVE_NAMES = (b"TZ", b"LANG")
_METADATA_SUFFIXES = (".dist-info", ".egg-info")
_VOLATILE_DIRECTORIES = ("/proc/", "/sys/", "/dev/")
_FULL_CHECK_INTERVAL_SECONDS = 10
_stat = os.stat  # Stays unobserved, so that this module does not record its own calls.


class ImportInputs:
    def __init__(self, cold_modules: Iterable[str], job_directory: str | None = None) -> None:
        """`cold_modules` are those that a new interpreter also imports before it sees the bundle.

        `job_directory` is the working directory that the imports see, if each job has its own.
        """
        self._job_directory = job_directory
        # The files that the imports have not found there, by relative path.
        self._missing_job_files: set[str] = set()
        self._unshadowed = {*cold_modules, *sys.builtin_module_names}
        # The top-level modules that the imports have looked for, whether or not they exist.
        self._names: set[str] = set()
        # The modules whose files are recorded. A fork that imports more adds only its new ones.
        self._recorded_modules: set[str] = set()
        self._variables = set(_NATIVE_NAMES)
        self._clock = ClockReads()
        # The files that the imports have read. Here and below, the values are from `_version`.
        self._data_files: dict[str, int] = {}
        self._written_files: set[str] = set()
        self._started = time.time()
        self._checked = time.monotonic()
        # For each directory of `sys.path`, its entries that can affect the imports.
        self._listings: dict[str, set[str]] = {}
        self._directories: dict[str, int] = {}
        # The files of installed packages are checked rarely, and all others for every job.
        self._installed_files: dict[str, int] = {}
        self._loose_files: dict[str, int] = {}

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        """Records each lookup as a finder in `sys.meta_path`, including optional modules that are
        missing.
        """
        self._names.add(name)

    @contextlib.contextmanager
    def recording(self) -> Iterator[None]:
        get_variable = type(os.environ).__getitem__

        def read_variable(variables: Any, name: Any) -> Any:
            self._variables.add(variables.encodekey(name))
            return get_variable(variables, name)

        self._started = time.time()
        sys.meta_path.insert(0, self)
        with (
            replaced(type(os.environ), "__getitem__", read_variable),
            observed(builtins, "open", self._record_open),
            observed(io, "open", self._record_open),
            observed(os, "stat", self._record_lookup),
            self._clock.recording(),
        ):
            yield
        sys.meta_path[:] = [finder for finder in sys.meta_path if finder is not self]
        self._names = {
            name for name in (*self._names, *sys.modules) if "." not in name
        } - self._unshadowed

    def _record_open(self, file: Any, mode: str = "r", *args: Any, **kwargs: Any) -> None:
        path = os.path.abspath(os.fsdecode(file))
        # A file that the imports write is no input, and may not outlast the first job.
        if mode.strip("bt") != "r" or _has_changed_since(path, self._started):
            self._written_files.add(path)
        elif not os.access(file, os.F_OK):
            self._record_missing(path)
        # A directory cannot be read like this. Libraries try each entry of `sys.path` as a ZIP file.
        elif not path.startswith(_VOLATILE_DIRECTORIES) and not os.path.isdir(path):
            self._data_files.setdefault(path, _version(path))

    def _record_lookup(self, path: Any, *, dir_fd: int | None = None, **kwargs: Any) -> None:
        """Sees each `exists` and `isfile`, with which libraries search for their configuration."""
        if dir_fd is None and not os.access(path, os.F_OK):
            self._record_missing(os.path.abspath(os.fsdecode(path)))

    def _record_missing(self, path: str) -> None:
        if self._job_directory and path.startswith(f"{self._job_directory}/"):
            self._missing_job_files.add(path.removeprefix(f"{self._job_directory}/"))
        elif not path.startswith(_VOLATILE_DIRECTORIES):
            self._data_files.setdefault(path, 0)

    def record_files(self, immutable: Iterable[str]) -> None:
        """Records the files and directories to check later. Call it after the imports.

        Those below the `immutable` directories belong to the server, and are skipped.
        """
        skipped = tuple(f"{path}/" for path in immutable)
        for path in sys.path:
            if not f"{path}/".startswith(skipped):
                self._directories[path] = _change_time(path)
                self._listings[path] = self._relevant_entries(path)
        self._loose_files[sys.executable] = _version(sys.executable)
        # A missing file that exists by now is a cache.
        self._missing_job_files = {name for name in self._missing_job_files if not _version(name)}
        for path, version in self._data_files.items():
            if (
                path not in self._written_files
                and not path.startswith(skipped)
                and (version or not _version(path))
            ):
                (self._installed_files if is_installed(path) else self._loose_files)[path] = version
        for name in sys.modules.keys() - self._recorded_modules:
            if (path := file_of(sys.modules.get(name))) and not path.startswith(skipped):
                files = self._installed_files if is_installed(path) else self._loose_files
                # If the file was replaced during the imports, its old content may have been
                # imported. No file has the version -1, so the parent then counts as stale.
                is_replaced = _has_changed_since(path, self._started)
                files[path] = -1 if is_replaced else files.get(path) or _version(path)
            self._recorded_modules.add(name)

    def stale_cause(self) -> str:
        """What the imports have depended on that has changed since; empty if nothing has.

        An installer also changes a directory of `sys.path`. So the many installed files are checked
        only after such a change, and otherwise at intervals.
        """
        if self._clock.are_outdated():
            return "a preloaded library has read the date, which may have changed"
        changed = {
            path: now
            for path, before in self._directories.items()
            if (now := _change_time(path)) != before
        }
        if changed or time.monotonic() - self._checked > _FULL_CHECK_INTERVAL_SECONDS:
            if cause := _changed_file(self._installed_files):
                return cause
            for path in changed:
                if entries := self._relevant_entries(path) ^ self._listings[path]:
                    return _stale_because_of(os.path.join(path, min(entries)))
            self._directories.update(changed)
            self._checked = time.monotonic()
        return _changed_file(self._loose_files)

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

    def file_conflict(self, job_directory: str, bundle: str) -> str:
        """Why a job with these files cannot use the parent's imports; empty if it can.

        The job has yet to copy its bundle, if it has one, into its directory.
        """
        for name in self._missing_job_files:
            directories = [job_directory, start_directory(bundle)] if bundle else [job_directory]
            if any(os.path.isfile(f"{directory}/{name}") for directory in directories):
                return f"a preloaded library reads {name} in the working directory"
        return ""

    def _relevant_entries(self, directory: str) -> set[str]:
        try:
            entries = os.listdir(directory)
        except OSError:
            return set()
        return {
            entry
            for entry in entries
            if entry.partition(".")[0] in self._names
            or entry.endswith((*_METADATA_SUFFIXES, ".pth"))
        }


def _affects_imports(directory: str, entry: str) -> bool:
    """Whether this entry of a job's directory could make a new interpreter import
    something else.
    """
    path = f"{directory}/{entry}"
    # A distribution matters if it declares plugins, which libraries load by their entry points.
    if entry.endswith(_METADATA_SUFFIXES):
        with contextlib.suppress(OSError), open(f"{path}/entry_points.txt", "rb") as file:
            return any(
                line.startswith(b"[")
                and not line.startswith((b"[console_scripts]", b"[gui_scripts]"))
                for line in file
            )
    if "." in entry:
        return entry.endswith((".py", ".pyc", ".so"))
    # A push adds cloudpickle to the bundle, and scikit-learn and MLflow import it. An identical
    # copy is no conflict.
    if entry == "cloudpickle" and (imported := file_of(sys.modules.get(entry))):
        with contextlib.suppress(OSError):
            return _sources(path) != _sources(os.path.dirname(imported))
    # A directory without `__init__` is imported only if no regular module has its name.
    return os.path.isdir(path) and (
        not file_of(sys.modules.get(entry))
        or any(name.startswith("__init__.") for name in os.listdir(path))
    )


def _sources(directory: str) -> dict[str, bytes]:
    sources = {}
    for name in os.listdir(directory):
        if name.endswith(".py"):
            with open(f"{directory}/{name}", "rb") as file:
                sources[name] = file.read()
    return sources


def _change_time(path: str) -> int:
    try:
        return _stat(path).st_ctime_ns
    except OSError:
        return 0


def _may_be_linked(path: str, status: os.stat_result) -> bool:
    """uv and conda install a package as hard links to their cache. Creating or deleting any other
    environment with that package then updates the change time of its files.
    """
    return status.st_nlink > 1 or is_installed(path)


def _version(path: str) -> int:
    """Returns a number that changes when the file does, or 0 if the file is missing."""
    try:
        status = _stat(path)
    except OSError:
        return 0
    if _may_be_linked(path, status):
        return hash((status.st_ino, status.st_size, status.st_mtime_ns, status.st_mode))
    return status.st_ctime_ns


def _has_changed_since(path: str, start: float) -> bool:
    """Whether the file was written or replaced between `start` and now."""
    try:
        status = _stat(path)
    except OSError:
        return False
    changed = status.st_ctime
    if changed > start and _may_be_linked(path, status):
        # A new link elsewhere changes neither the file's content nor its directory.
        directory = os.path.dirname(os.path.realpath(path))
        changed = min(changed, max(status.st_mtime, _change_time(directory) / 1e9))
    return start < changed < time.time()


def _changed_file(files: dict[str, int]) -> str:
    changed = (path for path, before in files.items() if _version(path) != before)
    return next(map(_stale_because_of, changed), "")


def _stale_because_of(path: str) -> str:
    return f"{path} has changed since the libraries were preloaded"
