"""Real processes that reschedule themselves: logs, slots, executors and crashes."""

import signal

import pytest
from executor_harness import Executor, executor_port, make_token
from harness import eventually
from secret_harness import Run, push_job


def counter(calls, after=0):
    """Prints the numbers from 1, one in each call."""
    outcome = f'{{"tutti_outcome": {{"status": "rescheduled", "after": {after}, "reason": "no file yet", "state": %d}}}}'
    return f"""n=$((${{TUTTI_CALL_STATE:-0}} + 1)); echo $n; [ $n = {calls} ] || printf '{outcome}' $n > "$TUTTI_OUTPUT" """


def wait_until_rescheduled(run):
    eventually(
        lambda: run.node.get(f"{run.path}/steps/only/why")["reasons"][0]["reason"] == "rescheduled"
    )


def pieces(run, limit):
    offset = 0
    while not (
        piece := run.node.get(
            f"{run.path}/steps/only/attempts/1/logs?offset={offset}&limit={limit}&times=true"
        )
    )["complete"]:
        offset = piece["next_offset"]
        yield piece


@pytest.mark.parametrize("on_executor", [False, True])
def test_the_log_has_the_first_and_the_latest_calls(start_node, tmp_path, request, on_executor):
    node = start_node("--shards", 1, *(executor_port() if on_executor else ()))
    if on_executor:
        request.addfinalizer(Executor(tmp_path, [node], make_token(node)).stop)
    push_job(node, "counting", script=counter(25))
    run = Run(node, "counting")
    attempt = run.attempt()
    assert (
        attempt["step_attempt_id"],
        attempt["reschedule"]["call"],
        "executor" in attempt["process"],
    ) == (1, 25, on_executor)
    for limit in (5, 1000):
        read = list(pieces(run, limit))
        assert "".join(piece["text"] for piece in read).split() == [
            str(n) for n in (1, *range(5, 26))
        ]
        assert sum(piece["dropped"] for piece in read) == len("2\n3\n4\n")


def test_waiting_steps_hold_no_slot_and_survive_a_crash(start_node):
    node = start_node("--shards", 1, "--process-slots", 1)
    runs = []
    for name in ("first", "second"):
        push_job(node, name, script=counter(2, after=3600))
        runs.append(Run(node, name))
        wait_until_rescheduled(runs[-1])
    assert "rescheduled after 1 call: no file yet" in node.tutti("why", "first").stdout
    assert node.tutti("logs", *runs[0].words, "-o", "text").stdout == "1\n"
    node.stop(signal.SIGKILL)
    node = start_node(*node.options, folder=node.folder)
    for run in runs:
        run.node = node
        node.tutti("step", "retry", *run.words)
        assert run.log() == "1\n2\n"
