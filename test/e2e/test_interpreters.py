"""`defaults.shell` and `interpreter` with options, quotes and spaces."""

import json
import shlex
import shutil
import sys

import pytest
from harness import ROOT, eventually
from isolation_harness import Step, definition, job, need_namespaces

FAILING_PIPE = "false | true\necho survived"


@pytest.fixture
def spaced_bash(tmp_path):
    (tmp_path / "my tools").mkdir()
    return shutil.copy(shutil.which("bash"), tmp_path / "my tools/o'neil bash")


def test_the_example_of_default_settings_runs(node, tmp_path):
    example = (
        (ROOT / "docs/guide/workflows.md")
        .read_text()
        .split("## Default settings")[1]
        .split("```yaml\n")[1]
        .split("```")[0]
    )
    (tmp_path / "load").write_text('#!/bin/sh\necho "$1 $STAGE"\n')
    (tmp_path / "load").chmod(0o755)
    node.run(example.replace("/srv/etl", str(tmp_path)).replace("errors: 1", "errors: 0"))
    assert node.tutti("logs", "loads/1/refunds").stdout == "refunds prod\n"


def test_the_options_of_the_default_shell_apply_to_scripts_commands_and_hooks(node, tmp_path):
    command = {
        "job": {"id": "command", "type": "shell", "retry": {"errors": 0}, "command": FAILING_PIPE}
    }
    hook = {"job": {"type": "shell", "script": f"echo $SHELLOPTS > {tmp_path}/hook"}}
    node.run(
        definition(
            "strict",
            [job(FAILING_PIPE, "script"), command],
            defaults={"shell": "bash -eo pipefail"},
            on_failure=hook,
        ),
        code=1,
    )
    for name in ("script", "command"):
        attempt = json.dumps(
            node.get(f"/workflows/strict/instances/1/runs/1/steps/{name}/attempts/1")
        )
        assert "exit code 1" in attempt
    eventually(
        lambda: (tmp_path / "hook").exists() and "pipefail" in (tmp_path / "hook").read_text()
    )


@pytest.mark.parametrize(
    "words", ["-X a", "\t-X   'a b' ", '-X "a \\"b\\" \'c\'"', r"-X a\ b -X c'd e'f", "-X ''"]
)
def test_an_interpreter_is_split_as_by_a_shell(node, words):
    step = Step(
        node,
        "import json, sys; print(json.dumps(sys.orig_argv[1:-1]))",
        interpreter=f"{sys.executable} {words}",
    )
    assert json.loads(step.output()) == shlex.split(words)


def test_a_path_with_spaces_needs_quotes_only_before_options(node, spaced_bash):
    assert Step(node, "echo $BASH", interpreter=str(spaced_bash)).output() == f"{spaced_bash}\n"
    assert "errexit" in Step(node, "echo $SHELLOPTS", interpreter=f'"{spaced_bash}" -e').output()
    command = {"job": {"id": "a", "type": "shell", "command": "echo $BASH"}}
    node.run(definition("spaced", [command], defaults={"shell": f'"{spaced_bash}" -e'}))
    assert node.tutti("logs", "spaced/1/a").stdout == f"{spaced_bash}\n"


def test_an_interpreter_that_cannot_run_is_named_with_the_cause(node, spaced_bash):
    assert (
        "No such file or directory (program no-such-shell -e"
        in Step(node, "true", interpreter="no-such-shell -e").end
    )
    spaced_bash.chmod(0o644)
    assert "Permission denied" in Step(node, "true", interpreter=str(spaced_bash)).end


@pytest.mark.parametrize("shell", ["bash -s", "/usr/bin/env sh -es", "python3 -"])
def test_an_interpreter_that_would_ignore_the_script_is_rejected(node, shell):
    done = node.tutti(
        "push",
        node.file(definition("ignored", [job("false")], defaults={"shell": shell})),
        code=None,
    )
    assert "would read the standard input" in done.stderr


def test_options_apply_in_a_sandbox(start_node):
    need_namespaces()
    node = start_node("--shards", 1, "--run-as", "ana=41001", "--podman", "none")
    assert (
        "pipefail"
        in Step(node, "echo $SHELLOPTS", interpreter="/usr/bin/env bash -eo pipefail").output()
    )
