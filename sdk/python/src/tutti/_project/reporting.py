"""Prints why a user's file could not be exported."""

from __future__ import annotations

import sys
import traceback

from tutti._trace.frames import is_package_file
from tutti.errors import TuttiError

USER_ERROR = 2  # The exit code after such a message.


def print_error(source: str, error: BaseException) -> None:
    if isinstance(error, TuttiError):
        print(error if hasattr(error, "location") else f"{source}: error: {error}", file=sys.stderr)
        return
    summary = traceback.TracebackException.from_exception(error)
    own = [frame for frame in summary.stack if not is_package_file(frame.filename) and "importlib" not in frame.filename]
    if own or isinstance(error, SyntaxError):
        summary.stack[:] = own
    sys.stderr.write("".join(summary.format()))
