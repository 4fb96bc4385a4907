"""Workers, and workflows that call them."""

import asyncio
import datetime as dt
import os
import threading
import time
from dataclasses import dataclass

import tutti

started = threading.Event()
ended = threading.Event()


@dataclass
class Customer:
    name: str
    visits: list[dt.date]


@tutti.worker("enrich", capacity=4)
def enrich(name: str, since: dt.date | None = None) -> Customer:
    for line in range(3):
        tutti.current().log(f"line {line}")
    tutti.current().progress(0.5, "half")
    return Customer(name.upper(), [since] if since else [])


@tutti.workflow
def enriching(name: str) -> list[Customer]:
    return [enrich(name, day) for day in tutti.each([dt.date(2024, 1, 2), None])]


@tutti.workflow
def enriching_one(name: str) -> Customer:
    return enrich(name)


@tutti.worker("remote", retries=1, backoff=1)
def remote(mode: str) -> str:
    context = tutti.current()
    if mode == "fatal":
        raise tutti.Fatal("hopeless")
    if not context.external_id:
        context.external_id = "job-7"
        if mode == "crash":
            os._exit(9)
        raise OSError("connection reset")
    return f"{context.external_id} in attempt {context.attempt}"


@tutti.workflow
def submitting(mode: str) -> str:
    return remote(mode)


@tutti.worker
async def endless() -> None:
    started.set()
    try:
        await asyncio.Event().wait()
    finally:
        ended.set()


@tutti.workflow
def blocking() -> None:
    endless()


@tutti.worker
def slow(seconds: float) -> int:
    time.sleep(seconds)
    return tutti.current().fence


@tutti.workflow
def outlasting(seconds: float) -> int:
    return slow(seconds)
