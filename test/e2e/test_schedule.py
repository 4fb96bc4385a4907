"""A run that a schedule begins."""

import time

from harness import eventually


def test_a_run_has_the_time_of_its_trigger_wherever_a_step_looks(node):
    at = time.gmtime(time.time() + 4)
    node.push(f"""
workflow:
  id: timed
  owner: ana
  schedule: "{at.tm_sec} {at.tm_min} {at.tm_hour} * * ?"
  "!stamp<long>": RUN_TS
  jobs:
    - job: {{id: a, type: shell, script: 'echo ${{RUN_TS}} ${{stamp}} $$RUN_TS'}}
""")
    path = "/workflows/timed/instances/1/runs/latest?wait_ms=30000"
    eventually(lambda: node.call("GET", path).status == 200)
    run = node.get(path)
    fired = run["initiator"]["trigger_time"]
    assert run["params"]["RUN_TS"]["value"] == fired
    assert node.tutti("logs", "timed", 1, "a").stdout.split() == [str(fired)] * 3
    node.tutti("restart", "timed", 1, "--from-beginning")
    assert node.get(path)["params"]["RUN_TS"]["evaluated_result"] == fired
