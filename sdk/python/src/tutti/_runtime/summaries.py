"""Reports summaries of the arguments and the result of a step, where its parameters and outputs do
not show the values.

A data frame is stored as a blob, so the UI could show only a reference. `tutti._values.summary`
describes such a value, and this module adds the descriptions as an extra output. It shortens them
until they fit, and replaces strings that contain a secret. A summary is optional, so a failure to
write it never fails the step.

The same output has the CPU time of the function, with reading its arguments and writing its result.
The server compares it with that of the whole process, and says when `reuse` would pay.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import sys
import time
from collections.abc import Iterator
from typing import Any

from tutti._runtime.plan import is_input
from tutti._values.params import Param
from tutti._values.secrets import Secrets

# The server keeps this output apart from the others: see runtime/engine/rules/job/value_summaries.hpp.
_OUTPUT = "tutti_summary"
_BYTES_MAX = 12 * 1024
# The server shows this much of a parameter.
_SHOWN_CHARS_MAX = 2000
# Larger outputs get no summary, which could push them over a limit.
_OUTPUT_BYTES_MAX = 100_000
_SECRET_CHARS_MAX = 128 * 1024
# The rows or items, and the characters of a string, in the order in which they are tried.
_SIZES = ((20, 80), (10, 60), (5, 40), (2, 30), (0, 20))
_IMMUTABLE = (int, float, bool, str, type(None))


def _is_readable(raw: Any) -> bool:
    """Whether the UI can show the parameter as it is: it is short, and has no blob or
    tagged value.
    """
    if isinstance(raw, str):
        return len(raw) <= _SHOWN_CHARS_MAX and '"sha256":' not in raw and '"__tutti__":' not in raw
    return not isinstance(raw, list) or len(raw) <= 200


def _summarize(value: Any) -> dict[str, Any]:
    from tutti._values.summary import summarize

    return summarize(value)


def _cpu_seconds() -> float:
    """Of this process, and of the subprocesses that it has waited for."""
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


def _has_subprocesses() -> bool:
    """Whether some have not been waited for, such as joblib's workers. Their CPU time is unknown."""
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


class Summaries:
    def __init__(self, plan: dict[str, Any], inputs: dict[str, Any], secrets: Secrets) -> None:
        self._plans = plan.get("args", {})
        self._inputs = inputs
        self._secrets = secrets
        # Computed arguments that are described only if a report is needed.
        self._scalars: dict[str, Any] = {}
        self._arguments: dict[str, Any] = {}
        self._result: dict[str, Any] | None = None
        # Whether a value is large enough to need a report. Otherwise only a failed step reports.
        self._is_needed = False
        self._pid = os.getpid()
        # Only a warm step of a Python workflow could use `reuse` instead.
        self._could_reuse = (
            hasattr(sys, "_tutti_warm")
            and not hasattr(sys, "_tutti_session")
            and bool(plan)
            and "driver" not in plan
        )
        self._function_cpu_ms: int | None = None

    @contextlib.contextmanager
    def timing_function(self) -> Iterator[None]:
        start = _cpu_seconds()
        yield
        if self._could_reuse and not _has_subprocesses():
            self._function_cpu_ms = round((_cpu_seconds() - start) * 1000)

    def note_arguments(self, arguments: dict[str, Any]) -> None:
        """Call this before the function can change them."""
        for name, value in arguments.items():
            plan = self._plans.get(name, ["input", name])
            if is_input(plan) and _is_readable(
                self._inputs.get((plan[1] if plan[0] == "exact" else plan)[1])
            ):
                continue
            if type(value) in _IMMUTABLE and _is_readable(value):
                self._scalars[name] = value
            else:
                summary = self._arguments[name] = _summarize(value)
                self._is_needed |= _is_large(summary)

    def note_result(self, result: Any, outputs: dict[str, Param]) -> None:
        if "value" in outputs and not _is_readable(outputs["value"]["value"]):
            self._result = _summarize(result)
            self._is_needed |= _is_large(self._result)

    def report(self, has_failed: bool) -> None:
        """Adds the summaries to the output file, unless the step has written that in a form of its own."""
        has_values = self._is_needed or (has_failed and bool(self._scalars or self._arguments))
        has_time = self._function_cpu_ms is not None and not has_failed
        if not (has_values or has_time) or os.getpid() != self._pid:
            return
        if not has_values:
            self._scalars, self._arguments, self._result = {}, {}, None
        with contextlib.suppress(Exception):
            path, output = os.environ["TUTTI_OUTPUT"], b""
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                output = file.read(_OUTPUT_BYTES_MAX)
            report = json.loads(output or '{"params": {}}')
            if not all(
                "type" in param and "value" in param for param in report["params"].values()
            ) or not (text := self._text()):
                return
            report["params"][_OUTPUT] = {"type": "STRING", "value": text}
            # A full disk must not cost the step its result.
            with open(f"{path}.new", "w", encoding="utf-8") as copy:
                copy.write(json.dumps(report, ensure_ascii=False))
            # Renaming over an existing file makes ext4 write the new one to disk.
            with contextlib.suppress(FileNotFoundError):
                os.remove(path)
            os.rename(copy.name, path)

    def _text(self) -> str:
        arguments = self._arguments | {
            name: _summarize(value) for name, value in self._scalars.items()
        }
        for count, chars in _SIZES:
            report: dict[str, Any] = {
                "arguments": {
                    name: self._shortened(summary, count, chars)
                    for name, summary in arguments.items()
                },
                "result": self._shortened(self._result, count, chars),
            }
            if self._function_cpu_ms is not None:
                report["function_cpu_ms"] = self._function_cpu_ms
            data = json.dumps(report, ensure_ascii=False, separators=(",", ":")).encode(
                errors="replace"
            )
            if len(data) <= _BYTES_MAX:
                return data.decode()
        return ""

    def _has_secret(self, text: str) -> bool:
        data = text[:_SECRET_CHARS_MAX].encode(errors="replace")
        # The second form is without the escapes that `repr` has added.
        return self._secrets.occur_in(data) or self._secrets.occur_in(
            re.sub(rb"\\(['\\])", rb"\1", data)
        )

    def _shortened(self, part: Any, count: int, chars: int) -> Any:
        """Returns the summary with at most `count` rows or items, and strings of about `chars`
        characters.

        Secrets are replaced before a string is cut, because the server would not recognize a part
        of one.
        """
        if isinstance(part, str):
            if not self._secrets.is_empty() and self._has_secret(part):
                return "***"
            return part if len(part) <= chars else part[:chars] + "…"
        if isinstance(part, list):
            # Most rows of a table have nothing to cut or replace.
            if self._secrets.is_empty() and _are_short_strings(part, chars):
                return part
            return [self._shortened(item, count, chars) for item in part]
        if not isinstance(part, dict):
            return part
        if len(part.get("items", ())) > count:
            part = {"shape": [len(part["items"])]} | part
        return {
            key: self._shortened(
                item[:count] if key in ("rows", "items") else item,
                count,
                chars * (count or 1) if key == "text" else chars,
            )
            for key, item in part.items()
            if count or key != "columns"
        }


def _are_short_strings(items: list[Any], chars: int) -> bool:
    return set(map(type, items)) == {str} and max(map(len, items)) <= chars


def _is_large(summary: dict[str, Any]) -> bool:
    """Whether it describes more than a small plain value, or a record of such values."""
    return "shape" in summary or (
        any(map(_is_large, summary["items"])) if "items" in summary else "text" not in summary
    )
