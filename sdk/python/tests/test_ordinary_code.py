"""Ordinary Python either runs as it reads, or is refused before it has done anything."""

import subprocess
import sys

import ordinary
import pytest
from harness import BIN, PATIENCE


@pytest.mark.parametrize(
    ("workflow", "expected"),
    [
        (ordinary.decisions, ["nothing arrived", "missing", "day 'mon'", "positive"]),
        (ordinary.mutation, ([0.1, 0.01, 0.5, 1.0], 3)),
        (ordinary.objects, (6, "/data/out", "/b/out", [[], [1], [1]])),
    ],
    ids=lambda value: getattr(value, "id", ""),
)
def test_a_run_and_a_plain_call_return_what_the_code_says(node, workflow, expected):
    assert node.start(workflow).result(PATIENCE) == workflow() == expected


def test_built_in_functions_and_methods_work_on_values_of_the_run(node):
    run = node.start(ordinary.expressions)
    assert run.result(PATIENCE) == ordinary.expressions()
    assert run.logs("print") == "best: lr=0.5 $2 2\n"
    assert "3 trials" in run.logs("log", "stderr")


def test_effects_keep_their_order_and_closures_their_values(node, tmp_path):
    node.start(ordinary.ordered, str(tmp_path / "journal")).result(PATIENCE)
    assert (tmp_path / "journal").read_text().split() == [
        "create",
        "load",
        "drop",
        "orders",
        "users",
        "items",
    ]
    assert node.push(ordinary.ordered) == 1


def test_results_stay_aligned_when_an_iteration_fails(node):
    assert node.start(ordinary.aligned).result(PATIENCE) == (
        [0, 2],
        {0: 0, 2: 20},
        {0: 0, 1: None, 2: 20},
        {0: 0, 1: None, 2: 20},
    )


def test_an_iteration_downloads_only_the_item_that_it_uses(node):
    assert max(node.start(ordinary.lazy_items).result(PATIENCE)) <= 2


def test_a_file_that_ends_with_a_call_of_its_workflow_runs_once(node, tmp_path):
    (tmp_path / "case.py").write_text(f"""import time, tutti
@tutti.step
def say(text: str) -> None:
    with open({str(tmp_path / "journal")!r}, "a") as file:
        file.write(text)
@tutti.workflow
def closing():
    say("a")
    time.sleep(0.01)
    say("b")
closing()
""")
    done = subprocess.run(
        [BIN / "tutti", "-s", node.url, "run", "case.py"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    assert "case.py:11: DefinitionWarning: a push and its steps skip this call" in done.stderr
    assert (tmp_path / "journal").read_text() == "ab"
    assert node.get_run("closing").steps()["sleep"] == "SUCCEEDED"


HEAD = """import contextlib, datetime as dt, os, tutti
from concurrent.futures import ThreadPoolExecutor
def note(text):
    with open("journal", "a") as file:  # alert
        file.write(text)
@tutti.step
def say(text) -> int:
    note(os.environ.get("TARGET", text) + SETTINGS["suffix"])
    return 1
class cluster(contextlib.AbstractContextManager):
    def __exit__(self, *failure):
        say("delete")
SETTINGS = {"suffix": ""}
@tutti.workflow(dynamic=False)
"""


@pytest.mark.parametrize(
    ("source", "line", "remedy"),
    [
        ("def flow():\n    with cluster():\n        say('work')", "with cluster", "on_exit="),
        ("def flow():\n    say('load')\nresult = flow()  # call", "# call", "__main__"),
        (
            "def flow():\n    if say('a') > 100:\n        note('alert')",
            "# alert",
            "this changes files",
        ),
        (
            "def flow():\n    os.environ['TARGET'] = 'scratch'\n    say('a')",
            "'scratch'",
            "changes an environment variable",
        ),
        ("def flow():\n    SETTINGS['suffix'] = '!'\n    say('a')", "say('a')", "reads SETTINGS"),
        (
            "def flow():\n    with ThreadPoolExecutor(1) as pool:\n        list(pool.map(say, ['a']))",
            "pool.map",
            "Call it directly",
        ),
        ("def flow(day: dt.date = dt.date.today()):\n    say(day)", "def flow", "tutti.run_date()"),
    ],
    ids=["with", "import", "branch", "environment", "global", "thread", "default"],
)
def test_work_that_would_happen_at_the_push_is_refused(source, line, remedy, tmp_path):
    (tmp_path / "case.py").write_text(HEAD + source)
    done = subprocess.run(
        [sys.executable, "-m", "tutti", "export", "case.py", "--out", "out"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    number = next(
        number for number, text in enumerate((HEAD + source).splitlines(), 1) if line in text
    )
    assert done.returncode == 2
    assert done.stderr.startswith(f"case.py:{number}: error: ") and remedy in done.stderr, (
        done.stderr
    )
    assert not (tmp_path / "journal").exists()


SCRIPT = """import tutti
RATE, SETTINGS, LIMIT = 1, {"a": 1}, 1
SCALE = 1
@tutti.step
def scaled() -> int:
    return SCALE * RATE * SETTINGS["a"]
@tutti.workflow
def flow() -> int:
    return scaled() + LIMIT
def configure():
    global SCALE
    SCALE = 2
if __name__ == "__main__":
    CHANGE
    print(flow.definition())
"""


@pytest.mark.parametrize(
    ("change", "names"),
    [
        ("SCALE = 2", ["SCALE"]),
        ("configure()", ["SCALE"]),
        ("SETTINGS.update(a=2)", ["SETTINGS"]),
        ("LIMIT = SETTINGS['b'] = 2; flow()", []),
    ],
)
def test_a_step_warns_about_a_global_that_only_the_script_changes(change, names, tmp_path):
    (tmp_path / "case.py").write_text(SCRIPT.replace("CHANGE", change))
    done = subprocess.run(
        [sys.executable, "case.py"], cwd=tmp_path, capture_output=True, text=True, check=True
    )
    assert [
        name
        for name in ("SCALE", "SETTINGS", "LIMIT")
        if f"changes {name}, which steps do not see" in done.stdout
    ] == names
