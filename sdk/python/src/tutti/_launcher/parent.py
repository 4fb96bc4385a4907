"""A warm parent: imports modules once, and then forks one job at a time.

Standard input is a packet socket to the supervisor (tools/step/warm_parent.hpp):

    to the supervisor   ready                       the imports are done
    to the parent       job|graceful-job [BYTES]    with descriptors: the job's description, and usually its stdout and stderr.
                                                    With BYTES, the job belongs to a session, which may keep that much memory
    to the parent       end-session, or no-job      the response is `idle`
    to the supervisor   sigterm                     the parent has received SIGTERM while a job runs
    to the supervisor   ended STATUS                the job's main process has ended, but others are left
    to the supervisor   idle STATUS CPU_US RSS_KB PARENT_BYTES SESSION_BYTES IMPORT_US IS_STALE
                                                    all processes of the job have ended, except the fork of a session

For a graceful job, the supervisor sends SIGTERM only to the parent, which forwards it. Only the child reads the
description, so no parameter or secret is ever in the memory of the parent.
"""

from __future__ import annotations

import contextlib
import importlib
import os
import signal
import socket
import sys
from types import FrameType

from . import child, shutdown
from .memory import prepare_for_forks
from .preload import created_directories, empty_directory, import_modules, reported_directory, without_native_exit_handlers
from .session import resident_bytes


def serve(template: child.Template, entry: str, preload: list[str], attempt_directory: str | None) -> None:
    channel = socket.socket(fileno=os.dup(0))
    null = os.open(os.devnull, os.O_RDWR)
    os.dup2(null, 0)
    with empty_directory() if attempt_directory else contextlib.nullcontext() as import_directory:
        with (reported_directory(attempt_directory) if attempt_directory else contextlib.nullcontext(),
              template.inputs.recording(), template.generators.recording()):
            _import_modules(entry, preload)
        template.capture(created_directories(import_directory) if import_directory else {})
    os.chdir("/")
    prepare_for_forks([template.rehearse, getattr(sys.modules.get(entry.partition(":")[0]), "rehearse", None)])
    parent = _Parent(channel, template, null)
    channel.send(b"ready")
    while parent.serve_request():
        pass
    os._exit(0)


def _import_modules(entry: str, preload: list[str]) -> None:
    with contextlib.suppress(Exception):
        warm_up = getattr(importlib.import_module(entry.partition(":")[0]), "warm_up", None)
        if warm_up:
            warm_up()
    with without_native_exit_handlers():
        import_modules(preload)
    shutdown.flush_streams()


class _Parent:
    def __init__(self, channel: socket.socket, template: child.Template, null: int) -> None:
        self._channel = channel
        self._template = template
        self._null = null
        self._memory_bytes = resident_bytes()
        self._pid = 0
        self._has_job = False
        self._session: socket.socket | None = None
        self._session_cpu_us = 0
        self._forwards_stop = False
        self._is_stopping = False
        # A library may have set a default timeout, or made the kernel discard the status of children.
        channel.setblocking(True)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        signal.signal(signal.SIGTERM, self._on_sigterm)

    def serve_request(self) -> bool:
        """False when the supervisor has closed the channel."""
        request, descriptors, _, _ = socket.recv_fds(self._channel, 64, 3)
        if not request:
            return False
        kind, _, memory = request.partition(b" ")
        self._forwards_stop = kind == b"graceful-job"
        if kind in (b"job", b"graceful-job"):
            # 0 marks the last job of a session.
            fork_bytes = (int(memory) and max(1, int(memory) - self._memory_bytes)) if memory else None
            if not self._forward(descriptors, fork_bytes):
                self._fork(descriptors, fork_bytes)
            self._has_job = True
        for descriptor in descriptors:
            os.close(descriptor)
        if len(descriptors) == 1:
            # The first job inherits the streams, so that its log also has the output of the imports.
            os.dup2(self._null, 1)
            os.dup2(self._null, 2)
        status, cpu_us, rss_kb, session_bytes = self._await_session() or (*self._await_exit(), 0)
        self._has_job = False
        import_us = int.from_bytes(self._template.import_us, "little")
        self._template.import_us[:] = bytes(8)
        self._channel.send(b"idle %d %d %d %d %d %d %d" % (status, cpu_us, rss_kb, self._memory_bytes, session_bytes, import_us,
                                                           self._template.is_stale))
        return True

    def _forward(self, descriptors: list[int], fork_bytes: int | None) -> bool:
        if not self._session:
            return False
        try:
            socket.send_fds(self._session, [b"%d" % (fork_bytes or 0)], descriptors)
        except OSError:  # The fork has died while it was idle.
            self._await_exit()
            return False
        return True

    def _fork(self, descriptors: list[int], fork_bytes: int | None) -> None:
        self._template.is_stale = len(descriptors) > 1 and self._template.inputs.have_changed()
        theirs = None
        if fork_bytes is not None:
            self._session, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
            # A process that the fork has left may keep the socket open after the fork has exited.
            self._session.settimeout(1)
            theirs.setblocking(True)
        self._pid = os.fork()
        if self._pid == 0:
            os.close(self._channel.detach())
            os.close(self._null)
            if self._session:
                self._session.close()
            self._template.become_job(descriptors, theirs, fork_bytes or 0)
        if theirs:
            theirs.close()

    def _await_session(self) -> tuple[int, int, int, int] | None:
        """None unless the job's process stays for another job."""
        while self._session and self._has_job:
            try:
                total_us, rss_kb, session_bytes = map(int, self._session.recv(64).split())
            except TimeoutError:
                if os.waitid(os.P_PID, self._pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                    break
            except (OSError, ValueError):
                break
            else:
                cpu_us, self._session_cpu_us = total_us - self._session_cpu_us, total_us
                return 0, cpu_us, rss_kb, max(1, session_bytes)
        return None

    def _await_exit(self) -> tuple[int, int, int]:
        if self._session:
            self._session.close()
            self._session = None
        status = 0
        cpu_seconds = 0.0
        rss_kb = 0
        options = 0
        with contextlib.suppress(ChildProcessError):
            while self._pid:
                pid, wait_status, usage = os.wait4(-1, options)
                if pid == 0:
                    self._end_leftovers(status)
                    options = 0
                    continue
                cpu_seconds += usage.ru_utime + usage.ru_stime
                rss_kb = max(rss_kb, usage.ru_maxrss)
                if pid == self._pid:
                    status = wait_status
                    options = os.WNOHANG
        self._pid = 0
        cpu_us, self._session_cpu_us = max(0, int(cpu_seconds * 1e6) - self._session_cpu_us), 0
        return status, cpu_us, rss_kb

    def _end_leftovers(self, status: int) -> None:
        """If some have left the job's process group, the supervisor kills them together with this process."""
        if self._has_job:
            self._channel.send(b"ended %d" % status)
        if not self._is_stopping or self._forwards_stop:
            with contextlib.suppress(OSError):
                os.killpg(self._pid, signal.SIGKILL)

    def _on_sigterm(self, number: int, _: FrameType | None) -> None:
        """Outlives a job that is being stopped, which would otherwise lose its grace period."""
        if self._pid == 0 or not self._has_job:
            os._exit(128 + number)
        self._is_stopping = True
        with contextlib.suppress(OSError):
            self._channel.send(b"sigterm")
        if self._forwards_stop:
            with contextlib.suppress(OSError):
                os.kill(self._pid, number)
