"""A step's process on a real node: its values, secrets, stops, logs, files and cache."""

import contextlib
import os
import signal
import subprocess
import sys
import time

import model_cache
import pytest
import step_process
from harness import BIN, PATIENCE
from isolation_harness import need_namespaces

import tutti
from tutti import errors
from tutti.testing import Node


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE
    while True:
        with contextlib.suppress(errors.NotFound):
            if condition():
                return
        assert time.monotonic() < deadline
        time.sleep(0.05)


def test_python_steps_get_the_whole_value_and_others_its_plain_form(node):
    run = node.start(step_process.zones, step_process.START)
    midnight, plain = "2026-03-30T00:00:00+02:00", "2026-03-29T00:00:00+01:00"
    assert run.result(PATIENCE) == [{"id": 1, "amount": 9.5}, midnight, midnight, [midnight]]
    assert (
        run.logs("foreign") == f'{plain} {plain} ["{plain}"] {{"id":1,"name":null,"amount":9.5}}\n'
    )


def test_a_constant_keeps_its_attributes_and_an_iteration_downloads_only_its_part(node):
    assert node.start(step_process.selecting).result(PATIENCE) == ["/data/out", [[0, 0], [30, 0]]]


def test_a_stop_runs_finally_and_log_records_are_shown(node):
    run = node.start(step_process.stoppable)
    wait_until(lambda: "ready" in run.logs("work"))
    run.stop()
    assert run.wait(PATIENCE) == "STOPPED"
    assert (run.logs("work"), run.logs("work", "stderr")) == (
        "ready\ncleanup\n",
        "INFO:step_process:progress\n",
    )


def test_a_timeout_runs_finally(node):
    for seconds in (
        2,
        10,
        60,
    ):  # On a busy machine, a short timeout can end the step before its function starts.
        run = node.start(
            tutti.workflow(id="timing_out", step_defaults={"timeout": seconds})(
                step_process.stoppable.function
            )
        )
        assert run.wait(seconds + PATIENCE) != "SUCCEEDED"
        with contextlib.suppress(errors.NotFound):
            if "ready" in run.logs("work"):
                break
    assert (run.logs("work"), run.logs("work", "stderr")) == (
        "ready\ncleanup\n",
        "INFO:step_process:progress\n",
    )


def test_own_logging_child_processes_and_files_that_are_left_behind(node):
    run = node.start(step_process.scripts)
    assert run.result(PATIENCE) == -15
    assert run.logs("configure", "stderr") == "own shown\n"
    assert run.logs("save", "stderr").startswith("warning: later steps do not get .config/x,")


@pytest.mark.parametrize("sandbox", [False, True])
def test_each_owner_has_a_bounded_cache(sandbox):
    def as_owner(owner):
        defaults = {"sandbox": {"network": True}} if sandbox else {}
        return tutti.workflow(id=f"cached-{owner}", owner=owner, step_defaults=defaults)(
            model_cache.cached.function
        )

    if sandbox:
        need_namespaces()
    options = (
        ["--python", "python3", "--run-as", "ana=41001,bob=41002", "--podman", "none"]
        if sandbox
        else []
    )
    with Node("--environment-cache", "1MB", *options) as node:
        ana, bob = as_owner("ana"), as_owner("bob")
        assert [node.start(workflow).result(PATIENCE) for workflow in (ana, ana, bob)] == [
            False,
            True,
            False,
        ]
        wait_until(lambda: not node.start("cached-ana", size=2 << 20).result(PATIENCE))


def test_a_secret_in_a_large_result_is_masked(node):
    for name, value in {
        "password": 'tr0ub"ador',
        "user": "analytics",
        "key": "first line\nsecond line",
    }.items():
        subprocess.run(
            [BIN / "tutti", "secret", "set", f"values/{name}"],
            input=value,
            text=True,
            check=True,
            capture_output=True,
            env=os.environ | {"TUTTI_SERVER": node.url},
        )
    for variable, name in (("AUTH", "password"), ("KEY", "key")):
        run = node.start(step_process.revealing, variable)
        with pytest.raises(tutti.RunFailed, match=rf"contains the secret \[values/{name}\]"):
            run.result(PATIENCE)
        assert "***" in run.outputs()["reveal"]["value"]
    run = node.start(step_process.revealing, "NAME")
    assert run.result(PATIENCE) == "analytics"
    assert run.outputs()["reveal"]["value"].startswith("tutti-blob:")


def test_a_forked_worker_dies_of_a_sigterm_that_arrives_immediately():
    script = """if True:
        import os, signal
        os.register_at_fork(after_in_child=lambda: signal.raise_signal(signal.SIGTERM))
        from tutti._runtime.process import unwinding_on_sigterm
        with unwinding_on_sigterm():
            os.fork() or os._exit(0)
            print(os.wait()[1], signal.pthread_sigmask(signal.SIG_BLOCK, []))"""
    output = subprocess.check_output(
        [sys.executable, "-c", script], cwd=os.path.dirname(tutti.__path__[0]), text=True
    )
    assert output == f"{signal.SIGTERM:d} set()\n"
