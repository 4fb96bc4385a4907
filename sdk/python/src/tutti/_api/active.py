"""The trace that is in progress, if there is one."""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tutti._trace.tracer import Tracer

active_tracer: ContextVar[Tracer | None] = ContextVar("tutti_tracer", default=None)
