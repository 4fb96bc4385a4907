"""A real server for tests and scripts.

`Node` starts `tuttid` as a child process and is a `Client` of it, so a test runs its workflow with
the real engine. The server gets no `TUTTI_` variables of the caller, and its data is deleted when
it is closed.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from typing import Any

from tutti._api.worker import Worker
from tutti.client.sync_client import Client
from tutti.errors import TuttiError

_STOP_SECONDS = 30


def _find_server() -> str:
    search = [os.environ.get("TUTTI_BIN"), os.path.dirname(sys.executable), os.environ.get("PATH")]
    program = shutil.which("tuttid", path=os.pathsep.join(filter(None, search)))
    if program is None:
        raise TuttiError(
            "the program tuttid is not on the PATH. Install the wheel tutti-server, or set TUTTI_BIN to its directory"
        )
    return program


class Node(Client):
    """Starts `tuttid` on a free loopback port with a temporary data directory, and is its client. Steps use this interpreter.

    Use it in a `with` statement, or call `close`. `url` is the address of the server.

    Args:
        options: Further command-line options of `tuttid`.
        in_place: Steps run in the current directory, as with `tutti dev`, and not in a copy.

    Raises:
        TuttiError: `tuttid` is not in TUTTI_BIN, beside the interpreter or on the PATH, or it does not start.
    """

    def __init__(self, *options: str, in_place: bool = False) -> None:
        directory = os.getcwd() if in_place else ""
        program = _find_server()
        self._directory = tempfile.TemporaryDirectory(prefix="tutti-")
        log_path = os.path.join(self._directory.name, "log")
        command = [
            program,
            "--data",
            os.path.join(self._directory.name, "data"),
            "--http",
            "127.0.0.1:0",
            "--python",
            sys.executable,
            *(["--in-place", directory] if in_place else []),
        ]
        environment = {
            name: value for name, value in os.environ.items() if not name.startswith("TUTTI_")
        }
        environment["PATH"] = os.pathsep.join(
            [os.path.dirname(sys.executable), environment.get("PATH", os.defpath)]
        )
        with open(log_path, "wb") as log:
            self._process = subprocess.Popen(
                [*command, *options],
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        assert self._process.stdout is not None
        ready = self._process.stdout.readline()
        if not ready.startswith("ready http="):
            with open(log_path, encoding="utf-8", errors="replace") as log:
                problem = log.read()
            self._stop()
            raise TuttiError(f"tuttid did not start:\n{problem}")
        self.url = "http://" + ready.split()[1].removeprefix("http=")
        super().__init__(self.url)
        self._connection.settings = self._connection.settings._replace(
            is_local=True, in_place=directory
        )

    @contextlib.contextmanager
    def serving(self, *workers: Worker[..., Any]) -> Iterator[None]:
        """Runs `workers`, which are functions with `@tutti.worker`, in the background until the `with` block ends."""
        from tutti.workers.serve import serve

        stop = threading.Event()
        thread = threading.Thread(
            target=serve, args=workers, kwargs={"server": self.url, "stop": stop, "grace": 0}
        )
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    def close(self) -> None:
        """Stops the runs that are still in progress, whose processes would outlive the server, and then the server."""
        if self._process.poll() is None:
            with contextlib.suppress(TuttiError):
                self._api.retry_timeout = 0
                while running := self.get("/instances?first=200")["elements"]:
                    runs = [
                        self.get_run(entry["workflow_id"], entry["workflow_instance_id"])
                        for entry in running
                    ]
                    for run in runs:
                        with contextlib.suppress(TuttiError):
                            run.stop()
                    for run in runs:
                        run.wait(_STOP_SECONDS)
        super().close()
        self._stop()

    def _stop(self) -> None:
        self._process.terminate()
        try:
            self._process.communicate(timeout=_STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.communicate()
        self._directory.cleanup()
