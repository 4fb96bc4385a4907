"""The admin shell on one node: looks, SQL, acts, scripts and the terminal."""

import json
import os
import re
import shutil
import signal
import stat
import subprocess
import termios

import pytest
from admin_shell import Terminal, ask, command_line, refusal, rows, shell, tracing
from harness import ROOT, Node, eventually

ETL = """workflow:
  id: etl
  owner: ana
  jobs:
    - job: {id: extract, type: noop}
    - foreach: {id: days, ranges: {i: {from: 0, to: 70}}, jobs: [{job: {id: day, type: noop}}]}
"""
FAILING = "workflow: {id: etl2, owner: bob, jobs: [{job: {id: load, type: shell, script: exit 1, retry: {errors: 1, backoff: 1s}}}]}"
NAP = "workflow: {id: nap, owner: ana, jobs: [{job: {id: rest, type: sleep, sleep_seconds: 3000}}]}"
ENDLESS = "with recursive n(i) as (select 1 union all select i + 1 from n) "


def noop(name):
    return f"workflow: {{id: {name}, owner: ana, jobs: [{{job: {{id: a, type: noop}}}}]}}"


def start(node, name):
    node.ok(
        "POST",
        f"/workflows/{name}/versions/latest/actions/start",
        {"initiator": {"type": "MANUAL"}},
    )


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    # The path of its socket is longer than a `sockaddr_un`.
    folder = tmp_path_factory.mktemp("shell") / ("long " * 30)
    folder.mkdir()
    started = Node(folder, "--shards", 4)
    try:
        started.run(ETL)
        started.run(ETL)
        started.run(FAILING, code=1)
        started.push(NAP)
        start(started, "nap")
        eventually(
            lambda: (
                rows(started, "select status from steps where workflow = 'nap'") == [("RUNNING",)]
            )
        )
        yield started
    finally:
        started.stop()


def test_the_socket_is_private_and_the_api_reaches_the_same_node(node):
    assert stat.filemode((node.data / "admin.sock").stat().st_mode) == "srw-------"
    assert json.loads(node.tutti("admin", "shell", "n1", "-e", "config").stdout) == ask(
        node, "config"
    )
    assert (
        "admin.sock"
        in node.tutti("admin", "shell", "--data", node.folder, "-e", "status", code=3).stderr
    )


def test_actors_are_listed_by_type_and_age_and_each_has_a_state(node):
    node.push(NAP.replace("nap", "nap2"))
    start(node, "nap2")
    [found] = eventually(lambda: ask(node, "actors *nap2* --type run"))
    assert found["actor"] == "run:nap2/1/1"
    assert "run" in [x["type"] for x in ask(node, "types")]
    everyone = ask(node, "actors --top age --max 1000")
    assert [x["age_ms"] for x in everyone] == sorted((x["age_ms"] for x in everyone), reverse=True)
    for name in {x["type"]: x["actor"] for x in everyone}.values():
        assert ask(node, f"actor {name}")["actor"] == name
    assert ask(node, "actor step:nap/1/1/rest")["state"]["state"]["status"] == "RUNNING"
    assert ask(node, "actor run:nap/1/1")["state"]["status"] == "IN_PROGRESS"
    assert ask(node, "actor workflow:etl")["state"]["latest_instance_id"] == 2
    assert "loop" in ask(node, "actor step:etl/1/1/days")["state"]


def test_shards_timers_outboxes_and_storage(node):
    assert [(x["shard"], x["leader"], x["role"], x["term"] > 0) for x in ask(node, "shards")] == [
        (i, 1, "leader", True) for i in range(4)
    ]
    timers = ask(node, "timers --max 1000")
    assert ("sleep", "step:nap/1/1/rest") in [(x["kind"], x["actor"]) for x in timers]
    assert [x["due_time"] for x in timers] == sorted(x["due_time"] for x in timers)
    assert "the first 1;" in shell(node, "-e", "timers --max 1").stderr
    eventually(lambda: {x["unconfirmed"] for x in ask(node, "outboxes")} == {0})
    assert dict(rows(node, "storage"))["syncs"] > 0


def test_executors_show_who_runs_and_who_waits(start_node):
    node = start_node("--shards", 2, "--process-slots", 1)
    for name in ("one", "two"):
        node.push(noop(name).replace("noop", "shell, script: sleep 100"))
        start(node, name)
    try:
        eventually(lambda: rows(node, "executors") == [("processes", None, 1, 1, 1, 1, None)])
        assert rows(node, "processes")[0][0] in ("step:one/1/1/a", "step:two/1/1/a")
        assert rows(node, "select length, oldest_ms > 0 from queues where queue = 'processes'") == [
            (1, 1)
        ]
    finally:
        shell(node, "-e", "stop --kill two 1", "-e", "stop --kill one 1")
        eventually(lambda: not ask(node, "processes"))


def test_a_worker_and_its_job_are_among_the_executors(node):
    node.push(noop("enriched").replace("noop", "worker, sub_type: enrich"))
    start(node, "enriched")
    eventually(lambda: (None, "enrich", 0, 0, 1, 1, None) in rows(node, "executors"))
    node.ok("POST", "/workers/enrich/poll", {"worker": "w1", "capacity": 20, "wait_ms": 60000})
    eventually(lambda: ("w1", "enrich", 1, 20, 0, 1, None) in rows(node, "executors"))


def test_a_secret_that_a_step_prints_is_masked_in_its_state(node):
    shell(node, "-e", "secret set db/password", script="hunter2-hunter2")
    job = 'shell, secrets: {PW: {secret: db/password}}, retry: {errors: 0}, script: "printenv PW >&2; exit 1"'
    node.run(noop("leaky").replace("noop", job), code=1)
    shown = shell(
        node, script="actor step:leaky/1/1/a\nactor run:leaky/1/1\nactor records\n"
    ).stdout
    assert "***" in shown
    assert "hunter2" not in shown


def test_a_slow_decision_shows_in_the_mailbox_and_then_among_the_slow(node):
    count = (
        "s = 0; for (i = 0; i < n; i += 1) { for (j = 0; j < 1000; j += 1) { s += j; } } return s;"
    )
    node.ok(
        "POST",
        "/workflows",
        {
            "properties": {"owner": "ana"},
            "workflow": {
                "id": "thinker",
                "params": {"n": {"type": "LONG", "value": 1}},
                "steps": [
                    {
                        "step": {
                            "id": "a",
                            "type": "NoOp",
                            "params": {"x": {"type": "LONG", "expression": count}},
                        }
                    }
                ],
            },
        },
    )

    def caught():
        node.ok(
            "POST",
            "/workflows/thinker/versions/latest/actions/start",
            {"initiator": {"type": "MANUAL"}, "run_params": {"n": {"type": "LONG", "value": 1000}}},
        )
        return any(
            "start_step" in row
            for _ in range(20)
            for row in node.get("/shell/mailbox?word=step:thinker/*")["rows"]
        )

    eventually(caught)
    eventually(
        lambda: any(x["actor"].startswith("step:thinker/") for x in ask(node, "slow --max 100"))
    )


def test_a_trace_has_the_messages_in_and_out_of_its_actor_up_to_its_bound(node):
    with (
        tracing(node, "run:traced/1/1 --max 2") as one,
        tracing(node, "step:traced/* --max 1") as many,
    ):
        node.run(noop("other"))
        # A client that waits for the end would be a message to the run, too.
        node.push(noop("traced"))
        start(node, "traced")
        node.tutti("run", "traced")
    assert [x["message"] for x in one] == ["create_run", "step_ended"]
    assert "start_step > step:traced/1/1/a" in one[0]["sends"]
    assert [x["actor"] for x in many] == ["step:traced/1/1/a"]


def test_traces_end_by_time_and_only_four_run_at_once(start_node):
    node = start_node("--shards", 2)
    assert shell(node, "-e", "trace workflow:x --for 100ms").stdout == ""
    assert [node.call("GET", "/shell/trace?word=*").status for _ in range(5)] == [200] * 4 + [429]


def test_stat_counts_what_happens_between_two_lines(node):
    first = node.get("/shell/stat")
    node.run(ETL.replace("etl", "counted"))
    [line] = node.get("/shell/stat?cursor=" + first["cursor"])["rows"]
    assert line[first["columns"].index("steps")] > 0
    assert len(shell(node, "-e", "stat --every 100ms --count 2").stdout.splitlines()) == 2
    assert node.call("GET", "/shell/stat?cursor=1.x").status == 400


def test_stat_counts_from_the_start_of_a_node_that_is_younger_than_the_last_line(node):
    found = node.get("/shell/stat?cursor=" + ".".join(["86400000"] + ["0"] * 7))
    line = dict(zip(found["columns"], found["rows"][0], strict=True))
    assert line["cpu"] <= 100 * os.cpu_count()


def test_sql_counts_steps_with_those_of_loops_and_attempts_apart(node):
    assert rows(
        node, "sql select status, count(*) from steps where workflow = 'etl' group by 1"
    ) == [("SUCCEEDED", 144)]
    assert rows(
        node, "select instance, max(iteration) from steps where workflow = 'etl' group by 1"
    ) == [(1, 70), (2, 70)]
    assert rows(node, "select attempt, status from steps where workflow = 'etl2'") == [
        (2, "FATALLY_FAILED")
    ]
    assert rows(node, "select attempt from attempts where workflow = 'etl2'") == [(1,), (2,)]
    assert rows(
        node,
        "select owner, status from workflows join runs using (workflow) "
        "where workflow in ('etl2', 'nap') order by 1",
    ) == [("ana", "IN_PROGRESS"), ("bob", "FAILED")]


@pytest.mark.parametrize(
    ("condition", "count"),
    [
        ("workflow = 'etl' and instance = 2", 72),
        ("workflow = 'etl' and instance = '2'", 72),
        ("workflow = 'etl' and instance in (1, 2.0, '2', -1, null)", 144),
        ("workflow in ('etl', 'etl2', 5)", 145),
        ("workflow = 'ETL' collate nocase", 144),
        (
            "workflow = 'etl' and instance = 1 or workflow = 'etl' and step = 'day' or workflow = 'etl2'",
            143,
        ),
        ("workflow = 'et'", 0),
    ],
)
def test_reading_by_key_finds_what_a_full_scan_finds(node, condition, count):
    for where in (condition, f"({condition}) + 0"):
        assert rows(node, f"select count(*) from steps where {where}") == [(count,)]


def test_a_scan_of_several_pages_has_each_row_once_and_none_of_a_deleted_workflow(start_node):
    node = start_node("--shards", 1)
    body = ", ".join(f"{{job: {{id: s{i}, type: noop}}}}" for i in range(30))
    node.run(ETL.replace("{job: {id: day, type: noop}}", body))
    assert rows(node, "select count(*), count(distinct step || '/' || iteration) from steps") == [
        (2102, 2100)
    ]
    eventually(lambda: node.call("DELETE", "/workflows/etl").status < 300)
    assert (
        rows(node, "select 1 from steps union select 2 from runs union select 3 from workflows")
        == []
    )


def test_sql_neither_writes_nor_touches_files(node, tmp_path):
    file = tmp_path / "db"
    for query in (
        f"attach '{file}' as x",
        f"vacuum into '{file}'",
        "delete from steps",
        "create temp table t(x)",
        "pragma hard_heap_limit = 1",
        "select 1; pragma hard_heap_limit = 1",
        "select 1; select 2",
        "begin",
        f"select load_extension('{file}')",
        "update sqlite_master set name = 'x'",
    ):
        assert re.search(
            "is read-only|not be modified|not authorized", refusal(node, "sql " + query)
        ), query
    assert not file.exists()
    assert rows(node, "select 1; -- one") == [(1,)]


def test_a_query_over_a_limit_fails_and_gives_no_partial_aggregate(node):
    assert "longer than 50 ms" in refusal(
        node, f"sql --timeout 50ms {ENDLESS} select count(*) from n"
    )
    assert "64 MB" in refusal(
        node, f"sql --timeout 20s {ENDLESS} select i, hex(zeroblob(9000)) from n order by -i"
    )
    for query, count in (
        (f"--max 3 {ENDLESS} select i from n", 3),
        (f"{ENDLESS} select hex(zeroblob(9000)) from n", 232),
    ):
        cut = shell(node, "-e", "sql " + query, code=4)
        assert len(json.loads(cut.stdout)) == count
        assert f"truncated after {count} rows" in cut.stderr
    assert rows(node, "sql --max 1 select count(*) from steps where workflow = 'etl'") == [(144,)]


def test_printf_works_but_cannot_outlast_the_time_limit(node):
    assert rows(
        node,
        "select printf('%d%% %.*c %.1f', 50000, 3, '#', 0.26), format('%s', 'é'), printf(null)",
    ) == [("50000% ### 0.3", "é", None)]
    for call in ("printf('%d %*.*c', 1, 2, 2e9, 'x')", "format('%.2000000000c', 'x')"):
        assert "more than 32 KB" in refusal(node, "select " + call)


def test_odd_values_stay_json_and_cannot_steer_a_terminal(node):
    query = "select 0.5 a, 1e999 a, null, x'ff', char(27) || '[2Jé&'"
    assert rows(node, query) == [(0.5, "Inf", None, "\ufffd", "\x1b[2Jé&")]
    assert "\x1b" not in shell(node, "-o", "text", "-e", query).stdout


def test_the_manual_has_all_commands_and_tables_and_its_queries_run(node):
    manual = (ROOT / "docs/operate/shell.md").read_text()
    catalog = node.get("/shell/help")["value"]
    assert {*catalog["tables"], *(x["name"] for x in catalog["commands"])} <= set(
        re.findall(r"`([\w-]+)", manual)
    )
    assert "Tables:" in shell(node, "-e", "help SELECT").stdout
    shell(node, script=re.search(r"```sql\n(.*?)```", manual, re.DOTALL)[1])


@pytest.mark.parametrize(
    ("line", "code", "said"),
    [
        ("shrads", 2, "did you mean 'shards'"),
        ("actors --tpo age", 2, "did you mean '--top'"),
        ("actor 'x", 2, "not closed"),
        ("actors --max 0", 4, "--max 0: must be"),
        ("actors --type stpe", 4, "did you mean 'step'"),
        ("actor", 4, "expects ACTOR"),
        ("actor step:etl/1", 4, "step:WORKFLOW/INSTANCE/RUN/STEP"),
        ("actor workflow:nope", 4, "no actor workflow:nope"),
        ("actors etl", 4, "such as *etl*"),
        ("mailbox run:etl", 4, "run:WORKFLOW/INSTANCE/RUN"),
        ("actor signal:nope", 4, "no actor signal:nope"),
        ("actor schedule:nope", 4, "no actor schedule:nope"),
        ("status; shards", 2, "one command"),
        ("where workflow = 'etl'", 2, "end the line with a backslash"),
        ("--yes", 2, "unknown command"),
        ("select stauts from steps", 4, "no such column: stauts (at byte 8)"),
        ("attach 2", 4, "no node 2"),
        ("drain --yes", 4, "not part of a cluster"),
        ("snapshot ../x --yes", 4, "is not a valid snapshot"),
        ("log-level loud --yes", 4, "must be debug"),
    ],
)
def test_a_mistake_is_named(node, line, code, said):
    assert said in refusal(node, line, code=code)


def test_a_script_runs_commands_and_verbs_until_its_first_error(node):
    done = shell(
        node,
        code=4,
        script="\ufeff# check\r\n\r\nSELECT \\\r\n 1 a\r\nformat text\r\nget etl\r\nget nope\r\nselect 'late'",
    )
    assert done.stdout.startswith('[{"a":1}]\n')
    assert "SUCCEEDED" in done.stdout
    assert "late" not in done.stdout
    assert "line 7" in done.stderr


@pytest.mark.parametrize(
    "script",
    [
        "config  # all of them\nselect 1",
        "-- options\nCONFIG;\n\ufeffselect 1;\n",
        "# options\rconfig\rtutti select \\\r  1\r",
    ],
)
def test_a_script_means_the_same_however_it_is_written(node, script):
    assert shell(node, script=script).stdout == shell(node, "-e", "config", "-e", "select 1").stdout


def test_no_command_and_no_result_is_lost_in_silence(node):
    assert rows(node, "\ufeff# a file\r\n-- of SQL\r\nselect\r\n  1;\r\n") == [(1,)]
    assert "UTF-16" in shell(node, script="status".encode("utf-16-le").decode(), code=2).stderr
    with open("/dev/full", "w") as full:
        assert (
            subprocess.run(command_line(node, "-e", "status"), stdout=full, check=False).returncode
            == 5
        )


def test_an_act_needs_a_confirmation_and_is_logged_at_any_level(start_node):
    node = start_node("--shards", 2, "--log-level", "error")
    assert "--yes" in shell(node, script="compact\ny\n", code=4).stderr
    assert "shell-act" not in node.log.read_text()
    ask(node, "log-level debug --for 1h --yes", "--user", "ana")
    node.run(noop("loud"))
    ask(node, "log-level debug --for 100ms", "--yes")
    eventually(lambda: "log-level-restored" in node.log.read_text())
    node.run(noop("quiet"))
    log = node.log.read_text()
    assert 'shell-act act="log-level debug --for 1h" user=ana from=local result=done' in log
    assert "[loud]" in log
    assert "[quiet]" not in log
    assert dict(rows(node, "storage"))["row_file_bytes"] == 0
    ask(node, "compact -y")
    assert dict(rows(node, "storage"))["row_file_bytes"] > 0


def test_a_node_starts_from_a_snapshot_that_was_taken_under_load(node, start_node, tmp_path):
    node.push(ETL.replace("etl", "busy").replace("70", "300"))
    start(node, "busy")
    ask(node, "snapshot first --yes")
    assert "exists" in refusal(node, "snapshot first --yes")
    node.run(noop("afterwards"))
    shutil.copytree(node.data / "snapshots/first", tmp_path / "data")
    assert {x.name for x in node.data.iterdir() if x.is_file()} <= {
        x.name for x in (tmp_path / "data").iterdir()
    }
    restored = start_node(folder=tmp_path)
    query = "select workflow, status from runs where workflow in ('busy', 'afterwards')"
    eventually(lambda: rows(restored, query) == [("busy", "SUCCEEDED")])


@pytest.fixture
def open_terminal(tmp_path):
    opened = []

    def open_one(node):
        opened.append(Terminal(node, tmp_path))
        opened[-1].type("")
        return opened[-1]

    yield open_one
    for terminal in opened:
        terminal.close()


def test_lines_are_edited_completed_and_remembered(node, open_terminal, tmp_path):
    terminal = open_terminal(node)
    assert "LEADER" in terminal.type("sha\t\n")
    assert '"latest_version"' in terminal.type("actor workf\tetl2\t\n")
    assert "MAILBOX" in terminal.type("actors --ty\tste\t\n")
    # The tab key gives up on names that the node does not find within a second.
    eventually(
        lambda: terminal.type("sql select own\tfrom workf\twhere workflow = 'etl2\t\n").endswith(
            "\nbob"
        )
    )
    eventually(
        lambda: re.search(
            "etl  etl2.*n1> why etl",
            terminal.type("why et\t\t\x15select 6 * 7\n", until="\n42\nn1> "),
            re.DOTALL,
        )
    )
    terminal.type("why", until="why")
    terminal.type("\x03")
    assert terminal.type("elect 'é' || (6 * 7)\x01s\n").endswith("\né42")
    terminal.type(" select 'private'\n")
    terminal.type("\x04", until="\n")
    assert terminal.process.wait(30) == 0
    assert stat.S_IMODE((tmp_path / "tutti/shell_history").stat().st_mode) == 0o600
    assert open_terminal(node).type("\x1b[A\n").endswith("\né42")


def test_a_command_may_have_several_lines_and_two_shells_share_their_history(
    node, open_terminal, tmp_path
):
    one, other = open_terminal(node), open_terminal(node)
    for end, runs in (("\x03", False), ("\n", True)):
        one.type("SELECT 6 * \\\n", until="...> ")
        assert (
            one.type("7 * count(*) from workf\twhere owner = 'bob'" + end).endswith("\n42") == runs
        )
    other.type("queues\n")
    assert re.search(
        "SELECT.*bob.*queues", (tmp_path / "tutti/shell_history").read_text(), re.DOTALL
    )


def test_ctrl_c_does_not_wait_for_a_node_that_hangs(node, open_terminal):
    terminal = open_terminal(node)
    node.freeze()
    try:
        terminal.type("shards\n", until="shards\n")
        eventually(lambda: len(os.listdir(f"/proc/{terminal.process.pid}/task")) > 2)
        assert "tutti:" not in terminal.type("\x03")
    finally:
        node.process.send_signal(signal.SIGCONT)
    assert "OLDEST_MS" in terminal.type("queues\n")


def test_ctrl_c_ends_a_command_or_a_verb_but_not_the_shell(node, open_terminal):
    terminal = open_terminal(node)
    for line, shown in (
        ("stat --every 100ms", "RSS_MB"),
        ("every 1h queues", "OLDEST_MS"),
        ("run watch nap", "RUNNING"),
    ):
        terminal.type(line + "\n", until=shown)
        terminal.type("\x03")
    terminal.process.terminate()
    assert terminal.process.wait(30) == 130
    assert termios.tcgetattr(terminal.slave)[3] & termios.ECHO


def test_the_prompt_asks_before_an_act_and_outlives_a_crash_of_the_node(start_node, open_terminal):
    node = start_node("--shards", 2)
    terminal = open_terminal(node)
    for reply, acted in (("\n", False), ("y\x03", False), ("y\n", True)):
        assert "Write a snapshot of node 1" in terminal.type("snapshot s\n", until="[y/N] ")
        terminal.type(reply)
        assert (node.data / "snapshots/s").exists() == acted
    node.freeze()
    terminal.type("status\n", until="status\n")
    node.stop(signal.SIGKILL)
    assert "admin.sock: " in terminal.type("")
    start_node(folder=node.folder)
    assert "uptime_ms" in terminal.type("status\n")
