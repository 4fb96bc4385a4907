"""A value that is downloaded only when it is needed."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Generic, TypeVar

T_co = TypeVar("T_co", covariant=True)


class Stored(Generic[T_co]):
    """Wraps a large `value`, such as a model, as the result of a step. Steps that only pass it on do not download it."""

    def __init__(self, value: T_co) -> None:
        self._value = value
        self._loader: Callable[[], T_co] | None = None
        self._encoded: tuple[Any, Any] | None = None

    @classmethod
    def _deferred(cls, loader: Callable[[], Any], encoded: tuple[Any, Any] | None) -> Stored[Any]:
        """`encoded` is the schema and the reference under which the value can be passed on without loading it."""
        stored: Stored[Any] = Stored(None)
        stored._loader = loader
        stored._encoded = encoded
        return stored

    def load(self) -> T_co:
        """Returns the value. The first call downloads it.

        Raises:
            UntrustedValue: The value is a pickle, and came to a worker, as an argument of the workflow, or to a client without `trust`.
            NotFound: Retention has deleted the run that stored the value.
        """
        if self._loader is not None:
            self._value = self._loader()
            self._loader = self._encoded = None
        return self._value

    def __reduce__(self) -> tuple[Any, ...]:
        return Stored, (self._loader() if self._loader else self._value,)

    def __repr__(self) -> str:
        return "Stored(<not loaded>)" if self._loader else f"Stored({self._value!r})"
