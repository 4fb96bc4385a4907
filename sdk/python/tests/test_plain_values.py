"""Clients, workers and workflows of release 0.3.0 exchange values with those of this version."""

import io
import json
import os
import pathlib
import subprocess
import sys
import zipfile

import boundaries
from boundaries import START
from harness import PATIENCE
from skips import unsupported

SUMMARY = ["2026-03-29T00:00:00+01:00", None, list(range(12)), [1.5, 2.25]]
RELEASED_PROGRAM = """
import json, sys, threading
import boundaries, tutti
from tutti.workers.serve import serve

client, stop = tutti.Client(sys.argv[1]), threading.Event()
threading.Thread(target=serve, args=[boundaries.receive], kwargs={"server": sys.argv[1], "stop": stop, "grace": 0}).start()
try:
    print(json.dumps([boundaries.summary(client.get_run(boundaries.reporting).result()),
                      str(client.get_run(boundaries.pickling).result(trust=True)), client.get_run("delegating").result()]))
finally:
    stop.set()
client.push(tutti.workflow(id="released")(boundaries.reporting.function))
"""


def test_readers_of_this_version_get_the_exact_form(node):
    assert node.start(boundaries.calling).result(PATIENCE) == "Europe/Berlin ['arrays', 'at', 'prices'] 1.5"
    run = node.get_run(boundaries.reporting)
    report = run.result(PATIENCE)
    assert (boundaries.summary(report), report.at.tzinfo, "note" in report.model_fields_set) == (SUMMARY, START.tzinfo, False)
    plain = json.loads(run.outputs()["result"]["value"])
    assert (list(plain), plain["at"], len({ref["sha256"] for ref in plain["arrays"]})) == (["at", "note", "arrays", "prices"], SUMMARY[0], 12)
    with node.serving(boundaries.receive):
        assert node.start(boundaries.delegating).result(PATIENCE) == [str(SUMMARY), SUMMARY[0], "Europe/Berlin Europe/Berlin False"]


def test_a_released_client_worker_and_workflow(node, tmp_path):
    archive = subprocess.run(["git", "archive", "--format=zip", "c1bb20b7", "src"], cwd=pathlib.Path(__file__).parents[1],
                             capture_output=True, check=False)
    if archive.returncode != 0:
        unsupported("the checkout lacks the commit of release 0.3.0")
    zipfile.ZipFile(io.BytesIO(archive.stdout)).extractall(tmp_path)
    node.start(boundaries.reporting, START)
    node.start(boundaries.pickling)
    node.start(boundaries.delegating)
    path = os.pathsep.join([str(tmp_path / "src"), os.path.dirname(boundaries.__file__)])
    done = subprocess.run([sys.executable, "-c", RELEASED_PROGRAM, node.url], env=os.environ | {"PYTHONPATH": path}, stdout=subprocess.PIPE,
                          timeout=4 * PATIENCE, check=True)
    assert json.loads(done.stdout) == [SUMMARY, "1/3", [str(SUMMARY), SUMMARY[0], "UTC+01:00 UTC+01:00 True"]]
    assert node.start("released", at=START).result(PATIENCE)["at"] == START


def test_yaml_workflows_and_signals_get_plain_times(node):
    step = {"id": "noop", "type": "NoOp", "params": {"seen": {"type": "STRING", "value": "${at}"}}}
    node.push_definition({"workflow": {"id": "plain_times", "params": {"at": {"type": "STRING", "value": ""}}, "steps": [{"step": step}]}})
    run = node.start("plain_times", at=START)
    run.wait(PATIENCE)
    assert node.get("/workflows/plain_times/instances/1/steps/noop")["params"]["seen"]["evaluated_result"] == SUMMARY[0]
    assert node.signal("plain/times", at=SUMMARY[0])
    assert not node.signal("plain/times", at=START)
