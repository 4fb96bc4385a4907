"""Sends dry runs and preconditions, but not to a server that would ignore them."""

from __future__ import annotations

import re
import urllib.parse
from typing import Any

from tutti._http.protocol import Api, Operation

_OPTION = re.compile(r"dry_run|plan_id|expected_\w+")


def require_support(api: Api, method: str, target: str) -> Operation[None]:
    """Call this before a request. The answer is not cached, because the address may lead to another server later."""
    query = urllib.parse.parse_qs(urllib.parse.urlsplit(target).query, keep_blank_values=True)
    if method.upper() != "GET" and any(map(_OPTION.fullmatch, query)):
        yield from api.require_supported_server()


def call(api: Api, method: str, target: str, body: Any = None) -> Operation[Any]:
    yield from require_support(api, method, target)
    return (yield from api.call(method, target, body))
