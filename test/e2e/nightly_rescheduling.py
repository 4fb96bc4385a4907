"""Many rescheduled steps, and the loss of a member between and during their calls."""

import json
import signal

from harness import PATIENCE, eventually
from secret_harness import Run


def start_sensors(node, count, script):
    job = {"type": "shell", "script": script, "retry": {"errors": 0, "backoff": "1s"}}
    jobs = [{"job": {"id": f"s{n}", **job}} for n in range(count)]
    node.push(
        "tutti: 2\nworkflow: "
        + json.dumps(
            {
                "id": "sensors",
                "owner": "ana",
                "dag": "parallel",
                "run_strategy": "parallel",
                "jobs": jobs,
            }
        )
    )
    return Run(node, "sensors")


def reschedule(after):
    return f"""printf '{{"tutti_outcome": {{"status": "rescheduled", "after": {after}, "state": %d}}}}' "$n" > "$TUTTI_OUTPUT" """


def test_a_thousand_steps_wait_with_two_slots(start_node):
    node = start_node("--process-slots", 2)
    run = start_sensors(node, 1000, "n=1; " + reschedule(3600))
    for n in range(1000):
        eventually(
            lambda n=n: (
                "due_time" in node.get(f"{run.path}/steps/s{n}/attempts/1").get("reschedule", {})
            ),
            PATIENCE,
        )
    node.tutti("stop", "sensors", 1)
    assert node.get(f"{run.path}/status?wait_ms=60000")["status"] == "STOPPED"


def test_the_loss_of_a_member_loses_no_state(start_cluster, tmp_path):
    cluster = start_cluster()
    script = (
        f'n=$((${{TUTTI_CALL_STATE:-0}} + 1)); echo $n | tee -a "{tmp_path}/$workflow_instance_id-$step_id"; [ $n = 8 ] || '
        + reschedule(0.5)
    )
    runs = [start_sensors(cluster[0], 2, script) for _ in range(8)]
    cluster[2].stop(signal.SIGKILL)
    for run in runs:
        eventually(
            lambda run=run: (
                run.node.get(f"{run.path}/status?wait_ms=10000")["status"] == "SUCCEEDED"
            ),
            3 * PATIENCE,
        )
        for step in run.node.get(f"{run.path}/steps"):
            calls = [
                int(n) for n in (tmp_path / f"{run.words[1]}-{step['step_id']}").read_text().split()
            ]
            assert (calls, set(calls)) == (sorted(calls), set(range(1, 9)))
            assert len(calls) <= 8 + step["step_retry"]["platform_retries"]
