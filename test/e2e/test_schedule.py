"""A run that a schedule begins."""

import time

from harness import eventually, soon


def schedule(node, second):
    at = time.gmtime(second)
    node.push(f"""
workflow:
  id: timed{second}
  owner: ana
  schedule: "{at.tm_sec} {at.tm_min} {at.tm_hour} * * ?"
  "!stamp<long>": RUN_TS
  jobs:
    - job: {{id: a, type: shell, script: 'echo ${{RUN_TS}} ${{stamp}} $$RUN_TS'}}
""")
    return f"timed{second}"


def test_a_run_has_the_time_of_its_trigger_wherever_a_step_looks(node):
    name = soon(lambda second: schedule(node, second))
    path = f"/workflows/{name}/instances/1/runs/latest?wait_ms=30000"
    eventually(lambda: node.call("GET", path).status == 200)
    run = node.get(path)
    fired = run["initiator"]["trigger_time"]
    assert run["params"]["RUN_TS"]["value"] == fired
    assert node.tutti("logs", name, 1, "a").stdout.split() == [str(fired)] * 3
    node.tutti("restart", name, 1, "--from-beginning")
    assert node.get(path)["params"]["RUN_TS"]["evaluated_result"] == fired
