"""Steps of given owners, and what this machine lets a sandbox do."""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import subprocess

import skips
from harness import eventually

RULES = "ana=41001|41003:41004, bob=41002, boss=41005|root, eve=daemon, nobody={owner}, bin={owner}, ghost={owner}"
NUMBERS = itertools.count()


def need_namespaces(*flags, **how):
    """Asks the kernel and not the server, so that a broken sandbox fails its tests."""
    if os.geteuid() != 0:
        skips.unsupported("switching users needs root")
    tried = subprocess.run(
        ["unshare", *flags, "-mpifn", "--mount-proc", "true"],
        capture_output=True,
        text=True,
        check=False,
        **how,
    )
    if tried.returncode != 0:
        skips.unsupported(f"the kernel forbids namespaces: {tried.stderr}")


def need_cgroup(controller):
    """Returns the folder below which steps get their groups."""
    top = pathlib.Path("/sys/fs/cgroup")
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, names, place = line.split(":", 2)
        if controller in names.split(",") and os.access(
            own := top / names / place.lstrip("/"), os.W_OK
        ):
            return own
    enabled = top / "cgroup.subtree_control"
    if not os.access(enabled, os.W_OK) or controller not in enabled.read_text().split():
        skips.unsupported(f"no cgroup with the controller {controller} may be made here")
    return top / "tutti-steps"


def processes_with(word):
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            found += [int(path.parent.name)] * (word.encode() in path.read_bytes())
    return found


def job(script, name="a", **keys):
    return {
        "job": {
            "id": name,
            "type": "shell",
            "retry": {"errors": 0, "platform": 0},
            "script": script,
        }
        | keys
    }


def definition(name, jobs, owner="ana", **keys):
    return "workflow: " + json.dumps({"id": name, "owner": owner, "jobs": jobs} | keys)


class Step:
    """Starts a workflow of one shell step."""

    def __init__(self, node, script, owner="ana", **keys):
        self.node = node
        self.name = f"w{next(NUMBERS)}"
        pushed = node.call(
            "POST",
            "/workflows/yaml",
            self.source(script, owner, keys),
            {"Content-Type": "application/yaml"},
        )
        assert pushed.status == 200, pushed.body
        node.ok(
            "POST",
            f"/workflows/{self.name}/versions/active/actions/start",
            {"initiator": {"type": "manual"}},
        )
        self.run = f"/workflows/{self.name}/instances/1/runs/1"

    def source(self, script, owner, keys):
        return definition(self.name, [job(script, **keys)], owner)

    def attempt(self):
        return self.node.get(self.run + "/steps/a/attempts/1")

    @functools.cached_property
    def end(self):
        """The ended attempt as JSON text."""
        eventually(
            lambda: (
                self.node.get(self.run + "/status?wait_ms=5000")["status"]
                not in ("CREATED", "IN_PROGRESS")
            )
        )
        return json.dumps(self.attempt())

    @property
    def status(self):
        return json.loads(self.end)["runtime_state"]["status"]

    def log(self):
        return self.node.tutti("logs", f"{self.name}/1/a", code=None).stdout

    def output(self):
        assert self.status == "SUCCEEDED", json.loads(self.end)["timeline"]
        return self.log()

    def ready(self):
        eventually(lambda: "ready" in self.log())
        return self

    def stop(self):
        self.node.tutti("stop", self.name, 1)
        assert self.status == "STOPPED"


class StrictStep(Step):
    def source(self, script, owner, keys):
        return "tutti: 1\n" + definition(
            self.name, [{"job": job("", **keys)["job"] | {"script": script}}], owner
        )
