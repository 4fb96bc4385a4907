"""A warm parent: imports modules once, and then forks one job at a time.

Importing libraries takes far longer than most steps, so jobs start as forks of this process. A
*branch* is a fork that imports further libraries and becomes a parent itself. A *session* is a fork
that stays for several jobs. A parent is *stale* once something that its imports have read has
changed, and its forks then start a new interpreter.

Standard input is a packet socket to the supervisor (tools/step/warm_parent.hpp):

    to the supervisor   ready KB                    the imports are done
    to the parent       branch                      fork a parent that imports more. With descriptors: a directory and the modules,
                                                    the channel of that parent, and usually the job's stdout and stderr
    to the supervisor   forked KB|present|declined  the branch is ready, is not needed, or the job has to import the modules itself
    to the parent       job|graceful-job [BYTES]    with descriptors: the job's description, and usually its stdout and stderr.
                                                    With BYTES, the job belongs to a session, which may keep that much memory
    to the parent       end-session, or no-job      the response is `idle`
    to the supervisor   sigterm                     the parent has received SIGTERM while a job runs
    to the supervisor   ended STATUS                the job's main process has ended, but others are left
    to the supervisor   idle STATUS CPU_US RSS_KB SESSION_BYTES IS_STALE IMPORT_US
                                                    all processes of the job have ended, except the fork of a session

For a graceful job, the supervisor sends SIGTERM only to the first parent, and each forwards it.
Only the child reads the description, so no parameter or secret is ever in the memory of the parent.

A parent also reaps the job's orphans, so that it can report the CPU time of all processes, and
kills those that the job leaves. `child` has what happens inside the fork.
"""

from __future__ import annotations

import contextlib
import importlib
import os
import signal
import socket
import sys
from types import FrameType
from typing import NoReturn

from . import child
from .clock import untraced
from .memory import merge_pages, prepare_for_forks, private_kb
from .paths import read_bytes
from .session import resident_bytes


def serve(template: child.Template, entry: str, preload: list[str]) -> NoReturn:
    """Imports the module of `entry` and the `preload` modules, and then serves requests until the
    socket closes.
    """
    channel = socket.socket(fileno=os.dup(0))
    null = os.open(os.devnull, os.O_RDWR)
    os.dup2(null, 0)
    module = entry.partition(":")[0]
    with template.importing():
        # The entry point is part of the SDK, whose imports read no date.
        with contextlib.suppress(Exception):
            untraced(lambda: importlib.import_module(module).warm_up())()
        template.preload(preload)
    rehearse = getattr(sys.modules.get(module), "rehearse", None)
    prepare_for_forks([template.rehearse, rehearse])
    merge_pages()
    parent = _Parent(channel, template, null)
    channel.send(b"ready %d" % (resident_bytes() >> 10))
    parent.serve()


def _children() -> set[int] | None:
    """Returns the IDs of this process's children, or None if the kernel does not list them."""
    lists = []
    with contextlib.suppress(OSError):
        for thread in os.listdir("/proc/self/task"):
            with contextlib.suppress(OSError):  # The thread may have exited.
                lists.append(read_bytes(f"/proc/self/task/{thread}/children"))
    return set(map(int, b" ".join(lists).split())) if lists else None


class _Parent:
    def __init__(self, channel: socket.socket, template: child.Template, null: int) -> None:
        self._channel = channel
        self._template = template
        self._null = null
        self._memory_bytes = resident_bytes()
        # The fork that runs the current job or session, or 0.
        self._pid = 0
        self._has_job = False
        # The socket to the fork of a session, and the CPU time of that fork that was already
        # reported.
        self._session: socket.socket | None = None
        self._session_cpu_us = 0
        self._forwards_stop = False
        self._is_stopping = False
        self._branches: set[int] = set()
        template.protect()
        # A library may have set a default timeout, or made the kernel discard the status of children.
        channel.setblocking(True)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        signal.signal(signal.SIGTERM, self._on_sigterm)

    def serve(self) -> NoReturn:
        while True:
            request, descriptors, _, _ = socket.recv_fds(self._channel, 64, 4)
            if not request:
                os._exit(0)
            self._channel.send(
                self._serve_branch(descriptors)
                if request == b"branch"
                else self._serve_job(request, descriptors)
            )

    def _serve_branch(self, descriptors: list[int]) -> bytes:
        description, channel, *streams = descriptors
        directory, *modules = os.fsdecode(
            os.pread(description, os.fstat(description).st_size, 0)
        ).split("\0")
        os.close(description)
        for target, stream in enumerate(streams, start=1):
            os.dup2(stream, target)
            os.close(stream)
        # Forget the branches that have exited.
        self._branches = {pid for pid in self._branches if not os.waitpid(pid, os.WNOHANG)[0]}
        if streams:
            self._template.check_inputs()
        try:
            if all(name in sys.modules for name in modules):
                return b"present"
            # Decline if the parent is stale, or has children other than its branches.
            if (
                self._template.stale_cause
                or _children() != self._branches
                or not (memory_kb := self._fork_branch(channel, directory, modules))
            ):
                return b"declined"
        finally:
            os.close(channel)
        self._release_streams()
        return b"forked " + memory_kb

    def _fork_branch(self, channel: int, directory: str, modules: list[str]) -> bytes:
        """Forks a branch, and returns its private memory in KB once it is ready, or b"" if an
        import has ended it. In the fork, this never returns.
        """
        reader, writer = os.pipe()
        if pid := os.fork():
            self._branches.add(pid)
            os.close(writer)
            with open(reader, "rb", buffering=0) as pipe:
                return pipe.read(32)
        try:
            os.close(reader)
            os.dup2(channel, self._channel.fileno(), inheritable=False)
            os.close(channel)
            self._template.become_branch(directory)
            with self._template.importing():
                self._template.preload(modules)
            prepare_for_forks([])
            memory_kb = private_kb()
            branch = _Parent(self._channel, self._template, self._null)
            os.write(writer, b"%d" % memory_kb)
            os.close(writer)
            branch.serve()
        finally:
            os._exit(1)

    def _release_streams(self) -> None:
        """Points stdout and stderr to /dev/null. Until then they are the first job's, so that its
        log also has the output of the imports.
        """
        os.dup2(self._null, 1)
        os.dup2(self._null, 2)

    def _serve_job(self, request: bytes, descriptors: list[int]) -> bytes:
        """Handles a job, `end-session` or `no-job`, and returns the `idle` response."""
        kind, _, memory = request.partition(b" ")
        self._forwards_stop = kind == b"graceful-job"
        if kind in (b"job", b"graceful-job"):
            # The memory that the session's fork may keep, after subtracting the parent's. None
            # means no session, and 0 the last job of a session.
            fork_bytes = (
                (int(memory) and max(1, int(memory) - self._memory_bytes)) if memory else None
            )
            if not self._forward(descriptors, fork_bytes):
                self._fork(descriptors, fork_bytes)
            self._has_job = True
        for descriptor in descriptors:
            os.close(descriptor)
        # With only a description, the job has inherited the parent's streams.
        if len(descriptors) == 1:
            self._release_streams()
        status, cpu_us, rss_kb, session_bytes = self._await_session() or (*self._await_exit(), 0)
        self._has_job = False
        import_us = int.from_bytes(self._template.import_us, "little")
        self._template.import_us[:] = bytes(8)
        return b"idle %d %d %d %d %d %d" % (
            status,
            cpu_us,
            rss_kb,
            session_bytes,
            bool(self._template.stale_cause),
            import_us,
        )

    def _forward(self, descriptors: list[int], fork_bytes: int | None) -> bool:
        """Passes the job to the fork of the current session. Returns False if there is none."""
        if not self._session:
            return False
        try:
            socket.send_fds(self._session, [b"%d" % (fork_bytes or 0)], descriptors)
        except OSError:  # The fork has died while it was idle.
            self._await_exit()
            return False
        return True

    def _fork(self, descriptors: list[int], fork_bytes: int | None) -> None:
        if len(descriptors) > 1:
            self._template.check_inputs()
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
        """Waits for the job of a session. Returns its status, CPU microseconds, peak KB and the
        bytes that the session keeps, or None if the process does not stay for another job.
        """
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
        """Reaps the job's process and its orphans. Returns the status, the CPU microseconds and the
        peak KB.
        """
        if self._session:
            self._session.close()
            self._session = None
        status = 0
        cpu_seconds = 0.0
        rss_kb = 0
        options = 0
        has_ended = False
        # Wait until no child is left, which raises, or until only branches are left.
        with contextlib.suppress(ChildProcessError):
            while self._pid and not (
                has_ended and self._branches and _children() == self._branches
            ):
                pid, wait_status, usage = os.wait4(-1, options)
                # The main process has ended, but others still run. End them, and block again.
                if pid == 0:
                    self._end_leftovers(status)
                    options = 0
                    continue
                if pid in self._branches:
                    self._branches.remove(pid)
                    continue
                cpu_seconds += usage.ru_utime + usage.ru_stime
                rss_kb = max(rss_kb, usage.ru_maxrss)
                if pid == self._pid:
                    status, has_ended = wait_status, True
                    options = os.WNOHANG
        self._pid = 0
        cpu_us, self._session_cpu_us = max(0, int(cpu_seconds * 1e6) - self._session_cpu_us), 0
        return status, cpu_us, rss_kb

    def _end_leftovers(self, status: int) -> None:
        """Kills the processes that the job has left in its process group. If some have left that
        group, the supervisor kills them together with this process.
        """
        if self._has_job:
            self._channel.send(b"ended %d" % status)
        if not self._is_stopping or self._forwards_stop:
            with contextlib.suppress(OSError):
                os.killpg(self._pid, signal.SIGKILL)

    def _on_sigterm(self, number: int, _: FrameType | None) -> None:
        """Exits if there is no job. Otherwise the parent stays, because its exit would kill the job
        before the end of its grace period.
        """
        if self._pid == 0 or not self._has_job:
            for pid in self._branches:  # One of them may have the job.
                with contextlib.suppress(OSError):
                    os.kill(pid, number)
                    os.waitpid(pid, 0)
            os._exit(128 + number)
        self._is_stopping = True
        with contextlib.suppress(OSError):
            self._channel.send(b"sigterm")
        if self._forwards_stop:
            with contextlib.suppress(OSError):
                os.kill(self._pid, number)
