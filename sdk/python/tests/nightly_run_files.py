"""The files of a run with authentication, sandboxes and three members."""

import contextlib

import pytest
from harness import PATIENCE, Cluster
from isolation_harness import need_namespaces
from login_harness import LoginNode
from test_run_files import STEPS

import tutti

SOURCE = (
    STEPS
    + """
@tutti.step
def large(size: int):
    Path("large").write_text("x" * size)
    (Path(__file__).parent / "beside").write_text("b")
@tutti.workflow(dynamic=True)
def child(name: str):
    write(name, Path("f").read_text())
def main(names: list[str], size: int = 1):
    for name in names:
        write.options(cache=True)("f", name, "a")
    read.options(sandbox={"network": False})()
    for name in tutti.each(names):
        child(name)
    tutti.shell("cmp a f", retries=0)()
    large(size)
    return read("a", "g", "large", "beside")
"""
)


def test_files_reach_the_steps_on_other_members(project, tmp_path):
    need_namespaces()
    with contextlib.ExitStack() as stack:
        stack.callback(
            (
                cluster := Cluster(
                    tmp_path, "--sandbox", "on", "--python", "python3", make_node=LoginNode
                )
            ).stop
        )
        client, workflow = (
            tutti.Client(cluster[0].url, token=cluster[0].admin_token),
            project(SOURCE, dynamic=False),
        )
        client.push(workflow)
        cluster[0].tutti("role", "grant", "run", "user:bob", "--on", f"workflow:{workflow.id}")
        bob = tutti.Client(cluster[0].url, token=cluster[0].token("bob"))
        with pytest.raises(tutti.TuttiError, match="tutti_start_files"):
            bob.start(workflow.id, names=["a"], tutti_start_files="|")
        for starter in (bob, client):
            run = starter.start(workflow.id, names=list("abcdeg"))
            assert run.result(3 * PATIENCE) == "abcdeg abcdeg x b"
        with pytest.raises(tutti.RunFailed, match="get large, because the size exceeds"):
            client.start(workflow.id, names=["a"], size=5 << 20).result(3 * PATIENCE)
