"""The pytest fixture `tutti_node`. pytest loads this module when the package is installed."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from tutti.testing import Node


@pytest.fixture
def tutti_node(monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest) -> Iterator[Node]:
    """A new server and its client. `tutti.Client()`, `tutti.serve` and the CLI find it through TUTTI_SERVER.

    It has the secrets in the project's tutti-env.toml, with their values from the environment or from .env."""
    from tutti._cli.local_secrets import store_local_secrets
    from tutti.testing import Node

    with Node() as node:
        store_local_secrets(node, str(request.path.parent))
        monkeypatch.setenv("TUTTI_SERVER", node.url)
        yield node
