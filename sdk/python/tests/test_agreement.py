"""A traced run has the same result and calls as the undecorated code, or tracing is refused."""

from agreement import compare


def test_generated_workflows_run_like_their_plain_calls(node, tmp_path):
    problems, counts = compare(node, range(40), tmp_path)
    assert not problems, "\n\n".join(problems)
    assert counts["returned"] > 20 and counts["failed"] > 0 and counts["refused"] > 0, counts
