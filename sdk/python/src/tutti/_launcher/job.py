"""Calls the entry point of a job and turns its outcome into an exit code."""

from __future__ import annotations

import importlib
import json
import os
import sys

from .paths import read_bytes


def run(entry: str) -> int:
    """Calls `entry`, which is `module:function`, with the job's parameters. Returns the exit code."""
    module, _, name = entry.partition(":")
    try:
        params = json.loads(read_bytes(os.environ["TUTTI_PARAMS"]).decode(errors="surrogatepass"))
        getattr(sys.modules.get(module) or importlib.import_module(module), name)(params)
    except SystemExit as request:
        if request.code is None or isinstance(request.code, int):
            return (request.code or 0) & 0xFF
        print(request.code, file=sys.stderr)
        return 1
    except BaseException as error:
        from . import failure  # Most jobs succeed, and need not pay for this import.

        failure.report(error)
        return 1
    return 0
