"""Requests, retries and errors without any I/O.

An operation is a generator. It yields a `Request` and receives the `Response`, or yields a number of seconds to sleep. A connection drives
it, so the synchronous and the asynchronous client share all their logic.
"""

from __future__ import annotations

import json
import random
import time
import urllib.parse
from collections.abc import Callable, Generator, Mapping
from typing import Any, NamedTuple, TypeVar

from tutti import errors

T = TypeVar("T")

_TRANSIENT_STATUSES = frozenset({408, 429, 502, 503, 504})
_BY_REASON: dict[str, type[errors.ApiError]] = {
    "invalid_definition": errors.InvalidDefinition,
    "owner_required": errors.InvalidDefinition,
    "invalid_parameter": errors.InvalidParameter,
    "invalid_state": errors.InvalidState,
    "state_changed": errors.StateChanged,
    "workflow_not_found": errors.WorkflowNotFound,
    "version_not_found": errors.WorkflowNotFound,
    "instance_not_found": errors.RunNotFound,
    "run_not_found": errors.RunNotFound,
    "run_expired": errors.RunExpired,
    "step_not_found": errors.StepNotFound,
}
_BY_STATUS: dict[int, type[errors.ApiError]] = {
    **dict.fromkeys((400, 415, 422), errors.BadRequest),
    **dict.fromkeys(_TRANSIENT_STATUSES, errors.Unavailable),
    401: errors.NotAuthenticated,
    403: errors.PermissionDenied,
    404: errors.NotFound,
    409: errors.Conflict,
    412: errors.InvalidState,
    413: errors.TooLarge,
}


class Request(NamedTuple):
    """With `sink`, the body of a successful response is passed to it in pieces, until it returns False."""

    method: str
    target: str
    body: bytes | None = None
    headers: Mapping[str, str] = {}
    timeout: float = 90
    sink: Callable[[bytes], bool] | None = None


class Response(NamedTuple):
    """Status 0 means that no complete response arrived, and `body` says why."""

    status: int
    body: bytes = b""
    retry_after: str = ""

    def json(self) -> Any:
        return json.loads(self.body) if self.body else None


Operation = Generator[Request | float, Response, T]


def api_path(*segments: object, **query: object) -> str:
    path = "/api/v3/" + "/".join(urllib.parse.quote(str(segment), safe="") for segment in segments)
    pairs = {
        name: str(value).lower() if isinstance(value, bool) else value
        for name, value in query.items()
        if value is not None
    }
    return f"{path}?{urllib.parse.urlencode(pairs)}" if pairs else path


def json_request(method: str, target: str, body: Any = None) -> Request:
    if body is None:
        return Request(method, target)
    return Request(
        method,
        target,
        json.dumps(body, allow_nan=False).encode(),
        {"Content-Type": "application/json"},
    )


def error_of(response: Response) -> errors.TuttiError:
    if response.status == 0:
        return errors.ConnectionFailed(response.body.decode())
    try:
        problem = dict(response.json())
    except (ValueError, TypeError):
        problem = {}
    message = (
        problem.get("detail")
        or problem.get("message")
        or f"the server responded with status {response.status}"
    )
    details = [detail for detail in problem.get("errors") or [] if detail not in message]
    reason = problem.get("reason", "")
    cls = _BY_REASON.get(reason) or _BY_STATUS.get(response.status, errors.ApiError)
    return cls("\n".join([message, *details]), response.status, reason, problem.get("fields"))


class Backoff:
    """Exponential delays with jitter, for at most `seconds` after the first failure."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._deadline: float | None = None
        self._delay = 0.05

    def next_delay(self, response: Response) -> float | None:
        """None if the request must not be repeated."""
        if response.status != 0 and response.status not in _TRANSIENT_STATUSES:
            return None
        now = time.monotonic()
        self._deadline = self._deadline or now + self._seconds
        self._delay = min(self._delay * 2, 5)
        requested = int(response.retry_after) if response.retry_after.isdigit() else 0
        # Jitter must not consume the numbers of a generator that the user has seeded.
        delay = max(self._delay * random.SystemRandom().uniform(0.5, 1), requested)
        return min(delay, self._deadline - now) if now < self._deadline else None


class Api:
    """Sends requests that are safe to repeat, and repeats them after transient failures for `retry_timeout` seconds."""

    def __init__(self, retry_timeout: float, needs_environments: bool = False) -> None:
        self.retry_timeout = retry_timeout
        self._needs_environments = needs_environments

    def require_supported_server(self) -> Operation[None]:
        """Call this before a request that an unsupported server would misread instead of reject.
        It would apply a dry run, or act on production instead of an environment.
        """
        try:
            found = yield from Api(self.retry_timeout).call("GET", api_path("capabilities"))
        except errors.NotFound:
            found = {"capabilities": []}
        if not {"plans", "environments"} <= set(found["capabilities"]):
            raise errors.ServerTooOld(
                "the server is too old, so nothing was sent; upgrade it to release 0.6.0 or later"
            )

    def send(self, request: Request) -> Operation[Response]:
        if self._needs_environments:
            yield from self.require_supported_server()
        self._needs_environments = False
        backoff = Backoff(self.retry_timeout)
        while not 200 <= (response := (yield request)).status < 300:
            if (delay := backoff.next_delay(response)) is None:
                raise error_of(response)
            yield delay
        return response

    def call(self, method: str, target: str, body: Any = None) -> Operation[Any]:
        return (yield from self.send(json_request(method, target, body))).json()
