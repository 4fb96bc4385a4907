"""Everyday commands: the life of a workflow, dates, addresses, and what differs on a terminal."""

import contextlib
import json
import os
import pty
import re
import subprocess
import termios

import pytest
from harness import BIN, PATIENCE, Node, eventually

CAUSE = (
    "the warehouse has refused the connection, and this sentence is longer than a narrow terminal"
)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 1)
    yield started
    started.stop()


def flow(name, keys="", job="job: {id: load, type: noop}"):
    return f"tutti: 2\nworkflow:\n  id: {name}\n  {keys}\n  jobs:\n    - {job}\n"


def output(node, *words, code=0):
    return json.loads(node.tutti(*words, "-o", "json", code=code).stdout)


def on_terminal(node, *words, typed="", code=0):
    keyboard, terminal = pty.openpty()
    termios.tcsetwinsize(terminal, (24, 60))
    os.write(keyboard, typed.encode())
    done = subprocess.run(
        [BIN / "tutti", *words],
        stdin=terminal,
        stdout=terminal,
        stderr=terminal,
        timeout=PATIENCE,
        check=False,
        env={"TUTTI_SERVER": node.url, "TUTTI_USER": "ana", "NO_COLOR": "1"},
    )
    os.close(terminal)
    shown = b""
    with contextlib.suppress(OSError):
        while part := os.read(keyboard, 4096):
            shown += part
    os.close(keyboard)
    assert done.returncode == code, shown
    return shown.decode()


def test_enable_turns_on_the_triggers_that_a_property_has_disabled(node):
    node.push(flow("dormant", "schedule: 0 0 1 1 *\n  time_trigger_disabled: true"))
    assert (
        "tutti workflow enable dormant"
        in node.tutti("workflow", "resume", "dormant", "-o", "text").stdout
    )
    assert "use version 1 of 1" in node.tutti("workflow", "enable", "dormant", "-o", "text").stdout
    assert (
        node.get("/workflows/dormant/overview")["properties_snapshot"]["time_trigger_disabled"]
        is False
    )
    assert "enable" not in node.tutti("workflow", "resume", "dormant", "-o", "text").stdout


def test_a_workflow_is_rolled_back_disabled_enabled_and_deleted(node):
    def active_after(verb, *words, code=0):
        node.tutti("workflow", verb, "life", *words, code=code)
        return node.get("/workflows/life/overview").get("active_version_id", 0)

    for number in range(3):
        node.push(flow("life", f"description: edit {number}"))
    assert [
        active_after("rollback"),
        active_after("disable"),
        active_after("rollback", code=4),
        active_after("enable"),
    ] == [2, 0, 0, 2]
    assert [active_after("rollback", 1), active_after("rollback", code=4)] == [1, 1]
    assert re.search(
        r"^1 +yes .* UTC +ana$",
        node.tutti("workflow", "versions", "life", "-o", "text").stdout,
        re.MULTILINE,
    )
    assert node.tutti("workflow", "show", "life", "--source").stdout == flow(
        "life", "description: edit 0"
    )
    assert "nothing was deleted" in on_terminal(
        node, "workflow", "delete", "life", typed="\n", code=4
    )
    node.tutti("workflow", "delete", "life")
    node.tutti("status", "life", code=4)


def test_a_run_for_a_date_has_the_time_of_its_schedule(node):
    def params_for(date):
        run = output(node, "run", "dated", "--date", date)["workflow_instance_id"]
        return {
            name: param["evaluated_result"]
            for name, param in node.get(f"/workflows/dated/instances/{run}")["params"].items()
        }

    node.push(
        flow(
            "dated",
            "time_triggers: [{type: CRON, cron: '30 0 1 1 *', timezone: Europe/Berlin}]",
            "job: {id: load, type: shell, script: echo $TARGET_RUN_DATE $RUN_TS}",
        )
    )
    assert params_for("2026-01-01")["RUN_TS"] == 1767223800000
    assert params_for("2026-03-05")["TARGET_RUN_DATE"] == "20260305"
    assert params_for("2026-01-01T00:00Z")["RUN_TS"] == 1767225600000
    assert "offset" in node.tutti("run", "dated", "--date", "2026-01-01T09:00", code=4).stderr
    node.tutti("run", "dated", "--date", "", code=4)


def test_every_printed_address_names_its_attempt(node):
    job = f"job: {{id: load, type: shell, retry: {{errors: 0}}, script: 'echo \"$mode: {CAUSE}\" >&2; test $mode = good'}}"
    node.run(flow("orders", "params: {mode: bad}", job), code=1)
    table = on_terminal(node, "runs", "--failed")
    assert max(map(len, table.splitlines())) < 60
    assert CAUSE in " ".join(table.split())
    assert "orders/1" in node.tutti("status", "-o", "text").stdout
    node.tutti("workflow", "acknowledge", "orders/1")
    assert "Nothing needs attention" in node.tutti("status", "orders", "-o", "text").stdout
    node.tutti("restart", "orders/1.1", "-p", "mode=good")
    node.tutti("run", "watch", "orders/1.2")
    node.tutti("run", "watch", "orders/1.1/load", code=1)
    assert re.findall(r"orders/\S+", node.tutti("runs", "orders", "-o", "text").stdout) == [
        "orders/1.2",
        "orders/1.1",
    ]
    link = node.tutti("get", "orders/1.1", "--web").stdout.strip()
    for address in ["orders/1.1", "orders/1/1", link, f"{link}/load?tab=log"]:
        assert output(node, "get", address)["workflow_run_id"] == 1
    assert output(node, "why", "orders/1.1")["status"] == "FAILED"
    assert len(output(node, "run", "errors", "orders/1.1")["steps"]) == 1
    assert "bad: " in node.tutti("logs", "orders/1.1/load", "--stderr", "-o", "text").stdout
    assert "orders/1.2" in node.tutti("restart", "orders/1.1", "--from-beginning", code=4).stderr
    assert "has no attempt 3" in node.tutti("get", "orders/1.3/load", code=4).stderr
    assert "--server" in node.tutti("get", link.replace("127.0.0.1", "localhost"), code=2).stderr


def test_a_step_that_a_restart_kept_has_its_log(node):
    jobs = "job: {id: extract, type: shell, script: echo rows}\n    - job: {id: load, type: shell, retry: {errors: 0}, script: exit 1}"
    node.run(flow("kept", "dag: sequential", jobs), code=1)
    assert node.tutti("step", "skip", "kept/1/load", "-o", "text").stdout.startswith(
        "Skipping kept/1.2/load"
    )
    node.tutti("run", "watch", "kept/1.2")
    for words in (["kept/1.2/extract"], ["kept/1", "--step", "extract"]):
        assert "rows" in node.tutti("logs", *words, "-o", "text").stdout
    node.tutti("why", "kept/1/extract")
    assert 'has no step "extrakt"' in node.tutti("why", "kept/1/extrakt", code=4).stderr


def test_a_repeated_start_with_an_id_follows_the_first_run(node):
    node.push(flow("once"))
    assert [
        output(node, "run", "once", "--id", key)["workflow_instance_id"]
        for key in ("order-17", "order-17", "order-18")
    ] == [1, 1, 2]
    assert "started nothing" in node.tutti("run", "once", "--id", "order-18", "--detach").stderr


def test_lists_select_a_project(node):
    node.tutti("project", "create", "sales")
    for name in ["sales.daily", "salesforce"]:
        node.run(flow(name))
    for words in [["runs"], ["workflow", "list"]]:
        assert [
            element["workflow_id"]
            for element in output(node, *words, "--project", "sales")["elements"]
        ] == ["sales.daily"]
    node.tutti("status", "--project", "sale", code=4)
    node.tutti("env", "set", "sales@staging")
    node.run(flow("sales.daily"), "--env", "staging")
    assert len(output(node, "runs", "--project", "sales", "--env", "staging")["elements"]) == 1


def test_the_log_of_a_whole_run_is_followed_and_its_address_fits_lists(node, tmp_path):
    gate = tmp_path / "gate"
    node.push(
        flow(
            "live",
            job=f"job: {{id: a, type: shell, script: 'echo one; until test -e {gate}; do sleep 0.1; done; echo one; echo two'}}",
        )
    )
    node.tutti("run", "live", "--detach")
    with subprocess.Popen(
        ["timeout", str(PATIENCE), BIN / "tutti", "logs", "live", "-f", "-s", node.url],
        stdout=subprocess.PIPE,
        text=True,
    ) as reader:
        assert reader.stdout and reader.stdout.readline() == "[a] one\n"
        gate.touch()
        assert (reader.stdout.read(), reader.wait()) == ("[a] one\n[a] two\n", 0)
    assert node.tutti("logs", "live", "-f", "--tail", 1).stdout == "[a] two\n"
    for words in (["runs"], ["workflow", "versions"]):
        assert len(output(node, *words, "live/1/a")["elements"]) == 1
    assert "whole workflow" in node.tutti("workflow", "delete", "live/1", code=4).stderr


def test_a_terminal_omits_the_internal_names_that_a_script_gets(node):
    node.run(
        flow(
            "plain",
            "params: {region: eu}",
            "job: {id: load, type: shell, retry: {errors: 0}, script: exit 3}",
        ),
        code=1,
    )
    for words, internal, kept in [
        (("get", "plain"), "DERIVED_RUN_TS", 'region = "eu"'),
        (("get", "plain"), "IN_PROGRESS", "RUNNING"),
        (("get", "plain/1/load"), "FATALLY", "exit 3"),
        (("why", "plain"), "FATALLY", "FAILED"),
    ]:
        shown = on_terminal(node, *words)
        assert kept in shown and internal not in shown
        assert internal in node.tutti(*words, "-o", "text").stdout


@pytest.mark.parametrize(
    ("keys", "limit"), [("", 1), ("run_strategy: parallel\n  workflow_concurrency: 3", 3)]
)
def test_a_backfill_warns_about_a_concurrency_that_it_cannot_reach(node, keys, limit):
    node.push(flow(f"wide{limit}", keys))
    words = (
        "backfill",
        f"wide{limit}",
        "--from",
        "2026-01-01",
        "--to",
        "2026-01-02",
        "--concurrency",
    )
    assert "concurrency" not in node.tutti(*words, limit, "--dry-run").stderr
    assert f"limits the concurrency to {limit};" in node.tutti(*words, limit + 1).stderr


def test_a_table_of_the_admin_shell_fits_the_terminal(node):
    table = on_terminal(node, "admin", "shell", "-e", f"sql select 1 as id, '{CAUSE}' as cause")
    assert max(map(len, table.splitlines())) < 60
    assert CAUSE in " ".join(table.split())


def test_a_workflow_shows_its_dependencies_also_in_loops(node):
    jobs = [
        "job: {id: a, type: noop, transition: [each, z]}",
        "job: {id: z, type: noop}",
        "foreach: {id: each, loop_params: {i: [1]}, jobs: [job: {id: b, type: noop, transition: [c]}, job: {id: c, type: noop}]}",
    ]
    node.push(flow("graph", job="\n    - ".join(jobs)))
    shown = node.tutti("workflow", "show", "graph", "-o", "text").stdout
    assert (
        "  a  NoOp  -> each, z\n  z  NoOp\n  each  foreach\n    b  NoOp  -> c\n    c  NoOp\n"
        in shown
    )


def test_a_disabled_schedule_previews_the_times_that_the_server_would_start(node):
    def times(*options):
        return re.findall(
            r"\S+ \S+ UTC",
            node.tutti("workflow", "upcoming", "weekly", *options, "-o", "text").stdout,
        )

    node.push(flow("weekly", "schedule: '0 6 * * 1'\n  timezone: Europe/Berlin"))
    eventually(lambda: output(node, "workflow", "upcoming", "weekly", "--until", "8d")["elements"])
    first = times("--until", "8d")[0]
    node.tutti("workflow", "disable", "weekly")
    preview = times()
    assert len(preview) == 3 and preview[0] == first


def test_a_run_without_a_terminal_explains_a_long_wait(node, tmp_path):
    node.push(
        flow(
            "flaky",
            job="job: {id: load, type: shell, retry: {errors: 1, backoff: 10m}, script: exit 3}",
        )
    )
    log = tmp_path / "stderr"
    with (
        log.open("w") as errors,
        subprocess.Popen(
            [BIN / "tutti", "run", "flaky", "-s", node.url], stdout=subprocess.PIPE, stderr=errors
        ) as run,
    ):
        try:
            eventually(
                lambda: re.search("waiting: step load.*exit code 3.*1 retry left", log.read_text())
            )
        finally:
            node.tutti("stop", "flaky")
        assert json.loads(run.communicate(timeout=PATIENCE)[0])["status"] == "STOPPED"
