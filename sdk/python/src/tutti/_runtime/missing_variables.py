"""Fails a step that reads a variable which the push had, and which the step lacks.

`os.getenv(name, default)` would otherwise return the default, and the step would succeed with
another value than a plain call gets.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator, Sequence
from types import FrameType

from tutti.errors import Fatal

_ACCESSORS = ("os", "collections.abc", "_collections_abc", "posixpath", "tutti._trace.variables")
# These copy the whole environment, and then look for their fields in the copy.
_SETTINGS_CLASSES = ("pydantic_settings", "pydantic.env_settings", "pydantic.v1.env_settings")
# The names that this process guards. The calls of a dynamic workflow get those of its driver.
guarded: list[str] = []


def _reading_module(frame: FrameType) -> str:
    while (module := str(frame.f_globals.get("__name__"))) in _ACCESSORS and frame.f_back:
        frame = frame.f_back
    return module


@contextlib.contextmanager
def guarding_variables(names: Sequence[str], remedy: str) -> Iterator[None]:
    """The code may set a variable itself before it reads it. It cannot catch the failure."""
    if not names:
        yield
        return
    from tutti._trace.variables import ALL, watching_variables

    missed: list[str] = []

    def failure() -> Fatal:
        return Fatal(f"the step reads {', '.join(list(dict.fromkeys(missed))[:5])}, {remedy}")

    def note(name: str, frame: FrameType) -> None:
        if name != ALL and name not in names:
            return
        reader = _reading_module(frame)
        # `load_dotenv` tests each variable before it sets it.
        if reader.partition(".")[0] in ("tutti", "dotenv"):
            return
        if name == ALL and not reader.startswith(_SETTINGS_CLASSES):
            return
        if absent := [one for one in names if name in (one, ALL) and one not in os.environ]:
            missed.extend(absent)
            raise failure()

    guarded[:] = names
    try:
        with watching_variables(note):
            yield
    except Exception as error:
        if not missed or isinstance(error, Fatal):
            raise
    finally:
        guarded.clear()
    if missed:
        raise failure()
