"""A warm parent: imports modules once, and then forks one job at a time.

Standard input is a packet socket to the supervisor (tools/step/warm_parent.hpp):

    to the supervisor   ready                       the imports are done
    to the parent       job, or graceful-job        with descriptors: the job's description, and usually its stdout and stderr
    to the supervisor   sigterm                     the parent has received SIGTERM while a job runs
    to the supervisor   ended STATUS                the job's main process has ended, but others are left
    to the supervisor   idle STATUS CPU_US RSS_KB   all processes of the job have ended

For a graceful job, the supervisor sends SIGTERM only to the parent, which forwards it. Only the child reads the
description, so no parameter or secret is ever in the memory of the parent.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import os
import signal
import socket
from types import FrameType

from . import child
from .preload import created_directories, empty_directory, reported_directory


def serve(entry: str, preload: list[str]) -> None:
    channel = socket.socket(fileno=os.dup(0))
    null = os.open(os.devnull, os.O_RDWR)
    os.dup2(null, 0)
    # Not set if the step has chosen a working directory, which all attempts of this parent then share.
    attempt_directory = os.environ.pop("TUTTI_PRELOAD_CWD", None)
    template = child.Template(entry)
    with empty_directory() if attempt_directory else contextlib.nullcontext() as import_directory:
        with reported_directory(attempt_directory) if attempt_directory else contextlib.nullcontext():
            _import_modules(entry, preload)
        template.capture(created_directories(import_directory) if import_directory else {})
    os.chdir("/")
    parent = _Parent(channel, template)
    # A collection in a child would otherwise write to, and so copy, the pages of all these objects.
    gc.freeze()
    channel.send(b"ready")
    while parent.fork_job(null):
        parent.await_job()
    os._exit(0)


def _import_modules(entry: str, preload: list[str]) -> None:
    """Skips what fails: a job that needs the module imports it again, and reports the error."""
    with contextlib.suppress(Exception):
        warm_up = getattr(importlib.import_module(entry.partition(":")[0]), "warm_up", None)
        if warm_up:
            warm_up()
    for name in preload:
        with contextlib.suppress(Exception):
            importlib.import_module(name)
    child.flush_streams()


class _Parent:
    def __init__(self, channel: socket.socket, template: child.Template) -> None:
        self._channel = channel
        self._template = template
        self._pid = 0
        self._forwards_stop = False
        self._is_stopping = False
        # A library may have set a default timeout, or made the kernel discard the status of children.
        channel.setblocking(True)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        signal.signal(signal.SIGTERM, self._on_sigterm)

    def fork_job(self, null: int) -> bool:
        """False when the supervisor has closed the channel."""
        request, descriptors, _, _ = socket.recv_fds(self._channel, 64, 3)
        if not request:
            return False
        self._forwards_stop = request == b"graceful-job"
        self._pid = os.fork()
        if self._pid == 0:
            self._template.become_job(descriptors, unwanted=(self._channel.detach(), null))
        for descriptor in descriptors:
            os.close(descriptor)
        if len(descriptors) == 1:
            # The first job inherits the streams, so that its log also has the output of the imports.
            os.dup2(null, 1)
            os.dup2(null, 2)
        return True

    def await_job(self) -> None:
        status = 0
        cpu_seconds = 0.0
        rss_kb = 0
        options = 0
        with contextlib.suppress(ChildProcessError):
            while True:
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
        self._channel.send(b"idle %d %d %d" % (status, cpu_seconds * 1e6, rss_kb))

    def _end_leftovers(self, status: int) -> None:
        """If some have left the job's process group, the supervisor kills them together with this process."""
        self._channel.send(b"ended %d" % status)
        if not self._is_stopping or self._forwards_stop:
            with contextlib.suppress(OSError):
                os.killpg(self._pid, signal.SIGKILL)

    def _on_sigterm(self, number: int, _: FrameType | None) -> None:
        """Outlives a job that is being stopped, which would otherwise lose its grace period."""
        if self._pid == 0:
            os._exit(128 + number)
        self._is_stopping = True
        with contextlib.suppress(OSError):
            self._channel.send(b"sigterm")
        if self._forwards_stop:
            with contextlib.suppress(OSError):
                os.kill(self._pid, number)
