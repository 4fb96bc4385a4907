"""Functions that the expressions of a traced workflow call in the run. Steps import this module, so it imports no other part of tracing."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any


class DictView:
    """Expressions hold the keys, values or items of a dict as a list. This stands in where a view behaves differently."""

    def __init__(self, method: str, items: list[Any]) -> None:
        self._method, self._items = method, items

    def __iter__(self) -> Iterator[Any]:
        return iter(self._items)

    def __len__(self) -> int:
        return len(self._items)

    def __repr__(self) -> str:
        return f"dict_{self._method}({self._items!r})"


def require_iterations(has_iterations: bool, name: str) -> None:
    if not has_iterations:
        raise UnboundLocalError(f"the variable {name} has no value, because the loop that sets it had no iterations")
