"""With `reuse`, the steps of a run share an interpreter, and nothing else."""

import json

import pytest
from harness import eventually
from isolation_harness import definition, need_cgroup
from python_harness import MODES, SECRETS, Run, bundle, call, code, is_running, sandboxed, server  # noqa: F401

# ruff: noqa: F811

REUSE = {"reuse": True}


@pytest.fixture
def step(call):
    return lambda statements="pass", expression="None", **keys: call(
        "evaluate", {"statements": statements, "expression": expression}, REUSE, **keys
    )


def calls(run, *indexes):
    return [run.shown(index)["calls"] for index in indexes]


@MODES
def test_each_attempt_has_the_process_state_of_a_new_interpreter(server, step):
    files = {"flow.py": "import os\nos.environ['AT_IMPORT'] = 'x'\n", "late.py": ""}
    keys = {"bundle": bundle(server, files), "secrets": SECRETS}
    leave = step(
        "import flow; [path.touch() for path in places()]; os.environ.update(TRACE='x', LANG='x'); os.umask(0o777); os.chdir('/')",
        params={"only_first": "x"},
        **keys,
    )
    look = step(
        "import flow, late, tutti; print(os.environ['WORD'], open(os.environ['FILE']).read(), file=sys.stderr)",
        "[sorted(os.environ), os.environ['LANG'], os.umask(0o22), [path.exists() for path in places()],"
        " os.path.samefile('.', os.environ['HOME']),"
        " tutti.current().step_id == os.environ['label'], sys.path, subprocess.getoutput('printenv TRACE AT_IMPORT')]",
        **keys,
    )
    cold = look | {"python": look["python"] | {"reuse": False, "warm": False}}
    run = Run(server, leave, look, cold).wait()
    assert calls(run, 0, 1, 2) == [1, 2, 1]
    assert run.shown(1)["value"] == run.shown(2)["value"]
    assert run.log(1, "stderr") == "*** ***\n"


def test_a_default_applies_to_the_python_steps_that_can_reuse_an_interpreter(node):
    def python(name, settings=None, **keys):
        return {
            "job": {"id": name, "python": {"function": "os:getpid", **(settings or {})}, **keys}
        }

    def reusing(steps):
        for one in steps:
            if "foreach" in one:
                yield from reusing(one["foreach"]["steps"])
            elif one["step"]["params"]["python"]["value"].get("reuse", {}).get("value"):
                yield one["step"]["id"]

    loop = {"ranges": {"i": {"to": 2}}}
    jobs = [
        python("plain"),
        python("own", {"reuse": False}),
        python("cold", {"warm": False}),
        python("warm", {"warm": True}),
        python("boxed", container={"image": "python"}),
        python("pod", kubernetes={"image": "python"}),
        {"foreach": loop | {"id": "inherits", "jobs": [python("inner")]}},
        {
            "foreach": loop
            | {"id": "overrides", "defaults": {"reuse": False}, "jobs": [python("fresh")]}
        },
    ]
    node.push("tutti: 1\n" + definition("defaulted", jobs, defaults=REUSE))
    assert set(reusing(node.get("/workflows/defaulted/versions/latest")["workflow"]["steps"])) == {
        "plain",
        "warm",
        "inner",
    }


def test_a_default_in_json_reuses_the_interpreter(node):
    params = {"python": {"type": "STRING_MAP", "value": {"function": "os:getpid"}}}
    steps = [
        {
            "step": {
                "id": "a",
                "type": "Python",
                "params": params,
                "transition": {"successors": {"b": "true"}},
            }
        },
        {"step": {"id": "b", "type": "Python", "params": params}},
    ]
    node.ok(
        "POST",
        "/workflows",
        {
            "properties": {"owner": "ana"},
            "workflow": {"id": "in_json", "defaults": REUSE, "steps": steps},
        },
    )
    node.ok(
        "POST",
        "/workflows/in_json/versions/active/actions/start",
        {"initiator": {"type": "manual"}},
    )
    path = "/workflows/in_json/instances/1/runs/1"
    eventually(lambda: node.get(f"{path}/status?wait_ms=5000")["status"] == "SUCCEEDED")
    assert (
        len(
            {
                node.get(f"{path}/steps/{name}/attempts/latest")["params"]["value"][
                    "evaluated_result"
                ]
                for name in "ab"
            }
        )
        == 1
    )


VISIT = "old = os.getcwd(); os.chdir('/usr'); os.chdir(old)"
IN_WORK_DIR = "os.path.realpath({}).replace(os.path.realpath(os.environ['TUTTI_WORK_DIR']), '')"


@pytest.mark.parametrize(
    ("module", "first", "expression", "is_reused"),
    [
        ("REGION = os.getenv('region')", "pass", "flow.REGION", False),
        ("os.environ.setdefault('region', 'default')", "pass", "os.environ['region']", False),
        ("OUT = os.path.abspath('out')", "pass", IN_WORK_DIR.format("flow.OUT"), False),
        (
            "import visitor; dict(os.environ); os.getenv('same')",
            "pass",
            IN_WORK_DIR.format("'.'"),
            True,
        ),
        ("os.mkdir('out'); os.chdir('out')", "pass", IN_WORK_DIR.format("'.'"), True),
        ("", "os.environ['TZ'] = 'JST-9'; time.tzset()", "time.localtime(0).tm_hour", True),
        ("", "signal.signal(15, print)", "signal.getsignal(15).__name__", True),
        (
            "signal.signal(15, print); os.environ['TZ'] = 'JST-9'; time.tzset()",
            "pass",
            "[signal.getsignal(15).__name__, time.tzname]",
            True,
        ),
        ("", "flow.generate(1)", "flow.generate(2)", False),
    ],
    ids=[
        "parameter",
        "default",
        "path",
        "visit",
        "subdirectory",
        "zone",
        "handler",
        "setup",
        "generated",
    ],
)
def test_a_later_step_gets_the_values_of_a_new_interpreter(
    node, step, module, first, expression, is_reused
):
    generate = (
        "def generate(n):\n    with open('made.py', 'w') as file:\n        file.write(f'N = {n}')\n"
        "    sys.path.append(os.getcwd())\n    return __import__('made').N\n"
    )
    files = {
        "flow.py": f"import os, signal, sys, time\n{module}\n{generate}",
        ".tutti/import-paths": "site-packages",
        "site-packages/visitor.py": f"import os; {VISIT}",
    }
    keys = {"bundle": bundle(node, files), "params": {"same": "x"}}
    look = step("import flow", expression, **keys | {"params": {"same": "x", "region": "own"}})
    run = Run(
        node,
        step(f"import flow; {first}", **keys),
        look,
        look | {"python": look["python"] | {"reuse": False, "warm": False}},
    ).wait()
    assert run.shown(1)["value"] == run.shown(2)["value"]
    assert calls(run, 1) == [1 + is_reused]
    assert ("interpreter, because" in run.log(0, "stderr") + run.log(1, "stderr")) != is_reused


@MODES
def test_an_output_file_that_is_left_open_is_complete(server, step):
    write = step("file = gzip.open('rows.gz', 'wt'); file.write('rows')", output_files=["rows.gz"])
    read = step(
        expression="gzip.open('rows.gz', 'rt').read()", input_files={"rows.gz": "s0/rows.gz"}
    )
    assert Run(server, write, read).wait().shown(1)["value"] == "rows"


def test_exit_handlers_run_when_a_later_step_needs_a_new_interpreter(node, step, tmp_path):
    run = Run(
        node,
        step(f"atexit.register(os.mkdir, '{tmp_path}/exited'); atexit.register(print, 'bye')"),
        step(params={"OMP_NUM_THREADS": 1}),
    ).wait()
    assert (calls(run, 1), (tmp_path / "exited").exists()) == ([1], True)


def test_other_runs_other_secrets_and_steps_without_reuse_get_other_interpreters(node, step, call):
    run = Run(
        node, step(secrets=SECRETS), step(), call("evaluate"), step(secrets=SECRETS), step()
    ).wait()
    assert calls(run, 0, 1, 2, 3, 4) == [1, 1, 1, 2, 2]
    eventually(lambda: not any(is_running(run.shown(index)["pid"]) for index in (3, 4)), 20)


def test_the_iterations_of_nested_loops_belong_to_their_run(node, step):
    inner = {
        "foreach": {
            "id": "inner",
            "concurrency": 1,
            "loop_params": {"j": [1, 2]},
            "jobs": [{"job": {"id": "a", **step()}}],
        }
    }
    jobs = [
        {"job": {"id": "first", "transition": ["outer"], **step()}},
        {
            "foreach": {
                "id": "outer",
                "concurrency": 1,
                "loop_params": {"i": [1, 2]},
                "jobs": [inner],
            }
        },
    ]
    for instance in (1, 2):
        node.run(definition("loops", jobs))
        assert (
            json.loads(
                node.tutti("logs", f"loops/{instance}/outer[2]/inner[2]/a", "-o", "text").stdout
            )["calls"]
            == 5
        )


@MODES
def test_the_interpreter_of_a_run_exits_before_its_parent_serves_another(
    server, start_node, step, code, mode
):
    node = start_node(*server.options, "--warm-processes", 1)
    litter = "os.path.isdir('/step') and open('/dev/shm/trace', 'w')"
    first = (
        Run(
            node,
            step(f"atexit.register(lambda: (open('{code}/exited-{mode}', 'w'), {litter}))"),
            {"type": "Shell", "command": "false", "retry": {"errors": 0}},
            step(),
        )
        .wait()
        .shown()
    )
    second = (
        Run(
            node,
            step(
                expression=f"[os.path.exists('{code}/exited-{mode}'), any(path.exists() for path in places())]"
            ),
        )
        .wait()
        .shown()
    )
    assert (second["parent"], second["calls"], second["value"]) == (
        first["parent"],
        1,
        [True, False],
    )


@pytest.mark.parametrize(
    ("statements", "logged"),
    [
        ("1 / 0", "ZeroDivisionError"),
        ("os._exit(3)", ""),
        ("subprocess.Popen(['sleep', '600'])", "has left a process"),
        ("threading.Thread(target=threading.main_thread().join).start()", "has left a thread"),
        ("sys.stderr = open('.log', 'w')", "redirected"),
    ],
)
def test_a_failure_or_a_leftover_discards_the_interpreter(node, step, statements, logged):
    run = Run(node, step(), step(statements), step(), step()).wait()
    assert calls(run, 0, 2, 3) == [1, 1, 2]
    assert logged in run.log(1, "stderr")


def test_an_interpreter_that_dies_between_steps_is_replaced(node, step, tmp_path):
    kill = {
        "type": "Shell",
        "working_dir": str(tmp_path),
        "command": "xargs kill -9 <pid; until xargs -I@ grep -q zombie /proc/@/status <pid; do sleep 0.02; done",
    }
    run = Run(
        node,
        step(f"file = open('{tmp_path}/pid', 'w'); file.write(str(os.getpid()))"),
        kill,
        step(),
    ).wait()
    assert (run.status(1), calls(run, 0, 2)) == ("SUCCEEDED", [1, 1])


@MODES
def test_a_stop_unwinds_the_step_that_is_running(server, step):
    run = Run(
        server,
        step(),
        step("try:\n show(**STATE); time.sleep(600)\nfinally:\n print('cleaned', file=sys.stderr)"),
        step(),
    )
    assert calls(run, 1) == [2]
    server.tutti("stop", run.name, 1)
    assert (run.wait().status(1), run.log(1, "stderr")) == ("STOPPED", "cleaned\n")


def test_a_timeout_ends_the_interpreter(node, step):
    run = Run(node, step(), step("time.sleep(600)", timeout="1s")).wait()
    assert run.status(1) == "TIMED_OUT"
    eventually(lambda: not is_running(run.shown(0)["pid"]))


def test_a_memory_limit_includes_what_earlier_steps_have_kept(sandboxed, step):
    need_cgroup("memory")
    run = Run(
        sandboxed, *[step("STATE[len(STATE)] = b'x' * (60 << 20)", sandbox={"memory_mb": 110})] * 3
    ).wait()
    assert "killed for memory" in run.timeline(1)
    assert calls(run, 0, 2) == [1, 1]


def test_reuse_is_never_ignored_silently(node, start_node, step, call):
    for job in (
        call("echo", python=REUSE | {"warm": False}),
        step(type="Python", kubernetes={"image": "python"}),
    ):
        assert (
            "remove python.reuse"
            in node.tutti(
                "push", node.file(definition("cold", [{"job": {"id": "a", **job}}])), code=None
            ).stderr
        )
    assert "reuse has no effect" in Run(start_node("--warm-processes", 0), step()).wait().log(
        0, "stderr"
    )
    assert "warm-memory" in Run(start_node("--warm-memory", "1MB"), step(), step()).wait().log(
        0, "stderr"
    )
