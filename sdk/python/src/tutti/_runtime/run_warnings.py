"""The warnings that this process adds to its run. runtime/engine/rules/job/reported_warnings.hpp reads them from the output file."""

from __future__ import annotations

import contextlib
import json
import os
import sys

MESSAGE_CHARS_MAX = 4000  # The server shortens it further, after it has masked secrets.
WARNINGS_OUTPUT = "tutti_warnings"
COUNT_MAX = 21  # One more than a run keeps, so that the run shows that there were more.
# By reason and topic: the message, and whether a call that reschedules itself reports it too.
_pending: dict[tuple[str, str], tuple[str, bool]] = {}


def warn(reason: str, message: str, *, topic: str = "", also_if_rescheduled: bool = False) -> None:
    """`reason` is a code from docs/reference/failures.md. The log gets the message too. Of several
    messages with the same `topic`, the run gets only the first.
    """
    key = reason, topic or message
    if key in _pending and _pending[key][0] == message:
        return
    if key not in _pending and len(_pending) < COUNT_MAX:
        _pending[key] = message, also_if_rescheduled or reason == "step_warning"
    with contextlib.suppress(OSError, ValueError):  # The step may have closed the stream.
        print(f"warning: {message}", file=sys.stderr)


def report_warnings() -> None:
    """Call this after the outputs are written."""
    if not _pending:
        return
    texts = [
        f"[{reason}] {message[:MESSAGE_CHARS_MAX]}"
        for (reason, _), (message, _) in _pending.items()
    ]
    also_if_rescheduled = any(also for _, also in _pending.values())
    _pending.clear()
    path, content = os.environ["TUTTI_OUTPUT"], b""
    with contextlib.suppress(
        OSError, ValueError, TypeError, AttributeError
    ):  # The server explains what is wrong with the step's own file.
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            content = file.read()
        report = json.loads(content or '{"params": {}}')
        # The last call of the step is observed too, and reports what still applies.
        if (
            report.get("tutti_outcome", {}).get("status") == "rescheduled"
            and not also_if_rescheduled
        ):
            return
        is_typed = isinstance(params := report.get("params"), dict) and all(
            isinstance(param, dict) and "type" in param for param in params.values()
        )
        own = (
            params.get(WARNINGS_OUTPUT, {}).get("value")
            if is_typed
            else report.get(WARNINGS_OUTPUT)
        )
        texts += [own] if isinstance(own, str) else [] if own is None else own
        if not all(
            text.startswith("[") for text in texts
        ):  # It is an ordinary output, which must not change.
            return
        (params if is_typed else report)[WARNINGS_OUTPUT] = (
            {"type": "STRING_ARRAY", "value": texts} if is_typed else texts
        )
        with open(f"{path}.new", "w", encoding="utf-8", errors="replace") as copy:
            json.dump(report, copy, ensure_ascii=False, separators=(",", ":"))
        os.replace(copy.name, path)
