"""Runs the entry point of a data step through the launcher, without a node, and plays its supervisor."""

import dataclasses
import json
import multiprocessing
import os
import pathlib
import runpy
import subprocess
import sys
import tempfile
import time
from unittest import mock

from harness import PATIENCE, ROOT
from mariadb_harness import lazy_certificates

LAUNCHER = ROOT / "sdk/python/src/tutti/_launcher/start.py"
# The modules that a `Fork` has imported already.
PRELOADED = [
    "copy_harness",
    "tutti._data.sql",
    "psycopg",
    "pymysql",
    "sqlalchemy",
    "sqlite3",
    "pyiceberg.catalog.sql",
]


@dataclasses.dataclass
class Outcome:
    code: int
    outputs: dict  # values by name
    types: dict
    data: dict  # the artifact tutti_data
    message: str
    retryable: bool
    external_id: str  # the last one that was reported; unlike a node, exit code 0 does not close it
    log: str


class Host:
    def __init__(self, directory, entry, params, connections=None, env=None, python=sys.executable):
        self.work_directory = directory
        self._files = pathlib.Path(tempfile.mkdtemp(dir=directory, prefix="host-"))
        self.id_file = self._files / "external_id"
        self._command = [python, LAUNCHER, "cold", entry]
        self._env = {
            "PATH": os.environ["PATH"],
            "TUTTI_OUTPUT": str(self._files / "output.json"),
            "TUTTI_WORK_DIR": str(directory),
            "TUTTI_EXTERNAL_ID_FILE": str(self.id_file),
            "AWS_EC2_METADATA_DISABLED": "true",
            **(env or {}),
        }
        for variable, document in {"TUTTI_PARAMS": params, **(connections or {})}.items():
            (self._files / variable).write_text(json.dumps(document))
            self._env[variable] = str(self._files / variable)
        self.external_id = self._env.get("TUTTI_EXTERNAL_ID", "")

    def start(self):
        # A node resets the signals too. Tests in a shell's background job inherit an ignored SIGINT.
        command = ["/usr/bin/env", "--default-signal", *self._command]
        with (self._files / "log").open("w") as log:
            self.process = subprocess.Popen(
                command, cwd=self.work_directory, env=self._env, stdout=log, stderr=log
            )
        return self

    def log(self):
        return (self._files / "log").read_text()

    def confirm(self, unless=lambda _: False):
        """Records a reported ID, and confirms it unless told otherwise. Returns the last ID."""
        if self.id_file.exists():
            self.external_id = self.id_file.read_text().rstrip("\n")
            if not unless(self.external_id):
                # The process may have replaced the file since.
                self.external_id = (
                    self.id_file.replace(self._files / "confirmed").read_text().rstrip("\n")
                )
        return self.external_id

    def wait(self, timeout=PATIENCE):
        deadline = time.monotonic() + timeout
        try:
            while self.process.poll() is None:
                assert time.monotonic() < deadline, self.log()
                self.confirm()
                time.sleep(0.01)
        finally:
            self.process.kill()
        self.confirm()
        output = self._files / "output.json"
        document = json.loads(output.read_text()) if output.exists() else {}
        params, artifacts = document.get("params", {}), document.get("artifacts", {})
        return Outcome(
            self.process.poll(),
            {name: param["value"] for name, param in params.items()},
            {name: param["type"] for name, param in params.items()},
            artifacts.get("tutti_data", {}),
            document.get("failure", {}).get("message", ""),
            "maestro_retry" not in artifacts,
            self.external_id,
            self.log(),
        )

    def run(self):
        return self.start().wait()


class Fork:
    """Calls a function in a fork of a process that has imported the drivers. Its methods are those of `subprocess.Popen`."""

    def __init__(self, function, *arguments):
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload(PRELOADED)
        self._process = context.Process(target=function, args=arguments, daemon=True)
        with mock.patch.dict(os.environ, PYTHONPATH=os.pathsep.join(sys.path)):
            self._process.start()
        self.kill, self.terminate = self._process.kill, self._process.terminate

    def send_signal(self, number):
        os.kill(self._process.pid, number)

    def poll(self):
        return self._process.exitcode

    def wait(self):
        self._process.join()
        return self.poll()


def _launch(argv, directory, env, log):
    os.chdir(directory)
    os.environ.clear()
    os.environ.update(env)
    with log.open("a") as file:
        os.dup2(file.fileno(), 1)
        os.dup2(file.fileno(), 2)
    sys.argv = list(map(str, argv))
    with lazy_certificates():
        runpy.run_path(sys.argv[0], run_name="__main__")


class WarmHost(Host):
    """Starts with the drivers imported, as on a node."""

    def start(self):
        (self._files / "log").write_text("")
        self.process = Fork(
            _launch, self._command[1:], self.work_directory, self._env, self._files / "log"
        )
        return self
