"""`tutti.serve`: the main loop of a worker process.

It starts a poller for each worker or source, and waits for a signal or for a poller to fail. A
shutdown first stops taking jobs, then lets the running ones finish within the grace period, and
hands the rest back, so that another worker need not wait for their leases to expire.
"""

from __future__ import annotations

import contextlib
import signal
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

from tutti._api.source import Source
from tutti._api.worker import Worker
from tutti._http.connection import Connection
from tutti._http.protocol import Api
from tutti._http.settings import Settings, load_settings
from tutti.workers._executors import ProcessExecutor, ThreadExecutor
from tutti.workers._poller import Poller
from tutti.workers._source_poller import SourcePoller

_RELEASE_SECONDS = 5
_CHECK_RETRY_SECONDS = 120


@contextlib.contextmanager
def _stopping_on_signals(stop: threading.Event) -> Iterator[None]:
    """A second signal has its usual effect."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    previous = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}

    def restore() -> None:
        for number, handler in previous.items():
            signal.signal(number, handler)

    def on_signal(*_: object) -> None:
        restore()
        # The interrupted thread may hold the event's lock.
        threading.Thread(target=stop.set).start()

    for number in previous:
        signal.signal(number, on_signal)
    try:
        yield
    finally:
        restore()


def _shut_down(pollers: list[Poller | SourcePoller], grace: float) -> None:
    deadline = time.monotonic() + grace
    for poller in pollers:
        poller.drain()
    for poller in pollers:
        if not poller.wait_until_idle(max(0, deadline - time.monotonic())):
            poller.release_all()
    for poller in pollers:
        poller.wait_until_idle(_RELEASE_SECONDS)


def _require_environments(settings: Settings) -> None:
    """An unsupported server would hand out the jobs of production."""
    with contextlib.closing(Connection(settings)) as connection:
        connection.run(Api(_CHECK_RETRY_SECONDS).require_supported_server())


def serve(
    *workers: Worker[..., Any] | Source,
    server: str | Sequence[str] | None = None,
    context: str | None = None,
    token: str | None = None,
    labels: Sequence[str] = (),
    processes: int = 0,
    lease: float = 30,
    grace: float = 30,
    stop: threading.Event | None = None,
) -> None:
    """Runs the jobs of workers and the checks of sources in this process, until SIGINT, SIGTERM or `stop`.

    Args:
        workers: Functions with `@tutti.worker` or `@tutti.source`.
        server, context, token: Where to fetch jobs, as for `tutti.Client`. Default: the CLI's server and login.
        labels: The labels of this worker, which a step can require. Default: none.
        processes: Run jobs in this many processes instead of threads. Use it for code that holds the interpreter lock for longer than the
            `lease`, which would keep the worker from sending heartbeats. Default: 0.
        lease: Seconds without a heartbeat after which a job goes to another worker. Default: 30.
        grace: Seconds that running jobs get to finish at shutdown, before they are handed back. Default: 30.
        stop: An event that also ends the worker.

    Raises:
        TypeError: No function is given, or one lacks its decorator.
        ApiError: The server rejects the worker, for example because of its token.
    """
    if not workers or not all(isinstance(worker, Worker | Source) for worker in workers):
        raise TypeError(
            "tutti.serve takes one or more functions that are decorated with @tutti.worker or @tutti.source"
        )
    settings = load_settings(server, context=context, token=token)
    if settings.env:
        _require_environments(settings)
    stop = stop or threading.Event()
    step_workers = [worker for worker in workers if isinstance(worker, Worker)]
    executor = (
        ProcessExecutor(settings, processes, step_workers)
        if processes and step_workers
        else ThreadExecutor(settings)
    )
    with contextlib.closing(executor), contextlib.ExitStack() as stack, _stopping_on_signals(stop):
        pollers: list[Poller | SourcePoller] = [
            SourcePoller(worker, settings)
            if isinstance(worker, Source)
            else Poller(worker, processes or worker.capacity, settings, executor.run, labels, lease)
            for worker in workers
        ]
        for poller in pollers:
            stack.callback(poller.close)
            poller.start()
        while not any(poller.failure for poller in pollers) and not stop.wait(0.2):
            pass
        _shut_down(pollers, grace)
    if failure := next((poller.failure for poller in pollers if poller.failure), None):
        raise failure
