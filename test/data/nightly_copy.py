"""The comparison of `test_copy_types.py`, with more generated values."""

import pytest
from test_copy_types import PLACES, check_pair


@pytest.mark.parametrize("seed", range(2, 6))
@pytest.mark.parametrize("target", PLACES)
@pytest.mark.parametrize("source", PLACES)
def test_values_survive(copy, request, tmp_path, source, target, seed):
    assert len(check_pair(copy, request, tmp_path, source, target, seed)) <= 10
