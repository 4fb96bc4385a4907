"""A real `tuttid`, with its API and its command line."""

import atexit
import dataclasses
import http.client
import json
import math
import os
import pathlib
import signal
import socket
import subprocess
import time
import warnings

from yaml_format import in_default_format

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("TUTTI_BIN", ROOT / "build/dev/bin")).resolve()
PATIENCE = 120
# A node that stalls on a busy machine keeps its leads. One that ends is still missed at once.
CALM_LINKS = ("--link-silence", "10s")
CALM = (*CALM_LINKS, "--raft-election-timeout", "5s")
# In a log: a failed assertion, or the report of a sanitizer.
DEFECT_MARKS = ("broken invariant", "Sanitizer: ", ": runtime error: ")
# How long a cluster may return 503. While all members run, that is one election with the timing of CALM.
UNAVAILABLE_SECONDS_MAX = 60
INTACT_UNAVAILABLE_SECONDS_MAX = 10


class NotFoundError(AssertionError):
    """A request that should succeed got status 404."""


def eventually(probe, seconds=60):
    """Returns the first true result of `probe()`.

    A start is acknowledged before its steps exist, so a probe that raises `NotFoundError` is repeated too."""
    start = time.monotonic()
    deadline = start + seconds
    while True:
        try:
            if found := probe():
                return found
            assert time.monotonic() < deadline, f"still {found!r} after {seconds} s"
        except NotFoundError:
            if time.monotonic() >= deadline:
                raise
        # Many probes start a process, which would take the CPU from the work that they wait for.
        time.sleep(min(0.05 + (time.monotonic() - start) / 10, 0.25))


def soon(prepare):
    """Calls `prepare(second)` with a second of the near future; with a later one if it came too late for that."""
    for lead in (1, 3, 9, 27):
        due = math.ceil(time.time() + lead)
        made = prepare(due)
        if time.time() < due:
            return made
    raise AssertionError(f"not prepared in {lead} s")


@dataclasses.dataclass
class Answer:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)

    def require_success(self):
        if self.status == 404:
            raise NotFoundError(self.body)
        assert self.status < 300, self.body


class Node:
    cluster = None
    was_frozen = False

    def __init__(self, folder, *options, prefix=()):
        self.folder = folder
        self.options = options
        self.data = folder / "data"
        self.log = folder / "log"
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                [
                    *prefix,
                    BIN / "tuttid",
                    "--data",
                    self.data,
                    "--http",
                    "127.0.0.1:0",
                    *map(str, options),
                ],
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        ready = self.process.stdout.readline()
        assert ready.startswith("ready http="), self.log.read_text()
        self.address = ready.split()[1].removeprefix("http=")
        self.url = f"http://{self.address}"

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        try:
            self.process.wait(PATIENCE)
        finally:
            self.process.kill()
            self.process.stdout.close()
        log = self.log.read_text()
        assert not any(mark in log for mark in DEFECT_MARKS), log

    def freeze(self):
        """Returns when all its threads stand still."""
        self.was_frozen = True
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)

    def served(self, request, is_unavailable):
        """Repeats a request that a member rejects during a change of leadership.

        If the test has stopped no member, the repetition is reported as a warning, and an outage fails the test."""
        start = time.monotonic()
        while is_unavailable(response := request()) and "--listen" in self.options:
            waited = time.monotonic() - start
            if self.cluster is not None and self.cluster.is_intact():
                assert waited < INTACT_UNAVAILABLE_SECONDS_MAX, (
                    f"an intact cluster is unavailable: {response}"
                )
                warnings.warn("a request to an intact cluster had to be repeated", stacklevel=1)
            if waited >= UNAVAILABLE_SECONDS_MAX:
                break
            time.sleep(0.05)
        return response

    def call(self, method, path, body=None, headers=None, base="/api/v3"):
        """A body that is no text goes as JSON."""
        return self.served(
            lambda: self.call_once(method, base + path, body, headers),
            lambda answer: answer.status == 503 and base,
        )

    def call_once(self, method, path, body, headers):
        sent = {"user": "ana"}
        if body is not None:
            sent["Content-Type"] = "application/json"
            text = body if isinstance(body, str) else json.dumps(body)
            is_yaml = path.partition("?")[0].endswith("/workflows/yaml")
            body = (in_default_format(text) if is_yaml else text).encode()
        connection = http.client.HTTPConnection(self.address, timeout=PATIENCE)
        try:
            connection.request(method, path, body, sent | (headers or {}))
            response = connection.getresponse()
            return Answer(response.status, response.headers, response.read())
        finally:
            connection.close()

    def ok(self, method, path, body=None):
        answer = self.call(method, path, body)
        answer.require_success()
        return answer.json

    def get(self, path):
        return self.ok("GET", path)

    def tutti(self, *words, code=0):
        """Runs the command line and checks its exit code, unless `code` is None."""
        done = subprocess.run(
            [BIN / "tutti", *map(str, words)],
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
            cwd=self.folder,
            env=os.environ | {"TUTTI_SERVER": self.url, "TUTTI_USER": "ana"},
        )
        assert code in (None, done.returncode), done.stdout + done.stderr
        return done

    def file(self, text, name="workflow.yaml"):
        path = self.folder / name
        path.write_text(in_default_format(text) if path.suffix in {".yaml", ".yml"} else text)
        return path

    def push(self, yaml):
        done = self.served(
            lambda: self.tutti("push", self.file(yaml), code=None), lambda x: x.returncode == 5
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done

    def run(self, yaml, *words, code=0):
        """Pushes, starts, and waits for the end."""
        return self.tutti("run", self.file(yaml), *words, code=code)

    def deploy_and_run(self, yaml, *words, code=0):
        """For a workflow with a trigger, which `run` alone would start as a trial."""
        self.push(yaml)
        return self.run(yaml, *words, code=code)


def free_address(host="127.0.0.1"):
    """The port stays bound, so the kernel gives it to nobody else. A node can listen there; until then it refuses."""
    holder = socket.socket()
    atexit.register(holder.close)
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind((host, 0))
    return f"{host}:{holder.getsockname()[1]}"


class Cluster(list):
    """A list of nodes that have joined each other. `make_node(folder, *options)` starts one.

    A test that waits for election timeouts to pass wants another `timing`."""

    def __init__(self, folder, *options, size=3, make_node=Node, timing=CALM):
        super().__init__()
        self.folder = folder
        self.options = options if "--shards" in options else ("--shards", 4, *options)
        self.options += timing
        self.make_node = make_node
        self.first_link = free_address()
        self.founders = None
        try:
            for _ in range(size):
                self.add()
            self.wait_until_whole()
            if size == 3:
                self.wait_until_balanced()
        except BaseException:
            self.stop()
            raise
        self.founders = list(self)
        for node in self:
            node.cluster = self

    def is_intact(self):
        """No member has been added, stopped or frozen since the cluster was formed."""

        def runs(node):
            if node.process.poll() is not None or node.was_frozen:
                return False
            return (
                pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(") ")[2][0]
                != "T"
            )

        return list(self) == self.founders and all(map(runs, self))

    def add(self, *options):
        folder = self.folder / f"node{len(self) + 1}"
        folder.mkdir()
        link = ("--listen", self.first_link)
        if self:
            token = eventually(lambda: self[0].call("POST", "/cluster/tokens").json.get("token"))
            link = ("--listen", free_address(), "--join", self.first_link, "--token", token)
        self.append(self.make_node(folder, *self.options, *link, *options))
        return self[-1]

    def wait_until_whole(self):
        def is_whole(node):
            seen = node.call("GET", "/cluster").json
            shards = seen.get("shards")
            return (
                shards
                and len(seen["nodes"]) == len(self)
                and shards["whole"] == shards["total"]
                and not shards["moving"]
                and node.call("GET", "/readyz", base="").status == 200
            )

        eventually(lambda: all(map(is_whole, self)), PATIENCE)

    def wait_until_balanced(self):
        """Until the nodes that run share the leads evenly, so that none is about to move."""
        alive = [x for x in self if x.process.poll() is None]

        def is_balanced():
            seen = alive[0].get("/cluster")
            leads = sorted(x["leads"] for x in seen["nodes"])[-len(alive) :]
            return (
                sum(leads) == seen["shards"]["total"]
                and leads[-1] - leads[0] <= 1
                and not seen["shards"]["moving"]
            )

        eventually(is_balanced, PATIENCE)

    def restart(self, index, how=signal.SIGKILL):
        """Ends a node, unless it has ended, and starts it again. Its HTTP port changes."""
        self[index].stop(how)
        self[index] = self.make_node(self[index].folder, *self[index].options)
        return self[index]

    def stop(self):
        for node in self:
            node.process.kill()
        for node in self:
            node.stop()
