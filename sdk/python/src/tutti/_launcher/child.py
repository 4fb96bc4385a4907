"""Makes a fork of a warm parent look like a new interpreter, runs its job, and exits like one.

A *warm parent* has imported the libraries once, and forks a process for each job (see `parent`). A
*session* is a fork that runs several jobs. `Template` is created in the parent, and records its
imports. In the fork, `become_job` takes the job's streams, directory and variables, reseeds the
random generators, and puts the bundle on the import path. If the job could have imported something
else than the parent has (`_conflict`), the fork executes a new interpreter instead, with a note in
the log. In a session, `_continue` does the same for each further job.

This code runs for every step, and each page that it touches is copied, so it avoids imports and
convenient layers.
"""

from __future__ import annotations

import contextlib
import ctypes
import importlib.machinery
import mmap
import os
import signal
import socket
import sys
import time
from collections.abc import Iterator
from typing import Any, NoReturn

from . import job, paths, shutdown
from .clock import untraced
from .generators import Generators
from .inputs import ImportInputs
from .preload import (
    created_directories,
    empty_directory,
    import_modules,
    reported_directory,
    without_native_exit_handlers,
)
from .session import Session

_PR_SET_PDEATHSIG = 1
_PR_SET_DUMPABLE = 4
_PR_SET_CHILD_SUBREAPER = 36
_KEYCTL_JOIN_SESSION_KEYRING = 1
# The environment variable whose value identifies the processes of a job.
_MARK = b"TUTTI_PARAMS"

# A fork copies each page on which it uses an object, so its code avoids layers such as the enums of `signal`.
_signal = sys.modules["_signal"]
_libc = ctypes.CDLL(None)
_libc.getenv.restype = ctypes.c_void_p
_libc.prctl.argtypes = [ctypes.c_int, *[ctypes.c_ulong] * 4]
_libc.syscall.argtypes = [ctypes.c_long] * 3


class Template:
    """What a child must know about its parent. Created before the parent imports anything.

    `entry` is the function to run, as `module:name`. `cold_command` starts a new interpreter
    instead.
    """

    def __init__(
        self, entry: str, cold_command: list[str], cold_modules: list[str], package_paths: list[str]
    ) -> None:
        # Not set if the step has chosen a working directory, which all attempts of this parent then share.
        self._attempt_directory = os.environ.pop("TUTTI_PRELOAD_CWD", None)
        self.inputs = ImportInputs(cold_modules, self._attempt_directory)
        self.generators = Generators()
        self.stale_cause = ""
        # A child writes its import time there, and unmaps it before the job runs.
        self.import_us = mmap.mmap(-1, 8)
        self._cold_command = cold_command
        self._package_paths = package_paths
        self._entry = entry
        self._parent_pid = os.getpid()
        # The server finds the processes of a lost job by this variable in /proc/PID/environ. That
        # file shows the original memory, so `_adapt` overwrites the value there for each job.
        self._mark_address = _libc.getenv(_MARK)
        self._mark_size = len(os.environb.pop(_MARK))
        self._variables = dict(os.environb)
        if self._variables.get(b"HOME") == b"/proc/self/cwd":  # Stands for the home of each job.
            del self._variables[b"HOME"]
        self._relative_paths: dict[str, str] = {}
        self._directories: dict[str, int] = {}
        self._sigterm_handler: Any = signal.SIG_DFL
        _libc.prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        sys._tutti_warm = True  # type: ignore[attr-defined]  # For tutti._runtime.summaries.

    @contextlib.contextmanager
    def importing(self) -> Iterator[None]:
        """Records what the imports depend on, and what they have prepared for each job."""
        with (
            empty_directory()
            if self._attempt_directory
            else contextlib.nullcontext() as import_directory
        ):
            self._create_directories()
            with (
                reported_directory(self._attempt_directory)
                if self._attempt_directory
                else contextlib.nullcontext(),
                self.generators.recording(),
                self.inputs.recording(),
            ):
                yield
                shutdown.flush_streams()
            self._capture(created_directories(import_directory) if import_directory else {})
        os.chdir("/")

    def preload(self, modules: list[str]) -> None:
        """Call it within `importing`, which also records what the first calls of the libraries read."""
        with without_native_exit_handlers():
            import_modules(modules)
            # The entry point makes the calls that each job would otherwise make first. They read
            # no date.
            with contextlib.suppress(Exception):
                untraced(sys.modules[self._entry.partition(":")[0]].rehearse_libraries)()

    def _capture(self, directories: dict[str, int]) -> None:
        """Called after the imports. Each job gets the `directories` that they have created, with these modes."""
        self._directories = directories
        self._sigterm_handler = _signal.getsignal(signal.SIGTERM) or _signal.SIG_DFL
        entries = os.environ["PYTHONPATH"].split(":") if os.environ.get("PYTHONPATH") else []
        self._relative_paths = {
            os.path.abspath(entry): entry for entry in entries if not os.path.isabs(entry)
        }
        self.inputs.record_files(
            [*self._package_paths, *paths.bundle_directories(os.environ.get("TUTTI_BUNDLE"))]
        )

    def protect(self) -> None:
        """Keeps jobs from attaching to the parent. They have the same user, and must not be able to
        change the parent of the next job.
        """
        _libc.prctl(_PR_SET_DUMPABLE, 0, 0, 0, 0)

    def rehearse(self) -> None:
        """Runs the parts of a child's code that have no effects, so that forks find them
        prepared.
        """
        directory = self._package_paths[-1]
        self.inputs.conflict(
            [*paths.bundle_directories(directory), *paths.listed_directories(directory)], [_MARK]
        )
        paths.read_bytes(os.devnull)
        self.generators.reseed()
        shutdown.flush_streams()
        sys.path_importer_cache.pop(directory, None)
        importlib.machinery.PathFinder.find_spec("tutti", [directory])

    def become_branch(self, directory: str) -> None:
        """Leaves a fork in the state in which its parent was after the imports, but in the directory of the current job."""
        self._leave_parent()
        self._parent_pid = os.getpid()
        _libc.prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        os.chdir(directory)
        self._resolve_relative_paths()

    def become_job(
        self, descriptors: list[int], session_channel: socket.socket | None, memory_bytes_max: int
    ) -> NoReturn:
        """Runs the job in the new fork, and further ones if it is a session.

        `descriptors` are the job's description, and usually its stdout and stderr.
        """
        code = 1
        try:
            os.setsid()
            self._leave_parent()
            session = Session(session_channel, memory_bytes_max) if session_channel else None
            if session:
                _libc.prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
            self._start(session, descriptors)
            code = job.run(self._entry)
            while code == 0 and session and (descriptors := session.next_job()):
                code = 1
                self._continue(session, descriptors)
                code = job.run(self._entry)
            shutdown.finalize()
        except BaseException as error:
            os.write(2, f"{type(error).__name__}: {error}\n".encode(errors="replace"))
        finally:
            os._exit(code)

    def _leave_parent(self) -> None:
        """Undoes the parent's own settings in a fork, and makes the fork die with the parent."""
        _libc.prctl(_PR_SET_PDEATHSIG, _signal.SIGKILL, 0, 0, 0)
        # The parent may have died before the line above took effect.
        if os.getppid() != self._parent_pid:
            os._exit(1)
        _libc.prctl(_PR_SET_DUMPABLE, 1, 0, 0, 0)
        _signal.signal(_signal.SIGTERM, self._sigterm_handler)

    def _read_job(self, description: int) -> tuple[bytes, bytes, dict[bytes, bytes], list[str]]:
        """Returns the directory, the number of `keyctl`, and the variables and modules that the
        parent lacks.

        The description is a list of strings that are separated by NUL: the directory, the number of
        the system call, and then `NAME=value` for a variable or `=module` for a module to import.
        """
        directory, keyctl, *entries = os.pread(description, os.fstat(description).st_size, 0).split(
            b"\0"
        )
        variables, modules = {}, []
        for entry in entries:
            name, _, value = entry.partition(b"=")
            if not name:
                modules.append(value.decode())
            elif name not in self._variables:
                variables[name] = value
        return directory, keyctl, variables, modules

    def _start(self, session: Session | None, descriptors: list[int]) -> None:
        """Prepares the fork for its first job, or replaces it with a new interpreter."""
        directory, keyctl, variables, modules = self._read_job(descriptors[0])
        _enter(descriptors, directory, keyctl)
        bundle = os.fsdecode(variables.get(b"TUTTI_BUNDLE", b""))
        added, listed = (
            paths.bundle_directories(bundle),
            paths.listed_directories(bundle or os.environ.get("TUTTI_BUNDLE")),
        )
        if cause := self._conflict(directory, {*added, *listed}.difference(sys.path), variables):
            self._restart(cause, variables)
        self._adapt(variables)
        if session:
            session.start_job(variables)
        position = (
            sys.path.index(self._package_paths[0]) if self._package_paths[0] in sys.path else 0
        )
        sys.path[position:position] = added
        self.generators.reseed()
        if missing := [name for name in modules if name not in sys.modules]:
            start = time.process_time_ns()
            sys.path[:0] = listed
            import_modules(missing)
            for path in listed:
                sys.path.remove(path)
            self.import_us[:] = ((time.process_time_ns() - start) // 1000).to_bytes(8, "little")
        self.import_us.close()

    def _continue(self, session: Session, descriptors: list[int]) -> None:
        """Like `_start`, for a further job of a session."""
        directory, keyctl, variables, modules = self._read_job(descriptors[0])
        cause = self._conflict(directory, set(), variables) or session.imports.conflict(variables)
        if cause:
            shutdown.finalize()  # For the earlier jobs, so without the log and the directory of this one.
        _enter(descriptors, directory, keyctl)
        if cause:
            self._restart(cause, variables)
        self._adapt(variables)
        session.start_job(variables)
        import_modules([name for name in modules if name not in sys.modules])

    def check_inputs(self) -> None:
        """Sets `stale_cause`. A parent that is stale stays so."""
        self.stale_cause = self.stale_cause or self.inputs.stale_cause()

    def _conflict(
        self, working_directory: bytes, directories: set[str], variables: dict[bytes, bytes]
    ) -> str:
        """Why a new interpreter could import something else than the parent has; empty if it cannot."""
        if self.stale_cause:
            return self.stale_cause
        if self.generators.has_global_seed:
            return "a preloaded library seeds a global random generator"
        bundle = os.fsdecode(variables.get(b"TUTTI_BUNDLE", b""))
        if cause := self.inputs.file_conflict(os.fsdecode(working_directory), bundle):
            return cause
        return self.inputs.conflict(directories, variables.keys() - {b"HOME"})

    def _restart(self, cause: str, variables: dict[bytes, bytes]) -> NoReturn:
        os.write(
            2,
            f"note: the step starts a new interpreter, because {cause}\n".encode(errors="replace"),
        )
        os.execve(sys.executable, self._cold_command, self._variables | variables)

    def _adapt(self, variables: dict[bytes, bytes]) -> None:
        """Gives the process the job's variables, and what the imports had set up in their
        directory.
        """
        for name, value in variables.items():
            os.putenv(name, value)
        vars(os.environb)["_data"].update(variables)
        mark = variables[_MARK]
        if len(mark) < self._mark_size:
            ctypes.memmove(self._mark_address, mark + b"\0", len(mark) + 1)
        self._create_directories()
        self._resolve_relative_paths()

    def _create_directories(self) -> None:
        for path, mode in self._directories.items():
            with contextlib.suppress(OSError):  # An input may have that name.
                os.mkdir(path, mode)

    def _resolve_relative_paths(self) -> None:
        if self._relative_paths:
            # Python has resolved a relative PYTHONPATH against an earlier directory.
            earlier = self._relative_paths
            sys.path[:] = [
                os.path.abspath(earlier[path]) if path in earlier else path for path in sys.path
            ]
            self._relative_paths = {os.path.abspath(entry): entry for entry in earlier.values()}
            for path in earlier:
                sys.path_importer_cache.pop(path, None)


def _enter(descriptors: list[int], directory: bytes, keyctl: bytes) -> None:
    """Takes the job's streams and directory."""
    for target, stream in enumerate(descriptors[1:], start=1):
        os.dup2(stream, target)
    for descriptor in descriptors:
        os.close(descriptor)
    # Join a new session keyring, so that jobs do not share keys through the parent.
    if keyctl:
        _libc.syscall(int(keyctl), _KEYCTL_JOIN_SESSION_KEYRING, 0)
    os.chdir(directory)
