"""Tells the `tutti` program whether the user's code has used TUTTI_ENV while it was loaded.

That variable holds the *selection*: the environment that the command is for. Code that looks at it
may define other workflows there than for production. The program then loads the files again without
it, and marks the definitions that differ. A false report costs only that second load.
"""

from __future__ import annotations

import os
import pathlib
from typing import Any


def has_selection() -> bool:
    """This test does not count as a use."""
    return "TUTTI_ENV" in list(os.environ)


def report_selection_reads(directory: str) -> None:
    """Creates the file `reads-environment`, and writes to it at the first use of TUTTI_ENV.

    An empty file means that there was no use. The report is a file, because each workflow file is
    loaded in a process of its own.
    """
    if not has_selection():
        return
    pathlib.Path(directory).mkdir(parents=True, exist_ok=True)
    # Opened now: tracing would take a later `open` for a side effect of the workflow.
    report = os.open(os.path.join(directory, "reads-environment"), os.O_WRONLY | os.O_CREAT, 0o600)
    # `os.environ` passes every key through `encodekey`, an undocumented attribute. Replacing it
    # catches lookups, and also assignments, `in` and copies of the whole environment.
    variables: Any = os.environ
    encode = variables.encodekey

    def encode_and_report(name: str) -> Any:
        if name == "TUTTI_ENV":
            variables.encodekey = encode
            os.write(report, b"1")
        return encode(name)

    variables.encodekey = encode_and_report
