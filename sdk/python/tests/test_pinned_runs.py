"""Python workflows find their subworkflows in the deployment of their run."""

from test_project import cli, write

FLOWS = """import tutti

@tutti.step
def word() -> str:
    return "WORD"

@tutti.workflow(id="pinned.child")
def child() -> str:
    return word()

@tutti.workflow(id="pinned.traced")
def traced() -> str:
    return child()

@tutti.workflow(id="pinned.dynamic", dynamic=True)
def dynamic() -> str:
    return child()
"""


def test_queued_runs_call_the_child_of_their_deployment(node, tmp_path):
    def deploy(word):
        write(
            tmp_path,
            {
                "tutti.yaml": "project: {name: pinned}",
                "flows.py": FLOWS.replace("WORD", word),
            },
        )
        cli(node, tmp_path, "push", ".")

    parents = ["pinned.traced", "pinned.dynamic"]
    deploy("old")
    for parent in parents:
        cli(node, tmp_path, "workflow", "pause", parent)
        cli(node, tmp_path, "run", parent, "-d")
    deploy("new")
    for parent in parents:
        cli(node, tmp_path, "workflow", "resume", parent)
        assert node.get_run(parent).result() == "old"
        cli(node, tmp_path, "restart", parent, "1", "--from-beginning", "--version", "active")
        assert node.get_run(parent).result() == "new"
