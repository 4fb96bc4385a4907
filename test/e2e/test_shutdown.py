"""SIGTERM that Tutti did not send, as at the shutdown of a machine."""

import contextlib
import os
import pathlib
import signal
import tempfile

import pytest
from executor_harness import Executor, executor_port, make_token
from harness import BIN, Node, eventually
from isolation_harness import NUMBERS, definition, job, need_namespaces

RETRY = {"errors": 0, "platform": 1, "backoff": "1s"}
MODULE = """
import os, signal, time

def plain():
    print("ready", flush=True)
    time.sleep(600)

def polite():
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    plain()
"""


@pytest.fixture(scope="module")
def jobs():
    with tempfile.TemporaryDirectory(dir="/tmp") as code:
        os.chmod(code, 0o755)
        pathlib.Path(code, "sleepers.py").write_text(MODULE)
        python = {"id": "a", "env": {"PYTHONPATH": code}, "retry": RETRY}
        yield {
            "code": code,
            "polite shell": job("trap 'exit 0' TERM; echo ready; sleep 600 & wait", retry=RETRY),
            "plain shell": job("echo ready; exec sleep 600", retry=RETRY),
            "polite python": {"job": python | {"python": {"function": "sleepers:polite"}}},
            "plain python": {"job": python | {"python": {"function": "sleepers:plain"}}},
        }


@pytest.fixture(scope="module")
def sandboxed(tmp_path_factory, jobs):
    need_namespaces()
    started = Node(
        tmp_path_factory.mktemp("sandboxed"),
        "--shards",
        1,
        "--run-as",
        "ana=41001",
        "--sandbox-write",
        jobs["code"],
        "--podman",
        "none",
    )
    yield started
    started.stop()


class Sleeper:
    """A step that has started and waits. `data` is the data directory of the node that runs it."""

    def __init__(self, node, step, data=None):
        self.node = node
        self.name = f"w{next(NUMBERS)}"
        node.push(definition(self.name, [step]))
        node.tutti("run", self.name, "-d")
        self.path = f"/workflows/{self.name}/instances/1/runs/1/steps/a/attempts/1"
        eventually(lambda: "ready" in node.call("GET", self.path + "/logs").json.get("text", ""))
        uuid = node.get(self.path)["step_uuid"]
        [self.supervisor] = [
            pid
            for pid in supervisors()
            if link(pid, "cwd").startswith(str(data or node.data))
            and link(pid, "cwd").endswith(uuid)
            and link(parent_of(pid), "exe") != str(BIN / "tutti-step")
        ]
        self.others = descendants(self.supervisor)

    def end(self, node=None):
        """The status of the attempt. Stops the run."""
        node = node or self.node
        eventually(
            lambda: (
                node.get(self.path)["runtime_state"]["status"]
                not in ("STARTING", "RUNNING", "FINISHING")
            )
        )
        status = node.get(self.path)["runtime_state"]["status"]
        node.tutti("stop", self.name, 1, code=None)
        return status


def link(pid, name):
    with contextlib.suppress(OSError):
        return os.readlink(f"/proc/{pid}/{name}")
    return ""


def parent_of(pid):
    with contextlib.suppress(OSError):
        return int(pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[1])
    return 0


def all_pids():
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


def supervisors():
    return [pid for pid in all_pids() if link(pid, "exe") == str(BIN / "tutti-step")]


def descendants(root):
    parents = {pid: parent_of(pid) for pid in all_pids()}
    found = [root]
    for pid in found:
        found += [child for child, parent in parents.items() if parent == pid]
    return found[1:]


def send(pids, *signals):
    for number in signals or (signal.SIGTERM,):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)


def shut_down(step):
    """As systemd does it."""
    send([*reversed(step.others), step.supervisor], signal.SIGSTOP, signal.SIGTERM, signal.SIGCONT)


@pytest.mark.parametrize("place", ["node", "sandboxed"])
@pytest.mark.parametrize("kind", ["polite shell", "plain shell", "polite python", "plain python"])
@pytest.mark.parametrize("receivers", ["supervisor", "all"])
def test_a_terminated_step_is_a_platform_failure(request, jobs, place, kind, receivers):
    step = Sleeper(request.getfixturevalue(place), jobs[kind])
    if receivers == "all":
        shut_down(step)
    else:
        send([step.supervisor])
    assert step.end() == "PLATFORM_FAILED"


@pytest.mark.parametrize("kind", ["polite shell", "polite python"])
def test_the_step_may_exit_before_the_supervisor_reads_its_signal(node, jobs, kind):
    step = Sleeper(node, jobs[kind])
    send([step.supervisor], signal.SIGSTOP)
    eventually(lambda: "T (stopped)" in pathlib.Path(f"/proc/{step.supervisor}/status").read_text())
    send(step.others)
    process = step.others[
        1 if kind == "polite python" else 0
    ]  # The first process of a Python step is its warm parent.
    eventually(lambda: not link(process, "exe"))
    send([step.supervisor], signal.SIGTERM, signal.SIGCONT)
    assert step.end() == "PLATFORM_FAILED"


@pytest.mark.parametrize("kind", ["polite shell", "plain shell", "polite python"])
def test_a_sandbox_may_be_stopped_without_its_supervisor(sandboxed, jobs, kind):
    step = Sleeper(sandboxed, jobs[kind])
    send(step.others)
    assert step.end() == "PLATFORM_FAILED"


def test_a_step_that_signals_process_1_of_its_sandbox_succeeds(sandboxed):
    name = f"w{next(NUMBERS)}"
    sandboxed.push(definition(name, [job("kill -TERM 1 || true; sleep 0.2")]))
    assert "SUCCEEDED" in sandboxed.tutti("run", name).stdout


def test_a_signal_to_a_warm_parent_interrupts_its_step(node, jobs):
    step = Sleeper(node, jobs["polite python"])
    send(step.others[:1])
    assert step.end() == "PLATFORM_FAILED"


def test_a_signal_to_the_step_alone_is_a_failure_of_the_step(node, jobs):
    step = Sleeper(node, jobs["plain shell"])
    send(step.others)
    assert step.end() == "FATALLY_FAILED"


def test_a_step_is_retried_after_a_reboot(start_node, jobs):
    node = start_node("--shards", 1)
    step = Sleeper(node, jobs["polite shell"])
    node.stop()
    shut_down(step)
    eventually(lambda: not link(step.supervisor, "exe"))
    node = start_node("--shards", 1, folder=node.folder)
    eventually(lambda: node.get(step.path[:-1] + "2"))
    assert step.end(node) == "PLATFORM_FAILED"


def test_a_shutdown_of_an_executor_is_a_platform_failure(start_node, jobs, tmp_path):
    node = start_node("--shards", 1, *executor_port())
    executor = Executor(tmp_path / "executor", [node], make_token(node))
    try:
        executor.wait_until_listed(node)
        step = Sleeper(node, jobs["polite shell"], executor.data)
        send([executor.process.pid])
        shut_down(step)
        assert step.end() == "PLATFORM_FAILED"
    finally:
        executor.stop()
