"""`python -m tutti`, in an interpreter without what Windows lacks. The `tutti` program is the reference."""

import json
import os
import subprocess
import sys

import pytest
from harness import BIN, PATIENCE, free_address
from login_harness import LoginNode

WITHOUT_UNIX = """
import os, runpy, signal, sys, time
sys.modules.update(dict.fromkeys(["fcntl", "grp", "pwd", "resource", "termios", "readline"]))
for module, names in ((os, "environb fork register_at_fork getuid geteuid killpg pread setsid sysconf wait sched_getaffinity O_CLOEXEC"),
                      (signal, "SIGKILL SIGHUP SIGALRM SIGPIPE setitimer pthread_sigmask"), (time, "tzset")):
    for name in names.split():
        delattr(module, name)
sys.path[0] = os.getcwd()
runpy.run_module("tutti", run_name="__main__")
"""
FLOW = """
import pathlib, sys, tutti
print("imported")

@tutti.step
def divide(n: int) -> int:
    print("12 \\u2797", n)
    print("careful", file=sys.stderr)
    return 12 // n

@tutti.workflow
def shares(ns: list[int]) -> list[int]:
    return [divide(n) for n in tutti.each(ns)]

@tutti.step
def read(path: pathlib.Path) -> str:
    return path.read_text()

@tutti.workflow
def upload(path: pathlib.Path) -> str:
    return read(path)
"""


class Laptop:
    def __init__(self, home):
        self.home = home
        self.variables = {
            name: value
            for name, value in os.environ.items()
            if name not in ("XDG_CONFIG_HOME", "HOME", "USER")
        }

    def _run(self, command, code, **variables):
        done = subprocess.run(
            command,
            cwd=self.home,
            env=self.variables | variables,
            input="",
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done

    def python(self, *words, code=0, **variables):
        return self._run(
            [sys.executable, "-c", WITHOUT_UNIX, *words],
            code,
            USERPROFILE=str(self.home),
            **variables,
        )

    def native(self, *words, code=0):
        return self._run([BIN / "tutti", *words], code, HOME=str(self.home))


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = LoginNode(tmp_path_factory.mktemp("node"), "--shards", 1, "--python", "python3")
    yield node
    node.stop()


@pytest.fixture(scope="module")
def laptop(server, tmp_path_factory):
    laptop = Laptop(home := tmp_path_factory.mktemp("home"))
    (home / "my flows").mkdir()
    (home / "my flows/flow.py").write_text(FLOW, newline="\r\n")
    (home / "token").write_text(server.admin_token + "\r\n", encoding="utf-16")
    laptop.python("login", server.url, "--token-file", "token", "--context", "team")
    return laptop


def test_a_login_is_stored_like_that_of_the_program(laptop, server, tmp_path):
    (tmp_path / "token").write_text(server.admin_token)
    Laptop(tmp_path).native("login", server.url, "--token-file", "token", "--context", "team")
    laptop.python("login", code=4, TUTTI_TOKEN="wrong")
    ours, theirs = (home / ".config/tutti/contexts.json" for home in (laptop.home, tmp_path))
    assert (json.loads(ours.read_text()), ours.stat().st_mode) == (
        json.loads(theirs.read_text()),
        theirs.stat().st_mode,
    )


def test_push_run_logs_and_debug(laptop):
    pushed = json.loads(laptop.python("push", "my flows/flow.py").stdout)["pushed"]
    assert pushed == [
        {"workflow_id": name, "workflow_version_id": 1} for name in ("shares", "upload")
    ]
    assert json.loads(laptop.python("run", "my flows/flow.py:shares", "-p", "ns=[3]").stdout)[
        "result"
    ] == [4]
    for words in (
        ["shares"],
        ["shares/1/each_n[n=3]", "divide", "-f"],
        ["shares", "latest", "each_n[1]/divide", "--stderr"],
    ):
        ours = laptop.python("logs", *words)
        assert (
            "careful" in ours.stdout + ours.stderr
            and ours.stdout == laptop.native("logs", *words).stdout
        )
    assert (
        "ZeroDivisionError"
        in laptop.python("run", "shares", "-p", "ns=[0]", "--watch", code=1).stdout
    )
    debugged = laptop.python("debug", "shares", code=1, PYTHONIOENCODING="cp1252")
    assert "12 \\u2797 0" in debugged.stdout and "ZeroDivisionError" in debugged.stderr


def test_a_file_of_a_project_runs_as_a_trial(laptop, tmp_path):
    for name, text in {
        "tutti.yaml": "project: {name: sales}",
        "flow.py": FLOW,
        "in.txt": "rows",
        ".tuttiignore": "in.txt",
    }.items():
        (tmp_path / name).write_text(text)
    summary = json.loads(
        laptop.python(
            "run", f"{tmp_path}/flow.py:upload", "--file", f"path={tmp_path}/in.txt"
        ).stdout
    )
    assert (summary["workflow_id"], summary["result"]) == ("upload.trial-ana", "rows")


def test_params_get_the_same_types_and_values(laptop, server):
    declared = {"a": "x", "b": 1, "c": 0.5, "d": False, "e": ["x"], "f": [0.5], "g": {"k": "v"}}
    workflow = {
        "id": "typed",
        "params": declared,
        # A param that only the script names gets its type from the value.
        "jobs": [{"job": {"id": "show", "type": "shell", "script": 'echo "$h $i $j $k $l $m $n"'}}],
    }
    (laptop.home / "typed.yaml").write_text(f"tutti: 1\nworkflow: {json.dumps(workflow)}")
    laptop.native("push", "typed.yaml")
    texts = [
        "a=12",
        "b=007",
        "c=1",
        "d=True",
        "e=[1.10,true]",
        "f=[]",
        'g={"k":1}',
        "h=3.10",
        "i=4",
        'j="4"',
        "k=$$5=",
        "l=[1]",
        "m=NaN",
        "n=null",
    ]
    for program in (laptop.native, laptop.python):
        program("run", "typed", *(word for text in texts for word in ("-p", text)))
    theirs, ours = (
        server.get(f"/workflows/typed/instances/{number}/runs/1")["params"] for number in (1, 2)
    )
    for name in (text[0] for text in texts):
        assert ours[name] | {"evaluated_time": 0} == theirs[name] | {"evaluated_time": 0}


@pytest.mark.parametrize(
    ("words", "code"),
    [
        (["run", "missing.py"], 4),
        (["push", "missing.py"], 2),
        (["run", "my flows/flow.py"], 2),
        (["push", "my flows/flow.py:other"], 4),
        (["run", "shares", "-p", "ns"], 2),
        (["run", "shares", "--trial"], 2),
        (["debug", "shares", "--attempt", "1"], 2),
        (["login", f"http://{free_address()}"], 3),
    ],
    ids=range(8),
)
def test_errors_have_the_same_exit_codes(laptop, words, code):
    laptop.native(*words, code=code)
    assert "Traceback" not in laptop.python(*words, code=code).stderr
