"""The failure of a data step."""

from __future__ import annotations


class DataError(Exception):
    """Fails the step with only this message. It is retried as an error if `retryable`, as a platform failure if `platform`, and otherwise not."""

    tutti_plain = True

    def __init__(self, message: str, *, retryable: bool = False, platform: bool = False) -> None:
        super().__init__(message)
        self.tutti_retryable = retryable or platform
        self.tutti_platform = platform


class ConnectionLost(DataError):
    """The database did not answer, so the outcome of the last statement is unknown."""

    def __init__(self, message: str) -> None:
        super().__init__(message, platform=True)
