"""The failure of a data step."""

from __future__ import annotations


class DataError(Exception):
    """Fails the step with only this message. The step is not retried unless the error is `retryable`."""

    tutti_plain = True

    def __init__(self, message: str, *, retryable: bool = False) -> None:
        super().__init__(message)
        self.tutti_retryable = retryable


class ConnectionLost(DataError):
    """The database did not answer, so the outcome of the last statement is unknown."""

    def __init__(self, message: str) -> None:
        super().__init__(message, retryable=True)
