"""The exceptions of this package.

`ApiError` and its subclasses stand for a response of the server. `_http/protocol.py` chooses the
class by the reason code, or else by the HTTP status.

The attributes that start with `tutti_` tell the launcher and workers how to report an exception
that ends a step. They are attributes, so that those need not know the classes.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


class TuttiError(Exception):
    """The base of all errors that this package raises."""

    tutti_plain = True  # A step reports the message without a traceback.


class Fatal(Exception):
    """Raise this in a step or a worker to fail it without a retry."""

    tutti_retryable = False


class DefinitionError(TuttiError):
    """A workflow cannot be turned into a definition. `location` is `FILE:LINE` in the user's code, if it is known."""

    def __init__(self, message: str, location: str = "") -> None:
        super().__init__(f"{location}: error: {message}" if location else f"error: {message}")
        self.message = message
        self.location = location


class DefinitionWarning(UserWarning):
    """A workflow function does something at the push that its author may expect to happen in a run."""


class EncodingError(TuttiError):
    """A value does not match its annotation, or cannot be passed between steps."""

    tutti_retryable = False


class UntrustedValue(EncodingError):
    """Decoding a value would run code from a source that is not trusted."""


class RunFailed(TuttiError):
    """A run finished with a status other than SUCCEEDED. `failures` maps the IDs of failed steps to their messages."""

    def __init__(
        self, message: str, status: str = "", failures: Mapping[str, str] | None = None
    ) -> None:
        super().__init__(message)
        self.status = status
        self.failures = dict(failures or {})


class CallFailed(TuttiError):
    """A call of a dynamic workflow has failed without a Python exception. `status` is that of its step, such as TIMED_OUT or STOPPED."""

    tutti_plain = False

    def __init__(self, message: str, status: str = "") -> None:
        super().__init__(message)
        self.status = status


class WaitTimeout(TuttiError, TimeoutError):
    """A run did not finish within the caller's timeout. It keeps running."""


class ConnectionFailed(TuttiError, ConnectionError):
    """No server responded."""


class ServerTooOld(TuttiError):
    """The server is too old for a dry run, a precondition or an environment, so the request was not sent."""


class ApiError(TuttiError):
    """The server rejected a request. `reason` is its reason code, and `fields` are the details of that reason."""

    def __init__(
        self,
        message: str,
        status: int = 0,
        reason: str = "",
        fields: Mapping[str, Any] | None = None,
    ) -> None:
        super().__init__(message)
        self.status = status
        self.reason = reason
        self.fields = dict(fields or {})


class BadRequest(ApiError):
    """The request is invalid."""


class InvalidDefinition(BadRequest):
    """The server rejected a definition."""


class InvalidParameter(BadRequest):
    """A parameter of a start or restart is missing or invalid."""


class NotAuthenticated(ApiError):
    """The request has no valid credential."""


class PermissionDenied(ApiError):
    """The caller lacks a role."""


class NotFound(ApiError):
    """The resource does not exist."""


class WorkflowNotFound(NotFound):
    """The workflow or the version does not exist."""


class RunNotFound(NotFound):
    """The run or its attempt does not exist."""


class RunExpired(RunNotFound):
    """Retention has deleted the run."""


class StepNotFound(NotFound):
    """The step does not exist or has not started."""


class Conflict(ApiError):
    """The request conflicts with an earlier or concurrent one."""


class InvalidState(Conflict):
    """The action is not allowed in the current status."""


class StateChanged(Conflict):
    """A plan or another precondition no longer holds. Nothing was changed."""

    @property
    def changed_by(self) -> str | None:
        """The user who made the change, if one is known."""
        return self.fields.get("changed_by")


class TooLarge(ApiError):
    """A size limit was exceeded."""


class Unavailable(ApiError):
    """The server stayed overloaded or unavailable for as long as the request was retried."""
