"""Local processes: their logs, outputs, slots and files."""

import json
import os
import re
import shutil
import signal
import sys
import time

from harness import eventually


def workflow(name, **scripts):
    return (
        f"workflow:\n  id: {name}\n  owner: ana\n  run_strategy: parallel\n  dag: sequential\n  jobs:\n"
        + "".join(
            f"    - job: {{id: {step}, type: shell, retry: {{errors: 0}}, script: {json.dumps(text)}}}\n"
            for step, text in scripts.items()
        )
    )


def attempt(name):
    return f"/workflows/{name}/instances/1/runs/1/steps/a/attempts/1"


def test_the_traceback_of_a_python_step_is_shown_with_its_indentation(node):
    ran = node.run(
        workflow("python", a=f"#!{sys.executable}\nprint('begun')\nint('x')\n"),
        "-o",
        "text",
        code=None,
    )
    assert "|     int('x')" in ran.stdout
    for follow in ((), ("-f",)):
        both = node.tutti("logs", "python", 1, "a", *follow)
        assert both.stdout == "begun\n"
        assert "ValueError" in both.stderr
    assert node.tutti("logs", "python/1/a", "--stdout").stderr == ""
    assert node.tutti("logs", "python/1/a", "--stderr").stdout == both.stderr
    found = node.tutti("logs", "python/1/a", "--find", "valueerror", "--times").stdout
    assert re.fullmatch(r"[\d-]{10} [\d:]{8} UTC  ValueError.*\n", found)


def test_quotes_in_the_first_line_of_a_script_are_left_to_env(node):
    node.run(workflow("quoted", a='#!/usr/bin/env -S WORDS="a b" sh\r\nprintenv WORDS'))
    assert node.tutti("logs", "quoted/1/a").stdout == "a b\n"


def test_lines_can_be_read_at_once_and_have_their_times(node, tmp_path):
    node.run(
        workflow(
            "times",
            a=f"#!{sys.executable}\nimport os, time\nprint('one')\n"
            f"while not os.path.exists('{tmp_path}/go'): time.sleep(0.02)\ntime.sleep(0.02)\nprint('two')",
        ),
        "-d",
    )
    eventually(lambda: node.call("GET", attempt("times") + "/logs").json.get("text") == "one\n")
    between = time.time() * 1000
    (tmp_path / "go").touch()
    node.tutti("run", "watch", "times")
    one, two = node.get(attempt("times") + "/logs?times=true")["times"]
    assert one <= between < two
    used = node.get(attempt("times"))["process"]
    assert used["node"] == node.get("/node")["node"]
    assert used["cpu_ms"] > 0
    assert used["peak_memory_bytes"] > 2**20


def test_a_long_log_is_searched_whole_and_its_true_end_is_shown(node):
    script = "echo errors=0; seq 900000; printf 'KeyError: \\377\\n'; echo the end; false"
    assert "| the end" in node.run(workflow("long", a=script), "-o", "text", code=None).stdout
    logs = attempt("long") + "/logs"
    (error,) = node.get(logs + "/matches?errors=true")["matches"]
    assert node.get(f"{logs}?offset={error['offset']}")["text"] == "KeyError: \ufffd\nthe end\n"
    found = node.tutti("logs", "long/1/a", "--find", "1656").stdout.split()
    assert found == [x for x in map(str, range(900000)) if "1656" in x]
    assert node.call("GET", logs + "/matches").status == 400


def test_logs_and_outputs_of_earlier_runs_are_in_reach_after_a_restart(node, tmp_path):
    node.run(
        workflow(
            "again",
            a="""echo 5 rows; echo '{"n": 5, "names": ["x"]}' > $TUTTI_OUTPUT""",
            b=f"cat {tmp_path}/mended",
        ),
        code=None,
    )
    (tmp_path / "mended").write_text("fine\n")
    node.tutti("restart", "again", 1)
    node.tutti("run", "watch", "again")
    assert node.tutti("logs", "again/1/a").stdout == "5 rows\n"
    assert node.tutti("logs", "again/1/b").stdout == "fine\n"
    assert "No such file" in node.tutti("logs", "again/1/b", "--run", 1).stderr
    run = "/workflows/again/instances/1/runs/2"
    assert node.get(run + "/outputs")["outputs"] == {"a": {"n": 5, "names": ["x"]}}
    assert node.get(run + "/steps/a/outputs")["workflow_run_id"] == 1
    assert node.get(run + "/steps/b/outputs")["outputs"] == {}
    assert node.call("GET", run + "/steps/c/outputs").status == 404


def test_why_names_the_steps_that_have_the_slots(start_node):
    node = start_node("--process-slots", 1, "--orphan-grace", "0s")
    node.run(workflow("wild", a="sleep 600"), "-d")
    eventually(lambda: node.get("/node")["process_slots_taken"] == 1)
    node.run(workflow("hello", a="true"), "-d")
    eventually(lambda: node.get("/node")["waiting_steps"] == 1)
    assert "1 of 1 process slots are in use by wild/1/a" in node.tutti("why", "hello").stdout
    freed = time.time() * 1000
    node.tutti("stop", "--kill", "wild", 1)
    node.tutti("run", "watch", "hello")
    assert node.get(attempt("hello"))["runtime_state"]["execute_time"] >= freed
    eventually(
        lambda: node.get("/node")["process_slots_taken"] == node.get("/node")["waiting_steps"] == 0
    )


def loop(count, script):
    return f"""workflow:
  id: many
  owner: ana
  jobs:
    - foreach:
        id: loop
        concurrency: 20
        ranges: {{i: {{from: 0, to: {count}}}}}
        jobs: [{{job: {{id: a, type: shell, retry: {{platform: 0}}, script: "{script}"}}}}]
"""


def test_an_ended_attempt_is_one_file(start_node):
    node = start_node()
    node.run(loop(30, "echo out; echo err >&2; touch left"))
    eventually(lambda: not any((node.data / "runs").iterdir()))
    assert [x.is_file() for x in node.data.glob("ended/*/*")] == [True] * 30


def test_quick_steps_run_exactly_once_while_the_node_is_killed(start_node, tmp_path):
    ran = tmp_path / "ran"
    ran.touch()
    node = start_node()
    node.run(loop(400, f"echo $i >> {ran}"), "-d")
    for count in (50, 150, 250):
        eventually(lambda count=count: len(ran.read_text().split()) >= count)
        node.stop(signal.SIGKILL)
        node = start_node(folder=node.folder)
    node.tutti("run", "watch", "many")
    assert sorted(map(int, ran.read_text().split())) == list(range(400))


def test_a_filling_disk_is_reported_and_loses_logs_only_with_a_retention(start_node, tmp_path):
    disk = shutil.disk_usage(tmp_path)
    # Root may also use the blocks that the file system reserves.
    free = disk.total - disk.used if os.geteuid() == 0 else disk.free
    node = start_node(
        "--reserve-disk-bytes", f"{(free - min(free // 3, disk.total // 40)) >> 20}MB"
    )
    # The day appears with its logs, since the node removes an empty one. The newest 100 are spared.
    (tmp_path / "day").mkdir()
    for name in ["old", *range(100)]:
        (tmp_path / f"day/{name}").touch()
    os.utime(tmp_path / "day/old", (1, 1))
    (node.data / "ended").mkdir(exist_ok=True)
    old = (tmp_path / "day").rename(node.data / f"ended/{int(time.time()) // 86400 - 2}") / "old"
    node.run(workflow("new", a="echo kept"))
    assert "is filling up" in node.tutti("status", code=None).stdout
    assert "run-retention" in node.tutti("admin", "doctor", code=None).stdout
    assert old.exists()
    node.tutti("cluster", "set", "run-retention=90d", "step-log-retention=30d", "--force")
    node.run(workflow("newer", a="true"))
    eventually(lambda: "step-logs-dropped" in node.log.read_text())
    assert not old.exists()
    assert node.tutti("logs", "new/1/a").stdout == "kept\n"


def test_jobs_beyond_the_queue_of_a_node_begin_as_soon_as_there_is_room(start_node, tmp_path):
    node = start_node("--process-slots", "1")
    script = f"until [ -e {tmp_path}/go ]; do sleep 0.02; done"
    node.ok(
        "POST",
        "/workflows",
        {
            "properties": {
                "owner": "ana",
                "run_strategy": {"rule": "PARALLEL", "workflow_concurrency": 100},
            },
            "workflow": {
                "id": "many",
                "steps": [
                    {
                        "step": {
                            "id": "a",
                            "type": "Shell",
                            "params": {"script": {"type": "STRING", "value": script}},
                        }
                    }
                ],
            },
        },
    )
    # Together they are larger than the queue of any machine.
    start = {
        "initiator": {"type": "MANUAL"},
        "run_params": {"no-variable": {"type": "STRING", "value": "x" * 300_000}},
    }
    for _ in range(70):
        node.ok("POST", "/workflows/many/versions/latest/actions/start", start)
    eventually(lambda: "process slots is full" in node.tutti("why", "many", 70).stdout)
    (tmp_path / "go").touch()
    # After a minute the steps would ask by themselves.
    eventually(
        lambda: not any(node.get("/workflows/many/overview")["nonterminal_instances"].values()),
        seconds=50,
    )
    assert node.get("/workflows/many/instances/70/runs/1/status")["status"] == "SUCCEEDED"


def test_a_process_that_outlives_its_node_keeps_its_slot(start_node, tmp_path):
    node = start_node("--process-slots", "1")
    script = (
        f"mkdir {tmp_path}/slot || touch {tmp_path}/crowded; until [ -e {tmp_path}/go ]; do sleep 0.02; done; "
        f"rmdir {tmp_path}/slot"
    )
    names = [f"slot_{number}" for number in range(12)]
    for name in names:
        node.push(workflow(name, a=script))
        node.ok(
            "POST",
            f"/workflows/{name}/versions/latest/actions/start",
            {"initiator": {"type": "MANUAL"}},
        )
    eventually((tmp_path / "slot").exists)
    for _ in range(2):
        node.stop(signal.SIGKILL)
        node = start_node("--process-slots", "1", folder=node.folder)
        eventually(
            lambda node=node: (
                (tmp_path / "crowded").exists() or node.get("/node")["waiting_steps"] == 11
            )
        )
    (tmp_path / "go").touch()
    assert not (tmp_path / "crowded").exists()
    for name in names:
        eventually(
            lambda name=name: (
                node.get(f"/workflows/{name}/instances/1/runs/1/status")["status"] == "SUCCEEDED"
            )
        )


def test_a_step_that_prints_its_environment_keeps_its_outputs(node):
    dumps = f"env; export -p; set; bash -c 'declare -p'; {sys.executable} -c 'import os; print(os.environ)'"
    outputs = """echo $MAESTRO_OUTPUT_START '{"n": 5}' $MAESTRO_OUTPUT_END"""
    node.run(workflow("env", bare=dumps, a=f"{dumps}; {outputs}; {dumps}", b="test $a__n = 5"))


def test_a_step_that_is_terminated_for_an_invalid_external_id_cannot_succeed(node):
    script = "trap 'exit 0' TERM; printf 'a\\tb\\n' > $TUTTI_EXTERNAL_ID_FILE; sleep 600 & wait"
    node.run(workflow("invalid_id", a=script), code=1)
    assert "TUTTI_EXTERNAL_ID_FILE must contain" in json.dumps(
        node.get(attempt("invalid_id"))["timeline"]
    )
