"""The default shell fails a step with its first failed command, and runs correct scripts."""

import json

import pytest
from harness import Node
from isolation_harness import Step
from secret_harness import set_secret


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    started = Node(tmp_path_factory.mktemp("node"), "--shards", 1, "--podman", "none")
    yield started
    started.stop()


def error_of(step: Step) -> str:
    assert step.status == "FATALLY_FAILED", step.log()
    return "\n".join(event.get("message", "") for event in json.loads(step.end)["timeline"])


@pytest.mark.parametrize(
    ("script", "parts"),
    [
        ("true\ncp missing out", ["No such file", "(line 2: cp missing out)"]),
        ("cat missing |\n  gzip > out", ["No such file", "line 2: cat missing | gzip > out"]),
        ("n=$(grep -c x /dev/null)", ["line 1: grep -c x /dev/null", '"|| true"']),
        ("echo $regoin", ["code 1: line 1: regoin: unbound variable", "${regoin:-}"]),
        ("load() {\n  false\n}\nload", ["line 2: false"]),
        ("echo a | while read -r x; do\n  false\ndone", ["line 2: false"]),
        ("trap 'echo cleanup >&2' EXIT\nfalse", ["code 1: line 2: false"]),
        ("yes | head -1 > /dev/null\n(false; echo next)", ["line 2: false"]),
        ("{ sleep 0.5; false; } &\nwait", ["line 1: false"]),
        ("load() { cp missing out; echo ok; }\nx=$(load)", ["No such file"]),
        ("yes | head -1 || true\ncat missing | head -1", ["line 2: cat missing | head -1"]),
        ("if yes | grep -q y; then cat missing | sort; fi", ["No such file"]),
        ("true\nnosuch", ["code 127: line 2: nosuch: command not found (line 2: nosuch)"]),
    ],
)
def test_a_failed_command_ends_the_script_and_is_named(node, script, parts):
    step = Step(node, script + "\necho next")
    assert [part for part in parts if part not in error_of(step)] == []
    assert "next" not in step.log()


@pytest.mark.parametrize(
    "script",
    [
        "yes | head -1",
        'first() { yes | head -1; }\nx=$(first)\necho "$x"',
        'echo "y$TUTTI_EXTERNAL_ID$TUTTI_CANCEL$TUTTI_CALL_STATE$TUTTI_TOKEN"; test "$USER" = "$(id -un)"',
        "if ! yes | grep -q y; then echo missing; else echo y; fi",
        'has() {\n  yes |\n    grep -qE "^$1|^z"\n}\nif has y; then echo y; fi',
        'top=$(yes | head -1 | cut -c1 || echo none)\necho "$top"',
        'yes | head -1 > /dev/null\n: y && yes | grep -q y && echo "$_"',
        pytest.param(f": {'x y' * 80_000} | grep -q x || echo y", id="long-line"),
        "set +e\nfalse\necho y",
        "#!/bin/sh\nfalse\necho y$unset",
        "{ cd / && tail -f /dev/null; } &\nsleep 0.2\nkill $!\nwait $!\necho y",
    ],
)
def test_a_correct_script_succeeds(node, script):
    assert Step(node, script).output() == "y\n"


def test_the_error_has_no_secret(node):
    set_secret(node, "password", "correct-horse")
    error = error_of(Step(node, 'ls "$PW"\ntrue', secrets={"PW": {"secret": "password"}}))
    assert ("correct-horse" in error, 'line 1: ls "$PW"' in error) == (False, True)
