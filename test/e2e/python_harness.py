"""Runs the functions of warm_jobs.py, or those of a bundle, as Python steps."""

import itertools
import json
import os
import pathlib
import shutil
import tempfile

import pytest
from harness import Node, eventually
from isolation_harness import definition, need_namespaces
from yaml_format import with_params

NUMBERS = itertools.count()
UNFINISHED = ("CREATED", "IN_PROGRESS")
WORD = "horse-battery-staple"
SECRETS = {"WORD": {"secret": "db"}, "FILE": {"secret": "db", "as": "file"}}
MODES = pytest.mark.parametrize("mode", ["node", "sandboxed"])


@pytest.fixture(scope="module")
def code():
    """A directory with warm_jobs.py that every user can read. It is in /tmp, which a warm sandbox replaces for each job."""
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        os.chmod(name, 0o777)
        os.chmod(shutil.copy(pathlib.Path(__file__).with_name("warm_jobs.py"), name), 0o644)
        yield pathlib.Path(name)


@pytest.fixture(scope="module")
def sandboxed(tmp_path_factory, code):
    need_namespaces()
    started = Node(
        tmp_path_factory.mktemp("sandboxed"),
        "--run-as",
        "ana=41001",
        "--sandbox-write",
        code,
        "--podman",
        "none",
    )
    yield started
    started.stop()


@pytest.fixture
def server(request, mode):
    return request.getfixturevalue(mode)


@pytest.fixture
def call(code):
    """`call("echo", {"x": 1}, timeout=5)` is a job that calls that function of warm_jobs.py."""

    def job(function, args=None, python=None, **keys):
        settings = {
            "function": f"warm_jobs:{function}",
            **({"args": args} if args else {}),
            **(python or {}),
        }
        return {
            "python": settings,
            "env": {"PYTHONPATH": str(code)},
            "retry": {"errors": 0, "platform": 0},
            "failure_mode": "IGNORE_FAILURE",
        } | keys

    return job


class Run:
    """Starts a workflow whose jobs s0, s1, ... run one after another."""

    def __init__(self, node, *jobs, name=None, owner="ana"):
        self.node = node
        self.name = name or f"p{next(NUMBERS)}"
        node.ok("PUT", "/secrets?name=db", {"value": WORD})
        steps = [
            {"id": f"s{index}", **with_params({"label": f"s{index}"}), **job}
            for index, job in enumerate(jobs)
        ]
        for step, following in itertools.pairwise(steps):
            step["transition"] = [following["id"]]
        node.push(definition(self.name, [{"job": step} for step in steps], owner))
        started = node.ok(
            "POST",
            f"/workflows/{self.name}/versions/active/actions/start",
            {"initiator": {"type": "manual"}},
        )
        self.instance = started["workflow_instance_id"]
        self.path = f"/workflows/{self.name}/instances/{self.instance}/runs/1"

    def wait(self):
        eventually(
            lambda: self.node.get(self.path + "/status?wait_ms=5000")["status"] not in UNFINISHED,
            120,
        )
        return self

    def attempt(self, index=0):
        return self.node.get(f"{self.path}/steps/s{index}/attempts/latest")

    def status(self, index=0):
        return self.attempt(index)["runtime_state"]["status"]

    def timeline(self, index=0):
        return "\n".join(event.get("message", "") for event in self.attempt(index)["timeline"])

    def log(self, index=0, stream="stdout"):
        response = self.node.call(
            "GET", f"{self.path}/steps/s{index}/attempts/latest/logs?stream={stream}"
        )
        return response.json["text"] if response.status == 200 else ""

    def shown(self, index=0):
        """What the job has printed; waits for it."""
        eventually(
            lambda: (
                self.log(index).endswith("\n")
                or self.node.get(self.path + "/status")["status"] not in UNFINISHED
            )
        )
        assert self.log(index), self.timeline(index) + self.log(index, "stderr")
        return json.loads(self.log(index))


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


def bundle(node, files):
    """Writes the files, and returns the value for the key `bundle`."""
    name = f"bundle{next(NUMBERS)}"
    for path, text in files.items():
        (node.folder / name / path).parent.mkdir(parents=True, exist_ok=True)
        (node.folder / name / path).write_text(text)
    return f"./{name}"


def metric(node, name):
    lines = node.call("GET", "/metrics", base="").body.decode().splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(name))
