"""Reports errors at the user's code on the call stack."""

from __future__ import annotations

import functools
import itertools
import sys
import warnings
from types import CodeType

from tutti._api.active import active_tracer
from tutti._api.location import (
    calling_frames,
    format_location,
    function_location,
    is_package_file,
    is_user_file,
    user_location,
)
from tutti.errors import DefinitionError, DefinitionWarning

__all__ = [
    "FinalError",
    "call_position",
    "calling_frames",
    "error_at",
    "error_here",
    "format_location",
    "function_location",
    "is_package_file",
    "is_user_file",
    "user_location",
    "warn_at",
]


class FinalError(DefinitionError):
    """As a dynamic workflow, the function would fail too, or would repeat an effect."""


def error_at(message: str, location: str, is_final: bool = False) -> DefinitionError:
    """The trace keeps the error, so that it fails even if a handler in the workflow function catches it."""
    error = (FinalError if is_final else DefinitionError)(message, location)
    if tracer := active_tracer.get():
        tracer.errors.append(error)
    return error


def error_here(message: str, is_final: bool = False) -> DefinitionError:
    return error_at(message, user_location(), is_final)


def warn_at(message: str, location: str) -> None:
    path, _, line = location.rpartition(":")
    warnings.warn_explicit(message, DefinitionWarning, path, int(line or 0))


@functools.lru_cache(maxsize=4096)
def call_position(code: CodeType, offset: int) -> object:
    """Identifies a call in the source. The compiler may copy its instructions, and the interpreter may specialize them."""
    if sys.version_info >= (3, 11):
        return next(itertools.islice(code.co_positions(), offset // 2, None))
    return offset
