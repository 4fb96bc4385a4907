"""The process that runs a batch of checks. They have the same owner, type, connection and timeout.

A check asks a file store or a database what is new for one source. `main` runs the checks in a few
threads, and writes one report for each. A check that fails or hangs affects only its own report,
and the process exits at the timeout without waiting for it.
"""

from __future__ import annotations

import collections
import importlib
import json
import os
import threading
import time
from collections.abc import Callable
from typing import Any

from tutti._data import connection
from tutti._data.connection import Connection
from tutti._data.errors import DataError
from tutti._data.sources import backlog
from tutti._data.sources.check import Check, Findings

_THREADS_MAX = 8
# The server accepts 16 MiB.
_REPORTS_BYTES_MAX = 15 << 20

Report = dict[str, Any]


def warm_up() -> None:
    for name in ("files", "sql"):
        importlib.import_module(f"{__package__}.{name}")


def main(params: dict[str, Any]) -> None:
    """Runs the checks, and writes their reports in the same order. A report is null if its check
    has to be run again, for lack of time or space.
    """
    target = connection.load() if "TUTTI_CONNECTION" in os.environ else None
    checks = [_check_of(request, target) for request in params["checks"]]
    module = f"{__package__}.{params['checks'][0]['type']}"
    # Importing a driver can take a second, which a backlog does not need and the timeout does not cover.
    if not all(any(name.startswith(backlog.PREFIX) for name in check.pages) for check in checks):
        importlib.import_module(module)
    reports = _run_all(lambda check: importlib.import_module(module).run(check), checks)
    texts, size = [], 0
    for report in reports:
        text = json.dumps(report, ensure_ascii=False, separators=(",", ":")).encode(
            errors="replace"
        )
        size += len(text)
        texts.append(text if size <= _REPORTS_BYTES_MAX else b"null")
    with open(os.environ["TUTTI_OUTPUT"], "wb") as file:
        file.write(b'{"reports":[' + b",".join(texts) + b"]}")
    os._exit(0)  # A driver that hangs must not keep the process.


def report_of(run: Callable[[Check], Findings], check: Check) -> Report:
    """Returns the report of one check. If an earlier check has left a *backlog*, events that did
    not fit into one commit, it reports those instead of asking the source again.
    """
    return backlog.report_first_page(check.pages) or run(check).report()


def _check_of(request: dict[str, Any], target: Connection | None) -> Check:
    return Check(
        request["settings"],
        request["cursor"],
        request["from"] == "beginning",
        request["create_time"],
        request["timeout_ms"] / 1000,
        request["limit"],
        request["test"],
        target,
        request["pages"],
        request.get("position"),
        request["signal"],
        request.get("timezone", "UTC"),
    )


def _run_all(run: Callable[[Check], Findings], checks: list[Check]) -> list[Report | None]:
    timeout = checks[0].timeout
    deadline = time.monotonic() + timeout
    waiting = collections.deque(enumerate(checks))
    reports: list[Report | None] = [None] * len(checks)

    def work(index: int, check: Check) -> None:
        reports[index] = _run_one(run, check)
        # A later check does not get the whole timeout, so running out of time is not its failure.
        while time.monotonic() < deadline:
            try:
                index, check = waiting.popleft()
            except IndexError:
                return
            reports[index] = _run_one(run, check)

    threads = [
        threading.Thread(target=work, args=waiting.popleft(), daemon=True)
        for _ in range(min(_THREADS_MAX, len(checks)))
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(max(0, deadline - time.monotonic()))
    timed_out = {"error": f"the check did not finish within its timeout of {timeout:g} s"}
    return [
        report or (timed_out if index < len(threads) else None)
        for index, report in enumerate(reports)
    ]


def _run_one(run: Callable[[Check], Findings], check: Check) -> Report:
    started = time.monotonic()
    try:
        return report_of(run, check) | {"duration_ms": round((time.monotonic() - started) * 1000)}
    except DataError as error:
        return {"error": str(error)}
    except Exception as error:  # One source must not fail the others.
        return {"error": f"{type(error).__name__}: {error}"}
