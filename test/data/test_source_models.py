"""Sources against models: the external object and the settings change at random, and every fact is sent once or visibly refused.

The checks run without the server's memory of IDs where the design allows it, so that a repeat cannot hide behind it."""

import collections
import datetime as dt
import itertools
import random
import sqlite3

import pyarrow as pa
import pytest
from pyiceberg.catalog import load_catalog
from source_harness import Poller

from tutti._data.errors import DataError
from tutti._data.sources import backlog, files, iceberg, sql
from tutti._data.sources.check import Findings
from tutti._data.sources.listing import File, Selection

LOOKBACK_MS = 300_000
NESTINGS = [
    "{}",
    "{}",
    "select * from ({}) page",
    "with page as ({}) select * from page",
    "select * from ({}) page order by at limit 2",
]


@pytest.fixture(autouse=True)
def small_backlog(monkeypatch):
    monkeypatch.setattr(backlog, "_PAGES_MAX", 2)


def with_oldest_cursor(poller, fields):
    """The first stored cursors had only these fields, and no pages. `known` had the digests."""
    if poller.cursor:
        known = " ".join(poller.options["pages"].values())
        poller.cursor = {name: (poller.cursor | {"known": known})[name] for name in fields}
        poller.options["pages"] = {}


class Directory:
    """Files by their keys, with a clock of their own."""

    def __init__(self, dice):
        self.dice, self.now, self.files = dice, 10**9, {}
        self._numbers = itertools.count()

    def add(self, age_ms):
        number = next(self._numbers)
        key = (
            self.dice.choice(list(self.files))
            if self.files and self.dice.random() < 0.2
            else f"{number}.{self.dice.choice('ab')}"
        )
        self.files[key] = File(self.now - age_ms, f"{key} {number}", {"key": key, "n": number})

    def selected(self, settings):
        selection = Selection(settings["pattern"], settings.get("exclude", []))
        return [file for key, file in self.files.items() if selection.match(key) is not None]

    def run(self, check):
        findings = Findings(check, "file", "/in", has_backlog=True)
        files.report_new_files(
            check,
            iter(self.selected(check.settings)),
            findings,
            check.start_ms(),
            self.now - check.settings["settle_ms"],
        )
        return findings


@pytest.mark.parametrize("seed", range(60))
@pytest.mark.sample(seed=range(15))
def test_a_directory(seed):
    dice = random.Random(seed)
    directory = Directory(dice)
    for _ in range(dice.randrange(20)):
        directory.add(dice.randrange(1, 10**8))
    settings = {"pattern": "*.a", "settle_ms": dice.choice([0, 600])}
    poller = Poller(
        directory.run, settings, from_beginning=seed % 2 == 0, create_time=directory.now, limit=3
    )
    start = 0 if seed % 2 == 0 else directory.now
    sent, expected, skipped = [], set(), set()

    def settle(*, is_new_selection):
        for file in directory.selected(settings):
            if file.params["n"] not in expected | skipped:
                (skipped if is_new_selection and file.time_ms < start else expected).add(
                    file.params["n"]
                )
        directory.now += 1000
        sent.extend(event["n"] for event in poller.drain())
        assert (sorted(sent), poller.repeats) == (sorted(expected), 0)

    settle(is_new_selection=True)
    for _ in range(25):
        if dice.random() < 0.15:
            settings |= {
                "pattern": dice.choice(["*.a", "*.b", "*"]),
                "exclude": dice.choice([[], ["1*"]]),
            }
            settle(is_new_selection=True)
        for key, file in list(directory.files.items()):
            if dice.random() < 0.05:
                del directory.files[key]
            elif dice.random() < 0.1:  # chmod
                directory.files[key] = file._replace(time_ms=directory.now)
        for _ in range(dice.choice([0, 1, 14])):
            directory.add(
                dice.choice([0, 0, 10**8])
            )  # The old ones are in a directory that is moved in.
        sent.extend(event["n"] for event in poller.check()["sent"])
        settle(is_new_selection=False)
        directory.now += dice.choice([0, 10**8])


@pytest.mark.parametrize("seed", range(40))
@pytest.mark.sample(seed=range(10))
def test_a_time_window_through_an_upgrade_and_an_overflow(seed, monkeypatch):
    monkeypatch.setattr(files, "SEEN_MAX", 60)
    monkeypatch.setattr(files, "_DEFAULT_LOOKBACK_MS", LOOKBACK_MS)
    dice = random.Random(seed)
    directory = Directory(dice)
    for _ in range(5):
        directory.add(dice.randrange(1, 10**8))
    old = list(directory.files.values())
    # With a lookback, the cursor is a time window, as the oldest ones all are.
    settings = {"pattern": "*", "settle_ms": 0, "lookback_ms": LOOKBACK_MS}
    poller = Poller(
        directory.run, settings, from_beginning=False, create_time=directory.now, limit=4
    )
    directory.now += LOOKBACK_MS
    sent, upgrade, forms = set(), dice.randrange(12), set()
    for index in range(70):
        for _ in range(dice.choice([0, 1, 9])):
            directory.add(dice.choice([0, 1, dice.randrange(LOOKBACK_MS)]))
        directory.files = {
            key: file
            for key, file in directory.files.items()
            if file.params["n"] not in sent or dice.random() > 0.02
        }
        if index <= upgrade:
            with_oldest_cursor(poller, ("floor", "slots"))
        if index == upgrade and not seed % 2:
            del settings["lookback_ms"]
        sent.update(event["n"] for event in poller.check()["sent"])
        while any(name.startswith(backlog.PREFIX) for name in poller.options["pages"]):
            sent.update(event["n"] for event in poller.check()["sent"])
        forms.add(poller.cursor.get("seen"))
        directory.now += dice.choice([0, 500, 40_000, 2 * LOOKBACK_MS])
    sent.update(event["n"] for event in poller.drain())
    assert sent >= {file.params["n"] for file in directory.files.values() if file not in old}
    assert sent.isdisjoint(file.params["n"] for file in old)
    assert poller.check()["events"] == []
    assert seed % 2 or forms >= {True, False}


def sqlite_table(tmp_path):
    database = sqlite3.connect(tmp_path / "d.db", isolation_level=None)
    database.executescript(
        "pragma synchronous = off; create table t(n, at, a default 'a', b default 'b')"
    )
    return database, {
        "name": "db",
        "kind": "sqlite",
        "url": f"sqlite:///{tmp_path}/d.db",
        "options": {},
    }


@pytest.mark.parametrize("seed", range(10))
@pytest.mark.sample(seed=range(3))
def test_a_query_with_a_cursor(seed, tmp_path):
    dice, numbers = random.Random(seed), itertools.count()
    database, connection = sqlite_table(tmp_path)
    lookback, operator, newest = dice.choice([0, 0, 4]), dice.choice([">", ">="]), 10
    settings = {"cursor": "at", "start": 0} | ({"lookback": lookback} if lookback else {})

    def change_query(columns):
        tail = dice.choice(
            [
                "",
                "order by at limit 1",
                "order by at limit 4",
                "limit 5",
                "order by at limit 3 offset 0",
                "order by at limit 0, 3",
            ]
        )
        settings["query"] = f"select {', '.join(columns)} from t where at {operator} :cursor {tail}"
        settings["query"] = dice.choice(NESTINGS).format(settings["query"])
        return columns

    def insert(count):
        nonlocal newest
        newest += 1
        added = []
        for _ in range(count):
            newest += dice.random() < 0.3
            added.append(
                (
                    next(numbers),
                    newest - dice.randrange(max(1, lookback - 1)) * (dice.random() < 0.3),
                )
            )
        dice.shuffle(added)
        database.executemany("insert into t(n, at) values (?, ?)", added)
        return [number for number, _ in added]

    columns = change_query(["n", "at", "a"])
    existing = insert(12)
    expected = existing if seed % 2 else []
    poller = Poller(sql.run, settings, connection, from_beginning=seed % 2 == 1, limit=2)
    sent, upgrade = [event["n"] for event in poller.drain()], dice.randrange(4)
    for index in range(15):
        if index <= upgrade:
            with_oldest_cursor(poller, ("column", "value", "known"))
        has_lost_column = False
        if index > upgrade and dice.random() < 0.4:
            before, columns = (
                columns,
                change_query(
                    dice.sample(["n", "at", *dice.choice(["a", "b", "ab"])], k=3)
                    if dice.random() < 0.5
                    else columns
                ),
            )
            columns = change_query(list(dict.fromkeys([*columns, "n", "at"])))
            has_lost_column = not set(before) <= set(columns)
        if has_lost_column:
            try:
                sent += [event["n"] for event in poller.drain()]
            except DataError as error:
                assert "no longer returns the column" in str(error)
                poller.seek(str(error).rpartition("--to ")[2].rstrip("'"))
                sent += [event["n"] for event in poller.drain()]
        expected += insert(dice.choice([0, 1, 9, 30]))
        sent += [event["n"] for event in poller.drain()]
        assert (sorted(sent), poller.repeats) == (sorted(expected), 0), settings


@pytest.mark.parametrize("seed", range(20))
@pytest.mark.sample(seed=range(5))
def test_a_query_without_a_cursor_sends_each_appearance(seed, tmp_path):
    dice = random.Random(seed)
    database, connection = sqlite_table(tmp_path)
    skips = seed % 4 == 0
    settings = {"query": "select n from t"} | ({} if skips else {"returning_rows": "send"})
    poller = Poller(sql.run, settings, connection, limit=2)
    assert poller.drain() == []
    present, ever = set(), set()
    for index in range(15):
        wanted = {number for number in range(30) if (number in present) != (dice.random() < 0.3)}
        database.execute("delete from t")
        database.executemany(
            "insert into t(n) values (?)", [(number,) for number in [*wanted, *wanted]]
        )
        assert sorted(event["n"] for event in poller.drain()) == sorted(
            wanted - (ever if skips else present)
        )
        present, ever = wanted, ever | wanted
        if index == 8 and not skips:
            settings["query"] = "select a, n from t"
            assert poller.drain() == []


@pytest.mark.parametrize("seed", range(1))
def test_an_iceberg_table_through_rollbacks_and_expiries(seed, tmp_path):
    dice, numbers = random.Random(seed), itertools.count()
    options = {
        "type": "sql",
        "uri": f"sqlite:///{tmp_path}/catalog.db",
        "warehouse": f"file://{tmp_path}",
    }
    catalog = load_catalog("lake", **options)
    catalog.create_namespace("s")
    table = catalog.create_table("s.t", pa.schema([("day", pa.date32()), ("n", pa.int64())]))
    table.update_spec().add_identity("day").commit()
    poller = Poller(
        iceberg.run,
        {"table": "s.t"},
        {"name": "lake", "kind": "iceberg", "url": "iceberg://lake", "options": options},
        limit=1,
    )

    def append(*days):
        table.append(
            pa.table(
                {"day": [dt.date(2026, 1, day) for day in days], "n": [next(numbers) for _ in days]}
            )
        )
        return {f"2026010{day}" for day in days}

    def content():
        days = collections.defaultdict(set)
        for row in table.scan().to_arrow().to_pylist():
            days[f"{row['day']:%Y%m%d}"].add(row["n"])
        return days

    append(*range(1, 9))
    assert len(poller.drain()) == 8
    for action in dice.sample(["rollback", "expire", "expire unread", "none"] * 2, k=8):
        before, read = content(), table.current_snapshot()
        if (
            action == "rollback"
            and read.parent_snapshot_id
            and table.snapshot_by_id(read.parent_snapshot_id)
        ):
            table.manage_snapshots().rollback_to_snapshot(read.parent_snapshot_id).commit()
        if dice.random() < 0.5:
            table.delete(f"day = '2026-01-0{dice.randrange(1, 5)}'")
        append(dice.randrange(5, 10))
        append(dice.randrange(5, 10))
        if action.startswith("expire"):
            kept = {table.current_snapshot().snapshot_id} | (
                {read.snapshot_id} if action == "expire unread" else set()
            )
            table.maintenance.expire_snapshots().by_ids(
                [one.snapshot_id for one in table.snapshots() if one.snapshot_id not in kept]
            ).commit()
            table.refresh()
        after = content()
        assert sorted(event["day"] for event in poller.drain()) == sorted(
            day for day in {*before, *after} if before[day] != after[day]
        ), action
