"""`tutti.http`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from tutti._api.job import Job
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack


class HttpResponse(NamedTuple):
    """The result of `tutti.http`: the `status_code`, and the `response_body` as a string."""

    status_code: int
    response_body: str


def http(
    url: str,
    *,
    method: str = "GET",
    headers: Mapping[str, str] | None = None,
    body: str | None = None,
    state_expr: str | None = None,
    **options: Unpack[StepOptions],
) -> Job[HttpResponse]:
    """Describes an HTTP step. Call the result in a workflow, where it returns an `HttpResponse`. Later calls wait for it.

    Args:
        url: The URL to request.
        method: Default: "GET".
        headers: Request headers. Pass credentials as the option `secrets`, whose entries also become headers.
        body: The request body. Default: none.
        state_expr: An expression of the server that decides the step's state from the response. Default: the status code decides.
        options: Those of `tutti.step`, such as `retries` and `timeout`.
    """
    request = {"url": url, "method": method, "headers": headers, "body": body}
    params = {
        "http": {name: value for name, value in request.items() if value is not None},
        "state_expr": state_expr,
    }
    return Job(type="Http", name="http", params=params, outputs=HttpResponse, options=options)
