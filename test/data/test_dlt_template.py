"""The job template dlt_load, with the real dlt: from an HTTP API into DuckDB."""

import http.server
import json
import sys
import threading
import urllib.parse

import duckdb
import pytest
from harness import ROOT, eventually

SOURCE = """
import dlt
from dlt.sources.helpers import requests

@dlt.resource(primary_key="id", write_disposition="merge")
def orders(url, token=dlt.secrets.value, changed=dlt.sources.incremental("changed", initial_value=0)):
    yield requests.get(url, params={"since": changed.last_value}, headers={"Authorization": token}).json()
"""


@pytest.fixture
def api():
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            since = int(urllib.parse.parse_qs(self.path.partition("?")[2])["since"][0])
            self.send_response(200 if self.headers["Authorization"] == server.token else 401)
            self.end_headers()
            self.wfile.write(
                json.dumps([order for order in server.orders if order["changed"] > since]).encode()
            )

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.token = "t0ken-of-the-shop"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.nightly
def test_each_run_loads_what_has_changed(node, api, tmp_path):
    node.tutti("template", "push", ROOT / "examples/templates/dlt_load.yaml")
    node.tutti("secret", "set", "shop/token", "--file", node.file(api.token, "token"))
    (project := tmp_path / "project").mkdir()
    (project / "shop_api.py").write_text(SOURCE)
    job = {
        "id": "load",
        "type": "Shell",
        "sub_type": "dlt_load",
        "bundle": ".",
        "interpreter": sys.executable,
        "source": "shop_api:orders",
        "source_args": {"url": f"http://127.0.0.1:{api.server_port}/"},
        "destination": "duckdb",
        "dataset": "raw",
        "retry": {"errors": 0},
        "env": {
            "DLT_SOURCES_TOKEN": {"secret": "shop/token"},
            "DLT_DESTINATION_CREDENTIALS": f"{tmp_path}/dwh.duckdb",
        },
    }
    (project / "load.yaml").write_text(
        "workflow: " + json.dumps({"id": "dlt", "owner": "ana", "jobs": [{"job": job}]})
    )
    node.tutti("push", project / "load.yaml")

    def load(instance):
        node.tutti("run", "dlt", "--detach")
        path = f"/workflows/dlt/instances/{instance}/runs/1"
        eventually(lambda: node.get(path)["status"] in ("SUCCEEDED", "FAILED"), 600)
        return node.get(path)["status"], node.get(f"{path}/steps/load/outputs")["outputs"].get(
            "row_count"
        )

    api.orders = [{"id": 1, "zip": "01067", "changed": 1}, {"id": 2, "zip": "80331", "changed": 2}]
    assert load(1) == ("SUCCEEDED", 2), node.tutti("logs", "dlt", 1, "load").stderr
    api.orders[1] = {"id": 2, "zip": "10115", "changed": 3}
    assert load(2) == ("SUCCEEDED", 1)
    with duckdb.connect(f"{tmp_path}/dwh.duckdb") as link:
        assert link.execute("select id, zip from raw.orders order by id").fetchall() == [
            (1, "01067"),
            (2, "10115"),
        ]
    api.token = "rotated"
    assert load(3) == ("FAILED", None)
