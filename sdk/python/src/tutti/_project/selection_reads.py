"""Tells the `tutti` program whether the user's code has read TUTTI_ENV, so that it compares the definitions with those for production."""

from __future__ import annotations

import os
import pathlib
from typing import Any


def report_selection_reads(directory: str) -> None:
    """The report is a file, because each workflow file is loaded in a process of its own."""
    if "TUTTI_ENV" not in os.environ:
        return
    pathlib.Path(directory).mkdir(parents=True, exist_ok=True)
    # Opened now: tracing would take a later `open` for a side effect of the workflow.
    report = os.open(os.path.join(directory, "reads-environment"), os.O_WRONLY | os.O_CREAT, 0o600)
    variables: Any = os.environ
    encode = variables.encodekey

    def encode_and_report(name: str) -> Any:
        if name == "TUTTI_ENV":
            variables.encodekey = encode
            os.write(report, b"1")
        return encode(name)

    variables.encodekey = encode_and_report
