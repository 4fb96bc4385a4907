"""Calls of steps outside a workflow, as in tests."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Any

from tutti._values.codec import Codec
from tutti._values.params import from_param, to_outputs
from tutti._values.signature import result_schema
from tutti._values.store import BlobStore
from tutti.errors import EncodingError

_codec = Codec(BlobStore(), trust=True)


def _run_coroutine(coroutine: Coroutine[Any, Any, Any]) -> Any:
    """Uses a thread, since the caller may already be inside an event loop, as in a notebook."""
    import asyncio
    import contextvars
    from concurrent.futures import ThreadPoolExecutor

    with ThreadPoolExecutor(1) as pool:
        return pool.submit(contextvars.copy_context().run, asyncio.run, coroutine).result()


def call_directly(function: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
    """The result is encoded and decoded, so that a test sees what the next step would."""
    result = function(*args, **kwargs)
    if isinstance(result, Coroutine):
        result = _run_coroutine(result)
    schema = result_schema(function)
    try:
        outputs = to_outputs(result, schema, _codec, inline=False)
    except EncodingError as error:
        raise EncodingError(f"the result of {function.__name__}: {error}") from None
    return from_param(outputs["value"]["value"], schema, _codec) if outputs else None
