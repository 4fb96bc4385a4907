"""The log handlers as a setting of the process (see `process_settings`).

A logger is pickled by its name, so a step never gets the handlers that another process has added.
That is harmless for a handler that prints to the terminal, because the step's log has its records.
"""

from __future__ import annotations

import io
import logging
import sys
from collections.abc import Collection

from tutti._runtime.snapshot import is_users

_LOGGING_NAMES = frozenset(
    {"logging", "debug", "info", "warning", "error", "exception", "critical"}
)
SETUP_NAMES = frozenset({"addHandler", "basicConfig", "dictConfig", "fileConfig"})


def stored_logs() -> set[tuple[str, int, int]]:
    """Returns the logger, its level and the ID of each handler that stores or sends records."""
    return {
        (logger.name, logger.level, id(handler))
        for logger in (logging.root, *logging.root.manager.loggerDict.values())
        if isinstance(logger, logging.Logger)
        for handler in logger.handlers
        if _stores_records(handler)
    }


def logs_without_setup(names: Collection[str]) -> bool:
    """Whether code with these names writes records, and adds no handlers itself."""
    setup = SETUP_NAMES.intersection(names)
    if setup == {"basicConfig"} and "filename=" not in names and "handlers=" not in names:
        setup = frozenset()  # It only prints to the terminal.
    return not setup and not _LOGGING_NAMES.isdisjoint(names)


def _stores_records(handler: logging.Handler) -> bool:
    """Other handlers of libraries do not count: many an import adds one for the terminal."""
    if isinstance(handler, logging.FileHandler):
        return True
    if isinstance(handler, logging.StreamHandler):
        terminal = (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__)
        return isinstance(handler.stream, io.IOBase) and handler.stream not in terminal
    return type(handler).__module__ == "logging.handlers" or is_users(type(handler))
