"""The summary of a run does not advise `reuse` where it would not pay."""

import pytest
from test_overhead_advice import check_advice


@pytest.mark.parametrize(
    ("reuse", "body"),
    [
        (True, "compute(0.03)"),
        (False, "return SlowToStore()"),
        (False, "subprocess.Popen(['true'])"),  # Its work is not measured.
    ],
)
def test_other_runs_get_no_advice(node, tmp_path, reuse: bool, body: str) -> None:
    check_advice(node, tmp_path, reuse, body, pays=False)
