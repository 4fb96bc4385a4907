"""A process that keeps libraries imported between the pushes of `tutti dev`.

It listens on a socket, and forks for each request. It never loads the project's code itself, so an
edit of that code cannot make it stale. `ImportInputs` of the steps' launcher notices what can, such
as an upgraded package. `warm_tree` decides which parents exist.

A fork joins the process group of the push while it works for it, so `tutti dev` can cancel it with
that push. A parent exits when `tutti dev` does, which keeps the FIFO `alive` open for writing.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import os
import pickle
import resource
import select
import signal
import socket
import sys
from collections.abc import Callable, Sequence
from typing import Any, NoReturn

from tutti._launcher.inputs import ImportInputs
from tutti._project.in_place import load_env_file_early
from tutti._project.leading_imports import Import

_IDLE_SECONDS_MAX = 3600


def request(address: str, method: Callable[..., None], *arguments: Any) -> int | None:
    """Calls a method of `Parent` in a fork of the parent at this address, with the streams of this
    process. Returns its response, or None if there is no such parent or the fork has died.
    """
    with socket.socket(socket.AF_UNIX) as connection:
        try:
            connection.connect(address)
            socket.send_fds(connection, [b"."], [1, 2])
            connection.sendall(pickle.dumps((os.getpgrp(), method, arguments)))
            return int(connection.recv(32))
        except (OSError, ValueError):
            return None


def start_root(address: str) -> None:
    """Forks the parent that has imported only the SDK, and returns once it listens."""
    ours, theirs = socket.socketpair()
    sys.stdout.flush()
    if os.fork() == 0:
        try:
            directory, name = os.path.split(address)
            Parent(theirs, directory).become(name, load_env_file_early)
        finally:
            os._exit(0)
    theirs.close()
    with ours:
        ours.recv(32)


class Parent:
    """`check`, `end`, `branch` and `run` are the requests. Each runs in a new fork. An exception, as
    from a failed import, ends that fork without a response.
    """

    def __init__(self, connection: socket.socket, directory: str) -> None:
        self._connection = connection
        self._directory = directory
        self._alive = os.open(f"{directory}/alive", os.O_RDONLY | os.O_NONBLOCK)
        self._inputs = ImportInputs(sys.modules)
        self._added_kb = 0
        self._pid = 0

    def check(self) -> None:
        """Responds with the memory that the parent's own imports have added, unless it is stale."""
        if not self._inputs.stale_cause():
            self._respond(self._added_kb)

    def end(self) -> None:
        """Ends the parent, and sends nothing. Its branches stay."""
        if os.getppid() == self._pid:
            os.kill(self._pid, signal.SIGKILL)

    def branch(self, name: str, imports: Sequence[Import]) -> NoReturn:
        """Becomes a parent with further imports and the socket `name`, and responds as `check` does."""

        def import_all() -> None:
            for entry in imports:
                entry.run()

        self.become(name, import_all)

    def run(self, directories: Sequence[str], work: Callable[[bool], None]) -> None:
        """Calls `work` with whether the libraries have read TUTTI_ENV. Does nothing if a module in
        `directories` could change what they import.
        """
        if not self._inputs.conflict(directories, []):
            work(bool(self._inputs.conflict([], [b"TUTTI_ENV"])))
        self._respond(0)  # A process that `work` has forked may keep the connection open.

    def become(self, name: str, prepare: Callable[[], None]) -> NoReturn:
        before_kb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        with self._inputs.recording():
            prepare()
        self._inputs.record_files([])
        self._added_kb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before_kb
        self._pid = os.getpid()
        sys.stdout.flush()
        sys.stderr.flush()
        gc.freeze()  # A collection in a fork would copy all pages.
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(f"{self._directory}/{name}")
        listener.listen()
        os.setpgid(0, 0)
        self._respond(self._added_kb)
        self._connection.close()
        self._serve(listener)

    def _serve(self, listener: socket.socket) -> NoReturn:
        child_handler = signal.signal(signal.SIGCHLD, _reap) or signal.SIG_DFL
        events = select.poll()
        events.register(listener, select.POLLIN)
        events.register(self._alive, select.POLLIN)
        # Only a FIFO that has had a writer since it was opened reports its end to `poll`.
        while (
            self._is_dev_running()
            and events.poll(_IDLE_SECONDS_MAX * 1000)
            and self._is_dev_running()
        ):
            self._connection = listener.accept()[0]
            if os.fork() == 0:
                signal.signal(signal.SIGCHLD, child_handler)
                listener.close()
                self._handle_request()
                break
            self._connection.close()
        os._exit(0)

    def _is_dev_running(self) -> bool:
        """A FIFO without a writer is at its end."""
        try:
            return bool(os.read(self._alive, 1))
        except BlockingIOError:
            return True

    def _handle_request(self) -> None:
        self._connection.setblocking(True)  # A library may have set a default timeout.
        for target, stream in enumerate(socket.recv_fds(self._connection, 1, 2)[1], start=1):
            os.dup2(stream, target)
            os.close(stream)
        with self._connection.makefile("rb") as file:
            group, method, arguments = pickle.load(file)
        os.setpgid(0, group)
        importlib.invalidate_caches()
        method(self, *arguments)

    def _respond(self, number: int) -> None:
        self._connection.sendall(b"%d" % number)


def _reap(*_: object) -> None:
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
