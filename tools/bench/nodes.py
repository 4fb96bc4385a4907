"""Daemons of a cluster on this machine, for programs that measure or break them."""
import dataclasses
import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import time
from typing import Any

# Nothing happened, or it may be asked again.
RETRY_STATUS = {429, 500, 502, 503, 504}


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def cpu_seconds(process: subprocess.Popen[Any]) -> float:
    """Of all its threads, without its children."""
    return time.clock_gettime(~process.pid << 3 | 2)  # the CPU clock of another process


def identity(token: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"} if token else {"User": "bench"}


@dataclasses.dataclass
class Seat:
    """Where a node runs: what it listens on (nothing: it is alone), and what is put before its command line."""
    place: str = ""
    http: str = "127.0.0.1:0"
    prefix: list = dataclasses.field(default_factory=list)
    env: dict = dataclasses.field(default_factory=dict)


def loopback_seats(count):
    return [Seat(f"127.0.0.1:{free_port()}") for _ in range(count)]


class Node:
    def __init__(self, program, folder, seat, more) -> None:
        self.program, self.folder, self.seat, self.more = program, folder, seat, more
        self.process: Any = None
        self.address: Any = None
        self.token = ""

    def start(self) -> None:
        seat = self.seat
        self.process = subprocess.Popen(
            [*seat.prefix, self.program, "--data", self.folder, "--http", seat.http,
             *(["--listen", seat.place] if seat.place else []),
             "--log-file", self.folder + ".log", *self.more],
            stdout=subprocess.PIPE, text=True, env={**os.environ, **seat.env})
        line = self.process.stdout.readline()
        if not line.startswith("ready http="):
            raise RuntimeError(f"a node did not start; see {self.folder}.log")
        self.address = line.split()[1].removeprefix("http=")

    def kill(self) -> None:
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()
        self.process.stdout.close()
        self.process = None

    def address_if_up(self):
        return self.address if self.process else None

    def call(self, method, path, body=None, kind="application/json", patience=15) -> tuple[int, bytes]:
        link = http.client.HTTPConnection(self.address, timeout=patience)
        try:
            link.request(method, path, body, {**identity(self.token), "Content-Type": kind})
            answer = link.getresponse()
            return answer.status, answer.read()
        finally:
            link.close()


class Link:
    """A connection for many small requests. A load shares the processor with what it measures,
    so this reads no more of an answer than its status and length; the server sends no chunks here."""

    def __init__(self, address, patience=15, token=""):
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), patience)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        [(header, value)] = identity(token).items()
        self.head = f"Host: {address}\r\n{header}: {value}\r\nContent-Type: application/json\r\n"
        self.got = b""

    def post(self, path, body):
        """Status and body of the answer; OSError when the other side is gone."""
        self.send(path, body)
        return self.receive()

    def send(self, path: str, body: str) -> None:
        self.socket.sendall(f"POST {path} HTTP/1.1\r\n{self.head}Content-Length: {len(body)}\r\n\r\n"
                            f"{body}".encode())

    def receive(self) -> tuple[int, bytes]:
        while (end := self.got.find(b"\r\n\r\n")) < 0:
            self.read()
        head = self.got[:end].lower()
        length = int(head.split(b"content-length:")[1].split(b"\r\n")[0])
        while len(self.got) < end + 4 + length:
            self.read()
        text, self.got = self.got[end + 4:end + 4 + length], self.got[end + 4 + length:]
        return int(head.split(b" ", 2)[1]), text

    def read(self):
        more = self.socket.recv(65536)
        if not more:
            raise ConnectionError("the node has closed the connection")
        self.got += more

    def close(self):
        self.socket.close()


class Cluster:
    def __init__(self, program, folder, options, seats=None) -> None:
        self.program, self.folder, self.options = program, folder, list(options)
        self.nodes: Any = []
        try:
            for seat in seats or loopback_seats(3):
                self.add(seat)
            self.wait_until_whole()
        except BaseException:
            for x in self.up():
                x.kill()
            raise

    def add(self, seat) -> None:
        """Starts one more node, which joins those that are there."""
        more = list(self.options)
        if self.nodes:
            more += ["--join", self.nodes[0].seat.place]
        # Links in the clear know no tokens.
        if self.nodes and "--insecure" not in self.options:
            status, text = self.any("POST", "/api/v3/cluster/tokens")
            more += ["--token", json.loads(text)["token"]]
        node = Node(self.program, os.path.join(self.folder, f"node{len(self.nodes) + 1}"), seat, more)
        node.start()
        self.nodes.append(node)

    def up(self) -> Any:
        return [x for x in self.nodes if x.process]

    def any(self, method, path, body=None, kind="application/json", patience=30):
        """The answer of the first node that gives one; asks until then."""
        until = time.monotonic() + patience
        last = "no node is up"
        while time.monotonic() < until:
            for node in self.up():
                try:
                    status, text = node.call(method, path, body, kind)
                    if status not in RETRY_STATUS:
                        return status, text
                    last = f"{status} {text[:200]!r}"
                except (OSError, http.client.HTTPException) as why:
                    last = str(why)
            time.sleep(0.05)
        sys.exit(f"{method} {path} is not answered: {last}")

    def look(self) -> Any:
        return json.loads(self.any("GET", "/api/v3/cluster")[1])

    def wait_until_whole(self, patience=120) -> None:
        until = time.monotonic() + patience
        while time.monotonic() < until:
            seen = self.look()
            shards = seen["shards"]
            if (len(seen["nodes"]) == len(self.nodes) and shards["whole"] == shards["total"]
                    and shards["moving"] == 0):
                return
            time.sleep(0.2)
        sys.exit("the cluster did not become whole: " + json.dumps(self.look()["shards"]))

    def busiest(self):
        nodes = self.look()["nodes"]
        return max(range(len(nodes)), key=lambda i: nodes[i]["leads"], default=0)  # A starting node knows no members.
