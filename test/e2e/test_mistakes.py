"""Ordinary mistakes in the guides' examples. Each gives the right result, or a nonzero exit code with the cause."""

import dataclasses
import http.server
import os
import re
import subprocess
import threading

import pytest
from harness import BIN, PATIENCE, ROOT, Node


@dataclasses.dataclass
class Mistake:
    """`example` is GUIDE/WORKFLOW. Its copy with `edits` is flow.yaml, and has the ID $ID.

    Either `commands` succeed, and the last run's logs or requests contain `result`. Or the last command fails, and prints `cause`."""

    example: str
    edits: dict[str, str] = dataclasses.field(default_factory=dict)
    commands: str = "tutti run flow.yaml"
    result: str = ""
    cause: str = ""


HANDOVER = "passing-data/handover"
FILES = "passing-data/report"
TOTALS = "passing-data/totals"
SYNC = "resources/crm-sync"
ROWS = "loops/regions"
DAILY = "schedules/report"

WRITE_CSV = r"printf 'id,total\n1,20\n2,22\n' > out.csv"
SYNC_SCRIPT = 'echo "syncing $customer"'
LOAD_SCRIPT = 'echo "loading $extract__path in $batches batches"'
# The path depends on the region, and the load fails until the file `ready` exists.
BY_REGION = {
    "  jobs:": "  params: {region: eu}\n  jobs:",
    """'{"path": "s3://lake/orders.parquet",""": """'{"path": "'"$region"'.parquet",""",
    LOAD_SCRIPT: 'test -e HERE/ready; echo "loading $extract__path as $region"',
}
FAIL_ONCE = "if tutti run flow.yaml >first.log 2>&1; then exit 9; fi; touch ready; "
AWAIT = "; tutti run watch $ID 1"


def param(value, **outcome):
    return Mistake(SYNC, commands=f"tutti run flow.yaml -p {value}", **outcome)


def script(text, **outcome):
    return Mistake(SYNC, {SYNC_SCRIPT: f"|\n          {text}"}, **outcome)


def default(value, **outcome):
    return Mistake(SYNC, {"customer: acme": f"customer: {value}"}, **outcome)


def request(settings, value, **outcome):
    step = f"type: shell\n        script: {SYNC_SCRIPT}"
    edits = {step: f"type: http\n        http: {settings}"}
    return Mistake(SYNC, edits, f"tutti run flow.yaml -p 'customer={value}'", **outcome)


MISTAKES = {
    # Typos
    "key": Mistake(HANDOVER, {"transition:": "transitions:"}, cause='"transition"'),
    "step-type": Mistake(SYNC, {"type: shell": "type: shel"}, cause='did you mean "Shell"'),
    "successor": Mistake(HANDOVER, {"[load]": "[laod]"}, cause="laod"),
    "variable": script('echo "syncing $custmer"', cause="custmer: unbound variable"),
    "output-name": Mistake(HANDOVER, {"$extract__path": "$extract__file"}, cause="[file]"),
    "output-in-expression": Mistake(HANDOVER, {"extract__rows": "extract__row"}, cause="[row]"),
    "loop-output": Mistake(TOTALS, {"'square', 'area'": "'square', 'aera'"}, cause="aera"),
    "parameter": param("custmer=globex", cause="did you mean 'customer'"),
    "program": script("ehco syncing; echo done", cause="ehco"),
    "time-zone": Mistake(DAILY, {"Europe/Berlin": "Europe/Berln"}, cause="Berln"),
    # Missing files
    "copied-file": script("cp missing.csv copy.csv; echo done", cause="missing.csv"),
    "directory": script("cd exports; echo done", cause="exports"),
    "declared-output": Mistake(FILES, {"> out.csv": "> orders.csv"}, cause="out.csv"),
    "unread-output": Mistake(FILES, {"[out.csv]": "[out.csv, model.bin]"}, cause="model.bin"),
    "input-file": Mistake(FILES, {"extract/out.csv": "extract/orders.csv"}, cause="orders.csv"),
    # Failed commands
    "pipe": Mistake(FILES, {WRITE_CSV: "cat orders.csv | sort > out.csv"}, cause="orders.csv"),
    "substitution": script('rows=$(cat rows.txt); echo "$rows"', cause="rows.txt"),
    "iteration": Mistake(
        ROWS, {'echo "$region has': 'ls "$region.csv"; echo "$region has'}, cause="No such file"
    ),
    "outputs-not-json": Mistake(HANDOVER, {'"rows": 1200}': '"rows": 1200,}'}, cause="JSON"),
    # Awkward values
    "dollars": param("'customer=pa$$word'", result="syncing pa$$word"),
    "reference": param("'customer=ask $owner'", result="syncing ask $owner"),
    "backticks": param("'customer=`echo x`; true'", result="syncing `echo x`; true"),
    "leading-zero": param("customer=01067", result="syncing 01067"),
    "norway": default("NO", result="syncing NO"),
    "version": default("3.10", result="syncing 3.10"),
    "zip-code": default("0123", result="syncing 0123"),
    "mixed-numbers": Mistake(ROWS, {"[12, 7]": "[12, 0.5]"}, result="south has 0.5 orders"),
    "uneven-rows": Mistake(ROWS, {"[12, 7]": "[12]"}, cause="same length"),
    "url-path": request('{url: "URL/teams/${customer}/cache"}', "C#", result="/teams/C%23/cache"),
    "url-parent": request('{url: "URL/teams/${customer}/cache"}', "..", cause="segment . or .."),
    "url-query": request('{url: "URL/find?team=${customer}"}', "R&D", result="/find?team=R%26D"),
    "json-body": request(
        """{url: URL, method: POST, body: '{"name": "${customer}"}'}""",
        'a "b"',
        result=r'{"name": "a \"b\""}',
    ),
    "large-value": Mistake(
        SYNC,
        {"acme": "x" * 160_000, SYNC_SCRIPT: "sh HERE/load.sh", "limits:": "# limits:"},
        "echo 'echo loaded ${#customer}' > load.sh; tutti run flow.yaml",
        cause="[customer] is too long",
    ),
    # Settings that cannot apply
    "month-as-minute": Mistake(DAILY, {"every: 6h": "every: 1M"}, cause="1M"),
    "account": Mistake(
        SYNC, {"type: shell": "type: shell\n        run_as: nobody"}, cause="cannot run as [nobody]"
    ),
    # Dates
    "morning-in-tokyo": Mistake(
        DAILY,
        {"Europe/Berlin": "Asia/Tokyo", "    - {every: 6h}\n": ""},
        "tutti push flow.yaml; tutti run $ID --date 2026-01-05",
        result="report of 2026-01-05",
    ),
    "impossible-date": Mistake(
        DAILY, commands="tutti push flow.yaml; tutti run $ID --date 2026-02-30", cause="2026-02-30"
    ),
    # Changed inputs
    "restart-with-parameter": Mistake(
        HANDOVER,
        BY_REGION,
        FAIL_ONCE + "tutti restart $ID 1 -p region=us" + AWAIT,
        result="loading us.parquet as us",
    ),
    "restart-with-script": Mistake(
        HANDOVER,
        BY_REGION,
        FAIL_ONCE
        + "sed -i s/.parquet/.csv/ flow.yaml; tutti push flow.yaml; tutti restart $ID 1 --version latest"
        + AWAIT,
        result="loading eu.csv as eu",
    ),
    "restart-with-typo": Mistake(
        HANDOVER,
        BY_REGION,
        FAIL_ONCE + "tutti restart $ID 1 -p regoin=us",
        cause="did you mean 'region'",
    ),
}


class Recorder(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(f"{self.path} {body.decode()}")
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        self.do_GET()


@pytest.fixture(scope="module")
def recorder():
    with http.server.HTTPServer(("127.0.0.1", 0), Recorder) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 2, "--http-step-hosts", "127.0.0.1")
    yield started
    started.stop()


def edited_example(name, mistake):
    guide, workflow = mistake.example.split("/")
    page = (ROOT / f"docs/guide/{guide}.md").read_text()
    header = f"workflow:\n  id: {workflow}\n"
    [text] = [x for x in re.findall(r"```yaml\n(.*?)```", page, re.DOTALL) if header in x]
    for old, new in mistake.edits.items():
        assert text.count(old) == 1, f"{mistake.example} does not have {old!r} once"
        text = text.replace(old, new)
    # Retries would only delay the same result.
    return text.replace(header, f"workflow:\n  id: {name}\n  defaults: {{retry: {{errors: 0}}}}\n")


@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_gives_the_right_result_or_its_cause(node, recorder, tmp_path_factory, name):
    mistake = MISTAKES[name]
    # Neither the directory nor the ID may contain the expected cause.
    directory = tmp_path_factory.mktemp("m")
    workflow = f"m{list(MISTAKES).index(name)}"
    text = edited_example(workflow, mistake).replace("HERE", str(directory))
    (directory / "flow.yaml").write_text(
        text.replace("URL", f"http://127.0.0.1:{recorder.server_port}")
    )
    recorder.requests = []
    done = subprocess.run(
        ["bash", "-ec", f'tutti() {{ "$CLI" "$@" -o text; }}; {mistake.commands}'],
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
        cwd=directory,
        env=os.environ | {"CLI": str(BIN / "tutti"), "TUTTI_SERVER": node.url, "ID": workflow},
    )
    output = done.stdout + done.stderr
    if mistake.cause:
        assert done.returncode not in (0, 9), output
        assert mistake.cause in output
        assert not recorder.requests
    else:
        assert done.returncode == 0, output
        assert "warning" not in output.lower()
        logs = node.tutti("logs", workflow, "latest", "-o", "text", code=None).stdout
        assert mistake.result in "\n".join([logs, *recorder.requests])
