"""Compares warm and cold starts for random libraries, bundles and parameters."""

import random

from python_harness import MODES, call, code, sandboxed, server  # noqa: F401
from test_warm_sharing import LIBRARIES, SHADOWS, compare_with_cold

# ruff: noqa: F811


@MODES
def test_warm_and_cold_starts_agree(server, call, code, mode):
    chance = random.Random(mode)
    cases = [
        (
            chance.sample(sorted(LIBRARIES), chance.randint(1, 3)),
            chance.choice([{}, {}, *SHADOWS]),
            chance.choice([{}, {}, {"params": {"flavor": "x"}}]),
        )
        for _ in range(40)
    ]
    parents = compare_with_cold(server, call, code, cases)
    assert len(parents) > max(len(cases) // 2, len(set(parents)))
