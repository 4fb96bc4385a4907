"""`tutti.approval`, `priority` and `on_late` on a node."""

import datetime
import json
import os
import subprocess
import urllib.request

from harness import BIN, PATIENCE, eventually, soon

HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
FLOW = """
import dataclasses, pathlib, typing, tutti

@dataclasses.dataclass
class Rollout:
    approver: str
    region: typing.Literal["eu", "us"]
    percent: int = 10

@tutti.step
def record(run_status: str, run_message: str) -> None:
    pathlib.Path("DIRECTORY", run_status).write_text(run_message)

@tutti.step(priority=7)
def deploy(region: str, percent: int, approver: str) -> None:
    pathlib.Path("DIRECTORY", "deployed").write_text(f"{region} {percent + 1} {approver}")

@tutti.workflow(priority=-3)
def release(version: str = "1.4") -> None:
    answer = tutti.approval("Ship ${version}?", inputs=Rollout, approvers=["ana"], timeout="1h",
                            notify=[record, tutti.shell("true")]).named("ship")()
    deploy(answer.region, answer.percent, answer.approver)

@tutti.workflow(due="DUE", on_late=[record, tutti.shell("echo late > DIRECTORY/shell")])
def absent(version: str) -> None:
    deploy("eu", 0, version)
"""


def test_an_approval_notifies_and_returns_its_inputs_and_a_late_run_is_reported(node, tmp_path):
    def tutti(*words):
        result = subprocess.run(
            [BIN / "tutti", *words],
            cwd=project,
            env=os.environ | {"TUTTI_SERVER": node.url, "TUTTI_USER": "ana"},
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    def written(name):
        return eventually(lambda: (tmp_path / name).exists() and (tmp_path / name).read_text())

    def priority_of(path):
        url = f"{node.url}/api/v3/workflows/release/instances/1/runs/1{path}"
        with HTTP.open(url, timeout=PATIENCE) as response:
            return json.load(response)["params"]["priority"]["evaluated_result"]

    project = tmp_path / "project"
    project.mkdir()
    due = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=12)
    (project / "flow.py").write_text(
        FLOW.replace("DIRECTORY", str(tmp_path)).replace("DUE", f"{due:%H:%M}")
    )
    tutti("push", "flow.py")
    tutti("run", "release", "-d")
    assert "needs approval at step ship: Ship 1.4?" in written("APPROVAL")
    (waiting,) = json.loads(tutti("step", "approvals", "release"))["elements"]
    assert waiting["inputs"] == [
        {"name": "region", "type": "string", "choices": ["eu", "us"]},
        {"name": "percent", "type": "integer", "default": 10},
    ]
    tutti("step", "approve", "release", "1", "ship", "-p", "region=us")
    assert written("deployed") == "us 11 ana"
    assert (priority_of(""), priority_of("/steps/deploy/attempts/1")) == (-3, 7)

    def set_near_deadline(second):
        body = json.dumps(
            {
                "properties": {
                    "due": f"{datetime.datetime.fromtimestamp(second, datetime.timezone.utc):%H:%M:%S}"
                }
            }
        )
        request = urllib.request.Request(
            f"{node.url}/api/v3/workflows/absent/properties",
            body.encode(),
            {"user": "ana", "Content-Type": "application/json"},
        )
        HTTP.open(request, timeout=PATIENCE).close()

    soon(set_near_deadline)
    assert "it has not started" in written("LATE")
    assert written("shell") == "late\n"
