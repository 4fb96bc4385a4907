"""A run that a schedule begins."""

import time

import pytest
from harness import eventually, soon


def schedule(node, second):
    at = time.gmtime(second)
    node.push(f"""
workflow:
  id: timed{second}
  owner: ana
  schedule: "{at.tm_sec} {at.tm_min} {at.tm_hour} * * ?"
  params: {{"!stamp<long>": RUN_TS}}
  jobs:
    - job: {{id: a, type: shell, params: {{copy: $RUN_TS}}, script: 'echo $copy $stamp $RUN_TS'}}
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


@pytest.mark.parametrize(
    ("keys", "warns"),
    [
        ("schedule: {every: 1d, timezone: Asia/Tokyo}", False),
        ("time_triggers: [{type: INTERVAL, interval: 1d, timezone: Asia/Tokyo}]", True),
    ],
)
def test_a_time_zone_that_an_interval_does_not_use_gets_a_warning(node, keys, warns):
    pushed = node.push(
        f"workflow: {{id: interval, owner: ana, {keys}, jobs: [{{job: {{id: a, type: noop}}}}]}}"
    )
    assert ("timezone has no effect" in pushed.stderr) == warns
