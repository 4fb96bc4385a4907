"""What the examples of the manual refer to: programs, a web server, a mail relay, S3 and databases. All servers are on loopback."""

import base64
import contextlib
import email
import email.policy
import functools
import http.server
import json
import socketserver
import sqlite3
import sys
import threading

import boto3
import duckdb
from harness import ROOT, Node
from moto.server import ThreadedMotoServer

PRINT_ARGUMENTS = '#!/bin/sh\necho "${0##*/}" "$@" >&2\n'
FAIL_FOR_GOOD = (
    PRINT_ARGUMENTS
    + """echo '{"artifacts": {"maestro_retry": {"type": "RETRY", "retryable": false}}}' > "$TUTTI_OUTPUT"\nexit 1\n"""
)
# The tests of each step type run the real dbt, Java, papermill and Spark.
PROGRAMS = dict.fromkeys(
    ["curl", "java", "make-report", "papermill", "spark-submit"], PRINT_ARGUMENTS
) | {
    "batch": PRINT_ARGUMENTS + '[ "$1" != submit ] || echo job-7\n',
    "pg_dump": PRINT_ARGUMENTS
    + 'test -s "$PGSSLROOTCERT" && echo "password of ${#PGPASSWORD} characters" >&2\n',
    "dbt": PRINT_ARGUMENTS
    + """mkdir -p "$DBT_TARGET_PATH" && cd "$DBT_TARGET_PATH"
echo '{"results": [{"unique_id": "model.shop.revenue", "status": "success"}]}' | tee run_results.json > sources.json
""",
}
ETL_MODULE = """import json, os
def load(limit): print("limit", limit)
def load_orders(): print("kind", json.load(open(os.environ["TUTTI_CONNECTION"]))["kind"])
"""
ORDERS = """create table orders (id integer, customer integer, region text, day date, updated_at timestamp);
    insert into orders values (1, 7, 'north', '2026-01-05', '2026-01-05 10:00:00'), (2, 7, 'south', '2026-01-15', '2026-01-15 10:00:00');"""
WAREHOUSE = (
    ORDERS
    + """create table archive as from orders limit 0; create table customers as select 7 as id; create schema sales;
    create table events as select day from orders union all select date '2025-01-01';
    create table load_log as select 1 as id, 'orders' as table_name, date '2026-01-05' as day;"""
)
AWS_KEY = "test-key"


def write_file(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    if text.startswith("#!"):
        path.chmod(0o755)
    return path


class WebHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.received.append(
            f"{self.command} {self.path} {self.headers.get('Authorization', '')} {body}"
        )
        response = b'{"export": {"id": "x7"}, "state": "done"}'
        self.send_response(200)
        self.send_header("Content-Length", str(len(response)))
        self.end_headers()
        self.wfile.write(response)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class MailHandler(socketserver.StreamRequestHandler):
    def handle(self):
        user = ""
        self.wfile.write(b"220 relay\r\n")
        for line in self.rfile:
            command = line.split()[0]
            if command == b"AUTH":
                self.wfile.write(b"334 \r\n")
                user = " as " + base64.b64decode(self.rfile.readline()).split(b"\0")[1].decode()
            if command == b"DATA":
                self.wfile.write(b"354 continue\r\n")
                mail = email.message_from_bytes(
                    b"".join(iter(self.rfile.readline, b".\r\n")), policy=email.policy.default
                )
                self.server.received.append(
                    f"mail{user} to {mail['To']}: {mail['Subject']}: {mail.get_content()}"
                )
            self.wfile.write(
                {
                    b"EHLO": b"250-relay\r\n250 AUTH PLAIN",
                    b"AUTH": b"235 ok",
                    b"QUIT": b"221 bye",
                }.get(command, b"250 ok")
                + b"\r\n"
            )


class World:
    """`received` has a line for each request and each mail."""

    def __init__(self, folder, stack):
        self.folder = folder
        self.stack = stack
        self.received = []
        self.web_address = self._serve(
            http.server.ThreadingHTTPServer(("127.0.0.1", 0), WebHandler)
        )
        self.mail_address = self._serve(
            socketserver.ThreadingTCPServer(("127.0.0.1", 0), MailHandler)
        )
        aws = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
        aws.start()
        stack.callback(aws.stop)
        self.aws_url = f"http://127.0.0.1:{aws.get_host_and_port()[1]}"
        self.node = self._start_node()
        for template in (ROOT / "examples/templates").glob("*.yaml"):
            self.node.tutti("template", "push", template)
        self.workflow_keys = json.loads(self.node.tutti("workflow", "schema", "--strict").stdout)[
            "definitions"
        ]["workflow"]["properties"].keys()

    def _serve(self, server):
        server.received = self.received
        self.stack.enter_context(server)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.stack.callback(server.shutdown)
        return f"127.0.0.1:{server.server_address[1]}"

    def _start_node(self):
        for name, text in PROGRAMS.items():
            write_file(self.folder / "bin" / name, text)
        write_file(self.folder / "modules/etl.py", ETL_MODULE)
        defaults = write_file(
            self.folder / "defaults.yaml",
            json.dumps(
                {
                    "step": {
                        "PATH": {"type": "STRING", "value": f"{self.folder}/bin:/usr/bin:/bin"}
                    },
                    "by_type": {
                        "Python": {
                            "env": {
                                "type": "STRING_MAP",
                                "value": {"PYTHONPATH": f"{self.folder}/modules"},
                            }
                        }
                    },
                }
            ),
        )
        node = Node(
            self.folder,
            "--python",
            sys.executable,
            "--papermill",
            self.folder / "bin/papermill",
            "--default-params",
            defaults,
            "--shards",
            1,
            "--http-step-hosts",
            "127.0.0.1",
            "--smtp-hosts",
            "127.0.0.1",
            "--smtp-relay",
            f"smtp://{self.mail_address}",
            "--kubernetes-api",
            "none",
            "--podman",
            "none",
        )
        self.stack.callback(node.stop)
        return node

    def aws(self, service):
        return boto3.Session(AWS_KEY, AWS_KEY, region_name="us-east-1").client(
            service, endpoint_url=self.aws_url
        )

    @functools.cached_property
    def aws_options(self):
        self.node.tutti(
            "secret", "set", "aws/key", "--file", write_file(self.folder / "aws.key", AWS_KEY)
        )
        return {
            "endpoint": self.aws_url,
            "region": "us-east-1",
            "access_key": {"secret": "aws/key"},
            "secret_key": {"secret": "aws/key"},
        }

    def connection(self, name, directory):
        """The keys of a connection that the manual uses under this name. A database is created in `directory`."""
        if name == "shop":
            with contextlib.closing(sqlite3.connect(directory / "shop.db")) as database:
                database.executescript(ORDERS)
            return {"url": f"sqlite:///{directory}/shop.db"}
        if name == "dwh":
            with duckdb.connect(directory / "dwh.duckdb") as database:
                database.execute(WAREHOUSE)
            return {"url": f"duckdb:///{directory}/dwh.duckdb"}
        if name == "lake":
            self.aws("s3").create_bucket(Bucket="notebooks")
            return {"url": "s3://notebooks", **self.aws_options}
        assert name == "cluster", f"the test has no connection named {name}"
        url = f"http://{self.web_address}"
        return {
            "url": f"spark://{self.web_address}",
            "master": "local",
            "ui_url": url,
            "rest_url": url,
        }
