"""A run that is stopped inside `try` or `with` names the cleanup that has not run."""

import pytest
from harness import PATIENCE, eventually
from projects import BOTH_MODES

STEPS = """
import asyncio, contextlib, threading
@tutti.step
def hold(client=None):
    (OUT / "holding").touch()
    threading.Event().wait()
@tutti.step
def create(): ...
@tutti.step
def drop_table(): ...
@contextlib.contextmanager
def table():
    try:
        yield
    finally:
        drop_table()
"""


def _warnings_after_stop(node, workflow, tmp_path):
    run = node.start(workflow)
    eventually((tmp_path / "out" / "holding").exists)
    run.stop()
    assert run.wait(PATIENCE) == "STOPPED"
    return [entry["message"] for entry in run.warnings() if entry["reason"] == "cleanup_skipped"]


@BOTH_MODES
def test_only_the_finally_around_the_running_step_is_named(node, project, tmp_path, dynamic):
    body = "    try:\n        create()\n    finally:\n        create.named('early')()\n    try:\n        hold()\n    finally:\n        drop_table()\n"
    workflow = project(f"{STEPS}def main():\n{body}", dynamic=dynamic)
    [message] = _warnings_after_stop(node, workflow, tmp_path)
    assert "drop_table" in message and "on_exit" in message and "early" not in message


@BOTH_MODES
def test_a_stop_after_the_cleanup_has_no_warning(node, project, tmp_path, dynamic):
    workflow = project(
        f"{STEPS}def main():\n    with table():\n        create()\n    hold()\n", dynamic=dynamic
    )
    assert not _warnings_after_stop(node, workflow, tmp_path)


@pytest.mark.parametrize(
    "main",
    [
        "def main():\n    with table():\n        hold()",
        "def main():\n    for _ in tutti.each([1, 2]):\n        with table():\n            hold()",
        "def main():\n    with table():\n        hold(threading.Lock())",
        "async def main():\n    with table():\n        await asyncio.gather(asyncio.to_thread(hold))",
    ],
)
@pytest.mark.parametrize("options", [{}, {"dynamic": True}])
@pytest.mark.sample(options=[{}])
def test_a_with_block_is_named(node, project, tmp_path, main, options):
    [message] = _warnings_after_stop(node, project(STEPS + main, **options), tmp_path)
    assert "table" in message and "on_exit" in message


def test_a_function_without_a_process_has_its_cleanup_named(node, project):
    body = "def main():\n    with table():\n        tutti.sleep(86_400)"
    run = node.start(project(STEPS + body, dynamic=True))
    eventually(lambda: "sleeps at" in str(run.why()))
    run.stop()
    assert run.wait(PATIENCE) == "STOPPED"
    assert "(table)" in str(run.warnings())
