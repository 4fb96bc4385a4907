"""One table of runs, whose time, inputs, durations and cause the API, the CLI, Python and MCP must
all show alike. The expected values follow from the workflows, and not from any of those."""

import contextlib
import dataclasses
import datetime as dt
import json
import os
import pathlib
import pty
import re
import subprocess
import termios
from collections.abc import Iterator
from typing import Any

import pytest
from harness import BIN, PATIENCE, ROOT, eventually

import tutti
from tutti.testing import Node

FLOWS = """
import tutti

@tutti.step
def invert(n: int) -> float:
    return 1 / n

@tutti.step
def months(year: int) -> list[str]:
    return [f"{year}-07", f"{year}-08"]

@tutti.step
def totals() -> list[float]:
    return [26.3, 0.0]

@tutti.step
def describe(month: str, total: float) -> float:
    return 1 / total

@tutti.workflow
def traced(n: int = 1) -> float:
    return invert(n) + 1

@tutti.workflow
def rain(year: int = 2015) -> list[float]:
    rows = tutti.each(months(year), totals(), rows=True, name="each")
    return [describe(month, total) for month, total in rows]

@tutti.workflow(dynamic=True)
def search(tolerant: bool = False) -> float:
    best = 0.0
    for n in (2, 0, 1):
        try:
            best = max(best, invert(n))
        except ZeroDivisionError:
            if not tolerant:
                raise
    return best
"""
DAG = """
import datetime
from airflow.sdk import DAG, task

with DAG("tasks", schedule="@hourly", start_date=datetime.datetime(2099, 1, 1), params={"n": 1}):
    task(task_id="größe")(lambda params: 1 / params["n"])()
"""
FAILS = "type: shell, retry: {errors: 0}, script: 'echo no rates >&2; exit 3'"
# The schedules are for a distant year, so that they start no runs of their own.
DEFINITIONS = {
    "hourly": "schedule: {cron: '0 0 * * * ? 2099', timezone: Europe/Berlin}, region: us, "
    "jobs: [job: {id: a, type: noop}]",
    "daily": "schedule: {cron: '0 0 14 * * ? 2099'}, jobs: [job: {id: a, type: noop}]",
    "child": f"jobs: [job: {{id: load, {FAILS}}}]",
    "parent": "schedule: {cron: '0 0 6,18 * * ? 2099'}, jobs: [subworkflow: {id: call, workflow_id: child}]",
    "stores": "jobs: [foreach: {id: all, max_failures: all, loop_params: {region: [eu], store: [7, 8]}, "
    f"jobs: [job: {{id: fit, {FAILS}}}]}}]",
    "retried": "jobs: [job: {id: a, type: shell, retry: {errors: 1, backoff: 2s}, script: 'sleep 0.5; exit 3'}]",
    "queued": "run_strategy: sequential, jobs: [job: {id: a, type: sleep, sleep_seconds: 3600}]",
}
# 2026-01-05 13:00 UTC
RUN_TS = 1_767_618_000_000
DAY = "2026-01-05"
DIVISION = r"ZeroDivisionError: (float )?division by zero \(flows\.py:\d+ in \w+\)"
NO_RATES = "The process ended with exit code 3: no rates"


@dataclasses.dataclass(frozen=True)
class Case:
    workflow: str
    instance: int
    status: str
    inputs: dict[str, Any] = dataclasses.field(default_factory=dict)
    time: str = DAY
    cause: str = ""  # A pattern.
    waits: dict[str, int] = dataclasses.field(default_factory=dict)  # At least, in ms.
    worked_ms: int = 0  # At least.


CASES = [
    Case("traced", 1, "SUCCEEDED", {"n": 4}),
    Case("traced", 2, "FAILED", {"n": 0}, cause=f"invert: {DIVISION}"),
    Case("rain", 1, "FAILED", {"year": 2012}, cause=rf"describe \[2012-08\]: {DIVISION}"),
    Case("search", 1, "FAILED", {"tolerant": False}, cause=rf"invert#\d+ \[n=0\]: {DIVISION}"),
    Case("search", 2, "SUCCEEDED", {"tolerant": True}),
    Case("hourly", 1, "SUCCEEDED", {"region": "eu"}, f"{DAY} 14:00 Europe/Berlin"),
    Case("daily", 1, "SUCCEEDED"),
    Case("child", 1, "FAILED", cause=f"load: {NO_RATES}"),
    Case("parent", 1, "FAILED", time=f"{DAY} 13:00 UTC", cause=f"call/load: {NO_RATES}"),
    Case(
        "stores", 1, "FAILED", cause=rf"fit \[eu, store=7\]: {NO_RATES}; 2 of 2 iterations failed"
    ),
    Case("retried", 1, "FAILED", cause="a: .*exit code 3", waits={"retry": 2000}, worked_ms=500),
    Case(
        "tasks",
        1,
        "FAILED",
        {"n": 0, "conf": "{}"},
        f"{DAY} 13:00 UTC",
        cause=r"größe: ZeroDivisionError: division by zero \(tasks\.py:6 in <lambda>\)",
    ),
    Case("queued", 2, "CREATED", waits={"queue": 1}),
]
each_case = pytest.mark.parametrize(
    "case", CASES, ids=lambda case: f"{case.workflow}-{case.instance}"
)


def run_program(node: Node, *words: object, stdin: str = "", **variables: str) -> str:
    done = subprocess.run(
        [BIN / "tutti", *map(str, words)],
        input=stdin,
        env=os.environ | {"TUTTI_SERVER": node.url} | variables,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert done.returncode in (0, 1), done.stderr
    return done.stdout


def cli(node: Node, *words: object) -> str:
    return run_program(node, *words, "-o", "text")


def on_terminal(node: Node, *words: object) -> str:
    screen, terminal = pty.openpty()
    termios.tcsetwinsize(terminal, (50, 250))
    variables = {"TUTTI_SERVER": node.url, "NO_COLOR": "1"}
    with subprocess.Popen([BIN / "tutti", *map(str, words)], stdout=terminal, env=variables):
        os.close(terminal)
        shown = b""
        with contextlib.suppress(OSError):  # The program has closed the terminal.
            while part := os.read(screen, 4096):
                shown += part
    os.close(screen)
    return shown.decode().replace("\r", "")


def mcp(node: Node, tool: str, **arguments: object) -> Any:
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/call"}
    line = json.dumps(request | {"params": {"name": tool, "arguments": arguments}})
    result = json.loads(run_program(node, "mcp", stdin=line + "\n"))["result"]
    assert not result.get("isError"), result
    return json.loads(result["content"][0]["text"])


def texts(values: list[dict[str, Any]]) -> dict[str, str]:
    return {value["name"]: value["text"] for value in values}


def start(node: Node, workflow: str, inputs: dict[str, Any], *flags: str) -> None:
    params = [
        f"--param={name}={value if isinstance(value, str) else json.dumps(value)}"
        for name, value in inputs.items()
    ]
    run_program(node, "run", workflow, f"--param=RUN_TS={RUN_TS}", *params, *flags)


def push_dag(node: Node, project: pathlib.Path) -> None:
    (dags := project / "airflow/dags").mkdir(parents=True)
    (dags / "tasks.py").write_text(DAG)
    run_program(
        node,
        "push",
        dags,
        TUTTI_PYTHON=str(ROOT / "build/airflow/bin/python"),
        PYTHONPATH=os.pathsep.join(
            str(ROOT / "sdk" / sdk / "src") for sdk in ("python", "airflow")
        ),
        AIRFLOW_HOME=str(project / "airflow_home"),
    )


def start_runs(node: Node, project: pathlib.Path) -> None:
    """web/tests/summary.spec.ts also calls this, to compare the pages of the same runs."""
    (project / "flows.py").write_text(FLOWS)
    run_program(node, "push", project / "flows.py")
    push_dag(node, project)
    for name, body in DEFINITIONS.items():
        file = project / f"{name}.yaml"
        file.write_text(f"workflow: {{id: {name}, owner: me, {body}}}")
        run_program(node, "push", file)
    start(node, "queued", {}, "--detach")
    for case in CASES:
        flag = "--detach" if case.status == "CREATED" else "--wait"
        start(node, case.workflow, case.inputs, flag)
    # A list learns of the end of a run a moment after its result.
    eventually(lambda: len(node.get("/runs?status=running")["elements"]) == 1)


@pytest.fixture(scope="module", name="node")
def node_with_runs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with Node() as node:
        start_runs(node, tmp_path_factory.mktemp("project"))
        yield node


def summary_of(node: Node, case: Case) -> Any:
    return node.get(f"/workflows/{case.workflow}/instances/{case.instance}/runs/1/tree/summary")


@each_case
def test_the_server_gives_the_time_inputs_durations_and_cause(node: Node, case: Case) -> None:
    summary = summary_of(node, case)
    assert (summary["status"], summary["workflow_version_id"]) == (case.status, 1)
    assert summary["logical_time"]["text"] == case.time
    assert texts(summary["inputs"]) == {name: json.dumps(x) for name, x in case.inputs.items()}
    assert re.fullmatch(case.cause, summary.get("failure", {}).get("text", ""))
    timing = summary["timing"]
    assert timing["worked_ms"] >= case.worked_ms
    assert all(timing["waits"][kind] >= least for kind, least in case.waits.items())
    run = node.get(f"/workflows/{case.workflow}/instances/{case.instance}/runs/1/progress")
    if case.status == "CREATED":
        assert timing["worked_ms"] == 0
    else:
        assert timing["worked_ms"] + timing["waited_ms"] == run["end_time"] - run["create_time"]


@each_case
def test_python_mcp_and_json_return_the_summary_of_the_server(node: Node, case: Case) -> None:
    def comparable(summary: Any) -> Any:
        omitted = ["failures", *["timing"] * (case.status == "CREATED")]
        return {name: value for name, value in summary.items() if name not in omitted}

    expected = comparable(summary_of(node, case))
    run = node.get_run(case.workflow, case.instance)
    assert comparable(run.summary()) == expected
    of_agent = mcp(node, "get_run", workflow=case.workflow, instance=case.instance)
    assert comparable(of_agent["summary"]) == expected
    printed = run_program(node, "get", case.workflow, case.instance, "-o", "json")
    assert comparable(json.loads(printed)["summary"]) == expected
    [listed] = [
        element
        for element in mcp(node, "list_runs", workflow=case.workflow)["elements"]
        if element["workflow_instance_id"] == case.instance
    ]
    assert listed["logical_time"] == expected["logical_time"]
    assert listed.get("timing") == expected.get("timing")
    assert listed.get("failure", {}).get("text") == expected.get("failure", {}).get("text")
    if case.cause:
        with pytest.raises(tutti.RunFailed, match=case.cause):
            run.result(PATIENCE)


@each_case
def test_the_commands_print_the_summary_and_nothing_generated(node: Node, case: Case) -> None:
    run = (case.workflow, case.instance)
    page, rows = on_terminal(node, "get", *run), cli(node, "runs", case.workflow)
    [row] = [line for line in rows.splitlines() if f" {case.workflow}/{case.instance} " in line]
    assert re.search(rf"date +{case.time}\n", page)
    assert f"  {case.time}  " in row
    assert all(f"{name} = {json.dumps(value)}\n" in page for name, value in case.inputs.items())
    assert not re.search("tutti_|RUN_DATE|SUCCEEDED +(result|items|project_files)", page)
    if case.status == "CREATED":
        assert re.search(r"worked 0ms, waited .* \(queue ", page)
        return
    ending = cli(node, "run", "watch", *run)
    assert f"{case.time}, version 1\n" in ending
    assert not re.search("SUCCEEDED +(result|items|project_files)", ending)
    [durations] = re.findall("worked .*", page)
    assert durations in ending
    if case.cause:
        cause = summary_of(node, case)["failure"]
        assert cause["text"] in page
        assert cause["text"] in row
        assert cause["text"] in ending
        headline, rows = cli(node, "why", *run).split("\n\n")[:2]
        assert cause["text"] in headline
        assert f"{cause['label']}: {cause['error']}" in rows
        assert not re.search("FATALLY_FAILED:|step result .* never started", rows)
        assert f"{cause['label']}: {cause['error']}" in cli(node, "run", "errors", *run)


def test_status_has_the_cause(node: Node) -> None:
    assert "describe [2012-08]: ZeroDivisionError" in cli(node, "status", "rain")


def test_a_step_has_its_arguments_and_a_traceback_with_the_paths_of_the_user(node: Node) -> None:
    run = node.get_run("rain", 1)
    path = run.summary()["failure"]["path"]
    step = run.summary(path)
    assert step == mcp(node, "get_step", workflow="rain", step=path)
    assert step["label"] == "describe [2012-08]"
    assert texts(step["inputs"]) == {"month": '"2012-08"', "total": "0.0"}
    assert re.findall('File "(.*)"', step["failure"]["traceback"]) == ["flows.py"]
    generated = [x for x in run.summary(path, generated=True)["inputs"] if x.get("is_generated")]
    assert {"python", "tutti_context"} <= texts(generated).keys()
    page = on_terminal(node, "get", "traced", 1, "invert")
    assert "Inputs\n  n = 4\n\nOutputs\n  value = 0.25\n\n" in page


def test_calls_count_as_steps_although_their_failures_are_caught(node: Node) -> None:
    [failure] = node.get_run("search", 2).summary()["failures"]
    assert not failure["is_fatal"]
    assert failure["text"] in cli(node, "run", "errors", "search", 2)
    statuses = re.findall(r"  (\w+)  invert#\d+\n", cli(node, "run", "watch", "search", 2))
    assert statuses == ["SUCCEEDED", "FATALLY_FAILED", "SUCCEEDED"]


@pytest.mark.parametrize("workflow", ["rain", "search", "parent"])
def test_an_agent_reads_the_log_of_a_failed_step_by_any_of_its_names(
    node: Node, workflow: str
) -> None:
    run = {"workflow": workflow, "instance": 1}
    error = "no rates" if workflow == "parent" else "ZeroDivisionError"
    names = {line["step_id"] for line in mcp(node, "read_logs", **run, find=error)["lines"]}
    cause = mcp(node, "get_run", **run)["summary"]["failure"]
    assert cause["path"] in names
    for step in {*names, cause["top_step_id"]} - {"result"}:
        assert error in mcp(node, "read_step_log", **run, step=step)["text"]


def test_the_wait_for_a_process_slot_is_no_work() -> None:
    job = "job: {id: a, type: shell, script: sleep 1}"
    loop = f"foreach: {{id: all, loop_params: {{n: [1, 2]}}, jobs: [{job}]}}"
    with Node("--process-slots", "1") as node:
        run_program(node, "run", "-", stdin=f"workflow: {{id: slots, owner: me, jobs: [{loop}]}}")
        run = node.get_run("slots", 1)
        timings = [run.summary(f"all[n={n}]/a")["timing"] for n in (1, 2)]
        second = max(timings, key=lambda timing: timing["waited_ms"])
        assert second["waits"]["process"] >= 500
        assert second["worked_ms"] >= 500
        iteration = run.summary(f"all[n={timings.index(second) + 1}]")
        assert iteration["timing"]["waits"]["process"] == second["waits"]["process"]
        assert run.summary()["timing"]["worked_ms"] >= 2000


SEARCH = """
import pathlib
import tutti

@tutti.step(retries=0)
def trial(n: int, directory: str) -> int:
    with open(f"{directory}/calls", "a") as calls:
        print(n, file=calls)
    return n // (n != 2 or pathlib.Path(directory, "fixed").exists())

@tutti.step
def rank(scores: list[int]) -> list[int]:
    return sorted(scores)

@tutti.workflow(dynamic=True)
def trials(directory: str) -> list[int]:
    futures = [trial.submit(n, directory) for n in (1, 2, 3)]
    return rank([future.result() for future in futures if future.exception() is None])
"""


def test_a_restart_of_the_failed_calls_repeats_those_that_were_caught(
    node: Node, tmp_path: pathlib.Path
) -> None:
    (tmp_path / "search.py").write_text(SEARCH)
    run_program(node, "push", tmp_path / "search.py")
    start(node, "trials", {"directory": str(tmp_path)}, "--wait")
    assert node.get_run("trials", 1).result(PATIENCE) == [1, 3]
    assert "tutti restart trials/1 --failed\n" in cli(node, "run", "errors", "trials", 1)
    for attempt, expected in [(2, [1, 3]), (3, [1, 2, 3])]:
        assert "restarted 1 call of" in cli(node, "restart", "trials/1", "--failed")
        assert node.get_run("trials", 1, attempt).result(PATIENCE) == expected
        (tmp_path / "fixed").touch()
    assert sorted((tmp_path / "calls").read_text().split()) == ["1", "2", "2", "2", "3"]
    assert "failures" not in node.get_run("trials", 1).summary()
    assert "no call of trials/1/result has failed" in cli(node, "restart", "trials/1", "--failed")


def test_suggested_restarts_take_the_latest_version_once_there_is_a_newer_one(node: Node) -> None:
    def push(description: str) -> None:
        body = f"description: {description}, {DEFINITIONS['stores']}"
        run_program(node, "push", "-", stdin=f"workflow: {{id: fixed, owner: me, {body}}}")

    def offers() -> list[bool]:
        commands = [["status"], ["why"], ["run", "watch"], ["run", "errors"]]
        return [" --version latest" in cli(node, *words, "fixed") for words in commands]

    push("broken")
    start(node, "fixed", {}, "--wait")
    eventually(lambda: "tutti restart" in cli(node, "status", "fixed"))
    assert offers() == [False] * 4
    push("repaired")
    assert offers() == [True] * 4


def test_the_commands_show_the_last_status_the_note_and_the_source(node: Node) -> None:
    assert re.search(r"^rain .* FAILED", cli(node, "workflow", "list"), re.MULTILINE)
    node.request("PUT", "/workflows/daily/instances/1/runs/1/note", {"text": "asked the vendor"})
    assert "  asked the vendor\n" in cli(node, "get", "daily", 1)
    assert "def describe(" in mcp(node, "get_definition", workflow="rain")["source"]["text"]


def test_a_step_that_lacks_the_result_of_a_skipped_one_gets_no_advice_for_yaml(node: Node) -> None:
    run = node.submit("traced", {"n": 0})
    run.wait(PATIENCE)
    after_skip = run.skip_step("invert")
    after_skip.wait(PATIENCE)
    error = after_skip.summary()["failure"]["error"]
    assert "Step [invert] is SKIPPED and has no such output; restart that step" in error


def test_python_starts_a_run_later_and_cancels_such_a_start(node: Node) -> None:
    def waiting() -> dict[str, int]:
        starts = node.get("/workflows/traced/delayed-starts")["elements"]
        return {start["request_id"]: start["start_time"] for start in starts}

    tomorrow = dt.datetime.now(dt.timezone.utc).replace(microsecond=0) + dt.timedelta(days=1)
    first = node.submit_later("traced", tomorrow, {"n": 2})
    second = node.submit_later("traced", dt.timedelta(days=2), request_id="report")
    assert waiting()[first] == tomorrow.timestamp() * 1000
    assert round((waiting()[second] - waiting()[first]) / 3_600_000) == 24
    node.cancel_delayed_start("traced", "report")
    assert list(waiting()) == [first]
