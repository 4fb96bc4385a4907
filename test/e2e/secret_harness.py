"""Workflows that use secrets, and a small server for them to call."""

import contextlib
import http.server
import json
import os
import threading
from pathlib import Path

from harness import eventually
from yaml_format import is_maestro_format

MANUAL = {"initiator": {"type": "MANUAL"}}


def set_secret(node, name, value):
    return node.ok("PUT", f"/secrets?name={name}", {"value": value})


def push_job(node, name, owner="ana", **job):
    """A workflow of one job, `only`. A dollar in it is the shell's."""
    job = {"id": "only", "type": "shell", "retry": {"errors": 0, "platform": 0}} | job
    text = "workflow: " + json.dumps({"id": name, "owner": owner, "jobs": [{"job": job}]})
    node.push(text.replace("$", "$$") if is_maestro_format() else text)


class Run:
    def __init__(self, node, name, **start):
        self.node = node
        number = node.ok(
            "POST", f"/workflows/{name}/versions/active/actions/start", MANUAL | start
        )["workflow_instance_id"]
        self.words = (name, number, "only")
        self.path = f"/workflows/{name}/instances/{number}/runs/1"

    def attempt(self):
        """Waits for the end."""
        eventually(
            lambda: (
                self.node.call("GET", f"{self.path}/status?wait_ms=10000").json["status"]
                in ("SUCCEEDED", "FAILED")
            )
        )
        return self.node.get(f"{self.path}/steps/only/attempts/latest")

    def failure(self):
        attempt = self.attempt()
        assert attempt["runtime_state"]["status"] == "FATALLY_FAILED"
        return json.dumps(attempt["timeline"])

    def log(self):
        attempt = self.attempt()
        assert attempt["runtime_state"]["status"] == "SUCCEEDED", attempt["timeline"][-3:]
        return self.node.tutti("logs", *self.words, "-o", "text").stdout


def files_with(node, text):
    found = []
    # Unlike rglob, os.walk tolerates directories that the running node removes.
    for path in (
        node.log,
        *(Path(folder, name) for folder, _, names in os.walk(node.data) for name in names),
    ):
        with contextlib.suppress(OSError):
            if path.is_file() and "ballast" not in path.name and text.encode() in path.read_bytes():
                found.append(path)
    return found


def token_of_a_step(node, owner="ana"):
    """Takes the job of a new run as a worker, and keeps it."""
    push_job(node, "held", owner, type="worker", sub_type="hold")
    Run(node, "held")
    job = node.ok(
        "POST", "/workers/hold/poll", {"worker": "w", "wait_ms": 60000, "lease_ms": 600000}
    )["jobs"][0]
    return job["secrets"]["TUTTI_TOKEN"], job


@contextlib.contextmanager
def serving(answer):
    """Yields the URL. `answer(request, body)` gives a status, and a text or JSON."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def serve(self):
            status, body = answer(
                self,
                json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "null"),
            )
            with contextlib.suppress(OSError):
                self.send_response(status)
                self.end_headers()
                self.wfile.write((body if isinstance(body, str) else json.dumps(body)).encode())

    for method in ("GET", "POST", "PATCH", "DELETE"):
        setattr(Handler, f"do_{method}", Handler.serve)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
