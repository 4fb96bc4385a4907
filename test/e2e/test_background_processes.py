"""Processes that outlive the command of a step are awaited, or killed."""

import pytest
from harness import Node, eventually
from isolation_harness import Step, need_namespaces

AWAITED = {"TUTTI_WAIT_FOR_BACKGROUND": "1"}


@pytest.fixture(scope="module", params=["off", "on"], ids=["plain", "sandbox"])
def node(request, tmp_path_factory):
    if request.param == "on":
        need_namespaces()
    started = Node(
        tmp_path_factory.mktemp("node"),
        "--sandbox",
        request.param,
        "--shards",
        1,
        "--podman",
        "none",
    )
    yield started
    started.stop()


def notes(step):
    return step.node.tutti("logs", f"{step.name}/1/a", code=None).stderr


@pytest.mark.parametrize(
    ("script", "is_noted"),
    [("sleep 1000 &", True), ("(setsid sleep 1000 &)", True), ("true & wait", False)],
)
def test_the_log_says_if_processes_were_killed(node, script, is_noted):
    step = Step(node, script)
    assert step.status == "SUCCEEDED"
    assert ("killed the background processes" in notes(step)) == is_noted


@pytest.mark.parametrize(
    ("work", "timeout", "error"),
    [
        ("sleep 0.2; echo done", 60, ""),
        ("sleep 0.2; exit 3", 60, "a background process failed"),
        ("tail -f /dev/null", 0, "was still running in the background"),
    ],
)
def test_background_work_finishes_or_fails_its_step(node, work, timeout, error):
    step = Step(node, f"({work}) &", env={"TUTTI_BACKGROUND_TIMEOUT": timeout})
    assert (step.status == "SUCCEEDED", error in step.end) == (not error, True)
    assert step.log() == ("" if error else "done\n")


@pytest.mark.parametrize(("script", "code"), [("exit 0", 0), ("exit 3", 3), ("kill -TERM 0", 0)])
def test_a_step_waits_for_its_processes_on_request(node, script, code):
    step = Step(node, f"(setsid sh -c 'sleep 0.3; echo done; {script}' &)", env=AWAITED)
    assert (step.status == "SUCCEEDED", "exit code 3" in step.end) == (code == 0, code == 3)
    assert step.log() == "done\n"


def test_a_stop_reaches_the_awaited_processes(node):
    step = Step(
        node,
        """(setsid sh -c 'trap "echo stopped; exit" TERM; echo ready; while :; do sleep 0.1; done' &)""",
        env=AWAITED,
    ).ready()
    eventually(lambda: "waiting for its background processes" in notes(step))
    step.stop()
    assert "stopped" in step.log()
