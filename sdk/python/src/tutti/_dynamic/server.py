"""The driver's requests. docs/reference/dynamic-calls.md describes the routes.

`CallServer` is the driver's copy of what the server knows about its calls. It starts by reading the
running calls and all completions so far, which is what a replay needs. New calls are queued, and
`send` posts them in batches, up to a limit of running calls. `poll` reads further completions from
a cursor.
"""

from __future__ import annotations

import itertools
import json
import os
import time
from collections.abc import Iterable
from typing import Any

from tutti._runtime.server import StepServer

Json = dict[str, Any]

_RUNNING_MAX = 1000
_BATCH_ITEMS_MAX = 200
_BATCH_CHARS_MAX = 1_000_000
_PLAN_RANGES_MAX = 3000  # They fit into one recorded value.


class CallServer:
    """A call is first in `queued`, then in `running`, and then in `finished`."""

    def __init__(self, server: StepServer) -> None:
        self.queued: dict[str, Json] = {}
        self.running: set[str] = set()
        self.finished: dict[str, Json] = {}
        self.values: Json = {}
        self.generation = 0
        self.repeats_caught_failures = False  # The restart is for the failed calls.
        self.cursor = 0
        self.polled_at = 0.0
        self.is_blocked = False  # The calls may be waiting for the driver's slot.
        self._server = server
        self._path, self._uuid = os.environ["TUTTI_CALLS_PATH"], os.environ["TUTTI_DRIVER_UUID"]
        self._canceled: list[str] = []
        self._local_outcomes: list[Json] = []  # Those that are not sent yet.
        page: Json = {"next": 0, "has_more": True}
        while page["has_more"]:
            page = server.call(
                "GET", f"{self._path}/calls?status=running&first=1000&after={page['next']}"
            )
            self.running.update(call["key"] for call in page["calls"])
        self.poll(0)

    def poll(self, seconds: float) -> list[str]:
        """Returns the keys of the calls that have finished since the last poll."""
        keys = []
        while True:
            page = self._server.call(
                "GET",
                f"{self._path}/completions?after={self.cursor}&first=1000&wait_ms={round(seconds * 1000)}",
            )
            self.cursor, self.generation, self.is_blocked = (
                page["next"],
                page["generation"],
                page.get("blocked", False),
            )
            self.repeats_caught_failures = page.get("repeats_caught_failures", False)
            for entry in page["completions"]:
                if isinstance(value := entry.get("value"), dict) and "is_local" in value:
                    self.finished[entry["key"]] = value
                elif "value" in entry:
                    self.values[entry["key"]] = entry["value"]
                else:
                    self.finished[entry["key"]] = entry
                    self.running.discard(entry["key"])
                    keys.append(entry["key"])
            if not page["has_more"]:
                self.polled_at = time.time()
                return keys
            seconds = 0

    def cancel(self, key: str) -> None:
        self._canceled.append(key)

    def add_local_success(self, key: str, outcome: Json) -> None:
        """Queues the outcome of a call that has run in this process, as a recorded value."""
        self.finished[key] = outcome | {"is_local": True, "generation": self.generation}
        self._local_outcomes.append({"key": key, "value": self.finished[key]})

    def send(self, values: Iterable[Json]) -> None:
        """Stores the values, and then starts as many of the queued calls as the server allows."""
        keys = list(itertools.islice(self.queued, max(_RUNNING_MAX - len(self.running), 0)))
        self.running.update(keys)
        batch: list[Json] = []
        size, outcomes, self._local_outcomes = 0, self._local_outcomes, []
        for item in itertools.chain(values, outcomes, map(self.queued.pop, keys)):
            if (
                size + (length := len(json.dumps(item))) > _BATCH_CHARS_MAX
                or len(batch) == _BATCH_ITEMS_MAX
            ):
                self._post(batch, [])
                batch, size = [], 0
            batch.append(item)
            size += length
        while batch or self._canceled:
            count = _BATCH_ITEMS_MAX - len(batch)
            self._post(batch, self._canceled[:count])
            batch, self._canceled = [], self._canceled[count:]

    def send_restart_plan(self, **groups: set[str]) -> None:
        """Tells the plan of a restart which calls are exceptions to "successes stay, failures run", as ranges of their numbers."""
        plan: dict[str, list[list[int]]] = {name: [] for name in groups}
        for name, ranges in plan.items():
            for number in sorted(
                self.finished[key]["number"]
                for key in groups[name]
                if "number" in self.finished.get(key, ())
            ):
                ranges.append(
                    [ranges.pop()[0] if ranges and ranges[-1][1] == number - 1 else number, number]
                )
        if sum(map(len, plan.values())) <= _PLAN_RANGES_MAX:
            self.send([{"key": f"restart/{self.generation}", "value": plan}])

    def _post(self, calls: list[Json], canceled: list[str]) -> None:
        self._server.call(
            "POST",
            f"{self._path}/calls",
            {"driver_uuid": self._uuid, "calls": calls, "cancel": canceled},
        )
