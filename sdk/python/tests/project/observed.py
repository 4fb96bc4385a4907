"""Each case has one step that changes something, named like the case. Only some of these changes matter to the result."""

import dataclasses
import functools
import logging
import os
import random
import sqlite3
import tempfile
from pathlib import Path

import tutti

LOG = logging.getLogger("observed")
USAGE = {"calls": 0}
DATABASE = None


@tutti.step
def load():
    return {"a": [{"n": 1}], "b": [{"n": 2}]}


@tutti.step
def show(value) -> str:
    return repr(value)


@tutti.step
def reassigned(table):
    table["c"] = []
    return table


@tutti.step
def other_part(rows):
    return rows.pop()


@tutti.step
def same_part(rows):
    rows[0]["n"] = 7
    return rows


@tutti.step
def own_item(row):
    return row.pop("n")


@dataclasses.dataclass
class Scaler:
    mean: int = 0

    @tutti.step
    def fitted(self):
        self.mean = 2


@tutti.step
def counter() -> int:
    USAGE["calls"] += 1
    return USAGE["calls"]


@functools.cache
def settings():
    return {"query": "select 1"}


@tutti.step
def per_process() -> int:
    global DATABASE  # noqa: PLW0603
    DATABASE = DATABASE or sqlite3.connect(":memory:")
    LOG.addHandler(logging.FileHandler("log.txt"))
    LOG.warning("connected")
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "scratch").touch()
    return DATABASE.execute(settings()["query"]).fetchone()[0]


@tutti.step
def lost_file():
    Path("rows.key").touch()


@tutti.step
def returned_file() -> Path:
    Path("kept.csv").touch()
    return Path("kept.csv")


@tutti.step
def exists(path) -> bool:
    return os.path.exists(path)


@tutti.step
def set_seed():
    random.seed(1)


@tutti.step
def drawn() -> float:
    return random.random()


def cases():
    notes = []

    @tutti.step
    def nested():
        notes.append(1)

    nested()
    table, parts, scaler = load(), load(), Scaler()
    table = reassigned(table)
    found = {"reassigned": show(table), "nested": show(notes)}
    other_part(parts["a"])
    found["other_part"] = show(parts["b"])
    same_part(parts["b"])
    found["same_part"] = show(parts["b"])
    found["own_item"] = [own_item(row) for row in table["a"]]
    scaler.fitted()
    lost_file()
    set_seed()
    return found | {
        "drawn": drawn(),
        "fitted": show(scaler.mean),
        "counter": [counter(), counter()],
        "per_process": per_process(),
        "lost_file": exists("rows.key"),
        "returned_file": exists(returned_file()),
    }


@tutti.workflow(dynamic=False)
def observed_traced():
    return cases()


@tutti.workflow(dynamic=True)
def observed_dynamic():
    return cases()
