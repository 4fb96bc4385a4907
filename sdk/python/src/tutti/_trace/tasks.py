"""Steps inside `asyncio.run`. A trace takes the calls in the order in which the event loop makes them."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from types import FrameType
from typing import Any


def current_task() -> Any:
    asyncio = sys.modules.get("asyncio")
    return asyncio.current_task() if asyncio and asyncio._get_running_loop() else None


def other_tasks() -> set[Any]:
    task = current_task()
    return sys.modules["asyncio"].all_tasks() - {task} if task else set()


def waiting_frames(ignored: set[Any]) -> Iterator[FrameType]:
    """The frames of the suspended tasks. The failure of a step reaches those that wait for the current task."""
    for task in other_tasks() - ignored:
        coroutine = task.get_coro()
        while frame := getattr(coroutine, "cr_frame", None):
            yield frame
            coroutine = coroutine.cr_await
