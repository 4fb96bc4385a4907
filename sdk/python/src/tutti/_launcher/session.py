"""Runs successive jobs of one run in one fork, for steps with `reuse`.

The parent forwards each further job over a packet socket, and closes the socket to end the session. After a job, the fork either exits
like any other, or sends `CPU_US PEAK_KB MEMORY_BYTES`, with the CPU time of all its jobs.
"""

from __future__ import annotations

import contextlib
import os
import resource
import signal
import socket
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

from . import shutdown


def resident_bytes() -> int:
    with open("/proc/self/statm", "rb", buffering=0) as file:
        return int(file.read(128).split()[1]) * resource.getpagesize()


class Session:
    def __init__(self, channel: socket.socket, memory_bytes_max: int) -> None:
        """`memory_bytes_max` is 0 for the last job."""
        self._channel = channel
        self._memory_bytes_max = memory_bytes_max
        self._pid = os.getpid()
        self._variables = dict(vars(os.environb)["_data"])
        self._umask = os.umask(0)
        os.umask(self._umask)
        self._import_effects: list[tuple[Callable[..., object], tuple[Any, ...]]] = []
        self._watch("putenv", lambda name, value: os.environb.__setitem__(os.fsencode(name), os.fsencode(value)))
        self._watch("unsetenv", lambda name: os.environb.pop(os.fsencode(name), None))
        self._watch("chdir", os.chdir)
        self._watch("umask", os.umask)
        os.register_at_fork(after_in_child=channel.close)
        sys._tutti_session = True  # type: ignore[attr-defined]  # For tutti._runtime.runner.

    def _watch(self, name: str, repeat: Callable[..., object]) -> None:
        function = getattr(os, name)

        def watched(*args: Any, **kwargs: Any) -> Any:
            result = function(*args, **kwargs)
            frame: FrameType | None = sys._getframe()
            while frame and not frame.f_code.co_filename.startswith("<frozen importlib"):
                frame = frame.f_back
            if frame:
                self._import_effects.append((repeat, (*args, *kwargs.values())))
            return result

        watched.__module__, watched.__qualname__ = "os", name  # For pickle.
        setattr(os, name, watched)

    def repeat_import_effects(self) -> None:
        """A module that calls `load_dotenv()` or `os.chdir` is imported once, but would do so in each new interpreter."""
        for repeat, args in self._import_effects:
            # A module may have visited the directory of an earlier job, and returned from it.
            with contextlib.suppress(FileNotFoundError):
                repeat(*args)

    def next_job(self) -> list[int]:
        """Reports a job that has succeeded. Returns the descriptors of the next one, or none if the fork is to exit."""
        if not self._memory_bytes_max or os.getpid() != self._pid:
            return []
        memory_bytes = resident_bytes()
        if obstacle := self._obstacle(memory_bytes):
            with contextlib.suppress(OSError):
                os.write(2, f"warning: the next step cannot reuse this interpreter, because {obstacle}\n".encode())
            return []
        self._leave_job()
        own, children = resource.getrusage(resource.RUSAGE_SELF), resource.getrusage(resource.RUSAGE_CHILDREN)
        cpu_seconds = own.ru_utime + own.ru_stime + children.ru_utime + children.ru_stime
        try:
            self._channel.send(b"%d %d %d" % (cpu_seconds * 1e6, max(own.ru_maxrss, children.ru_maxrss), memory_bytes))
            request, descriptors, _, _ = socket.recv_fds(self._channel, 64, 3)
        except OSError:  # The job has closed the socket.
            return []
        self._memory_bytes_max = int(request or 0)
        return descriptors

    def _obstacle(self, memory_bytes: int) -> str:
        if memory_bytes > self._memory_bytes_max:
            return f"its {memory_bytes >> 20} MB and the memory of its parent exceed the node's option warm-memory"
        if (threading := sys.modules.get("threading")) and sum(not thread.daemon for thread in threading.enumerate()) > 1:
            return "this step has left a thread that is not a daemon"
        if any(getattr(stream, "closed", True) for stream in (sys.__stdout__, sys.__stderr__)):
            return "this step has closed a standard stream"
        if not (_writes_to_log(sys.stdout) and _writes_to_log(sys.stderr)):
            return "this step has redirected a standard stream"
        try:
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass
        except ChildProcessError:
            return ""
        return "this step has left a process"

    def _leave_job(self) -> None:
        signal.alarm(0)
        # The standard streams, the channel, and the listing itself.
        if len(os.listdir("/proc/self/fd")) > 5:
            shutdown.flush_files()
        shutdown.flush_streams()
        null = os.open(os.devnull, os.O_WRONLY)
        os.dup2(null, 1)
        os.dup2(null, 2)
        os.close(null)
        os.chdir("/proc")  # The job's directory goes to another attempt, and nothing can be written here.
        os.umask(self._umask)
        current = vars(os.environb)["_data"]
        for name in current.keys() - self._variables.keys():
            del os.environb[name]
        os.environb.update(self._variables.items() - current.items())


def _writes_to_log(stream: Any) -> bool:
    try:
        return stream.fileno() in (1, 2)
    except (AttributeError, OSError, ValueError):
        return False
