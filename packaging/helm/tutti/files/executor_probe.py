"""Fails unless a member responds through the relay of this executor."""

import os
import socket
import sys

with open(os.environ["TUTTI_DATA"] + "/step-api") as relay:
    port, key = relay.read().split()
try:
    with socket.create_connection(("127.0.0.1", int(port)), timeout=4) as connection:
        connection.sendall(f"GET /{key}/livez HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode())
        is_connected = connection.makefile().readline().startswith("HTTP/1.1 200")
except OSError:
    is_connected = False
if not is_connected:
    sys.exit("the executor is not connected to a member; check its log and its option join")
