"""`tutti.each` and restarts mean the same in both modes."""

import programs
import pytest
from agreement import compare_programs
from dynamic_runs import failure
from harness import PATIENCE
from restart_agreement import STEP, compare_restarts, restarted_calls

# Each item waits for the next one, so a sequential loop would never finish. The first process of the function crashes.
REVERSED = """
import time
@tutti.step
def wait(x):
    while x < 2 and not (OUT / str(x + 1)).exists():
        time.sleep(0.02)
    return x
@tutti.step
def release(x):
    (OUT / str(x)).touch(exist_ok=False)
    return x
def note(items, x):
    items.append(x)
    if x == 1 and not (OUT / "crashed").exists():
        (OUT / "crashed").touch()
        os.kill(os.getpid(), 9)
def main():
    out, text, groups, hidden = [], "", {}, []
    for x in tutti.each(range(3)):
        out.append(wait(x))
        note(hidden, x)
        last = release(x)
        text += str(last)
        groups.setdefault(x % 2, []).append(last)
    return out, text, groups, last, hidden
"""


@pytest.mark.nightly
def test_loops_with_options_run_like_the_undecorated_code(node, tmp_path):
    seeds = range(20_100, 20_100 + len(programs.LOOPS))
    problems, counts = compare_programs(
        node, [programs.program(seed, dynamic=True, with_loop=True) for seed in seeds], tmp_path
    )
    assert not problems, "\n\n".join(problems)
    assert counts["returned"] > 5 and counts["failed"] > 0, counts


def test_iterations_overlap_and_their_results_keep_the_order_of_the_items(node, project):
    run = node.start(project(REVERSED, dynamic=True))
    assert run.result(PATIENCE) == ([0, 1, 2], "012", {0: [0, 2], 1: [1]}, 2, [2, 1, 0])
    assert "have changed hidden in the order" in str(run.warnings())


def test_a_loop_that_needs_its_thread_is_sequential_and_reports_its_own_exceptions(node, project):
    run = node.start(
        project(
            "import sqlite3\ndef main():\n    db = sqlite3.connect(':memory:')\n"
            "    return [db.execute(f'select {6 // x}').fetchone() for x in tutti.each([0, 2], fill_failed=True)]",
        )
    )
    assert run.result(PATIENCE) == [None, (3,)]
    assert "is sequential" in str(run.warnings()) and "ZeroDivisionError" in str(run.warnings())


def test_each_iteration_starts_with_the_thread_local_state_of_libraries(node, project):
    source = """
import threading, wave
wave.tracking = threading.local()
@tutti.step
def train(x):
    return x
def trial(x):
    (runs := vars(wave.tracking).setdefault("runs", [])).append(x)
    train(x)
    assert not hasattr(wave.tracking, "connection")
    return runs[:-1], runs.pop()
def main():
    wave.tracking.runs = ["parent"]
    wave.tracking.connection = type("Django", (), {"validate_thread_sharing": None, "in_atomic_block": False})()
    return [trial(x) for x in tutti.each([1, 2])]
"""
    assert (run := node.start(project(source, dynamic=True))).result(PATIENCE) == [
        (["parent"], 1),
        (["parent"], 2),
    ]
    assert not run.warnings()


@pytest.mark.parametrize("seed", [24, 18], ids=["try in a loop", "loop in a try"])
@pytest.mark.sample(seed=[24])
def test_both_modes_repeat_the_same_calls_in_a_restart(node, project, tmp_path, seed):
    compare_restarts(node, project, tmp_path / "out", seed)


@pytest.mark.parametrize(
    ("body", "first", "second"),
    [
        (
            "do('a')\n    try: do('b'); do('x')\n    except AssertionError: do('c'); raise",
            "abcx",
            "x",
        ),
        (
            "with __import__('contextlib').ExitStack(): do('a')\n    with __import__('contextlib').ExitStack() as stack:\n"
            "        stack.callback(do, 'c'); do('b'); do('x')",
            "abcx",
            "bcx",
        ),
        (
            "for name in tutti.each('xayb', concurrency=1, max_failures='50%'): do(name)",
            "axy",
            "bxy",
        ),
    ],
    ids=["except", "with", "limit"],
)
def test_a_restart_repeats_only_what_has_failed_or_was_undone(
    node, project, tmp_path, body, first, second
):
    workflow = project(f"{STEP}    {body}", dynamic=True)
    assert restarted_calls(node, workflow, tmp_path / "out", "xy") == (list(first), list(second))


def test_a_new_call_before_a_finished_teardown_repeats_its_statement(node, project, tmp_path):
    source = STEP + "    do('a')\n    try: do('b'); 1 / 0\n    finally: do('c')"
    failure(run := node.start(project(source, dynamic=True)))
    run.restart(
        version=node.push(project(source.replace("1 / 0", "do('new')"), dynamic=True))
    ).result(PATIENCE)
    assert (tmp_path / "out/journal").read_text() == "a b c b new c "


def test_a_generator_that_stops_early_has_a_warning(node, project):
    source = "def main():\n list(zip('ab', (x for x in tutti.each('ab'))))\n return any(x for x in tutti.each('ab'))"
    assert (run := node.start(project(source, dynamic=True))).result(PATIENCE)
    assert [":7: tutti.each has also run" in warning["message"] for warning in run.warnings()] == [
        True
    ]
