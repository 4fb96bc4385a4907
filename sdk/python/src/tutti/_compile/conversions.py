"""The notices about numbers that an annotation converts at the push.

With `speed: float = 3`, a plain call formats the default as 3, and a run as 3.0. The values are
equal, so this is a notice, which does not fail `validate --strict`.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from tutti._api.location import function_location
from tutti._trace.graph import Node
from tutti._values.codec import Codec, conversion_message
from tutti._values.schema import Schema


def conversion_notices(
    function: Callable[..., Any], schemas: Mapping[str, Schema], nodes: list[Node]
) -> Iterator[str]:
    """A line for each default of the workflow, and for each loop over constants."""
    for name, parameter in inspect.signature(function).parameters.items():
        if parameter.default is parameter.empty:
            continue
        codec = Codec(for_steps=False)
        codec.encode(parameter.default, schemas[name])
        if codec.conversion:
            message = conversion_message(f"the default of {name}", codec.conversion)
            yield f"{function_location(function)}: {message}"
    for node in nodes:
        if node.item_conversion:
            yield f"{node.location}: {conversion_message('the items of a loop', node.item_conversion)}"
