"""Records work outside the process, so that a retry or a cancel run can find it. See docs/reference/step-types.md."""

from __future__ import annotations

import os
import time

from tutti._data import stop

MAX_BYTES = 1024
_POLL_SECONDS = 0.005
_POLL_SECONDS_MAX = 0.2


def current() -> str:
    """What an earlier attempt has left open."""
    return os.environ.get("TUTTI_EXTERNAL_ID", "")


def is_cancel_run() -> bool:
    return bool(os.environ.get("TUTTI_CANCEL"))


def report(text: str, *, wait: bool = True) -> None:
    """With `wait`, returns when the ID is durable. Otherwise it counts at the latest when the process ends."""
    if wait:
        # The confirmation of an earlier ID could be mistaken for that of this one.
        _await_confirmation()
    path = os.environ["TUTTI_EXTERNAL_ID_FILE"]
    with open(f"{path}.new", "wb") as file:
        file.write(f"{text}\n".encode())
    os.replace(file.name, path)
    if wait:
        _await_confirmation()


def close() -> None:
    report("", wait=False)


def _await_confirmation() -> None:
    started = time.monotonic()
    while os.path.exists(os.environ["TUTTI_EXTERNAL_ID_FILE"]):
        stop.check()
        time.sleep(min(_POLL_SECONDS + (time.monotonic() - started) / 10, _POLL_SECONDS_MAX))
