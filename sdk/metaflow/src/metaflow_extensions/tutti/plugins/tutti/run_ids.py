"""The IDs of the Metaflow runs of one instance. Only a restart that repeats a successful task has a Metaflow run of its own."""

from __future__ import annotations

import contextlib
import re
from typing import Any

from metaflow import Run
from metaflow.exception import MetaflowNotFound


def restarted_run_id(first_id: str, run_number: int) -> str:
    return first_id if run_number == 1 else f"{first_id}-r{run_number}"


def first_run_id(run_id: str) -> str:
    return re.sub(r"-r\d+$", "", run_id)


def newest_run(flow_name: str, first_id: str, run_number: int) -> Any:
    """`run_number` is that of the instance's last run on Tutti. None if no Metaflow run exists yet."""
    for number in range(run_number, 0, -1):
        with contextlib.suppress(MetaflowNotFound):
            return Run(f"{flow_name}/{restarted_run_id(first_id, number)}", _namespace_check=False)
    return None
