"""Makes a fork of a warm parent look like a new interpreter, runs its job, and exits like one."""

from __future__ import annotations

import atexit
import contextlib
import ctypes
import gc
import io
import os
import signal
import sys
from collections.abc import Iterable
from typing import Any, NoReturn

from . import job

_PR_SET_PDEATHSIG = 1
_PR_SET_DUMPABLE = 4
_PR_SET_CHILD_SUBREAPER = 36
_KEYCTL_JOIN_SESSION_KEYRING = 1
_TWISTER_BYTES = 624 * 4
_MARK = b"TUTTI_PARAMS"
_FILE_TYPE: type = io.FileIO.__mro__[-2]  # The base of all files. The abstract `io.IOBase` is slow to test for.

_libc = ctypes.CDLL(None)
_libc.getenv.restype = ctypes.c_void_p
_libc.prctl.argtypes = [ctypes.c_int, *[ctypes.c_ulong] * 4]
_libc.syscall.argtypes = [ctypes.c_long] * 3
_libc.fflush.argtypes = [ctypes.c_void_p]


class Template:
    """What a child must know about its parent. Created before the parent imports anything."""

    def __init__(self, entry: str) -> None:
        self._entry = entry
        self._parent_pid = os.getpid()
        # The server finds the processes of a lost job by this variable in /proc/PID/environ, which shows the original memory.
        self._mark_address = _libc.getenv(_MARK)
        self._mark_size = len(os.environb.pop(_MARK))
        self._variables = dict(os.environb)
        self._relative_paths: dict[int, str] = {}
        self._directories: dict[str, int] = {}
        self._numpy_state = 0
        self._sigterm_handler: Any = signal.SIG_DFL
        _libc.prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)

    def capture(self, directories: dict[str, int]) -> None:
        """Called after the imports. Each job gets the `directories` that they have created, with these modes."""
        self._directories = directories
        self._sigterm_handler = signal.getsignal(signal.SIGTERM) or signal.SIG_DFL
        entries = os.environ["PYTHONPATH"].split(":") if os.environ.get("PYTHONPATH") else []
        relative = {os.path.abspath(entry): entry for entry in entries if not os.path.isabs(entry)}
        self._relative_paths = {index: relative[path] for index, path in enumerate(sys.path) if path in relative}
        self._numpy_state = _numpy_state_address()
        # A job has the same user, and must not be able to change the parent of the next job.
        _libc.prctl(_PR_SET_DUMPABLE, 0, 0, 0, 0)

    def become_job(self, descriptors: list[int], unwanted: Iterable[int]) -> NoReturn:
        code = 1
        try:
            self._enter(descriptors, unwanted)
            _reseed(self._numpy_state)
            code = job.run(self._entry)
            _finalize()
        except BaseException as error:
            os.write(2, f"{type(error).__name__}: {error}\n".encode(errors="replace"))
        finally:
            os._exit(code)

    def _enter(self, descriptors: list[int], unwanted: Iterable[int]) -> None:
        os.setsid()
        _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
        if os.getppid() != self._parent_pid:
            os._exit(1)
        _libc.prctl(_PR_SET_DUMPABLE, 1, 0, 0, 0)
        signal.signal(signal.SIGTERM, self._sigterm_handler)
        description, *streams = descriptors
        for target, stream in enumerate(streams, start=1):
            os.dup2(stream, target)
        directory, keyctl, *variables = os.pread(description, os.fstat(description).st_size, 0).split(b"\0")
        for descriptor in (*descriptors, *unwanted):
            os.close(descriptor)
        if keyctl:
            _libc.syscall(int(keyctl), _KEYCTL_JOIN_SESSION_KEYRING, 0)
        self._set_variables(variables)
        os.chdir(directory)
        for path, mode in self._directories.items():
            with contextlib.suppress(OSError):  # An input may have that name.
                os.mkdir(path, mode)
        # Python has resolved a relative PYTHONPATH against the directory of the imports.
        for index, entry in self._relative_paths.items():
            sys.path_importer_cache.pop(sys.path[index], None)
            sys.path[index] = os.path.abspath(entry)

    def _set_variables(self, variables: list[bytes]) -> None:
        """A variable that an import has changed keeps that value, as it would in a new interpreter."""
        for variable in variables:
            name, _, value = variable.partition(b"=")
            if self._variables.get(name) != value:
                os.environb[name] = value
        mark = os.environb[_MARK]
        if len(mark) < self._mark_size:
            ctypes.memmove(self._mark_address, mark + b"\0", len(mark) + 1)


def flush_streams() -> None:
    for stream in (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__):
        with contextlib.suppress(Exception):
            stream.flush()  # type: ignore[union-attr]
    _libc.fflush(None)


def _numpy_state_address() -> int:
    """Of NumPy's global Mersenne Twister, or 0. Filling that memory touches far fewer pages than `numpy.random.seed`."""
    with contextlib.suppress(KeyError, AttributeError):
        numpy_random = sys.modules["numpy.random"]
        generator = numpy_random.get_bit_generator()
        if type(generator) is numpy_random.MT19937 and not numpy_random.get_state(legacy=False)["has_gauss"]:
            address: int = generator.ctypes.state_address
            if ctypes.string_at(address, _TWISTER_BYTES) == generator.state["state"]["key"].tobytes():
                return address
    return 0


def _reseed(numpy_state: int) -> None:
    """`random` and `ssl` reseed themselves after a fork."""
    if numpy_state:
        ctypes.memmove(numpy_state, os.urandom(_TWISTER_BYTES), _TWISTER_BYTES)
    elif numpy_random := sys.modules.get("numpy.random"):
        numpy_random.seed(memoryview(os.urandom(16)).cast("I").tolist())
    if torch := sys.modules.get("torch"):
        torch.default_generator.seed()
    if process := sys.modules.get("multiprocessing.process"):
        process.current_process().authkey = os.urandom(32)


def _finalize() -> None:
    """Does the visible part of an interpreter's shutdown. Freeing every object would copy all of the parent's pages."""
    if threading := sys.modules.get("threading"):
        threading._shutdown()
    atexit._run_exitfuncs()
    flush_streams()
    # Objects of the parent are frozen, so these are only the job's own.
    files = [item for item in gc.get_objects() if issubclass(type(item), _FILE_TYPE)]
    for file in sorted(files, key=_closing_order):
        with contextlib.suppress(Exception):
            file.close()


def _closing_order(file: object) -> int:
    """A wrapper must write its buffer before the file below it is closed."""
    if isinstance(file, io.TextIOWrapper):
        return 0
    if isinstance(file, io.FileIO):
        return 3
    with contextlib.suppress(Exception):  # A detached buffer raises an error.
        if isinstance(getattr(file, "raw", None), io.FileIO):
            return 2
    return 1
