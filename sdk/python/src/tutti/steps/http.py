"""`tutti.http`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from tutti._api.job import Job
from tutti._api.options import StepOptions

if TYPE_CHECKING:
    from typing_extensions import Unpack


class HttpResponse(NamedTuple):
    status_code: int
    response_body: str


def http(url: str, *, method: str = "GET", headers: Mapping[str, str] | None = None, body: str | None = None,
         state_expr: str | None = None, **options: Unpack[StepOptions]) -> Job[HttpResponse]:
    """An HTTP step. Entries of the option `secrets` become request headers."""
    request = {"url": url, "method": method, "headers": headers, "body": body}
    params = {"http": {name: value for name, value in request.items() if value is not None}, "state_expr": state_expr}
    return Job(type="Http", name="http", params=params, outputs=HttpResponse, options=options, ordered=True)
