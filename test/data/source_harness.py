"""Sources on a real node, and their checks without one."""

import json
import time
import urllib.parse

from harness import eventually

from tutti._data.connection import Connection
from tutti._data.sources import backlog, host
from tutti._data.sources.check import Check


class Source:
    """Pushes a source. `node` may also be a `role_harness.User`."""

    def __init__(self, node, signal, **keys):
        self.node = node
        self.signal = signal
        self.quoted = urllib.parse.quote(signal, safe="")
        self.path = f"/sources/{self.quoted}"
        self.push(**keys)

    def push(self, **keys):
        defaults = {} if "webhook" in keys else {"every": "1s"}
        self.node.ok("POST", "/sources", {"source": {"signal": self.signal} | defaults | keys})

    def when(self, **expected):
        """Waits until these fields of the source have these values."""
        seen = {}

        def matches():
            seen.update(self.node.get(self.path))
            return expected.items() <= seen.items()

        try:
            eventually(matches)
        except AssertionError:
            raise AssertionError(f"expected {expected}, but the source is {seen}") from None
        return seen

    def events(self, count):
        """The params of the last 20 events, oldest first. There must be exactly `count` in all."""

        def page():
            return self.node.get(f"/signals?name={self.quoted}&first=20")["elements"]

        def newest():
            return max((event["seq_id"] for event in page()), default=0)

        try:
            eventually(lambda: newest() >= count)
        except AssertionError:
            raise AssertionError(
                f"{newest()} of {count} events; the source is {self.node.get(self.path)}"
            ) from None
        events = page()
        assert max((event["seq_id"] for event in events), default=0) == count, (
            f"not {count} events: {events}"
        )
        return [event.get("params", {}) for event in reversed(events)]

    def delete(self):
        self.node.ok("DELETE", self.path)


class Poller:
    """Runs the checks of a source type in this process. It stores the cursor and drops repeated IDs as the server does."""

    def __init__(self, run, settings, connection=None, **options):
        self._run = run
        self.options = {
            "settings": settings,
            "connection": connection and Connection(**connection),
            "from_beginning": True,
            "pages": {},
        } | options
        self.cursor = None
        self.ids = set()
        self.repeats = 0

    def seek(self, to, now_ms=None):
        self.cursor = None
        self.options |= {
            "pages": {},
            "from_beginning": to == "beginning",
            "position": None if to in ("beginning", "now") else to,
            "create_time": now_ms or time.time_ns() // 1_000_000,
        }

    def check(self):
        pages = self.options["pages"]
        first = min((name for name in pages if name.startswith(backlog.PREFIX)), default=None)
        check = Check(
            cursor=self.cursor, **self.options | ({"pages": {first: pages[first]}} if first else {})
        )
        report = json.loads(json.dumps(host.report_of(self._run, check)))
        assert len(report["events"]) <= check.limit
        report["more"] &= report.get("cursor", self.cursor) != self.cursor or bool(
            report.get("pages")
        )
        self.cursor = report.get("cursor", self.cursor)
        self.options["pages"] = {
            name: text for name, text in (pages | report["pages"]).items() if text is not None
        }
        report["sent"] = []
        for event in report["events"]:
            is_repeat = event["id"] in self.ids and not report.get("recurrence")
            self.repeats += is_repeat
            report["sent"] += [] if is_repeat else [event["params"]]
            self.ids.add(event["id"])
        return report

    def drain(self):
        """The params of the new events of all checks until there is nothing more."""
        found = []
        while True:
            report = self.check()
            found += report["sent"]
            if not report["more"]:
                return found
