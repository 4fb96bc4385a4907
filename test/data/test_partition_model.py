"""Generated loads of every mode, with two levels of readers. Each partition that is shown as `present` must equal a recomputation from
the loaded table."""

import collections
import contextlib
import datetime as dt
import json
import random
import sqlite3
import zoneinfo

import pytest
from harness import eventually

FIRST_DAY = dt.date(2026, 3, 27)  # Europe changes its clocks on the 29th.
DAY_COUNT = 4
ZONES = ["Europe/Berlin", "Asia/Tokyo", "America/Los_Angeles", "Asia/Kathmandu"]
RECENT = "day >= :first AND day <= :day"
PYTHON_LOAD = """
import sqlite3, tutti

@tutti.step
def correct(path: str):
    with sqlite3.connect(path, timeout=60) as link:
        rows = link.execute("UPDATE {table} SET amount = amount + 1 WHERE id % 3 = 0 RETURNING day")
        days = [day for (day,) in rows]
    tutti.current().report_write("{connection}/{table}", {{"day": days}})

@tutti.workflow(id="{connection}.python")
def load(day: str, first: str):
    correct({path!r})
"""


def day_of(offset):
    return str(FIRST_DAY + dt.timedelta(offset))


class Warehouse:
    """The test changes the table `source`, and the loads copy it to `sales`. From that, one workflow computes `daily`, and another
    `pairs`, the total of each day and the one before."""

    def __init__(self, node, directory, seed, *, is_guessed):
        self.node, self.path, self.random = node, directory / "dwh.db", random.Random(seed)
        self.name = f"dwh{seed}{'guessed' if is_guessed else ''}"
        self.zone = ZONES[seed % len(ZONES)]
        self.version = 0
        self.execute("PRAGMA journal_mode = wal")
        columns = "id integer, sold_at text, day date, amount integer, version integer"
        for table in (f"source({columns})", f"sales({columns})", "pairs(day date, total integer)"):
            self.execute(f"CREATE TABLE {table}")
        node.push(f"connection: {{name: {self.name}, url: 'sqlite:///{self.path}'}}")
        self.push_readers()
        loads = self.loads()
        for mode, (step, stated) in loads.items():
            [(kind, settings)] = step.items()
            job = {kind: settings if is_guessed else settings | stated}
            self.push(mode, job, params={"day": day_of(0), "first": day_of(0)})
        self.modes = list(loads)
        if not is_guessed:  # Nothing is guessed for Python code.
            code = PYTHON_LOAD.format(connection=self.name, table="sales", path=str(self.path))
            node.tutti("push", node.file(code, f"{self.name}.py"))
            self.modes.append("python")

    def execute(self, statement, *values):
        with contextlib.closing(sqlite3.connect(self.path, timeout=60)) as link, link:
            return link.execute(statement, values).fetchall()

    def push(self, name, job, **keys):
        jobs = [{"job": {"id": "write", **job}}]
        self.node.push(
            json.dumps(
                {"tutti": 2, "workflow": {"id": f"{self.name}.{name}", "jobs": jobs, **keys}}
            )
        )

    def copy(self, query, table="sales", **settings):
        source, target = (
            {"connection": self.name, "query": query},
            {"connection": self.name, "table": table},
        )
        return {"copy": {"from": source, "to": target, "allow_empty": True, **settings}}

    def sql(self, query, **settings):
        return {"sql": {"connection": self.name, "query": query, **settings}}

    def loads(self):
        """By mode: the step, and its settings that state the partitions."""

        def observed():
            by_time = {"partitions": {"day": "sold_at"}, "partition_timezone": self.zone}
            choice = self.random.choice([by_time, {"partitions": {"day": "day"}}])
            return choice | {"only_changed": self.random.random() < 0.5}

        rows, one_day = "SELECT * FROM source", "day = :first"
        copies = {
            "day": self.copy(f"{rows} WHERE {one_day}", mode="replace", where=one_day),
            "range": self.copy(f"{rows} WHERE {RECENT}", mode="replace", where=RECENT),
            "reload": self.copy(rows, mode="replace"),
            "merge": self.copy(f"{rows} WHERE {RECENT}", mode="merge", key=["id"]),
            "cursor": self.copy(rows, mode="merge", key=["id"], cursor={"column": "version"}),
            "append": self.copy(f"{rows} WHERE id NOT IN (SELECT id FROM sales)", mode="append"),
        }
        return {mode: (step, observed()) for mode, step in copies.items()} | {
            "sql-range": (
                self.sql(
                    f"DELETE FROM sales WHERE {RECENT}; INSERT INTO sales {rows} WHERE {RECENT}"
                ),
                {"partitions": {"day": {"from": "$first", "to": "$day"}}},
            ),
            "sql-query": (
                self.sql(
                    "CREATE TEMP TABLE gone AS SELECT id, day FROM sales WHERE id NOT IN (SELECT id FROM source) OR id % 4 = 0;"
                    "DELETE FROM sales WHERE id IN (SELECT id FROM gone)"
                ),
                {"partitions_query": "SELECT day FROM gone"},
            ),
        }

    def push_readers(self):
        daily = self.copy(
            "SELECT :RUN_DATE_ISO AS day, coalesce(sum(amount), 0) AS total FROM sales WHERE day = :RUN_DATE_ISO",
            "daily",
            mode="replace",
            where="day = :RUN_DATE_ISO",
            partitions={"day": "day"},
            only_changed=True,
        )
        self.push("daily", daily, start_on={f"table:{self.name}/sales": {"day": "$day"}})
        pairs = self.sql(
            "DELETE FROM pairs WHERE day = :last;"
            "INSERT INTO pairs SELECT :last, coalesce(sum(total), 0) FROM daily WHERE day BETWEEN :first AND :last",
            partitions={"day": "$last"},
        )
        window = {"from": "$day-1", "to": "$day", "gaps": True, "bounds": ["$first", "$last"]}
        self.push("pairs", pairs, start_on={f"table:{self.name}/daily": {"day": window}})

    def generated_time(self):
        """An instant in UTC near a local midnight, and its local day."""
        day = day_of(self.random.randrange(DAY_COUNT))
        local = dt.datetime.fromisoformat(f"{day} {self.random.choice(['00:00:00', '23:59:59'])}")
        return str(local.replace(tzinfo=zoneinfo.ZoneInfo(self.zone)).astimezone(dt.UTC)), day

    def change_source(self, actions):
        for action in actions:
            self.version += 1
            ids = [key for (key,) in self.execute("SELECT id FROM source")]
            key, amount = self.random.choice(ids or [0]), self.random.randrange(1, 1000)
            if action == "late":
                row = self.version, *self.generated_time(), amount, self.version
                self.execute("INSERT INTO source VALUES (?, ?, ?, ?, ?)", *row)
            elif action == "correct":
                self.execute(
                    "UPDATE source SET amount = ?, version = ? WHERE id = ?",
                    amount,
                    self.version,
                    key,
                )
            elif action == "move":
                row = *self.generated_time(), self.version, key
                self.execute(
                    "UPDATE source SET sold_at = ?, day = ?, version = ? WHERE id = ?", *row
                )
            else:
                self.execute("DELETE FROM source WHERE id = ?", key)

    def load(self, mode):
        last = self.random.randrange(1, DAY_COUNT)
        first = day_of(last - self.random.randrange(1, last + 1))
        self.node.tutti(
            "run", f"{self.name}.{mode}", "-p", f"day={day_of(last)}", "-p", f"first={first}"
        )

    def states(self, table):
        listed = self.node.get(f"/partitions?signal=table:{self.name}/{table}")["partitions"]
        return {str(dt.date.fromisoformat(one["value"])): one["state"] for one in listed}

    def settled_states(self):
        """None while a reader has yet to run."""
        states = {table: self.states(table) for table in ("sales", "daily", "pairs")}
        loaded = [day for day, state in states.pop("sales").items() if state == "present"]
        is_settled = all(
            {own.get(day) for day in loaded} <= {"present"}
            and set(own.values()) <= {"present", "missing"}
            for own in states.values()
        )
        return states if is_settled else None

    def errors(self):
        """The partitions with wrong totals that are shown as `present`, and those with rows that are not shown so."""
        totals = collections.Counter(
            dict(self.execute("SELECT day, sum(amount) FROM sales GROUP BY day"))
        )
        pairs = {day_of(n): totals[day_of(n)] + totals[day_of(n - 1)] for n in range(DAY_COUNT + 1)}
        wrong, absent = [], []
        for table, states in eventually(self.settled_states).items():
            present = [day for day, state in states.items() if state == "present"]
            stored = dict(self.execute(f"SELECT day, total FROM {table}")) if present else {}
            expected = totals if table == "daily" else pairs
            wrong += [(table, day) for day in present if stored[day] != expected[day]]
            absent += [(table, day) for day in totals if day not in present]
        return wrong, absent

    def errors_of_loads(self, rounds):
        """Runs each mode in each round, after some changes to the source. Yields the mode and its errors."""
        self.change_source(["late"] * 8)
        for _ in range(rounds):
            for mode in self.random.sample(self.modes, len(self.modes)):
                self.change_source(self.random.choices(["late", "correct", "move", "delete"], k=3))
                self.load(mode)
                yield mode, *self.errors()


def check_stated(node, directory, seed, rounds):
    for mode, wrong, absent in Warehouse(node, directory, seed, is_guessed=False).errors_of_loads(
        rounds
    ):
        assert (wrong, absent) == ([], []), f"seed {seed}, after the load {mode}"


def check_guessed(node, directory, seed, rounds):
    warehouse = Warehouse(node, directory, seed, is_guessed=True)
    assert any(wrong for _, wrong, _ in warehouse.errors_of_loads(rounds)), f"seed {seed}"


def test_present_partitions_equal_a_recomputation(node, python_sdk, tmp_path):
    check_stated(node, tmp_path, seed=1, rounds=1)


@pytest.mark.nightly
def test_the_comparison_fails_if_the_partitions_are_guessed(node, tmp_path):
    check_guessed(node, tmp_path, seed=1, rounds=1)
