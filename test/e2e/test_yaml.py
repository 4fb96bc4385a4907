"""Definitions in Maestro's YAML format, `-p`, and the examples, with the real programs."""

import email
import http.server
import json
import queue
import socketserver
import subprocess
import threading

import pytest
from harness import BIN, PATIENCE, ROOT, eventually

pytestmark = pytest.mark.usefixtures("in_maestro_format")

EXAMPLES = ROOT / "examples"
YAML = {"Content-Type": "application/yaml"}


def workflow(name, keys="", script="'true'"):
    lines = "".join(f"  {line}\n" for line in keys.splitlines())
    job = f"    - job:\n        id: a\n        type: shell\n        retry: {{errors: 0}}\n        script: {script}\n"
    return f"workflow:\n  id: {name}\n  owner: ana\n{lines}  jobs:\n{job}"


def printed(node, name, step="a", instance="latest"):
    return node.tutti("logs", name, instance, step).stdout.strip()


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.got.put(
            (self.headers, json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        )
        self.send_response(204)
        self.end_headers()


class Smtp(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 ready\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 go on\r\n")
                self.server.got.put(
                    email.message_from_bytes(b"".join(iter(self.rfile.readline, b".\r\n")))
                )
            self.wfile.write(b"250 ok\r\n")


@pytest.fixture
def listen():
    servers = []

    def start(handler):
        server = socketserver.TCPServer(("127.0.0.1", 0), handler)
        server.got = queue.Queue()
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        servers.append(server)
        return f"127.0.0.1:{server.server_address[1]}", server.got

    yield start
    for server in servers:
        server.shutdown()
        server.server_close()


def test_the_daily_etl_waits_loads_announces_and_tells_a_failure(start_node, listen):
    node = start_node("--http-step-hosts", "127.0.0.1,chat.example.com")
    address, got = listen(Webhook)
    params = ["-p", "day=20260105", "-p", f"chat_url=http://{address}/"]
    node.tutti("push", EXAMPLES / "daily-etl.yaml")
    assert node.tutti("run", "daily-etl", "-d", *params).stderr == ""
    eventually(lambda: "db/orders" in node.tutti("why", "daily-etl", 1).stdout)
    node.tutti("signal", "send", "db/orders", "-p", "day=20260105")
    node.tutti("run", "watch", "daily-etl", 1)
    assert printed(node, "daily-etl", "load") == "loaded 120 rows of 20260105"
    assert eventually(lambda: node.get("/signals?name=db/clean&first=1")["elements"])[0][
        "params"
    ] == {"day": 20260105}
    assert node.get("/workflows")["elements"][0]["next_execution_time"]
    assert got.empty()
    node.tutti("run", "daily-etl", *params, "-p", "rows_min=500", code=1)
    assert "daily-etl/2 FAILED at step load" in got.get(timeout=60)[1]["text"]


def test_the_search_picks_the_best_of_those_that_did_not_fail(node):
    done = node.tutti("run", EXAMPLES / "search.yaml")
    assert json.loads(done.stdout)["iterations"] == {"SUCCEEDED": 196, "FAILED": 4}
    assert printed(node, "search", "final") == "final model with lr=0.03 depth=7"


def test_the_backfill_fills_each_day_of_a_year(node):
    node.tutti("push", EXAMPLES / "month.yaml")
    node.tutti("run", EXAMPLES / "year.yaml", "-p", "year=2024")
    assert (
        len({line for n in range(1, 13) for line in printed(node, "month", "days", n).splitlines()})
        == 366
    )
    assert printed(node, "year", "tell") == "2024 is complete"


def test_a_webhook_gets_any_message_as_json(start_node, listen):
    node = start_node("--http-step-hosts", "127.0.0.1")
    address, got = listen(Webhook)
    hook = f"on_failure: {{webhook: 'http://{address}/', message: $note, headers: {{X-Key: 010}}}}"
    node.run(workflow("hook", 'note: "a \\"b\\"\\n$$c"\n' + hook, "exit 3"), code=1)
    headers, body = got.get(timeout=60)
    assert headers["X-Key"] == "010"
    assert (
        body.items()
        >= {
            "text": 'a "b"\n$c',
            "status": "FAILED",
            "failed_step": "a",
            "workflow_run_id": 1,
        }.items()
    )


def test_a_subject_of_two_lines_stays_one_header(node, listen):
    address, got = listen(Smtp)
    hook = f'on_success: {{mail: [a@x.test, b@x.test], subject: "done\\nCc: c", smtp: "smtp://{address}"}}'
    node.run(workflow("mail", hook))
    mail = got.get(timeout=60)
    assert (mail["To"], mail["Subject"]) == ("a@x.test, b@x.test", "done Cc: c")
    assert "mail/1 SUCCEEDED" in mail.get_payload()


def test_a_script_file_runs_as_it_is_and_only_the_client_reads_it(node):
    script = node.file("\ufeffimport os\r\nprint('$x ${who} $$y', os.environ['who'])\r\n", "job.py")
    node.run(workflow("file", "who: ana", "{file: job.py}"))
    assert printed(node, "file") == "$x ${who} $$y ana"
    node.file("echo '${who}'", "job.sh")
    node.run(workflow("file", "who: ana", "{file: job.sh, references: true}"))
    assert printed(node, "file") == "ana"
    answer = node.call("POST", "/workflows/yaml", workflow("file", "", f"{{file: {script}}}"), YAML)
    assert (answer.status, b"cannot read script files" in answer.body) == (400, True)


@pytest.mark.parametrize(
    ("keys", "name", "told"),
    [
        ("", "absent.sh", ":9:24: error: "),
        ("", "huge.sh", "size limit"),
        ("criticality: some", "small.sh", ":4:16: error: "),
    ],
)
def test_mistakes_beside_script_files_have_their_lines(node, keys, name, told):
    node.file("#" * 2_000_000, "huge.sh")
    node.file("true\ntrue\n", "small.sh")
    assert (
        told
        in node.tutti("push", node.file(workflow("bad", keys, f"{{file: {name}}}")), code=4).stderr
    )


def test_a_push_that_drops_a_trigger_says_so(node):
    timed = workflow("timed", "schedule: 30 6 1 1 *\nsignal_triggers: [{definitions: {db/x: {}}}]")
    assert "warning" not in node.push(timed).stderr + node.push(timed).stderr
    said = node.push(workflow("timed")).stderr
    assert "drops the time trigger [30 6 1 1 *] of version 2" in said
    assert "drops the signal trigger [db/x]" in said


def test_a_schedule_copied_from_a_web_page_is_one(node):
    done = node.tutti(
        "workflow",
        "convert",
        node.file(workflow("copied", "schedule: “30\u00a06 * * *”\ncountry: NO")),
    )
    assert json.loads(done.stdout)["workflow"]["time_triggers"] == [
        {"type": "CRON", "cron": "30 6 * * *"}
    ]
    assert "NO is read as false" in done.stderr


def test_running_an_unchanged_file_makes_no_version(node):
    versions = [
        json.loads(node.run(workflow("same", keys), "-d").stdout)["workflow_version_id"]
        for keys in ["x: 0.5", "x: 0.5", "x: 0.6", "x: 0.6\nstep_concurrency: 3"]
    ]
    assert versions == [1, 1, 2, 3]


def test_params_on_the_command_line_take_the_types_of_the_definition(node):
    keys = "access_control: {open_params: [c]}\na: x\nb: x\nc: x\nd: [1]\ne: [0.5]\nf: [x]\ng: 1"
    given = ["a=3.10", "b=7915e3", 'c={"k":[', "d=[]", "e=[1,2]", "f=[3.10]", "g=010"]
    for target in [node.file(workflow("typed", keys, "echo '$a $b $c $d $e $f $g'")), "typed"]:
        node.tutti("run", target, *[word for x in given for word in ("-p", x)])
        assert printed(node, "typed") == '3.10 7915e3 {"k":[ [] [1.0,2.0] ["3.10"] 010'
    assert "open_params" in node.tutti("run", "typed", "-p", "a=pa$word", code=1).stdout
    assert "did you mean 'RUN_TS'" in node.tutti("run", "typed", "-p", "RUN_ST=1", code=4).stderr


def test_numbers_keep_their_digits(node):
    first = (
        """echo '{"id":12345678901234567890123,"ids":[1,12345678901234567890]}' > $$TUTTI_OUTPUT"""
    )
    second = (
        """    - job: {id: b, type: shell, script: "echo $big $$big '$small ${id@a} ${ids@a}'"}\n"""
    )
    node.run(
        workflow("digits", "big: 12500000.0\nsmall: [-0.0005]\ndag: sequential", first) + second
    )
    assert printed(node, "digits", "b").split() == [
        "12500000.0",
        "12500000.0",
        "[-0.0005]",
        "12345678901234567890123",
        '["1","12345678901234567890"]',
    ]


def test_a_time_from_a_param_is_read_whole(node):
    node.run(workflow("limit", "limit: 1.5h") + "        timeout: $limit\n")
    assert (
        node.get("/workflows/limit/instances/1/runs/1/steps/a/attempts/1")["timeout_in_millis"]
        == 5_400_000
    )


def test_a_variable_of_the_shell_is_met_with_the_way_to_write_it(node):
    done = node.run(workflow("dollar", "", "for f in a; do echo $f; done"), code=1)
    assert "$$f" in done.stderr
    assert "$$f" in done.stdout


def test_the_signal_that_why_advises_ends_the_wait(node):
    node.run(
        workflow("waits", "day: '20260102'") + "        wait_for: {db/text: {day: $day}}\n", "-d"
    )
    advice = """tutti signal send db/text -p 'day="20260102"'"""
    eventually(
        lambda: any(
            advice in x["message"]
            for x in node.get("/workflows/waits/instances/1/runs/1/why")["reasons"]
        )
    )
    assert (
        'day="20260102"'
        in node.tutti("signal", "send", "db/text", "-p", 'day="20260102"', "-o", "text").stdout
    )
    node.tutti("run", "watch", "waits")


def test_a_watched_run_says_why_it_waits(node):
    file, said = (
        node.file(workflow("held") + "        wait_for: {db/late: {}}\n"),
        node.file("", "said"),
    )
    with (
        said.open("w") as out,
        subprocess.Popen([BIN / "tutti", "-s", node.url, "run", file, "-w"], stdout=out) as watch,
    ):
        try:
            eventually(lambda: "waiting for signal [db/late]" in said.read_text())
            node.tutti("signal", "send", "db/late")
            assert watch.wait(PATIENCE) == 0
        finally:
            watch.kill()


def test_a_watched_run_says_why_it_timed_out(node):
    assert (
        "\n  why "
        in node.run(
            workflow("late", "timeout: 1s") + "        wait_for: {db/never: {}}\n", "-w", code=1
        ).stdout
    )


@pytest.mark.parametrize(
    ("triggers", "told"),
    [
        ('{"type": "CRON", "cron": "6:30"}', "expected 5 fields"),
        ('{"type": "CRON", "cron": "0 6 * * *", "timezone": "Berlin"}', "Europe/Berlin"),
        ('{"type": "CRON", "cron": "30 2 * * *", "timezone": "Europe/Berlin"}', "run_in_gap"),
        ('{"type": "INTERVAL", "interval": "1.5h"}', "is read as 5h"),
        ("{},", "trailing comma"),
        ("// none", "no comments"),
    ],
)
def test_a_slip_in_json_gets_one_plain_line(node, triggers, told):
    steps = '"steps": [{"step": {"id": "a", "type": "NoOp"}}]'
    path = node.file(
        '{"workflow": {"id": "j", ' + steps + ', "time_triggers": [' + triggers + "]}}", "slip.json"
    )
    [line] = node.tutti("validate", path, code=None).stderr.splitlines()
    assert told in line


def test_the_command_line_understands_what_people_type(node):
    for server in [node.address, node.url + "/api/v3/"]:
        node.tutti("runs", "--active", "-s", server)
    assert "did you mean 'runs --active'" in node.tutti("top", code=2).stderr


def test_an_editor_learns_mistakes_hints_and_changes_with_their_places(node):
    def check(text):
        return node.call("PUT", "/workflows/actions/validate/yaml?details=true", text, YAML).json

    node.push(workflow("edited", "schedule: 0 6 1 1 *\non_success: {mail: a@x.test}\ndue: 7:00"))
    stored = node.get("/workflows/edited/versions/latest/yaml")["yaml"]
    assert (
        check(stored).items()
        >= {"valid": True, "unchanged": True, "hints": [], "base_version_id": 1}.items()
    )
    changed = check(workflow("edited", "timout: 5", "date"))
    assert [(x["line"], x["column"]) for x in changed["hints"]] == [(4, 3)]
    assert {
        "kind": "changed",
        "path": "workflow.steps.a.params.script.value",
        "before": "true",
        "after": "date",
    } in changed["changes"]
    assert len(changed["warnings"]) == 1
    assert check(workflow("edited", "timeout: 500d"))["errors"][0]["line"] == 4
    assert node.get("/schemas/workflow") == json.loads(node.tutti("workflow", "schema").stdout)


def test_a_loop_walks_over_a_reference_without_braces(node):
    loop = "{id: l, loop_params: {x: $xs}, jobs: [job: {id: b, type: shell, script: echo $x}]}"
    node.run(workflow("bare", "xs: [0.5, 1.5]") + f"    - foreach: {loop}\n")
    assert node.tutti("logs", "bare", 1, "l[2]", "b").stdout == "1.5\n"


@pytest.mark.parametrize(
    ("keys", "code", "said"),
    [
        ("day<long>: 010", 0, "read as 8"),
        ("days<array<long>>: [1, 010]", 0, "read as 8"),
        ("schedule: [{every: 6M}]", 4, "months or minutes"),
        ("on_failure: {job: {type: noop}, timeout: 5s}", 4, "next to job"),
    ],
)
def test_what_would_not_mean_what_it_says_is_named(node, keys, code, said):
    assert (
        said
        in node.tutti("workflow", "convert", node.file(workflow("named", keys)), code=code).stderr
    )


@pytest.mark.parametrize(
    ("name", "value"), [("schedule", '{"every":"day"}'), ("on_failure", '{"webhook":"none"}')]
)
def test_a_param_that_is_read_and_only_resembles_a_key_stays_a_param(node, name, value):
    node.run(workflow("resembles", f"{name}: {value}", f"echo '${name}'"))
    assert printed(node, "resembles") == value


def test_a_given_param_that_would_change_nothing_is_rejected(node):
    node.push(workflow("unused", "year: 2020") + "        rate: 1\n")
    assert "a step has its own value" in node.tutti("run", "unused", "-p", "rate=2", code=4).stderr


def test_filters_take_the_times_that_yaml_takes(node):
    node.run(workflow("recent"))
    for since in ["1.5h", "2 days"]:
        assert "SUCCEEDED" in node.tutti("runs", "recent", "--since", since).stdout


def test_a_push_by_the_route_names_a_value_that_is_read_as_another(node):
    answer = node.call("POST", "/workflows/yaml", workflow("norway", "country: NO"), YAML)
    assert b"NO is read as false" in answer.body


def test_params_that_a_map_of_params_replaces_are_named(node):
    text = workflow("replaced") + "        rate: 1\n        job_params: {rate: 2}\n"
    assert 'which drops "script";' in node.tutti("workflow", "convert", node.file(text)).stderr
