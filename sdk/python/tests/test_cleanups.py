"""`try` with `finally` around steps, and trigger rules."""

import programs
import pytest
import sensors
from agreement import compare_programs
from harness import PATIENCE

import tutti

# After a failure, each of these cleanups does something else than after a success.
STATEFUL = [
    "ok = 0\ntry:\n    risky(T, n)\n    ok = 1\nfinally:\n    say(T, ok)",
    "done = []\ntry:\n    risky(T, 1)\n    done.append(1)\n    risky(T, n)\n    done.clear()\nfinally:\n    say(T, done)",
    "ok = 0\ntry:\n    xs[0]\n    ok = 1\nfinally:\n    if ok:\n        say(T, 1)",
    "ok = 0\ntry:\n    risky(T, n)\n    ok = 1\nfinally:\n    if not ok:\n        say(T, 1)",
    "try:\n    made = risky(T, n)\nfinally:\n    say(T, made)",
    "try:\n    risky(T, n)\nfinally:\n    return 1",
    "import sys\ntry:\n    risky(T, n)\nfinally:\n    say(T, sys.exc_info()[0] is None)",
    "try:\n    risky(T, n)\nexcept ZeroDivisionError:\n    pass\nfinally:\n    say(T, 1)",
    "try:\n    risky.options(failure_mode='FAIL_IMMEDIATELY')(T, n)\nfinally:\n    say(T, 1)",
]


@pytest.mark.nightly
def test_generated_cleanups_run_like_their_plain_calls(node, tmp_path):
    count = 10
    written = [
        programs.program(seed, with_cleanup=True) for seed in range(100_000, 100_000 + count)
    ]
    for index, body in enumerate(STATEFUL):
        written.append(programs.fixed_program(f"stateful{index}", body, {"n": 0, "xs": []}))
        written[-1].supported = False
    problems, counts = compare_programs(node, written, tmp_path)
    assert not problems, "\n\n".join(problems)
    assert (
        counts["refused"] == len(STATEFUL)
        and min(counts["returned"], counts["failed"]) > count // 6
    ), counts


def test_a_trigger_rule_runs_a_step_after_a_failure(node, tmp_path):
    marker = tmp_path / "handled"

    @tutti.workflow(result_from="leaves")
    def handled() -> None:
        tutti.shell("exit 1")()
        tutti.shell('touch "$marker"', trigger_rule="one_failed")(marker=str(marker))

    node.push(handled)
    assert node.submit(handled).wait() == "SUCCEEDED"
    assert marker.exists()


def test_a_step_after_a_failure_handler_needs_its_own_rule(node):
    def with_handler(**options):
        @tutti.workflow
        def published() -> None:
            tutti.shell("true")()
            tutti.shell("true", trigger_rule="one_failed")()
            tutti.shell("true", **options)()
            tutti.shell("true")()

        return published

    with pytest.raises(tutti.DefinitionError, match="so would be what follows it"):
        node.push(with_handler())
    run = node.start(with_handler(trigger_rule="none_failed"))
    run.result(PATIENCE)
    assert sorted(run.steps().values()) == ["SUCCEEDED"] * 3 + ["UNSATISFIED"]


def test_a_skip_fails_a_loop_that_would_repeat_it(node):
    with pytest.raises(tutti.RunFailed, match="cannot skip itself"):
        node.start(sensors.repeating).result(PATIENCE)
