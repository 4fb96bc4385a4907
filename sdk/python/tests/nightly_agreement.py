"""The comparison of test_agreement.py, for 5,000 more workflows, and those of cleanups, loops, local calls and files."""

import file_programs
import programs
import pytest
from agreement import compare, compare_programs
from projects import BOTH_MODES
from seeds import share_of
from test_local_calls import BLOCKS, compare_local_calls

BATCH = 250


@pytest.mark.parametrize("first", share_of(range(1000, 6000, BATCH)))
def test_generated_workflows_run_like_their_plain_calls(node, first, tmp_path):
    problems, counts = compare(node, range(first, first + BATCH), tmp_path)
    print(dict(counts))
    # A few combinations of supported statements cannot be traced. Without dynamic=False, they run as dynamic workflows.
    assert len(problems) <= 1 and all(": refused: " in problem for problem in problems), (
        "\n\n".join(problems)
    )
    assert counts["returned"] > BATCH / 2, counts


@BOTH_MODES
@pytest.mark.parametrize("seed", share_of(range(40)))
def test_generated_files(node, project, tmp_path, seed, dynamic):
    file_programs.compare(node, project, tmp_path, seed, dynamic)


@pytest.mark.parametrize(
    ("seeds", "kind"),
    [
        (range(100_010, 100_030), "with_cleanup"),
        (range(20_000, 20_000 + len(programs.LOOPS)), "with_loop"),
    ],
    ids=["cleanups", "loops"],
)
def test_cleanups_and_loops_with_options(node, tmp_path, seeds: range, kind: str) -> None:
    written = [programs.program(seed, **{kind: True}) for seed in seeds]
    problems, counts = compare_programs(node, written, tmp_path)
    assert not problems, "\n\n".join(problems)
    assert counts["returned"] > 0 and counts["failed"] > 0, counts


def test_local_calls(node, project, tmp_path, monkeypatch) -> None:
    compare_local_calls(node, project, tmp_path, monkeypatch, range(2 * len(BLOCKS)))
