"""Stands for a server that would ignore dry runs, preconditions and environments."""

import http.server
import threading


class OldServer(http.server.ThreadingHTTPServer):
    """It accepts every request, and lists in `changes` those that are no reads."""

    def __init__(self, lists_capabilities):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.capabilities = (200, b'{"capabilities": []}') if lists_capabilities else (404, b"{}")
        self.changes = []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.command != "GET":
            self.server.changes.append(self.path)
        run = b'{"workflow_instance_id": 1, "workflow_run_id": 1}'
        status, body = (
            self.server.capabilities if self.path == "/api/v3/capabilities" else (200, run)
        )
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_PUT = do_DELETE = do_GET

    def log_message(self, *_):
        pass
