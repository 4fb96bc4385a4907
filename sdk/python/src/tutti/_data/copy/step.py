"""The entry point of a `Copy` step."""

from __future__ import annotations

import os
import tempfile
from typing import Any

from tutti._data import stop
from tutti._data.copy import settings, startup
from tutti._data.errors import DataError


def main(params: dict[str, Any]) -> None:
    stop.install()
    parsed = settings.parse(params["copy"])
    startup.prepare(parsed)
    from tutti._data.copy import run

    # The node removes the working directory even if the process is killed, and /tmp may be held in memory.
    with tempfile.TemporaryDirectory(
        prefix=".copy-", dir=os.environ.get("TUTTI_WORK_DIR")
    ) as scratch:
        tempfile.tempdir = scratch
        try:
            run.run(parsed, params)
        except OSError as error:
            is_final = isinstance(error, PermissionError | IsADirectoryError | NotADirectoryError)
            raise DataError(
                f"{error.filename}: {error.strerror}" if error.filename else str(error),
                retryable=not is_final,
            ) from None


# Members of release 0.6.0 call these names. Delete them with protocol 7.
main_requires_tutti_0_4 = main_requires_tutti_0_5 = main_requires_tutti_0_6 = main
