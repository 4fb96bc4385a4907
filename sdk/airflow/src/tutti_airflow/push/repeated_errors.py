"""Shortens the report of a folder in which many files fail to import for the same reason."""

from __future__ import annotations

import os
import re


class RepeatedErrors:
    def __init__(self) -> None:
        self._first_files: dict[tuple[str, ...], str] = {}

    def shortened(self, file: str, errors: list[str]) -> list[str]:
        """Returns one line in place of a traceback and its remedies, if an earlier file had them."""
        text = "\n".join(errors)
        if not (
            line_numbers := re.findall(rf'{re.escape(os.path.basename(file))}", line (\d+)', text)
        ):
            return errors
        # The frames of a traceback are indented, and differ between the files.
        first = self._first_files.setdefault(tuple(re.findall(r"(?m)^\S.*", text)), file)
        if first == file:
            return errors
        exception = errors[0].rpartition("\n")[2]
        return [
            f"line {line_numbers[-1]} has the same error as {os.path.relpath(first)}: {exception}"
        ]
