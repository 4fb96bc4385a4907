"""A real `tuttid`, with its API and its command line."""

import dataclasses
import http.client
import json
import os
import pathlib
import signal
import socket
import subprocess
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("TUTTI_BIN", ROOT / "build/debug/bin")).resolve()
PATIENCE = 120


def eventually(probe, seconds=60):
    """Returns the first true result of `probe()`."""
    deadline = time.monotonic() + seconds
    while not (found := probe()):
        assert time.monotonic() < deadline, f"still {found!r} after {seconds} s"
        time.sleep(0.05)
    return found


@dataclasses.dataclass
class Answer:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)


class Node:
    def __init__(self, folder, *options):
        self.folder = folder
        self.options = options
        self.data = folder / "data"
        self.log = folder / "log"
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                [BIN / "tuttid", "--data", self.data, "--http", "127.0.0.1:0", *map(str, options)],
                stdout=subprocess.PIPE, stderr=log, text=True)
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
        assert "broken invariant" not in self.log.read_text()

    def call(self, method, path, body=None, headers=None, base="/api/v3"):
        """A body that is no text goes as JSON."""
        sent = {"user": "ana"}
        if body is not None:
            sent["Content-Type"] = "application/json"
            body = (body if isinstance(body, str) else json.dumps(body)).encode()
        connection = http.client.HTTPConnection(self.address, timeout=PATIENCE)
        try:
            connection.request(method, base + path, body, sent | (headers or {}))
            response = connection.getresponse()
            return Answer(response.status, response.headers, response.read())
        finally:
            connection.close()

    def ok(self, method, path, body=None):
        answer = self.call(method, path, body)
        assert answer.status < 300, answer.body
        return answer.json

    def get(self, path):
        return self.ok("GET", path)

    def tutti(self, *words, code=0):
        """Runs the command line and checks its exit code, unless `code` is None."""
        done = subprocess.run(
            [BIN / "tutti", *map(str, words)], capture_output=True, text=True, timeout=PATIENCE, check=False,
            cwd=self.folder, env=os.environ | {"TUTTI_SERVER": self.url, "TUTTI_USER": "ana"})
        assert code in (None, done.returncode), done.stdout + done.stderr
        return done

    def file(self, text, name="workflow.yaml"):
        path = self.folder / name
        path.write_text(text)
        return path

    def push(self, yaml):
        return self.tutti("push", self.file(yaml))

    def run(self, yaml, *words, code=0):
        """Pushes, starts, and waits for the end."""
        return self.tutti("run", self.file(yaml), *words, code=code)


def free_address():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{probe.getsockname()[1]}"


class Cluster(list):
    """A list of nodes that have joined each other. `make_node(folder, *options)` starts one."""

    def __init__(self, folder, *options, size=3, make_node=Node):
        super().__init__()
        self.folder = folder
        self.options = options if "--shards" in options else ("--shards", 4, *options)
        self.make_node = make_node
        self.first_link = free_address()
        try:
            for _ in range(size):
                self.add()
            self.wait_until_whole()
        except BaseException:
            self.stop()
            raise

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
            return (shards and len(seen["nodes"]) == len(self) and shards["whole"] == shards["total"]
                    and not shards["moving"] and node.call("GET", "/readyz", base="").status == 200)

        eventually(lambda: all(map(is_whole, self)), PATIENCE)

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
