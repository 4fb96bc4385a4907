"""The pytest fixture `tutti_node`. pytest loads this module when the package is installed."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from tutti.testing import Node


@pytest.fixture
def tutti_node(monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    """A new server and its client. `tutti.Client()`, `tutti.serve` and the CLI find it through TUTTI_SERVER."""
    from tutti.testing import Node

    with Node() as node:
        monkeypatch.setenv("TUTTI_SERVER", node.url)
        yield node
