"""Converts Airflow's names and durations."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable
from datetime import timedelta


def unique_ids(names: Iterable[str]) -> dict[str, str]:
    """Maps each name to a distinct Tutti ID. A name that is a valid ID keeps it."""
    ids: dict[str, str] = {}
    taken: set[str] = set()
    for name in sorted(names, key=lambda name: valid_id(name) != name):
        candidate, number = valid_id(name), 1
        while candidate in taken:
            number += 1
            candidate = f"{valid_id(name)}-{number}"
        ids[name] = candidate
        taken.add(candidate)
    return ids


def valid_id(name: str) -> str:
    """Two underscores would be read as `step__param`."""
    return re.sub(r"__+", "_", re.sub(r"[^A-Za-z0-9_.-]", "-", name))


def duration(delta: timedelta) -> str:
    seconds = math.ceil(delta.total_seconds())
    for unit, size in (("d", 86400), ("h", 3600), ("min", 60)):
        if seconds and seconds % size == 0:
            return f"{seconds // size}{unit}"
    return f"{seconds}s"


def literal(text: str) -> str:
    """Keeps Tutti from substituting references in `text`."""
    return text.replace("$", "$$")
