"""A TCP load balancer: one address for the executor ports of several members."""

import contextlib
import select
import socket
import socketserver
import threading
from collections.abc import Iterator
from typing import Any


class ConnectionBalancer(socketserver.ThreadingTCPServer):
    """Each connection goes to the next `HOST:PORT` of `members`."""

    daemon_threads = True

    def __init__(self, members: Iterator[str], host: str = "127.0.0.1") -> None:
        super().__init__((host, 0), socketserver.BaseRequestHandler)
        self.members = members
        self.address = f"{host}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def finish_request(self, request: Any, _address: object) -> None:
        host, port = next(self.members).split(":")
        with contextlib.suppress(OSError), socket.create_connection((host, int(port))) as member:
            while True:
                for source in select.select([request, member], [], [])[0]:
                    if not (data := source.recv(1 << 16)):
                        return
                    (member if source is request else request).sendall(data)
