"""The model test of the cache, long enough to change every part of the project."""

import pytest
from cache_model import check_random_edits


@pytest.mark.parametrize("seed", [10, 11, 12, 13])
def test_random_edits_never_give_a_stale_hit(node, tmp_path, seed):
    check_random_edits(node.url, tmp_path, seed, rounds=40, is_dynamic=seed % 2 == 1)
